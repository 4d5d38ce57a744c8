"""Replay a step that has succeeded, and whose call is unchanged, without a `Checkpoint`.

Such steps are most of a long replay. Anything else about a step, including every problem that must
be reported, is left to `engine/steps.py`.
"""

from __future__ import annotations

import weakref
from typing import TYPE_CHECKING, Any, Final

from alkstore_core.errors import CodecError
from alkstore_core.worker._tasks.workflows.engine import values
from alkstore_core.worker._tasks.workflows.engine.checkpoint import Checkpoint
from alkstore_core.worker._tasks.workflows.engine.current import inside
from alkstore_core.worker._tasks.workflows.strict.arguments import call_digest

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_core.worker._tasks.workflows.strict.replays import CheckedWorkflow

_PART: Final = "value"


class SavedSteps:
    """The shortcut for one run's steps outside branches."""

    def __init__(self, workflow: CheckedWorkflow) -> None:
        self._stand_in = Checkpoint(weakref.proxy(workflow), None, "step", "", blocks=False)
        """Tells the guard that the code of a value's class is not the workflow's own."""

    def replay(
        self, workflow: CheckedWorkflow, name: str, call: Callable[..., Any]
    ) -> tuple[Any] | None:
        """Pass a step and return its value in a tuple, or change nothing and return `None`."""
        key = workflow.past.plain_steps.get(name)
        if key is None or self._stand_in.store.mark() >= workflow.run.lost_at:
            return None
        saved, token = workflow.take(key), inside.set(self._stand_in)
        try:
            if "lazy" in saved or saved.get("call") != call_digest(call):
                return None
            value = values.decode(call, saved, workflow.task)
        except CodecError:
            return None
        finally:
            inside.reset(token)
        workflow.entered[name] = key.removesuffix(_PART)
        workflow.counts[""] += 1
        workflow.passed_size += len(workflow.saved[key].value)
        workflow.failures.entered(self._stand_in)
        workflow.past.reach("", name)
        return (value,)
