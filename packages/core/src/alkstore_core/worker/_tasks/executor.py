"""Call a task's function for claimed jobs, and store their outcomes."""

from __future__ import annotations

import asyncio
import time
import traceback
from typing import TYPE_CHECKING, Final

from alkstore_core._policy.error_text import storable_error
from alkstore_core._records import record, ref_of
from alkstore_core.errors import CodecError, DatabaseError
from alkstore_core.worker._exceptions import Retry, Snooze
from alkstore_core.worker._handlers import _answer
from alkstore_core.worker._outcomes import Outcome
from alkstore_core.worker._tasks import keys
from alkstore_core.worker._tasks.context import Delivery, current_delivery
from alkstore_core.worker._tasks.producer import CallOptions, NewJob

if TYPE_CHECKING:
    from alkstore_core._records import Records
    from alkstore_core.jobs import JobHandle
    from alkstore_core.spi import RecordWrite
    from alkstore_core.worker._tasks.definition import Definition
    from alkstore_core.worker._threads import Threads

KEPT_ERRORS: Final = 25
TRACEBACK_CHARS: Final = 16_384
DEPLOY_DELAY_S: Final = 60
"""The retry delay for arguments that only a newer worker may understand."""


class Executor:
    """Runs the jobs of one task. Call `invoke`, then `ended`, then `flush` before settling."""

    def __init__(self, records: Records, task: Definition, threads: Threads) -> None:
        self._records = records
        self._task = task
        self._signature = task.signature
        self._threads = threads
        self._deliveries: dict[JobHandle, Delivery] = {}
        self._cancelled: frozenset[str] = frozenset()
        self._outcomes: dict[str, RecordWrite] = {}
        self._errors: dict[str, RecordWrite] = {}

    async def invoke(self, handle: JobHandle) -> object:
        """Run one attempt."""
        job, task = handle.job, self._task
        if not (ref := ref_of(job)):
            await self._adopt(handle)
            return None
        delivery = Delivery(self._records.store, job, ref, task.status_ttl)
        self._deliveries[handle] = delivery
        if job.attempts > 1 or keys.UNIQUE_HEADER in (job.headers or ()):
            await self._prepare(delivery)
        delivery.cancel_seen = delivery.cancel_requested or ref in self._cancelled
        if delivery.cancel_seen:
            return None
        try:
            args, kwargs = self._signature.decode(job.payload)
        except CodecError as error:
            raise Retry(str(error), DEPLOY_DELAY_S) from error
        current_delivery.set(delivery)
        try:
            if task.is_async:
                delivery.interruptible = asyncio.current_task()
                value = await task.function(*args, **kwargs)
            else:
                value = await self._threads.run(lambda: task.function(*args, **kwargs))
        except (Exception, asyncio.CancelledError):
            if not delivery.cancel_requested:
                raise
            delivery.cancel_seen = True
            return None
        finally:
            delivery.interruptible = None
        if value is not None:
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

    def ended(self, handle: JobHandle, outcome: Outcome, error: BaseException | None) -> None:
        """Queue the records that describe how an attempt ended."""
        delivery = self._deliveries.pop(handle, None)
        task, job = self._task, handle.job
        if outcome is Outcome.ACKED:
            # A first attempt that used none of these features costs no write.
            if delivery is not None and (
                task.keep_result
                or delivery.has_progress
                or delivery.cancel_requested
                or delivery.cancel_seen
                or job.attempts > 1
            ):
                state = "cancelled" if delivery.cancel_seen else "succeeded"
                value = {"task": task.name, "state": state, "attempts": job.attempts}
                if task.keep_result:
                    value["result"] = delivery.result
                key = keys.job(delivery.ref, "outcome")
                self._outcomes[key] = record(key, value, task.status_ttl)
        elif outcome in {Outcome.RETRIED, Outcome.DEAD} and (ref := ref_of(job)):
            text = "".join(traceback.format_exception(error))[-TRACEBACK_CHARS:]
            failure = {
                "attempt": job.attempts,
                "at": time.time(),
                "error": storable_error(error),
                "traceback": text.encode("utf-8", "backslashreplace").decode(),
            }
            key = keys.job(ref, f"error/{job.attempts % KEPT_ERRORS}")
            self._errors[key] = record(key, failure, task.status_ttl, ref)

    async def flush(self) -> None:
        """Commit the queued records. Those that fail stay queued."""
        while queued := self._outcomes or self._errors:
            session = await self._records.writer()
            writes = list(queued.values())
            if queued is self._outcomes:
                # The first outcome stands if the job runs again after a crash.
                await session.add_records(writes)
            else:
                await session.put_records(writes)
            for write in writes:
                del queued[write.key]

    async def _prepare(self, delivery: Delivery) -> None:
        """Free a key that is unique until the start, and look for an earlier cancellation."""
        job = delivery.job
        try:
            if (key := (job.headers or {}).get(keys.UNIQUE_HEADER)) is not None:
                session = await self._records.writer()
                await session.delete_record(keys.unique(job.queue, key), delivery.ref)
            if job.attempts > 1 and await self._records.get(keys.CANCELS + delivery.ref):
                delivery.cancel_requested = True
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
