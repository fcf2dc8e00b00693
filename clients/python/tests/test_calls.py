"""Commands and reads on a healthy cluster."""

from __future__ import annotations

import asyncio
import inspect
import pickle
import random
from datetime import datetime, timezone
from functools import partial

import pytest

from quorate import AsyncClient, Client, QuorateError

from .support import games_of, item_of, refusal_of


def test_an_item_is_added_claimed_and_completed(client: Client, name: str) -> None:
    work_id = client.work.add(queue=name, config={"text": "naïve 🎲", "sizes": (1, 2)})
    [item] = client.work.claim(node_id=name, filter={"queues": [name]})
    assert (item["work_id"], item["config"]) == (work_id, {"text": "naïve 🎲", "sizes": [1, 2]})
    client.work.complete(work_id, token=item["token"], result={"loss": 0.25})
    assert item_of(client, work_id)["result"] == {"loss": 0.25}
    assert client.work.get("no-such-item") is None


@pytest.mark.parametrize("work_id", ["stats", ".", "..", "a:b"])
def test_ids_that_mean_something_in_a_path_name_their_items(client: Client, work_id: str) -> None:
    client.work.add(work_id=work_id, queue="odd-ids")
    assert item_of(client, work_id)["work_id"] == work_id


def test_many_items_are_added_in_batches_and_read_in_pages(client: Client, name: str) -> None:
    ids = client.work.add_all({"queue": name, "config": {"n": n}} for n in range(1100))
    rows = client.work.each(queue=name, consistency="linearizable")
    assert [one["work_id"] for one in rows] == ids


def test_batches_are_cut_by_size_and_name_their_refusals(client: Client, name: str) -> None:
    def add(*, exist_ok: bool) -> list[str]:
        config = {"text": "x" * 50_000}
        return client.work.add_all(
            ({"work_id": f"{name}-{n}", "queue": name, "config": config} for n in range(25)),
            exist_ok=exist_ok,
        )

    assert add(exist_ok=False) == add(exist_ok=True)
    error = refusal_of(partial(add, exist_ok=False))
    assert (error.code, len(error.problem["refused"])) == ("exists", 25)


def test_a_refusal_names_the_wrong_field_and_survives_a_pickle(client: Client) -> None:
    error: QuorateError = pickle.loads(
        pickle.dumps(refusal_of(lambda: client.work.add(priority=-1)))
    )
    assert (error.code, error.status, error.pointers) == ("validation-failed", 400, ["/priority"])
    assert "/priority: " in str(error)


@pytest.mark.parametrize("value", [float("nan"), {1, 2}, b"bytes", "\ud800", datetime(2030, 1, 1)])
def test_values_that_json_would_lose_are_refused(client: Client, value: object) -> None:
    assert "JSON" in refusal_of(lambda: client.work.add(config={"value": value})).detail


def test_a_body_above_the_limit_is_refused_and_not_repeated(client: Client) -> None:
    error = refusal_of(lambda: client.work.add(config={"text": "x" * 20_000_000}, timeout=20))
    assert error.code == "too-large"


def test_keys_conditions_and_dry_runs(client: Client, name: str) -> None:
    assert client.work.add(queue=name, key=name) == client.work.add(queue=name, key=name)
    client.training.report(name, games=5, dry_run=True)
    assert games_of(client, name) == 0
    create = partial(client.jobs.set, name, target_dcs=["east"], if_match="absent")
    create()
    assert refusal_of(create).code == "precondition-failed"


def test_a_job_ends_with_the_report_of_its_last_datacenter(client: Client, name: str) -> None:
    client.jobs.set(name, target_dcs=["east"])
    client.jobs.lead(name, leader_id="gate-1")
    token = client.jobs.manage(name, "east", manager_id="manager-1")["token"]
    client.jobs.report(name, "east", status="completed", total_completed=7, token=token)
    job = client.jobs.get(name)
    assert job is not None
    assert (job["status"], job["results"][0]["total_completed"]) == ("completed", 7)


def test_each_group_has_its_own_session(client: Client, name: str) -> None:
    group = f"job/{name}"
    client.propose(type="create_group", data={"id": group, "kind": "job"})
    client.jobs.set(name, target_dcs=["east"], group=group)
    assert client.jobs.get(name, group=group) is not None
    assert client.jobs.get(name) is None


def test_the_past_is_read_by_index_and_by_time(client: Client, name: str) -> None:
    added = client.api.add_work(work_id=name, queue=name)["index"]
    cancelled = client.work.cancel(name)["index"]
    then = client.work.get(name, at=added)
    assert then is not None
    assert then["status"] == "pending"
    before = datetime.fromtimestamp(then["added_at"] / 1000 - 0.002, timezone.utc)
    assert client.work.get(name, at_time=before) is None
    changes = client.past.changes(from_=added, to=cancelled, table="work")
    assert [one["change"] for one in changes] == ["changed"]
    assert [step["index"] for step in client.why("work", name)["items"]] == [cancelled, added]


def test_responses_that_are_not_json_are_returned_as_they_are(client: Client) -> None:
    client.api.take_snapshot()
    assert isinstance(client.api.get_snapshot("main"), bytes)


def test_an_async_client_serves_one_event_loop_after_another(urls: list[str], name: str) -> None:
    client = AsyncClient(urls)

    async def add_and_list() -> int:
        await asyncio.gather(*(client.work.add(queue=name) for _ in range(100)))
        return len([one async for one in client.work.each(queue=name, consistency="linearizable")])

    assert [asyncio.run(add_and_list()), asyncio.run(add_and_list())] == [100, 200]


def test_calls_leave_a_seeded_random_sequence_alone(urls: list[str], name: str) -> None:
    state = random.getstate()
    Client(urls, timeout=59).work.add(queue=name)
    assert random.getstate() == state


def test_methods_show_their_parameters_and_refuse_others(client: Client) -> None:
    assert "priority" in inspect.signature(client.work.add).parameters
    assert "Default: 50" in str(client.work.add.__doc__)
    # mypy fails on a needless ignore, so these lines also show that the calls are typed.
    with pytest.raises(TypeError, match="priorty"):
        client.work.add(priorty=1)  # type: ignore[call-arg]
    total: str = client.work.stats()["total"]  # type: ignore[assignment]
    assert type(total).__name__ == "int"
