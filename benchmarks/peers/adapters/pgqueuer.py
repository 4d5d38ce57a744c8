"""PgQueuer with its own worker."""

import asyncio
import json
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

import asyncpg
from pgqueuer import PgQueuer

from benchmarks.harness import QUEUE
from benchmarks.peers.adapters import SLOTS, Client, Handler


@asynccontextmanager
async def connect(url: str, *, create: bool = False, **_: Any) -> AsyncIterator[Client]:
    """Open an application on an asyncpg pool."""

    async def enqueue_many(bodies: list[Any]) -> None:
        encoded = [json.dumps(body).encode() for body in bodies]
        await app.qm.queries.enqueue([QUEUE] * len(bodies), encoded, [0] * len(bodies))

    @asynccontextmanager
    async def work(handler: Handler) -> AsyncIterator[None]:
        async def handle(job: Any) -> None:
            await handler(json.loads(job.payload))

        app.entrypoint(QUEUE)(handle)
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(app.run(batch_size=SLOTS))
            yield
            app.shutdown.set()

    async with asyncpg.create_pool(url, min_size=2) as pool:
        app = PgQueuer.from_asyncpg_pool(pool)
        if create:
            await app.qm.queries.install()
        yield Client(lambda body: enqueue_many([body]), enqueue_many, work)
