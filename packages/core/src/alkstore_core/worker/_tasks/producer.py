"""Write one call of a task to the store."""

from __future__ import annotations

from typing import TYPE_CHECKING, Literal, TypedDict

from alkstore_core._records import new_id, ref_of
from alkstore_core.errors import DatabaseError, InvalidArgument
from alkstore_core.headers import REF_HEADER, is_ref
from alkstore_core.spi import RecordWrite, Topic
from alkstore_core.values import EnqueueOpts
from alkstore_core.worker._tasks import keys
from alkstore_core.worker._tasks.definition import round_up

if TYPE_CHECKING:
    from datetime import datetime, timedelta
    from uuid import UUID

    from alkstore_core._records import Records
    from alkstore_core.spi import Session
    from alkstore_core.values import Job
    from alkstore_core.worker._tasks.definition import Definition


class CallOptions(TypedDict, total=False):
    """The keyword arguments of `Task.using`. Durations are seconds or a `timedelta`."""

    tx: object
    """Enqueue in this transaction: a transaction handle, or anything that `store.join` takes."""
    delay: float | timedelta | None
    """Run no sooner than this from now."""
    run_at: int | datetime | None
    """Run no sooner than this Unix time or aware datetime."""
    expires: float | timedelta | None
    """Do not start the job later than this from now."""
    priority: int
    """Override the task's priority."""
    max_attempts: int | None
    """Override the task's attempt limit."""
    headers: dict[str, str] | None
    """Metadata to store with the job."""
    unique_key: str | int | UUID | None
    """Return the existing job if this task has a pending or running one with the same key."""
    unique_until: Literal["finished", "started"]
    """When the job frees its `unique_key`. Default: `"finished"`."""
    lock: str | int | UUID | None
    """Run at most one job with this lock name at a time, across all tasks and processes."""


class NewJob:
    """A validated call. Its write methods return `ref`, or the ref of the job it duplicates."""

    def __init__(self, task: Definition, payload: bytes, options: CallOptions) -> None:
        self.ref = new_id()
        self._queue = task.name
        self._payload = payload
        until = options.get("unique_until", "finished")
        if until not in {"finished", "started"}:
            raise InvalidArgument(f"unique_until must be 'finished' or 'started', not {until!r}")
        self._until_started = until == "started"
        headers = {**(options.get("headers") or {}), REF_HEADER: self.ref}
        # Headers that were copied from another job must not bring its key along.
        headers.pop(keys.KEY_HEADER, None)
        headers.pop(keys.UNIQUE_HEADER, None)
        if (lock := options.get("lock")) is not None:
            headers[keys.LOCK_HEADER] = str(lock)
        self._unique: str | None = None
        if (key := options.get("unique_key")) is not None:
            digest = keys.digest(str(key))
            self._unique = keys.unique(task.name, digest)
            headers[keys.UNIQUE_HEADER if self._until_started else keys.KEY_HEADER] = digest
        self._spec = task.resolver.resolve(
            EnqueueOpts(
                delay=round_up(options.get("delay")),
                run_at=options.get("run_at"),
                expires=round_up(options.get("expires")),
                priority=options.get("priority", task.priority),
                max_attempts=options.get("max_attempts"),
                headers=headers,
            )
        )

    async def commit(self, records: Records) -> str:
        """Write the job in a transaction of its own."""
        try:
            if self._unique is None:
                return await self.write(await records.writer())
            async with records.transaction() as session:
                return await self.write(session)
        except DatabaseError as error:
            if records.runtime.engine.single_writer:
                error.add_note("Inside a transaction, enqueue with task.using(tx=...).")
            raise

    async def write(self, session: Session) -> str:
        """Write the job in the session's transaction."""
        holder = self.ref
        if self._unique is not None:
            holder = await take_key(session, self._unique, self.ref, lock=self._until_started)
        if holder == self.ref:
            wake = (Topic("queue", self._queue),)
            await session.insert_jobs(self._queue, (self._payload,), self._spec, wake=wake)
        return holder


async def take_key(session: Session, key: str, ref: str, *, lock: bool = False) -> str:
    """Give a unique key to `ref` if it is free, and return the ref that holds it.

    The record names a job, and the key is held only while that job is live. So every way in
    which a job can end frees the key, without a write.

    With `lock`, a held key is rewritten, so that its job cannot free it and start before the
    caller commits the change that the job is meant to see.
    """
    # Write first: SQLite cannot upgrade a transaction that began by reading.
    while not await session.add_records((_held_by(key, ref),)):
        for stored in await session.get_records((key,)):
            jobs = await session.find_jobs((stored.version,))
            held = any(job.standing(stored.read_at) not in {"dead", "expired"} for job in jobs)
            holder = stored.version if held else ref
            if held and not lock:
                return holder
            if await session.swap_record(_held_by(key, holder), stored.version):
                return holder
    return ref


async def free_key(records: Records, job: Job) -> None:
    """Free the key of a job that is unique until it starts."""
    if is_ref(digest := (job.headers or {}).get(keys.UNIQUE_HEADER, "")):
        await (await records.writer()).delete_record(keys.unique(job.queue, digest), ref_of(job))


def _held_by(key: str, ref: str) -> RecordWrite:
    return RecordWrite(key, "null", ref, keys.SHORT_TTL, ref)
