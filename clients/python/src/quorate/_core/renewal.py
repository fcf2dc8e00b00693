"""Keeps the lease of a lock or of an item."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from dataclasses import replace
from typing import Any

from ..errors import QuorateError
from .exchange import send
from .link import Link
from .request import Request
from .tasks import now

#: The share of a lease that is trusted, because the clock of the leader may run faster.
TRUSTED_SHARE = 0.9

_LOST = ("stale-token", "illegal-transition", "not-found")


def is_lost(error: QuorateError) -> bool:
    """Reports whether the error means that the grant has ended."""
    return error.code in _LOST


class Renewal:
    def __init__(self, link: Link, request: Request[Any], seconds: float, since: float) -> None:
        """The lease lasts `seconds`, and began at the time `since` or later."""
        self._link = link
        self._seconds = seconds
        self._since = since
        # A renewal may be applied twice, so it needs no key and waits for no session. Its attempts
        # are short enough to get past a frozen node within the lease.
        attempt_seconds = min(request.attempt_seconds, seconds / 6)
        self._request = replace(
            request, kind="repeatable", is_urgent=True, attempt_seconds=attempt_seconds
        )

    @property
    def left(self) -> float:
        """The seconds for which the grant is certain to last. Any thread may read it."""
        return self._since + self._seconds * TRUSTED_SHARE - now()

    @property
    def due_in(self) -> float:
        return self._since + self._seconds / 3 - now()

    async def renew(self, timeout: float) -> Any:
        # The new lease cannot begin before the request is sent.
        sent_at = now()
        response = await send(self._link, replace(self._request, timeout=timeout))
        self._since = sent_at
        return response

    async def keep(self, on_renewed: Callable[[Any], object] = lambda _: None) -> str:
        """Renews the lease until it is lost, and returns the cause."""
        cause = "it was not renewed in time, because this process was suspended or too busy"
        while await self._wait_until_due():
            try:
                on_renewed(await self.renew(self.left))
            except QuorateError as error:
                cause = str(error)
                if is_lost(error):
                    break
                await asyncio.sleep(min(1.0, self.left / 2))
        return cause

    async def _wait_until_due(self) -> bool:
        """Returns false if the lease has ended."""
        # The timers of the loop stand still while the machine is suspended.
        while self.due_in > 0:
            await asyncio.sleep(min(self.due_in, 5.0))
        return self.left > 0
