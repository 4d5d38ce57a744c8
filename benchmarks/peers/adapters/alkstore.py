"""alkstore with its `Worker`. Uses only the API of 0.1, so that any commit can be a baseline."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from functools import partial
from typing import Any

from alkstore_core.sync import SyncStore
from alkstore_postgres import PostgresStore
from alkstore_sqlite import SqliteOpts, SqliteStore
from benchmarks.databases import sqlite_path
from benchmarks.harness import QUEUE
from benchmarks.peers.adapters import SLOTS, Client, blocking
from benchmarks.workers import running


@asynccontextmanager
async def connect(
    url: str, *, synchronous: Any = None, sync: bool = False, **_: Any
) -> AsyncIterator[Client]:
    """Open a store, through the synchronous API if `sync` is set."""
    store = (
        SqliteStore(sqlite_path(url), opts=SqliteOpts(synchronous=synchronous))
        if synchronous
        else PostgresStore(url)
    )
    if sync:
        with SyncStore(store) as opened:
            yield Client(blocking(opened.queue(QUEUE).enqueue))
    else:
        async with store:
            queue = store.queue(QUEUE)
            yield Client(
                queue.enqueue, queue.enqueue_many, partial(running, store, concurrency=SLOTS)
            )
