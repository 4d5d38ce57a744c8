"""The interface between the benchmark runner and its workloads."""

import asyncio
import math
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass
from random import Random
from typing import Any

QUEUE = "bench"
BATCH = 1000


def payload(size: int) -> dict[str, Any]:
    """Return a payload of about `size` bytes that Postgres cannot compress."""
    return {"to": "ada@example.org", "body": Random(0).randbytes(size // 2 - 17).hex()}


PAYLOAD = payload(1000)


@dataclass(frozen=True)
class Sample:
    """One measurement. A target applies to `value / reference`, or else to `value`."""

    name: str
    unit: str
    value: float
    reference: float | None = None
    at_least: float | None = None
    at_most: float | None = None


@dataclass(frozen=True)
class Bench:
    """The settings of a run. `with bench.database() as url` gives an empty database."""

    engine: str
    database: Callable[[], AbstractContextManager[str]]
    scale: float = 1.0
    duration: float = 600.0

    def count(self, full: int, minimum: int = 1) -> int:
        """Scale a number of jobs or processes."""
        return max(minimum, round(full * self.scale))


Round = Callable[[Bench], AsyncIterator[Sample]]


@dataclass(frozen=True)
class Workload:
    """A registered workload."""

    run: Round
    engines: Sequence[str]
    default: bool
    repeat: bool


WORKLOADS: dict[str, Workload] = {}


def workload(
    name: str,
    *,
    engines: Sequence[str] = ("sqlite", "postgres"),
    default: bool = True,
    repeat: bool = True,
) -> Callable[[Round], Round]:
    """Register an async generator that yields the samples of one round.

    Args:
        name: The name that `--only` selects.
        engines: The engines it runs on.
        default: Whether it runs without `--only` or `--all`.
        repeat: Whether it runs in every round, instead of once.

    """

    def register(run: Round) -> Round:
        if name in WORKLOADS:
            message = f"two workloads are named {name!r}"
            raise ValueError(message)
        WORKLOADS[name] = Workload(run, engines, default, repeat)
        return run

    return register


async def rate(call: Callable[[], Awaitable[object]], seconds: float, callers: int = 1) -> float:
    """Return the calls per second of concurrent callers, after one warm-up call each."""

    async def repeat() -> int:
        done = 0
        while not done or time.perf_counter() - start < seconds:
            await call()
            done += 1
        return done

    await asyncio.gather(*(call() for _ in range(callers)))
    start = time.perf_counter()
    counts = await asyncio.gather(*(repeat() for _ in range(callers)))
    return sum(counts) / (time.perf_counter() - start)


async def fill(queue: Any, jobs: int, body: Any = PAYLOAD) -> float:
    """Enqueue jobs in batches and return the jobs per second."""
    start = time.perf_counter()
    for done in range(0, jobs, BATCH):
        await queue.enqueue_many([body] * min(BATCH, jobs - done))
    return jobs / (time.perf_counter() - start)


def percentile(values: Sequence[float], percent: int) -> float:
    """Return a percentile by the nearest-rank method."""
    return sorted(values)[math.ceil(len(values) * percent / 100) - 1]
