"""Advance a sequence that is behind the numbers in the tables, before it issues one again.

Logical replication copies rows but not sequences. The new server would issue old job ids again, and
old offsets, which consumers skip because they have saved a higher one.

`setval` would lower a sequence that a writer has just advanced further, which `nextval` cannot do.
So a small gap is closed by drawing values. `setval` is used only across a gap that writers cannot
cross during one statement, and under a lock that excludes other repairs.
"""

from __future__ import annotations

from functools import cache
from typing import TYPE_CHECKING, Any, Final

from sqlalchemy import (
    BigInteger,
    Boolean,
    Insert,
    Text,
    and_,
    bindparam,
    case,
    func,
    literal_column,
    select,
)

from alkstore_core import DatabaseError
from alkstore_core.sql.expressions import ONE, ZERO
from alkstore_core.sql.op import stepwise
from alkstore_core.sql.tables import consumers, dead_jobs, events, jobs
from alkstore_postgres._ops.expressions import materialized, parts_of, sequence_of
from alkstore_postgres.migrations import qualified

if TYPE_CHECKING:
    from sqlalchemy import Column, Select, Table
    from sqlalchemy.sql.elements import ColumnElement

    from alkstore_core.sql.op import Op

MAX_DRAWS: Final = 100_000
"""The largest gap that is closed with `nextval`, which needs only the USAGE privilege."""

UNREACHABLE: Final = 2**62
"""An offset that no sequence reaches. An application may save a higher one to stop a consumer."""

SERVER_STARTED: Final = "(extract(epoch FROM pg_postmaster_start_time()) * 1000000)::bigint"

_LOCK_KEY: Final = int.from_bytes(b"alk_seqs", "big")

offsets, ids = sequence_of(events.c.offset), sequence_of(jobs.c.id)

Database = tuple[str, int]
"""A database's name, and the time at which its server started."""

_in_order: Final[set[tuple[str, Database, Table]]] = set()
"""The sequences that this process has found to be ahead of their tables, with their schemas."""

_name = func.to_regclass(bindparam("name", type_=Text))
_highest = bindparam("highest", type_=BigInteger)


def _may_use(privilege: str) -> ColumnElement[bool]:
    return func.has_sequence_privilege(_name, literal_column(f"'{privilege}'"), type_=Boolean)


def _may_read(parameter: str) -> ColumnElement[bool]:
    table = func.to_regclass(bindparam(parameter, type_=Text))
    return func.has_table_privilege(table, literal_column("'SELECT'"), type_=Boolean)


def _compare(sequence: Table, *columns: Column[int]) -> Select[Any]:
    limit: ColumnElement[int] = literal_column(str(UNREACHABLE))
    highest = (select(func.max(each)).where(each < limit).scalar_subquery() for each in columns)
    # The sequence is read after the statement's snapshot, so concurrent writes cannot make it lag.
    return select(sequence.c.last_value, sequence.c.is_called, func.greatest(ZERO, *highest))


def _jump(sequence: Table) -> Select[Any]:
    lock = func.pg_advisory_xact_lock(literal_column(str(_LOCK_KEY)))
    # Postgres runs this subquery when it first needs the value, which is after taking the lock.
    gap = _highest - select(sequence.c.last_value).scalar_subquery()
    jump = case((gap > literal_column(str(MAX_DRAWS)), func.setval(_name, _highest)))
    return select(jump).select_from(materialized(select(lock), "locked"))


DATABASE = select(
    literal_column("current_database()::text", Text), literal_column(SERVER_STARTED, BigInteger)
)
# Privileges are checked in advance, because a denied statement would abort a transaction.
RIGHTS = select(
    and_(_may_use("SELECT"), _may_read("first"), _may_read("second")),
    _may_use("USAGE, UPDATE"),
    _may_use("UPDATE"),
)
COMPARE_OFFSETS = _compare(offsets, events.c.offset, consumers.c.offset)
COMPARE_IDS = _compare(ids, jobs.c.id, dead_jobs.c.id)
JUMP_OFFSETS, JUMP_IDS = _jump(offsets), _jump(ids)
DRAW = select(func.count(func.nextval(select(_name).scalar_subquery()))).select_from(
    func.generate_series(ONE, bindparam("count", type_=BigInteger))
)

_SEQUENCES: Final = {
    offsets: ((events, consumers), COMPARE_OFFSETS, JUMP_OFFSETS),
    ids: ((jobs, dead_jobs), COMPARE_IDS, JUMP_IDS),
}


class SequenceGuard:
    """Repairs a sequence before one connection's first INSERT that uses it, once for each server.

    A connection does not outlive its server, so a new server always brings new guards.
    """

    def __init__(self, schema: str) -> None:
        self._schema = schema
        self.database: Database | None = None
        self.passed: set[Table] = set()

    def check(self, sequences: frozenset[Table]) -> Op[None]:
        """Repair the sequences that this process has yet to check on this server.

        Raises:
            DatabaseError: A sequence is behind, and this role cannot advance it.

        """
        if self.database is None:
            self.database = yield from _read_database()
        for sequence in (each for each in _SEQUENCES if each in sequences):
            if (key := (self._schema, self.database, sequence)) not in _in_order:
                yield from _advance(self._schema, sequence)
                _in_order.add(key)
            self.passed.add(sequence)


@cache
def sequences_of(statement: Any) -> frozenset[Table]:
    """Return the sequences of the tables into which a statement inserts."""
    names = {part.table.name for part in parts_of(statement) if isinstance(part, Insert)}
    return frozenset(each for each, (tables, *_) in _SEQUENCES.items() if tables[0].name in names)


@stepwise
def repair_sequences(schema: str) -> Op[None]:
    """Check both sequences afresh, as `SequenceGuard.check` does."""
    guard = SequenceGuard(schema)
    guard.database = database = yield from _read_database()
    _in_order.difference_update((schema, database, each) for each in _SEQUENCES)
    yield from guard.check(frozenset(_SEQUENCES))


def repair_advice(schema: str, sequence: Table, value: int) -> str:
    """Return a sentence that ends with the statement that advances a sequence to `value`."""
    name = qualified(schema, sequence.name)
    literal = name.replace("'", "''")
    # A repair that is run late must not set the sequence back. A restarted sequence reports no last
    # value, however high its next one is, so it always needs the repair.
    return (
        "if the database was moved without its sequences, as by logical replication, or they were "  # noqa: S608
        f"restarted, run this as their owner: SELECT setval('{literal}', greatest(last_value, "
        f"{value})) FROM {name} WHERE last_value <= {value} OR NOT is_called"
    )


def _read_database() -> Op[Database]:
    ((name, started),) = (yield DATABASE, {}).rows
    return name, started


def _advance(schema: str, sequence: Table) -> Op[None]:
    tables, compare, jump = _SEQUENCES[sequence]
    name, first, second = (qualified(schema, each.name) for each in (sequence, *tables))
    rights = yield RIGHTS, {"name": name, "first": first, "second": second}
    ((may_compare, may_draw, may_jump),) = rights.rows
    while may_compare:
        ((last, is_called, highest),) = (yield compare, {}).rows
        if highest <= (last if is_called else 0):
            return
        if not (may_jump if highest - last > MAX_DRAWS else may_draw):
            raise DatabaseError(
                f"cannot write: the sequence {name} is behind, since {highest} is in use, and "
                f"this role may not advance it; {repair_advice(schema, sequence, highest)}"
            )
        if highest - last > MAX_DRAWS:
            yield jump, {"name": name, "highest": highest}
        else:
            # Readers see no events until a restarted sequence has issued a value, so draw one.
            yield DRAW, {"name": name, "count": max(highest - last, 1)}
