"""A reference to one job of a task."""

# ruff: noqa: ASYNC109 - `timeout` is part of the public API, and matches the `_sync` forms.
from __future__ import annotations

import functools
from typing import TYPE_CHECKING, Any, Generic, TypeVar, overload

from attrs import field, frozen

from alkstore_core._attempts.exceptions import ResultUnavailable, TaskCancelled, TaskFailed
from alkstore_core._state.keys import STATUS_TTL
from alkstore_core._state.status import (
    TaskStatus,
    cancel,
    read_outcomes,
    read_queue,
    read_status,
)
from alkstore_core._store.joined import JoinedStore
from alkstore_core._tasks.refs.cancels import Cancel
from alkstore_core._tasks.refs.chains import Chain
from alkstore_core._tasks.refs.messages import Message
from alkstore_core._tasks.refs.published import Lookup, Timeout
from alkstore_core._tasks.refs.signals import Signal
from alkstore_core._tasks.refs.waiters import wait_for_outcome
from alkstore_core._tasks.running.context import check_enqueue, waiting_for
from alkstore_core._tasks.stores import destination
from alkstore_core._tasks.stores.destination import write_with_tx
from alkstore_core._tasks.stores.stores import call, call_sync
from alkstore_core.errors import InvalidArgument
from alkstore_core.headers import is_ref
from alkstore_core.support.durations import check_duration_text, optional_seconds
from alkstore_core.support.names import is_queue_of, split_task_queue
from alkstore_core.support.shards import split_id
from alkstore_core.support.stored_names import ON_CANCEL_PART, STEP_PREFIX

if TYPE_CHECKING:
    from collections.abc import Callable, Coroutine
    from datetime import timedelta

    from alkstore_core._store.job_records.cancellation import Retention
    from alkstore_core._store.records import Records
    from alkstore_core._store.store import Store
    from alkstore_core._tasks.definition.catalog import Catalog
    from alkstore_core._tasks.definition.definition import Definition
    from alkstore_core._tasks.definition.run_mode import RunMode
    from alkstore_core._tasks.stores.stores import StoreSource
    from alkstore_core.values import Job

    _Cancel = Callable[[Records], Coroutine[Any, Any, bool]]

R_co = TypeVar("R_co", covariant=True)
T = TypeVar("T")
L = TypeVar("L", bound=Lookup)


@frozen
class TaskRef(Generic[R_co]):
    """One job of a task. Store its `id`, and get the ref back with `App.ref`.

    A ref from `Task.ref` or `Task.enqueue` finds only jobs of that task. A ref from `App.ref` finds
    the job whichever task it belongs to.
    """

    _task: Definition | None = field(repr=False, eq=False)
    _app: Catalog = field(repr=False, eq=False, alias="source")
    id: str = field()
    """The job's id, including its shard. Retries, redrive and `alkstore copy` do not change it."""
    duplicate: bool = field(default=False, eq=False)
    """Whether the call found this job by a `unique_key` or `idempotency_key`, and created none."""
    _found_in_tx: bool = field(default=False, repr=False, eq=False, kw_only=True)

    @property
    def chain(self) -> Chain:
        """This job and its successors as one. The ref's own methods address only this job."""
        return Chain(self)

    async def status(self) -> TaskStatus:
        """Return the job's state, attempts, progress and errors."""
        return await call(await self._home.open(), self._status)

    def status_sync(self) -> TaskStatus:
        """Call `status` from synchronous code."""
        return call_sync(self._home.open_sync(), self._status)

    async def result(self, timeout: float | timedelta | None = None) -> R_co:
        """Wait for the job to finish and return its result. The task needs `keep_result`.

        If a running job calls this, its worker may run another job in its place while it waits.

        Raises:
            TimeoutError: The job is not finished after `timeout` seconds. It keeps running.
            TaskFailed: The job is dead or has expired.
            TaskCancelled: The job was cancelled.
            ResultUnavailable: No result is kept, or the job is unknown.
            DatabaseError: The first database read failed. Reads that fail later, during the wait,
                are retried instead.

        """
        store = await self._home.open()
        await self._mode.before_result(self)
        if isinstance(store, JoinedStore) and not (await self.status()).finished:
            # Wait on the underlying store, because a store joined to the caller's connection cannot
            # wait for notifications.
            store = store.original
        task = self._task.name if self._task else await call(store, self._task_name)
        with waiting_for(task):
            return await call(store, functools.partial(self._result, task, timeout))

    def result_sync(self, timeout: float | timedelta | None = None) -> R_co:
        """Call `result` from synchronous code."""
        store = self._home.open_sync()
        self._mode.before_result_sync(self)
        if isinstance(store, JoinedStore) and not self.status_sync().finished:
            store = store.original
        task = self._task.name if self._task else call_sync(store, self._task_name)
        with waiting_for(task):
            return call_sync(store, functools.partial(self._result, task, timeout))

    @write_with_tx
    async def cancel(self, *, tx: object = None) -> bool:
        """Ask for the job to be cancelled. Return true, or false if the job had already finished.

        A pending job is removed and a running async function is cancelled. A plain function
        keeps running, and can check `CurrentJob.cancelled`. A job that a worker has prefetched may
        still start and succeed. Its `status` is `running` until that is decided.

        Args:
            tx: Cancel in this transaction, as with `using(tx=...)`. A running job is asked to stop
                when it commits.

        Raises:
            InvalidArgument: This ref came from one task, but the job belongs to a different task.
                Or it came from `using(tx=...).find`, and `tx` is missing.

        """
        return await self._cancel_with(self._cancel, tx)

    def cancel_sync(self, *, tx: object = None) -> bool:
        """Call `cancel` from synchronous code."""
        return self._cancel_with_sync(self._cancel, tx)

    @write_with_tx
    async def signal(self, name: str, value: object = None, *, tx: object = None) -> bool:
        """Send a value to the job's `CurrentJob.wait_for`, even if the job is not waiting yet.

        Args:
            name: The name that the job passes to `wait_for`.
            value: JSON data, or any type that a task's argument can have.
            tx: Send it in this transaction, as with `using(tx=...)`.

        Returns:
            True if the signal was stored. False if it was already sent, the wait has timed out, or
            the job is gone.

        """
        signal = Signal(self._ref, name, value)
        source = await destination.choose(self._source, tx, self._home.name)
        target = await destination.find(source, tx)
        async with self._mode.writing(source, target, refs := list[str]()):
            refs.append(self._ref)
            taken = await destination.write(target, signal.write)
        return await call(await self._home.open(), signal.has_job) if taken is None else taken

    def signal_sync(self, name: str, value: object = None, *, tx: object = None) -> bool:
        """Call `signal` from synchronous code."""
        signal = Signal(self._ref, name, value)
        source = destination.choose_sync(self._source, tx, self._home.name)
        target = destination.find_sync(source, tx)
        with self._mode.writing_sync(source, target, refs := list[str]()):
            refs.append(self._ref)
            taken = destination.write_sync(target, signal.write)
        return call_sync(self._home.open_sync(), signal.has_job) if taken is None else taken

    @write_with_tx
    async def send(self, topic: str, value: object = None, *, tx: object = None) -> bool:
        """Add a message for the job's `CurrentJob.receive`, even if the job is not waiting yet.

        Args:
            topic: The topic that the job passes to `receive`.
            value: JSON data, or any type that a task's argument can have.
            tx: Send it in this transaction, as with `using(tx=...)`. Other senders to this topic
                of the job wait until the transaction ends.

        Returns:
            True if the message was stored. False if the job has ended or has closed the topic. A
            dead job accepts messages for its redrive.

        Raises:
            InvalidArgument: The value exceeds 1 MiB, or the topic has too many unread messages.

        """
        return await self._send(Message, topic, value, tx)

    def send_sync(self, topic: str, value: object = None, *, tx: object = None) -> bool:
        """Call `send` from synchronous code."""
        return self._send_sync(Message, topic, value, tx)

    @overload
    async def get(self, name: str, kind: type[T], /, timeout: Timeout = 0) -> T: ...
    @overload
    async def get(self, name: str, kind: Any = ..., /, timeout: Timeout = 0) -> Any: ...
    async def get(self, name: str, kind: Any = Any, /, timeout: Timeout = 0) -> Any:
        """Return the latest value that the job has published as `name`, as type `kind`.

        If there is none yet, wait up to `timeout` for the first, or without a limit if that is
        `None`. If the job has continued without publishing it, look in its successor.

        Raises:
            TimeoutError: The job has not published it within `timeout`.
            ResultUnavailable: The job has ended without it, or the value has expired.
            CodecError: The value does not match `kind`.

        """
        return await self._get(self._lookup(Lookup, name, timeout), kind)

    @overload
    def get_sync(self, name: str, kind: type[T], /, timeout: Timeout = 0) -> T: ...
    @overload
    def get_sync(self, name: str, kind: Any = ..., /, timeout: Timeout = 0) -> Any: ...
    def get_sync(self, name: str, kind: Any = Any, /, timeout: Timeout = 0) -> Any:
        """Call `get` from synchronous code."""
        return self._get_sync(self._lookup(Lookup, name, timeout), kind)

    async def _cancel_with(self, work: _Cancel, tx: object, *, whole_chain: bool = False) -> bool:
        """Run `work`, or with `tx`, cancel in that transaction instead."""
        store = await self._home.open()
        if tx is None:
            self._check_cancel_without_tx(store)
            is_cancelled = await call(store, work)
        else:
            source = await destination.choose(self._source, tx, self._home.name)
            target = await destination.find(source, tx)
            cancel = Cancel(self, target, whole_chain=whole_chain)
            write = functools.partial(destination.write_all_or_nothing, target, cancel.write)
            if (answer := await write()) is None and await call(store, cancel.find_unseen):
                answer = await write()
            is_cancelled = bool(answer)
        if is_cancelled and self._mode.is_eager and await call(store, _has_clean_ups):
            target = await destination.find(self._home, tx)
            async with self._mode.writing(self._home, target, [self._ref]):
                pass  # Leaving the block runs the clean-up, or defers it until the commit.
        return is_cancelled

    def _cancel_with_sync(self, work: _Cancel, tx: object, *, whole_chain: bool = False) -> bool:
        store = self._home.open_sync()
        if tx is None:
            self._check_cancel_without_tx(store)
            is_cancelled = call_sync(store, work)
        else:
            source = destination.choose_sync(self._source, tx, self._home.name)
            target = destination.find_sync(source, tx)
            cancel = Cancel(self, target, whole_chain=whole_chain)
            write = functools.partial(destination.write_sync, target, cancel.write)
            if (answer := write()) is None and call_sync(store, cancel.find_unseen):
                answer = write()
            is_cancelled = bool(answer)
        if is_cancelled and self._mode.is_eager and call_sync(store, _has_clean_ups):
            target = destination.find_sync(self._home, tx)
            with self._mode.writing_sync(self._home, target, [self._ref]):
                pass
        return is_cancelled

    def _check_cancel_without_tx(self, store: Store) -> None:
        # Django's store is always on the caller's connection, so its cancel does roll back.
        if self._found_in_tx and not isinstance(store, JoinedStore):
            raise InvalidArgument(
                f"job {self.id!r} was found in a transaction, whose rollback would not undo this "
                "cancel; call cancel(tx=...), or app.ref(ref.id).cancel() to cancel it in any case"
            )

    async def _send(self, kind: type[Message], topic: str, value: object, tx: object) -> bool:
        check_enqueue()
        message = kind(self._ref, self._expected, topic, value)
        source = await destination.choose(self._source, tx, self._home.name)
        target = await destination.find(source, tx)
        async with self._mode.writing(source, target, refs := list[str]()):
            if (answer := await destination.write(target, message.write)) is None:
                await call(await self._home.open(), message.find_job)
                answer = await destination.write(target, message.write)
            refs.append(message.ref)
        return message.is_accepted(answer)

    def _send_sync(self, kind: type[Message], topic: str, value: object, tx: object) -> bool:
        check_enqueue()
        message = kind(self._ref, self._expected, topic, value)
        source = destination.choose_sync(self._source, tx, self._home.name)
        target = destination.find_sync(source, tx)
        with self._mode.writing_sync(source, target, refs := list[str]()):
            if (answer := destination.write_sync(target, message.write)) is None:
                call_sync(self._home.open_sync(), message.find_job)
                answer = destination.write_sync(target, message.write)
            refs.append(message.ref)
        return message.is_accepted(answer)

    def _lookup(self, kind: type[L], name: str, timeout: Timeout) -> L:
        return kind(self._ref, self._expected, name, timeout, lambda queue: self._owner(queue)[0])

    async def _get(self, lookup: Lookup, kind: Any) -> Any:
        store, has_workers = await self._home.open(), await self._mode.before_get(self)
        await call(store, lookup.read)
        if has_workers and lookup.may_wait:
            with waiting_for(lookup.task):
                await call(store.original if isinstance(store, JoinedStore) else store, lookup.wait)
            await call(store, lookup.read)
        return lookup.value(kind)

    def _get_sync(self, lookup: Lookup, kind: Any) -> Any:
        store, has_workers = self._home.open_sync(), self._mode.before_get_sync(self)
        call_sync(store, lookup.read)
        if has_workers and lookup.may_wait:
            with waiting_for(lookup.task):
                call_sync(store.original if isinstance(store, JoinedStore) else store, lookup.wait)
            call_sync(store, lookup.read)
        return lookup.value(kind)

    @property
    def _expected(self) -> str | None:
        """The name of the task to which the job must belong, if any."""
        return self._task.name if self._task else None

    @property
    def _source(self) -> StoreSource:
        return self._app._source  # noqa: SLF001 - the ref's own App

    @property
    def _mode(self) -> RunMode:
        return self._app._mode  # noqa: SLF001 - the ref's own App

    @property
    def _home(self) -> StoreSource:
        return self._source if self._source.shards is None else self._locate()[0]

    @property
    def _ref(self) -> str:
        return self.id if self._source.shards is None else self._locate()[1]

    def _locate(self) -> tuple[StoreSource, str]:
        """Return the `StoreSource` of the job's shard, and the job's id without the shard's name.

        If the App has no such shard, return the main store and the whole id, which matches no job.
        """
        shard, ref = split_id(self.id)
        try:
            return self._source.named(shard), ref
        except ValueError:
            return self._source, self.id

    async def _status(self, records: Records) -> TaskStatus:
        # An id may come from a URL or a form, so treat a malformed one as an unknown job.
        if not is_ref(self._ref):
            return TaskStatus(state="unknown")
        return (await read_status(records, self._ref, self._expected, with_result=False))[0]

    async def _cancel(self, records: Records) -> bool:
        job = await records.locate_job(self._ref) if is_ref(self._ref) else None
        return job is not None and bool(await cancel(records, job, *self._retention(job)))

    def _retention(self, job: Job) -> tuple[int, Retention | None]:
        """Check that this ref may cancel a job. Return its status's TTL, and how to keep it."""
        name, task = self._owner(job.queue)
        if self._task and not is_queue_of(self._task.name, job.queue):
            raise InvalidArgument(
                f"job {self.id!r} belongs to task {name!r}, not {self._task.name!r}; cancel it "
                "through that task's ref, or through app.ref(id)"
            )
        return (STATUS_TTL, None) if task is None else (task.status_ttl, task.keep)

    async def _task_name(self, records: Records) -> str:
        queue = await read_queue(records, self._ref) if is_ref(self._ref) else None
        if queue is None:
            raise ResultUnavailable(f"there is no committed job {self.id!r}, or no result is kept")
        return self._owner(queue)[0]

    def _owner(self, queue: str) -> tuple[str, Definition | None]:
        """Return the name of the task whose jobs are stored in `queue`, and its `Definition`.

        The definition is `None` if this App does not have the task.
        """
        tasks = self._app._tasks  # noqa: SLF001 - the ref's own App
        name = queue if queue in tasks else split_task_queue(queue)[0]
        return name, tasks.get(name)

    async def _result(self, name: str, limit: float | timedelta | None, records: Records) -> R_co:
        label = f"job {self.id!r} of task {name!r}"
        self._check_keeps_result(name)
        if not is_ref(self._ref):
            raise ResultUnavailable(f"there is no {label}")
        check_duration_text("timeout", limit)
        seconds = optional_seconds(limit)
        if isinstance(records.store, JoinedStore):
            outcome = (await read_outcomes(records, name, [self._ref])).get(self._ref)
        else:
            outcome = await wait_for_outcome(records, name, self._ref, seconds)
        if outcome is None:
            raise TimeoutError(f"{label} is not finished after {seconds} s")
        return self._unpack(name, outcome)

    def _check_keeps_result(self, name: str) -> None:
        task = self._task or self._app._tasks.get(name)  # noqa: SLF001
        if task is not None and task.keep_result is None:
            raise ResultUnavailable(f"task {name!r} keeps no result; set its keep_result")

    def _unpack(self, name: str, outcome: dict[str, Any]) -> R_co:
        """Return the result in the outcome of a job of task `name`, or raise its failure."""
        task = self._task or self._app._tasks.get(name)  # noqa: SLF001
        label = f"job {self.id!r} of task {name!r}"
        if outcome.get("state") == "failed":
            raise TaskFailed(f"{label} failed: {outcome['error']}")
        if outcome.get("state") == "cancelled":
            raise TaskCancelled(f"{label} was cancelled")
        if "result" not in outcome:
            self._check_keeps_result(name)
            if task is None:
                raise ResultUnavailable(f"{label} has no stored result; check its keep_result")
            raise ResultUnavailable(f"{label} is not committed, or its result has expired")
        stored, unset = outcome["result"], outcome.get("unset")
        result: R_co = task.signature.decode_result(stored, unset) if task else stored
        return result


async def _has_clean_ups(records: Records) -> bool:
    """Return whether a test uses `on_cancel`. In other tests, a cancel must run no job."""
    keys = [each.key async for each in records.scan(STEP_PREFIX)]
    return any(ON_CANCEL_PART in key for key in keys)
