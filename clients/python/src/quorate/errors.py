"""The exceptions of the client."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Literal

StopReason = Literal["cancelled", "lease-lost", "draining"]


class QuorateError(Exception):
    """A call failed. Programs branch on `code`, which is a code of the API or one of these:

    - `unreachable`: no address responded.
    - `not-understood`: the response did not come from a node.
    - `closed`: the object was closed, or belongs to the parent of this process.
    - `timeout`: a wait ended before its condition held.

    `problem` has all fields of the problem document, such as the `holder` of a lock.
    """

    def __init__(self, code: str, detail: str, problem: Mapping[str, Any] | None = None) -> None:
        super().__init__(code, detail, problem)
        self.code = code
        self.detail = detail
        self.problem: Mapping[str, Any] = problem or {}

    @property
    def status(self) -> int | None:
        """The HTTP status, if a node responded."""
        status = self.problem.get("status")
        return status if isinstance(status, int) else None

    @property
    def pointers(self) -> list[str]:
        """The wrong fields of a request that is not valid, such as `/priority`."""
        return [one["pointer"] for one in self.problem.get("errors", ())]

    def __str__(self) -> str:
        faults = [f"{one['pointer']}: {one['detail']}" for one in self.problem.get("errors", ())]
        return "\n  ".join([f"{self.code}: {self.detail}", *faults])


class LockLost(QuorateError):
    """A lock ended before it was released. Another owner may hold it."""


class WorkFailure(Exception):
    """Raised by a handler to fail its item, and to decide whether and when it is retried."""

    def __init__(
        self, message: str, retryable: bool = True, delay_seconds: int | None = None
    ) -> None:
        super().__init__(message)
        self.retryable = retryable
        self.delay_seconds = delay_seconds


class WorkStopped(Exception):
    """A handler must stop.

    A handler may raise it with `draining`, to give its item back without losing an attempt.
    """

    def __init__(self, why: StopReason, detail: str = "") -> None:
        super().__init__(why, detail)
        self.why = why
        self.detail = detail

    def __str__(self) -> str:
        return f"{self.why}: {self.detail}"


def invalid(detail: str) -> QuorateError:
    """Returns the error for an argument that the client refuses without asking a node."""
    return QuorateError("validation-failed", detail)
