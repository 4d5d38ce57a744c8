"""Find the transaction that a factory such as `engine.begin` or `atomic` has begun."""

from __future__ import annotations

import importlib
import sys
from typing import Any

from alkstore_core._store.handles import is_handle
from alkstore_core.support.private_names import is_in_atomic


def transaction_of(factory: object, manager: Any, entered: Any) -> Any:
    """Return the session, connection or handle on which the transaction runs.

    Args:
        factory: The callable that the application passed to `CurrentJob.transaction`.
        manager: The context manager that `factory()` returned.
        entered: The value that `with manager as entered` bound.

    """
    if entered is None and type(manager).__module__ == "django.db.transaction":
        return importlib.import_module("django.db.transaction").get_connection(manager.using)
    if hasattr(entered, "execute") or is_handle(entered):
        return entered
    # `session.begin()` and `connection.transaction()` yield a transaction object that cannot run
    # statements, or `None`. Find the session or connection behind it.
    for owner in ("session", "connection"):
        if hasattr(found := getattr(entered, owner, None), "execute"):
            return found
    return getattr(factory, "__self__", entered)


def in_atomic_block() -> bool:
    """Return whether the caller is inside Django's `atomic`, other than that of a `TestCase`."""
    db = sys.modules.get("django.db")
    if db is None or not sys.modules["django.conf"].settings.configured:
        return False
    return any(map(is_in_atomic, db.connections.all(initialized_only=True)))
