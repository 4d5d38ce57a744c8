"""Notice the checkpoints that an `App.task` has called without `await`.

Unlike a workflow, a task may hand a checkpoint to an asyncio task, and then cancel that before it
starts. So a dropped call is a mistake only if no cancellation or failure can explain it.
"""

from __future__ import annotations

import asyncio
import weakref
from typing import TYPE_CHECKING

from alkstore_core._workflows.engine.current import caller, is_collecting
from alkstore_core.support.frames import caller_place
from alkstore_core.support.unawaited import log_unawaited

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_core._workflows.engine.workflow import Workflow


class DroppedCalls:
    """Watches the calls of one run, outside its branches."""

    def __init__(self, workflow: Workflow) -> None:
        self._workflow = weakref.ref(workflow)
        self.place: str | None = None
        """The `FILE:LINE` of the first call whose `await` is missing."""

    def reporter(self, method: object) -> Callable[[], None]:
        """Return what to call if the coroutine that is being created never starts."""
        creator, place, failures = caller(), caller_place(), self._failures()
        has_yielded = asyncio.Event()
        if isinstance(creator, asyncio.Task):
            creator.get_loop().call_soon(has_yielded.set)

        def report() -> None:
            workflow = self._workflow()
            if workflow is None or workflow.ending or workflow.is_over:
                return
            if workflow.is_cut_short or workflow.context.cancellation:
                return
            if self._failures() != failures:
                return  # The failed checkpoint's exception has skipped the `await`.
            is_alone = creator is workflow.context.root and not workflow.context.stray
            may_be_cancelled = has_yielded.is_set() and not is_alone
            if may_be_cancelled or caller() is not creator or is_collecting():
                log_unawaited(method, place)
            else:
                self.place = self.place or place

        return report

    def _failures(self) -> int:
        workflow = self._workflow()
        return len(workflow.failures.raised) if workflow else 0
