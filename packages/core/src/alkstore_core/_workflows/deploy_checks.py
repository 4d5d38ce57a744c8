"""Preserve a workflow's wait during a *deploy check*, a replay that tries out new code.

The wait is copied into the job's `step/REF/wait` record, in the commit that ends it early. If the
new code fails before it gets further than the old code, the job goes back to that wait.
"""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

from alkstore_core._state import keys
from alkstore_core._state.waits import identity
from alkstore_core._store.records import record
from alkstore_core.spi import Topic, Wait, WaitEnd

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core._store.records import Records
    from alkstore_core.spi import RecordWrite, StoredRecord
    from alkstore_core.values import Job


async def begin_checks(records: Records, waiting: Sequence[tuple[Job, Wait, StoredRecord]]) -> int:
    """End the waits that have not changed since they were read. Return how many have ended."""
    ends = []
    async with records.transaction() as session:
        for job, wait, listed in sorted(waiting, key=lambda each: each[0].id):
            check = {"wait": wait, "run": [job.created_at, job.attempts]}
            if await session.swap_record(rewritten(listed, check=check), listed.version):
                # Keep `run_at` different from `created_at`, which `may_be_check` relies on.
                run_at = job.created_at - 1 if listed.read_at <= job.created_at else None
                ends.append(WaitEnd(job.queue, job.id, job.run_at, run_at))
        wake = [Topic("queue", queue) for queue in sorted({end.queue for end in ends})]
        return await session.end_waits(ends, wake=wake) if ends else 0


def may_be_check(job: Job) -> bool:
    """Return whether a run may be a deploy check. That is false if its job was never delayed."""
    return job.run_at != job.created_at


def check_in(listed: StoredRecord | RecordWrite | None, job: Job) -> Wait | None:
    """Return the wait that a deploy has ended early, given a claimed job and its wait record."""
    check = None if listed is None else json.loads(listed.value).get("check")
    if check is None or check["run"] != identity(job)["run"]:
        return None
    wait = Wait(*check["wait"])
    # A held job has no wait to go back to, so its run is an ordinary one.
    return wait if wait.reason != "held" and (wait.until or 0) > (job.claimed_at or 0) else None


def rewritten(listed: StoredRecord | RecordWrite, **fields: Any) -> RecordWrite:
    """Return a wait record with some fields changed."""
    return record(listed.key, json.loads(listed.value) | fields, keys.SHORT_TTL, listed.owner)
