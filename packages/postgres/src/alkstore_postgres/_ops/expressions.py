"""Building blocks for statements that change many rows.

Such a statement first locks its rows in id order, so that two of them cannot deadlock.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from sqlalchemy import (
    ARRAY,
    CTE,
    BigInteger,
    Boolean,
    Column,
    MetaData,
    Table,
    any_,
    case,
    func,
    select,
    true,
)

from alkstore_core.sql.expressions import ONE, ZERO

if TYPE_CHECKING:
    from sqlalchemy import FromClause, Select
    from sqlalchemy.sql.elements import ColumnElement


def materialized(chosen: Select[Any], name: str) -> CTE:
    """Return a materialized CTE, which Postgres evaluates only once."""
    return chosen.cte(name).prefix_with("MATERIALIZED")


def in_index_order(query: Select[Any], table: FromClause) -> Select[Any]:
    """Keep the planner from reading and sorting every match of a query with ORDER BY and LIMIT.

    After an idle period the statistics say that a queue is empty, so a sort looks free. But that
    plan would read every job of the next burst. So this joins a one-row table that the planner
    estimates at 1,000 rows, which makes the sort look expensive. Unlike turning off `enable_sort`,
    this also works on an application's engine and behind a pooler.
    """
    one_row = func.generate_series(ONE, select(ONE).scalar_subquery()).table_valued(name="one_row")
    return query.select_from(table.join(one_row, true()))


def locked(table: Table, *conditions: ColumnElement[bool], skip: bool = False) -> CTE:
    """Return a CTE that locks the matching rows in key order and selects their keys.

    With `skip`, rows locked by other transactions are left out.
    """
    (key,) = table.primary_key
    chosen = select(key).where(*conditions).order_by(key)
    return materialized(chosen.with_for_update(of=table, skip_locked=skip), "locked")


def among(column: ColumnElement[Any], chosen: CTE | Select[Any]) -> ColumnElement[bool]:
    """Return the condition `column = ANY (ARRAY(chosen))`.

    The planner assumes that an array has ten elements, so it looks up each row by key. It may turn
    a join into a table scan if it expects many rows.
    """
    found = select(*chosen.c) if isinstance(chosen, CTE) else chosen
    keys = func.array(found.scalar_subquery(), type_=ARRAY(BigInteger))
    condition: ColumnElement[bool] = column == any_(keys)
    return condition


def parts_of(statement: Any) -> list[Any]:
    """Return a statement and all the elements in it."""
    # `visitors.iterate` visits a CTE once per reference, which takes minutes for nested ones.
    seen, pending = {}, [statement]
    while pending:
        part = pending.pop()
        if id(part) not in seen:
            seen[id(part)] = part
            pending += part.get_children()
    return list(seen.values())


def sequence_of(column: Column[int]) -> Table:
    """Return the sequence that generates a column, under the name that Postgres gives it."""
    name = f"{column.table.name}_{column.name}_seq"
    state = (Column("last_value", BigInteger), Column("is_called", Boolean))
    return Table(name, MetaData(), Column("tableoid", BigInteger), *state)


def last_value(sequence: Table) -> ColumnElement[int]:
    """Return the last number that a sequence has issued, or 0. It can briefly be too high."""
    return case((sequence.c.is_called, sequence.c.last_value), else_=ZERO)
