"""Pass the messages of `Call.send` that a job has succeeded without reading to the key's next job.

A moment later, the same call would have started a new job. So each such message has its sender's
call, and a worker that finds it left over starts that job. A sender that starts the next job first
moves the leftovers itself, so that its own message does not overtake them.

The first message of a new job has `null` for a call. If a job leaves that unread, the workflow does
not read its topic, and more jobs would only repeat their effects. That topic is not passed on.
"""

from __future__ import annotations

import json
from itertools import groupby
from typing import TYPE_CHECKING, Final, NamedTuple

from attrs import asdict

from alkstore_core._state import keys
from alkstore_core._state.flows import inboxes
from alkstore_core._state.replacing import with_ref
from alkstore_core._state.unique import reserve_key, take_keys
from alkstore_core._store.job_records.conversations import messages_prefix
from alkstore_core._store.job_records.ids import inbox_of, new_id
from alkstore_core._store.job_records.stop_requests import being_stopped
from alkstore_core._store.records import PAGE, record
from alkstore_core.jobspec import JobSpec
from alkstore_core.spi import FollowUp, Topic
from alkstore_core.support.stored_names import LEFT_INBOX_PART

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core._store.records import Records
    from alkstore_core.spi import RecordWrite, Session, StoredRecord
    from alkstore_core.values import Job

_CALL: Final = ', "call": '
AS_FIRST: Final = f"{_CALL}null"
"""The text that follows the value of the message for which a job is started."""


class Leftover(NamedTuple):
    """An unread message that has its sender's call."""

    stored: StoredRecord
    topic: str
    key: str
    """The key of the record of the call's unique key."""
    job: FollowUp


def with_call(key: str, job: FollowUp) -> str:
    """Return the text that follows the value of a message for a job that already exists."""
    return _CALL + json.dumps([key, job.queue, job.payload.decode(), asdict(job.spec)])


def without_call(message: str) -> str:
    """Return a message's record without the call, whose arguments need not be kept."""
    return message.rpartition(_CALL)[0] + "}" if "call" in json.loads(message) else message


def left_inbox(ref: str, inbox: str) -> RecordWrite:
    """Build the record that lets the unread messages of a job which succeeds be passed on."""
    return record(keys.job(ref, LEFT_INBOX_PART), inbox, keys.ONCE_TTL)


async def read_leftovers(session: Session, ref: str) -> list[Leftover]:
    """Return the messages to pass on among the first that the ended job `ref` has left unread."""
    if not (left := await session.get_records((keys.job(ref, LEFT_INBOX_PART),))):
        return []
    found, ignored = [], set()
    for stored in await session.scan_records(messages_prefix(json.loads(left[0].value)), "", PAGE):
        sent = json.loads(stored.value)
        if "call" not in sent or sent["topic"] in ignored:
            continue
        if sent["call"] is None:
            ignored.add(sent["topic"])
        else:
            key, queue, payload, spec = sent["call"]
            job = FollowUp(queue, payload.encode(), JobSpec(**spec))
            found.append(Leftover(stored, sent["topic"], key, job))
    return found


async def restart(records: Records, ref: str, key: str) -> bool:
    """Give the leftovers of job `ref` to the holder of a unique key, starting one if there is none.

    This never waits for a row lock. Return false if it must be tried again later.
    """
    new_ref, found = new_id(), dict[str, "Job"]()
    async with records.transaction() as session:
        if not await reserve_key(session, key, new_ref):
            return False
        # Read them under the lock, because a sender or another worker may have moved them.
        if not (leftovers := [e for e in await read_leftovers(session, ref) if e.key == key]):
            return True
        wanted = ((key, new_ref, True),)
        holder = (await take_keys(session, wanted, dead_jobs_hold=True, found=found))[key]
        if holder != new_ref:
            is_stopping = await being_stopped(session, (found[holder],))
            return not is_stopping and await pass_on(session, leftovers, found[holder])
        first = with_ref(leftovers[0].job, new_ref)
        await session.insert_many((first,), wake=(Topic("queue", first.queue),))
        (job,) = await session.locate_jobs((new_ref,))
        return await pass_on(session, leftovers, job, is_new=True)


async def pass_on(
    session: Session, leftovers: Sequence[Leftover], job: Job, *, is_new: bool = False
) -> bool:
    """Move leftovers to a job's inbox, under the lock of its key. Return whether all have moved."""
    inbox = inbox_of(job)
    for topic, group in groupby(leftovers, lambda each: each.topic):
        messages = [each.stored for each in group]
        texts = {each.version: each.value.partition(', "value": ')[2][:-1] for each in messages}
        if is_new and (first := leftovers[0].stored.version) in texts:
            texts[first] = texts[first].rpartition(_CALL)[0] + AS_FIRST
        if not await inboxes.reserve_topic(session, inbox, topic):
            return False
        if await inboxes.add_messages(session, inbox, job, topic, texts) != "accepted":
            return False
        for each in messages:
            await session.delete_record(each.key, each.version)
    return True
