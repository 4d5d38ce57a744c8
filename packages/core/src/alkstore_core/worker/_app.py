"""Register an application's tasks and handlers, and run them."""

from __future__ import annotations

import contextlib
import logging
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any, Literal, ParamSpec, TypeVar, Unpack, overload

from alkstore_core._records import Records
from alkstore_core.registry import open_store
from alkstore_core.stop import StopToken
from alkstore_core.support.durations import optional_seconds, to_seconds
from alkstore_core.support.os_signals import on_signals
from alkstore_core.worker._jobs.worker import OutboxWorker, Worker
from alkstore_core.worker._logs import event
from alkstore_core.worker._service import run
from alkstore_core.worker._streams.consumer import Consumer
from alkstore_core.worker._tasks.coordinator import Coordinator
from alkstore_core.worker._tasks.definition import Definition, TaskOptions
from alkstore_core.worker._tasks.pool import SlotPool
from alkstore_core.worker._tasks.stores import RendersURL, StoreSource, WrapsStore, call, is_local
from alkstore_core.worker._tasks.task import Task, TaskDecorator
from alkstore_core.worker._tasks.worker import Shared, TaskWorker
from alkstore_core.worker._threads import Threads
from alkstore_core.worker._validation import check_options, checked_middlewares

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Callable, Collection, Coroutine
    from contextlib import AbstractAsyncContextManager, AbstractContextManager
    from datetime import timedelta

    from alkstore_core.jobs import JobHandle
    from alkstore_core.store import Store
    from alkstore_core.values import StreamEvent
    from alkstore_core.worker._handlers import Handler, Middleware
    from alkstore_core.worker._runner import Runner

_log = logging.getLogger(__name__)

P = ParamSpec("P")
R = TypeVar("R")
H = TypeVar("H", bound="Handler")


class App:
    """The tasks and handlers of an application.

    Args:
        store: Where tasks are enqueued: a URL, a `Store` or a `SyncStore`. Default:
            `ALKSTORE_URL`. It is opened on first use in each process.
        concurrency: The jobs that one process runs at once. Tasks share this number; each
            handler gets it in full.
        timeout: The default time limit of one attempt, in seconds.
        grace: The seconds that running jobs get to finish at shutdown.
        middlewares: Wrap every task and job handler, outside their own middlewares.
        lifespan: Takes the store and returns an async context manager. A worker enters it before
            the first job and exits it after the last.

    Raises:
        TypeError: An option has the wrong type.

    """

    def __init__(
        self,
        store: str | RendersURL | Store | WrapsStore | None = None,
        *,
        concurrency: int = 10,
        timeout: float | timedelta | None = None,
        grace: float | timedelta = 30.0,
        middlewares: Iterable[Middleware[JobHandle]] = (),
        lifespan: Callable[[Store], AbstractAsyncContextManager[object]] | None = None,
    ) -> None:
        if lifespan is not None and not callable(lifespan):
            raise TypeError(f"lifespan must be a function that takes the store, not {lifespan!r}")
        self._lifespan = lifespan
        self._concurrency = concurrency
        self._timeout = timeout
        self._grace = grace
        self._middlewares = checked_middlewares(middlewares)
        self._makers: dict[tuple[str, ...], Callable[[Store, int], Runner]] = {}
        self._source = StoreSource(store)
        self._source.app = self
        self._tasks: dict[str, Definition] = {}

    @overload
    def task(
        self, function: Callable[P, Coroutine[Any, Any, R]], /, **options: Unpack[TaskOptions]
    ) -> Task[P, R, Coroutine[Any, Any, R]]: ...
    @overload
    def task(
        self, function: Callable[P, R], /, **options: Unpack[TaskOptions]
    ) -> Task[P, R, R]: ...
    @overload
    def task(self, /, **options: Unpack[TaskOptions]) -> TaskDecorator: ...
    def task(self, function: Any = None, /, **options: Unpack[TaskOptions]) -> Any:
        """Turn an async or plain function into a `Task`; see `TaskOptions`.

        Raises:
            TypeError: An option is unknown, or an annotation cannot be stored as JSON.
            ValueError: An option has an invalid value, or the name is taken.

        """
        if function is None:
            return lambda function: self.task(function, **options)
        task = Definition(function, options)
        if task.name in self._tasks or ("queue", task.name) in self._makers:
            raise ValueError(f"task name {task.name!r} is already in use; pass another name=")
        self._tasks[task.name] = task
        return Task(task, self._source, {})

    def use_store(self, store: object) -> AbstractContextManager[None]:
        """Return a context manager inside which the tasks use another store, for tests.

        Args:
            store: An open `Store` or `SyncStore`, or the result of `store.join(connection)`.

        """
        return self._source.override(store)

    async def open(self) -> None:
        """Open the store now instead of on first use, which creates or upgrades its tables."""
        await self._source.open()

    def open_sync(self) -> None:
        """Call `open` from synchronous code."""
        self._source.open_sync()

    async def close(self) -> None:
        """Close the store if the App opened it. A URL is opened again on the next use."""
        await self._source.close()

    def close_sync(self) -> None:
        """Call `close` from synchronous code."""
        self._source.close_sync()

    def handler(
        self,
        queue: str,
        *,
        concurrency: int | None = None,
        timeout: float | timedelta | None = None,
        middlewares: Iterable[Middleware[JobHandle]] = (),
    ) -> Callable[[H], H]:
        """Register the decorated function as the handler of a queue; see `Worker`.

        Raises:
            TypeError: The queue name is missing.
            ValueError: The queue already has a handler.

        """
        _check_names('handler("queue")', queue)
        make = self._worker(Worker, queue, concurrency, timeout, middlewares)
        return self._registering(("queue", queue), make)

    def outbox(
        self,
        name: str,
        *,
        concurrency: int | None = None,
        timeout: float | timedelta | None = None,
        middlewares: Iterable[Middleware[JobHandle]] = (),
    ) -> Callable[[H], H]:
        """Register the decorated function as the handler of an outbox; see `OutboxWorker`.

        Raises:
            TypeError: The outbox name is missing.
            ValueError: The outbox already has a handler.

        """
        _check_names('outbox("name")', name)
        make = self._worker(OutboxWorker, name, concurrency, timeout, middlewares)
        return self._registering(("outbox", name), make)

    def consumer(
        self,
        stream: str,
        name: str,
        *,
        max_attempts: int | None = None,
        on_poison: Literal["stop", "skip"] = "stop",
        lease: int | timedelta = 30,
        middlewares: Iterable[Middleware[StreamEvent]] = (),
    ) -> Callable[[H], H]:
        """Register the decorated function as a named consumer of a stream; see `Consumer`.

        Raises:
            TypeError: The stream or consumer name is missing.
            ValueError: The consumer already has a handler.

        """
        _check_names('consumer("stream", "name")', stream, name)
        around = checked_middlewares(middlewares)

        def make(store: Store, function: Handler, _: int) -> Consumer:
            return Consumer(
                store,
                stream,
                name,
                function,
                max_attempts=max_attempts,
                on_poison=on_poison,
                lease=lease,
                grace=self._grace,
                middlewares=around,
            )

        return self._registering(("consumer", name, "stream", stream), make)

    @property
    def handled(self) -> list[tuple[str, str]]:
        """The kind and name of each task and handler, such as `("queue", "mail")`.

        A consumer of several streams is listed once.
        """
        handlers = dict.fromkeys((kind, name) for kind, name, *_ in self._makers)
        return [*handlers, *(("queue", name) for name in self._tasks)]

    def runners(
        self,
        store: Store,
        *,
        queues: Iterable[str] | None = None,
        outboxes: Iterable[str] | None = None,
        consumers: Iterable[str] | None = None,
        concurrency: int | None = None,
        schedules: bool = True,
    ) -> list[Runner]:
        """Create the runners for the tasks and handlers, without starting them.

        If any of `queues`, `outboxes` and `consumers` is given, only what they name is included.
        `concurrency` overrides the App's, but not a decorator's. `schedules=False` enqueues no
        periodic task.

        Raises:
            TypeError: A handler's signature is not supported.
            ValueError: An option is out of range, or a name has no handler.
            InvalidName: A name is invalid.
            ReservedName: A name is reserved.

        """
        default = self._concurrency if concurrency is None else concurrency
        check_options(concurrency=default)
        chosen = self._chosen(queue=queues, outbox=outboxes, consumer=consumers)
        runners = [make(store, default) for key, make in self._makers.items() if key[:2] in chosen]
        tasks = [task for name, task in self._tasks.items() if ("queue", name) in chosen]
        if not tasks:
            return runners
        shared = Shared(
            records=Records(store),
            source=self._source,
            pool=SlotPool(default),
            threads=Threads("alkstore-task"),
            running=set(),
            timeout=optional_seconds(self._timeout),
            grace=to_seconds(self._grace),
            middlewares=self._middlewares,
        )
        workers = [TaskWorker(task, shared) for task in tasks]
        return [*runners, *workers, Coordinator(shared.records, workers, periodic=schedules)]

    async def run(
        self,
        store: Store | None = None,
        *,
        schedules: bool = True,
        stop: StopToken | None = None,
        signals: bool = True,
        queues: Iterable[str] | None = None,
        outboxes: Iterable[str] | None = None,
        consumers: Iterable[str] | None = None,
        concurrency: int | None = None,
    ) -> None:
        """Run the tasks, handlers and schedules until `stop` or a signal; see `run`.

        `store` is an open store, by default the App's own. The last four arguments are those of
        `runners`.
        """

        async def serve(store: Store, stop: StopToken | None) -> None:
            runners = self.runners(
                store,
                queues=queues,
                outboxes=outboxes,
                consumers=consumers,
                concurrency=concurrency,
                schedules=schedules,
            )
            if not runners and schedules:
                told = event("app.no_handler")
                _log.warning("the App has no handlers to run; running schedules only", extra=told)
            async with self.lifespan(store):
                firing = store if schedules else None
                await run(*runners, schedules=firing, stop=stop, signals=signals)

        if store is not None:
            await serve(store, stop)
        elif isinstance(url := self._source.configured, str):
            async with open_store(url) as own:
                await serve(own, stop)
        elif is_local(own := await self._source.open()):
            await serve(own, stop)
        else:
            # The store was opened on another thread's loop, which receives no signals.
            token = stop or StopToken()
            with on_signals(lambda _: token.stop()) if signals else contextlib.nullcontext():
                await call(own, lambda _: serve(own, token))

    def lifespan(self, store: Store) -> AbstractAsyncContextManager[object]:
        """Return the context manager to enter while `runners(store)` run.

        Raises:
            TypeError: The `lifespan` function does not return a context manager.

        """
        found = contextlib.nullcontext() if self._lifespan is None else self._lifespan(store)
        if not hasattr(found, "__aenter__"):
            raise TypeError(
                f"lifespan returned {type(found).__name__}, not an async context manager: "
                "decorate it with contextlib.asynccontextmanager"
            )
        return self._serving(store, found) if self._tasks else found

    @contextlib.asynccontextmanager
    async def _serving(
        self, store: Store, lifespan: AbstractAsyncContextManager[object]
    ) -> AsyncGenerator[object]:
        with self.use_store(store):
            async with lifespan as value:
                yield value

    def _chosen(self, **names: Iterable[str] | None) -> Collection[tuple[str, ...]]:
        asked = {kind: _listed(kind, some) for kind, some in names.items() if some is not None}
        if not asked:
            return self.handled
        chosen = {(kind, name) for kind, some in asked.items() for name in some}
        if unknown := chosen.difference(self.handled):
            has = _told(self.handled) or "nothing"
            raise ValueError(f"there is no handler for {_told(unknown)}; the App handles {has}")
        return chosen

    def _worker(
        self,
        kind: type[Worker | OutboxWorker],
        name: str,
        concurrency: int | None,
        timeout: float | timedelta | None,
        middlewares: Iterable[Middleware[JobHandle]],
    ) -> Callable[[Store, Handler, int], Runner]:
        around = (*self._middlewares, *checked_middlewares(middlewares))

        def make(store: Store, function: Handler, default: int) -> Runner:
            return kind(
                store,
                name,
                function,
                concurrency=default if concurrency is None else concurrency,
                timeout=self._timeout if timeout is None else timeout,
                grace=self._grace,
                middlewares=around,
            )

        return make

    def _registering(
        self, key: tuple[str, ...], make: Callable[[Store, Handler, int], Runner]
    ) -> Callable[[H], H]:
        def register(function: H) -> H:
            if key in self._makers or (key[0] == "queue" and key[1] in self._tasks):
                raise ValueError(f"{' '.join(key)} already has a handler")
            self._makers[key] = lambda store, default: make(store, function, default)
            return function

        return register


def _listed(kind: str, names: Iterable[str]) -> list[str]:
    if isinstance(names, (str, bytes)) or not isinstance(names, Iterable):
        raise TypeError(f"{kind} names must be a list, not {names!r}")
    found = list(names)
    for name in found:
        if not isinstance(name, str):
            raise TypeError(f"{kind} names must be strings, not {name!r}")
    return found


def _told(handled: Iterable[tuple[str, str]]) -> str:
    return ", ".join(f"{kind} {name!r}" for kind, name in sorted(handled))


def _check_names(usage: str, *names: object) -> None:
    """Without its parentheses a decorator would take the handler for a name, and never run it."""
    for name in names:
        if not isinstance(name, str):
            raise TypeError(f"write @app.{usage}: the name must be a string, not {name!r}")
