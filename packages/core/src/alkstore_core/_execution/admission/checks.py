"""Check the groups, unique keys, locks and limits of claimed jobs, a batch at a time."""

from __future__ import annotations

import asyncio
import contextlib
import logging
from collections import deque
from functools import partial
from typing import TYPE_CHECKING, Final, cast

from alkstore_core._execution.admission.blocked_keys import BlockedKeys
from alkstore_core._execution.admission.clean_up_gate import CleanUpGate
from alkstore_core._execution.admission.group_gate import GroupRates, not_released
from alkstore_core._execution.admission.task_limits import TaskLimit
from alkstore_core._state import keys
from alkstore_core._state.exclusion import (
    acquire,
    has_waiters,
    lock_of,
    parked,
    promote_waiters,
    run_all,
)
from alkstore_core._state.limits import RECHECK_S
from alkstore_core._state.status import is_sent
from alkstore_core._state.unique import confirm_keys, free_keys
from alkstore_core._store.job_records import layout
from alkstore_core._store.job_records.schedule_runs import replacement_records
from alkstore_core._store.records import new_id
from alkstore_core._tasks.definition.naming import enqueued_as
from alkstore_core._tasks.enqueuing.on_enqueue import late_headers
from alkstore_core._worker.jobs.admission import Admission
from alkstore_core._workflows.watcher import Watcher
from alkstore_core.errors import Closed, CodecError, DatabaseError, NotSupported
from alkstore_core.spi import FollowUp, Settlement
from alkstore_core.support.outages import OutageLog
from alkstore_core.support.policy.error_text import storable_error
from alkstore_core.support.stored_names import (
    GROUP_HEADER,
    KEY_HEADER,
    LOCK_HEADER,
    PARENT_HEADER,
    RATE_HEADER,
    REF_HEADER,
    RUN_HEADER,
    SCHEDULED_HEADER,
    SENT_HEADER,
    SQL_HEADER,
    UNDOES_HEADER,
    UNIQUE_HEADER,
)
from alkstore_core.values import EnqueueOpts

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping

    from alkstore_core._execution.executor import TaskExecutor
    from alkstore_core._store.records import Records
    from alkstore_core._tasks.definition.definition import Definition
    from alkstore_core._worker.jobs.completer import Committed, Completer
    from alkstore_core._worker.state import Executor, Run
    from alkstore_core.support.logs import Events
    from alkstore_core.values import Job

    Rejected = dict[Run, Settlement]
    """The jobs that may not start, each with the outcome to save instead."""

    Check = tuple[Callable[[list[Run]], Awaitable[Rejected]], list[Run]]

_CHECKED_HEADERS: Final = frozenset(
    {KEY_HEADER, UNIQUE_HEADER, LOCK_HEADER, SENT_HEADER, GROUP_HEADER, UNDOES_HEADER}
)

UNCONTENDED_S: Final = 0.02
"""Seconds to pause `open_gates` after it finds no job waiting for a lock or unique key."""

SERIES: Final = 4
"""The most groups and locks whose next jobs go to the front of the prefetched jobs.

If more are busy, handling their jobs in batches is faster.
"""

_log = logging.getLogger("alkstore_core.worker.tasks")


class TaskAdmission(Admission):
    """Decides which claimed task jobs may start.

    A job that must wait is released: it keeps its attempt and queue position, and takes no slot. No
    check blocks on an application's open transaction, so one blocked job cannot delay the others.
    """

    def __init__(
        self,
        records: Records,
        completer: Completer,
        events: Events,
        wake: Callable[[int], None],
        has_backlog: Callable[[], bool],
        *,
        group_rates: bool = True,
    ) -> None:
        self._records = records
        self._completer = completer
        outages, label = records.runtime.outages, completer.label
        text = "%s: cannot check limits: %s"
        self._check_outage = OutageLog(outages, _log, events("claim.refused"), text, label)
        text = "%s: cannot wake waiting jobs now: %s"
        self._wake_outage = OutageLog(outages, _log, events("tasks.refused"), text, label)
        self._wake = wake
        """Wakes the loop, and adds its argument to `Slots.refills`."""
        self.limits: dict[str, TaskLimit] = {}
        """The tasks' limits, by the key of their record."""
        self.limited: dict[Executor, TaskLimit] = {}
        """The limit of each executor that has one."""
        self.blocked_keys = BlockedKeys(records)
        self.clean_ups = CleanUpGate(records)
        self.on_lost: Callable[[Run], None] = lambda _: None
        """Called for each attempt that has ended, if its job may have been deleted meanwhile."""
        self.watcher = Watcher(records, rates=group_rates, has_backlog=has_backlog)
        self._limits_groups = group_rates
        self._group_rates = GroupRates(records)
        self._gates: set[str] = set()
        """The digests of the locks and unique keys that may now be free for waiting jobs."""
        self._gate_changed = asyncio.Event()
        self._series: deque[str] = deque(maxlen=SERIES)
        """The groups and locks of the latest jobs that had one."""
        self._starting: set[Run] = set()
        self._parking: dict[Run, str] = {}
        """For each job that is being delayed for a busy unique key, the digest of that key."""

    def add(self, executor: TaskExecutor) -> None:
        """Enforce the limits of a task, if it has any."""
        task, executor.on_late_start = executor.task, self._started_late
        if limits := task.limits:
            if limits.key not in self.limits:
                self.limits[limits.key] = TaskLimit(self._records, limits, self._wake)
            self.limited[executor] = limit = self.limits[limits.key]
            limit.add(executor, is_shared=task.shared_limit is not None)

    def to_check(self, runs: list[Run]) -> list[Run]:
        """Return the jobs that must pass `admit` before they start.

        A job is returned if it has a rate or concurrency limit, a group, a lock or a unique key, if
        it is a clean-up, if it was enqueued without its task's options, or if it may have saved
        checkpoints that the worker would not read.
        """
        return [
            run
            for run in runs
            if run.route.executor in self.limited
            or not _CHECKED_HEADERS.isdisjoint(run.job.headers or ())
            or not run.ref
            or _may_have_unknown_checkpoints(run)
        ]

    def needs_slot(self, run: Run) -> bool:
        """Return whether a job frees its unique key at its start, or uses its group's rate.

        Such a job is checked only once it has a slot. Freeing a key cannot be undone, and a group's
        rate limit is usually too low to reserve starts in advance.
        """
        headers = run.job.headers or ()
        return UNIQUE_HEADER in headers or RATE_HEADER in headers

    def continues_series(self, run: Run) -> bool:
        """Return whether a job has the group or lock of one that has just ended."""
        return _series_of(run) in self._series

    async def admit(self, runs: list[Run], prefetched: Collection[Run] = ()) -> list[Run]:
        def having(header: str) -> list[Run]:
            return [run for run in runs if header in (run.job.headers or ())]

        rejected = {run: _adopted(run) for run in runs if _lacks_options(run)}
        self.watcher.follow_epoch()
        in_order = partial(
            not_released, self._records, released_ids=self.watcher.releaser.released_ids
        )
        limited = [run for run in runs if run.route.executor in self.limited]
        checks: list[Check] = [
            (self._find_checkpoints, list(filter(_may_have_unknown_checkpoints, runs))),
            (in_order, having(GROUP_HEADER)),
            (self.clean_ups.too_early, having(UNDOES_HEADER)),
            (self._confirm_keys, having(KEY_HEADER)),
            (self._lock, having(LOCK_HEADER)),
            (partial(self._limit, prefetched=prefetched), limited),
            (
                self._group_rates.over_limit,
                having(RATE_HEADER) if self._limits_groups else [],
            ),
            (self._free_keys, having(UNIQUE_HEADER)),
        ]
        try:
            await _run_checks(checks, rejected)
        except DatabaseError as error:
            if isinstance(error, NotSupported) or not self._completer.retries:
                raise
            self._check_outage(error)
            for executor in {run.route.executor for run in runs if run not in rejected}:
                executor.resting = True
                asyncio.get_running_loop().call_later(RECHECK_S, self._resume, executor)
            rejected = {run: _released(run) for run in runs} | rejected
        else:
            if any(checked for _, checked in checks):
                self._check_outage.recovered()
        for run, settlement in rejected.items():
            self._completer.add(run, settlement)
        self.started(rejected)
        return [run for run in runs if run not in rejected]

    def started(self, runs: Iterable[Run]) -> None:
        """Count the jobs that really started against their task and group rate limits."""
        for run in runs if self.limited or self._group_rates.reserved else ():
            if run.task is None or (run.job.attempts == 1 and not run.route.executor.reads_first):
                self._count_start(run, really=run.task is not None)
            else:
                # The job may read records before its function starts. Count it when the executor
                # calls `on_late_start`, or else when its asyncio task ends.
                self._starting.add(run)
                run.task.add_done_callback(partial(self._started_late, run))

    def _started_late(self, run: Run, _: object = None) -> None:
        if run in self._starting:
            self._starting.remove(run)
            self._count_start(run, really=True)

    async def _find_checkpoints(self, runs: list[Run]) -> Rejected:
        executor = cast("TaskExecutor", runs[0].route.executor)
        await executor.checkpointing.refresh(self._records, runs)
        return {}

    def _count_start(self, run: Run, *, really: bool) -> None:
        if limit := self.limited.get(run.route.executor):
            limit.limiter.started(run.ref, really=really)
        if self._group_rates.started(run, really=really):
            self.watcher.ring()

    def committed(self, batch: Committed) -> None:
        """Free the locks and concurrency slots of ended jobs, and resume the jobs that wait."""
        self.watcher.audit.count += len(batch.runs)
        if batch.written:
            self.watcher.releaser.released_ids.add(each.id for each in batch.resumed)
            self.watcher.committed(batch.written)
        self._note_series(batch)
        for run in batch.runs:
            headers = run.job.headers
            if batch.late or run.is_left:
                self.on_lost(run)
            if headers and LOCK_HEADER in headers and (lock := lock_of(run.job)):
                # Check whether the lock is free even if this job never held it and was only delayed
                # to wait for it. The holder may have finished just before that delay was committed,
                # and so found no waiting job to wake.
                self._check_gate(lock)
            if run.finished and headers and not layout.HEADERS.isdisjoint(headers):
                # Check the job's parent and group directly. If a middleware has saved the outcome,
                # no watch record asks for that check.
                self.watcher.check(layout.subjects_of(run.job))
            if self._parking and (gate := self._parking.pop(run, None)):
                self._check_gate(gate)
                if KEY_HEADER not in (headers or ()):
                    self.blocked_keys.add(parked(run.handle, gate).records[0].key)
        if self.limited:
            for executor in self.limited.keys() & {
                r.route.executor for r in batch.runs if r.finished
            }:
                own = [run for run in batch.deleted if run.route.executor is executor]
                # Skip jobs that never started. A job that was sent by name is deleted and replaced
                # by a copy with the same ref, and that copy may be running by now.
                self.limited[executor].limiter.ended(run.ref for run in own if run.finished)

    def _note_series(self, batch: Committed) -> None:
        if len(batch.resumed) > SERIES:
            self._series.clear()
            return
        for run in batch.runs:
            headers = run.job.headers
            if headers and len(headers) > 1 and run.finished and (name := _series_of(run)):
                self._series.append(name)

    async def open_gates(self) -> None:
        """Make waiting jobs ready as their locks and unique keys become free, until cancelled.

        This runs in the background, so that it does not delay the worker's next claim.
        """
        while True:
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(RECHECK_S if self._gates else None):
                    await self._gate_changed.wait()
            self._gate_changed.clear()
            if not await self._promote():
                # No job is waiting. Pause, so that uncontended locks do not cost a read for every
                # batch.
                await asyncio.sleep(UNCONTENDED_S)

    async def watch(self) -> None:
        """Resume waiting workflows and let the next jobs of groups start, until cancelled."""
        await self.watcher.run(self._confirm_group_starts)

    async def close(self) -> None:
        """At shutdown, wake the jobs that can now run, and free unused rate limit reservations."""
        with contextlib.suppress(DatabaseError, Closed):
            await self._promote()
            await run_all(limit.close() for limit in self.limits.values())
            await self._confirm_group_starts()
            await self.watcher.close()

    async def _confirm_group_starts(self) -> None:
        self.watcher.check(await self._group_rates.confirm())

    def _check_gate(self, gate: str) -> None:
        self._gates.add(gate)
        self._gate_changed.set()

    async def _promote(self) -> bool:
        """Make each waiting job ready if its lock or unique key is now free.

        Return false if there was nothing to do, because no lock or key needed a check or no job is
        waiting at all. Otherwise return true, even if a database error prevented the check.
        """
        gates, self._gates = self._gates, set()
        try:
            if not (gates and await has_waiters(self._records)):
                gates = set()
                self._wake_outage.stopped()
                return False
            gates = await promote_waiters(self._records, gates)
        except DatabaseError as error:
            self._wake_outage(error)
        else:
            self._wake_outage.recovered()
        finally:
            self._gates |= gates
        return True

    def _resume(self, executor: Executor) -> None:
        executor.resting = False
        self._wake(0)

    async def _confirm_keys(self, runs: list[Run]) -> Rejected:
        check = await confirm_keys(self._records, _with_names(runs))
        dead = {
            run: _dead(run, f"not run: job {holder} holds the same unique key")
            for run in runs
            if (holder := check.duplicates.get(run.ref))
        }
        for run in runs:
            run.must_cancel = run.ref in check.stopping
        later = {run: check.cancelled[run.ref] for run in runs if run.ref in check.cancelled}
        return self._park(runs, check.busy) | dead | await self.clean_ups.delay_for(later)

    async def _lock(self, runs: list[Run]) -> Rejected:
        wanted: dict[str, list[Run]] = {}
        for run in runs:
            wanted.setdefault(lock_of(run.job) or "", []).append(run)
        await acquire(self._records, wanted)
        return {
            r: parked(r.handle, lock) for lock, some in wanted.items() for r in some if not r.lock
        }

    async def _limit(self, runs: list[Run], prefetched: Collection[Run]) -> Rejected:
        limited: dict[TaskLimit, list[Run]] = {}
        for run in runs:
            limited.setdefault(self.limited[run.route.executor], []).append(run)
        rejected = await run_all(limit.admit(some, prefetched) for limit, some in limited.items())
        return {run: _released(run) for some in rejected for run in some}

    async def _free_keys(self, runs: list[Run]) -> Rejected:
        return self._park(runs, await free_keys(self._records, _with_names(runs)))

    def _park(self, runs: list[Run], busy: Mapping[str, str]) -> Rejected:
        """Delay the jobs whose unique key an open transaction has locked."""
        gates = {run: keys.digest(busy[run.ref]) for run in runs if run.ref in busy}
        self._parking |= gates
        return {run: parked(run.handle, gate, busy[run.ref]) for run, gate in gates.items()}


async def _run_checks(checks: list[Check], rejected: Rejected) -> None:
    """Run each check on its jobs that have not been rejected, and add the results to `rejected`.

    Checks run concurrently unless they share a job. A job that waits for its lock, for example,
    must not use up a limit or free its key.
    """
    while checks:
        calls, later = [], []
        seen: set[Run] = set()
        for check, runs in checks:
            left = [run for run in runs if run not in rejected]
            if not seen.isdisjoint(left):
                later.append((check, left))
            elif left:
                calls.append(check(left))
            seen.update(left)
        for result in await run_all(calls) if len(calls) > 1 else [await each for each in calls]:
            rejected |= result
        checks = later


def _may_have_unknown_checkpoints(run: Run) -> bool:
    """Return whether a job may have run before, and nothing says that it uses checkpoints."""
    job = run.job
    if job.attempts == 1 and job.run_at == job.created_at:  # It was never retried or suspended.
        return False
    return not cast("TaskExecutor", run.route.executor).reads_checkpoints(job)


def _series_of(run: Run) -> str | None:
    headers = run.job.headers or {}
    return headers.get(GROUP_HEADER) or headers.get(LOCK_HEADER)


def _released(run: Run) -> Settlement:
    return Settlement(run.route.queue, run.handle.claim, "release")


def _task_of(run: Run) -> Definition:
    return cast("TaskExecutor", run.route.executor).task


def _lacks_options(run: Run) -> bool:
    """Return whether a job was enqueued without its task's options, such as `max_attempts`."""
    return not run.ref or is_sent(run.job)


def _adopted(run: Run) -> Settlement:
    """Return the settlement that replaces a job with a copy that has its task's options.

    This applies to jobs that were enqueued without the task API, or sent by name.
    """
    job, claim = run.job, run.handle.claim
    headers = {**(job.headers or {}), REF_HEADER: run.ref or new_id()}
    if not run.ref:
        headers.pop(KEY_HEADER, None)
        headers.pop(UNIQUE_HEADER, None)
        headers.pop(PARENT_HEADER, None)
    is_run = not run.ref and run.is_scheduled
    if is_run:
        headers[RUN_HEADER] = "1"
    given = headers.pop(SENT_HEADER, "priority").split(",")
    if _is_from_sql(given, headers):
        headers[SQL_HEADER] = "1"
    if _task_of(run).hooks.on_enqueue and (not run.ref or keys.NEEDS_HOOKS in given):
        headers = late_headers(_task_of(run), headers)
    options = EnqueueOpts(
        priority=job.priority if "priority" in given else _task_of(run).priority,
        max_attempts=job.max_attempts if "max_attempts" in given else None,
        # The enqueue view reads the real time, which may be ahead of a test's manual clock.
        run_at=min(job.run_at, job.claimed_at or job.run_at),
        expires=job.expires_at and job.expires_at - (job.claimed_at or job.run_at),
        headers=headers,
    )
    try:
        spec = _task_of(run).resolver.resolve(options)
    except CodecError as error:  # The headers would be too large with the added ref header.
        return _dead(run, storable_error(error))
    records = replacement_records(job, headers[REF_HEADER]) if is_run else ()
    copy = FollowUp(job.queue, job.payload, spec)
    return Settlement(job.queue, claim, "ack", records=records, jobs=(copy,))


def _is_from_sql(given: list[str], headers: dict[str, str]) -> bool:
    """Return whether the enqueue view wrote a job whose `SENT_HEADER` lists `given`.

    Schedules and reruns also list `NEEDS_HOOKS`. A schedule is recognized by `SCHEDULED_HEADER`,
    and a rerun by `max_attempts`, for which the view has no column.
    """
    is_other = SCHEDULED_HEADER in headers or "max_attempts" in given
    return keys.NEEDS_HOOKS in given and not is_other


def _dead(run: Run, error: str) -> Settlement:
    """Return the settlement that dead-letters a job unstarted, and tells its parent and group."""
    watches = [layout.watch(subject) for subject in layout.subjects_of(run.job)]
    return Settlement(run.job.queue, run.handle.claim, "dead", error=error, records=watches)


def _with_names(runs: list[Run]) -> list[tuple[str, Job]]:
    return [(enqueued_as(_task_of(run).name, run.job.queue), run.job) for run in runs]
