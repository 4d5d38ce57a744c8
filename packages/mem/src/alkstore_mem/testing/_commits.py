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
from alkstore_core.sql import JoinedTx, SqlTxHandle
from alkstore_core.support.context_variables import set_to
from alkstore_core.sync import SyncTransaction, SyncTxHandle
from alkstore_core.testing_support import JoinedStore, OpenTx, async_handle, is_joined
from alkstore_mem.testing._eager_drain import Failures, owning

# SQLAlchemy 2.1 has renamed the function.
_await: Final = vars(util).get("await_") or util.await_only

_Callbacks = dict[object, Callable[[Failures], Any]]
_callbacks: Final[weakref.WeakKeyDictionary[object, _Callbacks]] = weakref.WeakKeyDictionary()
_refs: Final[weakref.WeakKeyDictionary[object, list[list[str]]]] = weakref.WeakKeyDictionary()
_due: Final[ContextVar[tuple[_Callbacks, Failures]]] = ContextVar("alkstore_after_commit")
"""The functions to call after the commit in progress, and the errors of its jobs."""
_of_stores: Final[weakref.WeakSet[AsyncConnection]] = weakref.WeakSet()
"""The values of `tx.connection`, whose transactions are not those around a test."""
_keys: Final[list[object]] = []
_patches: Final = contextlib.ExitStack()
_lock: Final = threading.Lock()


def watch_commits(key: object) -> None:
    """Wrap the methods that commit, until `forget` has been called for every key."""
    with _lock:
        if not _keys:
            _wrap_async(OpenTx)
            _wrap_connection(SqlTxHandle)
            _wrap(SyncTxHandle, "commit")
            _wrap(SyncTransaction, "__exit__")
            for cls in RootTransaction, SessionTransaction:
                _wrap(cls, "commit")
                _wrap(cls, "__exit__")
        _keys.append(key)


def is_visible(target: Any, store: Store) -> bool:
    """Return whether `store` sees a write to a store or a transaction handle without a commit."""
    if isinstance(target, Store) or (is_joined(target) and not target.in_transaction):
        return True
    if not isinstance(store, JoinedStore) or isinstance(handle := async_handle(target), TxHandle):
        return False
    return _joined(handle) in {None, _joined(store._tx)}


def after_commit(
    target: Any,
    key: object,
    refs: list[str],
    blocking: Callable[[Failures, Store | None], None],
    awaited: Callable[[Failures, Store | None], Awaitable[None]],
) -> bool:
    """Make the commit of a handle's transaction call `blocking`, or `awaited` if it is async.

    A session may commit inside the transaction of a test. The function then gets a store that
    joins that one. Each `key` is called once. The commit owns the errors of the jobs in `refs`.

    Return false for a driver's own connection, whose commit cannot be observed.
    """
    handle: Any = async_handle(target)
    if isinstance(handle, TxHandle):

        async def committed(own: Failures) -> None:
            if (outer := _due.get(None)) is None:
                await awaited(own, None)
            else:  # A thread waits for this commit, and the jobs need its Django connections.
                outer[0][key] = lambda own: blocking(own, None)

        _callbacks.setdefault(handle._tx, {})[key] = committed
        _refs.setdefault(handle._tx, []).append(refs)
        return True
    if (transaction := handle._owner.transaction) is None:
        return False
    bind, store = getattr(_joined(handle), "bind", _joined(handle)), handle._store
    is_async = handle._owner.is_async

    def callback(own: Failures) -> None:
        is_open = isinstance(bind, Connection | AsyncConnection) and bind.in_transaction()
        outer = JoinedStore(store.join(bind)) if is_open else None
        if is_async:
            _await(awaited(own, outer))
        else:
            blocking(own, outer)

    connection = handle._owner._connection
    of_session = () if bind in _of_stores else (transaction, connection.get_nested_transaction())
    for each in filter(None, (connection.get_transaction(), *of_session)):
        _callbacks.setdefault(each, {})[key] = callback
        _refs.setdefault(each, []).append(refs)
    return True


def forget(key: object) -> None:
    """Remove the functions that wait under a key. After the last key, restore the methods."""
    for callbacks in list(_callbacks.values()):
        callbacks.pop(key, None)
    with _lock:
        _keys.remove(key)
        if not _keys:
            _patches.close()


def _joined(handle: object) -> object:
    """Return the SQLAlchemy session or connection that a handle has joined, if any."""
    return handle._owner.sqlalchemy if isinstance(handle, JoinedTx) else None


def _ended_by(transaction: object) -> list[object]:
    """Return the transactions that a commit ends. Inside a test's, a session has a savepoint."""
    if isinstance(transaction, SessionTransaction) and transaction.parent is None:
        return [transaction, *(each[1] for each in transaction._connections.values() if each[2])]
    return [transaction] if isinstance(transaction, RootTransaction) else []


def _wrap_connection(cls: Any) -> None:
    get = cls.connection.fget

    def wrapper(self: object) -> object:
        _of_stores.add(connection := get(self))
        return connection

    _patches.enter_context(mock.patch.object(cls, "connection", property(wrapper)))


def _wrap(cls: Any, name: str) -> None:
    method = getattr(cls, name)

    @functools.wraps(method)
    def wrapper(self: object, *args: object, **kwargs: object) -> None:
        # These methods call each other. A session is usable again only after the outermost one.
        outer, ending = _due.get(None), _ended_by(self) if name == "commit" else []
        with contextlib.nullcontext(outer[1]) if outer else owning() as own:
            own.refs += [refs for each in ending for refs in _refs.pop(each, ())]
            due: _Callbacks = outer[0] if outer else {}
            with set_to(_due, (due, own)):
                method(self, *args, **kwargs)
            for each in ending:
                due.update(_callbacks.pop(each, {}))
            if outer is None:
                for callback in due.values():
                    callback(own)

    _patches.enter_context(mock.patch.object(cls, name, wrapper))


def _wrap_async(cls: Any) -> None:
    method = cls.commit

    @functools.wraps(method)
    async def wrapper(self: object) -> None:
        # The store commits `tx.connection` before it has finished with the transaction.
        due: _Callbacks = {}
        with contextlib.nullcontext(outer[1]) if (outer := _due.get(None)) else owning() as own:
            own.refs += _refs.pop(self, ())
            with set_to(_due, (due, own)):
                await method(self)
            for callback in due.values():
                await util.greenlet_spawn(callback, own)
            for callback in _callbacks.pop(self, {}).values():
                await callback(own)

    _patches.enter_context(mock.patch.object(cls, "commit", wrapper))
