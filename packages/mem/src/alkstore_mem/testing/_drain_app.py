"""Drain the tasks and handlers of an App."""

# ruff: noqa: SLF001 - the distributions are released together
from __future__ import annotations

import asyncio
import contextlib
import functools
import itertools
import operator
import queue
from collections.abc import Awaitable, Callable
from contextvars import Context, copy_context
from typing import TYPE_CHECKING, Any, cast

from alkstore_core import ManualClock, Store, open_store
from alkstore_core.support.coroutines import in_context
from alkstore_core.support.native_threads import SPAWN, spawner
from alkstore_core.support.spawning import as_future, start_task
from alkstore_core.testing_support import (
    Drain,
    Host,
    JoinedStore,
    Records,
    ScheduleRunner,
    TaskExecutor,
    Threads,
    call,
    call_sync,
    handler_route,
    in_shard,
    loop_is_running,
    tracking,
)
from alkstore_core.worker import App, Task
from alkstore_mem.testing._draining import Draining, Handled, Options, Report, raised
from alkstore_mem.testing._isolation import DRAINING
from alkstore_mem.testing._pools import separate_pools
from alkstore_mem.testing._waiting import Waits

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Coroutine, Iterator

    from alkstore_core.testing_support import Route

FindRoutes = Callable[[list[str]], Awaitable["list[Route]"]]
"""Returns the routes of those stored queues that hold the jobs of a drain's tasks."""


class AppDrain:
    """One call of `drain` for an App or for one of its tasks."""

    fires_schedules = True

    def __init__(self, subject: App | Task[..., Any, Any], options: Options) -> None:
        self._app = subject if isinstance(subject, App) else cast("App", subject._app)
        self._app._declare_all()
        self._only = None if isinstance(subject, App) else [subject.name]
        self._outer: AppDrain | None = DRAINING.get({}).get(self._app)
        self._context: Context | None = None
        """The context in which each job starts, with the variables that the lifespan has set."""
        self._options = options
        self._source = self._app._source.current()
        self._shards = self._source.shards
        self._clocks: dict[object, object] = {}
        self._test_loops = [asyncio.get_running_loop()] if loop_is_running() else []
        """The event loops that run the test's or the application's own code."""

    async def awaited(self, store: Store | None) -> list[Handled]:
        """Run the ready jobs of every shard, for an async caller."""
        handled: list[Handled] = []
        sources = await self._shards.testable() if self._shards and store is None else []
        for shard in self._visits(sources, handled):
            with in_shard(shard):
                handled += await self._awaited(store)
        return handled

    def blocking(self, store: Store | None) -> list[Handled]:
        """Run the ready jobs of every shard, for a synchronous caller.

        Synchronous task functions run in the calling thread.
        """
        handled: list[Handled] = []
        sources = self._shards.testable_sync() if self._shards and store is None else []
        for shard in self._visits(sources, handled):
            with in_shard(shard):
                handled += self._blocking(store)
        return handled

    def _visits(self, sources: list[Any], handled: list[Handled]) -> Iterator[str | None]:
        """Cycle through the App's shards, yielding each name, until none has jobs left to run.

        The caller drains each shard and appends to `handled`, which shows whether any job ran.
        """
        options = self._options
        if len(sources) <= 1:
            self._source = sources[0] if sources else self._source
            yield self._source.name
            return
        # Run the ready jobs of every shard before moving a clock. Shards may share a clock, so each
        # clock is moved by a given duration only once.
        advanced: list[object] = []
        for advance in dict.fromkeys((False, options.advance)):
            idle = 0
            for source in itertools.cycle(sources):
                before, span, self._source = len(handled), advance, source
                if advance and advance is not True:
                    span = False if self._clocks[source] in advanced else advance
                    advanced.append(self._clocks[source])
                self._options = options._replace(advance=span, limit=options.limit - before)
                yield source.name
                idle = idle + 1 if len(handled) == before else 1
                if idle == len(sources):
                    break

    async def _awaited(self, store: Store | None) -> list[Handled]:
        if store is None:
            store = await self._source.open()
            if (url := self._url(store)) is not None:
                return raised(await self._run_here(url))
        if isinstance(store, JoinedStore):
            return raised(await self._run_joined(store))
        return raised(await call(store, lambda records: self._run(records.store)))

    def _blocking(self, store: Store | None) -> list[Handled]:
        source, url = self._source, None
        if store is None:
            url = self._url(store := source.open_sync())
        if isinstance(store, JoinedStore):
            if loop_is_running():
                raise TypeError(
                    "drain would block the event loop; inside app.use_store(...), await drain(app)"
                )
            return raised(store.run_loop(functools.partial(self._run_joined, store)))
        calls: queue.SimpleQueue[Callable[[], object] | None] = queue.SimpleQueue()
        in_this_thread = spawner() or operator.call  # gevent's queues are not thread-safe.

        def put(function: Callable[[], object] | None) -> None:
            in_this_thread(lambda: calls.put(function))

        def get() -> Callable[[], object] | None:
            while True:  # Without a timeout, gevent would take this wait for a deadlock.
                with contextlib.suppress(queue.Empty):
                    return calls.get(timeout=1)

        async def start(work: Callable[[], Coroutine[Any, Any, Report]]) -> asyncio.Task[Report]:
            task = start_task(work())
            task.add_done_callback(lambda _: put(None))
            return task

        if url is not None and (loop := self._application_loop()) is not None:
            # Drain on the application's event loop: async tasks may share connection pools with its
            # web routes, and such a pool works only on the loop that created it.
            self._test_loops.append(loop)
            here = functools.partial(self._run_here, url, put)
            running = asyncio.run_coroutine_threadsafe(start(here), loop).result()
        else:
            there = functools.partial(self._run, store, put)
            running = call_sync(store, lambda _: start(there))
        try:
            while (function := get()) is not None:
                function()
        finally:
            running.get_loop().call_soon_threadsafe(running.cancel)
        return raised(running.result())

    def _application_loop(self) -> asyncio.AbstractEventLoop | None:
        loops = (source.application_loop for source in self._app._source.all())
        blocked = asyncio.get_running_loop() if loop_is_running() else None
        return next((loop for loop in loops if loop not in {None, blocked}), None)

    def _definition(self, task: Any) -> Any:
        """Return the definition with which a task's jobs run."""
        return task

    @contextlib.asynccontextmanager
    async def _jobs(
        self, store: Store, find: FindRoutes, handlers: list[Route]
    ) -> AsyncGenerator[Drain]:
        """Provide the object that claims and completes jobs."""
        routing = self._app._routing(self._only)
        routing.served_tasks()  # Check their names.
        names = dict.fromkeys([*routing.possible_names(), *await store.queues()])
        yield Drain(store, [*await find(list(names)), *handlers])

    def _url(self, store: Store) -> str | None:
        found = None if isinstance(store, JoinedStore) else self._source.configured
        return found if isinstance(found, str) else None

    async def _run_here(self, url: str, spawn: Any = None) -> Report:
        """Open a second store on the running loop and drain there, as a worker would.

        The App's own store cannot be used, because it runs on a background loop.
        """
        async with open_store(url) as own:
            return await self._run(own, spawn)

    async def _run_joined(self, store: JoinedStore) -> Report:
        hops: list[asyncio.Task[object]] = []

        def spawn(function: Callable[[], object]) -> None:
            hops.append(start_task(store.hop(function)))

        report = await self._run(store, spawn if store.blocks else None)
        await asyncio.gather(*hops)
        return report

    async def _run(self, store: Store, spawn: Any = None) -> Report:
        return cast("Report", await in_context(self._new_context(), self._serve(store, spawn)))

    def _new_context(self) -> Context:
        return copy_context()

    async def _enter_lifespan(self, stack: contextlib.AsyncExitStack, store: Store) -> None:
        """Enter the App's lifespan, or else join the one that the test is keeping open."""
        if opened := self._app._open_lifespans:
            for variable, value in opened[-1].items():
                variable.set(value)
        elif self._app._lifespan is not None:
            await stack.enter_async_context(self._app._lifespan(store))

    async def _serve(self, store: Store, spawn: Any) -> Report:
        app, threads, waits = self._app, Threads("alkstore-drain"), Waits()
        self._clocks[self._source] = store._runtime.engine.clock
        host = Host(store, threads, waits=waits.count)
        host.replays = self._options.replay
        original = store.original if isinstance(store, JoinedStore) else store
        async with contextlib.AsyncExitStack() as stack:
            stack.enter_context(tracking(asyncio.get_running_loop()))
            stack.callback(threads.close)
            if asyncio.get_running_loop() not in self._test_loops:
                await stack.enter_async_context(separate_pools())
            SPAWN.set(spawn)
            DRAINING.set({**DRAINING.get({}), app: self})
            stack.enter_context(self._source.serving(store))
            executor_of = functools.cache(
                lambda task: TaskExecutor(self._definition(task), host, app._middlewares)
            )
            routing, routes = app._routing(self._only), []

            async def find(names: list[str]) -> list[Route]:
                former = await routing.former_routes(store, executor_of, names)
                return routing.routes(store, executor_of, names) + former

            for (kind, name, *_), make in app._makers.items():
                if kind != "consumer" and self._only is None:
                    worker: Any = make(original, 1)
                    stack.callback(worker._threads.close)
                    source = store.queue(name) if kind == "queue" else store.outbox(name).backing
                    route = handler_route(source, worker._executor.label, worker._executor.call)
                    route.executor.alert = worker._executor.alert
                    routes.append(route)
            jobs = await stack.enter_async_context(self._jobs(store, find, routes))
            draining = Draining(store, jobs, self._options, attempt=as_future)
            clock = store._runtime.engine.clock
            if self.fires_schedules and isinstance(clock, ManualClock):
                # Start the schedules at the clock's initial time. Periodic tasks then come due even
                # if the test advanced the clock before calling `drain`.
                tasks = app._tasks.values()
                periodic = tasks if self._source.name is None else ()
                runner = ScheduleRunner(Records(store), tasks, periodic=periodic)

                async def fire_due(now: int) -> list[int]:
                    upcoming = await call(store, lambda _: runner.fire_due(now))
                    return [] if upcoming is None else [upcoming]

                await fire_due(clock._start)
                draining.periodic = lambda: fire_due(clock.now())
            if self._outer is None:
                await self._enter_lifespan(stack, original)
            self._context = copy_context()
            return await (draining.run() if store is not original else waits.drain(draining))
