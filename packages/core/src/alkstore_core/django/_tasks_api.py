"""Django's tasks API: `django.tasks` from Django 6 on, and the `django-tasks` package before."""

from __future__ import annotations

import dataclasses
import importlib
from typing import TYPE_CHECKING, Any, Final

import django

PACKAGE: Final = "django.tasks" if django.VERSION >= (6,) else "django_tasks"
"""The name of the package and of its logger."""


def _load(path: str, *names: str) -> Any:
    """Import the package's module `path`, and return the first of `names` that it defines."""
    try:
        module = importlib.import_module(f"{PACKAGE}.{path}".rstrip("."))
    except ModuleNotFoundError as error:
        if (error.name or "").partition(".")[0] != PACKAGE:
            raise
        raise ImportError(
            f"AlkstoreBackend on Django {django.__version__} needs django-tasks 0.9 or newer: "
            "pip install --upgrade django-tasks"
        ) from error
    return next(getattr(module, name) for name in names if hasattr(module, name))


Task: Final[Any] = _load("base", "Task")
TaskContext: Final[Any] = _load("base", "TaskContext")
TaskError: Final[Any] = _load("base", "TaskError")
InvalidTask: Final[type[Exception]] = _load("exceptions", "InvalidTask", "InvalidTaskError")
TaskResultDoesNotExist: Final[type[Exception]] = _load("exceptions", "TaskResultDoesNotExist")
task_backends: Final[Any] = _load("", "task_backends")
task_enqueued: Final[Any] = _load("signals", "task_enqueued")
task_started: Final[Any] = _load("signals", "task_started")
task_finished: Final[Any] = _load("signals", "task_finished")
normalize_json: Final[Any] = importlib.import_module(
    "django.utils.json" if django.VERSION >= (6,) else "django_tasks.utils"
).normalize_json
if TYPE_CHECKING:
    from django.tasks.backends.base import BaseTaskBackend as BaseTaskBackend  # noqa: PLC0414
else:
    BaseTaskBackend = _load("backends.base", "BaseTaskBackend")

_TaskResult: Final[Any] = _load("base", "TaskResult")
_Status: Final[Any] = _load("base", "TaskResultStatus")
_FIELDS: Final = {field.name: field for field in dataclasses.fields(_TaskResult)}
_HAS_METADATA: Final = "metadata" in _FIELDS
# Django's own backends set this private field too. Look it up, so that a rename fails the import.
_RETURN_VALUE: Final = _FIELDS["_return_value"].name


def new_result(status: str, return_value: object, **fields: Any) -> Any:
    """Build a `TaskResult`. In django-tasks before 0.12, `SUCCESSFUL` is called `SUCCEEDED`."""
    if status not in _Status.values:
        status = "SUCCEEDED"
    if _HAS_METADATA:  # Only django-tasks 0.11 has this field.
        fields["metadata"] = {}
    result = _TaskResult(status=_Status(status), **fields)
    object.__setattr__(result, _RETURN_VALUE, return_value)
    return result


def _save_metadata(*_: object) -> None:
    raise NotImplementedError("AlkstoreBackend stores no metadata; use current_job().progress_sync")


if not TYPE_CHECKING and _HAS_METADATA:
    BaseTaskBackend = type("BaseTaskBackend", (BaseTaskBackend,), {"save_metadata": _save_metadata})
