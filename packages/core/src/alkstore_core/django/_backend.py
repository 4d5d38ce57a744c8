"""The backend for `django.tasks`.

Each Django queue is one task of the project's App, so that priorities apply across its functions.
"""

# ruff: noqa: SLF001 - the backend registers its queues with the App.
from __future__ import annotations

import threading
import time
from datetime import UTC, timedelta
from typing import TYPE_CHECKING, Any, Final

from django.apps import apps
from django.core import checks
from django.core.exceptions import ImproperlyConfigured
from django.tasks.backends.base import BaseTaskBackend
from django.tasks.exceptions import InvalidTask, TaskResultDoesNotExist
from django.tasks.signals import task_enqueued

from alkstore_core.django._app import DjangoApp, project_app
from alkstore_core.django._execution import run_task
from alkstore_core.django._results import DECLARED, as_json, new_state, read_state, to_result
from alkstore_core.errors import AlkstoreError
from alkstore_core.headers import is_ref
from alkstore_core.integers import check_duration
from alkstore_core.worker._tasks.stores import call_sync

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from alkstore_core.worker import Task

_OPTIONS: Final = (
    *("max_attempts", "backoff", "timeout", "visibility_timeout", "keep_result", "keep_dead"),
    *("concurrency", "global_concurrency", "rate_limit"),
)

# Django creates a backend for each thread.
_lock: Final = threading.Lock()
_queues: Final[dict[str, tuple[dict[str, Any], Task[..., Any, Any]]]] = {}


class AlkstoreBackend(BaseTaskBackend):
    """Stores Django's tasks in the project's database, in the current `atomic` block.

    `OPTIONS` are `TaskOptions` for each queue. A task that raises is retried only if they include
    `max_attempts`. Results are kept for `keep_result`, 7 days by default.
    """

    supports_defer = True
    supports_async_task = True
    supports_get_result = True
    supports_priority = True

    def __init__(self, alias: str, params: dict[str, Any]) -> None:
        super().__init__(alias, params)
        self.app: DjangoApp = project_app()
        self._prefix = "" if alias == "default" else f"{alias}."
        self._task_options = {key.lower(): value for key, value in self.options.items()}
        if unknown := self._task_options.keys() - _OPTIONS:
            raise ImproperlyConfigured(
                f"TASKS[{alias!r}] has an unknown option {min(unknown)!r}; "
                f"use {', '.join(_OPTIONS)}"
            )
        keep = self._task_options.pop("keep_result", timedelta(days=7))
        self.keep_result: int = check_duration("keep_result", keep)
        self.retries_errors: bool = "max_attempts" in self._task_options

    def validate_task(self, task: Any) -> None:
        """Check a task, and allow workers in this process to run it."""
        super().validate_task(task)
        self.queue_task(task.queue_name)
        DECLARED[task.module_path] = task

    def enqueue(self, task: Any, args: Sequence[Any], kwargs: Mapping[str, Any]) -> Any:
        """Enqueue a task on Django's connection and return its `TaskResult`."""
        self.validate_task(task)
        run_at = task.run_after and task.run_after.astimezone(UTC)
        call = {
            "task": task.module_path,
            "args": as_json(args),
            "kwargs": as_json(kwargs),
            "backend": self.alias,
            "queue_name": str(task.queue_name),
            "priority": int(task.priority),
            "run_after": run_at and run_at.timestamp(),
            "enqueued_at": time.time(),
        }
        queue = self.queue_task(task.queue_name).using(priority=int(task.priority), run_at=run_at)
        result = to_result(queue.enqueue_sync(call).id, new_state(call), task)
        task_enqueued.send(type(self), task_result=result)
        return result

    def get_result(self, result_id: str) -> Any:
        """Return the `TaskResult` with an id.

        Raises:
            TaskResultDoesNotExist: There is no such result, or it has expired.

        """
        if is_ref(ref := str(result_id)):
            state = call_sync(self.app._source.open_sync(), lambda r: read_state(r, ref))
            if state is not None and state["call"]["backend"] == self.alias:
                try:
                    return to_result(ref, state)
                except InvalidTask as error:
                    raise TaskResultDoesNotExist(f"{result_id}: {error}") from error
        raise TaskResultDoesNotExist(result_id)

    def check(self, **_: object) -> list[Any]:
        """Report a missing app or an invalid option to Django's system checks."""
        if not apps.is_installed("alkstore_core.django"):
            message = "AlkstoreBackend needs 'alkstore_core.django' in INSTALLED_APPS."
            return [checks.Error(message, id="alkstore.E002")]
        try:
            self.declare_queues()
        except ImproperlyConfigured as error:
            return [checks.Error(str(error), id="alkstore.E003")]
        return []

    def declare_queues(self, more: Iterable[str] = ()) -> None:
        """Register `QUEUES` with the App, or `more` if the backend accepts any name."""
        own = [name.removeprefix(self._prefix) for name in more if name.startswith(self._prefix)]
        for name in self.queues or ("default", *own):
            self.queue_task(name)

    def queue_task(self, queue_name: str) -> Task[..., Any, Any]:
        """Return the App's task that carries the jobs of a Django queue."""
        name, options = f"{self._prefix}{queue_name}", self._task_options
        with _lock:
            if name in _queues and _queues[name][0] != options:  # `override_settings`
                del _queues[name], self.app._tasks[name]
            if name not in _queues:
                try:
                    _queues[name] = options, self.app.task(run_task, name=name, **options)
                except (AlkstoreError, TypeError, ValueError) as error:
                    raise ImproperlyConfigured(f"TASKS[{self.alias!r}]: {error}") from error
            return _queues[name][1]
