"""Check the groups, unique keys, locks and limits of claimed jobs, a batch at a time."""

from __future__ import annotations

import asyncio
import contextlib
import logging
from collections import Counter
from typing import TYPE_CHECKING, Final, cast

from alkstore_core._job_records.schedule_runs import RUN_HEADER, replacement_records
from alkstore_core._policy.error_text import storable_error
from alkstore_core._state import keys
from alkstore_core._state.exclusion import (
    acquire,
    has_waiters,
    lock_of,
    parked,
    promote_waiters,
    run_all,
)
from alkstore_core._state.flows import layout
from alkstore_core._state.limits import RECHECK_S, Limiter, Limits, task_key
from alkstore_core._state.status import is_sent
from alkstore_core._state.unique import confirm_keys, free_keys
from alkstore_core._store.records import new_id
from alkstore_core.errors import Closed, CodecError, DatabaseError, NotSupported
from alkstore_core.headers import REF_HEADER
from alkstore_core.spi import FollowUp, Settlement
from alkstore_core.tasks._definition.naming import enqueued_as
from alkstore_core.tasks._enqueuing.on_enqueue import late_headers
from alkstore_core.values import EnqueueOpts
from alkstore_core.worker._loop.jobs.dispatcher import Admission
from alkstore_core.worker._tasks.admission.blocked_keys import BlockedKeys
from alkstore_core.worker._tasks.admission.group_gate import GroupRates, not_released
from alkstore_core.worker._tasks.workflows.watcher import Watcher

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from alkstore_core._store.records import Records
    from alkstore_core.support.logs import Events
    from alkstore_core.tasks._definition.definition import Definition
    from alkstore_core.values import Job
    from alkstore_core.worker._loop.jobs.completer import Committed, Completer
    from alkstore_core.worker._loop.state import Executor, Run
    from alkstore_core.worker._tasks.execution.executor import TaskExecutor

_CHECKED_HEADERS: Final = frozenset(
    {keys.KEY_HEADER, keys.UNIQUE_HEADER, keys.LOCK_HEADER, keys.SENT_HEADER, layout.GROUP_HEADER}
)

UNCONTENDED_S: Final = 0.02
"""Seconds to pause `open_gates` after it finds no job waiting for a lock or unique key."""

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
        wake: Callable[[], None],
        has_backlog: Callable[[], bool],
        *,
        group_rates: bool = True,
    ) -> None:
        self._records = records
        self._completer = completer
        self._event = events
        self._wake = wake
        self.limiters: dict[Executor, Limiter] = {}
        self.blocked_keys = BlockedKeys(records)
        self.watcher = Watcher(records, rates=group_rates, has_backlog=has_backlog)
        self._limits_groups = group_rates
        self._group_rates = GroupRates(records)
        self._consulted: list[Executor] = []
        self._gates: set[str] = set()
        """The digests of the locks and unique keys that may now be free for waiting jobs."""
        self._gate_changed = asyncio.Event()
        self._parking: dict[Run, str] = {}
        """For each job that is being delayed for a busy unique key, the digest of that key."""

    def add(self, executor: TaskExecutor) -> None:
        """Enforce the limits of a task, if it has any."""

        def allow(count: int) -> None:
            if count > executor.allowed:
                self._wake()
            executor.allowed = count

        task = executor.task
        if task.rate or task.global_concurrency:
            limits = Limits(task.name, task_key(task.name), task.rate, task.global_concurrency)
            self.limiters[executor] = Limiter(self._records, limits, allow)

    def to_check(self, runs: list[Run]) -> list[Run]:
        """Return the jobs that must pass `admit` before they start.

        A job is returned if it has a rate or concurrency limit, a group, a lock or a unique key, or
        if it was enqueued without its task's options.
        """
        return [
            run
            for run in runs
            if run.route.executor in self.limiters
            or not _CHECKED_HEADERS.isdisjoint(run.job.headers or ())
            or not run.ref
        ]

    async def admit(self, runs: list[Run]) -> list[Run]:
        """Return the jobs that may start, and queue the others to be released or dead-lettered."""
        for run in runs:
            if _lacks_options(run):
                self._completer.add(run, _adopted(run))
        runs = [run for run in runs if not _lacks_options(run)]
        try:
            for step in (
                self._check_group_order,
                self._confirm_keys,
                self._lock,
                self._limit,
                self._limit_groups,
                self._free_keys,
            ):
                runs = await step(runs) if runs else runs
        except DatabaseError as error:
            if isinstance(error, NotSupported) or not self._completer.retries:
                raise
            extra = self._event("claim.refused")
            _log.warning("%s: cannot check limits: %s", self._completer.label, error, extra=extra)
            for run in runs:
                self._completer.release(run)
            for executor in {run.route.executor for run in runs}:
                executor.resting = True
                asyncio.get_running_loop().call_later(RECHECK_S, self._resume, executor)
            return []
        return runs

    def started(self, admitted: list[Run]) -> None:
        """Count the admitted jobs that really started against their task and group rate limits."""
        if self._group_rates.started():
            self.watcher.ring()
        if self._consulted:
            counts = Counter(run.route.executor for run in admitted if run.task is not None)
            while self._consulted:
                self.limiters[executor := self._consulted.pop()].started(counts[executor])

    def committed(self, batch: Committed) -> None:
        """Free the locks and concurrency slots of ended jobs, and resume the jobs that wait."""
        self.watcher.audit.count += len(batch.runs)
        if batch.written:
            self.watcher.add(each for each in batch.written if each.key.startswith(layout.WATCHES))
        for run in batch.runs:
            headers = run.job.headers
            if headers and keys.LOCK_HEADER in headers and (lock := lock_of(run.job)):
                # Check whether the lock is free even if this job never held it and was only delayed
                # to wait for it. The holder may have finished just before that delay was committed,
                # and so found no waiting job to wake.
                self._check_gate(lock)
            if run.finished and headers and not layout.HEADERS.isdisjoint(headers):
                # No watch was written if a middleware has saved the job's outcome itself.
                self.watcher.check(layout.subjects_of(run.job))
            if self._parking and (gate := self._parking.pop(run, None)):
                self._check_gate(gate)
                if keys.KEY_HEADER not in (headers or ()):
                    self.blocked_keys.add(parked(run.handle, gate).records[0].key)
        if self.limiters:
            for executor in self.limiters.keys() & {
                r.route.executor for r in batch.runs if r.finished
            }:
                own = [run for run in batch.deleted if run.route.executor is executor]
                self.limiters[executor].ended(run.ref for run in own)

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
            await run_all(limiter.close() for limiter in self.limiters.values())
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
                return False
            gates = await promote_waiters(self._records, gates)
        except DatabaseError as error:
            extra = self._event("tasks.refused")
            text = "%s: cannot wake waiting jobs now: %s"
            _log.warning(text, self._completer.label, error, extra=extra)
        finally:
            self._gates |= gates
        return True

    def _resume(self, executor: Executor) -> None:
        executor.resting = False
        self._wake()

    async def _check_group_order(self, runs: list[Run]) -> list[Run]:
        return self._without(
            runs, await not_released(self._records, runs, self.watcher.released_ids)
        )

    async def _limit_groups(self, runs: list[Run]) -> list[Run]:
        waiting = await self._group_rates.over_limit(runs) if self._limits_groups else {}
        return self._without(runs, waiting)

    def _without(self, runs: list[Run], waiting: Mapping[Run, Settlement]) -> list[Run]:
        for run, settlement in waiting.items():
            self._completer.add(run, settlement)
        return [run for run in runs if run not in waiting] if waiting else runs

    async def _confirm_keys(self, runs: list[Run]) -> list[Run]:
        if not (unique := _having(runs, keys.KEY_HEADER)):
            return runs
        check = await confirm_keys(self._records, unique)
        kept = []
        for run in self._without_busy(runs, check.busy):
            if holder := check.duplicates.get(run.ref):
                error = f"not run: job {holder} holds the same unique key"
                self._completer.add(run, _dead(run, error))
            else:
                kept.append(run)
        return kept

    async def _lock(self, runs: list[Run]) -> list[Run]:
        wanted: dict[str, list[Run]] = {}
        for run in runs:
            if (lock := lock_of(run.job)) is not None:
                wanted.setdefault(lock, []).append(run)
        if not wanted:
            return runs
        await acquire(self._records, wanted)
        waiting = {
            r: parked(r.handle, lock) for lock, some in wanted.items() for r in some if not r.lock
        }
        return self._without(runs, waiting)

    async def _limit(self, runs: list[Run]) -> list[Run]:
        limited: dict[Executor, list[Run]] = {}
        for run in runs:
            if run.route.executor in self.limiters:
                limited.setdefault(run.route.executor, []).append(run)
        if not limited:
            return runs
        self._consulted += limited
        counts = await run_all(
            self.limiters[executor].admit([run.ref for run in some])
            for executor, some in limited.items()
        )
        rejected = {
            run for some, n in zip(limited.values(), counts, strict=True) for run in some[n:]
        }
        for run in rejected:
            self._completer.release(run)
        return [run for run in runs if run not in rejected]

    async def _free_keys(self, runs: list[Run]) -> list[Run]:
        unique = _having(runs, keys.UNIQUE_HEADER)
        return self._without_busy(runs, await free_keys(self._records, unique)) if unique else runs

    def _without_busy(self, runs: list[Run], busy: Mapping[str, str]) -> list[Run]:
        """Delay the jobs whose unique key an open transaction has locked. Return the others."""
        for run in runs if busy else ():
            if key := busy.get(run.ref):
                self._completer.add(run, parked(run.handle, gate := keys.digest(key), key))
                self._parking[run] = gate
        return [run for run in runs if run not in self._parking]


def _task_of(run: Run) -> Definition:
    """Return the task that a job belongs to."""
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
        headers.pop(keys.KEY_HEADER, None)
        headers.pop(keys.UNIQUE_HEADER, None)
        headers.pop(layout.PARENT_HEADER, None)
    is_run = not run.ref and run.is_scheduled
    if is_run:
        headers[RUN_HEADER] = "1"
    given = headers.pop(keys.SENT_HEADER, "priority").split(",")
    if _task_of(run).hooks.on_enqueue and (not run.ref or keys.NEEDS_HOOKS in given):
        headers = late_headers(_task_of(run), headers)
    options = EnqueueOpts(
        priority=job.priority if "priority" in given else _task_of(run).priority,
        max_attempts=job.max_attempts if "max_attempts" in given else None,
        run_at=job.run_at,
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


def _dead(run: Run, error: str) -> Settlement:
    """Return the settlement that dead-letters a job unstarted, and tells its parent and group."""
    watches = [layout.watch(subject) for subject in layout.subjects_of(run.job)]
    return Settlement(run.job.queue, run.handle.claim, "dead", error=error, records=watches)


def _having(runs: list[Run], header: str) -> list[tuple[str, Job]]:
    keyed = (run for run in runs if header in (run.job.headers or ()))
    return [(enqueued_as(_task_of(run).name, run.job.queue), run.job) for run in keyed]
