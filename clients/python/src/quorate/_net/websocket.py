"""A websocket client (RFC 6455), without extensions."""

from __future__ import annotations

import os
from base64 import b64encode
from collections.abc import Mapping
from contextlib import suppress
from hashlib import sha1
from itertools import cycle
from operator import xor

from .._core.tasks import within
from .http import BODY_BYTES_MAX, Connection, ProtocolError, Response

_GUID = b"258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
_TEXT, _CLOSE, _PING, _PONG = 0x1, 0x8, 0x9, 0xA
_FINAL = _MASKED = 0x80
#: The bytes that follow these values of the length field.
_LENGTH_BYTES = {126: 2, 127: 8}
#: Silence is measured for each piece, so that a large frame may take long on a slow link.
_PIECE_BYTES = 64 * 1024


class WebSocketClosed(ConnectionError):
    def __init__(self, code: int) -> None:
        super().__init__(f"the stream was closed with code {code}")
        self.code = code


async def upgrade(connection: Connection, path: str, headers: Mapping[str, str]) -> Response:
    """Asks for a websocket. A response with another status than 101 is a refusal, with its body."""
    key = b64encode(os.urandom(16))
    asked = {
        "connection": "Upgrade",
        "upgrade": "websocket",
        "sec-websocket-version": "13",
        "sec-websocket-key": key.decode(),
    }
    response = await connection.request("GET", path, {**headers, **asked})
    if response.status != 101:
        return await connection.read_body(response)
    proof = b64encode(sha1(key + _GUID, usedforsecurity=False).digest()).decode()
    if response.headers.get("sec-websocket-accept") != proof:
        raise ProtocolError("the response is not the handshake of a websocket")
    return response


class WebSocket:
    def __init__(self, connection: Connection, silence_seconds: float) -> None:
        self._connection = connection
        self._silence_seconds = silence_seconds

    async def receive(self) -> bytes:
        """Returns the next message, and answers pings meanwhile. Raises OSError at the end."""
        message = bytearray()
        while True:
            start, payload = await self._read_frame(BODY_BYTES_MAX - len(message))
            if start & _CLOSE:
                await self._handle_control(start & 0xF, payload)
                continue
            message += payload
            if start & _FINAL:
                return bytes(message)

    async def send(self, text: bytes) -> None:
        await self._send_frame(_TEXT, text)

    async def _read_frame(self, bytes_max: int) -> tuple[int, bytes]:
        start, length = await self._read(2)
        if start & 0x70 or length & _MASKED:
            raise ProtocolError("a frame of the websocket is masked, or uses an extension")
        if length in _LENGTH_BYTES:
            length = int.from_bytes(await self._read(_LENGTH_BYTES[length]), "big")
        if length > (125 if start & _CLOSE else bytes_max):
            raise ProtocolError("a frame of the websocket is too large")
        return start, await self._read(length)

    async def _read(self, count: int) -> bytes:
        sizes = (min(_PIECE_BYTES, count - at) for at in range(0, count, _PIECE_BYTES))
        read, seconds = self._connection.read, self._silence_seconds
        return b"".join([await within(seconds, read(size)) for size in sizes])

    async def _handle_control(self, opcode: int, payload: bytes) -> None:
        if opcode == _PING:
            await self._send_frame(_PONG, payload)
        elif opcode == _CLOSE:
            await self._send_frame(_CLOSE, payload[:2])
            raise WebSocketClosed(int.from_bytes(payload[:2], "big"))

    async def _send_frame(self, opcode: int, payload: bytes) -> None:
        mask = os.urandom(4)
        masked = bytes(map(xor, payload, cycle(mask)))
        frame = bytes([_FINAL | opcode]) + _encode_length(len(payload)) + mask + masked
        # Frames that have arrived can still be read after the peer has closed.
        with suppress(ConnectionError):
            await within(self._silence_seconds, self._connection.wire.send(frame))


def _encode_length(length: int) -> bytes:
    if length < 126:
        return bytes([_MASKED | length])
    field = 126 if length < 2**16 else 127
    return bytes([_MASKED | field]) + length.to_bytes(_LENGTH_BYTES[field], "big")
