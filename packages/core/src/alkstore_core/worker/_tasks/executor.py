"""Call a task's function for claimed jobs, and store their outcomes."""

from __future__ import annotations

import asyncio
import json
import logging
import time
import traceback
from functools import partial
from typing import TYPE_CHECKING, Final

from alkstore_core._policy.error_text import storable_error
from alkstore_core._records import record, ref_of
from alkstore_core.errors import CodecError, DatabaseError
from alkstore_core.spi import RecordWrite
from alkstore_core.worker._exceptions import Retry, Snooze
from alkstore_core.worker._handlers import _answer
from alkstore_core.worker._logs import event
from alkstore_core.worker._outcomes import Outcome
from alkstore_core.worker._tasks import keys
from alkstore_core.worker._tasks.context import Delivery, current_delivery
from alkstore_core.worker._tasks.producer import CallOptions, NewJob, free_key

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_core._records import Records
    from alkstore_core.jobs import JobHandle
    from alkstore_core.values import Job
    from alkstore_core.worker._tasks.definition import Definition
    from alkstore_core.worker._threads import Threads

KEPT_ERRORS: Final = 25
TRACEBACK_CHARS: Final = 16_384
DEPLOY_DELAY_S: Final = 60
"""The retry delay for arguments that only a newer worker may understand."""
DEPLOY_S: Final = 3600
"""Such a job keeps its last attempt until it is this old."""

_DATA: Final = frozenset({type(None), bool, int, float, str, list, dict})

_log = logging.getLogger("alkstore_core.worker.tasks")


class Executor:
    """Runs the jobs of one task. Call `invoke`, then `ended`, then `flush` before settling."""

    def __init__(self, records: Records, task: Definition, threads: Threads) -> None:
        self._records = records
        self._task = task
        self._signature = task.signature
        self._named = f'"task":{json.dumps(task.name)}'
        self._threads = threads
        self._deliveries: dict[JobHandle, Delivery] = {}
        self._cancelled: frozenset[str] = frozenset()
        self._outcomes: dict[str, RecordWrite] = {}
        self._details: dict[str, RecordWrite] = {}
        self._progressed: set[Delivery] = set()
        self._on_report = self._note_progress  # Bound once instead of for each job.
        self._flushing = asyncio.Lock()
        self.on_progress: Callable[[], object] = lambda: None
        """Called from any thread when there is progress to `flush`."""

    async def invoke(self, handle: JobHandle) -> object:
        """Run one attempt."""
        job, task = handle.job, self._task
        if not (ref := ref_of(job)):
            await self._adopt(handle)
            return None
        delivery = Delivery(self._records.store, job, ref, self._on_report)
        self._deliveries[handle] = delivery
        if keys.UNIQUE_HEADER in (job.headers or ()) and not task.rate:
            await self._free_key(job)
        delivery.cancel_seen = delivery.cancel_requested or ref in self._cancelled
        if delivery.cancel_seen:
            return None
        try:
            args, kwargs = self._signature.decode(job.payload)
        except CodecError as error:
            raise _undecodable(job, error) from error
        current_delivery.set(delivery)
        try:
            if task.is_async:
                delivery.interruptible = asyncio.current_task()
                value = await task.function(*args, **kwargs)
            else:
                value = await self._threads.run(partial(task.function, *args, **kwargs))
        except (Exception, asyncio.CancelledError):
            if not delivery.cancel_requested:
                raise
            delivery.cancel_seen = True
            return None
        finally:
            delivery.interruptible = None
        if type(value) not in _DATA:
            _answer(value, "task")
        if task.keep_result is not None and not delivery.cancel_seen:
            delivery.result = self._signature.encode_result(value)
        return value

    def cancel(self, refs: frozenset[str]) -> None:
        """Stop the running jobs among `refs`, and skip those that start later."""
        self._cancelled = refs
        for delivery in self._deliveries.values():
            if delivery.ref in refs and not delivery.cancel_requested:
                delivery.cancel_requested = True
                if delivery.interruptible is not None:
                    delivery.cancel_seen = True
                    delivery.interruptible.cancel("the job was cancelled")

    def interrupt(self, handle: JobHandle) -> None:
        """Tell a plain function that its attempt no longer counts."""
        if handle in self._deliveries:
            self._deliveries[handle].overdue = True

    def ended(self, handle: JobHandle, outcome: Outcome, error: BaseException | None) -> None:
        """Queue the records that describe how an attempt ended."""
        delivery = self._deliveries.pop(handle, None)
        task, job = self._task, handle.job
        if delivery is not None and delivery.cancel_seen:
            handle._settled_as = "released"  # noqa: SLF001 - the history must not count a success.
        if self._progressed:
            self._queue_progress()
        if outcome is Outcome.ACKED:
            # A first attempt that used none of these features costs no write.
            if delivery is not None and (
                task.keep_result
                or delivery.progress
                or delivery.cancel_requested
                or delivery.cancel_seen
                or job.attempts > 1
            ):
                state = "cancelled" if delivery.cancel_seen else "succeeded"
                result = f',"result":{delivery.result}' if task.keep_result else ""
                value = f'{{{self._named},"state":"{state}","attempts":{job.attempts}{result}}}'
                key = keys.job(delivery.ref, "outcome")
                self._outcomes[key] = RecordWrite(key, value, delivery.ref, task.status_ttl)
        elif outcome in {Outcome.RETRIED, Outcome.DEAD} and (ref := ref_of(job)):
            text = "".join(traceback.format_exception(error))[-TRACEBACK_CHARS:]
            failure = {
                "attempt": job.attempts,
                "at": time.time(),
                "error": storable_error(error),
                "traceback": text.encode("utf-8", "backslashreplace").decode(),
            }
            key = keys.job(ref, f"error/{job.attempts % KEPT_ERRORS}")
            self._details[key] = record(key, failure, task.status_ttl, ref)

    @property
    def has_records(self) -> bool:
        """Whether any record is not committed yet."""
        return bool(self._outcomes or self._details or self._progressed)

    async def flush(self) -> None:
        """Commit the records that were queued before this call. Those that fail stay queued."""
        self._queue_progress()
        async with self._flushing:
            for queued in (self._outcomes, self._details):
                if not (writes := dict(queued)):
                    continue
                if queued is self._outcomes:
                    await self._add_outcomes(writes)
                else:
                    await (await self._records.writer()).put_records(list(writes.values()))
                for key, write in writes.items():
                    if queued[key] is write:
                        del queued[key]

    async def _add_outcomes(self, writes: dict[str, RecordWrite]) -> None:
        records = self._records
        if await (await records.writer()).add_records(list(writes.values())) < len(writes):
            # A job ran again after a crash. Its first outcome stands, and is kept from now on.
            first = {s.key: s.value for s in await records.reader().get_records(list(writes))}
            renewed = [w._replace(value=first.get(key, w.value)) for key, w in writes.items()]
            await (await records.writer()).put_records(renewed)

    def _note_progress(self, delivery: Delivery) -> None:
        if delivery not in self._progressed and not delivery.overdue:
            self._progressed.add(delivery)
            self.on_progress()

    def _queue_progress(self) -> None:
        # Handler threads add to the set meanwhile.
        for delivery in self._progressed.copy():
            self._progressed.remove(delivery)
            key = keys.job(delivery.ref, "progress")
            self._details[key] = record(key, delivery.progress, self._task.status_ttl, delivery.ref)

    async def _free_key(self, job: Job) -> None:
        try:
            await free_key(self._records, job)
        except DatabaseError as error:
            raise Snooze(1) from error

    async def _adopt(self, handle: JobHandle) -> None:
        """Replace a job enqueued by hand with one that has a ref and the task's options."""
        job = handle.job
        options: CallOptions = {"priority": job.priority, "headers": job.headers}
        options["run_at"] = job.run_at
        if job.expires_at is not None:
            options["expires"] = job.expires_at - (job.claimed_at or job.run_at)
        async with self._records.transaction() as session:
            if await session.ack(job.queue, (handle.claim,)):
                await NewJob(self._task, job.payload, options).write(session)
        handle.mark_settled()
        handle._settled_as = "released"  # noqa: SLF001 - the history must not count a success.


def _undecodable(job: Job, error: CodecError) -> Exception:
    if job.attempts < job.max_attempts or (job.claimed_at or 0) - job.created_at >= DEPLOY_S:
        return Retry(str(error), DEPLOY_DELAY_S)
    extra = event("job.undecodable", queue=job.queue, job_id=job.id)
    _log.warning("job %d is postponed for a newer worker: %s", job.id, error, extra=extra)
    return Snooze(DEPLOY_DELAY_S)
