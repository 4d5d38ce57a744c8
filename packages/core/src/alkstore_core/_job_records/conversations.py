"""The records of a workflow's inbox, published values and clean-up, as a cancel needs them."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Final

from attrs import asdict

from alkstore_core._job_records.history import fields_of
from alkstore_core._job_records.ids import digest, new_id, ref_of
from alkstore_core.headers import is_ref
from alkstore_core.jobspec import JobSpec
from alkstore_core.spi import FollowUp, RecordWrite, Topic
from alkstore_core.support.stored_names import (
    INBOX_HEADER,
    INBOX_PREFIX,
    ON_CANCEL_PART,
    PUBLISHED_PART,
    STEP_PREFIX,
)

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core.spi import Session, StoredRecord
    from alkstore_core.values import Job

NO_REF: Final = "0" * 32
"""Stands for the ref of a stored clean-up, so that every run stores the same text."""

_PAGE: Final = 500


def inbox_of(job: Job) -> str:
    """Return the id of a job's inbox, which it shares with its predecessors and successors."""
    inherited = (job.headers or {}).get(INBOX_HEADER, "")
    return inherited if is_ref(inherited) else ref_of(job)


def messages_prefix(inbox: str, topic: str | None = None) -> str:
    """Return the key prefix of the unread messages of an inbox, or of one of its topics."""
    return f"{INBOX_PREFIX}{inbox}/" + ("" if topic is None else f"{digest(topic)}/")


def published_prefix(ref: str) -> str:
    """Return the key prefix of a job's published values."""
    return f"{STEP_PREFIX}{ref}/{PUBLISHED_PART}"


def published_key(ref: str, name: str) -> str:
    """Return the key of one published value."""
    return published_prefix(ref) + digest(name)


def renewed(published: StoredRecord | RecordWrite) -> RecordWrite:
    """Return the write that makes a published value's time to live count from the job's end."""
    ttl = fields_of(published.value)["ttl"]
    return RecordWrite(published.key, published.value, new_id(), ttl, published.owner)


def clean_up_key(ref: str) -> str:
    """Return the key of the record with the job to enqueue if this one is cancelled."""
    return f"{STEP_PREFIX}{ref}/{ON_CANCEL_PART}"


def encode_clean_up(job: FollowUp | None) -> str:
    """Return the JSON for the field `value` of that record."""
    return json.dumps(job and [job.queue, job.payload.decode(), asdict(job.spec)])


def clean_up_jobs(stored: StoredRecord | RecordWrite) -> list[FollowUp]:
    """Return the job that such a record describes, if any, with a new ref."""
    if (value := json.loads(stored.value)["value"]) is None:
        return []
    queue, payload, spec = value
    spec["headers"] = spec["headers"].replace(NO_REF, new_id(), 1)
    return [FollowUp(queue, payload.encode(), JobSpec(**spec))]


async def end_conversations(session: Session, cancelled: Sequence[Job]) -> list[str]:
    """Enqueue the clean-ups of jobs that this transaction has deleted, and renew their values.

    Return the subjects that workers must check, to report the messages that are left unread.
    """
    prefixes = [clean_up_key(ref_of(job)) for job in cancelled]
    prefixes += [published_prefix(ref_of(job)) for job in cancelled]
    prefixes += [messages_prefix(inbox_of(job)) for job in cancelled]
    found = dict(zip(prefixes, await session.scan_prefixes(prefixes, 1), strict=True))
    clean_ups, subjects = [], []
    for job in cancelled:
        for stored in found[clean_up_key(ref_of(job))]:
            clean_ups += clean_up_jobs(stored)
        page = found[prefix := published_prefix(ref_of(job))]
        while page:
            await session.put_records([renewed(each) for each in page])
            page = await session.scan_records(prefix, page[-1].key, _PAGE)
        if found[messages_prefix(inbox_of(job))]:
            subjects.append(INBOX_PREFIX + inbox_of(job))
    if queues := sorted({job.queue for job in clean_ups}):
        await session.insert_many(clean_ups, wake=[Topic("queue", queue) for queue in queues])
    return subjects
