"""Limit how long a caller that holds a connection waits for the store to get another."""

from __future__ import annotations

import contextlib
import math
import time
from typing import TYPE_CHECKING, Final

from alkstore_core import DatabaseError
from alkstore_core.support.failed_writes import not_written

if TYPE_CHECKING:
    from collections.abc import Generator

WAIT_SECONDS: Final = 5.0

OTHER_ADDRESS: Final = (
    "to check that the transaction is on that database",
    "give the store the same host, port, database and user as your own connections",
)
"""The `purpose` and `remedy` if an address does not show which database a connection is on."""


def no_second_connection(describe: str, seconds: float, purpose: str, remedy: str) -> DatabaseError:
    """Return the error for a caller that has waited for `seconds`."""
    return not_written(
        DatabaseError(
            f"the store needs a connection of its own to the {describe} {purpose}, and got none "
            f"within {seconds:g} s; open transactions may hold all of a pool's connections. "
            f"Roll back and try again. To prevent this, {remedy}"
        )
    )


class Deadline:
    """The time at which all callers stop waiting for one attempt to get a connection.

    Callers that arrive later fail at once. Their transactions can then end, which frees a pooler's
    connection for the attempt.
    """

    def __init__(self, extra_seconds: float = 0.0) -> None:
        """Allow each attempt `extra_seconds` more than `WAIT_SECONDS`."""
        self._extra_seconds = extra_seconds
        self._at = math.inf

    @property
    def seconds(self) -> float:
        """The time that an attempt gets."""
        return WAIT_SECONDS + self._extra_seconds

    def start(self) -> None:
        """Begin a new attempt."""
        self._at = time.monotonic() + self.seconds

    def clear(self) -> None:
        """End the attempt."""
        self._at = math.inf

    @property
    def is_running(self) -> bool:
        """Whether an attempt has begun, and has neither ended nor paused."""
        return self._at != math.inf

    @property
    def left(self) -> float:
        """The seconds until the deadline. Negative once it has passed."""
        return self._at - time.monotonic()

    @contextlib.contextmanager
    def paused(self) -> Generator[None]:
        """Stop the countdown during the block, for slow work such as a migration."""
        left, self._at = self.left, math.inf
        try:
            yield
        finally:
            self._at = time.monotonic() + left
