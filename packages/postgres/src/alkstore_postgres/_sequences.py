"""Detect a sequence that is behind the numbers in the tables.

Logical replication copies rows but not sequences. The new server then issues old job ids again, and
old offsets, which consumers skip because they have saved a higher one.
"""

from __future__ import annotations

import logging
import math
import time
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from sqlalchemy import Boolean, Text, bindparam, func, literal_column, select

from alkstore_core import Finding
from alkstore_core.sql.tables import consumers, dead_jobs, events, jobs
from alkstore_core.support.logs import event
from alkstore_core.support.outages import REMINDER_S
from alkstore_postgres._ops.expressions import last_value, sequence_of
from alkstore_postgres.migrations import qualified

if TYPE_CHECKING:
    from sqlalchemy import Column, Select, Table

    from alkstore_core.sql.op import Op

_log = logging.getLogger(__name__)


class Counter(NamedTuple):
    """A sequence's name, the query that compares it with the tables, and the harm if it lags."""

    name: str
    query: Select[Any]
    harm: str


def _issued_and_highest(sequence: Table, *columns: Column[int]) -> Select[Any]:
    highest = (select(func.max(column)).scalar_subquery() for column in columns)
    # The sequence is read after the statement's snapshot, so concurrent writes cannot make it lag.
    return select(last_value(sequence), func.greatest(*highest))


_offsets, _ids = sequence_of(events.c.offset), sequence_of(jobs.c.id)
COMPARE_OFFSETS = _issued_and_highest(_offsets, events.c.offset, consumers.c.offset)
COMPARE_IDS = _issued_and_highest(_ids, jobs.c.id, dead_jobs.c.id)

OFFSETS: Final = Counter(_offsets.name, COMPARE_OFFSETS, "consumers skip new events")
JOB_IDS: Final = Counter(_ids.name, COMPARE_IDS, "new jobs can get an id that is in use")

MAY_READ = select(
    func.has_sequence_privilege(
        bindparam("name", type_=Text), literal_column("'SELECT'"), type_=Boolean
    )
)


def check_sequence(schema: str, counter: Counter) -> Op[list[Finding]]:
    """Return a finding with the repair if a sequence is behind, and this role may read it."""
    name = qualified(schema, counter.name)
    if not (yield MAY_READ, {"name": name}).rows[0][0]:
        return []
    ((issued, highest),) = (yield counter.query, {}).rows
    if highest is None or highest <= issued:
        return []
    # The condition keeps a repair that is run late from setting the sequence back.
    literal = name.replace("'", "''")
    repair = f"SELECT setval('{literal}', {highest}) FROM {name} WHERE last_value <= {highest}"  # noqa: S608
    message = (
        f"the sequence {counter.name} is at {issued}, but {highest} is already in use, as after a "
        f"move by logical replication; {counter.harm} until its owner runs: {repair}"
    )
    return [Finding(code="postgres.sequence.behind", severity="error", message=message)]


class OffsetMonitor:
    """Limits how often a store's readers check the offsets' sequence, and logs the result."""

    def __init__(self) -> None:
        self._checked_at = -math.inf

    def is_due(self) -> bool:
        """Return whether it is time for another check."""
        return time.monotonic() >= self._checked_at + REMINDER_S

    def report(self, findings: list[Finding]) -> None:
        """Log the findings of a check."""
        self._checked_at = time.monotonic()
        for finding in findings:
            _log.error("%s", finding.message, extra=event("sequence.behind"))
