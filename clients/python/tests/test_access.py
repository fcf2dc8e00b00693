"""Settings from the environment, TLS, access tokens and proxies."""

from __future__ import annotations

import json
import ssl
import subprocess
from collections.abc import Iterator
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

import pytest

from quorate import Client
from quorate._net.address import parse_address
from quorate._net.proxy import read_proxies

from .nodes import PATIENCE_SECONDS, Cluster, NodeProcess, until
from .relay import Proxy
from .support import in_background, refusal_of

ADMIN, MACHINE = "quorate_" + "a" * 43, "quorate_" + "m" * 43


@dataclass(frozen=True)
class SecureNode:
    url: str
    port: int
    certificate: Path
    key: Path


@pytest.fixture(scope="module")
def secure(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SecureNode]:
    folder = tmp_path_factory.mktemp("secure")
    certificate, key, tokens = folder / "node.crt", folder / "node.key", folder / "tokens.json"
    make = (
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 2 "
        "-subj /CN=node -addext subjectAltName=IP:127.0.0.1 -keyout node.key -out node.crt"
    )
    subprocess.run(make.split(), cwd=folder, check=True, capture_output=True)
    entries = [
        {"actor": "ann", "role": "admin", "token": ADMIN},
        {"node": "gpu-7", "token": MACHINE},
    ]
    tokens.touch(0o600)
    tokens.write_text(json.dumps(entries))
    files = {"HTTP_TLS_CERT": certificate, "HTTP_TLS_KEY": key, "AUTH_TOKENS_FILE": tokens}
    node = NodeProcess(folder, "secure", {name: str(path) for name, path in files.items()})
    try:
        until(node.is_listening)
        yield SecureNode(f"https://127.0.0.1:{node.port}", node.port, certificate, key)
    finally:
        node.kill()


def add_and_follow(client: Client, name: str) -> None:
    with client.subscribe(types=["add_work"]) as entries:
        client.work.add(work_id=name, queue=name, config={"text": "x" * 50_000})
        assert next(entries)["data"]["work_id"] == name


def test_address_token_and_authority_come_from_the_environment(
    secure: SecureNode, name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("QUORATE_URL", f'"{secure.url}/v1/"')
    monkeypatch.setenv("QUORATE_TOKEN", f"{ADMIN}  # of Ann")
    monkeypatch.setenv("NODE_EXTRA_CA_CERTS", str(secure.certificate))
    add_and_follow(Client(), name)
    assert ADMIN not in repr(Client()) + repr(vars(Client()))


def test_errors_of_access_name_their_remedy(secure: SecureNode) -> None:
    untrusted = refusal_of(Client(secure.url, token=ADMIN).work.add)
    assert (untrusted.code, "NODE_EXTRA_CA_CERTS" in untrusted.detail) == ("unreachable", True)
    other_name = Client(f"https://localhost:{secure.port}", ca_file=secure.certificate)
    assert "not trusted" in refusal_of(other_name.work.stats).detail
    anonymous = Client(secure.url, ca_file=secure.certificate)
    assert refusal_of(anonymous.work.add).code == "unauthenticated"
    assert refusal_of(anonymous.subscribe().__enter__).code == "unauthenticated"
    assert "missing.pem" in refusal_of(Client(secure.url, ca_file="missing.pem").work.add).detail


def test_a_worker_needs_only_the_token_of_its_machine(secure: SecureNode, name: str) -> None:
    admin = Client(secure.url, token=ADMIN, ca_file=secure.certificate)
    machine = Client(secure.url, token=MACHINE, ca_file=secure.certificate)
    first = admin.work.add(queue=name)
    second = admin.work.add(queue=name, depends_on=[first])
    worker = machine.worker(queues=[name], node_id="gpu-7")
    run = in_background(
        lambda: worker.run(lambda item, _: {"of": list(machine.work.dependencies(item["work_id"]))})
    )
    assert admin.work.wait(second, timeout=PATIENCE_SECONDS)["result"] == {"of": [first]}
    worker.drain()
    run.result(PATIENCE_SECONDS)


@pytest.mark.parametrize("scheme", ["http", "https"])
def test_tls_goes_through_the_tunnel_of_a_proxy(
    secure: SecureNode, name: str, scheme: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(secure.certificate, secure.key)
    with closing(Proxy(secure.port, tls if scheme == "https" else None)) as proxy:
        monkeypatch.setenv("HTTPS_PROXY", f"{scheme}://ann:p%40ss@127.0.0.1:{proxy.port}")
        Client(secure.url, token=ADMIN, ca_file=secure.certificate).work.stats()
        assert proxy.requests == []
        monkeypatch.setenv("NODE_USE_ENV_PROXY", "1")
        add_and_follow(Client(secure.url, token=ADMIN, ca_file=secure.certificate), name)
        assert proxy.requests[0].startswith(b"CONNECT 127.0.0.1:%d " % secure.port)
        assert b"proxy-authorization: Basic YW5uOnBAc3M=" in proxy.requests[0]
        assert ADMIN.encode() not in b"".join(proxy.requests)


def test_plain_http_is_forwarded_by_a_proxy_that_refuses_tunnels(
    cluster: Cluster, name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    leader = cluster.leader()
    with closing(Proxy(leader.port)) as proxy:
        proxy.allows_tunnels = False
        monkeypatch.setenv("http_proxy", proxy.url)
        Client(leader.url, use_proxy=True).work.add(queue=name)
        assert f"POST {leader.url}/v1/work ".encode() in b"".join(proxy.requests)


@pytest.mark.parametrize(
    ("no_proxy", "url", "is_direct"),
    [
        ("*", "http://a.example", True),
        ("b.example, A.example", "http://a.example", True),
        ("example", "http://a.example", False),
        (".example", "http://example", True),
        ("*.example", "http://example", False),
        ("a.example:8770", "http://a.example:8771", False),
        ("[::1]:8770", "http://[::1]:8770", True),
        ("127.0.0.1-127.0.0.9", "http://127.0.0.9", True),
        ("127.0.0.1-127.0.0.9", "http://127.0.0.10", False),
    ],
)
def test_no_proxy_follows_the_rules_of_node(no_proxy: str, url: str, is_direct: bool) -> None:
    proxies = read_proxies({"HTTP_PROXY": "http://127.0.0.1:3128", "NO_PROXY": no_proxy})
    assert (proxies.choose(parse_address(url)) is None) == is_direct


@pytest.mark.parametrize(
    "url", ["", "node-1", "ftp://node-1", "http://node 1", "http://node-1:x", "http://ann:secret@a"]
)
def test_wrong_addresses_are_refused_without_their_password(url: str) -> None:
    error = refusal_of(lambda: Client(url))
    assert (error.code, "secret" in str(error)) == ("validation-failed", False)


def test_a_token_cannot_add_a_header() -> None:
    assert "secret" not in str(refusal_of(lambda: Client(token="secret\r\nx-other: 1")))
