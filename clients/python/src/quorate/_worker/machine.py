"""Reads the name, the size and the load of this machine. What cannot be read counts as 0."""

from __future__ import annotations

import os
import re
import socket
import sys
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

from ..types import Load

_UP, _LOOPBACK, _RUNNING = 0x1, 0x8, 0x40
#: The offset and the length of the address in a `sockaddr`.
_ADDRESS_BYTES: dict[int, tuple[int, int]] = {socket.AF_INET: (4, 4), socket.AF_INET6: (8, 16)}


def machine_name() -> str:
    """Returns `HOST at ADDRESS`.

    The text must equal that of `quorate agent` and of a node on this machine. Otherwise the leader
    would take them for two machines that use one name.
    """
    with suppress(ImportError, OSError, AttributeError, TypeError, StopIteration):
        return f"{socket.gethostname()} at {next(_outer_addresses())}"
    return socket.gethostname()


def _outer_addresses() -> Iterator[str]:
    """Yields the addresses of getifaddrs(3), which the standard library does not wrap."""
    import ctypes

    class Entry(ctypes.Structure):
        pass

    pointer = ctypes.POINTER(Entry)
    Entry._fields_ = [
        ("next", pointer),
        ("name", ctypes.c_char_p),
        ("flags", ctypes.c_uint),
        ("address", ctypes.POINTER(ctypes.c_ubyte)),
    ]
    libc, first = ctypes.CDLL(None), pointer()
    libc.getifaddrs(ctypes.byref(first))
    found, entry = [], first
    while entry:
        found += _address_in(entry.contents)
        entry = entry.contents.next
    libc.freeifaddrs(first)
    yield from found


def _address_in(entry: Any) -> list[str]:
    if entry.flags & (_UP | _LOOPBACK | _RUNNING) != _UP | _RUNNING or not entry.address:
        return []
    # Linux has the family in two bytes. The BSDs have a length in the first one.
    start = bytes(entry.address[:2])
    family = int.from_bytes(start, sys.byteorder) if sys.platform == "linux" else start[1]
    if family not in _ADDRESS_BYTES:
        return []
    at, length = _ADDRESS_BYTES[family]
    return [socket.inet_ntop(family, bytes(entry.address[at : at + length]))]


def cpu_milli() -> int:
    usable = getattr(os, "sched_getaffinity", None)
    return 1000 * (len(usable(0)) if usable else os.cpu_count() or 0)


def memory_mib() -> int:
    with suppress(AttributeError, ValueError, OSError):
        return os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") // 2**20
    return 0


class LoadMeter:
    def __init__(self) -> None:
        self._ticks = _read_ticks()

    def read(self) -> Load:
        """The use of the processors is averaged since the previous call."""
        (idle_before, all_before), self._ticks = self._ticks, _read_ticks()
        idle, passed = self._ticks[0] - idle_before, self._ticks[1] - all_before
        memory = dict(re.findall(r"(\w+):\s+(\d+)", _read_text("/proc/meminfo")))
        total = int(memory.get("MemTotal", 0))
        return {
            "cpu_percent": _percent(passed - idle, passed),
            "memory_percent": _percent(total - int(memory.get("MemAvailable", total)), total),
            "disk_percent": _disk_percent(),
            "load_average_1m": _load_average(),
        }


def _read_text(path: str) -> str:
    with suppress(OSError):
        return Path(path).read_text(encoding="ascii")
    return ""


def _read_ticks() -> tuple[int, int]:
    """Returns the idle ticks and all ticks. See proc_stat(5)."""
    ticks = [int(one) for one in _read_text("/proc/stat").partition("\n")[0].split()[1:9]]
    return sum(ticks[3:5]), sum(ticks)


def _disk_percent() -> float:
    with suppress(AttributeError, OSError):
        disk = os.statvfs(".")
        used = disk.f_blocks - disk.f_bfree
        return _percent(used, used + disk.f_bavail)
    return 0


def _load_average() -> float:
    """The leader divides it by the registered processors, so a part of a machine has its share."""
    with suppress(AttributeError, OSError):
        return round(os.getloadavg()[0] * cpu_milli() / 1000 / (os.cpu_count() or 1), 2)
    return 0


def _percent(part: float, whole: float) -> float:
    return round(100 * min(1.0, max(0.0, part / whole)), 1) if whole > 0 else 0
