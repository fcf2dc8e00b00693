"""Assigns idempotency keys to the commands of one group.

A key is `quorate-session.CLIENT.NONCE.SLOT.SEQ`. The log stores the newest command of each slot, so
such keys neither expire with time nor fill a table. A slot has one command in progress at most.
Only if the cluster opens no session do commands get ordinary keys.
"""

from __future__ import annotations

import asyncio
import time
import uuid
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Any

from ..errors import QuorateError
from .failures import NotSent, chance, is_transient
from .node import Reply
from .request import Request
from .runtime import runtime
from .tasks import ignore_error, now

SLOTS = 1024
#: For how long commands get ordinary keys after a session was refused with this code: by a cluster
#: below rules version 3, or by a full node, which still takes the commands that free memory.
_WITHOUT_SESSION_SECONDS = {
    "validation-failed": 60.0,
    "upgrade-required": 10.0,
    "forbidden": 60.0,
    "backpressure": 1.0,
}

Send = Callable[[Request[Any]], Awaitable[Reply]]


@dataclass(frozen=True)
class Cursor:
    """A position in the log of a group."""

    index: int = 0
    history: str | None = None


@dataclass(frozen=True)
class Ticket:
    key: str
    #: An entry with this key can only come after this position.
    floor: Cursor
    #: Lets another command use the slot. Call it only if no attempt can still be applied.
    free: Callable[[], object] = lambda: None

    @property
    def is_of_session(self) -> bool:
        return self.key.startswith("quorate-session.")


class Slots:
    def __init__(self, client: int, nonce: int) -> None:
        self.prefix = f"quorate-session.{client}.{nonce}."
        self._seqs = [0] * SLOTS
        self._free = list(reversed(range(SLOTS)))

    @property
    def is_exhausted(self) -> bool:
        return not self._free

    def take(self, floor: Cursor) -> Ticket:
        slot = self._free.pop()
        self._seqs[slot] += 1
        return Ticket(
            f"{self.prefix}{slot}.{self._seqs[slot]}", floor, lambda: self._free.append(slot)
        )


class Session:
    def __init__(self, group: str) -> None:
        self._group = group
        self._slots: Slots | None = None
        self._opening: asyncio.Task[None] | None = None
        self._open_at = 0.0
        self._cursor = Cursor()
        self._is_clock_trusted = True

    async def take(self, send: Send) -> Ticket:
        """Returns the key for a new command. Opens a session first if necessary."""
        while self._slots is None or self._slots.is_exhausted:
            if now() < self._open_at:
                return self.take_ordinary()
            await asyncio.shield(self._start_opening(send))
        return self._slots.take(self._cursor)

    def take_ordinary(self) -> Ticket:
        return Ticket(str(_uuid7() if self._is_clock_trusted else uuid.uuid4()), self._cursor)

    def note_reply(self, reply: Reply) -> None:
        index = reply.value.get("index")
        if index is not None and not reply.value.get("dry_run"):
            self._cursor = Cursor(index, reply.headers.get("quorate-history"))

    def note_expired(self, ticket: Ticket, *, is_new: bool) -> None:
        """Stops issuing keys like this one. A new UUIDv7 expires only if the clock is wrong."""
        if self._slots is not None and ticket.key.startswith(self._slots.prefix):
            self._slots = None
        elif is_new and not ticket.is_of_session:
            self._is_clock_trusted = False

    def _start_opening(self, send: Send) -> asyncio.Task[None]:
        if self._opening is None or self._opening.done():
            self._opening = runtime().spawn(self._open(send))
            self._opening.add_done_callback(ignore_error)
        return self._opening

    async def _open(self, send: Send) -> None:
        """The request has no key. A duplicate only opens a session that is never used."""
        nonce = chance.getrandbits(48)
        body = {"group": self._group, "type": "open_client_session", "data": {"nonce": nonce}}
        try:
            reply = await send(
                Request(
                    "repeatable",
                    "POST",
                    "/v1/commands",
                    body=body,
                    is_urgent=True,
                    is_patient=False,
                )
            )
        except QuorateError as error:
            self._do_without(error)
        else:
            self._slots = Slots(reply.value["facts"][0]["client"], nonce)
            self.note_reply(reply)

    def _do_without(self, error: QuorateError) -> None:
        if error.code in _WITHOUT_SESSION_SECONDS:
            self._open_at = now() + _WITHOUT_SESSION_SECONDS[error.code]
        elif isinstance(error, NotSent) or not is_transient(error):
            raise error
        else:
            # The commands that wait for the session have not been sent, whatever became of it.
            code = "unreachable" if error.code == "commit-unknown" else error.code
            raise NotSent(code, f"no session was opened: {error.detail}", error.problem)


def _uuid7() -> uuid.UUID:
    """Nodes refuse an old UUIDv7 (RFC 9562) even after they have deleted its record."""
    milliseconds = int(time.time() * 1000)
    random_a, random_b = chance.getrandbits(12), chance.getrandbits(62)
    return uuid.UUID(int=milliseconds << 80 | 7 << 76 | random_a << 64 | 2 << 62 | random_b)
