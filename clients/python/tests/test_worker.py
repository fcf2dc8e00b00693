from __future__ import annotations

import asyncio
import json
import threading
from pathlib import Path
from typing import Any

import pytest

from quorate import AsyncClient, Client, WorkContext, WorkEvent, WorkFailure
from quorate._worker import heartbeats, leases, loop
from quorate.types import ClaimedWork

from .nodes import PATIENCE_SECONDS, Cluster, until
from .relay import Relay
from .support import finish, in_background, item_of, read_line, refusal_of, running, script


def sleep_until_stopped(_item: ClaimedWork, context: WorkContext) -> None:
    context.sleep(PATIENCE_SECONDS)


def kinds(events: list[WorkEvent]) -> list[str]:
    return [one.kind for one in events]


def test_each_item_runs_once_while_the_leader_is_killed(
    cluster: Cluster, client: Client, name: str
) -> None:
    ids = client.work.add_all({"queue": name, "config": {"n": n}} for n in range(200))
    ran: list[str] = []

    def square(item: ClaimedWork, context: WorkContext) -> dict[str, int]:
        ran.append(item["work_id"])
        context.sleep(0.02)
        return {"square": item["config"]["n"] ** 2}

    with running(client.worker(queues=[name], node_id=name, slots=8), square):
        waiting = in_background(lambda: client.work.wait_all(ids))
        until(lambda: len(ran) > 30)
        cluster.leader().kill()
        verdicts = waiting.result(PATIENCE_SECONDS)
    assert [one["result"] for one in verdicts] == [{"square": n**2} for n in range(200)]
    assert sorted(ran) == sorted(ids)


def test_failures_and_results_that_cannot_be_stored_fail_their_items(
    client: Client, name: str
) -> None:
    def handle(item: ClaimedWork, _context: WorkContext) -> Any:
        if item["work_type"] == "final":
            raise WorkFailure("no such data set", retryable=False)
        results = {"nan": {"loss": float("nan")}, "list": [1], "huge": {"x": "x" * 2_000_000}}
        return results[item["work_type"]]

    types = ["raises", "final", "nan", "list", "huge"]
    raises, *ids = client.work.add_all({"queue": name, "work_type": one} for one in types)
    with running(client.worker(queues=[name], node_id=name, slots=5), handle):
        final, *unstorable = client.work.wait_all(ids, timeout=PATIENCE_SECONDS)
        error = until(lambda: item_of(client, raises)["error"])
    assert error.startswith("KeyError: 'raises'\n  File ")
    assert "in handle\n" in error
    assert (final["error"], final["attempts"]) == ("no such data set", 1)
    for one in unstorable:
        assert (str(one["error"])[:27], one["attempts"]) == ("the result cannot be stored", 1)


def test_a_long_item_is_extended_shows_its_progress_and_can_be_cancelled(
    client: Client, name: str
) -> None:
    def handle(item: ClaimedWork, context: WorkContext) -> None:
        context.progress(0.4, "epoch\n4")
        sleep_until_stopped(item, context)

    events: list[WorkEvent] = []
    client.work.add(work_id=name, queue=name)
    worker = client.worker(queues=[name], node_id=name, lease_seconds=3, on_event=events.append)
    with running(worker, handle):
        progress = until(lambda: item_of(client, name).get("progress"))
        assert (progress["fraction"], progress["message"]) == (0.4, "epoch 4")
        until(lambda: item_of(client, name)["status"] == "running")
        deadline = item_of(client, name)["deadline_at"]
        until(lambda: item_of(client, name)["deadline_at"] != deadline)
        client.work.cancel(name, reason="not needed")
        assert client.work.wait(name)["verdict"] == "cancelled"
        until(lambda: len(events) > 1)
    assert kinds(events) == ["claimed", "cancelled"]
    assert item_of(client, name)["claim_count"] == 1


def test_a_lost_item_is_stopped_long_before_its_next_extension(
    client: Client, name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(leases, "AUDIT_SECONDS", 0.1)
    events: list[WorkEvent] = []
    client.work.add(work_id=name, queue=name)
    worker = client.worker(queues=[name], node_id=name, lease_seconds=3600, on_event=events.append)
    with running(worker, sleep_until_stopped):
        until(lambda: events)
        client.work.fail(name, token=item_of(client, name)["token"], retryable=False)
        until(lambda: kinds(events) == ["claimed", "lost"])


def test_items_share_the_gpus_of_a_registered_machine(client: Client, name: str) -> None:
    both = threading.Barrier(2, timeout=PATIENCE_SECONDS)

    def handle(_item: ClaimedWork, context: WorkContext) -> dict[str, object]:
        both.wait()
        return {"gpus": context.gpus}

    ids = client.work.add_all([{"queue": name, "requires": {"min_gpus": 2}}] * 4)
    worker = client.worker(queues=[name], node_id=name, slots=4, gpu={"model": "H100", "count": 4})
    with running(worker, handle):
        results = [one["result"] or {} for one in client.work.wait_all(ids)]
        machine = client.nodes.get(name)
    assert sorted(one["gpus"] for one in results) == [[0, 1], [0, 1], [2, 3], [2, 3]]
    assert machine is not None
    assert (machine["state"], machine["gpu_count"], machine["roles"]) == ("alive", 4, ["worker"])
    until(lambda: dict(client.nodes.get(name) or {})["state"] == "left")


def test_a_worker_shares_the_name_of_a_node_on_its_machine(
    cluster: Cluster, client: Client, name: str
) -> None:
    node_id = cluster.leader().name
    until(lambda: client.nodes.get(node_id))
    events: list[WorkEvent] = []
    client.work.add(work_id=name, queue=name)
    with running(
        client.worker(queues=[name], node_id=node_id, on_event=events.append), lambda *_: {}
    ):
        until(lambda: events)
        assert kinds(events)[0] == "claimed"


def test_a_result_outlasts_an_outage_and_its_lease(relay: Relay, client: Client, name: str) -> None:
    runs: list[int] = []

    def finish_in_outage(item: ClaimedWork, _context: WorkContext) -> dict[str, int]:
        runs.append(item["attempt"])
        relay.cut()
        return {"attempt": item["attempt"]}

    client.work.add(work_id=name, queue=name)
    worker = Client(relay.url).worker(queues=[name], node_id=name, slots=2, lease_seconds=2)
    with running(worker, finish_in_outage):
        until(lambda: runs and item_of(client, name)["expires_in"] is None)
        relay.mend()
        assert client.work.wait(name, timeout=PATIENCE_SECONDS)["result"] == {"attempt": 1}
    assert runs == [1]


def test_a_result_on_disk_is_handed_in_by_the_next_worker(
    relay: Relay, client: Client, name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def finish_in_outage(*_: object) -> dict[str, bool]:
        relay.cut()
        return {"first": True}

    events: list[WorkEvent] = []
    client.work.add(work_id=name, queue=name)
    options: dict[str, Any] = {"queues": [name], "node_id": name, "results_dir": tmp_path}
    with monkeypatch.context() as hurried:
        hurried.setattr(loop, "REPORT_SECONDS", 0)
        hurried.setattr(heartbeats, "LEAVE_SECONDS", 0.1)
        with running(Client(relay.url).worker(**options), finish_in_outage):
            [file] = until(lambda: list(tmp_path.glob("*.result.json")))
    assert json.loads(file.read_text())["result"] == {"first": True}
    damaged = tmp_path / f"other.{'0' * 32}.result.json"
    damaged.write_text("{")
    with running(client.worker(**options, on_event=events.append), sleep_until_stopped):
        assert client.work.wait(name, timeout=PATIENCE_SECONDS)["result"] == {"first": True}
        # Others may see the result before the worker has the response.
        until(lambda: len(events) > 1)
    assert (kinds(events), list(tmp_path.iterdir())) == (["warning", "completed"], [damaged])


DRAINING = """
    import multiprocessing, sys, time, warnings, quorate

    warnings.filterwarnings("ignore", ".*multi-threaded")

    def handle(item, context):
        if item["work_type"] == "quick":
            child = multiprocessing.get_context("fork").Process(target=time.sleep, args=[60])
            child.start()
            time.sleep(0.2)
            child.terminate()
            child.join()
        sys.stdout.write("started\\n")
        while not context.is_draining or item["work_type"] == "slow":
            context.sleep(0.01)

    name = sys.argv[1]
    quorate.Client().worker(queues=[name], node_id=name, slots=2, drain_seconds=0.5).run(handle)
"""


def test_sigterm_lets_quick_items_end_and_gives_slow_ones_back(
    urls: list[str], client: Client, name: str
) -> None:
    ids = client.work.add_all(
        {"queue": name, "work_type": one} for one in ("quick", "slow", "next")
    )
    with script(DRAINING, urls, name) as process:
        assert [read_line(process), read_line(process)] == ["started"] * 2
        process.terminate()
        assert finish(process) == (0, "")
    items = [item_of(client, one) for one in ids]
    assert [(one["status"], one["attempts"], one["claim_count"]) for one in items] == [
        ("completed", 1, 1),
        ("pending", 0, 1),
        ("pending", 0, 0),
    ]


def test_a_handler_that_ignores_its_stop_does_not_hold_up_the_drain(
    client: Client, name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(loop, "STOP_SECONDS", 0.1)
    events: list[WorkEvent] = []
    done = threading.Event()
    client.work.add(work_id=name, queue=name)
    worker = client.worker(queues=[name], node_id=name, on_event=events.append)
    with running(worker, lambda *_: {"waited": done.wait(PATIENCE_SECONDS)}):
        until(lambda: events)
    done.set()
    assert kinds(events) == ["claimed", "warning", "released"]


def test_async_handlers_are_cancelled_with_their_item_or_their_worker(
    urls: list[str], name: str
) -> None:
    client = AsyncClient(urls)
    cleaned: list[str] = []

    async def work() -> None:
        started: asyncio.Queue[str] = asyncio.Queue()

        async def handle(item: ClaimedWork, context: WorkContext) -> None:
            try:
                started.put_nowait(item["work_id"])
                await asyncio.sleep(PATIENCE_SECONDS)
            finally:
                await asyncio.sleep(0.01)
                cleaned.append(context.stopped.why if context.stopped else "not stopped")

        await client.work.add_all([{"queue": name}] * 2)
        run = asyncio.ensure_future(client.worker(queues=[name], node_id=name).run(handle))
        await client.work.cancel(await started.get())
        second = await started.get()
        run.cancel()
        await asyncio.wait([run])
        assert run.cancelled()
        assert dict(await client.work.get(second) or {})["status"] == "pending"

    asyncio.run(work())
    assert cleaned == ["cancelled", "draining"]


def test_a_filter_that_the_cluster_refuses_ends_the_worker(client: Client, name: str) -> None:
    worker = client.worker(queues=["no spaces allowed"], node_id=name)
    error = refusal_of(lambda: worker.run(sleep_until_stopped))
    assert error.pointers == ["/filter/queues/0"]
