"""List, run, pause and replace stored schedules."""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core._state import keys
from alkstore_core._state.schedule_notices import change_notice
from alkstore_core._state.serving import is_selected, read_servers
from alkstore_core._store.job_records.schedule_runs import save_runs
from alkstore_core._store.records import PAGE, PREVIEW_LENGTH, load_previews, record, ref_of
from alkstore_core._tasks.enqueuing.sending import RemoteTask
from alkstore_core._tasks.schedules.stored import (
    Schedule,
    read_schedules,
    schedule_in,
)
from alkstore_core.support.stored_names import PAUSED_SCHEDULE_PREFIX, PERIODIC_PREFIX

if TYPE_CHECKING:
    from collections.abc import AsyncIterator

    from alkstore_core._store.records import Records
    from alkstore_core.spi import Session, StoredRecord


async def scan_schedules(
    records: Records, prefix: str, after: str = "", limit: int = 2**63
) -> AsyncIterator[Schedule]:
    """Yield up to `limit` schedules whose keys start with `prefix`, in key order."""
    while (size := min(PAGE, limit)) > 0:
        if not (page := await records.reader().scan_previews(prefix, after, size, PREVIEW_LENGTH)):
            return
        flags = await records.reader().get_records(
            [PAUSED_SCHEDULE_PREFIX + p.record.key for p in page]
        )
        paused = {flag.key.removeprefix(PAUSED_SCHEDULE_PREFIX) for flag in flags}
        async for stored in load_previews(records.reader, page):
            if (schedule := schedule_in(stored.key, stored, paused=stored.key in paused)).exists:
                limit -= 1
                yield schedule
        if len(page) < size:
            return
        after = page[-1].record.key


async def deleted_tasks(records: Records) -> set[str]:
    """Return the listed periodic tasks that a deploy has removed from the code.

    That no live worker has a task is not enough, because its workers may be down while those of
    another App or queue run. A worker of the App that declared it must run, with options that
    would select it.
    """
    servers, deleted = await read_servers(records) or (), set()
    known = {name for each in servers for name in (*each.tasks, *each.queues, *each.periodic)}
    async for schedule in scan_schedules(records, PERIODIC_PREFIX):
        name, app = schedule.name, schedule.state.get("app")
        if name not in known and any(
            app
            and each.app == app
            and is_selected(name, _named_queue(schedule), each.chosen, each.excluded)
            for each in servers
        ):
            deleted.add(name)
    return deleted


async def enqueue_extra(records: Records, key: str) -> int | None:
    """Enqueue an extra run of a schedule without changing its next run time.

    Return the id of the job or of the one that holds its unique key, or `None` if there is no such
    schedule.
    """
    while True:
        (schedule,) = await read_schedules(records, (key,))
        if schedule.stored is None or not schedule.exists:
            return None
        task, clock = await _task_of(records, schedule), records.runtime.engine.clock
        job = schedule.job_at(schedule.stored.read_at, task, clock)
        async with records.transaction() as session:
            found = await session.locate_jobs((await job.write(session),))
            if found and ref_of(found[0]) == job.ref:
                run = {"at": schedule.stored.read_at, "job": job.ref, "manual": True}
                await save_runs(session, {key: run})
        # If no job is found, another job held the unique key and has since finished.
        if found:
            return found[0].id


async def set_paused(records: Records, key: str, *, paused: bool) -> bool | None:
    """Pause or resume a schedule. Return whether that changed it, or `None` if there is none."""
    while True:
        (schedule,) = await read_schedules(records, (key,))
        if not schedule.exists:
            return None
        if schedule.paused == paused:
            return False
        async with records.transaction() as session:
            # Rewrite the state too, so that a worker that has read it can no longer fire it.
            if not await replace(session, schedule.corrected()._replace(paused=paused)):
                continue
            if paused:
                await session.put_records((record(PAUSED_SCHEDULE_PREFIX + key, True),))
            else:
                await session.delete_record(PAUSED_SCHEDULE_PREFIX + key, None)
            if schedule.is_periodic:
                await session.put_records((change_notice(),))
            await session.signal((keys.SCHEDULE_CHANNEL,))
        return True


async def unlist(records: Records, key: str) -> bool:
    """Hide a periodic task until a worker declares it again. Return false if it was hidden."""
    while (schedule := (await read_schedules(records, (key,)))[0]).exists:
        # Keep the record. Without its position, a worker that still has the task would skip a run.
        async with records.transaction() as session:
            if await replace(session, schedule.changed(listed=False)):
                await session.put_records((change_notice(),))
                return True
    return False


async def replace(session: Session, schedule: Schedule) -> bool:
    """Save a schedule in the session's transaction, unless its record has changed meanwhile."""
    old = schedule.stored
    write, *index = schedule.writes(old.read_at if old else schedule.position)
    if old is None:
        return await session.add_records((write,)) == 1
    if not await session.swap_record(write, old.version):
        return False
    if index:
        await session.put_records(index)
    await delete_index(session, old)
    return True


async def delete_index(session: Session, stored: StoredRecord) -> None:
    """Delete the index record, if any, that belongs to this version of a schedule's record."""
    schedule = schedule_in(stored.key, stored, paused=False)
    if schedule.exists and not schedule.is_periodic:
        for time in (schedule.state["next"], keys.BROKEN_TIME):
            await session.delete_record(keys.due(time, stored.version), None)


async def _task_of(records: Records, schedule: Schedule) -> RemoteTask:
    if not schedule.is_periodic:
        return await RemoteTask.read(records.reader(), schedule.task)
    # A periodic task's record has the options of the worker that declared it last.
    state, job = schedule.state, schedule.state["options"]
    options = {
        "priority": state["priority"],
        "max_attempts": job["max_attempts"],
        "visibility_timeout": job["visibility_timeout_s"],
        "backoff": job["backoff_base_s"],
        "keep_dead": job["dead_letter_retention_s"],
    }
    return RemoteTask(schedule.task, {"queue": _named_queue(schedule), "options": options})


def _named_queue(periodic: Schedule) -> str | None:
    return periodic.state.get("queue", "")[len(periodic.task) + 1 :] or None
