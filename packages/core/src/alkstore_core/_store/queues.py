"""Enqueue, claim and inspect jobs."""

from __future__ import annotations

from operator import attrgetter
from typing import TYPE_CHECKING, Any, Final, Protocol, cast, final

from alkstore_core._store.job_records.cancellation import Cancellation, precise_now
from alkstore_core._store.job_records.ids import ref_of
from alkstore_core._store.job_records.late_cancels import cancel_before_purge, complete_cancels
from alkstore_core._store.job_records.layout import group_of
from alkstore_core._store.job_records.logs import purge_logs
from alkstore_core._store.job_records.schedule_runs import cancel_run, is_open, redrive_run
from alkstore_core._store.job_records.stop_requests import has_requests
from alkstore_core._store.job_records.watches import delete, redrive
from alkstore_core._store.jobs import JobHandle
from alkstore_core._store.plain_jobs import Batch, encode_job
from alkstore_core._store.runtime.claim import claim
from alkstore_core._store.runtime.transaction import atomically
from alkstore_core._store.wakes import WakeReceiver
from alkstore_core.completion import Attaching
from alkstore_core.errors import InvalidArgument
from alkstore_core.integers import check_duration, check_i64
from alkstore_core.spi import Topic
from alkstore_core.support.failed_writes import commits_in_steps, wrote_nothing
from alkstore_core.support.names import check_label
from alkstore_core.support.times import unix_time
from alkstore_core.support.unawaited import write_in
from alkstore_core.values import JobState

if TYPE_CHECKING:
    from collections.abc import Iterable
    from datetime import datetime, timedelta

    from alkstore_core._store.runtime.lifecycle import Runtime
    from alkstore_core.jobspec import JobSpec
    from alkstore_core.stop import StopToken
    from alkstore_core.support.policy.options import OptionResolver
    from alkstore_core.values import EnqueueOpts, Job, QueueStats

CHUNK: Final = 1000
"""Long operations use batches of this many rows, so that heartbeats can run in between."""

MAX_CLAIM: Final = 100_000
"""The most jobs that one `claim_batch` returns."""


class JobSource:
    """The methods of a `Queue` that workers and operators use: everything except enqueueing.

    Methods raise `DatabaseError` if the database fails or a number exceeds 64 bits, and `Closed` if
    the store is not open.
    """

    __slots__ = ("_name", "_runtime", "_wake")

    def __init__(self, runtime: Runtime, name: str) -> None:
        self._runtime = runtime
        self._name = name
        self._wake = (Topic("queue", name),)

    @property
    def name(self) -> str:
        """The queue's name."""
        return self._name

    async def claim_one(self, worker_id: str) -> JobHandle | None:
        """Claim the next ready job, or return `None`.

        Jobs are ordered by highest priority, then ready time, then id. A claim counts as an attempt
        and lasts for the job's visibility timeout. A cancelled call leaves no job claimed.

        Raises:
            InvalidName: The worker id is not valid.

        """
        handles = await self.claim_batch(worker_id, 1)
        return handles[0] if handles else None

    async def claim_batch(self, worker_id: str, n: int) -> list[JobHandle]:
        """Claim up to `n` ready jobs, in the order of `claim_one`.

        One call returns at most 100,000 jobs, and none if `n` is 0 or less.

        Raises:
            InvalidName: The worker id is not valid.

        """
        runtime = self._runtime
        worker = check_label("worker id", worker_id)
        limit = min(check_i64("n", n), MAX_CLAIM)
        if limit > 0 and runtime.slot.taken:
            await runtime.wait_to_write("claim")
        session = runtime.session()
        if limit <= 0:
            return []
        jobs = await claim(runtime, session, self._wake[0], worker, limit)
        return [JobHandle(runtime, job) for job in jobs]

    @commits_in_steps
    async def ack_batch(self, handles_or_ids: Iterable[JobHandle | int], worker_id: str) -> int:
        """Delete finished jobs, in atomic batches of 1,000, and return how many.

        A handle counts only while its own claim is live. An id counts while `worker_id` holds any
        live claim on the job, even a later one. Duplicates and jobs that are unclaimed, settled or
        in another queue are ignored.

        Raises:
            InvalidName: The worker id is not valid.

        """
        worker = check_label("worker id", worker_id)
        handles: dict[JobHandle, None] = {}
        ids: dict[int, None] = {}
        for item in handles_or_ids:
            if not isinstance(item, JobHandle):
                ids[check_i64("job id", item)] = None
            elif item.may_settle(self._runtime, self._name):
                handles[item] = None
        self._runtime.session()
        acked = 0
        for kept in [handle for handle in handles if handle._keeping]:  # noqa: SLF001
            acked += await kept.ack()
            del handles[kept]
        for chunk in _chunks(handles):
            session = await self._runtime.writer("ack_batch")
            acked += await session.ack(self._name, list(map(_claim_of, chunk)))
            for settled in chunk:
                settled.mark_settled()
        numbers = sorted(ids)
        for start in range(0, len(numbers), CHUNK):
            session = await self._runtime.writer("ack_batch")
            acked += await session.ack_ids(self._name, numbers[start : start + CHUNK], worker)
        return acked

    @commits_in_steps
    async def release_batch(self, handles: Iterable[JobHandle]) -> int:
        """Release jobs without using an attempt, and return how many.

        If the call fails, handles whose release may have committed can no longer be used. The
        rest remain usable.
        """
        wanted = self._unsettled(handles, "release_batch")
        self._runtime.session()
        released = 0
        for chunk in _chunks(wanted):
            session = await self._runtime.writer("release_batch")
            for settled in chunk:
                settled.mark_settled()
            claims = list(map(_claim_of, chunk))
            try:
                released += await session.release(self._name, claims, wake=self._wake)
            except Exception as error:
                for handle in chunk if wrote_nothing(error) else ():
                    handle._settled = False  # noqa: SLF001
                raise
        return released

    @commits_in_steps
    async def heartbeat_batch(
        self, handles: Iterable[JobHandle], extend: int | timedelta
    ) -> list[JobHandle]:
        """Extend several claims and return the handles that were still live, in id order.

        Takes one round trip per 1,000 handles.
        """
        seconds = check_duration("extend", extend)
        wanted = self._unsettled(handles, "heartbeat_batch")
        self._runtime.session()
        live: list[JobHandle] = []
        while wanted:
            # The engine returns only job ids, so send at most one claim of each job per call.
            for chunk in _chunks({handle.job.id: handle for handle in wanted}.values()):
                session = await self._runtime.writer("heartbeat_batch", urgent=True)
                claims = list(map(_claim_of, chunk))
                extended = set(await session.extend(self._name, claims, seconds))
                for handle in chunk:
                    del wanted[handle]
                    if handle.job.id in extended:
                        live.append(handle)
        return sorted(live, key=_claim_of)

    def _unsettled(self, handles: Iterable[JobHandle], call: str) -> dict[JobHandle, None]:
        """Return the distinct handles of this queue that have no outcome yet."""
        checked = (_handle(item, call) for item in handles)
        return {each: None for each in checked if each.may_settle(self._runtime, self._name)}

    async def cancel(self, job_id: int) -> bool:
        """Delete a pending or running job and return whether it existed.

        This does not notify its worker, so a job that is already claimed may still start and
        finish. For a task's job, use `TaskRef.cancel` or `Fleet.cancel`.
        """
        number = check_i64("job_id", job_id)
        if deleted := await self._delete(number):
            for callback in self._runtime.on_cancel:
                callback(number)
        return deleted

    async def _delete(self, number: int) -> bool:
        job = await self._runtime.session().preview_job(self._name, number)
        if self._runtime.slot.taken:
            await self._runtime.wait_to_write("cancel")
        if job is not None and ref_of(job):
            cancellation = await Cancellation.prepare(self._runtime, (job,))
            now = int(await precise_now(self._runtime))
            return await atomically(self._runtime, lambda tx: delete(tx, job, cancellation, now))
        if job is not None and await is_open(self._runtime.session(), job):
            return await atomically(self._runtime, lambda session: cancel_run(session, job))
        return await self._runtime.session().delete_job(self._name, number)

    async def get_job(self, job_id: int) -> Job | None:
        """Return a pending, running or dead job of this queue, or `None`."""
        return await self._runtime.session().get_job(self._name, check_i64("job_id", job_id))

    @commits_in_steps
    async def sweep_expired(self) -> int:
        """Mark expired jobs as dead with the error `"expired"`, and return how many.

        Also deletes dead jobs past their retention. Works in atomic batches of 1,000. Call it
        regularly: only the queues of tasks are swept automatically.
        """
        return await self._sweep(running=True)

    def wakes(self, stop: StopToken | None = None) -> Attaching[WakeReceiver]:
        """Subscribe to wakes that signal that a job may be ready to claim.

        A wake follows an enqueue, a retry, a due time or an expired claim. The subscription starts
        when `await` or `async with` returns, and `stop` ends it.
        """

        async def attach() -> WakeReceiver:
            self._runtime.session()
            subscription = await self._runtime.queue_wakes.attach_queue(self._name)
            return WakeReceiver(self._runtime, subscription, stop, self._name)

        return Attaching(attach)

    async def stats(self) -> QueueStats:
        """Count the queue's jobs by state, from one snapshot."""
        return await self._runtime.session().stats(self._name)

    async def jobs(
        self, state: JobState | str | None = None, limit: int = 100, after_id: int = 0
    ) -> list[Job]:
        """List up to `limit` jobs after `after_id` in id order; pending and running by default.

        Raises:
            InvalidArgument: `state` is not a `JobState`.

        """
        wanted = None if state is None else _state(state)
        if wanted is JobState.DEAD:
            return await self.dead_jobs(limit, after_id)
        extent = check_i64("limit", limit)
        after = check_i64("after_id", after_id)
        session = self._runtime.session()
        return await session.list_jobs(self._name, wanted, extent, after) if extent > 0 else []

    async def dead_jobs(self, limit: int = 100, after_id: int = 0) -> list[Job]:
        """List up to `limit` dead jobs after `after_id`, in id order."""
        extent = check_i64("limit", limit)
        after = check_i64("after_id", after_id)
        session = self._runtime.session()
        return await session.list_dead(self._name, extent, after) if extent > 0 else []

    async def redrive(self, job_id: int) -> int | None:
        """Enqueue a dead job again and return its new id, or `None` if it is not found.

        The new job replaces the dead one, is ready immediately and does not expire. If it is in a
        group, it starts after the jobs that are already in that group.

        A task's job that died after it was asked to stop is cancelled instead, and counts as not
        found.
        """
        number = check_i64("job_id", job_id)
        job = await self._runtime.session().get_job(self._name, number)
        if self._runtime.slot.taken:
            await self._runtime.wait_to_write("redrive")
        # A task's job that dies after the read above could have a cancel request.
        if job and ref_of(job) and job.died_at is None:
            return None
        if job and await complete_cancels(self._runtime, (job,)):
            return None
        if job and (group_of(job.headers) or await has_requests(self._runtime, job)):
            return await atomically(self._runtime, lambda session: redrive(session, job))
        if job is not None and not ref_of(job) and await is_open(self._runtime.session(), job):
            return await atomically(self._runtime, lambda session: redrive_run(session, job))
        return await self._runtime.session().redrive(self._name, number, wake=self._wake)

    @commits_in_steps
    async def purge_dead(self, before: int | datetime | None = None) -> int:
        """Delete all dead jobs, or those that died before a time, and return how many.

        Works in atomic batches of 1,000. The time is rounded down to a whole second.
        """
        horizon = None
        if before is not None:
            horizon = check_i64("before", unix_time("before", before, round_up=False))
        purged = await cancel_before_purge(self._runtime, self._name, horizon)
        await purge_logs(self._runtime, self._name, horizon)
        while True:
            session = await self._runtime.writer("purge_dead")
            count = await session.purge_dead(self._name, horizon, CHUNK)
            purged += count
            if count < CHUNK:
                return purged

    async def _sweep(self, *, running: bool) -> int:
        """Do the work of `sweep_expired`. Unless `running` is true, spare the running jobs."""
        moved, count = 0, CHUNK
        while count == CHUNK:
            session = await self._runtime.writer("sweep_expired")
            count = await (session.sweep if running else session.sweep_unclaimed)(self._name, CHUNK)
            moved += count
        while await self._purge_retired() == CHUNK:
            pass
        return moved

    async def _purge_retired(self) -> int:
        session = await self._runtime.writer("sweep_expired")
        return await session.purge_retired(self._name, CHUNK)


@final
class Queue(JobSource):
    """A named queue. The handle's options are copied onto the jobs it enqueues.

    To enqueue in a transaction, use `tx.enqueue_tx(queue, payload)`.
    """

    __slots__ = ("_resolver", "_spec")

    def __init__(self, runtime: Runtime, name: str, resolver: OptionResolver) -> None:
        super().__init__(runtime, name)
        self._resolver = resolver
        self._spec = resolver.resolve()

    @write_in(None)
    async def enqueue(self, payload: Any, opts: EnqueueOpts | None = None) -> int:
        """Enqueue a job, commit it and return its id.

        Raises:
            CodecError: A payload cannot be encoded as JSON, or the headers are not valid.

        """
        runtime = self._runtime
        data, spec = encode_job(payload, self.spec(opts, runtime))
        if runtime.slot.taken:
            await runtime.wait_to_write("enqueue", "enqueue_tx")
        session = runtime.session()
        return (await session.insert_jobs(self._name, (data,), spec, wake=self._wake))[0]

    @write_in(None)
    async def enqueue_many(
        self, payloads: Iterable[Any], opts: EnqueueOpts | None = None
    ) -> list[int]:
        """Enqueue jobs atomically in one round trip, and return their ids in input order.

        Raises:
            CodecError: A payload cannot be encoded as JSON, or the headers are not valid.

        """
        runtime = self._runtime
        batch = Batch.encode(self._name, payloads, self.spec(opts, runtime))
        if runtime.slot.taken:
            await runtime.wait_to_write("enqueue_many", "enqueue_many_tx")
        if batch.needs_transaction:
            return await atomically(runtime, batch.insert)
        return await batch.insert(runtime.session())

    def spec(self, opts: EnqueueOpts | None, runtime: Runtime) -> JobSpec:
        """Combine `opts` with this handle's options into the values stored with a job.

        Raises:
            InvalidArgument: `runtime` belongs to another store, or an option is not a 64-bit
                integer.
            CodecError: The headers are not valid.

        """
        self._check_store(runtime)
        return self._spec if opts is None else self._resolver.resolve(opts)

    def _check_store(self, runtime: Runtime) -> None:
        if runtime is not self._runtime:
            raise InvalidArgument(
                f"queue {self._name!r} belongs to another store; pass its name or a handle "
                "from the transaction's store"
            )


class Wrapper(Protocol):
    """A `SyncQueue`, or an application's wrapper that forwards attributes to one."""

    @property
    def wrapped(self) -> Queue:
        """The asynchronous handle."""


def unwrapped(queue: str | Queue | Wrapper) -> str | Queue:
    """Return the `Queue` behind a synchronous handle, or any other value unchanged."""
    if isinstance(queue, (str, Queue)):
        return queue
    return cast("str | Queue", getattr(queue, "wrapped", queue))


_claim_of = attrgetter("_claim")


def _chunks(handles: Iterable[JobHandle]) -> list[list[JobHandle]]:
    """Sort handles by job id and split them into one list per engine call."""
    ordered = sorted(handles, key=_claim_of)
    return [ordered[start : start + CHUNK] for start in range(0, len(ordered), CHUNK)]


def _handle(item: object, call: str) -> JobHandle:
    if isinstance(item, JobHandle):
        return item
    detail = f"{call} takes job handles, not {type(item).__name__}"
    raise InvalidArgument(detail) from TypeError(detail)


def _state(state: JobState | str) -> JobState:
    try:
        return JobState(state)
    except ValueError as error:
        raise InvalidArgument("state must be 'pending', 'processing', 'dead' or None") from error
