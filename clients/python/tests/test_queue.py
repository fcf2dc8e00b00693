"""Waiting for items, changing them in bulk, and reading their output."""

from __future__ import annotations

import threading
from functools import partial
from typing import Any

import pytest

from quorate import Client, WorkContext, WorkFailure
from quorate._worker import output
from quorate.types import ClaimedWork

from .nodes import PATIENCE_SECONDS, Cluster, until
from .support import item_of, refusal_of, running


def test_a_wait_ends_with_a_verdict_or_with_its_time(client: Client, name: str) -> None:
    first = client.work.add(queue=name)
    second = client.work.add(queue=name, depends_on=[first])
    error = refusal_of(lambda: client.work.wait_all([first, "nothing"], timeout=1))
    assert (error.code, error.problem["work_ids"]) == ("timeout", [first])
    client.work.cancel(first)
    verdicts = client.work.wait_all([second, first, "nothing"])
    assert [one["verdict"] for one in verdicts] == ["blocked", "cancelled", "unknown"]


def test_items_are_cancelled_and_retried_by_filter(client: Client, name: str) -> None:
    ids = client.work.add_all({"work_id": f"{name}-{n}", "queue": name} for n in range(300))
    other = client.work.add(queue=name)
    [held] = client.work.claim(node_id=name, work_id=ids[0])
    assert client.work.cancel_all(prefix=name, dry_run=True).matched == ids[::-1]
    assert sorted(client.work.cancel_all(prefix=name).changed) == sorted(ids)
    assert item_of(client, ids[0])["directive"] == "cancel"
    client.work.release(ids[0], token=held["token"])
    assert client.work.retry_all(queue=name).matched == []
    assert client.work.retry_all(queue=name, status=["cancelled"]).changed == ids
    assert item_of(client, other)["status"] == "pending"


@pytest.mark.parametrize("selection", [{}, {"queue": None}, {"queue": ""}, {"status": "complete"}])
def test_a_missing_filter_cancels_nothing(client: Client, selection: dict[str, Any]) -> None:
    assert refusal_of(partial(client.work.cancel_all, **selection)).code == "validation-failed"


def test_output_is_followed_across_attempts_at_another_node(
    cluster: Cluster, client: Client, name: str
) -> None:
    is_read = threading.Event()

    def handle(item: ClaimedWork, context: WorkContext) -> None:
        context.log("attempt", item["attempt"], "\x1b[2J")
        is_read.wait(PATIENCE_SECONDS)
        if item["attempt"] == 1:
            raise WorkFailure("once more", delay_seconds=0)

    reader = Client(cluster.urls_from(cluster.leader())[1])
    client.work.add(work_id=name, queue=name)
    with running(client.worker(queues=[name], node_id=name), handle):
        until(lambda: dict(reader.work.get(name) or {}).get("claimed_by"))
        text = ""
        for part in reader.work.logs(name, follow=True):
            text += part["text"]
            is_read.set()
        assert text == "attempt 1 \\x1b[2J\nonce more\nattempt 2 \\x1b[2J\n"
        assert [one["text"] for one in reader.work.logs(name, attempt=1, tail=1)] == ["once more\n"]
    assert refusal_of(lambda: list(reader.work.logs("nothing"))).code == "not-found"


def test_long_output_keeps_its_end(client: Client, name: str) -> None:
    def handle(_item: ClaimedWork, context: WorkContext) -> None:
        for number in range(2000):
            context.log(number, "é" * 500)

    client.work.add(work_id=name, queue=name)
    with running(client.worker(queues=[name], node_id=name), handle):
        client.work.wait(name)
        parts = list(client.work.logs(name))
    text = "".join(one["text"] for one in parts)
    assert text.endswith(f"\n1999 {'é' * 500}\n")
    assert parts[0]["skipped"] + len(text.encode()) == parts[0]["size"]
    assert len(text.encode()) <= output.ATTEMPT_BYTES_MAX
