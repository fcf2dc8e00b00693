"""The settings of a client, from its arguments and from the environment."""

from __future__ import annotations

import os
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from ._net.address import Address, parse_address
from ._net.proxy import Proxies, is_proxy_enabled, read_proxies
from .errors import invalid

DEFAULT_URL = "http://127.0.0.1:8770"
ADDRESSES_MAX = 100

_QUOTED = re.compile(r"""(?:"([^"]*)"|'([^']*)'|“([^”]*)”)(?:\s+#.*)?""")
_COMMENT = re.compile(r"(?:\s+#(?!\d)|^#\s).*", re.DOTALL)


@dataclass(frozen=True)
class Settings:
    """Clients with equal settings share their connections and sessions."""

    addresses: tuple[Address, ...]
    token: str = field(repr=False)
    timeout: float | None
    ca_file: str
    proxies: Proxies = field(repr=False)


def read_settings(
    urls: str | Sequence[str] | None,
    *,
    token: str | None,
    timeout: float | None,
    ca_file: str | os.PathLike[str] | None,
    use_proxy: bool | None,
) -> Settings:
    env = os.environ
    is_proxied = is_proxy_enabled(env) if use_proxy is None else use_proxy
    return Settings(
        addresses=_read_addresses(
            _variable(env, "QUORATE_URL") or DEFAULT_URL if urls is None else urls
        ),
        token=_read_token(_variable(env, "QUORATE_TOKEN") if token is None else token),
        timeout=timeout,
        ca_file=os.fspath(env.get("NODE_EXTRA_CA_CERTS", "") if ca_file is None else ca_file),
        proxies=read_proxies(env) if is_proxied else Proxies(),
    )


def _variable(env: Mapping[str, str], name: str) -> str:
    """Strips quotes and comments, which Docker and Kubernetes pass through from env files."""
    text = env.get(name, "").strip()
    quoted = _QUOTED.fullmatch(text)
    return ("".join(quoted.groups("")) if quoted else _COMMENT.sub("", text)).strip()


def _read_addresses(urls: str | Sequence[str]) -> tuple[Address, ...]:
    parts = re.split(r"[,\n]", urls if isinstance(urls, str) else ",".join(urls))
    addresses = tuple(parse_address(part.strip()) for part in parts if part.strip())
    if not 1 <= len(addresses) <= ADDRESSES_MAX:
        raise invalid(f"a client needs 1 to {ADDRESSES_MAX} addresses")
    return addresses


def _read_token(text: str) -> str:
    # A token that was read from a file often ends with a newline.
    token = text.strip()
    if not re.fullmatch(r"[!-~]*", token):
        raise invalid(
            "the access token has a space or a character that is not ASCII; "
            'copy only the token, without "Bearer"'
        )
    return token
