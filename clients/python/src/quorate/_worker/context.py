"""What a handler knows about its item besides the item itself, and the events of a worker."""

from __future__ import annotations

import math
import threading
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Literal

from ..errors import StopReason, WorkStopped
from .output import AttemptOutput

MESSAGE_LENGTH_MAX = 200

EventKind = Literal[
    "claimed", "completed", "failed", "cancelled", "released", "lost", "kept", "warning"
]


@dataclass(frozen=True)
class WorkEvent:
    """`kept` means that a result could not be handed in yet. `detail` says where it waits."""

    kind: EventKind
    work_id: str | None = None
    detail: str = ""

    def __str__(self) -> str:
        line = f"{self.work_id or 'quorate'} {self.kind}"
        return f"{line}: {self.detail}" if self.detail else line


Emit = Callable[[WorkEvent], None]


class WorkContext:
    """The second argument of a handler. Any thread may use it."""

    def __init__(self, gpus: Sequence[int], draining: threading.Event) -> None:
        #: The indexes of the GPUs that are allocated to this item, from 0.
        self.gpus = gpus
        #: Why the handler must stop, or None. What it returns after that does not count.
        self.stopped: WorkStopped | None = None
        self._draining = draining
        self._stop_event = threading.Event()
        self._changing = threading.Lock()
        self._is_finished = False
        self._on_stop: Callable[[], object] = lambda: None
        self._output = AttemptOutput()
        self._progress: tuple[float | None, str] | None = None

    @property
    def is_draining(self) -> bool:
        """True once the worker drains. The handler may write a checkpoint until it is stopped."""
        return self._draining.is_set()

    def check(self) -> None:
        """Raises WorkStopped if the handler must stop. Call it between steps of the work."""
        if self.stopped is not None:
            raise self.stopped

    def sleep(self, seconds: float) -> None:
        """Blocks, but raises WorkStopped as soon as the handler must stop."""
        self._stop_event.wait(min(seconds, threading.TIMEOUT_MAX))
        self.check()

    def progress(self, fraction: float | None = None, message: str = "") -> None:
        """Shows in lists how far the item has come, from 0 to 1. It returns at once."""
        is_known = fraction is not None and not math.isnan(fraction)
        share = min(1.0, max(0.0, float(fraction or 0))) if is_known else None
        self._progress = (share, cut(" ".join(message.split()), MESSAGE_LENGTH_MAX))

    def log(self, *values: object) -> None:
        """Adds a line to the output of this attempt, which `quorate work logs` shows."""
        self._output.append(" ".join(map(str, values)))

    def mark_finished(self) -> None:
        """Declares that only cleanup is left. The handler is not stopped after that."""
        with self._changing:
            self._is_finished = True

    def _stop(self, why: StopReason, detail: str) -> None:
        with self._changing:
            if self._is_finished or self.stopped is not None:
                return
            self.stopped = WorkStopped(why, detail)
        self._stop_event.set()
        self._on_stop()


def cut(text: str, length: int, *, keep_end: bool = False) -> str:
    """Returns well-formed text of at most `length` UTF-16 units, which is how nodes count."""
    units = text.encode("utf-16-le", "replace")
    return (units[-2 * length :] if keep_end else units[: 2 * length]).decode("utf-16-le", "ignore")
