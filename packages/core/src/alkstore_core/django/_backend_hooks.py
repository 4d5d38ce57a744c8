"""Make hooks and dead-job logs show the `django.tasks` function that a job calls.

All the jobs of a Django queue are stored under one generic App task. By default, hooks and logs
would show that task instead.
"""

# ruff: noqa: SLF001 - the backend is part of the project's App.
from __future__ import annotations

import asyncio
import contextlib
import inspect
import logging
from contextvars import ContextVar
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, Final, cast

from django.utils.log import AdminEmailHandler

from alkstore_core._tasks.definition.hooks import Hooks
from alkstore_core._tasks.enqueuing.on_enqueue import hooked_headers
from alkstore_core._tasks.running.around import call_plain
from alkstore_core.django._app import project_app
from alkstore_core.django._results import find_task
from alkstore_core.django._tasks_api import PACKAGE
from alkstore_core.errors import CodecError
from alkstore_core.payload import decode_payload
from alkstore_core.support.context_variables import set_to
from alkstore_core.support.logs import LOOP_LOGGER, handlers_of

if TYPE_CHECKING:
    from collections.abc import Callable, Generator

    from alkstore_core.values import Job
    from alkstore_core.worker import CallNext

_LOOP: Final[ContextVar[asyncio.AbstractEventLoop]] = ContextVar("alkstore_django_loop")
_DYING: Final = ContextVar("alkstore_django_dying", default=False)


class QueueHooks(Hooks):
    """The hooks of the generic App task that runs all the jobs of a Django queue.

    Of the project's hooks, this exposes only `on_dead`, because the backend calls the `around` and
    `on_enqueue` hooks itself.
    """

    def __init__(self) -> None:
        super().__init__()
        del self.on_dead

    def __getattr__(self, name: str) -> Any:
        if name != "on_dead":
            raise AttributeError(name)
        return project_app()._hooks.on_dead

    def call_of(self, job: Job) -> tuple[str, dict[str, Any]] | None:
        """Return the path of the function that a job calls, and its arguments by name."""
        return (call[0], _by_name(*call)) if (call := _stored_call(job)) else None

    def path_of(self, job: Job) -> str | None:
        """Return the path of the function that a job calls."""
        return call[0] if (call := _stored_call(job)) else None


def _stored_call(job: Job) -> tuple[str, list[Any], dict[str, Any]] | None:
    with contextlib.suppress(CodecError):
        match decode_payload(job.payload):
            case {"call": {"task": str(path), "args": list(args), "kwargs": dict(kwargs)}}:
                return path, args, kwargs
    return None


def _by_name(path: str, args: list[Any], kwargs: dict[str, Any]) -> dict[str, Any]:
    # Matching the arguments to parameter names fails if the function is gone or its signature has
    # changed, which may be why the job died. In that case, return the raw `args` and `kwargs`.
    with contextlib.suppress(Exception):
        task = find_task(path)
        signature = inspect.signature(task.func)
        parameters = [*signature.parameters.values()][int(task.takes_context) :]
        return dict(signature.replace(parameters=parameters).bind(*args, **kwargs).arguments)
    return {"args": args, "kwargs": kwargs}


def positional_names(task: Any) -> list[str]:
    """Return the names of a task's positional parameters, for searches by processes without it."""
    given = [*inspect.signature(task.func).parameters.values()][int(task.takes_context) :]
    return [each.name for each in given if each.kind < each.VAR_POSITIONAL]


def headers_for(path: str) -> dict[str, str] | None:
    """Return the headers that the `on_enqueue` hooks give a new job of a task."""
    task = SimpleNamespace(name=path, hooks=project_app()._hooks)
    return hooked_headers(cast("Any", task), {}) or None


async def remember_loop(_: object, call_next: CallNext) -> object:
    """Save the worker's event loop, on which `call_around` enters async context managers."""
    _LOOP.set(asyncio.get_running_loop())
    return await call_next()


def call_around(call: Callable[[], object]) -> object:
    """Call a task's function inside the `around` hooks.

    The hooks wrap only this call, so that a hook's transaction does not include saving the result.
    """
    return call_plain(project_app()._hooks.around, call, _LOOP.get())


@contextlib.contextmanager
def logging_death_once() -> Generator[None]:
    """Keep a task's final failure from being logged by both Django and the worker.

    During the block, Django's ERROR record is withheld from the log handlers that will also receive
    the worker's record of the failure.
    """
    logging.getLogger(PACKAGE).addFilter(_divert)
    with set_to(_DYING, value=True):
        yield


def _divert(record: logging.LogRecord) -> bool:
    is_death = _DYING.get() and record.levelno == logging.ERROR
    if not (is_death and logging.getLogger(LOOP_LOGGER).isEnabledFor(logging.ERROR)):
        return True
    # Pass the record to the handlers that the worker's logger does not reach, such as the admin
    # mail handler in Django's default logging.
    reached = {_destination(handler) for handler in handlers_of(LOOP_LOGGER)}
    for handler in handlers_of(PACKAGE):
        if _destination(handler) not in reached and record.levelno >= handler.level:
            handler.handle(record)
    return False


def _destination(handler: logging.Handler) -> object:
    return AdminEmailHandler if isinstance(handler, AdminEmailHandler) else handler
