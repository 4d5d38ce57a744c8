"""Apply the checks of `drain(replay=True)` to an `App.task`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, TypeVar

from alkstore_core.worker._tasks.workflows.lenient.workflow import LenientWorkflow
from alkstore_core.worker._tasks.workflows.strict.replays import CheckedWorkflow

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Sequence

    from alkstore_core.tasks._api.calls import Call
    from alkstore_core.worker._tasks.workflows.lenient.checkpoint import LenientCheckpoint

T = TypeVar("T")


class ReplayedTask(CheckedWorkflow, LenientWorkflow):
    """An `App.task` in a test, which is replayed and compared as an `App.workflow` is."""

    async def run_checkpoint(self, point: LenientCheckpoint, work: Callable[[], Awaitable[T]]) -> T:
        if point.sequencer is not None:
            # The records do not say which asyncio task saved them, so paths cannot be compared.
            self.is_rehearsed = False
            self.past.declare(["*"])
        run = super().run_checkpoint
        return await self.run_checked(point, lambda: run(point, work))

    def check_call(self, point: LenientCheckpoint, call: Callable[..., Any]) -> None:
        self.arguments.check_call(point, call)
        super().check_call(point, call)

    def check_children(self, point: LenientCheckpoint, calls: Sequence[Call[Any]]) -> None:
        self.arguments.check_children(point, calls)
        super().check_children(point, calls)

    def check_end(self, error: BaseException | None) -> None:
        LenientWorkflow.check_end(self, error)
        super().check_end(error)
