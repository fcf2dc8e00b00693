"""Byte streams over TCP and TLS.

They use the socket calls of the event loop, not its transports. The transports of Python 3.9 cannot
run TLS inside TLS, which a node behind an HTTPS proxy needs.
"""

from __future__ import annotations

import asyncio
import os
import socket
import ssl
from collections.abc import Callable
from contextlib import ExitStack, suppress
from typing import Any, Protocol, TypeVar
from weakref import WeakSet

from .._core.tasks import in_thread, within
from ..errors import invalid
from .address import Address

T = TypeVar("T")

CHUNK_BYTES = 256 * 1024
#: The time for one address of a host name, if the name has another address after it.
NEXT_ADDRESS_SECONDS = 2.0

_sockets: WeakSet[socket.socket] = WeakSet()


class Wire(Protocol):
    async def receive(self) -> bytes:
        """Returns the next bytes, or none at the end of the stream."""

    async def send(self, data: bytes) -> None: ...

    def is_quiet(self) -> bool:
        """Reports whether the peer has neither sent anything nor closed the connection."""

    def close(self) -> None: ...


class TcpWire:
    def __init__(self, connected: socket.socket) -> None:
        self._socket = connected

    async def receive(self) -> bytes:
        return await asyncio.get_running_loop().sock_recv(self._socket, CHUNK_BYTES)

    async def send(self, data: bytes) -> None:
        await asyncio.get_running_loop().sock_sendall(self._socket, data)

    def is_quiet(self) -> bool:
        try:
            self._socket.recv(1, socket.MSG_PEEK)
        except OSError as error:
            return isinstance(error, BlockingIOError)
        return False

    def close(self) -> None:
        self._socket.close()


class TlsWire:
    def __init__(self, inner: Wire, context: ssl.SSLContext, host: str) -> None:
        self._inner = inner
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._tls = context.wrap_bio(self._incoming, self._outgoing, server_hostname=host)

    async def shake_hands(self) -> None:
        await self._drive(self._tls.do_handshake)

    async def receive(self) -> bytes:
        try:
            return await self._drive(lambda: self._tls.read(CHUNK_BYTES))
        except (ssl.SSLEOFError, ssl.SSLZeroReturnError):
            return b""

    async def send(self, data: bytes) -> None:
        await self._drive(lambda: self._tls.write(data))

    def is_quiet(self) -> bool:
        return self._incoming.pending == 0 and self._inner.is_quiet()

    def close(self) -> None:
        self._inner.close()

    async def _drive(self, step: Callable[[], T]) -> T:
        while True:
            with suppress(ssl.SSLWantReadError):
                result = step()
                await self._flush()
                return result
            await self._flush()
            await self._fill()

    async def _flush(self) -> None:
        if self._outgoing.pending:
            await self._inner.send(self._outgoing.read())

    async def _fill(self) -> None:
        data = await self._inner.receive()
        if data:
            self._incoming.write(data)
        else:
            self._incoming.write_eof()


def create_tls_context(ca_file: str) -> ssl.SSLContext:
    """Trusts the authorities of the system, and those in `ca_file`."""
    context = ssl.create_default_context()
    # Python 3.13 refuses authorities without a key usage, which the other clients accept.
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    try:
        if ca_file:
            context.load_verify_locations(ca_file)
    except OSError as error:
        raise invalid(
            f"{ca_file} has no usable certificates ({error}); "
            "name a PEM file in NODE_EXTRA_CA_CERTS or ca_file"
        ) from None
    return context


async def connect(address: Address) -> TcpWire:
    *earlier, last = await _resolve(address)
    for family, target in earlier:
        with suppress(OSError):
            return await within(NEXT_ADDRESS_SECONDS, _connect_to(family, target))
    return await _connect_to(*last)


async def _resolve(address: Address) -> list[tuple[int, Any]]:
    def look_up(flags: int) -> list[tuple[int, Any]]:
        found = socket.getaddrinfo(address.host, address.port, type=socket.SOCK_STREAM, flags=flags)
        return [(family, target) for family, _, _, _, target in found]

    with suppress(socket.gaierror):
        return look_up(socket.AI_NUMERICHOST)
    return await in_thread(lambda: look_up(0))


async def _connect_to(family: int, target: Any) -> TcpWire:
    with ExitStack() as on_error:
        opened = on_error.enter_context(socket.socket(family, socket.SOCK_STREAM))
        _sockets.add(opened)
        opened.setblocking(False)
        opened.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        await asyncio.get_running_loop().sock_connect(opened, target)
        on_error.pop_all()
    return TcpWire(opened)


def _close_inherited() -> None:
    """A child that kept these sockets open would hide from the nodes that its parent is gone."""
    for inherited in list(_sockets):
        with suppress(OSError):
            inherited.close()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_close_inherited)
