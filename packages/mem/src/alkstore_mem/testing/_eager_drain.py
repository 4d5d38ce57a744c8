"""The drain of eager mode, which leaves older jobs alone and does not retry."""

from __future__ import annotations

import contextlib
import contextvars
import copy
import math
from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING, Any, Final

from attrs import Factory, define

from alkstore_core import CodecError, DatabaseError, JobHandle
from alkstore_core.testing_support import (
    Drain,
    JoinedStore,
    RetryPolicy,
    error_of,
    loop_is_running,
    parent_of,
    ref_of,
)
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

    new: set[str] = Factory(set)
    """The refs of the jobs that were enqueued in the block."""
    wanted: set[str | None] = Factory(set)
    """The refs of the jobs that the block has signalled, awaited or found under a unique key."""
    _first: dict[str | None, float] = Factory(dict)

    def includes(self, shard: str | None, job: Job) -> bool:
        """Return whether a job is wanted or as recent as the new ones, as their alerts are."""
        first = self._first.get(shard, math.inf)
        if (ref := ref_of(job)) in self.new:
            first = self._first[shard] = min(first, job.id)
        if parent_of(job) in self.wanted:
            self.wanted.add(ref)
        return job.id >= first or ref in self.wanted


class EagerDrain(AppDrain):
    """Runs the ready jobs of a scope, then raises the first error that made one of them dead."""

    fires_schedules = False

    def __init__(self, app: App, scope: Scope, source: Any = None) -> None:
        super().__init__(app, Options(advance=False, collect_errors=True, limit=LIMIT))
        self._scope, self._source = scope, source or self._source
        self._errors: list[BaseException] = []

    async def awaited(self, store: Store | None) -> list[Handled]:
        """Run the jobs for an async caller."""
        return self._checked(await super().awaited(store))

    def blocking(self, store: Store | None) -> list[Handled]:
        """Run the jobs for a synchronous caller."""
        return self._checked(super().blocking(store))

    def _blocking(self, store: Store | None) -> list[Handled]:
        found = store or self._source.open_sync()
        if not (isinstance(found, JoinedStore) and found.blocks and loop_is_running()):
            return super()._blocking(store)
        # The drain needs an event loop of its own, and this thread already runs one.
        with ThreadPoolExecutor(1) as thread:
            return thread.submit(contextvars.copy_context().run, super()._blocking, found).result()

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
            with contextlib.ExitStack() as stack:
                if isinstance(store, JoinedStore):
                    await store.hop(stack.enter_context, self._source.as_test_transaction())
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
        self._all_shares = self._shares
        self._unchecked = {}  # No code is deployed between two enqueues.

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
        # One query instead of a claim for each task.
        used = set(await self._records.store.queues())
        self._shares = [
            share
            for share in self._all_shares
            if any(
                name in used or not self._routes[name].executor.task_name for name in share.queues
            )
        ]
        while (job := await super()._next()) and not self._scope.includes(self._shard, job):
            self.older.append(JobHandle(self._records.runtime, job))
        return job
