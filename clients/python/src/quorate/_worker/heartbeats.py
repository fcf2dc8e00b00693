"""Registers the machine of a worker and reports that it is alive.

When the reports stop, the leader offers the items of this process to others without waiting for the
end of their leases.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from typing import Any, TypeVar

from .. import _operations as operations
from .._core.exchange import send
from .._core.failures import chance, is_transient
from .._core.link import Link
from .._core.reads import find
from .._core.request import Request
from .._core.tasks import in_thread
from ..errors import QuorateError
from ..types import ClaimFilter, FleetNode, HeartbeatHeard
from .context import Emit, WorkEvent
from .machine import LoadMeter, cpu_milli, machine_name, memory_mib

T = TypeVar("T")

RETRY_SECONDS = 0.5
#: The pause after a refusal that an operator must mend.
REFUSED_SECONDS = 10.0
#: The time for the last report, so that an outage does not delay the exit.
LEAVE_SECONDS = 2.0
#: Short enough to get past a frozen node before the machine is suspected.
ATTEMPT_SECONDS = 3.0


class Heartbeats:
    def __init__(
        self, link: Link, node_id: str, offer: ClaimFilter, emit: Emit, changed: Callable[[], None]
    ) -> None:
        #: False until the first response, and while another machine has this name.
        self.may_claim = False
        self.is_name_refused = False
        #: The number by which claims name this worker, once the leader has heard of it.
        self.process: int | None = None
        self._link, self._node_id, self._offer = link, node_id, offer
        self._emit, self._changed = emit, changed
        self._number = chance.getrandbits(47)
        self._machine = machine_name()
        self._meter = LoadMeter()
        self._refusal = ""

    async def run(self) -> None:
        while True:
            try:
                pause = await self._beat()
            except QuorateError as error:
                pause = self._note_failure(error)
            self._changed()
            await asyncio.sleep(pause)

    async def leave(self) -> None:
        if self.process is not None:
            with suppress(QuorateError):
                await send(self._link, self._report(leaves=True, timeout=LEAVE_SECONDS))

    async def _beat(self) -> float:
        """Reports before it registers, so that it overwrites no other machine of this name."""
        request = self._report(load=await in_thread(self._meter.read))
        heard = await find(self._link, request)
        if heard is None or self.process is None:
            await self._register()
        interval_ms = (await send(self._link, request) if heard is None else heard)["interval_ms"]
        self.process, self.may_claim, self.is_name_refused = self._number, True, False
        self._refusal = ""
        return interval_ms / 1000

    def _report(self, **fields: Any) -> Request[HeartbeatHeard]:
        return _urgent(
            operations.report_node(
                self._node_id, machine=self._machine, process=self._number, **fields
            )
        )

    async def _register(self) -> None:
        known = await find(self._link, _urgent(operations.get_node(self._node_id)))
        is_alive = known is not None and known["state"] in ("alive", "suspect")
        data = _registration(self._node_id, self._offer, known if is_alive else None)
        request = operations.post_commands(type="register_node", data=data)
        await send(self._link, replace(_urgent(request), kind="repeatable"))

    def _note_failure(self, error: QuorateError) -> float:
        if is_transient(error):
            return RETRY_SECONDS
        if self._refusal != error.code:
            self._emit(WorkEvent("warning", None, f"heartbeats do not arrive: {error.detail}"))
        self._refusal = error.code
        self.is_name_refused = error.code == "conflict" and "machine" in error.problem
        # A node that takes no heartbeats, such as one of an older release, may still grant claims.
        self.may_claim = not self.is_name_refused
        return REFUSED_SECONDS


def _urgent(request: Request[T]) -> Request[T]:
    return replace(request, is_urgent=True, attempt_seconds=ATTEMPT_SECONDS)


def _registration(node_id: str, offer: ClaimFilter, known: FleetNode | None) -> dict[str, Any]:
    """Keeps what another process on this machine has registered, unless the worker offers it."""
    names = ("gpu_model", "gpu_count", "cpu_milli", "memory_mib", "datacenter", "addresses")
    kept: dict[str, Any] = dict(known or {})
    gpu = offer.get("gpu")
    resources: dict[str, Any] = dict(offer.get("resources") or {})
    return {
        "cpu_milli": cpu_milli(),
        "memory_mib": memory_mib(),
        **{name: kept[name] for name in (*names, "version") if kept.get(name)},
        **({"gpu_model": gpu["model"], "gpu_count": gpu.get("count", 1)} if gpu else {}),
        **resources,
        "node_id": node_id,
        "roles": sorted({"worker", *kept.get("roles", ())}),
        "worker": {name: part for name, part in offer.items() if name not in ("gpu", "resources")},
        "reports": True,
    }
