"""Tell the caller of a `_sync` method in async code what to write instead."""

from __future__ import annotations

import inspect
import traceback
from typing import Final

_VARIABLES: Final = {
    "Task": "task",
    "TaskRef": "ref",
    "Call": "call",
    "Checkpoints": "job",
    "CurrentJob": "current_job()",
}


def async_form() -> str:
    """Find the `_sync` method that the application called, and name its async form."""
    advice = "use `app.async_store` instead of `app.store`"
    for frame, _ in traceback.walk_stack(inspect.currentframe()):
        if not frame.f_globals.get("__name__", "").startswith("alkstore_core."):
            break
        owner, _dot, method = frame.f_code.co_qualname.rpartition(".")
        if owner and method.endswith("_sync"):
            name = _VARIABLES.get(owner, "app")
            advice = f"use `await {name}.{method.removesuffix('_sync')}(...)` instead of {method}"
    return advice
