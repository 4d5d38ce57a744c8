"""A call of a task that has not been enqueued yet."""

# ruff: noqa: ASYNC109 - `timeout` is part of the public API, and matches the `_sync` forms.
from __future__ import annotations

import logging
from typing import TYPE_CHECKING, Any, TypeVar, overload

from alkstore_core._attempts.validation import check_flag
from alkstore_core._store.store import Store
from alkstore_core._tasks.definition.definition import timetable_of
from alkstore_core._tasks.enqueuing.producer import NewJob
from alkstore_core._tasks.refs.refs import TaskRef
from alkstore_core._tasks.refs.requests import Request
from alkstore_core._tasks.running.context import check_enqueue, running_job
from alkstore_core._tasks.running.job_context import Child
from alkstore_core._tasks.schedules.schedules import NewSchedule, TaskSchedule
from alkstore_core._tasks.stores import destination, stores
from alkstore_core.errors import InvalidArgument
from alkstore_core.support.logs import job_event
from alkstore_core.support.names import check_name
from alkstore_core.support.shards import DEFAULT, public_id
from alkstore_core.support.unawaited import write_in

if TYPE_CHECKING:
    from collections.abc import Callable
    from datetime import timedelta
    from zoneinfo import ZoneInfo

    from alkstore_core._tasks.definition.catalog import Catalog
    from alkstore_core._tasks.definition.definition import Definition
    from alkstore_core._tasks.definition.fingerprints import Fingerprints
    from alkstore_core._tasks.enqueuing.call_options import CallOptions
    from alkstore_core._tasks.refs.published import Timeout
    from alkstore_core.clock import Clock

T = TypeVar("T")
R_co = TypeVar("R_co", covariant=True)

_log = logging.getLogger("alkstore_core.worker.tasks")


def transactions_of(call: Any, *_: object) -> list[object]:
    """Return the transactions in which a `Call` or a `Task` enqueues."""
    return call._app._source.transactions(call._options.get("tx"))  # type: ignore[no-any-return]  # noqa: SLF001


def _transactions_of_schedule(call: Any, _args: object, kwargs: Any) -> list[object]:
    return transactions_of(call) if (tx := kwargs.get("tx")) is None else [tx]


class Call(Child[R_co]):
    """A task with its arguments and `using` options, as `Task.bind` returns it.

    The arguments are already encoded, so later changes to them have no effect. Each time that a
    call is enqueued, it becomes a new job. The type parameter is the job's result.
    """

    __slots__ = ("_app", "_compared", "_fingerprints", "_options", "_payload", "_source", "_task")

    def __init__(
        self,
        task: Definition,
        app: Catalog,
        payload: bytes,
        options: CallOptions,
        compared: bytes = b"",
        *,
        fingerprints: Fingerprints = (),
    ) -> None:
        self._task = task
        self._app = app
        self._source = app._source  # noqa: SLF001 - the call's own App
        self._payload = payload
        self._compared = compared or payload
        """The payload in the form whose digest workflows save; see `both_forms`."""
        self._options = options
        self._fingerprints = fingerprints

    def __repr__(self) -> str:
        return f"<Call of {self.name}>"

    @property
    def name(self) -> str:
        """The name of the task."""
        return self._task.name

    @write_in(transactions_of, of_task=True)
    async def enqueue(self) -> TaskRef[R_co]:
        """Enqueue the call. Without `using(tx=...)` it commits at once."""
        return await self._enqueue()

    def enqueue_sync(self) -> TaskRef[R_co]:
        """Call `enqueue` from synchronous code."""
        return self._enqueue_sync(lambda ref: ref)

    def _enqueue_sync(self, then: Callable[[TaskRef[R_co]], T]) -> T:
        """Enqueue the call, and pass its ref to `then` before eager mode runs the job."""
        check_enqueue()
        source = destination.choose_sync(self._source, tx := self._options.get("tx"), self._shard)
        target = destination.find_sync(source, tx)
        job = self._job(stores.clock_of(target))
        with self._app._mode.writing_sync(source, target, refs := [job.ref]):  # noqa: SLF001
            if isinstance(target, Store):
                refs.append(job.commit_sync(target))
            else:
                refs.append(stores.in_tx_sync(target, job.write))
            return then(self._ref(job, refs[-1], source))

    async def _enqueue(self) -> TaskRef[R_co]:
        check_enqueue()
        source = await destination.choose(self._source, tx := self._options.get("tx"), self._shard)
        target = await destination.find(source, tx)
        job = await source.with_hooks(lambda: self._job(stores.clock_of(target)))
        async with self._app._mode.writing(source, target, refs := [job.ref]):  # noqa: SLF001
            if isinstance(target, Store):
                refs.append(await stores.call(target, job.commit))
            elif job.marker is not None:
                refs.append(await destination.write_all_or_nothing(target, job.write))
            else:
                refs.append(await stores.in_tx(target, job.write))
        return self._ref(job, refs[-1], source)

    @write_in(transactions_of, of_task=True)
    async def send(self, topic: str, value: object = None) -> TaskRef[R_co]:
        """Send a message to the job with this call's `unique_key`, or start that job with it.

        Both happen in one transaction. A dead job keeps the message for its redrive. If the job has
        closed the topic or is being cancelled, wait for its end and start the next one. If it
        succeeds without having read the message, a worker starts the next one.

        With an `idempotency_key`, a repeat for the same unique key and topic sends nothing.

        Returns:
            The job that has got the message. With an `idempotency_key`, `duplicate` says that
            the message was a repeat, and otherwise that the job existed.

        Raises:
            TimeoutError: Nothing was sent, because such a job has not ended within 30 seconds. A
                sender in a transaction gets this at once, and its transaction stays usable.
            IdempotencyConflict: The `idempotency_key` was used with other arguments or a message
                that differs.
            InvalidArgument: The task is not a workflow, the call has no `unique_key`, or one of
                the limits of `TaskRef.send` is exceeded.

        """
        return await self._request().send(topic, value)

    def send_sync(self, topic: str, value: object = None) -> TaskRef[R_co]:
        """Call `send` from synchronous code."""
        return self._request().send_sync(topic, value)

    @overload
    async def ask(self, topic: str, value: object, kind: type[T], timeout: Timeout = 10) -> T: ...
    @overload
    async def ask(
        self, topic: str, value: object = None, kind: Any = ..., timeout: Timeout = 10
    ) -> Any: ...
    @write_in(transactions_of, of_task=True)
    async def ask(
        self, topic: str, value: object = None, kind: Any = Any, timeout: Timeout = 10
    ) -> Any:
        """Call `send` with `(request_id, value)`, and return what the job publishes under that id.

        With an `idempotency_key`, a repeat sends nothing and returns the first request's reply.

        Args:
            topic: The topic that the job passes to `receive`.
            value: JSON data, or any type that a task's argument can have.
            kind: The type of the reply.
            timeout: How long to wait for the job and its reply, or `None` for no limit.

        Raises:
            TimeoutError: There was no reply in time. The job may still handle the message.
            ResultUnavailable: The job is dead and keeps the message for its redrive, it has ended
                without a reply, or the reply has expired. A new key is safe if `unread` is true.
            InvalidArgument: As for `send`, or the call is in a transaction, whose message no
                worker could see during the wait.

        """
        return await self._request().ask(topic, value, kind, timeout)

    @overload
    def ask_sync(self, topic: str, value: object, kind: type[T], timeout: Timeout = 10) -> T: ...
    @overload
    def ask_sync(
        self, topic: str, value: object = None, kind: Any = ..., timeout: Timeout = 10
    ) -> Any: ...
    def ask_sync(
        self, topic: str, value: object = None, kind: Any = Any, timeout: Timeout = 10
    ) -> Any:
        """Call `ask` from synchronous code."""
        return self._request().ask_sync(topic, value, kind, timeout)

    def _request(self) -> Request:
        return Request(self._task, self._app, self._payload, self._options, self._fingerprints)

    @write_in(_transactions_of_schedule)
    async def schedule(
        self,
        name: str,
        *,
        cron: str | None = None,
        timezone: str | ZoneInfo | None = None,
        every: float | timedelta | str | None = None,
        catch_up: int = 1,
        overlap: bool | None = None,
        tx: object = None,
    ) -> TaskSchedule:
        """Have workers enqueue this call repeatedly, replacing any schedule with the same name.

        The schedule first runs at its next time from now. Saving it again with the same times
        does not move its next run, and a paused schedule stays paused.

        Args:
            name: Identifies the schedule among those of all tasks.
            cron: A five-field cron expression.
            timezone: The time zone of `cron`. Default: the same as for the App's periodic tasks.
            every: Run at each multiple of this interval, instead of `cron`.
            catch_up: The most missed runs to enqueue after downtime or a pause.
            overlap: Whether the schedule's jobs may run at the same time. By default they take
                turns, and only the latest `catch_up` of those that wait are kept. If false, skip a
                run while the previous one is unfinished, even if that waits for a retry.
            tx: The transaction to save the schedule in. Default: the one from `using(tx=...)`, if
                any.

        Raises:
            ValueError: The run times are missing or invalid.
            InvalidName: The name is invalid.
            InvalidArgument: The arguments exceed 1 MiB, or an option does not suit a schedule.

        """
        times = {"cron": cron, "timezone": timezone, "every": every, "catch_up": catch_up}
        new = await self._source.with_hooks(lambda: self._schedule(name, overlap=overlap, **times))
        tx = self._options.get("tx") if tx is None else tx
        return await destination.save(self._source, tx, self._shard, new.write)

    def schedule_sync(
        self,
        name: str,
        *,
        cron: str | None = None,
        timezone: str | ZoneInfo | None = None,
        every: float | timedelta | str | None = None,
        catch_up: int = 1,
        overlap: bool | None = None,
        tx: object = None,
    ) -> TaskSchedule:
        """Call `schedule` from synchronous code."""
        new = self._schedule(
            name, cron=cron, timezone=timezone, every=every, catch_up=catch_up, overlap=overlap
        )
        tx = self._options.get("tx") if tx is None else tx
        return destination.save_sync(self._source, tx, self._shard, new.write)

    def _schedule(self, name: str, *, overlap: bool | None, **times: object) -> NewSchedule:
        check_name("schedule", name)
        overlap = None if overlap is None else check_flag("overlap", overlap)
        given: Any = {key: value for key, value in times.items() if value is not None}
        try:
            timetable = timetable_of(self._app._in_default_zone(given))  # noqa: SLF001
        except (ValueError, InvalidArgument) as error:
            raise ValueError(f"schedule {name!r}: {error}") from None
        if timetable is None:
            raise ValueError(f"schedule {name!r} has no run times; pass cron= or every=")
        return NewSchedule(
            name, self._task, self._payload, self._options, timetable, overlap=overlap
        )

    @property
    def _shard(self) -> object:
        return self._options.get("shard", DEFAULT)

    def _job(self, clock: Clock | None, ref: str = "") -> NewJob:
        """Validate the call's options, and build the job to insert, by default with a new ref."""
        return NewJob(
            self._task, self._payload, self._options, clock, ref, fingerprints=self._fingerprints
        )

    def _ref(self, job: NewJob, holder: str, source: stores.StoreSource) -> TaskRef[R_co]:
        """Build the `TaskRef` to return from an enqueue.

        `holder` is `job.ref`, or the ref of the existing job if a key made `job` a duplicate.
        """
        if job.conflict:
            first = TaskRef[R_co](self._task, self._app, public_id(source.name, holder), True)
            raise job.conflict.error(self.name, first)
        if holder != job.ref and (caller := running_job.get(None)) and caller.ref == holder:
            _log.warning(
                "task %r: job %d has enqueued its own unique key, so no new job was created; to "
                "run again after this job, call current_job().continue_with(task.bind(...))",
                *(self.name, caller.job.id),
                extra=job_event("enqueue.own_key", caller.job),
            )
        return TaskRef(self._task, self._app, public_id(source.name, holder), holder != job.ref)
