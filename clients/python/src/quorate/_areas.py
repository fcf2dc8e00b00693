"""The members of a client, such as `client.work`. Each names the operations of one subject."""

from __future__ import annotations

from typing import cast

from . import _adding, _bulk, _claims, _dependencies, _output, _waiting, _watches
from . import _operations as op
from ._binding import Area, Call, Following, Listing, Mode, operation, optional, paged, through
from .types import (
    Assignment,
    DcManager,
    Job,
    ListedFleetNode,
    Lock,
    Queue,
    RowChange,
    Training,
    WorkItem,
)


class WorkCalls(Area[Mode]):
    #: Returns the id of the item.
    add = through(op.add_work, _adding.add)
    add_all = Call(_adding.add_all)
    wait = Call(_waiting.wait)
    wait_all = Call(_waiting.wait_all)
    logs = Listing(_output.logs)
    get = optional(op.get_work)
    explain = optional(op.explain_work)
    list = operation(op.list_work)
    each = paged(op.list_work, WorkItem)
    watch = Following(_watches.work)
    stats = operation(op.get_work_stats)
    cancel = operation(op.cancel_work)
    retry = operation(op.retry_work)
    cancel_all = Call(_bulk.cancel_all)
    retry_all = Call(_bulk.retry_all)
    dependencies = Call(_dependencies.dependencies)
    #: Returns the items that were granted.
    claim = through(op.claim_work, _claims.claim, undo=_claims.release_all)
    start = operation(op.start_work)
    extend = operation(op.extend_work)
    complete = operation(op.complete_work)
    fail = operation(op.fail_work)
    release = operation(op.release_work)


class QueueCalls(Area[Mode]):
    get = optional(op.get_queue)
    list = operation(op.list_queues)
    each = paged(op.list_queues, Queue)
    watch = Following(_watches.queues)
    set = operation(op.set_queue)
    pause = operation(op.pause_queue)
    resume = operation(op.resume_queue)
    purge = operation(op.purge_queue)


class AssignmentCalls(Area[Mode]):
    """Jobs that are assigned to machines."""

    get = optional(op.get_assignment)
    list = operation(op.list_assignments)
    each = paged(op.list_assignments, Assignment)
    watch = Following(_watches.assignments)


class LockCalls(Area[Mode]):
    """Single commands. `client.lock` also waits, renews and releases."""

    get = optional(op.get_lock)
    list = operation(op.list_locks)
    each = paged(op.list_locks, cast("type[Lock]", dict))
    watch = Following(_watches.locks)
    acquire = operation(op.acquire_lock)
    renew = operation(op.renew_lock)
    release = operation(op.release_lock)


class JobCalls(Area[Mode]):
    """Jobs across datacenters."""

    get = optional(op.get_job)
    list = operation(op.list_jobs)
    each = paged(op.list_jobs, Job)
    watch = Following(_watches.jobs)
    set = operation(op.set_job)
    delete = operation(op.delete_job)
    lead = operation(op.assume_gate_leadership)
    take_over_lead = operation(op.takeover_gate_leadership)
    release_lead = operation(op.release_gate_leadership)
    manage = operation(op.update_dc_manager)
    manager = optional(op.get_dc_manager)
    managers = paged(op.list_dc_managers, DcManager)
    watch_managers = Following(_watches.dc_managers)
    report = operation(op.set_dc_result)
    stats = operation(op.list_stats_windows)
    watch_stats = Following(_watches.stats_windows)


class TrainingCalls(Area[Mode]):
    get = optional(op.get_training)
    each = paged(op.list_training, Training)
    configure = operation(op.configure_training)
    report = operation(op.report_training)
    resume = operation(op.resume_training)
    delete = operation(op.delete_training)


class NodeCalls(Area[Mode]):
    """The machines of the fleet."""

    get = optional(op.get_node)
    list = operation(op.list_nodes)
    each = paged(op.list_nodes, ListedFleetNode)
    watch = Following(_watches.nodes)
    history = operation(op.get_node_history)


class PastCalls(Area[Mode]):
    """Compares two states. To read one, pass `at` or `at_time` to any read."""

    diff = operation(op.get_diff)
    changes = paged(op.get_diff, RowChange)
