"""Keep the jobs that a worker finishes, in the commit that acknowledges them."""

# ruff: noqa: SLF001 - the keeper works with the internals of a job's handle and of the store.
from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Final

from alkstore_core._finished import KEEP_HEADER, NEVER, finished_job
from alkstore_core.errors import NotSupported
from alkstore_core.spi import KeepingClaim
from alkstore_core.support.names import split_task_queue
from alkstore_core.tasks._definition.naming import enqueued_as
from alkstore_core.worker._tasks.execution.attempt import attempt_of
from alkstore_core.worker._tasks.execution.history import timeline_of

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from alkstore_core.spi import Claim
    from alkstore_core.store import Store
    from alkstore_core.tasks._definition.definition import Definition
    from alkstore_core.worker._loop.state import Run
    from alkstore_core.worker._tasks.host import Host

SMALL: Final = 4096
"""Jobs with payloads of up to this many bytes are acknowledged without adding up their sizes."""


def check_can_keep(store: Store, task: Definition) -> None:
    """Raise `NotSupported` if a task keeps finished jobs, and the open store cannot."""
    if task.keep_finished and store.is_open and not store._runtime.engine.keeps_finished:
        raise NotSupported(
            f"task {task.name!r} has keep_finished, but this store has no table of finished jobs; "
            "upgrade its schema or its engine, or turn keep_finished off"
        )


class Keeper:
    """Builds the rows of one task's finished jobs."""

    def __init__(self, task: Definition, host: Host, retention: int) -> None:
        check_can_keep(host.store, task)
        self._task = task
        self._host = host
        self._retention = retention
        self._runtime = host.store._runtime

    async def call(self, call: Callable[[Run], Awaitable[object]], run: Run) -> object:
        """Run an attempt. Its job is also kept if a middleware acknowledges it."""
        if self._host.clock_due <= run.began_at:
            await self._host.read_clock()
        run.handle._keeping = partial(self.claim, run)
        try:
            return await call(run)
        finally:
            run.handle._keeping = None

    def attach(self, run: Run) -> bool:
        """Make a plain acknowledgement keep the job. Return false if that is not possible."""
        if run.size > SMALL or not self._runtime.engine.auto.settles_atomically:
            return False
        run.handle._claim = self.claim(run)
        return True

    def claim(self, run: Run) -> Claim:
        """Return the claim with which to acknowledge a job now."""
        job, task, context = run.job, self._task, attempt_of(run)
        is_secret = not run.ref or (job.headers or {}).get(KEEP_HEADER) == NEVER
        if is_secret or not self._runtime.engine.keeps_finished:
            return run.handle.claim
        name = enqueued_as(task.name, job.queue)
        claim = tuple.__new__(KeepingClaim, (job.id, job.attempts))
        claim.claimed_at = job.claimed_at
        claim.finished = finished_job(
            job,
            "cancelled" if context and context.cancel_seen else "succeeded",
            name,
            task.queue if job.queue == name else split_task_queue(job.queue)[1],
            self._retention,
            self._host.time_at(run.began_at),
            self._host.now(),
            task.hooks.call_of(job),
            timeline_of(context),
        )
        return claim
