"""Follows a log across connections and nodes, and yields every entry once and in order.

Each frame names the last index of the frame before it. After a gap, a broken connection or a long
silence, the subscription goes on at the next node, from its position.
"""

from __future__ import annotations

import asyncio
import math
import re
from collections.abc import Sequence
from typing import Any, Literal

from ._core.exchange import DEFAULT_SECONDS
from ._core.failures import (
    network_error,
    parse_json,
    problem_error,
    response_error,
)
from ._core.link import Link
from ._core.node import Node
from ._core.request import Request
from ._core.tasks import now, within
from ._net.http import Connection
from ._net.websocket import WebSocket, WebSocketClosed, upgrade
from ._streams import Batches
from .errors import QuorateError
from .types import LogEntry

#: A lagging node waits up to ten seconds for the requested entries before it accepts a stream.
HANDSHAKE_SECONDS = 12.0
#: A node sends a message or a ping at least every five seconds.
SILENCE_SECONDS = 15.0
_TOKEN_GONE = 4401


class FollowedEntry(LogEntry):
    """An entry of a subscription."""

    #: With `index`, the position at which a later subscription goes on.
    history: str | None


async def subscribe(
    link: Link,
    *,
    after: int | Literal["head"] = "head",
    history: str | None = None,
    types: Sequence[str] | None = None,
    group: str | None = None,
    timeout: float | None = None,
) -> Batches[FollowedEntry]:
    """Yields every committed entry after the index `after`, with its outcome, once and in order.

    To go on after a restart, pass the `index` and `history` of the last entry that was processed.
    `types` are commands, in which `*` is a wildcard. `timeout` is how long to reconnect while no
    node serves the subscription; by default there is no limit.

    Raises QuorateError `compacted` if the next entries are no longer kept, and `diverged` if a
    restore has lost entries that were read.
    """
    request: Request[None] = Request("read", "GET", "/v1/stream", {"type": types, "group": group})
    subscription = _Subscription(link, request, _Position(after, history), timeout)
    try:
        while True:
            yield await subscription.read()
    finally:
        subscription.disconnect()


class _Position:
    def __init__(self, after: int | Literal["head"], history: str | None) -> None:
        self.after = after
        self.history = history

    @property
    def headers(self) -> dict[str, str]:
        """The history is a header, because nodes of the first release refuse the parameter."""
        if self.after == "head" or self.history is None:
            return {}
        if not re.fullmatch(r"[!-~]+", self.history):
            raise QuorateError("validation-failed", f"{self.history!r} is not a history id")
        return {"quorate-history": self.history}

    def take(self, message: dict[str, Any]) -> Sequence[FollowedEntry]:
        """Advances the position, and returns the entries in a message."""
        kind = message.get("kind")
        if kind == "entries":
            return self._take_entries(message)
        if kind == "subscribed":
            self.after, self.history = message["after"], message.get("history")
        elif kind == "progress":
            # The position also passes the entries that the filter leaves out.
            self.after = message["covered"]
        _raise_failure(message)
        return ()

    def _take_entries(self, message: dict[str, Any]) -> Sequence[FollowedEntry]:
        if message["prev"] != self.after:
            raise QuorateError("unreachable", f"entries after {self.after} were lost on the way")
        self.after = message["last"]
        entries: list[FollowedEntry] = message["items"]
        for entry in entries:
            entry["history"] = self.history
        return entries


def _raise_failure(message: dict[str, Any]) -> None:
    kind = message.get("kind")
    if kind == "compacted":
        detail = "entries after {requested} are no longer kept; the oldest is {oldest}"
        raise QuorateError("compacted", detail.format_map(message), message)
    if kind == "diverged":
        raise QuorateError("diverged", _describe_divergence(message), message)
    if kind == "error":
        raise problem_error(message.get("problem")) or QuorateError("unreachable", str(message))


def _describe_divergence(message: dict[str, Any]) -> str:
    parted = message.get("parted")
    if parted is None:
        return "this is not the log that you followed; subscribe after entry 0, or at its head"
    return (
        f"the log was restored from a copy, and entries {parted + 1} to {message['requested']} "
        f"are lost; undo their effects, and go on after entry {parted}"
    )


class _Subscription:
    def __init__(
        self, link: Link, request: Request[None], position: _Position, timeout: float | None
    ) -> None:
        self._link = link
        self._request = request
        self._position = position
        self._timeout = timeout
        self._node = link.node
        self._connection: Connection | None = None

    async def read(self) -> Sequence[FollowedEntry]:
        """Returns the entries of the next message. Time between two calls is no outage."""
        backoff, failed_at = self._link.backoff(), math.inf
        while True:
            try:
                return self._position.take(await self._receive())
            except QuorateError as error:
                self.disconnect()
                self._link.note_failure(self._node, error)
                pause, failed_at = backoff.next_pause(error), min(failed_at, now())
                if backoff.is_exhausted_by(error) or now() - failed_at >= self._patience:
                    raise
            await asyncio.sleep(pause)

    def disconnect(self) -> None:
        if self._connection is not None:
            self._connection.wire.close()
            self._connection = None

    @property
    def _patience(self) -> float:
        if self._timeout is not None:
            return self._timeout
        return math.inf if self._link.has_answered else DEFAULT_SECONDS

    async def _receive(self) -> dict[str, Any]:
        try:
            connection = self._connection
            if connection is None:
                connection = await within(HANDSHAKE_SECONDS, self._connect())
            message = parse_json(await WebSocket(connection, SILENCE_SECONDS).receive())
        except OSError as error:
            raise _stream_error(self._node, error) from None
        if not isinstance(message, dict):
            detail = f"{self._node.address} does not send the messages of a Quorate node"
            raise QuorateError("not-understood", detail)
        return message

    async def _connect(self) -> Connection:
        self._node = self._link.node
        target = self._request.with_query(after=self._position.after).encode_target()
        headers = {**self._link.headers, **self._position.headers}
        self._connection = await self._node.dial()
        response = await upgrade(self._connection, target, headers)
        if response.status != 101:
            raise response_error(self._node.address, response)
        self._link.note_success()
        return self._connection


def _stream_error(node: Node, error: OSError) -> QuorateError:
    if isinstance(error, WebSocketClosed) and error.code == _TOKEN_GONE:
        detail = f"{node.address} no longer accepts the access token; connect with a new one"
        return QuorateError("unauthenticated", detail, {"status": 401})
    return network_error(node.address, error, is_sent=False)
