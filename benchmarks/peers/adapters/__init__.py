"""One module per library, each with an async context manager `connect(url, create, **options)`."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from dataclasses import dataclass
from typing import Any

SLOTS = 100
"""Handler slots of a worker, or the batch size of a library that has no worker."""

Handler = Callable[[dict[str, Any]], Awaitable[None]]


@dataclass(frozen=True)
class Client:
    """A queue. Payloads are dictionaries, so every library pays for encoding and decoding."""

    enqueue: Callable[[Any], Awaitable[object]]
    enqueue_many: Callable[[list[Any]], Awaitable[object]] | None = None
    worker: Callable[[Handler], AbstractAsyncContextManager[object]] | None = None


def blocking(function: Callable[[Any], object]) -> Callable[[Any], Awaitable[object]]:
    """Call a synchronous API directly, without the cost of a thread."""

    async def call(argument: Any) -> object:
        return function(argument)

    return call


@asynccontextmanager
async def background(work: Coroutine[Any, Any, object]) -> AsyncIterator[None]:
    """Run a worker loop until the block ends."""
    async with asyncio.TaskGroup() as tasks:
        task = tasks.create_task(work)
        yield
        task.cancel()
