"""Classifies failed attempts, and spaces the retries."""

from __future__ import annotations

import json
import random
import ssl
from collections import Counter
from typing import Any

from .._net.address import Address
from .._net.http import Response
from ..errors import QuorateError

PAUSE_SECONDS_MIN = 0.05
PAUSE_SECONDS_MAX = 1.0
RETRY_AFTER_SECONDS_MAX = 60.0

#: The same request may succeed later, or at another node.
_TRANSIENT = {
    "unreachable",
    "not-leader",
    "no-leader",
    "behind",
    "recovering",
    "shutting-down",
    "commit-unknown",
    "idempotency-in-flight",
    "unknown-group",
    "internal",
}
#: These errors may never end. Each has the number of times that all addresses are tried. A node
#: that has not received the log yet has the oldest rules, and responds `upgrade-required`.
_ROUNDS = {"internal": 10, "unknown-group": 15, "not-understood": 1, "upgrade-required": 1}
_MAY_BE_APPLIED = {
    "unreachable",
    "not-understood",
    "commit-unknown",
    "idempotency-in-flight",
    "internal",
}
#: A node sends this as `validation-failed` when a link stalls in the middle of a request.
_STALLED = "the request did not arrive in time"

#: Leaves the sequence of `random` alone, which programs seed to repeat their experiments.
chance = random.SystemRandom()


class NotSent(QuorateError):
    """The request has not left this process."""


class Untrusted(NotSent):
    """The certificate of the node is not trusted."""


def is_recorded(error: QuorateError) -> bool:
    """Reports whether a rule refused the command. Such a refusal is in the log, and is final."""
    return "index" in error.problem


def is_overloaded(error: QuorateError) -> bool:
    return error.code in ("backpressure", "rate-limited") and not is_recorded(error)


def is_transient(error: QuorateError) -> bool:
    return error.code in _TRANSIENT or is_overloaded(error)


def may_be_applied(error: QuorateError) -> bool:
    return error.code in _MAY_BE_APPLIED and not isinstance(error, NotSent)


def rounds_for(error: QuorateError) -> float:
    """Returns how often all addresses are tried while they fail with this error."""
    if isinstance(error, Untrusted):
        return 1
    return _ROUNDS.get(error.code, float("inf") if is_transient(error) else 0)


def network_error(address: Address, error: OSError, *, is_sent: bool) -> QuorateError:
    if isinstance(error, ssl.SSLCertVerificationError):
        return Untrusted(
            "unreachable",
            f"{address} shows a certificate that is not trusted here ({error.verify_message}); "
            "name the file of its authority in NODE_EXTRA_CA_CERTS or ca_file",
        )
    return (QuorateError if is_sent else NotSent)(
        "unreachable",
        f"{address} does not answer ({error}); "
        "check that the node runs and that the address is right",
    )


def parse_json(data: bytes) -> Any:
    """Returns None if the data is not JSON."""
    try:
        return json.loads(data)
    except (ValueError, RecursionError):
        return None


def problem_error(problem: Any) -> QuorateError | None:
    """Converts a problem document (RFC 9457). Returns None for any other value."""
    if not isinstance(problem, dict) or not {"code", "detail"} <= problem.keys():
        return None
    detail = str(problem["detail"])
    code = "unreachable" if detail.startswith(_STALLED) else str(problem["code"])
    return QuorateError(code, detail, problem)


def response_error(address: Address, response: Response) -> QuorateError:
    """Converts a response that is no success. It may come from a proxy instead of a node."""
    status = response.status
    return problem_error(parse_json(response.body)) or QuorateError(
        "unreachable" if status in (408, 429) or status >= 500 else "not-understood",
        f"{address} answers {status}, but not as a Quorate node does; check the address",
        {"status": status},
    )


def _kind_of(error: QuorateError) -> object:
    return error.code, isinstance(error, Untrusted)


class Backoff:
    """Goes on to the next address at once, and pauses longer after each round of all addresses."""

    def __init__(self, addresses: int) -> None:
        self._addresses = addresses
        self._failures = 0
        self._counts: Counter[object] = Counter()

    @property
    def rounds(self) -> int:
        return self._failures // self._addresses

    def is_exhausted_by(self, error: QuorateError) -> bool:
        """Reports whether errors of this kind have come too often to try again."""
        return self._counts[_kind_of(error)] >= rounds_for(error) * self._addresses

    def next_pause(self, error: QuorateError) -> float:
        self._failures += 1
        self._counts[_kind_of(error)] += 1
        asked = error.problem.get("retry_after_seconds", 0) if is_overloaded(error) else 0
        longest = min(PAUSE_SECONDS_MAX, PAUSE_SECONDS_MIN * 2 ** min(self.rounds - 1, 10))
        own = 0 if self._failures % self._addresses else chance.uniform(longest / 2, longest)
        return max(own, min(float(asked), RETRY_AFTER_SECONDS_MAX))
