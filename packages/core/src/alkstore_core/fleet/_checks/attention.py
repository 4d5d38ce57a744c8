"""The one list of findings that `Fleet`, the commands, the status page and the metrics show."""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING, Final

from alkstore_core._state.exclusion import run_all
from alkstore_core.errors import DatabaseError
from alkstore_core.fleet._checks.failures import check_setbacks
from alkstore_core.fleet._checks.queues import check_blocked, check_queues
from alkstore_core.fleet._checks.running import check_running
from alkstore_core.fleet._checks.schedules import check_schedules
from alkstore_core.fleet._checks.scope import Scope
from alkstore_core.fleet._checks.streams import check_streams
from alkstore_core.fleet._checks.workflows import check_workflows
from alkstore_core.fleet._findings import FleetFinding, Subject, worst_first
from alkstore_core.overview import overview

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Sequence

    from alkstore_core._store.store import Store
    from alkstore_core.fleet._values import WorkerInfo
    from alkstore_core.overview import Overview

    Check = Callable[[Scope], Awaitable[list[FleetFinding]]]

MAX_AGE_S: Final = 300
MAX_LAG: Final = 1000

_DATABASE: Final = Subject("database", "database")


async def list_findings(
    store: Store, seen: Overview, max_age: int, max_lag: int
) -> list[FleetFinding]:
    """Return all findings, worst first. A check that the database rejects is a finding too."""
    scope = await Scope.read(store, seen, max_age, max_lag)
    checks: tuple[Check, ...] = (
        *(check_queues, check_blocked, check_workflows, check_setbacks, check_running),
        *(check_streams, check_schedules, _check_engine),
    )
    results = await run_all(_guarded(check, scope) for check in checks)
    # Several checks can fail with the same error.
    return worst_first(dict.fromkeys(each for found in results for each in found), seen.at)


async def needs_attention(store: Store, seen: Overview) -> list[FleetFinding]:
    """Return the findings that are not minor, worst first."""
    found = await list_findings(store, seen, MAX_AGE_S, MAX_LAG)
    return [each for each in found if not each.is_minor]


async def _guarded(check: Check, scope: Scope) -> list[FleetFinding]:
    try:
        return await check(scope)
    except DatabaseError as error:
        code, text = "diagnose" if check is _check_engine else "overview", str(error)
        detail = f"a check could not run: {text}"
        return [
            FleetFinding(subject=_DATABASE, code=code, severity="error", text=text, detail=detail)
        ]


async def _check_engine(scope: Scope) -> list[FleetFinding]:
    return [
        FleetFinding(
            subject=_DATABASE,
            code=each.code,
            severity=each.severity,
            text=each.message,
            detail=each.message,
        )
        for each in await scope.store.diagnose()
    ]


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
