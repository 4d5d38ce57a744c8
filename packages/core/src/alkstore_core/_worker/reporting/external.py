"""Report another framework's worker in the records that alkstore's own workers write."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import math
import os
from collections import Counter, deque
from itertools import islice
from typing import TYPE_CHECKING, Any, Final, Literal, NamedTuple

from attrs import evolve

from alkstore_core._attempts.decision import TRACEBACK_CHARS
from alkstore_core._attempts.outcomes import Setback
from alkstore_core._state import keys
from alkstore_core._state.frameworks import call_in
from alkstore_core._state.raised import index_records
from alkstore_core._state.started import LOST, ended_record, started_record, take_lost
from alkstore_core._state.statistics.minutes import shared_name
from alkstore_core._state.statistics.setbacks import KEEP_S, first_line
from alkstore_core._store.job_records.finished import finished_job
from alkstore_core._store.process.timers import Retrier
from alkstore_core._store.records import OptionalRecords, record
from alkstore_core._tasks.definition.definition import retention_of
from alkstore_core._worker.reporting.activity import Activity
from alkstore_core._worker.reporting.reporter import reporting
from alkstore_core.errors import Closed, NotSupported
from alkstore_core.headers import is_ref
from alkstore_core.support.lazy import import_postponed
from alkstore_core.support.logs import enable_loggers, event
from alkstore_core.support.outages import OutageLog, outages_of
from alkstore_core.support.policy.error_text import storable_error
from alkstore_core.support.sizes import RECORD_BATCH_BYTES, in_batches
from alkstore_core.support.stored_names import ACKED_HEADER, ERROR_PART, LAST_ERROR_PART, REF_HEADER

if TYPE_CHECKING:
    from collections.abc import Callable, Collection
    from datetime import timedelta

    from alkstore_core._store.store import Store
    from alkstore_core.spi import FinishedJob
    from alkstore_core.values import Job

    Status = Callable[[], tuple[Collection[str], int, bool]]

WRITE_S: Final = 0.2
"""Seconds between writes. A job that ends sooner may never be listed as running."""
RENEW_S: Final = 8
CLOSE_S: Final = 5
BATCH: Final = 64
MAX_UNSAVED: Final = 20_000
MAX_UNSAVED_BYTES: Final = 256 * 2**20

_log = logging.getLogger("alkstore_core.worker.fleet")

# Only a worker that is starting imports this module. Celery's then freezes the garbage collector
# and forks, before it has created an `ExternalWorker`.
import_postponed()


class _Ended(NamedTuple):
    job: Job
    state: Literal["succeeded", "failed", "cancelled"]
    began: float | None
    at: float
    ref: str | None
    error: str | None
    traceback: str
    task: str | None = None
    run_time: float | None = None
    is_fault: bool = False


class ExternalWorker:
    """Shows a worker of another framework, its jobs and their statistics to the operator tools.

    The framework claims jobs as `worker_id` and acknowledges them itself. It calls `started` and
    `ended` from any thread, and `run` stores those changes about 0.2 seconds later.

    Args:
        store: An open store.
        name: The start of `worker_id`.
        status: Returns the worker's queues, its concurrency, and whether it is shutting down.
        describe: Returns a finished job as it should be kept, its task name and its arguments.
        keep_finished: How long to keep finished jobs. By default, none are kept.
        tasks: The names of the tasks that the worker can run, for the list of tasks.

    Raises:
        InvalidArgument: `keep_finished` is not a duration.
        NotSupported: `keep_finished` is set, and the store has no table of finished jobs.

    """

    def __init__(
        self,
        store: Store,
        name: str,
        *,
        status: Status,
        describe: Callable[[Job], tuple[Job, str, Any]],
        keep_finished: float | timedelta | str | None = None,
        tasks: Collection[str] = (),
    ) -> None:
        self.worker_id: str = f"{name}:{os.getpid()}:{os.urandom(4).hex()}"
        self._store, self._records, self._describe = store, OptionalRecords(store), describe
        self.retention: int = retention_of(keep_finished) or 0
        """`keep_finished` in seconds, or 0 if no jobs are kept."""
        if self.retention and not self._records.runtime.engine.keeps_finished:
            raise NotSupported(
                "keep_finished is set, but this store has no table of finished jobs; upgrade its "
                "schema, or turn keep_finished off"
            )
        self._activity = _Activity(self.worker_id, status, tasks)
        # Other threads change `_running`, `_starts` and `_ends`. `_running` is keyed by `id(job)`,
        # because two attempts of one job may run at once.
        self._running: dict[int, tuple[Job, float, str | None]] = {}
        self._starts: deque[tuple[Job, float]] = deque(maxlen=MAX_UNSAVED)
        self._ends: deque[_Ended] = deque(maxlen=MAX_UNSAVED)
        self._unsaved: deque[_Ended] = deque(maxlen=MAX_UNSAVED)
        self._renewed_at, self._clock_offset = -math.inf, 0.0
        self._unsaved_bytes = self._dropped = 0  # Approximate, as threads race.
        self._checked_at = -math.inf

    def started(self, job: Job, *, ref: str | None = None) -> None:
        """List a job as running until `ended` is called with the same object.

        Pass `ref` if the job will not be delivered again. If this worker dies, another worker then
        stores the job as a failed one under that ref.
        """
        start = self._running[id(job)] = job, self._store.mark(), ref
        self._starts.append(start[:2])

    def ended(
        self,
        job: Job,
        state: Literal["succeeded", "failed", "cancelled"],
        *,
        ref: str | None = None,
        error: BaseException | str | None = None,
        traceback: str = "",
        task: str | None = None,
        run_time: float | None = None,
        is_fault: bool = False,
    ) -> None:
        """Count the outcome of a job, which need not have started.

        The job is kept under `ref`, which has 32 hexadecimal digits. Omit `ref` if the job will run
        again or becomes a dead job. With `task`, the outcome counts for that task as well as for
        the queue. `run_time` is in seconds, and is by default the time since `started`. A failure
        without an `error` is a retry that the task has asked for. Set `is_fault` if the job has
        failed for good, with an error that its task does not expect.
        """
        began = self._running.get(id(job), (job, None))[1]
        text = None if error is None else storable_error(error)
        at = self._store.mark()
        end = _Ended(job, state, began, at, ref, text, traceback, task, run_time, is_fault)
        if self._unsaved_bytes > MAX_UNSAVED_BYTES:
            end = end._replace(job=evolve(job, payload=b""), ref=None)
            self._dropped += bool(ref)
        self._unsaved_bytes += len(end.job.payload)
        self._ends.append(end)
        self._running.pop(id(job), None)

    async def run(self) -> None:
        """Report until cancelled, and then store the last changes. Failed writes are retried."""
        enable_loggers()
        text = "cannot report jobs, retrying: %s"
        report = OutageLog(outages_of(self._store), _log, event("fleet.refused"), text)
        retrier = Retrier(report, errors=Exception, fatal=(Closed,))
        async with reporting(self._store, self._activity, lambda _: None):
            try:
                while True:
                    await asyncio.sleep(WRITE_S)
                    await retrier.call(self._keep_lost)
                    await retrier.call(self._write)
            finally:
                self._running = {key: each for key, each in self._running.copy().items() if each[2]}
                with contextlib.suppress(Exception):
                    await asyncio.wait_for(self._write(), CLOSE_S)

    async def _keep_lost(self) -> None:
        """Store the running jobs of dead workers as failed. `_write` then stops listing them."""
        if not self.retention or self._store.mark() - self._checked_at < RENEW_S:
            return
        for job in await take_lost(self._records, RENEW_S):
            ref, began = (job.headers or {}).get(ACKED_HEADER, ""), job.claimed_at or 0
            now = await self._store.now()
            # The worker may have died before it deleted the row, or after it kept the outcome.
            row = await self._records.reader().get_job(job.queue, job.id)
            kept = await self._records.reader().get_finished((ref,), brief=True)
            if ref and not row and all(each.job_id < job.id for each in kept):
                # Never retry this write without those checks: it could replace the real outcome.
                lost = self._row(end := _Ended(job, "failed", began, now, ref, LOST, ""), 0)
                await self._keep([lost])
                self._activity.count(end._replace(task=lost.task), None)
            self._activity.listed[job.id, job.attempts] = job
        self._checked_at = self._store.mark()

    async def _write(self) -> None:
        listed = self._activity.listed
        if not (self._starts or self._ends or self._unsaved or self._running or listed):
            return
        renewed_at, self._renewed_at = self._renewed_at, -math.inf  # Renew all after a failure.
        if renew := self._store.mark() - renewed_at >= RENEW_S:
            now, renewed_at = await self._records.runtime.measure_clock(), self._store.mark()
            self._clock_offset = now - renewed_at
        running = {(each[0].id, each[0].attempts): each for each in self._running.copy().values()}
        self._count()
        # Keep a job before it stops being listed, so that a search finds one or the other.
        while self._unsaved:
            sized = ((each, len(each.job.payload)) for each in islice(self._unsaved, BATCH))
            ends = next(in_batches(sized, RECORD_BATCH_BYTES))
            rows = [self._row(end, self._clock_offset) for end in ends]
            await self._keep(rows)
            for _ in rows:
                self._unsaved_bytes -= len(self._unsaved.popleft().job.payload)
        writes = [ended_record(listed[key]) for key in listed.keys() - running]
        for key, (job, began, ref) in running.items():
            if renew or key not in listed:
                at, headers = int(began + self._clock_offset), {ACKED_HEADER: ref} if ref else None
                listed.setdefault(key, evolve(job, claimed_at=at, headers=headers))
                writes.append(started_record(listed[key], self.retention))
        for batch in in_batches(((each, len(each.value)) for each in writes), RECORD_BATCH_BYTES):
            await (await self._records.writer()).put_records(batch)
        self._activity.listed, self._renewed_at = {key: listed[key] for key in running}, renewed_at

    async def _keep(self, rows: list[FinishedJob]) -> None:
        if index := index_records(rows, self.retention):
            await (await self._records.writer()).put_records(index)
        await (await self._records.writer()).keep_finished(rows)

    def _count(self) -> None:
        for _ in range(len(self._starts)):
            job, began = self._starts.popleft()
            wait = max(int(began + self._clock_offset) - max(job.run_at, job.created_at), 0)
            totals = self._activity.totals[job.queue]
            totals.started += 1
            totals.wait_sum += wait
            totals.wait_max = max(totals.wait_max, wait)
        for _ in range(len(self._ends)):
            end = self._ends.popleft()
            if end.began is not None and end.state != "cancelled":
                seconds = end.at - end.began if end.run_time is None else end.run_time
                self._activity.count(end, seconds)
            if end.ref and self.retention:
                self._dropped += len(self._unsaved) == MAX_UNSAVED
                self._unsaved.append(end)
        self._unsaved_bytes = sum(len(each.job.payload) for each in self._unsaved)
        if dropped := self._dropped:
            self._dropped, text = 0, "%d finished jobs were not kept: too many wait to be stored"
            _log.warning(text, dropped, extra=event("fleet.refused"))

    def _row(self, end: _Ended, clock_offset: float) -> FinishedJob:
        began = None if end.began is None else end.began + clock_offset
        job, task, arguments = self._describe(end.job)
        at, call, timeline = end.at + clock_offset, (task, arguments), None
        job = evolve(
            job,
            headers={**(job.headers or {}), REF_HEADER: end.ref or ""},
            attempts=job.attempts - (began is None and end.state == "cancelled"),
            last_error=end.error or job.last_error,
        )
        if end.state == "failed":
            attempt = {"attempt": job.attempts, "worker": job.worker_id, "from": began, "at": at}
            error = {"error": end.error, "traceback": end.traceback[-TRACEBACK_CHARS:]}
            timeline = {f"{ERROR_PART}1": attempt | error}
        return finished_job(job, end.state, "", None, self.retention, began, at, call, timeline)


class _Activity(Activity):
    """The `Activity` of an `ExternalWorker`, which has no routes and handles pauses itself."""

    def __init__(self, worker_id: str, status: Status, tasks: Collection[str]) -> None:
        super().__init__(worker_id, (), (), (), lambda _: None, lambda _: None)
        self.listed: dict[tuple[int, int], Job] = {}
        self._status, self.shared_tasks = status, sorted(tasks)

    def count(self, end: _Ended, seconds: float | None) -> None:
        """Count an attempt that has succeeded or failed, for its queue and for its task."""
        queue, task, state = end.job.queue, end.task, end.state
        names = (queue, shared_name(queue, task)) if task else (queue,)
        for name in names:
            # Create the histogram even without a run time: readers find a task's queues by it.
            totals, times = self.totals[name], self.run_times[name]
            totals.succeeded += state == "succeeded"
            totals.failed += state == "failed"
            if seconds is not None:
                times.count(seconds)
        if state == "failed":
            error = end.error or "the task has asked for a retry"
            key = keys.job(_ref_of(end), LAST_ERROR_PART)
            key = self.keep(record(key, {"error": first_line(error)}, KEEP_S))
            setback = Setback("failed", error, key, is_requested=end.error is None)
            self.setbacks.failed(
                names[-1], end.job, setback, self.monotonic(), is_final=end.error is not None
            )
            if end.is_fault:
                self.setbacks.died(names[-1], setback, self.monotonic())

    def running(self) -> list[Job]:
        return list(self.listed.values())

    def queues(self) -> list[tuple[str, str, int, int, bool]]:
        queues, slots, stopping = self._status()
        counts = Counter(job.queue for job in self.running())
        return [(q, self.worker_id, slots, counts[q], stopping) for q in {*queues, *counts}]

    def describe(self) -> dict[str, Any]:
        queues, slots, self.stopping = self._status()
        busy = slots if len(self.listed) >= slots else None
        own = {"queues": sorted(queues), "busy": busy, "shared_tasks": self.shared_tasks or None}
        return super().describe() | own


def _ref_of(end: _Ended) -> str:
    """Return the ref under which a job is kept, or will be once it no longer retries."""
    if end.ref:
        return end.ref
    name = call.id if (call := call_in(end.job.payload)) else str(end.job.id)
    return digits if is_ref(digits := name.replace("-", "").lower()) else keys.digest(name)
