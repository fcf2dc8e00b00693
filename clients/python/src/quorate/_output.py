"""Reads the output of attempts from the workers that ran them."""

from __future__ import annotations

import asyncio
import math
from dataclasses import replace
from typing import Any

from . import _operations as operations
from ._core.exchange import send
from ._core.link import Link
from ._core.request import Request
from ._streams import Batches
from .errors import QuorateError
from .types import WorkOutput

WAIT_SECONDS = 15
RETRY_SECONDS = 1.0


def logs(
    link: Link,
    work_id: str,
    *,
    attempt: int | None = None,
    tail: int | None = None,
    follow: bool = False,
) -> Batches[WorkOutput]:
    """Yields the output of an attempt in parts, whose `text` consists of whole lines.

    `attempt` counts from 1, and is the newest by default. `tail` starts this many lines before the
    end. With `follow`, it goes on, also into later attempts, until the item has ended.

    Raises QuorateError `output-unavailable`, with the cause in `problem["reason"]`.
    """
    request = operations.get_work_output(work_id, attempt=attempt, tail=tail)
    return _follow(link, request) if follow else _read_present(link, request)


def _at(request: Request[WorkOutput], position: Any) -> Request[WorkOutput]:
    return request.with_query(tail=None, attempt=position["attempt"], offset=position["offset"])


async def _read_present(link: Link, request: Request[WorkOutput]) -> Batches[WorkOutput]:
    part = first = await send(link, request)
    yield [first]
    while _has_more(first, part):
        part = await send(link, _at(request, part["next"]))
        yield [part]


def _has_more(first: WorkOutput, last: WorkOutput) -> bool:
    """The size of the output shrinks if its worker has lost the files."""
    position = last["next"]
    if position is None or position["attempt"] != first["attempt"]:
        return False
    return position["offset"] < first["size"] <= last["size"]


async def _follow(link: Link, first: Request[WorkOutput]) -> Batches[WorkOutput]:
    request: Request[WorkOutput] | None = first
    while request is not None:
        try:
            part = await send(link, request)
        except QuorateError as error:
            request = _waiting(_resume_after(error, request))
            await asyncio.sleep(RETRY_SECONDS)
            continue
        yield [part]
        request = None if part["next"] is None else _waiting(_at(request, part["next"]))


def _waiting(request: Request[WorkOutput]) -> Request[WorkOutput]:
    return replace(request, timeout=math.inf).with_query(wait=WAIT_SECONDS)


def _resume_after(error: QuorateError, request: Request[WorkOutput]) -> Request[WorkOutput]:
    """A worker that is offline may come back while it holds the item. Other causes last."""
    problem = error.problem if error.code == "output-unavailable" else {}
    if problem.get("is_running") and problem["reason"] == "offline":
        return request.with_query(attempt=problem["attempt"])
    if problem.get("next") and not problem["is_running"]:
        return _at(request, problem["next"])
    raise error
