"""The client of Quorate.

    import quorate

    client = quorate.Client("http://10.0.0.1:8770,http://10.0.0.2:8770")
    work_id = client.work.add(config={"steps": 100})
    print(client.work.wait(work_id)["result"])

`AsyncClient` has the same methods for asyncio. `quorate.types` has the types of rows and facts, and
`quorate.changes` those of what a watch yields.
"""

from . import changes, types
from ._bulk import BulkOutcome
from ._client import AsyncClient, Client
from ._feeds import AsyncFeed, Feed, LogPosition
from ._groups_cursor import GroupEnd, GroupsPosition
from ._locks import AsyncLock, Lock
from ._operations import VERSION
from ._streams import AsyncStream, Stream
from ._subscribe_types import GroupEntry, TypedEntry
from ._subscription import FollowedEntry
from ._worker.context import WorkContext, WorkEvent
from ._worker.workers import AsyncWorker, Worker
from .errors import LockLost, QuorateError, WorkFailure, WorkStopped

__version__ = VERSION

__all__ = [
    "AsyncClient",
    "AsyncFeed",
    "AsyncLock",
    "AsyncStream",
    "AsyncWorker",
    "BulkOutcome",
    "Client",
    "Feed",
    "FollowedEntry",
    "GroupEnd",
    "GroupEntry",
    "GroupsPosition",
    "Lock",
    "LockLost",
    "LogPosition",
    "QuorateError",
    "Stream",
    "TypedEntry",
    "WorkContext",
    "WorkEvent",
    "WorkFailure",
    "WorkStopped",
    "Worker",
    "changes",
    "types",
]
