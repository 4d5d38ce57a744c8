"""A task's function and validated options."""

from __future__ import annotations

from collections.abc import Callable, Iterable  # noqa: TC003 - TaskOptions is introspected
from datetime import timedelta  # noqa: TC003
from typing import TYPE_CHECKING, Any, Final, TypedDict

from alkstore_core._attempts.decision import Backoff, RetryPolicy
from alkstore_core._attempts.validation import check_flag, check_options, checked_middlewares
from alkstore_core._state import keys
from alkstore_core._state.limits import Limits, Rate, parse_rate, task_key
from alkstore_core._state.timetable import Timetable
from alkstore_core._store.job_records.cancellation import Retention
from alkstore_core._tasks.definition import callables
from alkstore_core._tasks.definition.decorated import signature_for
from alkstore_core._tasks.definition.hooks import (
    Hooks,
    OnDead,
    RetryOn,
    checked_backoff,
    checked_functions,
    checked_on_dead,
    retry_predicate,
)
from alkstore_core._tasks.definition.naming import default_name
from alkstore_core.errors import InvalidArgument, InvalidName, ReservedName
from alkstore_core.integers import check_duration, check_i64
from alkstore_core.support.durations import check_duration_text, optional_seconds, round_up
from alkstore_core.support.names import check_name, check_named_queue, task_queue
from alkstore_core.support.policy.backoff import MAX_BACKOFF_S
from alkstore_core.support.policy.options import OptionResolver
from alkstore_core.support.quoting import quoted
from alkstore_core.values import QueueOpts

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping
    from zoneinfo import ZoneInfo

    from alkstore_core._attempts.handler_types import Middleware
    from alkstore_core._store.jobs import JobHandle
    from alkstore_core._tasks.definition.signature import Signature
    from alkstore_core._tasks.running.around import Around

BACKOFF_S: Final = 5
MAX_CRON_LENGTH: Final = 1000
MAX_CATCH_UP: Final = 1_000_000


class TaskOptions(TypedDict, total=False):
    """The keyword arguments of `App.task`. Durations are seconds, a `timedelta` or text: `"5m"`."""

    name: str
    """The name of the task and of its own queue. Default: `module.function`."""
    queue: str | None
    """The named queue for the task's jobs. Default: a queue of its own."""
    max_attempts: int
    """Attempts before the job is dead. Default: 3.

    A shutdown gives the attempt back, so 1 does not prevent a repeat; see `at_most_once`.
    """
    at_most_once: bool
    """If true, a job whose function has started is dead unless it succeeds or is cancelled.

    A redrive starts it once more. The option costs one commit for each job. Default: false.
    """
    backoff: float | timedelta | str | Backoff
    """The base of the exponential retry delay, or a function that chooses each delay. Default: 5 s.

    The function takes the exception and the number of the attempt. It returns a duration, or `None`
    to make the job dead. A timeout arrives as `TimeoutError`.
    """
    max_backoff: float | timedelta | str
    """The longest retry delay. Default: 1 hour, but none for a `backoff` function."""
    retry_on: RetryOn | None
    """The exception classes to retry, or a function that returns whether to retry an exception.

    Any other exception makes the job dead. It does not apply to crashes, timeouts and `Retry`.
    Default: all.
    """
    on_dead: OnDead | None
    """The task to enqueue with a `DeadJob` when a job of this task dies.

    Give the task or its name. Default: the App's `on_dead`.
    """
    priority: int
    """Jobs with a higher priority run before the other jobs of their queue. Default: 0."""
    timeout: float | timedelta | str | None
    """The time limit of one attempt. Default: the App's."""
    visibility_timeout: float | timedelta | str
    """How long a job stays claimed after its worker stops sending heartbeats. Default: 60 s."""
    keep_result: float | timedelta | str | None
    """How long to keep the return value. Default: it is not stored."""
    keep_dead: float | timedelta | str | None
    """How long to keep a dead job. Default: until you redrive or delete it."""
    keep_finished: float | timedelta | str | None
    """How long to keep a job that has succeeded or was cancelled, with its arguments.

    `None` keeps none, even if other processes still run older code. Default: the App's.
    """
    keep_logs: bool
    """Whether to store the job's log lines and stacks for `Fleet.logs`.

    Default: the App's, or false if the task has `keep_finished=None`.
    """
    concurrency: int | None
    """The most jobs of this task that may run at once in one process. Default: the App's limit."""
    global_concurrency: int | None
    """The most jobs that may run at once across all processes. Default: no limit.

    A job whose claim has expired does not count, even if its function is still running.
    """
    rate_limit: str | None
    """The most job starts per period, across all processes, such as `"5/s"` or `"100/10m"`."""
    shared_limit: str | None
    """A name under which several tasks share one `rate_limit` and `global_concurrency`.

    Each of them must have the same values for those. Default: the limits are the task's own.
    """
    cron: str | None
    """Enqueue the task at the times of this five-field cron expression."""
    timezone: str | ZoneInfo
    """The time zone of `cron`. Default: UTC."""
    every: float | timedelta | str | None
    """Enqueue the task at each multiple of this interval."""
    catch_up: int
    """The most missed runs to enqueue after downtime or a pause. Default: 1."""
    overlap: bool | None
    """Whether the runs of a periodic task may run at the same time.

    By default they take turns, and only the latest `catch_up` of those that wait are kept. If
    false, skip a run while the previous one is unfinished, even if that waits for a retry.
    """
    middlewares: Iterable[Middleware[JobHandle]]
    """Middlewares that wrap each attempt. They run inside the App's middlewares."""
    around: Iterable[Around]
    """Functions that take the current job and return a context manager.

    The task function runs inside these context managers, which in turn run inside the context
    managers from the App's `around`.
    """
    interrupt: bool
    """Whether a timeout or cancellation raises `JobInterrupted` in a synchronous task function.

    An async function cannot be interrupted while it blocks, so a worker only warns. Default: false.
    """


class Definition:
    """Everything that producers and workers know about one task.

    Raises:
        TypeError: The function cannot be a task, or an option is unknown.
        ValueError: An option has an invalid value.

    """

    def __init__(
        self,
        function: Callable[..., Any],
        options: TaskOptions,
        hooks: Hooks | None = None,
        keep_finished: int | None = None,
        *,
        keep_logs: bool = False,
    ) -> None:
        callables.check_callable(function)
        self.function: Callable[..., Any] = function
        self.is_workflow: bool = False
        """Whether `App.workflow` has defined it."""
        self.check_arguments: bool = True
        self.hooks: Hooks = hooks or Hooks()
        self.is_async: bool = callables.is_async(function)
        self.name: str = check_name("queue", options.get("name") or default_name(function))
        callables.check_not_generator(self.name, function)
        if unknown := options.keys() - TaskOptions.__optional_keys__:
            known = ", ".join(sorted(TaskOptions.__optional_keys__))
            raise TypeError(f"task {self.name!r}: unknown option {min(unknown)!r}; use {known}")
        self.named_queues: Collection[str] = ()
        """The queue names that the App declares. The App adds more as tasks are defined."""
        self.siblings: Mapping[str, Definition] = {}
        """The App's tasks by name, in which a worker looks up an `on_dead` name."""
        self.keep_finished: int | None = keep_finished
        """The seconds for which finished jobs are kept. 0 if the task itself forbids it."""
        try:
            self._read(options)
            keep_logs = options.get("keep_logs", keep_logs and self.keep_finished != 0)
            self.keep_logs: bool = check_flag("keep_logs", keep_logs)
        except (ValueError, InvalidArgument, InvalidName, ReservedName) as error:
            raise ValueError(f"task {self.name!r}: {error}") from None
        self.signature: Signature = signature_for(self.name, function)
        """The codec for arguments and results."""
        self.signature.check_types(keeps_result=self.keep_result is not None)
        if self.timetable is not None:
            self.signature.check_periodic()

    @property
    def keep(self) -> Retention:
        """How a cancelled job of this task is kept."""
        return Retention(self.name, self.queue, self.keep_finished, self.hooks.call_of)

    @property
    def published_ttl(self) -> int:
        """The seconds for which a finished job has a status, and so keeps its published values."""
        return max(self.status_ttl, self.keep_finished or 0)

    def engine_queue(self, queue: str | None = None) -> str:
        """Return the stored queue name for this task's jobs in `queue`, usually `TASK@QUEUE`.

        Raises:
            ValueError: The App does not declare the queue.

        """
        if queue is None:
            return self._default_queue
        if queue not in self.named_queues:
            declared = ", ".join(map(repr, sorted(self.named_queues))) or "none"
            raise ValueError(
                f"task {self.name!r}: unknown queue {quoted(queue)}; declare it in the App's "
                f"queues or in a task's queue= (declared: {declared})"
            )
        return check_name("queue", task_queue(self.name, queue))

    def _read(self, options: TaskOptions) -> None:
        queue = options.get("queue")
        self.queue: str | None = None if queue is None else check_named_queue(queue)
        self._default_queue = check_name("queue", task_queue(self.name, self.queue))
        self.priority: int = check_i64("priority", options.get("priority", 0))
        self.timeout: float | None = optional_seconds(options.get("timeout"))
        check_options(timeout=self.timeout)
        self.keep_result: int | None = _duration(options, "keep_result")
        self.status_ttl: int = self.keep_result or keys.STATUS_TTL
        if "keep_finished" in options:
            self.keep_finished = retention_of(options["keep_finished"]) or 0
        self.concurrency: int | None = _count(options, "concurrency")
        self.global_concurrency: int | None = _count(options, "global_concurrency")
        self.rate: Rate | None = parse_rate(options.get("rate_limit"))
        self.shared_limit: str | None = _shared_limit(options)
        self.limits: Limits | None = None
        if self.rate or self.global_concurrency:
            key = task_key(self.name, self.shared_limit)
            self.limits = Limits(self.name, key, self.rate, self.global_concurrency)
        self.timetable: Timetable | None = timetable_of(options)
        overlap = options.get("overlap")
        self.overlap: bool | None = None if overlap is None else check_flag("overlap", overlap)
        if self.timetable is None and self.overlap is False:
            raise ValueError("overlap=False has no effect without cron or every; use a unique_key")
        self.middlewares: tuple[Middleware[JobHandle], ...] = tuple(
            checked_middlewares(options.get("middlewares", ()))
        )
        self.around: tuple[Around, ...] = checked_functions("around", options.get("around", ()))
        self.on_dead: OnDead | None = checked_on_dead(options.get("on_dead"))
        backoff = options.get("backoff", BACKOFF_S)
        self.policy: RetryPolicy = RetryPolicy(
            retry_predicate(options.get("retry_on")),
            _duration(options, "max_backoff") or MAX_BACKOFF_S,
            checked_backoff(backoff) if callable(backoff) else None,
            _duration(options, "max_backoff"),
        )
        self.interrupt: bool = check_flag("interrupt", options.get("interrupt", False))
        self.at_most_once: bool = check_flag("at_most_once", options.get("at_most_once", False))
        # A job stores only a number, which applies wherever the function is not asked.
        base = BACKOFF_S if callable(backoff) else backoff
        check_duration_text("backoff", base)
        self.resolver: OptionResolver = OptionResolver(
            QueueOpts(
                visibility_timeout_s=_duration(options, "visibility_timeout") or 60,
                max_attempts=_count(options, "max_attempts") or 3,
                backoff_base_s=check_i64("backoff", round_up(base)),
                dead_letter_retention_s=_duration(options, "keep_dead"),
            )
        )


def retention_of(keep_finished: float | timedelta | str | None) -> int | None:
    """Validate a `keep_finished` option, and return it in seconds."""
    return _duration({"keep_finished": keep_finished}, "keep_finished")


def _duration(options: TaskOptions, name: str) -> int | None:
    value = options.get(name)
    if isinstance(value, bool):
        raise TypeError(f"{name} is a duration, such as timedelta(days=1), not {value}")
    check_duration_text(name, value)
    return None if value is None else check_duration(name, round_up(value))


def _count(options: TaskOptions, name: str, least: int = 1) -> int | None:
    value = options.get(name)
    if value is None:
        return None
    if (count := check_i64(name, value)) < least:
        raise ValueError(f"{name} must be at least {least}, not {value!r}")
    return count


def _shared_limit(options: TaskOptions) -> str | None:
    if (name := options.get("shared_limit")) is None:
        return None
    if not isinstance(name, str):
        raise TypeError(f"shared_limit must be a name, such as 'crm', not {quoted(name)}")
    if options.get("rate_limit") is None and options.get("global_concurrency") is None:
        raise ValueError(
            f"shared_limit {quoted(name)} has no effect without rate_limit or global_concurrency"
        )
    try:
        return check_name("queue", name)
    except (InvalidName, ReservedName) as error:
        raise ValueError(f"shared_limit follows the rules for a queue's name: {error}") from None


def timetable_of(options: TaskOptions) -> Timetable | None:
    """Return the run times that the options describe, or `None` if they have none."""
    cron, every = options.get("cron"), _duration(options, "every")
    if cron is not None and every is not None:
        raise ValueError("cron and every are mutually exclusive")
    if cron is None and "timezone" in options:
        raise ValueError(f"timezone {quoted(options['timezone'])} has no effect without cron")
    when = every if cron is None else str(cron)
    if when is None:
        return None
    if isinstance(when, str) and len(when) > MAX_CRON_LENGTH:
        raise ValueError(
            f"cron {quoted(when)} has {len(when):,} characters and the limit is {MAX_CRON_LENGTH:,}"
        )
    catch_up = _count(options, "catch_up", 0)
    if catch_up is not None and catch_up > MAX_CATCH_UP:
        raise ValueError(f"catch_up must be at most {MAX_CATCH_UP:,}, not {catch_up:,}")
    return Timetable(when, str(options.get("timezone", "UTC")), 1 if catch_up is None else catch_up)


def validate_cron(cron: str, timezone: str | ZoneInfo = "UTC") -> None:
    """Check a cron expression and its time zone as a schedule would, without a database.

    Args:
        cron: Five fields, or an alias such as `@daily`.
        timezone: An IANA name, such as `Europe/Berlin`.

    Raises:
        ValueError: One of them is invalid, or the expression never matches. The message says why.

    """
    timetable_of({"cron": str(cron), "timezone": timezone})
