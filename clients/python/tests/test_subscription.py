from __future__ import annotations

import asyncio
from itertools import islice

import pytest

from quorate import AsyncClient, Client
from quorate._core import reconnect

from .nodes import PATIENCE_SECONDS, Cluster
from .relay import Relay
from .support import in_background, refusal_of


def test_entries_arrive_once_and_in_order_while_the_leader_is_killed(
    cluster: Cluster, client: Client, name: str
) -> None:
    def write(count: int) -> list[int]:
        return [client.training.report(name, games=1)["index"] for _ in range(count)]

    [start] = write(1)
    with client.subscribe(after=start) as entries:
        write(30)
        read = list(islice(entries, 10))
        writing = in_background(lambda: write(60))
        cluster.leader().kill()
        last = writing.result(PATIENCE_SECONDS)[-1]
        read += islice(entries, last - read[-1]["index"])
    assert [one["index"] for one in read] == list(range(start + 1, last + 1))
    with client.subscribe(after=read[4]["index"], history=read[4]["history"]) as resumed:
        assert next(resumed) == read[5]


def test_a_silent_connection_is_replaced(
    relay: Relay, urls: list[str], client: Client, name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(reconnect, "SILENCE_SECONDS", 0.5)
    with Client([relay.url, *urls]).subscribe(types=["add_work"]) as entries:
        relay.is_silent = True
        client.work.add(work_id=name, queue=name, config={"text": "é" * 30_000})
        entry = in_background(lambda: next(entries)).result(PATIENCE_SECONDS)
    assert entry["data"]["config"] == {"text": "é" * 30_000}


def test_a_cancelled_read_loses_no_entry(urls: list[str], name: str) -> None:
    client = AsyncClient(urls)

    async def read_impatiently() -> tuple[list[str], list[str]]:
        async with client.subscribe(types=["add_work"]) as entries:
            adding = asyncio.gather(*(client.work.add(queue=name) for _ in range(50)))
            read: list[str] = []
            while len(read) < 50:
                task = asyncio.ensure_future(entries.__anext__())
                await asyncio.wait([task], timeout=0.001)
                read += [] if task.cancel() else [task.result()["data"]["work_id"]]
            return read, await adding

    read, added = asyncio.run(asyncio.wait_for(read_impatiently(), PATIENCE_SECONDS))
    assert sorted(read) == sorted(added)


def test_another_thread_ends_the_iteration(client: Client) -> None:
    with client.subscribe(types=["destroy_group"]) as entries:
        reading = in_background(lambda: list(entries))
    assert reading.result(PATIENCE_SECONDS) == []


def test_a_foreign_history_and_a_wrong_filter_are_errors(client: Client) -> None:
    assert (
        refusal_of(
            client.subscribe(after=1, history="00000000-0000-0000-0000-000000000000").__next__
        ).code
        == "diverged"
    )
    assert refusal_of(client.subscribe(types=["nothing"]).__enter__).code == "validation-failed"
