"""Find the latest job of a *chain*: a job and its successors.

A chain is known by the ref of its first job, which also names its inbox. Each hand-over rewrites a
record under that ref to point at the successor, so the search does not visit the jobs in between.
"""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any, NamedTuple

from alkstore_core._state import keys
from alkstore_core._store.job_records.ids import inbox_of
from alkstore_core.headers import is_ref
from alkstore_core.support.names import is_queue_of
from alkstore_core.support.stored_names import INBOX_PREFIX, ORIGIN_HEADER, SUCCESSOR_PART

if TYPE_CHECKING:
    from alkstore_core._store.records import Records
    from alkstore_core.spi import Session, StoredRecord
    from alkstore_core.values import Job


class Latest(NamedTuple):
    """Where a chain was during a search."""

    first: str
    """The ref of its first job, as far as that is known."""
    ref: str
    job: Job | None = None
    """The job `ref`, if it is live or dead."""
    is_moving: bool = False
    """Whether the chain continued faster than the search could read `job`."""
    queues: tuple[str, ...] = ()
    """The stored queues of the jobs that the search has learnt of. The latest comes last."""

    @property
    def queue(self) -> str:
        """The stored queue of job `ref`, as far as that is known."""
        return self.queues[-1] if self.queues else ""

    @property
    def goes_on(self) -> bool:
        """Whether the chain was neither over nor dead."""
        return self.is_moving or (self.job is not None and self.job.died_at is None)


async def find_latest(session: Session, ref: str) -> Latest:
    """Return the latest job in the chain of job `ref`, which may be that job itself."""
    first, queues, jumps = ref, list[str](), 0
    # Read a job before what follows it, because its successor commits with its end.
    while not (jobs := await session.locate_jobs((ref,))):
        link, pointer = await _read(session, ref, first)
        if link and link.get("inbox", first) != first:
            _, pointer = await _read(session, ref, first := link["inbox"])
        queues += [link["task"]] if link else ()
        queues += (json.loads(pointer.value) or {}).get("queues", ()) if pointer else ()
        if pointer and pointer.version != ref:
            ref, jumps = pointer.version, jumps + 1
            if jumps > 1 and queues:
                return Latest(first, ref, is_moving=True, queues=tuple(queues))
        elif link:  # The pointer of an old chain expires at its end, and its links do not name it.
            ref = link["ref"]
        else:
            return Latest(first, ref, queues=tuple(queues))
    job = jobs[0]
    return Latest(inbox_of(job), ref, job, queues=(*queues, *queues_of(job)))


async def find_for_task(session: Session, ref: str, task: str | None) -> tuple[Latest, str | None]:
    """Like `find_latest`, for an id that is not trusted and must lead to a chain of `task`.

    Also return the task that the latest job must have. It is `None` if the chain has gone on with
    another. The chain of another task is not followed, and its job never `goes_on`.
    """
    if not is_ref(ref):
        return Latest(ref, ref), task
    latest = await find_latest(session, ref)
    if task is None or not latest.queues or is_queue_of(task, latest.queue):
        return latest, task
    if any(is_queue_of(task, queue) for queue in latest.queues):
        return latest, None
    return Latest(ref, ref), task


async def later_job(records: Records, ref: str) -> Latest | None:
    """Return the latest job of a chain, unless `ref` is that job or is unknown."""
    latest, _ = await find_for_task(records.reader(), ref, None)
    return None if latest.ref == ref else latest


def queues_of(job: Job) -> list[str]:
    """Return the stored queue of the first job in a job's chain, and the job's own."""
    return [(job.headers or {}).get(ORIGIN_HEADER, job.queue), job.queue]


async def _read(
    session: Session, ref: str, first: str
) -> tuple[dict[str, Any] | None, StoredRecord | None]:
    """Return a job's link to its successor, and its chain's pointer."""
    link, pointer = keys.job(ref, SUCCESSOR_PART), INBOX_PREFIX + first
    found = {each.key: each for each in await session.get_records((link, pointer))}
    return json.loads(found[link].value) if link in found else None, found.get(pointer)
