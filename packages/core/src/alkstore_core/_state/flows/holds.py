"""The stored state of a held job: a workflow that waits until its code or its data is corrected.

The job waits for the reason `held`, without a time limit. Its `last_error` starts with `PREFIX`.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Final, NamedTuple

from alkstore_core._state import keys
from alkstore_core._state.waits import locate_waits, read_waits
from alkstore_core._store.job_records import layout
from alkstore_core._store.records import ref_of
from alkstore_core.spi import RecordWrite
from alkstore_core.support.stored_names import CHANGES_PART, HELD_PREFIX

if TYPE_CHECKING:
    from collections.abc import Iterable

    from alkstore_core._store.records import Records
    from alkstore_core.spi import Settlement
    from alkstore_core.values import Job

PREFIX: Final = "held: "
COUNTED: Final = 1000
"""The most held jobs of one queue that `list_held` returns."""


class Hold(NamedTuple):
    """Why a job is held."""

    reason: str
    ends_with_deploy: bool
    """False if another run may repeat an effect, so that only an operator may start it."""


def changes_key(ref: str, part: str = CHANGES_PART) -> str:
    """Return the key of a record of mismatches, by default those that `job.changed` excused."""
    return f"{layout.steps(ref)}{part}"


def with_hold(settlement: Settlement, job: Job) -> Settlement:
    """List a job as held."""
    ref = ref_of(job)
    # With the shortest TTL, the record is pruned soon after its job is gone.
    listed = RecordWrite(_prefix(job.queue) + ref, "null", ref, 1, ref)
    return settlement._replace(records=(*settlement.records, listed))


def without_hold(settlement: Settlement, job: Job) -> Settlement:
    """Note that a job which was held has got further."""
    ref = ref_of(job)
    if settlement.action == "release" and settlement.error is None:
        settlement = settlement._replace(error=ended_hold(job))
    return settlement._replace(deletions=(*settlement.deletions, (_prefix(job.queue) + ref, ref)))


def ended_hold(job: Job) -> str | None:
    """Return what replaces a last error that describes a hold. An engine cannot remove it."""
    return f"no longer {job.last_error}" if (job.last_error or "").startswith(PREFIX) else None


async def held_among(records: Records, jobs: Iterable[Job], now: int) -> set[str]:
    """Return the refs of those jobs that are held. Usually this needs no query."""
    refs = [ref_of(job) for job in jobs if (job.last_error or "").startswith(PREFIX)]
    return {ref_of(job) for job in await _verified(records, filter(None, refs), now)}


async def list_held(records: Records, queues: Iterable[str]) -> dict[str, list[Job]]:
    """Return up to `COUNTED` held jobs, without payloads, for each stored queue that has any."""
    prefixes = {queue: _prefix(queue) for queue in queues}
    firsts = await records.reader().scan_prefixes([*prefixes.values()], COUNTED) if prefixes else []
    pages, found = dict(zip(prefixes, firsts, strict=True)), defaultdict(list)
    while listed := [each for page in pages.values() for each in page]:
        for job in await _verified(records, [e.owner or "" for e in listed], listed[0].read_at):
            found[job.queue].append(job)
        # Read on only where the listings of jobs that are no longer held may hide others.
        pages = {
            queue: await records.reader().scan_records(prefixes[queue], page[-1].key, COUNTED)
            for queue, page in pages.items()
            if len(page) == COUNTED > len(found[queue])
        }
    return {q: sorted(found[q], key=lambda job: job.id)[:COUNTED] for q in prefixes if found[q]}


async def _verified(records: Records, refs: Iterable[str], now: int) -> list[Job]:
    """Return the jobs whose wait is a hold. A job's listing and last error can outlast that."""
    located = await locate_waits(records, refs)
    waits = await read_waits(records, located.values(), now)
    return [located[ref].job for ref, wait in waits.items() if wait.reason == "held"]


def _prefix(queue: str) -> str:
    return f"{HELD_PREFIX}{keys.digest(queue)}/"
