"""The lists that can be watched, each with its filters."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Literal, TypedDict, TypeVar

from . import _operations as operations
from ._core.link import Link
from ._core.reconnect import follow
from ._core.request import Request
from ._feeds import Step
from ._streams import Batches
from ._watch_cursor import WatchCursor
from .changes import Change
from .types import Assignment, DcManager, Job, ListedFleetNode, Lock, Queue, StatsStep, WorkItem

if TYPE_CHECKING:
    from typing_extensions import Unpack

Row = TypeVar("Row")
Changes = Batches[Step[Change[Row]]]
JobStatus = Literal[
    "submitted",
    "queued",
    "dispatching",
    "running",
    "completing",
    "cancelling",
    "completed",
    "failed",
    "timeout",
    "cancelled",
]


class Start(TypedDict, total=False):
    after: int | Literal["head"] | None
    history: str | None
    timeout: float | None


def _watch(
    link: Link,
    listing: Request[object],
    *,
    after: int | Literal["head"] | None = None,
    history: str | None = None,
    timeout: float | None = None,
) -> Changes[Row]:
    return follow(link, WatchCursor(listing.encode_target(), after, history), timeout)


def work(
    link: Link,
    *,
    queue: str | None = None,
    status: str | Sequence[str] | None = None,
    holder: str | None = None,
    claimed_by: str | None = None,
    work_type: str | None = None,
    prefix: str | None = None,
    search: str | None = None,
    error: str | None = None,
    work_id: str | None = None,
    **start: Unpack[Start],
) -> Changes[WorkItem]:
    """Yields the items that fit the filters of `list`, then `synced`, then each change once.

    Args:
        after: The index of a `synced` or of a page, to go on from. With `head`, only new changes
            come. Default: the rows come first.
        history: The history id that came with `after`. With it, a restore causes a `reset`.
        timeout: How long to reconnect while no node serves the watch. Default: no limit.
    """
    listing = operations.list_work(
        queue=queue,
        status=status,
        holder=holder,
        claimed_by=claimed_by,
        work_type=work_type,
        prefix=prefix,
        search=search,
        error=error,
        work_id=work_id,
    )
    return _watch(link, listing, **start)


def queues(link: Link, **start: Unpack[Start]) -> Changes[Queue]:
    """Like `work.watch`, for the queues."""
    return _watch(link, operations.list_queues(), **start)


def assignments(
    link: Link,
    *,
    node: str | None = None,
    status: Literal["assigned", "running", "completed", "failed"] | None = None,
    job: str | None = None,
    **start: Unpack[Start],
) -> Changes[Assignment]:
    """Like `work.watch`, for the assignments of jobs to machines."""
    return _watch(link, operations.list_assignments(node=node, status=status, job=job), **start)


def locks(link: Link, *, owner: str | None = None, **start: Unpack[Start]) -> Changes[Lock]:
    """Like `work.watch`, for the locks that are not free."""
    return _watch(link, operations.list_locks(owner=owner), **start)


def nodes(
    link: Link,
    *,
    state: Literal["alive", "suspect", "dead", "left"] | None = None,
    **start: Unpack[Start],
) -> Changes[ListedFleetNode]:
    """Like `work.watch`, for the machines."""
    return _watch(link, operations.list_nodes(state=state), **start)


def jobs(
    link: Link, *, status: JobStatus | None = None, group: str | None = None, **start: Unpack[Start]
) -> Changes[Job]:
    """Like `work.watch`, for the jobs across datacenters."""
    return _watch(link, operations.list_jobs(status=status, group=group), **start)


def dc_managers(
    link: Link, *, job: str | None = None, group: str | None = None, **start: Unpack[Start]
) -> Changes[DcManager]:
    """Like `work.watch`, for the managers of jobs in each datacenter."""
    return _watch(link, operations.list_dc_managers(job=job, group=group), **start)


def stats_windows(
    link: Link,
    *,
    job: str,
    from_: int | None = None,
    to: int | None = None,
    step: str | None = None,
    group: str | None = None,
    **start: Unpack[Start],
) -> Changes[StatsStep]:
    """Like `work.watch`, for the measurements of a job. By default, the range has no bounds."""
    listing = operations.list_stats_windows(job=job, from_=from_, to=to, step=step, group=group)
    return _watch(link, listing, **start)
