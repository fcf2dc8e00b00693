"""Real nodes as processes, from the build in `dist`."""

from __future__ import annotations

import json
import os
import signal
import socket
import subprocess
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from http.client import HTTPConnection
from pathlib import Path
from typing import Any, TypeVar

T = TypeVar("T")

PROJECT = Path(__file__).parents[3]
COMMAND = ["node", str(PROJECT / "dist" / "cli" / "main.js")]
PATIENCE_SECONDS = 60


def until(condition: Callable[[], T | None]) -> T:
    """Returns the first true value of the condition."""
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not (value := condition()):
        assert time.monotonic() < deadline, "the condition did not come true"
        time.sleep(0.02)
    return value


def free_port() -> int:
    """Returns a port below the range from which the system takes those of outgoing connections."""
    while True:
        port = 10_000 + int.from_bytes(os.urandom(2), "big") % 20_000
        with suppress(OSError), socket.socket() as probe:
            probe.bind(("127.0.0.1", port))
            return port


class NodeProcess:
    def __init__(self, folder: Path, name: str, settings: Mapping[str, str]) -> None:
        self.name = name
        self.port = free_port()
        self.url = f"http://127.0.0.1:{self.port}"
        self.directory = folder / name
        own = {"DATA_DIR": str(self.directory), "NODE_ID": name, "P2P_PORT": str(self.port)}
        self._env = {f"QUORATE_{key}": value for key, value in {**own, **settings}.items()}
        self.start()

    def start(self) -> None:
        with open(f"{self.directory}.log", "ab") as log:
            self.process = subprocess.Popen(
                [*COMMAND, "start"],
                env={"PATH": os.environ["PATH"], **self._env},
                stdout=log,
                stderr=log,
            )

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def is_listening(self) -> bool:
        assert self.process.poll() is None, Path(f"{self.directory}.log").read_text()
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def is_ready(self) -> bool:
        return self.is_listening() and self.ask("GET", "/readyz")[0] == 200

    def ask(self, method: str, path: str, body: object = None) -> tuple[int, Any]:
        """Sends a request without the client under test."""
        connection = HTTPConnection("127.0.0.1", self.port, timeout=PATIENCE_SECONDS)
        try:
            headers = {} if body is None else {"content-type": "application/json"}
            connection.request(method, path, None if body is None else json.dumps(body), headers)
            response = connection.getresponse()
            return response.status, json.load(response)
        finally:
            connection.close()

    @contextmanager
    def frozen(self) -> Iterator[None]:
        self.process.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.process.send_signal(signal.SIGCONT)


class Cluster:
    def __init__(self, folder: Path) -> None:
        ports = {f"node-{number}": free_port() for number in (1, 2, 3)}
        settings = {
            "PEERS": ",".join(f"{name}@127.0.0.1:1:{port}" for name, port in ports.items()),
            "RAFT_ELECTION": "600ms",
            "RAFT_HEARTBEAT": "60ms",
        }
        self.nodes = [
            NodeProcess(folder, name, {**settings, "RAFT_PORT": str(port)})
            for name, port in ports.items()
        ]

    def leader(self) -> NodeProcess:
        def find() -> NodeProcess | None:
            running = [one for one in self.nodes if one.process.poll() is None]
            return next((one for one in running if _leads(one)), None)

        return until(find)

    def urls_from(self, first: NodeProcess) -> list[str]:
        return [first.url, *(one.url for one in self.nodes if one is not first)]

    def mend(self) -> None:
        """Starts the nodes that were killed, and waits until all are ready."""
        for node in self.nodes:
            if node.process.poll() is not None:
                node.start()
        until(lambda: all(one.is_ready() for one in self.nodes))


def _leads(node: NodeProcess) -> bool:
    return bool(node.ask("GET", "/v1/raft")[1].get("role") == "leader")
