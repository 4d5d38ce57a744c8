"""The part of `SyncFleet` that searches jobs, runs them again, and acts on all matches."""

# ruff: noqa: A002 - `all` is named like the command's flag.
from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Unpack

from alkstore_core.fleet._search import TIMEOUT_S
from alkstore_core.sync._fleet_access import SyncFleetAccess

if TYPE_CHECKING:
    from alkstore_core.fleet import BulkResult, JobFilter, JobSummary
    from alkstore_core.fleet._bulk import Action
    from alkstore_core.fleet._filter import Filters


class SyncFleetSearch(SyncFleetAccess):
    """The methods of `SyncFleet` that take filters."""

    def search(
        self,
        where: JobFilter | None = None,
        /,
        *,
        limit: int = 50,
        after: JobSummary | str | None = None,
        timeout: float | None = TIMEOUT_S,
        **filters: Unpack[Filters],
    ) -> list[JobSummary]:
        """Find waiting, running, dead and finished jobs, the most recently enqueued first."""
        call = partial(self._fleet.search, limit=limit, after=after, timeout=timeout, **filters)
        return self._store.call(call, where)

    def rerun(self, ref: str) -> str:
        """Enqueue a new job with the call of a finished or dead job, and return its id."""
        return self._store.call(self._fleet.rerun, ref)

    def count_matching(
        self,
        where: JobFilter | None = None,
        /,
        *,
        action: Action | None = None,
        timeout: float | None = None,
        **filters: Unpack[Filters],
    ) -> int:
        """Count the matching jobs, or those of them that an action applies to."""
        call = partial(self._fleet.count_matching, action=action, timeout=timeout, **filters)
        return self._store.call(call, where)

    def cancel_matching(
        self, where: JobFilter | None = None, /, *, all: bool = False, **filters: Unpack[Filters]
    ) -> BulkResult:
        """Cancel each matching job that is waiting or running, as `cancel` does."""
        return self._store.call(partial(self._fleet.cancel_matching, all=all, **filters), where)

    def run_now_matching(
        self, where: JobFilter | None = None, /, *, all: bool = False, **filters: Unpack[Filters]
    ) -> BulkResult:
        """Make each matching job ready that waits for a delay or a retry, as `run_now` does."""
        return self._store.call(partial(self._fleet.run_now_matching, all=all, **filters), where)

    def redrive_matching(
        self, where: JobFilter | None = None, /, *, all: bool = False, **filters: Unpack[Filters]
    ) -> BulkResult:
        """Redrive each matching dead job, oldest first."""
        return self._store.call(partial(self._fleet.redrive_matching, all=all, **filters), where)

    def rerun_matching(
        self, where: JobFilter | None = None, /, *, all: bool = False, **filters: Unpack[Filters]
    ) -> BulkResult:
        """Call `rerun` for each matching finished or dead job of a task, oldest first."""
        return self._store.call(partial(self._fleet.rerun_matching, all=all, **filters), where)

    def delete_finished(
        self, where: JobFilter | None = None, /, *, all: bool = False, **filters: Unpack[Filters]
    ) -> BulkResult:
        """Delete the matching kept jobs with their errors and results. Dead jobs stay."""
        return self._store.call(partial(self._fleet.delete_finished, all=all, **filters), where)

    def delete_dead_matching(
        self, where: JobFilter | None = None, /, *, all: bool = False, **filters: Unpack[Filters]
    ) -> BulkResult:
        """Delete each matching dead job permanently. One that is redriven meanwhile is skipped."""
        delete = partial(self._fleet.delete_dead_matching, all=all, **filters)
        return self._store.call(delete, where)
