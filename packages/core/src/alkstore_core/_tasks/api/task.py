"""The object that `@app.task` returns."""

from __future__ import annotations

import functools
from typing import TYPE_CHECKING, Any, Generic, ParamSpec, Protocol, TypeVar, Unpack, cast, overload

from alkstore_core._codec.models import both_forms
from alkstore_core._state import keys
from alkstore_core._state.unique import find_holder
from alkstore_core._store.handles import async_handle
from alkstore_core._store.job_records.ids import ref_of
from alkstore_core._store.store import Store
from alkstore_core._tasks.api.calls import Call, transactions_of
from alkstore_core._tasks.definition.fingerprints import fingerprints_of
from alkstore_core._tasks.enqueuing import conflicts
from alkstore_core._tasks.enqueuing.call_options import (
    CallOptions,
    check_option_names,
    check_option_values,
    for_payload,
)
from alkstore_core._tasks.refs.refs import TaskRef
from alkstore_core._tasks.running.context import direct_call
from alkstore_core._tasks.stores import destination, reading, stores
from alkstore_core.payload import encode_stored
from alkstore_core.support.shards import DEFAULT, bare_id, public_id
from alkstore_core.support.unawaited import write_in

if TYPE_CHECKING:
    from collections.abc import Callable, Coroutine

    from alkstore_core._tasks.definition.catalog import Catalog
    from alkstore_core._tasks.definition.definition import Definition
    from alkstore_core._tasks.enqueuing.call_options import UniqueKey
    from alkstore_core.spi import Session
    from alkstore_core.values import Job

P = ParamSpec("P")
R = TypeVar("R")
C = TypeVar("C")


class Task(Generic[P, R, C]):
    """A function that a worker can run later. Calling the task runs the function directly.

    The type parameters are the function's parameters, the job's result, and what a direct call
    returns (a coroutine for an async function).
    """

    def __init__(self, task: Definition, app: Catalog, options: CallOptions) -> None:
        functools.update_wrapper(self, task.function, updated=())
        self._task = task
        self._app = app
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
        """The name of the task and of its own queue."""
        return self._task.name

    def using(self, **options: Unpack[CallOptions]) -> Task[P, R, C]:
        """Return a copy of the task that enqueues with these `CallOptions`."""
        check_option_names("using", options)
        check_option_values(self.name, options)
        self._task.engine_queue(options.get("queue"))
        if "shard" in options:
            self._app._source.named(options["shard"])  # noqa: SLF001 - the task's own App
        return Task(self._task, self._app, {**self._options, **options})

    def ref(self, id: str) -> TaskRef[R]:  # noqa: A002 - the name of the attribute
        """Return a `TaskRef` for a job id of this task, without reading the database."""
        return TaskRef(self._task, self._app, bare_id(id))

    async def find(self, unique_key: UniqueKey) -> TaskRef[R] | None:
        """Return the ref of the pending or running job that holds a `unique_key`, or `None`.

        It stores nothing. It looks where `enqueue` would write, so `using(shard=...)` and
        `using(tx=...)` apply.
        """
        app = self._app._source  # noqa: SLF001 - the task's own App
        key, tx = self._record_key(unique_key), self._options.get("tx")
        source = await destination.choose(app, tx, self._options.get("shard", DEFAULT))
        job = await reading.read(app, tx, source.name, functools.partial(find_holder, key))
        if job is None and _is_only_writer(target := await destination.find(source, tx)):
            job = await stores.in_tx(target, functools.partial(_find_uncommitted, key))
        if job is None:
            return None
        return self._found(job, source.name, await source.with_hooks(self._task.hooks.tenant))

    def find_sync(self, unique_key: UniqueKey) -> TaskRef[R] | None:
        """Call `find` from synchronous code."""
        app = self._app._source  # noqa: SLF001 - the task's own App
        key, tx = self._record_key(unique_key), self._options.get("tx")
        source = destination.choose_sync(app, tx, self._options.get("shard", DEFAULT))
        job = reading.read_sync(app, tx, source.name, functools.partial(find_holder, key))
        if job is None and _is_only_writer(target := destination.find_sync(source, tx)):
            job = stores.in_tx_sync(target, functools.partial(_find_uncommitted, key))
        return None if job is None else self._found(job, source.name, self._task.hooks.tenant())

    def _found(self, job: Job, shard: str | None, tenant: str) -> TaskRef[R]:
        if conflict := conflicts.with_holder(tenant, job):
            raise conflict.error(self.name)
        in_tx = self._options.get("tx") is not None
        return TaskRef(self._task, self._app, public_id(shard, ref_of(job)), found_in_tx=in_tx)

    def _record_key(self, unique_key: Any) -> str:
        if unique_key is None:
            raise TypeError(f"task {self.name!r}: find() needs a unique key, not None")
        check_option_values(self.name, {"unique_key": unique_key})
        return keys.unique(self.name, keys.digest(str(unique_key)))

    def bind(self, /, *args: P.args, **kwargs: P.kwargs) -> Call[R]:
        """Return a call with these arguments and the task's `using` options, without enqueuing it.

        Raises:
            TypeError: The arguments do not match the function's signature.

        """
        (arguments, unset), (older, _) = both_forms(self._task.signature.encode, args, kwargs)
        payload = encode_stored(arguments)
        compared = payload if older is arguments else encode_stored(older)
        options = for_payload(self._options, unset)
        if options.get("idempotency_key") is None:
            return Call(self._task, self._app, payload, options, compared)
        given = self._task.signature.by_name((args, kwargs), arguments)
        fingerprints = fingerprints_of(payload, given, self._task.signature.defaults)
        return Call(self._task, self._app, payload, options, compared, fingerprints=fingerprints)

    @write_in(transactions_of, of_task=True)
    async def enqueue(self, /, *args: P.args, **kwargs: P.kwargs) -> TaskRef[R]:
        """Enqueue a call of the function. Without `using(tx=...)` it commits at once.

        Raises:
            TypeError: The arguments do not match the function's signature.
            IdempotencyConflict: The `idempotency_key` was used with other arguments.

        """
        return await self.bind(*args, **kwargs)._enqueue()  # noqa: SLF001 - already watched

    def enqueue_sync(self, /, *args: P.args, **kwargs: P.kwargs) -> TaskRef[R]:
        """Call `enqueue` from synchronous code."""
        return self.bind(*args, **kwargs).enqueue_sync()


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


def _is_only_writer(target: Any) -> bool:
    """Return whether `target` is a transaction on an engine with one writer, such as SQLite."""
    if isinstance(target, Store):
        return False
    return async_handle(target)._runtime.engine.single_writer  # noqa: SLF001 - internal to core.


async def _find_uncommitted(key: str, session: Session) -> Job | None:
    """Look in the caller's transaction, because the first read was outside it."""
    # An enqueue usually follows, and SQLite cannot upgrade a transaction that began by reading.
    await session.add_or_lock_records(())
    return await find_holder(key, session)
