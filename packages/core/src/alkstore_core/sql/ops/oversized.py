"""Pass over the jobs whose rows this process lacks the memory to change.

SQLite runs inside the worker, and holds two copies of a row to change any of its columns. Such a
job cannot be claimed or dead-lettered, and trying would fail every claim or get the process killed.
It stays pending for a worker with more memory. Deleting it needs no copy.
"""

from __future__ import annotations

import functools
import logging
import time
from typing import TYPE_CHECKING, Any, Final

from sqlalchemy import func

from alkstore_core.sql.expressions import argument
from alkstore_core.sql.tables import jobs
from alkstore_core.support.logs import LOOP_LOGGER, event, source
from alkstore_core.support.memory import spare_memory
from alkstore_core.support.sizes import LARGE_PAYLOAD_BYTES

if TYPE_CHECKING:
    from collections.abc import Iterable

    from sqlalchemy.sql.elements import ColumnElement

COPIES: Final = 3
"""SQLite's two copies of a payload, and the one that the worker holds as it saves the outcome."""

RECHECK_S: Final = 30.0
"""The seconds after which a job that was passed over is considered again."""

fits: ColumnElement[bool] = func.length(jobs.c.payload) <= argument("writable")

_log = logging.getLogger(LOOP_LOGGER)


def writable() -> int:
    """Return the size of the largest payload whose job this process can change."""
    return _writable_at(int(time.monotonic()))


@functools.lru_cache(maxsize=1)
def _writable_at(_second: int) -> int:
    return max(spare_memory() // COPIES, LARGE_PAYLOAD_BYTES)


@functools.lru_cache(maxsize=1000)
def report(queue: str, job_id: int, size: int) -> None:
    """Log, once, that a job is passed over."""
    ((kind, name),) = source(queue).items()
    _log.error(
        "%s %r: job %d stays pending, because its payload of %d MiB is too large for this "
        "process's memory; give a worker %d MiB to spare, or cancel the job",
        *(kind, name, job_id, size >> 20, (size * COPIES >> 20) + 1),
        extra=event("job.too_large") | source(queue) | {"job_id": job_id},
    )


class Oversized:
    """The queues in which a session's claims currently pass over ready jobs."""

    def __init__(self) -> None:
        self.limit: dict[str, Any] = {}
        """While a job is passed over, the parameter of `fits`."""
        self._queues: set[str] = set()
        self._until = 0.0

    def passes_over(self, queue: str, job_id: int, size: int) -> bool:
        """Return whether a job is too large. If so, later claims leave out jobs of its size."""
        if size <= writable():
            return False
        report(queue, job_id, size)
        self.limit, self._until = {"writable": size - 1}, time.monotonic() + RECHECK_S
        return True

    def note(self, queues: Iterable[str]) -> None:
        """Remember the queues of a claim that used `limit`."""
        self._queues.update(queues)

    def to_recheck(self) -> set[str]:
        """After `RECHECK_S`, end the limit and return the queues in which it may hide jobs."""
        if not self.limit or time.monotonic() < self._until:
            return set()
        queues, self._queues, self.limit = self._queues, set(), {}
        return queues
