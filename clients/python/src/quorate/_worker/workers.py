"""The two forms of a worker. They differ only in where the handlers run."""

from __future__ import annotations

import asyncio
import inspect
import logging
import signal
from collections.abc import Awaitable, Callable, Mapping
from concurrent.futures import Future
from contextlib import suppress
from functools import partial
from typing import Any, Optional

from .._core.link import link_of
from .._core.runtime import Job, runtime
from .._core.tasks import in_thread, running_future
from .._settings import Settings
from ..errors import WorkStopped
from ..types import ClaimedWork
from .context import WorkContext, WorkEvent
from .loop import Launch, Outcome, WorkerSetup, WorkLoop
from .signals import on_signals

Result = Optional[Mapping[str, Any]]
Handler = Callable[[ClaimedWork, WorkContext], Result]
AsyncHandler = Callable[[ClaimedWork, WorkContext], Awaitable[Result]]
OnEvent = Callable[[WorkEvent], object]

_WARNINGS = ("failed", "lost", "kept", "warning")


class _BaseWorker:
    def __init__(self, settings: Settings, setup: WorkerSetup, on_event: OnEvent | None) -> None:
        self._settings = settings
        self._setup = setup
        self._on_event = on_event
        self._loop: WorkLoop | None = None
        self._drains = 0
        self._has_run = False

    def drain(self) -> None:
        """Claims nothing more, and lets `run` return when the items in hand are reported.

        Handlers are stopped after `drain_seconds`, or at the second call. Any thread may call it.
        """
        self._drains += 1
        runtime().soon(self._pass_on_drains)

    def _pass_on_drains(self) -> None:
        if self._loop is not None and self._drains > 0:
            self._loop.drain(at_once=self._drains > 1)

    def _stop(self) -> None:
        self._drains += 1
        self.drain()

    def _start(self, launch: Launch, notify: Callable[[Callable[[], object]], object]) -> Job[None]:
        if self._has_run:
            raise RuntimeError("a worker runs once; call client.worker() for another")
        self._has_run = True
        return Job(lambda: self._run(launch, notify))

    async def _run(self, launch: Launch, notify: Callable[[Callable[[], object]], object]) -> None:
        def emit(event: WorkEvent) -> None:
            runtime().log(logging.WARNING if event.kind in _WARNINGS else logging.INFO, str(event))
            if self._on_event is not None:
                notify(partial(self._on_event, event))

        self._loop = WorkLoop(link_of(self._settings), self._setup, launch, emit)
        self._pass_on_drains()
        try:
            await self._loop.run()
        finally:
            await runtime().flush_notices()


class Worker(_BaseWorker):
    """Runs each item in a thread. See `Client.worker`."""

    def run(self, handler: Handler) -> None:
        """Handles items until the worker has drained. In the main thread, SIGTERM and Ctrl-C drain.

        The value that `handler(item, context)` returns completes the item. An exception fails it.
        Raises QuorateError if the cluster refuses the claims, as for a wrong access token.
        """
        if inspect.iscoroutinefunction(handler):
            raise TypeError("an async handler needs the worker of an AsyncClient")

        def launch(item: ClaimedWork, context: WorkContext) -> Awaitable[Outcome]:
            return in_thread(lambda: _call(handler, item, context), f"quorate-{item['work_id']}")

        with on_signals([signal.SIGTERM, signal.SIGINT], self.drain):
            job = self._start(launch, runtime().notify)
            try:
                job.result()
            except BaseException:
                self._stop()
                raise


def _call(handler: Handler, item: ClaimedWork, context: WorkContext) -> Outcome:
    try:
        return Outcome(result=handler(item, context))
    except BaseException as error:
        return Outcome(error=error)
    finally:
        context.mark_finished()


class AsyncWorker(_BaseWorker):
    """Runs each item in a task of the caller's event loop. See `Client.worker`."""

    async def run(self, handler: AsyncHandler) -> None:
        """Like `Worker.run`. A handler that must stop is cancelled.

        SIGTERM drains. If `run` is cancelled, it stops the handlers and gives their items back.
        """
        loop = asyncio.get_running_loop()

        def launch(item: ClaimedWork, context: WorkContext) -> Awaitable[Outcome]:
            outcome: Future[Outcome] = running_future()
            loop.call_soon_threadsafe(self._start_task, handler, item, context, outcome)
            return asyncio.wrap_future(outcome)

        self._tasks: set[asyncio.Task[Outcome]] = set()
        with on_signals([signal.SIGTERM], self.drain):
            job = self._start(launch, lambda callback: _call_soon(loop, callback))
            try:
                await job.async_result()
            except asyncio.CancelledError:
                self._stop()
                await job.async_result()
                raise

    def _start_task(
        self, handler: AsyncHandler, item: ClaimedWork, context: WorkContext, end: Future[Outcome]
    ) -> None:
        task = asyncio.ensure_future(_await(handler, item, context))
        loop = task.get_loop()
        context._on_stop = lambda: _call_soon(loop, task.cancel)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        task.add_done_callback(lambda _: end.set_result(_outcome_of(task)))


async def _await(handler: AsyncHandler, item: ClaimedWork, context: WorkContext) -> Outcome:
    try:
        context.check()
        return Outcome(result=await handler(item, context))
    except (Exception, SystemExit) as error:
        return Outcome(error=error)
    finally:
        context.mark_finished()


def _outcome_of(task: asyncio.Task[Outcome]) -> Outcome:
    """A task that the worker did not stop is cancelled or interrupted when its program ends."""
    if task.cancelled() or task.exception() is not None:
        return Outcome(error=WorkStopped("draining", "the task of the handler was cancelled"))
    return task.result()


def _call_soon(loop: asyncio.AbstractEventLoop, callback: Callable[[], object]) -> None:
    with suppress(RuntimeError):  # The loop is closed.
        loop.call_soon_threadsafe(callback)
