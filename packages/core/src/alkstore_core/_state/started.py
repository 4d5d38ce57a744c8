"""The records of the jobs that another framework's workers are running.

A job's row cannot say this: Celery claims a message long before it starts, and usually deletes it
as it starts.
"""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Final

import attrs

from alkstore_core._state.serving import SILENT_S
from alkstore_core._store.records import (
    PAGE,
    PREVIEW_LENGTH,
    OptionalRecords,
    load_previews,
    record,
)
from alkstore_core.support.stored_names import (
    ACKED_HEADER,
    LOST_CHORE_KEY,
    STARTED_PREFIX,
    STARTED_SEEN_KEY,
)
from alkstore_core.values import Job, JobState

if TYPE_CHECKING:
    from alkstore_core._store.records import Records
    from alkstore_core.spi import RecordWrite, StoredRecord

LOST: Final = "worker lost: it stopped reporting during this task, which may have done its work"

_SILENT_CHECKS: Final = 4
_LARGE: Final = {"payload": "", "headers": None, "last_error": None}
"""These fields come last in a record, so that its preview has all the others."""


def started_record(job: Job, retention: int = 0) -> RecordWrite:
    """Build the record of a running job. It expires unless its worker writes it again."""
    fields = attrs.asdict(job, recurse=False) | {"payload": job.payload.decode("latin-1")}
    ttl = max(SILENT_S, retention if ACKED_HEADER in (job.headers or ()) else 0)
    large = {name: fields[name] for name in _LARGE}
    return record(_key(job), [fields | _LARGE | {"state": None}, large], ttl)


def ended_record(job: Job) -> RecordWrite:
    """Build the write that empties a job's record. Unlike deletions, writes share a statement."""
    return record(_key(job), None, 1)


async def read_started(
    records: Records, *, brief: bool = False, only: int | None = None
) -> dict[int, Job]:
    """Return the running jobs by id, without payloads if `brief`. `claimed_at` is the start."""
    jobs, after, reader = dict[int, Job](), "", OptionalRecords(records.store).reader
    prefix = STARTED_PREFIX if only is None else f"{STARTED_PREFIX}{only}/"
    while page := await reader().scan_previews(prefix, after, PAGE, PREVIEW_LENGTH):
        after, found = page[-1].record.key, [each.record for each in page]
        found = found if brief else [each async for each in load_previews(reader, page)]
        jobs |= {job.id: job for stored in found if (job := _job(stored, brief=brief))}
    return jobs


async def take_lost(records: Records, interval: int) -> list[Job]:
    """Return the jobs whose records nobody has renewed during the last few checks.

    All callers share one check per `interval` seconds. Each check needs a write, so unlike a
    deadline, their count blames no worker for an outage, even one that allows reads.
    Only one caller gets each job, and should end its record.
    """
    if not await records.claim_chore(LOST_CHORE_KEY, interval):
        return []
    before = json.loads(last.value) if (last := await records.get(STARTED_SEEN_KEY)) else {}
    lost, after, seen = [], "", dict[str, int]()
    while page := await records.reader().scan_previews(STARTED_PREFIX, after, PAGE, 1):
        for listed, _ in page:
            after, seen[listed.version] = listed.key, before.get(listed.version, 0) + 1
            if seen[listed.version] > _SILENT_CHECKS and (stored := await records.get(after)):
                job, left = _job(stored, brief=False), (stored.expires_at or 0) - stored.read_at
                if job and await records.replace(listed, started_record(job, left)):
                    lost.append(job)
    if seen or before:
        await records.replace(last, record(STARTED_SEEN_KEY, seen, 3600))
    return lost


def _job(stored: StoredRecord, *, brief: bool) -> Job | None:
    if not stored.value.startswith("["):
        return None
    fields = json.JSONDecoder().raw_decode(stored.value, 1)[0]
    fields |= {} if brief else json.loads(stored.value)[1]
    fields["payload"] = fields["payload"].encode("latin-1")
    until = min(stored.expires_at or 0, stored.read_at + SILENT_S)
    fields |= {"state": JobState.PROCESSING, "claim_expires_at": until}
    return Job(**{name: fields[name] for name in attrs.fields_dict(Job)})


def _key(job: Job) -> str:
    # Two workers can run a job after a claim has expired. The later delivery is read last.
    return f"{STARTED_PREFIX}{job.id}/{job.attempts:010}"
