"""Drain the tasks and handlers of an App."""

# ruff: noqa: SLF001 - the distributions are released together
from __future__ import annotations

import asyncio
import contextlib
import copy
import functools
import queue
from typing import TYPE_CHECKING, Any

from alkstore_core import ManualClock, Store, open_store
from alkstore_core.support.native_threads import SPAWN
from alkstore_core.support.testing import (
    Executor,
    JoinedStore,
    Records,
    Threads,
    call,
    call_sync,
    enqueue_due,
    loop_is_running,
    wrapped,
)
from alkstore_core.worker import App, Task
from alkstore_mem.testing._draining import Draining, Handled, Options, Report, Target, raised

if TYPE_CHECKING:
    from collections.abc import Callable


class AppDrain:
    """One call of `drain` for an App or for one of its tasks."""

    def __init__(self, subject: App | Task[..., Any, Any], options: Options) -> None:
        self._app: App = subject if isinstance(subject, App) else subject._source.app
        handled = self._app.handled  # A Django project's App discovers its tasks here.
        self._chosen = handled if isinstance(subject, App) else [("queue", subject.name)]
        self._tasks = [t for name, t in self._app._tasks.items() if ("queue", name) in self._chosen]
        self._options = options

    async def awaited(self, store: Store | None) -> list[Handled]:
        """Drain from a coroutine."""
        source = self._app._source
        if store is None:
            store = await source.open()
            if not isinstance(store, JoinedStore) and isinstance(url := source.configured, str):
                # The App's store is on a background loop, but async tasks belong on the test's.
                async with open_store(url) as own:
                    return await self.awaited(own)
        if isinstance(store, JoinedStore):
            return raised(await self._run_joined(store))
        return raised(await call(store, lambda records: self._run(records.store)))

    def blocking(self, store: Store | None) -> list[Handled]:
        """Drain and block. Plain functions run in the calling thread."""
        store = store or self._app._source.open_sync()
        if isinstance(store, JoinedStore):
            if loop_is_running():
                raise TypeError(
                    "drain would block the event loop; inside app.use_store(...), await drain(app)"
                )
            return raised(store.run_loop(functools.partial(self._run_joined, store)))
        calls: queue.SimpleQueue[Callable[[], object] | None] = queue.SimpleQueue()

        async def start(records: Records) -> asyncio.Task[Report]:
            task = asyncio.create_task(self._run(records.store, calls.put))
            task.add_done_callback(lambda _: calls.put(None))
            return task

        running = call_sync(store, start)
        try:
            while (function := calls.get()) is not None:
                function()
        finally:
            running.get_loop().call_soon_threadsafe(running.cancel)
        return raised(running.result())

    async def _run_joined(self, store: JoinedStore) -> Report:
        hops: list[asyncio.Task[object]] = []

        def spawn(function: Callable[[], object]) -> None:
            hops.append(asyncio.create_task(store.hop(function)))

        report = await self._run(store, spawn if store.blocks else None)
        await asyncio.gather(*hops)
        return report

    async def _run(self, store: Store, spawn: Any = None) -> Report:
        app, threads = self._app, Threads("alkstore-drain")
        original = store.original if isinstance(store, JoinedStore) else store
        async with contextlib.AsyncExitStack() as stack:
            stack.callback(threads.close)
            stack.callback(SPAWN.reset, SPAWN.set(spawn))
            stack.enter_context(app.use_store(store))
            targets = []
            for task in self._tasks:
                # With a rate limit, the executor would leave unique keys to the worker's limiter.
                unlimited = copy.copy(task)
                unlimited.rate = None
                executor = Executor(Records(store), unlimited, threads)
                invoke = wrapped(executor.invoke, (*app._middlewares, *task.middlewares))
                targets.append(
                    Target(store.queue(task.name), f"task {task.name!r}", invoke, executor)
                )
            for (kind, name, *_), make in app._makers.items():
                if kind != "consumer" and (kind, name) in self._chosen:
                    worker: Any = make(original, 1)
                    stack.callback(worker._threads.close)
                    source = store.queue(name) if kind == "queue" else store.outbox(name).backing
                    targets.append(Target(source, f"{kind} {name!r}", worker._call))
            draining = Draining(store, targets, self._options, attempt=asyncio.ensure_future)
            if isinstance(clock := store._runtime.engine.clock, ManualClock):
                # Schedules begin with the clock, so a test can advance it before its first drain.
                await self._enqueue_periodic(store, clock._start)
                draining.periodic = lambda: self._enqueue_periodic(store, clock.now())
            if app._lifespan is not None:
                await stack.enter_async_context(app._lifespan(original))
            return await draining.run()

    async def _enqueue_periodic(self, store: Store, now: int) -> list[int]:
        return [
            await call(
                store, functools.partial(enqueue_due, task=t, timetable=t.timetable, now=now)
            )
            for t in self._tasks
            if t.timetable is not None
        ]
