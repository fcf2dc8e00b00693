"""Subscriptions and watches whose connections break at chosen frames, or reach older nodes."""

from __future__ import annotations

import time
from collections.abc import Iterator
from datetime import timedelta
from itertools import islice
from typing import Any

import pytest

from quorate import Client, LogPosition, _watch_cursor

from .scripted import scripted, unknown_parameter
from .support import refusal_of

RESET = {"kind": "reset", "reason": "trimmed", "detail": "the log was trimmed"}


def changes(*items: dict[str, Any]) -> dict[str, Any]:
    return {"kind": "changes", "items": items}


def put(key: str) -> dict[str, Any]:
    return {"kind": "put", "list": 0, "key": key, "index": 1, "row": {}}


def synced(index: int) -> dict[str, Any]:
    return {"kind": "synced", "index": index, "history": "h"}


def subscribed(after: int, head: int) -> dict[str, Any]:
    return {"kind": "subscribed", "after": after, "head": head, "history": "h"}


def entries(prev: int, last: int, *indexes: int) -> dict[str, Any]:
    return {"kind": "entries", "prev": prev, "last": last, "items": [{"index": n} for n in indexes]}


def take(watch: Iterator[Any], count: int) -> list[object]:
    """Names each change by its key, its reason or its index."""
    return [one.get("key") or one.get("reason") or one["index"] for one in islice(watch, count)]


def test_changes_without_their_synced_are_dropped_and_asked_for_again() -> None:
    with scripted(
        [changes(put("a"), synced(5), put("b"))], [changes(put("b")), changes(put("c"), synced(7))]
    ) as (url, asked):
        assert take(Client(url).work.watch(queue="a&b"), 5) == ["a", 5, "b", "c", 7]
    assert [one.query for one in asked] == [
        {"watch": "/v1/work?queue=a%26b"},
        {"watch": "/v1/work?queue=a%26b", "after": "5"},
    ]
    assert asked[1].headers["quorate-history"] == "h"


def test_interrupted_rows_cause_one_reset() -> None:
    with scripted(
        [changes(put("stale"), RESET)], [changes(put("a"))], [], [changes(put("a"), synced(9))]
    ) as (url, asked):
        assert take(Client(url).work.watch(after=3), 5) == ["trimmed", "a", "interrupted", "a", 9]
    assert [one.query.get("after") for one in asked] == ["3", None, None, None]


def test_too_many_held_changes_are_delivered_like_first_rows(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(_watch_cursor, "HELD_MAX", 1)
    with scripted([changes(put("a"), put("b"))], [changes(synced(9))]) as (url, _):
        assert take(Client(url).work.watch(after=3), 4) == ["a", "b", "interrupted", 9]


def test_the_position_of_a_watch_is_the_last_synced_that_was_taken() -> None:
    frames = [changes(put("a"), synced(5), RESET, put("b"), synced(8))]
    with scripted(frames) as (url, _), Client(url).work.watch(after=3) as watch:
        positions = [watch.position, *(watch.position for _ in islice(watch, 5))]
    assert [one and one["index"] for one in positions] == [3, 3, 5, None, None, 8]


def test_a_position_is_reported_only_when_the_caller_comes_back() -> None:
    progress = {"kind": "progress", "covered": 9}
    seen: list[str] = []
    with scripted([subscribed(0, 4), entries(0, 5, 2, 4), progress, entries(9, 10, 10)]) as (
        url,
        _,
    ):
        subscription = Client(url).subscribe(
            after=0,
            on_position=lambda at: seen.append(f"at {at['index']}"),
            on_caught_up=lambda at: seen.append(f"caught up {at['index']}"),
        )
        for entry in islice(subscription, 3):
            assert subscription.position == {"index": entry["index"], "history": "h"}
            seen.append(f"entry {entry['index']}")
    assert (
        ", ".join(seen) == "at 0, entry 2, at 2, entry 4, at 4, caught up 4, at 5, at 9, entry 10"
    )


def test_a_gap_is_filled_from_a_new_connection() -> None:
    with scripted(
        [subscribed(0, 0), entries(0, 1, 1), entries(2, 3, 3)],
        [subscribed(1, 3), entries(1, 3, 2, 3)],
    ) as (url, asked):
        assert [one["index"] for one in islice(Client(url).subscribe(), 3)] == [1, 2, 3]
    assert [one.query["after"] for one in asked] == ["head", "1"]


@pytest.mark.parametrize("since", ["1h 30 minutes", timedelta(minutes=90)])
def test_a_duration_does_not_slide_on_a_reconnect(since: str | timedelta) -> None:
    before = int(time.time() * 1000)
    with scripted([subscribed(0, 1)], [subscribed(0, 1), entries(0, 1, 1)]) as (url, asked):
        next(Client(url).subscribe(since=since))
    at = asked[0].query["since"]
    assert before <= int(at) + 90 * 60_000 <= time.time() * 1000
    assert [one.query for one in asked] == [{"since": at}, {"since": at, "after": "0"}]


def test_an_older_node_has_caught_up_when_its_head_is_reached() -> None:
    """Release 0.3.0 sends `caught_up` early, and its next frame names an earlier `prev`."""
    frames = [subscribed(0, 6), {"kind": "caught_up", "at": 4}, entries(0, 7, 6, 7)]
    caught_up: list[LogPosition] = []
    with scripted(frames) as (url, _):
        subscription = Client(url).subscribe(after=0, on_caught_up=caught_up.append)
        assert [len(caught_up) for _ in islice(subscription, 2)] == [0, 1]


def test_what_an_older_node_leaves_out_of_an_entry_is_fetched() -> None:
    left_out = {"members": ["/data/result"], "path": "/v1/log/1?group=job%2F7"}
    short = {**entries(0, 1), "items": [{"index": 1, "data": {}, "left_out": left_out}]}
    whole = {"index": 1, "data": {"result": "large"}}
    with scripted([subscribed(0, 1), short], whole) as (url, asked):
        assert dict(next(Client(url).subscribe(after=0))) == {**whole, "history": "h"}
    assert (asked[1].path, asked[1].query) == ("/v1/log/1", {"group": "job/7", "min_index": "1"})


def test_a_node_that_is_too_old_is_passed_over_or_named() -> None:
    refusal = unknown_parameter("watch")
    with scripted(refusal, refusal) as (old, _), scripted([changes(synced(1))]) as (new, _):
        assert take(Client([old, new]).work.watch(), 1) == [1]
        error = refusal_of(Client(old).work.watch().__enter__)
    assert error.code == "upgrade-required"
    assert "too old: its stream does not know watch=" in error.detail


def test_a_watch_waits_for_the_newer_node_that_has_served_it() -> None:
    refusal = unknown_parameter("watch")
    with scripted([changes(synced(1))], refusal, refusal, [changes(synced(2))]) as (url, _):
        assert take(Client(url).work.watch(), 2) == [1, 2]
