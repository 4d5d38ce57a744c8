"""Measure backlogs in which some jobs have options, are retries or are slow.

Every job counts, so a worker gains nothing by leaving the expensive ones until last.
"""

import asyncio
import gc
import itertools
import logging
import os
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial
from importlib import import_module
from multiprocessing.connection import Connection
from random import Random
from typing import Any

from benchmarks.harness import PAYLOAD
from benchmarks.peers.adapters import TASK_SLOTS
from benchmarks.peers.task_measurements import JOBS, TASKS, in_process
from benchmarks.peers.trial import Trial

SLOW_S = 0.5
LOG_FORMAT = "%(asctime)s %(levelname)s %(name)s: %(message)s"

logger = logging.getLogger("shop.orders")


@dataclass(frozen=True)
class Mix:
    """The jobs of a backlog."""

    sleep: float = 0.02
    """Each job sleeps for a random time of up to this many seconds."""
    option_every: int = 0
    """One task in this many has an option. Other libraries ignore this."""
    retries: float = 0
    """This share of the jobs are retries, and as many fail. It needs alkstore on Postgres."""
    slow: bool = False
    """Whether the jobs of one task take `SLOW_S`."""
    lines: int = 0
    """Each job logs this many INFO lines, which a handler formats and writes to the null device."""
    keep_logs: bool = False
    """Whether alkstore also stores those lines."""


def _declare(trial: Trial, mix: Mix, work: Callable[..., None]) -> Any:
    names = [f"task{number}" for number in range(TASKS)]
    return import_module(trial.adapter).tasks(
        trial.url, names, work, option_every=mix.option_every, keep_logs=mix.keep_logs
    )


async def _make_retries(url: str, share: float) -> None:
    # A job that fails now comes due behind the whole backlog. Under steady load, earlier failures
    # come due among the other jobs.
    connection = await import_module("asyncpg").connect(url)
    await connection.execute("SET search_path = alkstore, public")
    ids = sorted(row[0] for row in await connection.fetch("SELECT id FROM __alkstore_jobs"))
    await connection.execute(
        "UPDATE __alkstore_jobs SET attempts = 1, last_error = 'OSError' WHERE id = ANY($1)",
        Random(0).sample(ids, round(share * len(ids))),
    )
    await connection.close()


def _produce(mix: Mix, trial: Trial, jobs: int, result: Connection) -> None:
    def work(number: int, body: str) -> None:
        pass

    calls = _declare(trial, mix, work).enqueue
    with ThreadPoolExecutor(1 if trial.url.startswith("sqlite") else 20) as threads:
        list(threads.map(lambda n: calls[n % TASKS](number=n, body=PAYLOAD["body"]), range(jobs)))
    if mix.retries:
        asyncio.run(_make_retries(trial.url, mix.retries))
    result.send(jobs)


def _figure(mix: Mix, runs: list[tuple[float, float]]) -> float:
    first, last = min(runs)[0], max(runs)[0]
    if mix.retries or mix.slow:
        busy = sum(min(end, last) - start for start, end in runs)
        return 100 * busy / (TASK_SLOTS * (last - first))
    return (len(runs) - 1) / (last - first)


def _consume(mix: Mix, trial: Trial, jobs: int, result: Connection) -> None:
    runs: list[tuple[float, float]] = []
    random, started, ended = Random(1), itertools.count(), itertools.count(1)
    failing = set(random.sample(range(jobs), round(mix.retries * jobs)))
    if failing:
        logging.basicConfig(filename=os.devnull)
    if mix.lines:
        logging.basicConfig(filename=os.devnull, format=LOG_FORMAT)
        logger.setLevel(logging.INFO)

    def work(number: int, body: str) -> None:  # noqa: ARG001 - the payload
        counts, start = next(started) < jobs, time.perf_counter()
        for line in range(mix.lines):
            logger.info("Packed item %d of order %d for the next delivery", line, number)
        if mix.sleep:
            is_slow = mix.slow and number % TASKS == TASKS // 2
            time.sleep(SLOW_S if is_slow else random.uniform(0, mix.sleep))
        if counts:
            runs.append((start, time.perf_counter()))
            if next(ended) == jobs:
                result.send(_figure(mix, runs))
        if number in failing:
            raise OSError

    tasks = _declare(trial, mix, work)
    gc.collect()  # Otherwise the size of the imports decides whether a full collection is timed.
    tasks.run()


async def drain(mix: Mix, trial: Trial) -> float:
    """Return the jobs per second or, with retries or a slow task, the percentage of busy slots.

    The time runs from the first job's start to the last one's, so it includes the worker's warm-up.
    """
    jobs = trial.count(JOBS)
    await asyncio.to_thread(in_process, partial(_produce, mix), trial, jobs)
    return await asyncio.to_thread(in_process, partial(_consume, mix), trial, jobs)


MEASUREMENTS = {
    "hosted-mixed": partial(drain, Mix(option_every=20)),
    "hosted-lines": partial(drain, Mix(option_every=20, lines=5)),
    "hosted-kept": partial(drain, Mix(option_every=20, lines=5, keep_logs=True)),
    "hosted-options": partial(drain, Mix(option_every=1)),
    "hosted-retries": partial(drain, Mix(retries=0.05)),
    "hosted-slow": partial(drain, Mix(slow=True)),
    "mixed-empty": partial(drain, Mix(sleep=0, option_every=20)),
}
