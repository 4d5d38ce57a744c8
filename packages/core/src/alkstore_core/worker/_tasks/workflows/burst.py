"""Resume workflows and groups for a burst worker, which exits when no work is left."""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core._state.flows import layout
from alkstore_core._state.flows.releasing import released_in
from alkstore_core._state.waits import locate_waits
from alkstore_core.support.stored_names import ACTIVE_PREFIX
from alkstore_core.worker._tasks.workflows.deploys import Deploys
from alkstore_core.worker._tasks.workflows.watcher import Watcher

if TYPE_CHECKING:
    from collections.abc import Mapping

    from alkstore_core._store.records import Records
    from alkstore_core.tasks._definition.definition import Definition


async def resume_all(records: Records, tasks: Mapping[str, Definition]) -> set[str]:
    """Make ready all the waiting workflow jobs and group jobs that can now continue.

    Return the queues that have jobs waiting only for their group's rate limit.
    """
    await Deploys(records, lambda: tasks).resume_all()
    await Watcher(records).catch_up(sweep=True)
    states = [state async for state in records.scan(ACTIVE_PREFIX + layout.GROUP)]
    found = await locate_waits(records, (ref for state in states for ref in released_in(state)))
    return {e.job.queue for e in found.values() if e.waits_for("group", states[0].read_at)}
