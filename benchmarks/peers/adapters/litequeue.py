"""litequeue, which has no worker and is measured as a producer only."""

import json
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing
from typing import Any

from litequeue import LiteQueue

from benchmarks.databases import sqlite_path
from benchmarks.peers.adapters import Client, blocking


@asynccontextmanager
async def connect(url: str, *, synchronous: str, **_: Any) -> AsyncIterator[Client]:
    """Open a queue with the given durability."""
    with closing(LiteQueue(sqlite_path(url))) as queue:
        queue.conn.execute(f"PRAGMA synchronous = {synchronous}")
        yield Client(blocking(lambda body: queue.put(json.dumps(body))))
