"""Measure what a group costs, as a share of the rate of plain jobs."""

import asyncio
import gc
import itertools
import time
from collections.abc import Callable
from functools import partial
from multiprocessing.connection import Connection
from random import Random
from typing import Any

from alkstore_core import StopToken
from alkstore_core.worker import App
from benchmarks.harness import PAYLOAD
from benchmarks.peers.adapters import TASK_SLOTS
from benchmarks.peers.task_measurements import JOBS, TASKS, in_process
from benchmarks.peers.trial import Trial


def _declare(trial: Trial, work: Callable[..., None]) -> tuple[App, list[Any]]:
    app = App(trial.url, concurrency=TASK_SLOTS)
    return app, [app.task(work, name=f"task{number}") for number in range(TASKS)]


def _drain(groups: int | None, trial: Trial, jobs: int, result: Connection) -> None:
    starts: dict[int, float] = {}
    random, ended, stop = Random(1), itertools.count(1), StopToken()

    def work(number: int, body: str) -> None:  # noqa: ARG001 - the payload
        starts[number] = time.perf_counter()
        time.sleep(random.uniform(0, 0.02))
        if next(ended) == jobs:
            stop.stop()

    app, tasks = _declare(trial, work)
    app.enqueue_many_sync(
        random.choice(tasks).using(group=groups and n % groups).bind(n, PAYLOAD["body"])
        for n in range(jobs)
    )
    gc.collect()  # Otherwise the garbage of the enqueues is collected during some of the drains.
    asyncio.run(app.run(stop=stop))
    assert not groups or all(starts[n - groups] < starts[n] for n in range(groups, jobs))
    result.send((jobs - 1) / (max(starts.values()) - min(starts.values())))


def _enqueue(trial: Trial, jobs: int, result: Connection) -> None:
    def work(number: int, body: str) -> None:
        pass

    def seconds(*, grouped: bool) -> float:
        start = time.perf_counter()
        for number, task in zip(range(jobs // 5), itertools.cycle(tasks)):
            (task.using(group=number % 10) if grouped else task).enqueue_sync(number, body)
        return time.perf_counter() - start

    tasks, body = _declare(trial, work)[1], PAYLOAD["body"]
    _, *turns = [(seconds(grouped=False), seconds(grouped=True)) for _ in range(6)]
    result.send(sum(plain for plain, _ in turns) / sum(grouped for _, grouped in turns))


async def backlog(trial: Trial, *, groups: int) -> float:
    """Drain jobs of 0 to 20 ms, each time in a new worker."""
    plain, grouped = [
        await asyncio.to_thread(in_process, partial(_drain, each), trial, trial.count(JOBS))
        for each in (None, groups)
    ]
    return grouped / plain


async def enqueue(trial: Trial) -> float:
    """Call `enqueue_sync` from one thread."""
    return await asyncio.to_thread(in_process, _enqueue, trial, trial.count(JOBS))
