"""Sends single attempts to one node, over connections that are kept open between requests."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping
from contextlib import ExitStack, suppress
from dataclasses import dataclass, replace
from typing import Any

from .._net.address import Address
from .._net.dialer import Dialer
from .._net.http import Connection, Response
from ..errors import QuorateError
from .failures import network_error, parse_json, response_error
from .runtime import runtime
from .tasks import within

IDLE_CONNECTIONS_MAX = 64
#: Below the 72 s after which a node closes an idle connection, and the 60 s of many proxies.
IDLE_SECONDS = 30.0
#: While a node holds requests, it is asked this often whether it is alive, and has this long.
PROBE_EVERY_SECONDS = 2.0
PROBE_SECONDS = 5.0


@dataclass(frozen=True)
class Attempt:
    method: str
    target: str
    headers: Mapping[str, str]
    body: bytes
    seconds: float
    #: If true, the attempt ends early when the node stops responding to probes.
    is_watched: bool = False
    #: Called before the first byte is sent.
    on_send: Callable[[], object] = lambda: None


@dataclass(frozen=True)
class Reply:
    #: The parsed JSON, or the text or bytes of another media type.
    value: Any
    headers: Mapping[str, str]


class Node:
    def __init__(self, address: Address, dialer: Dialer) -> None:
        self.address = address
        self._dialer = dialer
        self._idle: dict[Connection, asyncio.TimerHandle] = {}
        self._watched = 0
        self._watch: asyncio.Task[None] | None = None

    async def dial(self) -> Connection:
        return await self._dialer.dial(self.address)

    async def send(self, attempt: Attempt) -> Reply:
        """Returns the reply of a success. Raises QuorateError otherwise."""
        sent: list[object] = []
        noted = replace(attempt, on_send=lambda: sent.append(attempt.on_send()))
        try:
            response = await (self._watched_exchange if attempt.is_watched else self._timed)(noted)
        except OSError as error:
            raise network_error(self.address, error, is_sent=bool(sent)) from None
        return Reply(self._value_of(response), response.headers)

    def _value_of(self, response: Response) -> Any:
        media_type = response.headers.get("content-type", "")
        value = parse_json(response.body) if "json" in media_type else None
        if response.status != 200 or (value is None and "quorate-node" not in response.headers):
            raise response_error(self.address, response)
        if value is not None:
            return value
        return response.body.decode() if media_type.startswith("text/") else response.body

    async def _timed(self, attempt: Attempt) -> Response:
        return await within(attempt.seconds, self._exchange(attempt))

    async def _watched_exchange(self, attempt: Attempt) -> Response:
        if self._watch is None or self._watch.done():
            self._watch = runtime().spawn(self._probe_until_silent())
        self._watched += 1
        try:
            return await within(attempt.seconds, self._exchange(attempt), unless=self._watch)
        finally:
            self._watched -= 1

    async def _probe_until_silent(self) -> None:
        """Tells a frozen node from one that holds a request. One probe serves all requests."""
        probe = Attempt("GET", "/livez", {}, b"", PROBE_SECONDS)
        await asyncio.sleep(PROBE_EVERY_SECONDS)
        with suppress(TimeoutError):
            while self._watched > 0:
                await self._probe(probe)
                await asyncio.sleep(PROBE_EVERY_SECONDS)

    async def _probe(self, probe: Attempt) -> None:
        """Raises only TimeoutError. A node that has died breaks the held requests by itself."""
        try:
            await self._timed(probe)
        except TimeoutError:
            raise
        except (OSError, QuorateError):
            return

    async def _exchange(self, attempt: Attempt) -> Response:
        connection = self._take_idle() or await self.dial()
        with ExitStack() as on_error:
            on_error.callback(connection.wire.close)
            attempt.on_send()
            head = await connection.request(
                attempt.method, attempt.target, attempt.headers, attempt.body
            )
            response = await connection.read_body(head)
            on_error.pop_all()
        self._keep(connection)
        return response

    def _take_idle(self) -> Connection | None:
        while self._idle:
            connection, timer = self._idle.popitem()
            timer.cancel()
            if connection.is_reusable:
                return connection
            connection.wire.close()
        return None

    def _keep(self, connection: Connection) -> None:
        if connection.is_reusable and len(self._idle) < IDLE_CONNECTIONS_MAX:
            loop = asyncio.get_running_loop()
            self._idle[connection] = loop.call_later(IDLE_SECONDS, self._expire, connection)
        else:
            connection.wire.close()

    def _expire(self, connection: Connection) -> None:
        del self._idle[connection]
        connection.wire.close()
