"""Call a function after the application's transaction has committed.

A SQLAlchemy connection has no event for that moment, and a session cannot be used during its
`after_commit` event. So the methods that commit are wrapped, once a test uses `eager`.
"""

# ruff: noqa: SLF001 - the distributions are released together
from __future__ import annotations

import functools
import weakref
from typing import TYPE_CHECKING, Any, Final

from sqlalchemy import RootTransaction, util
from sqlalchemy.orm import SessionTransaction

from alkstore_core import TxHandle
from alkstore_core.testing_support import OpenTx

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

# SQLAlchemy 2.1 has renamed the function.
_await: Final = vars(util).get("await_") or util.await_only

_callbacks: Final[weakref.WeakKeyDictionary[object, dict[object, Callable[[], Any]]]] = (
    weakref.WeakKeyDictionary()
)


@functools.cache
def watch_commits() -> None:
    """Wrap the methods. A `with` statement looks up `__exit__` when it begins, so do this early."""
    _wrap_async(OpenTx)
    for cls in RootTransaction, SessionTransaction:
        _wrap(cls, "commit")
        _wrap(cls, "__exit__")


def after_commit(
    handle: Any, blocking: Callable[[], None], awaited: Callable[[], Awaitable[None]]
) -> bool:
    """Make the commit of a handle's transaction call `blocking`, or `awaited` if it is async.

    Return false for a driver's own connection, whose commit cannot be observed.
    """
    handle = handle if hasattr(handle, "_runtime") else handle._tx
    callback: Callable[[], Any] = awaited
    if isinstance(handle, TxHandle):
        transaction: object = handle._tx
    elif (transaction := handle._owner.transaction) is not None:
        callback = (lambda: _await(awaited())) if handle._owner.is_async else blocking
    else:
        return False
    _callbacks.setdefault(transaction, {})[blocking] = callback
    return True


def _wrap(cls: Any, name: str) -> None:
    method = getattr(cls, name)

    @functools.wraps(method)
    def wrapper(self: object, *args: object, **kwargs: object) -> None:
        # Take the callbacks first, so that `__exit__` calls them and not the `commit` inside it.
        callbacks = _callbacks.pop(self, {})
        method(self, *args, **kwargs)
        if name == "commit" or args[0] is None:
            for callback in callbacks.values():
                callback()

    setattr(cls, name, wrapper)


def _wrap_async(cls: Any) -> None:
    method = cls.commit

    @functools.wraps(method)
    async def wrapper(self: object) -> None:
        await method(self)
        for callback in _callbacks.pop(self, {}).values():
            await callback()

    cls.commit = wrapper
