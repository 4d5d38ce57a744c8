"""What an attempt of a task needs from the worker that runs it."""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core.clock import SystemClock
from alkstore_core.support.shards import active_shard

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_core.store import Store
    from alkstore_core.worker._loop.state import Run
    from alkstore_core.worker._loop.threads import Threads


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
        self.shard: str | None = active_shard.get()
        clock = store._runtime.engine.clock  # noqa: SLF001 - internal to core.
        self.has_real_clock: bool = clock is None or isinstance(clock, SystemClock)
        self.progressed = progressed
        self.waits = waits
        self.cancelled: frozenset[str] = frozenset()
        """The refs of the jobs that were cancelled while they were claimed."""
