"""Compile and execute statements for a SQLAlchemy connection."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from alkstore_core.sql.drivers.compile import Compiler, Request
from alkstore_core.sql.op import Result

if TYPE_CHECKING:
    from sqlalchemy import Connection, Dialect

# Keyed by dialect class rather than engine, so that short-lived engines do not pile up here.
_compilers: dict[tuple[type[Dialect], str, str | None], Compiler] = {}
_OWN: Final = {"alkstore_own": True}
"""The execution options by which a worker tells our statements from the application's."""


def execute_on(connection: Connection, request: Request) -> Result:
    """Execute one compiled statement through SQLAlchemy."""
    # Execute the SQL text. With a Core statement, SQLAlchemy would treat parameters named after
    # columns as values to insert or update.
    cursor = connection.exec_driver_sql(request.sql, request.arguments, _OWN)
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
