"""alkstore, from this checkout or from the commit of `--baseline`."""

import asyncio
import itertools
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from functools import partial
from threading import Thread
from typing import Any
from uuid import uuid4

from alkstore_core import App, current_job
from alkstore_core.sync import SyncStore
from alkstore_postgres import PostgresStore
from alkstore_sqlite import SqliteOpts, SqliteStore
from benchmarks.databases import sqlite_path
from benchmarks.harness import QUEUE
from benchmarks.peers.adapters import SLOTS, STEPS, TASK_SLOTS, Client, Tasks, Workflows, blocking
from benchmarks.workers import running

JOB_OPTIONS = ("unique_key", "lock", "group")
LIMITS: dict[str, Any] = {"rate_limit": "100000/s", "global_concurrency": 1000}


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


def _enqueue_with(task: Any, option: str, **arguments: Any) -> object:
    return task.using(**{option: uuid4().hex}).enqueue_sync(**arguments)


def tasks(
    url: str,
    names: list[str],
    function: Callable[..., None],
    *,
    option_every: int = 0,
    keep_logs: bool = False,
    **_: Any,
) -> Tasks:
    """Declare the tasks on an App with default settings.

    With `option_every`, finished jobs are kept, and one task in that many has an option that never
    makes a job wait.
    """
    settings: dict[str, Any] = {"keep_finished": "7d"} if option_every else {}
    app = App(url, concurrency=TASK_SLOTS, keep_logs=keep_logs, **settings)
    options = itertools.cycle([*JOB_OPTIONS, *LIMITS])
    calls: list[Callable[..., object]] = []
    for number, name in enumerate(names):
        option = next(options) if option_every and number % option_every == 0 else ""
        limit = {option: LIMITS[option]} if option in LIMITS else {}
        task = app.task(function, name=name, **limit)
        per_job = option in JOB_OPTIONS
        calls.append(partial(_enqueue_with, task, option) if per_job else task.enqueue_sync)
    return Tasks(calls, lambda: asyncio.run(app.run()))


def workflows(url: str, done: Callable[[], None]) -> Workflows:
    """Declare the workflows on an App with default settings, and run it in a thread."""
    app = App(url)

    def add(number: int) -> int:
        return number + 1

    @app.task(name="steps")
    def steps(number: int) -> None:
        for step in range(STEPS):
            number = current_job().step_sync(f"step {step}", add, number)
        done()

    @app.task(name="child")
    def child(number: int) -> int:
        return number

    @app.task(name="fan_out")
    def fan_out(count: int) -> None:
        results = current_job().gather_sync("children", map(child.bind, range(count)))
        assert results == list(range(count))
        done()

    Thread(target=lambda: asyncio.run(app.run(signals=False)), daemon=True).start()
    return Workflows(steps.enqueue_sync, fan_out.enqueue_sync)


def conversation(url: str, handle: Callable[[int], None]) -> Callable[[int], object]:
    """Start a workflow in a worker with 100 tasks."""
    app = App(url, concurrency=TASK_SLOTS)
    for number in range(99):
        app.task(handle, name=f"task{number}")

    @app.workflow(name="chat")
    def chat() -> None:
        job = current_job()
        for n in itertools.count():
            job.step_sync(f"handle {n}", handle, job.receive_sync("in", int))

    Thread(target=lambda: asyncio.run(app.run(signals=False)), daemon=True).start()
    ref = chat.enqueue_sync()
    return partial(ref.send_sync, "in")
