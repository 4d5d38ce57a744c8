"""Allow the next waiting jobs of each group to start.

A group's *line* holds its waiting jobs in order. The group's record lists its *released* jobs,
which are the only ones that may start. A job stays on that list until it has ended, so it keeps its
place through retries, crashes and waits.

A worker releases jobs by adding them to the list with a compare-and-swap. It then makes them ready
and removes them from the line. If it crashes in between, any other worker completes those writes.
`lookahead.py` has a shortcut for the usual case.
"""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Final, NamedTuple

from attrs import Factory, define

from alkstore_core._state.flows.group_options import concurrency_of, rate_of
from alkstore_core._state.flows.lookahead import MAX_GROUPS, Lookahead
from alkstore_core._state.limits import RECHECK_S, Limiter, Limits
from alkstore_core._state.status import is_sent
from alkstore_core._state.waits import end_waits, locate_waits
from alkstore_core._store.job_records import layout
from alkstore_core._store.job_records.clean_ups import has_expiry
from alkstore_core._store.records import PAGE, record, ref_of
from alkstore_core.support.stored_names import ACTIVE_PREFIX

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence

    from alkstore_core._state.flows.rechecks import Progress
    from alkstore_core._state.waits import Located
    from alkstore_core._store.records import Records
    from alkstore_core.spi import StoredRecord, Wait
    from alkstore_core.values import Job

Released = dict[str, list[int]]
"""A group's jobs that may run, oldest first: `{ref: [job id, group concurrency]}`."""


REMEMBERED: Final = 10_000
"""The most job ids that `ReleasedIds` remembers before it is cleared."""


class ReleasedIds:
    """The ids of the group jobs that this worker has allowed to start.

    When the worker claims such a job, it need not read the group's record again, because the job
    stays listed there until it has ended. Jobs with an expiry time are not remembered, because such
    a job may expire and be removed from the record while it is being claimed.
    """

    def __init__(self) -> None:
        self._ids: set[int] = set()

    def add(self, ids: Iterable[int]) -> None:
        """Remember jobs that their groups' records list as allowed to start."""
        # Most of the ids are stale, because other workers claimed those jobs.
        if len(self._ids) > REMEMBERED:
            self._ids.clear()
        self._ids.update(ids)

    def take(self, job: Job) -> bool:
        """Return whether this worker has allowed a claimed job to start, and forget the job."""
        known = job.id in self._ids
        self._ids.discard(job.id)
        return known


def released_in(state: StoredRecord | None) -> Released:
    """Decode a group's record into the jobs that may run. Without a record there are none."""
    released: Released = json.loads(state.value) if state else {}
    return released


def is_released(released: Released, job: Job) -> bool:
    """Return whether a job is in `released`, its group's list of jobs that may start.

    The job's id must match as well as its ref. A redriven job has a new id, so it has to wait
    behind the group's other jobs again.
    """
    entry = released.get(ref_of(job))
    # An old record has the id even of a clean-up that is going to get another one.
    return entry is not None and (entry[0] in {0, job.id} or has_expiry(job))


async def locate(records: Records, refs: Iterable[str]) -> dict[str, Job]:
    """Return the live and dead jobs with these refs, without their payloads."""
    wanted, jobs = list(set(refs)), {}
    for start in range(0, len(wanted), PAGE):
        for job in await records.reader().locate_jobs(wanted[start : start + PAGE]):
            jobs[ref_of(job)] = job
    return jobs


def _lasting_id(job: Job) -> int:
    """Return the id to store for a job in its group's list of jobs that may start.

    For a job that was sent by name, return 0, which matches any id. Such a job gets a new id when a
    worker first claims it. So can a clean-up with `expires`.
    """
    return 0 if is_sent(job) or has_expiry(job) else job.id


@define
class _Group:
    subject: str
    state: StoredRecord | None
    before: Released
    front: list[StoredRecord]
    after: Released = Factory(dict)
    passed: list[StoredRecord] = Factory(list)
    """The entries to delete from the list of waiting jobs: their jobs may start or have ended."""

    def decide(self, jobs: Mapping[str, Job], now: int) -> None:
        """Plan `after` and `passed`, without writing anything."""
        for ref, (_, limit) in self.before.items():
            job = jobs.get(ref)
            if job and not layout.has_ended(job, now) and is_released(self.before, job):
                self.after[ref] = [_lasting_id(job), limit]
        for place in self.front:
            job, position = jobs.get(ref := place.owner or ""), place.key.rpartition("/")[2]
            if (
                job
                and not layout.has_ended(job, now)
                and (position.startswith(layout.COPIED) or int(position) == job.id)
                and ref not in self.after
            ):
                if not self.has_room() or len(self.after) >= (limit := concurrency_of(job)):
                    break
                self.after[ref] = [_lasting_id(job), limit]
            self.passed.append(place)

    def report(self, progress: Progress, depth: int, jobs: Mapping[str, Job], now: int) -> None:
        """Note the checks and deletions that are needed once `after` has been saved."""
        if len(self.passed) == depth and self.has_room():
            progress.again.add(self.subject)
            progress.deeper.add(self.subject)
        elif self.state and not self.after:
            progress.obsolete.append((self.state.key, self.state.version))
        progress.obsolete += [(place.key, place.version) for place in self.passed]
        progress.expect_expiry(self.subject, (jobs[ref] for ref in self.after), now)

    def has_room(self) -> bool:
        return all(len(self.after) < limit for _, limit in self.after.values())


class _Limited(NamedTuple):
    """A rate-limited group's jobs that are next in order, and how many others are ready already."""

    subject: str
    waiting: list[tuple[Job, Wait]]
    ready: int


class Releaser:
    """Releases jobs, and remembers what one worker has learned from that in one epoch.

    Args:
        monotonic: The store's clock, `Store.mark`.
        rates: Whether to observe rate limits.

    """

    def __init__(self, monotonic: Callable[[], float], *, rates: bool) -> None:
        self.released_ids = ReleasedIds()
        self.lookahead = Lookahead(monotonic)
        self._rates = rates

    async def release(
        self, records: Records, depths: Mapping[str, int], progress: Progress
    ) -> None:
        """Make the next jobs of some groups ready, as far as the groups' limits allow.

        Args:
            records: The store's records.
            depths: The groups to check, each as `group/DIGEST`, and how many waiting jobs to read.
            progress: Receives the work that remains.

        """
        if (snapshot := await _read(records, depths)) is None:
            return
        groups, located, now = snapshot
        jobs = {ref: each.job for ref, each in located.items()}
        for group in groups:
            group.decide(jobs, now)
            front = group.front if len(groups) <= MAX_GROUPS else ()
            self.lookahead.note(group.subject, front, located)
        progress.again |= await _save(records, groups)
        saved = [group for group in groups if group.subject not in progress.again]
        for group in saved:
            group.report(progress, depths[group.subject], jobs, now)
        due, limited = self._waiting(saved, located, now)
        due += await _within_rates(records, limited, now, progress) if limited else []
        self.released_ids.add(job.id for job, _ in due if job.expires_at is None)
        for ref in await end_waits(records, due):
            progress.postpone(layout.group_of(jobs[ref].headers) or "", RECHECK_S, now)

    def _waiting(
        self, groups: Iterable[_Group], located: Mapping[str, Located], now: int
    ) -> tuple[list[tuple[Job, Wait]], dict[Limits, _Limited]]:
        """Return the released jobs that still wait: those without a rate limit, and the others."""
        due: list[tuple[Job, Wait]] = []
        limited: dict[Limits, _Limited] = {}
        for group in groups:
            own = [located[ref] for ref in group.after]
            waiting = [(e.job, w) for e in own if (w := e.wait(now)) and w.reason == "group"]
            if waiting and self._rates and (limits := rate_of(waiting[0][0])):
                ready = sum(each.job.standing(now) == "ready" for each in own)
                limited[limits] = _Limited(group.subject, waiting, ready)
            else:
                due += waiting
        return due, limited


async def _read(
    records: Records, depths: Mapping[str, int]
) -> tuple[list[_Group], dict[str, Located], int] | None:
    """Return some groups, their jobs by ref and the time, or `None` if they are all empty."""
    # Read each group's list of jobs that may start before its list of waiting jobs. A job is added
    # to the first list before it is removed from the second, so this order cannot miss a job.
    found = await records.reader().get_records([ACTIVE_PREFIX + each for each in depths])
    states = {layout.subject_in(state.key): state for state in found}
    lines = [layout.line(each) for each in depths]
    pages = await records.reader().scan_prefixes(lines, max(depths.values()))
    groups = [
        _Group(subject, states.get(subject), released_in(states.get(subject)), page[:depth])
        for (subject, depth), page in zip(depths.items(), pages, strict=True)
    ]
    places = [place for group in groups for place in group.front]
    if not (found or places):
        return None
    refs = [ref for group in groups for ref in group.before]
    located = await locate_waits(records, refs + [place.owner or "" for place in places])
    # The time is from before the jobs were read, which is safe: at worst, a job seems to be running
    # or unexpired for a little longer.
    return groups, located, max(each.read_at for each in (*found, *places))


async def _within_rates(
    records: Records, limited: Mapping[Limits, _Limited], now: int, progress: Progress
) -> list[tuple[Job, Wait]]:
    """Return the waiting jobs that their groups' rate limits allow, and postpone the others."""
    due: list[tuple[Job, Wait]] = []
    for limits, (free, until) in (await Limiter.free_starts(records, limited)).items():
        subject, waiting, ready = limited[limits]
        # A ready job causes another check when it starts, but that can take any time.
        if until is not None and free - ready < len(waiting):
            progress.postpone(subject, until - records.store.mark(), now, waiting[-1][0])
        due += waiting[: max(free - ready, 0)]
    return due


async def _save(records: Records, groups: Sequence[_Group]) -> set[str]:
    """Save each group's list of jobs that may run, if it has changed.

    Return the groups that could not be saved because another worker changed them first.
    """
    writes = {
        group.subject: (record(ACTIVE_PREFIX + group.subject, group.after), group.state)
        for group in groups
        if group.after and group.after != group.before
    }
    new = [write for write, state in writes.values() if state is None]
    swaps = [(write, state.version) for write, state in writes.values() if state is not None]
    saved = await (await records.writer()).swap_records(swaps) if swaps else set()
    # `add_records` returns only a count, so we cannot tell which records already existed. If any
    # did, report all the new groups as not saved. The caller checks them again, which is harmless.
    if new and await (await records.writer()).add_records(new) == len(new):
        saved.update(write.key for write in new)
    return {subject for subject, (write, _) in writes.items() if write.key not in saved}
