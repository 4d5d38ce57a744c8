"""pgmq has no worker, so a loop reads a batch, handles it and deletes it."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from functools import partial
from typing import Any

import asyncpg
from pgmq import AsyncPGMQueue
from pgmq.install import get_embedded_install_sql

from benchmarks.harness import QUEUE
from benchmarks.peers.adapters import SLOTS, Client, Handler


@asynccontextmanager
async def connect(url: str, *, create: bool = False, **_: Any) -> AsyncIterator[Client]:
    """Open the asyncpg client."""

    async def poll(handler: Handler, stop: asyncio.Event) -> None:
        while not stop.is_set():
            if not (batch := await queue.read_batch(QUEUE, vt=300, batch_size=SLOTS)):
                await asyncio.sleep(0.01)
                continue
            for message in batch:
                await handler(message.message)
            await queue.delete_batch(QUEUE, [message.msg_id for message in batch])

    @asynccontextmanager
    async def work(handler: Handler) -> AsyncIterator[None]:
        stop = asyncio.Event()
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(poll(handler, stop))
            yield
            stop.set()

    async with asyncpg.create_pool(url, min_size=1) as pool:
        queue = AsyncPGMQueue(pool=pool, init_extension=False)
        await queue.init()
        if create:
            await pool.execute(get_embedded_install_sql())
            await queue.create_queue(QUEUE)
        yield Client(
            partial(queue.send, QUEUE),
            partial(queue.send_batch, QUEUE),
            work,
        )
