"""The findings that the lists of workers mark a process with."""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING

from alkstore_core.errors import DatabaseError
from alkstore_core.fleet._attention import MAX_AGE_S, MAX_LAG
from alkstore_core.fleet._failure_checks import check_setbacks
from alkstore_core.fleet._scope import Scope
from alkstore_core.overview import overview

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core.fleet._findings import FleetFinding
    from alkstore_core.fleet._values import WorkerInfo
    from alkstore_core.store import Store


async def findings_by_worker(
    store: Store, workers: Sequence[WorkerInfo]
) -> dict[str, list[FleetFinding]]:
    """Return the findings that name a process as their cause, by `WorkerInfo.id`."""
    named: dict[str, list[FleetFinding]] = {}
    # The overview counts every queue, which is not worth it while no worker has failed.
    if all(worker.last_failed_at is None for worker in workers):
        return named
    # A role may list the workers without being able to count jobs. `doctor` reports such errors.
    with contextlib.suppress(DatabaseError):
        scope = await Scope.read(store, await overview(store), MAX_AGE_S, MAX_LAG)
        for each in await check_setbacks(scope):
            for worker_id in each.workers:
                named.setdefault(worker_id, []).append(each)
    return named
