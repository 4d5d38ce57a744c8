"""A task's function and validated options."""

from __future__ import annotations

import contextlib
import functools
import inspect
import math
import re
import sys
from collections.abc import Callable, Iterable  # noqa: TC003 - TaskOptions is introspected
from datetime import timedelta
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, NamedTuple, TypedDict

from alkstore_core._policy.options import OptionResolver
from alkstore_core.errors import InvalidArgument
from alkstore_core.integers import check_duration, check_i64
from alkstore_core.support.durations import optional_seconds, whole_seconds
from alkstore_core.support.names import check_name
from alkstore_core.values import QueueOpts
from alkstore_core.worker._tasks import keys
from alkstore_core.worker._tasks.signature import Signature
from alkstore_core.worker._tasks.timetable import Timetable
from alkstore_core.worker._validation import check_options, checked_middlewares

if TYPE_CHECKING:
    from zoneinfo import ZoneInfo

    from alkstore_core.jobs import JobHandle
    from alkstore_core.worker._handlers import Middleware

_RATE: Final = re.compile(
    r"([1-9][0-9]*) */ *([1-9][0-9]*)? *(s|m|h|d|(?:sec|second|min|minute|hour|day)s?)"
)
_UNITS: Final = {"s": 1, "m": 60, "h": 3600, "d": 86_400}


class TaskOptions(TypedDict, total=False):
    """The keyword arguments of `App.task`. Durations are seconds or a `timedelta`."""

    name: str
    """The name of the task and of its queue. Default: `module.function`."""
    max_attempts: int
    """Attempts before the job is dead. Default: 3."""
    backoff: float | timedelta
    """The base of the exponential retry delay. Default: 5 s."""
    priority: int
    """Higher runs first, among the jobs of this task. Default: 0."""
    timeout: float | timedelta | None
    """The time limit of one attempt. Default: the App's."""
    visibility_timeout: float | timedelta
    """How long a job stays claimed after its worker stops sending heartbeats. Default: 60 s."""
    keep_result: float | timedelta | None
    """How long to keep the return value. Default: it is not stored."""
    keep_dead: float | timedelta | None
    """How long to keep a dead job; `None` keeps it forever. Default: 30 days."""
    concurrency: int | None
    """The most slots of the App that this task may use in one process. Default: all."""
    global_concurrency: int | None
    """The most jobs that may run at once across all processes. Default: no limit."""
    rate_limit: str | None
    """The most starts in any period across all processes, such as `"5/s"` or `"100/10m"`."""
    cron: str | None
    """Enqueue the task at the times of this five-field cron expression."""
    timezone: str | ZoneInfo
    """The time zone of `cron`. Default: UTC."""
    every: float | timedelta | None
    """Enqueue the task at each multiple of this interval."""
    catch_up: int
    """How many missed occurrences to enqueue after downtime. Default: 1."""
    middlewares: Iterable[Middleware[JobHandle]]
    """Wrap each attempt, inside the App's middlewares."""


class Rate(NamedTuple):
    """At most `starts` job starts in any `period` seconds."""

    starts: int
    period: int


class Definition:
    """Everything that producers and workers know about one task.

    Raises:
        TypeError: The function cannot be a task, or an option is unknown.
        ValueError: An option has an invalid value.

    """

    def __init__(self, function: Callable[..., Any], options: TaskOptions) -> None:
        if not inspect.isroutine(function):
            raise TypeError(f"@app.task takes a function and keyword options, not {function!r}")
        self.function: Callable[..., Any] = function
        self.is_async: bool = inspect.iscoroutinefunction(function)
        self.name: str = check_name("queue", options.get("name") or _default_name(function))
        if inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function):
            raise TypeError(f"task {self.name!r} is a generator; remove the `yield`")
        if unknown := options.keys() - TaskOptions.__optional_keys__:
            known = ", ".join(sorted(TaskOptions.__optional_keys__))
            raise TypeError(f"task {self.name!r}: unknown option {min(unknown)!r}; use {known}")
        try:
            self._read(options)
        except (ValueError, InvalidArgument) as error:
            raise ValueError(f"task {self.name!r}: {error}") from None
        # An annotation may name a class further down the module; that is resolved on first use.
        with contextlib.suppress(NameError):
            self._resolve()

    @functools.cached_property
    def signature(self) -> Signature:
        """The codec for arguments and results."""
        try:
            return self._resolve()
        except NameError as error:
            raise TypeError(
                f"task {self.name!r}: cannot resolve an annotation ({error}); import it at module "
                "level, outside `if TYPE_CHECKING`"
            ) from error

    def _resolve(self) -> Signature:
        signature = Signature(self.name, self.function, keeps_result=self.keep_result is not None)
        if self.timetable is not None:
            try:
                signature.encode((), {})
            except TypeError as error:
                raise TypeError(f"{error}; a periodic task is called without arguments") from None
        return signature

    def _read(self, options: TaskOptions) -> None:
        self.priority: int = check_i64("priority", options.get("priority", 0))
        self.timeout: float | None = optional_seconds(options.get("timeout"))
        check_options(timeout=self.timeout)
        self.keep_result: int | None = _duration(options, "keep_result")
        self.status_ttl: int = self.keep_result or keys.STATUS_TTL
        self.concurrency: int | None = _count(options, "concurrency")
        self.global_concurrency: int | None = _count(options, "global_concurrency")
        self.rate: Rate | None = _rate(options.get("rate_limit"))
        self.timetable: Timetable | None = _timetable(options)
        self.middlewares: tuple[Middleware[JobHandle], ...] = tuple(
            checked_middlewares(options.get("middlewares", ()))
        )
        self.resolver: OptionResolver = OptionResolver(
            QueueOpts(
                visibility_timeout_s=_duration(options, "visibility_timeout") or 60,
                max_attempts=_count(options, "max_attempts") or 3,
                backoff_base_s=check_i64("backoff", round_up(options.get("backoff", 5))),
                dead_letter_retention_s=_duration(options, "keep_dead", timedelta(days=30)),
            )
        )


def round_up(value: Any) -> Any:
    """Round a float or a `timedelta` up to whole seconds. The caller validates the result."""
    if isinstance(value, float) and math.isfinite(value):
        return math.ceil(value)
    return whole_seconds(value)


def _default_name(function: Callable[..., Any]) -> str:
    module = function.__module__
    if module in {"__main__", "__mp_main__"}:
        # A script must enqueue under the name that a worker gets by importing it.
        main = sys.modules[module]
        spec = main.__spec__
        module = spec.name if spec else Path(getattr(main, "__file__", module)).stem
    return f"{module}.{function.__name__}"


def _duration(options: TaskOptions, name: str, default: object = None) -> int | None:
    value = options.get(name, default)
    if isinstance(value, bool):
        raise TypeError(f"{name} is a duration, such as timedelta(days=1), not {value}")
    return None if value is None else check_duration(name, round_up(value))


def _count(options: TaskOptions, name: str, least: int = 1) -> int | None:
    value = options.get(name)
    if value is None:
        return None
    if (count := check_i64(name, value)) < least:
        raise ValueError(f"{name} must be at least {least}, not {value!r}")
    return count


def _rate(text: object) -> Rate | None:
    if text is None:
        return None
    match = _RATE.fullmatch(str(text).strip())
    if match is None:
        raise ValueError(f"invalid rate_limit {text!r}; write it like '5/s', '100/10m' or '1000/h'")
    return Rate(int(match[1]), int(match[2] or 1) * _UNITS[match[3][0]])


def _timetable(options: TaskOptions) -> Timetable | None:
    cron, every = options.get("cron"), _duration(options, "every")
    if cron is not None and every is not None:
        raise ValueError("cron and every are mutually exclusive")
    if cron is None and "timezone" in options:
        raise ValueError(f"timezone {options['timezone']!r} has no effect without cron")
    when = every if cron is None else str(cron)
    if when is None:
        return None
    catch_up = _count(options, "catch_up", 0)
    return Timetable(when, str(options.get("timezone", "UTC")), 1 if catch_up is None else catch_up)
