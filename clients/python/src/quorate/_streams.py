"""Iterators over the results of a generator that runs on the I/O thread."""

from __future__ import annotations

import asyncio
import math
from collections import deque
from collections.abc import AsyncGenerator, Callable, Sequence
from typing import TYPE_CHECKING, Generic, TypeVar

from ._core.runtime import Job, runtime
from ._core.tasks import within

if TYPE_CHECKING:
    from typing_extensions import Self

T = TypeVar("T")

Batches = AsyncGenerator[Sequence[T], None]


class Reader(Generic[T]):
    """Takes batches from a generator on the I/O thread. An interrupted wait loses nothing."""

    def __init__(self, start: Callable[[], Batches[T]]) -> None:
        self._items: deque[T] = deque()
        self._source = _Source(start)
        self._is_started = self._is_ended = False
        self._job: Job[Sequence[T] | None] | None = Job(self._source.read)

    def close(self) -> None:
        """Ends the iteration, and closes its connection. Another thread may call it."""
        self._is_ended = True
        self._items.clear()
        self._source.close()

    def __del__(self) -> None:
        self.close()

    @property
    def _needs_batch(self) -> bool:
        return not self._items and not self._is_ended

    def _next_job(self) -> Job[Sequence[T] | None]:
        self._job = self._job or Job(self._source.read)
        return self._job

    def _take(self, batch: Sequence[T] | None) -> None:
        self._is_started, self._job = True, None
        self._is_ended |= batch is None
        self._items.extend(() if self._is_ended else batch or ())


class _Source(Generic[T]):
    def __init__(self, start: Callable[[], Batches[T]]) -> None:
        self._runtime = runtime()
        self._start = start
        self._batches: Batches[T] | None = None
        self._closed: asyncio.Future[None] | None = None

    async def read(self) -> Sequence[T] | None:
        """Returns the next batch, or None at the end."""
        self._batches = self._batches or self._start()
        try:
            return await within(math.inf, self._next(self._batches), unless=self._closing())
        except TimeoutError:
            return None

    def close(self) -> None:
        self._runtime.soon(self._close)

    @staticmethod
    async def _next(batches: Batches[T]) -> Sequence[T] | None:
        async for batch in batches:
            return batch
        return None

    def _closing(self) -> asyncio.Future[None]:
        self._closed = self._closed or self._runtime.loop.create_future()
        return self._closed

    def _close(self) -> None:
        self._closing().cancel()
        # The event loop closes a generator to which nothing refers.
        self._batches = None


class Stream(Reader[T]):
    """An iterator. As a context manager, it waits until it has started, and closes at the end."""

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> T:
        while self._needs_batch:
            self._take(self._next_job().result())
        if not self._items:
            raise StopIteration
        return self._items.popleft()

    def __enter__(self) -> Self:
        if not self._is_started:
            self._take(self._next_job().result())
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class AsyncStream(Reader[T]):
    """Like `Stream`, for `async for` and `async with`. A cancelled `__anext__` loses nothing."""

    def __aiter__(self) -> Self:
        return self

    async def __anext__(self) -> T:
        while self._needs_batch:
            await self._wait_for_batch()
        if not self._items:
            raise StopAsyncIteration
        return self._items.popleft()

    async def __aenter__(self) -> Self:
        if not self._is_started:
            await self._wait_for_batch()
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()

    async def _wait_for_batch(self) -> None:
        job = self._next_job()
        batch = await job.async_result()
        # Another task that reads this stream may have taken the batch.
        if job is self._job:
            self._take(batch)
