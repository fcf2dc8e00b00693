"""Stores finished results in a directory, in the format of `src/client/worker/result-files.ts`.

    train-7.3f9c…e1.result.json       the id, and 128 bits of the SHA-256 of the content
    {"format":1,"work_id":"train-7","token":42,"added_at":…,"claimed_at":…,"history":"…","result":…}

Several processes may share the directory, because no other content has the name of a file. The
methods block, so they run in threads of their own.
"""

from __future__ import annotations

import json
import os
import re
import time
import uuid
from contextlib import suppress
from dataclasses import dataclass
from hashlib import sha256
from pathlib import Path
from typing import Any

from .._core.request import encode_json

FORMAT = 1
FILE_BYTES_MAX = 16 * 1024 * 1024
#: A temporary file of this age belongs to a process that died while it wrote the file.
ABANDONED_SECONDS = 3600

_RESULT_NAME = re.compile(r"[\w-]*\.[0-9a-f]{32}\.result\.json")


@dataclass(frozen=True)
class Finished:
    """A result, and what tells its claim from one with the same token in another cluster."""

    work_id: str
    token: int
    added_at: float
    claimed_at: float | None
    result: Any
    history: str | None = None


def _suffix_of(content: bytes) -> str:
    return f".{sha256(content).hexdigest()[:32]}.result.json"


def encode(finished: Finished) -> tuple[str, bytes]:
    """Returns the name and the content of the file."""
    fields = {name: part for name, part in vars(finished).items() if part is not None}
    content = encode_json({"format": FORMAT, **fields}) + b"\n"
    return re.sub(r"[^A-Za-z0-9_-]", "_", finished.work_id[:64]) + _suffix_of(content), content


class ResultFiles:
    def __init__(self, directory: Path) -> None:
        self.directory = directory

    def prepare(self) -> None:
        self.directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        for path in self.directory.glob("*.result.json.*.tmp"):
            with suppress(OSError):
                if path.stat().st_mtime < time.time() - ABANDONED_SECONDS:
                    path.unlink()

    def write(self, name: str, content: bytes) -> None:
        """Returns when the file would survive a power cut."""
        self.directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        temporary = self.directory / f"{name}.{uuid.uuid4()}.tmp"
        try:
            with open(temporary, "xb", opener=lambda path, how: os.open(path, how, 0o600)) as file:
                file.write(content)
                file.flush()
                os.fsync(file.fileno())
            temporary.replace(self.directory / name)
        finally:
            temporary.unlink(missing_ok=True)
        # Some file systems cannot sync a directory. The file is complete there, too.
        with suppress(OSError):
            _sync_directory(self.directory)

    def names(self) -> list[str]:
        with suppress(OSError):
            return [name for name in os.listdir(self.directory) if _RESULT_NAME.fullmatch(name)]
        return []

    def read(self, name: str) -> Finished:
        """Raises OSError if the file cannot be read, and ValueError if it is damaged."""
        with open(self.directory / name, "rb") as file:
            content = file.read(FILE_BYTES_MAX)
        if not name.endswith(_suffix_of(content)):
            raise ValueError("its content does not match its checksum")
        fields = json.loads(content)
        if fields.get("format") != FORMAT:
            raise ValueError("a newer release has written it")
        names = ("work_id", "token", "added_at", "claimed_at", "result", "history")
        return Finished(*(fields.get(one) for one in names))

    def remove(self, name: str) -> None:
        """A file that stays, or comes back after a power cut, is recognised as handed in."""
        with suppress(OSError):
            (self.directory / name).unlink()


def _sync_directory(path: Path) -> None:
    descriptor = os.open(path, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
