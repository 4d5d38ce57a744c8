"""Read the queues that another framework's tasks share, to count them and to find their retries.

Only a message names its task and its retries. No index has those, so each pass is limited.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import TYPE_CHECKING, Final

from attrs import Factory, define

from alkstore_core._state.celery_messages import Activity, previews
from alkstore_core._state.frameworks import envelope, task_and_retries
from alkstore_core._state.raised import MOST_COUNTED, raised_pages
from alkstore_core._state.serving import read_servers
from alkstore_core.values import QueueStats

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Collection

    from alkstore_core._store.queues import JobSource
    from alkstore_core._store.records import Records
    from alkstore_core._store.store import Store
    from alkstore_core.values import Job

MOST_READ: Final = 10_000
MOST_BYTES: Final = 32 * 2**20
_PAGE: Final = 250


@define
class _Pass:
    """Iterates over the live or dead jobs of a queue, until it has read as much as it may."""

    activity: Activity
    source: JobSource
    state: str | None
    after: int = 0
    is_cut: bool = False

    async def __aiter__(self) -> AsyncIterator[Job]:
        source, count, size = self.source, 0, 0
        while page := await (
            previews(source, "dead", _PAGE, self.after)
            if self.state == "dead"
            else self.activity.jobs(source, None, _PAGE, self.after)
        ):
            for job in page:
                if count >= MOST_READ or size >= MOST_BYTES:
                    self.is_cut = True
                    return
                self.after, count, size = job.id, count + 1, size + len(job.payload)
                yield job


@define
class TaskCounts:
    """The jobs of one queue, by task."""

    standings: dict[str, Counter[str]] = Factory(lambda: defaultdict(Counter))
    oldest_ready_age_s: dict[str, int] = Factory(dict)
    retrying: Counter[str] = Factory(Counter)
    is_partial: bool = False
    """Whether the queue has more jobs than were counted."""

    @classmethod
    async def read(cls, store: Store, activity: Activity, queue: str, now: int) -> TaskCounts:
        """Count a queue's live and dead messages, and its kept failures."""
        counts, failures = cls(), 0
        for state in (None, "dead"):
            async for job in (jobs := _Pass(activity, store.queue(queue), state)):
                if found := task_and_retries(job.payload):
                    counts._add(*found, job, now)
            counts.is_partial |= jobs.is_cut
        async for rows in raised_pages(store, queue):
            if failures >= MOST_COUNTED:
                counts.is_partial = True
                break
            failures += len(rows)
            for row in rows:
                counts.standings[row.task]["dead"] += 1
        return counts

    def stats(self, task: str) -> QueueStats:
        """Return the counts of a task that has jobs in this queue."""
        names = ("ready", "delayed", "processing", "lapsed", "expired", "dead")
        counts = {name: self.standings[task][name] for name in names}
        return QueueStats(**counts, oldest_ready_age_s=self.oldest_ready_age_s.get(task))

    def _add(self, task: str, retries: int, job: Job, now: int) -> None:
        self.standings[task][standing := job.standing(now)] += 1
        if standing == "delayed" and (retries or (job.attempts and job.last_error)):
            self.retrying[task] += 1
        elif standing == "ready":
            age = now - max(job.run_at, job.created_at)
            self.oldest_ready_age_s[task] = max(age, self.oldest_ready_age_s.get(task, 0))


async def shared_queues(records: Records, activity: Activity, stored: Collection[str]) -> set[str]:
    """Return those of the `stored` queues that have messages, and others with tasks but no rows."""
    samples = await records.reader().sample_payloads(sorted(stored)) if stored else {}
    found = {queue for queue, payload in samples.items() if envelope(payload)}
    if activity.now is not None:
        # A sample may be a stray job among messages, and an engine need not return any.
        servers = await read_servers(records) or ()
        served = {queue for each in servers if each.shared_tasks for queue in each.queues}
        found |= {queue for queue in stored if queue in served or queue not in samples}
    return found | activity.queues


async def tasks_of_dead(source: JobSource) -> dict[int, str]:
    """Return the task of each dead message by its id, or nothing if there are too many to read."""
    if not any(envelope(job.payload) for job in await previews(source, "dead", 1)):
        return {}
    jobs = _Pass(Activity(), source, "dead")
    tasks = {job.id: found[0] async for job in jobs if (found := task_and_retries(job.payload))}
    return {} if jobs.is_cut else tasks


async def find_retries(
    activity: Activity, source: JobSource, limit: int, after: int
) -> tuple[list[Job], int | None]:
    """Return up to `limit` live jobs that are retries or have had a failed delivery.

    Also return the id after which to continue, if the pass has reached its own limit.
    """
    found = []
    async for job in (jobs := _Pass(activity, source, None, after)):
        if job.last_error is not None or (task_and_retries(job.payload) or ("", 0))[1]:
            found.append(job)
            if len(found) == limit:
                break
    return found, jobs.after if jobs.is_cut else None
