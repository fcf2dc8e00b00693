"""examples/mirror.py, run as a process against a node of its own."""

from __future__ import annotations

import json
import sqlite3
import subprocess
import threading
from collections.abc import Iterator
from contextlib import AbstractContextManager, closing
from itertools import count
from pathlib import Path

import pytest

from quorate import Client

from .nodes import COMMAND, PATIENCE_SECONDS, PROJECT, NodeProcess, until
from .support import in_background, program

EXAMPLE = PROJECT / "examples" / "mirror.py"
#: Records what the mirror does, in the mirror's own transactions.
TRIGGERS = """
    CREATE TABLE applied (work_id TEXT, as_of INTEGER);
    CREATE TRIGGER on_put AFTER INSERT ON items
        BEGIN INSERT INTO applied VALUES (new.work_id, new.as_of); END;
    CREATE TRIGGER on_remove AFTER DELETE ON items
        BEGIN INSERT INTO applied VALUES (old.work_id, NULL); END;
"""


class Mirror:
    def __init__(self, node: NodeProcess, db: sqlite3.Connection, file: Path) -> None:
        self.node, self.db, self._file = node, db, file
        self.client = Client(node.url)

    def running(self) -> AbstractContextManager[subprocess.Popen[str]]:
        """The process gets SIGKILL at the end of the block."""
        return program([self.node.url], str(EXAMPLE), str(self._file))

    def applied(self) -> list[tuple[str, int | None]]:
        return self.db.execute("SELECT * FROM applied ORDER BY rowid").fetchall()

    def position(self) -> int:
        if not self.db.execute("SELECT 1 FROM sqlite_master WHERE name = 'position'").fetchall():
            return 0
        return int(self.db.execute("SELECT total(as_of) FROM position").fetchall()[0][0])

    def wait_for_more(self, changes: int) -> None:
        wanted = len(self.applied()) + changes
        until(lambda: len(self.applied()) >= wanted)

    def catch_up(self) -> None:
        """Runs the mirror until it has reached the head, and compares it with REST."""
        head = self.client.api.get_log_stats()["applied"]
        with self.running():
            until(lambda: self.position() >= head)
        rows = self.db.execute("SELECT work_id, item FROM items").fetchall()
        listed = {one["work_id"]: one for one in self.client.work.each(at=self.position())}
        assert {key: json.loads(item) for key, item in rows} == listed


@pytest.fixture
def mirror(tmp_path: Path) -> Iterator[Mirror]:
    node = NodeProcess(tmp_path, "solo", {})
    try:
        until(node.is_ready)
        with closing(sqlite3.connect(tmp_path / "items.db", timeout=PATIENCE_SECONDS)) as db:
            started = Mirror(node, db, tmp_path / "items.db")
            started.catch_up()
            db.executescript(TRIGGERS)
            yield started
    finally:
        node.kill()


def churn(client: Client, stop: threading.Event) -> list[tuple[str, int | None]]:
    """Adds, cancels and purges items. Returns each change, from the responses to the writes."""
    written: list[tuple[str, int | None]] = []
    for number in count():
        ids = [f"w{number}-{n}" for n in range(20)]
        added = client.api.add_work_batch(items=[{"work_id": one} for one in ids])
        written += [(one, added["index"]) for one in ids]
        written += [(one, client.work.cancel(one)["index"]) for one in ids[:2]]
        client.queues.purge("default", statuses=["cancelled"])
        written += [(one, None) for one in ids[:2]]
        if stop.wait(0.1):
            break
    return written


def test_each_change_is_applied_once_although_the_mirror_is_killed(mirror: Mirror) -> None:
    mirror.client.queues.set("default", soft=100_000, hard=100_000)
    stop = threading.Event()
    writing = in_background(lambda: churn(mirror.client, stop))
    try:
        for changes in (1, 30, 5, 60, 10):
            with mirror.running():
                mirror.wait_for_more(changes)
    finally:
        stop.set()
    written = writing.result(PATIENCE_SECONDS)
    mirror.catch_up()
    # The sort is stable, so it keeps the order of the changes of each item.
    applied = sorted(mirror.applied(), key=lambda one: one[0])
    assert applied == sorted(written, key=lambda one: one[0])


def test_the_mirror_starts_over_after_a_restore(mirror: Mirror, tmp_path: Path) -> None:
    def quorate(*args: object) -> None:
        subprocess.run([*COMMAND, *map(str, args)], check=True, capture_output=True)

    node = mirror.node
    mirror.client.work.add(work_id="kept")
    quorate("backup", tmp_path / "backup", "--url", node.url)
    mirror.client.work.add(work_id="lost")
    mirror.catch_up()
    node.kill()
    node.directory.rename(tmp_path / "broken")
    quorate("restore", tmp_path / "backup", "--data-dir", node.directory, "--node-id", node.name)
    node.start()
    until(node.is_ready)
    for number in range(5):
        mirror.client.work.add(work_id=f"new-{number}")
    mirror.catch_up()
    assert {("kept", None), ("lost", None)} <= set(mirror.applied())


def test_the_example_is_short() -> None:
    assert len(EXAMPLE.read_text("utf-8").splitlines()) <= 30
