"""What an attempt of a task needs from the worker that runs it."""

from __future__ import annotations

import contextlib
import logging
import math
import time
from typing import TYPE_CHECKING, Final

from alkstore_core._worker.checkpointing import CheckpointingTasks
from alkstore_core._worker.thread_limit import ThreadLimit
from alkstore_core._worker.ticker import Ticker
from alkstore_core.clock import SystemClock
from alkstore_core.errors import DatabaseError
from alkstore_core.support.logs import job_event
from alkstore_core.support.shards import active_shard

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_core._store.store import Store
    from alkstore_core._worker.receivers import Receivers
    from alkstore_core._worker.state import Run
    from alkstore_core._worker.threads import Threads
    from alkstore_core.spi import Settlement

CLOCK_S: Final = 60
"""The seconds after which a busy worker compares its clock with the engine's again."""

_log = logging.getLogger("alkstore_core.worker.tasks")


class Host:
    """The worker that runs a job. Its callbacks may be called from any thread.

    Args:
        store: The worker's store.
        threads: Runs synchronous functions.
        progressed: Called when a job has new progress to store.
        waits: Called when a job starts or stops waiting for another job's result. It gets the
            waiting job, the name of the other job's task, and 1 at the start or -1 at the end.

    """

    def __init__(
        self,
        store: Store,
        threads: Threads,
        progressed: Callable[[Run], None] = lambda _: None,
        waits: Callable[[Run, str, int], None] = lambda *_: None,
    ) -> None:
        self.store = store
        self.threads = threads
        self.thread_limit: ThreadLimit = ThreadLimit()
        self.checkpointing: CheckpointingTasks = CheckpointingTasks()
        self.shard: str | None = active_shard.get()
        self._runtime = store._runtime  # noqa: SLF001 - internal to core.
        self._clock = clock = self._runtime.engine.clock
        self.clock_due: float = -math.inf
        """The `Store.mark` time at which `read_clock` is next due, to keep `now` accurate."""
        self.has_real_clock: bool = clock is None or isinstance(clock, SystemClock)
        self.progressed = progressed
        self.waits = waits
        self.is_closing: Callable[[], bool] = bool
        """Returns whether the worker is stopping, and has used half of its grace period."""
        self.with_next: Callable[[Run, Settlement], Settlement] = lambda _, ack: ack
        """Adds the release of a group's next job to an acknowledgement; see `Lookahead`."""
        self.receivers: Receivers | None = None
        """Lets a `receive` wait in the worker. Tests with `drain` or a manual clock have none."""
        self.keep_slot: Callable[[Run], bool] = lambda _: False
        """Returns whether a `map` may wait in its slot. If so, adds its run to `slot_keepers`."""
        self.slot_keepers: set[Run] = set()
        self.replays: bool | None = False
        """The `replay` option of `drain`. A worker makes no extra replays."""
        self.warned: set[tuple[str | None, str]] = set()
        """The task and the event of each warning that is logged only once."""
        self.cancelled: frozenset[str] = frozenset()
        """The refs of the jobs that were cancelled while they were claimed."""
        self.ticker: Ticker = Ticker()

    def warn_once(self, event: str, text: str, run: Run) -> None:
        """Log a warning about a task's code, unless this worker already has for another run."""
        executor, job = run.route.executor, run.job
        if (executor.task_name, event) not in self.warned:
            self.warned.add((executor.task_name, event))
            _log.warning(
                "%s: job %d: %s", executor.label, job.id, text, extra=job_event(event, job)
            )

    def now(self) -> float:
        """Return the engine's time with its fraction of a second, without a query."""
        return time.time() + self._runtime.clock_ahead if self._clock is None else self._clock.now()

    def time_at(self, monotonic_time: float) -> float:
        """Return the engine's time at an earlier `Store.mark`."""
        return self.now() - (self.store.mark() - monotonic_time)

    def span_of(self, run: Run) -> tuple[float, float]:
        """Return the attempt's start time and the current time, on the engine's clock."""
        return round(self.time_at(run.began_at), 3), round(self.now(), 3)

    async def read_clock(self) -> None:
        """Measure how far the engine's clock is ahead of this host's."""
        with contextlib.suppress(DatabaseError):
            if not self._runtime.is_joined:
                await self._runtime.measure_clock()
        self.clock_due = self.store.mark() + CLOCK_S
