"""The signatures of `subscribe`, whose entries and position depend on its arguments.

Without `facts`, facts stay plain dicts, so that a program may read any field without narrowing.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any, Literal, Protocol, TypedDict, overload

from ._binding import Area, Async, Blocking, Following
from ._core.request import Time
from ._feeds import AsyncFeed, Feed, LogPosition
from ._groups_cursor import GroupEnd, GroupsPosition
from ._subscription import FollowedEntry, subscribe
from .types import FactPattern, LogEntry, TypedFact

if TYPE_CHECKING:
    from typing_extensions import Unpack


class _WithTypedFacts(LogEntry):
    facts: list[TypedFact]  # type: ignore[misc]


class TypedEntry(_WithTypedFacts):
    """An entry of a subscription with `facts`. Compare the `type` of a fact to get its fields."""

    history: str | None


class GroupEntry(_WithTypedFacts):
    """An entry of a subscription to all job groups."""

    group: str
    #: Tells apart the groups that have had the same name.
    incarnation: int


class _Common(TypedDict, total=False):
    types: Sequence[str] | None
    subject: str | Sequence[str] | None
    actor: str | None
    since: Time | None
    timeout: float | None


class _OneGroup(_Common, total=False):
    group: str | None
    after: int | Literal["head"] | None
    history: str | None
    on_position: Callable[[LogPosition], object] | None
    on_caught_up: Callable[[LogPosition], object] | None


class _AllGroups(_Common, total=False):
    facts: Sequence[FactPattern] | None
    after: GroupsPosition | Literal[0, "head"] | None
    on_position: Callable[[GroupsPosition], object] | None
    on_caught_up: Callable[[GroupsPosition], object] | None
    on_group_end: Callable[[GroupEnd], object] | None


class _Subscribe(Protocol):
    @overload
    def __call__(  # type: ignore[overload-overlap]
        self, *, group: Literal["job/*"], **options: Unpack[_AllGroups]
    ) -> Feed[GroupEntry, GroupsPosition]: ...
    @overload
    def __call__(
        self, *, facts: None = None, **options: Unpack[_OneGroup]
    ) -> Feed[FollowedEntry, LogPosition]: ...
    @overload
    def __call__(
        self, *, facts: Sequence[FactPattern], **options: Unpack[_OneGroup]
    ) -> Feed[TypedEntry, LogPosition]: ...


class _AsyncSubscribe(Protocol):
    @overload
    def __call__(  # type: ignore[overload-overlap]
        self, *, group: Literal["job/*"], **options: Unpack[_AllGroups]
    ) -> AsyncFeed[GroupEntry, GroupsPosition]: ...
    @overload
    def __call__(
        self, *, facts: None = None, **options: Unpack[_OneGroup]
    ) -> AsyncFeed[FollowedEntry, LogPosition]: ...
    @overload
    def __call__(
        self, *, facts: Sequence[FactPattern], **options: Unpack[_OneGroup]
    ) -> AsyncFeed[TypedEntry, LogPosition]: ...


class Subscribing:
    """The method `subscribe`."""

    def __init__(self) -> None:
        self._method = Following(subscribe)

    @overload
    def __get__(self, area: Area[Blocking], owner: object) -> _Subscribe: ...
    @overload
    def __get__(self, area: Area[Async], owner: object) -> _AsyncSubscribe: ...
    def __get__(self, area: Any, owner: object) -> Any:
        return self._method.__get__(area, owner)
