"""Sends the claims of a worker, one at a time.

A claim that was interrupted may have been granted, so it is repeated with its key before any other.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress

from .._claims import held_items, take_back
from .._core.exchange import Exchange
from .._core.failures import is_transient
from .._core.link import Link
from .._core.request import Request
from .._core.tasks import now, within
from ..errors import QuorateError
from ..types import Claimed, ClaimedWork
from .context import Emit, WorkEvent

REFUSED_SECONDS = 2.0
TAKE_BACK_SECONDS = 2.0
#: For how long claims leave out the fields of rules version 3 after a node has refused them.
OLDER_SECONDS = 60.0

_NEWER_FIELDS = {"keep_lease": None, "capacity": None}


class Claimer:
    def __init__(self, link: Link, emit: Emit) -> None:
        self._link = link
        self._emit = emit
        self._unresolved: Exchange[Claimed] | None = None
        self._older_until = 0.0
        self._refusal = ""

    async def claim(self, request: Request[Claimed]) -> list[ClaimedWork]:
        """Raises QuorateError only if no later claim would succeed either."""
        if now() < self._older_until:
            request = request.with_body(**_NEWER_FIELDS)
        self._unresolved = self._unresolved or Exchange(self._link, request)
        try:
            items = await held_items(self._link, await self._unresolved.run())
        except QuorateError as error:
            self._unresolved = None
            await self._recover(error)
            return []
        self._unresolved, self._refusal = None, ""
        return items

    def forget_if_unsent(self) -> None:
        """Lets the next claim ask for what is free then."""
        if self._unresolved is not None and not self._unresolved.is_unknown:
            self._unresolved = None

    async def take_back(self) -> None:
        """If no node responds, the items that may have been granted return with their leases."""
        if self._unresolved is not None:
            with suppress(QuorateError, TimeoutError):
                await within(TAKE_BACK_SECONDS, take_back(self._link, self._unresolved))

    async def _recover(self, error: QuorateError) -> None:
        if now() >= self._older_until and any(f"/{one}" in error.pointers for one in _NEWER_FIELDS):
            self._older_until = now() + OLDER_SECONDS
            return
        is_passing = error.code in ("backpressure", "not-understood") or (error.status or 0) >= 500
        if not (is_passing or is_transient(error)):
            raise error
        self._warn_once(error)
        await asyncio.sleep(REFUSED_SECONDS)

    def _warn_once(self, error: QuorateError) -> None:
        if self._refusal != error.code:
            self._emit(WorkEvent("warning", None, f"claims fail, and are repeated: {error}"))
        self._refusal = error.code
