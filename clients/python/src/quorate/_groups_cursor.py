"""Tracks the position of a subscription to all job groups.

The position is a flat object that only nodes interpret. Each frame has a patch for it.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Any, Literal, TypedDict

from ._core.reconnect import Opening
from ._feeds import Step

ALL_JOB_GROUPS = "job/*"

#: A position in the logs of all job groups. Store it as JSON, and pass it as `after`.
GroupsPosition = dict[str, Any]


class GroupEnd(TypedDict):
    """The end of one of the job groups."""

    #: None if the name of the group is no longer known.
    group: str | None
    incarnation: int
    #: After `sealed` you have all its entries. Otherwise its log is gone, with any unread entries.
    reason: Literal["sealed", "destroyed", "deleted"]


class GroupsCursor:
    def __init__(
        self,
        query: Mapping[str, object],
        after: Mapping[str, Any] | int | Literal["head"] | None,
        on_end: Callable[[GroupEnd], object] | None,
    ) -> None:
        self._query = {**query, "after": after}
        self._on_end = on_end or (lambda _: None)
        self._position = dict(after) if isinstance(after, Mapping) else None

    def resume(self) -> Opening:
        if self._position is None:
            return Opening(self._query)
        message = {"kind": "resume", "position": self._position}
        return Opening({**self._query, "after": "position"}, message=message)

    def take(self, frame: dict[str, Any]) -> Sequence[Step[Any]]:
        kind = frame.get("kind")
        if "position" not in frame or (self._position is None and kind != "groups_subscribed"):
            return ()
        steps = self._steps_of(frame)
        patched = {**(self._position or {}), **frame["position"]}
        self._position = {key: value for key, value in patched.items() if value is not None}
        return [*steps, Step(self._position, is_caught_up=kind == "groups_caught_up")]

    def _steps_of(self, frame: dict[str, Any]) -> Sequence[Step[Any]]:
        if frame["kind"] == "group_ended":
            end: GroupEnd = {
                "group": frame.get("group"),
                "incarnation": frame["incarnation"],
                "reason": frame["reason"],
            }
            return [Step(self._position, callback=partial(self._on_end, end))]
        # The entries of a frame are of one group, so each patch replaces the one before.
        return [
            Step(self._position, entry, patch={str(entry["incarnation"]): entry["index"]})
            for entry in frame.get("items", ())
        ]
