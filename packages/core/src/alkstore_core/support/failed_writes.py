"""Set and clear `DatabaseError.not_written`, together with the sentence that reports it."""

from __future__ import annotations

import contextlib
import copy
import functools
from typing import TYPE_CHECKING, Any, Final, TypeVar, cast

from alkstore_core.errors import DatabaseError, InvalidArgument

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Generator

E = TypeVar("E", bound=BaseException)
F = TypeVar("F", bound="Callable[..., Awaitable[Any]]")

_SENTENCE: Final = ". Nothing was written"


def not_written(error: E) -> E:
    """Return a `DatabaseError` marked as having changed nothing, or any other error as it is.

    The result is a copy, because calls with different outcomes may have failed with one error.
    """
    if not isinstance(error, DatabaseError) or error.not_written:
        return error
    marked = copy.copy(error)
    marked.args = (str(error).removesuffix(".") + _SENTENCE,)
    marked.not_written, marked.__cause__ = True, error.__cause__
    return marked


def not_committed(reason: str) -> DatabaseError:
    """Return the error for the commit of a transaction that could only be rolled back."""
    error = DatabaseError(f"nothing was committed: {reason}")
    error.not_written = True
    return error


def wrote_nothing(error: BaseException) -> bool:
    """Return whether the call that raised `error` certainly changed nothing."""
    return isinstance(error, DatabaseError) and error.not_written


@contextlib.contextmanager
def after_commits() -> Generator[None]:
    """Clear `not_written` on the block's errors, because an earlier write may have committed."""
    try:
        yield
    except DatabaseError as error:
        if error.not_written and not isinstance(error, InvalidArgument):
            error.not_written = False
            if str(error).endswith(_SENTENCE):
                error.args = (str(error).removesuffix(_SENTENCE),)
        raise


def commits_in_steps(function: F) -> F:
    """Decorate an async function that may commit more than once; see `after_commits`."""

    @functools.wraps(function)
    async def call(*args: Any, **options: Any) -> Any:
        with after_commits():
            return await function(*args, **options)

    return cast("F", call)
