"""Claims items, and gives back those that nobody received."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Sequence
from dataclasses import replace
from typing import cast

from . import _operations as operations
from ._core.exchange import Exchange, send
from ._core.link import Link
from ._core.reads import find
from ._core.request import Request
from ._core.runtime import runtime
from .types import Claimed, ClaimedWork


async def claim(link: Link, request: Request[Claimed]) -> list[ClaimedWork]:
    exchange = Exchange(link, request)
    try:
        return await held_items(link, await exchange.run())
    except asyncio.CancelledError:
        runtime().clean_up(take_back(link, exchange))
        raise


async def held_items(link: Link, response: Claimed) -> list[ClaimedWork]:
    """Returns the items that a claim has granted and still holds."""
    tokens = {one["token"] for one in response.get("results", ())}
    items = response["claimed"] if "claimed" in response else await _read_items(link, response)
    # The response to a repeated claim shows the present state, in which others may hold the items.
    return [one for one in items if one["token"] in tokens and one["expires_in"] is not None]


async def _read_items(link: Link, response: Claimed) -> list[ClaimedWork]:
    """A response that was recovered from the log names the items, but does not contain them."""
    items = []
    for granted in response.get("results", ()):
        item = await find(link, operations.get_work(granted["work_id"], timeout=math.inf))
        items += [cast(ClaimedWork, {**item, "attempt": granted["attempt"]})] if item else []
    return items


async def take_back(link: Link, exchange: Exchange[Claimed]) -> None:
    """Releases the items of a claim that was interrupted."""
    response = await exchange.settle()
    if response is not None:
        await release_all(link, await held_items(link, response))


async def release_all(link: Link, items: Sequence[ClaimedWork]) -> None:
    requests = [operations.release_work(one["work_id"], token=one["token"]) for one in items]
    await asyncio.gather(
        *(send(link, replace(one, kind="repeatable")) for one in requests), return_exceptions=True
    )
