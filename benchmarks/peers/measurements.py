"""The measurements. Every producer and worker runs in a new process."""

import asyncio
import time
from collections.abc import Callable, Coroutine
from contextlib import nullcontext
from functools import partial
from importlib import import_module
from random import Random
from typing import Any

from benchmarks.harness import PAYLOAD, WORKLOADS, Bench, fill, percentile, rate
from benchmarks.peers import mixed_measurements, web_measurements, workflow_measurements
from benchmarks.peers.task_measurements import enqueue_and_drain
from benchmarks.peers.trial import TIMEOUT, WARM_UP, Trial
from benchmarks.processes import Group, in_processes

JOBS = 10_000
LATENCY_SAMPLES = 1000


async def _alone(function: Callable[..., Any], trial: Trial, **options: Any) -> float:
    return float((await in_processes(partial(function, trial, **options)))[0])


async def _enqueue(trial: Trial, _: Group, *, callers: int = 1, sync: bool = False) -> float:
    async with trial.connect(create=True, sync=sync) as client:
        return await rate(partial(client.enqueue, PAYLOAD), trial.scale / 2, callers)


async def _fill(trial: Trial, _: Group, *, jobs: int) -> float:
    async with trial.connect(create=True) as client:
        return await fill(client, jobs)


async def _bulk(trial: Trial, _: Group) -> float:
    async with trial.connect(create=True) as client:
        await fill(client, WARM_UP)
        return await fill(client, trial.count(JOBS))


async def _consume(trial: Trial, jobs: int, group: Group) -> list[float]:
    """Return the time of each handler call, once all workers together have handled `jobs`."""
    times = []

    async def handle(_: dict[str, Any]) -> None:
        times.append(time.monotonic())
        group.counts[group.index] += 1

    async with trial.connect() as client:
        await group.ready()
        async with asyncio.timeout(TIMEOUT * max(1, trial.scale)), client.worker(handle):
            while sum(group.counts) < jobs:  # noqa: ASYNC110 - Other processes change it.
                await asyncio.sleep(0.05)
    return times


async def _drain(trial: Trial, *, workers: int) -> float:
    jobs = trial.count(JOBS)
    await _alone(_fill, trial, jobs=jobs)
    results = await in_processes(*[partial(_consume, trial, jobs)] * workers)
    times: list[float] = [moment for result in results for moment in result]
    if len(times) != jobs:
        message = f"{jobs} jobs caused {len(times)} handler calls"
        raise RuntimeError(message)
    return jobs / (max(times) - min(times))


async def _send(trial: Trial, jobs: int, group: Group) -> list[float]:
    """Enqueue each job after the previous one was handled; return when each call began."""
    times: list[float] = []
    random = Random(0)
    async with trial.connect() as client:
        await group.ready()
        async with asyncio.timeout(TIMEOUT * max(1, trial.scale)):
            while len(times) < jobs:
                # A fixed pause could fall into step with a polling interval.
                await asyncio.sleep(random.uniform(0.003, 0.007))
                if sum(group.counts) == len(times):
                    times.append(time.monotonic())
                    await client.enqueue(PAYLOAD)
    return times


async def _latency(trial: Trial, *, percent: int) -> float:
    jobs = WARM_UP + trial.count(LATENCY_SAMPLES)
    await _alone(_fill, trial, jobs=0)
    times = await in_processes(partial(_send, trial, jobs), partial(_consume, trial, jobs))
    delays = [handled - sent for sent, handled in zip(*times, strict=True)]
    return 1000 * percentile(delays[WARM_UP:], percent)


async def _idle(trial: Trial, _: Group) -> float:
    started = asyncio.Event()

    async def handle(_: dict[str, Any]) -> None:
        started.set()

    async with trial.connect(create=True) as client, client.worker(handle):
        await client.enqueue(PAYLOAD)
        await asyncio.wait_for(started.wait(), TIMEOUT)
        await asyncio.sleep(0.2)
        cpu, start = time.process_time(), time.monotonic()
        await asyncio.sleep(1.5 * trial.scale)
        return 100 * (time.process_time() - cpu) / (time.monotonic() - start)


async def _handlers(trial: Trial, _: Group, *, name: str) -> float:
    import_module("benchmarks.workloads.handlers")
    bench = Bench("sqlite", lambda: nullcontext(trial.url), trial.scale)
    [sample] = [sample async for sample in WORKLOADS[name].run(bench)]
    assert sample.reference
    return sample.value / sample.reference


async def _release(
    trial: Trial, _: Group, *, name: str, kind: str = "release", **options: Any
) -> float:
    # Imported late, because the peers' environments have no alkstore.
    module = import_module(f"benchmarks.peers.{kind}_measurements")
    return float(await getattr(module, name)(trial, **options))


MEASUREMENTS: dict[str, Callable[[Trial], Coroutine[Any, Any, float | dict[str, float]]]] = {
    "producers": partial(_alone, _enqueue, callers=50),
    "sync-enqueue": partial(_alone, _enqueue, sync=True),
    "bulk": partial(_alone, _bulk),
    "drain-1": partial(_drain, workers=1),
    "drain-4": partial(_drain, workers=4),
    "p50": partial(_latency, percent=50),
    "p99": partial(_latency, percent=99),
    "idle": partial(_alone, _idle),
    "waiting-handlers": partial(_alone, _handlers, name="waiting-handlers"),
    "sync-handlers": partial(_alone, _handlers, name="sync-handlers"),
    **{
        f"{place}-{kind}": partial(enqueue_and_drain, name=f"{place}-{kind}", sleep=seconds)
        for place in ("hosted", "task")
        for kind, seconds in (("sleep", 0.02), ("empty", 0))
    },
    **mixed_measurements.MEASUREMENTS,
    "web": web_measurements.django_site,
    "steps": workflow_measurements.steps,
    "fan-out": workflow_measurements.fan_out,
    "fan-out-growth": workflow_measurements.fan_out_growth,
    "groups": partial(_alone, _release, kind="group", name="spread"),
    "groups-10": partial(_alone, _release, kind="order", name="backlog", groups=10),
    "groups-100": partial(_alone, _release, kind="order", name="backlog", groups=100),
    "group-enqueue": partial(_alone, _release, kind="order", name="enqueue"),
    "message": partial(workflow_measurements.message, count=50),
    "message-400": partial(workflow_measurements.message, count=420),
    "message-paced": partial(workflow_measurements.message, count=9, pause_s=2.5),
    "hosted-message": partial(workflow_measurements.message, count=50),
    "replay": partial(_alone, _release, kind="replay", name="checkpoint"),
    "group-backlog": partial(_alone, _release, kind="group", name="behind_backlog"),
    "sleeping": partial(_alone, _release, kind="group", name="sleeping"),
    "one-task": partial(_alone, _release, name="one_task"),
    "idle-tasks": partial(_alone, _release, name="idle"),
    "snapshot-1": partial(_alone, _release, name="under_snapshot", tasks=1),
    "snapshot-100": partial(_alone, _release, name="under_snapshot", tasks=100),
}
