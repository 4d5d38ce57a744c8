"""Let a framework choose the thread in which a job's synchronous functions run."""

from __future__ import annotations

from contextvars import ContextVar
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Callable

JOB_THREAD: Final[ContextVar[Callable[[Callable[[], None]], bool] | None]] = ContextVar(
    "alkstore_job_thread", default=None
)
"""A function that queues a call in the job's own thread, or returns false if any thread will do."""
