"""The loop of every job worker: claim, start, commit outcomes, shut down."""

from __future__ import annotations

import asyncio
import contextvars
import logging
import math
from typing import TYPE_CHECKING, Final, NamedTuple

from attrs import evolve

from alkstore_core._attempts.decision import Cause
from alkstore_core._state.deaths import Horizons
from alkstore_core._state.keys import digest
from alkstore_core._store.records import Records
from alkstore_core._store.runtime.claim import claim_of
from alkstore_core._worker.jobs.completer import Completer
from alkstore_core._worker.jobs.deaths import report_deaths
from alkstore_core._worker.jobs.dispatcher import Dispatcher
from alkstore_core._worker.jobs.heartbeat import Heartbeat
from alkstore_core._worker.jobs.intake import Intake
from alkstore_core._worker.jobs.isolation import Isolation
from alkstore_core._worker.jobs.linger import CLAIM_S, Linger
from alkstore_core._worker.jobs.pool import Member
from alkstore_core._worker.jobs.prefetch import Prefetch
from alkstore_core._worker.jobs.prefetched import PrefetchedJobs
from alkstore_core._worker.jobs.slots import Slots
from alkstore_core._worker.jobs.standby import Standby
from alkstore_core._worker.jobs.wakes import Wakes
from alkstore_core._worker.reporting.activity import Activity
from alkstore_core._worker.reporting.reporter import reporting
from alkstore_core._worker.reporting.watchdog import watching
from alkstore_core._worker.runner import CLEANUP_S, Runner
from alkstore_core.errors import Closed, DatabaseError, NotSupported
from alkstore_core.support.capabilities import MayPoll
from alkstore_core.support.logs import LOOP_LOGGER, Events
from alkstore_core.support.names import check_label, own_id
from alkstore_core.support.outages import OutageLog
from alkstore_core.support.sentry_scopes import new_scopes
from alkstore_core.support.shards import active_shard, labelled, public_id
from alkstore_core.support.spawning import start_task
from alkstore_core.support.stored_names import DEAD_CHORE_PREFIX

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping
    from datetime import timedelta

    from alkstore_core._store.jobs import JobHandle
    from alkstore_core._store.store import Store
    from alkstore_core._worker.jobs.completer import Committed
    from alkstore_core._worker.jobs.pool import Limited, Seat
    from alkstore_core._worker.jobs.slots import JobBudget
    from alkstore_core._worker.state import Route, Run
    from alkstore_core._worker.threads import Threads
    from alkstore_core.stop import StopToken

DEATHS_S: Final = 60
"""Seconds between checks for unreported dead jobs. Workers of the same queues take turns."""

ALERTS_S: Final = 5
"""The shorter interval that replaces `DEATHS_S` for tasks, unless checks are costly."""

_log = logging.getLogger(LOOP_LOGGER)


class Snapshot(NamedTuple):
    """What a supervisor needs to know about a worker loop."""

    queues: Collection[str]
    """The names of the queues that the loop serves, as stored in the database (`TASK@QUEUE`)."""
    paused: Collection[str]
    claimed: int
    """The number of jobs claimed so far."""
    started: int
    """The number of jobs that have started and whose outcomes are not committed yet."""
    unreachable: bool
    """Whether the loop serves one of several shards, and that shard has stopped answering."""
    busy: bool
    """Whether the loop is starting up, claiming, or about to write outcomes."""
    stuck: list[tuple[str, int, float, int]]
    """`(queue, job id, timeout, maximum backoff)` of each job whose code does not stop.

    The timeout is 0 if that code is a step, whose own attempt has then been counted.
    """
    blocked: int
    """How many other jobs may be waiting for that code: for a result, or for the write lock."""
    has_left_calls: bool
    """Whether a thread runs on for a job whose outcome the shutdown has saved."""
    timeouts: Mapping[str, float]
    """The time limits that are set, by task or queue."""
    refunded: list[tuple[str, int]]
    """`(queue, job id)` of each job that outlasted the shutdown and was given its attempt back."""


def _outlasted(run: Run, now: float) -> float | None:
    """Return the limit that a job's code has outlasted, if any. It is 0 for that of a step."""
    if run.task is None or not run.given_up:
        return None
    if run.cause in {Cause.TIMEOUT, Cause.LOST} and (timeout := run.timeout) is not None:
        return timeout if now > run.began_at + run.postponed + timeout + CLEANUP_S else None
    # Code that has only lost its claim may be healthy, and a new process would run beside it.
    if run.cause is Cause.LOST or not run.is_hung(now):
        return None
    if run.finished:
        return run.job.visibility_timeout_s
    has_other_steps = run.running_steps > len(run.given_up) and not run.is_locked_out(now)
    return None if has_other_steps else 0


class Loop(Runner):
    """Claims and runs the jobs of any number of queues, under one shared concurrency limit."""

    def __init__(
        self,
        store: Store,
        label: str,
        threads: Threads,
        *,
        concurrency: int,
        grace: float | timedelta | str,
        worker_id: str | None,
        log_fields: Mapping[str, str],
        prefetch: bool,
        scope: str = "",
    ) -> None:
        super().__init__(store, grace)
        self._label = label = labelled(label)
        self._worker_id = check_label("worker id", own_id() if worker_id is None else worker_id)
        self._event = events = Events(**log_fields, worker_id=self._worker_id)
        self._records = records = Records(store)
        self._threads = threads
        self._seat: Seat | None = None
        self._slots = slots = Slots(concurrency)
        self._linger = Linger(slots, self._alarm)
        ring = self._alarm.ring
        self._completer = completer = Completer(records, label, events, self._committed, ring)
        self._heartbeat = Heartbeat(records, label, events, self._interrupt, self._hang)
        self._isolation = Isolation(self._claims, self._alarm)
        self._prefetched = PrefetchedJobs(slots, completer.release, self._returned)
        self._prefetch = Prefetch(slots, self._prefetched, enabled=prefetch)
        self._intake = intake = Intake(
            records.runtime,
            self._worker_id,
            events,
            slots,
            completer,
            self._isolation,
            self._prefetch,
            self._prefetched,
            self._alarm,
        )
        self._activity = Activity(
            self._worker_id,
            intake.routes.values(),
            intake.executors,
            self._heartbeat.runs,
            intake.set_paused,
            self._reached,
            unsaved=completer.overdue,
        )
        intake.failed = self._activity.ended
        self._dispatcher = Dispatcher(
            intake,
            slots,
            completer,
            self._heartbeat,
            self._activity,
            threads=threads,
            store=store,
            alarm=self._alarm,
            fail=self._break,
        )
        self._attempts = self._dispatcher.attempts
        self._listeners: list[asyncio.Task[None]] = []
        mutes = records.runtime.engine.single_writer
        self._standby = Standby(records.runtime, intake, type(self).__name__ + scope, self._alarm)
        self._wakes = Wakes(intake, self._standby, label, events, mutes_backlogs=mutes)
        self._in_round = self._has_threads = False
        self._checked_deaths = False
        self._horizons = Horizons()
        self._refunded: list[tuple[str, int]] = []
        self._timeouts: dict[str, float] = {}

    @property
    def worker_id(self) -> str:
        """The id stored on the jobs that this worker claims."""
        return self._worker_id

    @property
    def running(self) -> int:
        """The number of running handlers."""
        return self._slots.running

    def _reached(self, route: Route | None) -> tuple[str, int] | None:
        """Return the owner and size of a concurrency limit of `route` that is fully used, if any.

        With `None`, check the worker's own limit instead.
        """
        limits: list[tuple[str, Limited, int]] = [("worker", self._slots, self._slots.limit)]
        if route is not None:
            task, queue = route.executor, route.group
            limits = [("task", task, task.concurrency), ("queue", queue, queue.limit)]
        for owner, holder, own in limits:
            # A limit that shards share is reached by the jobs of all of them.
            part = self._seat.parts.get(holder) if self._seat else None
            used = sum(each.used for each in part.parts) if part else holder.used
            if used >= (size := part.size if part else own):
                return owner, size
        return None

    def snapshot(self) -> Snapshot:
        """Describe the loop for alkstore's supervisor. The result is not a stable API.

        :meta private:
        """
        now, routes, runs = self._store.mark(), self._intake.routes, self._heartbeat.runs
        stuck = [
            (run.route.queue, run.job.id, timeout, run.route.executor.policy.max_backoff)
            for run in runs
            if (timeout := _outlasted(run, now)) is not None
        ]
        return Snapshot(
            queues=routes.keys(),
            paused=self._intake.paused_queues,
            claimed=self._intake.claimed,
            started=len(runs),
            unreachable=self._seat is not None and self._isolation.is_absent,
            busy=bool(self._in_round or self._intake.unread or self._completer.waiting)
            or bool(self._prefetched or self._prefetched.returning)
            or not self._checked_deaths,
            stuck=stuck,
            blocked=sum(self._is_blocked(run, now) for run in runs),
            has_left_calls=any(each.are_running() for each in self._attempts.left_calls),
            timeouts=self._timeouts,
            refunded=self._refunded,
        )

    def _is_blocked(self, run: Run, now: float) -> bool:
        # Spare a waiting job if it, or one of its steps, may be unable to start again.
        may_die = run.job.max_attempts == 1 or run.route.executor.at_most_once or run.running_steps
        is_waiting = self._slots.is_waiting(run) and not may_die
        return (is_waiting or run.is_locked_out(now)) and _outlasted(run, now) is None

    def share_budget(self, budget: JobBudget) -> None:
        """Limit how many jobs this loop starts, using a counter that the supervisor provides.

        :meta private:
        """
        self._dispatcher.budget = budget
        self._activity.is_retiring = lambda: not budget.left

    def _member(self) -> Member:
        """Return what a `Pool` needs to divide one concurrency limit among the shards' loops."""
        return Member(
            self._store,
            self._slots,
            self._intake,
            self._isolation,
            self._dispatcher.wants_slots,
            lambda: self._completer.refused,
            self._alarm.ring,
            self._dispatcher.fill,
        )

    def _take_seat(self, seat: Seat) -> None:
        """Share a concurrency limit with other shards' loops: claim only what a `Pool` grants."""
        self._seat = self._slots.seat = self._dispatcher.seat = seat
        self._prefetch.shards = [each.member.intake.prefetched for each in seat.pool.seats]
        self._prefetch.most_slots = math.ceil(self._prefetch.most_slots / len(seat.pool.seats))

    async def report_deaths(self) -> int:
        """Log each unreported dead job and enqueue its `on_dead` task. Return the job count.

        :meta private:
        """
        if not self._records.are_supported:
            return 0
        return await report_deaths(self._records, self._intake.routes, self._horizons)

    async def _watch_deaths(self) -> None:
        """Report dead jobs at start-up, in case an earlier worker crashed, and then regularly."""
        routes, is_first = self._intake.routes, True
        alerts = any(executor.has_alerts for executor in self._intake.executors)
        # A task's dead job may block its group or parent, so check often. With the current schema,
        # every worker checks, because that is cheaper than electing one worker to do it.
        has_tasks = any(executor.task_name for executor in self._intake.executors)
        is_cheap = has_tasks and not alerts and self._records.runtime.engine.stores_waits
        seconds = ALERTS_S if alerts or is_cheap else DEATHS_S
        extra, text = self._event("tasks.refused"), "%s: cannot check for dead jobs now: %s"
        outage = OutageLog(self._records.runtime.outages, _log, extra, text, self._label)
        while True:
            began_at = self._store.mark()
            try:
                if is_cheap:
                    is_due = not self._records.can_skip_check(seconds)
                else:
                    chore = DEAD_CHORE_PREFIX + digest(repr(sorted(routes)))
                    is_due = await self._records.share_check(chore, seconds)
                if is_due or is_first:
                    await self.report_deaths()
                    outage.recovered()
                is_first = False
            except (NotSupported, Closed):
                return
            except DatabaseError as error:
                outage(error)
            finally:
                self._checked_deaths = True
            await self._store.sleep_until(began_at + seconds)

    def _add(self, route: Route) -> None:
        """Start serving a queue. This works both before and after the loop has started."""
        self._intake.add(route)
        self._has_threads |= not route.executor.is_async
        if route.executor.timeout is not None:
            self._timeouts[route.executor.task_name or route.queue] = route.executor.timeout
        if self._listeners and not self._stopping:
            self._listeners.append(self._start_helper(self._wakes.listen(route)))
            self._standby.routes_changed()

    async def _serve(self, stop: StopToken, abort: StopToken) -> None:
        async with reporting(self._store, self._activity, self._supervise):
            await super()._serve(stop, abort)

    async def _work(self) -> None:
        new_scopes()  # Creates Sentry's own scopes, or each job would create them again.
        self._dispatcher.context = contextvars.copy_context()
        self._listeners = [
            self._start_helper(self._wakes.listen(each)) for each in self._intake.routes.values()
        ]
        self._listeners.append(self._start_helper(self._standby.run(), may_return=True))
        self._start_helper(self._heartbeat.run())
        self._start_helper(self._prefetched.admit(self._dispatcher.admitted))
        self._start_helper(self._watch_deaths(), may_return=True)
        if (seat := self._seat) is not None:
            self._start_helper(seat.watch())
        self._records.runtime.on_cancel.add(self._prefetched.deleted)
        try:
            with (
                self._isolation.joined(),
                watching(self._heartbeat.runs),
                self._records.runtime.epochs.reporting(self._name_started),
            ):
                while not self._is_over():
                    self._isolation.progressed()
                    has_work = self._completer.due or self._dispatcher.wants_jobs()
                    self._standby.step(waiting=not has_work, running=self._slots.running > 0)
                    if has_work:
                        self._in_round = True
                        await (self._round() if seat is None else seat.timed(self._round()))
                        self._in_round = False
                    else:
                        await self._alarm.wait()
            await self._refund()
            await self._completer.logs.flush()
        finally:
            self._records.runtime.on_cancel.remove(self._prefetched.deleted)
            self._leave_behind()

    def _is_over(self) -> bool:
        if not self._stopping:
            return False
        idle = self._slots.running == len(self._attempts.left_running)
        return self._leaving or (
            idle and not (self._completer.waiting or self._prefetched.is_admitting)
        )

    def _name_started(self) -> list[str]:
        names = []
        for run in sorted(self._heartbeat.runs, key=lambda run: run.job.id):
            ref = run.ref and f" ({public_id(active_shard.get(), run.ref)})"
            names.append(f"job {run.job.id}{ref} of {run.route.executor.label}")
        return names

    def _claims(self) -> list[JobHandle]:
        runs = (*self._heartbeat.runs, *self._prefetched.runs())
        return [run.handle for run in runs if run not in self._slots.hung]

    async def _round(self) -> None:
        """Save outcomes and claim new jobs concurrently, so that both can share a commit."""
        if not self._completer.due or self._intake.owes_claim():
            await self._dispatcher.claim()
            return
        if self._prefetched:
            await self._linger.until(
                lambda: not self._prefetched or self._dispatcher.wanted_ahead(), CLAIM_S
            )
        elif self._has_threads and not self._prefetch.is_on:
            await self._linger.wait()
        resuming = self._dispatcher.take_resuming()
        if not (resuming or self._dispatcher.wants_jobs()):
            await self._flush()
            return
        flushing = start_task(self._flush())
        try:
            if self._completer.returns_jobs:
                # Let the flush put retried and released jobs back in their queues before we claim.
                # Otherwise the claim would take later jobs ahead of them.
                await (flushing if self._completer.returns_late else asyncio.sleep(0))
            await self._dispatcher.claim(resuming)
            await flushing
        finally:
            flushing.cancel()
        if self._completer.due:
            # Let the newly started handlers run before the next flush. If some finish at once,
            # their outcomes are then saved in the same commit.
            await asyncio.sleep(0)

    async def _flush(self) -> None:
        try:
            await self._completer.flush()
        except Closed as error:
            self._break(error)

    def _refill(self, count: int) -> None:
        self._slots.refills += count
        self._alarm.ring()

    def _returned(self) -> None:
        self._prefetch.suspend()
        self._alarm.ring()
        if self._seat is not None:
            self._seat.changed()

    def _interrupt(self, run: Run, cause: Cause, why: str) -> None:
        self._attempts.interrupt(run, cause, why)

    def _hang(self, run: Run) -> None:
        self._attempts.hang(run)

    def _committed(self, batch: Committed) -> None:
        self._attempts.saved(batch.runs)
        self._heartbeat.runs.difference_update(batch.runs)
        self._activity.saved(batch.runs, batch.late)
        if self._prefetched.returning:
            self._prefetched.returning.difference_update(batch.runs)
        self._prefetched.admission.committed(batch)
        # Without notifications, only a claim can find an urgent job in the queue of such a job.
        signals = self._records.runtime.engine.signals
        claimed = () if isinstance(signals, MayPoll) and signals.is_polling else batch.claimed
        for each in batch.resumed:
            # Poll the queue of the group's next job now. The database's notification takes a few
            # iterations of the event loop, and would arrive too late for the next claim.
            if each.id not in claimed and (route := self._intake.routes.get(each.queue)):
                self._standby.wake(route)

    def _cut_all(self) -> None:
        for run in tuple(self._heartbeat.runs):
            self._interrupt(run, Cause.SHUTDOWN, "the worker's grace period is over")
        self._attempts.save_deaths()
        self._alarm.ring()

    async def _refund(self) -> None:
        """Give back the attempt used by each job that the shutdown could not stop."""
        runs = [
            run
            for run in self._heartbeat.runs
            if not run.handle.settled and run.task is not None and run.may_restart
            if run.cause is Cause.SHUTDOWN or (run.cause is None and not run.finished)
        ]
        for run in runs:
            run.cause = Cause.SHUTDOWN
        refunded = await self._completer.refund(runs)
        for run in refunded:
            run.claim = claim_of(evolve(run.handle.job, attempts=run.handle.job.attempts - 1))
        self._refunded = [(run.route.queue, run.job.id) for run in refunded]

    def _leave_behind(self) -> None:
        self._threads.close()
        self._attempts.has_left = True
        for run in self._attempts.left_running:
            run.cause = Cause.SHUTDOWN
        for run in tuple(self._heartbeat.runs):
            # These tasks only wait for threads, whose claims the stand-in keeps from now on.
            if run.task is not None and (run.finished or run in self._attempts.left_running):
                run.task.cancel()
        if left := sum(not run.handle.settled for run in self._heartbeat.runs):
            _log.warning(
                "%s: %d jobs could not be settled; once their code has stopped and their claims "
                "have expired, they will run again, unless they have no attempt left",
                *(self._label, left),
                extra=self._event("jobs.unsettled", count=left),
            )

    def _halt(self) -> None:
        self._activity.stopping = self._dispatcher.stopping = True
        self._prefetched.release_all()
        for listener in self._listeners:
            listener.cancel()

    def _break(self, error: BaseException) -> None:
        if isinstance(error, Closed):
            self._prefetched.release_all()
            self._completer.drop()
        super()._break(error)
