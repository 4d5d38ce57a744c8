"""Ask for privileges in advance, because a denied statement would abort a joined transaction."""

from __future__ import annotations

from typing import TYPE_CHECKING

from sqlalchemy import Boolean, Text, and_, bindparam, func, literal_column, select

from alkstore_core.sql.tables import consumers, dead_jobs, events, jobs, locks, records
from alkstore_postgres._ops.expressions import sequence_of
from alkstore_postgres.migrations import qualified

if TYPE_CHECKING:
    from sqlalchemy.sql.elements import ColumnElement

    from alkstore_core.sql.op import Op

_READ = {"consumers": consumers, "events": events, "offsets": sequence_of(events.c.offset)}


def _may(privilege: str, table: str) -> ColumnElement[bool]:
    found = func.to_regclass(bindparam(table, type_=Text))
    return func.has_table_privilege(found, literal_column(f"'{privilege}'"), type_=Boolean)


FOR_TRIM = select(
    and_(*(_may("SELECT", table) for table in _READ)),
    and_(*(_may(privilege, "records") for privilege in ("SELECT", "INSERT", "UPDATE"))),
)


HAS_PRIVILEGE = select(
    func.has_table_privilege(
        func.to_regclass(bindparam("table", type_=Text)),
        bindparam("privilege", type_=Text),
        type_=Boolean,
    )
)


def has_privilege(schema: str, privilege: str, table: str) -> Op[bool]:
    """Return whether the role has a privilege on a table. No role has one on a missing table."""
    tables = _READ | {"records": records, "locks": locks, "jobs": jobs, "dead_jobs": dead_jobs}
    name = qualified(schema, tables[table].name)
    ((is_granted,),) = (yield HAS_PRIVILEGE, {"table": name, "privilege": privilege}).rows
    return bool(is_granted)


def for_trim(schema: str) -> Op[tuple[bool, bool]]:
    """Return whether the role may read streams and offsets, and whether it may write records."""
    tables = _READ | {"records": records}
    names = {key: qualified(schema, table.name) for key, table in tables.items()}
    ((may_read, may_write),) = (yield FOR_TRIM, names).rows
    return bool(may_read), bool(may_write)
