"""Reads the results of the items on which an item depends."""

from __future__ import annotations

import math

from . import _operations as operations
from ._core.link import Link
from ._core.reads import read_pages
from .types import WorkDependency


async def dependencies(
    link: Link, work_id: str, *, timeout: float | None = None
) -> dict[str, WorkDependency]:
    """Returns the status, result and error of each dependency of an item, by its id.

    By default it outlasts an outage, so that a handler does not lose its attempt to one.
    """
    is_endless = timeout is None and link.timeout is None and link.has_answered
    request = operations.list_work_dependencies(
        work_id, timeout=math.inf if is_endless else timeout
    )
    return {one["work_id"]: one async for page in read_pages(link, request) for one in page}
