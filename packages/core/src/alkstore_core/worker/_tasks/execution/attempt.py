"""Dispatch each `Checkpoints` method, such as `step` or `sleep`, to its implementation."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

from alkstore_core.worker._tasks.workflows import children, steps, waits
from alkstore_core.worker._tasks.workflows.workflow import Suspended, Workflow

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from alkstore_core.tasks._running.context import JobContext

_KINDS: Final[dict[str, Callable[..., Awaitable[Any]]]] = {
    "step": steps.step,
    "transaction": steps.transaction,
    "sleep": waits.sleep,
    "wait_for": waits.wait_for,
    "gather": children.gather,
    "call": children.gather,
}


async def run_checkpoint(
    context: JobContext, kind: str, name: str, *args: Any, blocks: bool
) -> Any:
    """Enter a checkpoint of a running job, and return its value."""
    if context.run.finished:
        # The task function has already ended. The caller is a thread or asyncio task that it left
        # running.
        raise Suspended
    if context.workflow is None:
        context.workflow = Workflow(context)
    async with context.workflow.checkpoint(kind, name, blocks=blocks) as point:
        return await _KINDS[kind](point, *args)
