"""Find the jobs that have or had a unique key. A job stores only the key's digest."""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING

from alkstore_core._state import keys
from alkstore_core._store.job_records.finished import as_job
from alkstore_core._store.records import OptionalRecords
from alkstore_core.fleet._filter import JobFilter
from alkstore_core.fleet._picks import Pick
from alkstore_core.fleet._search import Cursor, Search, SearchTimeout
from alkstore_core.support.stored_names import HEADER_PREFIX, KEY_HEADER, UNIQUE_HEADER
from alkstore_core.values import Job

if TYPE_CHECKING:
    from collections.abc import Iterable

    from alkstore_core._store.records import Records


async def find_holders(records: Records, tasks: Iterable[str], key: str) -> list[Pick]:
    """Return the live or dead job of each task that took the key last. This needs no search."""
    wanted = [keys.unique(task, keys.digest(key)) for task in tasks]
    refs = [s.owner async for s in OptionalRecords(records.store).get_many(wanted) if s.owner]
    return [*map(Pick.of, await records.reader().locate_jobs(refs))] if refs else []


async def search_key(
    records: Records, key: str, after: str | None, limit: int, seconds: float
) -> tuple[list[Pick], str | None]:
    """Return live, dead and kept jobs with the key, and a cursor if there may be more."""
    digest, picks = keys.digest(key), list[Pick]()
    search = Search(records, JobFilter(), seconds, needles=(digest, HEADER_PREFIX))
    try:
        async with contextlib.aclosing(search.run(Cursor.parse(after), limit)) as candidates:
            async for cursor, _, row in candidates:
                job = row if isinstance(row, Job) else as_job(row)
                if digest in map((job.headers or {}).get, (KEY_HEADER, UNIQUE_HEADER)):
                    picks.append(Pick.of(job))
                    if len(picks) == limit:
                        return picks, str(cursor)
    except SearchTimeout as error:
        return picks, error.cursor
    return picks, None
