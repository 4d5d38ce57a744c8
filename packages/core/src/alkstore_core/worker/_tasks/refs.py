"""A reference to one job of a task."""

from __future__ import annotations

import functools
from typing import TYPE_CHECKING, Generic, TypeVar

from attrs import field, frozen

from alkstore_core._joined_store import JoinedStore
from alkstore_core.errors import AlkstoreError
from alkstore_core.headers import is_ref
from alkstore_core.support.durations import optional_seconds
from alkstore_core.worker._tasks.status import TaskStatus, cancel, read_outcomes, read_status
from alkstore_core.worker._tasks.stores import call, call_sync
from alkstore_core.worker._tasks.waiters import wait_for_outcome

if TYPE_CHECKING:
    from datetime import timedelta

    from alkstore_core._records import Records
    from alkstore_core.worker._tasks.definition import Definition
    from alkstore_core.worker._tasks.stores import StoreSource

R_co = TypeVar("R_co", covariant=True)


class TaskFailed(AlkstoreError):  # noqa: N818 - named like the other errors
    """The job is dead or has expired. `TaskRef.status` has the tracebacks."""


class TaskCancelled(AlkstoreError):  # noqa: N818
    """The job was cancelled."""


class ResultUnavailable(AlkstoreError):  # noqa: N818
    """The task keeps no result, the result has expired, or there is no such committed job."""


@frozen
class TaskRef(Generic[R_co]):
    """One job of a task. Store its `id`, and get the ref back with `Task.ref`."""

    _task: Definition = field(repr=False)
    _source: StoreSource = field(repr=False, eq=False)
    id: str = field()
    """Stays the same across retries, redrive and `alkstore copy`."""
    duplicate: bool = field(default=False, eq=False)
    """Whether the enqueue found this job under its `unique_key` instead of creating one."""

    async def status(self) -> TaskStatus:
        """Return the job's state, attempts, progress and errors."""
        return await call(await self._source.open(), self._status)

    def status_sync(self) -> TaskStatus:
        """Call `status` from synchronous code."""
        return call_sync(self._source.open_sync(), self._status)

    async def result(self, timeout: float | timedelta | None = None) -> R_co:  # noqa: ASYNC109
        """Wait for the job to finish and return its result. The task needs `keep_result`.

        Raises:
            TimeoutError: The job is not finished after `timeout` seconds. It keeps running.
            TaskFailed: The job is dead or has expired.
            TaskCancelled: The job was cancelled.
            ResultUnavailable: No result is kept, or the job is unknown.
            DatabaseError: The first read failed. Later failures are retried.

        """
        store = await self._source.open()
        if isinstance(store, JoinedStore) and not (await self.status()).finished:
            store = store.original  # A joined connection cannot wait.
        return await call(store, functools.partial(self._result, timeout))

    def result_sync(self, timeout: float | timedelta | None = None) -> R_co:
        """Call `result` from synchronous code."""
        store = self._source.open_sync()
        if isinstance(store, JoinedStore) and not self.status_sync().finished:
            store = store.original
        return call_sync(store, functools.partial(self._result, timeout))

    async def cancel(self) -> bool:
        """Cancel the job, and return false if it had already finished.

        A pending job is removed and a running async function is cancelled. A plain function
        keeps running, and can check `CurrentJob.cancelled`.
        """
        return await call(await self._source.open(), self._cancel)

    def cancel_sync(self) -> bool:
        """Call `cancel` from synchronous code."""
        return call_sync(self._source.open_sync(), self._cancel)

    async def _status(self, records: Records) -> TaskStatus:
        # Ids come back from URLs and forms, so any text has to be safe here.
        if not is_ref(self.id):
            return TaskStatus(state="unknown")
        return (await read_status(records, self.id, self._task.name))[0]

    async def _cancel(self, records: Records) -> bool:
        job = await records.find_job(self.id) if is_ref(self.id) else None
        if job is None or job.queue != self._task.name:
            return False
        return await cancel(records, job, self._task.status_ttl)

    async def _result(self, limit: float | timedelta | None, records: Records) -> R_co:
        task = self._task
        label = f"job {self.id!r} of task {task.name!r}"
        if task.keep_result is None:
            raise ResultUnavailable(f"task {task.name!r} keeps no result; set its keep_result")
        if not is_ref(self.id):
            raise ResultUnavailable(f"there is no {label}")
        seconds = optional_seconds(limit)
        if isinstance(records.store, JoinedStore):
            outcome = (await read_outcomes(records, task.name, [self.id])).get(self.id)
        else:
            outcome = await wait_for_outcome(records, task.name, self.id, seconds)
        if outcome is None:
            raise TimeoutError(f"{label} is not finished after {seconds} s")
        if outcome.get("state") == "failed":
            raise TaskFailed(f"{label} failed: {outcome['error']}")
        if outcome.get("state") == "cancelled":
            raise TaskCancelled(f"{label} was cancelled")
        if "result" not in outcome:
            raise ResultUnavailable(f"{label} is not committed, or its result has expired")
        result: R_co = task.signature.decode_result(outcome["result"])
        return result
