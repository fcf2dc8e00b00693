"""Adds items."""

from __future__ import annotations

import uuid
from collections.abc import Iterable, Iterator, Sequence

from . import _operations as operations
from ._core.exchange import send
from ._core.link import Link
from ._core.request import Request, encode_json
from ._core.tasks import in_thread
from .errors import QuorateError
from .types import ItemRefusal, NamedWork, NewWork, Written

BATCH_ITEMS_MAX = 1000
#: A command has at most 1 MiB, and a node adds the defaults of each item to it.
BATCH_BYTES_MAX = 512 * 1024


async def add(link: Link, request: Request[Written]) -> str:
    work_id = (request.body or {}).get("work_id")
    # A call that is repeated with its key must have the same body, so the node chooses its id.
    if work_id is None and request.key is None:
        work_id = str(uuid.uuid4())
    facts = (await send(link, request.with_body(work_id=work_id)))["facts"]
    return str(work_id or next(one["work_id"] for one in facts if one["type"] == "work_added"))


async def add_all(
    link: Link, items: Iterable[NewWork], *, exist_ok: bool = False, timeout: float | None = None
) -> list[str]:
    """Adds any number of items in batches, in their order, and returns their ids.

    With `exist_ok`, an item whose id exists already counts as added, so the call can be repeated.
    If other items are refused, the rest is added, and the error lists them in `problem["refused"]`.
    `timeout` applies to each batch.
    """
    batches = await in_thread(lambda: list(_batches_of(items)))
    refused: list[ItemRefusal] = []
    for batch in batches:
        response = await send(link, operations.add_work_batch(items=batch, timeout=timeout))
        refused += [one for one in response["results"] if one["ok"] is False]
    _raise_if_any([one for one in refused if not (exist_ok and one["code"] == "exists")])
    return [item["work_id"] for batch in batches for item in batch]


def _batches_of(items: Iterable[NewWork]) -> Iterator[list[NamedWork]]:
    batch: list[NamedWork] = []
    size = 0
    for given in items:
        item: NamedWork = {**given, "work_id": given.get("work_id", str(uuid.uuid4()))}
        length = len(encode_json(item))
        if batch and (len(batch) == BATCH_ITEMS_MAX or size + length > BATCH_BYTES_MAX):
            yield batch
            batch, size = [], 0
        batch.append(item)
        size += length
    yield from [batch] if batch else []


def _raise_if_any(refused: Sequence[ItemRefusal]) -> None:
    if refused:
        first = refused[0]
        detail = (
            f"{len(refused)} items were refused, and the others were added; "
            f"the first is {first['work_id']}: {first['detail']}"
        )
        raise QuorateError(first["code"], detail, {"refused": refused})
