"""Update the worker list and the job statistics after a worker process has died."""

from __future__ import annotations

import json
import platform
from collections import defaultdict
from typing import TYPE_CHECKING, Final
from weakref import WeakKeyDictionary

from alkstore_core._attempts.outcomes import Setback
from alkstore_core._job_records.history import CRASHED
from alkstore_core._state.statistics.failures import error_key
from alkstore_core._state.statistics.history import Totals, contribution
from alkstore_core._state.statistics.minutes import MINUTE
from alkstore_core._state.statistics.setbacks import SUPERVISOR
from alkstore_core._store.records import OptionalRecords, new_id
from alkstore_core.support.stored_names import WORKER_PREFIX
from alkstore_core.worker._loop.reporting.recent import RecentCounts
from alkstore_core.worker._loop.reporting.setbacks import Setbacks

if TYPE_CHECKING:
    from collections.abc import Iterable

    from alkstore_core.store import Store
    from alkstore_core.values import Job

_setbacks: Final[WeakKeyDictionary[Store, Setbacks]] = WeakKeyDictionary()
"""What a supervisor reports for all its dead processes, so that a crash loop has one record."""


async def report_crash(store: Store, pid: int, jobs: Iterable[Job]) -> None:
    """Remove a dead local process from the worker list, and count its attempts as failed."""
    records = OptionalRecords(store)
    queues: dict[str, Totals] = defaultdict(Totals)
    setbacks, mark = _setbacks.setdefault(store, Setbacks(defaultdict(Totals))), store.mark()
    for job in jobs:
        is_dead = job.attempts >= job.max_attempts
        setback = Setback("failed", CRASHED, error_key(job))
        queues[job.queue].add(Totals(failed=1, dead=int(is_dead)))
        setbacks.failed(job.queue, job, setback, mark, is_final=is_dead)
        if is_dead:
            setbacks.died(job.queue, setback, mark)
    setbacks.collect(mark)
    async for stored in records.scan(WORKER_PREFIX):
        value = json.loads(stored.value)
        if (value["host"], value["pid"]) == (platform.node(), pid):
            await (await records.writer()).delete_record(stored.key, None)
    if queues:
        now = await store.now()
        write = contribution(now - now % MINUTE, new_id(), queues)
        report = setbacks.record(store.mark(), now, SUPERVISOR, RecentCounts())
        await (await records.writer()).put_records((write, report))
