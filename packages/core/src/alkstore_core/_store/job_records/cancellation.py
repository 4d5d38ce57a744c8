"""Keep the jobs that are cancelled while they wait, even in a process that has no App.

A task's `keep_finished` reaches such a process in two ways: the producer copies it into the job's
`KEEP_HEADER`, and workers publish it with the task's options. During a deploy these can differ from
each other and from the cancelling App. A job is not kept if any of the three says never.
"""

from __future__ import annotations

import contextlib
import json
import logging
import time
from functools import partial
from typing import TYPE_CHECKING, Any, Literal, NamedTuple, Self
from urllib.parse import quote

from attrs import frozen

from alkstore_core._store.job_records.finished import finished_job
from alkstore_core._store.job_records.history import read_histories
from alkstore_core._store.job_records.ids import ref_of
from alkstore_core.errors import CodecError
from alkstore_core.payload import decode_payload
from alkstore_core.spi.without_records import optional
from alkstore_core.support.capabilities import HandlesChildrenInBulk
from alkstore_core.support.logs import event
from alkstore_core.support.names import split_task_queue
from alkstore_core.support.stored_names import KEEP_HEADER, OPTIONS_PREFIX
from alkstore_core.values import JobState

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Sequence

    from alkstore_core._store.job_records.history import History
    from alkstore_core._store.runtime.lifecycle import Runtime
    from alkstore_core.spi import FinishedJob, Session
    from alkstore_core.values import Job

_log = logging.getLogger("alkstore_core.worker.tasks")

_Ending = Literal["cancelled", "succeeded"]


class Retention(NamedTuple):
    """How a task's job is kept."""

    task: str
    queue: str | None
    seconds: int | None
    """The retention. 0 means never, and `None` that the task does not say."""
    call_of: Callable[[Job], tuple[str, dict[str, Any]] | None] | None = None


@frozen
class Cancellation:
    """Deletes cancelled jobs, and keeps those whose tasks ask for it."""

    _wanted: dict[int, Retention]
    _now: float = 0

    @classmethod
    async def prepare(
        cls,
        runtime: Runtime,
        jobs: Sequence[Job],
        own: Retention | None = None,
        joined: Session | None = None,
    ) -> Self:
        """Decide which jobs to keep. Call this before the transaction that deletes them begins.

        `own` describes the jobs' task, if this process has it. If that transaction is the
        application's, pass it as `joined`, because the store may have no other connection to offer.
        """
        published: dict[str, dict[str, Any]] = {}
        if jobs and runtime.engine.keeps_finished:
            names = {name for job in jobs for name in (job.queue, split_task_queue(job.queue)[0])}
            keys = {OPTIONS_PREFIX + quote(name, safe=""): name for name in sorted(names)}
            found = await optional(joined or runtime.session()).get_records(list(keys))
            published = {keys[each.key]: json.loads(each.value) for each in found}
        wanted = {job.id: keep for job in jobs if (keep := _keep(job, published, own)).seconds}
        if wanted and not runtime.engine.keeps_finished:
            text = "cancelled jobs are not kept: this store has no table of finished jobs"
            _log.warning(text, extra=event("tasks.refused"))
            return cls({})
        if joined is not None:
            return cls(wanted, _local_time(runtime))
        return cls(wanted, await precise_now(runtime) if wanted else 0)

    async def delete(
        self, session: Session, jobs: Sequence[Job], *, running: bool = False
    ) -> list[Job]:
        """Delete jobs in a transaction, and return those that were deleted.

        A job that a worker is running is deleted only if `running` is true.
        """
        if isinstance(session, HandlesChildrenInBulk) and len(jobs) > 1 and not running:
            return await self._delete(session, jobs, session.delete_unclaimed_many)
        delete = session.delete_job if running else session.delete_unclaimed
        return await self._delete(session, jobs, partial(_delete_each, delete))

    async def delete_dead(self, session: Session, job: Job, state: _Ending = "cancelled") -> bool:
        """Do the same for a dead job, which is kept with `state`. Return whether it was deleted."""
        delete = partial(_delete_each, partial(delete_dead_job, session))
        return bool(await self._delete(session, (job,), delete, state))

    async def _delete(
        self,
        session: Session,
        jobs: Sequence[Job],
        delete: Callable[[Sequence[tuple[str, int]]], Awaitable[set[int]]],
        state: _Ending = "cancelled",
    ) -> list[Job]:
        refs = [ref_of(job) for job in jobs if job.id in self._wanted]
        whole = {job.id: job for job in await session.find_jobs(refs)} if refs else {}
        ids = await delete([(job.queue, job.id) for job in jobs])
        deleted = [job for job in jobs if job.id in ids]
        if kept := [whole[job.id] for job in deleted if job.id in whole]:
            histories = await read_histories(session, [ref_of(job) for job in kept])
            rows = [self._finished(job, state, histories.get(ref_of(job))) for job in kept]
            await session.keep_finished(rows)
        return deleted

    def _finished(self, job: Job, state: _Ending, history: History | None) -> FinishedJob:
        task, queue, seconds, call_of = self._wanted[job.id]
        started_at = job.claimed_at if job.state is JobState.PROCESSING else None
        call = (call_of or django_call_of)(job)
        return finished_job(
            job, state, task, queue, seconds or 0, started_at, self._now, call, history
        )


async def _delete_each(
    delete: Callable[[str, int], Awaitable[bool]], jobs: Sequence[tuple[str, int]]
) -> set[int]:
    return {job_id for queue, job_id in jobs if await delete(queue, job_id)}


async def delete_dead_job(session: Session, queue: str, job_id: int) -> bool:
    """Delete a job in a transaction if it is dead, and return whether it was."""
    # A redrive is the only way in which every engine can take out one dead job. No worker sees the
    # new job, because it is gone before the commit.
    if (moved := await session.redrive(queue, job_id)) is None:
        return False
    if not await session.delete_job(queue, moved):
        raise RuntimeError(f"the engine did not delete job {job_id} of {queue!r}")
    return True


async def precise_now(runtime: Runtime) -> float:
    """Return the engine's time. In the application's transaction, return this host's instead."""
    return _local_time(runtime) if runtime.is_joined else await runtime.engine.precise_now()


def _local_time(runtime: Runtime) -> float:
    return time.time() if runtime.engine.clock is None else runtime.engine.clock.now()


def _keep(job: Job, published: dict[str, dict[str, Any]], own: Retention | None) -> Retention:
    task, queue = (job.queue, None) if job.queue in published else split_task_queue(job.queue)
    declared = published.get(task, {})
    if own is None:
        own = Retention(task, queue or declared.get("queue"), None)
    elif job.queue != own.task and queue:
        own = own._replace(queue=queue)
    header = (job.headers or {}).get(KEEP_HEADER, "")
    stamped = int(header) if header.isdecimal() and header.isascii() else None
    said = [each for each in (own.seconds, declared.get("keep"), stamped) if each is not None]
    return own._replace(seconds=said[0] if said and all(said) and ref_of(job) else None)


def django_call_of(job: Job) -> tuple[str, dict[str, Any]] | None:
    """Return the function and arguments of a `django.tasks` job, or `None` for any other job."""
    if job.payload.startswith(b'{"call":{"task":'):
        with contextlib.suppress(CodecError):
            return django_call(decode_payload(job.payload))
    return None


def django_call(payload: Any) -> tuple[str, dict[str, Any]] | None:
    """Return the function and arguments in the decoded payload of a `django.tasks` job."""
    match payload:
        case {"call": {"task": str(path), "args": [*args], "kwargs": {**named}, "backend": _}}:
            names = payload["call"].get("names")  # An old payload has none.
            given = dict(zip(map(str, names), args, strict=False)) if type(names) is list else {}
            return path, given | ({"args": rest} if (rest := args[len(given) :]) else {}) | named
    return None
