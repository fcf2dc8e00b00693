"""What a watch yields. All changes are plain dicts; compare `kind` to get at their fields."""

from __future__ import annotations

from typing import TYPE_CHECKING, Generic, Literal, TypeVar, Union

if TYPE_CHECKING:
    from typing_extensions import TypedDict
else:
    # Before Python 3.11, a TypedDict cannot be generic.
    TypedDict = dict

Row = TypeVar("Row")


class Put(TypedDict, Generic[Row]):
    """The row is new in the list, or has changed."""

    kind: Literal["put"]
    key: str
    #: The entry that made the change. The first rows have the index of their `synced`.
    index: int
    row: Row


class Remove(TypedDict):
    """The row is gone, or no longer fits the filter."""

    kind: Literal["remove"]
    key: str
    index: int


class Synced(TypedDict):
    """The rows received so far equal the list at this position."""

    kind: Literal["synced"]
    index: int
    history: str | None


class Reset(TypedDict):
    """Forget all rows. They follow again."""

    kind: Literal["reset"]
    #: `interrupted` means that the connection broke before the rows were complete.
    reason: Literal["trimmed", "diverged", "too_far", "too_large", "too_slow", "interrupted"]
    detail: str


Change = Union[Put[Row], Remove, Synced, Reset]
