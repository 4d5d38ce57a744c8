"""Building blocks for statements that change many rows.

An op's rows may be changed by others at the same time here, so what touches many rows locks them
first, in the order of their ids: two such statements then never wait for each other.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from sqlalchemy import ARRAY, CTE, BigInteger, any_, func, select, true

from alkstore_core.sql.expressions import ONE

if TYPE_CHECKING:
    from sqlalchemy import Select, Table
    from sqlalchemy.sql.elements import ColumnElement


def materialized(chosen: Select[Any], name: str) -> CTE:
    """A query that runs once, to its end, before the rest of its statement."""
    return chosen.cte(name).prefix_with("MATERIALIZED")


def in_index_order(query: Select[Any], table: Table) -> Select[Any]:
    """Keep the planner from reading and sorting every match of a query with ORDER BY and LIMIT.

    After an idle period the statistics say that a queue is empty, so a sort looks free, and it
    would read the whole of the next burst. This joins a single row that the planner estimates at
    1,000. Unlike `enable_sort`, it also works on an application's engine and behind a pooler.
    """
    one_row = func.generate_series(ONE, select(ONE).scalar_subquery()).table_valued(name="one_row")
    return query.select_from(table.join(one_row, true()))


def locked(table: Table, *conditions: ColumnElement[bool], skip: bool = False) -> CTE:
    """Rows of a table by their key, locked one after the other in its order.

    With `skip` those that somebody else has locked are left to them.
    """
    (key,) = table.primary_key
    chosen = select(key).where(*conditions).order_by(key)
    return materialized(chosen.with_for_update(of=table, skip_locked=skip), "locked")


def among(column: ColumnElement[int], chosen: CTE | Select[int]) -> ColumnElement[bool]:
    """Whether a row's key is one of those that were chosen.

    As an array, for which the planner reckons with ten elements and so finds each by its key. A
    join it may turn into a scan of the table, when it believes that many were chosen.
    """
    found = select(*chosen.c) if isinstance(chosen, CTE) else chosen
    keys = func.array(found.scalar_subquery(), type_=ARRAY(BigInteger))
    condition: ColumnElement[bool] = column == any_(keys)
    return condition
