"""What an idle worker costs on a store with many dead jobs and sleeping workflows."""

import asyncio
import contextlib
import logging
import sqlite3
import time
from collections import Counter
from collections.abc import AsyncIterator, Callable
from functools import partial
from pathlib import Path
from typing import Any
from unittest import mock

from alkstore_core import ManualClock, StopToken, open_store
from alkstore_core.worker import App, DeadJob, Fail, current_job
from benchmarks.databases import databases
from benchmarks.harness import BATCH, Bench, Sample, workload
from benchmarks.processes import Group, in_processes
from benchmarks.proxy import proxy
from benchmarks.workloads.server import connect

TASKS = 100
STORED = 100_000
AGE_S = 86_400
STEPS_PER_CALL = 100
SERVER_COUNTS = """
SELECT (SELECT sum(seq_tup_read + coalesce(idx_tup_fetch, 0)) FROM pg_stat_user_tables)
           AS "rows read",
       (SELECT sum(idx_tup_read) FROM pg_stat_user_indexes) AS "index entries read",
       pg_current_wal_lsn() - '0/0' AS "bytes written"
"""

Reader = Callable[[], Any]


async def _order(fails: bool) -> None:
    if fails:
        raise Fail("no such order")
    await current_job().step("charge", asyncio.sleep, 0)
    await current_job().sleep("remind", 30 * 86_400)


async def _alert(dead: DeadJob) -> None:
    """Ignore a death."""


@contextlib.asynccontextmanager
async def _working(store: Any) -> AsyncIterator[tuple[App, list[Any]]]:
    app, stop = App(store, concurrency=100, on_dead="alert"), StopToken()
    app.task(_alert, name="alert")
    tasks = [app.task(_order, name=f"order-{n}") for n in range(TASKS)]
    async with asyncio.TaskGroup() as group:
        group.create_task(app.run(stop=stop, signals=False))
        yield app, tasks
        stop.stop()


async def _fill(url: str, count: int) -> None:
    """Store `count` dead jobs and as many sleeping workflows, all a day old."""
    clock = ManualClock(int(time.time()) - AGE_S)
    async with open_store(url, clock=clock) as store, _working(store) as (app, tasks):
        calls = [tasks[n % TASKS].bind(fails) for n in range(count) for fails in (True, False)]
        for start in range(0, len(calls), BATCH):
            await app.enqueue_many(calls[start : start + BATCH])
        for name in (*(task.name for task in tasks), "alert"):
            while (stats := await store.queue(name).stats()).ready or stats.processing:  # noqa: ASYNC110
                await asyncio.sleep(0.5)


@contextlib.asynccontextmanager
async def _on_postgres(url: str) -> AsyncIterator[tuple[str, Reader]]:
    async with connect(url) as connection, contextlib.AsyncExitStack() as stack:
        counted, statements = stack.enter_context(proxy(url))
        await connection.execute("VACUUM ANALYZE")

        async def read() -> Counter[str]:
            row = await connection.fetchrow(SERVER_COUNTS)
            return Counter({"statements": statements.value} | {k: int(v) for k, v in row.items()})

        yield counted, read


@contextlib.asynccontextmanager
async def _on_sqlite(url: str) -> AsyncIterator[tuple[str, Reader]]:
    """SQLite does not count the rows that it reads, so count its virtual machine's steps."""
    counts, real, io = Counter[str](), sqlite3.connect, Path("/proc/self/io")

    def counting(*args: Any, **kwargs: Any) -> sqlite3.Connection:
        connection: sqlite3.Connection = real(*args, **kwargs)
        connection.set_trace_callback(
            lambda sql: counts.update(statements="data_version" not in sql)
        )
        connection.set_progress_handler(
            partial(counts.update, steps=STEPS_PER_CALL), STEPS_PER_CALL
        )
        return connection

    async def read() -> Counter[str]:
        if io.exists():  # noqa: ASYNC240 - Linux keeps it in memory.
            counts["bytes written"] = int(io.read_text().split()[3])  # noqa: ASYNC240
        return counts.copy()

    with mock.patch.object(sqlite3, "connect", counting):
        yield url, read


async def _measure(engine: str, count: int, seconds: float, _: Group) -> Counter[str]:
    logging.disable(logging.ERROR)
    counter = _on_postgres if engine == "postgres" else _on_sqlite
    with databases(engine) as (database, _settings), database() as url:
        await _fill(url, count)
        async with counter(url) as (counted, read), open_store(counted) as store, _working(store):
            start = await read()
            await asyncio.sleep(seconds)
            before = await read()
            await asyncio.sleep(seconds)
            after: Counter[str] = await read()
    after.subtract(before)
    after["warm-up"] = before["bytes written"] - start["bytes written"]
    return after


@workload("idle", default=False, repeat=False)
async def idle(bench: Bench) -> AsyncIterator[Sample]:
    """Compare an idle worker of 100 tasks on a full and an empty store, for `--duration` seconds.

    The full store has 100,000 dead jobs and 100,000 sleeping workflows. On Postgres each store has
    its own server, unless one is given; a shared server counts the bytes of both. An equally long
    warm-up comes first, in which the worker rewrites each job's records once.
    """
    full, empty = await in_processes(
        *(partial(_measure, bench.engine, n, bench.duration) for n in (bench.count(STORED), 0))
    )
    once = (full.pop("warm-up") - empty["warm-up"]) / (2 * bench.count(STORED))
    yield Sample("idle: written once per stored job", "bytes", once)
    for name in sorted(full):
        limit = None if name == "index entries read" else 2
        yield Sample(
            f"idle: {name} / empty store", name, full[name], empty[name] or 1, at_most=limit
        )
