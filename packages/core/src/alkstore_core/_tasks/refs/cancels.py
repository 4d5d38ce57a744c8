"""Cancel a job, or a chain's latest job, in the application's transaction.

Workers cancel the job's descendants after the commit, so the transaction stays short.
"""

# ruff: noqa: SLF001 - refs and transaction handles are internal to core.
from __future__ import annotations

from typing import TYPE_CHECKING, Any

from alkstore_core._state.chains import Latest, find_for_task
from alkstore_core._state.flows.cancelling import request_stop
from alkstore_core._state.status import cancel_in
from alkstore_core._store.handles import async_handle
from alkstore_core._store.job_records.cancellation import Cancellation
from alkstore_core._store.job_records.ids import inbox_of
from alkstore_core.headers import is_ref

if TYPE_CHECKING:
    from alkstore_core._store.records import Records
    from alkstore_core.spi import Session


class Cancel:
    """One call of `cancel(tx=...)`. `ref` is a `TaskRef`, and `target` a transaction handle."""

    def __init__(self, ref: Any, target: Any, *, whole_chain: bool) -> None:
        self._ref, self._whole_chain = ref, whole_chain
        self._runtime = async_handle(target)._runtime
        self._unseen: Latest | None = None

    async def write(self, session: Session) -> bool | None:
        """Return whether there was a job to cancel, or `None` if `find_unseen` must answer that."""
        # Write first, even nothing: SQLite cannot upgrade a transaction that began by reading.
        await session.add_or_lock_records(())
        latest = self._unseen or await self._find(session)
        if not latest.goes_on:
            return (
                None if is_ref(latest.ref) and await session.has_job(latest.ref) is None else False
            )
        if latest.job is not None and self._unseen is None:
            ttl, keep = self._retention(latest)
            cancellation = await Cancellation.prepare(self._runtime, (latest.job,), keep, session)
            if await cancel_in(session, latest.job, ttl, cancellation) is not None:
                return True
            if not self._whole_chain:
                return False
        # This transaction cannot reach the job or its successor, so leave it to the workers.
        await request_stop(session, (latest.ref,), latest.first)
        return True

    async def find_unseen(self, records: Records) -> bool:
        """Look for a job that is newer than the transaction's snapshot. If so, `write` again."""
        self._unseen = await self._find(records.reader())
        if self._unseen.job is not None:
            self._retention(self._unseen)
        return self._unseen.goes_on

    async def _find(self, session: Session) -> Latest:
        ref = self._ref._ref
        if self._whole_chain:
            latest, _ = await find_for_task(session, ref, self._ref._expected)
            if latest.job is not None:
                await session.locate_latest(latest.ref)  # This raises if the snapshot is outdated.
            return latest
        job = await session.locate_latest(ref) if is_ref(ref) else None
        return Latest(inbox_of(job) if job else ref, ref, job)

    def _retention(self, latest: Latest) -> Any:
        # A chain may go on with any task, and `find_for_task` has checked where it began.
        owner = (
            type(self._ref)(None, self._ref._app, self._ref.id) if self._whole_chain else self._ref
        )
        return owner._retention(latest.job)
