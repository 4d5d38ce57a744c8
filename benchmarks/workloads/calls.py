"""The cost of single and bulk enqueues, and of run-time schedules."""

import asyncio
import json
import time
from collections.abc import AsyncIterator, Callable

from alkstore_core import StopToken, open_store
from alkstore_core.worker import App
from benchmarks.harness import BATCH, PAYLOAD, QUEUE, Bench, Sample, workload


async def _send(to: str, body: str) -> None:
    """Take the keys of the payload."""


def _single_rates(url: str, size: int) -> list[float]:
    import psycopg  # noqa: PLC0415 - The SQLite workloads run without it.

    app, seconds, rounds = App(url), [0.0, 0.0], 10
    task = app.task(_send)
    with psycopg.connect(url, autocommit=True) as connection:
        connection.execute("CREATE TABLE plain (payload text, id bigserial PRIMARY KEY)")
        kinds: list[Callable[[], object]] = [
            lambda: task.enqueue_sync(**PAYLOAD),
            lambda: connection.execute("INSERT INTO plain VALUES (%s)", [json.dumps(PAYLOAD)]),
        ]
        for number in range(rounds + 1):
            for kind, write in enumerate(kinds):
                start = time.perf_counter()
                for _ in range(size):
                    write()
                seconds[kind] += time.perf_counter() - start if number else 0
    app.close_sync()
    return [size * rounds / spent for spent in seconds]


@workload("enqueue-sync", engines=["postgres"])
async def enqueue_sync(bench: Bench) -> AsyncIterator[Sample]:
    """Compare a task's `enqueue_sync` with one psycopg INSERT, in alternating batches."""
    with bench.database() as url:
        rate, reference = await asyncio.to_thread(_single_rates, url, bench.count(200))
    yield Sample("enqueue_sync / INSERT", "jobs/s", rate, reference, at_least=0.6)


@workload("enqueue-many")
async def enqueue_many(bench: Bench) -> AsyncIterator[Sample]:
    """Compare `App.enqueue_many` with `Queue.enqueue_many`, in alternating batches."""
    size, rounds = bench.count(BATCH), 10
    with bench.database() as url:
        async with open_store(url) as store:
            app, queue = App(store), store.queue(QUEUE)
            one, other = (app.task(_send, name=name) for name in ("one", "other"))
            calls = [one.bind(**PAYLOAD) for _ in range(size)]
            mixed = [(one, other)[number % 2].bind(**PAYLOAD) for number in range(size)]
            kinds = {
                "raw": lambda: queue.enqueue_many([PAYLOAD] * size),
                "one task": lambda: app.enqueue_many(calls),
                "one task, with bind": lambda: app.enqueue_many(one.bind(**PAYLOAD) for _ in calls),
                "two tasks": lambda: app.enqueue_many(mixed),
            }
            seconds = dict.fromkeys(kinds, 0.0)
            for number in range(rounds + 1):
                for kind, enqueue in kinds.items():
                    start = time.perf_counter()
                    await enqueue()
                    seconds[kind] += time.perf_counter() - start if number else 0
    rates = {kind: size * rounds / spent for kind, spent in seconds.items()}
    raw = rates.pop("raw")
    for kind, rate in rates.items():
        yield Sample(f"enqueue_many of {kind} / raw", "jobs/s", rate, raw, at_least=0.5)


async def _idle(bench: Bench, count: int) -> float:
    """Return the CPU milliseconds per second of a worker whose schedules are not due."""
    seconds = max(5 * bench.scale, 0.05)
    with bench.database() as url:
        async with open_store(url) as store:
            app, stop = App(store), StopToken()
            call = app.task(_send).bind(**PAYLOAD)
            async with store.transaction() as tx:
                for number in range(count):
                    await call.schedule(str(number), every=10**10, tx=tx)
            async with asyncio.TaskGroup() as group:
                group.create_task(app.run(stop=stop, signals=False))
                await asyncio.sleep(seconds / 2)
                cpu, start = time.process_time(), time.monotonic()
                await asyncio.sleep(seconds)
                share = (time.process_time() - cpu) / (time.monotonic() - start)
                stop.stop()
    return 1000 * share


@workload("idle-schedules", repeat=False)
async def idle_schedules(bench: Bench) -> AsyncIterator[Sample]:
    """Compare the CPU time of an idle App with 10,000 run-time schedules and with one."""
    one, many = await _idle(bench, 1), await _idle(bench, bench.count(10_000))
    yield Sample("idle CPU, 10,000 schedules / 1", "ms/s", many, one, at_most=2)
