"""Update the worker list and the job statistics after a worker process has died."""

from __future__ import annotations

import json
import platform
from collections import defaultdict
from typing import TYPE_CHECKING

from alkstore_core._state.statistics.history import Totals, contribution
from alkstore_core._state.statistics.minutes import MINUTE
from alkstore_core._store.records import OptionalRecords, new_id
from alkstore_core.support.stored_names import WORKER_PREFIX

if TYPE_CHECKING:
    from collections.abc import Iterable

    from alkstore_core.store import Store
    from alkstore_core.values import Job


async def report_crash(store: Store, pid: int, jobs: Iterable[Job]) -> None:
    """Remove a dead local process from the worker list, and count its attempts as failed."""
    records = OptionalRecords(store)
    queues: dict[str, Totals] = defaultdict(Totals)
    for job in jobs:
        queues[job.queue].add(Totals(failed=1, dead=int(job.attempts >= job.max_attempts)))
    async for stored in records.scan(WORKER_PREFIX):
        value = json.loads(stored.value)
        if (value["host"], value["pid"]) == (platform.node(), pid):
            await (await records.writer()).delete_record(stored.key, None)
    if queues:
        now = await store.now()
        write = contribution(now - now % MINUTE, new_id(), queues)
        await (await records.writer()).put_records((write,))
