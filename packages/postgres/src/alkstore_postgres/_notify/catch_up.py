"""Find committed work whose notification was lost, for example because its producer died.

The poll runs on the listening connection, so it works while the pool is exhausted. On an idle
database it is one statement, whatever the number of queues and streams.
"""

from __future__ import annotations

import logging
from typing import TYPE_CHECKING, Any, Final

import asyncpg
from sqlalchemy import Text, literal_column, select, tuple_

from alkstore_core.spi import Topic
from alkstore_core.sql.dialect import FOREVER, Elements
from alkstore_core.sql.expressions import ONE, ZERO, as_json
from alkstore_core.sql.tables import READY, events, jobs
from alkstore_postgres._connection.pool import BEGIN
from alkstore_postgres._connection.poolers import is_direct
from alkstore_postgres._ops.claim_cursor import MADE_READY

if TYPE_CHECKING:
    from collections.abc import Iterable

    from sqlalchemy import Executable

    from alkstore_core.sql.drivers.compile import Compiler

_log = logging.getLogger("alkstore_postgres")

# The server delivers notifications only between statements. A poll that waited for a locked table
# would delay them, so the timeouts are short.
_SETTINGS: Final = """
SET lock_timeout = '20ms'; SET statement_timeout = '1s';
SET default_transaction_isolation = 'read committed';
SET plan_cache_mode = force_generic_plan; SET enable_seqscan = off; SET enable_bitmapscan = off;
SET enable_sort = off; SET jit = off
"""
_BEGIN: Final = f"{BEGIN}; {_SETTINGS.replace('SET ', 'SET LOCAL ')}"

SNAPSHOT = select(literal_column("CAST(pg_current_snapshot() AS text)", Text))

_ranges = Elements("ranges")
# The ORDER BY forces the index on `made_ready`; any other plan reads the whole backlog.
_made_ready = (
    select(jobs.c.queue)
    .where(jobs.c.state == READY, MADE_READY.between(_ranges.integer_at(0), _ranges.integer_at(1)))
    .order_by(MADE_READY)
    .correlate(_ranges.table)
    .lateral("recent")
)
NEWLY_READY = select(_made_ready.c.queue).select_from(_ranges.table, _made_ready).distinct()

_streams = Elements("streams")
_position = tuple_(events.c.stream, events.c.offset)
# Compare (stream, offset) pairs, or the planner could scan backwards through the offsets of other
# streams.
LAST_OFFSETS = select(
    _streams.text,
    select(events.c.offset)
    .where(_position > tuple_(_streams.text, ZERO), _position <= tuple_(_streams.text, FOREVER))
    .order_by(events.c.stream.desc(), events.c.offset.desc())
    .limit(ONE)
    .offset(ZERO)
    .correlate(_streams.table)
    .scalar_subquery(),
)


def ended_between(earlier: str, later: str) -> list[tuple[int, int]]:
    """Return inclusive ranges of the transaction ids that ended between two snapshots."""
    (start, was_open), (end, is_open) = _parse(earlier), _parse(later)
    ranges = [(xid, xid) for xid in sorted(was_open - is_open)]
    for xid in sorted({*is_open, end}):
        if xid > start:
            ranges.append((start, xid - 1))
        start = max(start, xid + 1)
    return ranges


def _parse(snapshot: str) -> tuple[int, set[int]]:
    _, xmax, running = snapshot.split(":")
    return int(xmax), {int(xid) for xid in running.split(",") if xid}


class CatchUp:
    """Reports the queues and streams that got new work since the previous poll."""

    def __init__(self, compiler: Compiler) -> None:
        self._compiler = compiler
        self._connection: asyncpg.Connection | None = None
        self._snapshot: str | None = None
        self._offsets: dict[str, int | None] = {}
        self._is_direct = self._warned = False

    async def poll(self, connection: asyncpg.Connection, topics: Iterable[Topic]) -> list[Topic]:
        """Return the topics that got new work since the previous poll.

        If that is unknown, as on the first poll, return all queue and stream topics in `topics`.
        """
        watched = [topic for topic in topics if topic.kind in {"queue", "stream"}]
        if not watched:
            self._snapshot = None
            return []
        if connection is not self._connection:
            # A new connection may lead to another server, with other transaction ids and offsets,
            # so forget the snapshot.
            self._connection, self._snapshot = connection, None
            self._is_direct = await is_direct(connection)
            if self._is_direct:
                await connection.execute(_SETTINGS)
        try:
            return await self._changed(connection, watched)
        except asyncpg.LockNotAvailableError:
            return []
        except asyncpg.PostgresError as error:
            if connection.is_closed():
                raise
            if not self._warned:
                self._warned = True
                _log.warning("cannot check for missed wakes, waking all receivers: %s", error)
            self._snapshot = None
            return watched

    async def _changed(self, connection: asyncpg.Connection, watched: list[Topic]) -> list[Topic]:
        async def fetch(statement: Executable, **given: str) -> list[Any]:
            request = self._compiler.request(statement, given)
            rows: list[Any] = await connection.fetch(request.sql, *request.arguments)
            return rows

        async def read(statement: Executable, **given: str) -> list[Any]:
            if self._is_direct:
                return await fetch(statement, **given)
            # The session may be shared, so the settings must end with a transaction.
            await connection.execute(_BEGIN)
            try:
                rows = await fetch(statement, **given)
            except asyncpg.PostgresError:
                await connection.execute("ROLLBACK")
                raise
            await connection.execute("COMMIT")
            return rows

        previous = self._snapshot
        ((snapshot,),) = await fetch(SNAPSHOT)
        streams = [topic.name for topic in watched if topic.kind == "stream"]
        offsets = self._offsets.copy() if previous == snapshot else {}
        unknown = [name for name in streams if name not in offsets]
        changed: list[Topic] = []
        if previous is not None and previous != snapshot and len(streams) < len(watched):
            rows = await read(NEWLY_READY, ranges=as_json(ended_between(previous, snapshot)))
            changed += (Topic("queue", name) for (name,) in rows)
        if unknown:
            # Only each stream's highest offset is compared, so a lower offset that commits late
            # wakes nobody. Readers that were waiting for it retry on a timer; see `rechecks`.
            for name, last in await read(LAST_OFFSETS, streams=as_json(unknown)):
                offsets[name] = last
                if last is not None and last != self._offsets.get(name):
                    changed.append(Topic("stream", name))
        self._snapshot, self._offsets = snapshot, offsets
        return watched if previous is None else changed
