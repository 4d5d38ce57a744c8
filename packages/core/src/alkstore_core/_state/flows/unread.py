"""Set aside the messages and signals that no job will receive, where the timeline shows them."""

from __future__ import annotations

import json
import logging
from collections import Counter
from itertools import groupby
from typing import TYPE_CHECKING, Final, Literal, NamedTuple

from alkstore_core._state import keys
from alkstore_core._state.exclusion import run_all
from alkstore_core._state.flows.releasing import locate
from alkstore_core._state.flows.restarts import read_leftovers, restart, without_call
from alkstore_core._store.job_records import layout
from alkstore_core._store.job_records.conversations import messages_prefix
from alkstore_core._store.job_records.history import READ, fields_of
from alkstore_core._store.records import PAGE, record, ref_of
from alkstore_core.spi import RecordWrite
from alkstore_core.support.logs import event
from alkstore_core.support.shards import active_shard, public_id
from alkstore_core.support.stored_names import (
    INBOX_PREFIX,
    RECHECK_PREFIX,
    SUCCESSOR_PART,
    UNREAD_PREFIX,
    UNREAD_RECEIPT_PREFIX,
)

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Sequence

    from alkstore_core._state.flows.rechecks import Progress
    from alkstore_core._store.records import Records
    from alkstore_core.spi import Session, StoredRecord
    from alkstore_core.values import Job

KEEP_S: Final = 30 * 86_400
"""How long a message that was set aside is kept."""

_SHORTEST_S, _LONGEST_S = 2**2, 2**16
"""The bounds of the interval at which an inbox is checked while it has messages."""

_SAMPLED: Final = 10
"""How many inboxes `sample_backlogs` reads."""
_SAMPLED_PAGES: Final = 3
_COUNTED: Final = 100

_log = logging.getLogger("alkstore_core.worker.tasks")


class Backlog(NamedTuple):
    """The unread messages on one topic of a live job."""

    job: Job
    topic: str
    count: int  # type: ignore[assignment]
    is_lower_bound: bool
    since: int


def unread_prefix(ref: str) -> str:
    """Return the key prefix of a job's messages that were set aside."""
    return f"{UNREAD_PREFIX}{ref}/"


async def is_set_aside(session: Session, version: str) -> bool:
    """Return whether the message with this version is known to have left its inbox unread."""
    return bool(await session.get_records((_receipt_key(version),)))


def _receipt_key(version: str) -> str:
    # A sender cannot find the copy, because it may not know which job of the chain was the last.
    return UNREAD_RECEIPT_PREFIX + version


async def check_inboxes(records: Records, inboxes: Sequence[str], progress: Progress) -> set[str]:
    """Pass on or report the messages of ended jobs. Return the other jobs that have messages."""
    found = await records.reader().scan_prefixes([messages_prefix(each) for each in inboxes], 1)
    firsts = {inbox: first[0] for inbox, first in zip(inboxes, found, strict=True) if first}
    readers = await _readers(records, firsts)
    jobs = await locate(records, readers.values())
    for inbox, ref in readers.items():
        subject, first = INBOX_PREFIX + inbox, firsts[inbox]
        if ref in jobs:
            progress.postpone(subject, _seconds_to_next_check(first), first.read_at)
            continue
        has_continued = await _readers(records, (inbox,)) != {inbox: ref}
        if has_continued or await _clear(records, inbox, ref):
            progress.again.add(subject)
        else:
            progress.postpone(subject, _SHORTEST_S, first.read_at)
    return set(jobs)


async def sample_backlogs(records: Records, before: int) -> list[Backlog]:
    """Return some of the topics with a message that was sent `before` a time, oldest first."""
    due, after = [], ""
    for _ in range(_SAMPLED_PAGES):
        page = await records.reader().scan_previews(RECHECK_PREFIX, after, PAGE, 1)
        due += [each.key.split("/") for each, _ in page]
        if len(page) < PAGE:
            break
        after = page[-1].record.key
    # Each inbox with messages has a check due, and the older they are, the later it tends to be.
    listed = dict.fromkeys(key[4] for key in reversed(due) if f"{key[3]}/" == INBOX_PREFIX)
    inboxes = list(listed)[:_SAMPLED]
    topics = await run_all(_topics(records, inbox) for inbox in inboxes)
    old = {
        inbox: stale
        for inbox, found in zip(inboxes, topics, strict=True)
        if (stale := [each for each in found if each[-1] < before])
    }
    readers = await _readers(records, old)
    jobs = await locate(records, readers.values())
    live = {
        inbox: job for inbox, ref in readers.items() if (job := jobs.get(ref)) and not job.died_at
    }
    backlogs = [Backlog(job, *each) for inbox, job in live.items() for each in old[inbox]]
    return sorted(backlogs, key=lambda each: each.since)


async def _topics(records: Records, inbox: str) -> list[tuple[str, int, bool, int]]:
    """Return the fields of a `Backlog` after `job`, for the first topics of an inbox."""
    found, after = [], ""
    for _ in range(_SAMPLED_PAGES):
        page = await records.reader().scan_previews(messages_prefix(inbox), after, _COUNTED, READ)
        for prefix, group in groupby(page, lambda each: each.record.key.rpartition("/")[0]):
            messages, after = list(group), f"{prefix}/~"
            first = fields_of(messages[0].record.value)
            is_cut = len(page) == _COUNTED and messages[-1] is page[-1]
            found.append((first["topic"], len(messages), is_cut, int(first["at"])))
        if len(page) < _COUNTED:
            break
    return found


async def report_signals(records: Records, ended: Sequence[str]) -> None:
    """Set aside the signals that jobs which have continued did not read.

    An unread signal holds a job that continues, so these are ones that the job has never waited
    for, and that came after it had looked.
    """
    links = {keys.job(ref, SUCCESSOR_PART): ref for ref in ended}
    found = {links[e.key]: json.loads(e.value) async for e in records.get_many(list(links))}
    read = {layout.steps(ref): link["signals"] for ref, link in found.items() if "signals" in link}
    for prefix in await records.filled_prefixes(read):
        for signal in await unread_signals(records, prefix, read[prefix]):
            async with records.transaction() as session:
                await _set_signal_aside(session, signal, "unread")


async def unread_signals(records: Records, prefix: str, read: Iterable[str]) -> list[StoredRecord]:
    """Return the signals among a job's checkpoints, except those whose digests are in `read`."""
    used, after, unread = {f"{prefix}{each}.signal" for each in read}, "", list[str]()
    while page := await records.reader().scan_previews(prefix, after, PAGE, 1):
        unread += (e.key for e, _ in page if e.key.endswith(".signal") and e.key not in used)
        after = page[-1].record.key
        if len(page) < PAGE:
            break
    # A record without a value marks a timeout.
    return [each async for each in records.get_many(unread) if "value" in json.loads(each.value)]


async def _set_signal_aside(
    session: Session, signal: StoredRecord, state: Literal["unread", "discarded"]
) -> bool:
    """Move a signal to where the timeline shows it. Return whether it was still there."""
    ref, sent = signal.owner or "", json.loads(signal.value)
    fields = {"state": state, "kind": "signal", "topic": sent["name"]}
    fields |= {"at": sent.get("at", signal.read_at), "value": sent["value"]}
    copy = record(f"{unread_prefix(ref)}signals/{signal.version}", fields, KEEP_S, ref)
    if is_there := await session.delete_record(signal.key, signal.version):
        await session.put_records((copy,))
    return is_there


async def discard_message(records: Records, job: Job, expected: str | None = None) -> bool:
    """Set aside the message or unread signal that holds a job. Return false if there is none.

    With `expected`, only the message with that version is set aside.
    """
    wait = await records.get(layout.wait(ref := ref_of(job)))
    key, version = json.loads(wait.value).get("message", ("", "")) if wait else ("", "")
    if not key or expected not in {None, version}:
        return False
    if (message := await records.get(key)) is None or message.version != version:
        return False
    async with records.transaction() as session:
        await layout.announce(session, (layout.JOB + ref,))
        if key.endswith(".signal"):
            return await _set_signal_aside(session, message, "discarded")
        return bool(await _set_aside(session, ref, (message,), "discarded"))


async def _readers(records: Records, inboxes: Collection[str]) -> dict[str, str]:
    """Return the ref of the latest job of each inbox."""
    readers = {inbox: inbox for inbox in inboxes}
    async for stored in records.get_many([INBOX_PREFIX + inbox for inbox in inboxes]):
        readers[stored.key.removeprefix(INBOX_PREFIX)] = stored.version
    return readers


def _seconds_to_next_check(first: StoredRecord) -> int:
    """Choose when to look again, because a job can end without a watch, as when it is purged.

    The interval grows with the message's age. The time is a multiple of it, so that the checks for
    many messages share one record.
    """
    age = int(first.read_at - fields_of(first.value[:READ])["at"])
    interval = min(max(1 << age.bit_length(), _SHORTEST_S), _LONGEST_S)
    return interval - first.read_at % interval


async def _clear(records: Records, inbox: str, ref: str) -> bool:
    """Move some of an ended job's messages out of its inbox. Return false if they must wait."""
    # Read the page first, so that a message which arrives in between is not set aside unexamined.
    page = await records.reader().scan_records(messages_prefix(inbox), "", PAGE)
    if leftovers := await read_leftovers(records.reader(), ref):
        return await restart(records, ref, leftovers[0].key)
    async with records.transaction() as session:
        moved = await _set_aside(session, ref, page, "unread")
    if topics := Counter(fields_of(each.value[:READ])["topic"] for each in moved):
        ref = public_id(active_shard.get(), ref)
        _log.warning(
            "job %s has ended with unread messages, which its timeline shows: %s",
            *(ref, ", ".join(f"{count} on topic {topic!r}" for topic, count in topics.items())),
            extra=event("workflow.unread_messages", ref=ref, count=len(moved)),
        )
    return True


async def _set_aside(
    session: Session,
    ref: str,
    messages: Sequence[StoredRecord],
    state: Literal["unread", "discarded"],
) -> list[RecordWrite]:
    """Move messages out of their inbox. Return the copies of those that were still there."""
    copies = []
    for each in messages:
        if await session.delete_record(each.key, each.version):
            # A position can recur once its topic has been empty, so add the version.
            key = f"{unread_prefix(ref)}{each.key.split('/', 2)[2]}-{each.version}"
            value = f'{{"state": "{state}", {without_call(each.value)[1:]}'
            copies.append(RecordWrite(key, value, each.version, KEEP_S, ref))
    if copies:
        receipts = [RecordWrite(_receipt_key(c.version), "null", c.version, KEEP_S) for c in copies]
        await session.put_records([*copies, *receipts])
    return copies
