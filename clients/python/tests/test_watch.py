from __future__ import annotations

import asyncio
import inspect
import time
from collections.abc import Callable, Iterator
from itertools import islice, takewhile
from pathlib import Path
from typing import Any

import pytest

from quorate import AsyncClient, Client, Feed, LogPosition
from quorate.changes import Change

from .nodes import PATIENCE_SECONDS, Cluster, NodeProcess, until
from .support import in_background, refusal_of


def read_to(watch: Iterator[Change[Any]], index: int) -> list[Any]:
    """Returns the changes before the first `synced` that covers an index, without `synced`."""
    before = takewhile(lambda one: one["kind"] != "synced" or one["index"] < index, watch)
    read = in_background(lambda: [one for one in before if one["kind"] != "synced"])
    return read.result(PATIENCE_SECONDS)


def test_rows_come_first_and_then_each_change(client: Client, name: str) -> None:
    client.work.add(work_id=name, queue=name)
    with client.work.watch(queue=name, status="waiting") as watch:
        row, synced = islice(watch, 2)
        assert synced["kind"] == "synced"
        listed = client.work.get(name)
        assert dict(row) == {"kind": "put", "key": name, "index": synced["index"], "row": listed}
        client.work.add(queue=f"{name}-other")
        index = client.work.cancel(name)["index"]
        assert read_to(watch, index) == [{"kind": "remove", "key": name, "index": index}]


def test_each_change_arrives_once_while_the_leader_is_killed(
    cluster: Cluster, client: Client, name: str
) -> None:
    def write(count: int) -> list[int]:
        return [client.api.add_work(queue=name)["index"] for _ in range(count)]

    with client.work.watch(queue=name, after="head") as watch:
        first = write(20)
        read = read_to(watch, first[5])
        writing = in_background(lambda: write(60))
        cluster.leader().kill()
        written = first + writing.result(PATIENCE_SECONDS)
        read += read_to(watch, written[-1])
    assert [one["index"] for one in read] == written


def test_a_watch_goes_on_from_a_page(client: Client, name: str) -> None:
    client.work.add(queue=name)
    page = client.work.list(queue=name)
    index = client.api.add_work(work_id=name, queue=name)["index"]
    with client.work.watch(queue=name, after=page["index"], history=page["history"]) as watch:
        assert [one["key"] for one in read_to(watch, index)] == [name]


def test_a_row_above_one_mebibyte_arrives_with_asyncio(urls: list[str], name: str) -> None:
    client, large = AsyncClient(urls), {"text": "é" * 400_000}

    async def complete_and_watch() -> tuple[object, object]:
        async with client.work.watch(queue=name, status="completed") as watch:
            await client.work.add(work_id=name, queue=name, config=large)
            [item] = await client.work.claim(node_id=name, work_id=name)
            await client.work.complete(name, token=item["token"], result=large)
            async for change in watch:
                if change["kind"] == "put":
                    return change["row"]["config"], change["row"]["result"]
        raise AssertionError("the watch ended")

    assert asyncio.run(asyncio.wait_for(complete_and_watch(), PATIENCE_SECONDS)) == (large, large)


def test_every_list_can_be_watched(client: Client, name: str) -> None:
    at = int(time.time()) // 60 * 60_000
    window = {"job_id": name, "count": 1, "sum": 2, "min": 2, "max": 2, "values": []}
    flush = {"node_id": name, "boot": "a", "sequence": 1, "at": at, "duration_ms": 1000}
    watches: dict[str, tuple[Feed[Change[Any], LogPosition], str]] = {
        "queues": (client.queues.watch(), name),
        "assignments": (client.assignments.watch(job=name), name),
        "locks": (client.locks.watch(owner=name), name),
        "nodes": (client.nodes.watch(), name),
        "jobs": (client.jobs.watch(), name),
        "managers": (client.jobs.watch_managers(job=name), f"{name}/east"),
        "stats": (client.jobs.watch_stats(job=name, step="1m"), str(at)),
    }
    client.queues.pause(name)
    client.locks.acquire(name, owner=name)
    client.propose(type="register_node", data={"node_id": name})
    client.api.assign_job(job_id=name, node_id=name)
    client.jobs.set(name, target_dcs=["east"])
    client.jobs.manage(name, "east", manager_id="manager-1")
    window["values"] = [{"value": 2, "count": 1}]
    index = client.propose(type="flush_stats_window", data={**flush, "windows": [window]})["index"]
    for kind, (watch, key) in watches.items():
        with watch:
            assert key in [one["key"] for one in read_to(watch, index)], kind


@pytest.mark.parametrize(
    ("watch", "listing"),
    [
        (Client().work.watch, Client().work.list),
        (Client().queues.watch, Client().queues.list),
        (Client().assignments.watch, Client().assignments.list),
        (Client().locks.watch, Client().locks.list),
        (Client().nodes.watch, Client().nodes.list),
        (Client().jobs.watch, Client().jobs.list),
        (Client().jobs.watch_managers, Client().jobs.managers),
        (Client().jobs.watch_stats, Client().jobs.stats),
    ],
)
def test_a_watch_has_the_filters_of_its_list(
    watch: Callable[..., object], listing: Callable[..., object]
) -> None:
    of_pages = {"consistency", "min_index", "limit", "cursor", "order", "at", "at_time", "timeout"}
    filters = set(inspect.signature(listing).parameters) - of_pages
    assert set(inspect.signature(watch).parameters) == {*filters, "start"}


def test_a_wrong_filter_is_refused(client: Client) -> None:
    assert refusal_of(client.work.watch(status="finished").__enter__).code == "validation-failed"


def test_a_watch_starts_over_when_its_position_was_trimmed(tmp_path: Path) -> None:
    node = NodeProcess(tmp_path, "trimming", {"LOG_RETENTION": "1 entries"})
    try:
        until(node.is_ready)
        client = Client(node.url)
        after = client.api.add_work(work_id="first")["index"]
        for _ in range(600):
            client.training.report("filler", games=1)
        client.api.take_snapshot(forget=True)
        until(lambda: client.api.get_log_stats()["oldest"] > after + 1)
        # A running node could still resume from its memory.
        node.kill()
        node.start()
        until(node.is_ready)
        reset, row = read_to(client.work.watch(after=after), after + 600)
        assert (reset["kind"], reset["reason"], row["key"]) == ("reset", "trimmed", "first")
        assert refusal_of(client.subscribe(after=after).__next__).code == "compacted"
    finally:
        node.kill()
