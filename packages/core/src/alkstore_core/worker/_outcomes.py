"""How one call of a handler ended, and what follows: one answer for the log and for middlewares."""

from __future__ import annotations

import asyncio
import enum
import threading
from contextvars import ContextVar
from typing import TYPE_CHECKING, Final, NamedTuple

from attrs import frozen

from alkstore_core.errors import CodecError
from alkstore_core.worker._exceptions import Fail, Snooze

if TYPE_CHECKING:
    from collections.abc import Callable


class Outcome(enum.StrEnum):
    """The outcome of one handler call for a job, message or event."""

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
    """The handler settled the `JobHandle` itself."""


@frozen(kw_only=True)
class Ending:
    """How a handler call ended. The outcome has not been saved to the database yet."""

    outcome: Outcome
    timed_out: bool = False
    """Whether the call exceeded the worker's `timeout`."""


ACKED: Final = Ending(outcome=Outcome.ACKED)
RELEASED: Final = Ending(outcome=Outcome.RELEASED)
LOST: Final = Ending(outcome=Outcome.LOST)
SETTLED: Final = Ending(outcome=Outcome.SETTLED)


class Attempt(NamedTuple):
    """A call under way, as its worker or consumer sees it."""

    number: int
    """The attempt's number, from 1."""

    consumer: str | None
    """The name of the consumer whose event it is; `None` for a worker's job."""

    ending: Callable[[BaseException | None], Ending]
    """What its end by an error, or by none, means."""


attempt_under_way: Final[ContextVar[Attempt | None]] = ContextVar("alkstore_attempt", default=None)


def ends_the_loop(error: BaseException, task: asyncio.Task[None] | None) -> bool:
    """Whether not the handler ended by this, but what runs it: by Ctrl-C, or as nobody runs it.

    Python raises Ctrl-C in the main thread alone, so on another thread's loop it is the handler's
    own. A coroutine that is closed sees a `GeneratorExit`, and not as the task it was. One that a
    handler raises while its task runs is a failure like any other.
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
    if isinstance(error, (asyncio.CancelledError, Snooze)):
        return RELEASED
    if isinstance(error, (Fail, CodecError)):
        return Ending(outcome=Outcome.DEAD)
    return Ending(outcome=Outcome.RETRIED)
