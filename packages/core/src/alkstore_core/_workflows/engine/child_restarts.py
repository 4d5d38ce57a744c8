"""Start the children that did not succeed again, after a redrive of their parent."""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core._state import keys
from alkstore_core._state.flows.counting import Cursor, count, cursor_key
from alkstore_core._state.flows.releasing import locate
from alkstore_core._store.basis import read_versions
from alkstore_core._store.job_records import layout
from alkstore_core._store.job_records.clean_ups import clean_up_key, is_set
from alkstore_core._store.job_records.late_cancels import complete_cancels, find_late_cancels
from alkstore_core._store.job_records.watches import redrive
from alkstore_core._store.records import PAGE, new_id, ref_of
from alkstore_core._tasks.enqueuing.producer import write_many
from alkstore_core.spi import RecordWrite
from alkstore_core.support.stored_names import CANCEL_PREFIX, CHILD_PREFIX, OUTCOME_PART
from alkstore_core.values import JobState

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from alkstore_core._store.records import Records
    from alkstore_core._tasks.enqueuing.producer import NewJob
    from alkstore_core._workflows.engine.checkpoint import Checkpoint
    from alkstore_core._workflows.engine.run_state import RunState
    from alkstore_core.spi import Session
    from alkstore_core.values import Job


async def check_results(point: Checkpoint, base: str) -> None:
    """Fail a job that was cancelled and started again, if it would repeat successful children.

    Their results, and its own checkpoints, were free to expire while the job did not exist.
    """
    workflow, prefix = point.workflow, cursor_key(point.ref)
    if point.kind == "call" or layout.parent_of(workflow.context.job) is None:
        return

    async def count_lost(records: Records) -> int:
        lost = 0
        for stored in await records.read_all(prefix):
            cursor, other = Cursor.of(stored), stored.key.removeprefix(prefix)
            if cursor.succeeded and other == base:
                found = await count(records.reader(), {base: cursor}, stored.read_at)
                lost += max(cursor.succeeded - found[base].succeeded, 0)
            elif cursor.succeeded and other not in _started_bases(workflow):
                lost += cursor.succeeded
        return lost

    if lost := await point.on_store(count_lost):
        point.fail(
            f"it would repeat {lost} children that had succeeded before this job was cancelled, "
            "because their records have expired; run the remaining items in a new job"
        )


def _started_bases(workflow: RunState) -> set[str]:
    started = [key for key in list(workflow.saved) if key.endswith(".children")]
    return {workflow.peek(key)["base"] for key in started}


async def complete_late_cancels(records: Records, refs: Iterable[str], now: int) -> None:
    """Cancel the children that died after they were asked to stop, so that they are cleaned up."""
    found = await locate(records, refs)
    ended = (job for job in found.values() if layout.has_ended(job, now))
    await complete_cancels(records.runtime, ended)


async def restart(
    session: Session, refs: Sequence[str], jobs: Mapping[str, NewJob], now: int
) -> None:
    """Redrive the dead children among `refs`, and enqueue `jobs` in place of the missing ones."""
    succeeded = await read_versions(session, (CHILD_PREFIX + ref for ref in refs))
    for ref in (ref for ref in refs if CHILD_PREFIX + ref not in succeeded):
        # Read the job before its result. The result is written no later than the job is deleted, so
        # this order cannot miss both.
        found = await session.locate_jobs((ref,))
        if await session.get_previews((CHILD_PREFIX + ref,), 1):
            continue
        if not found and await _has_clean_up(session, ref):
            continue  # Its clean-up has undone the steps that a replay would skip as done.
        if found and await _must_not_start(session, found[0]):
            continue
        if found and (job := found[0]).state is JobState.DEAD:
            await redrive(session, job)
        elif ref in jobs and (
            not found
            or (
                job.standing(now) == "expired" and await session.delete_unclaimed(job.queue, job.id)
            )
        ):
            await session.delete_record(keys.job(ref, OUTCOME_PART), None)
            await session.delete_record(CANCEL_PREFIX + ref, None)
            await session.forget_finished((ref,))
            await write_many(session, (jobs[ref],))
            await _restart_descendants(session, ref)


async def _must_not_start(session: Session, child: Job) -> bool:
    """Return whether a child has used its one start, or has just died while it was being stopped.

    The start's marker covers a child whose task the parent's present code no longer calls.
    """
    started = await session.get_records((keys.start_marker(ref_of(child), child.id).key,))
    return bool(started or await find_late_cancels(session, (child,)))


async def _has_clean_up(session: Session, ref: str) -> bool:
    after = ""
    while page := await session.scan_records(clean_up_key(ref), after, PAGE):
        if any(map(is_set, page)):
            return True
        after = page[-1].key
    return False


async def _restart_descendants(session: Session, ref: str) -> None:
    """Make a cancelled child restart its own children, because they were cancelled with it."""
    after = ""
    while page := await session.scan_previews(layout.steps(ref), after, PAGE, 1):
        started = [each.record for each in page if each.record.key.endswith(".children")]
        for each in await session.get_records([each.key for each in started]) if started else ():
            key = each.key.removesuffix("children") + "again"
            await session.put_records(
                (RecordWrite(key, each.value, new_id(), keys.SHORT_TTL, ref),)
            )
        after = page[-1].record.key
