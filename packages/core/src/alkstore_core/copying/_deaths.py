"""Carry over which deaths have been reported, because the dead jobs get new ids in a copy."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from alkstore_core._state.deaths import HORIZON_TTL, horizon_key, marker
from alkstore_core._store.records import PAGE
from alkstore_core.copying._reader import number_of
from alkstore_core.headers import decode_headers, is_ref
from alkstore_core.spi import RecordWrite
from alkstore_core.spi.compat.adapter import optional
from alkstore_core.support.stored_names import REF_HEADER

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core.spi import Record, Session


async def copy_reports(
    source: Session, target: Session, dead: Sequence[Record], new_ids: Sequence[int]
) -> None:
    """Write the markers of these dead jobs under their new ids, and their queues' horizons."""
    moved = {
        _marker(job, number_of(job.position)).key: _marker(job, new_id)
        for job, new_id in zip(dead, new_ids, strict=True)
    }
    wanted = [*moved, *{horizon_key(str(job.fields["queue"])) for job in dead}]
    for start in range(0, len(wanted), PAGE):
        if found := await optional(source).get_records(wanted[start : start + PAGE]):
            await optional(target).put_records(
                [moved.get(each.key) or RecordWrite(*each[:3], HORIZON_TTL) for each in found]
            )


def _marker(job: Record, job_id: int) -> RecordWrite:
    fields: Any = job.fields
    ref = (decode_headers(fields["headers"]) or {}).get(REF_HEADER, "")
    return marker(ref if is_ref(ref) else "", job_id, fields["created_at"])
