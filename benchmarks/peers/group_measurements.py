"""Measure groups and sleeping workflows, which only alkstore's rows use."""

import asyncio
import gc
import json
import time
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from typing import Any

from attrs import evolve

from alkstore_core import StopToken, Store, open_store
from alkstore_core._store.job_records import layout
from alkstore_core._store.records import Records, new_ids
from alkstore_core.headers import encode_headers
from alkstore_core.jobspec import JobSpec
from alkstore_core.spi import FollowUp, RecordWrite
from alkstore_core.support.stored_names import GROUP_HEADER
from alkstore_core.worker import App
from benchmarks.harness import BATCH
from benchmarks.peers.trial import TIMEOUT, Trial

GROUPS = 1000
JOBS_PER_GROUP = 5
BACKLOG = 100_000
SEED_BATCH = 5000
IDLE_SECONDS = 5
"""One period of a worker's checks."""


@asynccontextmanager
async def _running(app: App, trial: Trial) -> AsyncIterator[None]:
    stop = StopToken()
    async with asyncio.timeout(TIMEOUT * max(1, trial.scale)), asyncio.TaskGroup() as tasks:
        tasks.create_task(app.run(stop=stop, signals=False))
        yield
        stop.stop()


async def _enqueue(app: App, count: int, call: Callable[[int], Any]) -> None:
    for first in range(0, count, BATCH):
        await app.enqueue_many(map(call, range(first, min(first + BATCH, count))))


async def _copies(store: Store, ref: str, count: int) -> AsyncIterator[list[tuple[str, int]]]:
    """Store copies of a delayed job, faster than enqueues would. Yield their refs and ids."""
    records = Records(store)
    job = await records.find_job(ref)
    assert job
    headers = encode_headers(job.headers) or ""
    spec = JobSpec(
        priority=0,
        delay=None,
        run_at=job.run_at,
        expires=None,
        max_attempts=job.max_attempts,
        visibility_timeout_s=60,
        backoff_base_s=5,
        dead_letter_retention_s=None,
        headers=headers,
    )
    for first in range(0, count, SEED_BATCH):
        refs = new_ids(min(SEED_BATCH, count - first))
        specs = [evolve(spec, headers=headers.replace(ref, each)) for each in refs]
        ids = await records.reader().insert_many(
            [FollowUp(job.queue, job.payload, s) for s in specs]
        )
        yield list(zip(refs, ids, strict=True))


async def _drain(store: Store, trial: Trial, jobs: int, groups: int | None) -> float:
    app, loop, finished = App(store), asyncio.get_running_loop(), asyncio.Event()
    starts: list[float] = []

    @app.task(name="work")
    def work() -> None:
        starts.append(time.perf_counter())
        if len(starts) >= jobs:
            loop.call_soon_threadsafe(finished.set)

    await _enqueue(app, jobs, lambda n: work.using(group=groups and n % groups).bind())
    gc.collect()
    start = time.perf_counter()
    async with _running(app, trial):
        await finished.wait()
    return jobs / (max(starts) - start)


async def spread(trial: Trial) -> float:
    """Return the drain rate of jobs in many groups, as a share of the rate without groups."""
    groups = trial.count(GROUPS)
    async with open_store(trial.url) as store:
        await _drain(store, trial, 100, 50)  # Start connections and compile statements.
        before, grouped, after = [
            await _drain(store, trial, groups * JOBS_PER_GROUP, each)
            for each in (None, groups, None)
        ]
    return grouped / ((before + after) / 2)


async def behind_backlog(trial: Trial) -> float:
    """Return the longest delay in ms of jobs that are enqueued right after a group's backlog."""
    async with open_store(trial.url) as store:
        app, loop, started = App(store), asyncio.get_running_loop(), asyncio.Event()

        @app.task(name="work")
        def work(*, probe: bool = False) -> None:
            if probe:
                loop.call_soon_threadsafe(started.set)

        # With one job per enqueue and no worker, a backlog has a watch for each job.
        backlog, subject = trial.count(BACKLOG), layout.group_of({GROUP_HEADER: "large"})
        assert subject
        first = await work.using(group="large").enqueue()
        async for jobs in _copies(store, first.id, backlog):
            writes = [layout.place(subject, *job) for job in jobs]
            await (
                Records(store).reader().put_records(writes + [layout.watch(subject) for _ in jobs])
            )
        gc.collect()
        delays = []
        async with _running(app, trial):
            for number in range(20):
                start = time.perf_counter()
                await work.using(group=f"small {number}").enqueue(probe=True)
                await started.wait()
                delays.append(time.perf_counter() - start)
                started.clear()
                await asyncio.sleep(0.02)
    return 1000 * max(delays)


async def _idle(app: App, trial: Trial) -> float:
    async with _running(app, trial):
        await asyncio.sleep(0.5)
        gc.collect()
        start = time.process_time()
        await asyncio.sleep(IDLE_SECONDS * trial.scale)
        return time.process_time() - start


async def sleeping(trial: Trial) -> float:
    """Return an idle worker's CPU time beside sleeping workflows, as a multiple of its usual.

    The jobs and their two records each are written directly, which is faster than running them.
    The result includes the hourly renewal of the records, spread over its hour and measured on a
    sample.
    """
    async with open_store(trial.url) as store:
        app, records = App(store), Records(store)
        task = app.task(lambda: None, name="sleeper").using(delay=86_400)
        usual = await _idle(app, trial)
        count, sample, value = trial.count(BACKLOG), 0, json.dumps({"for": [["sleep", "nap"]]})
        async for jobs in _copies(store, (await task.enqueue()).id, count):
            writes = [
                RecordWrite(key, value, ref, 3600 if sample else 0, ref)
                for ref, _ in jobs
                for key in (layout.step(ref, "nap", "until"), layout.wait(ref))
            ]
            await records.reader().put_records(writes)
            sample = sample or len(jobs)
        start = time.process_time()
        await records.prune()
        hourly = (time.process_time() - start) * count / sample
        renewal = hourly * IDLE_SECONDS * trial.scale / 3600
        return (await _idle(app, trial) + renewal) / usual
