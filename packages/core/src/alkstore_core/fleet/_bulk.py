"""List the jobs that an action applies to, and then apply it to exactly those."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Final, Self

from attrs import define, evolve, field, frozen

from alkstore_core._state.celery_messages import (
    actual_job,
    redrive_message,
    rerun_message,
)
from alkstore_core._state.flows.notices import read_dead_ends
from alkstore_core._state.run_now import run_now
from alkstore_core._state.status import TASK_STATES, read_status
from alkstore_core._store.job_records import layout
from alkstore_core._store.job_records.finished import as_job
from alkstore_core._store.records import ref_of
from alkstore_core.errors import InvalidArgument
from alkstore_core.fleet._actions.cancelling import BatchResult, cancel_job, cancel_waiting
from alkstore_core.fleet._actions.deleting import count_messages, delete_dead, delete_finished
from alkstore_core.fleet._actions.rerun import Reruns
from alkstore_core.fleet._actions.targets import BATCH, Bound, Target, candidates, descendants
from alkstore_core.fleet._actions.targets import Action as Action  # noqa: PLC0414 - used through this module
from alkstore_core.fleet._matching import waiting_among
from alkstore_core.fleet._picks import Pick
from alkstore_core.fleet._reasons import explain
from alkstore_core.fleet._search import Search
from alkstore_core.support.failed_writes import commits_in_steps
from alkstore_core.support.names import outbox_behind
from alkstore_core.support.quoting import quoted
from alkstore_core.support.sizes import RECORD_BATCH_BYTES, in_batches

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Collection, Sequence

    from alkstore_core._state.status import Cancelled
    from alkstore_core._store.records import Records
    from alkstore_core.fleet._access import FleetAccess
    from alkstore_core.fleet._filter import JobFilter
    from alkstore_core.values import Job

LIVE: Final = {"pending", "running"}

_STATES: Final = {
    "cancel": LIVE,
    "run_now": {"pending"},
    "redrive": {"failed"},
    "rerun": {"succeeded", "failed", "cancelled"},
    "delete": {"succeeded", "failed", "cancelled"},
    "delete_dead": {"failed"},
}


@frozen
class BulkResult:
    """What an action on all matching jobs has done."""

    done: int
    skipped: int
    """The jobs that had changed by their turn, or could not run again."""
    running: int = field(default=0, eq=False)
    """How many cancelled jobs in `done` may still run on a worker, or have children that may."""


@define
class _Tally:
    """Counts the jobs that have had their turn, and reports each new total."""

    report: Callable[[int], Awaitable[None]] | None
    handled: int = 0

    async def add(self, count: int) -> None:
        self.handled += count
        if self.report and count:
            await self.report(self.handled)


@frozen
class Plan:
    """An action and its jobs. Jobs that match later, as those that it creates do, are not added."""

    _fleet: FleetAccess
    _action: Action
    _targets: Sequence[Target]
    _states: Collection[str] = ()
    dead_ends: int = 0
    """How many of the jobs to redrive are workflows that would only raise their failure again."""
    parents: int = 0
    """In a cancel of pending jobs, how many are workflows whose children it would stop too."""
    unread: int = 0
    """How many unread messages go with the dead jobs to delete."""

    @classmethod
    async def read(  # noqa: C901 - one branch for each action.
        cls,
        fleet: FleetAccess,
        action: Action,
        wanted: JobFilter,
        timeout: float | None = None,  # noqa: ASYNC109 - it ends the search between steps.
        bound: Bound = Bound(),  # noqa: B008 - it is immutable.
        picks: Sequence[Pick] | None = None,
    ) -> Self:
        """List the matching jobs that the action applies to, among `picks` if they are given."""
        if action not in _STATES:
            raise InvalidArgument(f"action must be one of {[*_STATES]}, not {quoted(action)}")
        if not (states := wanted.states_among(_STATES[action])):
            return cls(fleet, action, ())
        records, targets = fleet._records, dict[str | int, Target]()  # noqa: SLF001
        task = wanted.task and str(wanted.task)  # As a `ShortName`, it could match several tasks.
        brief = action in {"cancel", "delete_dead"}
        narrowed = evolve(wanted, task=task, state=states)
        search = Search(records, narrowed, timeout, picks, brief=brief)
        dead_ends = parents = unread = 0
        async for page in candidates(search, action, bound):
            chosen, jobs = list(page), [job for job in page.values() if job]
            if action == "run_now":
                reasons = zip(page, await explain(records.store, jobs), strict=True)
                chosen = [target for target, why in reasons if why and why.can_run_now]
            elif action == "redrive":
                dead_ends += len(await read_dead_ends(records, jobs))
            elif action == "delete_dead":
                unread += await count_messages(records.store, jobs)
            elif action == "cancel" and "running" not in states:
                prefixes = [layout.fan_outs(target.ref) for target in page if target.ref]
                found = await records.reader().scan_prefixes(prefixes, 1) if prefixes else ()
                parents += sum(map(bool, found))
            targets |= {target.ref or target.id: target for target in chosen}
        if action in {"cancel", "rerun"}:
            below = await descendants(records, {t.ref: t.parent for t in targets.values()})
            # A workflow starts its children again itself. It must be cancelled before them, or it
            # would wake up and see them fail.
            for ref in reversed(below):
                target = targets.pop(ref)
                if action == "cancel":
                    targets[ref] = target._replace(is_descendant=True)
        return cls(fleet, action, list(targets.values()), states, dead_ends, parents, unread)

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
            {each.id for each in self._targets},
        )

    def first(self, count: int) -> list[Pick]:
        """Return some of the jobs, to show them."""
        return [Pick(each.id, each.ref, each.queue) for each in self._targets[:count]]

    @commits_in_steps
    async def apply(self, report: Callable[[int], Awaitable[None]] | None = None) -> BulkResult:
        """Act on each job, committing in small batches.

        `report` is called with the number of jobs that have had their turn, whenever that grows.
        """
        advance = _Tally(report).add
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
                    await advance(len(batch))
            elif self._action in {"delete", "delete_dead"}:
                delete = delete_finished if self._action == "delete" else delete_dead
                async for some in records.paced(batches):
                    done += await delete(records, some)
                    await advance(len(some))
            else:
                pacer = records.runtime.pacer()
                for batch in batches:
                    async with pacer:
                        others = await self._cancel_together(records, batch, together)
                    await advance(len(batch) - len(others))
                    async for target in pacer.each(others):
                        changed = await self._change(records, target)
                        done += bool(changed)
                        running += changed == "requested"
                        await advance(1)
        except BaseException as error:
            done += together.done
            error.add_note(f"The {self._action} had been done for {done} of {self.count} jobs.")
            raise
        done += together.done
        return BulkResult(done, self.count - done, running + together.running)

    async def _cancel_together(
        self, records: Records, batch: Sequence[Target], result: BatchResult
    ) -> Sequence[Target]:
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
        waiting = await waiting_among(records, jobs, self._states, now)
        return [
            job
            for job in jobs
            if job.id in waiting
            or (standing := job.standing(now)) in self._states
            or TASK_STATES.get(standing, "pending") in self._states
        ]

    async def _change(self, records: Records, target: Target) -> Cancelled | bool | None:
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
