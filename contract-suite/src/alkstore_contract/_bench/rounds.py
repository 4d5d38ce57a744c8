"""Benchmark the engine and its bare driver in alternating short runs, on separate databases."""

from __future__ import annotations

import asyncio
import functools
import time
from contextlib import AsyncExitStack
from typing import TYPE_CHECKING

from attrs import frozen

from alkstore_contract._bench import backlog as _bench_backlog
from alkstore_contract._bench.wakes import wake_elsewhere, wake_here
from alkstore_contract._bench.workloads import WORK, UnmeasuredError, Work

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from alkstore_contract.harness import Harness, RawRun
    from alkstore_core import Store

LIMIT_SECONDS = 120.0
"""A round that takes longer than this is considered hung."""

MOST = 50_000
"""The maximum number of operations in one slice (a single timed run)."""


@frozen(kw_only=True)
class Pace:
    """How long to measure.

    In each round, the engine and the driver are each timed `slices` times, for about `seconds` each
    time. `wakes` is the number of notifications in a round of a latency workload.
    """

    rounds: int
    slices: int
    seconds: float
    wakes: int


FULL = Pace(rounds=5, slices=4, seconds=0.2, wakes=50)
QUICK = Pace(rounds=3, slices=2, seconds=0.05, wakes=10)


@frozen(kw_only=True)
class Sample:
    """The result of one round: the engine's figure and, in `raw`, the bare driver's if measured."""

    engine: float
    raw: float | None = None


@frozen(kw_only=True)
class Workload:
    """A benchmark, which produces one row of the results."""

    name: str
    what: str
    unit: str
    round: Callable[[Harness, Pace], Awaitable[Sample]]
    beyond_process: bool = False
    """Whether the workload needs a database that other processes can reach."""


class _Side:
    """One side of a comparison: the engine or its bare database driver.

    Each side has its own database, and a store that sets up rows and checks the results.
    """

    def __init__(self, who: str, work: Work, store: Store, run: RawRun) -> None:
        self._who = who
        self._work = work
        self._store = store
        self._run = run
        self._total = 0

    @classmethod
    async def of_engine(cls, stack: AsyncExitStack, harness: Harness, work: Work) -> _Side:
        """Open a database and a store for measuring the engine. `stack` closes them."""
        address = await stack.enter_async_context(harness.home())
        store = await stack.enter_async_context(harness.store(address, None))
        return cls("engine", work, store, functools.partial(work.run, store))

    @classmethod
    async def of_driver(cls, stack: AsyncExitStack, harness: Harness, work: Work) -> _Side | None:
        """Prepare to measure the bare driver, or return `None` if the harness has no baseline."""
        address = await stack.enter_async_context(harness.home())
        store = await stack.enter_async_context(harness.store(address, None))
        raw = harness.raw(address, work.name)
        if raw is None:
            return None
        return cls("raw driver", work, store, await stack.enter_async_context(raw))

    async def measure(self, count: int) -> float:
        """Return the seconds that `count` operations take, excluding setup and checks.

        Raises `UnmeasuredError` if the work was not done correctly.
        """
        try:
            return await self._measure(count)
        except UnmeasuredError as error:
            raise UnmeasuredError(f"{self._who}: {error}") from error

    async def _measure(self, count: int) -> float:
        work = self._work
        await work.fill(self._store, count)
        start = time.perf_counter()
        done = await self._run(count)
        elapsed = time.perf_counter() - start
        self._total += count
        if done != count:
            raise UnmeasuredError(f"{done} of {count} operations were done")
        await work.check(self._store, self._total)
        return elapsed

    async def count_for(self, seconds: float) -> int:
        """Return how many operations take about `seconds`. Trial runs find this, and warm up."""
        step = self._work.step
        count = step
        while (elapsed := await self.measure(count)) < seconds / 4 and count < MOST:
            count *= 4
        steps = round(count * seconds / elapsed / step)
        return step * max(1, min(steps, MOST // step))


def _versus(work: Work) -> Workload:
    async def measured(harness: Harness, pace: Pace) -> Sample:
        async with AsyncExitStack() as stack:
            driver = await _Side.of_driver(stack, harness, work)
            engine = await _Side.of_engine(stack, harness, work)
            if driver is None:
                [rate] = await _alternate([engine], pace)
                return Sample(engine=rate)
            raw, rate = await _alternate([driver, engine], pace)
            return Sample(engine=rate, raw=raw)

    return Workload(name=work.name, what=work.what, unit=work.unit, round=measured)


async def _alternate(sides: list[_Side], pace: Pace) -> list[float]:
    """Return the operations per second of each side (the driver or the engine).

    The sides alternate in short slices, so that changes in disk speed affect both equally.
    """
    counts = [await side.count_for(pace.seconds) for side in sides]
    elapsed = [0.0] * len(sides)
    for _ in range(pace.slices):
        for number, side in enumerate(sides):
            elapsed[number] += await side.measure(counts[number])
    return [pace.slices * c / e for c, e in zip(counts, elapsed, strict=True)]


def _backlog(kind: str) -> Workload:
    async def measured(harness: Harness, pace: Pace) -> Sample:
        return Sample(engine=await _bench_backlog.claim_growth(harness, kind, 20 * pace.slices))

    return Workload(
        name=f"claim-{kind}",
        what=f"claim_one with {_bench_backlog.LARGE:,} {kind} jobs against {_bench_backlog.SMALL}",
        unit=_bench_backlog.UNIT,
        round=measured,
    )


async def _wake_here(harness: Harness, pace: Pace) -> Sample:
    return Sample(engine=await wake_here(harness, pace.wakes))


async def _wake_elsewhere(harness: Harness, pace: Pace) -> Sample:
    return Sample(engine=await wake_elsewhere(harness, pace.wakes))


WORKLOADS: tuple[Workload, ...] = (
    *(_versus(work) for work in WORK),
    *(_backlog(kind) for kind in _bench_backlog.KINDS),
    Workload(
        name="wake",
        what="wake latency from notify to another client's receiver",
        unit="ms",
        round=_wake_here,
    ),
    Workload(
        name="wake-process",
        what="wake latency to a receiver in another process",
        unit="ms",
        round=_wake_elsewhere,
        beyond_process=True,
    ),
)


def sample(harness: Harness, workload: Workload, pace: Pace) -> Sample:
    """Measure one round in an event loop of its own.

    Raises:
        UnmeasuredError: The round timed out, or the workload did not do its work.

    """

    async def limited() -> Sample:
        limit = asyncio.timeout(LIMIT_SECONDS)
        try:
            async with limit:
                return await workload.round(harness, pace)
        except TimeoutError as error:
            if limit.expired():
                raise UnmeasuredError(f"a round did not end in {LIMIT_SECONDS:g} s") from error
            raise

    with asyncio.Runner() as runner:
        return runner.run(limited())
