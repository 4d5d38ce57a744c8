"""Run the jobs that are ready, as a worker would."""

from __future__ import annotations

import asyncio
import operator
from typing import TYPE_CHECKING, Any, TypeVar, cast, overload

from alkstore_core import Job, JobHandle, Store
from alkstore_core.sql import JoinedSyncTx, JoinedTx
from alkstore_core.support.coroutines import run_blocking
from alkstore_core.support.durations import whole_seconds
from alkstore_core.sync import SyncStore
from alkstore_core.testing_support import (
    Callee,
    Drain,
    JoinedStore,
    Threads,
    call_sync,
    handler_route,
    loop_is_running,
)
from alkstore_core.worker import App, Task
from alkstore_mem.testing._drain_app import AppDrain
from alkstore_mem.testing._draining import Draining, Handled, Options, raised
from alkstore_mem.testing._subjects import DjangoTask, TaskCalls, is_task, store_of
from alkstore_mem.testing._validation import check_number

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Coroutine
    from datetime import timedelta

    from alkstore_core import JobSource
    from alkstore_core.worker import Handler

T = TypeVar("T")


@overload
def drain(
    store: App | Task[..., Any, Any] | DjangoTask,
    *,
    advance: bool | int | timedelta = False,
    collect_errors: bool = False,
    limit: int = 1000,
    replay: bool | None = None,
    queue_schedules: bool = False,
) -> Any: ...
@overload
def drain(
    store: Store | JoinedTx,
    queue: App | Task[..., Any, Any] | DjangoTask,
    *,
    advance: bool | int | timedelta = False,
    collect_errors: bool = False,
    limit: int = 1000,
    replay: bool | None = None,
    queue_schedules: bool = False,
) -> Coroutine[Any, Any, list[Handled]]: ...
@overload
def drain(
    store: SyncStore[Any] | JoinedSyncTx,
    queue: App | Task[..., Any, Any] | DjangoTask,
    *,
    advance: bool | int | timedelta = False,
    collect_errors: bool = False,
    limit: int = 1000,
    replay: bool | None = None,
    queue_schedules: bool = False,
) -> list[Handled]: ...
@overload
def drain(
    store: Store | JoinedTx,
    queue: str,
    handler: Handler,
    *,
    advance: bool | int | timedelta = False,
    collect_errors: bool = False,
    limit: int = 1000,
    replay: bool | None = None,
    queue_schedules: bool = False,
) -> Coroutine[Any, Any, list[Handled]]: ...
@overload
def drain(
    store: Store | JoinedTx,
    *,
    outbox: str,
    handler: Handler,
    advance: bool | int | timedelta = False,
    collect_errors: bool = False,
    limit: int = 1000,
    replay: bool | None = None,
    queue_schedules: bool = False,
) -> Coroutine[Any, Any, list[Handled]]: ...
@overload
def drain(
    store: SyncStore[Any] | JoinedSyncTx,
    queue: str,
    handler: Handler,
    *,
    advance: bool | int | timedelta = False,
    collect_errors: bool = False,
    limit: int = 1000,
    replay: bool | None = None,
    queue_schedules: bool = False,
) -> list[Handled]: ...
@overload
def drain(
    store: SyncStore[Any] | JoinedSyncTx,
    *,
    outbox: str,
    handler: Handler,
    advance: bool | int | timedelta = False,
    collect_errors: bool = False,
    limit: int = 1000,
    replay: bool | None = None,
    queue_schedules: bool = False,
) -> list[Handled]: ...
def drain(
    store: Store
    | SyncStore[Any]
    | JoinedTx
    | JoinedSyncTx
    | App
    | Task[..., Any, Any]
    | DjangoTask,
    queue: str | App | Task[..., Any, Any] | DjangoTask | None = None,
    handler: Handler | None = None,
    *,
    outbox: str | None = None,
    advance: bool | int | timedelta = False,
    collect_errors: bool = False,
    limit: int = 1000,
    replay: bool | None = None,
    queue_schedules: bool = False,
) -> Coroutine[Any, Any, list[Handled]] | list[Handled]:
    """Run jobs one at a time until none is ready, and return the attempts.

    `drain(app)` and `drain(task)` use the App's current store. Await them in async code;
    elsewhere they block. With a store as the first argument, the call blocks if the store does.
    A call that blocks runs plain functions in the calling thread.

    Jobs start and end as by a worker, but without heartbeats, timeouts, or rate and
    concurrency limits. Periodic tasks are enqueued only on a `ManualClock`. A task of
    `django.tasks` stands for its whole queue.

    Args:
        store: An App, a task, a store, or `store.join(connection)` to work in its transaction.
        queue: After a store: an App, a task, or the name of a queue.
        handler: The function for a named queue or outbox.
        outbox: The name of an outbox, instead of `queue`.
        advance: `True` moves the store's `ManualClock` until no delayed job is left. A duration
            moves it by that much. Each job on the way runs at its own time.
        collect_errors: Return exceptions in `Handled.error` instead of raising the first one.
        limit: The most attempts to run.
        replay: Replay workflows as they go, and compare the arguments of their steps. The extra
            runs are not returned. Default: only those that `App.workflow` has defined.
        queue_schedules: Also enqueue the jobs of the store's `@every` schedules as they come due.

    Raises:
        WorkflowHeld: A workflow has broken one of its rules.
        AssertionError: Jobs are still ready after `limit` attempts.
        DatabaseError: The caller holds the write lock of a SQLite or memory database.
        TypeError: The arguments fit none of the forms, or a handler's signature is unsupported.
        ValueError: `advance` is used without a `ManualClock`, or a number is negative.

    """
    check_number("limit", limit)
    span = advance if isinstance(advance, bool) else whole_seconds(advance or 0)
    check_number("advance", 0 if isinstance(span, bool) else span)
    replay = None if replay is None else bool(replay)
    options = Options(span, collect_errors, limit, replay, queue_schedules)
    if is_task(store):
        store = TaskCalls(store).carrier
    if is_task(queue):
        queue = TaskCalls(queue).carrier
    blocks = isinstance(store, (SyncStore, JoinedSyncTx))
    if handler is None and outbox is None:
        if isinstance(store, (App, Task)) and queue is None:
            work = AppDrain(store, options)
            return work.awaited(None) if loop_is_running() else work.blocking(None)
        if isinstance(queue, (App, Task)):
            work = AppDrain(queue, options)
            return work.blocking(store_of(store)) if blocks else work.awaited(store_of(store))
    if handler is None or isinstance(queue, (App, Task)) or (queue is None) == (outbox is None):
        raise TypeError(
            "drain takes an App or one of its tasks; or a store, the name of a queue, or "
            "outbox=..., and a handler"
        )
    inner = store_of(store)
    if queue is not None:
        source: JobSource = inner.queue(cast("str", queue))
        where = f"queue {queue!r}"
    else:
        source = inner.outbox(str(outbox)).backing
        where = f"outbox {outbox!r}"
    callee = Callee(
        handler,
        inner.original if isinstance(inner, JoinedStore) else inner,
        {JobHandle: lambda handle: handle, Job: operator.attrgetter("job")},
        operator.attrgetter("job"),
    )
    options.clock(inner)
    threads: Any = _InThisThread() if blocks else Threads("alkstore-drain")
    call = callee.call(threads)
    route = handler_route(source, where, lambda run: call(run.handle))
    draining = Draining(inner, Drain(inner, [route]), options)
    if isinstance(store, SyncStore):
        return _drain_sync_store(draining, store, callee)
    if isinstance(inner, JoinedStore) and blocks:
        return _drain_connection(draining, inner, callee)
    return _drain_async(draining, threads)


def _drain_sync_store(draining: Draining, store: SyncStore[Any], callee: Callee) -> list[Handled]:
    if callee.is_async:
        return raised(store.call(draining.run))

    async def on_its_loop(call: Callable[..., Awaitable[T]], *args: Any) -> T:
        return store.call(call, *args)

    draining.on_store = on_its_loop
    return raised(run_blocking(draining.run()))


def _drain_connection(draining: Draining, store: JoinedStore, callee: Callee) -> list[Handled]:
    """Run jobs in the transaction of a synchronous connection, using it only in this thread."""
    if callee.is_async and JobHandle in callee.asked:
        raise TypeError("an async handler cannot use a JobHandle on a blocking joined connection")
    on_home = loop_is_running() and asyncio.get_running_loop() is store._runtime._home  # noqa: SLF001
    if on_home and (callee.is_async or draining.options.advance):
        raise TypeError("drain would block the store's event loop; join an async connection")

    async def on_its_loop(work: Awaitable[T]) -> T:
        return call_sync(store.original, lambda _: work)

    draining.on_clock = on_its_loop
    if callee.is_async:
        draining.attempt = on_its_loop
    return raised(store.run_blocking(draining.run()))


async def _drain_async(draining: Draining, threads: Threads) -> list[Handled]:
    try:
        return raised(await draining.run())
    finally:
        threads.close()


class _InThisThread:
    """A stand-in for the thread pool that calls each function directly, in the caller's thread."""

    async def run(self, function: Callable[..., Any], *args: Any, **kwargs: Any) -> Any:
        try:
            return function(*args, **kwargs)
        except StopIteration as stop:
            raise RuntimeError("the handler raised StopIteration") from stop
