"""Holds finished results until the cluster has decided them, however long that takes.

After an outage, results go before claims. Otherwise this worker could be granted the item whose
result it holds, which would void that result.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from functools import partial

from .._core.failures import chance
from .._core.link import Link
from .._core.tasks import Lane, in_thread, stop
from .context import Emit, WorkEvent
from .hand_in import HandIn, Verdict
from .result_files import Finished, ResultFiles, encode

#: A worker claims nothing that could bring its waiting results above this number.
RESULTS_MAX = 1000
REPETITIONS_AT_ONCE = 16
#: A result stops holding back claims after this many completions without a decision.
PRIORITY_ATTEMPTS = 3
#: The result of a short job is written only if the cluster takes longer than this to decide it.
SHORT_JOB_SECONDS = 0.5
SAVE_AFTER_SECONDS = 0.25
RETRY_SECONDS = 0.5

FailInvalid = Callable[[Finished, str], Awaitable[WorkEvent]]


class Delivery:
    def __init__(self, link: Link, finished: Finished, stored_as: str | None = None) -> None:
        """`stored_as` is the file in which another process left the result."""
        self.finished = finished
        self.hand_in = HandIn(link, finished, is_own=stored_as is None)
        self.name, self.content = (stored_as, b"") if stored_as else encode(finished)
        self.is_saved = stored_as is not None
        self.is_waiting = stored_as is not None
        self.cause = "no node has answered"


class Outbox:
    def __init__(
        self, files: ResultFiles | None, emit: Emit, changed: Callable[[], None], fail: FailInvalid
    ) -> None:
        self._files, self._emit, self._changed, self._fail_invalid = files, emit, changed, fail
        self._deliveries: set[Delivery] = set()
        #: The files that are being handed in, or that this worker has left alone for good.
        self._known: set[str] = set()
        self._repetitions = Lane(REPETITIONS_AT_ONCE)
        self._is_disk_failing = False

    @property
    def waiting(self) -> int:
        return sum(one.is_waiting for one in self._deliveries)

    @property
    def holds_back_claims(self) -> bool:
        return any(
            one.is_waiting and one.hand_in.unanswered <= PRIORITY_ATTEMPTS
            for one in self._deliveries
        )

    @property
    def is_all_saved(self) -> bool:
        return all(one.is_saved for one in self._deliveries)

    async def find_left(self, link: Link) -> list[Delivery]:
        """Returns the results that other processes left in the directory."""
        if self._files is None:
            return []
        names = [one for one in await in_thread(self._files.names) if one not in self._known]
        read = [(one, await self._read(self._files, one)) for one in names[: self._room]]
        found = [Delivery(link, finished, name) for name, finished in read if finished]
        self._deliveries.update(found)
        return found

    async def deliver(self, delivery: Delivery, job_seconds: float = 0) -> WorkEvent:
        """Returns the final event. If it is cancelled, it reports where the result stays."""
        self._deliveries.add(delivery)
        self._known.add(delivery.name)
        try:
            return await self._conclude(delivery, await self._insist(delivery, job_seconds))
        except asyncio.CancelledError:
            self._emit(self._leave(delivery, f"the worker stops ({delivery.cause})"))
            raise
        finally:
            self._deliveries.discard(delivery)
            self._changed()

    @property
    def _room(self) -> int:
        return max(0, RESULTS_MAX - len(self._deliveries))

    async def _read(self, files: ResultFiles, name: str) -> Finished | None:
        self._known.add(name)
        try:
            return await in_thread(partial(files.read, name))
        except FileNotFoundError:
            self._known.discard(name)
        except (OSError, ValueError) as error:
            self._emit(WorkEvent("warning", None, f"{files.directory / name} is skipped: {error}"))
        return None

    async def _insist(self, delivery: Delivery, job_seconds: float) -> Verdict:
        verdict = await self._attempt_first(delivery, job_seconds)
        failures = 0
        while verdict.kind == "undecided":
            delivery.is_waiting, delivery.cause, failures = True, verdict.cause, failures + 1
            self._changed()
            await self._save(delivery)
            if failures == 3:
                self._report_kept(delivery)
            async with self._repetitions:
                await asyncio.sleep(chance.uniform(0.5, 1) * min(failures / 5, 1) * RETRY_SECONDS)
                verdict = await delivery.hand_in.attempt()
        return verdict

    async def _attempt_first(self, delivery: Delivery, job_seconds: float) -> Verdict:
        attempt = asyncio.ensure_future(delivery.hand_in.attempt())
        try:
            patience = SAVE_AFTER_SECONDS if job_seconds < SHORT_JOB_SECONDS else 0
            await asyncio.wait([attempt], timeout=patience)
            if not attempt.done():
                await self._save(delivery)
            return await attempt
        finally:
            await stop(attempt)

    async def _save(self, delivery: Delivery) -> None:
        if self._files is None or delivery.is_saved:
            return
        try:
            await in_thread(partial(self._files.write, delivery.name, delivery.content))
        except OSError as error:
            self._warn_of_disk(error)
        else:
            delivery.is_saved, self._is_disk_failing = True, False
            self._changed()

    def _warn_of_disk(self, error: OSError) -> None:
        if not self._is_disk_failing:
            detail = f"results wait in memory, because they cannot be written: {error}"
            self._emit(WorkEvent("warning", None, detail))
        self._is_disk_failing = True

    def _place_of(self, delivery: Delivery) -> str:
        is_on_disk = self._files is not None and delivery.is_saved
        return (
            str(self._files.directory / delivery.name) if self._files and is_on_disk else "memory"
        )

    def _report_kept(self, delivery: Delivery) -> None:
        detail = f"the result waits in {self._place_of(delivery)} ({delivery.cause})"
        self._emit(WorkEvent("kept", delivery.finished.work_id, detail))

    def _leave(self, delivery: Delivery, cause: str) -> WorkEvent:
        work_id = delivery.finished.work_id
        if not delivery.is_saved:
            return WorkEvent("lost", work_id, f"the result was not handed in: {cause}")
        detail = f"the result was not handed in, and stays in {self._place_of(delivery)}: {cause}"
        return WorkEvent("kept", work_id, detail)

    async def _conclude(self, delivery: Delivery, verdict: Verdict) -> WorkEvent:
        if verdict.kind == "foreign":
            await self._save(delivery)
            return self._leave(delivery, verdict.cause)
        event = await self._event_of(delivery.finished, verdict)
        if self._files is not None and delivery.is_saved:
            await in_thread(partial(self._files.remove, delivery.name))
        self._known.discard(delivery.name)
        return event

    async def _event_of(self, finished: Finished, verdict: Verdict) -> WorkEvent:
        if verdict.kind == "invalid":
            return await self._fail_invalid(finished, verdict.cause)
        if verdict.kind == "refused":
            return WorkEvent("lost", finished.work_id, f"the result was refused: {verdict.cause}")
        return WorkEvent("completed", finished.work_id)
