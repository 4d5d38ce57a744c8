"""Keep tracing errors from affecting the traced operation."""

from __future__ import annotations

import logging
from typing import Final

from alkstore_core._attempts.exceptions import Fail, Retry
from alkstore_core._attempts.groups import decisive
from alkstore_core.support.policy.error_text import storable_error

_log: Final = logging.getLogger("alkstore_core.otel")


class Guard:
    """Catches and logs errors in tracing code."""

    def __init__(self) -> None:
        self._logged: set[str] = set()

    def step(self, what: str) -> _Step:
        """Return a context manager that logs and suppresses any `Exception` in its block."""
        return _Step(self, what)

    def log_failure(self, what: str, error: Exception) -> None:
        """Log the first failure of each step as a warning, and later ones at debug level.

        A broken tracer fails for every message, which would flood the log.
        """
        first = what not in self._logged
        self._logged.add(what)
        _log.log(
            logging.WARNING if first else logging.DEBUG,
            "tracing: %s failed, but the traced operation is unaffected: %s",
            *(what, storable_error(error)),
            exc_info=error if first else None,
        )


class _Step:
    """The context manager that `Guard.step` returns.

    It is a class because `contextlib.contextmanager` can alter a `StopIteration` from the block.
    """

    def __init__(self, guard: Guard, what: str) -> None:
        self._guard = guard
        self._what = what

    def __enter__(self) -> None:
        pass

    def __exit__(self, _: object, error: BaseException | None, __: object) -> bool:
        if not isinstance(error, Exception):
            return False
        self._guard.log_failure(self._what, error)
        return True


def error_text(error: BaseException) -> str:
    """Return the text that a job's `last_error` would have for this error."""
    error = decisive(error)
    if isinstance(error, (Retry, Fail)) and error.reason is not None:
        return storable_error(error.reason)
    return storable_error(error)
