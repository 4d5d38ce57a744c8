"""The storage operations, on any connection. A real engine has SQL statements here."""

from __future__ import annotations

import contextlib
import inspect
import pickle
import sqlite3
import uuid
from collections.abc import Awaitable, Callable, Iterator, Sequence
from typing import Any

from dictstore.data import Data
from dictstore.session import Primitives

from alkstore_core import DatabaseError
from alkstore_core.spi import Session, Topic

Execute = Callable[..., Awaitable[list[Any]]]
"""Runs one statement with its parameters, and returns the rows."""

Work = Callable[[Execute], Awaitable[Any]]

TAKE_WRITE_LOCK = "DELETE FROM rowstore WHERE 0"


@contextlib.contextmanager
def converting_errors() -> Iterator[None]:
    """Raise the driver's errors as `DatabaseError`, and mark those that are outages."""
    try:
        yield
    except sqlite3.Error as cause:
        error = DatabaseError(f"rowstore failed: {cause}")
        name = getattr(cause, "sqlite_errorname", "")  # The driver's own errors have none.
        error.is_outage = name.startswith(("SQLITE_BUSY", "SQLITE_CANTOPEN"))
        raise error from cause


async def load_row(execute: Execute, key: str, default: Any) -> Any:
    """Return the value of a row."""
    rows = await execute("SELECT value FROM rowstore WHERE key = ?", key)
    return pickle.loads(rows[0][0]) if rows else default  # noqa: S301 - see the README.


async def _save_row(execute: Execute, key: str, value: object) -> None:
    await execute("REPLACE INTO rowstore VALUES (?, ?)", key, pickle.dumps(value))


class _Operation(Primitives):
    """Loads the data for one of dictstore's methods, and saves what that changes."""

    def __init__(self, execute: Execute, now: Callable[[], int]) -> None:
        super().__init__(now)
        self._execute = execute
        self._changed: Data | None = None
        self._wakes: dict[Topic, int] = {}

    async def view(self) -> Data:
        # SQLite fails a write after a stale read. MySQL does not, and needs FOR UPDATE here.
        return self._changed or await load_row(self._execute, "data", Data())

    async def change(self, *, urgent: bool = False) -> Data:  # noqa: ARG002
        await self._execute(TAKE_WRITE_LOCK)
        self._changed = await self.view()
        return self._changed

    def wake(self, topics: Sequence[Topic]) -> None:
        self._wakes |= dict.fromkeys(topics, uuid.uuid4().int)

    async def save(self) -> None:
        if self._changed is not None:
            await _save_row(self._execute, "data", self._changed)
        if self._wakes:  # They are stored, so that they commit or roll back with the data.
            await self._execute(TAKE_WRITE_LOCK)
            earlier = await load_row(self._execute, "wakes", {})
            await _save_row(self._execute, "wakes", earlier | self._wakes)


def _stored(method: Callable[..., Awaitable[Any]]) -> Callable[..., Awaitable[Any]]:
    async def call(self: RowSession, *args: Any, **options: Any) -> Any:
        async def work(execute: Execute) -> Any:
            operation = _Operation(execute, self.now)
            result = await method(operation, *args, **options)
            await operation.save()
            return result

        with converting_errors():
            return await self.run(work)

    return call


_METHODS = {
    name: _stored(getattr(Primitives, name))
    for name, default in inspect.getmembers(Session, inspect.iscoroutinefunction)
    if getattr(Primitives, name) is not default
}


class RowSession(type("Stored", (Session,), _METHODS)):  # type: ignore[misc]
    """Has every method that dictstore implements. `run` gives each call its connection."""

    def __init__(self, run: Callable[[Work], Awaitable[Any]], now: Callable[[], int]) -> None:
        self.run = run
        self.now = now
