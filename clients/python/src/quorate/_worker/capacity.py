"""Tracks how much of a machine its running items leave free.

An item that requires whole GPUs gets unused ones. An item that requires a share of a GPU gets the
fullest one that still fits it, which keeps unused GPUs available.
"""

from __future__ import annotations

from dataclasses import dataclass

from ..types import Capacity, ClaimFilter, Gpu, Requirements

WHOLE_MILLI = 1000


@dataclass(frozen=True)
class Allocation:
    gpus: tuple[int, ...]
    gpu_milli: int
    requires: Requirements


class FreeResources:
    def __init__(self, offer: ClaimFilter) -> None:
        self._offer = offer
        resources = offer.get("resources") or {"cpu_milli": 0, "memory_mib": 0}
        self._cpu_milli, self._memory_mib = resources["cpu_milli"], resources["memory_mib"]
        #: The free thousandths of each GPU.
        self._gpus = _gpus_of(offer.get("gpu"))
        total: Capacity = {**resources, "gpus": self._gpus.count(WHOLE_MILLI)}
        #: The resources when nothing runs, or None if the worker does not count any.
        self.total = total if offer.get("gpu") or offer.get("resources") else None

    def claim_filter(self, most: int) -> ClaimFilter:
        wanted: ClaimFilter = {**self._offer, "max": most}
        if gpu := wanted.get("gpu"):
            wanted["gpu"] = self._free_gpus(gpu["model"])
        if wanted.get("resources"):
            wanted["resources"] = {"cpu_milli": self._cpu_milli, "memory_mib": self._memory_mib}
        return wanted

    def allocate(self, requires: Requirements) -> Allocation:
        wanted, share = requires["min_gpus"], requires["min_gpu_milli"]
        is_share = wanted <= 1 and share % WHOLE_MILLI > 0
        milli, count = (share, 1) if is_share else (WHOLE_MILLI, max(wanted, min(share, 1)))
        fitting = sorted((free, gpu) for gpu, free in enumerate(self._gpus) if free >= milli)
        allocation = Allocation(tuple(gpu for _, gpu in fitting[:count]), milli, requires)
        self._change(allocation, -1)
        return allocation

    def give_back(self, allocation: Allocation) -> None:
        self._change(allocation, 1)

    def _change(self, allocation: Allocation, sign: int) -> None:
        for gpu in allocation.gpus:
            self._gpus[gpu] += sign * allocation.gpu_milli
        self._cpu_milli += sign * allocation.requires["cpu_milli"]
        self._memory_mib += sign * allocation.requires["memory_mib"]

    def _free_gpus(self, model: str) -> Gpu:
        """Nodes expect the number of unused GPUs or, if there are none, the largest free share."""
        milli = max(self._gpus, default=0)
        count = self._gpus.count(WHOLE_MILLI) or min(milli, 1)
        return {"model": model, "count": count, "milli": milli}


def _gpus_of(gpu: Gpu | None) -> list[int]:
    if gpu is None:
        return []
    milli = gpu.get("milli", WHOLE_MILLI)
    return [milli] if milli < WHOLE_MILLI else [WHOLE_MILLI] * gpu.get("count", 1)
