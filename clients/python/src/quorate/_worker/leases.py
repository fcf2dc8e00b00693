"""Extends the leases of a worker, and stops the handlers of items that are cancelled or lost."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import replace

from .. import _operations as operations
from .._core.exchange import send
from .._core.failures import is_transient
from .._core.link import Link
from .._core.reads import find, read_pages
from .._core.renewal import Renewal
from .._core.tasks import now
from .._subscription import FollowedEntry, subscribe
from ..errors import QuorateError
from ..types import ClaimedWork, ItemProgress, WorkExtended, WorkItem
from .context import WorkContext

AUDIT_SECONDS = 3.0
RESUBSCRIBE_SECONDS = 2.0
#: Younger leases are not audited, so that short jobs cause no reads.
AGE_SECONDS_MIN = 1.0
PROGRESS_SECONDS = 1.0
#: Nodes keep progress only in memory, so it is repeated.
PROGRESS_REPEAT_SECONDS = 10.0
REPORT_ITEMS_MAX = 1000
#: The pause after a cluster below rules version 3 has refused to mark items as running.
REFUSED_SECONDS = 60.0

_CANCELLED = "the item was cancelled"


class Lease:
    def __init__(self, link: Link, item: ClaimedWork, context: WorkContext, seconds: int) -> None:
        # The handler may change its item, so the claim is copied.
        self.work_id, self.token = item["work_id"], item["token"]
        self.added_at, self.claimed_at = item["added_at"], item["claimed_at"]
        self.context = context
        self.started_at = now()
        self.is_marked = False
        # Nodes round the remaining time up to whole seconds.
        left = max(0.5, (item["expires_in"] or seconds) - 1)
        request = operations.extend_work(self.work_id, token=self.token, lease_seconds=seconds)
        self.renewal = Renewal(link, request, seconds, since=now() + left - seconds)
        self._follow(item["directive"])

    async def keep(self) -> None:
        """Goes on after the handler was told to stop, because it may take time to return."""
        self.lose(await self.renewal.keep(self._note_extension))

    def lose(self, cause: str) -> None:
        self.context._stop("lease-lost", f"the lease of {self.work_id} is lost: {cause}")

    def is_current(self, item: WorkItem) -> bool:
        claim = (item["token"], item["added_at"], item["claimed_at"])
        is_same = claim == (self.token, self.added_at, self.claimed_at)
        return is_same and item["expires_in"] is not None

    def judge(self, item: WorkItem | None) -> None:
        if item is None:
            self.lose("the item was removed, or was granted to another machine")
        elif not self.is_current(item):
            self.lose(f"the claim has ended, and the item is {item['status']}")
        else:
            self._follow(item["directive"], item["error"])

    def _note_extension(self, response: WorkExtended) -> None:
        for result in response["results"]:
            self._follow(result.get("directive"))

    def _follow(self, directive: object, reason: str | None = None) -> None:
        if directive == "cancel":
            self.context._stop("cancelled", reason or _CANCELLED)


class Leases:
    def __init__(self, link: Link, node_id: str) -> None:
        self._link = link
        self._node_id = node_id
        self._held: dict[str, Lease] = {}

    def all(self) -> Sequence[Lease]:
        return list(self._held.values())

    def add(self, lease: Lease) -> None:
        if lease.work_id in self._held:
            self._held[lease.work_id].lose("it was granted again, to this worker")
        self._held[lease.work_id] = lease

    def remove(self, lease: Lease) -> None:
        if self._held.get(lease.work_id) is lease:
            del self._held[lease.work_id]

    async def follow_cancellations(self) -> None:
        """Stops cancelled items at once. The audit finds those that the subscription misses."""
        while True:
            with suppress(QuorateError):
                async for steps in subscribe(self._link, types=["cancel_work"]):
                    self._stop_cancelled(one.item for one in steps if one.item is not None)
            await asyncio.sleep(RESUBSCRIBE_SECONDS)

    async def audit(self) -> None:
        """Finds lost items long before their next extension, with a read that writes no entry."""
        while True:
            await asyncio.sleep(AUDIT_SECONDS)
            with suppress(QuorateError):
                await self._audit([one for one in self.all() if _has_run_a_while(one)])

    async def report_running(self) -> None:
        """Marks the items that have run for a second. Shorter ones cause no entry."""
        while True:
            await asyncio.sleep(AGE_SECONDS_MIN)
            try:
                await self._mark(
                    [one for one in self.all() if _has_run_a_while(one) and not one.is_marked]
                )
            except QuorateError as error:
                await asyncio.sleep(0 if is_transient(error) else REFUSED_SECONDS)

    async def _mark(self, due: Sequence[Lease]) -> None:
        leases = due[:REPORT_ITEMS_MAX]
        if leases:
            request = operations.report_work_running(
                items=[{"work_id": one.work_id, "token": one.token} for one in leases]
            )
            await send(self._link, replace(request, kind="repeatable", is_patient=False))
        for lease in leases:
            lease.is_marked = True

    async def report_progress(self) -> None:
        sent: object = None
        sent_at = now()
        while True:
            await asyncio.sleep(PROGRESS_SECONDS)
            items = self._progress()
            if items and (items != sent or now() - sent_at >= PROGRESS_REPEAT_SECONDS):
                sent, sent_at = items, now()
                with suppress(QuorateError):
                    request = operations.report_progress(self._node_id, items=items)
                    await send(self._link, replace(request, is_patient=False))

    def _progress(self) -> list[ItemProgress]:
        reports = [(one, one.context._progress) for one in self.all()]
        items: list[ItemProgress] = [
            {"work_id": one.work_id, "token": one.token, "fraction": said[0], "message": said[1]}
            for one, said in reports
            if said is not None
        ]
        return items[:REPORT_ITEMS_MAX]

    def _stop_cancelled(self, entries: Iterable[FollowedEntry]) -> None:
        for entry in entries:
            for fact in (one for one in entry["facts"] if one["type"] == "work_cancel_requested"):
                lease = self._held.get(fact["work_id"])
                # A lagging node may send the cancellation of an earlier claim.
                if lease is not None and entry["index"] > lease.token % 2**40:
                    lease.context._stop("cancelled", fact.get("reason") or _CANCELLED)

    async def _audit(self, leases: Sequence[Lease]) -> None:
        """A local read may be stale, so each difference is confirmed by a linearizable one."""
        held = await self._list_held() if leases else {}
        for lease in leases:
            item = held.get(lease.work_id)
            if item is None or not lease.is_current(item) or item["directive"] == "cancel":
                lease.judge(await find(self._link, operations.get_work(lease.work_id)))

    async def _list_held(self) -> dict[str, WorkItem]:
        request = operations.list_work(holder=self._node_id, consistency="local")
        return {
            one["work_id"]: one async for page in read_pages(self._link, request) for one in page
        }


def _has_run_a_while(lease: Lease) -> bool:
    is_running = lease.context.stopped is None and not lease.context._is_finished
    return is_running and now() - lease.started_at >= AGE_SECONDS_MIN
