"""What several test files use."""

from __future__ import annotations

import os
import subprocess
import sys
import textwrap
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future
from contextlib import AbstractContextManager, contextmanager
from threading import Thread
from typing import TypeVar

import pytest

from quorate import Client, QuorateError, Worker
from quorate._worker.workers import Handler
from quorate.types import WorkItem

from .nodes import PATIENCE_SECONDS

T = TypeVar("T")


def in_background(work: Callable[[], T]) -> Future[T]:
    """Unlike that of an executor, the thread does not keep a failed test run from ending."""
    future: Future[T] = Future()

    def run() -> None:
        try:
            future.set_result(work())
        except BaseException as error:
            future.set_exception(error)

    Thread(target=run, daemon=True).start()
    return future


def refusal_of(call: Callable[[], object]) -> QuorateError:
    with pytest.raises(QuorateError) as caught:
        call()
    return caught.value


def item_of(client: Client, work_id: str) -> WorkItem:
    item = client.work.get(work_id)
    assert item is not None
    return item


def games_of(client: Client, config: str) -> int:
    """Reports of games add up, so the count shows each command that was lost or applied twice."""
    training = client.training.get(config)
    return 0 if training is None else training["games"]


def script(
    source: str, urls: Sequence[str], *args: str
) -> AbstractContextManager[subprocess.Popen[str]]:
    return program(urls, "-c", textwrap.dedent(source), *args)


@contextmanager
def program(urls: Sequence[str], *args: str) -> Iterator[subprocess.Popen[str]]:
    """Runs a program of a user, with the addresses in its environment."""
    with subprocess.Popen(
        [sys.executable, "-u", *args],
        env={**os.environ, "QUORATE_URL": ",".join(urls)},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    ) as process:
        try:
            yield process
        finally:
            process.kill()


def read_line(process: subprocess.Popen[str]) -> str:
    assert process.stdout is not None
    return in_background(process.stdout.readline).result(PATIENCE_SECONDS).strip()


def finish(process: subprocess.Popen[str]) -> tuple[int, str]:
    """Returns the exit code and the rest of the output."""
    assert process.stdout is not None
    output = in_background(process.stdout.read).result(PATIENCE_SECONDS)
    return process.wait(PATIENCE_SECONDS), output


@contextmanager
def running(worker: Worker, handler: Handler) -> Iterator[None]:
    run = in_background(lambda: worker.run(handler))
    try:
        yield
    finally:
        worker.drain()
        worker.drain()
        run.result(PATIENCE_SECONDS)
