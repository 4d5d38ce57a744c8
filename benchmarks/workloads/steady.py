"""Throughput and disk use over a long run."""

import asyncio
import time
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

from alkstore_core import open_store
from benchmarks.databases import sqlite_path
from benchmarks.harness import QUEUE, Bench, Sample, fill, workload
from benchmarks.workers import running
from benchmarks.workloads.server import connect

INTERVALS = 10
BACKLOG = 2000
SIZES = """
SELECT (SELECT sum(pg_total_relation_size(relid)) FROM pg_stat_user_tables),
       (SELECT sum(size) FROM pg_ls_waldir())
"""


async def _megabytes(engine: str, url: str) -> list[float]:
    if engine == "sqlite":
        files = [Path(sqlite_path(url) + suffix) for suffix in ("", "-wal")]
        return [file.stat().st_size / 1e6 for file in files]
    async with connect(url) as connection:
        return [int(size) / 1e6 for size in await connection.fetchrow(SIZES)]


@workload("steady", default=False, repeat=False)
async def steady(bench: Bench) -> AsyncIterator[Sample]:
    """Enqueue and process jobs for `--duration` seconds; report rate, table size and WAL size."""
    enqueued = handled = 0
    rates = []

    async def handle(_: dict[str, Any]) -> None:
        nonlocal handled
        handled += 1

    with bench.database() as url:
        async with open_store(url) as store, running(store, handle, concurrency=100):
            for interval in range(1, INTERVALS + 1):
                start, before = time.perf_counter(), handled
                while (elapsed := time.perf_counter() - start) < bench.duration / INTERVALS:
                    if enqueued - handled < BACKLOG:
                        await fill(store.queue(QUEUE), 200)
                        enqueued += 200
                    else:
                        await asyncio.sleep(0.005)
                rates.append((handled - before) / elapsed)
                tables, wal = await _megabytes(bench.engine, url)
                name = f"steady, {bench.duration * interval / INTERVALS:g} s"
                yield Sample(f"{name}: rate / first interval", "jobs/s", rates[-1], rates[0])
                yield Sample(f"{name}: tables and indexes", "MB", tables)
                yield Sample(f"{name}: WAL", "MB", wal)
