"""The object that `@app.task` returns."""

from __future__ import annotations

import functools
from typing import TYPE_CHECKING, Any, Generic, ParamSpec, Protocol, TypeVar, Unpack, cast, overload

from alkstore_core.payload import encode_stored
from alkstore_core.worker._tasks import stores
from alkstore_core.worker._tasks.context import direct_call
from alkstore_core.worker._tasks.producer import CallOptions, NewJob
from alkstore_core.worker._tasks.refs import TaskRef
from alkstore_core.worker._tasks.unawaited import log_if_dropped

if TYPE_CHECKING:
    from collections.abc import Callable, Coroutine

    from alkstore_core.worker._tasks.definition import Definition

P = ParamSpec("P")
R = TypeVar("R")
C = TypeVar("C")


class Task(Generic[P, R, C]):
    """A function that a worker can run later. Calling the task runs the function directly.

    The type parameters are the function's parameters, the job's result, and what a direct call
    returns (a coroutine for an async function).
    """

    def __init__(self, task: Definition, source: stores.StoreSource, options: CallOptions) -> None:
        functools.update_wrapper(self, task.function, updated=())
        self._task = task
        self._source = source
        self._options = options

    def __call__(self, /, *args: P.args, **kwargs: P.kwargs) -> C:
        """Run the function here and now, without a job."""
        with direct_call():
            value = self._task.function(*args, **kwargs)
        return cast("C", _directly(value) if self._task.is_async else value)

    def __repr__(self) -> str:
        return f"<Task {self.name}>"

    if not TYPE_CHECKING:  # Type checkers must still reject unknown attributes.

        def __getattr__(self, name: str) -> object:
            if name in {"delay", "apply_async"}:
                raise AttributeError(
                    f"task {self.name!r} has no {name}(); use task.enqueue_sync(...) or "
                    "await task.enqueue(...), and task.using(...) for options"
                )
            return object.__getattribute__(self, name)

    @property
    def name(self) -> str:
        """The name of the task and of its queue."""
        return self._task.name

    def using(self, **options: Unpack[CallOptions]) -> Task[P, R, C]:
        """Return a copy of the task that enqueues with these `CallOptions`."""
        if unknown := options.keys() - CallOptions.__optional_keys__:
            known = ", ".join(sorted(CallOptions.__optional_keys__))
            raise TypeError(f"using() has no option {min(unknown)!r}; use {known}")
        return Task(self._task, self._source, {**self._options, **options})

    def ref(self, id: str) -> TaskRef[R]:  # noqa: A002 - the name of the attribute
        """Rebuild a ref from its id, without reading the database."""
        return TaskRef(self._task, self._source, str(id))

    @log_if_dropped
    async def enqueue(self, /, *args: P.args, **kwargs: P.kwargs) -> TaskRef[R]:
        """Enqueue a call of the function. Without `using(tx=...)` it commits at once.

        Raises:
            TypeError: The arguments do not match the function's signature.

        """
        job, tx = self._job(args, kwargs), self._options.get("tx")
        if tx is None:
            ref = await stores.call(await self._source.open(), job.commit)
        else:
            handle = tx if stores.is_handle(tx) else stores.join(await self._source.open(), tx)
            ref = await stores.in_tx(handle, job.write)
        return TaskRef(self._task, self._source, ref, ref != job.ref)

    def enqueue_sync(self, /, *args: P.args, **kwargs: P.kwargs) -> TaskRef[R]:
        """Call `enqueue` from synchronous code."""
        job, tx = self._job(args, kwargs), self._options.get("tx")
        if tx is None:
            ref = stores.call_sync(self._source.open_sync(), job.commit)
        else:
            handle = tx if stores.is_handle(tx) else stores.join(self._source.open_sync(), tx)
            ref = stores.in_tx_sync(handle, job.write)
        return TaskRef(self._task, self._source, ref, ref != job.ref)

    def _job(self, args: tuple[Any, ...], kwargs: dict[str, Any]) -> NewJob:
        payload = encode_stored(self._task.signature.encode(args, kwargs))
        return NewJob(self._task, payload, self._options)


async def _directly(call: Coroutine[Any, Any, R]) -> R:
    with direct_call():
        return await call


class TaskDecorator(Protocol):
    """The decorator that `app.task(...)` returns."""

    @overload
    def __call__(
        self, function: Callable[P, Coroutine[Any, Any, R]], /
    ) -> Task[P, R, Coroutine[Any, Any, R]]: ...
    @overload
    def __call__(self, function: Callable[P, R], /) -> Task[P, R, R]: ...
