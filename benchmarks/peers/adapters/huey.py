"""huey's storage, as a producer only: it has no acknowledgements to compare."""

import json
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing
from typing import Any

from huey.storage import SqliteStorage

from benchmarks.databases import sqlite_path
from benchmarks.harness import QUEUE
from benchmarks.peers.adapters import Client, blocking


@asynccontextmanager
async def connect(url: str, *, synchronous: str, **_: Any) -> AsyncIterator[Client]:
    """Open the storage with the given durability."""
    with closing(SqliteStorage(QUEUE, sqlite_path(url))) as storage:
        storage.conn.execute(f"PRAGMA synchronous = {synchronous}")
        yield Client(blocking(lambda body: storage.enqueue(json.dumps(body).encode())))
