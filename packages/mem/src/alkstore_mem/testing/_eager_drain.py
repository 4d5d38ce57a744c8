"""The drain of eager mode, which leaves older jobs alone and does not retry."""

from __future__ import annotations

import contextlib
import copy
import math
from typing import TYPE_CHECKING, Any, Final

from attrs import Factory, define

from alkstore_core import CodecError, DatabaseError, JobHandle
from alkstore_core.support.decision import RetryPolicy
from alkstore_core.testing_support import Drain, error_of, parent_of, ref_of
from alkstore_core.worker import Outcome
from alkstore_mem.testing._drain_app import AppDrain
from alkstore_mem.testing._draining import Handled, Options

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator

    from alkstore_core import Job, Store
    from alkstore_core.testing_support import Route, Run
    from alkstore_core.worker import App

LIMIT: Final = 10_000
_NO_RETRY: Final = RetryPolicy(lambda _: False)


@define
class Scope:
    """The jobs of one `eager` block."""

    refs: set[str] = Factory(set)
    """The jobs that were enqueued or signalled in the block."""
    _first: dict[str | None, float] = Factory(dict)

    def includes(self, shard: str | None, job: Job) -> bool:
        """Return whether a job is one of `refs`, or is newer, as children and alerts are."""
        first = self._first.get(shard, math.inf)
        if ref_of(job) in self.refs:
            first = self._first[shard] = min(first, job.id)
        return job.id >= first


class EagerDrain(AppDrain):
    """Runs the ready jobs of a scope, then raises the first error that made one of them dead."""

    fires_schedules = False

    def __init__(self, app: App, scope: Scope) -> None:
        super().__init__(app, Options(advance=False, collect_errors=True, limit=LIMIT))
        self._scope = scope
        self._errors: list[BaseException] = []

    async def awaited(self, store: Store | None) -> list[Handled]:
        """Run the jobs for an async caller."""
        return self._checked(await super().awaited(store))

    def blocking(self, store: Store | None) -> list[Handled]:
        """Run the jobs for a synchronous caller."""
        return self._checked(super().blocking(store))

    def _checked(self, handled: list[Handled]) -> list[Handled]:
        if self._errors:
            raise self._errors[0]
        return handled

    def _definition(self, task: Any) -> Any:
        task = copy.copy(task)
        task.policy = _NO_RETRY  # A workflow's steps follow it too.
        return task

    @contextlib.asynccontextmanager
    async def _jobs(self, store: Store, routes: list[Route]) -> AsyncGenerator[Drain]:
        for route in routes:
            route.executor.policy = _NO_RETRY
        jobs = _ScopedJobs(store, routes, self._scope, self._source.name, self._errors)
        try:
            yield jobs
        finally:
            # If a job has aborted the test's transaction, the rollback undoes these claims.
            with contextlib.suppress(*([DatabaseError] if jobs.is_aborted else [])):
                for handle in jobs.older:
                    await handle.release()


class _ScopedJobs(Drain):
    def __init__(
        self,
        store: Store,
        routes: list[Route],
        scope: Scope,
        shard: str | None,
        errors: list[BaseException],
    ) -> None:
        super().__init__(store, routes)
        self._scope, self._shard, self._errors = scope, shard, errors
        self.older: list[JobHandle] = []
        """An engine cannot claim a job by its id, so the jobs in the way are held until the end."""
        self.is_aborted = False

    async def complete(self, run: Run, error: BaseException | None) -> Outcome:
        self.is_aborted = True
        outcome = await super().complete(run, error)
        self.is_aborted = False
        if error is None or parent_of(run.job):  # A child's error goes to its workflow.
            return outcome
        if outcome is Outcome.DEAD:
            self._errors.append(error_of(error) or error)
        elif isinstance(error.__cause__, CodecError):  # A worker would wait for a newer version.
            self._errors.append(error.__cause__)
        return outcome

    async def _next(self) -> Job | None:
        while (job := await super()._next()) and not self._scope.includes(self._shard, job):
            self.older.append(JobHandle(self._records.runtime, job))
        return job
