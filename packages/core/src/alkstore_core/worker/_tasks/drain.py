"""Claim and complete jobs one at a time, for the test helper `drain`.

Nothing here needs an event loop of its own, so it also works on a blocking joined connection.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from alkstore_core._joined_store import JoinedStore
from alkstore_core._records import Records
from alkstore_core._runtime.claim import claim_many
from alkstore_core._state.unique import free_keys
from alkstore_core.jobs import JobHandle
from alkstore_core.spi import Share
from alkstore_core.support.exceptions import Fail, Parked, Retry, Snooze, Unhandled
from alkstore_core.support.outcomes import Outcome
from alkstore_core.tasks._refs import waiters
from alkstore_core.worker._loop.jobs.completer import commit, log_deaths
from alkstore_core.worker._loop.jobs.deaths import report_deaths, with_report
from alkstore_core.worker._loop.jobs.settlements import settlement_of
from alkstore_core.worker._loop.state import Executor, Group, Route, Run
from alkstore_core.worker._tasks.admission.checks import adopted, lacks_options
from alkstore_core.worker._tasks.admission.group_gate import out_of_turn
from alkstore_core.worker._tasks.execution.executor import TaskExecutor
from alkstore_core.worker._tasks.workflows.deploys import resume_removed
from alkstore_core.worker._tasks.workflows.watcher import Watcher

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable

    from alkstore_core.queues import JobSource
    from alkstore_core.store import Store
    from alkstore_core.values import Job

WORKER: Final = "drain"


def error_of(error: BaseException | None) -> BaseException | None:
    """Return the error of an attempt to show to a test, or `None` if it raised none.

    `Retry`, `Fail` and `Snooze` are control flow, so they also give `None`.
    """
    if isinstance(error, (Parked, Unhandled)):
        return error_of(error.__cause__)
    return None if isinstance(error, (Retry, Fail, Snooze)) else error


def handler_route(source: JobSource, label: str, call: Callable[[Run], Awaitable[object]]) -> Route:
    """Build the `Route` that pairs a queue or outbox with the handler that runs its jobs."""
    executor = Executor(
        label, call, is_async=True, timeout=None, concurrency=1, has_middlewares=False
    )
    return Route(source, executor, Group())


def fail_waiters(store: Store, error: Exception) -> None:
    """Make every caller that awaits a task result from `store` raise `error`.

    Call this on the store's event loop.
    """
    for (watched, *_), watcher in list(waiters._watchers.items()):  # noqa: SLF001
        for waiter in watcher.waiting if watched is store else ():
            waiter.end(error)


class Drain:
    """Runs jobs for the test helper `drain`: empties one queue, then moves on to the next.

    Rate and concurrency limits are ignored.
    """

    def __init__(self, store: Store, routes: Iterable[Route]) -> None:
        self._records = Records(store)
        self.routes: dict[str, Route] = {route.queue: route for route in routes}
        groups: dict[Group, dict[str, int]] = {}
        for route in self.routes.values():
            groups.setdefault(route.group, {})[route.queue] = 1
        self._shares = [Share(queues, 1) for queues in groups.values()]
        self._unchecked = {
            queue: route.executor.task
            for queue, route in self.routes.items()
            if isinstance(route.executor, TaskExecutor)
        }
        self._watcher = Watcher(self._records, rates=False) if self._unchecked else None

    async def claim(self) -> Run | None:
        """Claim the next job that is ready to run."""
        records = self._records
        while (job := await self._next_resumed() or await self._next_alert()) is not None:
            route = self.routes[job.queue]
            run = Run(JobHandle(records.runtime, job), route, records.store.mark())
            if not isinstance(route.executor, TaskExecutor):
                return run
            if lacks_options(run):
                await commit(records, {run: adopted(run)})
            elif waiting := await out_of_turn(records, [run]):
                await commit(records, waiting)
            else:
                await free_keys(records, [(route.executor.task.name, job)])
                return run
        return None

    async def complete(self, run: Run, error: BaseException | None) -> Outcome:
        """Commit the outcome of an attempt as a worker would, and return it."""
        run.finished = True
        decision = run.decide(error)
        if decision.outcome is Outcome.SETTLED:
            return decision.outcome
        settlement = settlement_of(run, decision)
        if settlement.action == "dead" and run.route.executor.task_name:
            settlement = with_report(run, settlement)
        live = await commit(self._records, {run: settlement})
        await log_deaths(self._records, {run: settlement}, live)
        run.handle.mark_settled()
        if self._watcher is not None:
            self._watcher.settled(run)
        return decision.outcome if live else Outcome.LOST

    async def _next_resumed(self) -> Job | None:
        """Resume any workflows and groups that can continue, then claim the next job."""
        if self._watcher is None:
            return await self._next()
        if self._unchecked:
            await resume_removed(self._records, self._unchecked)
            self._unchecked = {}
        await self._watcher.catch_up()
        if (job := await self._next()) is None:
            await self._watcher.catch_up(sweep=True)
        return job or await self._next()

    async def _next_alert(self) -> Job | None:
        """Report newly dead or expired jobs, then claim a job, since `on_dead` may have added one.

        Return `None` without claiming if there was nothing to report.
        """
        routes = {queue: route for queue, route in self.routes.items() if route.executor.has_alerts}
        return await self._next() if routes and await report_deaths(self._records, routes) else None

    async def _next(self) -> Job | None:
        runtime, shares = self._records.runtime, self._shares
        for _ in range(len(shares)):
            if isinstance(self._records.store, JoinedStore):
                claimed = await runtime.session().claim_many(shares[:1], WORKER)
            else:
                claimed = await claim_many(runtime, shares[:1], WORKER)
            if claimed.jobs:
                return claimed.jobs[0]
            shares.append(shares.pop(0))
        return None
