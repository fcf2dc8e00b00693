# Generated from the OpenAPI document by `npx tsx tools/make-python-client.ts`. Do not edit.
"""For each operation of the API, a function that builds its request."""

from collections.abc import Mapping, Sequence
from typing import Any, Literal, Optional, Union

from ._binding import Area, Mode, operation
from ._core.request import Request, Time, segment, segments
from .types import (
    ActivitySteps,
    AlertItems,
    AssignJobCandidatesItem,
    Assignment,
    AssignmentPage,
    AssignmentStats,
    BatchWritten,
    Capacity,
    ClaimFilter,
    Claimed,
    Commands,
    ConsistencyProof,
    DatacenterList,
    DcJob,
    DcJobPage,
    DcManager,
    DcManagerPage,
    Diff,
    ExtendWorkBatchItemsItem,
    FactPattern,
    FleetNode,
    FleetNodeHistory,
    FleetNodePage,
    FleetPage,
    GatePage,
    GroupRaftStatus,
    GroupSummaryPage,
    Groups,
    HeartbeatHeard,
    ItemProgress,
    Job,
    JobPage,
    Load,
    Lock,
    LockPage,
    LogEntry,
    LogPage,
    LogRange,
    LogStats,
    Membership,
    NamedWork,
    OutputHeard,
    OutputRequests,
    Overview,
    Placement,
    PostCommandsBatchCommandsItem,
    ProgressHeard,
    Queue,
    QueuePage,
    RaftStatus,
    ReportWorkRunningItemsItem,
    Requires,
    SealedGroupPage,
    StatsWindows,
    Story,
    TakeSnapshotResponse,
    Timeline,
    Training,
    TrainingPage,
    Upgrade,
    WaitingEventPage,
    Webhook,
    WebhookPage,
    WorkAdded,
    WorkChanged,
    WorkDependencyPage,
    WorkExplanation,
    WorkExtended,
    WorkItem,
    WorkOutput,
    WorkPage,
    WorkPurged,
    WorkStats,
    WorkVerdicts,
    WorkflowDcResultPage,
    WorkflowPage,
    Written,
)

VERSION = "0.3.0"


def list_work(
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    limit: Optional[int] = None,
    cursor: Optional[str] = None,
    status: Optional[Union[str, Sequence[str]]] = None,
    queue: Optional[str] = None,
    holder: Optional[str] = None,
    claimed_by: Optional[str] = None,
    work_type: Optional[str] = None,
    prefix: Optional[str] = None,
    search: Optional[str] = None,
    error: Optional[str] = None,
    order: Optional[Literal["queue", "oldest", "newest"]] = None,
    work_id: Optional[str] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[WorkPage]:
    """List items of work. A page may be short or empty; the last one has no cursor.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        limit: The most items to return.
        cursor: The `cursor` of the page before.
        status: Only items in these statuses, with commas between them. Groups: `waiting` (scheduled, pending), `held` (claimed, running), `ended`, `failures` (failed, timeout, dead). `claimed` also finds running items whose holder has not called `start`.
        queue: Only items of this queue.
        holder: Only items that this node holds.
        claimed_by: Only items that this machine holds, or held when they ended.
        work_type: Only items of this type.
        prefix: Only items whose id begins with this text.
        search: Only items whose id, type or error contains this text, in any letter case.
        error: Only items whose error contains exactly this text.
        order: By queue and then oldest first, or across queues by the time of adding. Default: "queue".
        work_id: Only the item with this id. Finds `stats`, too, which is a path of its own.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        "/v1/work",
        query={"consistency": consistency, "min_index": min_index, "limit": limit, "cursor": cursor, "status": status, "queue": queue, "holder": holder, "claimed_by": claimed_by, "work_type": work_type, "prefix": prefix, "search": search, "error": error, "order": order, "work_id": work_id, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def add_work(
    *,
    work_id: Optional[str] = None,
    work_type: Optional[str] = None,
    queue: Optional[str] = None,
    priority: Optional[int] = None,
    config: Optional[Mapping[str, Any]] = None,
    max_attempts: Optional[int] = None,
    timeout_seconds: Optional[int] = None,
    not_before: Optional[int] = None,
    depends_on: Optional[Sequence[str]] = None,
    on_dependency_failure: Optional[Literal["wait", "run", "fail"]] = None,
    requires: Optional[Requires] = None,
    excluded_nodes: Optional[Sequence[str]] = None,
    target_node: Optional[str] = None,
    unique_key: Optional[str] = None,
    group_key: Optional[str] = None,
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Add an item of work.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        work_id: The id of the item.
        work_type: The kind of work, by which claims can filter. Default: "selfplay".
        queue: The queue of the item. Default: "default".
        priority: 0 to 100; higher is claimed first. Default: 50.
        config: Any JSON object, for the worker.
        max_attempts: After this many attempts a failed item is `dead`. Default: 3.
        timeout_seconds: The longest one attempt may take, however often its lease is extended; 0: no limit. Default: 0.
        not_before: Not claimable before this time, in milliseconds since 1970; null: at once.
        depends_on: Items that must complete first.
        on_dependency_failure: When an item in `depends_on` ends without being completed: `wait` for its retry, `run` all the same, or `fail`. Default: "wait".
        requires: The least a node must have to claim the item.
        excluded_nodes: Nodes that may not claim the item.
        target_node: The only node that may claim the item; null: any.
        unique_key: Refuses a second item with this key until the first has ended.
        group_key: Items with different keys take turns, so that one group cannot hold up the others.
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "POST",
        "/v1/work",
        query={"dry_run": dry_run},
        body={"work_id": work_id, "work_type": work_type, "queue": queue, "priority": priority, "config": config, "max_attempts": max_attempts, "timeout_seconds": timeout_seconds, "not_before": not_before, "depends_on": depends_on, "on_dependency_failure": on_dependency_failure, "requires": requires, "excluded_nodes": excluded_nodes, "target_node": target_node, "unique_key": unique_key, "group_key": group_key},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def get_work_stats(
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[WorkStats]:
    """Count the items in all queues.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        "/v1/work/stats",
        query={"consistency": consistency, "min_index": min_index, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def get_work(
    work_id: str,
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[WorkItem]:
    """Get an item of work.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        work_id: The id of the item.
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        f"/v1/work/{segment(work_id)}",
        query={"consistency": consistency, "min_index": min_index, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def explain_work(
    work_id: str,
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[WorkExplanation]:
    """Explain why an item waits, and what would let it start.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        work_id: The id of the item.
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        f"/v1/work/{segment(work_id)}/explain",
        query={"consistency": consistency, "min_index": min_index, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def list_work_dependencies(
    work_id: str,
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    limit: Optional[int] = None,
    cursor: Optional[str] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[WorkDependencyPage]:
    """List the items on which an item depends, with their results.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        work_id: The id of the item.
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        limit: The most items to return.
        cursor: The `cursor` of the page before.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        f"/v1/work/{segment(work_id)}/dependencies",
        query={"consistency": consistency, "min_index": min_index, "limit": limit, "cursor": cursor, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def add_work_batch(
    *,
    items: Sequence[NamedWork],
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[WorkAdded]:
    """Add up to 1 000 items, each with its own answer. They may depend on each other.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        items: The items, in order.
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "POST",
        "/v1/work/batch",
        query={"dry_run": dry_run},
        body={"items": items},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def claim_work(
    *,
    node_id: str,
    work_id: Optional[str] = None,
    filter: Optional[ClaimFilter] = None,
    lease_seconds: Optional[int] = None,
    process: Optional[int] = None,
    keep_lease: Optional[bool] = None,
    capacity: Optional[Capacity] = None,
    wait_seconds: Optional[float] = None,
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Claimed]:
    """Claim the best items that a filter allows, or one item by its id.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        node_id: The node that claims.
        work_id: The item to claim; null: the next ones.
        filter: The items that the worker can take. With `work_id` and no filter, `requires` is not checked.
        lease_seconds: The length of the lease in seconds. Default: 60.
        process: The process that claims, by the number in its heartbeats: when it dies and its node lives on, the claim ends.
        keep_lease: The claim lasts as long as its lease, even if the machine is found dead.
        capacity: The resources of the worker when it runs nothing. With them it keeps freed resources for an urgent item that does not fit yet. Default: those that its machine registered as a worker. Needs rules version 3.
        wait_seconds: Seconds to wait for work if there is none. Default: 0.
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "POST",
        "/v1/work/claim",
        query={"dry_run": dry_run},
        body={"node_id": node_id, "work_id": work_id, "filter": filter, "lease_seconds": lease_seconds, "process": process, "keep_lease": keep_lease, "capacity": capacity, "wait_seconds": wait_seconds},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def wait_for_work(
    *,
    work_ids: Sequence[str],
    wait_seconds: Optional[float] = None,
    changed_after: Optional[int] = None,
    gather_seconds: Optional[float] = None,
    timeout: Optional[float] = None,
) -> Request[WorkVerdicts]:
    """Wait until up to 1 000 items have ended or cannot start. Writes nothing.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        work_ids: The items to wait for.
        wait_seconds: The longest time to wait until every item has a verdict. Default: 30.
        changed_after: Also answer when one item has a verdict or a higher `changed_index`. Send the highest one of the last answer to follow the progress.
        gather_seconds: With `changed_after`: how long to gather further changes after the first. Default: 0.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "POST",
        "/v1/work/wait",
        query={},
        body={"work_ids": work_ids, "wait_seconds": wait_seconds, "changed_after": changed_after, "gather_seconds": gather_seconds},
        timeout=timeout,
    )


def extend_work_batch(
    *,
    items: Sequence[ExtendWorkBatchItemsItem],
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[WorkExtended]:
    """Extend the leases of up to 1 000 held items. The answer can tell the holder to stop.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        items: The items, in order.
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "POST",
        "/v1/work/extend",
        query={"dry_run": dry_run},
        body={"items": items},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def report_work_running(
    *,
    items: Sequence[ReportWorkRunningItemsItem],
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[WorkChanged]:
    """Mark up to 1 000 held items as running. Worker loops send it; `start_work` stays possible.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        items: The items, in order.
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "POST",
        "/v1/work/running",
        query={"dry_run": dry_run},
        body={"items": items},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def retry_work_batch(
    *,
    work_ids: Sequence[str],
    statuses: Optional[Sequence[Literal["scheduled", "pending", "claimed", "running", "completed", "failed", "cancelled", "timeout", "dead"]]] = None,
    excluded_nodes: Optional[Sequence[str]] = None,
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[WorkChanged]:
    """Retry up to 250 items, each with its own answer.

    Needs the role `operator` or a higher one (admin).

    Args:
        work_ids: The items.
        statuses: An item is changed only if it still has one of these statuses.
        excluded_nodes: Nodes that may not claim the item; null: the same as before.
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "POST",
        "/v1/work/retry",
        query={"dry_run": dry_run},
        body={"work_ids": work_ids, "statuses": statuses, "excluded_nodes": excluded_nodes},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def cancel_work_batch(
    *,
    work_ids: Sequence[str],
    statuses: Optional[Sequence[Literal["scheduled", "pending", "claimed", "running", "completed", "failed", "cancelled", "timeout", "dead"]]] = None,
    reason: Optional[str] = None,
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[WorkChanged]:
    """Cancel up to 250 items, each with its own answer. A holder may learn of it only when it extends its lease.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        work_ids: The items.
        statuses: An item is changed only if it still has one of these statuses.
        reason: The reason, for people. Default: \"".
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "POST",
        "/v1/work/cancel",
        query={"dry_run": dry_run},
        body={"work_ids": work_ids, "statuses": statuses, "reason": reason},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def start_work(
    work_id: str,
    *,
    token: Optional[int] = None,
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Mark a claimed item as running.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        token: The fencing token of the claim. May be left out if the item was claimed only once.
        work_id: The id of the item.
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "POST",
        f"/v1/work/{segment(work_id)}/start",
        query={"dry_run": dry_run},
        body={"token": token},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def complete_work(
    work_id: str,
    *,
    token: Optional[int] = None,
    result: Optional[Mapping[str, Any]] = None,
    late: Optional[bool] = None,
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Complete a held item with its result.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        token: The fencing token of the claim. May be left out if the item was claimed only once.
        result: The result: any JSON object.
        late: Also accept the result after the lease of `token` has ended, if nobody was granted the item since.
        work_id: The id of the item.
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "POST",
        f"/v1/work/{segment(work_id)}/complete",
        query={"dry_run": dry_run},
        body={"token": token, "result": result, "late": late},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def fail_work(
    work_id: str,
    *,
    token: Optional[int] = None,
    error: Optional[str] = None,
    retryable: Optional[bool] = None,
    delay_seconds: Optional[int] = None,
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Report that an attempt failed. The item is tried again while it has attempts left.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        token: The fencing token of the claim. May be left out if the item was claimed only once.
        error: The reason of the failure. Default: \"".
        retryable: Whether another attempt can help.
        delay_seconds: Seconds until the next attempt; null: longer after each attempt.
        work_id: The id of the item.
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "POST",
        f"/v1/work/{segment(work_id)}/fail",
        query={"dry_run": dry_run},
        body={"token": token, "error": error, "retryable": retryable, "delay_seconds": delay_seconds},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def release_work(
    work_id: str,
    *,
    token: int,
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Give a held item back. The attempt is not counted.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        token: The fencing token of the grant. A later grant always has a higher one.
        work_id: The id of the item.
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "POST",
        f"/v1/work/{segment(work_id)}/release",
        query={"dry_run": dry_run},
        body={"token": token},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def cancel_work(
    work_id: str,
    *,
    reason: Optional[str] = None,
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Cancel an item. The holder of a claimed item is told to stop.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        reason: The reason, for people. Default: \"".
        work_id: The id of the item.
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "POST",
        f"/v1/work/{segment(work_id)}/cancel",
        query={"dry_run": dry_run},
        body={"reason": reason},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def retry_work(
    work_id: str,
    *,
    excluded_nodes: Optional[Sequence[str]] = None,
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Offer an item again that is dead, failed, timed out or cancelled.

    Needs the role `operator` or a higher one (admin).

    Args:
        excluded_nodes: Nodes that may not claim the item; null: the same as before.
        work_id: The id of the item.
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "POST",
        f"/v1/work/{segment(work_id)}/retry",
        query={"dry_run": dry_run},
        body={"excluded_nodes": excluded_nodes},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def extend_work(
    work_id: str,
    *,
    token: int,
    lease_seconds: Optional[int] = None,
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[WorkExtended]:
    """Extend the leases of up to 1 000 held items. The answer can tell the holder to stop.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        token: The fencing token of the grant. A later grant always has a higher one.
        lease_seconds: The new length of the lease in seconds; null: the same as before.
        work_id: The id of the item.
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "POST",
        f"/v1/work/{segment(work_id)}/extend",
        query={"dry_run": dry_run},
        body={"token": token, "lease_seconds": lease_seconds},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def get_work_output(
    work_id: str,
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    attempt: Optional[int] = None,
    offset: Optional[int] = None,
    tail: Optional[int] = None,
    wait: Optional[float] = None,
    timeout: Optional[float] = None,
) -> Request[WorkOutput]:
    """Read the output of an attempt from its worker. To follow it, pass `next` back with `wait`.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        work_id: The id of the item.
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        attempt: The attempt, from 1. Each claim of the item counts, also after a release or a retry. Default: the newest.
        offset: The first byte; `next.offset` of the response before.
        tail: Start this many lines before the end, instead of at `offset`.
        wait: The longest time to wait for text, or for the attempt to begin, such as 30s.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        f"/v1/work/{segment(work_id)}/output",
        query={"consistency": consistency, "min_index": min_index, "attempt": attempt, "offset": offset, "tail": tail, "wait": wait},
        timeout=timeout,
    )


def list_queues(
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    limit: Optional[int] = None,
    cursor: Optional[str] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[QueuePage]:
    """List the queues with their limits and contents.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        limit: The most items to return.
        cursor: The `cursor` of the page before.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        "/v1/queues",
        query={"consistency": consistency, "min_index": min_index, "limit": limit, "cursor": cursor, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def get_queue(
    queue: str,
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[Queue]:
    """Get a queue.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        queue: The name of the queue.
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        f"/v1/queues/{segment(queue)}",
        query={"consistency": consistency, "min_index": min_index, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def set_queue(
    queue: str,
    *,
    soft: Optional[int] = None,
    hard: Optional[int] = None,
    recovery: Optional[int] = None,
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Set the limits of a queue.

    Needs the role `operator` or a higher one (admin).

    Args:
        soft: Waiting items at which the level becomes `throttle`. Default: 50000.
        hard: Waiting items at which the level becomes `reject`. Default: 100000.
        recovery: Waiting items at which the level is `none` again. Default: 20000.
        queue: The name of the queue.
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "PUT",
        f"/v1/queues/{segment(queue)}",
        query={"dry_run": dry_run},
        body={"soft": soft, "hard": hard, "recovery": recovery},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def pause_queue(
    queue: str,
    *,
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Pause a queue: none of its items can be claimed. Held items continue.

    Needs the role `operator` or a higher one (admin).

    Args:
        queue: The name of the queue.
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "POST",
        f"/v1/queues/{segment(queue)}/pause",
        query={"dry_run": dry_run},
        body={},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def resume_queue(
    queue: str,
    *,
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Resume a paused queue.

    Needs the role `operator` or a higher one (admin).

    Args:
        queue: The name of the queue.
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "POST",
        f"/v1/queues/{segment(queue)}/resume",
        query={"dry_run": dry_run},
        body={},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def purge_queue(
    queue: str,
    *,
    statuses: Optional[Sequence[Literal["completed", "failed", "cancelled", "timeout", "dead", "scheduled", "pending"]]] = None,
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[WorkPurged]:
    """Delete up to 1 000 items of a queue that have ended or wait. The answer has the number that remains.

    Needs the role `operator` or a higher one (admin).

    Args:
        statuses: The statuses to delete.
        queue: The name of the queue.
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "POST",
        f"/v1/queues/{segment(queue)}/purge",
        query={"dry_run": dry_run},
        body={"statuses": statuses},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def list_assignments(
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    limit: Optional[int] = None,
    cursor: Optional[str] = None,
    node: Optional[str] = None,
    status: Optional[Literal["assigned", "running", "completed", "failed"]] = None,
    job: Optional[str] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[AssignmentPage]:
    """List job assignments.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        limit: The most items to return.
        cursor: The `cursor` of the page before.
        node: Only assignments of this node.
        status: Only assignments in this status.
        job: Only the assignment of this job.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        "/v1/assignments",
        query={"consistency": consistency, "min_index": min_index, "limit": limit, "cursor": cursor, "node": node, "status": status, "job": job, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def assign_job(
    *,
    job_id: str,
    job_type: Optional[str] = None,
    board_type: Optional[str] = None,
    num_players: Optional[int] = None,
    config: Optional[Mapping[str, Any]] = None,
    node_id: Optional[str] = None,
    candidates: Optional[Sequence[AssignJobCandidatesItem]] = None,
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Assign a new job to a node, or to the best of several candidates.

    Needs the role `operator` or a higher one (admin).

    Args:
        job_id: The id of the job.
        job_type: The kind of job. Default: "selfplay".
        board_type: The board of the game. Default: "square8".
        num_players: The number of players. Default: 2.
        config: Any JSON object, for the node that runs the job.
        node_id: The node that the job is assigned to.
        candidates: The nodes to choose from.
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "POST",
        "/v1/assignments",
        query={"dry_run": dry_run},
        body={"job_id": job_id, "job_type": job_type, "board_type": board_type, "num_players": num_players, "config": config, "node_id": node_id, "candidates": candidates},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def get_assignment_stats(
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[AssignmentStats]:
    """Count the assignments by status and by node.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        "/v1/assignments/stats",
        query={"consistency": consistency, "min_index": min_index, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def get_assignment(
    job_id: str,
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[Assignment]:
    """Get the assignment of a job.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        job_id: The id of the job.
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        f"/v1/assignments/{segment(job_id)}",
        query={"consistency": consistency, "min_index": min_index, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def explain_assignment(
    job_id: str,
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[Placement]:
    """Explain why a job was placed on its node.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        job_id: The id of the job.
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        f"/v1/assignments/{segment(job_id)}/explain",
        query={"consistency": consistency, "min_index": min_index, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def start_assignment(
    job_id: str,
    *,
    token: int,
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Mark an assigned job as running.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        token: The fencing token of the grant. A later grant always has a higher one.
        job_id: The id of the job.
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "POST",
        f"/v1/assignments/{segment(job_id)}/start",
        query={"dry_run": dry_run},
        body={"token": token},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def complete_assignment(
    job_id: str,
    *,
    token: int,
    result: Optional[Mapping[str, Any]] = None,
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Complete a job.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        token: The fencing token of the grant. A later grant always has a higher one.
        result: The result of the job.
        job_id: The id of the job.
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "POST",
        f"/v1/assignments/{segment(job_id)}/complete",
        query={"dry_run": dry_run},
        body={"token": token, "result": result},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def fail_assignment(
    job_id: str,
    *,
    token: int,
    error: Optional[str] = None,
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Report that a job failed.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        token: The fencing token of the grant. A later grant always has a higher one.
        error: The reason for the failure. Default: \"".
        job_id: The id of the job.
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "POST",
        f"/v1/assignments/{segment(job_id)}/fail",
        query={"dry_run": dry_run},
        body={"token": token, "error": error},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def reassign_assignment(
    job_id: str,
    *,
    token: int,
    node_id: str,
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Assign a job that has not ended to another node, with a new token.

    Needs the role `operator` or a higher one (admin).

    Args:
        token: The fencing token of the grant. A later grant always has a higher one.
        node_id: The node that the job is assigned to.
        job_id: The id of the job.
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "POST",
        f"/v1/assignments/{segment(job_id)}/reassign",
        query={"dry_run": dry_run},
        body={"token": token, "node_id": node_id},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def list_jobs(
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    limit: Optional[int] = None,
    cursor: Optional[str] = None,
    group: Optional[str] = None,
    status: Optional[Literal["submitted", "queued", "dispatching", "running", "completing", "cancelling", "completed", "failed", "timeout", "cancelled"]] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[JobPage]:
    """List the jobs across datacenters.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        limit: The most items to return.
        cursor: The `cursor` of the page before.
        group: The group that has the job, such as `job/7`; by default, `main`.
        status: Only jobs in this status.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        "/v1/jobs",
        query={"consistency": consistency, "min_index": min_index, "limit": limit, "cursor": cursor, "group": group, "status": status, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def get_job(
    job_id: str,
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    group: Optional[str] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[Job]:
    """Get a job, with its leader and its manager in each datacenter.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        job_id: The id of the job.
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        group: The group that has the job, such as `job/7`; by default, `main`.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        f"/v1/jobs/{segment(job_id)}",
        query={"consistency": consistency, "min_index": min_index, "group": group, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def set_job(
    job_id: str,
    *,
    status: Optional[Literal["submitted", "queued", "dispatching", "running", "completing", "cancelling", "completed", "failed", "timeout", "cancelled"]] = None,
    total_completed: Optional[int] = None,
    total_failed: Optional[int] = None,
    rate_milli: Optional[int] = None,
    errors: Optional[Sequence[str]] = None,
    target_dcs: Optional[Sequence[str]] = None,
    submission: Optional[Mapping[str, Any]] = None,
    token: Optional[int] = None,
    dry_run: Optional[bool] = None,
    group: Optional[str] = None,
    incarnation: Optional[int] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Add a job, or update its progress.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        status: The status of the job. It never moves back.
        total_completed: The number of completed units of work.
        total_failed: The number of failed units of work.
        rate_milli: Completed units of work per second, in thousandths.
        errors: Error messages.
        target_dcs: The datacenters in which the job is to run.
        submission: The parameters of the job for its managers: any JSON object of up to 65 536 characters.
        token: The token of the gate that leads the job. The command is refused if that gate was replaced. Needs rules version 3.
        job_id: The id of the job.
        dry_run: Decide without writing anything.
        group: The group that has the job, such as `job/7`; by default, `main`.
        incarnation: Write only to the group that this entry of `main` created, not to a later group of the same name.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "PUT",
        f"/v1/jobs/{segment(job_id)}",
        query={"dry_run": dry_run, "group": group, "incarnation": incarnation},
        body={"status": status, "total_completed": total_completed, "total_failed": total_failed, "rate_milli": rate_milli, "errors": errors, "target_dcs": target_dcs, "submission": submission, "token": token},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def delete_job(
    job_id: str,
    *,
    token: Optional[int] = None,
    dry_run: Optional[bool] = None,
    group: Optional[str] = None,
    incarnation: Optional[int] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Delete a job and its claims.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        token: The token of the gate that leads the job. The command is refused if that gate was replaced. Needs rules version 3.
        job_id: The id of the job.
        dry_run: Decide without writing anything.
        group: The group that has the job, such as `job/7`; by default, `main`.
        incarnation: Write only to the group that this entry of `main` created, not to a later group of the same name.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "DELETE",
        f"/v1/jobs/{segment(job_id)}",
        query={"dry_run": dry_run, "group": group, "incarnation": incarnation},
        body={"token": token},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def list_dc_managers(
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    limit: Optional[int] = None,
    cursor: Optional[str] = None,
    group: Optional[str] = None,
    job: Optional[str] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[DcManagerPage]:
    """List the managers of jobs in each datacenter (the DC-manager map).

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        limit: The most items to return.
        cursor: The `cursor` of the page before.
        group: The group that has the job, such as `job/7`; by default, `main`.
        job: Only those of this job.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        "/v1/dc-managers",
        query={"consistency": consistency, "min_index": min_index, "limit": limit, "cursor": cursor, "group": group, "job": job, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def get_dc_manager(
    job_id: str,
    dc_id: str,
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    group: Optional[str] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[DcManager]:
    """Get the manager of a job in a datacenter.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        job_id: The id of the job.
        dc_id: The name of the datacenter.
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        group: The group that has the job, such as `job/7`; by default, `main`.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        f"/v1/jobs/{segment(job_id)}/dc-managers/{segment(dc_id)}",
        query={"consistency": consistency, "min_index": min_index, "group": group, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def update_dc_manager(
    job_id: str,
    dc_id: str,
    *,
    manager_id: str,
    manager_addr: Optional[str] = None,
    seen_token: Optional[int] = None,
    token: Optional[int] = None,
    dry_run: Optional[bool] = None,
    group: Optional[str] = None,
    incarnation: Optional[int] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Make a manager responsible for a job in a datacenter.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        manager_id: The manager that is to run the job in the datacenter.
        manager_addr: The address of the holder of the claim.
        seen_token: The token of the claim to take over; null: claim only if no manager holds it.
        token: The token of the gate that leads the job. The command is refused if that gate was replaced. Needs rules version 3.
        job_id: The id of the job.
        dc_id: The name of the datacenter.
        dry_run: Decide without writing anything.
        group: The group that has the job, such as `job/7`; by default, `main`.
        incarnation: Write only to the group that this entry of `main` created, not to a later group of the same name.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "PUT",
        f"/v1/jobs/{segment(job_id)}/dc-managers/{segment(dc_id)}",
        query={"dry_run": dry_run, "group": group, "incarnation": incarnation},
        body={"manager_id": manager_id, "manager_addr": manager_addr, "seen_token": seen_token, "token": token},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def list_workflow_results(
    job_id: str,
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    group: Optional[str] = None,
    limit: Optional[int] = None,
    cursor: Optional[str] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[WorkflowDcResultPage]:
    """List the results of the workflows of a job, by datacenter.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        job_id: The id of the job.
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        group: The group that has the job, such as `job/7`; by default, `main`.
        limit: The most items to return.
        cursor: The `cursor` of the page before.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        f"/v1/jobs/{segment(job_id)}/workflow-results",
        query={"consistency": consistency, "min_index": min_index, "group": group, "limit": limit, "cursor": cursor, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def list_gates(
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    limit: Optional[int] = None,
    cursor: Optional[str] = None,
    group: Optional[str] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[GatePage]:
    """List the gates that coordinate jobs.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        limit: The most items to return.
        cursor: The `cursor` of the page before.
        group: The group that has the job, such as `job/7`; by default, `main`.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        "/v1/gates",
        query={"consistency": consistency, "min_index": min_index, "limit": limit, "cursor": cursor, "group": group, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def list_datacenters(
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[DatacenterList]:
    """List the datacenters with their health, best first.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        "/v1/datacenters",
        query={"consistency": consistency, "min_index": min_index, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def set_target_dcs(
    job_id: str,
    *,
    target_dcs: Sequence[str],
    token: Optional[int] = None,
    dry_run: Optional[bool] = None,
    group: Optional[str] = None,
    incarnation: Optional[int] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Set the datacenters in which a job is to run.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        target_dcs: The datacenters in which the job is to run.
        token: The token of the gate that leads the job. The command is refused if that gate was replaced. Needs rules version 3.
        job_id: The id of the job.
        dry_run: Decide without writing anything.
        group: The group that has the job, such as `job/7`; by default, `main`.
        incarnation: Write only to the group that this entry of `main` created, not to a later group of the same name.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "PUT",
        f"/v1/jobs/{segment(job_id)}/target-dcs",
        query={"dry_run": dry_run, "group": group, "incarnation": incarnation},
        body={"target_dcs": target_dcs, "token": token},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def add_target_dc(
    job_id: str,
    dc_id: str,
    *,
    token: Optional[int] = None,
    dry_run: Optional[bool] = None,
    group: Optional[str] = None,
    incarnation: Optional[int] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Add one datacenter to those in which a job is to run.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        token: The token of the gate that leads the job. The command is refused if that gate was replaced. Needs rules version 3.
        job_id: The id of the job.
        dc_id: The name of the datacenter.
        dry_run: Decide without writing anything.
        group: The group that has the job, such as `job/7`; by default, `main`.
        incarnation: Write only to the group that this entry of `main` created, not to a later group of the same name.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "PUT",
        f"/v1/jobs/{segment(job_id)}/target-dcs/{segment(dc_id)}",
        query={"dry_run": dry_run, "group": group, "incarnation": incarnation},
        body={"token": token},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def set_job_submission(
    job_id: str,
    *,
    submission: Mapping[str, Any],
    token: Optional[int] = None,
    dry_run: Optional[bool] = None,
    group: Optional[str] = None,
    incarnation: Optional[int] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Replace the submission of a job before the job is dispatched.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        submission: The parameters of the job for its managers: any JSON object of up to 65 536 characters.
        token: The token of the gate that leads the job. The command is refused if that gate was replaced. Needs rules version 3.
        job_id: The id of the job.
        dry_run: Decide without writing anything.
        group: The group that has the job, such as `job/7`; by default, `main`.
        incarnation: Write only to the group that this entry of `main` created, not to a later group of the same name.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "PUT",
        f"/v1/jobs/{segment(job_id)}/submission",
        query={"dry_run": dry_run, "group": group, "incarnation": incarnation},
        body={"submission": submission, "token": token},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def set_callback(
    job_id: str,
    *,
    callback_addr: str,
    token: Optional[int] = None,
    dry_run: Optional[bool] = None,
    group: Optional[str] = None,
    incarnation: Optional[int] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Set the address to notify when a job ends.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        callback_addr: The address to notify when the job ends. Quorate stores it, and sends nothing.
        token: The token of the gate that leads the job. The command is refused if that gate was replaced. Needs rules version 3.
        job_id: The id of the job.
        dry_run: Decide without writing anything.
        group: The group that has the job, such as `job/7`; by default, `main`.
        incarnation: Write only to the group that this entry of `main` created, not to a later group of the same name.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "PUT",
        f"/v1/jobs/{segment(job_id)}/callback",
        query={"dry_run": dry_run, "group": group, "incarnation": incarnation},
        body={"callback_addr": callback_addr, "token": token},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def remove_callback(
    job_id: str,
    *,
    token: Optional[int] = None,
    dry_run: Optional[bool] = None,
    group: Optional[str] = None,
    incarnation: Optional[int] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Remove the address to notify when a job ends.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        token: The token of the gate that leads the job. The command is refused if that gate was replaced. Needs rules version 3.
        job_id: The id of the job.
        dry_run: Decide without writing anything.
        group: The group that has the job, such as `job/7`; by default, `main`.
        incarnation: Write only to the group that this entry of `main` created, not to a later group of the same name.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "DELETE",
        f"/v1/jobs/{segment(job_id)}/callback",
        query={"dry_run": dry_run, "group": group, "incarnation": incarnation},
        body={"token": token},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def set_dc_result(
    job_id: str,
    dc_id: str,
    *,
    status: Literal["failed", "cancelled", "timeout", "completed"],
    total_completed: Optional[int] = None,
    total_failed: Optional[int] = None,
    rate_milli: Optional[int] = None,
    elapsed_ms: Optional[int] = None,
    errors: Optional[Sequence[str]] = None,
    token: Optional[int] = None,
    dry_run: Optional[bool] = None,
    group: Optional[str] = None,
    incarnation: Optional[int] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Report the end of a job in a datacenter. The last of these reports ends the job.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        status: How the job ended in the datacenter.
        total_completed: The number of completed units of work. Default: 0.
        total_failed: The number of failed units of work. Default: 0.
        rate_milli: Completed units of work per second, in thousandths. Default: 0.
        elapsed_ms: How long the job ran in the datacenter, in milliseconds. Default: 0.
        errors: Error messages.
        token: The token of the manager of the datacenter, or of the gate that leads the job. The report is refused if its holder was replaced.
        job_id: The id of the job.
        dc_id: The name of the datacenter.
        dry_run: Decide without writing anything.
        group: The group that has the job, such as `job/7`; by default, `main`.
        incarnation: Write only to the group that this entry of `main` created, not to a later group of the same name.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "PUT",
        f"/v1/jobs/{segment(job_id)}/results/{segment(dc_id)}",
        query={"dry_run": dry_run, "group": group, "incarnation": incarnation},
        body={"status": status, "total_completed": total_completed, "total_failed": total_failed, "rate_milli": rate_milli, "elapsed_ms": elapsed_ms, "errors": errors, "token": token},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def set_workflow_dc_result(
    job_id: str,
    dc_id: str,
    workflow_id: str,
    *,
    result: Mapping[str, Any],
    token: Optional[int] = None,
    dry_run: Optional[bool] = None,
    group: Optional[str] = None,
    incarnation: Optional[int] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Report the result of one workflow of a job in a datacenter.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        result: The result of the workflow in the datacenter.
        token: The token of the manager of the datacenter, or of the gate that leads the job. The report is refused if its holder was replaced. Needs rules version 3.
        job_id: The id of the job.
        dc_id: The name of the datacenter.
        workflow_id: The id of the workflow.
        dry_run: Decide without writing anything.
        group: The group that has the job, such as `job/7`; by default, `main`.
        incarnation: Write only to the group that this entry of `main` created, not to a later group of the same name.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "PUT",
        f"/v1/jobs/{segment(job_id)}/results/{segment(dc_id)}/workflows/{segment(workflow_id)}",
        query={"dry_run": dry_run, "group": group, "incarnation": incarnation},
        body={"result": result, "token": token},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def set_fence_token(
    job_id: str,
    *,
    fence_token: Optional[int] = None,
    token: Optional[int] = None,
    dry_run: Optional[bool] = None,
    group: Optional[str] = None,
    incarnation: Optional[int] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """End the claims of a job whose token is older than the given one. By default, end all of them.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        fence_token: Claims of the job with a lower token end; null: all its claims end.
        token: The token of the gate that leads the job. The command is refused if that gate was replaced. Needs rules version 3.
        job_id: The id of the job.
        dry_run: Decide without writing anything.
        group: The group that has the job, such as `job/7`; by default, `main`.
        incarnation: Write only to the group that this entry of `main` created, not to a later group of the same name.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "PUT",
        f"/v1/jobs/{segment(job_id)}/fence-token",
        query={"dry_run": dry_run, "group": group, "incarnation": incarnation},
        body={"fence_token": fence_token, "token": token},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def assume_gate_leadership(
    job_id: str,
    *,
    leader_id: str,
    leader_addr: Optional[str] = None,
    dry_run: Optional[bool] = None,
    group: Optional[str] = None,
    incarnation: Optional[int] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Make a gate the leader of a job that has none.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        leader_id: The gate that is to lead the job.
        leader_addr: The address of the holder of the claim.
        job_id: The id of the job.
        dry_run: Decide without writing anything.
        group: The group that has the job, such as `job/7`; by default, `main`.
        incarnation: Write only to the group that this entry of `main` created, not to a later group of the same name.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "PUT",
        f"/v1/jobs/{segment(job_id)}/leader",
        query={"dry_run": dry_run, "group": group, "incarnation": incarnation},
        body={"leader_id": leader_id, "leader_addr": leader_addr},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def release_gate_leadership(
    job_id: str,
    *,
    token: int,
    dry_run: Optional[bool] = None,
    group: Optional[str] = None,
    incarnation: Optional[int] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Release the leadership of a job.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        token: The fencing token of the grant. A later grant always has a higher one.
        job_id: The id of the job.
        dry_run: Decide without writing anything.
        group: The group that has the job, such as `job/7`; by default, `main`.
        incarnation: Write only to the group that this entry of `main` created, not to a later group of the same name.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "DELETE",
        f"/v1/jobs/{segment(job_id)}/leader",
        query={"dry_run": dry_run, "group": group, "incarnation": incarnation},
        body={"token": token},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def takeover_gate_leadership(
    job_id: str,
    *,
    leader_id: str,
    leader_addr: Optional[str] = None,
    seen_token: int,
    dry_run: Optional[bool] = None,
    group: Optional[str] = None,
    incarnation: Optional[int] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Make a gate the leader of a job instead of the current leader.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        leader_id: The gate that is to lead the job.
        leader_addr: The address of the holder of the claim.
        seen_token: The token of the claim to take over. If the claim has another token now, the command is refused.
        job_id: The id of the job.
        dry_run: Decide without writing anything.
        group: The group that has the job, such as `job/7`; by default, `main`.
        incarnation: Write only to the group that this entry of `main` created, not to a later group of the same name.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "POST",
        f"/v1/jobs/{segment(job_id)}/leader/takeover",
        query={"dry_run": dry_run, "group": group, "incarnation": incarnation},
        body={"leader_id": leader_id, "leader_addr": leader_addr, "seen_token": seen_token},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def process_leadership_claim(
    job_id: str,
    *,
    claimer_id: str,
    claimer_addr: Optional[str] = None,
    fencing_token: int,
    dry_run: Optional[bool] = None,
    group: Optional[str] = None,
    incarnation: Optional[int] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Confirm the leader of a job, or make a gate the leader of a job that has none. The token must be a current one of this job.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        claimer_id: The gate that claims leadership of the job.
        claimer_addr: The address of the holder of the claim.
        fencing_token: The token of the claimer, if it leads the job. For a job without a leader: its `changed_index`, or the `fence_token` that ended its last leader.
        job_id: The id of the job.
        dry_run: Decide without writing anything.
        group: The group that has the job, such as `job/7`; by default, `main`.
        incarnation: Write only to the group that this entry of `main` created, not to a later group of the same name.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "POST",
        f"/v1/jobs/{segment(job_id)}/leader/claim",
        query={"dry_run": dry_run, "group": group, "incarnation": incarnation},
        body={"claimer_id": claimer_id, "claimer_addr": claimer_addr, "fencing_token": fencing_token},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def release_dc_managers(
    job_id: str,
    *,
    token: Optional[int] = None,
    dry_run: Optional[bool] = None,
    group: Optional[str] = None,
    incarnation: Optional[int] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Release the claims of all managers of a job.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        token: The token of the gate that leads the job. The command is refused if that gate was replaced. Needs rules version 3.
        job_id: The id of the job.
        dry_run: Decide without writing anything.
        group: The group that has the job, such as `job/7`; by default, `main`.
        incarnation: Write only to the group that this entry of `main` created, not to a later group of the same name.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "DELETE",
        f"/v1/jobs/{segment(job_id)}/dc-managers",
        query={"dry_run": dry_run, "group": group, "incarnation": incarnation},
        body={"token": token},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def create_lease(
    job_id: str,
    dc_id: str,
    *,
    lease_holder: str,
    lease_seconds: Optional[int] = None,
    token: Optional[int] = None,
    dry_run: Optional[bool] = None,
    group: Optional[str] = None,
    incarnation: Optional[int] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Grant a gate the lease of one datacenter of a job, unless another gate holds it.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        lease_holder: The gate that gets the lease.
        lease_seconds: The length of the lease in seconds. Default: 30.
        token: The token of the gate that leads the job. The command is refused if that gate was replaced. Needs rules version 3.
        job_id: The id of the job.
        dc_id: The name of the datacenter.
        dry_run: Decide without writing anything.
        group: The group that has the job, such as `job/7`; by default, `main`.
        incarnation: Write only to the group that this entry of `main` created, not to a later group of the same name.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "PUT",
        f"/v1/jobs/{segment(job_id)}/leases/{segment(dc_id)}",
        query={"dry_run": dry_run, "group": group, "incarnation": incarnation},
        body={"lease_holder": lease_holder, "lease_seconds": lease_seconds, "token": token},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def release_lease(
    job_id: str,
    dc_id: str,
    *,
    token: int,
    dry_run: Optional[bool] = None,
    group: Optional[str] = None,
    incarnation: Optional[int] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Release the lease of one datacenter of a job.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        token: The fencing token of the grant. A later grant always has a higher one.
        job_id: The id of the job.
        dc_id: The name of the datacenter.
        dry_run: Decide without writing anything.
        group: The group that has the job, such as `job/7`; by default, `main`.
        incarnation: Write only to the group that this entry of `main` created, not to a later group of the same name.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "DELETE",
        f"/v1/jobs/{segment(job_id)}/leases/{segment(dc_id)}",
        query={"dry_run": dry_run, "group": group, "incarnation": incarnation},
        body={"token": token},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def list_dc_jobs(
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    limit: Optional[int] = None,
    cursor: Optional[str] = None,
    group: Optional[str] = None,
    job: Optional[str] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[DcJobPage]:
    """List the jobs inside datacenters.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        limit: The most items to return.
        cursor: The `cursor` of the page before.
        group: The group that has the job, such as `job/7`; by default, `main`.
        job: Only those of this job.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        "/v1/dc-jobs",
        query={"consistency": consistency, "min_index": min_index, "limit": limit, "cursor": cursor, "group": group, "job": job, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def get_dc_job(
    job_id: str,
    dc_id: str,
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    group: Optional[str] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[DcJob]:
    """Get a job inside a datacenter, as its manager coordinates it.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        job_id: The id of the job.
        dc_id: The name of the datacenter.
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        group: The group that has the job, such as `job/7`; by default, `main`.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        f"/v1/jobs/{segment(job_id)}/datacenters/{segment(dc_id)}",
        query={"consistency": consistency, "min_index": min_index, "group": group, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def list_workflows(
    job_id: str,
    dc_id: str,
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    group: Optional[str] = None,
    limit: Optional[int] = None,
    cursor: Optional[str] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[WorkflowPage]:
    """List the workflows of a job inside a datacenter, with their parts on workers.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        job_id: The id of the job.
        dc_id: The name of the datacenter.
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        group: The group that has the job, such as `job/7`; by default, `main`.
        limit: The most items to return.
        cursor: The `cursor` of the page before.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        f"/v1/jobs/{segment(job_id)}/datacenters/{segment(dc_id)}/workflows",
        query={"consistency": consistency, "min_index": min_index, "group": group, "limit": limit, "cursor": cursor, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def list_stats_windows(
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    group: Optional[str] = None,
    job: str,
    from_: Optional[int] = None,
    to: Optional[int] = None,
    step: Optional[str] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[StatsWindows]:
    """Get the measurements of a job, merged over all nodes.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        group: The group that has the job, such as `job/7`; by default, `main`.
        job: The id of the job.
        from_: The start of the range, in milliseconds since 1970. By default, an hour before `to`.
        to: The end of the range, in milliseconds since 1970. By default, now.
        step: The length of a step, such as 5m, or in seconds.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        "/v1/stats/windows",
        query={"consistency": consistency, "min_index": min_index, "group": group, "job": job, "from": from_, "to": to, "step": step, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def list_training(
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    limit: Optional[int] = None,
    cursor: Optional[str] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[TrainingPage]:
    """List the training configurations.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        limit: The most items to return.
        cursor: The `cursor` of the page before.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        "/v1/training",
        query={"consistency": consistency, "min_index": min_index, "limit": limit, "cursor": cursor, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def get_training(
    config: str,
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[Training]:
    """Get a training configuration.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        config: The name of a training configuration, such as `hex8_2p`.
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        f"/v1/training/{segment(config)}",
        query={"consistency": consistency, "min_index": min_index, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def configure_training(
    config: str,
    *,
    queue: Optional[str] = None,
    requires: Optional[Requires] = None,
    parameters: Optional[Mapping[str, Any]] = None,
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Set the queue, the requirements and the parameters of future training runs.

    Needs the role `operator` or a higher one (admin).

    Args:
        queue: The queue that runs are added to. Default: "default".
        requires: What a worker needs to claim a run.
        parameters: Passed on in the `config` of each run.
        config: The name of a training configuration, such as `hex8_2p`.
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "PUT",
        f"/v1/training/{segment(config)}",
        query={"dry_run": dry_run},
        body={"queue": queue, "requires": requires, "parameters": parameters},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def delete_training(
    config: str,
    *,
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Delete a training configuration. A run that was added stays in its queue.

    Needs the role `operator` or a higher one (admin).

    Args:
        config: The name of a training configuration, such as `hex8_2p`.
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "DELETE",
        f"/v1/training/{segment(config)}",
        query={"dry_run": dry_run},
        body={},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def report_training(
    config: str,
    *,
    games: Optional[int] = None,
    elo: Optional[float] = None,
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Report finished games or a rating for a training configuration.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        games: Games finished since the last report of this caller. Reports add up. Default: 0.
        elo: The rating of the last run, if it has none yet; else of the promoted model.
        config: The name of a training configuration, such as `hex8_2p`.
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "POST",
        f"/v1/training/{segment(config)}/report",
        query={"dry_run": dry_run},
        body={"games": games, "elo": elo},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def resume_training(
    config: str,
    *,
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Resume training that was paused after stagnant runs.

    Needs the role `operator` or a higher one (admin).

    Args:
        config: The name of a training configuration, such as `hex8_2p`.
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "POST",
        f"/v1/training/{segment(config)}/resume",
        query={"dry_run": dry_run},
        body={},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def list_webhooks(
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    limit: Optional[int] = None,
    cursor: Optional[str] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[WebhookPage]:
    """List the webhooks.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        limit: The most items to return.
        cursor: The `cursor` of the page before.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        "/v1/webhooks",
        query={"consistency": consistency, "min_index": min_index, "limit": limit, "cursor": cursor, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def get_webhook(
    id: str,
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[Webhook]:
    """Get a webhook and the state of its deliveries.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        id: The name of the webhook.
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        f"/v1/webhooks/{segment(id)}",
        query={"consistency": consistency, "min_index": min_index, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def put_webhook(
    id: str,
    *,
    url: str,
    events: Optional[Sequence[Literal["training_triggered", "training_started", "training_complete", "training_paused", "model_promoted", "node_offline", "work_dead", "leader_changed", "divergence", "node_benched", "node_unbenched"]]] = None,
    queues: Optional[Sequence[str]] = None,
    format: Optional[Literal["generic", "slack"]] = None,
    secret: Optional[str] = None,
    former_secret: Optional[str] = None,
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Create or replace a webhook. Events that wait for it are kept.

    Needs the role `admin`.

    Args:
        url: The URL that events are posted to. The log shows only its origin.
        events: The types of events to send.
        queues: Send events about items only for these queues; by default, for all. Other events are not affected. Needs rules version 4.
        format: `generic`: the event as JSON. `slack`: a message for an incoming webhook. Default: "generic".
        secret: The signing secret: `whsec_` and 24 to 64 bytes in base64. Required for `generic`. The log has it encrypted. Default: \"".
        former_secret: A second signing secret, while the receiver changes to the new one.
        id: The name of the webhook.
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "PUT",
        f"/v1/webhooks/{segment(id)}",
        query={"dry_run": dry_run},
        body={"url": url, "events": events, "queues": queues, "format": format, "secret": secret, "former_secret": former_secret},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def delete_webhook(
    id: str,
    *,
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Delete a webhook and the events that wait for it.

    Needs the role `admin`.

    Args:
        id: The name of the webhook.
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "DELETE",
        f"/v1/webhooks/{segment(id)}",
        query={"dry_run": dry_run},
        body={},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def list_waiting_events(
    id: str,
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    limit: Optional[int] = None,
    cursor: Optional[str] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[WaitingEventPage]:
    """List the events that wait for delivery, oldest first.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        id: The name of the webhook.
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        limit: The most items to return.
        cursor: The `cursor` of the page before.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        f"/v1/webhooks/{segment(id)}/events",
        query={"consistency": consistency, "min_index": min_index, "limit": limit, "cursor": cursor, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def send_test_event(
    id: str,
    *,
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Queue a test event for a webhook. A failed delivery is retried at once.

    Needs the role `operator` or a higher one (admin).

    Args:
        id: The name of the webhook.
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "POST",
        f"/v1/webhooks/{segment(id)}/test",
        query={"dry_run": dry_run},
        body={},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def skip_webhook_events(
    id: str,
    *,
    through: int,
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Give up the waiting events of a webhook, up to a sequence number.

    Needs the role `operator` or a higher one (admin).

    Args:
        through: The last event to give up.
        id: The name of the webhook.
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "POST",
        f"/v1/webhooks/{segment(id)}/skip",
        query={"dry_run": dry_run},
        body={"through": through},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def list_locks(
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    limit: Optional[int] = None,
    cursor: Optional[str] = None,
    owner: Optional[str] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[LockPage]:
    """List the locks that are not free.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        limit: The most items to return.
        cursor: The `cursor` of the page before.
        owner: Only locks of this owner.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        "/v1/locks",
        query={"consistency": consistency, "min_index": min_index, "limit": limit, "cursor": cursor, "owner": owner, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def get_lock(
    name: str,
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[Lock]:
    """Get the holder of a lock, and who waits for it. Answers 404 if the lock is free.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        name: The name of the lock.
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        f"/v1/locks/{segment(name)}",
        query={"consistency": consistency, "min_index": min_index, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def acquire_lock(
    name: str,
    *,
    owner: str,
    ttl_seconds: Optional[int] = None,
    lock_delay_seconds: Optional[int] = None,
    wait_seconds: Optional[float] = None,
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Acquire a lock, or wait in line for it. An owner that acquires it again gets a new token.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        owner: The holder of the lock.
        ttl_seconds: Seconds until the lock expires unless it is renewed. Default: 300.
        lock_delay_seconds: Seconds for which nobody gets the lock after its lease ended unreleased. Default: 0.
        wait_seconds: Seconds to wait in line. To wait longer, ask again within a second; the owner keeps its place. Default: 0.
        name: The name of the lock.
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "PUT",
        f"/v1/locks/{segment(name)}",
        query={"dry_run": dry_run},
        body={"owner": owner, "ttl_seconds": ttl_seconds, "lock_delay_seconds": lock_delay_seconds, "wait_seconds": wait_seconds},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def release_lock(
    name: str,
    *,
    owner: str,
    token: Optional[int] = None,
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Release a held lock. Without a token, this works only if it was acquired once.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        owner: The holder of the lock.
        token: The fencing token. It is required if the owner acquired the lock more than once.
        name: The name of the lock.
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "DELETE",
        f"/v1/locks/{segment(name)}",
        query={"dry_run": dry_run},
        body={"owner": owner, "token": token},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def renew_lock(
    name: str,
    *,
    owner: str,
    token: int,
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Renew the lease of a held lock.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        owner: The holder of the lock.
        token: The fencing token of the grant. A later grant always has a higher one.
        name: The name of the lock.
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "POST",
        f"/v1/locks/{segment(name)}/renew",
        query={"dry_run": dry_run},
        body={"owner": owner, "token": token},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def get_commands(
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    timeout: Optional[float] = None,
) -> Request[Commands]:
    """List the commands with the schemas of their fields.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        "/v1/commands",
        query={"consistency": consistency, "min_index": min_index},
        timeout=timeout,
    )


def post_commands(
    *,
    type: str,
    data: Optional[Mapping[str, Any]] = None,
    group: Optional[str] = None,
    incarnation: Optional[int] = None,
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Propose a command by its name.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        type: The name of a command.
        data: Its fields.
        group: The name of the group, such as `main` or `job/42`. Default: "main".
        incarnation: Write only to the group that this entry of `main` created, not to a later group of the same name.
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "POST",
        "/v1/commands",
        query={"dry_run": dry_run},
        body={"type": type, "data": data, "group": group, "incarnation": incarnation},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def post_commands_batch(
    *,
    group: Optional[str] = None,
    incarnation: Optional[int] = None,
    commands: Sequence[PostCommandsBatchCommandsItem],
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[BatchWritten]:
    """Propose up to 1 000 commands. Each is decided separately, in order.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        group: The name of the group, such as `main` or `job/42`. Default: "main".
        incarnation: Write only to the group that this entry of `main` created, not to a later group of the same name.
        commands: The commands, in order.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "batch",
        "POST",
        "/v1/commands/batch",
        query={},
        body={"group": group, "incarnation": incarnation, "commands": commands},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def list_groups(
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    timeout: Optional[float] = None,
) -> Request[Groups]:
    """List the groups of this node.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        "/v1/groups",
        query={"consistency": consistency, "min_index": min_index},
        timeout=timeout,
    )


def list_group_summaries(
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    limit: Optional[int] = None,
    cursor: Optional[str] = None,
    name: Optional[str] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[GroupSummaryPage]:
    """List the groups that have jobs, with the number of jobs in each status.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        limit: The most items to return.
        cursor: The `cursor` of the page before.
        name: Only groups of this name.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        "/v1/groups/summaries",
        query={"consistency": consistency, "min_index": min_index, "limit": limit, "cursor": cursor, "name": name, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def list_sealed_groups(
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    limit: Optional[int] = None,
    cursor: Optional[str] = None,
    name: Optional[str] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[SealedGroupPage]:
    """List the sealed groups whose logs can still be read.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        limit: The most items to return.
        cursor: The `cursor` of the page before.
        name: Only groups of this name.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        "/v1/groups/sealed",
        query={"consistency": consistency, "min_index": min_index, "limit": limit, "cursor": cursor, "name": name, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def read_log(
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    after: Optional[int] = None,
    history: Optional[str] = None,
    limit: Optional[int] = None,
    fact: Optional[Union[FactPattern, Sequence[FactPattern]]] = None,
    type: Optional[Union[str, Sequence[str]]] = None,
    subject: Optional[str] = None,
    actor: Optional[str] = None,
    since: Optional[Time] = None,
    entries: Optional[Literal["whole"]] = None,
    until: Optional[Time] = None,
    wait: Optional[float] = None,
    group: Optional[str] = None,
    timeout: Optional[float] = None,
) -> Request[LogRange]:
    """Read entries with their outcomes, after an index. Can search, and wait for new ones.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        after: Return entries after this index.
        history: The history that `after` is of: the header `Quorate-History` of the answer before.
        limit: The most entries to return.
        fact: Only entries with one of these facts: a comma-separated list in which * stands for anything, such as `work_failed,lock_*`.
        type: Only these commands, whatever they led to: a comma-separated list in which * stands for anything.
        subject: Only entries whose command or outcome names one of these: kind:id, such as work:w1, or up to 100 of them between commas; the kinds are work, queue, machine, lock, owner, assignment, job, datacenter, workflow, group, training, webhook, gpu.
        actor: Only entries of this caller.
        since: Only entries at or after this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        entries: Never shorten an entry. The header `Quorate-Entries: whole` says the same.
        until: Only entries at or before this time, in the forms of `since`.
        wait: The longest time to wait for new entries, such as 30s.
        group: The group whose log to read, such as `job/7`; by default, `main`.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        "/v1/log",
        query={"consistency": consistency, "min_index": min_index, "after": after, "history": history, "limit": limit, "fact": fact, "type": type, "subject": subject, "actor": actor, "since": since, "entries": entries, "until": until, "wait": wait, "group": group},
        timeout=timeout,
    )


def get_log_stats(
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    group: Optional[str] = None,
    timeout: Optional[float] = None,
) -> Request[LogStats]:
    """Get the extent of the log and the digest of its outcomes.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        group: The group whose log to read, such as `job/7`; by default, `main`.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        "/v1/log/stats",
        query={"consistency": consistency, "min_index": min_index, "group": group},
        timeout=timeout,
    )


def get_log_page(
    page: int,
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    group: Optional[str] = None,
    timeout: Optional[float] = None,
) -> Request[LogPage]:
    """Get a page of 256 entries.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        page: The number of the page, from 0.
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        group: The group whose log to read, such as `job/7`; by default, `main`.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        f"/v1/log/pages/{segment(page)}",
        query={"consistency": consistency, "min_index": min_index, "group": group},
        timeout=timeout,
    )


def get_log_entry(
    index: int,
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    group: Optional[str] = None,
    timeout: Optional[float] = None,
) -> Request[LogEntry]:
    """Get an entry with its outcome.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        index: The index of the entry.
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        group: The group whose log to read, such as `job/7`; by default, `main`.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        f"/v1/log/{segment(index)}",
        query={"consistency": consistency, "min_index": min_index, "group": group},
        timeout=timeout,
    )


def read_log_of_group(
    group: str,
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    after: Optional[int] = None,
    history: Optional[str] = None,
    limit: Optional[int] = None,
    fact: Optional[Union[FactPattern, Sequence[FactPattern]]] = None,
    type: Optional[Union[str, Sequence[str]]] = None,
    subject: Optional[str] = None,
    actor: Optional[str] = None,
    since: Optional[Time] = None,
    entries: Optional[Literal["whole"]] = None,
    until: Optional[Time] = None,
    wait: Optional[float] = None,
    timeout: Optional[float] = None,
) -> Request[LogRange]:
    """Read entries with their outcomes, after an index. Can search, and wait for new ones.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        group: The name of the group, such as `main` or `job/42`.
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        after: Return entries after this index.
        history: The history that `after` is of: the header `Quorate-History` of the answer before.
        limit: The most entries to return.
        fact: Only entries with one of these facts: a comma-separated list in which * stands for anything, such as `work_failed,lock_*`.
        type: Only these commands, whatever they led to: a comma-separated list in which * stands for anything.
        subject: Only entries whose command or outcome names one of these: kind:id, such as work:w1, or up to 100 of them between commas; the kinds are work, queue, machine, lock, owner, assignment, job, datacenter, workflow, group, training, webhook, gpu.
        actor: Only entries of this caller.
        since: Only entries at or after this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        entries: Never shorten an entry. The header `Quorate-Entries: whole` says the same.
        until: Only entries at or before this time, in the forms of `since`.
        wait: The longest time to wait for new entries, such as 30s.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        f"/v1/groups/{segment(group)}/log",
        query={"consistency": consistency, "min_index": min_index, "after": after, "history": history, "limit": limit, "fact": fact, "type": type, "subject": subject, "actor": actor, "since": since, "entries": entries, "until": until, "wait": wait},
        timeout=timeout,
    )


def get_log_stats_of_group(
    group: str,
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    timeout: Optional[float] = None,
) -> Request[LogStats]:
    """Get the extent of the log and the digest of its outcomes.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        group: The name of the group, such as `main` or `job/42`.
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        f"/v1/groups/{segment(group)}/log/stats",
        query={"consistency": consistency, "min_index": min_index},
        timeout=timeout,
    )


def get_log_page_of_group(
    group: str,
    page: int,
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    timeout: Optional[float] = None,
) -> Request[LogPage]:
    """Get a page of 256 entries.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        group: The name of the group, such as `main` or `job/42`.
        page: The number of the page, from 0.
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        f"/v1/groups/{segment(group)}/log/pages/{segment(page)}",
        query={"consistency": consistency, "min_index": min_index},
        timeout=timeout,
    )


def get_log_entry_of_group(
    group: str,
    index: int,
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    timeout: Optional[float] = None,
) -> Request[LogEntry]:
    """Get an entry with its outcome.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        group: The name of the group, such as `main` or `job/42`.
        index: The index of the entry.
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        f"/v1/groups/{segment(group)}/log/{segment(index)}",
        query={"consistency": consistency, "min_index": min_index},
        timeout=timeout,
    )


def get_checkpoint_key(
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    timeout: Optional[float] = None,
) -> Request[str]:
    """Get the public key with which this node signs checkpoints, as text.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        "/v1/tlog/key",
        query={"consistency": consistency, "min_index": min_index},
        timeout=timeout,
    )


def get_checkpoint(
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    timeout: Optional[float] = None,
) -> Request[str]:
    """Get a signed checkpoint of all entries that the node has applied, as text.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        "/v1/tlog/checkpoint",
        query={"consistency": consistency, "min_index": min_index},
        timeout=timeout,
    )


def get_tile(
    path: str,
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    timeout: Optional[float] = None,
) -> Request[bytes]:
    """Get up to 256 hashes of the Merkle tree, as bytes.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        path: The level or `entries`, the index, and the width of a partial tile, such as `0/x001/234.p/7`.
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        f"/v1/tlog/tile/{segments(path)}",
        query={"consistency": consistency, "min_index": min_index},
        timeout=timeout,
    )


def get_proof(
    index: int,
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    timeout: Optional[float] = None,
) -> Request[str]:
    """Get an entry with the proof that a signed checkpoint covers it, as text.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        index: The index of the entry.
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        f"/v1/tlog/proof/{segment(index)}",
        query={"consistency": consistency, "min_index": min_index},
        timeout=timeout,
    )


def get_consistency_proof(
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    from_: int,
    to: int,
    timeout: Optional[float] = None,
) -> Request[ConsistencyProof]:
    """Get the proof that a newer tree continues an older one.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        from_: The size of the older tree: the second line of its checkpoint.
        to: The size of the newer tree.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        "/v1/tlog/consistency",
        query={"consistency": consistency, "min_index": min_index, "from": from_, "to": to},
        timeout=timeout,
    )


def get_checkpoint_of_group(
    group: str,
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    timeout: Optional[float] = None,
) -> Request[str]:
    """Get a signed checkpoint of all entries that the node has applied, as text.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        group: The name of the group, such as `main` or `job/42`.
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        f"/v1/groups/{segment(group)}/tlog/checkpoint",
        query={"consistency": consistency, "min_index": min_index},
        timeout=timeout,
    )


def get_tile_of_group(
    group: str,
    path: str,
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    timeout: Optional[float] = None,
) -> Request[bytes]:
    """Get up to 256 hashes of the Merkle tree, as bytes.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        group: The name of the group, such as `main` or `job/42`.
        path: The level or `entries`, the index, and the width of a partial tile, such as `0/x001/234.p/7`.
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        f"/v1/groups/{segment(group)}/tlog/tile/{segments(path)}",
        query={"consistency": consistency, "min_index": min_index},
        timeout=timeout,
    )


def get_proof_of_group(
    group: str,
    index: int,
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    timeout: Optional[float] = None,
) -> Request[str]:
    """Get an entry with the proof that a signed checkpoint covers it, as text.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        group: The name of the group, such as `main` or `job/42`.
        index: The index of the entry.
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        f"/v1/groups/{segment(group)}/tlog/proof/{segment(index)}",
        query={"consistency": consistency, "min_index": min_index},
        timeout=timeout,
    )


def get_consistency_proof_of_group(
    group: str,
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    from_: int,
    to: int,
    timeout: Optional[float] = None,
) -> Request[ConsistencyProof]:
    """Get the proof that a newer tree continues an older one.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        group: The name of the group, such as `main` or `job/42`.
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        from_: The size of the older tree: the second line of its checkpoint.
        to: The size of the newer tree.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        f"/v1/groups/{segment(group)}/tlog/consistency",
        query={"consistency": consistency, "min_index": min_index, "from": from_, "to": to},
        timeout=timeout,
    )


def get_diff(
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    limit: Optional[int] = None,
    cursor: Optional[str] = None,
    group: Optional[str] = None,
    from_: Optional[int] = None,
    from_time: Optional[Time] = None,
    to: Optional[int] = None,
    to_time: Optional[Time] = None,
    table: Optional[Literal["assignments", "dc_jobs", "dc_results", "gates", "gpu_power", "groups", "histories", "job_claims", "jobs", "locks", "nodes", "rules", "seal", "sealed_logs", "sub_workflows", "training", "training_thresholds", "webhooks", "work", "work_queues", "workflow_dc_results", "workflows"]] = None,
    timeout: Optional[float] = None,
) -> Request[Diff]:
    """List the rows that differ between two states of a group.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        limit: The most items to return.
        cursor: The `cursor` of the page before.
        group: The group; by default, `main`.
        from_: The first state is the one after this entry.
        from_time: Instead of `from`: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        to: The second state; by default, the newest.
        to_time: Instead of `to`: a time, like `from_time`.
        table: Only rows of this table.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        "/v1/diff",
        query={"consistency": consistency, "min_index": min_index, "limit": limit, "cursor": cursor, "group": group, "from": from_, "from_time": from_time, "to": to, "to_time": to_time, "table": table},
        timeout=timeout,
    )


def get_story(
    kind: Literal["work", "queue", "machine", "lock", "owner", "assignment", "job", "datacenter", "workflow", "group", "training", "webhook", "gpu"],
    id: str,
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    group: Optional[str] = None,
    since: Optional[Time] = None,
    until: Optional[Time] = None,
    limit: Optional[int] = None,
    repeats: Optional[Literal["fold", "list"]] = None,
    cursor: Optional[str] = None,
    timeout: Optional[float] = None,
) -> Request[Story]:
    """Tell what happened to an item, a lock, a job, an assignment or a machine, with actors and causes.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        kind: The kind of the subject, such as `work`, `lock` or `machine`.
        id: Its id. Write a slash as %2F.
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        group: The group that has the job, such as `job/7`; by default, `main`.
        since: Only steps at or after this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        until: Only steps at or before this time.
        limit: The number of steps. The steps of one entry are never split.
        repeats: `fold`: like entries, such as renewals, are one step. `list`: each is a step. Default: "fold".
        cursor: The `cursor` of the page before.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        f"/v1/why/{segment(kind)}/{segment(id)}",
        query={"consistency": consistency, "min_index": min_index, "group": group, "since": since, "until": until, "limit": limit, "repeats": repeats, "cursor": cursor},
        timeout=timeout,
    )


def get_snapshot(
    group: str,
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    index: Optional[int] = None,
    offset: Optional[int] = None,
    timeout: Optional[float] = None,
) -> Request[bytes]:
    """Get a part of the newest snapshot, as it is stored. `quorate backup` reads it.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        group: The name of the group, such as `main` or `job/42`.
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        index: The snapshot of this entry; default: the newest.
        offset: Where in the content to begin.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        f"/v1/groups/{segment(group)}/snapshot",
        query={"consistency": consistency, "min_index": min_index, "index": index, "offset": offset},
        timeout=timeout,
    )


def get_raft(
    *,
    group: Optional[str] = None,
    timeout: Optional[float] = None,
) -> Request[Union[RaftStatus, GroupRaftStatus]]:
    """Get the state of consensus: leader, term, members, progress of each follower, links.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        group: A group of this node; a resting group is loaded into memory. By default, `main` and all links.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        "/v1/raft",
        query={"group": group},
        timeout=timeout,
    )


def transfer_leadership(
    *,
    to: Optional[str] = None,
    group: Optional[str] = None,
    timeout: Optional[float] = None,
) -> Request[Membership]:
    """Transfer leadership to a voter.

    Needs the role `operator` or a higher one (admin).

    Args:
        to: The voter that is to lead; by default, the one with the newest entries.
        group: The group, if not `main`. A resting group is loaded into memory.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "unkeyed",
        "POST",
        "/v1/raft/transfer",
        query={"group": group},
        body={"to": to},
        timeout=timeout,
    )


def take_snapshot(
    *,
    forget: Optional[bool] = None,
    group: Optional[str] = None,
    timeout: Optional[float] = None,
) -> Request[TakeSnapshotResponse]:
    """Take a snapshot on the node that is asked, and erase trimmed entries from its files.

    Needs the role `operator` or a higher one (admin).

    Args:
        forget: Erase the whole history from this node, not only what `LOG_RETENTION` trims.
        group: The group, if not `main`. A resting group is loaded into memory.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "unkeyed",
        "POST",
        "/v1/raft/snapshot",
        query={"group": group},
        body={"forget": forget},
        timeout=timeout,
    )


def set_voters(
    *,
    voters: Sequence[str],
    learners: Optional[Sequence[str]] = None,
    group: Optional[str] = None,
    timeout: Optional[float] = None,
) -> Request[Membership]:
    """Set the voters and learners. Each node must be a member already.

    Needs the role `operator` or a higher one (admin).

    Args:
        voters: The new voters.
        learners: The new learners; by default, the current ones that do not become voters.
        group: The group, if not `main`. A resting group is loaded into memory.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "unkeyed",
        "PUT",
        "/v1/voters",
        query={"group": group},
        body={"voters": voters, "learners": learners},
        timeout=timeout,
    )


def list_nodes(
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    limit: Optional[int] = None,
    cursor: Optional[str] = None,
    state: Optional[Literal["alive", "suspect", "dead", "left"]] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[FleetNodePage]:
    """List the nodes of the fleet.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        limit: The most items to return.
        cursor: The `cursor` of the page before.
        state: Only nodes in this state.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        "/v1/nodes",
        query={"consistency": consistency, "min_index": min_index, "limit": limit, "cursor": cursor, "state": state, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def get_node(
    node_id: str,
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[FleetNode]:
    """Get a node of the fleet.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        node_id: The id of the node.
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        f"/v1/nodes/{segment(node_id)}",
        query={"consistency": consistency, "min_index": min_index, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def get_node_history(
    node_id: str,
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    limit: Optional[int] = None,
    cursor: Optional[str] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[FleetNodeHistory]:
    """Get the changes of a node, newest first.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        node_id: The id of the node.
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        limit: The number of changes, at most 100.
        cursor: The `cursor` of the page before.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        f"/v1/nodes/{segment(node_id)}/history",
        query={"consistency": consistency, "min_index": min_index, "limit": limit, "cursor": cursor, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def unbench_node(
    node_id: str,
    *,
    dry_run: Optional[bool] = None,
    timeout: Optional[float] = None,
    key: Optional[str] = None,
    if_match: Union[int, Literal["absent"], None] = None,
) -> Request[Written]:
    """Let a benched or slowed node take work again, and forget its failures.

    Needs the role `operator` or a higher one (admin).

    Args:
        node_id: The id of the machine.
        dry_run: Decide without writing anything.
        timeout: Seconds for all attempts together.
        key: The idempotency key of a call that is to be repeated.
        if_match: Write only if nothing has changed since this index, or only if the subject is absent.
    """
    return Request(
        "command",
        "POST",
        f"/v1/nodes/{segment(node_id)}/unbench",
        query={"dry_run": dry_run},
        body={},
        timeout=timeout,
        key=key,
        if_match=if_match,
    )


def report_node(
    node_id: str,
    *,
    machine: Optional[str] = None,
    process: Optional[int] = None,
    load: Optional[Load] = None,
    leaves: Optional[bool] = None,
    timeout: Optional[float] = None,
) -> Request[HeartbeatHeard]:
    """Report that a registered node is alive, with its load. Nothing is written to the log.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        machine: The machine that reports, such as `gpu-7 at 10.0.0.7`: it tells two nodes of one name apart. Default: "a machine".
        process: The process that reports, by a number that it has drawn at its start. Default: 0.
        load: The use of its resources in percent, and its load average.
        leaves: The process stops on purpose: this is its last report.
        node_id: The id of the node.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "repeatable",
        "POST",
        f"/v1/nodes/{segment(node_id)}/heartbeat",
        query={},
        body={"machine": machine, "process": process, "load": load, "leaves": leaves},
        timeout=timeout,
    )


def get_overview(
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    skip: Optional[int] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[Overview]:
    """Tell what is wrong and what to do about it, and count machines and GPUs.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        skip: Leave out this many of the most urgent alerts, to read those that `alerts_not_shown` counts.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        "/v1/overview",
        query={"consistency": consistency, "min_index": min_index, "skip": skip, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def list_alert_items(
    alert_id: str,
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    limit: Optional[int] = None,
    cursor: Optional[str] = None,
    sort: Optional[Literal["work_id", "-work_id", "status", "-status", "queue", "-queue", "work_type", "-work_type", "priority", "-priority", "claimed_by", "-claimed_by", "duration", "-duration", "added", "-added"]] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[AlertItems]:
    """List the items that an alert counts.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        alert_id: The `alert_id` of an alert about items.
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        limit: The most items to return.
        cursor: The `cursor` of the page before.
        sort: The column to sort by; a leading `-` reverses it. Items without a value come last, and equal ones oldest first. `duration` is that of the newest attempt. Default: "added".
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        f"/v1/overview/alerts/{segment(alert_id)}",
        query={"consistency": consistency, "min_index": min_index, "limit": limit, "cursor": cursor, "sort": sort, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def list_sorted_work(
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    limit: Optional[int] = None,
    cursor: Optional[str] = None,
    sort: Optional[Literal["work_id", "-work_id", "status", "-status", "queue", "-queue", "work_type", "-work_type", "priority", "-priority", "claimed_by", "-claimed_by", "duration", "-duration", "added", "-added"]] = None,
    status: Optional[Union[str, Sequence[str]]] = None,
    queue: Optional[str] = None,
    holder: Optional[str] = None,
    claimed_by: Optional[str] = None,
    work_type: Optional[str] = None,
    prefix: Optional[str] = None,
    search: Optional[str] = None,
    error: Optional[str] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[WorkPage]:
    """List items of work, sorted by a column. Each page reads all items that match.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        limit: The most items to return.
        cursor: The `cursor` of the page before.
        sort: The column to sort by; a leading `-` reverses it. Items without a value come last, and equal ones oldest first. `duration` is that of the newest attempt. Default: "added".
        status: Only items in these statuses, with commas between them. Groups: `waiting` (scheduled, pending), `held` (claimed, running), `ended`, `failures` (failed, timeout, dead). `claimed` also finds running items whose holder has not called `start`.
        queue: Only items of this queue.
        holder: Only items that this node holds.
        claimed_by: Only items that this machine holds, or held when they ended.
        work_type: Only items of this type.
        prefix: Only items whose id begins with this text.
        search: Only items whose id, type or error contains this text, in any letter case.
        error: Only items whose error contains exactly this text.
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        "/v1/overview/work",
        query={"consistency": consistency, "min_index": min_index, "limit": limit, "cursor": cursor, "sort": sort, "status": status, "queue": queue, "holder": holder, "claimed_by": claimed_by, "work_type": work_type, "prefix": prefix, "search": search, "error": error, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def list_fleet(
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    limit: Optional[int] = None,
    cursor: Optional[str] = None,
    condition: Optional[Literal["alive", "suspect", "dead", "left", "drained", "benched", "degraded", "overloaded"]] = None,
    alert: Optional[Literal["machines-dead", "machines-benched", "machines-disk"]] = None,
    gpu_model: Optional[str] = None,
    gpus: Optional[Literal["in_use", "free", "unavailable"]] = None,
    prefix: Optional[str] = None,
    at: Optional[int] = None,
    at_time: Optional[Time] = None,
    timeout: Optional[float] = None,
) -> Request[FleetPage]:
    """List the machines by name, with their GPUs, their items and their load.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        limit: The most items to return.
        cursor: The `cursor` of the page before.
        condition: Only machines in this condition.
        alert: Only the machines that this alert counts.
        gpu_model: Only machines with exactly this GPU model; `unnamed` for GPUs without one.
        gpus: Only machines with a GPU that is counted as this.
        prefix: Only machines whose names begin with this. Default: \"".
        at: Answer from the state after this entry.
        at_time: Answer from the state at this time: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        "/v1/fleet",
        query={"consistency": consistency, "min_index": min_index, "limit": limit, "cursor": cursor, "condition": condition, "alert": alert, "gpu_model": gpu_model, "gpus": gpus, "prefix": prefix, "at": at, "at_time": at_time},
        timeout=timeout,
    )


def get_activity(
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    since: Optional[Time] = None,
    until: Optional[Time] = None,
    queue: Optional[str] = None,
    timeout: Optional[float] = None,
) -> Request[ActivitySteps]:
    """Count waiting, running, completed and failed items and used GPUs over time.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        since: The start of the window: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h. A duration counts back from `until`. Default: 1h.
        until: The end of the window, in the same forms. Default: now.
        queue: Only the items of this queue.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        "/v1/activity",
        query={"consistency": consistency, "min_index": min_index, "since": since, "until": until, "queue": queue},
        timeout=timeout,
    )


def get_timeline(
    *,
    consistency: Optional[Literal["linearizable", "local"]] = None,
    min_index: Optional[int] = None,
    since: Optional[Time] = None,
    until: Optional[Time] = None,
    limit: Optional[int] = None,
    cursor: Optional[str] = None,
    prefix: Optional[str] = None,
    timeout: Optional[float] = None,
) -> Request[Timeline]:
    """List the attempts of each machine in a window of time, with deaths and changes of leader.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        consistency: `linearizable`: includes every write answered before. `local`: what this node knows.
        min_index: Wait until the node has applied this entry, so that you read your own writes.
        since: The start of the window: milliseconds since 1970, a time with a zone such as 2030-01-31T08:00:00Z, or a duration before now such as 2h. A duration counts back from `until`. Default: 1h.
        until: The end of the window, in the same forms. Default: now.
        limit: The most items to return.
        cursor: The `cursor` of the page before.
        prefix: Only machines whose names begin with this. Default: \"".
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        "/v1/timeline",
        query={"consistency": consistency, "min_index": min_index, "since": since, "until": until, "limit": limit, "cursor": cursor, "prefix": prefix},
        timeout=timeout,
    )


def report_progress(
    node_id: str,
    *,
    items: Sequence[ItemProgress],
    timeout: Optional[float] = None,
) -> Request[ProgressHeard]:
    """Report the progress of the items that a machine holds. Nodes keep it in memory, so repeat it every 10 seconds.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        items: The progress of each item.
        node_id: The machine of the worker.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "repeatable",
        "POST",
        f"/v1/nodes/{segment(node_id)}/progress",
        query={},
        body={"items": items},
        timeout=timeout,
    )


def poll_output_requests(
    node_id: str,
    *,
    process: str,
    wait_seconds: Optional[int] = None,
    timeout: Optional[float] = None,
) -> Request[OutputRequests]:
    """Wait for requests for the output that a worker keeps. `quorate worker` calls this.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        process: Tells apart the workers of one machine.
        wait_seconds: The longest time to wait for a request. Default: 0.
        node_id: The machine of the worker.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "repeatable",
        "POST",
        f"/v1/nodes/{segment(node_id)}/output/poll",
        query={},
        body={"process": process, "wait_seconds": wait_seconds},
        timeout=timeout,
    )


def answer_output_request(
    node_id: str,
    *,
    kind: Literal["output", "unknown", "off", "unreadable"],
    text: Optional[str] = None,
    offset: Optional[int] = None,
    size: Optional[int] = None,
    is_writing: Optional[bool] = None,
    id: str,
    timeout: Optional[float] = None,
) -> Request[OutputHeard]:
    """Answer a request for output. `quorate worker` calls this.

    Needs the role `worker` or a higher one (operator, admin).

    Args:
        kind: `unknown`: the worker has no such attempt. `off`: it keeps no output.
        text: The output, or else an explanation. Default: \"".
        offset: The offset of the text. Default: 0.
        size: The number of bytes of the attempt so far. Default: 0.
        is_writing: More output may follow.
        id: The id of the request for output.
        node_id: The machine of the worker.
        timeout: Seconds for all attempts together.
    """
    return Request(
        "repeatable",
        "POST",
        f"/v1/nodes/{segment(node_id)}/output/answer",
        query={},
        body={"kind": kind, "text": text, "offset": offset, "size": size, "is_writing": is_writing, "id": id},
        timeout=timeout,
    )


def get_upgrade(
    *,
    timeout: Optional[float] = None,
) -> Request[Upgrade]:
    """Get the rules version in force and the newest one that each node supports.

    Needs the role `reader` or a higher one (worker, operator, admin).

    Args:
        timeout: Seconds for all attempts together.
    """
    return Request(
        "read",
        "GET",
        "/v1/upgrade",
        query={},
        timeout=timeout,
    )


def finish_upgrade(
    *,
    timeout: Optional[float] = None,
) -> Request[Upgrade]:
    """Finish an upgrade: put the newest rules version in force that every node knows.

    Needs the role `operator` or a higher one (admin).

    Args:
        timeout: Seconds for all attempts together.
    """
    return Request(
        "unkeyed",
        "POST",
        "/v1/upgrade",
        query={},
        timeout=timeout,
    )


class Operations(Area[Mode]):
    """Every operation of the API, under its id in the OpenAPI document."""

    list_work = operation(list_work)
    add_work = operation(add_work)
    get_work_stats = operation(get_work_stats)
    get_work = operation(get_work)
    explain_work = operation(explain_work)
    list_work_dependencies = operation(list_work_dependencies)
    add_work_batch = operation(add_work_batch)
    claim_work = operation(claim_work)
    wait_for_work = operation(wait_for_work)
    extend_work_batch = operation(extend_work_batch)
    report_work_running = operation(report_work_running)
    retry_work_batch = operation(retry_work_batch)
    cancel_work_batch = operation(cancel_work_batch)
    start_work = operation(start_work)
    complete_work = operation(complete_work)
    fail_work = operation(fail_work)
    release_work = operation(release_work)
    cancel_work = operation(cancel_work)
    retry_work = operation(retry_work)
    extend_work = operation(extend_work)
    get_work_output = operation(get_work_output)
    list_queues = operation(list_queues)
    get_queue = operation(get_queue)
    set_queue = operation(set_queue)
    pause_queue = operation(pause_queue)
    resume_queue = operation(resume_queue)
    purge_queue = operation(purge_queue)
    list_assignments = operation(list_assignments)
    assign_job = operation(assign_job)
    get_assignment_stats = operation(get_assignment_stats)
    get_assignment = operation(get_assignment)
    explain_assignment = operation(explain_assignment)
    start_assignment = operation(start_assignment)
    complete_assignment = operation(complete_assignment)
    fail_assignment = operation(fail_assignment)
    reassign_assignment = operation(reassign_assignment)
    list_jobs = operation(list_jobs)
    get_job = operation(get_job)
    set_job = operation(set_job)
    delete_job = operation(delete_job)
    list_dc_managers = operation(list_dc_managers)
    get_dc_manager = operation(get_dc_manager)
    update_dc_manager = operation(update_dc_manager)
    list_workflow_results = operation(list_workflow_results)
    list_gates = operation(list_gates)
    list_datacenters = operation(list_datacenters)
    set_target_dcs = operation(set_target_dcs)
    add_target_dc = operation(add_target_dc)
    set_job_submission = operation(set_job_submission)
    set_callback = operation(set_callback)
    remove_callback = operation(remove_callback)
    set_dc_result = operation(set_dc_result)
    set_workflow_dc_result = operation(set_workflow_dc_result)
    set_fence_token = operation(set_fence_token)
    assume_gate_leadership = operation(assume_gate_leadership)
    release_gate_leadership = operation(release_gate_leadership)
    takeover_gate_leadership = operation(takeover_gate_leadership)
    process_leadership_claim = operation(process_leadership_claim)
    release_dc_managers = operation(release_dc_managers)
    create_lease = operation(create_lease)
    release_lease = operation(release_lease)
    list_dc_jobs = operation(list_dc_jobs)
    get_dc_job = operation(get_dc_job)
    list_workflows = operation(list_workflows)
    list_stats_windows = operation(list_stats_windows)
    list_training = operation(list_training)
    get_training = operation(get_training)
    configure_training = operation(configure_training)
    delete_training = operation(delete_training)
    report_training = operation(report_training)
    resume_training = operation(resume_training)
    list_webhooks = operation(list_webhooks)
    get_webhook = operation(get_webhook)
    put_webhook = operation(put_webhook)
    delete_webhook = operation(delete_webhook)
    list_waiting_events = operation(list_waiting_events)
    send_test_event = operation(send_test_event)
    skip_webhook_events = operation(skip_webhook_events)
    list_locks = operation(list_locks)
    get_lock = operation(get_lock)
    acquire_lock = operation(acquire_lock)
    release_lock = operation(release_lock)
    renew_lock = operation(renew_lock)
    get_commands = operation(get_commands)
    post_commands = operation(post_commands)
    post_commands_batch = operation(post_commands_batch)
    list_groups = operation(list_groups)
    list_group_summaries = operation(list_group_summaries)
    list_sealed_groups = operation(list_sealed_groups)
    read_log = operation(read_log)
    get_log_stats = operation(get_log_stats)
    get_log_page = operation(get_log_page)
    get_log_entry = operation(get_log_entry)
    read_log_of_group = operation(read_log_of_group)
    get_log_stats_of_group = operation(get_log_stats_of_group)
    get_log_page_of_group = operation(get_log_page_of_group)
    get_log_entry_of_group = operation(get_log_entry_of_group)
    get_checkpoint_key = operation(get_checkpoint_key)
    get_checkpoint = operation(get_checkpoint)
    get_tile = operation(get_tile)
    get_proof = operation(get_proof)
    get_consistency_proof = operation(get_consistency_proof)
    get_checkpoint_of_group = operation(get_checkpoint_of_group)
    get_tile_of_group = operation(get_tile_of_group)
    get_proof_of_group = operation(get_proof_of_group)
    get_consistency_proof_of_group = operation(get_consistency_proof_of_group)
    get_diff = operation(get_diff)
    get_story = operation(get_story)
    get_snapshot = operation(get_snapshot)
    get_raft = operation(get_raft)
    transfer_leadership = operation(transfer_leadership)
    take_snapshot = operation(take_snapshot)
    set_voters = operation(set_voters)
    list_nodes = operation(list_nodes)
    get_node = operation(get_node)
    get_node_history = operation(get_node_history)
    unbench_node = operation(unbench_node)
    report_node = operation(report_node)
    get_overview = operation(get_overview)
    list_alert_items = operation(list_alert_items)
    list_sorted_work = operation(list_sorted_work)
    list_fleet = operation(list_fleet)
    get_activity = operation(get_activity)
    get_timeline = operation(get_timeline)
    report_progress = operation(report_progress)
    poll_output_requests = operation(poll_output_requests)
    answer_output_request = operation(answer_output_request)
    get_upgrade = operation(get_upgrade)
    finish_upgrade = operation(finish_upgrade)
