"""Store finished jobs for `keep_finished`, in the commit that acknowledges them."""

# ruff: noqa: SLF001 - the keeper works with the internals of a job's handle and of the store.
from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Final

from attrs import evolve

from alkstore_core._execution.attempt import attempt_of
from alkstore_core._state.flows.holds import ended_hold
from alkstore_core._store.job_records.finished import NEVER, finished_job, plain_finish
from alkstore_core._store.job_records.history import history_to_keep, parse_history
from alkstore_core._store.job_records.ids import digest
from alkstore_core._tasks.definition.naming import enqueued_as
from alkstore_core.errors import NotSupported
from alkstore_core.support.names import split_task_queue
from alkstore_core.support.stored_names import KEEP_HEADER

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from alkstore_core._execution.attempt import TaskAttempt
    from alkstore_core._store.job_records.history import History
    from alkstore_core._store.store import Store
    from alkstore_core._tasks.definition.definition import Definition
    from alkstore_core._worker.host import Host
    from alkstore_core._worker.state import Run
    from alkstore_core.spi import FinishedJob, PlainFinish

SMALL: Final = 4096
"""The largest payload, in bytes, for the fast path of acknowledgements, which ignores sizes."""


def check_can_keep(store: Store, task: Definition) -> None:
    """Raise `NotSupported` if a task keeps finished jobs, and the open store cannot."""
    if task.keep_finished and store.is_open and not store._runtime.engine.keeps_finished:
        raise NotSupported(
            f"task {task.name!r} has keep_finished, but this store has no table of finished jobs; "
            "upgrade its engine, or turn keep_finished off"
        )


class Keeper:
    """Builds the rows of one task's finished jobs."""

    def __init__(self, task: Definition, host: Host, retention: int) -> None:
        check_can_keep(host.store, task)
        self._task = task
        self._host = host
        self._retention = retention
        self._runtime = host.store._runtime
        self._names: dict[str, tuple[str, str | None]] = {}

    def call(self, call: Callable[[Run], Awaitable[object]], run: Run) -> Awaitable[object]:
        """Run an attempt. Its job is also kept if a middleware acknowledges it."""
        if run.route.executor.has_middlewares or self._host.clock_due <= run.began_at:
            return self._call(call, run)
        return call(run)

    async def _call(self, call: Callable[[Run], Awaitable[object]], run: Run) -> object:
        if self._host.clock_due <= run.began_at:
            await self._host.read_clock()
        run.handle._keeping = partial(self.describe, run)
        try:
            return await call(run)
        finally:
            run.handle._keeping = None

    def keep_on_ack(self, run: Run) -> bool:
        """Make a plain acknowledgement keep the job. Return false if that is not possible."""
        if run.size > SMALL or not self._runtime.engine.auto.settles_atomically:
            return False
        run.kept = self.describe(run, is_plain=run.context is not None)
        return True

    def describe(self, run: Run, *, is_plain: bool = False) -> FinishedJob | PlainFinish | None:
        """Return what to keep of a job that is acknowledged now, if anything.

        Pass `is_plain` if the task's function has returned, and the job has no history to keep.
        """
        job, task, host = run.job, self._task, self._host
        is_secret = not run.ref or (job.headers or {}).get(KEEP_HEADER) == NEVER
        if is_secret or not self._runtime.engine.keeps_finished:
            return None
        name, queue = self._names.get(job.queue) or self._name(job.queue)
        now = host.now()
        began = now - (self._runtime.monotonic() - run.began_at)
        call, retention = task.hooks.call_of(job), self._retention
        is_plain = is_plain and call is None
        if is_plain and (plain := plain_finish(job, name, queue, retention, began, now)):
            return plain
        context = attempt_of(run)
        state: Final = "cancelled" if context and context.cancel_seen else "succeeded"
        timeline = _timeline_of(context)
        if error := ended_hold(job):
            job = evolve(job, last_error=error)
        return finished_job(job, state, name, queue, retention, began, now, call, timeline)

    def _name(self, stored: str) -> tuple[str, str | None]:
        """Return the task and the named queue to record for the jobs of a stored queue."""
        name = enqueued_as(self._task.name, stored)
        queue = self._task.queue if stored == name else split_task_queue(stored)[1]
        return self._names.setdefault(stored, (name, queue))


def _timeline_of(context: TaskAttempt | None) -> History | None:
    """Return what to keep of the history of a job that has just ended."""
    if context is None or (context.workflow is None and context.history is None):
        return None
    history = context.history or {}
    if (flow := context.workflow) is not None:
        history |= parse_history({**flow.saved, **flow.deferred, **flow.times}.values())
        # Drop the unread signals, or the history would show them as received.
        if context.successor is not None:
            read = {f"{digest(name)}.signal" for name in flow.read_signals}
            unread = (p for p, each in history.items() if p.endswith(".signal") and "value" in each)
            for part in set(unread) - read:
                del history[part]
    return history_to_keep(history)
