"""Lets signals drain the workers of a process."""

from __future__ import annotations

import os
import signal
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from typing import Any

#: For each signal that is handled here: the handler before, and the listeners.
_handled: dict[int, tuple[Any, list[Callable[[], object]]]] = {}


@contextmanager
def on_signals(numbers: Sequence[int], listener: Callable[[], object]) -> Iterator[None]:
    """Calls the listener for each of these signals. Only the main thread can handle signals."""
    is_main = threading.current_thread() is threading.main_thread()
    with ExitStack() as stack:
        # A signal that is ignored stays so, as SIGINT is for a background job of a shell.
        for number in numbers if is_main else ():
            if signal.getsignal(number) not in (signal.SIG_IGN, None):
                _add(number, listener)
                stack.callback(_remove, number, listener)
        yield


def _add(number: int, listener: Callable[[], object]) -> None:
    if number not in _handled:
        _handled[number] = (signal.getsignal(number), [])
    _handled[number][1].append(listener)
    signal.signal(number, _dispatch)


def _remove(number: int, listener: Callable[[], object]) -> None:
    before, listeners = _handled.get(number, (None, []))
    if listener in listeners:
        listeners.remove(listener)
        if not listeners:
            signal.signal(number, before)
            del _handled[number]


def _dispatch(number: int, _frame: object) -> None:
    for listener in list(_handled[number][1]):
        listener()


def _restore_in_child() -> None:
    """A child that a handler forks, such as a data loader, must end when it is terminated."""
    while _handled:
        number, (before, _) = _handled.popitem()
        signal.signal(number, before)


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_restore_in_child)
