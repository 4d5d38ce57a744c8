"""Hide a test's context variables and thread locals from its jobs, as a worker's process does."""

from __future__ import annotations

import contextlib
import sys
import threading
from contextvars import Context, ContextVar
from typing import TYPE_CHECKING, Any, Final

from alkstore_core.support.native_threads import SPAWN, adopt_locals
from alkstore_core.support.shards import active_shard
from alkstore_core.testing_support import JoinedStore

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from alkstore_core import App, Store
    from alkstore_core.testing_support import Run

DRAINING: Final[ContextVar[dict[App, Any]]] = ContextVar("alkstore_draining")
"""The `AppDrain` objects that have called the current code, by App."""


def worker_context(base: Context | None = None) -> Context:
    """Return a copy of `base`, or of the variables that imports have set, to run jobs in."""
    if base is None:
        base = getattr(sys.modules.get("alkstore_mem.pytest_plugin"), "_imported", Context())
    context = base.copy()
    context.run(adopt_locals)
    kept: list[ContextVar[Any]] = [DRAINING, active_shard]
    if asgiref := sys.modules.get("asgiref.sync"):
        # These lead `sync_to_async` to the thread that has the test's Django connections.
        kept += [asgiref.SyncToAsync.thread_sensitive_context, asgiref.SyncToAsync.deadlock_context]
        executors = asgiref.AsyncToSync.executors
        context.run(setattr, executors, "current", getattr(executors, "current", None))
    for variable in kept:
        with contextlib.suppress(LookupError):
            context.run(variable.set, variable.get())
    return context


def django_connections() -> list[Any]:
    """Return this thread's Django connections, if the program uses Django."""
    db = sys.modules.get("django.db")
    return db.connections.all() if db and sys.modules["django.conf"].settings.configured else []


async def in_new_threads(
    store: Store, connections: list[Any], call: Callable[[Run], Awaitable[object]], run: Run
) -> object:
    """Run a job's plain functions in new threads, which use the caller's Django `connections`."""

    def with_connections(function: Callable[[], object] = bool) -> None:
        for connection in connections:
            sys.modules["django.db"].connections[connection.alias] = connection
        function()

    def spawn(function: Callable[[], object]) -> None:
        threading.Thread(target=with_connections, args=[function], daemon=True).start()

    with contextlib.ExitStack() as stack:
        if not (isinstance(store, JoinedStore) and store.blocks):
            SPAWN.set(spawn)
        elif asgiref := store._asgiref:  # noqa: SLF001 - other connections may need their thread.
            connections = await store.hop(django_connections)
            asgiref.AsyncToSync.executors.current = None
            own = asgiref.ThreadSensitiveContext()  # It gives `sync_to_async` a new thread.
            asgiref.SyncToAsync.thread_sensitive_context.set(own)
            await store.hop(with_connections)
            executors = asgiref.SyncToAsync.context_to_thread_executor
            stack.callback(lambda: executors.pop(own).shutdown(wait=False))
            if not run.route.executor.is_async:  # Concurrent steps take turns in that thread.
                SPAWN.set(spawn)
        for connection in connections:
            connection.inc_thread_sharing()
            stack.callback(connection.dec_thread_sharing)
        return await call(run)
