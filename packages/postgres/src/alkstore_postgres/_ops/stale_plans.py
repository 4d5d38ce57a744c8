"""Replace cached query plans that their tables have outgrown.

A statement that was planned for a nearly empty table scans all of it, and Postgres keeps that plan
until the next vacuum or analyze, however many rows arrive. Planner settings prevent this only on
connections and in transactions that the application does not share.
"""

from __future__ import annotations

import math
from collections import defaultdict
from functools import cache
from time import perf_counter
from typing import TYPE_CHECKING, Any, Final, TypeVar

from attrs import define
from sqlalchemy import (
    Boolean,
    Table,
    Text,
    bindparam,
    column,
    exists,
    func,
    literal_column,
    select,
    table,
    text,
)

from alkstore_core.sql.expressions import ZERO
from alkstore_postgres._ops.expressions import parts_of
from alkstore_postgres._ops.sequence_repair import SequenceGuard, sequences_of

if TYPE_CHECKING:
    from collections.abc import Callable

    from sqlalchemy import Executable

    from alkstore_core.sql.op import Op

T = TypeVar("T")

SLOW_FACTOR: Final = 3
"""An execution is slow if it takes this many times as long as the statement's fastest run."""

CHECK_SECONDS: Final = 0.25
"""Check a statement's tables for growth once its slow executions add up to this many seconds."""

_classes = table("pg_class", column("oid"), schema="pg_catalog")
_prepared = table("pg_prepared_statements", column("generic_plans"), schema="pg_catalog")

# True if the table has more than doubled since its last vacuum or analyze. `relpages` is the size
# at that time, which is also when Postgres last discarded the table's cached plans.
OUTGROWN = select(
    literal_column("pg_catalog.pg_relation_size(oid) / 8192 / 2 > relpages + 16", Boolean)
).where(
    _classes.c.oid == func.to_regclass(bindparam("table", type_=Text)),
    exists().where(_prepared.c.generic_plans > ZERO),
)
DISCARD = text("DISCARD PLANS")


@define
class _Timing:
    fastest: float = math.inf
    slow_seconds: float = 0.0


class PlanMonitor:
    """Times a connection's statements, and discards cached plans that a table has outgrown.

    Since it sees every statement, it also runs the connection's `SequenceGuard`.
    """

    def __init__(self, schema: str) -> None:
        self._schema = schema.replace('"', '""')
        self._timings: defaultdict[Executable, _Timing] = defaultdict(_Timing)
        self.sequences = SequenceGuard(schema)
        self.is_checking = False
        """Whether the latest statement from `run` is part of a check, which changes no data."""

    @classmethod
    def of(cls, info: dict[str, Any], schema: str) -> PlanMonitor:
        """Get or create a connection's monitor. `info` is a dictionary kept per connection."""
        key = f"alkstore_postgres_plans:{schema}"
        monitor: PlanMonitor | None = info.get(key)
        if monitor is None:
            monitor = info[key] = cls(schema)
        return monitor

    def run(self, op: Callable[..., Op[T]], *args: Any) -> Op[T]:
        """Run an operation, and check for a stale plan before any statement that is often slow."""
        steps, self.is_checking = op(*args), False
        try:
            statement, given = next(steps)
            while True:
                if not (used := sequences_of(statement)) <= self.sequences.passed:
                    self.is_checking = True
                    yield from self.sequences.check(used)
                    self.is_checking = False
                timing = self._timings[statement]
                # Check before the statement runs. If a check failed afterwards, the caller would
                # lose the result of a statement that has committed.
                if timing.slow_seconds >= CHECK_SECONDS:
                    timing.slow_seconds, self.is_checking = 0.0, True
                    yield from self._check(statement)
                    self.is_checking = False
                start = perf_counter()
                result = yield statement, given
                elapsed = perf_counter() - start
                if elapsed < timing.fastest:
                    timing.fastest = elapsed
                elif elapsed > SLOW_FACTOR * timing.fastest:
                    timing.slow_seconds += elapsed
                statement, given = steps.send(result)
        except StopIteration as stop:
            value: T = stop.value
            return value

    def _check(self, statement: Executable) -> Op[None]:
        # Reading a table's size locks it, so check only the tables that the statement is about to
        # lock anyway.
        for name in _table_names(statement):
            if (yield OUTGROWN, {"table": f'"{self._schema}".{name}'}).rows == [(True,)]:
                yield DISCARD, {}
                return


@cache
def _table_names(statement: Any) -> list[str]:
    return sorted({part.name for part in parts_of(statement) if isinstance(part, Table)})
