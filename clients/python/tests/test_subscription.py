from __future__ import annotations

import asyncio
import json
from datetime import timedelta
from itertools import islice

import pytest

from quorate import AsyncClient, Client, GroupEnd, LogPosition
from quorate._core import reconnect

from .nodes import PATIENCE_SECONDS, Cluster, until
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
    misspelt = client.subscribe(facts=["work_faild"])  # type: ignore[list-item]
    assert "work_failed" in str(refusal_of(misspelt.__enter__))


def test_filters_select_by_what_happened(client: Client, name: str) -> None:
    client.work.add_all([{"work_id": f"{name}-other"}, {"work_id": name}])
    client.work.cancel(f"{name}-other")
    index = client.work.cancel(name)["index"]
    since = timedelta(minutes=1)
    with client.subscribe(facts=["work_cancelled"], subject=f"work:{name}", since=since) as entries:
        entry = next(entries)
    ids = [one["work_id"] for one in entry["facts"] if one["type"] == "work_cancelled"]
    assert (entry["index"], ids) == (index, [name])


def test_the_position_advances_under_a_quiet_filter(urls: list[str], name: str) -> None:
    client = AsyncClient(urls)

    async def follow() -> None:
        caught_up: asyncio.Future[LogPosition] = asyncio.get_running_loop().create_future()
        positions: asyncio.Queue[LogPosition] = asyncio.Queue()
        before = (await client.training.report(name, games=1))["index"]
        async with client.subscribe(
            after=before - 1,
            actor=name,
            on_position=positions.put,
            on_caught_up=caught_up.set_result,
        ) as entries:
            reading = asyncio.ensure_future(entries.__anext__())
            assert (await caught_up)["index"] >= before
            later = (await client.training.report(name, games=1))["index"]
            while (position := await positions.get())["index"] < later:
                pass
            assert (entries.position, reading.cancel()) == (position, True)

    asyncio.run(asyncio.wait_for(follow(), PATIENCE_SECONDS))


def test_a_large_entry_arrives_whole(client: Client, name: str) -> None:
    config = {"text": "x" * 600_000}
    client.work.add(work_id=name, queue=name)
    [item] = client.work.claim(node_id=name, work_id=name)
    with client.subscribe(facts=["work_completed"], subject=f"work:{name}") as entries:
        client.work.complete(name, token=item["token"], result=config)
        entry = next(entries)
    assert ("left_out" in entry, entry["data"]["result"]) == (False, config)


def create_group(client: Client, group: str, job: str) -> None:
    client.propose(type="create_group", data={"id": group, "kind": "job"})
    client.jobs.set(job, target_dcs=["east"], group=group)


def test_a_subscription_ends_with_the_reason_of_its_group(client: Client, name: str) -> None:
    sealed, destroyed = f"job/{name}-sealed", f"job/{name}-destroyed"
    create_group(client, sealed, name)
    create_group(client, destroyed, name)
    with client.subscribe(group=sealed) as first, client.subscribe(group=destroyed) as second:
        index = client.propose(type="seal", data={}, group=sealed)["index"]
        client.propose(type="destroy_group", data={"id": destroyed})
        read: list[int] = []
        error = refusal_of(lambda: read.extend(one["index"] for one in first))
        assert (error.code, read[-1]) == ("sealed", index)
        assert refusal_of(lambda: list(second)).problem["reason"] == "destroyed"


def test_one_subscription_follows_all_job_groups(
    cluster: Cluster, client: Client, name: str
) -> None:
    first, second = f"job/{name}-1", f"job/{name}-2"
    create_group(client, first, "earlier")
    with client.subscribe(group="job/*", subject=f"job:{name}") as entries:
        client.jobs.set(name, target_dcs=["east"], group=first)
        assert next(entries)["group"] == first
        stored = json.dumps(entries.position)
    create_group(client, second, name)
    ends: list[GroupEnd] = []
    with client.subscribe(
        group="job/*", subject=f"job:{name}", after=json.loads(stored), on_group_end=ends.append
    ) as entries:
        reading = in_background(lambda: [(one["group"], one["type"]) for one in entries])
        cluster.leader().kill()
        client.jobs.manage(name, "east", manager_id="manager-1", group=second)
        client.propose(type="seal", data={}, group=second)
        until(lambda: (second, "sealed") in [(one["group"], one["reason"]) for one in ends])
    assert reading.result(PATIENCE_SECONDS) == [(second, "set_job"), (second, "update_dc_manager")]
