"""Run operations in a transaction on a sync or async SQLAlchemy connection."""

from __future__ import annotations

import functools
from typing import TYPE_CHECKING, Any, TypeVar

from alkstore_core.completion import to_the_end
from alkstore_core.errors import AlkstoreError
from alkstore_core.sql.drivers.compile import Compiler, Request, drive
from alkstore_core.sql.drivers.faults import refused
from alkstore_core.sql.op import Driver, Mode, Op, Result
from alkstore_core.support.spawning import start_task

if TYPE_CHECKING:
    from collections.abc import Callable

    from sqlalchemy import Connection, Dialect
    from sqlalchemy.ext.asyncio import AsyncConnection

T = TypeVar("T")

# Keyed by dialect class rather than engine, so that short-lived engines do not pile up here.
_compilers: dict[tuple[type[Dialect], str, str | None], Compiler] = {}


class AsyncConnectionDriver(Driver):
    """Runs operations on an `AsyncConnection`, in its current transaction."""

    def __init__(
        self,
        connection: AsyncConnection,
        now: Callable[[], int | None],
        schema: str | None = None,
    ) -> None:
        self._connection = connection
        self._now = now
        self._schema = schema

    async def run(self, mode: Mode, op: Callable[..., Op[T]], *args: Any) -> T:  # noqa: ARG002
        """Run an operation to completion, even if the caller is cancelled. `mode` is ignored.

        Cancelling a statement would make SQLAlchemy invalidate the connection, which loses the
        whole transaction.
        """
        work = self._connection.run_sync(run_on, self._now, op, *args, schema=self._schema)
        return await to_the_end(start_task(work))


class ConnectionDriver(Driver):
    """Runs operations on a blocking `Connection`, in its current transaction. Never suspends."""

    def __init__(
        self, connection: Connection, now: Callable[[], int | None], schema: str | None = None
    ) -> None:
        self._connection = connection
        self._now = now
        self._schema = schema

    async def run(self, mode: Mode, op: Callable[..., Op[T]], *args: Any) -> T:  # noqa: ARG002
        """Run an operation to completion. `mode` is ignored."""
        return run_on(self._connection, self._now, op, *args, schema=self._schema)


def run_on(
    connection: Connection,
    now: Callable[[], int | None],
    op: Callable[..., Op[T]],
    *args: Any,
    schema: str | None = None,
) -> T:
    """Run an operation on a connection. All of its statements get the same `now`.

    Raises:
        DatabaseError: the database refused; the driver's error is the cause.

    """
    execute = functools.partial(execute_on, connection)
    try:
        return drive(compiler_for(connection.dialect, schema).requests(op, args, now), execute)
    except AlkstoreError:
        raise
    except Exception as error:
        raise refused("the database", error) from error


def execute_on(connection: Connection, request: Request) -> Result:
    """Execute one compiled statement through SQLAlchemy."""
    # Execute the SQL text. With a Core statement, SQLAlchemy would treat parameters named after
    # columns as values to insert or update.
    cursor = connection.exec_driver_sql(request.sql, request.arguments)
    rows = [tuple(row) for row in cursor.fetchall()] if request.gives_rows else []
    return Result(rows, cursor.rowcount)


def compiler_for(dialect: Dialect, schema: str | None) -> Compiler:
    """Return the shared compiler for a kind of dialect and a schema."""
    kind = (type(dialect), dialect.paramstyle, schema)
    compiler = _compilers.get(kind)
    if compiler is None:
        if schema is None:
            compiler = Compiler(dialect)
        else:
            compiler = compiler_for(dialect, None).for_schema(schema)
        _compilers[kind] = compiler
    return compiler
