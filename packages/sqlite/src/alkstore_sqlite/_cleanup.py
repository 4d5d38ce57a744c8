"""Bulk deletes that hold the write lock only briefly.

Rows are found and measured on the read connection, then deleted in batches of bounded size.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Any, Final

from sqlalchemy import BigInteger, bindparam, delete, func, or_, select

from alkstore_core.sql.dialect import Elements
from alkstore_core.sql.expressions import argument, as_json, up_to
from alkstore_core.sql.op import Mode
from alkstore_core.sql.ops import dead_letters, streams
from alkstore_core.sql.session import SqlSession
from alkstore_core.sql.tables import dead_jobs, events, jobs

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterator, Mapping

    from sqlalchemy import Executable

    from alkstore_core.sql.op import Op, Result

BATCH_BYTES: Final = 16 * 1024 * 1024
"""Payload bytes that one transaction deletes or moves, unless a single row is larger."""

WINDOW: Final = 5_000
"""Dead jobs examined by one read, so that a long search does not hold up other reads."""

_before = bindparam("before", type_=BigInteger)
_old = or_(_before.is_(None), dead_jobs.c.died_at < _before)
_dead_size = func.length(dead_jobs.c.payload)
_following = (
    select(dead_jobs.c.id)
    .where(
        dead_jobs.c.queue == argument("queue"),
        dead_jobs.c.id > bindparam("after", type_=BigInteger),
    )
    .order_by(dead_jobs.c.id)
)

WINDOW_END = select(func.max(up_to("limit", _following).subquery().c.id))
OLD_DEAD = up_to(
    "limit", _following.where(dead_jobs.c.id <= bindparam("end", type_=BigInteger), _old)
).add_columns(_dead_size)
DROP_DEAD = delete(dead_jobs).where(dead_jobs.c.id.in_(select(Elements("ids").integer)))

RETIRED = dead_letters.retired_ids.add_columns(_dead_size)
EXPIRED = dead_letters.PAST_EXPIRY.add_columns(func.length(jobs.c.payload))
TRIMMED = streams.trimmed.add_columns(func.length(events.c.payload))


class AutoSession(SqlSession):
    """The auto-commit session of a SQLite store."""

    async def purge_dead(self, queue: str, before: int | None, limit: int) -> int:
        await self._wait_for_writers()
        # No index covers `died_at`, so the search may read every dead job of the queue.
        purged = after = 0
        while purged < limit:
            window = {"queue": queue, "after": after}
            ((end,),) = await self._rows(WINDOW_END, **window, limit=WINDOW)
            if end is None:
                break
            wanted = limit - purged
            rows = await self._rows(OLD_DEAD, **window, end=end, before=before, limit=wanted)
            for ids in _batches(rows):
                chosen = {"ids": as_json(ids)}
                purged += (await self._driver.run(Mode.WRITE, _execute, DROP_DEAD, chosen)).count
            after = rows[-1][0] if len(rows) == wanted else end
        return purged

    async def purge_retired(self, queue: str, limit: int) -> int:
        await self._wait_for_writers()
        rows = await self._rows(RETIRED, queue=queue, limit=limit)
        return await _remove(rows, partial(super().purge_retired, queue))

    async def sweep(self, queue: str, limit: int) -> int:
        await self._wait_for_writers()
        rows = await self._rows(EXPIRED, queue=queue, limit=limit)
        return await _remove(rows, partial(super().sweep, queue))

    async def trim(self, stream: str, horizon: int, limit: int) -> int:
        await self._wait_for_writers()
        rows = await self._rows(TRIMMED, stream=stream, horizon=horizon, limit=limit)
        return await _remove(rows, partial(super().trim, stream, horizon))

    async def _wait_for_writers(self) -> None:
        """Queue like any write, so that the search sees what an open transaction commits."""
        await self._driver.run(Mode.WRITE, _execute, DROP_DEAD, {"ids": "[]"})

    async def _rows(self, statement: Executable, **parameters: Any) -> list[tuple[Any, ...]]:
        return (await self._reads.run(Mode.READ, _execute, statement, parameters)).rows


def _execute(statement: Executable, parameters: Mapping[str, Any]) -> Op[Result]:
    return (yield statement, parameters)


async def _remove(rows: list[tuple[Any, ...]], remove: Callable[[int], Awaitable[int]]) -> int:
    """Call `remove` with the length of each batch; it selects the rows again under the lock."""
    return sum([await remove(len(ids)) for ids in _batches(rows)])


def _batches(rows: list[tuple[Any, ...]]) -> Iterator[list[int]]:
    """Split pairs of id and size into lists of ids."""
    ids: list[int] = []
    total = 0
    for id_, size in rows:
        if ids and total + size > BATCH_BYTES:
            yield ids
            ids, total = [], 0
        ids.append(id_)
        total += size
    if ids:
        yield ids
