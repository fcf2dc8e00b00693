# Generated from the OpenAPI document by `npx tsx tools/make-python-client.ts`. Do not edit.
"""The rows that nodes return, and the objects that calls take. All of them are plain dicts."""

from collections.abc import Mapping, Sequence
from typing import Any, Literal, Optional, TypedDict, Union

class ClockCorrectedFact(TypedDict):
    """The offset of the wall clock from log time changed."""
    #: The name of the fact.
    type: Literal["clock_corrected"]
    #: Milliseconds by which the wall clock was ahead of log time; negative: behind.
    ahead: int


class RulesVersionRaisedFact(TypedDict):
    """The next rules version came into force."""
    #: The name of the fact.
    type: Literal["rules_version_raised"]
    #: The rules version that decides the following entries.
    version: int


class StateRootAgreedFact(TypedDict):
    """The leader recorded the hashes of a snapshot."""
    #: The name of the fact.
    type: Literal["state_root_agreed"]
    #: The last entry that the state includes.
    at_index: int
    #: The digest of the state.
    digest: str
    #: The hash of each table, by name.
    roots: dict[str, str]
    #: The rules version in force.
    rules: int


class ClientSessionOpenedFact(TypedDict):
    """A client opened a session."""
    #: The name of the fact.
    type: Literal["client_session_opened"]
    #: The token of the entry that opened the session.
    client: int
    #: A random number. Each key of the session repeats it.
    nonce: int
    #: The caller that opened the session.
    actor: str


class SessionOpenedFact(TypedDict):
    """A caller opened a session."""
    #: The name of the fact.
    type: Literal["session_opened"]
    #: The token of the entry that opened the session.
    session: int
    #: The caller that opened the session.
    actor: str


class SessionClosedFact(TypedDict):
    """A session was closed by its caller, or because it was idle."""
    #: The name of the fact.
    type: Literal["session_closed"]
    #: The token of the entry that opened the session.
    session: int


class LockWaitBeganFact(TypedDict):
    """An owner joined the line for a lock."""
    #: The name of the fact.
    type: Literal["lock_wait_began"]
    #: The name of the lock.
    name: str
    #: The owner that waits for the lock.
    owner: str
    #: When the owner loses its place, in milliseconds since 1970.
    deadline_at: float
    #: Its position in the line, from 1.
    position: int


class LockWaitConfirmedFact(TypedDict):
    """A waiter confirmed its place."""
    #: The name of the fact.
    type: Literal["lock_wait_confirmed"]
    #: The name of the lock.
    name: str
    #: The owner that waits for the lock.
    owner: str
    #: When the owner loses its place, in milliseconds since 1970.
    deadline_at: float


class LockWaitAbandonedFact(TypedDict):
    """A waiter left the line."""
    #: The name of the fact.
    type: Literal["lock_wait_abandoned"]
    #: The name of the lock.
    name: str
    #: The owner that waits for the lock.
    owner: str


class LockWaitExpiredFact(TypedDict):
    """A waiter missed its turn, or did not confirm its place."""
    #: The name of the fact.
    type: Literal["lock_wait_expired"]
    #: The name of the lock.
    name: str
    #: The owner that waits for the lock.
    owner: str


class LockOfferedFact(TypedDict):
    """A free lock is kept for the first waiter."""
    #: The name of the fact.
    type: Literal["lock_offered"]
    #: The name of the lock.
    name: str
    #: The owner that waits for the lock.
    owner: str
    #: When the owner loses its place, in milliseconds since 1970.
    deadline_at: float


class LockWaitersCalledFact(TypedDict):
    """A turn was missed, so all waiters must confirm their places."""
    #: The name of the fact.
    type: Literal["lock_waiters_called"]
    #: The name of the lock.
    name: str
    #: When unconfirmed places end, in milliseconds since 1970.
    deadline_at: float


class LockAcquiredFact(TypedDict):
    """An owner acquired a lock."""
    #: The name of the fact.
    type: Literal["lock_acquired"]
    #: The name of the lock.
    name: str
    #: The holder of the lock.
    owner: str
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int
    #: When the lease ends, in milliseconds since 1970.
    deadline_at: float
    #: The length of the lease in milliseconds.
    lease_ms: int
    #: Milliseconds for which nobody gets the lock after a lost lease.
    lock_delay_ms: int
    #: Consecutive acquisitions by the same owner.
    acquired_count: int


class LockRenewedFact(TypedDict):
    """The holder renewed its lock."""
    #: The name of the fact.
    type: Literal["lock_renewed"]
    #: The name of the lock.
    name: str
    #: The holder of the lock.
    owner: str
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int
    #: When the lease ends, in milliseconds since 1970.
    deadline_at: float


class LockReleasedFact(TypedDict):
    """The holder released its lock."""
    #: The name of the fact.
    type: Literal["lock_released"]
    #: The name of the lock.
    name: str
    #: The holder of the lock.
    owner: str
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int


class LockDelayedFact(TypedDict):
    """The lease of a lock ended, and its lock delay began."""
    #: The name of the fact.
    type: Literal["lock_delayed"]
    #: The name of the lock.
    name: str
    #: The holder of the lock.
    owner: str
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int
    #: From then on the lock can be acquired.
    blocked_until: float


class LockExpiredFact(TypedDict):
    """The lease and any lock delay ended, so the lock is free."""
    #: The name of the fact.
    type: Literal["lock_expired"]
    #: The name of the lock.
    name: str
    #: The holder of the lock.
    owner: str
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int


class _JobAssignedFactRequired(TypedDict):
    #: The name of the fact.
    type: Literal["job_assigned"]
    #: The id of the job.
    job_id: str
    #: The node that the job is assigned to.
    node_id: str
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int
    #: The kind of job.
    job_type: str
    #: The board of the game.
    board_type: str
    #: The number of players.
    num_players: int


class JobAssignedFact(_JobAssignedFactRequired, total=False):
    """A new job was assigned to a node."""
    #: Any JSON object, for the node that runs the job. A shortened entry has it only in `data`.
    config: dict[str, Any]


class JobPlacedFactCandidatesItem(TypedDict):
    #: The id of the node.
    node_id: str
    #: The GPU model; null: none.
    gpu_model: Optional[str]
    #: The power of the GPU in thousandths of an H100.
    gpu_power: int
    #: Free job slots, in thousandths.
    capacity_free: int
    #: In thousandths of full load. Above 800, it gets no new job.
    load: int
    #: The node is to get no new job.
    draining: bool


class JobPlacedFactRuledOutItem(TypedDict):
    #: The id of the node.
    node_id: str
    #: Why the node could not accept a job at that time.
    reason: Literal["overloaded", "benched", "suspect", "dead", "left", "drained", "degraded"]


class _JobPlacedFactRequired(TypedDict):
    #: The name of the fact.
    type: Literal["job_placed"]
    #: The id of the job.
    job_id: str
    #: The node that got the job.
    chosen: str
    #: The nodes that were considered, best first.
    candidates: list[JobPlacedFactCandidatesItem]


class JobPlacedFact(_JobPlacedFactRequired, total=False):
    """The node of a new job was chosen among candidates."""
    #: The candidates that could not take the job, and why. Absent under rules version 1.
    ruled_out: list[JobPlacedFactRuledOutItem]


class JobStartedFact(TypedDict):
    """A node started its job."""
    #: The name of the fact.
    type: Literal["job_started"]
    #: The id of the job.
    job_id: str
    #: The node that the job is assigned to.
    node_id: str
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int


class _JobAssignmentCompletedFactRequired(TypedDict):
    #: The name of the fact.
    type: Literal["job_assignment_completed"]
    #: The id of the job.
    job_id: str
    #: The node that the job is assigned to.
    node_id: str
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int


class JobAssignmentCompletedFact(_JobAssignmentCompletedFactRequired, total=False):
    """A node completed its job."""
    #: The result of the job. A shortened entry has it only in `data`.
    result: dict[str, Any]


class JobAssignmentFailedFact(TypedDict):
    """A node reported that its job failed."""
    #: The name of the fact.
    type: Literal["job_assignment_failed"]
    #: The id of the job.
    job_id: str
    #: The node that the job is assigned to.
    node_id: str
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int
    #: The reason for the failure.
    error: str


class JobReassignedFact(TypedDict):
    """A job was assigned again, with a new token."""
    #: The name of the fact.
    type: Literal["job_reassigned"]
    #: The id of the job.
    job_id: str
    #: The node that the job is assigned to.
    node_id: str
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int
    #: The node that had the job before.
    from_node_id: str
    #: The number of reassignments, also to the same node.
    reassigned_count: int


class GpuPowerSetFact(TypedDict):
    """An operator set the power of a GPU model."""
    #: The name of the fact.
    type: Literal["gpu_power_set"]
    #: The GPU model, such as `H100`.
    model: str
    #: The power of one GPU, in thousandths of an H100.
    power_milli: int


class WorkAddedFact(TypedDict):
    """An item was added, with the fields that the command has at `position`."""
    #: The name of the fact.
    type: Literal["work_added"]
    #: The id of the item.
    work_id: str
    #: The name of the queue.
    queue: str
    #: The position of the item in the batch that added it, from 0.
    position: int
    #: The items of `depends_on` that this item still waits for.
    waiting_on: list[str]
    #: The new status of the item.
    status: Literal["scheduled", "pending"]


class WorkActivatedFact(TypedDict):
    """A scheduled item became pending."""
    #: The name of the fact.
    type: Literal["work_activated"]
    #: The id of the item.
    work_id: str


class WorkClaimedFact(TypedDict):
    """An item was granted to a node under a lease."""
    #: The name of the fact.
    type: Literal["work_claimed"]
    #: The id of the item.
    work_id: str
    #: The node that holds the item.
    node_id: str
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int
    #: The length of the lease in milliseconds.
    lease_ms: int
    #: When the lease ends, in milliseconds since 1970.
    deadline_at: float
    #: The position of the item among the items of this claim, from 0.
    place: int


class WorkReservedFact(TypedDict):
    """A machine keeps its freed resources for an item."""
    #: The name of the fact.
    type: Literal["work_reserved"]
    #: The id of the item.
    work_id: str
    #: The name of the queue.
    queue: str
    #: The machine that keeps its freed resources for the item.
    node_id: str
    #: The thousandths of the machine that must still become free, of the resource that lacks most.
    missing_milli: int
    #: When this machine began to wait, in milliseconds since 1970.
    reserved_at: float
    #: How often the reservation moved because a machine took too long.
    timeouts: int
    #: The last machine that took too long.
    timed_out_node: Optional[str]


class WorkUnreservedFact(TypedDict):
    """A machine gave up its reservation for that of a more urgent item."""
    #: The name of the fact.
    type: Literal["work_unreserved"]
    #: The id of the item.
    work_id: str
    #: The machine that had the reservation.
    node_id: str


class _WorkStartedFactRequired(TypedDict):
    #: The name of the fact.
    type: Literal["work_started"]
    #: The id of the item.
    work_id: str
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int


class WorkStartedFact(_WorkStartedFactRequired, total=False):
    """A held item is running."""
    #: Present if a worker loop reported it.
    reported: Literal[True]


class WorkExtendedFact(TypedDict):
    """A lease was extended."""
    #: The name of the fact.
    type: Literal["work_extended"]
    #: The id of the item.
    work_id: str
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int
    #: The length of the lease in milliseconds.
    lease_ms: int
    #: When the lease ends, in milliseconds since 1970.
    deadline_at: float


class _WorkCompletedFactRequired(TypedDict):
    #: The name of the fact.
    type: Literal["work_completed"]
    #: The id of the item.
    work_id: str
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int


class WorkCompletedFact(_WorkCompletedFactRequired, total=False):
    """An item was completed."""
    #: The result, as the worker gave it. A shortened entry has it only in `data`.
    result: dict[str, Any]
    #: Present if the claim had expired.
    late: Literal[True]


class _WorkFailedFactRequired(TypedDict):
    #: The name of the fact.
    type: Literal["work_failed"]
    #: The id of the item.
    work_id: str
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int
    #: The reason of the failure, as the worker gave it.
    error: str
    #: The new status of the item.
    status: Literal["scheduled", "pending", "failed", "dead"]
    #: The earliest retry, in milliseconds since 1970, if any.
    not_before: Optional[float]


class WorkFailedFact(_WorkFailedFactRequired, total=False):
    """An attempt failed."""
    #: The machine that is now excluded for a while.
    passes_by: str
    #: When the exclusion ends, in milliseconds since 1970.
    passes_by_until: float
    #: Another machine that can take the item.
    taker: str


class WorkReadmittedFact(TypedDict):
    """The temporary exclusions of an item ended."""
    #: The name of the fact.
    type: Literal["work_readmitted"]
    #: The id of the item.
    work_id: str
    #: The machines that may claim the item again.
    node_ids: list[str]


class WorkReleasedFact(TypedDict):
    """The holder gave an item back without using an attempt."""
    #: The name of the fact.
    type: Literal["work_released"]
    #: The id of the item.
    work_id: str
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int


class WorkCancelRequestedFact(TypedDict):
    """The holder of an item is asked to stop."""
    #: The name of the fact.
    type: Literal["work_cancel_requested"]
    #: The id of the item.
    work_id: str
    #: The reason of the cancellation, for people.
    reason: str


class WorkCancelledFact(TypedDict):
    """An item was cancelled."""
    #: The name of the fact.
    type: Literal["work_cancelled"]
    #: The id of the item.
    work_id: str
    #: The reason of the cancellation, for people.
    reason: str


class WorkExpiredFact(TypedDict):
    """A claim ended without a report from its holder."""
    #: The name of the fact.
    type: Literal["work_expired"]
    #: The id of the item.
    work_id: str
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int
    #: Why the claim ended.
    reason: Literal["lease-expired", "timeout", "node-gone", "process-gone"]
    #: The new status of the item.
    status: Literal["pending", "timeout", "cancelled"]


class WorkRetriedFact(TypedDict):
    """An ended item waits again, with all its attempts."""
    #: The name of the fact.
    type: Literal["work_retried"]
    #: The id of the item.
    work_id: str
    #: Nodes that may not claim the item.
    excluded_nodes: list[str]
    #: The new status of the item.
    status: Literal["scheduled", "pending"]


class WorkDependencyFailedFact(TypedDict):
    """An item failed with a dependency, or stopped waiting for it."""
    #: The name of the fact.
    type: Literal["work_dependency_failed"]
    #: The id of the item.
    work_id: str
    #: The item that ended or was removed without completing.
    dependency: str
    #: The new status of the item.
    status: Literal["scheduled", "pending", "failed"]


class WorkDependentsSettledFact(TypedDict):
    """The dependents of an uncompleted item are settled."""
    #: The name of the fact.
    type: Literal["work_dependents_settled"]
    #: The id of the item.
    work_id: str


class WorkPurgedFact(TypedDict):
    """Items were deleted."""
    #: The name of the fact.
    type: Literal["work_purged"]
    #: The name of the queue.
    queue: str
    #: The deleted items.
    work_ids: list[str]


class QueueSetFact(TypedDict):
    """The limits of a queue were set."""
    #: The name of the fact.
    type: Literal["queue_set"]
    #: The name of the queue.
    queue: str
    #: Waiting items at which the level becomes `throttle`.
    soft: int
    #: Waiting items at which the level becomes `reject`.
    hard: int
    #: Waiting items at which the level is `none` again.
    recovery: int


class QueuePausedFact(TypedDict):
    """A queue was paused."""
    #: The name of the fact.
    type: Literal["queue_paused"]
    #: The name of the queue.
    queue: str


class QueueResumedFact(TypedDict):
    """A paused queue was resumed."""
    #: The name of the fact.
    type: Literal["queue_resumed"]
    #: The name of the queue.
    queue: str


class QueueLevelChangedFact(TypedDict):
    """The backpressure level of a queue changed."""
    #: The name of the fact.
    type: Literal["queue_level_changed"]
    #: The name of the queue.
    queue: str
    #: `throttle`: add less. `reject`: new items are refused.
    level: Literal["none", "throttle", "reject"]


class SealedLogKeptFact(TypedDict):
    """The log of a sealed group was retained."""
    #: The name of the fact.
    type: Literal["sealed_log_kept"]
    #: The name of the group, such as `job/42`.
    id: str
    #: The token of the entry that created the group, as in `<id>@<incarnation>`.
    incarnation: int
    #: The entry that sealed the log.
    sealed_index: int
    #: The term of the entry that sealed the log.
    sealed_term: int
    #: The digest of all outcomes up to the seal.
    sealed_root: str
    #: When `main` recorded the seal, in milliseconds since 1970.
    sealed_at: float
    #: When the log is deleted, in milliseconds since 1970.
    kept_until: float


class SealedLogDeletedFact(TypedDict):
    """The log of a sealed group was deleted."""
    #: The name of the fact.
    type: Literal["sealed_log_deleted"]
    #: The name of the group, such as `job/42`.
    id: str
    #: The token of the entry that created the group, as in `<id>@<incarnation>`.
    incarnation: int


class GroupSummarizedFactJobsItem(TypedDict):
    #: A status that at least one job has.
    status: Literal["submitted", "queued", "dispatching", "running", "completing", "cancelling", "completed", "failed", "timeout", "cancelled"]
    #: The number of jobs in this status.
    count: int


class GroupSummarizedFactDcJobsItem(TypedDict):
    #: A status that at least one job has.
    status: Literal["submitted", "queued", "dispatching", "running", "completing", "cancelling", "completed", "failed", "timeout", "cancelled"]
    #: The number of jobs in this status.
    count: int


class GroupSummarizedFact(TypedDict):
    """A group reported its jobs by status."""
    #: The name of the fact.
    type: Literal["group_summarized"]
    #: The name of the group, such as `job/42`.
    group: str
    #: The token of the entry that created the group, as in `<id>@<incarnation>`.
    incarnation: int
    #: The entry of the group after which its jobs were counted.
    index: int
    #: Its jobs across datacenters, by status.
    jobs: list[GroupSummarizedFactJobsItem]
    #: Its jobs inside datacenters, by status.
    dc_jobs: list[GroupSummarizedFactDcJobsItem]


class GateJobNotedFact(TypedDict):
    """The group of a gate reported the status of a job."""
    #: The name of the fact.
    type: Literal["gate_job_noted"]
    #: The group of the gate that has the job.
    group: str
    #: The id of the job.
    job_id: str
    #: The status of the job. It never moves back.
    status: Literal["submitted", "queued", "dispatching", "running", "completing", "cancelling", "completed", "failed", "timeout", "cancelled"]
    #: When the job was added, in milliseconds since 1970.
    created_at: int
    #: When the job ended, or null if it is not over.
    ended_at: Optional[int]
    #: The entry of that group which last changed the job.
    changed_index: int


class _GroupCreatedFactRequired(TypedDict):
    #: The name of the fact.
    type: Literal["group_created"]
    #: The name of the group, such as `job/42`.
    id: str
    #: The token of the entry that created the group, as in `<id>@<incarnation>`.
    incarnation: int
    #: Whether the group belongs to a job or to a gate.
    kind: Literal["job", "gate"]
    #: The nodes that vote; empty: those of `main`.
    voters: list[str]


class GroupCreatedFact(_GroupCreatedFactRequired, total=False):
    """A group was created."""
    #: The time from the end of its last job to its seal; null: only an operator seals it.
    seal_after_seconds: Optional[int]


class GroupJobMovedFact(TypedDict):
    """The job of a group was cancelled, ended or added again in `main`."""
    #: The name of the fact.
    type: Literal["group_job_moved"]
    #: The name of the group, such as `job/42`.
    id: str
    #: The id of the job.
    job_id: str
    #: For `job/<id>`: the status of the job `<id>` in `main` or in the group of a gate, if it was cancelled or ended during the life of this group.
    status: Optional[Literal["submitted", "queued", "dispatching", "running", "completing", "cancelling", "completed", "failed", "timeout", "cancelled"]]


class GroupFoundedFactMembersItem(TypedDict):
    #: The id of the node.
    id: str
    #: The id of its data directory.
    store: str
    #: The addresses of the node, best first.
    addresses: list[str]


class GroupFoundedFact(TypedDict):
    """A group got its first members."""
    #: The name of the fact.
    type: Literal["group_founded"]
    #: The name of the group, such as `job/42`.
    id: str
    #: The token of the entry that created the group, as in `<id>@<incarnation>`.
    incarnation: int
    #: The voters with which the group was founded.
    members: list[GroupFoundedFactMembersItem]


class GroupSealedFact(TypedDict):
    """A group ended because its log was sealed."""
    #: The name of the fact.
    type: Literal["group_sealed"]
    #: The name of the group, such as `job/42`.
    id: str
    #: The token of the entry that created the group, as in `<id>@<incarnation>`.
    incarnation: int
    #: The entry that sealed the log.
    sealed_index: int
    #: The digest of all outcomes up to the seal.
    sealed_root: str


class GroupDestroyedFact(TypedDict):
    """A group was destroyed with its log."""
    #: The name of the fact.
    type: Literal["group_destroyed"]
    #: The name of the group, such as `job/42`.
    id: str
    #: The token of the entry that created the group, as in `<id>@<incarnation>`.
    incarnation: int


class NodeRegisteredFact(TypedDict):
    """A node registered with the description in the command."""
    #: The name of the fact.
    type: Literal["node_registered"]
    #: The id of the node.
    node_id: str
    #: The previous entry that changed the node; 0: none.
    before: int


class NodeStateChangedFact(TypedDict):
    """A node was found alive, came under suspicion, died or left."""
    #: The name of the fact.
    type: Literal["node_state_changed"]
    #: The id of the node.
    node_id: str
    #: The previous entry that changed the node; 0: none.
    before: int
    #: The state in the log. `suspect`: it did not answer and may be dead.
    state: Literal["alive", "suspect", "dead", "left"]
    #: Rises when the node refutes a false report about it.
    incarnation: int


class NodeDrainedFact(TypedDict):
    """A node was drained, and gets no new work."""
    #: The name of the fact.
    type: Literal["node_drained"]
    #: The id of the node.
    node_id: str
    #: The previous entry that changed the node; 0: none.
    before: int


class NodeUndrainedFact(TypedDict):
    """A node is no longer drained."""
    #: The name of the fact.
    type: Literal["node_undrained"]
    #: The id of the node.
    node_id: str
    #: The previous entry that changed the node; 0: none.
    before: int


class NodeLevelSetFact(TypedDict):
    """The load or health of a node reached another level."""
    #: The name of the fact.
    type: Literal["node_level_set"]
    #: The id of the node.
    node_id: str
    #: The previous entry that changed the node; 0: none.
    before: int
    #: Its load and health. Unless `normal`, it gets items last, and no jobs.
    level: Literal["normal", "degraded", "overloaded"]


class NodeForgottenFact(TypedDict):
    """A node that had died or left was deleted to make room."""
    #: The name of the fact.
    type: Literal["node_forgotten"]
    #: The id of the node.
    node_id: str


class NodeBenchedFact(TypedDict):
    """A machine was benched, because it failed items that others completed."""
    #: The name of the fact.
    type: Literal["node_benched"]
    #: The id of the machine.
    node_id: str
    #: The number of the failed items that other machines have completed.
    items: int
    #: When the machine gets work again, in milliseconds since 1970.
    until: float
    #: The entry of the previous change of the machine.
    before: int


class NodeUnbenchedFact(TypedDict):
    """A benched machine gets work again."""
    #: The name of the fact.
    type: Literal["node_unbenched"]
    #: The id of the machine.
    node_id: str
    #: What ended the benching. `needed`: too much of a shrunken fleet was benched.
    reason: Literal["time", "operator", "needed"]
    #: The entry of the previous change of the machine.
    before: int


class NodeSlowedFact(TypedDict):
    """A machine that keeps failing must pause."""
    #: The name of the fact.
    type: Literal["node_slowed"]
    #: The id of the machine.
    node_id: str
    #: When the machine gets work again, in milliseconds since 1970.
    until: float


class NodeSlowdownEndedFact(TypedDict):
    """The pause of a slowed machine ended."""
    #: The name of the fact.
    type: Literal["node_slowdown_ended"]
    #: The id of the machine.
    node_id: str


class NodeFailuresForgottenFact(TypedDict):
    """An operator cleared the failures of a machine."""
    #: The name of the fact.
    type: Literal["node_failures_forgotten"]
    #: The id of the machine.
    node_id: str


class JobClaimedFact(TypedDict):
    """A gate or manager was granted a claim on a job."""
    #: The name of the fact.
    type: Literal["job_claimed"]
    #: The claimed role. Only `job_leader` belongs to a job inside a datacenter.
    kind: Literal["gate_leader", "dc_manager", "dc_lease", "job_leader"]
    #: The id of the job.
    job_id: str
    #: The datacenter; null: the claim is on the whole job.
    dc_id: Optional[str]
    #: The gate or manager that was granted the claim.
    holder: str
    #: The address of the holder of the claim.
    address: Optional[str]
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int
    #: The length of the lease in milliseconds; null: no lease.
    lease_ms: Optional[int]
    #: The gate session that keeps the lease alive, if any.
    session: Optional[int]


class JobClaimReleasedFact(TypedDict):
    """A claim on a job was released."""
    #: The name of the fact.
    type: Literal["job_claim_released"]
    #: The claimed role. Only `job_leader` belongs to a job inside a datacenter.
    kind: Literal["gate_leader", "dc_manager", "dc_lease", "job_leader"]
    #: The id of the job.
    job_id: str
    #: The datacenter; null: the claim is on the whole job.
    dc_id: Optional[str]
    #: The gate or manager that was granted the claim.
    holder: str
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int


class DcLeaseExpiredFact(TypedDict):
    """The lease of a gate for one datacenter of a job ran out."""
    #: The name of the fact.
    type: Literal["dc_lease_expired"]
    #: The id of the job.
    job_id: str
    #: The datacenter; null: the claim is on the whole job.
    dc_id: Optional[str]
    #: The gate or manager that was granted the claim.
    holder: str
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int


class GateSessionEndedFact(TypedDict):
    """The session of a gate ended."""
    #: The name of the fact.
    type: Literal["gate_session_ended"]
    #: The id of the gate.
    gate_id: str
    #: The entry that began the session, which lasts while the gate renews its lease in time.
    session: int
    #: Why the session ended.
    reason: Literal["dead", "left", "expired", "restarted"]


class GateRenewedFact(TypedDict):
    """A gate was reported alive, and its lease began anew."""
    #: The name of the fact.
    type: Literal["gate_renewed"]
    #: The id of the gate.
    gate_id: str
    #: The address of the gate.
    address: Optional[str]
    #: The entry that began the session, which lasts while the gate renews its lease in time.
    session: int
    #: The length of the lease in milliseconds.
    lease_ms: int


class GateStateChangedFact(TypedDict):
    """A gate became suspect or gone."""
    #: The name of the fact.
    type: Literal["gate_state_changed"]
    #: The id of the gate.
    gate_id: str
    #: The last recorded state of the gate.
    state: Literal["alive", "suspect", "gone"]


class GateForgottenFact(TypedDict):
    """A gate that was gone was deleted to make room for another."""
    #: The name of the fact.
    type: Literal["gate_forgotten"]
    #: The id of the gate.
    gate_id: str


class DcResultSetFact(TypedDict):
    """A datacenter reported the end of a job."""
    #: The name of the fact.
    type: Literal["dc_result_set"]
    #: The id of the job.
    job_id: str
    #: The name of the datacenter.
    dc_id: str
    #: How the job ended in the datacenter.
    status: Literal["failed", "cancelled", "timeout", "completed"]


class WorkflowDcResultSetFact(TypedDict):
    """A datacenter reported a workflow result."""
    #: The name of the fact.
    type: Literal["workflow_dc_result_set"]
    #: The id of the job.
    job_id: str
    #: The name of the datacenter.
    dc_id: str
    #: The id of the workflow.
    workflow_id: str


class JobEndedFact(TypedDict):
    """A job ended because all its target datacenters have reported."""
    #: The name of the fact.
    type: Literal["job_ended"]
    #: The id of the job.
    job_id: str
    #: The final status of the job.
    status: Literal["failed", "cancelled", "timeout", "completed"]


class JobSetFact(TypedDict):
    """A job was added or updated with the fields of the command."""
    #: The name of the fact.
    type: Literal["job_set"]
    #: The id of the job.
    job_id: str


class JobTargetsSetFact(TypedDict):
    """The target datacenters of a job were set."""
    #: The name of the fact.
    type: Literal["job_targets_set"]
    #: The id of the job.
    job_id: str
    #: The datacenters in which the job is to run.
    target_dcs: list[str]


class JobFencedFact(TypedDict):
    """The fence token of a job was raised."""
    #: The name of the fact.
    type: Literal["job_fenced"]
    #: The id of the job.
    job_id: str
    #: Claims of the job with a lower token have ended.
    fence_token: int


class JobCallbackSetFact(TypedDict):
    """The callback address of a job was set or removed."""
    #: The name of the fact.
    type: Literal["job_callback_set"]
    #: The id of the job.
    job_id: str
    #: The address to notify when the job ends. Quorate stores it, and sends nothing.
    callback_addr: Optional[str]


class JobSubmissionSetFact(TypedDict):
    """A job got the submission in the command."""
    #: The name of the fact.
    type: Literal["job_submission_set"]
    #: The id of the job.
    job_id: str


class JobDeletedFact(TypedDict):
    """A job was deleted with its claims and results."""
    #: The name of the fact.
    type: Literal["job_deleted"]
    #: The id of the job.
    job_id: str


class WorkflowRegisteredFact(TypedDict):
    """A workflow was added to a job inside a datacenter."""
    #: The name of the fact.
    type: Literal["workflow_registered"]
    #: The id of the job.
    job_id: str
    #: The name of the datacenter.
    dc_id: str
    #: The id of the workflow.
    workflow_id: str


class WorkflowMovedFact(TypedDict):
    """The status of a workflow changed."""
    #: The name of the fact.
    type: Literal["workflow_moved"]
    #: The id of the job.
    job_id: str
    #: The name of the datacenter.
    dc_id: str
    #: The id of the workflow.
    workflow_id: str
    #: The status of the workflow.
    status: Literal["pending", "assigned", "running", "completed", "failed", "cancelled", "aggregated", "aggregation_failed"]
    #: The error that came with this status, if any.
    error: Optional[str]


class SubWorkflowRegisteredFact(TypedDict):
    """A part of a workflow was assigned to a worker."""
    #: The name of the fact.
    type: Literal["sub_workflow_registered"]
    #: The id of the job.
    job_id: str
    #: The name of the datacenter.
    dc_id: str
    #: The id of the workflow.
    workflow_id: str
    #: The worker that runs this part of the workflow.
    worker_id: str


class WorkflowProgressedFact(TypedDict):
    """A worker reported the progress of its part."""
    #: The name of the fact.
    type: Literal["workflow_progressed"]
    #: The id of the job.
    job_id: str
    #: The name of the datacenter.
    dc_id: str
    #: The id of the workflow.
    workflow_id: str
    #: The worker that runs this part of the workflow.
    worker_id: str


class SubWorkflowEndedFact(TypedDict):
    """A worker reported the result of its part."""
    #: The name of the fact.
    type: Literal["sub_workflow_ended"]
    #: The id of the job.
    job_id: str
    #: The name of the datacenter.
    dc_id: str
    #: The id of the workflow.
    workflow_id: str
    #: The worker that runs this part of the workflow.
    worker_id: str


class DcJobMovedFact(TypedDict):
    """The status of a job inside a datacenter changed."""
    #: The name of the fact.
    type: Literal["dc_job_moved"]
    #: The id of the job.
    job_id: str
    #: The name of the datacenter.
    dc_id: str
    #: The status of the job. It never moves back.
    status: Literal["submitted", "queued", "dispatching", "running", "completing", "cancelling", "completed", "failed", "timeout", "cancelled"]


class DcJobForgottenFact(TypedDict):
    """A job inside a datacenter was deleted with its workflows."""
    #: The name of the fact.
    type: Literal["dc_job_forgotten"]
    #: The id of the job.
    job_id: str
    #: The name of the datacenter.
    dc_id: str


class DcJobCreatedFact(TypedDict):
    """A job was added to a datacenter."""
    #: The name of the fact.
    type: Literal["dc_job_created"]
    #: The id of the job.
    job_id: str
    #: The name of the datacenter.
    dc_id: str


class DcJobTrackedFact(TypedDict):
    """A job that was submitted to another manager was added."""
    #: The name of the fact.
    type: Literal["dc_job_tracked"]
    #: The id of the job.
    job_id: str
    #: The name of the datacenter.
    dc_id: str


class DcJobConfirmedFact(TypedDict):
    """A node confirmed free capacity for a job."""
    #: The name of the fact.
    type: Literal["dc_job_confirmed"]
    #: The id of the job.
    job_id: str
    #: The name of the datacenter.
    dc_id: str
    #: The node that has free capacity for the job.
    node_id: str


class DcJobContextUpdatedFact(TypedDict):
    """The context that the workflows of a job share was updated."""
    #: The name of the fact.
    type: Literal["dc_job_context_updated"]
    #: The id of the job.
    job_id: str
    #: The name of the datacenter.
    dc_id: str
    #: The number of updates of the context.
    layer_version: int


class HistoryBegunFact(TypedDict):
    """The log resumed from an older copy."""
    #: The name of the fact.
    type: Literal["history_begun"]
    #: The id of the new history.
    history: str
    #: The id of the previous history.
    former: str
    #: The last entry that the new history shares with the former one.
    after: int
    #: The token of an entry in this history, minus its index.
    token_offset: int
    #: When the history began, in milliseconds since 1970.
    begun_at: float


class StatsWindowFlushedFact(TypedDict):
    """A node added the measurements in the command."""
    #: The name of the fact.
    type: Literal["stats_window_flushed"]
    #: The node that took the measurements.
    node_id: str


class TrainingConfigAddedFact(TypedDict):
    """A training configuration was added."""
    #: The name of the fact.
    type: Literal["training_config_added"]
    #: The name of a training configuration, such as `hex8_2p`.
    config: str


class TrainingConfiguredFact(TypedDict):
    """A configuration got the settings in the command."""
    #: The name of the fact.
    type: Literal["training_configured"]
    #: The name of a training configuration, such as `hex8_2p`.
    config: str


class TrainingReportedFact(TypedDict):
    """Games or a rating were reported for a configuration."""
    #: The name of the fact.
    type: Literal["training_reported"]
    #: The name of a training configuration, such as `hex8_2p`.
    config: str
    #: The games that this report adds.
    games: int
    #: The reported rating, rounded; null: none.
    elo: Optional[int]


class TrainingTriggeredFact(TypedDict):
    """A training run was triggered."""
    #: The name of the fact.
    type: Literal["training_triggered"]
    #: The name of a training configuration, such as `hex8_2p`.
    config: str
    #: The item of the run.
    work_id: str
    #: All games that were reported.
    games: int
    #: The priority of the run.
    priority: int


class TrainingResumedFact(TypedDict):
    """The count of stagnant runs was reset, which ends a pause."""
    #: The name of the fact.
    type: Literal["training_resumed"]
    #: The name of a training configuration, such as `hex8_2p`.
    config: str


class TrainingDeletedFact(TypedDict):
    """A training configuration was deleted."""
    #: The name of the fact.
    type: Literal["training_deleted"]
    #: The name of a training configuration, such as `hex8_2p`.
    config: str


class TrainingThresholdsSetFact(TypedDict):
    """New training thresholds came into force."""
    #: The name of the fact.
    type: Literal["training_thresholds_set"]
    #: New games that trigger a run.
    min_games: int
    #: The least time between two triggers of a configuration.
    interval_ms: int
    #: The age of a model at which one new game triggers a run.
    stale_ms: int
    #: The gain that promotes a model. A run with less is stagnant.
    min_elo_gain: int
    #: Stagnant runs in a row that pause training.
    max_stagnant_runs: int


class WebhookPutFact(TypedDict):
    """A webhook was created or replaced, as the command describes it."""
    #: The name of the fact.
    type: Literal["webhook_put"]
    #: The name of the webhook.
    id: str


class WebhookDeletedFact(TypedDict):
    """A webhook and its waiting events were deleted."""
    #: The name of the fact.
    type: Literal["webhook_deleted"]
    #: The name of the webhook.
    id: str


class WebhookTestedFact(TypedDict):
    """A test event was queued for a webhook."""
    #: The name of the fact.
    type: Literal["webhook_tested"]
    #: The name of the webhook.
    id: str


class WebhookResealedFact(TypedDict):
    """The secrets of a webhook were encrypted with a new key."""
    #: The name of the fact.
    type: Literal["webhook_resealed"]
    #: The name of the webhook.
    id: str


class WebhookDeliveredFact(TypedDict):
    """The receiver took an event."""
    #: The name of the fact.
    type: Literal["webhook_delivered"]
    #: The name of the webhook.
    id: str
    #: The sequence number of an event of this webhook.
    sequence: int


class WebhookFailedFact(TypedDict):
    """The delivery of an event failed."""
    #: The name of the fact.
    type: Literal["webhook_failed"]
    #: The name of the webhook.
    id: str
    #: Why the attempt failed.
    error: str


class WebhookEventsSkippedFact(TypedDict):
    """An operator gave up waiting events."""
    #: The name of the fact.
    type: Literal["webhook_events_skipped"]
    #: The name of the webhook.
    id: str
    #: The last event to give up.
    through: int


class LeaderChangedFact(TypedDict):
    """A leader began its term while a webhook subscribed to that event."""
    #: The name of the fact.
    type: Literal["leader_changed"]
    #: The node id of the new leader.
    leader_id: str


class DivergenceReportedFact(TypedDict):
    """Two nodes decided an entry differently."""
    #: The name of the fact.
    type: Literal["divergence_reported"]
    #: The group of the entry.
    group: str
    #: The index of the entry.
    entry: int
    #: The node that found the difference.
    node_id: str
    #: The node that it differs from.
    other: str
    #: Whether a majority agrees with `node_id`.
    verdict: Literal["right", "wrong", "unknown"]


class LogSealedFact(TypedDict):
    """The log of this group was sealed."""
    #: The name of the fact.
    type: Literal["log_sealed"]
    #: Who sealed the log.
    actor: str


class FleetChangeRecordedFact(TypedDict):
    """The group copied from `main` that a node joined, died or left."""
    #: The name of the fact.
    type: Literal["fleet_change_recorded"]
    #: The id of the node.
    node_id: str
    #: `join`: the node registered for the first time, or returned.
    event: Literal["join", "dead", "left"]
    #: The token of the entry of `main` that recorded it.
    token: int


#: A fact that narrows by `fact["type"]`. A newer node can send further types.
TypedFact = Union[
    ClockCorrectedFact,
    RulesVersionRaisedFact,
    StateRootAgreedFact,
    ClientSessionOpenedFact,
    SessionOpenedFact,
    SessionClosedFact,
    LockWaitBeganFact,
    LockWaitConfirmedFact,
    LockWaitAbandonedFact,
    LockWaitExpiredFact,
    LockOfferedFact,
    LockWaitersCalledFact,
    LockAcquiredFact,
    LockRenewedFact,
    LockReleasedFact,
    LockDelayedFact,
    LockExpiredFact,
    JobAssignedFact,
    JobPlacedFact,
    JobStartedFact,
    JobAssignmentCompletedFact,
    JobAssignmentFailedFact,
    JobReassignedFact,
    GpuPowerSetFact,
    WorkAddedFact,
    WorkActivatedFact,
    WorkClaimedFact,
    WorkReservedFact,
    WorkUnreservedFact,
    WorkStartedFact,
    WorkExtendedFact,
    WorkCompletedFact,
    WorkFailedFact,
    WorkReadmittedFact,
    WorkReleasedFact,
    WorkCancelRequestedFact,
    WorkCancelledFact,
    WorkExpiredFact,
    WorkRetriedFact,
    WorkDependencyFailedFact,
    WorkDependentsSettledFact,
    WorkPurgedFact,
    QueueSetFact,
    QueuePausedFact,
    QueueResumedFact,
    QueueLevelChangedFact,
    SealedLogKeptFact,
    SealedLogDeletedFact,
    GroupSummarizedFact,
    GateJobNotedFact,
    GroupCreatedFact,
    GroupJobMovedFact,
    GroupFoundedFact,
    GroupSealedFact,
    GroupDestroyedFact,
    NodeRegisteredFact,
    NodeStateChangedFact,
    NodeDrainedFact,
    NodeUndrainedFact,
    NodeLevelSetFact,
    NodeForgottenFact,
    NodeBenchedFact,
    NodeUnbenchedFact,
    NodeSlowedFact,
    NodeSlowdownEndedFact,
    NodeFailuresForgottenFact,
    JobClaimedFact,
    JobClaimReleasedFact,
    DcLeaseExpiredFact,
    GateSessionEndedFact,
    GateRenewedFact,
    GateStateChangedFact,
    GateForgottenFact,
    DcResultSetFact,
    WorkflowDcResultSetFact,
    JobEndedFact,
    JobSetFact,
    JobTargetsSetFact,
    JobFencedFact,
    JobCallbackSetFact,
    JobSubmissionSetFact,
    JobDeletedFact,
    WorkflowRegisteredFact,
    WorkflowMovedFact,
    SubWorkflowRegisteredFact,
    WorkflowProgressedFact,
    SubWorkflowEndedFact,
    DcJobMovedFact,
    DcJobForgottenFact,
    DcJobCreatedFact,
    DcJobTrackedFact,
    DcJobConfirmedFact,
    DcJobContextUpdatedFact,
    HistoryBegunFact,
    StatsWindowFlushedFact,
    TrainingConfigAddedFact,
    TrainingConfiguredFact,
    TrainingReportedFact,
    TrainingTriggeredFact,
    TrainingResumedFact,
    TrainingDeletedFact,
    TrainingThresholdsSetFact,
    WebhookPutFact,
    WebhookDeletedFact,
    WebhookTestedFact,
    WebhookResealedFact,
    WebhookDeliveredFact,
    WebhookFailedFact,
    WebhookEventsSkippedFact,
    LeaderChangedFact,
    DivergenceReportedFact,
    LogSealedFact,
    FleetChangeRecordedFact,
]


#: The name of a fact.
FactType = Literal[
    "clock_corrected",
    "rules_version_raised",
    "state_root_agreed",
    "client_session_opened",
    "session_opened",
    "session_closed",
    "lock_wait_began",
    "lock_wait_confirmed",
    "lock_wait_abandoned",
    "lock_wait_expired",
    "lock_offered",
    "lock_waiters_called",
    "lock_acquired",
    "lock_renewed",
    "lock_released",
    "lock_delayed",
    "lock_expired",
    "job_assigned",
    "job_placed",
    "job_started",
    "job_assignment_completed",
    "job_assignment_failed",
    "job_reassigned",
    "gpu_power_set",
    "work_added",
    "work_activated",
    "work_claimed",
    "work_reserved",
    "work_unreserved",
    "work_started",
    "work_extended",
    "work_completed",
    "work_failed",
    "work_readmitted",
    "work_released",
    "work_cancel_requested",
    "work_cancelled",
    "work_expired",
    "work_retried",
    "work_dependency_failed",
    "work_dependents_settled",
    "work_purged",
    "queue_set",
    "queue_paused",
    "queue_resumed",
    "queue_level_changed",
    "sealed_log_kept",
    "sealed_log_deleted",
    "group_summarized",
    "gate_job_noted",
    "group_created",
    "group_job_moved",
    "group_founded",
    "group_sealed",
    "group_destroyed",
    "node_registered",
    "node_state_changed",
    "node_drained",
    "node_undrained",
    "node_level_set",
    "node_forgotten",
    "node_benched",
    "node_unbenched",
    "node_slowed",
    "node_slowdown_ended",
    "node_failures_forgotten",
    "job_claimed",
    "job_claim_released",
    "dc_lease_expired",
    "gate_session_ended",
    "gate_renewed",
    "gate_state_changed",
    "gate_forgotten",
    "dc_result_set",
    "workflow_dc_result_set",
    "job_ended",
    "job_set",
    "job_targets_set",
    "job_fenced",
    "job_callback_set",
    "job_submission_set",
    "job_deleted",
    "workflow_registered",
    "workflow_moved",
    "sub_workflow_registered",
    "workflow_progressed",
    "sub_workflow_ended",
    "dc_job_moved",
    "dc_job_forgotten",
    "dc_job_created",
    "dc_job_tracked",
    "dc_job_confirmed",
    "dc_job_context_updated",
    "history_begun",
    "stats_window_flushed",
    "training_config_added",
    "training_configured",
    "training_reported",
    "training_triggered",
    "training_resumed",
    "training_deleted",
    "training_thresholds_set",
    "webhook_put",
    "webhook_deleted",
    "webhook_tested",
    "webhook_resealed",
    "webhook_delivered",
    "webhook_failed",
    "webhook_events_skipped",
    "leader_changed",
    "divergence_reported",
    "log_sealed",
    "fleet_change_recorded",
]


#: A name, or a pattern whose `*` stands for the first or last words of a name.
FactPattern = Literal[
    FactType,
    "*",
    "*_abandoned",
    "*_acquired",
    "*_activated",
    "*_added",
    "*_agreed",
    "*_assigned",
    "*_assignment_completed",
    "*_assignment_failed",
    "*_began",
    "*_begun",
    "*_benched",
    "*_callback_set",
    "*_called",
    "*_cancel_requested",
    "*_cancelled",
    "*_change_recorded",
    "*_changed",
    "*_claim_released",
    "*_claimed",
    "*_closed",
    "*_completed",
    "*_config_added",
    "*_configured",
    "*_confirmed",
    "*_context_updated",
    "*_corrected",
    "*_created",
    "*_dc_result_set",
    "*_delayed",
    "*_deleted",
    "*_delivered",
    "*_dependency_failed",
    "*_dependents_settled",
    "*_destroyed",
    "*_drained",
    "*_ended",
    "*_events_skipped",
    "*_expired",
    "*_extended",
    "*_failed",
    "*_failures_forgotten",
    "*_fenced",
    "*_flushed",
    "*_forgotten",
    "*_founded",
    "*_job_confirmed",
    "*_job_context_updated",
    "*_job_created",
    "*_job_forgotten",
    "*_job_moved",
    "*_job_noted",
    "*_job_tracked",
    "*_kept",
    "*_lease_expired",
    "*_level_changed",
    "*_level_set",
    "*_log_deleted",
    "*_log_kept",
    "*_moved",
    "*_noted",
    "*_offered",
    "*_opened",
    "*_paused",
    "*_placed",
    "*_power_set",
    "*_progressed",
    "*_purged",
    "*_put",
    "*_raised",
    "*_readmitted",
    "*_reassigned",
    "*_recorded",
    "*_registered",
    "*_released",
    "*_renewed",
    "*_reported",
    "*_requested",
    "*_resealed",
    "*_reserved",
    "*_result_set",
    "*_resumed",
    "*_retried",
    "*_root_agreed",
    "*_sealed",
    "*_session_ended",
    "*_session_opened",
    "*_set",
    "*_settled",
    "*_skipped",
    "*_slowdown_ended",
    "*_slowed",
    "*_started",
    "*_state_changed",
    "*_submission_set",
    "*_summarized",
    "*_targets_set",
    "*_tested",
    "*_thresholds_set",
    "*_tracked",
    "*_triggered",
    "*_unbenched",
    "*_undrained",
    "*_unreserved",
    "*_updated",
    "*_version_raised",
    "*_wait_abandoned",
    "*_wait_began",
    "*_wait_confirmed",
    "*_wait_expired",
    "*_waiters_called",
    "*_window_flushed",
    "*_workflow_ended",
    "*_workflow_registered",
    "client_*",
    "client_session_*",
    "clock_*",
    "dc_*",
    "dc_job_*",
    "dc_job_context_*",
    "dc_lease_*",
    "dc_result_*",
    "divergence_*",
    "fleet_*",
    "fleet_change_*",
    "gate_*",
    "gate_job_*",
    "gate_session_*",
    "gate_state_*",
    "gpu_*",
    "gpu_power_*",
    "group_*",
    "group_job_*",
    "history_*",
    "job_*",
    "job_assignment_*",
    "job_callback_*",
    "job_claim_*",
    "job_submission_*",
    "job_targets_*",
    "leader_*",
    "lock_*",
    "lock_wait_*",
    "lock_waiters_*",
    "log_*",
    "node_*",
    "node_failures_*",
    "node_level_*",
    "node_slowdown_*",
    "node_state_*",
    "queue_*",
    "queue_level_*",
    "rules_*",
    "rules_version_*",
    "sealed_*",
    "sealed_log_*",
    "session_*",
    "state_*",
    "state_root_*",
    "stats_*",
    "stats_window_*",
    "sub_*",
    "sub_workflow_*",
    "training_*",
    "training_config_*",
    "training_thresholds_*",
    "webhook_*",
    "webhook_events_*",
    "work_*",
    "work_cancel_*",
    "work_dependency_*",
    "work_dependents_*",
    "workflow_*",
    "workflow_dc_*",
    "workflow_dc_result_*",
]


WorkStatus = Literal["scheduled", "pending", "claimed", "running", "completed", "failed", "cancelled", "timeout", "dead"]


class Requirements(TypedDict):
    """The least a node must have to claim the item."""
    #: The claimer must have all of these labels.
    capabilities: list[str]
    #: Accepted GPU models; empty: any.
    gpu_models: list[str]
    #: The least number of whole GPUs.
    min_gpus: int
    #: The least share of one GPU, in thousandths. Ignored if `min_gpus` is above 1.
    min_gpu_milli: int
    #: The least free CPU, in thousandths of a core.
    cpu_milli: int
    #: The least free memory, in MiB.
    memory_mib: int
    #: The least power of the GPU; 1 is an H100.
    min_gpu_power: float


class WorkProgress(TypedDict):
    """What the holder of an item reported last. Left out unless the item is held."""
    #: The share of the work that is done, from 0 to 1; null if it is not known.
    fraction: Optional[float]
    #: What the job is doing, for people.
    message: str
    #: When this progress was first reported.
    at: float


class _WorkItemRequired(TypedDict):
    #: The id of the item.
    work_id: str
    #: The kind of work, by which claims can filter.
    work_type: str
    #: The queue of the item.
    queue: str
    status: WorkStatus
    #: 0 to 100; higher is claimed first.
    priority: int
    #: Any JSON object, for the worker.
    config: dict[str, Any]
    requires: Requirements
    #: Nodes that may not claim the item.
    excluded_nodes: list[str]
    #: The only node that may claim the item; null: any.
    target_node: Optional[str]
    #: Refuses a second item with this key until the first has ended.
    unique_key: Optional[str]
    #: Items with different keys take turns, so that one group cannot hold up the others.
    group_key: Optional[str]
    #: Items that must complete first.
    depends_on: list[str]
    #: The items of `depends_on` that this item still waits for.
    waiting_on: list[str]
    #: The number of items that have ever waited for this one.
    dependents: int
    #: After this many attempts a failed item is `dead`.
    max_attempts: int
    #: The number of attempts so far.
    attempts: int
    #: The longest one attempt may take, however often its lease is extended; 0: no limit.
    timeout_seconds: int
    #: Not claimable before this time, in milliseconds since 1970; null: at once.
    not_before: Optional[float]
    #: The entry that added the item.
    added_index: int
    #: When the item was added, in milliseconds since 1970.
    added_at: float
    #: The position of the item in the batch that added it, from 0.
    position: int
    #: The node that holds the item, or held it at its end.
    claimed_by: Optional[str]
    #: The fencing token of the claim of `claimed_by`.
    token: Optional[int]
    #: How often the item was claimed.
    claim_count: int
    #: When the item was claimed, in milliseconds since 1970.
    claimed_at: Optional[float]
    #: When the attempt started, in milliseconds since 1970.
    started_at: Optional[float]
    #: When the lease ends, in milliseconds since 1970.
    deadline_at: Optional[float]
    #: The length of the lease in milliseconds.
    lease_ms: Optional[int]
    #: What the holder is to do: `cancel` stops the work, `drain` takes nothing new.
    directive: Literal["none", "cancel", "drain"]
    #: When the item ended, in milliseconds since 1970.
    ended_at: Optional[float]
    #: The result, as the worker gave it.
    result: Optional[dict[str, Any]]
    #: The reason of the last failure, expiry or cancellation.
    error: Optional[str]
    #: The entry of the last change, with the epoch as in a token; also the number in the ETag.
    changed_index: int
    #: Seconds until the lease ends, by the clock of the node that answers.
    expires_in: Optional[int]


class WorkItem(_WorkItemRequired, total=False):
    """An item of work."""
    #: When an item in `depends_on` ends without being completed: `wait` for its retry, `run` all the same, or `fail`. Left out until rules version 2 is in force.
    on_dependency_failure: Literal["wait", "run", "fail"]
    #: The machine that keeps its freed resources for this pending item. Left out if none does.
    reserved_by: str
    progress: WorkProgress


class _WorkPageRequired(TypedDict):
    #: The page includes every change up to this entry. Pass it as `after` to follow later changes.
    index: int
    #: The items of this page, in order.
    items: list[WorkItem]
    #: Pass it on for the next page; null: this is the last.
    cursor: Optional[str]


class WorkPage(_WorkPageRequired, total=False):
    """A page of items."""
    #: The history that `index` belongs to. Left out until the node belongs to a cluster.
    history: str


class Requires(TypedDict, total=False):
    """The least a node must have to claim the item."""
    #: The claimer must have all of these labels.
    capabilities: Sequence[str]
    #: Accepted GPU models; empty: any.
    gpu_models: Sequence[str]
    #: The least power of the GPU; 1 is an H100.
    min_gpu_power: float
    #: The least GPU power, in thousandths of an H100.
    min_gpu_power_milli: int
    #: The least number of whole GPUs.
    min_gpus: int
    #: The least share of one GPU, in thousandths. Ignored if `min_gpus` is above 1.
    min_gpu_milli: int
    #: The least free CPU, in thousandths of a core.
    cpu_milli: int
    #: The least free memory, in MiB.
    memory_mib: int


Fact = dict[str, Any]


class _WrittenRequired(TypedDict):
    #: The index of the entry.
    index: int
    #: The term of the entry.
    term: int
    #: `replayed`: this session had applied the command before.
    outcome: Literal["applied", "replayed"]
    #: The changes, in order.
    facts: list[Fact]


class Written(_WrittenRequired, total=False):
    """The outcome of a command."""
    #: One result for each item, for commands over several items.
    results: list[dict[str, Any]]
    #: The entry that applied the command first, if it was replayed.
    of: int
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int
    #: Decided, but not written.
    dry_run: Literal[True]


class WorkStatsByStatus(TypedDict):
    """Items in each status."""
    #: Items in the status `scheduled`.
    scheduled: int
    #: Items in the status `pending`.
    pending: int
    #: Items in the status `claimed`.
    claimed: int
    #: Items in the status `running`.
    running: int
    #: Items in the status `completed`.
    completed: int
    #: Items in the status `failed`.
    failed: int
    #: Items in the status `cancelled`.
    cancelled: int
    #: Items in the status `timeout`.
    timeout: int
    #: Items in the status `dead`.
    dead: int


class WorkStatsTotals(TypedDict):
    """Events in all queues since they began."""
    #: Items added.
    added: int
    #: Claims granted.
    claimed: int
    #: Items completed.
    completed: int
    #: Items that failed and were not retryable, or whose dependency failed.
    failed: int
    #: Items whose last attempt failed.
    dead: int
    #: Items whose last attempt expired.
    timeout: int
    #: Items cancelled.
    cancelled: int
    #: Claims that expired, or whose holder was gone.
    expired: int


class WorkStatsBackpressureItemLimits(TypedDict):
    """The numbers of waiting items at which the level changes."""
    #: Waiting items at which the level becomes `throttle`.
    soft: int
    #: Waiting items at which the level becomes `reject`.
    hard: int
    #: Waiting items at which the level is `none` again.
    recovery: int


class WorkStatsBackpressureItem(TypedDict):
    #: The name of the queue.
    queue: str
    #: `throttle`: add less. `reject`: new items are refused.
    level: Literal["none", "throttle", "reject"]
    #: Items that are scheduled or pending.
    waiting: int
    #: The numbers of waiting items at which the level changes.
    limits: WorkStatsBackpressureItemLimits


class WorkStats(TypedDict):
    """The amount of work in all queues."""
    #: All items, including those that have ended and are still kept.
    total: int
    #: Items in each status.
    by_status: WorkStatsByStatus
    #: Items of each work type.
    by_type: dict[str, int]
    #: Events in all queues since they began.
    totals: WorkStatsTotals
    #: Queues whose level is not `none`.
    backpressure: list[WorkStatsBackpressureItem]


class _WaitReasonRequired(TypedDict):
    #: The kind of reason, for programs. Later releases may add codes.
    code: Literal["dependency-failed", "dependency-removed", "dependency-unfinished", "start-time", "backoff", "queue-paused", "no-worker", "target-node", "excluded-node", "work-type", "capabilities", "gpu-model", "gpu-power", "too-large", "machines-gone", "machines-drained", "machines-benched", "machines-slowed", "failed-there", "machines-reserved", "reserved", "machines-busy", "unregistered-machines", "items-ahead", "group-turns", "not-claimed"]
    #: The reason in words.
    detail: str
    #: What would let the item start.
    remedy: str


class WaitReason(_WaitReasonRequired, total=False):
    """One reason why an item waits."""
    #: The number of machines or items that the reason is about.
    count: int
    #: The first 20 of these machines.
    machines: list[str]
    #: The item that is waited for, directly or through others.
    dependency: str
    #: When the reason ends by itself, in milliseconds since 1970.
    until: float
    #: A known name that is close to the one that the item asks for.
    suggestion: str


class _WorkExplanationRequired(TypedDict):
    #: The id of the item.
    work_id: str
    #: The status of the item.
    status: Literal["scheduled", "pending", "claimed", "running", "completed", "failed", "cancelled", "timeout", "dead"]
    #: The first reason, or the state of an item that does not wait.
    summary: str
    #: The reasons, most important first. Empty if the item does not wait.
    reasons: list[WaitReason]
    #: The items that a machine which fits would be granted first. Null unless the item is pending and such a machine is known. In a long queue it is a lower bound: see `is_count_partial`.
    items_ahead: Optional[int]


class WorkExplanation(_WorkExplanationRequired, total=False):
    """Why an item of work waits."""
    #: Present if more items may be ahead than were counted.
    is_count_partial: Literal[True]


class WorkDependency(TypedDict):
    """An item on which another depends."""
    #: The id of the item.
    work_id: str
    #: The status; null if the item was removed without being completed.
    status: Optional[Literal["scheduled", "pending", "claimed", "running", "completed", "failed", "cancelled", "timeout", "dead"]]
    #: The result; null if the item is not completed, or if its result is not kept.
    result: Optional[dict[str, Any]]
    #: The reason of the last failure, expiry or cancellation.
    error: Optional[str]


class _WorkDependencyPageRequired(TypedDict):
    #: The page includes every change up to this entry. Pass it as `after` to follow later changes.
    index: int
    #: The items of this page, in order.
    items: list[WorkDependency]
    #: Pass it on for the next page; null: this is the last.
    cursor: Optional[str]


class WorkDependencyPage(_WorkDependencyPageRequired, total=False):
    """A page of dependencies, in the order of `depends_on`."""
    #: The history that `index` belongs to. Left out until the node belongs to a cluster.
    history: str


class _NamedWorkRequired(TypedDict):
    #: The id of the item.
    work_id: str


class NamedWork(_NamedWorkRequired, total=False):
    #: The kind of work, by which claims can filter.
    work_type: str
    #: The queue of the item.
    queue: str
    #: 0 to 100; higher is claimed first.
    priority: int
    #: Any JSON object, for the worker.
    config: Mapping[str, Any]
    #: After this many attempts a failed item is `dead`.
    max_attempts: int
    #: The longest one attempt may take, however often its lease is extended; 0: no limit.
    timeout_seconds: int
    #: Not claimable before this time, in milliseconds since 1970; null: at once.
    not_before: Optional[int]
    #: Items that must complete first.
    depends_on: Sequence[str]
    #: When an item in `depends_on` ends without being completed: `wait` for its retry, `run` all the same, or `fail`.
    on_dependency_failure: Literal["wait", "run", "fail"]
    #: The least a node must have to claim the item.
    requires: Requires
    #: Nodes that may not claim the item.
    excluded_nodes: Sequence[str]
    #: The only node that may claim the item; null: any.
    target_node: Optional[str]
    #: Refuses a second item with this key until the first has ended.
    unique_key: Optional[str]
    #: Items with different keys take turns, so that one group cannot hold up the others.
    group_key: Optional[str]


class WorkAddedResultsItem(TypedDict):
    #: The id of the item.
    work_id: str
    #: It was done.
    ok: Literal[True]


class _ItemRefusalRequired(TypedDict):
    #: The id of the item.
    work_id: str
    #: The item was refused.
    ok: Literal[False]
    #: The code of the problem.
    code: str
    #: The cause.
    detail: str


class ItemRefusal(_ItemRefusalRequired, total=False):
    """One item of a batch was refused; the others were not affected."""
    #: The particulars, such as `holder` or `limit`.
    about: dict[str, Any]


class _WorkAddedRequired(TypedDict):
    #: The index of the entry.
    index: int
    #: The term of the entry.
    term: int
    #: `replayed`: this session had applied the command before.
    outcome: Literal["applied", "replayed"]
    #: The changes, in order.
    facts: list[Fact]
    #: One result for each item.
    results: list[Union[WorkAddedResultsItem, ItemRefusal]]


class WorkAdded(_WorkAddedRequired, total=False):
    """The outcome of adding several items."""
    #: The entry that applied the command first, if it was replayed.
    of: int
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int
    #: Decided, but not written.
    dry_run: Literal[True]


class _GpuRequired(TypedDict):
    #: The GPU model, such as `H100`.
    model: str


class Gpu(_GpuRequired, total=False):
    #: The number of GPUs that are free, if `milli` is 1000.
    count: int
    #: The free share of the best GPU, in thousandths.
    milli: int


class Resources(TypedDict):
    #: CPU in thousandths of a core.
    cpu_milli: int
    #: Memory in MiB.
    memory_mib: int


class ClaimFilter(TypedDict, total=False):
    #: The queues to claim from.
    queues: Sequence[str]
    #: The kinds of work to claim; null: any.
    work_types: Optional[Sequence[str]]
    #: Labels that the worker has and an item can require.
    capabilities: Sequence[str]
    #: The GPUs of the worker; null: none.
    gpu: Optional[Gpu]
    #: Free CPU and memory. Without it, only items that require neither are offered.
    resources: Optional[Resources]
    #: The most items to claim.
    max: int


class Capacity(TypedDict):
    """The resources of the worker when it runs nothing. With them it keeps freed resources for an urgent item that does not fit yet. Default: those that its machine registered as a worker. Needs rules version 3."""
    #: The number of whole GPUs.
    gpus: int
    #: CPU in thousandths of a core.
    cpu_milli: int
    #: Memory in MiB.
    memory_mib: int


class Claim(TypedDict):
    """The grant of one item."""
    #: The id of the item.
    work_id: str
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int
    #: The number of this attempt, from 1.
    attempt: int
    #: When the lease ends, in milliseconds since 1970.
    deadline_at: float


class _ClaimedWorkRequired(TypedDict):
    #: The id of the item.
    work_id: str
    #: The kind of work, by which claims can filter.
    work_type: str
    #: The queue of the item.
    queue: str
    status: WorkStatus
    #: 0 to 100; higher is claimed first.
    priority: int
    #: Any JSON object, for the worker.
    config: dict[str, Any]
    requires: Requirements
    #: Nodes that may not claim the item.
    excluded_nodes: list[str]
    #: The only node that may claim the item; null: any.
    target_node: Optional[str]
    #: Refuses a second item with this key until the first has ended.
    unique_key: Optional[str]
    #: Items with different keys take turns, so that one group cannot hold up the others.
    group_key: Optional[str]
    #: Items that must complete first.
    depends_on: list[str]
    #: The items of `depends_on` that this item still waits for.
    waiting_on: list[str]
    #: The number of items that have ever waited for this one.
    dependents: int
    #: After this many attempts a failed item is `dead`.
    max_attempts: int
    #: The number of attempts so far.
    attempts: int
    #: The longest one attempt may take, however often its lease is extended; 0: no limit.
    timeout_seconds: int
    #: Not claimable before this time, in milliseconds since 1970; null: at once.
    not_before: Optional[float]
    #: The entry that added the item.
    added_index: int
    #: When the item was added, in milliseconds since 1970.
    added_at: float
    #: The position of the item in the batch that added it, from 0.
    position: int
    #: The node that holds the item, or held it at its end.
    claimed_by: Optional[str]
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int
    #: How often the item was claimed.
    claim_count: int
    #: When the item was claimed, in milliseconds since 1970.
    claimed_at: Optional[float]
    #: When the attempt started, in milliseconds since 1970.
    started_at: Optional[float]
    #: When the lease ends, in milliseconds since 1970.
    deadline_at: Optional[float]
    #: The length of the lease in milliseconds.
    lease_ms: Optional[int]
    #: What the holder is to do: `cancel` stops the work, `drain` takes nothing new.
    directive: Literal["none", "cancel", "drain"]
    #: When the item ended, in milliseconds since 1970.
    ended_at: Optional[float]
    #: The result, as the worker gave it.
    result: Optional[dict[str, Any]]
    #: The reason of the last failure, expiry or cancellation.
    error: Optional[str]
    #: The entry of the last change, with the epoch as in a token; also the number in the ETag.
    changed_index: int
    #: Seconds until the lease ends, by the clock of the node that answers.
    expires_in: Optional[int]
    #: The number of this attempt, from 1.
    attempt: int


class ClaimedWork(_ClaimedWorkRequired, total=False):
    """An item of work that its claimer now holds."""
    #: When an item in `depends_on` ends without being completed: `wait` for its retry, `run` all the same, or `fail`. Left out until rules version 2 is in force.
    on_dependency_failure: Literal["wait", "run", "fail"]
    #: The machine that keeps its freed resources for this pending item. Left out if none does.
    reserved_by: str
    progress: WorkProgress


class _ClaimedRequired(TypedDict):
    #: The changes, in order.
    facts: list[Fact]
    #: The items you now hold; empty if there was no work. A repeated claim leaves out those that you no longer hold.
    claimed: list[ClaimedWork]


class Claimed(_ClaimedRequired, total=False):
    """The answer to a claim. Without work nothing is written, and there is no `index`."""
    #: The index of the entry.
    index: int
    #: The term of the entry.
    term: int
    #: `replayed`: this session had applied the command before.
    outcome: Literal["applied", "replayed"]
    #: The grant of each item, as it was made.
    results: list[Claim]
    #: The entry that applied the command first, if it was replayed.
    of: int
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int
    #: Decided, but not written.
    dry_run: Literal[True]
    #: Why this machine gets no items at present; left out if it may have some.
    withheld: Literal["drained", "dead", "left", "benched", "slowed"]


class WorkVerdict(TypedDict):
    """How an item has ended, or how it stands."""
    #: The id of the item.
    work_id: str
    #: The status with which the item ended; `blocked` if it cannot start until somebody retries `blocked_by`; `unknown` if there is no such item; null while it is under way.
    verdict: Optional[Literal["completed", "failed", "cancelled", "timeout", "dead", "blocked", "unknown"]]
    #: The status; null if the item is not kept.
    status: Optional[Literal["scheduled", "pending", "claimed", "running", "completed", "failed", "cancelled", "timeout", "dead"]]
    #: The number of attempts so far.
    attempts: int
    #: The node that holds the item, or held it at its end.
    claimed_by: Optional[str]
    #: The direct or indirect dependency that ended or vanished without completing.
    blocked_by: Optional[str]
    #: The result of a completed item that is still kept.
    result: Optional[dict[str, Any]]
    #: Why the item ended without completing.
    error: Optional[str]
    #: The entry of the last change, with the epoch as in a token; also the number in the ETag.
    changed_index: int


class WorkVerdicts(TypedDict):
    """How the items stand at the end of a wait."""
    #: The items in the order of the request. Those whose results do not fit into 4 MiB are left out; ask for them again.
    items: list[WorkVerdict]


class _ExtendWorkBatchItemsItemRequired(TypedDict):
    #: The id of the item.
    work_id: str
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int


class ExtendWorkBatchItemsItem(_ExtendWorkBatchItemsItemRequired, total=False):
    #: The new length of the lease in seconds; null: the same as before.
    lease_seconds: Optional[int]


class _WorkExtendedResultsItemRequired(TypedDict):
    #: The id of the item.
    work_id: str
    #: It was done.
    ok: Literal[True]
    #: When the lease ends, in milliseconds since 1970.
    deadline_at: float
    #: What the holder is to do: `cancel` stops the work, `drain` takes nothing new.
    directive: Literal["none", "cancel", "drain"]


class WorkExtendedResultsItem(_WorkExtendedResultsItemRequired, total=False):
    #: Seconds left of the time-out; null: the item has none.
    timeout_in: Optional[int]


class _WorkExtendedRequired(TypedDict):
    #: The index of the entry.
    index: int
    #: The term of the entry.
    term: int
    #: `replayed`: this session had applied the command before.
    outcome: Literal["applied", "replayed"]
    #: The changes, in order.
    facts: list[Fact]
    #: One result for each item.
    results: list[Union[WorkExtendedResultsItem, ItemRefusal]]


class WorkExtended(_WorkExtendedRequired, total=False):
    """The outcome of extending leases."""
    #: The entry that applied the command first, if it was replayed.
    of: int
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int
    #: Decided, but not written.
    dry_run: Literal[True]


class ReportWorkRunningItemsItem(TypedDict):
    #: The id of the item.
    work_id: str
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int


class WorkChangedResultsItem(TypedDict):
    #: The id of the item.
    work_id: str
    #: It was done.
    ok: Literal[True]


class _WorkChangedRequired(TypedDict):
    #: The index of the entry.
    index: int
    #: The term of the entry.
    term: int
    #: `replayed`: this session had applied the command before.
    outcome: Literal["applied", "replayed"]
    #: The changes, in order.
    facts: list[Fact]
    #: One result for each item.
    results: list[Union[WorkChangedResultsItem, ItemRefusal]]


class WorkChanged(_WorkChangedRequired, total=False):
    """The outcome of changing several items."""
    #: The entry that applied the command first, if it was replayed.
    of: int
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int
    #: Decided, but not written.
    dry_run: Literal[True]


class WorkOutputNext(TypedDict):
    #: The `attempt` of the next request.
    attempt: int
    #: The `offset` of the next request.
    offset: int


class WorkOutput(TypedDict):
    """A part of the output of an attempt."""
    #: The id of the item.
    work_id: str
    #: Null if the item was purged or dropped.
    status: Optional[Literal["scheduled", "pending", "claimed", "running", "completed", "failed", "cancelled", "timeout", "dead"]]
    #: The number of attempts that have begun.
    attempts: int
    #: The attempt that the text is of.
    attempt: int
    #: The machine of that attempt; null if the attempt has not begun.
    node_id: Optional[str]
    #: Lines of stdout and stderr. Workers leave only line feeds and tabs as control characters.
    text: str
    #: The number of bytes that were cut directly before the text.
    skipped: int
    #: The number of bytes of this attempt so far, with those that were cut.
    size: int
    #: Where the output goes on, in this attempt or the next; null if the item has ended and nothing follows.
    next: Optional[WorkOutputNext]


class QueueLimits(TypedDict):
    """The numbers of waiting items at which the level changes."""
    #: Waiting items at which the level becomes `throttle`.
    soft: int
    #: Waiting items at which the level becomes `reject`.
    hard: int
    #: Waiting items at which the level is `none` again.
    recovery: int


class QueueByStatus(TypedDict):
    """Items in each status."""
    #: Items in the status `scheduled`.
    scheduled: int
    #: Items in the status `pending`.
    pending: int
    #: Items in the status `claimed`.
    claimed: int
    #: Items in the status `running`.
    running: int
    #: Items in the status `completed`.
    completed: int
    #: Items in the status `failed`.
    failed: int
    #: Items in the status `cancelled`.
    cancelled: int
    #: Items in the status `timeout`.
    timeout: int
    #: Items in the status `dead`.
    dead: int


class QueueTotals(TypedDict):
    """Events since the queue began."""
    #: Items added.
    added: int
    #: Claims granted.
    claimed: int
    #: Items completed.
    completed: int
    #: Items that failed and were not retryable, or whose dependency failed.
    failed: int
    #: Items whose last attempt failed.
    dead: int
    #: Items whose last attempt expired.
    timeout: int
    #: Items cancelled.
    cancelled: int
    #: Claims that expired, or whose holder was gone.
    expired: int


class Queue(TypedDict):
    """A queue: its limits, its level and its contents."""
    #: The name of the queue.
    queue: str
    #: No item of a paused queue can be claimed. Held items continue.
    paused: bool
    #: The numbers of waiting items at which the level changes.
    limits: QueueLimits
    #: `throttle`: add less. `reject`: new items are refused.
    level: Literal["none", "throttle", "reject"]
    #: Items that are scheduled or pending.
    waiting: int
    #: Seconds to wait before adding again; null unless the level is `reject`.
    retry_after_seconds: Optional[float]
    #: Items in each status.
    by_status: QueueByStatus
    #: Events since the queue began.
    totals: QueueTotals
    #: The token of the last change by an operator, or 0; also the ETag.
    changed_index: int


class _QueuePageRequired(TypedDict):
    #: The page includes every change up to this entry. Pass it as `after` to follow later changes.
    index: int
    #: The items of this page, in order.
    items: list[Queue]
    #: Pass it on for the next page; null: this is the last.
    cursor: Optional[str]


class QueuePage(_QueuePageRequired, total=False):
    """A page of queues."""
    #: The history that `index` belongs to. Left out until the node belongs to a cluster.
    history: str


class WorkPurgedResultsItem(TypedDict):
    #: Items deleted.
    purged: int
    #: Items left to delete; repeat the request until it is 0.
    remaining: int


class _WorkPurgedRequired(TypedDict):
    #: The index of the entry.
    index: int
    #: The term of the entry.
    term: int
    #: `replayed`: this session had applied the command before.
    outcome: Literal["applied", "replayed"]
    #: The changes, in order.
    facts: list[Fact]
    #: One result for each item.
    results: list[WorkPurgedResultsItem]


class WorkPurged(_WorkPurgedRequired, total=False):
    """The outcome of a purge."""
    #: The entry that applied the command first, if it was replayed.
    of: int
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int
    #: Decided, but not written.
    dry_run: Literal[True]


class Assignment(TypedDict):
    """A job and the node it is assigned to."""
    #: The id of the job.
    job_id: str
    #: The kind of job.
    job_type: str
    #: The board of the game.
    board_type: str
    #: The number of players.
    num_players: int
    #: Any JSON object, for the node that runs the job.
    config: dict[str, Any]
    #: The node that the job is assigned to.
    node_id: str
    #: The status of the job.
    status: Literal["assigned", "running", "completed", "failed"]
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int
    #: The entry that assigned the job to this node.
    assigned_index: int
    #: When the job was assigned to this node, in milliseconds since 1970.
    assigned_at: float
    #: When this node started it, in milliseconds since 1970.
    started_at: Optional[float]
    #: When the job ended, in milliseconds since 1970.
    completed_at: Optional[float]
    #: The number of reassignments, also to the same node.
    reassigned_count: int
    #: The result; null unless the job completed.
    result: Optional[dict[str, Any]]
    #: The reason; null unless the job failed.
    error: Optional[str]
    #: The entry of the last change, with the epoch as in a token; also the number in the ETag.
    changed_index: int


class _AssignmentPageRequired(TypedDict):
    #: The page includes every change up to this entry. Pass it as `after` to follow later changes.
    index: int
    #: The items of this page, in order.
    items: list[Assignment]
    #: Pass it on for the next page; null: this is the last.
    cursor: Optional[str]


class AssignmentPage(_AssignmentPageRequired, total=False):
    """A page of assignments."""
    #: The history that `index` belongs to. Left out until the node belongs to a cluster.
    history: str


class _AssignJobCandidatesItemRequired(TypedDict):
    #: The id of the node.
    node_id: str
    #: The power of the GPU in thousandths of an H100.
    gpu_power: int
    #: Free job slots, in thousandths.
    capacity_free: int
    #: In thousandths of full load. Above 800, it gets no new job.
    load: int


class AssignJobCandidatesItem(_AssignJobCandidatesItemRequired, total=False):
    #: The GPU model; null: none.
    gpu_model: Optional[str]
    #: The node is to get no new job.
    draining: bool


class AssignmentStatsByStatus(TypedDict):
    """Assignments in each status."""
    #: Assignments in the status `assigned`.
    assigned: int
    #: Assignments in the status `running`.
    running: int
    #: Assignments in the status `completed`.
    completed: int
    #: Assignments in the status `failed`.
    failed: int


class AssignmentStatsByNodeValue(TypedDict):
    #: Assignments that are not over.
    active: int
    #: All assignments of the node that are still kept.
    total: int


class AssignmentStats(TypedDict):
    """The number of assignments."""
    #: All assignments, including those that are over and still kept.
    total: int
    #: Assignments in each status.
    by_status: AssignmentStatsByStatus
    #: Assignments of each node.
    by_node: dict[str, AssignmentStatsByNodeValue]


class PlacementCandidatesItem(TypedDict):
    #: The id of the node.
    node_id: str
    #: The GPU model; null: none.
    gpu_model: Optional[str]
    #: The power of the GPU in thousandths of an H100.
    gpu_power: int
    #: Free job slots, in thousandths.
    capacity_free: int
    #: In thousandths of full load. Above 800, it gets no new job.
    load: int
    #: The node is to get no new job.
    draining: bool
    #: GPU power times free capacity.
    score: float
    #: Why the node got the job or not.
    verdict: Literal["chosen", "ranked lower", "draining", "overloaded", "benched", "suspect", "dead", "left", "drained", "degraded"]


class Placement(TypedDict):
    """The reason for a placement."""
    #: The id of the job.
    job_id: str
    #: The node that got the job.
    chosen: str
    #: The entry that placed the job.
    placed_index: int
    #: The candidates, best first.
    candidates: list[PlacementCandidatesItem]


class JobLeader(TypedDict):
    """The leader of a job."""
    #: The gate or manager that leads the job.
    leader_id: str
    #: The address of the holder of the claim.
    leader_addr: Optional[str]
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int
    #: When the claim was granted, in milliseconds since 1970.
    claimed_at: float


class DcManager(TypedDict):
    """The manager of a job in one datacenter."""
    #: The id of the job.
    job_id: str
    #: The name of the datacenter.
    dc_id: str
    #: The manager of the job in the datacenter.
    manager_id: str
    #: The address of the holder of the claim.
    manager_addr: Optional[str]
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int
    #: When the claim was granted, in milliseconds since 1970.
    claimed_at: float
    #: The entry of the last change, with the epoch as in a token; also the number in the ETag.
    changed_index: int


class DcLease(TypedDict):
    """The lease of a gate for one datacenter of a job."""
    #: The name of the datacenter.
    dc_id: str
    #: The gate that holds the lease.
    lease_holder: str
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int
    #: When the lease ends at the earliest, in milliseconds since 1970.
    deadline_at: float


class DcResult(TypedDict):
    """The result of a job in one datacenter."""
    #: The id of the job.
    job_id: str
    #: The name of the datacenter.
    dc_id: str
    #: How the job ended in the datacenter.
    status: Literal["failed", "cancelled", "timeout", "completed"]
    #: The number of completed units of work.
    total_completed: int
    #: The number of failed units of work.
    total_failed: int
    #: Completed units of work per second, in thousandths.
    rate_milli: int
    #: How long the job ran in the datacenter, in milliseconds.
    elapsed_ms: int
    #: Error messages.
    errors: list[str]
    #: When the result was reported, in milliseconds since 1970.
    reported_at: float
    #: The entry of the report; since rules version 3, its token.
    changed_index: int


class JobAggregate(TypedDict):
    """The results of all datacenters together."""
    #: The worst result, in the order failed, cancelled, timeout, completed. Null: all results so far are `completed`, but a datacenter has not reported.
    status: Optional[Literal["failed", "cancelled", "timeout", "completed"]]
    #: The datacenter that decided the status.
    decided_by: Optional[str]
    #: Datacenters that have not reported.
    missing_dcs: list[str]
    #: The number of completed units of work.
    total_completed: int
    #: The number of failed units of work.
    total_failed: int
    #: Completed units of work per second, in thousandths.
    rate_milli: int


class Job(TypedDict):
    """A job across datacenters."""
    #: The id of the job.
    job_id: str
    #: The status of the job. It never moves back.
    status: Literal["submitted", "queued", "dispatching", "running", "completing", "cancelling", "completed", "failed", "timeout", "cancelled"]
    #: The datacenters in which the job is to run.
    target_dcs: list[str]
    #: The number of completed units of work.
    total_completed: int
    #: The number of failed units of work.
    total_failed: int
    #: Completed units of work per second, in thousandths.
    rate_milli: int
    #: Error messages.
    errors: list[str]
    #: The submitted parameters; null: none.
    submission: Optional[dict[str, Any]]
    #: The address to notify when the job ends. Quorate stores it, and sends nothing.
    callback_addr: Optional[str]
    #: Claims of the job with a lower token have ended.
    fence_token: int
    #: When the job was added, in milliseconds since 1970.
    created_at: float
    #: When the job ended, in milliseconds since 1970.
    ended_at: Optional[float]
    #: The entry of the last change, with the epoch as in a token; also the number in the ETag.
    changed_index: int
    #: The gate that leads the job; null: none.
    leader: Optional[JobLeader]
    #: The managers of the job, by datacenter.
    dc_managers: list[DcManager]
    #: Leases of gates, by datacenter.
    leases: list[DcLease]
    #: The results that datacenters reported.
    results: list[DcResult]
    aggregate: JobAggregate


class _JobPageRequired(TypedDict):
    #: The page includes every change up to this entry. Pass it as `after` to follow later changes.
    index: int
    #: The items of this page, in order.
    items: list[Job]
    #: Pass it on for the next page; null: this is the last.
    cursor: Optional[str]


class JobPage(_JobPageRequired, total=False):
    """A page of jobs."""
    #: The history that `index` belongs to. Left out until the node belongs to a cluster.
    history: str


class _DcManagerPageRequired(TypedDict):
    #: The page includes every change up to this entry. Pass it as `after` to follow later changes.
    index: int
    #: The items of this page, in order.
    items: list[DcManager]
    #: Pass it on for the next page; null: this is the last.
    cursor: Optional[str]


class DcManagerPage(_DcManagerPageRequired, total=False):
    """A page of the DC-manager map."""
    #: The history that `index` belongs to. Left out until the node belongs to a cluster.
    history: str


class WorkflowDcResult(TypedDict):
    """The result of a workflow in one datacenter."""
    #: The id of the job.
    job_id: str
    #: The name of the datacenter.
    dc_id: str
    #: The id of the workflow.
    workflow_id: str
    #: The result that the datacenter reported.
    result: dict[str, Any]
    #: The entry of the last change, with the epoch as in a token; also the number in the ETag.
    changed_index: int


class _WorkflowDcResultPageRequired(TypedDict):
    #: The page includes every change up to this entry. Pass it as `after` to follow later changes.
    index: int
    #: The items of this page, in order.
    items: list[WorkflowDcResult]
    #: Pass it on for the next page; null: this is the last.
    cursor: Optional[str]


class WorkflowDcResultPage(_WorkflowDcResultPageRequired, total=False):
    """A page of results of workflows."""
    #: The history that `index` belongs to. Left out until the node belongs to a cluster.
    history: str


class Gate(TypedDict):
    """A gate, with the lease that keeps its other leases alive."""
    #: The id of the gate.
    gate_id: str
    #: The address of the gate.
    address: Optional[str]
    #: The last recorded state of the gate.
    state: Literal["alive", "suspect", "gone"]
    #: The entry that began the session, which lasts while the gate renews its lease in time.
    session: int
    #: The length of the lease in milliseconds.
    lease_ms: int
    #: When the lease ends, in milliseconds since 1970.
    deadline_at: float
    #: The entry of the last change, with the epoch as in a token; also the number in the ETag.
    changed_index: int


class _GatePageRequired(TypedDict):
    #: The page includes every change up to this entry. Pass it as `after` to follow later changes.
    index: int
    #: The items of this page, in order.
    items: list[Gate]
    #: Pass it on for the next page; null: this is the last.
    cursor: Optional[str]


class GatePage(_GatePageRequired, total=False):
    """A page of gates."""
    #: The history that `index` belongs to. Left out until the node belongs to a cluster.
    history: str


class Datacenter(TypedDict):
    """A datacenter, with the health of its nodes."""
    #: The name of the datacenter.
    dc_id: str
    #: The health of the datacenter. Prefer a healthy one for new jobs.
    health: Literal["healthy", "busy", "degraded", "unhealthy"]
    #: Managers that are alive.
    managers: int
    #: Workers that are alive.
    workers: int
    #: Workers that can take more work.
    free_workers: int


class _DatacenterListRequired(TypedDict):
    #: The page includes every change up to this entry. Pass it as `after` to follow later changes.
    index: int
    #: The datacenters, best first.
    items: list[Datacenter]


class DatacenterList(_DatacenterListRequired, total=False):
    """The datacenters, best first."""
    #: The history that `index` belongs to. Left out until the node belongs to a cluster.
    history: str


class DcJob(TypedDict):
    """A job inside a datacenter."""
    #: The id of the job.
    job_id: str
    #: The name of the datacenter.
    dc_id: str
    #: The status of the job. It never moves back.
    status: Literal["submitted", "queued", "dispatching", "running", "completing", "cancelling", "completed", "failed", "timeout", "cancelled"]
    #: The submitted parameters; null: another manager has them.
    submission: Optional[dict[str, Any]]
    #: The address to notify when the job ends. Quorate stores it, and sends nothing.
    callback_addr: Optional[str]
    #: The number of nodes that must confirm free capacity before the job is dispatched.
    confirmations: int
    #: The nodes that have confirmed.
    confirmed_by: list[str]
    #: The number of workflows of the job.
    workflows_total: int
    #: Workflows whose first end was `completed`.
    workflows_completed: int
    #: Workflows whose first end was `failed`.
    workflows_failed: int
    #: Workflows whose first end was `cancelled`.
    workflows_cancelled: int
    #: The data that the workflows of the job share.
    context: dict[str, Any]
    #: The number of updates of the context.
    layer_version: int
    #: When the job was added, in milliseconds since 1970.
    created_at: float
    #: When the job ended, in milliseconds since 1970.
    ended_at: Optional[float]
    #: The entry of the last change, with the epoch as in a token; also the number in the ETag.
    changed_index: int
    #: The manager that leads the job; null: none.
    leader: Optional[JobLeader]


class _DcJobPageRequired(TypedDict):
    #: The page includes every change up to this entry. Pass it as `after` to follow later changes.
    index: int
    #: The items of this page, in order.
    items: list[DcJob]
    #: Pass it on for the next page; null: this is the last.
    cursor: Optional[str]


class DcJobPage(_DcJobPageRequired, total=False):
    """A page of jobs inside datacenters."""
    #: The history that `index` belongs to. Left out until the node belongs to a cluster.
    history: str


class SubWorkflow(TypedDict):
    """The part of a workflow that one worker runs."""
    #: The worker that runs this part of the workflow.
    worker_id: str
    #: The cores that the worker reserves.
    cores_allocated: int
    #: The newest progress that the worker reported.
    progress: Optional[dict[str, Any]]
    #: The number of the newest progress report; 0: none.
    progress_sequence: int
    #: The first result that the worker reported.
    result: Optional[dict[str, Any]]
    #: The entry of the last change, with the epoch as in a token; also the number in the ETag.
    changed_index: int


class Workflow(TypedDict):
    """A workflow of a job."""
    #: The id of the job.
    job_id: str
    #: The name of the datacenter.
    dc_id: str
    #: The id of the workflow.
    workflow_id: str
    #: A readable name of the workflow.
    name: str
    #: The work to do: any JSON object.
    workflow: dict[str, Any]
    #: The status of the workflow.
    status: Literal["pending", "assigned", "running", "completed", "failed", "cancelled", "aggregated", "aggregation_failed"]
    #: The counters of the job include its first end.
    is_counted: bool
    #: The error that came with this status, if any.
    error: Optional[str]
    #: The entry of the last change, with the epoch as in a token; also the number in the ETag.
    changed_index: int
    #: Its parts, one for each worker.
    sub_workflows: list[SubWorkflow]


class _WorkflowPageRequired(TypedDict):
    #: The page includes every change up to this entry. Pass it as `after` to follow later changes.
    index: int
    #: The items of this page, in order.
    items: list[Workflow]
    #: Pass it on for the next page; null: this is the last.
    cursor: Optional[str]


class WorkflowPage(_WorkflowPageRequired, total=False):
    """A page of workflows."""
    #: The history that `index` belongs to. Left out until the node belongs to a cluster.
    history: str


class StatsStep(TypedDict):
    """The measurements of all nodes in one step."""
    #: When the step starts, in milliseconds since 1970.
    at: float
    #: The number of measurements.
    count: int
    #: Measurements per second.
    rate: float
    #: The smallest measured value.
    min: float
    #: The largest measured value.
    max: float
    #: The mean.
    mean: float
    #: The median, within 1 %.
    p50: float
    #: The 95th percentile, within 1 %.
    p95: float
    #: The 99th percentile, within 1 %.
    p99: float


class _StatsWindowsRequired(TypedDict):
    #: The page includes every change up to this entry. Pass it as `after` to follow later changes.
    index: int
    #: The steps, oldest first.
    items: list[StatsStep]


class StatsWindows(_StatsWindowsRequired, total=False):
    """Steps with measurements, oldest first."""
    #: The history that `index` belongs to. Left out until the node belongs to a cluster.
    history: str


class TrainingCandidate(TypedDict):
    #: Its name, if the run gave one.
    model: Optional[str]


class TrainingThresholds(TypedDict):
    """The settings in force."""
    #: New games that trigger a run.
    min_games: int
    #: The least time between two triggers of a configuration.
    interval_ms: int
    #: The age of a model at which one new game triggers a run.
    stale_ms: int
    #: The gain that promotes a model. A run with less is stagnant.
    min_elo_gain: int
    #: Stagnant runs in a row that pause training.
    max_stagnant_runs: int


class Training(TypedDict):
    """A configuration that models are trained for."""
    #: The name of a training configuration, such as `hex8_2p`.
    config: str
    #: The queue that runs are added to.
    queue: str
    requires: Requirements
    #: Passed on in the `config` of each run.
    parameters: dict[str, Any]
    #: All games that were reported.
    games: int
    #: When the last run was completed, or else the configuration was added, in milliseconds since 1970.
    fresh_at: float
    #: The newest run.
    work_id: Optional[str]
    #: When the newest run was triggered.
    triggered_at: Optional[float]
    #: Runs that were completed.
    completed_runs: int
    #: Runs in a row that gained too little.
    stagnant_runs: int
    #: The model of a completed run that waits for its rating.
    candidate: Optional[TrainingCandidate]
    #: The promoted model.
    model: Optional[str]
    #: The rating of the promoted model.
    elo: Optional[int]
    #: The ETag. Reports and runs do not change it.
    changed_index: int
    #: Why no run is triggered; `ready`: one is about to be.
    state: Literal["running", "paused", "rate_limited", "collecting", "queue_full", "ready"]
    #: Games that no completed run has used.
    new_games: int
    #: The priority that a run would get now.
    priority: int
    #: When the next run comes without further reports; null: time alone brings none.
    due_at: Optional[float]
    #: The settings in force.
    thresholds: TrainingThresholds


class _TrainingPageRequired(TypedDict):
    #: The page includes every change up to this entry. Pass it as `after` to follow later changes.
    index: int
    #: The items of this page, in order.
    items: list[Training]
    #: Pass it on for the next page; null: this is the last.
    cursor: Optional[str]


class TrainingPage(_TrainingPageRequired, total=False):
    """A page of training configurations."""
    #: The history that `index` belongs to. Left out until the node belongs to a cluster.
    history: str


class _WebhookRequired(TypedDict):
    #: The name of the webhook.
    id: str
    #: Scheme, host and port of its URL.
    origin: str
    #: The types of events that it gets.
    events: list[Literal["training_triggered", "training_started", "training_complete", "training_paused", "model_promoted", "node_offline", "work_dead", "leader_changed", "divergence", "node_benched", "node_unbenched"]]
    #: `generic`: the event as JSON. `slack`: a message for an incoming webhook.
    format: Literal["generic", "slack"]
    #: Events up to this sequence number were delivered, skipped or dropped.
    cursor: int
    #: Events that the receiver took.
    delivered: int
    #: Events that an operator gave up.
    skipped: int
    #: Events that were lost because too many waited.
    dropped: int
    #: The time of the last delivery.
    delivered_at: Optional[float]
    #: Why the next event is not delivered yet.
    error: Optional[str]
    #: The time of the first failure since the last delivery.
    failing_since: Optional[float]
    #: The ETag. Commands of operators change it; deliveries do not.
    changed_index: int
    #: Events that wait.
    backlog: int


class Webhook(_WebhookRequired, total=False):
    """A receiver of events, and how far it has got them."""
    #: The queues whose items it gets events about; null: all.
    queues: Optional[list[str]]


class _WebhookPageRequired(TypedDict):
    #: The page includes every change up to this entry. Pass it as `after` to follow later changes.
    index: int
    #: The items of this page, in order.
    items: list[Webhook]
    #: Pass it on for the next page; null: this is the last.
    cursor: Optional[str]


class WebhookPage(_WebhookPageRequired, total=False):
    """A page of webhooks."""
    #: The history that `index` belongs to. Left out until the node belongs to a cluster.
    history: str


class WaitingEvent(TypedDict):
    """An event that is not delivered yet."""
    #: Its number among the events of this webhook.
    sequence: int
    #: The type of the event.
    type: Literal["training_triggered", "training_started", "training_complete", "training_paused", "model_promoted", "node_offline", "work_dead", "leader_changed", "divergence", "node_benched", "node_unbenched", "test"]
    #: The fields that the receiver gets.
    data: dict[str, Any]
    #: The entry that caused it.
    index: int
    #: The wall-clock time of that entry.
    at: float


class _WaitingEventPageRequired(TypedDict):
    #: The page includes every change up to this entry. Pass it as `after` to follow later changes.
    index: int
    #: The items of this page, in order.
    items: list[WaitingEvent]
    #: Pass it on for the next page; null: this is the last.
    cursor: Optional[str]


class WaitingEventPage(_WaitingEventPageRequired, total=False):
    """A page of events."""
    #: The history that `index` belongs to. Left out until the node belongs to a cluster.
    history: str


class LockHeldWaitersItem(TypedDict):
    #: The owner that waits for the lock.
    owner: str
    #: When the owner began to wait, in milliseconds since 1970.
    joined_at: float


class _LockHeldRequired(TypedDict):
    #: The lock is held.
    state: Literal["held"]
    #: The name of the lock.
    name: str
    #: The holder of the lock.
    owner: str
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int
    #: When the lock was acquired, in milliseconds since 1970.
    acquired_at: float
    #: When the lease ends, in milliseconds since 1970.
    deadline_at: float
    #: Seconds until the lease ends, by the clock of this node.
    expires_in: int
    #: The entry of the last change, with the epoch as in a token; also the number in the ETag.
    changed_index: int


class LockHeld(_LockHeldRequired, total=False):
    #: The number of owners that wait. Absent if nobody waits.
    waiting: int
    #: The owners that wait, in order. A list of locks has the first 10.
    waiters: list[LockHeldWaitersItem]


class LockDelayedWaitersItem(TypedDict):
    #: The owner that waits for the lock.
    owner: str
    #: When the owner began to wait, in milliseconds since 1970.
    joined_at: float


class _LockDelayedRequired(TypedDict):
    #: The lock delay after a lost lease is not over.
    state: Literal["delayed"]
    #: The name of the lock.
    name: str
    #: The owner whose lease ended.
    last_owner: str
    #: From then on the lock can be acquired.
    blocked_until: float
    #: Seconds until the lock delay ends.
    retry_after_seconds: int
    #: The entry of the last change, with the epoch as in a token; also the number in the ETag.
    changed_index: int


class LockDelayed(_LockDelayedRequired, total=False):
    #: The number of owners that wait. Absent if nobody waits.
    waiting: int
    #: The owners that wait, in order. A list of locks has the first 10.
    waiters: list[LockDelayedWaitersItem]


Lock = Union[LockHeld, LockDelayed]


class _LockPageRequired(TypedDict):
    #: The page includes every change up to this entry. Pass it as `after` to follow later changes.
    index: int
    #: The items of this page, in order.
    items: list[Lock]
    #: Pass it on for the next page; null: this is the last.
    cursor: Optional[str]


class LockPage(_LockPageRequired, total=False):
    """A page of locks."""
    #: The history that `index` belongs to. Left out until the node belongs to a cluster.
    history: str


class CommandsItemsItem(TypedDict):
    #: The name of the command.
    type: str
    #: The effect of the command.
    summary: str
    #: The least role that may propose it.
    role: str
    #: `client`, or the part of the cluster that proposes it.
    origin: str
    #: The rules version that introduced it.
    since: int
    #: The projection that decides it.
    projection: str
    #: The JSON schema of its fields.
    schema: dict[str, Any]


class Commands(TypedDict):
    """Every command."""
    #: The commands of all projections.
    items: list[CommandsItemsItem]


class _PostCommandsBatchCommandsItemRequired(TypedDict):
    #: The name of a command.
    type: str


class PostCommandsBatchCommandsItem(_PostCommandsBatchCommandsItemRequired, total=False):
    #: Its fields.
    data: Mapping[str, Any]


Problem = dict[str, Any]


class BatchWrittenResultsItem(TypedDict):
    #: The refusal.
    problem: Problem


class BatchWritten(TypedDict):
    """The outcomes of a batch of commands."""
    #: One outcome or problem for each command, in order.
    results: list[Union[Written, BatchWrittenResultsItem]]


Role = Literal["leader", "follower", "candidate", "learner", "stopped", "removed"]


class _GroupsItemsItemAwakeRequired(TypedDict):
    #: The name of the group, such as `main` or `job/42`.
    group: str
    #: The entry of `main` that created the group. A later group of the same name has another.
    incarnation: int
    #: In memory.
    state: Literal["awake"]
    #: The newest entry whose outcome is visible here.
    index: int
    #: The term of the newest applied entry.
    term: int
    #: How the group agrees: `solo`, `raft` or `etcd`.
    engine: str
    role: Role
    #: The members that vote.
    voters: list[str]
    #: The members that follow and do not vote.
    learners: list[str]


class GroupsItemsItemAwake(_GroupsItemsItemAwakeRequired, total=False):
    #: The node id of the leader, if one is known.
    leader_id: str


class GroupsItemsItemResting(TypedDict):
    #: The name of the group, such as `main` or `job/42`.
    group: str
    #: The entry of `main` that created the group. A later group of the same name has another.
    incarnation: int
    #: On disk only; a request brings it into memory.
    state: Literal["resting"]
    #: The members that vote.
    voters: list[str]


class Groups(TypedDict):
    """The groups of a node."""
    #: The groups.
    items: list[Union[GroupsItemsItemAwake, GroupsItemsItemResting]]


class GroupSummaryJobsItem(TypedDict):
    #: A status that at least one job has.
    status: Literal["submitted", "queued", "dispatching", "running", "completing", "cancelling", "completed", "failed", "timeout", "cancelled"]
    #: The number of jobs in this status.
    count: int


class GroupSummaryDcJobsItem(TypedDict):
    #: A status that at least one job has.
    status: Literal["submitted", "queued", "dispatching", "running", "completing", "cancelling", "completed", "failed", "timeout", "cancelled"]
    #: The number of jobs in this status.
    count: int


class GroupSummary(TypedDict):
    """The jobs of a group besides `main`, as its leader last reported them."""
    #: The name of the group, such as `job/42`.
    group: str
    #: The token of the entry that created the group, as in `<id>@<incarnation>`.
    incarnation: int
    #: The entry of the group after which its jobs were counted.
    index: int
    #: Its jobs across datacenters, by status.
    jobs: list[GroupSummaryJobsItem]
    #: Its jobs inside datacenters, by status.
    dc_jobs: list[GroupSummaryDcJobsItem]


class _GroupSummaryPageRequired(TypedDict):
    #: The page includes every change up to this entry. Pass it as `after` to follow later changes.
    index: int
    #: The items of this page, in order.
    items: list[GroupSummary]
    #: Pass it on for the next page; null: this is the last.
    cursor: Optional[str]


class GroupSummaryPage(_GroupSummaryPageRequired, total=False):
    """A page of summaries of groups."""
    #: The history that `index` belongs to. Left out until the node belongs to a cluster.
    history: str


class SealedGroup(TypedDict):
    """A sealed group whose log is kept."""
    #: The name of the group, such as `job/42`.
    id: str
    #: The token of the entry that created the group, as in `<id>@<incarnation>`.
    incarnation: int
    #: The entry that sealed the log.
    sealed_index: int
    #: The term of the entry that sealed the log.
    sealed_term: int
    #: The digest of all outcomes up to the seal.
    sealed_root: str
    #: When `main` recorded the seal, in milliseconds since 1970.
    sealed_at: float
    #: When the log is deleted, in milliseconds since 1970.
    kept_until: float


class _SealedGroupPageRequired(TypedDict):
    #: The page includes every change up to this entry. Pass it as `after` to follow later changes.
    index: int
    #: The items of this page, in order.
    items: list[SealedGroup]
    #: Pass it on for the next page; null: this is the last.
    cursor: Optional[str]


class SealedGroupPage(_SealedGroupPageRequired, total=False):
    """A page of sealed groups."""
    #: The history that `index` belongs to. Left out until the node belongs to a cluster.
    history: str


class _LogEntryRefusalRequired(TypedDict):
    #: The code of the problem.
    code: str
    #: The cause.
    detail: str


class LogEntryRefusal(_LogEntryRefusalRequired, total=False):
    """The reason of a refusal."""
    #: The particulars, such as `holder` or `limit`.
    about: dict[str, Any]


class LogEntryLeftOut(TypedDict):
    """What a long entry lacks in a stream and in a page."""
    #: JSON pointers into the entry.
    members: list[str]
    #: Answers the whole entry.
    path: str


class _LogEntryRequired(TypedDict):
    #: The index of the entry.
    index: int
    #: The term of the entry.
    term: int
    #: The time of the entry, in milliseconds since 1970.
    at: float
    #: The name of the command.
    type: str
    #: The fields of the command.
    data: dict[str, Any]
    #: `replayed`: applied before, at `of`. `skipped`: the type was not known.
    outcome: Literal["applied", "refused", "replayed", "skipped"]
    #: The changes, in order.
    facts: list[Fact]


class LogEntry(_LogEntryRequired, total=False):
    """A committed entry and its outcome."""
    #: The id of the one thing that the command names.
    subject: str
    #: One result for each item of a batch.
    results: list[Any]
    #: The entry that applied the command first.
    of: int
    #: The reason of a refusal.
    refusal: LogEntryRefusal
    #: The idempotency key.
    key: str
    #: The caller.
    actor: str
    #: The W3C traceparent of the request.
    trace: str
    #: What a long entry lacks in a stream and in a page.
    left_out: LogEntryLeftOut


class _LogRangeRequired(TypedDict):
    #: The entries, in order.
    items: list[LogEntry]
    #: Continue with `after` set to it: it also counts filtered entries.
    covered: int
    #: The newest entry here.
    head: int


class LogRange(_LogRangeRequired, total=False):
    """Entries in order."""
    #: In a search, the oldest entry that is kept here.
    oldest: int
    #: The search left out trimmed entries that may have matched.
    trimmed: Literal[True]


class Snapshots(TypedDict):
    """The snapshots of a group on this node."""
    #: Snapshots taken since the node started.
    taken: int
    #: The entry of the newest snapshot; 0: none.
    last_index: int
    #: The size of the newest snapshot.
    last_bytes: int
    #: Bytes logged since the newest snapshot.
    log_bytes_since: int
    #: A snapshot is being written.
    in_progress: bool


class LogStats(TypedDict):
    """The extent of a log and the digest of its outcomes."""
    #: The name of the group, such as `main` or `job/42`.
    group: str
    #: The oldest entry that is kept here.
    oldest: int
    #: The newest entry in the log.
    last: int
    #: The newest applied entry.
    applied: int
    #: The term of the newest applied entry.
    term: int
    #: When the newest applied entry was logged, in milliseconds since 1970.
    at: float
    #: Entries skipped because their type was unknown.
    unknown_entries: int
    #: Entries whose rule failed.
    rule_faults: int
    #: The digest of all outcomes; equal on nodes that decided the same.
    digest: str
    snapshots: Snapshots


class LogPage(TypedDict):
    """A page of 256 entries."""
    #: The number of the page, from 0.
    page: int
    #: The first entry of the page.
    first: int
    #: All 256 entries are there.
    complete: bool
    #: The entries, in order.
    items: list[LogEntry]


_ConsistencyProofKeys0 = TypedDict("_ConsistencyProofKeys0", {"from": int})


class ConsistencyProof(_ConsistencyProofKeys0):
    """The proof that a newer tree continues an older one."""
    #: The size of the newer tree.
    to: int
    #: The proof of RFC 6962 §2.1.2, each hash in base64.
    hashes: list[str]


class RowChange(TypedDict):
    """A row that differs between two states."""
    #: The table of the row.
    table: str
    #: The key of the row, such as the id of an item.
    key: str
    #: How the row differs.
    change: Literal["added", "changed", "removed"]
    #: The row in the first state; of a changed row, only the columns that differ. Null: it was added.
    before: Optional[dict[str, Any]]
    #: The same for the second state. Null: it was removed.
    after: Optional[dict[str, Any]]


class DiffFrom(TypedDict):
    """The first state."""
    #: The last entry that the state includes.
    index: int
    #: The time of that entry, in milliseconds since 1970.
    at: float


class DiffTo(TypedDict):
    """The second state."""
    #: The last entry that the state includes.
    index: int
    #: The time of that entry, in milliseconds since 1970.
    at: float


class DiffCountsValue(TypedDict):
    #: Rows that only the second state has.
    added: int
    #: Rows that both states have, with other values.
    changed: int
    #: Rows that only the first state has.
    removed: int


_DiffKeys0 = TypedDict("_DiffKeys0", {"from": DiffFrom})


class Diff(_DiffKeys0):
    """A page of the rows that differ between two states."""
    #: The items of this page, in order.
    items: list[RowChange]
    #: Pass it on for the next page; null: this is the last.
    cursor: Optional[str]
    #: The second state.
    to: DiffTo
    #: The differing rows of all pages, by table.
    counts: dict[str, DiffCountsValue]


class StoryStepCause(TypedDict):
    """The fact that led to this step, in the same entry or an earlier one."""
    #: The entry.
    index: int
    #: The time of the entry, in milliseconds since 1970.
    at: float
    #: Who proposed the entry; `duty` is the leader itself. Null: not recorded.
    actor: Optional[str]
    #: The type of the fact, such as `work_claimed`, or `refused`.
    kind: str
    #: What happened, in words. Releases may change the words.
    text: str


class StoryStepEnd(TypedDict):
    """For a claim in the story of a machine: how the attempt ended. Left out while it lasts, or if the search took too long."""
    #: The entry.
    index: int
    #: The time of the entry, in milliseconds since 1970.
    at: float
    #: Who proposed the entry; `duty` is the leader itself. Null: not recorded.
    actor: Optional[str]
    #: The type of the fact, such as `work_claimed`, or `refused`.
    kind: str
    #: What happened, in words. Releases may change the words.
    text: str


class _StoryStepRequired(TypedDict):
    #: The entry.
    index: int
    #: The time of the entry, in milliseconds since 1970.
    at: float
    #: Who proposed the entry; `duty` is the leader itself. Null: not recorded.
    actor: Optional[str]
    #: The type of the fact, such as `work_claimed`, or `refused`.
    kind: str
    #: What happened, in words. Releases may change the words.
    text: str
    #: The type of the entry.
    command: str
    #: The number of like entries that the step stands for, such as renewals.
    count: int
    #: The last of these entries.
    last_index: int
    #: The time of that entry.
    last_at: float


class StoryStep(_StoryStepRequired, total=False):
    """One thing that happened, or a run of like things."""
    #: The item that the step is about.
    work_id: str
    #: The machine that acted, or that held the item.
    machine: str
    #: The owner of the lock, or the one that asked for it.
    owner: str
    #: The attempt of the item, from 1. A released attempt is repeated.
    attempt: int
    #: The fencing token. All steps of one attempt have the same.
    token: int
    #: The new status or state, if the fact names one.
    status: str
    #: The code of a refusal.
    code: str
    #: The fact that led to this step, in the same entry or an earlier one.
    cause: StoryStepCause
    #: For a claim in the story of a machine: how the attempt ended. Left out while it lasts, or if the search took too long.
    end: StoryStepEnd


class _StoryRequired(TypedDict):
    #: The kind of the subject.
    kind: Literal["work", "queue", "machine", "lock", "owner", "assignment", "job", "datacenter", "workflow", "group", "training", "webhook", "gpu"]
    #: The id of the subject.
    id: str
    #: The group whose log was read.
    group: str
    #: How the subject stands now, in words. Null if it does not exist now.
    state: Optional[str]
    #: The steps, newest first. Empty if the log does not name the subject.
    items: list[StoryStep]
    #: Pass it on for older steps; null: there are none. A long search returns early, even without steps.
    cursor: Optional[str]
    #: The oldest entry that this page covers.
    searched_to: int
    #: The oldest kept entry, if the asked time reaches back into the trimmed part of the log. Otherwise null.
    trimmed_before: Optional[int]


class Story(_StoryRequired, total=False):
    """What happened to a subject, from the log."""
    #: The group of the job, whose log has further steps.
    continued_in: str


class RaftStatusConfig(TypedDict):
    """The settings in use."""
    #: The port for other nodes.
    bind_port: Optional[int]


class RaftStatusWorkQueue(TypedDict):
    """The replicated work queue."""
    #: A leader is known.
    is_ready: bool
    #: This node is the leader.
    is_leader: bool
    #: The address of the leader for other nodes.
    leader_address: Optional[str]


class RaftStatusJobAssignments(TypedDict):
    """The replicated job assignments."""
    #: A leader is known.
    is_ready: bool
    #: This node is the leader.
    is_leader: bool
    #: The address of the leader for other nodes.
    leader_address: Optional[str]


class RaftStatusRemoved(TypedDict):
    #: The entry that removed the node.
    index: int


class Member(TypedDict):
    """A member of a group."""
    #: The node id.
    id: str
    #: The id of its data directory.
    store: str
    #: The addresses for other nodes.
    addresses: list[str]


Peer = dict[str, Any]


class RaftStatusTicks(TypedDict):
    #: Timers fired.
    wakes: int
    #: Timers that fired at least 50 ms late.
    late: int
    #: The delay of the last late timer.
    last_late_ms: float
    #: The longest delay.
    max_late_ms: float


class History(TypedDict):
    """The part of the log that this node holds."""
    #: `copying`: older entries are coming from a peer. `waiting`: that peer does not answer. `missing`: no member has them. `trimmed`: they are not kept here.
    state: Literal["whole", "copying", "waiting", "missing", "trimmed"]
    #: Entries from the first one on that are not here.
    missing: int


class RaftStatusLastDivergence(TypedDict):
    #: The first entry with a different outcome.
    index: int
    #: The majority’s verdict on this node.
    verdict: Literal["right", "wrong", "unknown"]
    #: The other node.
    other: str
    #: When the difference was found, in milliseconds since 1970.
    at: float


class RaftStatusClock(TypedDict):
    #: How far this clock is ahead of the median of the voters.
    offset_ms: float
    #: The offset is larger than allowed.
    is_off: bool
    #: Other voters whose clocks are known.
    heard: int


class RaftStatusGroupsItem(TypedDict):
    #: The name of the group, such as `main` or `job/42`.
    group: str
    #: The entry of `main` that created the group. A later group of the same name has another.
    incarnation: int
    role: Role
    #: The current term.
    term: int
    #: The node id of the leader; null: none is known.
    leader_id: Optional[str]
    #: The newest entry that is known to be committed.
    commit_index: int
    #: The newest entry whose outcome is visible here.
    applied_index: int
    #: The newest entry in the log, committed or not.
    last_index: int


class Hosting(TypedDict):
    """The number of groups on a node."""
    #: Groups on this node besides `main`.
    hosted: int
    #: Groups in memory.
    awake: int
    #: Groups on disk only.
    asleep: int
    #: Groups in memory whose leader is known.
    led: int
    #: Groups that are being opened.
    waking: int
    #: Groups in which this node waits to vote again after a lost disk.
    returning: int


class _LinkRequired(TypedDict):
    #: The id of the other node.
    node_id: str
    #: `waiting`: before the next attempt.
    state: Literal["up", "connecting", "waiting"]
    #: Bytes that wait to be sent.
    queued_bytes: int
    #: Messages dropped because the queue was full.
    dropped: int


class Link(_LinkRequired, total=False):
    """The connection to another node."""
    #: The address in use.
    address: str
    #: Why the last attempt failed.
    last_error: str


class RaftStatus(TypedDict):
    """The state of consensus, as one node sees it."""
    #: The id of the node that answers.
    node_id: str
    #: The node is part of a cluster.
    raft_enabled: bool
    #: Raft can run on this node.
    raft_available: bool
    #: The same as `raft_available`, under its old name.
    pysyncobj_available: bool
    #: A leader is known.
    raft_initialized: bool
    #: `raft`, `bully`, `hybrid` or `etcd`; `solo` for a standalone node without a chosen mode.
    consensus_mode: str
    #: The settings in use.
    config: RaftStatusConfig
    #: The replicated work queue.
    work_queue: RaftStatusWorkQueue
    #: The replicated job assignments.
    job_assignments: RaftStatusJobAssignments
    #: `partial`: some voter cannot be reached. `unavailable`: no leader is known.
    cluster_health: Literal["disabled", "healthy", "partial", "unavailable"]
    #: The clock of the node, in milliseconds since 1970.
    timestamp: float
    #: Set when the node was removed from the members.
    removed: Optional[RaftStatusRemoved]
    role: Role
    #: The current term.
    term: int
    #: The node id of the leader; null: none is known.
    leader_id: Optional[str]
    #: The newest entry that is known to be committed.
    commit_index: int
    #: The newest entry whose outcome is visible here.
    applied_index: int
    #: The newest entry in the log, committed or not.
    last_index: int
    #: The members that vote.
    voters: list[Member]
    #: The former voters, while a change is in progress.
    outgoing: list[Member]
    #: The members that follow and do not vote.
    learners: list[Member]
    #: Since then it has this role.
    role_since: Optional[float]
    #: Why it has this role.
    role_why: Optional[str]
    #: The last election; null while none is known.
    last_election: Optional[dict[str, Any]]
    #: The followers; empty except on the leader.
    peers: list[Peer]
    #: How punctual the process is.
    ticks: Optional[RaftStatusTicks]
    #: The state of the disk.
    disk: Optional[Literal["working", "stalled", "failed"]]
    #: The newest entry that is on this disk.
    persisted: Optional[int]
    #: The group is idle and sends no heartbeats.
    quiesced: Optional[bool]
    #: The voter that leadership is being transferred to.
    transfer: Optional[str]
    history: History
    #: The last difference between nodes; null: none.
    last_divergence: Optional[RaftStatusLastDivergence]
    #: The wall clock of this node compared with the others.
    clock: Optional[RaftStatusClock]
    #: Groups in memory, at most 100.
    groups: list[RaftStatusGroupsItem]
    #: Groups in memory that `groups` leaves out.
    groups_not_shown: int
    #: The number of groups besides `main`.
    group_counts: Optional[Hosting]
    #: Connections to other nodes.
    links: list[Link]


class GroupRaftStatusTicks(TypedDict):
    #: Timers fired.
    wakes: int
    #: Timers that fired at least 50 ms late.
    late: int
    #: The delay of the last late timer.
    last_late_ms: float
    #: The longest delay.
    max_late_ms: float


class GroupRaftStatus(TypedDict):
    """The state of consensus in one group."""
    #: The name of the group, such as `main` or `job/42`.
    group: str
    #: The entry of `main` that created the group. A later group of the same name has another.
    incarnation: int
    role: Role
    #: The current term.
    term: int
    #: The node id of the leader; null: none is known.
    leader_id: Optional[str]
    #: The newest entry that is known to be committed.
    commit_index: int
    #: The newest entry whose outcome is visible here.
    applied_index: int
    #: The newest entry in the log, committed or not.
    last_index: int
    #: The id of the node that answers.
    node_id: str
    #: The clock of the node, in milliseconds since 1970.
    timestamp: float
    #: The members that vote.
    voters: list[Member]
    #: The former voters, while a change is in progress.
    outgoing: list[Member]
    #: The members that follow and do not vote.
    learners: list[Member]
    #: Since then it has this role.
    role_since: Optional[float]
    #: Why it has this role.
    role_why: Optional[str]
    #: The last election; null while none is known.
    last_election: Optional[dict[str, Any]]
    #: The followers; empty except on the leader.
    peers: list[Peer]
    #: How punctual the process is.
    ticks: Optional[GroupRaftStatusTicks]
    #: The state of the disk.
    disk: Optional[Literal["working", "stalled", "failed"]]
    #: The newest entry that is on this disk.
    persisted: Optional[int]
    #: The group is idle and sends no heartbeats.
    quiesced: Optional[bool]
    #: The voter that leadership is being transferred to.
    transfer: Optional[str]
    history: History


class _MembershipRequired(TypedDict):
    #: The members that vote.
    voters: list[str]
    #: The members that follow and do not vote.
    learners: list[str]


class Membership(_MembershipRequired, total=False):
    """The leader and the members of a group."""
    #: The node id of the leader, if one is known.
    leader_id: str
    #: The entry that changed the members.
    index: int


class TakeSnapshotResponseErased(TypedDict):
    """Present if the log is trimmed."""
    #: The node whose files were erased.
    node_id: str
    #: The last entry that was erased.
    up_to: int
    #: What still holds given-up history on this node.
    remaining: list[str]
    #: The members that have their own copies.
    other_members: list[str]


class _TakeSnapshotResponseRequired(TypedDict):
    #: The last entry that the snapshot includes.
    index: int
    snapshots: Snapshots


class TakeSnapshotResponse(_TakeSnapshotResponseRequired, total=False):
    #: Present if the log is trimmed.
    erased: TakeSnapshotResponseErased


class ListedFleetNodeWorker(TypedDict):
    #: The queues that it claims from.
    queues: list[str]
    #: Its types of work; null: any.
    work_types: Optional[list[str]]
    #: Labels that items of work can require.
    capabilities: list[str]


class ListedFleetNodeLoad(TypedDict, total=False):
    #: Busy processors, in percent.
    cpu_percent: float
    #: Used memory, in percent.
    memory_percent: float
    #: The used share of its disk, in percent.
    disk_percent: float
    #: The load average of the last minute.
    load_average_1m: float
    #: Busy GPUs, in percent; null: not known.
    gpu_percent: Optional[float]
    #: Used GPU memory, in percent; left out if not known.
    gpu_memory_percent: float


class ListedFleetNode(TypedDict):
    """A node of the fleet, with its load."""
    #: The id of the node.
    node_id: str
    #: The roles of the node. Its operator chooses the names.
    roles: list[str]
    #: The model of its GPUs; null: it has none.
    gpu_model: Optional[str]
    #: The number of its GPUs.
    gpu_count: int
    #: Its CPUs, in thousandths.
    cpu_milli: int
    #: Its memory in MiB.
    memory_mib: int
    #: The location.
    datacenter: Optional[str]
    #: Its addresses, best first.
    addresses: list[str]
    #: Its version of Quorate.
    version: Optional[str]
    #: The work that it claims; null: it runs no worker.
    worker: Optional[ListedFleetNodeWorker]
    #: It sends heartbeats. If they stop, the node counts as dead.
    reports: bool
    #: The state in the log. `suspect`: it did not answer and may be dead.
    state: Literal["alive", "suspect", "dead", "left"]
    #: Rises when the node refutes a false report about it.
    incarnation: int
    #: It gets no new work.
    is_drained: bool
    #: Its load and health. Unless `normal`, it gets items last, and no jobs.
    level: Literal["normal", "degraded", "overloaded"]
    #: The entry that first registered it.
    registered_index: int
    #: When its state last changed, in milliseconds since 1970.
    state_since: float
    #: When it was last found dead; null: never.
    died_at: Optional[float]
    #: The entry that changed it last.
    entry_index: int
    #: The entry of the last change, with the epoch as in a token; also the number in the ETag.
    changed_index: int
    #: It failed items that others completed, and gets no work until then; null: it is not benched.
    benched_until: Optional[float]
    #: It fails item after item, and gets the next one no sooner; null: it does not have to wait.
    slowed_until: Optional[float]
    #: It is alive, at the level `normal`, and neither drained nor benched.
    can_accept_jobs: bool
    #: Its load in the last heartbeat. Null if it is silent, if no leader answers, and in the past.
    load: Optional[ListedFleetNodeLoad]
    #: The highest of `cpu_percent`, `memory_percent` and the load average in percent of its CPUs (of ten, if it names none). Null if `load` is null.
    load_score: Optional[float]
    #: The items that it holds.
    held: int


class _FleetNodePageRequired(TypedDict):
    #: The page includes every change up to this entry. Pass it as `after` to follow later changes.
    index: int
    #: The items of this page, in order.
    items: list[ListedFleetNode]
    #: Pass it on for the next page; null: this is the last.
    cursor: Optional[str]


class FleetNodePage(_FleetNodePageRequired, total=False):
    """A page of nodes."""
    #: The history that `index` belongs to. Left out until the node belongs to a cluster.
    history: str


class FleetNodeWorker(TypedDict):
    #: The queues that it claims from.
    queues: list[str]
    #: Its types of work; null: any.
    work_types: Optional[list[str]]
    #: Labels that items of work can require.
    capabilities: list[str]


class FleetNode(TypedDict):
    """A node of the fleet."""
    #: The id of the node.
    node_id: str
    #: The roles of the node. Its operator chooses the names.
    roles: list[str]
    #: The model of its GPUs; null: it has none.
    gpu_model: Optional[str]
    #: The number of its GPUs.
    gpu_count: int
    #: Its CPUs, in thousandths.
    cpu_milli: int
    #: Its memory in MiB.
    memory_mib: int
    #: The location.
    datacenter: Optional[str]
    #: Its addresses, best first.
    addresses: list[str]
    #: Its version of Quorate.
    version: Optional[str]
    #: The work that it claims; null: it runs no worker.
    worker: Optional[FleetNodeWorker]
    #: It sends heartbeats. If they stop, the node counts as dead.
    reports: bool
    #: The state in the log. `suspect`: it did not answer and may be dead.
    state: Literal["alive", "suspect", "dead", "left"]
    #: Rises when the node refutes a false report about it.
    incarnation: int
    #: It gets no new work.
    is_drained: bool
    #: Its load and health. Unless `normal`, it gets items last, and no jobs.
    level: Literal["normal", "degraded", "overloaded"]
    #: The entry that first registered it.
    registered_index: int
    #: When its state last changed, in milliseconds since 1970.
    state_since: float
    #: When it was last found dead; null: never.
    died_at: Optional[float]
    #: The entry that changed it last.
    entry_index: int
    #: The entry of the last change, with the epoch as in a token; also the number in the ETag.
    changed_index: int
    #: It failed items that others completed, and gets no work until then; null: it is not benched.
    benched_until: Optional[float]
    #: It fails item after item, and gets the next one no sooner; null: it does not have to wait.
    slowed_until: Optional[float]
    #: It is alive, at the level `normal`, and neither drained nor benched.
    can_accept_jobs: bool


class FleetNodeEvent(TypedDict):
    """A change of a node, from the log."""
    #: The index of the entry.
    index: int
    #: The time of the entry, in milliseconds since 1970.
    at: float
    #: The change.
    what: Literal["registered", "drained", "undrained", "benched", "unbenched", "alive", "suspect", "dead", "left", "normal", "degraded", "overloaded"]
    #: The actor who made the change; null: not known.
    actor: Optional[str]
    #: Nodes that observed the change, if it was observed and not requested.
    observers: list[str]


class _FleetNodeHistoryRequired(TypedDict):
    #: The page includes every change up to this entry. Pass it as `after` to follow later changes.
    index: int
    #: The items of this page, in order.
    items: list[FleetNodeEvent]
    #: Pass it on for the next page; null: this is the last.
    cursor: Optional[str]


class FleetNodeHistory(_FleetNodeHistoryRequired, total=False):
    """The changes of a node, newest first. Changes in trimmed parts of the log are missing."""
    #: The history that `index` belongs to. Left out until the node belongs to a cluster.
    history: str


class Load(TypedDict, total=False):
    """The use of its resources in percent, and its load average."""
    #: Busy processors, in percent.
    cpu_percent: float
    #: Used memory, in percent.
    memory_percent: float
    #: The used share of its disk, in percent.
    disk_percent: float
    #: The load average of the last minute.
    load_average_1m: float
    #: Busy GPUs, in percent; null: not known.
    gpu_percent: Optional[float]
    #: Used GPU memory, in percent; left out if not known.
    gpu_memory_percent: float


class HeartbeatHeardGossipSeed(TypedDict):
    """The answering node, as a member of gossip."""
    #: The process, by a number that it has drawn.
    id: int
    #: The id of the node.
    node_id: str
    #: Rises when the process refutes a suspicion.
    incarnation: int
    #: Its state in gossip.
    state: Literal["alive", "suspect", "dead", "left"]
    #: Its addresses for gossip, best first.
    addresses: list[str]
    #: The process that relays packets to it; 0: none.
    via: int
    #: The nodes that did not reach it.
    observers: list[str]
    #: Its port was found closed.
    refused: bool


class HeartbeatHeardGossipTiming(TypedDict):
    """The timing of gossip in this fleet."""
    #: Milliseconds between probes.
    interval_ms: float
    #: The least time to refute a suspicion, in milliseconds.
    suspicion_ms: float


class HeartbeatHeardGossip(TypedDict):
    """How to join the gossip of the fleet; left out if the answering node does not gossip."""
    #: The keys that seal packets, in base64. There are two while the secret of the cluster is changed.
    keys: list[str]
    #: The answering node, as a member of gossip.
    seed: HeartbeatHeardGossipSeed
    #: The timing of gossip in this fleet.
    timing: HeartbeatHeardGossipTiming


class _HeartbeatHeardRequired(TypedDict):
    #: The id of the node that reported.
    node_id: str
    #: The node is drained: it gets no new work, and finishes the work it has.
    is_drained: bool
    #: Milliseconds until the next report is expected.
    interval_ms: int


class HeartbeatHeard(_HeartbeatHeardRequired, total=False):
    """The leader received the report."""
    #: How to join the gossip of the fleet; left out if the answering node does not gossip.
    gossip: HeartbeatHeardGossip


class _AlertRequired(TypedDict):
    #: Names the alert. It is the same on every node while it lasts.
    alert_id: str
    #: The kind of alert. Later releases may add kinds.
    kind: Literal["etcd-unreachable", "no-leader", "voter-missing", "disk-full", "etcd-full", "memory-full", "machines-dead", "queue-full", "disk-filling", "machines-benched", "machines-disk", "items-blocked", "error-repeated", "items-failed"]
    #: `critical`: act now.
    severity: Literal["critical", "warning"]
    #: What is counted. `GET /v1/fleet?alert=` lists machines, and `GET /v1/overview/alerts/{alert_id}` lists items.
    about: Literal["cluster", "machines", "queue", "items"]
    #: The number of nodes, machines or items.
    count: int
    #: What is wrong.
    summary: str
    #: The cause or the consequence. For an error, one of its lines.
    detail: str
    #: What to do. Commands stand between backticks.
    remedy: str


class Alert(_AlertRequired, total=False):
    """Something that needs an operator."""
    #: The queue that the alert is about.
    queue: str
    #: Why the items cannot start.
    reason: Literal["dependency-failed", "dependency-removed", "dependency-unfinished", "start-time", "backoff", "queue-paused", "no-worker", "target-node", "excluded-node", "work-type", "capabilities", "gpu-model", "gpu-power", "too-large", "machines-gone", "machines-drained", "machines-benched", "machines-slowed", "failed-there", "machines-reserved", "reserved", "machines-busy", "unregistered-machines", "items-ahead", "group-turns", "not-claimed"]
    #: When the newest death or failure happened, in milliseconds since 1970.
    at: float


class GpuCount(TypedDict):
    """The GPUs of one model."""
    #: The model; null if the machines name none.
    model: Optional[str]
    #: The GPUs of all machines that have not left.
    total: int
    #: GPUs that run an item, also with a share of the GPU.
    in_use: int
    #: Unused GPUs of machines that get work.
    free: int
    #: Unused GPUs of dead, benched and drained machines.
    unavailable: int


class Overview(TypedDict):
    """What is wrong, and what the fleet has to offer."""
    #: What is wrong, most urgent first. Empty if nothing is.
    alerts: list[Alert]
    #: Less urgent alerts that `alerts` leaves out.
    alerts_not_shown: int
    #: Waiting items have too many different needs, so not all were examined.
    is_partial: bool
    #: The number of machines in each condition.
    machines: dict[str, int]
    #: The GPUs by model, most frequent first.
    gpus: list[GpuCount]


class _AlertItemsRequired(TypedDict):
    #: The page includes every change up to this entry. Pass it as `after` to follow later changes.
    index: int
    #: The items of this page, in order.
    items: list[WorkItem]
    #: Pass it on for the next page; null: this is the last.
    cursor: Optional[str]
    alert: Alert


class AlertItems(_AlertItemsRequired, total=False):
    """An alert, with a page of its items, oldest first."""
    #: The history that `index` belongs to. Left out until the node belongs to a cluster.
    history: str


class MachineItem(TypedDict):
    """An item that a machine holds."""
    #: The id of the item.
    work_id: str
    #: Its queue.
    queue: str
    #: When this attempt began.
    claimed_at: float
    #: The GPUs that it requires, in thousandths.
    gpu_milli: int
    #: Its positions in `gpu_use`. They are not device numbers.
    gpus: list[int]


class FleetMachineLoad(TypedDict, total=False):
    #: Busy processors, in percent.
    cpu_percent: float
    #: Used memory, in percent.
    memory_percent: float
    #: The used share of its disk, in percent.
    disk_percent: float
    #: The load average of the last minute.
    load_average_1m: float
    #: Busy GPUs, in percent; null: not known.
    gpu_percent: Optional[float]
    #: Used GPU memory, in percent; left out if not known.
    gpu_memory_percent: float


class FleetMachine(TypedDict):
    """A machine, with what it runs."""
    #: The id of the node.
    node_id: str
    #: `alive`, or what keeps the machine from working normally.
    condition: Literal["alive", "suspect", "dead", "left", "drained", "benched", "degraded", "overloaded"]
    #: The time of its last change of state.
    state_since: float
    #: It gets no new work.
    is_drained: bool
    #: It gets no work until then; null: it is not benched.
    benched_until: Optional[float]
    #: The location.
    datacenter: Optional[str]
    #: The queues that it claims from.
    queues: list[str]
    #: Its CPUs, in thousandths.
    cpu_milli: int
    #: Its memory in MiB.
    memory_mib: int
    #: Null: it has no GPU.
    gpu_model: Optional[str]
    #: For each GPU, the thousandths that items require.
    gpu_use: list[int]
    #: The items that it holds.
    held: int
    #: The 64 that it has held longest.
    items: list[MachineItem]
    #: Its load in the last heartbeat. Null if it is silent, if no leader answers, and in the past.
    load: Optional[FleetMachineLoad]


class _FleetPageRequired(TypedDict):
    #: The page includes every change up to this entry. Pass it as `after` to follow later changes.
    index: int
    #: The items of this page, in order.
    items: list[FleetMachine]
    #: Pass it on for the next page; null: this is the last.
    cursor: Optional[str]


class FleetPage(_FleetPageRequired, total=False):
    """A page of machines."""
    #: The history that `index` belongs to. Left out until the node belongs to a cluster.
    history: str


class ActivityStep(TypedDict):
    """What happened in one step of time."""
    #: The start of the step.
    at: float
    #: Scheduled and pending items at its end.
    waiting: int
    #: Held items at its end.
    running: int
    #: The GPUs that these items require.
    gpus: float
    #: Items that were added during the step.
    added: int
    #: Items that were completed during the step.
    completed: int
    #: Attempts that failed or expired during the step.
    failed: int


class ActivitySteps(TypedDict):
    """Counts of items over time."""
    #: The start of the window.
    since: float
    #: The end of the window.
    until: float
    #: This node knows nothing earlier; null: nothing yet.
    known_since: Optional[float]
    #: The node is still reading the log of this window.
    is_catching_up: bool
    #: The length of a step. It grows with the length and age of the window.
    step_ms: int
    #: Oldest first. The last may be in progress.
    steps: list[ActivityStep]


class TimelineAttempt(TypedDict):
    """One attempt of an item on a machine."""
    #: The id of the item.
    work_id: str
    #: The time of the claim.
    start: float
    #: Null if it still ran at the end of the window.
    end: Optional[float]
    #: How it ended.
    outcome: Literal["completed", "failed", "expired", "released", "cancelled", "running"]


class TimelineStep(TypedDict):
    """The attempts of a machine in one step of time."""
    #: The start of the step.
    start: float
    #: The end of the step.
    end: float
    #: Attempts that ran at its end.
    running: int
    #: Attempts that completed during the step.
    completed: int
    #: Attempts that failed or expired during the step.
    failed: int


class TimelineMark(TypedDict):
    """An event on the timeline."""
    #: The node was found dead, was benched, or began to lead.
    kind: Literal["dead", "benched", "leader"]
    #: The id of the node.
    node_id: str
    #: The time of the entry.
    at: float
    #: The entry.
    index: int


class TimelineRow(TypedDict):
    """What one machine did."""
    #: The id of the node.
    node_id: str
    #: In the order of their starts.
    attempts: list[TimelineAttempt]
    #: Replaces `attempts` if they are too many or too old. Idle steps are left out.
    steps: list[TimelineStep]
    #: Its deaths and benchings.
    marks: list[TimelineMark]


class _TimelineRequired(TypedDict):
    #: The page includes every change up to this entry. Pass it as `after` to follow later changes.
    index: int
    #: The items of this page, in order.
    items: list[TimelineRow]
    #: Pass it on for the next page; null: this is the last.
    cursor: Optional[str]
    #: The start of the window.
    since: float
    #: The end of the window.
    until: float
    #: This node knows nothing earlier; null: nothing yet.
    known_since: Optional[float]
    #: The node is still reading the log of this window.
    is_catching_up: bool
    #: The changes of leader.
    leaders: list[TimelineMark]


class Timeline(_TimelineRequired, total=False):
    """A page of machines by name, with their attempts."""
    #: The history that `index` belongs to. Left out until the node belongs to a cluster.
    history: str


class _ItemProgressRequired(TypedDict):
    #: The id of the item.
    work_id: str
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int


class ItemProgress(_ItemProgressRequired, total=False):
    #: The share of the work that is done, from 0 to 1; null if it is not known.
    fraction: Optional[float]
    #: What the job is doing, for people.
    message: str


class ProgressHeard(TypedDict):
    """The node received the progress."""
    #: The items that this machine does not hold under the given fencing token.
    ignored: list[str]


class _OutputRequestRequired(TypedDict):
    #: The id of the item.
    work_id: str
    #: Tells the item from others that had its id.
    added_at: float
    #: The fencing token of the grant. A later grant always has a higher one.
    token: int
    #: The first byte to send.
    offset: int
    #: How long to wait for text while the command runs.
    wait_ms: int
    #: The id of the request for output.
    id: str


class OutputRequest(_OutputRequestRequired, total=False):
    #: Start this many lines before the end, instead of at `offset`.
    tail: int


class OutputRequests(TypedDict):
    """Requests for the output that a worker keeps."""
    #: The requests to answer; empty if none came in time.
    requests: list[OutputRequest]


OutputHeard = dict[str, Any]


class UpgradeNodesItem(TypedDict):
    #: The id of the node.
    node_id: str
    #: Whether it votes.
    part: Literal["voter", "learner"]
    #: The newest version that it can decide by; null: it does not answer.
    rules_version: Optional[int]
    #: Its version of Quorate; null: the first release, or it does not answer.
    build: Optional[str]


class Upgrade(TypedDict):
    """The progress of an upgrade to a newer release."""
    #: The version in force: all nodes decide by it.
    rules_version: int
    #: The newest version that every node can decide by; null while a node does not answer.
    supported: Optional[int]
    #: Nodes that do not know the newest version, or do not answer.
    behind: list[str]
    #: The time at which the leader finishes the upgrade by itself; null: there is nothing to finish.
    finishes_at: Optional[float]
    #: Every voter and learner.
    nodes: list[UpgradeNodesItem]


class NewWork(TypedDict, total=False):
    #: The id of the item.
    work_id: str
    #: The kind of work, by which claims can filter.
    work_type: str
    #: The queue of the item.
    queue: str
    #: 0 to 100; higher is claimed first.
    priority: int
    #: Any JSON object, for the worker.
    config: Mapping[str, Any]
    #: After this many attempts a failed item is `dead`.
    max_attempts: int
    #: The longest one attempt may take, however often its lease is extended; 0: no limit.
    timeout_seconds: int
    #: Not claimable before this time, in milliseconds since 1970; null: at once.
    not_before: Optional[int]
    #: Items that must complete first.
    depends_on: Sequence[str]
    #: When an item in `depends_on` ends without being completed: `wait` for its retry, `run` all the same, or `fail`.
    on_dependency_failure: Literal["wait", "run", "fail"]
    #: The least a node must have to claim the item.
    requires: Requires
    #: Nodes that may not claim the item.
    excluded_nodes: Sequence[str]
    #: The only node that may claim the item; null: any.
    target_node: Optional[str]
    #: Refuses a second item with this key until the first has ended.
    unique_key: Optional[str]
    #: Items with different keys take turns, so that one group cannot hold up the others.
    group_key: Optional[str]
