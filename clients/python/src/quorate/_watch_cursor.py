"""Tracks the position of a watch, so that each change is delivered once across connections.

Without a position, rows are delivered at once, and a broken connection causes a reset. With one,
changes are held until their `synced` has arrived, and a broken connection drops them.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Literal

from ._core.reconnect import Opening
from ._feeds import LogPosition, Step, start_position

#: Above this number, changes are delivered before their `synced`, as the first rows are.
HELD_MAX = 100_000

Item = dict[str, Any]


class WatchCursor:
    def __init__(self, path: str, after: int | Literal["head"] | None, history: str | None) -> None:
        """`path` is that of the list, with its query."""
        self._path = path
        self._position = start_position(after, history)
        self._starts_at_head = after == "head"
        self._held: list[Item] = []
        self._ready: list[Step[Any]] = [] if self._position is None else [Step(self._position)]
        #: True if rows were delivered that no `synced` covers.
        self._is_partial = False

    def resume(self) -> Opening:
        self._held = []
        if self._is_partial:
            detail = "the connection broke before the rows were complete"
            self._reset({"kind": "reset", "reason": "interrupted", "detail": detail})
        if self._position is None:
            return Opening({"watch": self._path, "after": "head" if self._starts_at_head else None})
        query = {"watch": self._path, "after": self._position["index"]}
        return Opening(query, self._position["history"])

    def take(self, frame: dict[str, Any]) -> Sequence[Step[Any]]:
        for item in frame["items"] if frame.get("kind") == "changes" else ():
            self._add(item)
        if self._held and (self._position is None or len(self._held) > HELD_MAX):
            self._release(None)
            self._is_partial = True
        ready, self._ready = self._ready, []
        return ready

    def _add(self, item: Item) -> None:
        if item["kind"] == "reset":
            self._reset(item)
        elif item["kind"] == "synced":
            self._release(self._position)
            self._move({"index": item["index"], "history": item.setdefault("history", None)}, item)
        else:
            item.pop("list", None)
            self._held.append(item)

    def _release(self, position: LogPosition | None) -> None:
        self._ready += [Step(position, item) for item in self._held]
        self._position, self._held = position, []

    def _reset(self, reset: Item) -> None:
        self._held = []
        self._move(None, reset)

    def _move(self, position: LogPosition | None, item: Item) -> None:
        self._ready.append(Step(position, item))
        self._position = position
        self._starts_at_head = self._is_partial = False
