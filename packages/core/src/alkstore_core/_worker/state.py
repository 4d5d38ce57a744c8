"""What a worker loop knows about its handlers, queues and claimed jobs."""

# ruff: noqa: ARG002 - `Executor` has default methods that ignore their arguments.
from __future__ import annotations

import contextlib
import math
import sys
from collections import Counter
from typing import TYPE_CHECKING, Final, Literal

from alkstore_core._attempts.decision import (
    ONE_START,
    RETRY_ALL,
    Cause,
    Decision,
    RetryPolicy,
    decide,
    ending_of,
)
from alkstore_core._attempts.deliberate import imposed_failure
from alkstore_core._attempts.outcomes import RELEASED, Outcome
from alkstore_core._attempts.stacks import STACK_SOURCES, Stack, StackSources
from alkstore_core._state.keys import STATUS_TTL
from alkstore_core._store.job_records.schedule_runs import is_task_run, open_record
from alkstore_core._store.records import ref_of
from alkstore_core.support.job_calls import CALLS, Calls
from alkstore_core.support.shards import labelled

if TYPE_CHECKING:
    import asyncio
    from collections.abc import Awaitable, Callable, Collection, Generator, Iterable, Sequence

    from alkstore_core._attempts.outcomes import Ending, Setback
    from alkstore_core._store.basis import Basis
    from alkstore_core._store.job_records.cancellation import Retention
    from alkstore_core._store.jobs import JobHandle
    from alkstore_core._store.queues import JobSource
    from alkstore_core._worker.log_buffer import LogBuffer
    from alkstore_core.spi import (
        Claim,
        FinishedJob,
        FollowUp,
        PlainFinish,
        RecordWrite,
        Settlement,
        Topic,
    )
    from alkstore_core.support.sentry_scopes import Scopes
    from alkstore_core.values import Job

_NO_CALLS: Final = Calls()
_NO_SOURCES: Final = StackSources()

MARGIN_S: Final = 1.0
"""If heartbeats keep failing, a handler is cancelled this many seconds before its claim expires."""


class Duration:
    """A moving average of how long attempts take. It is infinite until one has ended."""

    seconds: float = math.inf
    _is_warm = False

    def add(self, seconds: float) -> None:
        """Count an attempt that has ended."""
        usual = self.seconds
        self.seconds = usual + (seconds - usual) / 8 if self._is_warm else seconds
        # Discard the first duration when the second arrives, because the first attempt may have
        # spent time on imports and connections.
        self._is_warm = usual != math.inf


class Executor:
    """Calls one handler or task, and counts its jobs in this process.

    Args:
        label: Names the handler or task in the log, such as `queue 'mail'`.
        call: Runs one attempt.
        is_async: Whether the function is async. Only then can an attempt be cancelled.
        timeout: The time limit of one attempt, in seconds.
        concurrency: The most jobs that may run at once.
        has_middlewares: Whether middlewares wrap the call. They may call `ending()`, which needs
            the attempt to be stored in a context variable.

    """

    wake: Topic | None = None
    """The channel to notify when one of this executor's jobs succeeds or is dead-lettered."""
    task_name: str | None = None
    policy: RetryPolicy = RETRY_ALL
    reads_first: bool = False
    """Whether even a first attempt reads records before its function starts."""
    keeps_logs: bool = False
    at_most_once: bool = False
    alert: Callable[[Job, str], Sequence[FollowUp]] | None = None
    """Takes a dead job and its error, and returns the `on_dead` jobs to enqueue."""
    reports_deaths: bool = True
    """Whether a death is reported in its own commit, instead of later by `report_deaths`."""
    status_ttl: int = STATUS_TTL
    """The seconds for which the status of a cancelled job is stored."""
    keep: Retention | None = None
    """How a cancelled job is kept."""

    interrupts: bool = False
    """Whether `interrupt` can stop a synchronous function that is running in a thread."""

    def __init__(
        self,
        label: str,
        call: Callable[[Run], Awaitable[object]],
        *,
        is_async: bool = True,
        timeout: float | None = None,
        concurrency: int = 1,
        has_middlewares: bool = False,
    ) -> None:
        self.label: str = labelled(label)
        self.call = call
        self.is_async = is_async
        self.timeout = timeout
        self.concurrency: int = concurrency
        self.has_middlewares = has_middlewares
        self.running: int = 0
        self.waiting: int = 0
        """How many of the running jobs wait for another job's result."""
        self.awaited: int = 0
        """The number of waits, by running jobs, for a result of this task."""
        self.awaits: Counter[Executor] = Counter()
        """For each task, the number of waits for its results by this task's running jobs."""
        self.recursive: bool = False
        """Whether this task's jobs are waiting for jobs of the same task, even indirectly."""
        self.allowed: int = sys.maxsize
        """An estimate of how many more jobs the task's rate limit and global concurrency allow."""
        self.allowed_ahead: int = sys.maxsize
        """How many jobs the limits allow to be prefetched. Negative if one is over half used."""
        self.resting: bool = False
        """Whether claiming is paused because checking the task's limits hit a database error."""
        self.duration: Duration = Duration()

    def room(self) -> int:
        """Return how many more jobs may start in this process."""
        # If this task's jobs wait for other jobs of the same task, do not count the waiting ones.
        # They could otherwise fill the limit and block the jobs that they wait for.
        return self.concurrency - self.running + (self.recursive and self.waiting)

    @property
    def used(self) -> int:
        """How many running jobs count against `concurrency`."""
        return self.concurrency - self.room()

    def grant(self, count: int) -> None:
        """Set the limit so that `count` more jobs may start. Used when shards share a limit."""
        self.concurrency = self.used + count

    def needed(self) -> int:
        """Return how many more of this task's jobs to start because other jobs await them."""
        return self.awaited - self.running + self.waiting

    def count_wait(self, other: Executor, change: int) -> None:
        """Count a wait for another task's result: 1 when it begins, and -1 when it ends."""
        affected = self._reachable()
        other.awaited += change
        self.awaits += Counter({other: change})
        for executor in affected | self._reachable():
            executor.recursive = executor in executor._reachable()  # noqa: SLF001 - same class.

    def _reachable(self) -> set[Executor]:
        found: set[Executor] = set()
        pending = list(self.awaits)
        while pending:
            if (executor := pending.pop()) not in found:
                found.add(executor)
                pending += executor.awaits
        return found

    def interrupt(self, run: Run) -> None:
        """Tell a synchronous function that its attempt has timed out or lost its claim."""

    def has_completed(self, run: Run) -> bool:
        """Return whether a function that has returned despite an interruption did all its work.

        That is so if it was called, and nothing has told it to stop.
        """
        return not self.is_async

    def is_cancelled(self, run: Run) -> bool:
        """Return whether a request to cancel a job has reached its attempt."""
        return False

    def is_repeatable(self, run: Run) -> bool:
        """Return whether a job with one attempt may start again after a shutdown's interruption."""
        return not run.begun

    def timeout_of(self, job: Job) -> float | None:
        """Return the time limit of one job, which its headers may override."""
        return self.timeout

    def task_of(self, job: Job) -> str | None:
        """Return the name of a dead job's task, or `None` for a handler."""
        return self.task_name

    def package_of(self, job: Job) -> str:
        """Return a package whose code is the application's, even if it is installed."""
        return ""

    def end_log(self, run: Run, log: LogBuffer) -> None:
        """Make the last changes to the log of an attempt that has ended."""

    @property
    def has_alerts(self) -> bool:
        """Whether an `on_dead` job is enqueued when one of its jobs dies."""
        return self.alert is not None

    def alerts(self, job: Job, error: str) -> Sequence[FollowUp]:
        """Return the `on_dead` jobs to enqueue because `job` was dead-lettered."""
        return () if self.alert is None else self.alert(job, error)

    def only_acks(self, run: Run) -> bool:
        """Return whether a successful job needs only an acknowledgement, with no other writes."""
        return not (run.route.scheduled and run.is_scheduled)

    def with_writes(self, run: Run, decision: Decision, settlement: Settlement) -> Settlement:
        """Add the records to store with an attempt's outcome, such as its result or error."""
        if settlement.action == "ack" and run.is_scheduled:
            return settlement._replace(deletions=(*settlement.deletions, open_record(run.job)))
        return settlement

    def interim_records(self, run: Run) -> Sequence[RecordWrite]:
        """Return the records to store while the job is still running."""
        return ()


class QueueGroup:
    """A queue as users see it, such as `mail`.

    The database stores each task's jobs in a separate queue (`TASK@mail`). A group combines those
    stored queues, and job priorities apply across all of them.

    Args:
        limit: The most jobs that may run at once in this process.
        rank: A group gets only the slots that groups of a lower rank cannot use.

    """

    __slots__ = ("limit", "rank", "ready", "running", "waiting")

    def __init__(self, limit: int | None = None, rank: int = 0) -> None:
        self.limit: int = limit or sys.maxsize
        self.rank: int = rank
        self.running: int = 0
        self.waiting: int = 0
        """How many of the running jobs wait for another job's result."""
        self.ready: dict[Route, None] = {}
        """The stored queues (`TASK@QUEUE`) in this group that are not paused and may have jobs."""

    def room(self) -> int:
        """Return how many more jobs may start."""
        return self.limit - self.running + self.waiting

    @property
    def used(self) -> int:
        """How many running jobs count against `limit`."""
        return self.running - self.waiting

    def grant(self, count: int) -> None:
        """Set the limit so that `count` more jobs may start. Used when shards share a limit."""
        self.limit = self.used + count


class Route:
    """One queue as the database stores it, and what runs its jobs.

    It holds the jobs of one handler, or those of one task in one user-visible queue (`TASK@QUEUE`).

    Args:
        source: The stored queue.
        executor: Runs its jobs.
        group: The user-visible queue that it belongs to.
        names: The names, besides its own, under which it can be paused.
        listed: Whether operators see it among the worker's queues while it is idle.

    """

    def __init__(
        self,
        source: JobSource,
        executor: Executor,
        group: QueueGroup,
        names: Iterable[str] = (),
        *,
        listed: bool = True,
    ) -> None:
        self.source = source
        self.queue: str = source.name
        self.executor = executor
        self.group = group
        self.names: frozenset[str] = frozenset((self.queue, *names))
        self.listed = listed
        self.capacity: int = min(executor.concurrency, group.limit)
        """The most jobs that may run at once in this process."""
        self.silent_retries: bool = False
        """Whether this queue's handler is known to retry jobs without recording an error."""
        self.suspect: JobHandle | None = None
        """This queue's latest job that ran alone because it was suspected of causing a crash."""
        self.more_suspects: bool = False
        self.expects_job: bool = False
        """Whether a job with `Run.in_series` has ended since this queue's last notification."""
        self.scheduled: Collection[bytes] = ()
        """The payloads of the queue schedules that enqueue jobs here."""

    def room(self) -> int:
        """Return how many more jobs of this queue the limits of its handler or task allow."""
        executor = self.executor
        if executor.resting:
            return 0
        # This repeats the code of `Executor.room` to save a call: every claim runs this method once
        # for each task in the queue.
        room = executor.concurrency - executor.running + (executor.recursive and executor.waiting)
        return room if room < executor.allowed else executor.allowed  # noqa: FURB136


class Run:
    """One claimed job, from the claim until its outcome is committed.

    Times are values of `Store.mark`, and `claimed_at` is one from just before the claim. The next
    heartbeat is due at `beat_at`. If no heartbeat succeeds, the worker gives the job up at
    `lost_at`, shortly before `until`, the earliest time at which the claim can expire. The attempt
    times out at `ends_at`.
    """

    beat_at: float

    __slots__ = (
        *("_heard_at", "beat_at", "began_at", "begun", "cause", "context", "ends_at", "finished"),
        *("basis", "epoch", "has_logs", "log", "postponed", "progressed_at", "sources", "steps"),
        *(
            "calls",
            "claim",
            "given_up",
            "hangs_at",
            "has_succeeded",
            "is_left",
            "is_saved_late",
            "kept_until",
            "later_claim",
            "must_cancel",
            "running_steps",
            "error",
            "excused",
            "counts_as",
            "handle",
            "in_series",
            "job",
            "kept",
            "ref",
            "lock",
            "route",
            "scopes",
            "seconds",
            "size",
            "tally",
            "task",
            "timeout",
            "_policy",
            "_until",
            "wake",
            "without_report",
        ),
    )

    def __init__(  # noqa: PLR0915 - one statement for each slot.
        self, handle: JobHandle, route: Route, claimed_at: float, epoch: str | None = None
    ) -> None:
        job, timeout = handle.job, route.executor.timeout
        self.handle: JobHandle = handle
        self.job: Job = job
        self.ref: str = ref_of(job) if job.headers else ""
        if self.ref and len(job.headers or ()) > 1:
            timeout = route.executor.timeout_of(job)
        self.timeout: float | None = timeout
        self.error: BaseException | None = None
        """The error that dead-lettered the job, kept until the death is committed and logged."""
        self.scopes: Scopes | None = None
        """The attempt's scopes in Sentry, in which its death is logged too."""
        self._policy: RetryPolicy | None = None
        self.counts_as: Job | None = None
        """A copy of the job with other attempt counts, from which `decide` computes the outcome.

        It is set for a failed replay that uses no attempt, and for `at_most_once`.
        """
        self.without_report: Settlement | None = None
        """While the queued outcome reports the job's death, the same outcome without that report.

        It is saved instead if the job turns out to have been cancelled.
        """
        self.excused: Settlement | None = None
        """If the attempt failed while only checking a deploy, the release to save instead."""
        self.kept: FinishedJob | PlainFinish | None = None
        """With `keep_finished`, the row to store with an otherwise plain acknowledgement."""
        self.wake: Topic | None = None
        """The channel to notify with this attempt's outcome, whatever that is."""
        self.route: Route = route
        self.task: asyncio.Task[None] | None = None
        self.cause: Cause | None = None
        self.context: object = None
        """The executor's own state for this attempt."""
        self.calls: Calls = _NO_CALLS
        self.claim: Claim | None = handle.claim
        """What the stand-in renews. A refund changes it, and a refusal clears it."""
        self.kept_until: float = -math.inf
        """Until when the claim lasts because of a renewal other than a heartbeat."""
        self.is_left: bool = False
        """Whether the claim is no longer renewed."""
        self.later_claim: Claim | None = None
        """The claim under which this worker has taken the job again, after this one expired."""
        self.given_up: tuple[float, ...] = ()
        """For each piece of code that should have stopped and is still waited for, since when."""
        self.running_steps: int = 0
        """The steps and transactions under way, except those that wait for a thread."""
        self.hangs_at: float = math.inf
        """When the heartbeat is to check whether that code is hung."""
        self.lock: tuple[str, str] | None = None
        """The key and version of the lock record that this job holds."""
        self.epoch: str | None = epoch
        """The database's epoch at the claim. If it is `None`, the outcome is saved in any epoch."""
        self.basis: Basis | None = None
        """The commits that the attempt relies on. Set at its first `once` or checkpoint."""
        self.size: int = len(job.payload)
        self.in_series: bool = False
        """Whether it was prefetched, and the next job of its group or lock is probably waiting."""
        self.must_cancel: bool = False
        """Whether admission has found a request to stop it, of which the worker may not know."""
        self.has_succeeded: bool = False
        self.is_saved_late: bool = False
        """Whether its success was saved although its claim had expired."""
        self.begun: bool = False
        self.finished: bool = False
        self.tally: Literal["succeeded", "failed"] | None = None
        """How the statistics count the attempt."""
        self.began_at: float = claimed_at
        self.ends_at: float = math.inf
        self.postponed: float = 0
        """If a wait has restarted or extended the timeout, by how many seconds it has moved."""
        self.progressed_at: float = -math.inf
        """When the job last reported progress or began a checkpoint."""
        self.steps: list[Setback] = []
        self.sources: StackSources = _NO_SOURCES
        self.log: LogBuffer | None = None
        """With `keep_logs`, the lines to store."""
        self.has_logs: bool | None = None
        """Whether earlier runs of the job may have stored logs, or `None` if not checked yet."""
        self._heard_at: float = claimed_at
        self._keep(claimed_at + job.visibility_timeout_s, job.visibility_timeout_s)

    def renewed(self, sent_at: float, seconds: int, now: float) -> None:
        """Record that a heartbeat extended the claim by `seconds`.

        It was sent at `sent_at` and answered at `now`. Later heartbeats also extend the claim by
        `seconds`, but at most by the job's visibility timeout.
        """
        until = sent_at + seconds
        if sent_at < self._heard_at:
            # The worker's and the handler's heartbeats overlapped, so either may have committed
            # last. Assume the earlier expiry.
            until, seconds = min(until, self._until), min(seconds, self.seconds)
        self._heard_at = now
        self._keep(until, min(seconds, self.job.visibility_timeout_s))

    def gains(self, sent_at: float) -> bool:
        """Return whether a heartbeat sent at `sent_at` would not shorten the claim."""
        return sent_at + self.seconds >= self._until

    def _keep(self, until: float, seconds: int) -> None:
        self._until: float = until
        self.seconds: int = seconds
        self.beat_at = until - seconds * 2 / 3

    @property
    def until(self) -> float:
        """The earliest time at which the claim can expire."""
        return max(self._until, self.kept_until)

    @property
    def lost_at(self) -> float:
        """The time at which the worker gives the job up, unless it already has."""
        return math.inf if self.is_left else self.until - self.margin

    @property
    def margin(self) -> float:
        """The seconds before `until` at which the worker gives the job up."""
        return MARGIN_S if self.seconds > 2 * MARGIN_S else self.seconds / 4

    def stacks(self) -> list[Stack]:
        """Return where the job's code is now. Call it on the worker's event loop."""
        if self.task is None:
            return []
        try:
            return self.sources.sample(self.task, self.route.executor.package_of(self.job))
        except Exception:  # noqa: BLE001 - an audit hook can forbid frames, and the job must go on.
            return []

    def track_code(self) -> Calls:
        """Track the threads, subprocesses and coroutines that the current context starts.

        Only a running job has these objects. Thousands of jobs can wait for a slot or a commit, and
        whatever they keep makes full garbage collections more frequent.
        """
        self.calls, self.sources = Calls(), StackSources()
        CALLS.set((self.calls,))
        STACK_SOURCES.set(self.sources)
        return self.calls

    def forget_code(self) -> None:
        """Undo `track_code`, once none of the job's code is waited for."""
        self.calls, self.sources = _NO_CALLS, _NO_SOURCES

    def leave(self) -> None:
        """Stop the heartbeats, so that the claim expires unless an outcome is saved first."""
        self.beat_at, self.is_left = math.inf, True

    def give_up(self, now: float) -> None:
        """Note that some of the job's code should have stopped by `now`."""
        self.given_up += (now,)
        self.hangs_at = min(self.hangs_at, now + self.job.visibility_timeout_s)

    @contextlib.contextmanager
    def counting_steps(self, change: int) -> Generator[None]:
        """Add to `running_steps` for the length of a block."""
        self.running_steps += change
        try:
            yield
        finally:
            self.running_steps -= change

    @contextlib.contextmanager
    def giving_up(self, now: float) -> Generator[None]:
        """Call `give_up` for the length of a block that waits for that code."""
        self.give_up(now)
        try:
            yield
        finally:
            rest = list(self.given_up)
            rest.remove(now)
            self.given_up = tuple(rest)
            self.hangs_at = min(rest, default=math.inf) + self.job.visibility_timeout_s

    def is_hung(self, now: float) -> bool:
        """Return whether code that should have stopped has run on for a `visibility_timeout`."""
        if self.task is None or not self.given_up:
            return False
        return now >= min(self.given_up) + self.job.visibility_timeout_s

    def is_locked_out(self, now: float) -> bool:
        """Return whether heartbeats have been due for the length of the claim, without success."""
        return now > self._until and not (self.is_left or self.handle.settled)

    @property
    def policy(self) -> RetryPolicy:
        """The retry policy, which remembers what a `backoff` function says about this attempt."""
        self._policy = self._policy or self.route.executor.policy.for_attempt()
        return self._policy

    def ending(self, error: BaseException | None) -> Ending:
        """Return the outcome if the attempt ends now. `error` is `None` if it raised nothing."""
        if self._is_excused():
            return RELEASED
        error, cause = self._reason(error)
        return ending_of(self.job, error, cause, settled=self.handle.settled, policy=self.policy)

    def decide(self, error: BaseException | None) -> Decision:
        """Decide what to store for an ended attempt. `error` is `None` if the handler returned."""
        if self._is_excused():
            return Decision(Outcome.RELEASED, requested=True)
        handle, policy = self.handle, self.policy
        self._policy = None  # It holds the error, whose traceback refers back to this object.
        job = self.counts_as or handle.job
        error, cause = self._reason(error)
        decision = decide(job, error, cause, self.timeout, settled=handle.settled, policy=policy)
        if decision.outcome is Outcome.DEAD and decision.failure and decision.failure.printable:
            self.error = error
            if decision.timed_out:
                self.error = TimeoutError(decision.message)
                self.error.__cause__ = error
        return decision

    @property
    def may_restart(self) -> bool:
        """Whether a shutdown gives the attempt back. A job with one attempt starts only once."""
        return self.job.max_attempts > 1 or self.route.executor.is_repeatable(self)

    def _reason(self, error: BaseException | None) -> tuple[BaseException | None, Cause | None]:
        if self.cause is Cause.SHUTDOWN and not self.may_restart:
            return imposed_failure(f"a shutdown interrupted it, and {ONE_START}"), None
        return error, None if error is None and self.is_only_late else self.cause

    @property
    def is_only_late(self) -> bool:
        """Whether the attempt succeeds if it returns now, despite a timeout or a lost claim."""
        is_late = self.cause in {Cause.TIMEOUT, Cause.LOST}
        return is_late and self.route.executor.has_completed(self)

    def _is_excused(self) -> bool:
        return self.excused is not None and self.cause is not Cause.LOST and not self.handle.settled

    @property
    def is_scheduled(self) -> bool:
        """Whether a schedule may have enqueued the job. Queue schedules are matched by payload."""
        job, payloads = self.job, self.route.scheduled
        return is_task_run(job) if self.ref else bool(payloads) and job.payload in payloads
