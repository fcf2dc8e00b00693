"""A server that plays given frames, for sequences that a real node cannot be made to send."""

from __future__ import annotations

import json
import re
import socket
from base64 import b64encode
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from hashlib import sha1
from typing import Any, Union
from urllib.parse import parse_qsl, urlsplit

from .support import in_background

#: The frames of a websocket, which then breaks; or the body of a plain response.
Reply = Union[list[dict[str, Any]], dict[str, Any]]


@dataclass(frozen=True)
class Asked:
    path: str
    query: dict[str, str]
    headers: dict[str, str]


@contextmanager
def scripted(*replies: Reply) -> Iterator[tuple[str, list[Asked]]]:
    """Gives each connection the next reply. Yields the address, and the requests so far."""
    asked: list[Asked] = []
    with socket.create_server(("127.0.0.1", 0)) as listener:
        in_background(lambda: _serve(listener, replies, asked))
        yield f"http://127.0.0.1:{listener.getsockname()[1]}", asked
        with suppress(OSError):
            listener.shutdown(socket.SHUT_RDWR)


def unknown_parameter(name: str) -> Reply:
    """Returns what release 0.3.0 responds to a parameter that it lacks."""
    fault = {"pointer": f"/query/{name}", "code": "unknown", "detail": "no such field"}
    return {"status": 400, "code": "validation-failed", "detail": "1 fault", "errors": [fault]}


def _serve(listener: socket.socket, replies: Sequence[Reply], asked: list[Asked]) -> None:
    for reply in replies:
        with listener.accept()[0] as connection:
            head = connection.recv(65536).decode()
            target = urlsplit(head.split()[1])
            headers = dict(re.findall(r"^(\S+): (.*)\r$", head, re.MULTILINE))
            asked.append(Asked(target.path, dict(parse_qsl(target.query)), headers))
            is_stream = isinstance(reply, list)
            connection.sendall(_stream(reply, headers) if is_stream else _response(reply))


def _response(value: Any) -> bytes:
    head = f"HTTP/1.0 {value.get('status', 200)} -\r\ncontent-type: application/json\r\n\r\n"
    return (head + json.dumps(value)).encode()


def _stream(frames: Any, headers: dict[str, str]) -> bytes:
    key = headers["sec-websocket-key"] + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
    proof = b64encode(sha1(key.encode()).digest())
    texts = [json.dumps(frame).encode() for frame in frames]
    framed = b"".join(b"\x81\x7f" + len(text).to_bytes(8, "big") + text for text in texts)
    return b"HTTP/1.1 101 -\r\nsec-websocket-accept: %b\r\n\r\n%b" % (proof, framed)
