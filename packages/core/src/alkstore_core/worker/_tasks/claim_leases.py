"""Delete the leases with which `Queue.cancel` makes clean-ups wait for a running job."""

from __future__ import annotations

import contextlib
import logging
from typing import TYPE_CHECKING

from alkstore_core._job_records import layout
from alkstore_core._job_records.clean_ups import claim_leases
from alkstore_core._process.timers import Alarm, Retrier
from alkstore_core.errors import Closed, DatabaseError
from alkstore_core.support.logs import event
from alkstore_core.support.outages import OutageLog

if TYPE_CHECKING:
    from alkstore_core._store.records import Records
    from alkstore_core.spi import RecordWrite
    from alkstore_core.tasks._definition.definition import Definition
    from alkstore_core.values import Job

_log = logging.getLogger("alkstore_core.worker.tasks")


def may_be_undone(task: Definition, job: Job) -> bool:
    """Return whether a clean-up, of the job or of an ancestor, could have to wait for its code."""
    return task.is_workflow or layout.parent_of(job) is not None


class ClaimLeases:
    """Deletes the leases of one worker's deleted jobs, once their attempts have ended."""

    def __init__(self, records: Records) -> None:
        self._records = records
        self._alarm = Alarm(records.store)
        self._obsolete: set[RecordWrite] = set()

    def end_claim(self, job: Job) -> None:
        """Delete the leases that `Queue.cancel` stores if it deletes a job during its attempt."""
        self._obsolete.update(claim_leases(job, 1))
        self._alarm.ring()

    async def run(self) -> None:
        """Delete leases until cancelled."""
        outages, text = (
            self._records.runtime.outages,
            "cannot report that a deleted job has stopped, retrying: %s",
        )
        retrier = Retrier(OutageLog(outages, _log, event("tasks.refused"), text))
        while True:
            await self._alarm.wait()
            await retrier.call(self._update)

    async def close(self) -> None:
        """Delete the leases once more."""
        with contextlib.suppress(DatabaseError, Closed):
            await self._update()

    async def _update(self) -> None:
        obsolete = set(self._obsolete)
        await self._records.discard(sorted({(each.key, each.version) for each in obsolete}))
        self._obsolete -= obsolete
