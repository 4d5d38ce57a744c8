"""List suspended jobs under the version of their code, so that a deploy can find them."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Final

from alkstore_core._state import keys
from alkstore_core._state.waits import locate_waits
from alkstore_core._store.job_records import layout
from alkstore_core._store.records import PAGE, record
from alkstore_core.support.stored_names import CODE_PREFIX, STEP_PREFIX, WAITS_LISTED_KEY

if TYPE_CHECKING:
    from alkstore_core._store.records import Records
    from alkstore_core.spi import RecordWrite, StoredRecord

_UNVERSIONED: Final = "0.3"
"""The version of a wait that stores none. It is part of stored keys, and no worker runs it."""


def listing(queue: str, version: str, ref: str, prefix: str = CODE_PREFIX) -> RecordWrite:
    """Build the record that lists a job as suspended by a version of its task's code."""
    return record(f"{prefix}{keys.digest(queue)}/{version}/{ref}", None, keys.SHORT_TTL, ref)


def version_in(wait: StoredRecord) -> str:
    """Return the version of the code that has suspended a job, from the record of its wait."""
    return str(json.loads(wait.value).get("version", _UNVERSIONED))


async def list_unversioned_waits(records: Records) -> None:
    """Migrate a store once, by listing the waits that have neither a version nor a listing.

    The marker is written last, so an interrupted migration is repeated. Several workers can run it
    at the same time.
    """
    if await records.get(WAITS_LISTED_KEY):
        return
    after = ""
    while page := await records.reader().scan_previews(STEP_PREFIX, after, PAGE, 1):
        after = page[-1].record.key
        waits = [each.key for each, _ in page if each.key == layout.wait(each.owner or "")]
        await _list_unversioned(records, waits)
    await (await records.writer()).put_records((record(WAITS_LISTED_KEY, None),))


async def _list_unversioned(records: Records, wait_keys: list[str]) -> None:
    waits = records.get_many(wait_keys)
    refs = [each.owner or "" async for each in waits if version_in(each) == _UNVERSIONED]
    if found := await locate_waits(records, refs):
        writes = [listing(job.queue, _UNVERSIONED, ref) for ref, (job, _) in found.items()]
        await (await records.writer()).put_records(writes)
