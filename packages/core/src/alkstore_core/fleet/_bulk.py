"""List the jobs that an action applies to, and then apply it to exactly those."""

from __future__ import annotations

import math
import sys
from collections import Counter
from typing import TYPE_CHECKING, Final, Literal, NamedTuple, Self, TypeVar

from attrs import evolve, field, frozen

from alkstore_core._job_records.finished import as_job
from alkstore_core._state import keys
from alkstore_core._state.flows import layout
from alkstore_core._state.flows.holds import held_among
from alkstore_core._state.flows.notices import read_dead_ends
from alkstore_core._state.flows.unread import unread_prefix
from alkstore_core._state.frameworks import call_in, framework_of
from alkstore_core._state.messages import (
    actual_job,
    needs_canvas_note,
    redrive_message,
    rerun_message,
)
from alkstore_core._state.raised import forget_kept
from alkstore_core._state.run_now import run_now
from alkstore_core._state.status import TASK_STATES, read_status
from alkstore_core._store.records import PAGE, ref_of
from alkstore_core.errors import InvalidArgument
from alkstore_core.fleet._cancelling import cancel_job
from alkstore_core.fleet._cancelling_batches import BatchResult, cancel_waiting
from alkstore_core.fleet._reasons import explain
from alkstore_core.fleet._rerun import Reruns
from alkstore_core.fleet._search import Cursor, Search
from alkstore_core.support.failed_writes import commits_in_steps
from alkstore_core.support.names import outbox_behind
from alkstore_core.support.quoting import quoted
from alkstore_core.support.sizes import RECORD_BATCH_BYTES, in_batches
from alkstore_core.support.stored_names import ATTEMPT_PART, ERROR_PART, PARENT_HEADER
from alkstore_core.values import Job

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Collection, Iterator, Sequence

    from alkstore_core._state.status import Cancelled
    from alkstore_core._store.records import Records
    from alkstore_core.fleet._access import FleetAccess
    from alkstore_core.fleet._filter import JobFilter
    from alkstore_core.fleet._search import Found
    from alkstore_core.spi import FinishedJob, Session

Action = Literal["cancel", "run_now", "redrive", "rerun", "delete"]
T = TypeVar("T")

BATCH: Final = 200

LIVE: Final = {"pending", "running"}

_STATES: Final = {
    "cancel": LIVE,
    "run_now": {"pending"},
    "redrive": {"failed"},
    "rerun": {"succeeded", "failed", "cancelled"},
    "delete": {"succeeded", "failed", "cancelled"},
}


@frozen
class BulkResult:
    """What an action on all matching jobs has done."""

    done: int
    skipped: int
    """The jobs that had changed by their turn, or could not run again."""
    running: int = field(default=0, eq=False)
    """How many cancelled jobs in `done` may still run on a worker, or have children that may."""


class Bound(NamedTuple):
    """The highest id and latest end among a plan's jobs. Jobs beyond them have matched later."""

    last_id: float = math.inf
    last_end: float = math.inf


class _Target(NamedTuple):
    queue: str
    id: int
    ref: str
    state: str
    ended_at: float
    parent: str | None
    run_at: int | None
    size: int
    is_message: bool
    is_in_chord: bool
    task: str
    """The job's task, or else its queue or outbox."""
    is_descendant: bool = False
    """Whether the job descends from another target, which must be cancelled first."""


@frozen
class Plan:
    """An action and its jobs. Jobs that match later, as those that it creates do, are not added."""

    _fleet: FleetAccess
    _action: Action
    _targets: Sequence[_Target]
    _states: Collection[str] = ()
    dead_ends: int = 0
    """How many of the jobs to redrive are workflows that would only raise their failure again."""
    parents: int = 0
    """In a cancel of pending jobs, how many are workflows whose children it would stop too."""

    @classmethod
    async def read(
        cls,
        fleet: FleetAccess,
        action: Action,
        wanted: JobFilter,
        timeout: float | None = None,  # noqa: ASYNC109 - it ends the search between steps.
        bound: Bound = Bound(),  # noqa: B008 - it is immutable.
    ) -> Self:
        """List the matching jobs that the action applies to."""
        if action not in _STATES:
            raise InvalidArgument(f"action must be one of {[*_STATES]}, not {quoted(action)}")
        if not (states := wanted.states_among(_STATES[action])):
            return cls(fleet, action, ())
        records, targets = fleet._records, dict[str | int, _Target]()  # noqa: SLF001
        task = wanted.task and str(wanted.task)  # As a `ShortName`, it could match several tasks.
        search = Search(records, evolve(wanted, task=task, state=states), timeout)
        dead_ends = parents = 0
        async for page in _pages(search, action, bound):
            chosen, jobs = list(page), [job for job in page.values() if job]
            if action == "run_now":
                reasons = zip(page, await explain(records.store, jobs), strict=True)
                chosen = [target for target, why in reasons if why and why.can_run_now]
            elif action == "redrive":
                dead_ends += len(await read_dead_ends(records, jobs))
            elif action == "cancel" and "running" not in states:
                prefixes = [layout.fan_outs(target.ref) for target in page if target.ref]
                found = await records.reader().scan_prefixes(prefixes, 1) if prefixes else ()
                parents += sum(map(bool, found))
            targets |= {target.ref or target.id: target for target in chosen}
        if action in {"cancel", "rerun"}:
            below = await _descendants(records, {t.ref: t.parent for t in targets.values()})
            # A workflow starts its children again itself. It must be cancelled before them, or it
            # would wake up and see them fail.
            for ref in reversed(below):
                target = targets.pop(ref)
                if action == "cancel":
                    targets[ref] = target._replace(is_descendant=True)
        return cls(fleet, action, list(targets.values()), states, dead_ends, parents)

    @property
    def count(self) -> int:
        """The number of jobs."""
        return len(self._targets)

    @property
    def dead(self) -> int:
        """How many of the jobs have failed."""
        return sum(each.state == "failed" for each in self._targets)

    @property
    def tasks(self) -> list[str]:
        """The jobs' tasks, or the queues of those that have none, starting with the most common."""
        return [name for name, _ in Counter(each.task for each in self._targets).most_common()]

    @property
    def has_messages(self) -> bool:
        """Whether any of the jobs is a Celery task."""
        return any(each.is_message for each in self._targets)

    @property
    def has_chords(self) -> bool:
        """Whether the action's text in `CANVAS_NOTES` applies to any of the jobs."""
        return any(each.is_in_chord for each in self._targets)

    @property
    def bound(self) -> Bound:
        """What a later `read` needs to leave out the jobs that have matched since."""
        return Bound(
            max((each.id for each in self._targets), default=0),
            max((each.ended_at for each in self._targets), default=0),
        )

    @commits_in_steps
    async def apply(self) -> BulkResult:
        """Act on each job, committing in small batches."""
        # New jobs must keep the order of their groups. Cancelling starts with the newest instead,
        # because cancelling the first job of a group lets the next one start.
        targets = self._targets if self._action == "cancel" else self._targets[::-1]
        records, done, running = self._fleet._records, 0, 0  # noqa: SLF001
        sized = ((each, max(each.size, RECORD_BATCH_BYTES // BATCH)) for each in targets)
        batches, together = in_batches(sized, RECORD_BATCH_BYTES), BatchResult()
        try:
            if self._action == "rerun":
                reruns = await Reruns.read(records)
                async for batch in records.paced(batches):
                    done += await reruns.many({t.ref: t.id for t in batch if not t.is_message})
                    for target in (each for each in batch if each.is_message):
                        done += bool(await self._change(records, target))
            elif self._action == "delete":
                async for some in records.paced(batches):
                    done += await _erase(records, some)
            else:
                pacer = records.runtime.pacer()
                for batch in batches:
                    async with pacer:
                        others = await self._cancel_together(records, batch, together)
                    async for target in pacer.each(others):
                        changed = await self._change(records, target)
                        done += bool(changed)
                        running += changed == "requested"
        except BaseException as error:
            done += together.done
            error.add_note(f"The {self._action} had been done for {done} of {self.count} jobs.")
            raise
        done += together.done
        return BulkResult(done, self.count - done, running + together.running)

    async def _cancel_together(
        self, records: Records, batch: Sequence[_Target], result: BatchResult
    ) -> Sequence[_Target]:
        """In a cancel, cancel a batch's waiting jobs. Return the targets that remain."""
        if self._action != "cancel":
            return batch
        waiting = [each for each in batch if each.state == "pending" and not each.is_descendant]
        reader, refs = records.reader(), [each.ref for each in waiting if each.ref]
        found = [await reader.get_job(each.queue, each.id) for each in waiting if not each.ref]
        jobs = [*filter(None, found), *(await reader.locate_jobs(refs) if refs else ())]
        jobs = await self._still_matching(records, jobs)
        await cancel_waiting(records, jobs, result, stop="running" in self._states)
        ended = {ref_of(job) or job.id for job in jobs if job.id in result.ids}
        return [each for each in batch if (each.ref or each.id) not in ended]

    async def _still_matching(self, records: Records, jobs: Sequence[Job]) -> list[Job]:
        """Return the jobs that are in one of the plan's states now."""
        now = await records.store.now()
        held = await held_among(records, jobs, now) if "held" in self._states else set()
        standings = ["held" if ref_of(job) in held else job.standing(now) for job in jobs]
        return [
            job
            for job, standing in zip(jobs, standings, strict=True)
            if standing in self._states or TASK_STATES.get(standing, "pending") in self._states
        ]

    async def _change(self, records: Records, target: _Target) -> Cancelled | bool | None:
        store, outbox = records.store, outbox_behind(target.queue)
        queue = store.queue(target.queue) if outbox is None else store.outbox(outbox).backing
        if target.is_message and self._action in {"redrive", "rerun"}:
            kept = await records.reader().get_finished((target.ref,)) if target.ref else ()
            # The real outcome of a lost task has the same id, but may have another state.
            same = (as_job(row) for row in kept if row.state == target.state)
            job = next(same, None) if target.ref else await queue.get_job(target.id)
            act = redrive_message if self._action == "redrive" else rerun_message
            return bool(job and job.id == target.id and await act(records, job))
        if self._action == "redrive":
            return await queue.redrive(target.id) is not None
        if self._action == "run_now":  # With another due time, it may be in another kind of wait.
            job = await queue.get_job(target.id)
            return bool(job and job.run_at == target.run_at and await run_now(records, job))
        # A job's id changes if a worker applies its task's options, but its ref does not.
        job = await (
            records.locate_job(target.ref) if target.ref else actual_job(store, queue, target.id)
        )
        if job is None and target.parent:  # It may have been cancelled with its parent.
            status, _ = await read_status(records, target.ref, with_result=False)
            return status.state == "cancelled"
        if job is None or not await self._still_matching(records, (job,)):
            return None
        source = queue if job.queue == target.queue else store.queue(job.queue)
        return await cancel_job(records, source, job.id, stop="running" in self._states)


async def _pages(
    search: Search, action: Action, bound: Bound
) -> AsyncIterator[dict[_Target, Job | None]]:
    """Yield an action's candidates in batches, each with its row unless it is a kept job."""
    page: dict[_Target, Job | None] = {}
    size = 0
    async for found in search.run(Cursor()):
        job, ended_at = found.summary, found.summary.finished_at or 0
        if _applies(action, found) and job.id <= bound.last_id and ended_at <= bound.last_end:
            row = found.row if isinstance(found.row, Job) else None
            queue, parent = sys.intern(job.engine_queue), _parent(found.row)
            ref, run_at = job.ref or "", row.run_at if row else None
            facts = (job.state, ended_at, parent, run_at, found.size, bool(job.task_id))
            in_chord = job.task_id and needs_canvas_note(action, _job_of(found.row))
            task = sys.intern(job.task or outbox_behind(queue) or queue)
            page[_Target(queue, job.id, ref, *facts, bool(in_chord), task)] = row
            size += found.size
        if len(page) == BATCH or size > RECORD_BATCH_BYTES:
            yield page
            page, size = {}, 0
    yield page


def _batches(items: Sequence[T]) -> Iterator[Sequence[T]]:
    return (items[start : start + BATCH] for start in range(0, len(items), BATCH))


def _applies(action: Action, found: Found) -> bool:
    if action == "delete":
        return found.summary.kept
    if found.summary.task_id and action != "run_now":
        job = _job_of(found.row)
        if framework := framework_of(job.payload):
            framework.rewrite(job, action)  # If it refuses, it does so before any job is changed.
        return action != "cancel" or not ((call := call_in(job.payload)) and call.is_cancelled)
    if action == "redrive":  # An expired job has failed, but is not dead until it is swept.
        return isinstance(found.row, Job) and found.row.died_at is not None
    return action != "rerun" or bool(found.summary.ref)


def _job_of(row: Job | FinishedJob) -> Job:
    return row if isinstance(row, Job) else as_job(row)


def _parent(row: Job | FinishedJob) -> str | None:
    return (_job_of(row).headers or {}).get(PARENT_HEADER)


async def _descendants(records: Records, parents: dict[str, str | None]) -> list[str]:
    """Return those of the jobs that descend from another of them. `parents` has each one's."""
    found, reader = set[str](), records.reader()
    above = {ref: parent for ref, parent in parents.items() if parent}
    while above:
        found |= {ref for ref, ancestor in above.items() if ancestor in parents}
        higher: dict[str, str | None] = {}
        for refs in _batches(sorted(set(above.values()).difference(parents))):
            higher |= {ref_of(job): _parent(job) for job in await reader.locate_jobs(refs)}
            higher |= {job.ref: _parent(job) for job in await reader.get_finished(refs)}
        above = {ref: next_ for ref, ancestor in above.items() if (next_ := higher.get(ancestor))}
    return [ref for ref in parents if ref in found]


async def _erase(records: Records, targets: Sequence[_Target]) -> int:
    """Delete kept jobs, and first their errors, results, saved values and unread messages."""
    session, pacer = await records.writer(), records.runtime.pacer()
    owners = {prefix: target for target in targets for prefix in _prefixes(target)}
    for prefix, first in zip(owners, await session.scan_prefixes([*owners], 1), strict=True):
        after = ""
        while first and (page := await session.scan_previews(prefix, after, PAGE, 1)):
            # Check after the read: a later run's records have other versions, so they survive.
            if not await _still_kept(session, (owners[prefix],)):
                break
            sized = [((stored.key, stored.version), size or 0) for stored, size in page]
            async for batch in pacer.each(in_batches(sized, RECORD_BATCH_BYTES)):
                await session.discard_records(batch)
            after = page[-1].record.key
    async with records.transaction() as session:
        return await forget_kept(session, await _still_kept(session, targets))


async def _still_kept(session: Session, targets: Sequence[_Target]) -> list[FinishedJob]:
    """Return the jobs that have the same outcome, and that no redrive has given another id."""
    ids = {each.ref: (each.id, each.state) for each in targets}
    kept = await session.get_finished([*ids], brief=True)
    return [job for job in kept if (job.job_id, job.state) == ids[job.ref]]


def _prefixes(job: _Target) -> tuple[str, ...]:
    unread = unread_prefix(job.ref)
    if job.state == "cancelled" and job.parent:
        # Redriving its parent resumes it, and must not repeat the steps that it has done.
        return keys.job(job.ref, ERROR_PART), layout.steps(job.ref) + ATTEMPT_PART, unread
    return keys.job(job.ref), layout.steps(job.ref), unread
