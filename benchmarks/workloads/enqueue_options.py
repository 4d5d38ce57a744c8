"""What a key, a lock, a group or a limit adds to one enqueue."""

import time
from collections.abc import AsyncIterator, Callable
from functools import partial
from random import Random
from statistics import median
from typing import Any
from uuid import uuid4

from alkstore_core import App, open_store
from alkstore_core._store.records import Records, record
from alkstore_core.support.stored_names import IDEMPOTENCY_PREFIX
from benchmarks.harness import Bench, Sample, rate, workload
from benchmarks.proxy import hosted, proxy

WARM_UP = 12
"""Rounds that are not measured. By then psycopg has prepared a statement and Postgres its plan."""


async def _nothing() -> None: ...


async def _costs(
    url: str, meter: Callable[[], float], rounds: int, *, joined: bool
) -> dict[str, float]:
    """Return the median rise of `meter` for each kind of enqueue. The kinds take turns."""
    import psycopg  # noqa: PLC0415 - The SQLite workloads run without it.

    app = App(url)
    plain = app.task(name="plain")(_nothing)
    rated = app.task(name="rated", rate_limit="1000/s")(_nothing)
    limited = app.task(name="limited", global_concurrency=1000)(_nothing)
    costs: dict[str, list[float]] = {}
    try:
        async with await psycopg.AsyncConnection.connect(url) as connection:
            for number in range(WARM_UP + rounds):
                await (await plain.using(unique_key="reused").enqueue()).cancel()
                kinds: dict[str, tuple[Any, dict[str, Any]]] = {
                    "new unique key": (plain, {"unique_key": number}),
                    "reused unique key": (plain, {"unique_key": "reused"}),
                    "new idempotency key": (plain, {"idempotency_key": number}),
                    "repeated idempotency key": (plain, {"idempotency_key": "used"}),
                    "plain": (plain, {}),
                    "duplicate until started": (
                        plain,
                        {"unique_key": "held", "unique_until": "started"},
                    ),
                    "replace": (plain, {"unique_key": "edited", "replace": True, "delay": 30}),
                    "lock": (plain, {"lock": number}),
                    "group": (plain, {"group": number}),
                    "rate_limit": (rated, {}),
                    "global_concurrency": (limited, {}),
                }
                for kind, (task, options) in Random(number).sample([*kinds.items()], len(kinds)):
                    start = meter()
                    await task.using(tx=connection if joined else None, **options).enqueue()
                    await connection.commit()
                    costs.setdefault(kind, []).append(meter() - start)
    finally:
        await app.close()
    return {kind: median(each[WARM_UP:]) for kind, each in costs.items()}


@workload("enqueue-options", engines=("postgres",), default=False)
async def enqueue_options(bench: Bench) -> AsyncIterator[Sample]:
    """Compare an enqueue that has an option with a plain one, alone and in a transaction."""
    for style, joined in (("single", False), ("joined", True)):
        with bench.database() as url, proxy(url) as (counted, statements):
            counts = await _costs(counted, lambda: statements.value, 5, joined=joined)
        with bench.database() as url, hosted(url) as delayed:
            seconds = await _costs(delayed, time.perf_counter, bench.count(100), joined=joined)
        plain = seconds.pop("plain")
        for kind, each in seconds.items():
            name = f"{style} enqueue, {kind}"
            yield Sample(f"{name}, statements", "statements", counts[kind], counts["plain"])
            yield Sample(f"{name}, hosted", "jobs/s", 1 / each, 1 / plain, at_least=0.9)


async def _store_keys(url: str, count: int) -> None:
    """Store the idempotency keys of jobs that have ended."""
    async with open_store(url) as store:
        keys = sorted(IDEMPOTENCY_PREFIX + uuid4().hex for _ in range(count))
        async for some in Records(store).batches(keys, 10_000):
            await (await Records(store).writer()).put_records(
                [record(key, None, 86_400) for key in some]
            )


@workload("idempotency-keys", default=False)
async def idempotency_keys(bench: Bench) -> AsyncIterator[Sample]:
    """Compare enqueues that have a new idempotency key with those that have a new unique key."""
    for stored in (0, bench.count(1_000_000)):
        with bench.database() as url:
            await _store_keys(url, stored)
            app, rates = App(url), dict[str, float]()
            task = app.task(name="plain")(_nothing)

            async def enqueue(option: str, task: Any = task) -> None:
                await task.using(**{option: uuid4()}).enqueue()

            for option in ("unique_key", "idempotency_key", "idempotency_key", "unique_key") * 2:
                rates[option] = (
                    rates.get(option, 0) + await rate(partial(enqueue, option), bench.scale / 2) / 4
                )
            await app.close()
        name = f"enqueue with an idempotency key, {stored:,} stored"
        yield Sample(name, "jobs/s", rates["idempotency_key"], rates["unique_key"], at_least=0.8)
