"""The records that tell an operator about a workflow's failures. No replay depends on them."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

from alkstore_core._state import keys
from alkstore_core._store.job_records import layout
from alkstore_core._store.records import record, ref_of
from alkstore_core.spi import RecordWrite
from alkstore_core.support.stored_names import DEAD_END_PART, FAILED_BRANCH_PREFIX

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from alkstore_core._store.records import Records
    from alkstore_core.spi import Settlement
    from alkstore_core.values import Job


def with_failed_branches(
    settlement: Settlement, ref: str, failures: Mapping[str, str | None]
) -> Settlement:
    """List a job as waiting with these failed branches. If there are none, remove its entry."""
    key = FAILED_BRANCH_PREFIX + ref
    if not failures:
        return settlement._replace(deletions=(*settlement.deletions, (key, ref)))
    value = json.dumps([*next(iter(failures.items())), len(failures)])
    # With the shortest TTL, the record is pruned soon after its job is gone.
    return settlement._replace(records=(*settlement.records, RecordWrite(key, value, ref, 1, ref)))


def with_death(settlement: Settlement, job: Job, dead_end: str | None) -> Settlement:
    """Note a workflow's death. It raised the failure of `dead_end`, which a redrive keeps."""
    if dead_end is not None:
        write = record(_dead_end_key(job), [job.id, dead_end], keys.SHORT_TTL, ref_of(job))
        settlement = settlement._replace(records=(*settlement.records, write))
    return with_failed_branches(settlement, ref_of(job), {})


async def read_dead_ends(records: Records, jobs: Iterable[Job | None]) -> dict[int, str]:
    """Return, by job id, the checkpoint whose saved failure a redrive would only raise again."""
    ids = {_dead_end_key(j): j.id for j in jobs if j and j.died_at is not None and ref_of(j)}
    found = {ids[each.key]: json.loads(each.value) async for each in records.get_many(list(ids))}
    # A redrive changes the id, so a record with another id is from an earlier death.
    return {job_id: name for job_id, (died_as, name) in found.items() if died_as == job_id}


def _dead_end_key(job: Job) -> str:
    return f"{layout.steps(ref_of(job))}{DEAD_END_PART}"
