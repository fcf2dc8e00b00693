"""`Client` and `AsyncClient`."""

from __future__ import annotations

import math
import os
import socket
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Generic, TypeVar

from . import _areas as areas
from . import _operations as operations
from ._binding import Area, Async, Blocking, Mode, operation
from ._locks import AsyncLock, Lock, LockRequest
from ._settings import read_settings
from ._subscribe_types import Subscribing
from ._worker.loop import WorkerSetup
from ._worker.workers import AsyncWorker, OnEvent, Worker
from .errors import invalid
from .types import ClaimFilter, Gpu, Resources

AnyLock = TypeVar("AnyLock", Lock, AsyncLock)
AnyWorker = TypeVar("AnyWorker", Worker, AsyncWorker)


class _BaseClient(Area[Mode], Generic[Mode, AnyLock, AnyWorker]):
    _mode: type[Mode]
    _lock_type: type[AnyLock]
    _worker_type: type[AnyWorker]

    #: Tells what happened to an item, a lock, a job or a machine, newest first.
    why = operation(operations.get_story)
    #: Proposes any command by its name.
    propose = operation(operations.post_commands)
    subscribe = Subscribing()

    def __init__(
        self,
        urls: str | Sequence[str] | None = None,
        *,
        token: str | None = None,
        timeout: float | None = None,
        ca_file: str | os.PathLike[str] | None = None,
        use_proxy: bool | None = None,
    ) -> None:
        """Connections are opened on demand, and there is nothing to close.

        Args:
            urls: The addresses of nodes. Default: QUORATE_URL, or http://127.0.0.1:8770.
            token: The access token. Default: QUORATE_TOKEN.
            timeout: The seconds for each call with all its retries. By default a read has 30, and a
                write goes on until it is decided.
            ca_file: Authorities to trust besides those of the system. Default: NODE_EXTRA_CA_CERTS.
            use_proxy: Whether HTTP_PROXY, HTTPS_PROXY and NO_PROXY apply. Default: whether
                NODE_USE_ENV_PROXY is 1.
        """
        settings = read_settings(
            urls, token=token, timeout=timeout, ca_file=ca_file, use_proxy=use_proxy
        )
        mode = self._mode
        super().__init__(settings, mode)
        self.work: areas.WorkCalls[Mode] = areas.WorkCalls(settings, mode)
        self.queues: areas.QueueCalls[Mode] = areas.QueueCalls(settings, mode)
        self.assignments: areas.AssignmentCalls[Mode] = areas.AssignmentCalls(settings, mode)
        self.locks: areas.LockCalls[Mode] = areas.LockCalls(settings, mode)
        self.jobs: areas.JobCalls[Mode] = areas.JobCalls(settings, mode)
        self.training: areas.TrainingCalls[Mode] = areas.TrainingCalls(settings, mode)
        self.nodes: areas.NodeCalls[Mode] = areas.NodeCalls(settings, mode)
        self.past: areas.PastCalls[Mode] = areas.PastCalls(settings, mode)
        self.api: operations.Operations[Mode] = operations.Operations(settings, mode)

    def __repr__(self) -> str:
        return f"{type(self).__name__}({','.join(map(str, self._settings.addresses))!r})"

    def lock(
        self,
        name: str,
        *,
        ttl_seconds: int = 30,
        wait_seconds: float = math.inf,
        owner: str | None = None,
        lock_delay_seconds: int | None = None,
        on_lost: Callable[[], object] | None = None,
    ) -> AnyLock:
        """Returns a context manager that waits for a lock, renews it, and releases it.

        Args:
            ttl_seconds: How long the lock outlasts this process, or its contact with the cluster.
            wait_seconds: How long to wait in line. Then QuorateError `already-claimed` is raised.
            owner: The name that others see. Two holders with the same name do not exclude each
                other. Default: the host, the process and a random part.
            lock_delay_seconds: How long nobody gets the lock after it has ended without a release.
            on_lost: Called in a thread of its own if the lock is lost.
        """
        wanted = LockRequest(name, owner, ttl_seconds, wait_seconds, lock_delay_seconds)
        return self._lock_type(self._settings, wanted, on_lost)

    def worker(
        self,
        *,
        queues: Sequence[str] = ("default",),
        work_types: Sequence[str] | None = None,
        capabilities: Sequence[str] = (),
        gpu: Gpu | None = None,
        resources: Resources | None = None,
        slots: int = 1,
        node_id: str | None = None,
        lease_seconds: int | None = None,
        drain_seconds: float = 20,
        results_dir: str | os.PathLike[str] | None = None,
        on_event: OnEvent | None = None,
    ) -> AnyWorker:
        """Returns a worker. Its `run` claims items and passes them to a handler.

        Args:
            queues, work_types, capabilities: Which items to claim.
            gpu, resources: What the running items may use together.
            slots: The number of items at a time.
            node_id: The name of this machine. Default: its host name.
            lease_seconds: A lease that is given also holds while no heartbeats arrive. Default: 60.
            drain_seconds: How long handlers may go on once the worker drains.
            results_dir: A directory in which results survive a restart during an outage.
            on_event: Called with each WorkEvent. Events are also logged to the logger `quorate`.
        """
        if slots < 1:
            raise invalid("a worker needs at least one slot")
        offer: ClaimFilter = {
            "queues": queues,
            "work_types": work_types,
            "capabilities": capabilities,
            "gpu": gpu,
            "resources": resources,
        }
        folder = None if results_dir is None else Path(results_dir).expanduser().absolute()
        name = node_id or socket.gethostname()
        setup = WorkerSetup(name, offer, slots, lease_seconds, drain_seconds, folder)
        return self._worker_type(self._settings, setup, on_event)


class Client(_BaseClient[Blocking, Lock, Worker]):
    """The blocking client. Threads may share it, and it works after a fork or a pickle."""

    _mode = Blocking
    _lock_type = Lock
    _worker_type = Worker


class AsyncClient(_BaseClient[Async, AsyncLock, AsyncWorker]):
    """The client for asyncio, with the methods of `Client`. It is bound to no event loop."""

    _mode = Async
    _lock_type = AsyncLock
    _worker_type = AsyncWorker
