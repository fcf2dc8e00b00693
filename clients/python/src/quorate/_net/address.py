"""The address of a node or of a proxy."""

from __future__ import annotations

import re
from dataclasses import dataclass
from urllib.parse import SplitResult, quote, urlsplit

from ..errors import invalid

_IS_SECURE = {"http": False, "ws": False, "https": True, "wss": True}


@dataclass(frozen=True)
class Address:
    is_secure: bool
    host: str
    port: int
    #: The path under which a reverse proxy serves the node, without a trailing slash.
    prefix: str = ""

    @property
    def authority(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"

    @property
    def origin(self) -> str:
        return f"{'https' if self.is_secure else 'http'}://{self.authority}"

    def __str__(self) -> str:
        return self.origin + self.prefix


def address_of(url: SplitResult) -> Address:
    """Raises ValueError if the URL names no HTTP server."""
    if url.scheme not in _IS_SECURE or not re.fullmatch(r"[\w.:%-]+", url.hostname or ""):
        raise ValueError("not the URL of an HTTP server")
    is_secure = _IS_SECURE[url.scheme]
    host = str(url.hostname).encode("idna").decode()
    # An address that was copied from the docs may end with /v1, which each request adds itself.
    prefix = quote(re.sub(r"(?:/v1)?/*$", "", url.path), safe="/%")
    return Address(is_secure, host, url.port or (443 if is_secure else 80), prefix)


def parse_address(text: str) -> Address:
    """Parses the URL of a node. `host:port` means HTTP."""
    if re.match(r"(?:\w+://)?[^/]*@", text):
        raise invalid(
            "an address has a user or a password; remove them, and pass a token in QUORATE_TOKEN"
        )
    try:
        return address_of(urlsplit(re.sub(r"^(?=[^/]+:\d+/?$)", "http://", text)))
    except ValueError:
        raise invalid(f"{text!r} is not an address; write it like http://127.0.0.1:8770") from None
