"""honker, with a loop that claims and acknowledges in batches."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing
from typing import Any

import honker

from benchmarks.databases import sqlite_path
from benchmarks.harness import QUEUE
from benchmarks.peers.adapters import SLOTS, Client, Handler, background, blocking


@asynccontextmanager
async def connect(url: str, **_: Any) -> AsyncIterator[Client]:
    """Open a database with honker's default durability."""

    def enqueue_many(bodies: list[Any]) -> None:
        with database.transaction() as tx:
            for body in bodies:
                queue.enqueue(body, tx=tx)

    async def work(handler: Handler) -> None:
        updates = database.update_events()
        while True:
            while jobs := queue.claim_batch("bench", SLOTS):
                for job in jobs:
                    await handler(job.payload)
                queue.ack_batch([job.id for job in jobs], "bench")
                await asyncio.sleep(0)
            await anext(updates)

    with closing(honker.open(sqlite_path(url))) as database:
        queue = database.queue(QUEUE)
        yield Client(
            blocking(queue.enqueue),
            blocking(enqueue_many),
            lambda handler: background(work(handler)),
        )
