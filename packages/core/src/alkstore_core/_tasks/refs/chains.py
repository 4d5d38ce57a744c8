"""Address a job and all its successors as one."""

# ruff: noqa: ASYNC109, SLF001 - `timeout` matches `TaskRef`, whose internals a chain shares.
from __future__ import annotations

import asyncio
import time
from functools import partial
from typing import TYPE_CHECKING, Any, Final, TypeVar, overload

from attrs import frozen

from alkstore_core._state.chains import find_for_task
from alkstore_core._state.flows.cancelling import request_stop
from alkstore_core._state.status import TaskStatus, read_outcomes
from alkstore_core._store.joined import JoinedStore
from alkstore_core._tasks.enqueuing.notices import warn_of_unknown_chain
from alkstore_core._tasks.refs.messages import ChainMessage
from alkstore_core._tasks.refs.published import ChainLookup
from alkstore_core._tasks.refs.waiters import wait_for_outcome
from alkstore_core._tasks.running.context import waiting_for
from alkstore_core._tasks.stores.destination import write_with_tx
from alkstore_core._tasks.stores.stores import call, call_sync
from alkstore_core.headers import is_ref
from alkstore_core.support.durations import check_duration_text, optional_seconds
from alkstore_core.support.frames import caller_place
from alkstore_core.support.shards import public_id

if TYPE_CHECKING:
    from datetime import timedelta

    from alkstore_core._state.chains import Latest
    from alkstore_core._store.records import Records
    from alkstore_core._tasks.refs.published import Timeout

T = TypeVar("T")

TRIES: Final = 2
"""A chain that has continued during this many tries in a row counts as running."""
PAUSE_S: Final = 0.05
"""The least seconds between two searches while `result` follows a quick chain."""


@frozen
class Chain:
    """A job and the successors that `CurrentJob.continue_with` has started, as one workflow.

    Get it from `TaskRef.chain`. The ref of the first job works for as long as the chain runs, and
    that of a later one while its job has a status. A call costs the same however long the chain is.
    """

    _start: Any  # A `TaskRef`, whose module imports this one.

    async def status(self) -> TaskStatus:
        """Return the status of the latest job. It is `finished` only once the chain has ended."""
        return await call(await self._start._home.open(), self._status)

    def status_sync(self) -> TaskStatus:
        """Call `status` from synchronous code."""
        return call_sync(self._start._home.open_sync(), self._status)

    async def result(self, timeout: float | timedelta | None = None) -> Any:
        """Wait for the job that has no successor, and return its result.

        Only that job's task needs `keep_result`. The errors are those of `TaskRef.result`.
        """
        store, end = await self._start._home.open(), _End(self, timeout)
        while True:
            is_live = await call(store, end.follow)
            await self._start._mode.before_result(end.ref)
            if not is_live:
                return await call(store, end.result)
            if not (isinstance(store, JoinedStore) and (await end.ref.status()).finished):
                with waiting_for(end.task):
                    await call(
                        store.original if isinstance(store, JoinedStore) else store, end.wait
                    )

    def result_sync(self, timeout: float | timedelta | None = None) -> Any:
        """Call `result` from synchronous code."""
        store, end = self._start._home.open_sync(), _End(self, timeout)
        while True:
            is_live = call_sync(store, end.follow)
            self._start._mode.before_result_sync(end.ref)
            if not is_live:
                return call_sync(store, end.result)
            if not (isinstance(store, JoinedStore) and end.ref.status_sync().finished):
                with waiting_for(end.task):
                    call_sync(store.original if isinstance(store, JoinedStore) else store, end.wait)

    @write_with_tx
    async def cancel(self, *, tx: object = None) -> bool:
        """Cancel the latest job, so that no other follows. Return false if the chain has ended.

        `tx` is as for `TaskRef.cancel`. If the id is unknown, return false, and without `tx` log a
        warning, because the chain may still run.
        """
        work = partial(self._cancel, caller_place())
        return bool(await self._start._cancel_with(work, tx, whole_chain=True))

    def cancel_sync(self, *, tx: object = None) -> bool:
        """Call `cancel` from synchronous code."""
        work = partial(self._cancel, caller_place())
        return bool(self._start._cancel_with_sync(work, tx, whole_chain=True))

    @write_with_tx
    async def send(self, topic: str, value: object = None, *, tx: object = None) -> bool:
        """Like `TaskRef.send`, but return false only if the chain has ended or closed the topic."""
        return bool(await self._start._send(ChainMessage, topic, value, tx))

    def send_sync(self, topic: str, value: object = None, *, tx: object = None) -> bool:
        """Call `send` from synchronous code."""
        return bool(self._start._send_sync(ChainMessage, topic, value, tx))

    @overload
    async def get(self, name: str, kind: type[T], /, timeout: Timeout = 0) -> T: ...
    @overload
    async def get(self, name: str, kind: Any = ..., /, timeout: Timeout = 0) -> Any: ...
    async def get(self, name: str, kind: Any = Any, /, timeout: Timeout = 0) -> Any:
        """Like `TaskRef.get`, but return the latest value that any of the jobs has published.

        An earlier job's value lasts as for that job, and at least until its successor has ended.
        """
        lookup, latest = self._start._lookup(ChainLookup, name, timeout), self._start
        if latest._mode.is_eager:  # It runs only the jobs that a test has touched.
            _, latest = await call(await latest._home.open(), self._find)
        return await latest._get(lookup, kind)

    @overload
    def get_sync(self, name: str, kind: type[T], /, timeout: Timeout = 0) -> T: ...
    @overload
    def get_sync(self, name: str, kind: Any = ..., /, timeout: Timeout = 0) -> Any: ...
    def get_sync(self, name: str, kind: Any = Any, /, timeout: Timeout = 0) -> Any:
        """Call `get` from synchronous code."""
        lookup, latest = self._start._lookup(ChainLookup, name, timeout), self._start
        if latest._mode.is_eager:
            _, latest = call_sync(latest._home.open_sync(), self._find)
        return latest._get_sync(lookup, kind)

    @property
    def _source(self) -> Any:
        return self._start._source

    async def _find(self, records: Records) -> tuple[Latest, Any]:
        """Return where the chain is, and the ref of its latest job."""
        start = self._start
        latest, task = await find_for_task(records.reader(), start._ref, start._expected)
        job_id = public_id(start._home.name, latest.ref) if latest.ref != start._ref else start.id
        return latest, type(start)(start._task if task else None, start._app, job_id)

    async def _status(self, records: Records) -> TaskStatus:
        for _ in range(TRIES):
            latest, ref = await self._find(records)
            if latest.is_moving:
                break
            status: TaskStatus = await ref._status(records)
            # A job that has gone since the search may have a successor.
            if not (status.finished and latest.goes_on) or status.state == "failed":
                return status
        return TaskStatus(state="running")

    async def _cancel(self, place: str, records: Records) -> bool:
        latest, ref = await self._find(records)
        if await ref._cancel(records):
            return True
        if not latest.queues and (await ref._status(records)).state == "unknown":
            warn_of_unknown_chain(place, self._start.id)
        if latest.goes_on:  # That job has just ended, perhaps with a successor.
            latest, ref = await self._find(records)
        if latest.goes_on and not await ref._cancel(records):
            async with records.transaction() as session:
                await request_stop(session, (latest.first,))
        return latest.goes_on


class _End:
    """One call of `Chain.result`, which waits for one job after another."""

    def __init__(self, chain: Chain, timeout: float | timedelta | None) -> None:
        check_duration_text("timeout", timeout)
        self._chain, self._seconds, self._began = chain, optional_seconds(timeout), time.monotonic()
        self._awaited: str | None = None
        self._has_waited = False
        self.ref, self.task = chain._start, ""

    async def follow(self, records: Records) -> bool:
        """Find the latest job, and return whether to wait for it."""
        latest, self.ref = await self._chain._find(records)
        # A job that still seems live after the wait has expired, or is not committed.
        if not latest.goes_on or latest.ref == self._awaited:
            return False
        self._awaited = latest.ref if latest.job else None
        self.task = self.ref._owner(latest.queue)[0]
        return True

    async def wait(self, records: Records) -> None:
        """Wait for that job to end."""
        if self._has_waited:
            if self._seconds_left() == 0:
                raise self._timeout()
            await asyncio.sleep(PAUSE_S)
        self._has_waited = True
        if await wait_for_outcome(records, self.task, self.ref._ref, self._seconds_left()) is None:
            raise self._timeout()

    async def result(self, records: Records) -> Any:
        """Return the result of the last job."""
        ref = self.ref
        name = ref._task.name if ref._task else await ref._task_name(records)
        if not is_ref(ref._ref):
            return ref._unpack(name, {})
        if (outcome := (await read_outcomes(records, name, [ref._ref])).get(ref._ref)) is None:
            raise self._timeout()
        return ref._unpack(name, outcome)

    def _seconds_left(self) -> float | None:
        if self._seconds is None:
            return None
        return max(0, self._began + self._seconds - time.monotonic())

    def _timeout(self) -> TimeoutError:
        start = self._chain._start.id
        return TimeoutError(f"the chain of job {start!r} is not finished after {self._seconds} s")
