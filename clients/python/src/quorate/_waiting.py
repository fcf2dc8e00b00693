"""Waits for items. All waits of a process share long polls of up to 1000 ids each."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Iterable, Sequence
from contextlib import ExitStack, suppress

from . import _operations as operations
from ._core.exchange import send
from ._core.link import Link
from ._core.runtime import runtime
from ._core.tasks import ignore_error, within
from .errors import QuorateError, invalid
from .types import WorkVerdict

IDS_MAX = 1000
POLL_SECONDS = 20.0
#: A poll gathers changes of its ids for this long before it is sent again.
GATHER_SECONDS = 0.05
#: As `changed_after`, it makes a node respond to the first verdict, and to no other change.
_NO_INDEX = 2**53 - 1


async def wait(link: Link, work_id: str, *, timeout: float | None = None) -> WorkVerdict:
    """Waits until an item has ended or cannot start, and returns its verdict and result.

    It outlasts outages. Raises QuorateError `timeout` after `timeout` seconds.
    """
    return (await wait_all(link, [work_id], timeout=timeout))[0]


async def wait_all(
    link: Link, work_ids: Iterable[str], *, timeout: float | None = None
) -> list[WorkVerdict]:
    """Like `wait`, for any number of items. Returns their verdicts in the same order."""
    if isinstance(work_ids, str):
        raise invalid("wait_all takes a list of ids; use wait for one id")
    ids = list(work_ids)
    seen: dict[str, WorkVerdict] = {}
    try:
        await within(math.inf if timeout is None else timeout, _follow(link, ids, seen))
    except TimeoutError:
        left = [one for one in ids if one not in seen or seen[one]["verdict"] is None]
        detail = f"{len(left)} of {len(ids)} items have not ended within {timeout} s"
        raise QuorateError("timeout", detail, {"work_ids": left}) from None
    return [seen[one] for one in ids]


async def _follow(link: Link, ids: Sequence[str], seen: dict[str, WorkVerdict]) -> None:
    await _look(link, list(dict.fromkeys(ids)), seen)
    while open_ids := [name for name, one in seen.items() if one["verdict"] is None]:
        await _watch(link, open_ids, seen)
        # An item that failed early may have been retried while the others ran.
        failed = [name for name, one in seen.items() if one["verdict"] != "completed"]
        await _look(link, failed if len(seen) > 1 else [], seen)


async def _look(link: Link, ids: Sequence[str], seen: dict[str, WorkVerdict]) -> None:
    """Reads the present state. A response leaves out the results that do not fit into it."""
    while ids:
        timeout = math.inf if link.has_answered else None
        request = operations.wait_for_work(work_ids=ids[:IDS_MAX], wait_seconds=0, timeout=timeout)
        read = {one["work_id"]: one for one in (await send(link, request))["items"]}
        seen.update(read)
        ids = [one for one in ids if one not in read]


async def _watch(link: Link, ids: Sequence[str], seen: dict[str, WorkVerdict]) -> None:
    polls: _Polls = link.attached.setdefault(_Polls, _Polls(link))
    with ExitStack() as stack:
        verdicts = [polls.watch(one, stack) for one in ids]
        for verdict in verdicts:
            verdict.add_done_callback(lambda done: _record(done, seen))
        await asyncio.gather(*verdicts)


def _record(done: asyncio.Future[WorkVerdict], seen: dict[str, WorkVerdict]) -> None:
    if not done.cancelled() and done.exception() is None:
        seen[done.result()["work_id"]] = done.result()


class _Polls:
    def __init__(self, link: Link) -> None:
        self._link = link
        self._polls: list[_Poll] = []

    def watch(self, work_id: str, stack: ExitStack) -> asyncio.Future[WorkVerdict]:
        """Watches an item until the stack is closed."""
        poll = next((one for one in reversed(self._polls) if one.has_room), None) or self._add()
        verdict: asyncio.Future[WorkVerdict] = asyncio.get_running_loop().create_future()
        poll.add(work_id, verdict)
        stack.callback(poll.remove, work_id, verdict)
        return verdict

    def _add(self) -> _Poll:
        poll = _Poll(self._link)
        self._polls.append(poll)
        poll.task.add_done_callback(lambda _: self._polls.remove(poll))
        return poll


class _Poll:
    def __init__(self, link: Link) -> None:
        self._link = link
        self._waiters: dict[str, set[asyncio.Future[WorkVerdict]]] = {}
        self._is_outdated = asyncio.get_running_loop().create_future()
        self.task = runtime().spawn(self._run())
        self.task.add_done_callback(ignore_error)

    @property
    def has_room(self) -> bool:
        return len(self._waiters) < IDS_MAX and not self.task.done()

    def add(self, work_id: str, verdict: asyncio.Future[WorkVerdict]) -> None:
        if work_id not in self._waiters:
            # The poll in progress goes on for a moment, so that a stream of new ids starves none.
            runtime().loop.call_later(10 * GATHER_SECONDS, self._is_outdated.cancel)
        self._waiters.setdefault(work_id, set()).add(verdict)

    def remove(self, work_id: str, verdict: asyncio.Future[WorkVerdict]) -> None:
        verdict.cancel()
        self._waiters.get(work_id, set()).discard(verdict)
        if not self._waiters.get(work_id):
            self._waiters.pop(work_id, None)
        if not self._waiters:
            self._is_outdated.cancel()

    async def _run(self) -> None:
        try:
            while self._waiters:
                await self._poll()
                await asyncio.sleep(GATHER_SECONDS)
        except QuorateError as error:
            for verdict in self._take(list(self._waiters)):
                verdict.set_exception(error)

    async def _poll(self) -> None:
        self._is_outdated = asyncio.get_running_loop().create_future()
        request = operations.wait_for_work(
            work_ids=list(self._waiters),
            wait_seconds=POLL_SECONDS,
            changed_after=_NO_INDEX,
            timeout=math.inf,
        )
        with suppress(TimeoutError):
            response = await within(math.inf, send(self._link, request), self._is_outdated)
            for item in (one for one in response["items"] if one["verdict"] is not None):
                for verdict in self._take([item["work_id"]]):
                    verdict.set_result(item)

    def _take(self, ids: Sequence[str]) -> list[asyncio.Future[WorkVerdict]]:
        return [one for name in ids for one in self._waiters.pop(name, ()) if not one.done()]
