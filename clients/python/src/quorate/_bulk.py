"""Retries or cancels the items that match a filter.

The items are listed first. Only those are changed, so the call ends even if they fail again.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, TypedDict

from . import _operations as operations
from ._core.exchange import send
from ._core.link import Link
from ._core.reads import read_pages
from .errors import QuorateError, invalid
from .types import ItemRefusal, WorkStatus

if TYPE_CHECKING:
    from typing_extensions import Unpack

BATCH_ITEMS = 250

_WAITING: tuple[WorkStatus, ...] = ("scheduled", "pending")
_HELD: tuple[WorkStatus, ...] = ("claimed", "running")
_FAILURES: tuple[WorkStatus, ...] = ("failed", "timeout", "dead")
_GROUPS = {
    "waiting": _WAITING,
    "held": _HELD,
    "failures": _FAILURES,
    "ended": (*_FAILURES, "completed", "cancelled"),
}
_MOVED_ON = ("not-found", "illegal-transition")


class Selection(TypedDict, total=False):
    """The filters of `work.each`. An item must match all that are given."""

    status: str | Sequence[str]
    queue: str
    prefix: str
    work_type: str
    holder: str
    claimed_by: str
    search: str
    error: str


@dataclass
class BulkOutcome:
    #: The ids of the items that matched the filter.
    matched: list[str]
    changed: list[str] = field(default_factory=list)
    #: The items that were gone, or in another status, when their turn came.
    skipped: list[str] = field(default_factory=list)
    #: The items that could not be changed, for example because their queue is full.
    refused: list[ItemRefusal] = field(default_factory=list)


async def retry_all(
    link: Link,
    *,
    excluded_nodes: Sequence[str] | None = None,
    everything: bool = False,
    dry_run: bool = False,
    **selection: Unpack[Selection],
) -> BulkOutcome:
    """Requeues the failures that match the filters. `status="cancelled"` selects those, too.

    A call without filters needs `everything`. `dry_run` only lists the items.
    """
    statuses = _statuses_of(selection, usual=_FAILURES, possible=(*_FAILURES, "cancelled"))

    async def apply(ids: Sequence[str]) -> Sequence[Any]:
        request = operations.retry_work_batch(
            work_ids=ids, statuses=statuses, excluded_nodes=excluded_nodes
        )
        return (await send(link, request))["results"]

    # Dependencies go before their dependents, which would otherwise fail again.
    ids = await _match(link, selection, everything, status=statuses, order="oldest")
    return BulkOutcome(ids) if dry_run else await _change(ids, apply)


async def cancel_all(
    link: Link,
    *,
    reason: str | None = None,
    everything: bool = False,
    dry_run: bool = False,
    **selection: Unpack[Selection],
) -> BulkOutcome:
    """Cancels the waiting and held items that match the filters. See `retry_all`."""
    statuses = _statuses_of(selection, usual=_WAITING + _HELD, possible=_WAITING + _HELD)
    waiting = [one for one in statuses if one in _WAITING]

    async def finish(result: Any) -> Any:
        """Held items are cancelled one by one, because workers watch the log for that command."""
        is_held = not result["ok"] and result.get("about", {}).get("status") in statuses
        return await _cancel_one(link, result["work_id"], reason) if is_held else result

    async def apply(ids: Sequence[str]) -> Sequence[Any]:
        if not waiting:
            return await asyncio.gather(*(_cancel_one(link, one, reason) for one in ids))
        request = operations.cancel_work_batch(work_ids=ids, statuses=waiting, reason=reason)
        return await asyncio.gather(*map(finish, (await send(link, request))["results"]))

    # Dependents go before their dependencies, so that none of them reacts in between.
    ids = await _match(link, selection, everything, status=statuses, order="newest")
    return BulkOutcome(ids) if dry_run else await _change(ids, apply)


def _statuses_of(
    selection: Selection, usual: Sequence[WorkStatus], possible: Sequence[WorkStatus]
) -> list[Any]:
    given = selection.get("status", usual)
    names = [one.strip() for one in given.split(",")] if isinstance(given, str) else given
    groups = [[one for one in _GROUPS.get(name, [name]) if one in possible] for name in names]
    if not groups or not all(groups):
        raise invalid(f"this applies to items that are {', '.join(possible)}; nothing was changed")
    return list(dict.fromkeys(one for group in groups for one in group))


async def _match(link: Link, selection: Selection, everything: bool, **query: Any) -> list[str]:
    """A filter that is None is refused, because leaving it out would select more items."""
    if None in selection.values() or not (selection or everything):
        raise invalid("a filter is missing or None; give one, or pass everything=True")
    request = operations.list_work(**{**selection, **query}, consistency="linearizable")
    return [one["work_id"] async for page in read_pages(link, request) for one in page]


async def _change(
    ids: list[str], apply: Callable[[Sequence[str]], Awaitable[Sequence[Any]]]
) -> BulkOutcome:
    batches = (ids[at : at + BATCH_ITEMS] for at in range(0, len(ids), BATCH_ITEMS))
    results = [one for batch in batches for one in await apply(batch)]
    refusals = [one for one in results if not one["ok"]]
    return BulkOutcome(
        matched=ids,
        changed=[one["work_id"] for one in results if one["ok"]],
        skipped=[one["work_id"] for one in refusals if one["code"] in _MOVED_ON],
        refused=[one for one in refusals if one["code"] not in _MOVED_ON],
    )


async def _cancel_one(link: Link, work_id: str, reason: str | None) -> dict[str, object]:
    try:
        await send(link, operations.cancel_work(work_id, reason=reason))
    except QuorateError as error:
        if error.code not in _MOVED_ON:
            raise
        return {"work_id": work_id, "ok": False, "code": error.code, "detail": error.detail}
    return {"work_id": work_id, "ok": True}
