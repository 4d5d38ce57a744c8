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
from alkstore_core.values import Job, JobState

if TYPE_CHECKING:
    from alkstore_core._store.records import Records
    from alkstore_core.spi import RecordWrite

_PREFIX: Final = "chore/started/"
"""Every release leaves `chore/` out when it copies a store."""
_LARGE: Final = {"payload": "", "headers": None, "last_error": None}
"""These fields come last in a record, so that its preview has all the others."""


def started_record(job: Job) -> RecordWrite:
    """Build the record of a running job. It expires unless its worker writes it again."""
    fields = attrs.asdict(job, recurse=False) | {"payload": job.payload.decode("latin-1")}
    large = {name: fields[name] for name in _LARGE}
    return record(_key(job), [fields | _LARGE | {"state": None}, large], SILENT_S)


def ended_record(job: Job) -> RecordWrite:
    """Build the write that empties a job's record. Unlike deletions, writes share a statement."""
    return record(_key(job), None, 1)


async def read_started(
    records: Records, *, brief: bool = False, only: int | None = None
) -> dict[int, Job]:
    """Return the running jobs by id, without payloads if `brief`. `claimed_at` is the start."""
    jobs, after, reader = {}, "", OptionalRecords(records.store).reader
    prefix = _PREFIX if only is None else f"{_PREFIX}{only}/"
    while page := await reader().scan_previews(prefix, after, PAGE, PREVIEW_LENGTH):
        after, found = page[-1].record.key, [each.record for each in page]
        for stored in found if brief else [each async for each in load_previews(reader, page)]:
            if stored.value.startswith("["):
                fields = json.JSONDecoder().raw_decode(stored.value, 1)[0]
                fields |= {} if brief else json.loads(stored.value)[1]
                fields["payload"] = fields["payload"].encode("latin-1")
                fields |= {"state": JobState.PROCESSING, "claim_expires_at": stored.expires_at}
                jobs[fields["id"]] = Job(**{name: fields[name] for name in attrs.fields_dict(Job)})
    return jobs


def _key(job: Job) -> str:
    # Two workers can run a job after a claim has expired. The later delivery is read last.
    return f"{_PREFIX}{job.id}/{job.attempts:010}"
