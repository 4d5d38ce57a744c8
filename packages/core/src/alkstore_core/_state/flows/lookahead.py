"""Release a group's next job in the commit that acknowledges the job before it.

A released job whose `group_concurrency` is 1 is alone in its group's record, and nothing can change
that record until the job ends. So the job's claim is a lock on the record, and its acknowledgement
can overwrite it without a compare-and-swap.

The next job comes from an earlier read of the line. That keeps the order: any job that committed
before it was enqueued is ahead of it in that read. It may have been cancelled or locked since, and
an engine may not make it ready. The acknowledgement's watch repairs all of these.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from alkstore_core._state.flows.group_options import concurrency_of
from alkstore_core._state.status import is_sent
from alkstore_core._store.job_records import layout
from alkstore_core._store.records import record, ref_of
from alkstore_core.spi import WaitEnd
from alkstore_core.support.stored_names import ACTIVE_PREFIX, RATE_HEADER

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping

    from alkstore_core._state.waits import Located
    from alkstore_core.spi import Settlement, StoredRecord
    from alkstore_core.values import Job

MAX_DEPTH: Final = 16
"""The most waiting jobs of a group to read ahead."""

SPARE: Final = 40
"""How many more jobs a check reads than its groups are expected to need."""

RESERVE: Final = 5
"""A group with only this many known jobs left needs a read, which may linger."""

MAX_GROUPS: Final = 150
"""A check of more groups is not remembered, because releasing that many at once costs less."""

FRESH_S: Final = 2
"""How long a read is used. After that, a job that has joined the line late gets its place."""

REMEMBERED: Final = 500
"""The most groups that are remembered."""


class Lookahead:
    """The first waiting jobs of the groups that a worker has checked.

    `monotonic` is the store's clock, `Store.mark`.
    """

    def __init__(self, monotonic: Callable[[], float]) -> None:
        self._monotonic = monotonic
        self._lines: dict[str, tuple[float, list[tuple[StoredRecord, Located]]]] = {}
        self._had_turn: set[int] = set()
        """Jobs that have run here. When another job has their group to itself, they have ended."""

    def depth(self, group: str, groups: int) -> int:
        """Return how many waiting jobs to read, until the next check, for one of `groups`."""
        until, line = self._lines.get(group, (0, []))
        if not line or self._monotonic() > until:
            return 1
        used = sum(found.job.id in self._had_turn for _, found in line)
        # Jobs that are not used are read again, so a check of many groups has a smaller margin.
        wanted = 2 * used + SPARE // groups
        return min(wanted if used else len(line), MAX_DEPTH)

    def lasts(self, group: str, seconds: float) -> bool:
        """Return whether a group can go on for several jobs, and for `seconds`, without a read."""
        until, line = self._lines.get(group, (0, []))
        left = sum(found.job.id not in self._had_turn for _, found in line)
        return left > RESERVE and self._monotonic() + seconds < until

    def note(self, group: str, front: Iterable[StoredRecord], jobs: Mapping[str, Located]) -> None:
        """Remember the start of a group's line. `jobs` were read after it."""
        self._lines.pop(group, None)
        if len(self._lines) > REMEMBERED:
            self._lines.clear()
        if line := [(place, found) for place in front if (found := jobs.get(place.owner or ""))]:
            self._lines[group] = self._monotonic() + FRESH_S, line

    def with_next(self, job: Job, ack: Settlement) -> Settlement:
        """Add the release of the next job, if it is known, to the `ack` of a job that has run."""
        group = layout.group_of(job.headers) if self._lines else None
        if group is None or group not in self._lines or not _is_simple(job):
            return ack
        if len(self._had_turn) > REMEMBERED * MAX_DEPTH:
            self._had_turn.clear()
        self._had_turn.add(job.id)
        until, line = self._lines[group]
        left = [(place, found) for place, found in line if found.job.id not in self._had_turn]
        if not left or self._monotonic() > until:
            return ack
        place, first = left[0]
        if first.job.id < job.id:
            return ack  # Another worker has probably run it, but it may also have joined late.
        if (end := _end_of_wait(place, first)) is None:
            return ack
        released = record(ACTIVE_PREFIX + group, {ref_of(first.job): [end.id, 1]})
        deletions = (*ack.deletions, (place.key, place.version))
        return ack._replace(records=(*ack.records, released), deletions=deletions, resumes=end)


def _end_of_wait(place: StoredRecord, found: Located) -> WaitEnd | None:
    """Return what makes a waiting job ready, or `None` if its group needs a full check."""
    job, wait = found.job, found.wait(place.read_at)
    # A place from before a redrive or a copy has another id.
    is_own = place.key.endswith(f"/{job.id:019d}")
    if is_own and wait is not None and wait.reason == "group" and _is_simple(job):
        return WaitEnd(job.queue, job.id, job.run_at, wait.since)
    return None


def _is_simple(job: Job) -> bool:
    """Return whether a job has its group to itself, and only a write can end or start it."""
    is_timed = job.expires_at is not None or RATE_HEADER in (job.headers or ())
    return concurrency_of(job) == 1 and not (is_timed or is_sent(job))
