"""The engine interface for the schedules of queues."""

from __future__ import annotations

from abc import ABC, abstractmethod
from contextvars import ContextVar
from typing import TYPE_CHECKING, Final, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core.spi._signals import Topic
    from alkstore_core.values import (
        Schedule,
    )

APART: Final[ContextVar[bool]] = ContextVar("alkstore_apart", default=False)
"""True inside `run_schedules`, whose lease could expire while it waits for a pooled connection.

An engine with a connection pool should serve these calls from a dedicated connection.
"""


class ScheduleEntry(NamedTuple):
    """A schedule to store. `every` is the interval of `spec` in seconds."""

    name: str
    spec: str
    every: int
    queue: str
    payload: bytes
    priority: int
    max_attempts: int | None
    expires: int | None
    headers: str | None


class ScheduleSession(ABC):
    """The `Session` methods for schedules."""

    @abstractmethod
    async def put_schedule(self, entry: ScheduleEntry, *, wake: Sequence[Topic] = ()) -> Schedule:
        """Insert a schedule, or update the one with the same name.

        If `spec` is unchanged, keep `next_fire_at`. Otherwise set it to now + `every`, clamped to
        64 bits.
        """

    @abstractmethod
    async def delete_schedule(self, name: str, *, wake: Sequence[Topic] = ()) -> bool:
        """Delete a schedule."""

    @abstractmethod
    async def list_schedules(self) -> list[Schedule]:
        """Return every schedule, ordered by name."""

    @abstractmethod
    async def advance(self, name: str, expected_fire_at: int, next_fire_at: int) -> bool:
        """Set `next_fire_at` if it still equals `expected_fire_at`; return whether it did."""
