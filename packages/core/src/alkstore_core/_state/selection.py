"""Resolve a name given by an operator (a queue, task or named queue) to the stored queues.

An *engine queue* is a queue as the database stores it. A task's jobs in a named queue are stored in
the engine queue `TASK@QUEUE`, so one name can select several engine queues.
"""

from __future__ import annotations

from operator import attrgetter
from typing import TYPE_CHECKING, Final

import attrs

from alkstore_core._state.celery_messages import (
    Activity,
    actual_job,
    redrive_job,
)
from alkstore_core._state.raised import forget_kept, raised_pages
from alkstore_core._state.task_names import TaskNames
from alkstore_core._store.records import Records
from alkstore_core.support.names import split_task_queue
from alkstore_core.values import QueueStats

if TYPE_CHECKING:
    from collections.abc import Collection, Container, Iterable

    from alkstore_core._store.queues import JobSource
    from alkstore_core._store.store import Store
    from alkstore_core.values import Job

_COUNTS: Final = ("ready", "delayed", "processing", "lapsed", "expired", "dead")


def total(parts: Collection[QueueStats]) -> QueueStats:
    """Add up the statistics of several queues."""
    ages = [part.oldest_ready_age_s for part in parts if part.oldest_ready_age_s is not None]
    counts = {name: sum(getattr(part, name) for part in parts) for name in _COUNTS}
    return QueueStats(**counts, oldest_ready_age_s=max(ages, default=None))


def pauses_of(queue: str, pair: Iterable[str], paused: Container[str]) -> tuple[str, ...]:
    """Return the paused names that stop the jobs of the stored queue `queue`.

    A job is stopped by a pause of `queue` itself, of its task or of its named queue. `pair` holds
    the last two names.
    """
    return tuple(name for name in dict.fromkeys((queue, *pair)) if name in paused)


@attrs.frozen(kw_only=True)
class Selection:
    """The stored queues that an operator's queue or task name refers to.

    Its methods work like those of `JobSource`, but across all of these queues.
    """

    store: Store
    name: str
    sources: tuple[JobSource, ...]
    """First the queue called `name`, then the other selected queues.

    Another queue is included only if it has jobs, or if a task uses it by default.
    """
    pairs: dict[str, tuple[str, str]] = attrs.Factory(dict)
    """Maps each selected `TASK@QUEUE`, even an empty one, to its task and named queue."""
    assumed: frozenset[str] = frozenset()
    """Selected queues that look like `TASK@QUEUE`, although no worker has declared them."""
    exists: bool = False
    """Whether any selected queue has jobs, or a worker has registered a task or queue `name`."""

    @property
    def queues(self) -> set[str]:
        """The names of all the selected queues as stored, including the empty ones."""
        return {self.name, *self.pairs}

    @property
    def is_named_queue(self) -> bool:
        """Whether `name` is a queue that tasks are routed to: the `QUEUE` in `TASK@QUEUE`."""
        return any(named == self.name for _, named in self.pairs.values())

    def certain(self) -> Selection:
        """Return a copy without the `assumed` queues, which may have been selected by mistake.

        `a@b` may be a task's whole name, rather than task `a` in queue `b`.
        """
        sources = tuple(each for each in self.sources if each.name not in self.assumed)
        return attrs.evolve(self, sources=sources)

    def pauses(self, queue: str, paused: Container[str]) -> tuple[str, ...]:
        """Return the paused names among these three: `queue`, its task and its named queue."""
        return pauses_of(queue, self.pairs.get(queue, ()), paused)

    def other_pauses(self, paused: Container[str]) -> list[str]:
        """Return the paused names, other than `self.name`, that stop any selected queue."""
        found = {name for each in self.sources for name in self.pauses(each.name, paused)}
        return sorted(found - {self.name})

    async def locate(self, job_id: int) -> JobSource:
        """Return the selected queue that holds the job, or the first queue if none does."""
        for source in self.sources[1:]:
            if await Records(self.store).preview(source.name, job_id) is not None:
                return source
        return self.sources[0]

    async def get_job(self, job_id: int) -> Job | None:
        """Return a live or dead job."""
        return await actual_job(self.store, await self.locate(job_id), job_id)

    async def redrive(self, job_id: int, kept: str | None = None) -> int | None:
        """Enqueue a dead job again, in the queue where it died. `dead_job` explains `kept`."""
        return await redrive_job(Records(self.store), await self.locate(job_id), job_id, kept)

    async def jobs(self, state: str | None, limit: int, after_id: int) -> list[Job]:
        """List jobs in id order. Large payloads are left empty."""
        page: list[Job] = []
        activity = await Activity.read(self.store)
        for source in self.sources:
            page += await activity.jobs(source, state, limit, after_id)
            page = sorted(page, key=attrgetter("id"))[:limit]
        return page

    async def stats(self) -> QueueStats:
        """Count the jobs by state."""
        activity = await Activity.read(self.store, brief=True)
        return total([await activity.stats(source) for source in self.sources])

    async def purge_dead(self, before: int | None) -> int:
        """Delete dead jobs, and return how many."""
        count = sum([await source.purge_dead(before) for source in self.sources])
        async for rows in raised_pages(self.store, self.name):
            if old := [row for row in rows if before is None or row.finished_at < before]:
                count += await forget_kept(await Records(self.store).writer(), old)
        return count


async def sweep_sources(names: TaskNames, sources: Iterable[JobSource]) -> int:
    """Mark expired jobs as dead, and return how many. A task's job that has started may finish."""
    count = 0
    for source in sources:
        is_task = source.name in names.defaults or await names.has_task_job(source.name)
        count += await source._sweep(running=not is_task)  # noqa: SLF001 - internal to core.
    return count


async def select(store: Store, queue: str | JobSource) -> Selection:
    """Select a queue, task or named queue by name. A `JobSource` selects only itself."""
    if not isinstance(queue, str):
        return Selection(store=store, name=queue.name, sources=(queue,))
    own, names = store.queue(queue), await TaskNames.read(store)
    pairs = await names.pairs(
        each
        for each in names.stored.union(names.declared, names.defaults)
        if queue in {each, *split_task_queue(names.defaults.get(each, each))}
    )
    others = (names.stored | {*names.defaults.values()}) & (pairs.keys() - {queue})
    return Selection(
        store=store,
        name=queue,
        sources=(own, *map(store.queue, sorted(others))),
        pairs=pairs,
        assumed=others.difference(names.declared, names.defaults),
        exists=bool(pairs) or queue in names.stored or queue in names.defaults,
    )
