"""The checkpoint that runs the calls which `batch_calls.py` has saved, and counts their outcomes.

Each page of calls is enqueued in a short transaction of its own, which also moves a `Cursor`.
"""

from __future__ import annotations

from dataclasses import astuple
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._attempts.exceptions import TaskFailed
from alkstore_core._state.flows.counting import ChildCounts, Cursor, count, cursor_key
from alkstore_core._store.records import PAGE
from alkstore_core._tasks.enqueuing.producer import write_many
from alkstore_core._workflows.engine import child_restarts, children
from alkstore_core._workflows.engine.advice import other_kind
from alkstore_core._workflows.engine.batch_calls import calls_in, page_key
from alkstore_core.support.shards import public_id
from alkstore_core.support.stored_names import CHILD_PREFIX

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from alkstore_core._store.records import Records
    from alkstore_core._workflows.engine.checkpoint import Checkpoint
    from alkstore_core.spi import Session, StoredRecord
    from alkstore_core.support.pacer import Pacer

PAGES_PER_COMMIT: Final = 20
"""How many pages to delete at once. Each can have a megabyte."""


async def batch(point: Checkpoint, listed: dict[str, Any], check: bool) -> ChildCounts:
    """Return the counts of the children, or suspend the job until all of them have ended.

    `listed` is the value of `save_calls`.
    """
    base, total = listed["base"], listed["count"]
    earlier = point.workflow.peek(point.key("children")) or point.workflow.peek(point.key("value"))
    if earlier and earlier["kind"] != point.kind:
        point.mismatch(other_kind(earlier["kind"]))
    if not point.has("value"):
        point.resets = ("value",)
        await _start(point, base, total, listed["task"])
        point.is_enqueuing = True
        has_sent = await _enqueue(point, base)
        point.is_enqueuing = False
        if has_sent:
            point.park(children=(base, total))
        await _collect(point, base, total)
    saved = point.outcome("value")
    point.due, point.wall = saved["at"]
    counts = ChildCounts(*saved["counts"])
    if counts.succeeded < counts.total:
        point.resets = ("value",)
        if check:
            point.raise_failure(_failure(point, counts), "value")
    return counts


def _failure(point: Checkpoint, counts: ChildCounts) -> TaskFailed:
    parent = public_id(point.workflow.context.shard, point.ref)
    return TaskFailed(
        f"{point}: of {counts.total} children, {counts.failed} failed and {counts.cancelled} were "
        "cancelled or deleted; redrive this job to start those again, unless they have "
        "at_most_once, and to go on; list the failed ones with `alkstore search --parent "
        f"{parent} --state dead`"
    )


async def _start(point: Checkpoint, base: str, total: int, task: str | None) -> None:
    """Set the cursor to the first page, in the first run and after a redrive."""
    workflow = point.workflow
    again = workflow.saved.get(point.key("again"))
    if point.has("children") and again is None:
        return
    await point.begin()
    await child_restarts.check_results(point, base)
    write = point.write("children", base=base, count=total, tasks=[[task, total]] if task else [])

    async def start(records: Records) -> StoredRecord:
        async with records.transaction() as session:
            if again is None:
                is_first, enqueued = bool(await session.add_records((write,))), 0
            else:
                is_first = await session.delete_record(again.key, again.version)
                left = await session.get_records((cursor_key(point.ref, base),))
                enqueued = Cursor.of(left[0]).enqueued if left else total
            if is_first:
                await children.mark_unfinished(session, point, base, Cursor(total, enqueued, 0))
            return (await session.get_records((write.key,)))[0]

    children.note_start(point, await point.on_store(start))


async def _enqueue(point: Checkpoint, base: str) -> bool:
    """Enqueue the pages from the cursor on. Return whether there were any."""
    pacer, has_sent = point.store._runtime.pacer(), False  # noqa: SLF001 - internal to core.
    while True:
        point.workflow.stop_if_interrupted()
        match await point.on_store(partial(_enqueue_page, point.ref, base, pacer)):
            case "sent":
                has_sent = True
                point.workflow.run.progressed_at = point.store.mark()
            case "done":
                return has_sent
            case "no job":
                children.stop_without_job(point)
            case _:
                point.fail("its saved calls have expired; run its remaining items in a new job")


async def _enqueue_page(parent: str, base: str, pacer: Pacer, records: Records) -> str:
    """Enqueue the page at the cursor, unless an overlapping delivery does that first."""
    if (stored := await records.get(cursor_key(parent, base))) is None:
        # An overlapping delivery has ended the batch, or else the job has been cancelled.
        return "done" if await records.locate_job(parent) else "no job"
    cursor, now = Cursor.of(stored), stored.read_at
    if cursor.position == cursor.total:
        return "done"
    if (page := await records.get(page_key(base, cursor.position))) is None:
        return "no page"
    calls = calls_in(page)
    end, is_repeat = cursor.position + len(calls), cursor.position < cursor.enqueued
    moved = Cursor(cursor.total, max(cursor.enqueued, end), end).write(parent, base)
    if is_repeat:
        await child_restarts.complete_late_cancels(records, [call.job.ref for call in calls], now)
    async with pacer, records.transaction() as session:
        if not await children.has_job(session, parent):
            return "no job"
        if not await session.swap_record(moved, stored.version):
            return "sent"
        if is_repeat:
            jobs = {call.job.ref: call.job for call in calls if not call.at_most_once}
            await child_restarts.restart(session, list(jobs), jobs, now)
        else:
            await write_many(session, [call.job for call in calls])
    return "sent"


async def _collect(point: Checkpoint, base: str, total: int) -> None:
    """Save the children's counts. If a child has not ended, suspend the parent."""
    # Use a time from before the read, or a child that has just started could look expired.
    now = point.workflow.checked_at
    counts = await point.on_store(lambda records: _count(records.reader(), base, total, now))
    if counts.pending:
        point.park(children=(base, total))

    async def have_ended(session: Session) -> bool:
        return await _count(session, base, total, now) == counts

    # Tools read a `gather` from the same field, where `{}` says that every child has succeeded.
    failed: object = counts.total - counts.succeeded or {}
    write = point.write("value", base=base, at=[now, 0], counts=astuple(counts), failed=failed)
    await children.save_outcome(point, write, base, counts, have_ended)
    if not point.workflow.peek(write.key)["failed"]:
        await point.on_store(partial(_discard_pages, base))
        await point.on_store(partial(_discard_results, base))


async def _count(session: Session, base: str, total: int, now: int) -> ChildCounts:
    return (await count(session, {base: Cursor.at_end(total)}, now))[base]


async def _discard_pages(base: str, records: Records) -> None:
    async for versions in _versions(records, page_key(base)):
        await records.discard(versions, PAGES_PER_COMMIT)


async def _discard_results(base: str, records: Records) -> None:
    pacer = records.runtime.pacer()
    async for versions in _versions(records, CHILD_PREFIX + base):
        # Use a transaction, because `Basis` would remember each key of a write outside one.
        async with pacer, records.transaction() as session:
            await session.discard_records(versions)


async def _versions(records: Records, prefix: str) -> AsyncIterator[list[tuple[str, str]]]:
    """Yield the keys and versions of the records with a prefix, some at a time."""
    after = ""
    while page := await records.reader().scan_previews(prefix, after, 4 * PAGE, 1):
        yield [(each.key, each.version) for each, _ in page]
        after = page[-1].record.key
