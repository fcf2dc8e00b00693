"""A request as a value, and its encoding. `_operations.py` builds one for each operation."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from typing import Any, Generic, Literal, TypeVar, Union
from urllib.parse import quote, urlencode

from ..errors import invalid

T_co = TypeVar("T_co", covariant=True)

#: A date, a duration before now, milliseconds since 1970, or a text such as `2h`.
Time = Union[datetime, timedelta, int, str]

#: How a request is repeated:
#:
#: - `read` and `repeatable` requests are sent again as they are.
#: - A `command` has the key of a client session.
#: - A `batch` has an ordinary key, because its route refuses those of sessions.
#: - An `unkeyed` request is not sent again once it may have been applied.
#: - A request of the kind `once` has one attempt, because its sender repeats it.
Kind = Literal["read", "repeatable", "command", "batch", "unkeyed", "once"]


@dataclass(frozen=True)
class Request(Generic[T_co]):
    """A request, typed by its response. Fields of `query` and `body` that are None are omitted."""

    kind: Kind
    method: str
    path: str
    query: Mapping[str, Any] = field(default_factory=dict)
    body: Mapping[str, Any] | None = None
    #: The seconds for all attempts together. None leaves it to the client.
    timeout: float | None = None
    key: str | None = None
    if_match: int | Literal["absent"] | None = None
    #: Urgent requests, such as renewals, have connections of their own.
    is_urgent: bool = False
    #: If false, each address is tried at most once.
    is_patient: bool = True
    #: The time for the first attempts. It exceeds the five seconds after which a node gives up.
    attempt_seconds: float = 7.0

    @property
    def group(self) -> str:
        return str(self.query.get("group") or (self.body or {}).get("group") or "main")

    @property
    def wait_seconds(self) -> float:
        """How long a node may hold the request."""
        seconds = (self.body or {}).get("wait_seconds") or self.query.get("wait")
        return seconds if isinstance(seconds, (int, float)) else 0

    def with_body(self, **fields: object) -> Request[T_co]:
        return replace(self, body={**(self.body or {}), **fields})

    def with_query(self, **fields: object) -> Request[T_co]:
        return replace(self, query={**self.query, **fields})

    def encode_target(self) -> str:
        query = {name: _query_text(name, value) for name, value in _given(self.query).items()}
        return f"{self.path}?{urlencode(query, errors='replace')}" if query else self.path

    def encode_body(self) -> bytes:
        return b"" if self.body is None else encode_json(_given(self.body))

    def encode_headers(self) -> dict[str, str]:
        headers = {} if self.body is None else {"content-type": "application/json"}
        if self.if_match == "absent":
            headers["if-none-match"] = "*"
        elif self.if_match is not None:
            headers["if-match"] = f'"{int(self.if_match)}"'
        if self.key is not None and not re.fullmatch(r"[!-~]{1,128}", self.key):
            raise invalid("an idempotency key has 1 to 128 ASCII characters, without spaces")
        return headers


def segment(name: object) -> str:
    """Encodes a name for a path. `~` marks names that would mean something else there."""
    text = quote(str(name), safe="", errors="replace")
    if text == "":
        raise invalid("a name or an id is empty")
    return f"~{text}" if text in (".", "..", "stats") or text.startswith("~") else text


def segments(path: str) -> str:
    return "/".join(map(segment, path.split("/")))


def encode_json(value: object) -> bytes:
    try:
        return json.dumps(
            value, allow_nan=False, ensure_ascii=False, separators=(",", ":"), default=_plain
        ).encode()
    except (TypeError, ValueError, RecursionError) as error:
        raise invalid(f"a value cannot be sent as JSON: {error}") from None


def _plain(value: Any) -> object:
    if isinstance(value, Mapping):
        return dict(value)
    if isinstance(value, Sequence) and not isinstance(value, (bytes, bytearray)):
        return list(value)
    # The numbers and arrays of NumPy and PyTorch.
    if hasattr(value, "tolist"):
        return value.tolist()
    raise TypeError(f"it has the type {type(value).__name__}")


def _given(fields: Mapping[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in fields.items() if value is not None}


def _query_text(name: str, value: object) -> str:
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, (list, tuple, set, frozenset)):
        return ",".join(map(str, value))
    if name == "wait" and isinstance(value, (int, float)):
        return _time_text(timedelta(seconds=value))
    return _time_text(value)


def _time_text(value: object) -> str:
    if isinstance(value, datetime):
        return str(round(value.timestamp() * 1e6) // 1000)
    if isinstance(value, timedelta):
        return f"{round(value.total_seconds() * 1000)}ms"
    return str(value)
