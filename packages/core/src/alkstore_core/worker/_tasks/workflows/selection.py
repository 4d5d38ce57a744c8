"""Choose the rules of a task's workflows, by the decorator that has defined it."""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core.worker._tasks.workflows.lenient.workflow import LenientWorkflow

if TYPE_CHECKING:
    from alkstore_core.worker._tasks.workflows.engine.workflow import Workflow


def workflow_class() -> type[Workflow]:
    """Return the class that runs the checkpoints of a task."""
    return LenientWorkflow
