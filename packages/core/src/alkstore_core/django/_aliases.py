"""Find the `TASKS` aliases that use `AlkstoreBackend`, without instantiating any backend."""

from __future__ import annotations

import contextlib
from collections.abc import Mapping
from typing import Any

from django.conf import settings
from django.utils.module_loading import import_string


def own_aliases() -> list[str]:
    """Return the aliases of `AlkstoreBackend` and its subclasses, including misconfigured ones."""
    aliases = getattr(settings, "TASKS", None)
    return (
        [name for name in aliases if _is_own(aliases[name])] if isinstance(aliases, Mapping) else []
    )


def backend_of(alias: str) -> Any:
    """Return this thread's backend for an alias."""
    return import_string("alkstore_core.django._tasks_api.task_backends")[alias]


def _is_own(params: Any) -> bool:
    # Ignore errors, because a third-party backend may import a package that is not installed.
    with contextlib.suppress(Exception):
        path = params["BACKEND"]
        return path.startswith("alkstore_core.") or hasattr(import_string(path), "declare_queues")
    return False
