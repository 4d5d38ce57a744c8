"""Describe the messages that a job has not received, and the values that it has published."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from attrs import evolve

from alkstore_core._state.flows.unread import unread_prefix
from alkstore_core._store.job_records.conversations import messages_prefix, published_prefix
from alkstore_core._store.job_records.history import READ, fields_of
from alkstore_core._store.job_records.ids import inbox_of
from alkstore_core.fleet._details.workflows import preview_of
from alkstore_core.fleet._values import TimelineEvent

if TYPE_CHECKING:
    from alkstore_core._store.records import Records
    from alkstore_core.spi import StoredRecord
    from alkstore_core.values import Job

TOPICS: Final = 20
PER_TOPIC: Final = 25
"""Each topic has its own limit, so that a full one does not hide the others."""
PUBLISHED: Final = 100


async def message_events(records: Records, ref: str, job: Job | None) -> list[TimelineEvent]:
    """Return the first messages and signals that were set aside, and the job's unread ones."""
    events = await _read(records, unread_prefix(ref))
    return events + (await _read(records, messages_prefix(inbox_of(job))) if job else [])


async def read_published(
    records: Records, ref: str, job: Job | None
) -> tuple[dict[str, str], bool]:
    """Return previews of up to `PUBLISHED` values by name, and whether the job has more."""
    page = await records.reader().scan_previews(published_prefix(ref), "", PUBLISHED + 1, READ)
    # As for `TaskRef.get`, a value can expire only once its job has finished.
    current = [each for each, _ in page if job or (each.expires_at or 0) > each.read_at]
    found = [fields_of(each.value[:READ]) for each in current[:PUBLISHED]]
    return {each["name"]: preview_of(each.get("value")) for each in found}, len(current) > PUBLISHED


async def _read(records: Records, prefix: str) -> list[TimelineEvent]:
    events: list[TimelineEvent] = []
    after, topics = "", 0
    while page := await records.reader().scan_previews(prefix, after, PER_TOPIC + 1, READ):
        if (topics := topics + 1) > TOPICS:
            return [*events, _more("other topics")]
        topic = page[0].record.key.rpartition("/")[0]
        own = [_event(stored) for stored, _ in page if stored.key.startswith(topic)]
        events += own[:PER_TOPIC] + [
            evolve(_more(each.name), kind=each.kind) for each in own[PER_TOPIC:]
        ]
        after = f"{topic}/~"  # This sorts after every position.
    return events


def _event(stored: StoredRecord) -> TimelineEvent:
    fields = fields_of(stored.value[:READ])
    return TimelineEvent(
        kind=fields.get("kind", "message"),
        name=fields["topic"],
        state=fields.get("state", "unread"),
        started_at=fields["at"],
        preview=preview_of(fields["value"]),
    )


def _more(name: str) -> TimelineEvent:
    return TimelineEvent(kind="message", name=name, state="more not shown")
