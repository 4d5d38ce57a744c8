"""Enqueue a new job with the call of a finished or dead one."""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING, Final, cast

from alkstore_core._state import keys
from alkstore_core._state.celery_messages import find_message, rerun_message
from alkstore_core._state.task_names import TaskNames
from alkstore_core._store.job_records import layout
from alkstore_core._store.job_records.finished import NEVER, as_job
from alkstore_core._store.records import ref_of
from alkstore_core._tasks.enqueuing.producer import NewJob, write_many
from alkstore_core._tasks.enqueuing.sending import RemoteTask
from alkstore_core._tasks.enqueuing.stored_options import headers_to_copy, options_in_headers
from alkstore_core.errors import CodecError, InvalidArgument
from alkstore_core.payload import decode_payload, encode_stored
from alkstore_core.support.names import split_task_queue
from alkstore_core.support.stored_names import (
    ALERT_HEADER,
    KEEP_HEADER,
    SCHEDULED_HEADER,
    SENT_HEADER,
    SQL_HEADER,
    UNSET_HEADER,
)

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from alkstore_core._store.records import Records
    from alkstore_core._tasks.enqueuing.call_options import CallOptions
    from alkstore_core.values import Job

_INHERITED: Final = (ALERT_HEADER, SCHEDULED_HEADER, SQL_HEADER, UNSET_HEADER)
"""The reserved headers that are part of the call."""


class Reruns:
    """Runs jobs again, reading what workers have published about each task once."""

    def __init__(self, records: Records, names: TaskNames, now: int) -> None:
        self._records, self._names, self._now = records, names, now
        self._tasks: dict[str, RemoteTask] = {}

    @classmethod
    async def read(cls, records: Records) -> Reruns:
        """Prepare to run the jobs of a store again."""
        return cls(records, await TaskNames.read(records.store), await records.store.now())

    async def one(self, ref: str) -> tuple[str, bool]:
        """Run a job again. Return the new ref and true, or its unique key's holder and false."""
        job = await self._records.find_job(ref) or await find_message(self._records, ref)
        if job and not layout.has_ended(job, self._now):
            raise InvalidArgument(f"job {ref} has not finished; wait for it, or cancel it first")
        if not (jobs := await self._ended([ref]) or ([job] if job else [])):
            raise InvalidArgument(
                f"there is no job {ref}; a finished job can run again only while keep_finished "
                "keeps it"
            )
        if new := await rerun_message(self._records, jobs[0]):
            return new, True
        if not (written := await self._write([(jobs[0], await self._new_job(jobs[0]))])):
            raise InvalidArgument(f"job {ref} has just been redriven or deleted")
        return written[0]

    async def many(self, ids: Mapping[str, int]) -> int:
        """Run the jobs again that still have these refs and ids, and count the new jobs."""
        new = []
        for job in await self._ended(list(ids)):
            with contextlib.suppress(CodecError, InvalidArgument, ValueError):
                if job.id == ids[ref_of(job)]:
                    new.append((job, await self._new_job(job)))
        return sum(is_new for _, is_new in await self._write(new))

    async def _write(self, copies: Sequence[tuple[Job, NewJob]]) -> list[tuple[str, bool]]:
        """Enqueue the copy of each job that is still there. A redriven job has another id."""
        refs = [ref_of(old) for old, _ in copies]
        async with self._records.transaction() as session:
            ids = {job.ref: job.job_id for job in await session.get_finished(refs, brief=True)}
            ids |= {ref_of(job): job.id for job in await session.locate_jobs(refs)}
            new = [copy for old, copy in copies if ids.get(ref_of(old)) == old.id]
            holders = await write_many(session, new)
        return [(holder, job.ref == holder) for job, holder in zip(new, holders, strict=True)]

    async def _ended(self, refs: Sequence[str]) -> list[Job]:
        reader = self._records.reader()
        stored = await reader.find_jobs(refs)
        found = {ref_of(job): job for job in stored if layout.has_ended(job, self._now)}
        found |= {job.ref: as_job(job) for job in await reader.get_finished(refs)}
        return [found[ref] for ref in refs if ref in found]

    async def _new_job(self, job: Job) -> NewJob:
        if not job.payload:
            raise InvalidArgument(f"the arguments of job {ref_of(job)} were too large to keep")
        decode_payload(job.payload)  # A copy of an unreadable job could only die again.
        is_task = job.queue in self._names.defaults
        name, queue = (job.queue, None) if is_task else split_task_queue(job.queue)
        if name not in self._tasks:
            self._tasks[name] = await RemoteTask.read(self._records.reader(), name)
        task, options = self._tasks[name].stand_in(_options_of(job, queue))
        if queue is not None:
            task.named_queues = (queue,)
        if (job.headers or {}).get(KEEP_HEADER) == NEVER:
            task.keep_finished = 0
        # This process has no App, so the worker that claims the job calls the `on_enqueue` hooks.
        given = ",".join((keys.NEEDS_HOOKS, *_own_options(job)))
        options["headers"] = {**(options["headers"] or {}), SENT_HEADER: given}
        clock = self._records.runtime.engine.clock
        return NewJob(task, _payload_of(job, self._now), options, clock, hooks="skip")


def _own_options(job: Job) -> dict[str, int]:
    """Return the options in a job's row, except those that a job sent by name had yet to get."""
    options = {"priority": job.priority, "max_attempts": job.max_attempts}
    sent = (job.headers or {}).get(SENT_HEADER)
    return {name: value for name, value in options.items() if sent is None or name in sent}


def _options_of(job: Job, queue: str | None) -> CallOptions:
    options = options_in_headers(job) | {"headers": headers_to_copy(job, _INHERITED)}
    return cast("CallOptions", options | _own_options(job) | {"queue": queue})


def _payload_of(job: Job, now: int) -> bytes:
    """Return the job's payload. That of a `django.tasks` job has times, which are renewed."""
    if job.payload.startswith(b'{"call":{"task":'):
        match decode_payload(job.payload):
            case {"call": {"backend": _, "run_after": _, "enqueued_at": _} as call}:
                return encode_stored({"call": {**call, "run_after": None, "enqueued_at": now}})
    return job.payload
