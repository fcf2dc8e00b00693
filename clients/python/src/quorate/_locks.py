"""Locks as context managers, which wait, renew and release."""

from __future__ import annotations

import asyncio
import logging
import math
import os
import re
import secrets
import socket
import threading
from collections.abc import Callable
from contextlib import ExitStack, suppress
from dataclasses import dataclass, replace

from . import _operations as operations
from ._core.exchange import BUSY, Exchange, send
from ._core.failures import is_transient
from ._core.link import Link, link_of
from ._core.renewal import Renewal, is_lost
from ._core.runtime import Job, runtime
from ._core.tasks import now, stop
from ._settings import Settings
from .errors import LockLost, QuorateError
from .types import Written

#: The length of one long poll. The waiter keeps its place between two polls.
POLL_SECONDS = 20.0
#: The pause between two requests to a node that does not let callers wait.
RETRY_SECONDS = 0.5
#: The time by which the last request may outlast the wait.
GRACE_SECONDS = 30.0
#: The longest time for a release. If it fails, the lock ends with its lease.
RELEASE_SECONDS = 30.0


@dataclass(frozen=True)
class LockRequest:
    name: str
    owner: str | None
    ttl_seconds: int
    wait_seconds: float
    lock_delay_seconds: int | None


def _new_owner() -> str:
    """An owner may acquire its own lock again, so each holder needs a name of its own."""
    host = re.sub(r"[^A-Za-z0-9._-]", "-", socket.gethostname())[:64]
    return f"{host}:{os.getpid()}:{secrets.token_hex(6)}"


class _Hold:
    """One acquisition of a lock. Its coroutines run on the I/O thread."""

    def __init__(self, link: Link, wanted: LockRequest, on_lost: Callable[[], object]) -> None:
        self.owner = wanted.owner or _new_owner()
        self.token = 0
        self.cause: str | None = None
        self._link = link
        self._wanted = wanted
        self._on_lost = on_lost
        self._until = now() + wanted.wait_seconds
        self._may_wait_at_node = True
        self._exchange: Exchange[Written] | None = None

    @property
    def is_held(self) -> bool:
        return self.cause is None and self._renewal.left > 0

    async def acquire(self) -> _Hold:
        with ExitStack() as on_error:
            on_error.callback(lambda: runtime().clean_up(self._give_back()))
            while not await self._try_to_acquire():
                pass
            on_error.pop_all()
        self._keeping = runtime().spawn(self._keep())
        return self

    async def release(self) -> None:
        await stop(self._keeping)
        await self._release(min(RELEASE_SECONDS, max(self._renewal.left, 1.0)))

    async def _try_to_acquire(self) -> bool:
        asked_at = now()
        try:
            await self._ask()
            await self._confirm(asked_at)
        except QuorateError as error:
            self._check_retry(error)
            await asyncio.sleep(min(asked_at + RETRY_SECONDS, self._until) - now())
            return False
        return True

    async def _ask(self) -> None:
        wanted, left = self._wanted, max(0.0, self._until - now())
        request = operations.acquire_lock(
            wanted.name,
            owner=self.owner,
            ttl_seconds=wanted.ttl_seconds,
            lock_delay_seconds=wanted.lock_delay_seconds,
            timeout=None if left == math.inf else left + (self._link.timeout or GRACE_SECONDS),
        )
        if left > 0 and self._may_wait_at_node:
            request = request.with_body(wait_seconds=min(left, POLL_SECONDS))
        self._exchange = Exchange(self._link, request)
        self.token = (await self._exchange.run())["token"]

    async def _confirm(self, asked_at: float) -> None:
        """After a wait or an outage it is unknown when the lease began, so it is renewed first."""
        name, seconds = self._wanted.name, self._wanted.ttl_seconds
        request = operations.renew_lock(name, owner=self.owner, token=self.token)
        self._renewal = Renewal(self._link, request, seconds, asked_at)
        while self._renewal.due_in <= 0:
            await self._renewal.renew(seconds)
            if self._renewal.left > seconds / 6:
                return

    def _check_retry(self, error: QuorateError) -> None:
        """Raises the error unless the lock is to be asked for again."""
        if self._may_wait_at_node and "/wait_seconds" in error.pointers:
            self._may_wait_at_node = False
            return
        was_granted = self.token > 0 and (is_lost(error) or is_transient(error))
        if now() >= self._until or not (error.code in BUSY or was_granted):
            raise error

    async def _keep(self) -> None:
        self.cause = await self._renewal.keep()
        self._on_lost()

    async def _give_back(self) -> None:
        """Releases what an acquisition that failed or was interrupted may have been granted."""
        with suppress(QuorateError):
            granted = self._exchange and await self._exchange.settle()
            self.token = granted["token"] if granted else self.token
        if self.token > 0:
            await self._release(RELEASE_SECONDS)

    async def _release(self, timeout: float) -> None:
        name = self._wanted.name
        request = operations.release_lock(name, owner=self.owner, token=self.token, timeout=timeout)
        try:
            # The fencing token makes a repetition harmless.
            await send(self._link, replace(request, kind="repeatable", is_urgent=True))
        except QuorateError as error:
            if not is_lost(error):
                message = f"the lock {name} was not released, and ends with its lease ({error})"
                runtime().log(logging.WARNING, message)


class _BaseLock:
    def __init__(
        self, settings: Settings, wanted: LockRequest, on_lost: Callable[[], object] | None
    ) -> None:
        self.name = wanted.name
        self._settings = settings
        self._wanted = wanted
        self._on_lost = on_lost
        self._hold: _Hold | None = None
        self._is_in_use = threading.Lock()
        self._lost = threading.Event()
        self._process = 0

    @property
    def token(self) -> int:
        """The fencing token. It is larger than that of every earlier holder."""
        return self._current.token

    @property
    def owner(self) -> str:
        return self._current.owner

    @property
    def is_held(self) -> bool:
        """False once the lock is released, or is no longer certain to be held."""
        is_own = self._is_in_use.locked() and self._process == os.getpid()
        return is_own and self._hold is not None and self._hold.is_held

    def check(self) -> None:
        """Raises LockLost unless the lock is held."""
        if not self.is_held:
            raise self._loss()

    @property
    def _current(self) -> _Hold:
        if self._hold is None:
            raise RuntimeError(f"the lock {self.name} was not acquired; use it in a with statement")
        return self._hold

    def _loss(self) -> LockLost:
        cause = self._current.cause or "its lease has ended"
        return LockLost("stale-token", f"the lock {self.name} is lost ({cause})")

    def _start_acquiring(self) -> Job[_Hold]:
        if not self._is_in_use.acquire(blocking=False):
            raise RuntimeError("this lock object is in use; call client.lock() for each holder")
        self._hold, self._process = None, os.getpid()
        self._lost.clear()
        return Job(lambda: _Hold(link_of(self._settings), self._wanted, self._report).acquire())

    def _abandon(self, job: Job[_Hold]) -> None:
        job.abandon(_Hold.release)
        self._is_in_use.release()

    def _start_releasing(self) -> tuple[Job[None], bool]:
        """Returns the release, and whether the lock was lost before it."""
        hold, was_lost = self._current, not self.is_held
        self._is_in_use.release()
        if self._process != os.getpid():
            # A forked child that leaves the block must not release the lock of its parent.
            return Job(lambda: asyncio.sleep(0)), False
        return Job(lambda: runtime().clean_up(hold.release())), was_lost

    def _report(self) -> None:
        self._lost.set()
        if self._on_lost is not None:
            threading.Thread(target=self._on_lost, name="quorate-lock-lost", daemon=True).start()


class Lock(_BaseLock):
    """A lock that is held and renewed during a `with` block.

    If it is lost, `is_held` becomes false, `check` and `sleep` raise LockLost, and so does the end
    of the block.
    """

    def __enter__(self) -> Lock:
        job = self._start_acquiring()
        with ExitStack() as on_error:
            on_error.callback(self._abandon, job)
            self._hold = job.result()
            on_error.pop_all()
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        job, was_lost = self._start_releasing()
        job.result()
        if was_lost and kind is None:
            raise self._loss()

    def sleep(self, seconds: float) -> None:
        """Sleeps, but raises LockLost as soon as the lock is lost."""
        self._lost.wait(min(seconds, threading.TIMEOUT_MAX))
        self.check()


class AsyncLock(_BaseLock):
    """A lock that is held and renewed during an `async with` block.

    If it is lost, the block is cancelled, and the statement raises LockLost.
    """

    _task: asyncio.Task[object] | None = None
    _has_cancelled = False

    async def __aenter__(self) -> AsyncLock:
        self._loop = asyncio.get_running_loop()
        job = self._start_acquiring()
        with ExitStack() as on_error:
            on_error.callback(self._abandon, job)
            self._hold = await job.async_result()
            # The event loop of the caller may have been blocked since the grant.
            self.check()
            on_error.pop_all()
        self._task, self._has_cancelled = asyncio.current_task(), False
        return self

    async def __aexit__(self, kind: type[BaseException] | None, *_: object) -> None:
        is_own_cancellation = self._take_back_cancellation() and kind is asyncio.CancelledError
        job, was_lost = self._start_releasing()
        await job.async_result()
        if is_own_cancellation or (was_lost and kind is None):
            raise self._loss()

    def _report(self) -> None:
        super()._report()
        with suppress(RuntimeError):  # The loop is closed.
            self._loop.call_soon_threadsafe(self._cancel_block)

    def _cancel_block(self) -> None:
        if self._task is not None and not self.is_held:
            self._has_cancelled = self._task.cancel()

    def _take_back_cancellation(self) -> bool:
        """Reports whether the task was cancelled for the loss of the lock, and for nothing else."""
        task, self._task = self._task, None
        # Tasks count their cancellations from Python 3.11 on.
        return self._has_cancelled and getattr(task, "uncancel", lambda: 0)() == 0
