"""Find what an `ExceptionGroup`, as from `asyncio.TaskGroup`, asks of its job.

The most cautious leaf decides. A failure that must not be repeated outranks one that may be, and
any failure outranks a `Snooze`, which would let it repeat forever. These functions never raise.
"""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING, Any, TypeVar

from alkstore_core._attempts.exceptions import Fail, Retry, Snooze
from alkstore_core.errors import CodecError
from alkstore_core.integers import check_i64

if TYPE_CHECKING:
    from collections.abc import Iterator

E = TypeVar("E", bound=BaseException | None)


def leaves(error: BaseException) -> Iterator[BaseException]:
    """Yield the exceptions of a group and its nested groups in order, or else `error` itself."""
    stored: Any = vars(BaseExceptionGroup)["exceptions"]  # A subclass may override the attribute.
    pending = [error]
    while pending:
        if issubclass(type(each := pending.pop()), BaseExceptionGroup):
            pending += reversed(stored.__get__(each))
        else:
            yield each


def decisive(error: E) -> E | BaseException:
    """Return the `Fail`, `CodecError`, `Retry` or `Snooze` that decides for a group.

    Return `error` itself if it is no group, or if its ordinary errors decide.
    """
    if error is None or not issubclass(type(error), BaseExceptionGroup):
        return error
    found = list(leaves(error))
    for leaf in found:
        if issubclass(type(leaf), (Fail, CodecError)):
            return leaf
    if not all(map(is_wait, found)):
        return error
    retries = [leaf for leaf in found if issubclass(type(leaf), Retry)]
    return max(retries or found, key=lambda leaf: _delay(leaf) or 0)


def is_wait(error: BaseException) -> bool:
    """Return whether an exception is a `Retry` or a `Snooze`."""
    return issubclass(type(error), (Retry, Snooze))


def requested_delay(
    error: BaseException, backoff: int, kinds: tuple[type, ...] = (Retry, Snooze)
) -> int | None:
    """Return the longest delay of the leaves of these `kinds`, or `None` to use the backoff.

    Every other leaf asks for the backoff.
    """
    delays = [_delay(leaf) if issubclass(type(leaf), kinds) else None for leaf in leaves(error)]
    longest = max((max(delay, 0) for delay in delays if delay is not None), default=None)
    return None if longest is None or (None in delays and longest < backoff) else longest


def _delay(error: Any) -> int | None:
    with contextlib.suppress(Exception):  # A subclass may have any `delay`, or none.
        return check_i64("delay", error.delay)
    return None
