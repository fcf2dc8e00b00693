"""Iterators that track their position in the log: subscriptions and watches.

The I/O thread reads ahead by a frame. So positions and callbacks wait in line with the items, and
take effect only when the caller reaches them.
"""

from __future__ import annotations

import inspect
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Generic, Literal, TypedDict, TypeVar, cast

from ._streams import AsyncStream, Reader, Stream

T = TypeVar("T")
Position = TypeVar("Position")


class LogPosition(TypedDict):
    """A position in a log. To go on from it, pass its fields as `after` and `history`."""

    index: int
    history: str | None


def start_position(after: int | Literal["head"] | None, history: str | None) -> LogPosition | None:
    return None if after is None or after == "head" else {"index": after, "history": history}


@dataclass
class Step(Generic[T]):
    #: With `patch`, the position of the caller after this step. Steps may share it.
    position: Mapping[str, Any] | None
    item: T | None = None
    patch: Mapping[str, Any] | None = None
    #: True if the position covers all that was in the log when the subscription began.
    is_caught_up: bool = False
    #: Runs in the thread or task of the caller.
    callback: Callable[[], object] | None = None

    def copy_position(self) -> Any:
        return None if self.position is None else {**self.position, **(self.patch or {})}


class _Positioned(Reader[T], Generic[T, Position]):
    _step: Step[T] = Step(None)

    @property
    def position(self) -> Position | None:
        """Covers what the caller has taken, and nothing more. None while there is no position."""
        return cast("Position | None", self._step.copy_position())

    def _take(self, batch: Sequence[Any] | None) -> None:
        # A first step without an item is the start, which is known when `with` has been entered.
        if not self._is_started and batch and batch[0].item is None:
            self._step = batch[0]
        super()._take(batch)


class Feed(_Positioned[T, Position], Stream[T]):
    """A subscription or a watch. It has begun when its `with` block is entered."""

    def __next__(self) -> T:
        while True:
            step = self._step = cast("Step[T]", super().__next__())
            if step.item is not None:
                return step.item
            if step.callback is not None:
                step.callback()


class AsyncFeed(_Positioned[T, Position], AsyncStream[T]):
    """Like `Feed`, for `async for` and `async with`. It awaits callbacks that are coroutines."""

    async def __anext__(self) -> T:
        while True:
            step = self._step = cast("Step[T]", await super().__anext__())
            if step.item is not None:
                return step.item
            if step.callback is not None and inspect.isawaitable(result := step.callback()):
                await result
