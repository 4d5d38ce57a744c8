"""The interface between `join` and a database driver."""

from __future__ import annotations

import asyncio
import threading
import weakref
from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, Any, TypeVar

from alkstore_core.sql.drivers.compile import Request
from alkstore_core.sql.drivers.connections import execute_on

if TYPE_CHECKING:
    from collections.abc import Callable, Coroutine

    from sqlalchemy import Connection, Dialect

    from alkstore_core.sql.op import Mode, Op, Result

T = TypeVar("T")


class ConnectionState:
    """What all joined objects on one physical connection share."""

    def __init__(self) -> None:
        self.cache: dict[str, Any] = {}
        self.thread_lock: threading.Lock = threading.Lock()
        self.task_lock: asyncio.Lock = asyncio.Lock()
        self.in_own_transaction = False

    def __call__(self, *_: object) -> None:
        """Do nothing. Being callable lets a connection keep this object alive as a callback."""


_states: weakref.WeakValueDictionary[int, ConnectionState] = weakref.WeakValueDictionary()
_creating = threading.Lock()


def state_of(
    connection: object, attach: Callable[[ConnectionState], object] | None = None
) -> ConnectionState:
    """Return the state that lives as long as `connection`.

    Args:
        connection: Identifies the physical connection. Keep it as long as the state.
        attach: Makes the connection hold the state, if it does not support weak references.

    """
    state = _states.get(id(connection))
    if state is None:
        new = ConnectionState()
        if attach is None:
            weakref.finalize(connection, new)
        else:
            attach(new)
        with _creating:
            state = _states.setdefault(id(connection), new)
    return state


class Adapter(ABC):
    """Executes compiled statements on an application's connection.

    The coroutines of an adapter for a blocking driver never suspend.
    """

    is_async = False
    dialect: Dialect
    state: ConnectionState

    @property
    @abstractmethod
    def in_transaction(self) -> bool:
        """Whether a write made now would wait for the application's commit."""

    @abstractmethod
    async def verify(self) -> None:
        """Raise `DatabaseError` unless the connection leads to the store's database."""

    @abstractmethod
    async def prepare(self, mode: Mode, op: Callable[..., Op[Any]]) -> str | None:
        """Get ready for `op`. Return a BEGIN statement if it needs a transaction of its own."""

    @abstractmethod
    async def execute(self, request: Request) -> Result:
        """Execute one statement and return plain tuples of built-in types."""

    def steps(self, op: Callable[..., Op[T]], *args: Any) -> Op[T]:
        """Return the statements of an op. An engine may add statements of its own."""
        return op(*args)

    async def command(self, sql: str) -> None:
        """Execute a statement that has no parameters and returns no rows."""
        await self.execute(Request(sql, (), gives_rows=False))


class SqlAlchemyAdapter(Adapter):
    """Executes through SQLAlchemy, for a driver that has no adapter of its own."""

    def __init__(self, connection: Connection, check: Callable[[Connection], None]) -> None:
        self._connection = connection
        self._check = check
        self.dialect: Dialect = connection.dialect

    @property
    def in_transaction(self) -> bool:
        return getattr(self._connection.connection, "autocommit", False) is not True

    async def verify(self) -> None:
        self._check(self._connection)

    async def prepare(self, mode: Mode, op: Callable[..., Op[Any]]) -> str | None:  # noqa: ARG002
        # An unknown driver cannot report a hand-written BEGIN, which our COMMIT would end.
        return None

    async def execute(self, request: Request) -> Result:
        return execute_on(self._connection, request)


def run_blocking(work: Coroutine[Any, Any, T]) -> T:
    """Run a coroutine that never suspends, without an event loop."""
    try:
        work.send(None)
    except StopIteration as stop:
        value: T = stop.value
        return value
    work.close()
    raise AssertionError("cannot await during a call on a synchronous connection")
