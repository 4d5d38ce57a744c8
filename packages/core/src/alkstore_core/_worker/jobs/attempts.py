"""Start, interrupt and end the attempts of a worker loop."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import math
from typing import TYPE_CHECKING

from attrs import define, field

from alkstore_core._attempts.decision import SUCCESS, Cause, Decision
from alkstore_core._attempts.exceptions import ClaimLost
from alkstore_core._attempts.outcomes import Attempt, Outcome, attempt_under_way, ends_the_loop
from alkstore_core._store.records import Records
from alkstore_core._worker.jobs.commits import log_failure, log_late_error
from alkstore_core._worker.jobs.heartbeat import confirm_claim
from alkstore_core._worker.jobs.late_success import is_same_job
from alkstore_core.support.job_calls import POLL_S, Calls, keep_log_context
from alkstore_core.support.logs import LOOP_LOGGER, job_event
from alkstore_core.support.sentry_scopes import in_scopes, new_scopes

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from alkstore_core._store.store import Store
    from alkstore_core._worker.jobs.completer import Completer
    from alkstore_core._worker.jobs.slots import Slots
    from alkstore_core._worker.reporting.activity import Activity
    from alkstore_core._worker.state import Run

_log = logging.getLogger(LOOP_LOGGER)


@define(eq=False, repr=False)
class Attempts:
    """Runs each job in its own asyncio task, and passes its outcome to the completer.

    Args:
        store: Provides the monotonic clock.
        slots: The worker's capacity.
        completer: Writes the outcomes.
        activity: Counts the outcomes.
        slot_freed: `Dispatcher.slot_freed`. Importing that class would be circular.
        fail: Called with an error that must end the worker.
        ring_heartbeat: Makes the heartbeat read the jobs' deadlines again.

    """

    _store: Store
    _slots: Slots
    _completer: Completer
    _activity: Activity
    _slot_freed: Callable[[], None]
    _fail: Callable[[BaseException], None]
    _ring_heartbeat: Callable[[], None]
    left_running: set[Run] = field(factory=set, init=False)
    """The attempts whose threads were still running when the shutdown grace period ended."""
    left_calls: list[Calls] = field(factory=list, init=False)
    """The calls that were still running when the shutdown saved the death of their job."""
    _dying: set[Run] = field(factory=set, init=False)
    """The attempts that wait for their calls, and would run again if their failure were lost."""
    has_left: bool = field(default=False, init=False)
    """Whether the worker has stopped, and has left its unfinished jobs to the stand-in."""
    _latest: dict[int, Run] = field(factory=dict, init=False)
    """The started attempt of each job, by id, until its outcome is saved."""

    async def execute(self, run: Run) -> None:
        """Run one attempt to its end."""
        run.began_at = self._store.mark()
        executor, job = run.route.executor, run.job
        is_usual = job.id not in self._latest and run.began_at < run.beat_at and not run.finished
        if not (is_usual or await self._may_start(run)):
            return
        run.begun, self._latest[job.id] = True, run
        calls = run.track_code()
        if executor.has_middlewares:
            attempt_under_way.set(Attempt(job.attempts, None, run.ending, run.steps))
        try:
            run.scopes = new_scopes()
            if run.scopes is None:
                await executor.call(run)
            else:
                with in_scopes(run.scopes):
                    await executor.call(run)
        except BaseException as error:  # `sys.exit` in a handler must not end the worker.
            if ends_the_loop(error, run.task):
                raise
            if calls.threads or calls.processes:
                await self._wait_for_calls(run, error)
            self._end(run, error)
        else:
            if calls.threads or calls.processes:
                await self._wait_for_calls(run, None)
            self._end(run, None)

    def saved(self, runs: Iterable[Run]) -> None:
        """Forget the attempts whose outcomes are saved or given up."""
        latest = self._latest
        for run in runs:
            if latest.get(run.job.id) is run:
                del latest[run.job.id]

    async def _may_start(self, run: Run) -> bool:
        """Wait for this worker's earlier attempt of the job, and check the claim after a stall."""
        earlier = self._latest.get(run.job.id)
        while earlier and not run.finished and is_same_job(earlier.job, run.job):
            await self._follow(earlier, run)
            # Another claim of the job may have been waiting too, and may have started first.
            latest = self._latest.get(run.job.id)
            earlier = None if latest is earlier else latest
        run.began_at = self._store.mark()
        # The claim may have expired while the process was suspended or a query was slow. Another
        # worker may then hold the job.
        is_in_doubt = not run.finished and run.lost_at <= run.began_at
        if is_in_doubt and not await confirm_claim(run, Records(self._store)):
            self.interrupt(run, Cause.LOST, "its claim may already have expired")
        return not run.finished

    async def _follow(self, earlier: Run, run: Run) -> None:
        """Wait for an attempt whose claim has expired in an outage, or in a jump of the clock."""
        earlier.later_claim, run.ends_at = run.handle.claim, math.inf
        while self._is_pending(earlier) and not run.finished:  # noqa: ASYNC110
            await asyncio.sleep(POLL_S)
        if run.finished:
            return
        if earlier.is_saved_late:
            run.handle.mark_settled()
            self._leave_unstarted(run)
        elif run.timeout is not None:
            run.ends_at = self._store.mark() + run.timeout
            self._ring_heartbeat()

    def _is_pending(self, run: Run) -> bool:
        """Return whether an attempt still runs, or its success has yet to be saved."""
        return self._latest.get(run.job.id) is run and (run.task is not None or run.has_succeeded)

    def _leave_unstarted(self, run: Run) -> None:
        """End an attempt whose function has not been called."""
        run.finished, run.task, run.ends_at = True, None, math.inf
        self._slots.release(run)
        self._slot_freed()
        if run.handle.settled or run.cause is Cause.LOST:
            self._completer.end(run, Decision(Outcome.LOST))
        else:
            self._completer.release(run)

    async def _wait_for_calls(self, run: Run, error: BaseException | None) -> None:
        """Keep the claim until the threads and subprocesses of an ended function have ended."""
        is_stopped = (run.cause and not run.is_only_late) or run.route.executor.is_cancelled(run)
        if error is None and not is_stopped:
            run.calls.disown()
        else:
            run.calls.kill_processes()
            run.calls.is_overdue = True
        run.finished = True
        if run.handle.settled or self.has_left or run in self.left_running:
            return
        run.give_up(self._store.mark())
        if not is_stopped and run.may_restart and run.ending(error).outcome is Outcome.DEAD:
            self._dying.add(run)
        with contextlib.suppress(asyncio.CancelledError):  # The worker is leaving.
            await run.calls.ended()
        self._dying.discard(run)

    def save_deaths(self) -> None:
        """Stop waiting for the calls of jobs that have failed for good, as the worker is leaving.

        Without its outcome, the next worker would start such a job again.
        """
        for run in self._dying:
            if run.task is not None:
                self.left_calls.append(run.calls)
                run.task.cancel()

    def interrupt(self, run: Run, cause: Cause, why: str) -> None:
        """Cancel an async handler, or tell a synchronous one to stop."""
        if run.finished or run.task is None:
            # The attempt has already ended, so there is nothing to interrupt. If the claim was
            # lost, the database will reject the attempt's outcome.
            return
        executor, job = run.route.executor, run.job
        if cause is Cause.LOST:
            self._count_if_expired(run)
        else:
            self._completer.logs.update(run)
        if not run.begun:
            run.cause = cause
            if cause is Cause.LOST:
                extra = job_event("job.not_begun", job, outcome=str(Outcome.LOST))
                text = "%s: job %d was not started: %s"
                _log.warning(text, executor.label, job.id, why, extra=extra)
            self._leave_unstarted(run)
            return
        if cause is Cause.TIMEOUT:
            run.give_up(self._store.mark())
        if not executor.is_async:
            self._interrupt_thread(run, cause, why)
            return
        if cause is run.cause is Cause.LOST:
            # A late heartbeat can report the loss again. Cancelling twice would interrupt the
            # handler's clean-up.
            return
        if run.cause is None or cause is Cause.LOST:
            run.cause = cause
        reason: object = why
        if cause is Cause.LOST:
            reason = ClaimLost(f"lost the claim of job {job.id} of {executor.label}: {why}")
            _log.warning(
                "%s: job %d is cancelled: %s",
                *(executor.label, job.id, why),
                extra=job_event("job.lost", job, outcome=str(Outcome.LOST), reason=why),
            )
        run.task.cancel(reason)

    def _count_if_expired(self, run: Run) -> None:
        """Count a lost claim as a failure, unless it was lost because the job was deleted."""
        if self._store.mark() >= run.until - run.margin and not run.handle.settled:
            self._activity.expired(run)

    def _end(self, run: Run, error: BaseException | None) -> None:
        run.finished = True
        self._slots.release(run)
        if self.has_left:  # Nothing saves an outcome now, so do not log one either.
            run.context = run.task = None
            return
        run.ends_at = run.hangs_at = math.inf
        executor, calls = run.route.executor, run.calls
        executor.duration.add(self._store.mark() - run.began_at)
        self._slot_freed()
        if self.left_running:
            self.left_running.discard(run)
        succeeded = error is None and not (run.cause or run.excused or run.handle.settled)
        decision = SUCCESS if succeeded else run.decide(error)
        was_told = run.handle._was_refused  # noqa: SLF001 - internal to core.
        run.has_succeeded = decision.outcome is Outcome.ACKED and not was_told
        if is_plain := succeeded and executor.only_acks(run):
            run.forget_code()
            self._completer.ack(run)
        else:
            self._completer.end(run, decision)
        # `run.context` and `run.task` refer back to `run`. Break that cycle, or the payload would
        # stay in memory until the next garbage collection.
        run.context = run.task = None
        if is_plain and not run.steps:
            self._activity.succeeded(run)
        else:
            self._activity.ended(run, decision, error)
        if not succeeded or _log.isEnabledFor(logging.DEBUG):
            with in_scopes(run.scopes):
                keep_log_context()
                self._report(run, decision, error)
        if run.error is None:  # Otherwise `log_deaths` needs it, and breaks this cycle.
            calls.log_context = None

    def _report(self, run: Run, decision: Decision, error: BaseException | None) -> None:
        outcome, route, job = decision.outcome, run.route, run.job
        label, seconds = route.executor.label, self._store.mark() - run.began_at
        if outcome is Outcome.SETTLED or (outcome is Outcome.RETRIED and not decision.last_error):
            route.silent_retries = True
        if outcome is Outcome.ACKED:
            extra = job_event("job.done", job, outcome=str(outcome), duration_s=seconds)
            _log.debug("%s: job %d done in %.3f s", label, job.id, seconds, extra=extra)
        elif outcome in {Outcome.RETRIED, Outcome.DEAD}:
            log_failure(run, decision, error, seconds)
        elif decision.failure and not issubclass(type(error), asyncio.CancelledError):
            log_late_error(run, outcome, error if decision.failure.printable else None, seconds)

    def _interrupt_thread(self, run: Run, cause: Cause, why: str) -> None:
        """Tell a handler in a thread to stop. Its job keeps its claim until it has returned."""
        executor, job = run.route.executor, run.job
        if cause is Cause.SHUTDOWN:
            self.left_running.add(run)
        else:
            executor.interrupt(run)
            if run.cause is None or cause is Cause.LOST:
                run.cause = cause
        text = "%s: job %d is still running in its thread (%s)"
        if executor.interrupts and cause is not Cause.SHUTDOWN:
            text = "%s: interrupting job %d (%s)"
        extra = job_event("job.left_running", job, reason=why)
        _log.warning(text, executor.label, job.id, why, extra=extra)

    def hang(self, run: Run) -> None:
        """Report a job whose code does not stop, and give its slot to another job."""
        if run.task is None or run in self._slots.hung:
            return
        self._slots.abandon(run)
        label, job, count = run.route.executor.label, run.job, len(self._slots.hung)
        text = "%s: job %d is hung, and keeps its claim until its code or process ends (%d hung)"
        with in_scopes(run.scopes):
            _log.error(text, label, job.id, count, extra=job_event("job.hung", job, count=count))
        if self._slots.exhausted:
            self._fail(
                RuntimeError(
                    f"{label}: {count} handler threads are hung and cannot be stopped; "
                    "restart the process and add timeouts to the handler's blocking calls"
                )
            )
        self._slot_freed()
