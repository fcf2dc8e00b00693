"""Chooses the proxy for an address, by the same rules as the `quorate` command."""

from __future__ import annotations

import re
from base64 import b64encode
from collections.abc import Mapping
from dataclasses import dataclass
from ipaddress import ip_address
from urllib.parse import unquote_to_bytes, urlsplit

from ..errors import invalid
from .address import Address, address_of


@dataclass(frozen=True)
class Proxy:
    address: Address
    #: The value of `Proxy-Authorization`, or an empty string.
    credentials: str

    @property
    def headers(self) -> dict[str, str]:
        return {"proxy-authorization": self.credentials} if self.credentials else {}


@dataclass(frozen=True)
class Proxies:
    plain: Proxy | None = None
    secure: Proxy | None = None
    exemptions: tuple[str, ...] = ()

    def choose(self, address: Address) -> Proxy | None:
        if any(_exempts(entry, address) for entry in self.exemptions):
            return None
        return self.secure if address.is_secure else self.plain


def is_proxy_enabled(env: Mapping[str, str]) -> bool:
    flags = re.findall(r"(?<!\S)--(no-)?use-env-proxy(?!\S)", env.get("NODE_OPTIONS", ""))
    return flags[-1] == "" if flags else env.get("NODE_USE_ENV_PROXY") == "1"


def read_proxies(env: Mapping[str, str]) -> Proxies:
    exemptions = tuple(re.findall(r"[^\s,]+", _variable(env, "no_proxy").lower()))
    return Proxies(_read_proxy(env, "http_proxy"), _read_proxy(env, "https_proxy"), exemptions)


def _variable(env: Mapping[str, str], lowercase: str) -> str:
    return env.get(lowercase, "").strip() or env.get(lowercase.upper(), "").strip()


def _read_proxy(env: Mapping[str, str], name: str) -> Proxy | None:
    text = _variable(env, name)
    if text == "":
        return None
    try:
        url = urlsplit(text if "://" in text else f"http://{text}")
        secret = b64encode(unquote_to_bytes(f"{url.username}:{url.password or ''}")).decode()
        return Proxy(address_of(url), f"Basic {secret}" if url.username else "")
    except ValueError:
        # The value may contain a password, so it is not shown.
        raise invalid(
            f"{name.upper()} is not the address of a proxy; write it like http://proxy:3128"
        ) from None


def _exempts(entry: str, address: Address) -> bool:
    with_port = re.fullmatch(r"(\[.*\]|[^:]*):(\d+)", entry)
    pattern, port = with_port.groups() if with_port else (entry, address.port)
    return int(port) == address.port and _covers(pattern.strip("[]"), address.host)


def _covers(pattern: str, host: str) -> bool:
    if pattern.startswith("*."):
        return host.endswith(pattern[1:])
    if pattern.startswith("."):
        return f".{host}".endswith(pattern)
    return pattern in ("*", host) or _is_in_range(pattern, host)


def _is_in_range(pattern: str, host: str) -> bool:
    first, _, last = pattern.partition("-")
    try:
        low, own, high = ip_address(first), ip_address(host), ip_address(last or first)
    except ValueError:
        return False
    return low.version == own.version == high.version and int(low) <= int(own) <= int(high)
