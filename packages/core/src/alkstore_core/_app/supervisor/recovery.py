"""Return the jobs of a dead process to their queues, and count them in the statistics."""

from __future__ import annotations

import asyncio
import json
import logging
import platform
from collections import defaultdict
from typing import TYPE_CHECKING, Final
from weakref import WeakKeyDictionary

from alkstore_core._app.activity import reported_queue
from alkstore_core._attempts.decision import ONE_START, Decision, Failure, decide
from alkstore_core._attempts.exceptions import Retry
from alkstore_core._attempts.outcomes import Outcome, Setback
from alkstore_core._state.crash_loops import save_crash_loop
from alkstore_core._state.statistics.failures import (
    KEEP_S,
    attempt_record,
    error_key,
    failure_record,
)
from alkstore_core._state.statistics.history import Totals, contribution
from alkstore_core._state.statistics.minutes import MINUTE
from alkstore_core._state.statistics.setbacks import SUPERVISOR
from alkstore_core._store.job_records.history import CRASHED
from alkstore_core._store.jobs import JobHandle
from alkstore_core._store.process.timers import Retrier
from alkstore_core._store.queues import JobSource
from alkstore_core._store.records import OptionalRecords, Records, new_id
from alkstore_core._worker.jobs.immediate import ImmediateCompleter
from alkstore_core._worker.jobs.large import TOO_LARGE
from alkstore_core._worker.reporting.setbacks import RecentCounts, Setbacks
from alkstore_core._worker.state import Executor, QueueGroup, Route, Run
from alkstore_core.support.logs import event, job_event, source
from alkstore_core.support.names import split_task_queue
from alkstore_core.support.outages import OutageLog
from alkstore_core.support.policy.backoff import backoff_delay
from alkstore_core.support.shards import active_shard
from alkstore_core.support.stored_names import WORKER_PREFIX
from alkstore_core.values import JobState

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Iterable

    from alkstore_core._app.supervisor.process import Report
    from alkstore_core._store.store import Store
    from alkstore_core.spi import Settlement
    from alkstore_core.values import Job

PAGE: Final = 50

_setbacks: Final[WeakKeyDictionary[Store, Setbacks]] = WeakKeyDictionary()
"""What a supervisor reports for all its dead processes, so that a crash loop has one record."""

_log = logging.getLogger("alkstore_core.worker.supervisor")


async def recover(
    store: Store, report: Report, cause: str, *, was_stopped: bool = False, loop_cause: str = ""
) -> None:
    """Fail the current attempt of each job that a dead process had claimed, and free its leases.

    The jobs are looked up in the database, because the process may have died before it could report
    a claim. Database errors are retried indefinitely.

    A job that had timed out is retried after its backoff, and the others at once. `was_stopped`
    means that the supervisor stopped the process, which did not crash. In that case the attempt
    counts only for jobs that timed out or may start only once. `loop_cause` is how it ended, if it
    is in a crash loop.
    """
    records, executor = Records(store), _DeadProcess("supervisor", lambda _: asyncio.sleep(0))
    timeouts = {(queue, job_id): (timeout, cap) for queue, job_id, timeout, cap in report.stuck}
    refunded = {(queue, job_id) for queue, job_id in report.refunded}
    failed: list[Job] = []

    def decision_for(job: Job) -> Decision:
        key = (reported_queue(active_shard.get(), job.queue), job.id)
        timeout, cap = timeouts.get(key, (None, 0))
        if key in refunded or not job.attempts:
            return decide(job, Retry(job.last_error, 0))._replace(failure=None)
        may_restart = job.max_attempts > 1 or split_task_queue(job.queue)[0] in report.workflows
        # A step that has hung has used an attempt of its own.
        if may_restart and (timeout == 0 or (was_stopped and timeout is None)):
            return Decision(Outcome.RELEASED)
        text = cause if timeout is None else f"timed out after {timeout:g} s"
        if timeout == 0:
            text = f"one of its steps has hung, and {ONE_START}"
        elif timeout is None and not (may_restart or cause.startswith(CRASHED)):
            text = f"a shutdown interrupted it, and {ONE_START}"
        text += "" if job.payload or timeout else f"; {TOO_LARGE}"
        retry = Retry(text, backoff_delay(job.backoff_base_s, job.attempts, cap=cap))
        return decide(job, retry)._replace(failure=Failure(text, "", False))

    async def requeue_all() -> None:
        await apply_deferred(records)
        executor.now = round(await records.runtime.engine.precise_now(), 3)
        completer = ImmediateCompleter(records, executor.label)
        async for job in claimed_jobs(records, report, await store.now()):
            route = Route(JobSource(records.runtime, job.queue), executor, QueueGroup())
            run, decision = Run(JobHandle(records.runtime, job), route, 0), decision_for(job)
            if await completer.save(run, decision) and decision.failure:
                _log_failure(job, decision)
                failed.append(job)
        await _release_leases(records, report)
        await report_crash(store, report.pid, failed)
        if loop_cause:
            await save_crash_loop(store, loop_cause)

    text = "cannot return a dead process's jobs, retrying: %s"
    outage = OutageLog(records.runtime.outages, _log, event("recovery.failed"), text)
    await Retrier(outage).call(requeue_all)


class _DeadProcess(Executor):
    """Stands in for the handlers and tasks of a dead process. It is never called."""

    # Leave that to the workers. After a reload, only they know the current `on_dead` tasks.
    reports_deaths = False
    now = 0.0

    def with_writes(self, run: Run, decision: Decision, settlement: Settlement) -> Settlement:
        if decision.failure is None:
            return settlement
        job, error = run.job, decision.failure.error
        records = [failure_record(job, decision.failure)]
        if run.ref:
            state = "crashed" if error.startswith(CRASHED) else "failed"
            records.append(attempt_record(job, state, (job.claimed_at, self.now), error, KEEP_S))
        return settlement._replace(records=records)


async def _release_leases(records: Records, report: Report) -> None:
    for lease in report.leases_in(active_shard.get()):
        if await (await records.writer()).release_lock_as(lease.name, lease.owner, lease.token):
            await records.store.notify(lease.name)


async def apply_deferred(records: Records) -> None:
    """Make reads show the deferred renewals, which an engine applies before any write."""
    if records.runtime.engine.single_writer:
        await (await records.writer()).renew(SUPERVISOR, 0, 1)  # No lease has this token.


async def claimed_jobs(records: Records, report: Report, since: float) -> AsyncIterator[Job]:
    """Yield the jobs on which a process holds a claim that had not expired at `since`."""
    for queue in await records.reader().names("queue") if report.worker_ids else ():
        after = 0
        while True:
            page = await records.reader().preview_jobs(queue, JobState.PROCESSING, PAGE, after)
            for job in page:
                if job.worker_id in report.worker_ids and (job.claim_expires_at or 0) >= since:
                    yield job
            if len(page) < PAGE:
                break
            after = page[-1].id


async def report_crash(store: Store, pid: int, jobs: Iterable[Job]) -> None:
    """Remove a dead local process from the worker list, and count its attempts as failed."""
    records = OptionalRecords(store)
    queues: dict[str, Totals] = defaultdict(Totals)
    setbacks = _setbacks.setdefault(store, Setbacks(defaultdict(Totals)))
    monotonic_now = store.mark()
    for job in jobs:
        is_dead = job.attempts >= job.max_attempts
        setback = Setback("failed", CRASHED, error_key(job))
        queues[job.queue].add(Totals(failed=1, dead=int(is_dead)))
        setbacks.failed(job.queue, job, setback, monotonic_now, is_final=is_dead)
        if is_dead:
            setbacks.died(job.queue, setback, monotonic_now)
    setbacks.collect(monotonic_now)
    async for stored in records.scan(WORKER_PREFIX):
        value = json.loads(stored.value)
        if (value["host"], value["pid"]) == (platform.node(), pid):
            await (await records.writer()).delete_record(stored.key, None)
    if queues:
        now = await store.now()
        write = contribution(now - now % MINUTE, new_id(), queues)
        report = setbacks.record(store.mark(), now, SUPERVISOR, RecentCounts())
        await (await records.writer()).put_records((write, report))


def _log_failure(job: Job, decision: Decision) -> None:
    ((kind, name),) = source(job.queue).items()
    outcome, error = str(decision.outcome), decision.message
    _log.warning(
        "%s %r: job %d failed (attempt %d of %d, %s): %s",
        *(kind, name, job.id, job.attempts, job.max_attempts, outcome, error),
        extra=job_event("job.recovered", job, outcome=outcome, error=error),
    )
