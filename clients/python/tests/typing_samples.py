"""What mypy must accept and reject. Nothing here runs.

In strict mode, mypy reports an `ignore` whose error does not occur.
"""

from __future__ import annotations

from typing import Any, Optional

from typing_extensions import assert_type

from quorate import AsyncClient, Client, FollowedEntry, GroupsPosition, LogPosition, Stream
from quorate.types import Fact, WorkItem


def a_program_for_release_0_3(client: Client, types: list[str], group: str | None) -> list[Fact]:
    entries: Stream[FollowedEntry] = client.subscribe(after="head", types=types, group=group)
    for fact in next(entries)["facts"]:
        plain: dict[str, Any] = fact
        print(fact["work_id"], plain, fact["type"] == "of_a_later_release")
    return client.work.cancel("w1")["facts"]


def facts_narrow_by_type(client: Client) -> None:
    entries = client.subscribe(facts=["work_failed", "lock_*"])
    assert_type(entries.position, Optional[LogPosition])
    for fact in next(entries)["facts"]:
        if fact["type"] == "work_failed":
            assert_type(fact["work_id"], str)
            print(fact["owner"])  # type: ignore[typeddict-item]


def misspelt_names_are_rejected(client: Client) -> None:
    client.subscribe(facts=["work_faild"])  # type: ignore[list-item]
    client.api.read_log(fact=["work_faild"])  # type: ignore[list-item]
    client.work.watch(queu="train")  # type: ignore[call-arg]


async def job_groups_have_their_own_position(client: AsyncClient) -> None:
    async with client.subscribe(group="job/*") as entries:
        assert_type(entries.position, Optional[GroupsPosition])
        async for entry in entries:
            assert_type(entry["group"], str)


async def changes_narrow_by_kind(client: AsyncClient) -> None:
    async for change in client.work.watch(queue="train", after=7):
        if change["kind"] == "put":
            assert_type(change["row"], WorkItem)
        elif change["kind"] == "remove":
            print(change["row"])  # type: ignore[typeddict-item]
