"""Tracks the position of a subscription in one log.

Each frame of entries names the last index of the frame before it, so a gap is noticed at once.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any, Literal, NoReturn

from ._core.reconnect import Opening
from ._feeds import Step, start_position
from .errors import QuorateError

Frame = dict[str, Any]
Steps = Sequence[Step[Any]]


class LogCursor:
    def __init__(
        self, query: Mapping[str, object], after: int | Literal["head"] | None, history: str | None
    ) -> None:
        self._query = query
        self._start = "head" if after is None and query.get("since") is None else after
        self._position = start_position(after, history)
        #: The `prev` that the next frame of entries must have.
        self._prev: int | None = None
        #: The newest entry when the subscription began.
        self._head: int | None = None
        self._readers: Mapping[object, Callable[[Frame], Steps]] = {
            "subscribed": self._begin,
            "entries": self._take_entries,
            "progress": self._take_progress,
            # The next frame of an older node may name an earlier `prev`.
            "caught_up": lambda frame: [self._advance(frame["at"])],
            "compacted": _raise_compacted,
            "diverged": _raise_diverged,
        }

    def resume(self) -> Opening:
        after = self._start if self._position is None else self._position["index"]
        return Opening({**self._query, "after": after}, self._history)

    def take(self, frame: Frame) -> Steps:
        return self._readers.get(frame.get("kind"), lambda _: ())(frame)

    @property
    def _history(self) -> str | None:
        return None if self._position is None else self._position["history"]

    def _begin(self, frame: Frame) -> Steps:
        self._head = frame["head"] if self._head is None else self._head
        self._prev = frame["after"]
        self._position = {"index": frame["after"], "history": frame.get("history")}
        return [self._advance(frame["after"])]

    def _take_entries(self, frame: Frame) -> Steps:
        if frame["prev"] != self._prev:
            raise QuorateError("unreachable", f"entries after {self._prev} were lost on the way")
        self._prev, history = frame["last"], self._history
        steps = [self._advance(one["index"], {**one, "history": history}) for one in frame["items"]]
        return [*steps, self._advance(frame["last"])]

    def _take_progress(self, frame: Frame) -> Steps:
        self._prev = frame["covered"]
        return [self._advance(frame["covered"])]

    def _advance(self, covered: int, entry: object = None) -> Step[Any]:
        """The position also passes the entries that the filter leaves out."""
        index = covered if self._position is None else max(covered, self._position["index"])
        self._position = {"index": index, "history": self._history}
        is_caught_up = self._head is not None and index >= self._head
        return Step(self._position, entry, is_caught_up=is_caught_up)


def _raise_compacted(frame: Frame) -> NoReturn:
    detail = (
        f"entries after {frame['requested']} are no longer kept; the oldest is {frame['oldest']}; "
        f"to do without the earlier ones, go on after entry {frame['oldest'] - 1}"
    )
    raise QuorateError("compacted", detail, frame)


def _raise_diverged(frame: Frame) -> NoReturn:
    parted = frame.get("parted")
    detail = (
        "this is not the log that you followed; subscribe after entry 0, or at its head"
        if parted is None
        else f"the log was restored from a copy, and entries {parted + 1} to {frame['requested']} "
        f"are lost; undo their effects, and go on after entry {parted}"
    )
    raise QuorateError("diverged", detail, frame)
