"""Name single jobs, and load them without a search."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, NamedTuple

from alkstore_core._state.celery_messages import Activity, to_remove
from alkstore_core._store.records import OptionalRecords, ref_of
from alkstore_core.errors import InvalidArgument
from alkstore_core.fleet._access import stored_ref
from alkstore_core.headers import is_ref
from alkstore_core.support.quoting import quoted

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Iterable

    from alkstore_core._store.store import Store
    from alkstore_core.spi import FinishedJob
    from alkstore_core.values import Job


class Pick(NamedTuple):
    """A job as a person has seen it. A redrive changes its id, so the pick then names no job."""

    id: int
    ref: str | None
    queue: str = ""
    """The stored queue, which is needed only if the job has no ref."""

    def __str__(self) -> str:
        return f"{self.id}:{stored_ref(self.ref)}" if self.ref else f"{self.id}::{self.queue}"

    @classmethod
    def of(cls, job: Job) -> Pick:
        """Name a job that has been read."""
        return cls(job.id, ref_of(job), job.queue)

    @classmethod
    def parse(cls, text: str) -> Pick:
        """Read `ID:REF` or `ID::QUEUE`."""
        found = re.fullmatch(r"([0-9]{1,18}):(?::([^\0]+)|(.+))", text)
        if not found or (found[3] and not is_ref(stored_ref(found[3]))):
            raise InvalidArgument(f"pick must be ID:REF or ID::QUEUE, not {quoted(text)}")
        return cls(int(found[1]), found[3] and stored_ref(found[3]), found[2] or "")


async def load_picks(
    store: Store, picks: Iterable[Pick], *, brief: bool = False
) -> AsyncIterator[Job | FinishedJob]:
    """Yield the jobs that still exist, highest id first. `brief` reads them as `to_remove` does."""
    records, activity = OptionalRecords(store), await Activity.read(store)
    for id_, ref, queue in sorted(set(picks), key=lambda pick: -pick.id):
        if brief:
            located = await records.locate_job(ref) if ref else None
            job = await to_remove(store, located.queue if located else queue, id_)
            job = job if job and (not ref or ref_of(job) == ref) else None
        else:
            job = await (records.find_job(ref) if ref else records.reader().get_job(queue, id_))
        if not (job or ref):
            job = activity.started.get(id_)
        if job and job.id == id_:
            yield activity.actual(job)
        elif ref:
            for kept in await records.reader().get_finished((ref,)):
                if kept.job_id == id_:
                    yield kept
