"""A TCP relay on loopback that plays a bad network, or an HTTP proxy."""

from __future__ import annotations

import selectors
import socket
import ssl
import threading
from collections.abc import Callable
from contextlib import suppress


def _start(target: Callable[..., object], *args: object) -> None:
    threading.Thread(target=target, args=args, daemon=True).start()


class Relay:
    def __init__(self, port: int, tls: ssl.SSLContext | None = None) -> None:
        #: The port behind the relay.
        self.target = port
        #: While true, connections are closed at once.
        self.is_cut = False
        #: While true, nothing is passed on, and connections stay open.
        self.is_silent = False
        #: Responses to the requests that contain these bytes are lost, and the link is cut.
        self.cut_after: bytes | None = None
        #: Responses to the requests that contain these bytes never arrive.
        self.swallow: bytes | None = None
        self.swallowed = 0
        self.requests: list[bytes] = []
        self._tls = tls
        self._sockets: set[socket.socket] = set()
        self._listener = socket.create_server(("127.0.0.1", 0), backlog=1024)
        self.port = self._listener.getsockname()[1]
        self.url = f"http://127.0.0.1:{self.port}"
        _start(self._accept)

    def cut(self) -> None:
        self.is_cut = True
        for each in list(self._sockets):
            _hang_up(each)

    def mend(self) -> None:
        self.cut_after = self.swallow = None
        self.is_cut = self.is_silent = False

    def close(self) -> None:
        self.cut()
        _hang_up(self._listener)
        self._listener.close()

    def greet(self, client: socket.socket) -> bytes | None:
        """Returns the first bytes for the node, or None to refuse the connection."""
        return b""

    def _accept(self) -> None:
        with suppress(OSError):
            while True:
                _start(self._serve, self._listener.accept()[0])

    def _serve(self, accepted: socket.socket) -> None:
        with suppress(OSError), accepted, self._secure(accepted) as client:
            self._sockets.add(client)
            first = None if self.is_cut else self.greet(client)
            if first is not None:
                self._join(client, first)

    def _secure(self, client: socket.socket) -> socket.socket:
        return client if self._tls is None else self._tls.wrap_socket(client, server_side=True)

    def _join(self, client: socket.socket, first: bytes) -> None:
        with socket.create_connection(("127.0.0.1", self.target)) as node:
            node.sendall(first)
            request = b""
            while data := _receive_any(client, node):
                source, chunk = data
                if source is client:
                    request = chunk
                    self.requests.append(chunk)
                if self._passes(request, is_response=source is node):
                    (node if source is client else client).sendall(chunk)

    def _passes(self, request: bytes, *, is_response: bool) -> bool:
        if is_response and self.cut_after is not None and self.cut_after in request:
            self.cut()
            return False
        if is_response and self.swallow is not None and self.swallow in request:
            self.swallowed += 1
            return False
        return not self.is_silent


class Proxy(Relay):
    """Connects only to its target, whatever host a request names."""

    allows_tunnels = True

    def greet(self, client: socket.socket) -> bytes | None:
        head = client.recv(65536)
        self.requests.append(head)
        if not head.startswith(b"CONNECT"):
            return head
        client.sendall(b"HTTP/1.1 %d -\r\n\r\n" % (200 if self.allows_tunnels else 403))
        return b"" if self.allows_tunnels else None


def _receive_any(*sources: socket.socket) -> tuple[socket.socket, bytes] | None:
    with selectors.PollSelector() as selector:
        for source in sources:
            selector.register(source, selectors.EVENT_READ, source)
        ready: socket.socket = selector.select()[0][0].data
    chunk = ready.recv(1 << 20)
    return (ready, chunk) if chunk else None


def _hang_up(connection: socket.socket) -> None:
    with suppress(OSError):
        connection.shutdown(socket.SHUT_RDWR)
