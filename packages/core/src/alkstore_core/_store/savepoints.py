"""Make the `transaction()` of a joined store a savepoint, so that it rolls back by itself."""

# ruff: noqa: SLF001 - the view is assembled from the parts of a store and a joined object.
from __future__ import annotations

import asyncio
import contextlib
import importlib
import weakref
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any, Final, TypeVar

from alkstore_core._store.runtime.lifecycle import quietly

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Callable

T = TypeVar("T")

_SAVEPOINT: Final = "SAVEPOINT alkstore_block"
"""Nested blocks can share a name, because it always refers to the innermost savepoint."""

_outermost: Final[weakref.WeakKeyDictionary[Any, Any]] = weakref.WeakKeyDictionary()
"""For each view, the lock of its outermost blocks on each event loop."""
_nested: Final[ContextVar[asyncio.Lock | None]] = ContextVar("alkstore_savepoint", default=None)
"""The lock of the blocks directly inside the current one."""


@contextlib.asynccontextmanager
async def savepoint(view: Any, tx: T) -> AsyncGenerator[T]:
    """Provide `tx`, and undo the block's writes on a `JoinedStore` if the block raises."""
    block = _with_statements if view._tx._django is None else _atomic
    async with _taking_turns(view), block(view):
        yield tx


@contextlib.asynccontextmanager
async def _taking_turns(view: Any) -> AsyncGenerator[None]:
    """Run concurrent blocks one at a time, or a rollback would undo the writes of another."""
    if (loop := asyncio._get_running_loop()) is None:
        yield
        return
    locks, outer = _outermost.setdefault(view, weakref.WeakValueDictionary()), _nested.get()
    async with outer or locks.setdefault(loop, asyncio.Lock()):
        _nested.set(asyncio.Lock())
        try:
            yield
        finally:
            _nested.set(outer)  # Not `reset`: synchronous code leaves the block in another context.


@contextlib.asynccontextmanager
async def _atomic(view: Any) -> AsyncGenerator[None]:
    """Use Django's own block, which also drops its `on_commit` hooks and clears its errors."""
    block = importlib.import_module("django.db.transaction").atomic(view._tx._django.alias)

    async def call(function: Callable[..., object], *args: object) -> object:
        return function(*args) if view.in_reach else await view.hop(function, *args)

    await call(block.__enter__)
    try:
        yield
    except BaseException as error:
        await call(block.__exit__, type(error), error, error.__traceback__)
        raise
    await call(block.__exit__, None, None, None)


@contextlib.asynccontextmanager
async def _with_statements(view: Any) -> AsyncGenerator[None]:
    # A driver of SQLite sends BEGIN only before a write. Without it, RELEASE would commit.
    await view._runtime.session().add_or_lock_records(())
    is_nested = view._tx.in_transaction
    await _execute(view, _SAVEPOINT if is_nested else "BEGIN")
    try:
        yield
    except BaseException:
        undo = (
            (f"ROLLBACK TO {_SAVEPOINT}", f"RELEASE {_SAVEPOINT}") if is_nested else ("ROLLBACK",)
        )
        await quietly(_execute(view, *undo))
        raise
    await _execute(view, f"RELEASE {_SAVEPOINT}" if is_nested else "COMMIT")


async def _execute(view: Any, *statements: str) -> None:
    async with (call := view._tx._use_session()):
        for statement in statements:
            await call._reporting(call._adapter.command(statement))
