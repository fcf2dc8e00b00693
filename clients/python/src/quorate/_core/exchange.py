"""One request with all its attempts.

    request ─▶ node ─▶ response, or a final refusal ──────────────────────▶ the caller
                ▲ └──▶ no connection, no leader, commit-unknown … ─┐
                └───── the next node, the same key ◀───────────────┘

A command changes its key only when it is certain that no attempt with that key was or will be
applied. An error other than `commit-unknown` therefore means that the command had no effect.
"""

from __future__ import annotations

import asyncio
import math
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Any, Generic, TypeVar, cast

from ..errors import QuorateError
from .failures import is_recorded, may_be_applied, rounds_for
from .link import Link
from .node import Attempt, Reply
from .recovery import find_entry, read_entry, response_of
from .request import Request
from .runtime import CLEAN_UP_SECONDS
from .session import Session, Ticket
from .tasks import now, within

T = TypeVar("T")

#: The default time for a read, and for a write as long as no node has ever responded.
DEFAULT_SECONDS = 30.0
#: The default time for a read of the past, whose state a node may have to rebuild.
PAST_SECONDS = 9 * 60.0
#: Attempts get longer with each round up to this time, for large bodies on slow links.
ATTEMPT_SECONDS_MAX = 60.0
REBUILD_PAUSE_SECONDS = 0.05

#: Another owner holds the lock, or its delay runs.
BUSY = ("already-claimed", "conflict")

_PAST_PARAMETERS = ("at", "at_time", "from", "from_time")
#: Every attempt would have been refused in the same way.
_NEVER_APPLIED = ("validation-failed", "too-large")


async def send(link: Link, request: Request[T]) -> T:
    """Sends a request until it has a final response, and returns the body."""
    return await Exchange(link, request).run()


class Exchange(Generic[T]):
    """After `run` was cancelled, it may be called again. It then goes on with the same key."""

    def __init__(self, link: Link, request: Request[T]) -> None:
        self.request = request
        #: True if an attempt may have been applied without being acknowledged.
        self.is_unknown = False
        self._link = link
        self._send = partial(_reply_to, link)
        self._ticket: Ticket | None = None
        self._is_in_flight = False
        self._lasting: QuorateError | None = None
        self._last: QuorateError | None = None

    async def run(self) -> T:
        return cast(T, (await self.reply()).value)

    async def settle(self) -> T | None:
        """Returns what an interrupted request with `wait_seconds` was granted, without waiting."""
        if not self.is_unknown:
            return None
        # Only the key of a session may be sent with another body.
        if self._ticket is not None and self._ticket.is_of_session:
            self.request = self.request.with_body(wait_seconds=None)
        self.request = replace(self.request, timeout=CLEAN_UP_SECONDS, is_urgent=True)
        return await self.run()

    async def reply(self) -> Reply:
        request = self.request
        # The body is encoded once, because an ordinary key is bound to its bytes.
        self._parts = (request.encode_target(), request.encode_headers(), request.encode_body())
        self._backoff = self._link.backoff()
        self._started_at = now()
        try:
            reply = await within(self._seconds(), self._insist())
            # Not earlier, because a cancellation can still drop a reply that has arrived.
            self.is_unknown = False
            return reply
        except TimeoutError:
            raise self._conclude(self._timeout_error()) from None
        except QuorateError as error:
            raise self._conclude(error) from None
        finally:
            self._free_ticket_if_known()

    @property
    def _session(self) -> Session:
        return self._link.session_of(self.request.group)

    @property
    def _is_write(self) -> bool:
        return self.request.kind in ("command", "batch", "unkeyed")

    @property
    def _key(self) -> str | None:
        return self.request.key if self._ticket is None else self._ticket.key

    @property
    def _given_seconds(self) -> float | None:
        if self.request.timeout is not None:
            return self.request.timeout
        timeout = self._link.timeout
        return None if timeout is None else timeout + self.request.wait_seconds

    def _seconds(self) -> float:
        if self._given_seconds is not None:
            return self._given_seconds
        if self.request.kind in ("command", "batch"):
            return math.inf
        is_past = any(self.request.query.get(name) is not None for name in _PAST_PARAMETERS)
        return PAST_SECONDS if is_past else DEFAULT_SECONDS + self.request.wait_seconds

    async def _insist(self) -> Reply:
        async with self._link.lane_of(self.request):
            while True:
                try:
                    return await self._attempt()
                except QuorateError as error:
                    reply = await self._recover(error)
                if reply is not None:
                    return reply

    async def _attempt(self) -> Reply:
        await self._take_ticket()
        try:
            reply = await self._link.attempt(self._build_attempt())
        except QuorateError as error:
            self._is_in_flight = False
            self.is_unknown |= self._is_write and may_be_applied(error)
            raise
        finally:
            # Still set only if the attempt has succeeded, or was cancelled after it was sent.
            self.is_unknown |= self._is_write and self._is_in_flight
            self._is_in_flight = False
        return await self._accept(reply)

    async def _take_ticket(self) -> None:
        request = self.request
        if self._key is not None or request.query.get("dry_run"):
            return
        if request.kind == "command":
            self._ticket = await self._session.take(self._send)
        elif request.kind == "batch":
            self._ticket = self._session.take_ordinary()

    def _build_attempt(self) -> Attempt:
        request, (target, headers, body) = self.request, self._parts
        key = {} if self._key is None else {"idempotency-key": self._key}
        seconds = request.attempt_seconds * (1 + self._backoff.rounds / 2)
        return Attempt(
            request.method,
            target,
            {"accept": "application/json, */*;q=0.1", **self._link.headers, **headers, **key},
            body,
            seconds=min(seconds, ATTEMPT_SECONDS_MAX) + request.wait_seconds,
            is_watched=request.wait_seconds > 0 and len(self._link.nodes) > 1,
            on_send=self._note_sending,
        )

    def _note_sending(self) -> None:
        self._is_in_flight = True

    async def _accept(self, reply: Reply) -> Reply:
        if self.request.kind == "command":
            reply = await self._with_facts(reply)
            self._session.note_reply(reply)
        return reply

    async def _with_facts(self, reply: Reply) -> Reply:
        """A duplicate that reached the log may have no facts. They are in the first entry."""
        if "of" not in reply.value or reply.value.get("facts"):
            return reply
        try:
            entry = await read_entry(self._send, self.request.group, reply.value["of"])
        except QuorateError:
            return reply
        value = {name: part for name, part in reply.value.items() if name != "claimed"}
        return Reply({**value, **response_of(entry)}, reply.headers)

    async def _recover(self, error: QuorateError) -> Reply | None:
        """Prepares the next attempt, or returns the reply if it is in the log."""
        self._last = error
        if error.code == "idempotency-expired" and self._ticket is not None:
            return await self._replace_ticket(self._ticket, error)
        if error.problem.get("reason") == "keys-full":
            self._free_ticket_if_known()
        await asyncio.sleep(self._pause_after(error))
        return None

    def _pause_after(self, error: QuorateError) -> float:
        if error.code == "past-not-ready":
            return REBUILD_PAUSE_SECONDS
        pause = self._backoff.next_pause(error)
        if self._backoff.is_exhausted_by(error) or self._is_hopeless():
            raise error
        self._lasting = error if rounds_for(error) < math.inf else self._lasting
        if not self.request.is_patient and self._backoff.rounds > 0:
            # The refusal of a node says more than the silence of the node after it.
            raise self._lasting or error
        return pause

    def _is_hopeless(self) -> bool:
        if self.is_unknown or self.request.kind == "once":
            return self.request.kind in ("unkeyed", "once")
        is_unproven = self._given_seconds is None and not self._link.has_answered
        return is_unproven and now() - self._started_at >= DEFAULT_SECONDS

    async def _replace_ticket(self, ticket: Ticket, error: QuorateError) -> Reply | None:
        self._session.note_expired(ticket, is_new=not self.is_unknown)
        index = await self._find_entry(ticket, error) if self.is_unknown else None
        if index is not None:
            return await self._reply_from_log(index)
        self._ticket, self.is_unknown = None, False
        await asyncio.sleep(self._backoff.next_pause(error))
        return None

    async def _find_entry(self, ticket: Ticket, error: QuorateError) -> int | None:
        # The commands of a batch have keys of their own.
        if self.request.kind == "command":
            with suppress(QuorateError):
                return await find_entry(self._send, self.request.group, ticket)
        raise error

    async def _reply_from_log(self, index: int) -> Reply:
        entry = await read_entry(self._send, self.request.group, index)
        return Reply(response_of(entry), {})

    def _free_ticket_if_known(self) -> None:
        """The slot of a command with an unknown outcome is not reused, so it can be repeated."""
        if self._ticket is not None and not self.is_unknown:
            self._ticket.free()
            self._ticket = None

    def _timeout_error(self) -> QuorateError:
        last = self._last or self._link.last_failure
        # The last failure of the link may be that of another command.
        if last is None or last.code in ("commit-unknown", "idempotency-expired"):
            return QuorateError(
                "unreachable",
                f"{self._link.node.address} has not answered within {self._seconds():g} s; "
                "check the nodes, or raise timeout",
            )
        return QuorateError(last.code, last.detail, last.problem)

    def _conclude(self, error: QuorateError) -> QuorateError:
        """Returns the error for the caller."""
        is_of_key = error.code == "idempotency-expired"
        # The end of a wait for a lock writes no entry, but shows that no attempt was granted it.
        is_outwaited = self.request.wait_seconds > 0 and error.code in BUSY
        if (is_recorded(error) and not is_of_key) or error.code in _NEVER_APPLIED or is_outwaited:
            self.is_unknown = False
        if not self.is_unknown:
            return error
        remedy = (
            "check whether it was before you repeat it"
            if self._key is None or is_of_key
            else f"repeat it with key={self._key!r} to find out"
        )
        detail = f"the command may have been applied; {remedy} (last: {error})"
        return QuorateError("commit-unknown", detail, {"key": self._key})


async def _reply_to(link: Link, request: Request[Any]) -> Reply:
    return await Exchange(link, request).reply()
