"""The outcome of a handler call, as logs and middlewares report it."""

from __future__ import annotations

import asyncio
import enum
import threading
from contextvars import ContextVar
from typing import TYPE_CHECKING, Final, Literal, NamedTuple

from attrs import frozen

from alkstore_core._attempts.deliberate import is_deliberate
from alkstore_core._attempts.exceptions import Fail, Retry, Snooze
from alkstore_core._attempts.groups import decisive
from alkstore_core.errors import CodecError
from alkstore_core.support.released_names import released_in

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence


class Outcome(enum.StrEnum):
    """The outcome of one handler call for a job, message or event."""

    __module__ = released_in("_outcomes", __name__)

    ACKED = "acked"
    """The handler succeeded."""

    RETRIED = "retried"
    """The handler failed and will be retried."""

    DEAD = "dead"
    """The handler failed permanently: the job is dead, or `on_poison` applies to the event."""

    RELEASED = "released"
    """The handler raised `Snooze`, or the worker is shutting down: the job runs again later."""

    LOST = "lost"
    """The claim or the consumer's lock was lost, so another worker may take over."""

    SETTLED = "settled"
    """The handler ended the job itself through its `JobHandle`, for example with `ack`."""


@frozen(kw_only=True)
class Ending:
    """How a handler call ended. The outcome has not been saved to the database yet."""

    __module__ = released_in("_outcomes", __name__)

    outcome: Outcome
    timed_out: bool = False
    """Whether the call exceeded the worker's `timeout`."""


ACKED: Final = Ending(outcome=Outcome.ACKED)
RELEASED: Final = Ending(outcome=Outcome.RELEASED)
LOST: Final = Ending(outcome=Outcome.LOST)
SETTLED: Final = Ending(outcome=Outcome.SETTLED)


class Setback(NamedTuple):
    """A failure or snooze of a job or a step, or the success of a step that had failed."""

    kind: Literal["failed", "snoozed", "postponed", "recovered"]
    text: str = ""
    """The error, or the name of the step that has snoozed."""
    record: str = ""
    """The key of the record in which the error is stored."""
    is_requested: bool = False
    """Whether the function asked for a retry without having caught an error."""
    delay: int = 0
    used: int = 0
    """The attempts of a step that has given up, unless that has ended its job's attempt too."""
    is_deliberate: bool = False
    """Whether the application raised `Fail`."""


def failure_of(error: BaseException | None, text: str, record: str) -> Setback:
    """Describe a failed attempt. A bare `Retry` may only poll for something."""
    leaf = decisive(error)
    is_bare = leaf is not None and leaf.__cause__ is None and leaf.__context__ is None
    is_requested = is_bare and issubclass(type(leaf), Retry)
    return Setback("failed", text, record, is_requested, is_deliberate=is_deliberate(error))


class Attempt(NamedTuple):
    """The handler call that a worker or consumer is currently running."""

    number: int
    """The attempt's number, from 1."""

    consumer: str | None
    """The name of the consumer, or `None` if the call is for a job."""

    ending: Callable[[BaseException | None], Ending]
    """Takes the handler's error, or `None` if it returned, and gives the call's outcome."""

    steps: Sequence[Setback] = ()
    """The setbacks of the workflow's steps during the call."""


attempt_under_way: Final[ContextVar[Attempt | None]] = ContextVar("alkstore_attempt", default=None)


def ends_the_loop(error: BaseException, task: asyncio.Task[None] | None) -> bool:
    """Return whether an error is Ctrl-C or the closing of a coroutine, and not a handler failure.

    Python raises Ctrl-C only in the main thread, so elsewhere a `KeyboardInterrupt` comes from the
    handler. When Python closes a coroutine, it raises `GeneratorExit` outside the coroutine's own
    `task`. A `GeneratorExit` inside that task therefore comes from the handler too.
    """
    if isinstance(error, KeyboardInterrupt):
        return threading.current_thread() is threading.main_thread()
    if not isinstance(error, GeneratorExit):
        return False
    try:
        return task is None or asyncio.current_task() is not task
    except RuntimeError:
        return True


def ending(error: BaseException | None) -> Ending:
    """Return the outcome of the current handler call, given its `error` or `None`.

    Call it in a middleware after the handler has ended, then re-raise the error. Outside a worker
    or consumer, the result depends only on `error`.
    """
    attempt = attempt_under_way.get()
    if attempt is not None:
        return attempt.ending(error)
    if error is None:
        return ACKED
    error = decisive(error)
    if isinstance(error, (asyncio.CancelledError, Snooze)):
        return RELEASED
    if isinstance(error, (Fail, CodecError)):
        return Ending(outcome=Outcome.DEAD)
    return Ending(outcome=Outcome.RETRIED)
