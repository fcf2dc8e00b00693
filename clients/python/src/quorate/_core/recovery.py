"""Reads the outcome of a command from the log, when a node can no longer replay it.

A session is evicted after an idle hour, or when too many others are open. From then on all its keys
are refused, so the log shows for certain whether a command was applied.
"""

from __future__ import annotations

import math
from typing import Any

from ..errors import QuorateError
from .request import Request
from .session import Send, Ticket

PAGE_ENTRIES = 1000


async def find_entry(send: Send, group: str, ticket: Ticket) -> int | None:
    """Returns the index of the entry that decided the command, or None if there is none.

    Raises QuorateError if the log was trimmed or replaced, or if the access token may not read it.
    """
    after, head = ticket.floor.index, math.inf
    query = {"limit": PAGE_ENTRIES, "consistency": "linearizable", "history": ticket.floor.history}
    while after < head:
        page = await _read(send, "/v1/log", {**query, "group": group, "after": after})
        found = [one["index"] for one in page["items"] if _decides(one, ticket.key)]
        if found:
            return int(found[0])
        after, head = page["covered"], min(head, page["head"])
    return None


async def read_entry(send: Send, group: str, index: int) -> dict[str, Any]:
    entry: dict[str, Any] = await _read(
        send, f"/v1/log/{index}", {"group": group, "min_index": index}
    )
    return entry


def response_of(entry: dict[str, Any]) -> dict[str, Any]:
    """Returns what a node responded when it applied the entry. Raises its refusal."""
    if "refusal" in entry:
        refusal = entry["refusal"]
        problem = {**refusal.get("about", {}), "index": entry["index"]}
        raise QuorateError(refusal["code"], refusal["detail"], problem)
    names = ("index", "term", "outcome", "facts", "results")
    tokens = [fact["token"] for fact in entry["facts"] if isinstance(fact.get("token"), int)]
    granted = {"token": max(tokens)} if tokens else {}
    return {**{name: entry[name] for name in names if name in entry}, **granted}


def _decides(entry: dict[str, Any], key: str) -> bool:
    refusal = entry.get("refusal", {})
    # These refusals concern the key, and leave the command undecided.
    is_of_key = refusal.get("code") == "idempotency-expired" or refusal.get(
        "detail", ""
    ).startswith("too many idempotency keys")
    return entry.get("key") == key and entry["outcome"] != "skipped" and not is_of_key


async def _read(send: Send, path: str, query: dict[str, Any]) -> Any:
    # The command holds a place in its own lane meanwhile, so these reads take another lane.
    return (await send(Request("read", "GET", path, query, timeout=math.inf, is_urgent=True))).value
