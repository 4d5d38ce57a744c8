"""Hide a test's context variables and thread locals from its jobs, as a worker's process does."""

from __future__ import annotations

import contextlib
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextvars import Context, ContextVar, copy_context
from types import ModuleType
from typing import TYPE_CHECKING, Any, Final

from alkstore_core.support.native_threads import SPAWN, adopt_locals
from alkstore_core.support.shards import active_shard
from alkstore_core.testing_support import JoinedStore

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Generator

    from alkstore_core import App, Store
    from alkstore_core.testing_support import Run

DRAINING: Final[ContextVar[dict[App, Any]]] = ContextVar("alkstore_draining")
"""The `AppDrain` objects that have called the current code, by App."""
_RUNS_JOBS: Final = {*sys.stdlib_module_names, "alkstore_core", "asgiref", "gevent", "sqlalchemy"}
"""The packages whose thread locals are never hidden, because eager mode itself runs on them."""
_DATA: Final = {
    *(f"builtins.{name}" for name in ("NoneType", "int", "float", "str", "bytes")),
    "datetime.date",
    "datetime.tzinfo",
    "decimal.Decimal",
    "enum.Enum",
    "uuid.UUID",
    "django.contrib.auth.models.AnonymousUser",
    "django.db.models.base.Model",
    "django.http.request.HttpRequest",
}
"""The classes whose values can be hidden. Any other may be a connection that the test shares."""
_searched: Final[dict[str, tuple[object, list[object]]]] = {}
"""The identity and size of each module when it was last searched, and its thread locals."""


def imported_context(app: App) -> Context:
    """Return the variables that imports have set, which a worker's jobs see too.

    Only pytest and Django report when the imports have ended. Without them, assume that it is now.
    """
    collected = getattr(sys.modules.get("alkstore_mem.pytest_plugin"), "_imported", None)
    stages: list[Context] = [copy_context(), *app._imported.values()]  # noqa: SLF001
    return stages[-1] if collected is None else collected


def worker_context(base: Context) -> Context:
    """Return a copy of `base` to run jobs in."""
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


async def without_thread_locals(
    store: Store, call: Callable[[Run], Awaitable[object]], run: Run
) -> object:
    """Run a job, and hide the caller's thread locals from its synchronous code.

    A new thread would hide them too, but could not use the test's database connections.
    """
    if isinstance(store, JoinedStore) and store._asgiref:  # noqa: SLF001
        stack = contextlib.ExitStack()  # Cover the job's own `sync_to_async` calls too.
        try:
            await store.hop(stack.enter_context, _empty_locals())
            return await call(run)
        finally:
            await store.hop(stack.close)
    if (spawn := SPAWN.get()) is not None:
        SPAWN.set(lambda function: spawn(_empty_locals()(function)))
    return await call(run)


@contextlib.contextmanager
def _empty_locals() -> Generator[None]:
    """Make thread locals look as they do in a new thread, if they hold only data."""
    hidden = [each for each in _thread_locals() if _is_data(vars(each))]
    saved = initial = [dict(vars(each)) for each in hidden]
    if any(saved):
        with ThreadPoolExecutor(1) as thread:  # A subclass's `__init__` runs in each thread.
            initial = thread.submit(lambda: [dict(vars(each)) for each in hidden]).result()

    def assign(states: list[dict[str, object]]) -> None:
        for each, state in zip(hidden, states, strict=True):
            if _is_data(vars(each)):  # Keep a connection that the job has opened.
                vars(each).clear()
            vars(each).update(state | vars(each))

    try:
        assign(initial)
        yield
    finally:
        assign(saved)


def _is_data(value: Any, parents: tuple[int, ...] = ()) -> bool:
    kind: type = type(value)
    if kind in (dict, list, tuple, set):
        items = [*value, *value.values()] if kind is dict else [*value]
        return id(value) in parents or all(_is_data(v, (*parents, id(value))) for v in items)
    names = {f"{each.__module__}.{each.__name__}" for each in kind.__mro__}
    if "django.utils.functional.SimpleLazyObject" in names:  # Such as `request.user`.
        wrapped = vars(value)["_wrapped"]
        return wrapped is sys.modules["django.utils.functional"].empty or _is_data(wrapped, parents)
    return not names.isdisjoint(_DATA)


def _thread_locals() -> list[object]:
    """Return the thread locals that are module globals, or attributes of those.

    Python has no list of them, and searching the heap would take longer than most jobs.
    """
    for name, module in sys.modules.copy().items():
        if type(module) is not ModuleType or name.partition(".")[0] in _RUNS_JOBS:
            continue
        version = id(module), len(vars(module))
        if name not in _searched or _searched[name][0] != version:
            values = list(vars(module).values())
            for value in [each for each in values if type(each) is not ModuleType]:
                # Unlike `vars` and `isinstance`, these calls do not evaluate lazy objects.
                with contextlib.suppress(Exception):  # A proxy can raise anything.
                    if issubclass(type(value), type):
                        values += vars(value).values() if value.__module__ == name else ()
                    elif not callable(value):
                        values += object.__getattribute__(value, "__dict__").values()
            _searched[name] = version, [v for v in values if issubclass(type(v), threading.local)]
    return [each for _, found in list(_searched.values()) for each in found]
