"""A compiled statement knows whether it returns rows."""

from __future__ import annotations

import pytest
from sqlalchemy import Column, Integer, MetaData, Table, delete, insert, select, update
from sqlalchemy.dialects import postgresql, sqlite

from alkstore_core.sql.drivers.compile import Compiler

table = Table(
    "t",
    MetaData(),
    Column("id", Integer, primary_key=True),
    Column("v", Integer),
    implicit_returning=False,
)


def gives_rows(compiler, statement):
    """Return whether the driver would fetch rows after this statement."""
    return compiler.request(statement, {"v": 1, "id": 1}).gives_rows


@pytest.mark.parametrize("dialect", [sqlite.dialect(), postgresql.dialect()])
@pytest.mark.parametrize(
    "change", [insert(table).values(v=1), update(table).values(v=1), delete(table)]
)
def test_a_write_returns_rows_only_with_returning(dialect, change):
    """The SQL compiler tells the database driver whether to fetch rows after a statement. For an
    INSERT, UPDATE or DELETE, it says to fetch them only if the statement has a RETURNING clause.
    """
    compiler = Compiler(dialect)
    assert not gives_rows(compiler, change)
    assert gives_rows(compiler, change.returning(table.c.id))
    assert gives_rows(compiler, change.returning(table.c.id).returning(table.c.v))
    assert not gives_rows(compiler, change)


def test_a_select_returns_rows():
    """The SQL compiler tells the driver whether to fetch rows after a statement. For a SELECT, it
    tells the driver to fetch them.
    """
    assert gives_rows(Compiler(sqlite.dialect()), select(table.c.id))
