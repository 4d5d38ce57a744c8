"""A stand-in for a worker process that only fires schedules, and the markers of its tests."""

import pytest
from task_rig import ENGINES

from alkstore_core import App
from alkstore_core._execution.scheduling.firing import ScheduleRunner
from alkstore_core._store.records import Records

START = 1_799_107_200
"""5 January 2027, 00:00 UTC."""

both_kinds = pytest.mark.parametrize("kind", ["periodic", "saved"])
real_engines = pytest.mark.parametrize("url", ENGINES[1:3], indirect=True)


class Process:
    """The scheduling of one worker process. It runs no jobs."""

    def __init__(self, store, app):
        self.store, tasks = store, app._tasks.values()
        self._runner = ScheduleRunner(Records(store), tasks, periodic=tasks)

    @classmethod
    async def start(cls, store, kind, **times):
        """Deploy a schedule named `t`."""
        app = App(store)
        task = app.task(lambda: None, name="t", **(times if kind == "periodic" else {}))
        if kind == "saved":
            await task.bind().schedule("t", **times)
        await (process := cls(store, app)).check()
        return process

    async def check(self):
        """Enqueue what is due."""
        now = await self.store.now()
        while await self._runner.fire_due(now) == now:
            pass

    async def runs_at(self, seconds):
        """Set the clock, finish all jobs and return their times, in seconds after the start."""
        self.store._runtime.engine.clock._now = START + seconds
        await self.check()
        claimed = await self.store.queue("t").claim_batch("test", 100)
        for handle in claimed:
            await handle.ack()
        return [int(each.job.headers["alkstore-scheduled-at"]) - START for each in claimed]
