"""Reads /v1/stream across connections and nodes, for subscriptions and watches.

After a gap, a broken connection or a long silence, it connects to the next node, and a cursor tells
it where to go on.
"""

from __future__ import annotations

import asyncio
import math
import re
from collections.abc import AsyncGenerator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Protocol, TypeVar

from .._net.http import Connection
from .._net.websocket import WebSocket, WebSocketClosed, upgrade
from ..errors import QuorateError, invalid
from .exchange import DEFAULT_SECONDS
from .failures import network_error, parse_json, problem_error, response_error
from .link import Link
from .node import Node
from .request import Request, encode_json
from .tasks import now, within

T = TypeVar("T")
T_co = TypeVar("T_co", covariant=True)

#: A lagging node waits up to ten seconds for the requested entries before it accepts a stream.
HANDSHAKE_SECONDS = 12.0
#: A node sends a message or a ping at least every five seconds.
SILENCE_SECONDS = 15.0
#: Only a connection of this age ends the backoff, so nodes that accept and then fail get pauses.
STEADY_SECONDS = 1.0
#: Asks for large entries without omissions. Older nodes ignore a header, but refuse a parameter.
_WHOLE_ENTRIES = {"quorate-entries": "whole"}
_TOKEN_GONE = 4401


@dataclass(frozen=True)
class Opening:
    """What a new connection asks for."""

    query: Mapping[str, object]
    history: str | None = None
    #: Sent as the first message.
    message: object = None


class Cursor(Protocol[T_co]):
    def resume(self) -> Opening:
        """Called before each connection."""

    def take(self, frame: dict[str, Any]) -> Sequence[T_co]:
        """Advances the cursor. Raises QuorateError if the frame ends the connection."""


async def follow(
    link: Link, cursor: Cursor[T], timeout: float | None
) -> AsyncGenerator[Sequence[T], None]:
    """Yields what the cursor makes of each frame, unless that is nothing."""
    follower = _Follower(link, timeout)
    try:
        while True:
            if batch := await follower.read(cursor):
                yield batch
    finally:
        follower.disconnect()


class _Follower:
    def __init__(self, link: Link, timeout: float | None) -> None:
        self._link = link
        self._timeout = timeout
        self._node = link.node
        self._connection: Connection | None = None
        self._connected_at: float | None = None
        self._backoff = link.backoff()

    async def read(self, cursor: Cursor[T]) -> Sequence[T]:
        """Reads one frame. Time between two calls is no outage."""
        failed_at = math.inf
        while True:
            try:
                return self._take(cursor, await self._receive(cursor))
            except QuorateError as error:
                self.disconnect()
                self._link.note_failure(self._node, error)
                pause, failed_at = self._backoff.next_pause(error), min(failed_at, now())
                if self._backoff.is_exhausted_by(error) or now() - failed_at >= self._patience:
                    raise
            await asyncio.sleep(pause)

    def disconnect(self) -> None:
        if self._connection is not None:
            self._connection.wire.close()
            self._connection = None

    def _take(self, cursor: Cursor[T], frame: Any) -> Sequence[T]:
        batch = cursor.take(_check_frame(self._node, frame))
        if self._connected_at is not None and now() - self._connected_at >= STEADY_SECONDS:
            self._backoff = self._link.backoff()
        return batch

    @property
    def _patience(self) -> float:
        if self._timeout is not None:
            return self._timeout
        return math.inf if self._link.has_answered else DEFAULT_SECONDS

    async def _receive(self, cursor: Cursor[T]) -> Any:
        try:
            connection = self._connection
            if connection is None:
                connection = await within(HANDSHAKE_SECONDS, self._connect(cursor))
            return parse_json(await WebSocket(connection, SILENCE_SECONDS).receive())
        except OSError as error:
            raise _stream_error(self._node, error) from None

    async def _connect(self, cursor: Cursor[T]) -> Connection:
        self._node = self._link.node
        opening = cursor.resume()
        target = Request("read", "GET", "/v1/stream", opening.query).encode_target()
        headers = {**self._link.headers, **_WHOLE_ENTRIES, **_history_header(opening.history)}
        self._connection = await self._node.dial()
        response = await upgrade(self._connection, target, headers)
        if response.status != 101:
            raise self._explain(response_error(self._node.address, response))
        self._link.note_success()
        self._connected_at = now()
        if opening.message is not None:
            await WebSocket(self._connection, SILENCE_SECONDS).send(encode_json(opening.message))
        return self._connection

    def _explain(self, refusal: QuorateError) -> QuorateError:
        lacking = " or ".join(_unknown_features(refusal))
        if not lacking:
            return refusal
        # During an upgrade, a node that has served this stream will return.
        return QuorateError(
            "upgrade-required" if self._connected_at is None else "unreachable",
            f"{self._node.address} is too old: its stream does not know {lacking}; upgrade it",
        )


def _unknown_features(refusal: QuorateError) -> list[str]:
    """Returns the parts of the request that a node refuses because it is of an older release."""
    faults = [f"{one['pointer']} {one.get('code')}" for one in refusal.problem.get("errors", ())]
    names = re.findall(r"/query/(watch|fact|subject|actor|since) unknown\b", " ".join(faults))
    return ["group=job/*"] if "has no group job/*" in refusal.detail else [f"{n}=" for n in names]


def _history_header(history: str | None) -> dict[str, str]:
    """The history is a header, because nodes of the first release refuse the parameter."""
    if history is None:
        return {}
    if not re.fullmatch(r"[!-~]+", history):
        raise invalid(f"{history!r} is not a history id")
    return {"quorate-history": history}


def _check_frame(node: Node, frame: Any) -> dict[str, Any]:
    if not isinstance(frame, dict):
        detail = f"{node.address} does not send the messages of a Quorate node"
        raise QuorateError("not-understood", detail)
    if frame.get("kind") == "error":
        raise problem_error(frame.get("problem")) or QuorateError("unreachable", str(frame))
    return frame


def _stream_error(node: Node, error: OSError) -> QuorateError:
    if isinstance(error, WebSocketClosed) and error.code == _TOKEN_GONE:
        detail = f"{node.address} no longer accepts the access token; connect with a new one"
        return QuorateError("unauthenticated", detail, {"status": 401})
    return network_error(node.address, error, is_sent=False)
