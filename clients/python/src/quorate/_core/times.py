"""Turns a duration before now into a time."""

from __future__ import annotations

import re
import time
from datetime import timedelta

from .request import Time

#: The units that nodes accept, in milliseconds.
_UNITS = {
    word: scale
    for words, scale in (
        ("ms msec msecs millis millisecond milliseconds", 1),
        ("s sec secs second seconds", 1000),
        ("m min mins minute minutes", 60_000),
        ("h hr hrs hour hours", 3_600_000),
        ("d day days", 86_400_000),
        ("w week weeks", 604_800_000),
    )
    for word in words.split()
}
_PART = re.compile(rf"\s*(\d+(?:\.\d+)?|\.\d+)\s*({'|'.join(_UNITS)})(?![a-z])\s*")
#: Nodes take an earlier time for a mistake, unless it is 0.
_MILLISECONDS_MIN = 10**11


def fix_time(given: Time | None) -> Time | None:
    """Returns a value that means the same time when it is sent again after an outage."""
    ago = _milliseconds_of(given)
    if ago is None:
        return given
    at = int(time.time() * 1000 - ago)
    return at if at >= _MILLISECONDS_MIN else 0


def _milliseconds_of(given: Time | None) -> float | None:
    if isinstance(given, timedelta):
        return given.total_seconds() * 1000
    text = given.lower() if isinstance(given, str) else ""
    if text == "" or _PART.sub("", text) != "":
        return None
    return sum(float(number) * _UNITS[unit] for number, unit in _PART.findall(text))
