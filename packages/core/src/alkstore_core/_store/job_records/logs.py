"""The records of `keep_logs`: one for each run of a job that has something to show.

A log lasts as long as its job is live or dead. Its own time to live is short, so that it soon
follows a job that is deleted in any way. A success or a cancel extends that to the full retention.
"""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Final

from alkstore_core._store.job_records.ids import ref_of
from alkstore_core.spi import RecordWrite
from alkstore_core.spi.without_records import optional
from alkstore_core.support.stored_names import LOG_PREFIX

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Sequence

    from alkstore_core._store.runtime.lifecycle import Runtime
    from alkstore_core.spi import Session, StoredRecord

JOB_BYTES: Final = 128 * 1024
JOB_RUNS: Final = 50
UNFINISHED_TTL: Final = 3600

_JOBS_PER_READ: Final = 100
_RUNS_PER_READ: Final = 1000
"""Far more than `JOB_RUNS`, which overlapping runs can exceed."""


def log_prefix(ref: str) -> str:
    """Return the prefix of a job's logs. It is not `job/`, which every status read scans."""
    return f"{LOG_PREFIX}{ref}/"


def next_key(ref: str, earlier: Sequence[StoredRecord], token: str) -> str:
    """Return the key for the log of a job's next run. Overlapping runs may share a number."""
    number = run_number(earlier[-1].key) + 1 if earlier else 1
    return f"{log_prefix(ref)}{number:010d}/{token}"


def run_number(key: str) -> int:
    """Return the position of a log among all that its job has had, starting at 1."""
    return int(key.split("/")[2])


def excess(earlier: Sequence[StoredRecord], added: RecordWrite) -> Sequence[StoredRecord]:
    """Return the logs that must make room for another. The first and the latest ones stay."""
    size = len(added.value.encode()) + sum(len(each.value.encode()) for each in earlier)
    end = 1
    while end < len(earlier) and (size > JOB_BYTES or len(earlier) - end + 2 > JOB_RUNS):
        size -= len(earlier[end].value.encode())
        end += 1
    return earlier[1:end]


def renewed(log: StoredRecord, ttl: int) -> RecordWrite:
    """Return the write that keeps a log for `ttl` seconds from now."""
    return RecordWrite(log.key, log.value, log.version, ttl, log.owner)


async def scan_logs(session: Session, refs: Sequence[str]) -> AsyncIterator[list[StoredRecord]]:
    """Yield the logs of each job, oldest first."""
    for start in range(0, len(refs), _JOBS_PER_READ):
        prefixes = [log_prefix(ref) for ref in refs[start : start + _JOBS_PER_READ]]
        for logs in await session.scan_prefixes(prefixes, _RUNS_PER_READ):
            yield logs


async def renew_logs(session: Session, refs: Sequence[str]) -> None:
    """Start the retention of the logs of jobs that this transaction has cancelled."""
    async for logs in scan_logs(session, refs):
        if logs:
            ttl = json.loads(logs[-1].value)["ttl"]
            await session.swap_records([(renewed(each, ttl), each.version) for each in logs])


async def delete_logs(session: Session, refs: Sequence[str]) -> None:
    """Delete the logs of jobs."""
    if found := [(e.key, e.version) async for logs in scan_logs(session, refs) for e in logs]:
        await session.discard_records(found)


async def purge_logs(runtime: Runtime, queue: str, before: int | None) -> None:
    """Delete the logs of the jobs that `purge_dead` is about to delete."""
    for privilege in ("SELECT", "UPDATE", "DELETE"):  # Locking a row takes UPDATE.
        if not await runtime.role_may(privilege, "records"):
            return  # They expire soon after their jobs.
    if not await optional(runtime.session()).scan_previews(LOG_PREFIX, "", 1, 1):
        return
    after, pacer = 0, runtime.pacer()
    while page := await runtime.session().list_deaths(queue, 0, _JOBS_PER_READ, after):
        chosen = (job for job in page if before is None or (job.died_at or 0) < before)
        if runtime.slot.taken:
            await runtime.wait_to_write("purge_dead")
        async with pacer:
            await delete_logs(runtime.session(), [*filter(None, map(ref_of, chosen))])
        after = page[-1].id
