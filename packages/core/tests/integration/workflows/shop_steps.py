"""Steps, values and waits of an order, which the workflow tests share."""

import asyncio
import dataclasses
from decimal import Decimal

from waiting import until

from alkstore_core._store.job_records import layout
from alkstore_core._store.records import Records
from alkstore_core.worker import current_job


class Shop:
    """Steps that note their name in `effects`, and fail while it is in `broken`."""

    def __init__(self):
        self.effects, self.broken = [], {}

    async def act(self, name, after=None):
        """Run the step `name`. If `after` is given, it ends only once that checkpoint is saved."""
        job = current_job()

        async def work():
            self.effects.append(name)
            if after:
                await until(lambda: Records(job.store).get(layout.step(job.id, after, "value")))
            if name in self.broken:
                raise self.broken[name]

        await job.step(name, work)


async def together(*branches):
    """Run branches in a `TaskGroup`."""
    async with asyncio.TaskGroup() as group:
        for branch in branches:
            group.create_task(branch)


async def pause():
    """Sleep twice, so that the workflow is replayed twice."""
    for name in "12":
        await current_job().sleep(name, 1000)


@dataclasses.dataclass
class Charge:
    """A value that JSON alone does not restore."""

    amount: Decimal
