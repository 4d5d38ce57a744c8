"""Call a function after the application's transaction has committed.

A SQLAlchemy connection has no event for that moment, and a session cannot be used during its
`after_commit` event. So the methods that commit are wrapped, while a test uses `eager`.
"""

# ruff: noqa: SLF001 - the distributions are released together
from __future__ import annotations

import contextlib
import functools
import threading
import weakref
from collections.abc import Awaitable, Callable
from contextvars import ContextVar
from typing import Any, Final
from unittest import mock

from sqlalchemy import Connection, RootTransaction, util
from sqlalchemy.ext.asyncio import AsyncConnection
from sqlalchemy.orm import SessionTransaction

from alkstore_core import Store, TxHandle
from alkstore_core.testing_support import JoinedStore, OpenTx

# SQLAlchemy 2.1 has renamed the function.
_await: Final = vars(util).get("await_") or util.await_only

_Callbacks = dict[object, Callable[[], Any]]
_callbacks: Final[weakref.WeakKeyDictionary[object, _Callbacks]] = weakref.WeakKeyDictionary()
_due: Final[ContextVar[_Callbacks | None]] = ContextVar("alkstore_after_commit", default=None)
_keys: Final[list[object]] = []
_patches: Final = contextlib.ExitStack()
_lock: Final = threading.Lock()


def watch_commits(key: object) -> None:
    """Wrap the methods that commit, until `forget` has been called for every key."""
    with _lock:
        if not _keys:
            _wrap_async(OpenTx)
            for cls in RootTransaction, SessionTransaction:
                _wrap(cls, "commit")
                _wrap(cls, "__exit__")
        _keys.append(key)


def is_visible(target: Any, store: Store) -> bool:
    """Return whether `store` sees a write to a store or a transaction handle without a commit."""
    if isinstance(target, Store) or not getattr(target, "in_transaction", True):
        return True
    if not isinstance(store, JoinedStore) or isinstance(handle := _unwrap(target), TxHandle):
        return False
    return _joined(handle) in {None, _joined(store._tx)}


def after_commit(
    target: object,
    key: object,
    blocking: Callable[[Store | None], None],
    awaited: Callable[[Store | None], Awaitable[None]],
) -> bool:
    """Make the commit of a handle's transaction call `blocking`, or `awaited` if it is async.

    A session may commit inside the transaction of a test. The function then gets a store that
    joins that one. Each `key` is called once.

    Return false for a driver's own connection, whose commit cannot be observed.
    """
    handle = _unwrap(target)
    if isinstance(handle, TxHandle):
        _callbacks.setdefault(handle._tx, {})[key] = lambda: awaited(None)
        return True
    if (transaction := handle._owner.transaction) is None:
        return False
    bind, store = getattr(_joined(handle), "bind", None), handle._store
    call = (lambda outer: _await(awaited(outer))) if handle._owner.is_async else blocking

    def callback() -> None:
        is_open = isinstance(bind, Connection | AsyncConnection) and bind.in_transaction()
        call(JoinedStore(store.join(bind)) if is_open else None)

    _callbacks.setdefault(transaction, {})[key] = callback
    return True


def forget(key: object) -> None:
    """Remove the functions that wait under a key. After the last key, restore the methods."""
    for callbacks in list(_callbacks.values()):
        callbacks.pop(key, None)
    with _lock:
        _keys.remove(key)
        if not _keys:
            _patches.close()


def _unwrap(handle: Any) -> Any:
    return handle if hasattr(handle, "_runtime") else handle._tx


def _joined(handle: object) -> object:
    """Return the SQLAlchemy session or connection that a handle has joined, if any."""
    return getattr(getattr(handle, "_owner", None), "_target", None)


def _wrap(cls: Any, name: str) -> None:
    method = getattr(cls, name)

    @functools.wraps(method)
    def wrapper(self: object, *args: object, **kwargs: object) -> None:
        # These methods call each other. A session is usable again only after the outermost one.
        outer = _due.get()
        token = _due.set(due := {} if outer is None else outer)
        try:
            method(self, *args, **kwargs)
        finally:
            _due.reset(token)
        if name == "commit":
            due.update(_callbacks.pop(self, {}))
        if outer is None:
            for callback in due.values():
                callback()

    _patches.enter_context(mock.patch.object(cls, name, wrapper))


def _wrap_async(cls: Any) -> None:
    method = cls.commit

    @functools.wraps(method)
    async def wrapper(self: object) -> None:
        # The store commits `tx.connection` before it has finished with the transaction.
        due: _Callbacks = {}
        token = _due.set(due)
        try:
            await method(self)
        finally:
            _due.reset(token)
        for callback in due.values():
            await util.greenlet_spawn(callback)
        for callback in _callbacks.pop(self, {}).values():
            await callback()

    _patches.enter_context(mock.patch.object(cls, "commit", wrapper))
