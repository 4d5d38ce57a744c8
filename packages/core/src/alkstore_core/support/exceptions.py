"""Exceptions with which a handler controls its outcome, and those that workers raise."""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

from alkstore_core.errors import AlkstoreError
from alkstore_core.integers import check_i64
from alkstore_core.support.durations import (
    to_seconds,
    whole_seconds,
)

if TYPE_CHECKING:
    from datetime import timedelta
    from typing import Any


class Retry(AlkstoreError):  # noqa: N818 - reads well as `raise Retry`.
    """Raise it from a handler to retry in `delay` seconds, or by default after the backoff.

    `reason`, a string or exception, becomes the job's `last_error`. A job that is out of attempts
    is marked as dead instead.

    Raises:
        InvalidArgument: `delay` is not a 64-bit integer or a `timedelta`.

    """

    # Defaults for subclasses whose `__init__` does not call this one.
    reason: Any = None
    delay: int | None = None

    def __init__(self, reason: Any = None, delay: int | timedelta | None = None) -> None:
        super().__init__(reason, delay)
        self.reason = reason
        self.delay = None if delay is None else check_i64("delay", whole_seconds(delay))

    def __str__(self) -> str:
        return "the handler wants to try again" if self.reason is None else str(self.reason)


class Fail(AlkstoreError):  # noqa: N818 - as above.
    """Raise it from a handler to mark the job as dead with `reason`, without retrying."""

    # The default for subclasses whose `__init__` does not call this one.
    reason: Any = None

    def __init__(self, reason: Any = None) -> None:
        super().__init__(reason)
        self.reason = reason

    def __str__(self) -> str:
        return "failed" if self.reason is None else str(self.reason)


class Snooze(AlkstoreError):  # noqa: N818 - as above.
    """Raise it to run the job again in `delay` seconds, without using up an attempt."""

    def __init__(self, delay: float | timedelta) -> None:
        super().__init__(delay)
        self.delay: int = check_i64("delay", math.ceil(to_seconds(delay)))


class ClaimLost(AlkstoreError):  # noqa: N818 - as the others.
    """The handler was cancelled because another worker may now take over its work.

    The handler sees an `asyncio.CancelledError` whose first argument is this error.
    """


class PoisonedEvent(AlkstoreError):  # noqa: N818 - as the others.
    """A consumer stopped at an event that its handler cannot process.

    `stream`, `consumer` and `offset` identify the event, and `__cause__` is the handler's last
    error. When the consumer is restarted, it begins with the same event.
    """

    def __init__(self, stream: str, consumer: str, offset: int) -> None:
        super().__init__(stream, consumer, offset)
        self.stream = stream
        self.consumer = consumer
        self.offset = offset

    def __str__(self) -> str:
        return (
            f"consumer {self.consumer!r} of stream {self.stream!r} stopped at offset "
            f"{self.offset}, which its handler cannot process; fix the handler, or skip the "
            "event with save_offset"
        )


class JobInterrupted(BaseException):
    """Raised in a synchronous task with `interrupt=True` when it times out or is cancelled."""
