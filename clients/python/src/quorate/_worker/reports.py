"""Reports the items whose handlers failed or were stopped."""

from __future__ import annotations

import traceback
from dataclasses import replace

from .. import _operations as operations
from .._core.exchange import send
from .._core.link import Link
from .._core.request import Request
from ..errors import QuorateError, WorkFailure, WorkStopped
from ..types import Written
from .context import WorkEvent, cut
from .leases import Lease
from .result_files import Finished

#: Nodes accept up to 4096 characters.
SUMMARY_LENGTH_MAX = 1000
TRACEBACK_LENGTH_MAX = 3000
#: A report is repeated for as long as the lease lasts, but at least for this long.
REPORT_SECONDS_MIN = 10.0


def describe(error: BaseException) -> str:
    """Returns the exception, which lists show, and below it the end of the traceback."""
    if isinstance(error, WorkFailure):
        return cut(str(error), SUMMARY_LENGTH_MAX + TRACEBACK_LENGTH_MAX)
    summary = "".join(traceback.format_exception_only(type(error), error)).strip()
    frames = traceback.extract_tb(error.__traceback__)
    package = __file__.rpartition("_worker")[0]
    stack = "".join(
        traceback.format_list([f for f in frames if not f.filename.startswith(package)])
    )
    end = cut(stack.rstrip(), TRACEBACK_LENGTH_MAX, keep_end=True)
    return f"{cut(summary, SUMMARY_LENGTH_MAX)}\n{end}".strip()


async def report_failure(link: Link, lease: Lease, error: BaseException) -> WorkEvent:
    text = describe(error)
    lease.context.log(text)
    request = operations.fail_work(lease.work_id, token=lease.token, error=text)
    if isinstance(error, WorkFailure):
        request = request.with_body(retryable=error.retryable, delay_seconds=error.delay_seconds)
    return await _report(
        link, request, lease.renewal.left, WorkEvent("failed", lease.work_id, text)
    )


async def report_invalid(link: Link, finished: Finished, cause: str) -> WorkEvent:
    """Fails an item for good, because another attempt would have the same result."""
    text = cut(f"the result cannot be stored: {cause}", TRACEBACK_LENGTH_MAX)
    work_id = finished.work_id
    request = operations.fail_work(work_id, token=finished.token, error=text, retryable=False)
    return await _report(link, request, 0, WorkEvent("failed", work_id, text))


async def report_stop(link: Link, lease: Lease, stopped: WorkStopped) -> WorkEvent:
    if stopped.why == "lease-lost":
        return WorkEvent("lost", lease.work_id, stopped.detail)
    # Releasing a cancelled item finishes its cancellation. Any other item is requeued.
    request = operations.release_work(lease.work_id, token=lease.token)
    is_cancelled = stopped.why == "cancelled"
    event = WorkEvent("cancelled" if is_cancelled else "released", lease.work_id, stopped.detail)
    return await _report(link, request, lease.renewal.left, event)


async def _report(
    link: Link, request: Request[Written], left: float, event: WorkEvent
) -> WorkEvent:
    try:
        await send(link, replace(request, timeout=max(left, REPORT_SECONDS_MIN)))
    except QuorateError as error:
        return WorkEvent("lost", event.work_id, str(error))
    return event
