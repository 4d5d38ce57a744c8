"""Enqueue a job that has a new key, without a transaction of its own.

Only an absent record is handled here. Core decides whether an existing one still holds its key.
"""

from __future__ import annotations

from itertools import compress
from typing import TYPE_CHECKING, Final

from alkstore_core.sql.ops import batching, records

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core.jobspec import JobSpec
    from alkstore_core.spi import FollowUp, RecordWrite
    from alkstore_core.sql.op import Op

    _Call = tuple[FollowUp, RecordWrite]


def insert_with_new_key(job: FollowUp, key: RecordWrite) -> Op[bool]:
    """Store the key's record and the job. If the record exists, store nothing and return false."""
    return (yield from _insert_together([(job, key)]))[0]


def _insert_together(calls: Sequence[_Call]) -> Op[list[bool]]:
    """Run several calls for one queue. If keys repeat, only the first call is tried."""
    firsts: dict[str, int] = {}
    for index, (_, key) in enumerate(calls):
        firsts.setdefault(key.key, index)
    added = yield from records.add_records_or_lock([calls[index][1] for index in firsts.values()])
    is_new = [key.key in added and firsts[key.key] == i for i, (_, key) in enumerate(calls)]
    if added:
        yield from batching.insert_together(list(map(_as_insert, compress(calls, is_new))))
    return is_new


def _as_insert(call: _Call) -> tuple[str, Sequence[bytes], JobSpec]:
    job, _ = call
    return job.queue, (job.payload,), job.spec


MERGE: Final = batching.Merge(
    lambda call: call[0].queue, _insert_together, lambda call: batching.jobs_size(_as_insert(call))
)
