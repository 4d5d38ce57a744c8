"""The part of `App` that defines and enqueues tasks."""

from __future__ import annotations

import functools
from typing import TYPE_CHECKING, Any, ParamSpec, TypeVar, Unpack, overload

from alkstore_core._attempts.validation import check_flag
from alkstore_core._codec.descriptions import add_zones
from alkstore_core._codec.unset import unset_fields
from alkstore_core._tasks.api.batches import Batch, transactions_of_batch
from alkstore_core._tasks.api.calls import Call
from alkstore_core._tasks.api.task import Task, TaskDecorator
from alkstore_core._tasks.definition.catalog import Catalog
from alkstore_core._tasks.definition.definition import Definition, TaskOptions
from alkstore_core._tasks.definition.fingerprints import Fingerprints, fingerprints_of
from alkstore_core._tasks.definition.task_defaults import with_defaults
from alkstore_core._tasks.enqueuing.call_options import (
    CallOptions,
    check_option_names,
    check_option_values,
    for_payload,
)
from alkstore_core._tasks.enqueuing.sending import RemoteTask, encode_arguments
from alkstore_core._tasks.refs.refs import TaskRef
from alkstore_core._tasks.running.context import check_enqueue
from alkstore_core._tasks.schedules.schedules import (
    TaskSchedule,
    delete_schedule,
    list_schedules,
)
from alkstore_core._tasks.schedules.stored import key_of
from alkstore_core._tasks.stores import destination, reading, stores
from alkstore_core._tasks.stores.destination import write_with_tx
from alkstore_core.support.names import check_name
from alkstore_core.support.shards import DEFAULT, bare_id
from alkstore_core.support.unawaited import write_in

if TYPE_CHECKING:
    from collections.abc import Callable, Coroutine, Iterable, Mapping

    from alkstore_core._tasks.definition.hooks import OnDead

P = ParamSpec("P")
R = TypeVar("R")


class TaskRegistry(Catalog):
    """The tasks of an `App`."""

    @overload
    def task(
        self, function: Callable[P, Coroutine[Any, Any, R]], /, **options: Unpack[TaskOptions]
    ) -> Task[P, R, Coroutine[Any, Any, R]]: ...
    @overload
    def task(
        self, function: Callable[P, R], /, **options: Unpack[TaskOptions]
    ) -> Task[P, R, R]: ...
    @overload
    def task(self, /, **options: Unpack[TaskOptions]) -> TaskDecorator: ...
    def task(self, function: Any = None, /, **options: Unpack[TaskOptions]) -> Any:
        """Turn an async or plain function into a `Task`; see `TaskOptions`.

        Raises:
            TypeError: The function cannot be a task, or an option is unknown.
            ValueError: An option has an invalid value, or the name is taken.

        """
        if function is None:
            return lambda function: self.task(function, **options)
        return self._define(function, with_defaults(self._task_defaults, options))

    def _define(self, function: Callable[..., Any], options: TaskOptions) -> Task[..., Any, Any]:
        task = Definition(
            function,
            self._in_default_zone(options),
            self._hooks,
            self._keep_finished,
            keep_logs=self._keep_logs,
        )
        if task.name in self._tasks or self._has_handler(task.name):
            raise ValueError(
                f"task name {task.name!r} is already in use; pass another name= to the "
                "newer task, because existing jobs keep this one"
            )
        if task.shared_limit is not None:
            _check_same_limits(task, self._tasks.values())
        if task.queue is not None:
            self._queues.setdefault(task.queue, None)
        task.named_queues, task.siblings = self._queues, self._tasks
        self._tasks[task.name] = task
        return Task(task, self, {})

    @overload
    def workflow(
        self,
        function: Callable[P, Coroutine[Any, Any, R]],
        /,
        *,
        check_arguments: bool = True,
        **options: Unpack[TaskOptions],
    ) -> Task[P, R, Coroutine[Any, Any, R]]: ...
    @overload
    def workflow(
        self,
        function: Callable[P, R],
        /,
        *,
        check_arguments: bool = True,
        **options: Unpack[TaskOptions],
    ) -> Task[P, R, R]: ...
    @overload
    def workflow(
        self, /, *, check_arguments: bool = True, **options: Unpack[TaskOptions]
    ) -> TaskDecorator: ...
    def workflow(
        self,
        function: Any = None,
        /,
        *,
        check_arguments: bool = True,
        **options: Unpack[TaskOptions],
    ) -> Any:
        """Turn a function that calls checkpoints into a `Task`.

        The function keeps its effects in steps, awaits only checkpoints, and takes the same path
        in every run. A job that breaks these rules is held: it stays pending with the reason, until
        a deploy or an operator runs it again.

        The options are those of `task` except `at_most_once`, and `check_arguments`. By default,
        a job is also held when a finished step gets other arguments in a replay, or has changed
        them in place. If that option is false, it goes on with the saved value.

        Raises:
            TypeError: The function cannot be a task, or an option is unknown.
            ValueError: An option has an invalid value, or the name is taken.

        """
        if function is None:
            return lambda function: self.workflow(
                function, check_arguments=check_arguments, **options
            )
        check_flag("check_arguments", check_arguments)
        if options.get("at_most_once"):
            raise ValueError(
                "a workflow runs again after each wait, so it cannot have at_most_once; put the "
                "effect into a task with that option, and run it with job.call"
            )
        if (self._task_defaults | options).get("at_most_once"):
            raise ValueError(
                "task_defaults has at_most_once, which a workflow cannot have because it runs "
                "again after each wait; pass at_most_once=False to the workflow"
            )
        task = self.task(function, **options)
        definition = self._tasks[task.name]
        definition.is_workflow, definition.check_arguments = True, check_arguments
        return task

    @write_in(transactions_of_batch)
    async def enqueue_many(
        self, calls: Iterable[Call[R]], *, tx: object = None
    ) -> list[TaskRef[R]]:
        """Enqueue many task calls in one transaction, and return their refs in order.

        Args:
            calls: Calls from `Task.bind`. Each keeps its `using` options. If several calls of a
                task have the same key, they all return the ref of one job.
            tx: The transaction to enqueue in, as in `CallOptions`. Default: the one from the calls'
                `using(tx=...)`, or else a new transaction.

        Raises:
            TypeError: An item is not a `Call`.
            InvalidArgument: The calls belong to different stores or transactions.
            IdempotencyConflict: An `idempotency_key` was used with other arguments. No call is
                enqueued, and the other keys stay free.

        """
        return await Batch(self, calls, tx).enqueue()

    def enqueue_many_sync(self, calls: Iterable[Call[R]], *, tx: object = None) -> list[TaskRef[R]]:
        """Call `enqueue_many` from synchronous code."""
        return Batch(self, calls, tx).enqueue_sync()

    @write_with_tx
    async def send(
        self,
        name: str,
        /,
        arguments: Mapping[str, object] | None = None,
        **options: Unpack[CallOptions],
    ) -> TaskRef[Any]:
        """Enqueue a task by name, without importing it. The job gets the task's options.

        Args:
            name: The name of the task. If no worker has that task yet, the job waits until a worker
                does.
            arguments: The arguments by parameter name. Unless this App has the task, they are
                checked only when the job runs.
            **options: The `CallOptions`, such as `tx`.

        Raises:
            TypeError: An option is unknown, or an argument cannot be stored.
            ValueError: The task's workers do not declare the `queue`.

        """
        payload, options, fingerprints = self._sent_payload(name, arguments, options)
        remote = None
        if name not in self._tasks:
            read = functools.partial(RemoteTask.read, name=name)
            remote = await reading.read(self._source, *_where(options), read)
        ref = await self._sent_call(name, remote, payload, options, fingerprints).enqueue()
        return TaskRef(None, self, ref.id, ref.duplicate)

    def send_sync(
        self,
        name: str,
        /,
        arguments: Mapping[str, object] | None = None,
        **options: Unpack[CallOptions],
    ) -> TaskRef[Any]:
        """Call `send` from synchronous code."""
        payload, options, fingerprints = self._sent_payload(name, arguments, options)
        remote = None
        if name not in self._tasks:
            read = functools.partial(RemoteTask.read, name=name)
            remote = reading.read_sync(self._source, *_where(options), read)
        ref = self._sent_call(name, remote, payload, options, fingerprints).enqueue_sync()
        return TaskRef(None, self, ref.id, ref.duplicate)

    def ref(self, id: str) -> TaskRef[Any]:  # noqa: A002 - the name of the attribute
        """Return a `TaskRef` for a job id of any task, without reading the database.

        The job's result has the annotated type if this App has the task, and is plain JSON
        otherwise.
        """
        return TaskRef(None, self, bare_id(id))

    async def schedules(
        self, *, prefix: str = "", after: str = "", limit: int | None = None
    ) -> list[TaskSchedule]:
        """List the committed schedules of `Call.schedule`, sorted by name.

        Args:
            prefix: List only the names that start with this.
            after: The last name of the previous page.
            limit: The most schedules to return. Default: all.

        """
        read = functools.partial(list_schedules, prefix=prefix, after=after, limit=limit)
        return await stores.call(await self._source.current().open(), read)

    def schedules_sync(
        self, *, prefix: str = "", after: str = "", limit: int | None = None
    ) -> list[TaskSchedule]:
        """Call `schedules` from synchronous code."""
        read = functools.partial(list_schedules, prefix=prefix, after=after, limit=limit)
        return stores.call_sync(self._source.current().open_sync(), read)

    @write_with_tx
    async def unschedule(self, name: str, *, tx: object = None) -> bool:
        """Delete a schedule that `Call.schedule` saved. Return false if there is none.

        Once the deletion has committed, the schedule enqueues no more jobs. The jobs that it has
        already enqueued are kept.
        """
        delete = functools.partial(delete_schedule, key=key_of(name))
        return await destination.save(self._source, tx, DEFAULT, delete)

    def unschedule_sync(self, name: str, *, tx: object = None) -> bool:
        """Call `unschedule` from synchronous code."""
        delete = functools.partial(delete_schedule, key=key_of(name))
        return destination.save_sync(self._source, tx, DEFAULT, delete)

    @property
    def on_dead(self) -> OnDead | None:
        """The task to enqueue with a `DeadJob` when a job dies. Assign it before workers start."""
        return self._hooks.on_dead

    @on_dead.setter
    def on_dead(self, task: OnDead | None) -> None:
        self._hooks.on_dead = task

    def _sent_payload(
        self, name: str, arguments: Mapping[str, object] | None, options: CallOptions
    ) -> tuple[bytes, CallOptions, Fingerprints]:
        check_enqueue()
        check_option_names("send", options)
        self._source.named(options.get("shard"))
        check_option_values(check_name("queue", name), options)
        payload = encode_arguments(name, arguments)
        if name in self._tasks:
            self._tasks[name].signature.decode(payload)
        fingerprints: Fingerprints = ()
        if options.get("idempotency_key") is not None:
            defaults = self._tasks[name].signature.defaults if name in self._tasks else {}
            fingerprints = fingerprints_of(payload, arguments or {}, defaults)
        unset = add_zones(unset_fields(arguments), dict(arguments or {}), payload.decode())
        return payload, for_payload(options, unset), fingerprints

    def _sent_call(
        self,
        name: str,
        remote: RemoteTask | None,
        payload: bytes,
        options: CallOptions,
        fingerprints: Fingerprints,
    ) -> Call[Any]:
        if remote is None:
            return Call(self._tasks[name], self, payload, options, fingerprints=fingerprints)
        task, options = remote.stand_in(options, self._hooks)
        return Call(task, self, payload, options, fingerprints=fingerprints)

    def _has_handler(self, queue: str) -> bool:
        raise NotImplementedError


def _check_same_limits(task: Definition, others: Iterable[Definition]) -> None:
    def shown(each: Definition) -> str:
        rate = each.rate and str(each.rate)
        return f"rate_limit={rate!r}, global_concurrency={each.global_concurrency}"

    other = next((each for each in others if each.shared_limit == task.shared_limit), task)
    if shown(other) != shown(task):
        raise ValueError(
            f"task {task.name!r} has {shown(task)}, but shares the limit {task.shared_limit!r} "
            f"with task {other.name!r}, which has {shown(other)}; give both the same values"
        )


def _where(options: CallOptions) -> tuple[object, object]:
    return options.get("tx"), options.get("shard", DEFAULT)
