"""Let an App's `on_enqueue` hooks change the headers of a new job."""

from __future__ import annotations

import inspect
import logging
from typing import TYPE_CHECKING, Any

from alkstore_core._state import keys
from alkstore_core._store.records import new_id
from alkstore_core.errors import CodecError, InvalidArgument
from alkstore_core.headers import encode_headers
from alkstore_core.support.logs import event
from alkstore_core.support.stored_names import HEADER_PREFIX, REF_HEADER

if TYPE_CHECKING:
    from alkstore_core._tasks.definition.definition import Definition

_log = logging.getLogger("alkstore_core.worker.tasks")


def hooked_headers(
    task: Definition, given: dict[str, str], *, unattended: bool = False
) -> dict[str, str]:
    """Run the `on_enqueue` hooks on a call's headers, and return the resulting headers.

    The hooks do not see alkstore's reserved headers. If a hook fails and `unattended` is true, log
    the error instead of raising it, and return the `given` headers unchanged.
    """
    encode_headers(given)
    reserved = {name: value for name, value in given.items() if keys.is_reserved(name)}
    headers = {name: value for name, value in given.items() if name not in reserved}
    try:
        for hook in task.hooks.on_enqueue:
            if inspect.iscoroutine(returned := hook(task.name, headers)):
                returned.close()
                raise TypeError(f"on_enqueue hook {hook!r} is async; make it a plain function")  # noqa: TRY301
            _check_headers(hook, headers)
        if unattended:
            encode_headers({**headers, **reserved, REF_HEADER: new_id()})
    except Exception:
        if not unattended:
            raise
        text = "an on_enqueue hook failed; enqueuing task %r without the hooks' headers"
        _log.exception(text, task.name, extra=event("enqueue.hook_failed", queue=task.name))
        return given
    return {**headers, **reserved}


def late_headers(task: Definition, given: dict[str, str]) -> dict[str, str]:
    """Run the hooks for a job that was enqueued without an App. The `given` headers prevail."""
    return {**hooked_headers(task, given, unattended=True), **given}


def _check_headers(hook: object, headers: dict[Any, Any]) -> None:
    for name, value in headers.items():
        if not (isinstance(name, str) and isinstance(value, str)):
            raise CodecError(
                f"on_enqueue hook {hook!r} set header {name!r} to {value!r}; both must be strings"
            )
        if keys.is_reserved(name):
            raise InvalidArgument(
                f"on_enqueue hook {hook!r} set the reserved header {name!r}; use a name that does "
                f"not start with {HEADER_PREFIX!r}"
            )
