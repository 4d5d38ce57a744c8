"""One module per library.

For the queue rows it has an async context manager `connect(url, create, **options)`, for the
task rows a function `tasks(url, names, function, create)`, and for the workflow rows a function
`workflows(url, done)`. For the message rows, `conversation(url, handle)` starts a workflow that
calls `handle` in a step for each message, and returns a function that sends it one.
"""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from dataclasses import dataclass
from typing import Any

SLOTS = 100
"""Handler slots of a worker, or the batch size of a library that has no worker."""

TASK_SLOTS = 10
"""Threads of a worker that runs tasks."""

STEPS = 5

Handler = Callable[[dict[str, Any]], Awaitable[None]]


@dataclass(frozen=True)
class Client:
    """A queue. Payloads are dictionaries, so every library pays for encoding and decoding."""

    enqueue: Callable[[Any], Awaitable[object]]
    enqueue_many: Callable[[list[Any]], Awaitable[object]] | None = None
    worker: Callable[[Handler], AbstractAsyncContextManager[object]] | None = None


@dataclass(frozen=True)
class Tasks:
    """A synchronous enqueue function for each task, and a function that runs a worker forever."""

    enqueue: list[Callable[..., object]]
    run: Callable[[], object]


@dataclass(frozen=True)
class Workflows:
    """Functions that enqueue a workflow of `STEPS` steps, and one with some number of children."""

    steps: Callable[[int], object]
    fan_out: Callable[[int], object]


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
