"""Send an operator's message to a workflow, and say why if it is refused."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Literal

from alkstore_core._state.chains import later_job
from alkstore_core._state.waits import locate_waits
from alkstore_core._store.job_records import layout
from alkstore_core._tasks.refs.messages import Message
from alkstore_core.errors import InvalidArgument

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_core._store.records import Records
    from alkstore_core.spi import RecordWrite


class MessageRefusedError(Exception):
    """The topic is closed or full, or the job has ended."""


async def send_message(
    records: Records,
    ref: str,
    topic: str,
    value: object,
    *,
    ref_id: Callable[[str], str],
    once: RecordWrite | None = None,
) -> Literal["sent", "dead", "repeated"]:
    """Add a message to a job's inbox. The result is `dead` if it must wait for a redrive.

    Args:
        records: The store's records.
        ref: The job.
        topic: The message's topic.
        value: The message's value.
        ref_id: Returns a stored ref as the operator would type it.
        once: A record to commit with the message. If it exists, the result is `repeated`.

    Raises:
        InvalidArgument: The topic or the value is invalid.
        MessageRefusedError: The job does not accept the message.

    """
    message = Message(ref, None, topic, value)
    async with records.transaction() as session:
        if once and not await session.add_records((once,)):
            return "repeated"
        answer = await message.write(session)
        if once and answer != "accepted":
            await session.delete_record(once.key, once.version)
    try:
        is_accepted = message.is_accepted(answer)
    except InvalidArgument as error:
        raise MessageRefusedError(str(error)) from None
    job = await records.locate_job(ref)
    if is_accepted:
        return "dead" if job and job.died_at is not None else "sent"
    why = f"has closed topic {topic!r}" if job else "has finished or does not exist"
    if not job and (latest := await later_job(records, ref)):
        why = f"has continued as job {ref_id(latest.ref)}"
    raise MessageRefusedError(f"the job {why}")


async def awaited_topics(records: Records, ref: str) -> list[str]:
    """Return the topics on which a job is waiting for a message now."""
    located = (await locate_waits(records, (ref,))).get(ref)
    if located is None or (listed := await records.get(layout.wait(ref))) is None:
        return []
    wait = located.wait(listed.read_at, listed)
    topics: list[str] = json.loads(listed.value).get("topics", [])
    return topics if wait and wait.reason == "signal" else []
