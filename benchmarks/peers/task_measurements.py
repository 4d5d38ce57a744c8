"""Measure tasks: plain functions that are called through each library's own decorator."""

import asyncio
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from importlib import import_module
from multiprocessing.connection import Connection
from random import Random
from threading import Lock
from typing import Any

from benchmarks.harness import PAYLOAD
from benchmarks.peers.trial import TIMEOUT, WARM_UP, Trial
from benchmarks.processes import CONTEXT

TASKS = 100
JOBS = 3000
ENQUEUE_SECONDS = 1
DRAIN_SECONDS = 3


def _declare(trial: Trial, tasks: int, work: Callable[..., None], *, create: bool = False) -> Any:
    names = [f"task{number}" for number in range(tasks)]
    return import_module(trial.adapter).tasks(trial.url, names, work, create=create)


def _produce(trial: Trial, tasks: int, result: Connection) -> None:
    def work(to: str, body: str) -> None:
        pass

    calls, jobs = _declare(trial, tasks, work, create=True).enqueue, trial.count(JOBS)
    for number in range(WARM_UP):
        calls[number % tasks](**PAYLOAD)
    start, sent = time.perf_counter(), 0
    while sent < jobs and (not sent or time.perf_counter() - start < ENQUEUE_SECONDS):
        calls[sent % tasks](**PAYLOAD)
        sent += 1
    rate = sent / (time.perf_counter() - start)
    # With slow commits, one thread would take long to enqueue the rest.
    with ThreadPoolExecutor(1 if trial.url.startswith("sqlite") else 10) as threads:
        list(threads.map(lambda number: calls[number % tasks](**PAYLOAD), range(sent, jobs)))
    result.send(rate)


def _consume(trial: Trial, tasks: int, result: Connection, *, sleep: float) -> None:
    starts: list[float] = []
    jobs, once, random = WARM_UP + trial.count(JOBS), Lock(), Random(0)

    def work(to: str, body: str) -> None:  # noqa: ARG001 - the keys of the payload
        starts.append(now := time.perf_counter())
        over = len(starts) > 2 * WARM_UP and now - starts[0] > DRAIN_SECONDS * trial.scale
        if (over or len(starts) >= jobs) and once.acquire(blocking=False):
            timed = starts.copy()  # Other threads still append.
            result.send((len(timed) - 1) / (max(timed) - min(timed)))
        if sleep:
            time.sleep(random.uniform(0, sleep))

    _declare(trial, tasks, work).run()


def in_process(function: Callable[..., None], trial: Trial, size: int) -> float:
    """Wait for a new process's figure, then kill it, because some workers take seconds to stop."""
    receiver, sender = CONTEXT.Pipe(duplex=False)
    process = CONTEXT.Process(target=function, args=(trial, size, sender))
    with receiver:
        with sender:
            process.start()
        try:
            if not receiver.poll(TIMEOUT * max(1, trial.scale)):
                raise TimeoutError(function)
            return float(receiver.recv())
        finally:
            process.kill()
            process.join()


async def enqueue_and_drain(trial: Trial, *, name: str, sleep: float) -> dict[str, float]:
    """Enqueue in one process, then drain in another; return both rates.

    Each job sleeps for a random time of up to `sleep` seconds.
    """
    enqueue = await asyncio.to_thread(in_process, _produce, trial, TASKS)
    drain = await asyncio.to_thread(in_process, partial(_consume, sleep=sleep), trial, TASKS)
    return {"task-enqueue": enqueue, name: drain}
