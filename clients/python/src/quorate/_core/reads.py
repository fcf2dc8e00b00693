"""Reads of single rows and of pages."""

from __future__ import annotations

from collections.abc import AsyncGenerator, Sequence
from typing import Any, TypeVar

from ..errors import QuorateError
from .exchange import send
from .link import Link
from .request import Request

T = TypeVar("T")

PAGE_ROWS = 1000


async def find(link: Link, request: Request[T]) -> T | None:
    """Like `send`, but returns None for `not-found`."""
    try:
        return await send(link, request)
    except QuorateError as error:
        if error.code != "not-found":
            raise
    return None


async def read_pages(link: Link, request: Request[Any]) -> AsyncGenerator[Sequence[Any], None]:
    request = request.with_query(limit=request.query.get("limit") or PAGE_ROWS)
    while True:
        page = await send(link, request)
        yield page["items"]
        if page["cursor"] is None:
            return
        request = request.with_query(cursor=page["cursor"])
