"""The functions and tasks that an App calls around the jobs of all its tasks."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Any, Final, TypeAlias, TypeVar, cast

from attrs import frozen

from alkstore_core.support.released_names import released_in

if TYPE_CHECKING:
    from alkstore_core._attempts.decision import Backoff
    from alkstore_core._tasks.running.around import Around
    from alkstore_core.values import Job

F = TypeVar("F")

_ALERT_OPTIONS: Final = frozenset({"queue", "priority", "max_attempts", "headers"})


@frozen(kw_only=True)
class DeadJob:
    """A job that has died, as an `on_dead` task receives it."""

    __module__ = released_in("_tasks.hooks", __name__)

    task: str
    """The name of the dead job's task.

    For a handler, it is the queue's name or `outbox:NAME`.
    """
    id: str
    """The dead job's `TaskRef.id`. For a handler, the job's number."""
    arguments: dict[str, Any]
    """The job's arguments by name, or a handler's payload, as plain JSON.

    Empty if they cannot be read, or if the payload is not an object.
    """
    error: str
    """The error of the job's last attempt, or else why the job died, such as expiry."""


OnEnqueue: TypeAlias = Callable[[str, dict[str, str]], object]
OnDead: TypeAlias = Callable[[DeadJob], object] | str
RetryOn: TypeAlias = type[BaseException] | Iterable[type[BaseException]] | Callable[[Any], object]


class Hooks:
    """The hooks of an App, which its tasks share. A worker reads them when it starts.

    Raises:
        TypeError: A value that is passed or assigned has the wrong type.

    """

    def __init__(
        self,
        around: Iterable[Around] = (),
        on_enqueue: Iterable[OnEnqueue] = (),
        on_dead: OnDead | None = None,
    ) -> None:
        self.around: tuple[Around, ...] = checked_functions("around", around)
        self.on_enqueue: tuple[OnEnqueue, ...] = checked_functions("on_enqueue", on_enqueue)
        self.on_dead: OnDead | None = on_dead

    def __setattr__(self, name: str, value: Any) -> None:
        if name in {"around", "on_enqueue"}:
            value = checked_functions(name, value)
        super().__setattr__(name, checked_on_dead(value) if name == "on_dead" else value)

    def tenant(self) -> str:
        """Describe the caller's tenant as `NAME=DIGEST` pairs between spaces, or else as ""."""
        return ""

    def path_of(self, job: Job) -> str | None:  # noqa: ARG002
        """Return the first part of `call_of`, without importing the function."""
        return None

    def call_of(self, job: Job) -> tuple[str, dict[str, Any]] | None:  # noqa: ARG002
        """Return the task name and arguments to report for a job, or `None` to use the stored ones.

        A subclass overrides this if a single task runs other tasks, as it does for `django.tasks`.
        """
        return None


def checked_functions(option: str, functions: Iterable[F]) -> tuple[F, ...]:
    """Validate the functions of `around` or `on_enqueue`, and return them as a tuple.

    Async and generator functions are rejected, because calling one does not run its body.
    """
    if isinstance(functions, (str, bytes)) or not isinstance(functions, Iterable):
        raise TypeError(f"{option} must be a list of functions, not {functions!r}")
    found = tuple(functions)
    for function in found:
        if not callable(function):
            raise TypeError(f"{option} must be a list of functions, but contains {function!r}")
        if _is_lazy(function):
            advice = (
                "decorate a generator with contextlib.contextmanager or asynccontextmanager"
                if option == "around"
                else "use a plain function"
            )
            raise TypeError(f"{option}: {function!r} is async or a generator; {advice}")
    return found


def checked_on_dead(on_dead: object) -> OnDead | None:
    """Return `on_dead` if it is a valid task, task name or `None`. Otherwise raise `TypeError`."""
    if on_dead is None or (isinstance(on_dead, str) and on_dead):
        return on_dead
    # Check by attribute, so that a lazy proxy of a task passes too.
    if not (hasattr(on_dead, "_task") and hasattr(on_dead, "_options")):
        raise TypeError(f"on_dead must be a task or the name of one, not {on_dead!r}")
    task: Any = on_dead
    if unknown := task._options.keys() - _ALERT_OPTIONS:  # noqa: SLF001 - internal to core.
        raise TypeError(
            f"on_dead={on_dead!r} cannot have using({min(unknown)}=...); it can have "
            f"{', '.join(sorted(_ALERT_OPTIONS))}"
        )
    try:
        inspect.signature(task._task.function, follow_wrapped=False).bind(None)  # noqa: SLF001
    except TypeError:
        raise TypeError(
            f"on_dead={on_dead!r} must take one positional parameter, annotated as DeadJob"
        ) from None
    return cast("OnDead", task)


def retry_predicate(retry_on: Any) -> Callable[[BaseException], object] | None:
    """Convert `retry_on` to a function that returns whether to retry an exception.

    Return `None` if every exception is retried.
    """
    if retry_on is None:
        return None
    if callable(retry_on) and not isinstance(retry_on, type) and not _is_lazy(retry_on):
        predicate: Callable[[BaseException], object] = retry_on
        return predicate
    kinds = tuple(retry_on) if isinstance(retry_on, Iterable) else (retry_on,)
    if retry_on == "" or not all(
        isinstance(kind, type) and issubclass(kind, BaseException) for kind in kinds
    ):
        raise TypeError(
            "retry_on must be exception classes, or a plain function that takes the exception, "
            f"not {retry_on!r}"
        )
    return lambda error: isinstance(error, kinds)


def checked_backoff(backoff: Backoff) -> Backoff:
    """Return a `backoff` function, or raise `TypeError` if a worker could not call it."""
    try:
        inspect.signature(backoff, follow_wrapped=False).bind(None, None)
        fits = not _is_lazy(backoff)
    except (TypeError, ValueError):
        fits = False
    if not fits:
        raise TypeError(
            "backoff must be a duration, or a plain function that takes the exception and the "
            f"number of the attempt, not {backoff!r}"
        )
    return backoff


def _is_lazy(function: object) -> bool:
    checks = (inspect.iscoroutinefunction, inspect.isgeneratorfunction, inspect.isasyncgenfunction)
    return any(check(function) for check in checks)
