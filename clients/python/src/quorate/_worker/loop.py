"""Claims items, passes each to a handler, and reports the result. It runs on the I/O thread.

free slots ──▶ claim, waiting for work ─▶ handler ─▶ returns ─▶ complete
   ▲                                         ├─────▶ raises ──▶ fail
   │             stopped, or the lease lost ─┴─────▶ ends ────▶ release
   └────────────────────────────────────────────────────────────┘
"""

from __future__ import annotations

import asyncio
import math
import threading
from collections.abc import Awaitable, Callable, Coroutine
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

from .. import _operations as operations
from .._core.link import Link
from .._core.request import Request
from .._core.tasks import Changes, beside, in_thread, now, stop, within
from ..errors import QuorateError, WorkStopped
from ..types import Claimed, ClaimedWork, ClaimFilter
from .capacity import Allocation, FreeResources
from .claimer import Claimer
from .context import Emit, WorkContext, WorkEvent
from .heartbeats import Heartbeats
from .leases import Lease, Leases
from .outbox import RESULTS_MAX, Delivery, Outbox
from .output import OutputServer
from .reports import report_failure, report_invalid, report_stop
from .result_files import Finished, ResultFiles

LEASE_SECONDS = 60
CLAIM_MAX = 100
WAIT_SECONDS = 30
#: The resources that a claim offers are outdated when a running item ends, so it waits briefly.
SIZED_WAIT_SECONDS = 2
SCAN_SECONDS = 3.0
#: After the drain: the time for handlers to stop, for reports, and for results not on disk.
STOP_SECONDS = 5.0
REPORT_SECONDS = 3.0
LAST_CHANCE_SECONDS = 30.0

_STOPPING = "this worker is stopping"


@dataclass(frozen=True)
class Outcome:
    """How a handler has ended."""

    result: object = None
    error: BaseException | None = None


#: Runs a handler on another thread or event loop.
Launch = Callable[[ClaimedWork, WorkContext], Awaitable[Outcome]]


@dataclass(frozen=True)
class WorkerSetup:
    node_id: str
    offer: ClaimFilter
    slots: int
    lease_seconds: int | None
    drain_seconds: float
    results_dir: Path | None


class WorkLoop:
    def __init__(self, link: Link, setup: WorkerSetup, launch: Launch, emit: Emit) -> None:
        self._link, self._setup, self._launch, self._emit = link, setup, launch, emit
        self._changes = Changes()
        changed = self._changes.notify
        self._files = None if setup.results_dir is None else ResultFiles(setup.results_dir)
        self._outbox = Outbox(self._files, emit, changed, partial(report_invalid, link))
        self._heartbeats = Heartbeats(link, setup.node_id, setup.offer, emit, changed)
        self._resources = FreeResources(setup.offer)
        self._leases = Leases(link, setup.node_id)
        self._output = OutputServer(link, setup.node_id)
        self._claimer = Claimer(link, emit)
        self._draining = threading.Event()
        self._is_stopping = False
        #: Done when the worker no longer waits for handlers that ignore their stop.
        self._abandoned = asyncio.get_running_loop().create_future()
        self._running = 0
        #: A task for each item that has not been reported, and for each result found on disk.
        self._tasks: set[asyncio.Task[None]] = set()

    def drain(self, *, at_once: bool = False) -> None:
        """Claims nothing more. With `at_once`, also stops the handlers now."""
        self._is_stopping |= at_once
        self._draining.set()
        self._changes.notify()

    async def run(self) -> None:
        """Returns when the worker has drained. Raises QuorateError if its claims are refused."""
        await self._prepare_files()
        leases = self._leases
        watchers = (leases.follow_cancellations(), leases.audit())
        reporters = (leases.report_running(), leases.report_progress(), self._output.run())
        try:
            async with beside(self._heartbeats.run(), *watchers, *reporters):
                await self._work()
        finally:
            await self._heartbeats.leave()

    async def _prepare_files(self) -> None:
        try:
            if self._files is not None:
                await in_thread(self._files.prepare)
        except OSError as error:
            self._emit(WorkEvent("warning", None, f"results_dir cannot be used: {error}"))
        await self._deliver_left()

    async def _work(self) -> None:
        try:
            async with beside(self._keep_delivering_left()):
                await self._claim_until_drained()
        finally:
            self.drain()
            await self._claimer.take_back()
            await self._finish()

    async def _keep_delivering_left(self) -> None:
        """A worker that shares the directory may die at any time."""
        while True:
            await asyncio.sleep(SCAN_SECONDS)
            await self._deliver_left()

    async def _deliver_left(self) -> None:
        for delivery in await self._outbox.find_left(self._link):
            self._spawn(self._outbox.deliver(delivery))

    async def _finish(self) -> None:
        await self._wait(self._setup.drain_seconds, lambda: self._is_stopping)
        for lease in self._leases.all():
            lease.context._stop("draining", _STOPPING)
        await self._wait(STOP_SECONDS, lambda: self._running == 0)
        self._abandoned.cancel()
        await self._wait(REPORT_SECONDS, lambda: False)
        await self._wait(LAST_CHANCE_SECONDS, lambda: self._outbox.is_all_saved)
        await stop(*self._tasks)

    async def _wait(self, seconds: float, is_over: Callable[[], bool]) -> None:
        with suppress(TimeoutError):
            await within(seconds, self._changes.until(lambda: not self._tasks or is_over()))

    @property
    def _is_held_back(self) -> bool:
        return self._draining.is_set() or self._outbox.holds_back_claims

    @property
    def _free_slots(self) -> int:
        """If reports are delayed, the worker holds at most twice as many items as it has slots."""
        slots, waiting = self._setup.slots, self._outbox.waiting
        if self._is_held_back or not self._heartbeats.may_claim:
            return 0
        unreported = len(self._tasks) - waiting
        room = max(RESULTS_MAX, slots) - waiting - self._running
        return min(slots - self._running, 2 * slots - unreported, room, CLAIM_MAX)

    async def _claim_until_drained(self) -> None:
        while True:
            await self._changes.until(lambda: self._draining.is_set() or self._free_slots > 0)
            if self._draining.is_set():
                return
            for item in await self._claim():
                self._start(item)

    async def _claim(self) -> list[ClaimedWork]:
        interruption = asyncio.ensure_future(self._changes.until(lambda: self._is_held_back))
        try:
            return await within(math.inf, self._claimer.claim(self._request()), interruption)
        except TimeoutError:
            self._claimer.forget_if_unsent()
            return []
        finally:
            interruption.cancel()

    def _request(self) -> Request[Claimed]:
        is_sized = self._resources.total is not None and self._running > 0
        return operations.claim_work(
            node_id=self._setup.node_id,
            filter=self._resources.claim_filter(self._free_slots),
            lease_seconds=self._lease_seconds,
            keep_lease=None if self._setup.lease_seconds is None else True,
            capacity=self._resources.total,
            process=self._heartbeats.process,
            wait_seconds=SIZED_WAIT_SECONDS if is_sized else WAIT_SECONDS,
            timeout=math.inf,
        )

    @property
    def _lease_seconds(self) -> int:
        return self._setup.lease_seconds or LEASE_SECONDS

    def _start(self, item: ClaimedWork) -> None:
        allocation = self._resources.allocate(item["requires"])
        context = WorkContext(allocation.gpus, self._draining)
        lease = Lease(self._link, item, context, self._lease_seconds)
        if self._heartbeats.is_name_refused:
            context._stop("draining", "another machine has the name of this worker")
        self._leases.add(lease)
        self._running += 1
        self._emit(WorkEvent("claimed", lease.work_id))
        self._spawn(self._handle(item, lease, allocation))

    def _spawn(self, work: Coroutine[Any, Any, WorkEvent]) -> None:
        async def run() -> None:
            self._emit(await work)

        task = asyncio.ensure_future(run())
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        task.add_done_callback(self._changes.notify)

    async def _handle(self, item: ClaimedWork, lease: Lease, allocation: Allocation) -> WorkEvent:
        history, key = self._link.history, (lease.work_id, lease.added_at, lease.token)
        self._output.open(key, lease.context._output)
        try:
            async with beside(lease.keep()):
                outcome = await self._run_handler(item, lease.context, allocation)
                return await self._report(lease, outcome, history)
        finally:
            self._leases.remove(lease)
            self._output.close(key)

    async def _run_handler(
        self, item: ClaimedWork, context: WorkContext, allocation: Allocation
    ) -> Outcome:
        try:
            context.check()
            return await within(math.inf, self._launch(item, context), unless=self._abandoned)
        except TimeoutError:
            detail = "its handler has not stopped, and is left running"
            self._emit(WorkEvent("warning", item["work_id"], detail))
            return Outcome(error=WorkStopped("draining", _STOPPING))
        except (WorkStopped, RuntimeError) as error:
            # No thread could be started, or the event loop of the handlers is closed.
            return Outcome(error=WorkStopped("draining", str(error)))
        finally:
            context.mark_finished()
            self._resources.give_back(allocation)
            self._running -= 1
            self._changes.notify()

    async def _report(self, lease: Lease, outcome: Outcome, history: str | None) -> WorkEvent:
        # The work of a handler that was stopped is unfinished, whatever it returned.
        error = lease.context.stopped or outcome.error
        if isinstance(error, WorkStopped) and (lease.context.stopped or error.why == "draining"):
            return await report_stop(self._link, lease, error)
        if error is not None:
            return await report_failure(self._link, lease, error)
        result = {} if outcome.result is None else outcome.result
        claim = (lease.work_id, lease.token, lease.added_at, lease.claimed_at)
        return await self._deliver(Finished(*claim, result, history), now() - lease.started_at)

    async def _deliver(self, finished: Finished, job_seconds: float) -> WorkEvent:
        try:
            delivery = Delivery(self._link, finished)
        except QuorateError as error:
            return await report_invalid(self._link, finished, str(error))
        return await self._outbox.deliver(delivery, job_seconds)
