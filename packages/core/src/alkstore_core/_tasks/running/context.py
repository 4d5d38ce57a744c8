"""The running job, as its task function sees it."""

from __future__ import annotations

import asyncio
import contextlib
from contextvars import ContextVar
from datetime import UTC, datetime
from functools import partial
from typing import TYPE_CHECKING, Final, TypeVar

from alkstore_core._store.records import new_id
from alkstore_core._tasks.running import once
from alkstore_core._tasks.running.branching import Branching
from alkstore_core._tasks.running.conversing import Conversing
from alkstore_core.errors import InvalidArgument
from alkstore_core.support.context_variables import set_to
from alkstore_core.support.coroutines import run_blocking
from alkstore_core.support.policy.error_text import storable_error
from alkstore_core.support.shards import active_shard, public_id
from alkstore_core.support.stored_names import HEADER_PREFIX, SCHEDULED_HEADER
from alkstore_core.support.unawaited import if_dropped, must_be_awaited, write_in

if TYPE_CHECKING:
    from collections.abc import Generator

    from alkstore_core._store.store import Store
    from alkstore_core._tasks.running.job_context import JobContext
    from alkstore_core.values import Job

F = TypeVar("F")

running_job: Final[ContextVar[JobContext]] = ContextVar("alkstore_running_job")
_direct_call: Final[ContextVar[str]] = ContextVar("alkstore_direct_call")


def direct_call() -> contextlib.AbstractContextManager[None]:
    """Make `current_job` work in a task function that is called directly, not by a worker."""
    return set_to(_direct_call, new_id())


@contextlib.contextmanager
def waiting_for(task: str) -> Generator[None]:
    """Let other jobs use the calling job's worker slot while it waits for a task's result."""
    if (context := running_job.get(None)) is None:
        yield
        return
    context.count_wait(task, 1)
    try:
        yield
    finally:
        context.count_wait(task, -1)


def check_enqueue() -> None:
    """Hold the calling job if it is a workflow outside its steps, which every replay repeats."""
    if (context := running_job.get(None)) is not None and context.workflow is not None:
        context.workflow.check_enqueue()


def note_statement(statement: str) -> None:
    """Tell the calling job's workflow, if there is one, about the application's SQL."""
    if (context := running_job.get(None)) is not None and context.workflow is not None:
        with contextlib.suppress(Exception):  # A fault in the check must not fail the statement.
            context.workflow.note_statement(statement)


def own_headers(job: Job) -> dict[str, str]:
    """Return a job's headers without those that alkstore has added."""
    return {k: v for k, v in (job.headers or {}).items() if not k.startswith(HEADER_PREFIX)}


def current_job() -> CurrentJob:
    """Return the job that the calling task function is running for.

    A task that is called directly shares its caller's job. If there is none, it gets a stand-in
    whose `once` is always true and whose `progress` stores nothing.

    Raises:
        RuntimeError: The caller is not inside a task function.

    """
    context = running_job.get(None)
    ref = _direct_call.get(None) if context is None else context.ref
    if ref is None:
        raise RuntimeError("current_job() is only available inside a task function")
    return (CurrentJob if context is None else _WatchedJob)(ref, context)


def _is_ending(job: CurrentJob) -> bool:
    """Return whether the job's run is ending, as at a wait, which skips any later `await`."""
    if (context := job._context) is None:  # noqa: SLF001
        return False
    workflow = context.workflow
    return context.has_ended or (workflow is not None and workflow.ending is not None)


class CurrentJob(Branching, Conversing):
    """The job that a task function is running for; see `current_job`."""

    def __init__(self, ref: str, context: JobContext | None) -> None:
        self._ref = ref
        self._context = context

    @property
    def id(self) -> str:
        """The job's `TaskRef.id`. Use it as the idempotency key for other services."""
        return public_id(self.shard, self._ref)

    @property
    def shard(self) -> str | None:
        """The name of the shard that holds the job, or `None` for the main store."""
        return self._context.shard if self._context else active_shard.get()

    @property
    def attempt(self) -> int:
        """The number of this attempt, starting at 1."""
        return self.job.attempts if self._context else 1

    @property
    def is_replaying(self) -> bool:
        """Whether an earlier run is known to have passed this code. Only for logs and metrics.

        It is false in a step.
        """
        return self._context is not None and self._context.position()[1]

    @property
    def job(self) -> Job:
        """The stored job, with its headers and attempt limit."""
        return self._stored().job

    @property
    def headers(self) -> dict[str, str]:
        """A copy of the headers from `using(headers=...)` and the App's `on_enqueue` functions."""
        return own_headers(self.job) if self._context else {}

    @property
    def store(self) -> Store:
        """The worker's open store, for async functions."""
        return self._stored().store

    @property
    def scheduled_at(self) -> datetime | None:
        """The scheduled run time of this job in UTC, or `None` if no schedule enqueued it."""
        time = (self.job.headers or {}).get(SCHEDULED_HEADER) if self._context else None
        return None if time is None else datetime.fromtimestamp(int(time), UTC)

    @property
    def cancelled(self) -> bool:
        """Whether the job was cancelled, timed out or lost its claim. If so, return early."""
        if (context := self._context) is None:
            return False
        return context.accept_cancel() or context.accept_overdue()

    @partial(must_be_awaited, unless=_is_ending)
    async def progress(self, fraction: float, message: str | None = None) -> None:
        """Report progress from 0 to 1 for `TaskRef.status`.

        The worker stores the latest value in the background, at most ten times a second. The call
        never waits for the database, so it is safe in a tight loop or an open transaction.
        """
        self.progress_sync(fraction, message)
        if self._context is not None and self._context.workflow is not None:
            self._context.workflow.allow_yield()
        with self._context.may_await() if self._context else contextlib.nullcontext():
            await asyncio.sleep(0)

    def progress_sync(self, fraction: float, message: str | None = None) -> None:
        """Call `progress` from a plain function."""
        if not 0 <= round(fraction, 6) <= 1:
            raise InvalidArgument(f"progress must be between 0 and 1, not {fraction!r}")
        if (context := self._context) is not None:
            text = None if message is None else storable_error(message)
            context.progress = (min(float(fraction), 1.0), text)
            if not context.overdue:
                context.progressed()

    @write_in(lambda _, args, kwargs: args[:1] or (kwargs["tx"],))
    async def once(self, tx: object, name: str = "") -> bool:
        """Return true in exactly one committed transaction for this job and `name`.

        If this returns true, make your database change in the same transaction. The change then
        happens once, however often the job runs.

        Args:
            tx: An open transaction: a transaction handle, or anything that `store.join` takes.
            name: Distinguishes the calls, if one job calls `once` for several changes.

        Raises:
            InvalidArgument: The connection is in autocommit mode, or this attempt has already used
                the name in a transaction that was not rolled back.
            ClaimLost: The job no longer exists, or a failover has lost its claim. Let the error
                roll the transaction back.

        """
        if self._context is None:
            return True
        return await once.mark_done(self._context, tx, str(name), blocks=False)

    def once_sync(self, tx: object, name: str = "") -> bool:
        """Call `once` from a plain function."""
        if self._context is None:
            return True
        return run_blocking(once.mark_done(self._context, tx, str(name), blocks=True))

    def _stored(self) -> JobContext:
        if self._context is None:
            raise RuntimeError("a task that is called directly has no job or store; enqueue it")
        return self._context


def _watched(method: F) -> F:
    return if_dropped(method, lambda job: job._stored().drop_reporter(method))  # noqa: SLF001


class _WatchedJob(CurrentJob):
    """Tells the worker if the coroutine of a checkpoint is dropped, which would skip its work."""

    step = _watched(CurrentJob.step)
    transaction = _watched(CurrentJob.transaction)
    sleep = _watched(CurrentJob.sleep)
    wait_for = _watched(CurrentJob.wait_for)
    receive = _watched(CurrentJob.receive)
    gather = _watched(CurrentJob.gather)
    call = _watched(CurrentJob.call)
    map = _watched(CurrentJob.map)
    parallel = _watched(CurrentJob.parallel)
    race = _watched(CurrentJob.race)
