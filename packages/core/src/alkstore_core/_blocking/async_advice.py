"""Tell the caller of a `_sync` method in async code what to write instead."""

# ruff: noqa: SLF001 - `_get_running_loop` is documented, and the rest is internal to core.
from __future__ import annotations

import asyncio
import inspect
import logging
import traceback
import weakref
from typing import TYPE_CHECKING, Final

from alkstore_core.errors import DatabaseError
from alkstore_core.support.availability import is_locked
from alkstore_core.support.logs import event
from alkstore_core.support.native_threads import runs_here

if TYPE_CHECKING:
    from alkstore_core._store.store import Store

_VARIABLES: Final = {
    "Task": "task",
    "TaskRef": "ref",
    "Call": "call",
    "Checkpoints": "job",
    "CurrentJob": "current_job()",
}

_log = logging.getLogger("alkstore.sqlite")
_warned: weakref.WeakSet[Store] = weakref.WeakSet()


def warn_if_on_loop(store: Store) -> None:
    """Warn about the first synchronous call to a SQLite store that blocks an event loop."""
    if (loop := asyncio._get_running_loop()) is None or not runs_here(loop):
        return
    if (runtime := getattr(store, "_runtime", None)) is None:  # A test may have mocked the store.
        return
    # On the store's own loop the call raises. A joined store does not wait for another connection.
    is_exempt = runtime.is_joined or runtime._home is loop or store in _warned
    if runtime.engine.path and not is_exempt:
        _warned.add(store)
        _log.warning(
            "a synchronous call is blocking an event loop; if a transaction on that loop holds "
            "SQLite's write lock, a write freezes the loop and fails; %s",
            async_form(),
            extra=event("sqlite.loop_blocked"),
        )


def explain_lock(error: BaseException) -> None:
    """Add the likely cause to the lock error of a synchronous call that has blocked a loop."""
    if isinstance(error, DatabaseError) and is_locked(error) and asyncio._get_running_loop():
        cause = "this call has blocked its event loop, so no transaction there could commit"
        error.args = (f"{error}; {cause}; {async_form()}",)


def async_form() -> str:
    """Find the `_sync` method that the application called, and name its async form."""
    advice = "await an async store, such as `app.async_store`, or use `asyncio.to_thread`"
    for frame, _ in traceback.walk_stack(inspect.currentframe()):
        if not frame.f_globals.get("__name__", "").startswith("alkstore_core."):
            break
        owner, _dot, method = frame.f_code.co_qualname.rpartition(".")
        if owner and method.endswith("_sync"):
            name = _VARIABLES.get(owner, "app")
            advice = f"use `await {name}.{method.removesuffix('_sync')}(...)` instead of {method}"
    return advice
