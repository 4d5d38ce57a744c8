"""Response times of the status page and `alkstore status` on a large store."""

import asyncio
import html
import re
import sqlite3
import sys
import time
from collections.abc import AsyncIterator
from contextlib import closing
from pathlib import Path

import httpx

from alkstore_core import open_store
from alkstore_core.web import status_app
from benchmarks.databases import sqlite_path
from benchmarks.harness import Bench, Sample, percentile, workload
from benchmarks.workloads.server import connect

COLUMNS = (
    "queue, payload, priority, run_at, created_at, attempts, max_attempts, "
    "visibility_timeout_s, backoff_base_s"
)
NUMBERS = "WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < {count})"
WAITING = """{numbers} INSERT INTO __alkstore_jobs ({columns}, state)
SELECT {columns}, state FROM s, __alkstore_jobs WHERE id = 1"""
# Every error is different, so the page has to merge them.
DEAD = """{numbers} INSERT INTO __alkstore_dead_jobs ({columns}, state, id, died_at, last_error)
SELECT {columns}, 'dead', 1000000000 + n, run_at, 'LookupError: order ' || n || ' was not found'
FROM s, __alkstore_jobs WHERE id = 1"""
PAGES = (
    "/",
    "/?period=day",
    "/workers",
    "/retries",
    "/errors",
    "/jobs",
    "/jobs?state=suspended",
    "/search?q=absent",
    "/search?q=17",
    "/queue?queue=large",
    "/queue?queue=large&state=processing",
    "/queue?queue=large&state=dead",
    "/queue?queue=small",
    "/job?queue=large&id=1",
)


async def _fill(bench: Bench, url: str) -> None:
    script = ";".join(
        statement.format(numbers=NUMBERS.format(count=bench.count(count)), columns=COLUMNS)
        for statement, count in ((WAITING, 1_000_000), (DEAD, 100_000))
    )
    if bench.engine == "sqlite":
        with closing(sqlite3.connect(sqlite_path(url))) as database:
            database.executescript(script)
    else:
        async with connect(url) as connection:
            await connection.execute(f"SET search_path = alkstore, public; {script}")
            await connection.execute("VACUUM ANALYZE")


async def _load(client: httpx.AsyncClient, pages: dict[str, str]) -> list[Sample]:
    samples = []
    for name, path in pages.items():
        start = time.perf_counter()
        (await client.get(path)).raise_for_status()
        samples.append(Sample(f"GET {name}", "s", time.perf_counter() - start, at_most=1))
    return samples


async def _status(url: str) -> float:
    start = time.perf_counter()
    command = (Path(sys.executable).with_name("alkstore"), "status", "--url", url)
    process = await asyncio.create_subprocess_exec(*command, stdout=asyncio.subprocess.DEVNULL)
    if status := await process.wait():
        message = f"alkstore status exited with status {status}"
        raise RuntimeError(message)
    return time.perf_counter() - start


@workload("status-page", default=False, repeat=False)
async def status_page(bench: Bench) -> AsyncIterator[Sample]:
    """Load every page with a million waiting and 100,000 dead jobs, next to a writer."""
    with bench.database() as url:
        async with open_store(url) as store:
            await store.queue("large").enqueue("x" * 200)
        yield Sample("alkstore status, one job", "s", await _status(url))
        await _fill(bench, url)
        yield Sample("alkstore status", "s", await _status(url), at_most=1)

        async with open_store(url) as store:

            async def write() -> float:
                await asyncio.sleep(0.01)
                start = time.perf_counter()
                await store.queue("small").enqueue(1)
                return 1000 * (time.perf_counter() - start)

            app = status_app(store, token=None, insecure_without_token=True)
            transport = httpx.ASGITransport(app)
            async with httpx.AsyncClient(transport=transport, base_url="http://test") as client:
                links = re.findall(
                    r'href="(queue[^"]*group=\w+)', (await client.get("/errors")).text
                )
                pages = {path: path for path in PAGES} | {"error group": html.unescape(links[0])}
                alone = [await write() for _ in range(100)]
                loading = asyncio.create_task(_load(client, pages))
                beside = []
                while not loading.done():
                    beside.append(await write())
            for sample in loading.result():
                yield sample
            for percent in (50, 99):
                name = f"enqueue p{percent}: while pages load / alone"
                yield Sample(name, "ms", percentile(beside, percent), percentile(alone, percent))
