"""Make clean-ups wait for a job that still runs although it has no claim.

`Queue.cancel` stores leases in place of the claim that it deletes. The job's worker renews them,
and deletes them when the attempt has ended. If its event loop is blocked, the stand-in renews them.
"""

from __future__ import annotations

import contextlib
import logging
import math
from typing import TYPE_CHECKING, cast

from alkstore_core._store.job_records import layout
from alkstore_core._store.job_records.clean_ups import claim_leases
from alkstore_core._store.process.timers import Alarm, Retrier
from alkstore_core._store.runtime.stand_in import STAND_IN
from alkstore_core.errors import Closed, DatabaseError
from alkstore_core.support.job_calls import is_running
from alkstore_core.support.logs import event
from alkstore_core.support.outages import OutageLog

if TYPE_CHECKING:
    from alkstore_core._execution.executor import TaskExecutor
    from alkstore_core._store.records import Records
    from alkstore_core._worker.state import Run
    from alkstore_core.spi import Engine, RecordWrite, Session

_log = logging.getLogger("alkstore_core.worker.tasks")


def _may_be_undone(run: Run) -> bool:
    """Return whether a clean-up, of the job or of an ancestor, could have to wait for its code."""
    task = cast("TaskExecutor", run.route.executor).task
    return task.is_workflow or layout.parent_of(run.job) is not None


class ClaimLeases:
    """The leases of those of a worker's started `runs` that have lost their claims.

    It is also a `Holder` for the stand-in.
    """

    def __init__(self, records: Records, runs: set[Run]) -> None:
        self._records = records
        self._runs = runs
        self._is_closed = False
        self._alarm = Alarm(records.store)
        self._renew_at: dict[Run, float] = {}
        self._stood_in: dict[Run, float] = {}
        """Like `_renew_at`, but after the stand-in's renewals."""
        self._obsolete: set[RecordWrite] = set()

    def keep(self, run: Run) -> None:
        """Renew the leases of a running job until `end`."""
        if _may_be_undone(run):
            self._renew_at.setdefault(run, -math.inf)
            self._alarm.ring()

    def end(self, run: Run) -> None:
        """Delete the leases of a job whose attempt has ended."""
        if _may_be_undone(run):
            self._renew_at.pop(run, None)
            self._stood_in.pop(run, None)
            self._obsolete.update(claim_leases(run.job, 1))
            self._alarm.ring()

    async def run(self) -> None:
        """Renew and delete leases until cancelled."""
        text = "cannot report the jobs that run without a claim, retrying: %s"
        retrier = Retrier(
            OutageLog(self._records.runtime.outages, _log, event("tasks.refused"), text)
        )
        STAND_IN.serve(self, self._records.runtime.engine)
        try:
            while True:
                await self._alarm.wait(min(self._renew_at.values(), default=None))
                await retrier.call(self._update)
        finally:
            self._is_closed = True

    async def close(self) -> None:
        """Update the leases once more. Those of jobs that still run are left to the stand-in."""
        with contextlib.suppress(DatabaseError, Closed):
            await self._update()

    def is_done(self) -> bool:
        """Return whether the worker has stopped, and so has the code of these jobs."""
        return self._is_closed and not self._running()

    def is_late(self, now: float) -> bool:
        """Return whether less than half of a lease may be left."""
        return any(
            now > self._due(run) + run.job.visibility_timeout_s / 6 for run in self._running()
        )

    def defer(self, engine: Engine) -> bool:  # noqa: ARG002
        """Return false, because records cannot be renewed without the write lock."""
        return False

    async def renew(self, session: Session) -> None:
        """Renew the leases from the stand-in's thread."""
        for run in self._running():
            sent_at, seconds = self._records.store.mark(), run.job.visibility_timeout_s
            await session.put_records(claim_leases(run.job, seconds))
            self._stood_in[run] = sent_at + seconds / 3

    def _due(self, run: Run) -> float:
        return max(self._renew_at.get(run, -math.inf), self._stood_in.get(run, -math.inf))

    def _running(self) -> list[Run]:
        """Return the jobs whose code runs, although the worker or stand-in has lost their claim."""
        refused = [run for run in self._runs.copy() if run.claim is None and _may_be_undone(run)]
        return [
            run
            for run in {*self._renew_at.copy(), *refused}
            if is_running(run.task) or run.calls.are_running()
        ]

    async def _update(self) -> None:
        records, obsolete = self._records, set(self._obsolete)
        await records.discard(sorted({(each.key, each.version) for each in obsolete}))
        self._obsolete -= obsolete
        for run, due in list(self._renew_at.items()):
            if due <= (sent_at := records.store.mark()):
                seconds = run.job.visibility_timeout_s
                await (await records.writer()).put_records(claim_leases(run.job, seconds))
                if run in self._renew_at:
                    self._renew_at[run] = sent_at + seconds / 3
