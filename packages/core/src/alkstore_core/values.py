"""Immutable option and result types.

Options are validated where they are used. Times are whole unix seconds, durations whole seconds.
"""

from __future__ import annotations

import enum
from typing import TYPE_CHECKING, Any, Literal, TypeVar, cast, overload

import attrs
from attrs import field, frozen

from alkstore_core._codec.unset import restore_unset
from alkstore_core.headers import unset_in
from alkstore_core.payload import structure
from alkstore_core.support.durations import (
    optional_whole_seconds,
    whole_seconds,
)
from alkstore_core.support.times import unix_time

if TYPE_CHECKING:
    from collections.abc import Callable
    from datetime import datetime

T = TypeVar("T")


class JobState(enum.StrEnum):
    """A job's stored state. Ready and delayed jobs are both `pending`."""

    PENDING = "pending"
    PROCESSING = "processing"
    DEAD = "dead"


def _run_at(value: int | datetime | None) -> int | None:
    return None if value is None else unix_time("run_at", value, round_up=True)


@frozen(kw_only=True)
class EnqueueOpts:
    """Options for one enqueue call. `None` selects the queue's default.

    `delay` (relative) takes precedence over `run_at` (absolute). `expires` is relative to the time
    of the call. Jobs with a higher `priority` are claimed first. A `max_attempts` below 1 is
    treated as 1.

    `delay` and `expires` take seconds or a `timedelta`. `run_at` takes Unix seconds or an aware
    `datetime`; a naive one raises `InvalidArgument`. All three are rounded up to whole seconds.
    """

    delay: int | None = field(default=None, converter=optional_whole_seconds)
    run_at: int | None = field(default=None, converter=_run_at)
    priority: int = 0
    max_attempts: int | None = None
    expires: int | None = field(default=None, converter=optional_whole_seconds)
    headers: dict[str, str] | None = field(default=None, hash=False)


@frozen(kw_only=True)
class QueueOpts:
    """Options that a queue handle copies onto each job it enqueues.

    `dead_letter_retention_s` is how long a dead job is kept before a sweep deletes it; `None` keeps
    it indefinitely. Durations take seconds or a `timedelta`, which is rounded up to whole seconds.
    """

    visibility_timeout_s: int = field(default=300, converter=whole_seconds)
    max_attempts: int = 3
    backoff_base_s: int = field(default=5, converter=whole_seconds)
    dead_letter_retention_s: int | None = field(default=None, converter=optional_whole_seconds)


@frozen(kw_only=True)
class ScheduleOpts:
    """Options of the jobs that a schedule enqueues, as in `EnqueueOpts`."""

    priority: int = 0
    max_attempts: int | None = None
    expires: int | None = field(default=None, converter=optional_whole_seconds)
    headers: dict[str, str] | None = field(default=None, hash=False)


class _Payload:
    """Provides `payload_as` to the classes that have a payload."""

    __slots__ = ()
    payload: bytes
    headers: dict[str, str] | None

    @overload
    def payload_as(self, target: type[T], /) -> T: ...
    @overload
    def payload_as(self, target: Any, /) -> Any: ...
    def payload_as(self, target: Any, /) -> Any:
        """Decode the payload as a `target`; `Any` and `object` return the plain JSON value.

        Types must match (`1` is not a `str`, `"1"` is not an `int`); unknown fields are ignored.
        A pydantic model applies its own validation rules instead.

        Raises:
            CodecError: the payload is not JSON or not a `target`.

        """
        return restore_unset(structure(self.payload, target), unset_in(self.headers))


# `_filled` builds these classes quickly by reassigning the `__class__` of a mutable twin, so both
# need the same memory layout. On Python 3.11 that requires `weakref_slot=False`. The decorator is
# repeated on each class because type checkers recognize only attrs' own decorators.
@frozen(kw_only=True, weakref_slot=False)
class Job(_Payload):
    """A snapshot of a job. It is not updated when the job changes.

    `run_at` is when the job becomes ready. `worker_id`, `claimed_at` and `claim_expires_at`
    describe the latest claim. `last_error` is the latest failure, and `died_at` is when the job was
    dead-lettered.
    """

    id: int
    queue: str
    payload: bytes
    headers: dict[str, str] | None = field(hash=False)
    state: JobState
    priority: int
    run_at: int
    created_at: int
    expires_at: int | None
    attempts: int
    max_attempts: int
    visibility_timeout_s: int
    backoff_base_s: int
    dead_letter_retention_s: int | None
    worker_id: str | None
    claimed_at: int | None
    claim_expires_at: int | None
    last_error: str | None
    died_at: int | None

    def standing(
        self, now: int
    ) -> Literal["ready", "delayed", "processing", "lapsed", "expired", "dead"]:
        """Return the job's `QueueStats` category at `now`, the store's time in Unix seconds."""
        if self.state is JobState.DEAD:
            return "dead"
        claim = self.claim_expires_at
        if self.state is JobState.PROCESSING and claim is not None and claim >= now:
            return "processing"
        if self.expires_at is not None and self.expires_at <= now:
            return "expired"
        if self.state is JobState.PROCESSING:
            return "lapsed"
        return "delayed" if self.run_at > now else "ready"


@frozen(kw_only=True, weakref_slot=False)
class StreamEvent(_Payload):
    """An event in a stream. Events are ordered by offset; offsets are fixed and may have gaps."""

    offset: int
    stream: str
    key: str | None
    payload: bytes
    headers: dict[str, str] | None = field(hash=False)
    created_at: int


@frozen(kw_only=True)
class Schedule:
    """A stored schedule. `next_fire_at` is its next run time in Unix seconds."""

    name: str
    spec: str
    queue: str
    payload: bytes
    priority: int
    max_attempts: int | None
    expires: int | None
    headers: dict[str, str] | None = field(hash=False)
    next_fire_at: int


@frozen(kw_only=True)
class QueueStats:
    """A queue's job counts by status. Each job is counted exactly once.

    `lapsed` counts claimed jobs whose claim has expired. `expired` counts jobs that are past their
    expiry but have not been swept yet. `oldest_ready_age_s` is `None` if no job is ready.
    """

    ready: int
    delayed: int
    processing: int
    lapsed: int
    expired: int
    dead: int
    oldest_ready_age_s: int | None


@frozen(kw_only=True)
class Wake:
    """A signal that data may have changed and should be read again. `channel` is its source."""

    channel: str


@frozen(kw_only=True)
class StreamBounds:
    """A stream's first and last stored offsets and its event count. All are 0 if it is empty."""

    first: int
    last: int
    count: int


@frozen(kw_only=True)
class ConsumerPosition:
    """A consumer's saved offset in a stream."""

    stream: str
    consumer: str
    offset: int


@frozen(kw_only=True)
class LockInfo:
    """A lock that is currently held. `token` is its fencing token."""

    name: str
    owner: str
    token: int
    expires_at: int


@frozen(kw_only=True)
class Finding:
    """A result of `diagnose`. `code` is a stable identifier and `message` explains what to do."""

    code: str
    severity: Literal["info", "warning", "error"]
    message: str


def _filled(cls: type[T]) -> Callable[..., T]:
    """Return a fast constructor that takes every field of a frozen class by position.

    A frozen attrs class sets each field through `object.__setattr__`, which is the largest cost of
    a batch of claims. Instead, build a mutable class with the same layout and reassign `__class__`.
    For a `Job`, that takes 1.0 µs instead of 5.7 µs.
    """
    names = [attribute.name for attribute in attrs.fields(cast("Any", cls))]
    twin: Any = attrs.make_class(
        f"_{cls.__name__}", names, bases=cls.__bases__, slots=True, weakref_slot=False
    )

    def fill(*row: object) -> T:
        value: T = twin(*row)
        value.__class__ = cls
        return value

    return fill


new_job: Callable[..., Job] = _filled(Job)
new_event: Callable[..., StreamEvent] = _filled(StreamEvent)
