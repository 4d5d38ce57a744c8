"""Engine methods added by contract 0.3: claim jobs and save outcomes for many queues at once.

Every method has a default that calls the methods of contracts 0.1 and 0.2.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from contextvars import ContextVar
from itertools import accumulate
from typing import TYPE_CHECKING, Final, Literal, NamedTuple

from alkstore_core.spi._keys import KeySession
from alkstore_core.spi._records import Claim, Topic
from alkstore_core.values import JobState

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence

    from alkstore_core.jobspec import JobSpec
    from alkstore_core.spi._records import RecordWrite, StoredRecord
    from alkstore_core.values import Job, QueueStats

Action = Literal["ack", "retry", "dead", "release", "refund"]


CLAIM_BYTES: Final[ContextVar[int | None]] = ContextVar("alkstore_claim_bytes", default=None)
"""The total payload bytes (> 0) that a worker wants from one `Session.claim` call.

It is `None` for other callers. An engine may stop claiming once the payloads reach this size, but
must not stop earlier: if a batch is below both this size and the job limit, the worker concludes
that the queue is empty. An engine that ignores this variable is still correct.
"""


class Share(NamedTuple):
    """A request to claim the first `limit` jobs, in claim order, from a group of queues."""

    queues: Mapping[str, int]
    """Maps each queue to the maximum number of jobs to take from it, from 1 to `limit`."""

    limit: int


class Claimed(NamedTuple):
    """The result of `claim_many`."""

    jobs: list[Job]
    """The claimed jobs: those of the first requested `Share`, then of the second, and so on.

    Each group is in claim order.
    """

    empty: Collection[str]
    """Queues that have no more claimable jobs. A worker skips each until it is notified again."""


class FollowUp(NamedTuple):
    """A job to enqueue, either while another job's outcome is saved or with `insert_many`."""

    queue: str
    payload: bytes
    spec: JobSpec


class Settlement(NamedTuple):
    """The outcome to save for one claimed job, and the writes that must commit with it."""

    queue: str
    claim: Claim
    action: Action
    """What becomes of the job.

    * `ack`, `retry` and `dead` work as `Session.ack`, `requeue` and `bury`.
    * `release` works as `Session.release`, or as `snooze` if `delay` is positive.
    * `refund` restores the attempt of a job whose handler could not be stopped. The job stays
      claimed until its deadline. An engine may instead snooze it for `delay`, the seconds left.
    """

    delay: int = 0
    error: str | None = None
    """The new `last_error`; required for `dead`. A `release` keeps the old one if it is `None`."""

    records: Sequence[RecordWrite] = ()
    """Records to create or replace. A key may appear only once in a whole `settle` call."""

    deletions: Sequence[tuple[str, str]] = ()
    """The (key, version) pairs of records to delete. A record with another version is kept."""

    jobs: Sequence[FollowUp] = ()


class BatchSession(KeySession):
    """The `Session` methods that let one worker serve many queues."""

    settles_atomically: bool = False
    """Set to true if `settle` runs as one transaction. Otherwise core opens one when needed."""

    if TYPE_CHECKING:
        # `Session` defines and documents these.
        async def insert_jobs(
            self,
            queue: str,
            payloads: Sequence[bytes],
            spec: JobSpec,
            *,
            wake: Sequence[Topic] = (),
        ) -> list[int]: ...
        async def claim(self, queue: str, worker_id: str, limit: int) -> list[Job]: ...
        async def ack(self, queue: str, claims: Sequence[Claim]) -> int: ...
        async def requeue(
            self,
            queue: str,
            claim: Claim,
            delay: int,
            error: str | None,
            *,
            wake: Sequence[Topic] = (),
        ) -> bool: ...
        async def bury(self, queue: str, claim: Claim, error: str) -> bool: ...
        async def extend(self, queue: str, claims: Sequence[Claim], seconds: int) -> list[int]: ...
        async def release(
            self,
            queue: str,
            claims: Sequence[Claim],
            *,
            unseen: bool = False,
            wake: Sequence[Topic] = (),
        ) -> int: ...
        async def sweep(self, queue: str, limit: int) -> int: ...
        async def list_jobs(
            self, queue: str, state: JobState | None, limit: int, after_id: int
        ) -> list[Job]: ...
        async def stats(self, queue: str) -> QueueStats: ...
        async def list_dead(self, queue: str, limit: int, after_id: int) -> list[Job]: ...
        async def signal(self, topics: Sequence[Topic]) -> None: ...

    async def insert_many(
        self, jobs: Sequence[FollowUp], *, wake: Sequence[Topic] = ()
    ) -> list[int]:
        """Like `insert_jobs`, for jobs that each have their own queue and spec.

        Return their ids in input order, which is also their order in a queue. Core calls this
        only in a transaction, so it need not be atomic. The default inserts one job at a time.
        """
        ids: list[int] = []
        for position, (queue, payload, spec) in enumerate(jobs, 1):
            topics = wake if position == len(jobs) else ()
            ids += await self.insert_jobs(queue, (payload,), spec, wake=topics)
        return ids

    async def claim_many(self, shares: Sequence[Share], worker_id: str) -> Claimed:
        """Claim up to `limit` jobs for each `Share`, in claim order across that share's queues.

        A queue is in at most one share. If a share gets fewer jobs than its limit, list in
        `Claimed.empty` each of its queues that gave fewer jobs than its own maximum. That is not
        required if the call has reached `CLAIM_BYTES` or lost jobs to a concurrent claim. Listing
        other empty queues is optional. Never list a queue that has a claimable job.

        The default claims from every queue, and then releases the jobs beyond the share's limit.
        """
        max_bytes = CLAIM_BYTES.get()
        jobs: list[Job] = []
        empty: list[str] = []
        for share in shares:
            found: list[Job] = []
            drained: list[str] = []
            for queue, most in share.queues.items():
                some = await self.claim(queue, worker_id, most)
                if len(some) < most and not _reaches(some, max_bytes):
                    drained.append(queue)
                found += some
            wanted = share.limit
            if len(share.queues) > 1:
                found.sort(key=lambda job: (-job.priority, job.run_at, job.id))
                # A queue whose claim stopped at `max_bytes` may still hold jobs that sort before
                # the later ones in `found`. Drop the jobs beyond that size, to keep the claim
                # order.
                wanted = min(wanted, _count_within(found, max_bytes))
            surplus: dict[str, list[Claim]] = defaultdict(list)
            for job in found[wanted:]:
                surplus[job.queue].append(Claim(job.id, job.attempts))
            for queue, claims in surplus.items():
                await self.release(queue, claims, unseen=True, wake=(Topic("queue", queue),))
            jobs += found[:wanted]
            empty += [queue for queue in drained if queue not in surplus]
            if _reaches(jobs, max_bytes):
                break
        return Claimed(jobs, empty)

    async def extend_many(self, claims: Sequence[tuple[str, Claim]], seconds: int) -> list[bool]:
        """Extend (queue, claim) pairs as `extend` does. Return whether each claim was live."""
        queues: dict[str, list[Claim]] = defaultdict(list)
        for queue, claim in claims:
            queues[queue].append(claim)
        live = {name: set(await self.extend(name, queues[name], seconds)) for name in queues}
        return [claim.id in live[queue] for queue, claim in claims]

    async def settle(self, settlements: Sequence[Settlement], *, wake: Sequence[Topic] = ()) -> int:
        """Save the outcomes of claimed jobs in any queues. Return how many claims were live.

        No job appears twice. Each outcome commits together with its `records`, `deletions` and
        `jobs`. If its claim is no longer live, none of these is written. The default ignores the
        `error` of a `release`.
        """
        plain: dict[tuple[str, Action], list[Claim]] = defaultdict(list)
        settled: Counter[str] = Counter()
        for each in settlements:
            if each.action in {"ack", "release"} and not (each.delay or has_writes(each)):
                plain[each.queue, each.action].append(each.claim)
            else:
                settled[each.queue] += await self._settle_one(each)
        for (queue, action), claims in plain.items():
            if action == "ack":
                settled[queue] += await self.ack(queue, claims)
            else:
                settled[queue] += await self.release(queue, claims, wake=_waking(queue))
        woken = {each.queue for each in settlements if each.action not in {"ack", "dead"}}
        woken -= {job.queue for each in settlements for job in each.jobs}
        rest = [topic for topic in wake if topic.kind != "queue" or topic.name not in woken]
        if rest and settled.total():
            await self.signal(rest)
        return settled.total()

    async def promote_to(
        self,
        queue: str,
        job_id: int,
        run_at: int,  # noqa: ARG002
        *,
        wake: Sequence[Topic] = (),
    ) -> bool:
        """Like `promote`, but backdate the job to `run_at`, so that it is claimed sooner.

        A `run_at` in the future counts as now. The default always uses now.
        """
        return await self.promote(queue, job_id, wake=wake)

    async def promote_many(
        self,
        jobs: Sequence[tuple[str, int]],
        *,
        wake: Sequence[Topic] = (),  # noqa: ARG002
    ) -> int:
        """Call `promote` for each (queue, job id) pair, and return how many jobs were promoted.

        No job appears twice. The call need not be atomic. `wake` lists the jobs' queues.
        """
        return sum([await self.promote(queue, id_, wake=_waking(queue)) for queue, id_ in jobs])

    async def swap_records(self, swaps: Sequence[tuple[RecordWrite, str]]) -> set[str]:
        """Call `swap_record` for each write and version, and return the keys that were replaced.

        No key repeats. It need not be atomic, but concurrent calls must not deadlock.
        """
        return {new.key for new, version in sorted(swaps) if await self.swap_record(new, version)}

    async def scan_prefixes(self, prefixes: Sequence[str], limit: int) -> list[list[StoredRecord]]:
        """Return one list per prefix, with the first `limit` records whose keys start with it."""
        return [await self.scan_records(prefix, "", limit) for prefix in prefixes]

    async def sweep_unclaimed(self, queue: str, limit: int) -> int:
        """Dead-letter expired jobs as `sweep` does, but skip those that are still running.

        The default sweeps nothing while any running job in the queue has an expiry time.
        """
        after = 0
        deadlines: list[int] = []
        last_claim = 0
        while page := await self.list_jobs(queue, JobState.PROCESSING, 100, after):
            deadlines += [job.claim_expires_at or 0 for job in page if job.expires_at is not None]
            last_claim = max(last_claim, *[job.claimed_at or 0 for job in page])
            after = page[-1].id
        # The list includes expired claims, and we cannot read the engine's clock to tell them
        # apart. A claim must have expired if another claim was made after its deadline, or if the
        # queue's statistics show no live claim.
        if deadlines and max(deadlines) >= last_claim and (await self.stats(queue)).processing:
            return 0
        return await self.sweep(queue, limit)

    async def locate_jobs(self, refs: Sequence[str]) -> list[Job]:
        """Like `find_jobs`, but an engine may skip reading the payloads and leave them empty."""
        return await self.find_jobs(refs)

    async def list_deaths(self, queue: str, since: int, limit: int, after_id: int) -> list[Job]:
        """Like `list_dead`, for jobs that died at `since` or later. The payloads may be empty."""
        found: list[Job] = []
        while len(found) < limit and (page := await self.list_dead(queue, limit, after_id)):
            found += [job for job in page if (job.died_at or 0) >= since]
            after_id = page[-1].id
        return found[:limit]

    async def _settle_one(self, settlement: Settlement) -> int:
        queue, claim, action, delay, error, records, deletions, jobs = settlement
        live: int
        if action == "ack":
            live = await self.ack(queue, (claim,))
        elif action == "retry":
            live = await self.requeue(queue, claim, delay, error, wake=_waking(queue))
        elif action == "dead":
            live = await self.bury(queue, claim, error or "")
        elif delay > 0:
            live = await self.snooze(queue, (claim,), delay, wake=_waking(queue))
        else:
            live = await self.release(queue, (claim,), wake=_waking(queue))
        if live:
            if records:
                await self.put_records(records)
            for key, version in deletions:
                await self.delete_record(key, version)
            for job in jobs:
                await self.insert_jobs(job.queue, (job.payload,), job.spec)
        return int(live)


def has_writes(settlement: Settlement) -> bool:
    """Return whether saving this outcome also writes or deletes records, or enqueues jobs."""
    return bool(settlement.records or settlement.deletions or settlement.jobs)


def _waking(queue: str) -> tuple[Topic]:
    return (Topic("queue", queue),)


def _reaches(jobs: Sequence[Job], max_bytes: int | None) -> bool:
    return max_bytes is not None and sum([len(job.payload) for job in jobs]) >= max_bytes


def _count_within(jobs: Sequence[Job], max_bytes: int | None) -> int:
    """Return how many jobs, from the start, it takes for the payloads to reach `max_bytes`."""
    if max_bytes is None:
        return len(jobs)
    return 1 + sum(total < max_bytes for total in accumulate(len(job.payload) for job in jobs))
