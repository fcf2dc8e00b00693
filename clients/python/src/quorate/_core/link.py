"""The state that the clients of one cluster share in a process."""

from __future__ import annotations

import logging
import math
import os
from collections.abc import Callable
from typing import Any, TypeVar

from .._net.dialer import Dialer
from .._settings import Settings
from ..errors import QuorateError
from .failures import Backoff, is_transient, rounds_for
from .node import Attempt, Node, Reply
from .request import Request
from .runtime import runtime
from .session import Session
from .tasks import Lane, now

K = TypeVar("K")
V = TypeVar("V")

LINKS_MAX = 100
GROUPS_MAX = 1000
#: The requests in progress in each lane. Further requests wait in their order.
ORDINARY_MAX = 64
URGENT_MAX = 32
LONG_POLLS_MAX = 4096
#: An outage is logged when it has lasted this long, and again at this interval.
WARN_AFTER_SECONDS = 10.0
WARN_EVERY_SECONDS = 60.0


class Link:
    def __init__(self, settings: Settings) -> None:
        dialer = Dialer(settings.proxies, settings.ca_file)
        self.timeout = settings.timeout
        self.nodes = [Node(address, dialer) for address in settings.addresses]
        self.headers = {"authorization": f"Bearer {settings.token}"} if settings.token else {}
        self.node = self.nodes[0]
        #: True once a node has responded, which shows that the addresses are right.
        self.has_answered = False
        #: The history id that a node sent last.
        self.history: str | None = None
        self.last_failure: QuorateError | None = None
        #: State that other modules keep for this link, by its type.
        self.attached: dict[type, Any] = {}
        self._sessions: dict[str, Session] = {}
        self._ordinary, self._urgent = Lane(ORDINARY_MAX), Lane(URGENT_MAX)
        self._long_polls = Lane(_long_polls_max())
        self._warn_at = math.inf

    def lane_of(self, request: Request[Any]) -> Lane:
        if request.is_urgent:
            return self._urgent
        return self._long_polls if request.wait_seconds > 0 else self._ordinary

    def session_of(self, group: str) -> Session:
        return _use_cached(self._sessions, group, GROUPS_MAX, lambda: Session(group))

    def backoff(self) -> Backoff:
        return Backoff(len(self.nodes))

    async def attempt(self, attempt: Attempt) -> Reply:
        """Sends an attempt to the node in use, and moves on to the next node if that one fails."""
        node = self.node
        try:
            reply = await node.send(attempt)
        except QuorateError as error:
            self.note_failure(node, error)
            raise
        self.note_success()
        self.history = reply.headers.get("quorate-history", self.history)
        return reply

    def note_success(self) -> None:
        self.has_answered, self.last_failure = True, None

    def note_failure(self, node: Node, error: QuorateError) -> None:
        self.has_answered |= error.code not in ("unreachable", "not-understood")
        # Another request that failed at this node may have moved on already.
        if rounds_for(error) > 0 and self.node is node:
            self.node = self.nodes[(self.nodes.index(node) + 1) % len(self.nodes)]
        if is_transient(error):
            self._note_outage(error)

    def _note_outage(self, error: QuorateError) -> None:
        if self.last_failure is None:
            self._warn_at = now() + WARN_AFTER_SECONDS
        self.last_failure = error
        if now() >= self._warn_at:
            self._warn_at = now() + WARN_EVERY_SECONDS
            runtime().log(logging.WARNING, f"Quorate takes no requests; still trying ({error})")


def link_of(settings: Settings) -> Link:
    """Returns the link for these settings. Call it only on the I/O thread."""
    links: dict[object, Link] = runtime().shared
    return _use_cached(links, settings, LINKS_MAX, lambda: Link(settings))


def _use_cached(cache: dict[K, V], key: K, limit: int, create: Callable[[], V]) -> V:
    """Returns the value of a key. Above the limit, the least recently used one is evicted."""
    cache[key] = cache.pop(key) if key in cache else create()
    if len(cache) > limit:
        del cache[next(iter(cache))]
    return cache[key]


def _long_polls_max() -> int:
    """Long polls take at most half of the files that the process may open."""
    files = os.sysconf("SC_OPEN_MAX") if hasattr(os, "sysconf") else 512
    return min(LONG_POLLS_MAX, files // 2) if files > 1 else LONG_POLLS_MAX
