"""Store that someone has run a workflow now, which ends the retry delays of its steps."""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core._state import keys
from alkstore_core._state.celery_messages import promote_message
from alkstore_core._store.job_records import layout
from alkstore_core._store.records import record, ref_of
from alkstore_core.spi import Topic
from alkstore_core.support.stored_names import RUN_NOW_PART

if TYPE_CHECKING:
    from alkstore_core._store.records import Records
    from alkstore_core.values import Job


def run_now_key(ref: str) -> str:
    """Return the key of the record that each request to run a workflow now replaces."""
    return f"{layout.steps(ref)}{RUN_NOW_PART}"


async def run_now(records: Records, job: Job) -> bool:
    """Make a delayed job ready. Return false for any other job."""
    if job.expires_at is not None and layout.has_ended(job, await records.store.now()):
        return False
    if (is_replaced := await promote_message(records, job)) is not None:
        return is_replaced
    ref, wake = ref_of(job), (Topic("queue", job.queue),)
    if not (ref and await records.reader().scan_previews(layout.steps(ref), "", 1, 1)):
        return await (await records.writer()).promote(job.queue, job.id, wake=wake)
    async with records.transaction() as session:
        if is_promoted := await session.promote(job.queue, job.id, wake=wake):
            await session.put_records((record(run_now_key(ref), None, keys.SHORT_TTL, ref),))
    return is_promoted
