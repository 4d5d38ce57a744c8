"""Replay a step that has succeeded, and whose call is unchanged, without a `Checkpoint`.

Such steps make up most of a long replay. All other cases, including every problem that must be
reported, are left to `engine/steps.py`.
"""

from __future__ import annotations

import weakref
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._workflows.engine import values
from alkstore_core._workflows.engine.added_defaults import has_gaps
from alkstore_core._workflows.engine.checkpoint import Checkpoint
from alkstore_core._workflows.engine.current import inside
from alkstore_core.errors import CodecError

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_core._workflows.engine.workflow import Workflow
    from alkstore_core._workflows.strict.arguments import Arguments
    from alkstore_core._workflows.strict.past import Past

_PART: Final = "value"


class SavedSteps:
    """The fast path for one run's steps outside forks."""

    def __init__(self, workflow: Workflow, past: Past, arguments: Arguments) -> None:
        self._past, self._arguments = past, arguments
        self._stand_in = Checkpoint(weakref.proxy(workflow), None, "step", "", blocks=False)
        """Set as the current checkpoint while decoding, so the guard ignores a class's code."""

    def replay(self, workflow: Workflow, name: str, call: Callable[..., Any]) -> tuple[Any] | None:
        """Replay a step and return its value in a tuple, or change nothing and return `None`."""
        key = self._past.plain_steps.get(name)
        if (
            key is None
            or workflow.context.stray
            or self._stand_in.store.mark() >= workflow.run.lost_at
        ):
            return None
        saved, token = workflow.take(key), inside.set(self._stand_in)
        try:
            if not self._arguments.is_same(call, saved):
                return None
            value = values.decode(call, saved, workflow.task)
            if has_gaps(saved["value"], value):
                return None
        except CodecError:
            return None
        finally:
            inside.reset(token)
        workflow.entered[name] = key.removesuffix(_PART)
        workflow.counts[""] += 1
        workflow.passed_size += len(workflow.saved[key].value)
        workflow.failures.entered(self._stand_in)
        self._past.reach("", name)
        return (value,)
