"""Keeps what handlers pass to `context.log`, and serves it to `quorate work logs`.

The worker polls its node for requests, and posts each answer. The output stays in memory, so it
ends with the worker.
"""

from __future__ import annotations

import asyncio
import threading
from contextlib import suppress
from dataclasses import replace

from .. import _operations as operations
from .._core.exchange import send
from .._core.failures import chance, is_transient
from .._core.link import Link
from .._core.runtime import printable
from .._core.tasks import now, stop
from ..errors import QuorateError
from ..types import OutputRequest

#: An attempt keeps the end of its output. The oldest attempts that have ended are dropped first.
ATTEMPT_BYTES_MAX = 1024 * 1024
ENDED_BYTES_MAX = 32 * 1024 * 1024
ENDED_ATTEMPTS_MAX = 10_000
#: A longer line is broken, so that each answer can end with a whole line.
LINE_LENGTH_MAX = 8192
ANSWER_BYTES_MAX = 128 * 1024
SERVING_MAX = 256
POLL_SECONDS = 25
LOOK_SECONDS = 0.1
RETRY_SECONDS = 0.5
#: The pause after a node has refused the poll, as an older one does.
REFUSED_SECONDS = 10.0

#: The id of an item, the time at which it was added, and the fencing token of the attempt.
AttemptKey = tuple[str, float, int]


class AttemptOutput:
    """The lines of one attempt. Any thread may append to them."""

    def __init__(self) -> None:
        self.is_writing = True
        self.size = 0
        self._kept = bytearray()
        self._lock = threading.Lock()

    @property
    def kept_bytes(self) -> int:
        return len(self._kept)

    def append(self, text: str) -> None:
        lines = printable(text).removesuffix("\n").split("\n")
        starts = [(one, at) for one in lines for at in range(0, len(one) or 1, LINE_LENGTH_MAX)]
        data = "".join(f"{one[at : at + LINE_LENGTH_MAX]}\n" for one, at in starts).encode()
        with self._lock:
            if self.is_writing:
                self._kept += data
                self.size += len(data)
                self._trim()

    def close(self) -> None:
        with self._lock:
            self.is_writing = False

    def read(self, offset: int, tail: int | None) -> tuple[int, str]:
        """Returns the offset at which the text starts, and whole lines from there."""
        with self._lock:
            first = self.size - len(self._kept)
            start = (
                min(max(0, offset - first), len(self._kept)) if tail is None else self._tail(tail)
            )
            # An offset in the middle of a character moves on to the next one.
            while self._kept[start : start + 1] and self._kept[start] & 0xC0 == 0x80:
                start += 1
            end = self._kept.rfind(b"\n", start, start + ANSWER_BYTES_MAX) + 1
            return first + start, self._kept[start:end].decode()

    def _trim(self) -> None:
        excess = len(self._kept) - ATTEMPT_BYTES_MAX
        if excess > 0:
            del self._kept[: self._kept.index(b"\n", excess - 1) + 1]

    def _tail(self, lines: int) -> int:
        start = len(self._kept)
        while start > 0 and lines > 0:
            start, lines = self._kept.rfind(b"\n", 0, start - 1) + 1, lines - 1
        return start


class OutputServer:
    def __init__(self, link: Link, node_id: str) -> None:
        self._link = link
        self._node_id = node_id
        self._process = f"python-{chance.getrandbits(64):x}"
        self._open: dict[AttemptKey, AttemptOutput] = {}
        self._ended: dict[AttemptKey, AttemptOutput] = {}
        self._ended_bytes = 0
        self._serving: set[asyncio.Task[None]] = set()

    def open(self, key: AttemptKey, output: AttemptOutput) -> None:
        self._open[key] = output

    def close(self, key: AttemptKey) -> None:
        output = self._ended[key] = self._open.pop(key)
        output.close()
        self._ended_bytes += output.kept_bytes
        while len(self._ended) > ENDED_ATTEMPTS_MAX or self._ended_bytes > ENDED_BYTES_MAX:
            self._ended_bytes -= self._ended.pop(next(iter(self._ended))).kept_bytes

    async def run(self) -> None:
        try:
            while True:
                await self._poll()
        finally:
            await stop(*self._serving)

    async def _poll(self) -> None:
        request = operations.poll_output_requests(
            self._node_id, process=self._process, wait_seconds=POLL_SECONDS
        )
        try:
            asked = (await send(self._link, request))["requests"]
        except QuorateError as error:
            await asyncio.sleep(RETRY_SECONDS if is_transient(error) else REFUSED_SECONDS)
            return
        for one in asked[: SERVING_MAX - len(self._serving)]:
            task = asyncio.ensure_future(self._serve(one))
            self._serving.add(task)
            task.add_done_callback(self._serving.discard)

    async def _serve(self, asked: OutputRequest) -> None:
        key = (asked["work_id"], asked["added_at"], asked["token"])
        output = self._open.get(key) or self._ended.get(key)
        answer = operations.answer_output_request(self._node_id, id=asked["id"], kind="unknown")
        if output is not None:
            await _wait_for_text(output, asked)
            is_writing = output.is_writing
            offset, text = output.read(asked["offset"], asked.get("tail"))
            answer = answer.with_body(
                kind="output", text=text, offset=offset, size=output.size, is_writing=is_writing
            )
        # If the answer is lost, the reader asks again.
        with suppress(QuorateError):
            await send(self._link, replace(answer, kind="once"))


async def _wait_for_text(output: AttemptOutput, asked: OutputRequest) -> None:
    until = now() + (0 if "tail" in asked else asked["wait_ms"] / 1000)
    while output.is_writing and output.size <= asked["offset"] and now() < until:
        await asyncio.sleep(LOOK_SECONDS)
