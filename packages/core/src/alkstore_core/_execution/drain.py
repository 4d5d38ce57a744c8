"""Claim and complete jobs one at a time, for the test helper `drain`.

The jobs of handlers need no event loop here, so they also run on a blocking joined connection.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from alkstore_core._attempts.exceptions import Fail, Held, Parked, Retry, Snooze, Unhandled
from alkstore_core._attempts.groups import leaves
from alkstore_core._attempts.outcomes import Outcome
from alkstore_core._execution.admission.checks import TaskAdmission
from alkstore_core._execution.executor import TaskExecutor
from alkstore_core._state.exclusion import promote_waiter
from alkstore_core._state.waits import has_due_time, is_placeholder, locate_waits, read_waits
from alkstore_core._store.jobs import JobHandle
from alkstore_core._store.joined import JoinedStore
from alkstore_core._store.records import PAGE, Records, ref_of
from alkstore_core._store.runtime.claim import claim_many
from alkstore_core._worker.jobs.deaths import report_deaths
from alkstore_core._worker.jobs.immediate import ImmediateCompleter
from alkstore_core._worker.state import Executor, QueueGroup, Route, Run
from alkstore_core._workflows.deploys import Deploys
from alkstore_core.spi import Share
from alkstore_core.support.logs import Events
from alkstore_core.support.stored_names import WAITER_PREFIX

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable

    from alkstore_core._store.queues import JobSource
    from alkstore_core._store.store import Store
    from alkstore_core._worker.jobs.completer import Committed
    from alkstore_core.values import Job

WORKER: Final = "drain"


def error_of(error: BaseException | None) -> BaseException | None:
    """Return the error of an attempt to show to a test, or `None` if it raised none.

    `Retry`, `Fail` and `Snooze` are control flow, so they and groups of only them also give `None`.
    """
    if isinstance(error, (Held, Parked, Unhandled)):
        return error_of(error.__cause__)
    if error is None or all(isinstance(leaf, (Retry, Fail, Snooze)) for leaf in leaves(error)):
        return None
    return error


def handler_route(source: JobSource, label: str, call: Callable[[Run], Awaitable[object]]) -> Route:
    """Build the `Route` that pairs a queue or outbox with the handler that runs its jobs."""
    return Route(source, Executor(label, call), QueueGroup())


class Drain:
    """Runs jobs for the test helper `drain`: empties one queue, then moves on to the next.

    It uses a worker's admission and completer, but ignores rate and concurrency limits.
    """

    def __init__(self, store: Store, routes: Iterable[Route]) -> None:
        self._records = Records(store)
        self._serve(routes)
        self._unchecked = {
            queue: route.executor
            for queue, route in self._routes.items()
            if isinstance(route.executor, TaskExecutor)
        }
        self._has_tasks = bool(self._unchecked)
        self._completer = ImmediateCompleter(self._records, WORKER, self._committed)
        self._admission = TaskAdmission(
            self._records, self._completer, Events(), lambda _: None, bool, group_rates=False
        )

    async def claim(self) -> Run | None:
        """Claim the next job that may run."""
        records, admission = self._records, self._admission
        while (job := await self._next_resumed() or await self._next_alert()) is not None:
            route = self._routes[job.queue]
            run = Run(JobHandle(records.runtime, job), route, records.store.mark())
            is_checked = route.executor.task_name is not None and admission.to_check([run])
            if not is_checked or await admission.admit([run]):
                return run
            await self._completer.flush()
        return None

    async def complete(self, run: Run, error: BaseException | None) -> Outcome:
        """Commit the outcome of an attempt, and return it."""
        run.finished = True
        decision = run.decide(error)
        return decision.outcome if await self._completer.save(run, decision) else Outcome.LOST

    async def due_times(self, now: int) -> list[int]:
        """Return the run times of the delayed jobs that wait only for the clock."""
        due: list[int] = []
        for queue in await self._queues_with_jobs():
            after = 0
            while page := await self._routes[queue].source.jobs("pending", PAGE, after):
                delayed = [job for job in page if job.run_at > now and has_due_time(job, now)]
                refs = filter(None, map(ref_of, delayed)) if self._has_tasks else ()
                found = await locate_waits(self._records, refs)
                waits = await read_waits(self._records, found.values(), now)
                endless = {ref for ref, wait in waits.items() if is_placeholder(wait)}
                due += [job.run_at for job in delayed if ref_of(job) not in endless]
                after = page[-1].id
        return due

    def _serve(self, routes: Iterable[Route]) -> None:
        self._routes: dict[str, Route] = {route.queue: route for route in routes}
        groups: dict[QueueGroup, dict[str, int]] = {}
        for route in self._routes.values():
            groups.setdefault(route.group, {})[route.queue] = 1
        self._shares = [Share(queues, 1) for queues in groups.values()]

    def _committed(self, batch: Committed) -> None:
        self._admission.committed(batch)

    async def _next_resumed(self) -> Job | None:
        """Resume any waiting jobs that can continue, then claim the next job."""
        if not self._has_tasks:
            return await self._next()
        if self._unchecked:
            tasks = {queue: executor.task for queue, executor in self._unchecked.items()}
            await Deploys(self._records, lambda: tasks).resume_all(alone=True)
            await next(iter(self._unchecked.values())).checkpointing.load(self._records)
            self._unchecked = {}
        await self._admission.watcher.catch_up()
        if (job := await self._next()) is None:
            await self._admission.watcher.catch_up(sweep=True)
            # Check one waiting job at a time, because a joined connection runs only one statement.
            async for waiter in self._records.scan(WAITER_PREFIX):
                await promote_waiter(self._records, waiter)
        return job or await self._next()

    async def _next_alert(self) -> Job | None:
        """Report newly dead or expired jobs, then claim a job, since `on_dead` may have added one.

        Return `None` without claiming if there was nothing to report.
        """
        routes = {
            queue: route for queue, route in self._routes.items() if route.executor.has_alerts
        }
        return await self._next() if routes and await report_deaths(self._records, routes) else None

    async def _next(self) -> Job | None:
        """Claim from the current queue, or else from the next one that has a job."""
        shares = self._shares
        if not shares:
            return None
        # Claim even from an empty queue, because this raises inside an open transaction.
        if job := await self._claim(shares[0]):
            return job
        with_jobs = await self._queues_with_jobs()
        for number, share in enumerate(shares[1:], 1):
            if not with_jobs.isdisjoint(share.queues) and (job := await self._claim(share)):
                self._shares = shares[number:] + shares[:number]
                return job
        return None

    async def _claim(self, share: Share) -> Job | None:
        runtime = self._records.runtime
        if isinstance(self._records.store, JoinedStore):
            claimed = await runtime.session().claim_many([share], WORKER)
        else:
            claimed = await claim_many(runtime, [share], WORKER)
        return next(iter(claimed.jobs), None)

    async def _queues_with_jobs(self) -> set[str]:
        return self._routes.keys() & await self._records.runtime.session().names("queue")
