"""The overview page while many tasks fail."""

import asyncio
import itertools
import logging
from collections.abc import AsyncIterator
from pathlib import Path
from statistics import median

from alkstore_core import App, StopToken, open_store
from benchmarks.harness import Bench, Sample, workload
from benchmarks.proxy import hosted, proxy
from benchmarks.releases import ROOT, baseline, run_module
from benchmarks.workloads.server import connect

FAILURES = 20
"""The real attempts of each task, which give it a history."""
COPIED = "queue, payload, priority, created_at, max_attempts, visibility_timeout_s, backoff_base_s"
COPY = """INSERT INTO alkstore.__alkstore_{table} ({copied}, headers, {columns})
SELECT {copied}, '{{"alkstore-ref":"' || md5(random()::text) || '"}}', {values}
FROM generate_series(1, {count}) n,
(SELECT DISTINCT ON (queue) * FROM alkstore.__alkstore_jobs ORDER BY queue, id) seed ORDER BY n"""
LIVE = "state, run_at, attempts, last_error"
MIX = (
    (3000, "jobs", LIVE, "'delayed', created_at + 3600 + n, 1, last_error"),
    (1500, "jobs", LIVE, "'ready', created_at, 0, NULL"),
    (
        500,
        "dead_jobs",
        f"{LIVE}, died_at, id",
        "'dead', created_at, 3, last_error, created_at, n * 1000000::bigint + id",
    ),
)
"""The retrying, ready and dead jobs of each task."""


async def fill(bench: Bench, url: str) -> None:
    """Let a worker fail jobs of 100 tasks, and then copy those jobs."""
    tasks, attempts, stop = bench.count(100), itertools.count(1), StopToken()

    async def call(text: str) -> None:  # noqa: ARG001 - the payload
        if next(attempts) == tasks * FAILURES:
            stop.stop()
        raise ConnectionError("the service is down")

    async with open_store(url) as store:
        app = App(store, concurrency=50)
        for n in range(tasks):
            task = app.task(call, name=f"task{n}", backoff=3600)
            await app.enqueue_many([task.bind("x" * 200)] * FAILURES)
        logging.disable(logging.WARNING)
        async with asyncio.timeout(120):
            await app.run(stop=stop, signals=False)
        logging.disable(logging.NOTSET)
    async with connect(url) as connection:
        for count, table, columns, values in MIX:
            given = {"table": table, "columns": columns, "values": values}
            await connection.execute(COPY.format(copied=COPIED, count=bench.count(count), **given))
        await connection.execute("VACUUM ANALYZE")


def statements(url: str, source: Path) -> int:
    """Count the statements of a second load, which has no start-up."""
    with proxy(url) as (counted, counter):
        run_module(source, "overview_time", counted, 1)
        first = counter.value
        run_module(source, "overview_time", counted, 2)
        return int(counter.value - 2 * first)


@workload("incident", engines=["postgres"], default=False, repeat=False)
async def incident(bench: Bench) -> AsyncIterator[Sample]:
    """Compare the overview with the last release's, with 100 failing tasks and 500,000 jobs."""
    with bench.database() as url, baseline() as old:
        await fill(bench, url)
        seconds: dict[Path, list[float]] = {ROOT: [], old: []}
        with hosted(url) as delayed:
            for source in [old, ROOT] * bench.count(3):
                seconds[source] += run_module(source, "overview_time", delayed, 1 + bench.count(5))[
                    1:
                ]
        yield Sample("hosted overview / 1.0", "s", *map(median, seconds.values()), at_most=1.05)
        if bench.scale >= 1:  # This takes four more processes.
            counts = (statements(url, source) for source in seconds)
            yield Sample("its statements / 1.0", "statements", *counts)
