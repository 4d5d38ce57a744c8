"""The records of a chain's inbox and published values, and what a cancel does with them."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Final

from alkstore_core._store.job_records.clean_ups import clean_up_jobs, clean_up_key
from alkstore_core._store.job_records.history import fields_of
from alkstore_core._store.job_records.ids import digest, inbox_of, new_id, ref_of
from alkstore_core.spi import FollowUp, RecordWrite, Topic
from alkstore_core.support.stored_names import (
    INBOX_PREFIX,
    PASSED_PREFIX,
    PUBLISHED_PART,
    STEP_PREFIX,
)

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Sequence

    from alkstore_core.spi import Session, StoredRecord
    from alkstore_core.values import Job

_PAGE: Final = 500
_POINTER_TTL: Final = 3600
"""The least time for which a chain's last job is found. A cancel stores its outcome that long."""


def messages_prefix(inbox: str, topic: str | None = None) -> str:
    """Return the key prefix of the unread messages of an inbox, or of one of its topics."""
    return f"{INBOX_PREFIX}{inbox}/" + ("" if topic is None else f"{digest(topic)}/")


def pointer(inbox: str, ref: str, queues: Sequence[str], ttl: int) -> RecordWrite:
    """Build the record that says which successor has an inbox now; see `_state/chains.py`.

    The last job's end must write it again, so that `ttl` counts from then.
    """
    value = json.dumps({"ttl": (ttl := max(ttl, _POINTER_TTL)), "queues": queues})
    return RecordWrite(INBOX_PREFIX + inbox, value, ref, ttl, ref)


def published_prefix(ref: str) -> str:
    """Return the key prefix of a job's published values."""
    return f"{STEP_PREFIX}{ref}/{PUBLISHED_PART}"


def published_key(ref: str, name: str) -> str:
    """Return the key of one published value."""
    return published_prefix(ref) + digest(name)


def passed_prefix(inbox: str) -> str:
    """Return the key prefix of the values that a chain's earlier jobs have published."""
    return f"{PASSED_PREFIX}{inbox}/"


def passed_key(inbox: str, key: str) -> str:
    """Return the key of the chain's copy of the published value with `key`."""
    return passed_prefix(inbox) + key.rpartition(PUBLISHED_PART)[2]


def renewed(published: StoredRecord | RecordWrite) -> RecordWrite:
    """Return the write that makes a published value's time to live count from the job's end."""
    ttl = fields_of(published.value)["ttl"]
    return RecordWrite(published.key, published.value, new_id(), ttl, published.owner)


async def end_conversations(
    session: Session, ended: Sequence[Job], *, clean_up: bool = True
) -> list[str]:
    """Enqueue the clean-ups of jobs that this transaction has deleted, and renew their values.

    Return the subjects that workers must check, to report the messages that are left unread.
    `clean_up` is false for jobs that were not cancelled.
    """
    prefixes = [clean_up_key(ref_of(job)) for job in ended]
    prefixes += [published_prefix(ref_of(job)) for job in ended]
    prefixes += [messages_prefix(inbox_of(job)) for job in ended]
    found = dict(zip(prefixes, await session.scan_prefixes(prefixes, 1), strict=True))

    async def pages(prefix: str) -> AsyncIterator[list[StoredRecord]]:
        page = found[prefix]
        while page:
            yield page
            page = await session.scan_records(prefix, page[-1].key, _PAGE)

    clean_ups, subjects = list[FollowUp](), list[str]()
    for job in ended:
        async for page in pages(clean_up_key(ref_of(job))):
            clean_ups += clean_up_jobs(job, page) if clean_up else ()
        async for page in pages(published_prefix(ref_of(job))):
            await session.put_records([renewed(each) for each in page])
        if found[messages_prefix(inbox_of(job))]:
            subjects.append(INBOX_PREFIX + inbox_of(job))
    if queues := sorted({job.queue for job in clean_ups}):
        await session.insert_many(clean_ups, wake=[Topic("queue", queue) for queue in queues])
    await _renew_pointers(session, ended)
    return subjects


async def _renew_pointers(session: Session, ended: Sequence[Job]) -> None:
    keys = [INBOX_PREFIX + inbox_of(job) for job in ended if inbox_of(job) != ref_of(job)]
    if keys and (found := await session.get_records(keys)):
        ttls = (fields_of(each.value).get("ttl", _POINTER_TTL) for each in found)
        await session.put_records(
            [RecordWrite(*each[:3], ttl, each.owner) for each, ttl in zip(found, ttls, strict=True)]
        )
