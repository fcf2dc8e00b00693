"""The I/O thread of a process.

All requests and renewals run as coroutines on the event loop of this thread, for the blocking
client and for the asyncio client alike. No code of the caller runs there, so a caller that is busy
or blocks its own event loop delays no renewal.
"""

from __future__ import annotations

import asyncio
import atexit
import logging
import os
import queue
import re
import selectors
import threading
import time
from collections.abc import Awaitable, Callable, Coroutine
from concurrent.futures import Future, wait
from contextlib import suppress
from typing import Any, Generic, TypeVar

from ..errors import QuorateError
from .tasks import ignore_error, running_future, within

T = TypeVar("T")

NOTICES_MAX = 100_000
#: The time for giving back a grant that nobody waits for, and how much of it the exit waits.
CLEAN_UP_SECONDS = 60.0
EXIT_SECONDS = 2.0
#: A blocked thread wakes this often, because a signal may have been delivered to another thread.
SIGNAL_CHECK_SECONDS = 0.5

_UNPRINTABLE = re.compile(r"[\0-\x08\x0b-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069\ud800-\udfff]")

logger = logging.getLogger("quorate")


class Runtime:
    def __init__(self) -> None:
        # The state of epoll is shared with forked children, which could remove sockets from it.
        selector = getattr(selectors, "PollSelector", selectors.SelectSelector)()
        self.loop = asyncio.SelectorEventLoop(selector)
        #: Objects that belong to this loop, by their settings. A forked child starts without them.
        self.shared: dict[object, Any] = {}
        self._tasks: set[asyncio.Future[Any]] = set()
        self._clean_ups: set[asyncio.Future[Any]] = set()
        self._notices: queue.Queue[Callable[[], object]] = queue.Queue(NOTICES_MAX)
        threading.Thread(target=self.loop.run_forever, name="quorate", daemon=True).start()
        threading.Thread(target=self._deliver_notices, name="quorate-notices", daemon=True).start()

    @property
    def is_inherited(self) -> bool:
        return self is not _current

    def soon(self, callback: Callable[[], object]) -> None:
        """Runs a callback on the I/O thread. Safe in any thread, and in a signal handler."""
        if not self.is_inherited:
            self.loop.call_soon_threadsafe(callback)

    def spawn(self, work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        """Starts a task and keeps it alive, because the loop refers to tasks only weakly."""
        task = self.loop.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    def clean_up(self, work: Awaitable[T]) -> asyncio.Task[T]:
        """Gives back a grant in the background. If that fails, the grant ends with its lease."""
        task = self.spawn(within(CLEAN_UP_SECONDS, work))
        self._clean_ups.add(task)
        task.add_done_callback(self._clean_ups.discard)
        task.add_done_callback(ignore_error)
        return task

    def notify(self, callback: Callable[[], object]) -> None:
        """Runs code of the caller, such as a log handler, in order and on another thread."""
        with suppress(queue.Full):
            self._notices.put_nowait(callback)

    def log(self, level: int, message: str) -> None:
        self.notify(lambda: logger.log(level, "%s", printable(message)))

    async def flush_notices(self) -> None:
        delivered = running_future()
        self.notify(lambda: delivered.set_result(None))
        with suppress(TimeoutError):
            await within(CLEAN_UP_SECONDS, asyncio.wrap_future(delivered))

    def finish(self) -> None:
        """Gives the clean-ups of interrupted calls a moment before the process ends."""
        until = time.monotonic() + EXIT_SECONDS
        # The I/O thread may not have begun the clean-up that was asked for last.
        has_caught_up = threading.Event()
        self.soon(has_caught_up.set)
        has_caught_up.wait(EXIT_SECONDS)
        while self._clean_ups and time.monotonic() < until:
            time.sleep(0.01)

    def _deliver_notices(self) -> None:
        while True:
            try:
                self._notices.get()()
            except Exception:
                logger.exception("a callback failed")


def printable(text: str) -> str:
    """Escapes control characters other than line feeds and tabs, and halves of characters."""
    return _UNPRINTABLE.sub(lambda found: repr(found[0])[1:-1], text)


_current: Runtime | None = None
_creating = threading.Lock()
#: Collecting the tasks of a parent would run their `finally` blocks in the child.
_inherited: list[Runtime] = []


def runtime() -> Runtime:
    """Returns the runtime of this process. The first call starts it."""
    return _current or _create()


def _create() -> Runtime:
    global _current
    with _creating:
        _current = _current or Runtime()
        return _current


def _forget_after_fork() -> None:
    global _current, _creating
    if _current is not None:
        _current.loop.set_exception_handler(lambda *_: None)
        _inherited.append(_current)
    _current, _creating = None, threading.Lock()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_forget_after_fork)
atexit.register(lambda: None if _current is None else _current.finish())


class Job(Generic[T]):
    """A coroutine on the I/O thread, for which another thread or event loop can wait."""

    def __init__(self, start: Callable[[], Awaitable[T]]) -> None:
        self._runtime = runtime()
        self._future: Future[T] = running_future()
        self._runtime.soon(lambda: self._start(start))

    def result(self) -> T:
        """Waits for the result. If the wait is interrupted, the job goes on."""
        self._check_process()
        while not self._future.done():
            wait([self._future], SIGNAL_CHECK_SECONDS)
        error = self._future.exception()
        if error is not None:
            raise error
        return self._future.result()

    async def async_result(self) -> T:
        """Waits for the result. If the wait is cancelled, the job goes on."""
        self._check_process()
        return await asyncio.wrap_future(self._future)

    def abandon(self, undo: Callable[[T], Awaitable[object]]) -> None:
        """Cancels the job. If it succeeds all the same, `undo` receives the result."""
        self._runtime.soon(lambda: self._runtime.clean_up(self._cancel(undo)))

    def _check_process(self) -> None:
        if self._runtime.is_inherited:
            raise QuorateError("closed", "this was started before the fork; start it in the child")

    def _start(self, start: Callable[[], Awaitable[T]]) -> None:
        async def run() -> T:
            return await start()

        self._task = self._runtime.spawn(run())
        self._task.add_done_callback(self._finish)

    def _finish(self, task: asyncio.Task[T]) -> None:
        if task.cancelled():
            self._future.set_exception(QuorateError("closed", "the call was cancelled"))
        elif (error := task.exception()) is None:
            self._future.set_result(task.result())
        else:
            # The frames of this thread would bury the line of the caller.
            is_expected = isinstance(error, QuorateError)
            self._future.set_exception(error.with_traceback(None) if is_expected else error)

    async def _cancel(self, undo: Callable[[T], Awaitable[object]]) -> None:
        self._task.cancel()
        await asyncio.wait([self._task])
        if not self._task.cancelled():
            await undo(self._task.result())
