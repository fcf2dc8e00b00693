"""Each write takes effect once, whatever happens to nodes, links, threads and processes."""

from __future__ import annotations

import asyncio
import re
from contextlib import closing
from functools import partial
from pathlib import Path

import pytest

from quorate import AsyncClient, Client
from quorate._core import exchange, node, session

from .nodes import PATIENCE_SECONDS, Cluster, NodeProcess, free_port, until
from .relay import Relay
from .support import finish, games_of, in_background, item_of, refusal_of, script


def test_writes_of_many_threads_count_once_while_the_leader_is_killed(
    cluster: Cluster, client: Client, name: str
) -> None:
    is_over = False

    def write() -> int:
        count = 0
        while not is_over:
            client.training.report(name, games=1)
            count += 1
        return count

    writers = [in_background(write) for _ in range(16)]
    until(lambda: games_of(client, name) > 50)
    cluster.leader().kill()
    at_kill = games_of(client, name)
    until(lambda: games_of(client, name) > at_kill + 50)
    is_over = True
    assert sum(one.result(PATIENCE_SECONDS) for one in writers) == games_of(client, name)


def test_all_writes_use_the_slots_of_one_session(relay: Relay, name: str) -> None:
    client = Client(relay.url)
    for _ in range(40):
        client.training.report(name, games=1)
    keys = re.findall(rb"idempotency-key: (\S+)", b"".join(relay.requests))
    assert [key.split(b".")[3:] for key in keys] == [[b"0", b"%d" % n] for n in range(1, 41)]


def test_a_lost_response_is_recovered_after_an_outage_beyond_the_default_time(
    relay: Relay, client: Client, name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(exchange, "DEFAULT_SECONDS", 0.2)
    relay.cut_after = b"/report"
    cut_off = Client(relay.url)
    writing = in_background(lambda: cut_off.training.report(name, games=1))
    until(lambda: relay.is_cut)
    assert refusal_of(cut_off.work.stats).code == "unreachable"
    relay.mend()
    assert writing.result(PATIENCE_SECONDS)["facts"] != []
    assert games_of(client, name) == 1


def test_a_write_that_runs_out_of_time_is_repeated_with_its_key(
    relay: Relay, client: Client, name: str
) -> None:
    report = partial(Client(relay.url).training.report, name, games=1)
    report()
    relay.cut_after = b"/report"
    error = refusal_of(partial(report, timeout=1))
    assert error.code == "commit-unknown"
    relay.mend()
    # These must not take the slot of the write whose outcome is unknown.
    report()
    report(key=error.problem["key"])
    assert games_of(client, name) == 3


def test_writes_of_an_evicted_session_are_looked_up_in_the_log(tmp_path: Path) -> None:
    own = NodeProcess(tmp_path, "alone", {})
    try:
        until(own.is_ready)
        with closing(Relay(own.port)) as applied, closing(Relay(own.port)) as unsent:
            _lose_sessions_during_writes(own, applied, unsent)
    finally:
        own.kill()


def _lose_sessions_during_writes(own: NodeProcess, applied: Relay, unsent: Relay) -> None:
    first, second, idle = Client(applied.url), Client(unsent.url), Client(own.url)
    for client in (first, second, idle):
        client.training.report("games", games=1)
    idle.work.add(work_id="item")
    applied.swallow, unsent.is_silent = b"POST", True
    writes = [
        in_background(partial(one.training.report, "games", games=1)) for one in (first, second)
    ]
    claim = in_background(lambda: first.work.claim(node_id="gpu-1"))
    until(lambda: applied.swallowed >= 2 and len(unsent.requests) >= 3)
    applied.cut()
    unsent.cut()
    opening = [{"type": "open_client_session", "data": {"nonce": 1}}] * 1000
    for _ in range(20):
        assert own.ask("POST", "/v1/commands/batch", {"commands": opening})[0] == 200
    applied.mend()
    unsent.mend()
    assert all(one.result(PATIENCE_SECONDS)["facts"] for one in writes)
    assert [one["work_id"] for one in claim.result(PATIENCE_SECONDS)] == ["item"]
    idle.training.report("games", games=1)
    assert games_of(idle, "games") == 6
    assert b"GET /v1/log?" in b"".join(applied.requests)


def test_cancelled_writes_disturb_no_later_write(
    relay: Relay, client: Client, name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    # Each cancelled write keeps its slot, so these use up several sessions.
    monkeypatch.setattr(session, "SLOTS", 4)
    report = partial(AsyncClient(relay.url).training.report, name, games=1)

    async def cancel_then_write() -> None:
        for count in range(1, 11):
            relay.swallow = b"/report"
            task = asyncio.ensure_future(report())
            await asyncio.to_thread(until, partial(_has_swallowed, relay, count))
            task.cancel()
            await asyncio.wait([task])
            relay.mend()
            await report()

    asyncio.run(cancel_then_write())
    assert games_of(client, name) == 20


def _has_swallowed(relay: Relay, count: int) -> bool:
    return relay.swallowed >= count


def test_a_cancelled_claim_gives_its_item_back(relay: Relay, client: Client, name: str) -> None:
    client.work.add(work_id=name, queue=name)
    relay.swallow = b'"wait_seconds"'
    claim = AsyncClient(relay.url).work.claim

    async def claim_and_cancel() -> None:
        task = asyncio.ensure_future(claim(node_id=name, filter={"queues": [name]}, wait_seconds=9))
        await asyncio.to_thread(until, lambda: relay.swallowed)
        task.cancel()

    asyncio.run(claim_and_cancel())
    until(lambda: item_of(client, name)["status"] == "pending")
    assert (item_of(client, name)["claim_count"], item_of(client, name)["attempts"]) == (1, 0)


FORKING = """
    import multiprocessing, os, sys, threading, warnings, quorate

    warnings.filterwarnings("ignore", ".*multi-threaded")
    client, name = quorate.Client(), sys.argv[1]

    def write(client):
        for _ in range(10):
            client.training.report(name, games=1)

    with client.lock(name, ttl_seconds=5) as lock, client.subscribe() as entries:
        write(client)
        busy = threading.Thread(target=write, args=[client])
        busy.start()
        if os.fork() == 0:
            write(client)
            assert not lock.is_held
            sys.exit()
        with multiprocessing.get_context("fork").Pool(2) as pool:
            pool.map(write, [client] * 2)
        os.wait()
        busy.join()
        write(client)
        assert client.locks.get(name)["token"] == lock.token
        reports = (one for one in entries if one["data"].get("config") == name)
        print(len([next(reports) for _ in range(60)]))
"""


def test_forked_children_have_their_own_sessions_and_leave_those_of_the_parent(
    urls: list[str], client: Client, name: str
) -> None:
    with script(FORKING, urls, name) as process:
        assert finish(process) == (0, "60\n")
    assert games_of(client, name) == 60


def test_a_waiting_claim_leaves_a_frozen_node(
    cluster: Cluster, client: Client, name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(node, "PROBE_EVERY_SECONDS", 0.1)
    monkeypatch.setattr(node, "PROBE_SECONDS", 0.5)
    leader = cluster.leader()
    follower = next(one for one in cluster.nodes if one is not leader)
    other = Client(cluster.urls_from(follower), timeout=20)
    other.work.add(queue=f"{name}-other")
    with follower.frozen():
        claim = in_background(
            lambda: other.work.claim(node_id=name, filter={"queues": [name]}, wait_seconds=60)
        )
        client.work.add(work_id=name, queue=name)
        assert [one["work_id"] for one in claim.result(30)] == [name]


def test_calls_leave_a_node_that_has_no_majority(
    urls: list[str], name: str, tmp_path: Path
) -> None:
    ports = {one: free_port() for one in "abc"}
    peers = ",".join(f"{one}@127.0.0.1:1:{port}" for one, port in ports.items())
    lonely = NodeProcess(tmp_path, "a", {"PEERS": peers, "RAFT_PORT": str(ports["a"])})
    try:
        until(lonely.is_listening)
        client = Client([lonely.url, *urls])
        client.training.report(name, games=1)
        assert games_of(client, name) == 1
    finally:
        lonely.kill()


def test_a_wrong_address_ends_a_write_with_its_cause(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(exchange, "DEFAULT_SECONDS", 0.2)
    url = f"http://127.0.0.1:{free_port()}"
    error = refusal_of(Client(url).work.add)
    assert error.code == "unreachable"
    assert f"{url} does not answer" in error.detail
