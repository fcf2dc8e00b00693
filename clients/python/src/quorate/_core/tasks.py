"""Deadlines, limits and conditions for coroutines.

`asyncio.wait_for` and `asyncio.Semaphore` can lose a cancellation or a wake-up before Python 3.12,
so they are not used.
"""

from __future__ import annotations

import asyncio
import math
import threading
import time
from collections import deque
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine
from concurrent.futures import Future
from contextlib import asynccontextmanager
from typing import Any, TypeVar

T = TypeVar("T")

_BOOT_CLOCK = getattr(time, "CLOCK_BOOTTIME", None)


def now() -> float:
    """Monotonic seconds. On Linux they include the time in which the machine was suspended."""
    return time.monotonic() if _BOOT_CLOCK is None else time.clock_gettime(_BOOT_CLOCK)


async def stop(*tasks: asyncio.Future[Any]) -> None:
    """Cancels tasks, and waits until they have ended."""
    running = [task for task in tasks if task.cancel()]
    for task in running:
        task.add_done_callback(ignore_error)
    if running:
        await asyncio.wait(running)


def ignore_error(task: asyncio.Future[Any]) -> None:
    if not task.cancelled():
        task.exception()


async def within(
    seconds: float, work: Awaitable[T], unless: asyncio.Future[Any] | None = None
) -> T:
    """Returns the result of `work`.

    Cancels it and raises TimeoutError after `seconds`, or when `unless` is done.
    """
    task: asyncio.Future[T] = asyncio.ensure_future(work)
    task.add_done_callback(ignore_error)
    try:
        await asyncio.wait(
            [task] if unless is None else [task, unless],
            timeout=None if seconds == math.inf else max(0.0, seconds),
            return_when=asyncio.FIRST_COMPLETED,
        )
    finally:
        await stop(task)
    if task.cancelled():
        raise TimeoutError("no answer in time")
    return task.result()


@asynccontextmanager
async def beside(*works: Coroutine[Any, Any, object]) -> AsyncIterator[None]:
    """Runs coroutines for as long as the block runs."""
    tasks = [asyncio.ensure_future(work) for work in works]
    try:
        yield
    finally:
        await stop(*tasks)


def running_future() -> Future[Any]:
    """Returns a future that a waiter cannot cancel."""
    future: Future[Any] = Future()
    future.set_running_or_notify_cancel()
    return future


async def in_thread(work: Callable[[], T], name: str = "quorate-blocking") -> T:
    """Runs blocking code. Unlike an executor, it has no queue and does not delay the exit."""
    future: Future[T] = running_future()

    def run() -> None:
        try:
            future.set_result(work())
        except BaseException as error:
            future.set_exception(error)

    threading.Thread(target=run, name=name, daemon=True).start()
    return await asyncio.wrap_future(future)


class Lane:
    """Admits a limited number of tasks at a time, in the order of their arrival."""

    def __init__(self, width: int) -> None:
        self._free = width
        self._waiting: deque[asyncio.Future[None]] = deque()

    async def __aenter__(self) -> None:
        if self._free > 0:
            self._free -= 1
            return
        turn = asyncio.get_running_loop().create_future()
        self._waiting.append(turn)
        try:
            await turn
        except asyncio.CancelledError:
            if not turn.cancelled():
                self._pass_on()
            raise

    async def __aexit__(self, *_: object) -> None:
        self._pass_on()

    def _pass_on(self) -> None:
        while self._waiting:
            turn = self._waiting.popleft()
            if not turn.cancelled():
                turn.set_result(None)
                return
        self._free += 1


class Changes:
    """Lets tasks wait for conditions. Whoever changes their inputs calls `notify`."""

    def __init__(self) -> None:
        self._event = asyncio.Event()

    def notify(self, *_: object) -> None:
        self._event.set()
        self._event = asyncio.Event()

    async def until(self, condition: Callable[[], object]) -> None:
        while not condition():
            await self._event.wait()
