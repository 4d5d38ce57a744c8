"""An index of the kept jobs that failed in another framework, which tools count as dead jobs.

The table of finished jobs has no index by state. Each failure therefore also gets a record, so that
finding it reads no successes. The row decides: a record without a matching one is skipped.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final
from urllib.parse import unquote

from attrs import evolve

from alkstore_core._store.job_records.finished import as_job
from alkstore_core._store.records import PAGE, OptionalRecords, segment
from alkstore_core.spi import RecordWrite
from alkstore_core.support.stored_names import RAISED_PREFIX, RECENTLY_RAISED_PREFIX
from alkstore_core.values import JobState

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Sequence

    from alkstore_core._store.store import Store
    from alkstore_core.spi import FinishedJob, Session
    from alkstore_core.values import Job

RECENT_S: Final = 900
"""Seconds for which a failure is also listed under `RECENTLY_RAISED_PREFIX`."""
MOST_COUNTED: Final = 10_000


def index_records(rows: Sequence[FinishedJob], retention: int = 0) -> list[RecordWrite]:
    """Build the records of the failures among `rows`. Write them before the rows."""
    failed = sorted(
        {(row.queue or "", row.job_id, row.ref) for row in rows if row.state == "failed"}
    )
    return [
        RecordWrite(f"{index}{segment(queue)}/{job_id:019}/{ref}", "0", ref, ttl)
        for index, ttl in ((RECENTLY_RAISED_PREFIX, RECENT_S), (RAISED_PREFIX, retention + 1))
        for queue, job_id, ref in failed
    ]


async def forget_kept(session: Session, rows: Sequence[FinishedJob]) -> int:
    """Delete kept jobs in any state with their index records, and return how many."""
    count = await session.forget_finished([row.ref for row in rows]) if rows else 0
    if records := index_records(rows):
        await session.discard_records([(each.key, each.version) for each in records])
    return count


async def raised_queues(store: Store) -> set[str]:
    """Return the queues that are in the index."""
    queues, after = set(), ""
    while first := await OptionalRecords(store).reader().scan_records(RAISED_PREFIX, after, 1):
        name = first[0].key.split("/")[1]
        queues.add(unquote(name))
        after = f"{RAISED_PREFIX}{name}/~"
    return queues


async def raised_pages(
    store: Store, queue: str, after_id: int = 0, size: int = PAGE, index: str = RAISED_PREFIX
) -> AsyncIterator[list[FinishedJob]]:
    """Yield a queue's failures in id order, without their arguments and details."""
    reader, prefix = OptionalRecords(store).reader, f"{index}{segment(queue)}/"
    after = f"{prefix}{after_id:019}/~"
    while page := await reader().scan_records(prefix, after, size):
        after, size = page[-1].key, PAGE
        wanted = [each.key.rsplit("/", 2) for each in page]
        rows = await reader().get_finished([ref for *_, ref in wanted], brief=True)
        failed = {(row.job_id, row.ref): row for row in rows if row.state == "failed"}
        if found := [row for _, id_, ref in wanted if (row := failed.get((int(id_), ref)))]:
            yield found


async def list_raised(
    store: Store, queue: str, limit: int, after_id: int = 0, index: str = RAISED_PREFIX
) -> list[tuple[int, str]]:
    """Return the ids and refs of a queue's first failures."""
    found: list[tuple[int, str]] = []
    async for rows in raised_pages(store, queue, after_id, min(limit, PAGE), index):
        found += [(row.job_id, row.ref) for row in rows]
        if len(found) >= limit:
            break
    return found[:limit]


async def raised_jobs(store: Store, queue: str, limit: int, after_id: int) -> list[Job]:
    """Return a queue's next failures as dead jobs, in any order."""
    return await _jobs(store, [ref for _, ref in await list_raised(store, queue, limit, after_id)])


async def raised_with_id(store: Store, queue: str, job_id: int) -> list[Job]:
    """Return the failures with an id as dead jobs. A copy of a store reuses its kept jobs' ids."""
    prefix = f"{RAISED_PREFIX}{segment(queue)}/{job_id:019}/"
    refs = [each.key.removeprefix(prefix) async for each in OptionalRecords(store).scan(prefix)]
    return [job for job in await _jobs(store, refs) if job.id == job_id]


async def _jobs(store: Store, refs: Sequence[str]) -> list[Job]:
    rows = await OptionalRecords(store).reader().get_finished(refs) if refs else []
    return [
        evolve(as_job(row), state=JobState.DEAD, died_at=int(row.finished_at))
        for row in rows
        if row.state == "failed"
    ]
