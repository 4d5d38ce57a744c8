"""Oban with its own worker."""

import os
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

from oban import Oban, worker
from oban.schema import install

from benchmarks.harness import QUEUE
from benchmarks.peers.adapters import SLOTS, Client, Handler


@worker(queue=QUEUE)
class Task:
    """Passes each job to the handler of this process."""

    handler: Handler
    new: Any  # Added by the decorator.

    async def process(self, job: Any) -> None:
        """Handle one job."""
        await Task.handler(job.args)


@asynccontextmanager
async def connect(url: str, *, create: bool = False, **_: Any) -> AsyncIterator[Client]:
    """Open a pool and a client."""

    def work(handler: Handler) -> Any:
        Task.handler = handler
        return Oban(pool=pool, queues={QUEUE: SLOTS}, node=f"bench-{os.getpid()}")

    async with await Oban.create_pool(url) as pool:
        if create:
            await install(pool)
        client = Oban(pool=pool, name="producer")
        yield Client(
            lambda body: client.enqueue(Task.new(body)),
            lambda bodies: client.enqueue_many([Task.new(body) for body in bodies]),
            work,
        )
