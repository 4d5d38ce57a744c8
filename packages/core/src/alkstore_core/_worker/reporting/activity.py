"""The statistics that a worker keeps in memory until the `Reporter` writes them."""

from __future__ import annotations

import time
from collections import Counter, defaultdict
from typing import TYPE_CHECKING, Any, Final

from attrs import Factory, define

from alkstore_core._attempts.exceptions import Held, Parked, Postponed, Snooze, Unhandled
from alkstore_core._attempts.groups import decisive
from alkstore_core._attempts.outcomes import Outcome, Setback, failure_of
from alkstore_core._state.statistics.failures import (
    KEEP_S,
    attempt_record,
    error_key,
    failure_record,
)
from alkstore_core._state.statistics.history import Totals
from alkstore_core._state.statistics.run_times import RunTimes
from alkstore_core._state.statistics.setbacks import LOST_CLAIM
from alkstore_core._worker.reporting.setbacks import Setbacks
from alkstore_core.support.names import is_queue_of

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable

    from alkstore_core._attempts.decision import Decision
    from alkstore_core._worker.state import Executor, Route, Run
    from alkstore_core.spi import RecordWrite
    from alkstore_core.values import Job

MAX_FAILURES: Final = 1000
"""The most tracebacks to buffer between writes. This limits memory and I/O if every job fails."""
PROGRESS_S: Final = 5
"""Seconds to which a job's time of last progress is rounded, because each change costs a write."""


@define(eq=False)
class Activity:
    """One worker's queues, running jobs and counters, which the `Reporter` reads."""

    worker_id: str
    routes: Iterable[Route]
    executors: Iterable[Executor]
    runs: Iterable[Run]
    set_paused: Callable[[Collection[str]], None]
    reached: Callable[[Route | None], tuple[str, int] | None]
    """Returns the owner and size of a concurrency limit that holds up a route, or the worker."""
    stopping: bool = False
    is_retiring: Callable[[], bool] = bool
    """Returns whether the process has used up its job budget, and exits after its running jobs."""
    unsaved: Callable[[], list[tuple[str, int, str]]] = list
    """Returns `(queue, count, error)` for the outcomes that the worker keeps failing to save."""
    routing: dict[str, Any] = Factory(dict)
    """What a worker of tasks adds to `describe`."""
    totals: dict[str, Totals] = Factory(lambda: defaultdict(Totals))
    run_times: dict[str, RunTimes] = Factory(lambda: defaultdict(RunTimes))
    setbacks: Setbacks = Factory(lambda self: Setbacks(self.totals), takes_self=True)
    monotonic: Callable[[], float] = time.monotonic
    """The clock that `Run.began_at` is read from. The reporter sets this to `Store.mark`."""
    versions: Collection[str] = ()
    """The versions of the code of the worker's tasks."""
    shared_tasks: Collection[str] | None = None
    """The task names of an `ExternalWorker`. Each task's counts are keyed by its `shared_name`."""
    failures: dict[str, RecordWrite] | None = None
    """The tracebacks for the reporter to write, or `None` if the engine cannot store them."""
    consumer: tuple[str, str] | None = None
    """The stream and name of a consumer, which has no queues or jobs."""

    @classmethod
    def of_consumer(cls, stream: str, name: str) -> Activity:
        """Describe a stream's consumer."""
        return cls("", (), (), (), lambda _: None, lambda _: None, consumer=(stream, name))

    def running(self) -> list[Job]:
        """Return the jobs whose code has not ended."""
        return [run.job for run in self.runs if run.task is not None]

    def hung(self) -> list[tuple[str, int]]:
        """Return the queue and id of each job that is held by code which does not stop."""
        now = self.monotonic()
        return sorted((run.job.queue, run.job.id) for run in self.runs if run.is_hung(now))

    def progress(self) -> dict[int, int]:
        """Return, by job id, the seconds from a running job's start to its last progress."""
        return {
            run.job.id: int(seconds // PROGRESS_S * PROGRESS_S)
            for run in self.runs
            if not run.finished and (seconds := run.progressed_at - run.began_at) >= PROGRESS_S
        }

    def queues(self) -> list[tuple[str, str, int, int, bool]]:
        """Return a `WorkerQueue` row for each queue to show to operators.

        A queue with no running job is left out, unless its `Route.listed` is true.
        """
        counts = Counter(job.queue for job in self.running())
        return [
            (
                route.queue,
                self.worker_id,
                route.capacity,
                counts[route.queue],
                self.stopping,
            )
            for route in self.routes
            if route.listed or route.queue in counts
        ]

    def describe(self) -> dict[str, Any]:
        """Return the fields of `Server`: which jobs this worker takes, and whether it has room."""
        routes, busy = self.routes, self.reached(None)
        waiting = (route for route in routes if route in route.group.ready)
        limited = self.routing.get("limits", ())
        return {
            "id": self.worker_id,
            "stopping": self.stopping,
            "retiring": self.is_retiring(),
            "queues": [
                r.queue for r in routes if not is_queue_of(r.executor.task_name or "", r.queue)
            ],
            "named": [],
            "slots": {t: r.capacity for r in routes if (t := r.executor.task_name) in limited},
            "busy": busy and busy[1],
            "full": {} if busy else {r.queue: limit for r in waiting if (limit := self.reached(r))},
            **self.routing,
        }

    def unlisted_tasks(self) -> set[str]:
        """Return the names of tasks that this worker runs, but not from their default queue."""
        listed = {route.executor for route in self.routes if route.listed}
        return {each.task_name for each in self.executors if each.task_name and each not in listed}

    def started(self, runs: Iterable[Run]) -> None:
        """Count these jobs as started, and add how long each waited in its queue."""
        for run in runs:
            job = run.job
            totals = self.totals[job.queue]
            totals.started += 1
            # Count the wait from `created_at` if the caller set `run_at` to an earlier time.
            ready = job.run_at if job.run_at > job.created_at else job.created_at  # noqa: FURB136
            if (wait := (job.claimed_at or 0) - ready) > 0:
                totals.wait_sum += wait
                if wait > totals.wait_max:  # noqa: PLR1730 - this runs for every job.
                    totals.wait_max = wait

    def succeeded(self, run: Run) -> None:
        """Count a successful attempt's run time. `saved` counts the success after its commit."""
        run.tally = "succeeded"
        self.run_times[run.route.queue].count(self.monotonic() - run.began_at)

    def saved(self, runs: list[Run], late: int) -> None:
        """Count the successes of a committed batch, in which `late` claims were not valid."""
        if late:
            # The engine does not say which claims were invalid, so assume those that expire first.
            # If such a claim still had time left, its job was cancelled and does not count as
            # failed.
            for run in sorted(runs, key=lambda run: run.until)[:late]:
                if run.begun and run.until <= self.monotonic():
                    self.expired(run)
        for run in runs:
            if run.tally == "succeeded":
                self.totals[run.route.queue].succeeded += 1

    def expired(self, run: Run) -> None:
        """Count an attempt whose claim has expired as a failure, unless it is counted already."""
        if run.tally == "failed":
            return
        run.tally, job = "failed", run.job
        setback = Setback("failed", LOST_CLAIM, LOST_CLAIM)
        is_final = job.attempts >= job.max_attempts
        self.totals[job.queue].failed += 1
        self.setbacks.failed(job.queue, job, setback, self.monotonic(), is_final=is_final)
        if is_final:
            self.setbacks.died(job.queue, setback, self.monotonic())

    def ended(self, run: Run, decision: Decision, error: BaseException | None) -> None:
        """Count a finished attempt. If it failed, keep its traceback for the reporter to write.

        Tracebacks of task jobs are not kept here, because they are stored with the job's outcome.
        """
        job, outcome = run.job, decision.outcome
        if outcome is Outcome.ACKED or outcome is Outcome.SETTLED:
            outcome = run.handle._settled_as  # type: ignore[assignment]  # noqa: SLF001
        failed_steps = self._count_steps(run, outcome)
        if outcome == "acked":
            self.succeeded(run)
            if decision.outcome is Outcome.SETTLED:
                self.saved([run], 0)
        elif outcome in {Outcome.RETRIED, Outcome.DEAD}:
            self.run_times[job.queue].count(self.monotonic() - run.began_at)
            has_expired, run.tally = run.tally == "failed", "failed"
            # A job that dies of its step's error has not failed a second time.
            is_counted = has_expired or (bool(failed_steps) and issubclass(type(error), Unhandled))
            is_dead, key = outcome == Outcome.DEAD, self._keep_error(run, decision, outcome)
            self.totals[job.queue].add(Totals(failed=int(not is_counted), dead=int(is_dead)))
            setback = failure_of(error, decision.message, key)
            if not is_counted:
                self.setbacks.failed(job.queue, job, setback, self.monotonic(), is_final=is_dead)
            # Do not report a death if the handler called `JobHandle.fail`, which is deliberate.
            if decision.outcome is Outcome.DEAD and not has_expired:
                self.setbacks.died(job.queue, setback, self.monotonic())
        elif decision.requested and _is_snooze(error := decisive(error)):
            kind: Any = "postponed" if issubclass(type(error), Postponed) else "snoozed"
            self.setbacks.snoozed(job, Setback(kind, delay=decision.delay), self.monotonic())

    def keep(self, write: RecordWrite) -> str:
        """Buffer a failure record for the reporter. Return its key, or "" if it was dropped."""
        if self.failures is None or len(self.failures) >= MAX_FAILURES:
            return ""
        self.failures[write.key] = write
        return write.key

    def _keep_error(self, run: Run, decision: Decision, outcome: Outcome) -> str:
        """Return the key of the record that has a failed attempt's error, or "" if none has."""
        job = run.job
        if decision.failure and not run.ref:
            return self.keep(failure_record(job, decision.failure))
        if run.ref and decision.outcome is Outcome.SETTLED and outcome == Outcome.RETRIED:
            # A middleware has retried the job. Without a record, this would look like a crash.
            began = job.claimed_at or 0
            span = began, round(began + self.monotonic() - run.began_at, 3)
            self.keep(attempt_record(job, "failed", span, None, KEEP_S))
        return error_key(job) if run.ref and decision.failure else ""

    def _count_steps(self, run: Run, outcome: Outcome) -> int:
        """Count the failed attempts of a run's steps, and return their number."""
        totals, ended_at = self.totals[run.job.queue], self.monotonic()
        before, has_failed = totals.failed, outcome in {Outcome.RETRIED, Outcome.DEAD}
        for each in run.steps:
            if each.kind == "failed":
                totals.failed += 1
                setback = each._replace(used=0) if has_failed else each
                self.setbacks.failed(
                    run.job.queue, run.job, setback, ended_at, is_final=bool(each.used)
                )
            elif each.kind == "snoozed":
                self.setbacks.snoozed(run.job, each, ended_at)
            else:
                self.setbacks.recovered(run.job.queue, each, ended_at)
        return totals.failed - before


def _is_snooze(error: BaseException | None) -> bool:
    return issubclass(type(error), Snooze) and not issubclass(type(error), (Parked, Held))
