"""The loop of `drain`: claim a job, run it and save its outcome, as a worker would."""

from __future__ import annotations

import asyncio
from time import monotonic
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from attrs import Factory, define, frozen

from alkstore_core import DatabaseError, Job, ManualClock, Store
from alkstore_core.integers import saturating_add
from alkstore_core.testing_support import Calls, Rehearsal, error_of, fire_queue_schedules

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from alkstore_core.testing_support import Drain, Run
    from alkstore_core.worker import Outcome

STUCK_AFTER_S: Final = 0.1
"""How long a job may poll for a result, or wait for one that is not due, before the clock moves."""


@frozen(kw_only=True)
class Handled:
    """One attempt of a task or handler.

    `outcome` is `LOST` if the claim expired or the job was deleted during the attempt. `error` is
    the exception it raised, unless that was `Retry`, `Fail` or `Snooze`.
    """

    job: Job
    outcome: Outcome
    result: object = None
    error: BaseException | None = None


Report = tuple[list[Handled], BaseException | None]
"""A drain's attempts, and the error that ended it, if any.

The error is returned rather than raised, because a `SystemExit` would stop the store's event loop.
"""


def raised(report: Report) -> list[Handled]:
    """Raise the error that ended a drain. If there was none, return the drain's attempts."""
    handled, error = report
    if error is not None:
        raise error
    return handled


class Options(NamedTuple):
    """The keyword arguments of `drain`. `advance` is a flag or a number of seconds."""

    advance: bool | int
    collect_errors: bool
    limit: int
    replay: bool | None = False
    queue_schedules: bool = False

    def clock(self, store: Store) -> ManualClock | None:
        """Return the store's `ManualClock` if `advance` is set, otherwise `None`."""
        clock = store._runtime.engine.clock  # noqa: SLF001 - the packages are released together
        if not self.advance:
            return None
        if isinstance(clock, ManualClock):
            return clock
        raise ValueError(
            "advance needs a store on a ManualClock: pass clock=ManualClock() to MemStore, "
            "SqliteStore or PostgresStore, or in Django use app.use_clock(...)"
        )


@define
class Draining:
    """The state of one call of `drain`.

    Three hooks choose the thread or asyncio task in which work runs: `on_store` for store calls,
    `on_clock` for advancing the clock, and `attempt` for handlers.
    """

    store: Store
    jobs: Drain
    options: Options
    on_store: Callable[..., Awaitable[Any]] = lambda function, *args: function(*args)
    on_clock: Callable[[Awaitable[Any]], Awaitable[Any]] = lambda work: work
    attempt: Callable[[Awaitable[Any]], Awaitable[Any]] = lambda work: work
    periodic: Callable[[], Awaitable[list[int]]] | None = None
    """Enqueues the periodic tasks that are due, and returns their next run times."""
    handled: list[Handled] = Factory(list)
    error: BaseException | None = None
    """The first error that a job raised and that stops the drain, if any."""
    stalled: Callable[[], bool] = lambda: False
    """Whether all running jobs are stuck in their waits for other jobs' results."""
    _until: int | None = None
    _loops: int = 0
    _running: set[Run] = Factory(set)
    _stuck_since: float | None = None

    async def run(self) -> Report:
        """Run jobs until none is ready or a job raises. Several calls may run concurrently."""
        self._loops += 1
        try:
            error = await self._run()
        finally:
            self._loops -= 1
        if self.error is None:
            self.error = error
        return self.handled, self.error

    async def _run(self) -> BaseException | None:
        advance, collect_errors, limit, *_ = self.options
        clock = self.options.clock(self.store)
        if self._until is None and clock is not None and advance is not True:
            self._until = clock.now() + advance
        handled, until = self.handled, self._until
        error: BaseException | None
        while self.error is None and (run := await self.on_store(self._next, clock, until)):
            handle, job, label = run.handle, run.handle.job, run.route.executor.label
            if len(handled) >= limit:
                await self.on_store(handle.release)
                raise AssertionError(
                    f"the handler was called {limit} times and {label} still has work: "
                    "look for a job that enqueues or releases itself, or pass a higher limit"
                )
            self._running.add(run)
            result, error = await self.attempt(_ended(run))
            self._running.remove(run)
            try:
                outcome = await self.on_store(self.jobs.complete, run, error)
            except DatabaseError as failure:
                if error is None:
                    raise
                # The job's own error has probably aborted the test's transaction.
                error.add_note(f"job {job.id} of {label} was not settled: {failure}")
                return error
            if isinstance(error, Rehearsal):
                continue
            error = error_of(error)
            handled.append(Handled(job=job, outcome=outcome, result=result, error=error))
            if error is not None and not collect_errors:
                error.add_note(
                    f"raised by the handler of job {job.id} of {label}, attempt "
                    f"{job.attempts} of {job.max_attempts}; the job is {outcome}"
                )
                return error
        return None

    async def _next(self, clock: ManualClock | None, until: int | None) -> Run | None:
        """Claim a job. While none is ready, advance the clock as far as `advance` allows."""
        while True:
            loops = self._loops
            occurrences = await self.periodic() if self.periodic else []
            if self.options.queue_schedules:
                runtime = self.store._runtime  # noqa: SLF001 - the packages are released together
                occurrences += await fire_queue_schedules(runtime, await self.store.now())
            if run := await self.jobs.claim():
                self._stuck_since = None
                return run
            if clock is None:
                return None
            now = clock.now()
            due = await self.jobs.due_times(now)
            end = max(due, default=now) if until is None else until
            if self._loops < loops:
                continue  # The loop that has ended may have left a job.
            upcoming = [time for time in (*due, *occurrences) if time <= end]
            if end <= now or (loops > 1 and not self._needs_time(upcoming)):
                return None
            seconds = max(min(upcoming, default=end) - now, 1)
            for handle in [run.handle for run in self._running]:
                # A worker would renew the claim while this time passes.
                await handle.heartbeat(saturating_add(seconds, handle.job.visibility_timeout_s))
            await self.on_clock(clock.advance(seconds))

    def _needs_time(self, upcoming: list[int]) -> bool:
        """Return whether the jobs that other loops are running can go on only if the clock moves.

        Otherwise the clock is left to the last loop, because a job that is about to go on would
        start its later delays too late.
        """
        if self._stuck_since is None:
            self._stuck_since = monotonic()
        is_stuck = monotonic() - self._stuck_since >= STUCK_AFTER_S
        return is_stuck or (bool(upcoming) and self.stalled())


async def _ended(run: Run) -> tuple[object, BaseException | None]:
    """Run the handler and return its result or its error, catching what a worker would."""
    try:
        with Calls():
            return await run.route.executor.call(run), None
    except (KeyboardInterrupt, GeneratorExit):
        raise
    except asyncio.CancelledError as error:
        if _is_cancelled():
            raise
        return None, error
    except BaseException as error:  # noqa: BLE001 - a worker also catches `SystemExit`
        return None, error


def _is_cancelled() -> bool:
    """Return whether the test's own task is being cancelled, for example by a timeout."""
    try:
        task = asyncio.current_task()
    except RuntimeError:
        return False
    return task is not None and task.cancelling() > 0
