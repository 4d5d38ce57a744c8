"""Delay a claimed job if starting it would violate its group's order or rate limit."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

from alkstore_core._state.exclusion import run_all
from alkstore_core._state.flows.group_options import rate_of
from alkstore_core._state.flows.releasing import is_released, released_in
from alkstore_core._state.limits import Limiter
from alkstore_core._state.waits import wait_settlement
from alkstore_core._store.job_records import layout
from alkstore_core.errors import DatabaseError
from alkstore_core.support.stored_names import ACTIVE_PREFIX

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core._state.flows.releasing import ReleasedIds
    from alkstore_core._state.limits import Limits
    from alkstore_core._store.records import Records
    from alkstore_core._worker.state import Run
    from alkstore_core.spi import RecordWrite, Settlement


async def not_released(
    records: Records, runs: Sequence[Run], released_ids: ReleasedIds
) -> dict[Run, Settlement]:
    """Find the claimed jobs that may not start yet because their group has not reached them.

    Return a settlement for each, which delays the job and adds it to its group's list of waiting
    jobs. A redriven job, for example, is ready at first and has to wait like this.
    """
    unknown = [run for run in runs if not released_ids.take(run.job)]
    groups = {run: group for run in unknown if (group := layout.group_of(run.job.headers))}
    if not groups:
        return {}
    keys = [ACTIVE_PREFIX + group for group in set(groups.values())]
    states = await records.reader().get_records(keys)
    released = {layout.subject_in(state.key): released_in(state) for state in states}
    return {
        run: _parked(run, group, layout.place(group, run.ref, run.job.id))
        for run, group in groups.items()
        if not is_released(released.get(group, {}), run.job)
    }


class GroupRates:
    """Counts the starts of claimed jobs against their groups' rate limits."""

    def __init__(self, records: Records) -> None:
        self._records = records
        self.reserved: dict[Run, Limiter] = {}
        self._unconfirmed: dict[Limiter, str] = {}

    async def over_limit(self, runs: Sequence[Run]) -> dict[Run, Settlement]:
        """Reserve a start for each job under its group's rate limit. Call `started` afterwards.

        Return a settlement for each job that exceeds its limit, which delays that job.
        """
        limited: dict[Limits, list[Run]] = {}
        for run in runs:
            if limits := rate_of(run.job):
                limited.setdefault(limits, []).append(run)
        parked: dict[Run, Settlement] = {}

        async def reserve(limits: Limits, some: list[Run]) -> None:
            limiter = Limiter(self._records, limits)
            try:
                count = await limiter.admit([run.ref for run in some])
            except DatabaseError:
                # The reservation may yet take effect, so the next `confirm` tries to free it.
                self._unconfirmed[limiter] = layout.group_of(some[0].job.headers) or ""
                raise
            self.reserved.update(dict.fromkeys(some, limiter))
            for run in some[count:]:
                parked[run] = _parked(run, layout.group_of(run.job.headers) or "")

        if limited:
            await run_all(reserve(limits, some) for limits, some in limited.items())
        return parked

    def started(self, run: Run, *, really: bool) -> bool:
        """Note whether a job has really started. Return whether `confirm` must save that."""
        if limiter := self.reserved.pop(run, None):
            limiter.started(run.ref, really=really)
            self._unconfirmed[limiter] = layout.group_of(run.job.headers) or ""
        return limiter is not None

    async def confirm(self) -> set[str]:
        """Save how many jobs really started, freeing unused reservations. Return their groups."""
        limiters, self._unconfirmed = self._unconfirmed, {}
        try:
            await run_all(limiter.close() for limiter in limiters)
        except asyncio.CancelledError:
            self._unconfirmed |= limiters  # A worker that stops calls this once more.
            raise
        return set(limiters.values())


def _parked(run: Run, group: str, *records: RecordWrite) -> Settlement:
    return wait_settlement(run.handle, "group", *records, layout.watch(group))
