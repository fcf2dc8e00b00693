from __future__ import annotations

import os
import re
import uuid
from collections.abc import Iterator
from contextlib import closing

import pytest
from _pytest.terminal import TerminalReporter

from quorate import Client

from .nodes import Cluster
from .relay import Relay


@pytest.fixture(autouse=True)
def _plain_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    for variable in list(os.environ):
        if re.match(r"QUORATE_|NODE_|\w+_PROXY$", variable, re.IGNORECASE):
            monkeypatch.delenv(variable)


@pytest.fixture(scope="session")
def three_nodes(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    cluster = Cluster(tmp_path_factory.mktemp("nodes"))
    yield cluster
    for node in cluster.nodes:
        node.kill()


@pytest.fixture
def cluster(three_nodes: Cluster) -> Cluster:
    three_nodes.mend()
    return three_nodes


@pytest.fixture
def urls(cluster: Cluster) -> list[str]:
    """The leader is first, so a client uses it."""
    return cluster.urls_from(cluster.leader())


@pytest.fixture
def client(urls: list[str]) -> Client:
    return Client(urls)


@pytest.fixture
def relay(cluster: Cluster) -> Iterator[Relay]:
    with closing(Relay(cluster.leader().port)) as started:
        yield started


@pytest.fixture
def name() -> str:
    """A name that no other test uses, for a queue, an item, a lock or a machine."""
    return f"t{uuid.uuid4().hex[:10]}"


def pytest_terminal_summary(terminalreporter: TerminalReporter) -> None:
    """Adds the counts to the file in CLOSING_LINES, as `test/closing-line.ts` does."""
    passed, failed, errors, skipped = (
        len(terminalreporter.stats.get(kind, ()))
        for kind in ("passed", "failed", "error", "skipped")
    )
    if "CLOSING_LINES" in os.environ:
        with open(os.environ["CLOSING_LINES"], "a") as lines:
            lines.write(f"{passed} passed, {failed + errors} failed, {skipped} skipped\n")
