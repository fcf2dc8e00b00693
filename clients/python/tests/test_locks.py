from __future__ import annotations

import asyncio
import signal
import threading
import time
from functools import partial

import pytest

from quorate import AsyncClient, Client, LockLost

from .nodes import PATIENCE_SECONDS, Cluster, until
from .relay import Relay
from .support import finish, in_background, read_line, refusal_of, script


def token_of(client: Client, name: str) -> object:
    return dict(client.locks.get(name) or {}).get("token")


def waiters_of(client: Client, name: str) -> object:
    return dict(client.locks.get(name) or {}).get("waiting", 0)


def take(client: Client, name: str) -> int:
    with client.lock(name) as lock:
        return lock.token


def test_waiters_get_the_lock_in_their_order_with_growing_tokens(client: Client, name: str) -> None:
    waiters = []
    with client.lock(name) as first:
        error = refusal_of(client.lock(name, wait_seconds=0.2).__enter__)
        assert (error.code, error.problem["holder"]) == ("already-claimed", first.owner)
        until(lambda: waiters_of(client, name) == 0)
        for _ in range(4):
            waiters.append(in_background(partial(take, client, name)))
            until(lambda: waiters_of(client, name) == len(waiters))
    tokens = [first.token, *(one.result(PATIENCE_SECONDS) for one in waiters)]
    assert tokens == sorted(set(tokens))
    assert (first.is_held, client.locks.get(name)) == (False, None)


def test_a_wait_whose_connection_broke_still_ends_with_the_holder(
    relay: Relay, client: Client, name: str
) -> None:
    with client.lock(name) as first:
        waiter = Client(relay.url).lock(name, wait_seconds=1)
        waiting = in_background(lambda: refusal_of(waiter.__enter__))
        until(lambda: waiters_of(client, name))
        relay.cut()
        relay.mend()
        error = waiting.result(PATIENCE_SECONDS)
    assert (error.code, error.problem.get("holder")) == ("already-claimed", first.owner)


def test_a_lock_outlasts_its_lease_while_the_leader_is_frozen(
    cluster: Cluster, client: Client, name: str
) -> None:
    leader = cluster.leader()
    observer = Client(cluster.urls_from(leader)[1:])
    with client.lock(name, ttl_seconds=6) as lock, leader.frozen():
        lock.sleep(6.1)
        assert token_of(observer, name) == lock.token


def test_the_holder_learns_of_the_loss_before_another_gets_the_lock(
    relay: Relay, client: Client, name: str
) -> None:
    told = threading.Event()
    lock = Client(relay.url).lock(name, ttl_seconds=1, on_lost=told.set).__enter__()
    relay.cut()
    with client.lock(name) as successor:
        assert not lock.is_held
        assert successor.token > lock.token
        assert told.wait(PATIENCE_SECONDS)
        with pytest.raises(LockLost):
            lock.sleep(PATIENCE_SECONDS)
        relay.mend()
        with pytest.raises(LockLost, match="does not answer"):
            lock.__exit__(None)
        assert token_of(client, name) == successor.token


def test_the_loss_cancels_an_async_block(urls: list[str], name: str) -> None:
    client = AsyncClient(urls)

    async def hold() -> None:
        async with client.lock(name, ttl_seconds=2) as lock:
            await client.locks.release(name, owner=lock.owner, token=lock.token)
            await asyncio.sleep(PATIENCE_SECONDS)
            pytest.fail("the block went on")

    with pytest.raises(LockLost):
        asyncio.run(hold())


def test_tasks_that_are_cancelled_at_any_moment_leave_no_lock_behind(
    urls: list[str], name: str
) -> None:
    client = AsyncClient(urls)

    async def hold(number: int) -> None:
        async with client.lock(f"{name}-{number}", ttl_seconds=600, owner=name):
            await asyncio.sleep(0.002)

    async def cancel_all() -> None:
        for number in range(40):
            task = asyncio.ensure_future(hold(number))
            await asyncio.sleep(number / 2000)
            task.cancel()
            await asyncio.wait([task])

    asyncio.run(cancel_all())
    held = partial(Client(urls).locks.each, owner=name, consistency="linearizable")
    until(lambda: list(held()) == [])


def test_a_grant_whose_response_is_lost_is_released_after_ctrl_c(
    relay: Relay, client: Client, name: str
) -> None:
    relay.swallow = b'"wait_seconds"'
    source = """
        import signal, sys, quorate
        signal.signal(signal.SIGINT, signal.default_int_handler)
        with quorate.Client().lock(sys.argv[1], ttl_seconds=600):
            pass
    """
    with script(source, [relay.url], name) as process:
        until(lambda: relay.swallowed)
        assert token_of(client, name) is not None
        process.send_signal(signal.SIGINT)
        assert finish(process)[1].endswith("KeyboardInterrupt\n")
    until(lambda: client.locks.get(name) is None)


def test_a_suspended_holder_sees_the_loss_at_once(
    urls: list[str], client: Client, name: str
) -> None:
    source = """
        import os, signal, sys, quorate
        with quorate.Client().lock(sys.argv[1], ttl_seconds=1) as lock:
            print("held")
            os.kill(os.getpid(), signal.SIGSTOP)
            print(lock.is_held)
    """
    with script(source, urls, name) as process:
        assert read_line(process) == "held"
        take(client, name)
        process.send_signal(signal.SIGCONT)
        assert read_line(process) == "False"
        assert "LockLost" in finish(process)[1]


def test_hundreds_of_waits_and_a_blocked_loop_delay_no_renewal(urls: list[str], name: str) -> None:
    client = AsyncClient(urls)

    async def hold_while_crowded() -> list[str | None]:
        ids = await client.work.add_all([{"queue": name}] * 300)
        claim = partial(client.work.claim, node_id=name, filter={"queues": [f"{name}-empty"]})
        claims = asyncio.gather(*(claim(wait_seconds=60) for _ in range(300)))
        waits = asyncio.gather(*(client.work.wait(one) for one in ids))
        async with client.lock(name, ttl_seconds=3):
            await asyncio.sleep(0.2)
            time.sleep(3)
        claims.cancel()
        await asyncio.gather(claims, *map(client.work.cancel, ids), return_exceptions=True)
        return [one["verdict"] for one in await waits]

    assert asyncio.run(hold_while_crowded()) == ["cancelled"] * 300
