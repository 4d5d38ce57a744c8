"""Find and control the jobs that carry another framework's messages.

Their rows do not say whether they run. A worker claims a message long before it starts the task,
and may delete the row when it does.
"""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Final, Literal
from urllib.parse import unquote

from attrs import Factory, evolve, frozen

from alkstore_core._state.frameworks import CANVAS_NOTES, call_in, canvas_of, envelope, framework_of
from alkstore_core._state.raised import (
    MOST_COUNTED,
    forget_kept,
    list_raised,
    raised_jobs,
    raised_queues,
    raised_with_id,
)
from alkstore_core._state.started import LOST, read_started
from alkstore_core._state.task_names import TaskNames
from alkstore_core._store.records import OptionalRecords, record, ref_of
from alkstore_core.errors import InvalidArgument
from alkstore_core.integers import I64_MAX
from alkstore_core.jobspec import JobSpec
from alkstore_core.spi import Topic
from alkstore_core.spi._search import Scan
from alkstore_core.support.names import is_own_worker_id
from alkstore_core.support.stored_names import (
    PARAMETERS_PREFIX,
    PREFETCHED_HEADER,
    REDRIVE_PREFIX,
    REVOKED_PREFIX,
)
from alkstore_core.values import JobState

if TYPE_CHECKING:
    from alkstore_core._state.frameworks import Framework
    from alkstore_core._store.queues import JobSource
    from alkstore_core._store.records import Records
    from alkstore_core._store.store import Store
    from alkstore_core._store.transactions import TxHandle
    from alkstore_core.spi import Session
    from alkstore_core.values import Job, QueueStats


_SPAN: Final = 20_000
_FIRST: Final = 256
"""A priority above that of any message."""


async def read_parameters(store: Store) -> dict[str, list[str]]:
    """Return the tasks that the framework's workers declare, with their positional parameters."""
    found = OptionalRecords(store).scan(PARAMETERS_PREFIX)
    return {
        unquote(e.key.removeprefix(PARAMETERS_PREFIX)): json.loads(e.value) async for e in found
    }


async def uncounted_failures(store: Store, dead: int = 0) -> str:
    """Say which failures the dead jobs leave out, if any. `dead` is the largest count shown."""
    if not (tasks := await read_parameters(store)):
        return ""
    if tasks.keys().isdisjoint(await OptionalRecords(store).reader().finished_tasks()):
        return (
            "Celery tasks that raise are dead jobs only if their workers have keep_finished; "
            "otherwise only the failure rates of tasks and the charts count them"
        )
    if dead < MOST_COUNTED:
        return ""
    return (
        f"dead counts include only {MOST_COUNTED:,} failed Celery tasks per queue; "
        "`alkstore search --state dead --count` counts all"
    )


@frozen
class Activity:
    """Corrects rows and counts with the tasks that the framework's workers run or saw fail."""

    started: dict[int, Job] = Factory(dict)
    now: int | None = None
    """`None` if no such worker has ever used the store."""
    _records: Records | None = None
    _raised: set[str] = Factory(set)

    @classmethod
    async def read(cls, store: Store, *, brief: bool = False, only: int | None = None) -> Activity:
        """Read all running jobs, or `only` the one with that id. `brief` leaves out payloads."""
        records = OptionalRecords(store)
        if not await records.reader().scan_previews(PARAMETERS_PREFIX, "", 1, 1):
            return cls()
        started = await read_started(records, brief=brief, only=only)
        raised = set() if only else await raised_queues(store)
        return cls(started, await store.now(), records, raised)

    @property
    def queues(self) -> set[str]:
        """The queues of the running and failed tasks, which may have no rows left."""
        return {job.queue for job in self.started.values()} | self._raised

    def actual(self, job: Job) -> Job:
        """Return a row as running if its task has started, and as pending if it is prefetched."""
        if self.now is None or job.standing(self.now) != "processing":
            return job
        if started := self.started.get(job.id):
            return evolve(job, claimed_at=started.claimed_at)
        if is_own_worker_id(job.worker_id or "") and envelope(job.payload):
            headers = {PREFETCHED_HEADER: "true"}
            return evolve(job, state=JobState.PENDING, attempts=job.attempts - 1, headers=headers)
        return job

    async def jobs(self, source: JobSource, state: str | None, limit: int, after: int) -> list[Job]:
        """Like `JobSource.jobs`, but with large payloads left empty."""
        page = await previews(source, state, limit, after)
        if state == "dead" and self._records and source.name in self._raised:
            dead = page + await raised_jobs(self._records.store, source.name, limit, after)
            return sorted(dead, key=lambda job: job.id)[:limit]
        if state == "dead" or self.now is None:
            return page
        running, waiting = await self._claimed(source)
        found = {job.id: self.actual(job) for job in page}
        found = {id_: job for id_, job in found.items() if state in {None, job.state}}
        ids = found.keys() | (waiting if state == "pending" else running)
        return [
            self.actual(job)
            for id_ in sorted(id_ for id_ in ids if id_ > after)[:limit]
            if (job := found.get(id_) or self.started.get(id_) or await source.get_job(id_))
        ]

    async def stats(self, source: JobSource) -> QueueStats:
        """Like `JobSource.stats`."""
        return await self.corrected(source, await source.stats())

    async def corrected(self, source: JobSource, stats: QueueStats) -> QueueStats:
        """Return the statistics of a queue, given those of its rows."""
        if self._records and source.name in self._raised:
            raised = await list_raised(self._records.store, source.name, MOST_COUNTED)
            stats = evolve(stats, dead=stats.dead + len(raised))
        if not (stats.processing or source.name in self.queues):
            return stats
        running, waiting = await self._claimed(source)
        ages = [max((self.now or 0) - since, 0) for since in waiting.values()]
        oldest = stats.oldest_ready_age_s
        return evolve(
            stats,
            ready=stats.ready + len(waiting),
            processing=sum(running.values()) if running or waiting else stats.processing,
            oldest_ready_age_s=max(*ages, oldest or 0) if ages else oldest,
        )

    async def _claimed(self, source: JobSource) -> tuple[dict[int, bool], dict[int, int]]:
        """Return two maps by id: whether a job still runs, and when a prefetched one was due."""
        running = {id_: True for id_, job in self.started.items() if job.queue == source.name}
        waiting = {}
        if self._records and (
            running or any(envelope(job.payload) for job in await previews(source, "processing", 1))
        ):
            for id_, worker, due, until in await self._records.reader().list_claims(source.name):
                is_valid = until >= (self.now or 0)
                if is_valid and id_ not in running and is_own_worker_id(worker):
                    waiting[id_] = due
                else:
                    running.setdefault(id_, is_valid)
        return running, waiting


async def previews(source: JobSource, state: str | None, limit: int, after: int = 0) -> list[Job]:
    """Like `JobSource.jobs`, but with large payloads left empty."""
    session = source._runtime.session()  # noqa: SLF001 - internal to core.
    wanted = None if state is None else JobState(state)
    return await session.preview_jobs(source.name, wanted, limit, after) if limit > 0 else []


async def to_remove(store: Store, queue: str, job_id: int) -> Job | None:
    """Read a job to cancel or delete. Leave a large payload empty, unless it may be a message."""
    records = OptionalRecords(store)
    job = await records.preview(queue, job_id)
    if job and not (job.payload or ref_of(job)) and await read_parameters(store):
        return await records.reader().get_job(queue, job_id)
    return job


async def actual_job(
    store: Store, source: JobSource, job_id: int, *, brief: bool = False
) -> Job | None:
    """Like `JobSource.get_job`, or `to_remove` if `brief`, with the corrections of `Activity`."""
    job = await (to_remove(store, source.name, job_id) if brief else source.get_job(job_id))
    if job and not (job.state is JobState.PROCESSING and envelope(job.payload)):
        return job
    activity = await Activity.read(store, only=job_id)
    job = job or activity.started.get(job_id)
    return activity.actual(job) if job and job.queue == source.name else None


async def dead_job(
    store: Store, source: JobSource, job_id: int, kept: str | None, *, brief: bool = False
) -> Job | None:
    """Return the dead job or kept failure with this id, or raise `InvalidArgument` for several.

    `kept` is the ref of a kept failure, empty for a dead job, or `None` if only the id is known.
    With `brief`, read the job as `to_remove` does.
    """
    jobs = [] if kept == "" else await raised_with_id(store, source.name, job_id)
    if kept:
        jobs = [job for job in jobs if ref_of(job) == kept]
    else:
        job = await (to_remove(store, source.name, job_id) if brief else source.get_job(job_id))
        jobs += [job] if job and job.state is JobState.DEAD else []
    if len(jobs) > 1:
        raise InvalidArgument(
            f"{len(jobs)} dead jobs have the number {job_id}, because this store is a copy; "
            "select one by its task id or with a search"
        )
    return jobs[0] if jobs else None


async def find_message(records: Records, ref: str) -> Job | None:
    """Return the newest live or dead job whose call's id is this UUID. Ids have no index."""

    def is_wanted(job: Job) -> bool:
        return bool((call := call_in(job.payload)) and call.id.replace("-", "").lower() == ref)

    names = await records.store.queues()
    samples, before = await records.reader().sample_payloads(names), I64_MAX
    queues = [queue for queue, payload in samples.items() if envelope(payload)]
    if await read_parameters(records.store):  # A sample may be a stray job among messages.
        tasks = await TaskNames.read(records.store)
        queues = [*{*queues, *set(names).difference(tasks.declared, tasks.defaults)}]
    scan = Scan(("pending", "running", "failed"), None, None, 0, I64_MAX, [ref[-12:]], _SPAN, 100)
    while queues and before:
        jobs, floor = await records.reader().search_jobs(scan, queues, before)
        for job in filter(is_wanted, jobs):
            return (await Activity.read(records.store)).actual(job)
        before = floor.id if floor else 0
    return next(filter(is_wanted, (await read_started(records)).values()), None)


def revoked_key(job: Job) -> str:
    """Return the key of the record that shows tools that a claimed message was cancelled."""
    return f"{REVOKED_PREFIX}{job.id}"


async def cancel_message(
    records: Records, job: Job, *, stop: bool
) -> Literal["removed", "requested"] | None:
    """Revoke a message's call. Return `None` if it has ended, or has started and `stop` is false.

    Only a worker can give the call its final result. A waiting message is therefore replaced with
    one that is delivered first, and that the worker discards.
    """
    if (framework := framework_of(job.payload)) is None or job.state is JobState.DEAD:
        return None
    now = await records.store.now()
    if not stop and job.standing(now) == "processing":
        return None
    async with records.store.transaction() as tx:
        return await revoke_message(tx, framework, job, stop=stop)


async def revoke_message(
    tx: TxHandle, framework: Framework, job: Job, *, stop: bool
) -> Literal["removed", "requested"] | None:
    """Make the writes of `cancel_message` in a transaction."""
    payload = framework.rewrite(job, "cancel")
    async with tx._use_session() as session:  # noqa: SLF001 - internal to core.
        if is_removed := await session.delete_unclaimed(job.queue, job.id):
            await _insert(session, evolve(job, priority=_FIRST), payload)
        else:
            row = await session.get_job(job.queue, job.id)
            if not stop and not (row and is_own_worker_id(row.worker_id or "")):
                return None
            framework.rewrite(row or job, "cancel")  # It may refuse the message's new worker.
            await session.put_records((record(revoked_key(job), None, 86_400),))
    # The task may be starting at this moment. Unless `stop` is true, it keeps its retries.
    await framework.revoke(tx, job, retries=stop)
    return "removed" if is_removed and job.state is not JobState.PROCESSING else "requested"


async def promote_message(records: Records, job: Job) -> bool | None:
    """Replace a delayed message that has its own due time. Return `None` for any other job."""
    framework = framework_of(job.payload)
    if not framework or (payload := framework.rewrite(job, "run_now")) == job.payload:
        return None
    async with records.transaction() as session:
        if is_promoted := await session.promote(job.queue, job.id):
            await session.delete_unclaimed(job.queue, job.id)
            await _insert(session, job, payload)
    return is_promoted


def needs_canvas_note(action: str, job: Job) -> bool:
    """Return whether an action on a job calls for its text in `CANVAS_NOTES`."""
    if action not in CANVAS_NOTES or (call := call_in(job.payload)) is None:
        return False
    if action == "cancel":
        return call.is_in_chord or canvas_of(job.payload).may_have_chain
    # A lost task's chord still waits for it, so its redrive needs no note.
    return call.is_in_chord and job.last_error != LOST


async def redrive_job(
    records: Records,
    source: JobSource,
    job_id: int,
    kept: str | None,
    chords: set[int] | None = None,
) -> int | None:
    """Redrive the job that `dead_job` finds, and let a message's framework prepare it.

    The id is added to `chords` if the job's failure may have failed a chord.
    """
    if (job := await dead_job(records.store, source, job_id, kept)) and call_in(job.payload):
        if chords is not None and needs_canvas_note("redrive", job):
            chords.add(job_id)
        return await redrive_message(records, job)
    return None if kept else await source.redrive(job_id)


async def redrive_message(records: Records, job: Job) -> int | None:
    """Move a dead or kept message back to its queue. Return its new id, or `None` if it is gone."""
    if (framework := framework_of(job.payload)) is None:
        return None
    has_ended = ref_of(job) and job.last_error != LOST
    payload = framework.rewrite(job, "redrive" if has_ended else "redeliver")
    if job.last_error == LOST and await find_message(records, ref_of(job)):
        return None  # Its worker has come back, or had sent a retry.
    async with records.transaction() as session:
        if ref := ref_of(job):
            # This write is a lock: no other redrive can replace the row once it has been read.
            await session.put_records((record(REDRIVE_PREFIX + ref, None, 1),))
            rows = await session.get_finished((ref,), brief=True)
            failed = [row for row in rows if (row.job_id, row.state) == (job.id, "failed")]
            is_ours = bool(await forget_kept(session, failed))
        else:
            moved = await session.redrive(job.queue, job.id)
            is_ours = moved is not None and await session.delete_unclaimed(job.queue, moved)
        return await _insert(session, job, payload) if is_ours else None


async def rerun_message(records: Records, job: Job) -> str | None:
    """Enqueue a message's call again and return its new ref. Return `None` for any other job."""
    if (framework := framework_of(job.payload)) is None:
        return None
    payload = framework.rewrite(job, "rerun")
    await _insert(await records.writer(), job, payload)
    return call.id.replace("-", "") if (call := framework.read(payload)) else None


async def _insert(session: Session, like: Job, payload: bytes) -> int:
    spec = JobSpec(
        priority=like.priority,
        delay=None,
        run_at=None,
        expires=None,
        max_attempts=like.max_attempts,
        visibility_timeout_s=like.visibility_timeout_s,
        backoff_base_s=like.backoff_base_s,
        dead_letter_retention_s=like.dead_letter_retention_s,
        headers=None,
    )
    wake = (Topic("queue", like.queue),)
    return (await session.insert_jobs(like.queue, (payload,), spec, wake=wake))[0]
