"""Interpret the stores and tasks that tests pass to the helpers."""

# ruff: noqa: SLF001 - the distributions are released together
from __future__ import annotations

import inspect
from typing import TYPE_CHECKING, Any, Protocol

from alkstore_core import Store
from alkstore_core.support.capabilities import is_django_task_backend
from alkstore_core.sync import SyncStore
from alkstore_core.testing_support import JoinedStore, is_joined
from alkstore_core.worker import Task
from alkstore_mem.testing._matching import is_open, pattern

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping


class DjangoTask(Protocol):
    """A task of `django.tasks`."""

    def get_backend(self) -> Any:
        """Return the task's backend."""


def store_of(subject: object) -> Store:
    """Return the async store through which a helper reads and writes."""
    if isinstance(subject, SyncStore):
        subject = subject.wrapped
    if is_joined(subject):
        return JoinedStore(subject)
    if isinstance(subject, Store):
        return subject
    raise TypeError(
        "the test helpers take a Store, a SyncStore or the result of store.join(), not "
        f"{type(subject).__name__}"
    )


def source_of(task: Task[..., Any, Any]) -> Any:
    """Return the object that provides a task's store: that of its `shard` option, if it has one."""
    source, options = task._app._source, task._options
    return source.named(options["shard"]) if "shard" in options else source.current()


def is_task(subject: object) -> bool:
    """Return whether an object is a task of an App or of `django.tasks`."""
    return isinstance(subject, Task) or hasattr(subject, "get_backend")


class TaskCalls:
    """Recognizes a task's jobs, and reads their payloads as arguments by parameter name."""

    def __init__(self, task: Any) -> None:
        self._django = None if isinstance(task, Task) else task
        if self._django is not None:
            if not is_django_task_backend(backend := task.get_backend()):
                raise TypeError(f"task {task.module_path!r} does not use AlkstoreBackend")
            task = backend.queue_task(task.queue_name)
        self.carrier: Task[..., Any, Any] = task
        self.name: str = self._django.module_path if self._django else task.name
        self._names: Collection[str] = task._task.signature.names
        if self._django:
            parameters = [*inspect.signature(self._django.func).parameters.values()]
            self._signature = inspect.Signature(parameters[int(self._django.takes_context) :])
            self._names = self._signature.parameters

    def expected(self, arguments: Mapping[str, Any]) -> dict[str, Any]:
        """Convert the arguments that a test expects, in the way that `enqueue` converts them."""
        if not isinstance(arguments, dict):
            raise TypeError(f"pass a task's arguments as a dict by name, not as {arguments!r}")
        if unknown := arguments.keys() - set(self._names):
            raise TypeError(f"task {self.name!r} has no parameter {min(unknown)!r}")
        if self._django:
            return arguments
        convert = self.carrier._task.signature.expected
        return {
            k: pattern(v, is_argument=True) if is_open(v) else convert(k, v)
            for k, v in arguments.items()
        }

    def aliases(self, queue: str) -> list[str]:
        """Return the other names of a stored queue. A job from SQL may omit its task's queue."""
        task = self.carrier._task
        return [task.name] if task.name != queue == task.engine_queue() else []

    def owns(self, payload: Any) -> bool:
        """Return whether a job's payload is a call of this task.

        Only a task of `django.tasks` needs the check, because several of those share one queue.
        """
        return not self._django or payload["call"]["task"] == self.name

    def arguments(self, payload: Any) -> Any:
        """Return the arguments in a job's payload."""
        if not self._django:
            return self.carrier._task.signature.without_call(payload)
        call = payload["call"]
        bound = self._signature.bind(*call["args"], **call["kwargs"]).arguments
        return {k: list(v) if isinstance(v, tuple) else v for k, v in bound.items()}
