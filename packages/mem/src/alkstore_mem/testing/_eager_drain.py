"""The drain of eager mode, which leaves older jobs alone and does not retry."""

# ruff: noqa: SLF001 - the distributions are released together
from __future__ import annotations

import asyncio
import contextlib
import contextvars
import copy
import math
from concurrent.futures import ThreadPoolExecutor
from functools import partial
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
from alkstore_core.worker import Outcome, TaskFailed, WorkflowHeld
from alkstore_mem.testing._drain_app import AppDrain
from alkstore_mem.testing._draining import Handled, Options
from alkstore_mem.testing._isolation import without_thread_locals, worker_context

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Awaitable, Callable, Generator

    from alkstore_core import Job, Store
    from alkstore_core.testing_support import Route, Run
    from alkstore_core.worker import App
    from alkstore_mem.testing._drain_app import FindRoutes

LIMIT: Final = 10_000
CLAIM_S: Final = 86_400
"""The length of a claim. No heartbeat could be sent while a job blocks the loop or connection."""
CLAIM_POLLS: Final = 200
"""How many polls a call waits for other drains' claims. The test may be blocking their loop."""
_NO_RETRY: Final = RetryPolicy(lambda _: False)
_calls: Final[list[Failures]] = []
"""The enqueues, signals and commits that are in progress, in all threads."""


@define
class Scope:
    """The jobs of one `eager` block."""

    context: contextvars.Context
    """The variables with which jobs start."""
    new: set[str] = Factory(set)
    """The refs of the jobs that were enqueued in the block."""
    wanted: set[str | None] = Factory(set)
    """The refs of the jobs that the block has signalled, awaited or found under a unique key."""
    skipped: set[str] = Factory(set)
    """The refs of the jobs to leave pending for now."""
    busy: dict[tuple[Drain, object], Failures | None] = Factory(dict)
    """The call whose job each asyncio task of a drain is running, or `None` while it claims one."""
    checked: int = 0
    """The number of tasks that the App had when their names were last checked."""
    _first: dict[str | None, float] = Factory(dict)

    def includes(self, shard: str | None, job: Job) -> bool:
        """Return whether a job is wanted or as recent as the new ones, as their alerts are."""
        first = self._first.get(shard, math.inf)
        if (ref := ref_of(job)) in self.new:
            first = self._first[shard] = min(first, job.id)
        if parent_of(job) in self.wanted:
            self.wanted.add(ref)
        return (job.id >= first or ref in self.wanted) and ref not in self.skipped


@define(eq=False)
class Failures:
    """The errors of the jobs that one call of the test has run, by ref."""

    refs: list[list[str]] = Factory(list)
    """The refs of each write by the call or its jobs. A write in progress can extend its list."""
    errors: dict[str, BaseException] = Factory(dict)
    waits: list[tuple[str, str]] = Factory(list)
    """Each job that has asked for a result, with the job whose result it was."""
    interrupt: KeyboardInterrupt | None = None
    """The Ctrl+C that has hit a plain task. No further job starts."""

    def check(self, ref: str = "") -> None:
        """Raise the error of one job, or else the first that no waiting job has received."""
        if self.interrupt:
            raise self.interrupt
        received = {ref for _, ref in self.waits}
        causes = {job: ref for job, ref in self.waits if ref in self.errors}
        ref = ref or next((ref for ref in self.errors if ref not in received), "")
        if ref in self.errors:
            while isinstance(self.errors[ref], TaskFailed) and ref in causes:
                ref = causes.pop(ref)
            raise self.errors[ref]


@contextlib.contextmanager
def owning(*refs: list[str]) -> Generator[Failures]:
    """Collect the errors of a call's jobs during the block, whichever thread runs them."""
    _calls.append(call := Failures([*refs]))
    try:
        yield call
    finally:
        _calls.remove(call)


def owner_of(ref: str | None) -> Failures | None:
    """Return the call in progress to which a job belongs, if any."""
    return next((call for call in _calls.copy() for refs in call.refs if ref in refs), None)


class EagerDrain(AppDrain):
    """Runs the ready jobs of a scope, and records the errors that made them dead."""

    fires_schedules = False

    def __init__(self, app: App, scope: Scope, failures: Failures, source: Any = None) -> None:
        super().__init__(app, Options(advance=False, collect_errors=True, limit=LIMIT))
        self._scope, self._source = scope, source or self._source
        self.failures = failures
        self._writes, self._polls = len(failures.refs), 0
        self._may_wait = True
        """False if the caller holds an event loop or a transaction that other drains may need."""
        if scope.checked != len(app._tasks):
            app._routing(None).served_tasks()
            scope.checked = len(app._tasks)

    def must_wait(self) -> bool:
        """Return whether another thread may be running one of the call's jobs."""
        busy = set(self._scope.busy.values())
        self._polls = 0 if self.failures in busy else self._polls + 1
        return self._may_wait and self._polls < CLAIM_POLLS and bool({self.failures, None} & busy)

    def must_repeat(self) -> bool:
        """Return whether the jobs that another thread has run may have enqueued more."""
        return bool(self._scope.busy) and self._writes != len(self.failures.refs)

    def _blocking(self, store: Store | None) -> list[Handled]:
        found = store or self._source.open_sync()
        self._may_wait &= not loop_is_running()
        if not (isinstance(found, JoinedStore) and found.blocks and loop_is_running()):
            return super()._blocking(store)
        # The drain needs an event loop of its own, and this thread already runs one.
        with ThreadPoolExecutor(1) as thread:
            return thread.submit(contextvars.copy_context().run, super()._blocking, found).result()

    def _new_context(self) -> contextvars.Context:
        return worker_context((self._outer and self._outer._context) or self._scope.context)

    def _definition(self, task: Any) -> Any:
        task = copy.copy(task)
        task.policy = _NO_RETRY  # A workflow's steps follow it too.
        return task

    @contextlib.asynccontextmanager
    async def _jobs(
        self, store: Store, find: FindRoutes, handlers: list[Route]
    ) -> AsyncGenerator[Drain]:
        prepared: set[object] = set()

        async def routes() -> list[Route]:
            # Look only at the queues that have jobs, so that idle tasks cost nothing.
            found = await find(await store.queues())
            if len(found) > 1:
                declared = list(self._app._tasks)
                found.sort(key=lambda route: declared.index(str(route.executor.task_name)))
            for executor in {route.executor for route in found + handlers} - prepared:
                prepared.add(executor)
                executor.policy = _NO_RETRY
                executor.call = partial(without_thread_locals, store, executor.call)
            return found + handlers

        jobs = _ScopedJobs(store, routes, self._scope, self._source.name, self.failures)
        try:
            with contextlib.ExitStack() as stack:
                if isinstance(store, JoinedStore):
                    self._may_wait &= not await store.hop(lambda: store._tx.in_transaction)
                    await store.hop(stack.enter_context, self._source.as_test_transaction())
                yield jobs
        finally:
            for key in [key for key in self._scope.busy.copy() if key[0] is jobs]:
                del self._scope.busy[key]
            # If a job has aborted the test's transaction, the rollback undoes these claims.
            with contextlib.suppress(*([DatabaseError] if jobs.is_aborted else [])):
                for handle in jobs.older:
                    await handle.release()


class _ScopedJobs(Drain):
    def __init__(
        self,
        store: Store,
        routes: Callable[[], Awaitable[list[Route]]],
        scope: Scope,
        shard: str | None,
        failures: Failures,
    ) -> None:
        super().__init__(store, ())
        self._scope, self._shard, self._failures = scope, shard, failures
        self.older: list[JobHandle] = []
        """An engine cannot claim a job by its id, so jobs in the way stay claimed until the end."""
        self.is_aborted = False
        self._find_routes = routes
        self._has_tasks = True

    async def claim(self) -> Run | None:
        busy, key = self._scope.busy, (self, asyncio.current_task())
        busy[key] = None
        run = None if self._failures.interrupt else await super().claim()
        owner = owner_of(run.ref) if run else None
        if run and not owner and (owner := owner_of(parent_of(run.job))):
            owner.refs.append([ref_of(run.job)])
        busy[key] = owner or self._failures
        if run and await self._extend(run.handle):
            run.leave()
        return run

    async def _extend(self, handle: JobHandle) -> bool:
        return await handle.heartbeat(max(CLAIM_S, handle.job.visibility_timeout_s))

    async def complete(self, run: Run, error: BaseException | None) -> Outcome:
        if error is not None and isinstance(error.__cause__, KeyboardInterrupt):
            self._failures.interrupt = error.__cause__
        self.is_aborted = True
        outcome = await super().complete(run, error)
        self.is_aborted = False
        is_held = error is not None and isinstance(error.__cause__, WorkflowHeld)
        # A child's error goes to its workflow, but its hold does not.
        if error is None or (parent_of(run.job) and not is_held):
            return outcome
        ref = run.ref or f"{self._shard}:{run.job.id}"
        errors = (owner_of(ref) or self._failures).errors
        if is_held or outcome is Outcome.DEAD or (outcome is Outcome.LOST and error_of(error)):
            errors[ref] = error_of(error) or error
        elif isinstance(error.__cause__, CodecError):  # A worker would wait for a newer version.
            errors[ref] = error.__cause__
        return outcome

    async def _next(self) -> Job | None:
        self._serve(await self._find_routes())
        while (job := await super()._next()) and not self._scope.includes(self._shard, job):
            self.older.append(JobHandle(self._records.runtime, job))
            await self._extend(self.older[-1])
        return job
