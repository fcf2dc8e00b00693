"""Follows a log across connections and nodes, and yields every entry once and in order."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, Literal
from urllib.parse import parse_qsl

from ._core.exchange import send
from ._core.link import Link
from ._core.reconnect import Cursor, follow
from ._core.request import Request, Time
from ._core.times import fix_time
from ._feeds import Step
from ._groups_cursor import ALL_JOB_GROUPS, GroupEnd, GroupsCursor
from ._log_cursor import LogCursor
from ._streams import Batches
from .errors import QuorateError, invalid
from .types import LogEntry

OnPosition = Callable[[Any], object]


class FollowedEntry(LogEntry):
    """An entry of a subscription."""

    #: With `index`, the position at which a later subscription goes on.
    history: str | None


async def subscribe(
    link: Link,
    *,
    after: int | Literal["head"] | Mapping[str, Any] | None = None,
    history: str | None = None,
    facts: Sequence[str] | None = None,
    types: Sequence[str] | None = None,
    subject: str | Sequence[str] | None = None,
    actor: str | None = None,
    since: Time | None = None,
    group: str | None = None,
    timeout: float | None = None,
    on_position: OnPosition | None = None,
    on_caught_up: OnPosition | None = None,
    on_group_end: Callable[[GroupEnd], object] | None = None,
) -> Batches[Step[FollowedEntry]]:
    """Yields every committed entry that matches all filters, with its outcome, once and in order.

    Raises QuorateError `compacted` if the next entries are no longer kept, `diverged` if a restore
    has lost entries that were read, and the reason when the group ends.

    Args:
        after, history: The position to go on from. Default: the time in `since`, or else the head.
        facts: Only entries with one of these facts. `*` is a wildcard.
        types: Only entries of these commands. `*` is a wildcard.
        subject: Only entries that name one of these, each as `kind:id`, such as `work:w1`.
        actor: Only entries of this caller.
        since: Only entries at or after this time.
        group: The group to follow. Default: `main`. `job/*` follows all job groups, also future
            ones; `after` is then 0, `head`, or the `position` of such a subscription.
        timeout: How long to reconnect while no node serves the subscription. Default: no limit.
        on_position: Called when the position has moved, and you have come back for the next entry.
        on_caught_up: Called once, when you have handled all that was in the log at the start.
        on_group_end: With `job/*`, called after the last entry of each group that ends.
    """
    filters = {"fact": facts, "type": types, "subject": subject, "actor": actor}
    query = {**filters, "since": fix_time(since), "group": group}
    cursor = _create_cursor(query, after, history, on_group_end)
    callbacks = _Callbacks(on_position, on_caught_up)
    async for steps in follow(link, cursor, timeout):
        for step in (one for one in steps if "left_out" in (one.item or ())):
            step.item = await _complete(link, step.item, timeout)
        yield list(callbacks.insert_into(steps))


def _create_cursor(
    query: Mapping[str, object],
    after: int | Literal["head"] | Mapping[str, Any] | None,
    history: str | None,
    on_group_end: Callable[[GroupEnd], object] | None,
) -> Cursor[Step[Any]]:
    if query["group"] == ALL_JOB_GROUPS:
        return GroupsCursor({**query, "history": history}, after, on_group_end)
    if isinstance(after, Mapping):
        raise invalid("`after` is an index; pass position['index'], and its history as `history`")
    return LogCursor(query, after, history)


async def _complete(link: Link, entry: Any, timeout: float | None) -> Any:
    """Fetches the fields that an older node has left out of a large entry."""
    path, _, query = entry["left_out"]["path"].partition("?")
    request: Request[dict[str, Any]] = Request("read", "GET", path, dict(parse_qsl(query)))
    patient = replace(request, timeout=math.inf if timeout is None else timeout)
    try:
        whole = await send(link, patient.with_query(min_index=entry["index"]))
    except QuorateError as error:
        # The token of a machine may follow the log, but not read it.
        if error.code != "forbidden":
            raise
        return entry
    return {**{name: part for name, part in entry.items() if name != "left_out"}, **whole}


class _Callbacks:
    """Puts each call behind the entry that causes it, so it runs when the caller asks for more."""

    def __init__(self, on_position: OnPosition | None, on_caught_up: OnPosition | None) -> None:
        self._on_position = on_position
        self._on_caught_up = on_caught_up
        self._reported: object = None

    def insert_into(self, steps: Iterable[Step[Any]]) -> Iterator[Step[Any]]:
        for step in steps:
            yield step
            yield from (replace(step, item=None, callback=call) for call in self._calls_after(step))

    def _calls_after(self, step: Step[Any]) -> Iterator[Callable[[], object]]:
        if self._on_position is not None:
            yield partial(self._report, self._on_position, step)
        if self._on_caught_up is not None and step.is_caught_up:
            yield partial(self._on_caught_up, step.copy_position())
            self._on_caught_up = None

    def _report(self, on_position: OnPosition, step: Step[Any]) -> object:
        before, self._reported = self._reported, step.copy_position()
        return None if self._reported == before else on_position(step.copy_position())
