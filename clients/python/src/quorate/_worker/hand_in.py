"""One attempt to hand in a finished result.

The cluster that responds after an outage may be another one at the same address. So each repetition
first reads the item and checks that it is the one that was claimed. That read also shows whether an
earlier attempt was applied, so a completion needs no idempotency key.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Literal, TypeVar

from .. import _operations as operations
from .._core.exchange import send
from .._core.link import Link
from .._core.reads import find
from .._core.renewal import is_lost
from .._core.request import Request
from ..errors import QuorateError
from ..types import WorkItem
from .result_files import Finished

T = TypeVar("T")

ATTEMPT_SECONDS = 7.0
#: Attempts get longer up to this time, for large results on slow links.
ATTEMPT_SECONDS_MAX = 60.0

_INCONCLUSIVE = ("unreachable", "not-understood", "backpressure", "rate-limited", "not-leader")


@dataclass(frozen=True)
class Verdict:
    """`refused` is final, and `invalid` concerns the content. A `foreign` result cannot be handed
    in by this worker, but may be by one with other addresses or another access token.
    """

    kind: Literal["completed", "refused", "invalid", "foreign", "undecided"]
    cause: str = ""


class HandIn:
    def __init__(self, link: Link, finished: Finished, *, is_own: bool) -> None:
        """`is_own` is true if this process ran the handler."""
        #: The number of completions that were sent without being decided.
        self.unanswered = 0
        self._link = link
        self._finished = finished
        self._is_own = is_own
        self._needs_check = not is_own or finished.history != link.history
        # The lease may end while the request is on its way.
        self._late: bool | None = True

    async def attempt(self) -> Verdict:
        needs_check, self._needs_check = self._needs_check, True
        try:
            return (await self._check() if needs_check else None) or await self._complete()
        except QuorateError as error:
            is_passing = error.code in _INCONCLUSIVE or (error.status or 0) >= 500
            return Verdict("undecided" if is_passing else "foreign", str(error))

    def _once(self, request: Request[T]) -> Request[T]:
        seconds = min(ATTEMPT_SECONDS * (1 + self.unanswered), ATTEMPT_SECONDS_MAX)
        return replace(request, kind="once", attempt_seconds=seconds, timeout=2 * seconds)

    async def _check(self) -> Verdict | None:
        """Returns None if the completion must be sent."""
        finished = self._finished
        item = await find(self._link, self._once(operations.get_work(finished.work_id)))
        if item is not None and is_item_of(finished, item):
            return _verdict_of_item(finished, item)
        if not (finished.history == self._link.history if finished.history else self._is_own):
            cause = "it belongs to another cluster, or to a history that was lost"
            return Verdict("foreign", cause)
        # The token of a machine cannot read an item that it has lost. The refusal names the cause.
        return item and Verdict("refused", "the item was removed, and another one has its id")

    async def _complete(self) -> Verdict:
        work_id, token, result = self._finished.work_id, self._finished.token, self._finished.result
        request = operations.complete_work(work_id, token=token, result=result, late=self._late)
        self.unanswered += 1
        try:
            await send(self._link, self._once(request))
        except QuorateError as error:
            return _verdict_of_refusal(error, token) if is_lost(error) else self._judge(error)
        return Verdict("completed")

    def _judge(self, error: QuorateError) -> Verdict:
        if self._late and "/late" in error.pointers:
            self._late = None
            return Verdict("undecided", "late results need rules version 3")
        if error.code in ("validation-failed", "too-large"):
            return Verdict("invalid", str(error))
        raise error


def is_item_of(claim: Finished, item: WorkItem) -> bool:
    """Reports whether `item` is the item that was claimed, whoever holds it now."""
    is_same_claim = item["token"] != claim.token or item["claimed_at"] == claim.claimed_at
    return item["added_at"] == claim.added_at and is_same_claim


def _verdict_of_item(finished: Finished, item: WorkItem) -> Verdict | None:
    if item["status"] != "completed":
        return None
    if item["token"] == finished.token:
        return Verdict("completed")
    return Verdict("refused", f"{item['claimed_by']} has completed the item since")


def _verdict_of_refusal(error: QuorateError, token: int) -> Verdict:
    is_completed = error.problem.get("current_status") == "completed"
    if is_completed and error.problem.get("token") is None:
        # Before rules version 3 the refusal has no token. The next attempt reads it from the item.
        return Verdict("undecided", str(error))
    is_own = is_completed and error.problem["token"] == token
    return Verdict("completed" if is_own else "refused", str(error))
