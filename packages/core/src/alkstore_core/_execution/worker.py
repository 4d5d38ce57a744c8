"""The one worker loop that runs all tasks of an App."""

from __future__ import annotations

import asyncio
import contextlib
import logging
from typing import TYPE_CHECKING, Final, cast

from alkstore_core._attempts.decision import Cause
from alkstore_core._execution.admission.checks import TaskAdmission
from alkstore_core._execution.attempt import attempt_of
from alkstore_core._execution.claim_leases import ClaimLeases
from alkstore_core._execution.discovery import Discovery
from alkstore_core._execution.executor import TaskExecutor
from alkstore_core._state.status import cancelled_refs
from alkstore_core._store.fencing import read_epoch
from alkstore_core._store.process.timers import Retrier
from alkstore_core._worker.host import Host
from alkstore_core._worker.jobs.loop import Loop
from alkstore_core._worker.receivers import Receivers
from alkstore_core._worker.threads import Threads
from alkstore_core._workflows.deploys import Deploys
from alkstore_core._workflows.engine.forks import lingering
from alkstore_core._workflows.loop_hooks import tracking
from alkstore_core._workflows.versions import process_version, version_of
from alkstore_core.errors import NotSupported
from alkstore_core.support.outages import OutageLog, outages_of
from alkstore_core.support.spawning import call_on
from alkstore_core.support.stored_names import RATE_HEADER

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from alkstore_core._attempts.handler_types import Middleware
    from alkstore_core._execution.routing import Routing
    from alkstore_core._store.jobs import JobHandle
    from alkstore_core._store.store import Store
    from alkstore_core._tasks.definition.definition import Definition
    from alkstore_core._tasks.stores.stores import StoreSource
    from alkstore_core._worker.state import Route, Run

PROGRESS_S: Final = 0.1
"""The fewest seconds between two background writes of jobs' progress."""

LAST_WAKES_S: Final = 2.0
"""The timeout in seconds of each shutdown step that wakes waiting jobs.

If a step times out, other workers wake the remaining jobs later.
"""

LISTED_TASKS: Final = 3

_log = logging.getLogger("alkstore_core.worker.tasks")


class TaskWorker(Loop):
    """Runs the jobs of the tasks and queues that a `Routing` selects."""

    def __init__(
        self,
        store: Store,
        source: StoreSource,
        routing: Routing,
        *,
        concurrency: int,
        timeout: float | None,
        grace: float,
        middlewares: Sequence[Middleware[JobHandle]],
        prefetch: bool,
    ) -> None:
        host = Host(store, Threads("alkstore-task"), self._progressed, self._waits)
        host.thread_limit.pool = host.threads
        host.is_closing = lambda: store.mark() >= self._grace_ends_at - self._grace / 2
        executors = {
            task.name: TaskExecutor(task, host, middlewares, timeout, concurrency)
            for task in routing.served_tasks()
        }

        def executor_of(task: Definition) -> TaskExecutor:
            return executors[task.name]

        names = sorted(executors)
        shown = ", ".join(names[:LISTED_TASKS]) + (", ..." if names[LISTED_TASKS:] else "")
        super().__init__(
            store,
            f"{len(names)} {'task' if len(names) == 1 else 'tasks'} ({shown})",
            host.threads,
            concurrency=concurrency,
            grace=grace,
            worker_id=None,
            prefetch=prefetch,
            log_fields={"queue": names[0]} if len(names) == 1 else {},
            # The worker on duty looks for new pairs of a task and a queue on behalf of the others.
            scope=repr((names, routing.selection())) if routing.named else "",
        )
        self._source = source
        self._host = host
        self._executors = executors
        self._home: asyncio.AbstractEventLoop | None = None
        self._progress: set[Run] = set()
        self._progress_timer = False
        self._prefetched.admission = self._tasks_admission = TaskAdmission(
            self._records, self._completer, self._event, self._refill, self._intake.has_backlog
        )
        self._claim_leases = ClaimLeases(self._records, self._heartbeat.runs)
        self._tasks_admission.on_lost = self._claim_leases.end
        host.with_next = self._tasks_admission.watcher.with_next
        for executor in executors.values():
            self._tasks_admission.add(executor)
        self._intake.executors.update(dict.fromkeys(executors.values()))
        self._timeouts.update({name: e.timeout for name, e in executors.items() if e.timeout})
        self._intake.groups.update(dict.fromkeys(routing.named_groups()))
        for route in routing.routes(store, executor_of, routing.usual_names()):
            self._add(route)
        self.discovery = Discovery(
            self._records, routing, executor_of, self._intake.routes, self._add
        )
        self._knows_queues = asyncio.Event()
        self._intake.unread.add("cancellations")
        self._activity.routing = routing.report()
        versions = {version_of(task.function) for task in self.definitions()}
        self._activity.versions = versions | {process_version()}

    def definitions(self) -> list[Definition]:
        """Return the tasks whose jobs are run here."""
        return [executor.task for executor in self._executors.values()]

    def tasks(self) -> dict[str, Definition]:
        """Map each stored queue name (`TASK` or `TASK@QUEUE`) that is in use here to its task."""
        routes = self._intake.routes
        return {queue: cast("TaskExecutor", routes[queue].executor).task for queue in routes}

    def cancel(self, refs: frozenset[str]) -> None:
        """Stop the running jobs among `refs`, and make the others end as soon as they start."""
        self._host.cancelled = refs
        if self.has_unstarted(refs):
            self._prefetched.release_all()
        for run in self._heartbeat.runs if refs else ():
            if run.ref in refs and (attempt := attempt_of(run)) is not None:
                attempt.cancel()

    async def read_cancellations(self) -> frozenset[str]:
        """Apply and return the cancellation requests. No prefetched job starts meanwhile."""
        self._prefetched.may_start = False
        try:
            self.cancel(refs := await cancelled_refs(self._records))
        finally:
            self._prefetched.may_start = True
            self._dispatcher.slot_freed()
        return refs

    def has_unstarted(self, refs: frozenset[str]) -> bool:
        """Return whether one of these jobs was prefetched here and is still claimed."""
        return any(run.ref in refs for run in self._prefetched.runs())

    async def _work(self) -> None:
        admission, self._home = self._tasks_admission, asyncio.get_running_loop()
        self._start_helper(self._read_store(), may_return=True)
        for limit in admission.limits.values():
            self._start_helper(limit.limiter.run())
        self._start_helper(admission.blocked_keys.run())
        self._start_helper(admission.clean_ups.run())
        self._start_helper(admission.watcher.listen(), may_return=True)
        self._start_helper(self._follow_deploys(), may_return=True)
        if any(task.keep_logs for task in self.definitions()):
            logs, started = self._completer.logs, self._heartbeat.runs
            self._start_helper(logs.follow(started))
            self._start_helper(logs.read_ahead(lambda: (*started, *self._prefetched.runs())))
        if self._host.has_real_clock:
            receivers = self._host.receivers = Receivers(self._records, self._can_spare)
            self._host.keep_slot = self._keep_slot
            admission.watcher.head_start = receivers.head_start
            self._start_helper(receivers.listen(), may_return=True)
            self._start_helper(receivers.run())
        loops = admission.open_gates(), admission.watch(), self._claim_leases.run()
        routes = self._intake.routes.values()
        turns = [
            limit.take_turns(routes, self._has_slot)
            for limit in admission.limits.values()
            if limit.is_shared
        ]
        chores = [self._start_helper(each) for each in (*loops, *turns)]
        with self._source.serving(self._store), tracking(self._home):
            await super()._work()
        for chore in chores:
            chore.cancel()
        await asyncio.wait(chores, timeout=LAST_WAKES_S)
        last = [
            self._start_helper(each) for each in (admission.close(), self._claim_leases.close())
        ]
        await asyncio.wait(last, timeout=LAST_WAKES_S)

    def expects_clean_up(self) -> bool:
        """Return whether a clean-up that this worker has delayed may soon be ready."""
        return self._tasks_admission.clean_ups.expects_job()

    def _interrupt(self, run: Run, cause: Cause, why: str) -> None:
        if cause is Cause.LOST and run.begun and run.task is not None:
            self._claim_leases.keep(run)
        super()._interrupt(run, cause, why)

    async def until_queues_are_known(self) -> None:
        """Wait until `tasks` includes the queues that were in use when the worker started."""
        await self._knows_queues.wait()

    async def _follow_deploys(self) -> None:
        await self.until_queues_are_known()
        await Deploys(self._records, self.tasks).run()

    async def _watch_deaths(self) -> None:
        await self.until_queues_are_known()
        await super()._watch_deaths()

    async def _read_store(self) -> None:
        """Read cancellations before the first claim, then poll for jobs in further queues."""
        intake, text = self._intake, "%s: cannot read cancellations and queues now: %s"
        report = OutageLog(
            outages_of(self._store), _log, self._event("tasks.refused"), text, self._label
        )
        retrier = Retrier(report, fatal=(NotSupported,))
        # If the engine lacks a feature that tasks need, return without letting the worker claim
        # jobs. `Coordinator` gets the same error and raises it.
        with contextlib.suppress(NotSupported):
            while True:
                async with retrier:
                    if "cancellations" in intake.unread:
                        await self.read_cancellations()
                        await read_epoch(self._records)
                        await self._host.checkpointing.load(self._records)
                    await self.discovery.search()
                    intake.has_read("cancellations")
                    self._knows_queues.set()
                    retrier.recovered()
                    await self.discovery.follow()
                    return

    def _has_slot(self, route: Route) -> bool:
        """Return whether nothing in this process keeps a job of a queue from starting."""
        return not (self._is_ending() or self._reached(None) or self._reached(route))

    def _is_ending(self) -> bool:
        return self._stopping or self._dispatcher.budget.left <= 0

    def _can_spare(self, run: Run) -> bool:
        """Return whether a job may wait idly in its slot without keeping another from starting."""
        return not self._reached(None) and self._may_idle(run)

    def _keep_slot(self, run: Run) -> bool:
        """Let a `map` wait even in a full worker, which its own children often cause.

        Such jobs get at most half of the slots, so that other jobs and the children can run.
        """
        keepers = self._host.slot_keepers | {run}
        if not (self._may_idle(run) and 2 * len(keepers) <= self._slots.limit):
            return False
        if self._reached(None) and not self._slots.reserved:
            # If long jobs have all the other slots, the children need this one.
            since = self._store.mark() - lingering.LINGER_S
            if not any(each.began_at > since for each in self._heartbeat.runs - keepers):
                return False
        self._host.slot_keepers.add(run)
        return True

    def _may_idle(self, run: Run) -> bool:
        """Return whether only the worker's slots limit how long a job may wait in one."""
        route = run.route
        return not (
            self._is_ending()
            or self._reached(route)
            or self._isolation.is_active
            or route.queue in self._intake.paused_queues
            or run.lock
            or (run.job.expires_at and self._host.now() >= run.job.expires_at)
            or route.executor in self._tasks_admission.limited
            or RATE_HEADER in (run.job.headers or ())
        )

    def _from_any_thread(self, callback: Callable[[], None]) -> None:
        # Ignore a closed event loop: a handler's thread may outlive it.
        if self._home is not None:
            call_on(self._home, callback)

    def _progressed(self, run: Run) -> None:
        def note() -> None:
            self._progress.add(run)
            if not self._progress_timer:
                self._store_progress()

        self._from_any_thread(note)

    def _store_progress(self) -> None:
        self._progress_timer = bool(self._progress)
        if self._progress:
            asyncio.get_running_loop().call_later(PROGRESS_S, self._store_progress)
        while self._progress:
            self._completer.update(self._progress.pop())

    def _waits(self, run: Run, task: str, change: int) -> None:
        def note() -> None:
            self._slots.count_wait(run, change)
            self._prefetched.release_all()  # The awaited job may need the slot.
            if task in self._executors:
                run.route.executor.count_wait(self._executors[task], change)
            if self._seat is not None:
                self._seat.count_wait(task, change)
            self._alarm.ring()

        self._from_any_thread(note)
