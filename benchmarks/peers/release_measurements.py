"""Measurements of alkstore alone, for comparing it with the last release."""

import asyncpg

from alkstore_core import open_store
from benchmarks import shapes
from benchmarks.harness import fill
from benchmarks.peers.trial import Trial

FINISHED_JOBS = 20_000


async def one_task(trial: Trial) -> float:
    """Return alkstore's drain rate for one task."""
    async with open_store(trial.url) as store:
        jobs = trial.count(4000)
        return await shapes.drain(store, shapes.Shape(), jobs, trial.scale, plain=True)


async def idle(trial: Trial) -> float:
    """Return the percentage of a core that alkstore's idle worker uses with 100 tasks."""
    async with open_store(trial.url) as store:
        return 100 * await shapes.idle(store, shapes.Shape(100), 1.5 * trial.scale)


async def under_snapshot(trial: Trial, *, tasks: int) -> float:
    """Return alkstore's drain rate while a snapshot keeps the rows of finished jobs."""
    shape = shapes.Shape(tasks)
    async with open_store(trial.url) as store:
        holder = await asyncpg.connect(trial.url)
        try:
            await holder.execute("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
            for queue in map(store.queue, shape.names):
                await fill(queue, trial.count(FINISHED_JOBS // tasks), None)
                while handles := await queue.claim_batch("bench", 1000):
                    await queue.ack_batch(handles, "bench")
            jobs = trial.count(3000)
            return await shapes.drain(store, shape, jobs, trial.scale, plain=True)
        finally:
            await holder.close()
