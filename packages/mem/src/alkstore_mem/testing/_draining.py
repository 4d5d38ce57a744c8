"""The loop of `drain`: claim a job, run it and settle it as a worker would."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from attrs import define, frozen

from alkstore_core import CodecError, DatabaseError, Job, JobHandle, ManualClock, Store
from alkstore_core.support.testing import Executor, JoinedStore, Run, ref_of
from alkstore_core.worker import Fail, Outcome, Retry, Snooze

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from alkstore_core import JobSource

WORKER: Final = "drain"
PAGE: Final = 1000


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
"""The error travels as a value, because `SystemExit` would end the store's event loop."""


def raised(report: Report) -> list[Handled]:
    """Raise a report's error in the test, or return its attempts."""
    handled, error = report
    if error is not None:
        raise error
    return handled


class Options(NamedTuple):
    """The keyword arguments of `drain`. `advance` is a flag or a number of seconds."""

    advance: bool | int
    collect_errors: bool
    limit: int

    def clock(self, store: Store) -> ManualClock | None:
        """Return the clock to move, if any."""
        clock = store._runtime.engine.clock  # noqa: SLF001 - the distributions are one family
        if not self.advance:
            return None
        if isinstance(clock, ManualClock):
            return clock
        raise ValueError(
            "advance needs a store on a ManualClock: use MemStore(clock=...), or in Django "
            "app.use_clock(...)"
        )


class Target(NamedTuple):
    """A queue and the function for its jobs."""

    source: JobSource
    label: str
    call: Callable[[JobHandle], Awaitable[object]]
    executor: Executor | None = None


@define
class Draining:
    """One call of `drain`. The hooks decide in which thread or task each step runs."""

    store: Store
    targets: list[Target]
    options: Options
    on_store: Callable[..., Awaitable[Any]] = lambda function, *args: function(*args)
    on_clock: Callable[[Awaitable[Any]], Awaitable[Any]] = lambda work: work
    attempt: Callable[[Awaitable[Any]], Awaitable[Any]] = lambda work: work
    periodic: Callable[[], Awaitable[list[int]]] | None = None
    """Enqueues the periodic tasks that are due, and returns their next run times."""

    async def run(self) -> Report:
        """Run jobs until none is ready, or until one raises."""
        advance, collect_errors, limit = self.options
        clock = self.options.clock(self.store)
        until = None if clock is None or advance is True else clock.now() + advance
        handled: list[Handled] = []
        while (handle := await self.on_store(self._next, clock, until)) is not None:
            target, job = self.targets[0], handle.job
            if len(handled) == limit:
                await self.on_store(handle.release)
                raise AssertionError(
                    f"the handler was called {limit} times and {target.label} still has work: "
                    "look for a job that enqueues or releases itself, or pass a higher limit"
                )
            result, error = await self.attempt(_ended(target.call, handle))
            try:
                outcome = await self.on_store(self._settle, target, handle, error)
            except DatabaseError as failure:
                if error is None:
                    raise
                # The job's own error has probably aborted the test's transaction.
                error.add_note(f"job {job.id} of {target.label} was not settled: {failure}")
                return handled, error
            if target.executor and not ref_of(job) and error is None:
                continue  # The job was enqueued by hand, and has been replaced by a task's job.
            error = None if isinstance(error, (Retry, Fail, Snooze)) else error
            handled.append(Handled(job=job, outcome=outcome, result=result, error=error))
            if error is not None and not collect_errors:
                error.add_note(
                    f"raised by the handler of job {job.id} of {target.label}, attempt "
                    f"{job.attempts} of {job.max_attempts}; the job is {outcome}"
                )
                return handled, error
        return handled, None

    async def _next(self, clock: ManualClock | None, until: int | None) -> JobHandle | None:
        """Claim a job, and leave its target first in the list."""
        while True:
            occurrences = await self.periodic() if self.periodic else []
            for _ in range(len(self.targets)):
                if handle := await self._claim(self.targets[0].source):
                    return handle
                self.targets.append(self.targets.pop(0))
            if clock is None:
                return None
            now = clock.now()
            due = await self._delayed(now)
            end = max(due, default=now) if until is None else until
            if end <= now:
                return None
            await self.on_clock(clock.advance(max(min([end, *due, *occurrences]) - now, 1)))

    async def _claim(self, source: JobSource) -> JobHandle | None:
        if not isinstance(self.store, JoinedStore):
            return await source.claim_one(WORKER)
        # `claim_one` needs an event loop.
        runtime = self.store._runtime  # noqa: SLF001
        jobs = await runtime.session().claim(source.name, WORKER, 1)
        return JobHandle(runtime, jobs[0]) if jobs else None

    async def _delayed(self, now: int) -> list[int]:
        due: list[int] = []
        for target in self.targets:
            after = 0
            while page := await target.source.jobs("pending", PAGE, after):
                due += [job.run_at for job in page if job.run_at > now]
                after = page[-1].id
        return due

    async def _settle(
        self, target: Target, handle: JobHandle, error: BaseException | None
    ) -> Outcome:
        outcome = Run(handle, self.store.mark(), None).ending(error).outcome
        if target.executor is not None:
            target.executor.ended(handle, outcome, error)
            await target.executor.flush()
        if outcome is Outcome.SETTLED:
            return outcome
        if error is None:
            held = await handle.ack()
        elif isinstance(error, Snooze):
            held = await handle.release(error.delay)
        elif isinstance(error, Retry):
            held = await handle.retry(error.reason, error.delay)
        elif isinstance(error, (Fail, CodecError)):
            held = await handle.fail(error.reason if isinstance(error, Fail) else error)
        elif isinstance(error, asyncio.CancelledError):
            held = await handle.retry("the handler was cancelled, not by its worker")
        else:
            held = await handle.retry(error)
        return outcome if held else Outcome.LOST


async def _ended(
    call: Callable[[JobHandle], Awaitable[object]], handle: JobHandle
) -> tuple[object, BaseException | None]:
    """What a handler returned or raised, by the same measure as a worker's."""
    try:
        return await call(handle), None
    except (KeyboardInterrupt, GeneratorExit):
        raise
    except asyncio.CancelledError as error:
        if _is_cancelled():
            raise
        return None, error
    except BaseException as error:  # noqa: BLE001 - as with a worker, also `sys.exit`
        return None, error


def _is_cancelled() -> bool:
    """Whether it is the test that is cancelled, as by a time-out."""
    try:
        task = asyncio.current_task()
    except RuntimeError:
        return False
    return task is not None and task.cancelling() > 0
