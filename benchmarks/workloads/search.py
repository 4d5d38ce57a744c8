"""Search times with a million finished jobs, and then with a million waiting jobs beside them."""

import sqlite3
import statistics
import time
from collections.abc import AsyncIterator
from contextlib import closing, suppress
from typing import Any

from alkstore_core import open_store
from alkstore_core.fleet import Fleet, SearchTimeout
from benchmarks.databases import sqlite_path
from benchmarks.harness import Bench, Sample, workload
from benchmarks.workloads.server import connect
from benchmarks.workloads.status_page import COLUMNS, NUMBERS, WAITING

DAY = 86_400

# A week of jobs. Half belong to one task, and one in a hundred waited for a day before it ran.
FINISHED = """{numbers}, t AS (SELECT n, {now} - 604800 + CAST(n AS BIGINT) * 604000 / {count} AS at FROM s)
INSERT INTO __alkstore_finished_jobs (ref, job_id, task, state, arguments, headers, priority,
    attempts, worker, enqueued_at, started_at, finished_at, keep_until, details)
SELECT '000000000000000000000000' || (10000000 + n), n,
    CASE WHEN n % 2 = 0 THEN 'shop.invoice' ELSE 'shop.task' || (n % 40) END, 'succeeded',
    CAST('{{"order":' || n || ',"customer":' || (n % 5000) || ',"note":"Thanks for your order"}}' AS {json}),
    CAST('{{"tenant":"t' || (n % 100) || '"}}' AS {json}), 0, 1, 'host-1234',
    CASE WHEN n % 100 = 1 THEN at - 86400 ELSE at END, at + 0.1, at + 0.25, {now} + 86400, NULL
FROM t"""  # noqa: E501


def searches(now: int, count: int) -> dict[str, tuple[dict[str, Any], int | None]]:
    """Return the filters of each search, and its target in milliseconds."""
    day = {"task": "shop.invoice", "since": now - 4 * DAY, "until": now - 3 * DAY}
    return {
        "newest": ({}, 100),
        "by ref": ({"ref": f"{10_000_000 + count // 2:032}"}, 100),
        "by task": ({"task": "shop.task7"}, 100),
        "by a task without jobs": ({"task": "absent"}, 100),
        "by state: running": ({"state": "running"}, 100),
        "by time: a day": ({"since": day["since"], "until": day["until"]}, 100),
        "by time: ten seconds": ({"since": now - 3 * DAY - 10, "until": now - 3 * DAY}, 100),
        "by argument in a task's day": (day | {"arguments": {"order": count // 4 * 2}}, 1000),
        "by a short argument in a task's day": (day | {"arguments": {"customer": 2}}, 1000),
        "by text in a task's day": (day | {"text": "absent"}, 1000),
        "by argument alone, which may stop": ({"arguments": {"order": -1}}, None),
    }


async def execute(bench: Bench, url: str, statement: str) -> None:
    """Run a statement that fills a table."""
    if bench.engine == "sqlite":
        with closing(sqlite3.connect(sqlite_path(url))) as database:
            database.executescript(statement)
    else:
        async with connect(url) as connection:
            await connection.execute(f"SET search_path = alkstore, public; {statement}")
            await connection.execute("VACUUM ANALYZE")


async def _milliseconds(fleet: Fleet, filters: dict[str, Any]) -> float:
    start = time.perf_counter()
    with suppress(SearchTimeout):
        await fleet.search(**filters)
    return 1000 * (time.perf_counter() - start)


@workload("search", default=False, repeat=False)
async def search(bench: Bench) -> AsyncIterator[Sample]:
    """Time the first page of typical searches: the median of five."""
    count, now = bench.count(1_000_000), int(time.time())
    values = {"numbers": NUMBERS.format(count=count), "count": count, "now": now}
    values |= {"columns": COLUMNS, "json": "TEXT" if bench.engine == "sqlite" else "JSON"}
    with bench.database() as url:
        async with open_store(url) as store:
            await store.queue("backlog").enqueue({"order": 0})
        for label, statement in (("", FINISHED), (", with a backlog", WAITING)):
            await execute(bench, url, statement.format(**values))
            async with open_store(url) as store:
                for name, (filters, target) in searches(now, count).items():
                    times = [await _milliseconds(Fleet(store), filters) for _ in range(5)]
                    yield Sample(name + label, "ms", statistics.median(times), at_most=target)
