"""One attempt of a task: the worker's side of `CurrentJob`."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any, Literal

from alkstore_core._records import record
from alkstore_core._state.flows import layout
from alkstore_core.support.exceptions import Suspended
from alkstore_core.tasks._running.job_context import JobContext
from alkstore_core.worker._tasks.workflows import children, steps, waits
from alkstore_core.worker._tasks.workflows.workflow import Workflow

if TYPE_CHECKING:
    import asyncio
    import functools
    from collections.abc import Callable, Iterable, Mapping, Sequence
    from datetime import datetime, timedelta

    from alkstore_core.tasks._definition.definition import Definition
    from alkstore_core.tasks._running.job_context import Child
    from alkstore_core.worker._loop.state import Run
    from alkstore_core.worker._tasks.execution.interruption import Interrupter
    from alkstore_core.worker._tasks.host import Host


class TaskAttempt(JobContext):
    """The state of one call of a task's function."""

    __slots__ = ("_host", "_task", "interrupter", "interruptible", "result", "run", "workflow")

    def __init__(self, host: Host, task: Definition, run: Run) -> None:
        self.store, self.shard = host.store, host.shard
        self.job, self.ref = run.job, run.ref
        self.cancel_requested = self.cancel_seen = self.overdue = self.progress_queued = False
        self.progress = None
        self._host, self._task = host, task
        self.run: Run = run
        self.result: str = "null"
        self.workflow: Workflow | None = None
        """`None` until the task function reaches its first checkpoint."""
        self.interruptible: asyncio.Task[Any] | None = None
        self.interrupter: Interrupter | None = None

    def cancel(self) -> None:
        """Cancel an async task function. Interrupt a synchronous one, or ask it to return."""
        if not self.cancel_requested:
            self.cancel_requested = True
            if self.interruptible is not None:
                self.cancel_seen = True
                self.interruptible.cancel("the job was cancelled")
            elif self.interrupter is not None and self.interrupter.interrupt():
                self.cancel_seen = True

    def progressed(self) -> None:
        self._host.progressed(self.run)

    def count_wait(self, task: str, change: int) -> None:
        self._host.waits(self.run, task, change)

    def remember(self, part: str, make: Callable[[], object]) -> Any:
        if (workflow := self.workflow) is None or not workflow.is_loaded:
            return None
        key = layout.steps(self.ref) + part
        if (stored := workflow.saved.get(key)) is not None:
            return json.loads(stored.value)
        workflow.deferred[key] = record(key, make(), self._task.status_ttl, self.ref)
        return None

    async def step(self, name: str, call: functools.partial[Any], *, blocks: bool) -> Any:
        async with self._begun().checkpoint("step", name, blocks=blocks) as point:
            return await steps.step(point, call)

    async def transaction(
        self,
        name: str,
        factory: Callable[[], Any],
        function: Callable[..., Any],
        args: Sequence[Any],
        kwargs: Mapping[str, Any],
        *,
        blocks: bool,
    ) -> Any:
        async with self._begun().checkpoint("transaction", name, blocks=blocks) as point:
            return await steps.transaction(point, factory, function, args, kwargs)

    async def sleep(
        self, name: str, duration: float | timedelta | datetime, *, blocks: bool
    ) -> None:
        async with self._begun().checkpoint("sleep", name, blocks=blocks) as point:
            await waits.sleep(point, duration)

    async def wait_for(
        self, name: str, kind: Any, limit: float | timedelta | datetime | None, *, blocks: bool
    ) -> Any:
        async with self._begun().checkpoint("wait_for", name, blocks=blocks) as point:
            return await waits.wait_for(point, kind, limit)

    async def gather(
        self,
        name: str,
        calls: Iterable[Child[Any]],
        *,
        blocks: bool,
        return_exceptions: bool = False,
        kind: Literal["gather", "call"] = "gather",
    ) -> list[Any]:
        async with self._begun().checkpoint(kind, name, blocks=blocks) as point:
            return await children.gather(point, calls, return_exceptions)

    def _begun(self) -> Workflow:
        """Return the attempt's workflow, creating it at the first checkpoint."""
        if self.run.finished:
            # The task function has already ended. The caller is a thread or asyncio task that it
            # left running.
            raise Suspended
        if self.workflow is None:
            self.workflow = Workflow(self, self._task, self.run, self._host)
        return self.workflow


def attempt_of(run: Run) -> TaskAttempt | None:
    """Return a job's attempt, or `None` if its task function has not been called."""
    return run.context if type(run.context) is TaskAttempt else None
