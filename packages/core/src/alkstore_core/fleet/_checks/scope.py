"""What all the checks of one store share: its overview, its tasks' names and the thresholds."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

from attrs import field, frozen

from alkstore_core._state.crash_loops import CrashLoop, read_crash_loop
from alkstore_core._state.statistics.minutes import is_shared, queue_and_task
from alkstore_core._state.task_names import TaskNames
from alkstore_core._store.records import OptionalRecords
from alkstore_core.fleet._checks.latest_deaths import Death, latest_deaths
from alkstore_core.fleet._findings import Subject
from alkstore_core.support.names import backing_queue, outbox_behind

if TYPE_CHECKING:
    from collections.abc import Collection

    from alkstore_core._store.records import Records
    from alkstore_core._store.store import Store
    from alkstore_core.overview import Overview, QueueOverview


@frozen(kw_only=True)
class Scope:
    """One examination of a store. Work may wait or fail for `max_age` seconds."""

    store: Store
    records: Records
    seen: Overview
    names: TaskNames
    queues: dict[str, QueueOverview]
    """The counts of each stored queue, including those of outboxes."""
    max_age: int
    max_lag: int
    crash_loop: CrashLoop | None = None
    _deaths: dict[str, list[Death]] = field(init=False, factory=dict)
    _reading_deaths: asyncio.Lock = field(init=False, factory=asyncio.Lock)

    @classmethod
    async def read(cls, store: Store, seen: Overview, max_age: int, max_lag: int) -> Scope:
        """Read the names of the store's tasks, and whether workers keep dying."""
        parts = parts_of(seen)
        return cls(
            store=store,
            records=OptionalRecords(store),
            seen=seen,
            names=await TaskNames.read(store),
            queues={backing_queue(q.name) if q.kind == "outbox" else q.name: q for q in parts},
            max_age=max_age,
            max_lag=max_lag,
            crash_loop=await read_crash_loop(OptionalRecords(store)),
        )

    async def deaths(self) -> dict[str, list[Death]]:
        """Sample the newest dead jobs of each stored queue that has any, once for all checks."""
        async with self._reading_deaths:
            if not self._deaths:
                dead = {name: q.stats.dead for name, q in self.queues.items() if q.stats.dead}
                self._deaths.update(await latest_deaths(self.store, dead))
        return self._deaths

    def is_old(self, time: int) -> bool:
        """Return whether a time is more than `max_age` ago."""
        return self.seen.at - time > self.max_age

    def start_advice(self, advice: str) -> str:
        """Qualify the advice to start a worker. One that dies or cannot write looks like none."""
        if loop := self.crash_loop:
            return (
                f"worker processes on {loop.host!r} keep dying ({loop.cause}), so fix the cause "
                f"that their log shows; only if this is not their work, {advice}"
            )
        return (
            "if a worker should be running, read its log, since it may keep crashing or be unable "
            f"to write, as on a full disk; otherwise {advice}"
        )

    async def subjects(self, names: Collection[str]) -> dict[str, Subject]:
        """Work out what each stored queue or `shared_name` is: an outbox, a task or a queue."""
        queues = [name for name in names if not is_shared(name) and not outbox_behind(name)]
        pairs = await self.names.pairs(queues, sampled=True)
        # A task that no worker has declared yet is known only by its jobs.
        tasks = await self.names.with_task_jobs(queues) | self.names.defaults.keys()
        found = {}
        for name in names:
            if outbox := outbox_behind(name):
                found[name] = Subject("outbox", outbox)
            elif is_shared(name):
                queue, task = queue_and_task(name)
                found[name] = Subject("queue", queue, task, queue)
            elif name in pairs:
                found[name] = Subject("queue", name, *pairs[name])
            else:
                found[name] = Subject("queue", name, name if name in tasks else None)
        return found


def parts_of(seen: Overview) -> list[QueueOverview]:
    """List the queues to check, splitting each task into one entry per named queue that it uses.

    Tasks are split because each `TASK@QUEUE` can be paused separately. Named queues without tasks
    are listed too.
    """
    idle = [queue for queue in seen.named_queues if not queue.parts]
    return [part for queue in (*seen.queues, *idle) for part in queue.parts or (queue,)]
