"""One HTTP/1.1 connection (RFC 9112). `http.client` blocks, and cannot be cancelled."""

from __future__ import annotations

import re
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass

from .wire import Wire

LINE_BYTES_MAX = 64 * 1024
HEADERS_MAX = 200
#: Far above the largest response of a node.
BODY_BYTES_MAX = 256 * 1024 * 1024


class ProtocolError(OSError):
    """The peer does not follow HTTP or the websocket protocol."""


@dataclass
class Response:
    status: int
    #: By their names in lower case.
    headers: Mapping[str, str]
    body: bytes = b""


class Connection:
    def __init__(self, wire: Wire, prefix: str, headers: Mapping[str, str]) -> None:
        """`prefix` goes before each path, and `headers` go with each request."""
        self.wire = wire
        self._prefix = prefix
        self._headers = headers
        self._buffer = bytearray()
        self._is_ending = False

    @property
    def is_reusable(self) -> bool:
        return not self._is_ending and not self._buffer and self.wire.is_quiet()

    async def request(
        self, method: str, path: str, headers: Mapping[str, str], body: bytes = b""
    ) -> Response:
        """Sends a request, and returns the response without its body."""
        length = {} if method in ("GET", "CONNECT") else {"content-length": str(len(body))}
        fields = {**self._headers, **headers, **length}
        lines = [f"{method} {self._prefix}{path} HTTP/1.1", *map(": ".join, fields.items())]
        # A server that refuses a large body responds and closes before it has read all of it.
        with suppress(ConnectionError):
            await self.wire.send("\r\n".join([*lines, "", ""]).encode("ascii") + body)
        response = await self._read_head()
        while response.status in (100, 102, 103):
            response = await self._read_head()
        return response

    async def read_body(self, response: Response) -> Response:
        headers = response.headers
        if "chunked" in headers.get("transfer-encoding", "").lower():
            response.body = await self._read_chunks()
        elif "content-length" in headers:
            response.body = await self.read(_number(headers["content-length"], 10))
        elif response.status not in (204, 304):
            response.body = await self._read_to_end()
        return response

    async def read(self, count: int) -> bytes:
        _check_size(count, BODY_BYTES_MAX)
        while len(self._buffer) < count:
            await self._fill()
        data = bytes(self._buffer[:count])
        del self._buffer[:count]
        return data

    async def _fill(self) -> None:
        data = await self.wire.receive()
        if not data:
            raise ConnectionResetError("the connection was closed")
        self._buffer += data

    async def _read_line(self) -> str:
        while (end := self._buffer.find(b"\n")) < 0:
            _check_size(len(self._buffer), LINE_BYTES_MAX)
            await self._fill()
        return (await self.read(end + 1)).decode("latin-1").strip()

    async def _read_head(self) -> Response:
        start = re.match(r"HTTP/1\.(\d) (\d{3})", await self._read_line())
        if start is None:
            raise ProtocolError("the response is not HTTP")
        headers = await self._read_fields()
        self._is_ending = start[1] == "0" or "close" in headers.get("connection", "").lower()
        return Response(int(start[2]), headers)

    async def _read_fields(self) -> dict[str, str]:
        fields: dict[str, str] = {}
        while line := await self._read_line():
            name, _, value = line.partition(":")
            fields[name.lower()] = value.strip()
            _check_size(len(fields), HEADERS_MAX)
        return fields

    async def _read_chunks(self) -> bytes:
        body = bytearray()
        while size := _number((await self._read_line()).partition(";")[0], 16):
            _check_size(len(body) + size, BODY_BYTES_MAX)
            body += await self.read(size)
            await self._read_line()
        await self._read_fields()
        return bytes(body)

    async def _read_to_end(self) -> bytes:
        self._is_ending = True
        while data := await self.wire.receive():
            self._buffer += data
            _check_size(len(self._buffer), BODY_BYTES_MAX)
        return await self.read(len(self._buffer))


def _number(text: str, base: int) -> int:
    try:
        return int(text, base)
    except ValueError:
        raise ProtocolError("the response has a wrong length") from None


def _check_size(size: int, limit: int) -> None:
    if not 0 <= size <= limit:
        raise ProtocolError("the response is too large")
