"""Opens connections to nodes, directly or through a proxy."""

from __future__ import annotations

import ssl
from contextlib import ExitStack
from functools import cached_property

from .address import Address
from .http import Connection
from .proxy import Proxies, Proxy
from .wire import TlsWire, Wire, connect, create_tls_context


class ProxyError(OSError):
    """A proxy failed before the request was sent. The message has no credentials."""


class TunnelRefused(ProxyError):
    pass


class Dialer:
    def __init__(self, proxies: Proxies, ca_file: str) -> None:
        self._proxies = proxies
        self._ca_file = ca_file

    async def dial(self, address: Address) -> Connection:
        proxy = self._proxies.choose(address)
        if proxy is None:
            return _connection_to(address, await self._open(address))
        try:
            return _connection_to(address, await self._open_tunnel(proxy, address))
        except TunnelRefused:
            if address.is_secure:
                raise
        # Many proxies allow tunnels only to port 443, but forward plain HTTP.
        headers = {"host": address.authority, **proxy.headers}
        return Connection(await self._open_proxy(proxy), str(address), headers)

    @cached_property
    def _context(self) -> ssl.SSLContext:
        return create_tls_context(self._ca_file)

    async def _open(self, address: Address) -> Wire:
        return await self._secure(await connect(address), address)

    async def _secure(self, wire: Wire, address: Address) -> Wire:
        if not address.is_secure:
            return wire
        with ExitStack() as on_error:
            on_error.callback(wire.close)
            secured = TlsWire(wire, self._context, address.host)
            await secured.shake_hands()
            on_error.pop_all()
        return secured

    async def _open_proxy(self, proxy: Proxy) -> Wire:
        try:
            return await self._open(proxy.address)
        except OSError as error:
            raise ProxyError(f"the proxy {proxy.address} does not answer: {error}") from error

    async def _open_tunnel(self, proxy: Proxy, address: Address) -> Wire:
        wire = await self._open_proxy(proxy)
        with ExitStack() as on_error:
            on_error.callback(wire.close)
            headers = {"host": address.authority, **proxy.headers}
            response = await Connection(wire, "", {}).request("CONNECT", address.authority, headers)
            _check_tunnel(proxy, response.status)
            on_error.pop_all()
        return await self._secure(wire, address)


def _connection_to(address: Address, wire: Wire) -> Connection:
    return Connection(wire, address.prefix, {"host": address.authority})


def _check_tunnel(proxy: Proxy, status: int) -> None:
    start = f"the proxy {proxy.address} answers {status}"
    if status == 407:
        raise ProxyError(f"{start}; check its user and password")
    if status >= 500 and status != 501:
        raise ProxyError(start)
    if status >= 300:
        raise TunnelRefused(f"{start}; check that it allows this host and port")
