"""The local key-value store and queue."""

# The package is imported late because the other engines' workloads must run without it.
# ruff: noqa: PLC0415

import asyncio
import itertools
import json
import sqlite3
import subprocess
import sys
import tempfile
import time
from collections.abc import AsyncIterator
from contextlib import closing
from importlib.util import find_spec
from typing import Any

from benchmarks.harness import PAYLOAD, Bench, Sample, rate, workload

CLI = (sys.executable, "-c", "from alkstore_localstores.cli import main; raise SystemExit(main())")
VALUE = json.dumps(PAYLOAD).encode()
KEYS = [f"key:{number:04}" for number in range(1000)]


async def _driver(bench: Bench, driver: Any, home: str) -> AsyncIterator[Sample]:
    from alkstore_localstores import LocalKv, LocalQueue

    keys, seconds = itertools.cycle(KEYS), bench.scale / 2

    async def write() -> None:
        plain.execute("REPLACE INTO kv VALUES (?, ?)", (next(keys), VALUE))

    async def read() -> None:
        plain.execute("SELECT value FROM kv WHERE key = ?", (next(keys),)).fetchall()

    with closing(sqlite3.connect(f"{home}/plain.db", isolation_level=None)) as plain:
        plain.executescript("PRAGMA journal_mode=WAL; PRAGMA synchronous=FULL; BEGIN")
        plain.execute("CREATE TABLE kv (key TEXT PRIMARY KEY, value BLOB)")
        plain.executemany("INSERT INTO kv VALUES (?, ?)", [(key, VALUE) for key in KEYS])
        plain.commit()
        async with LocalKv(home, driver=driver) as kv, LocalQueue(home, driver=driver) as queue:
            await asyncio.gather(*(kv.put(key, VALUE) for key in KEYS))
            for name, ours, theirs in (
                ("put", lambda: kv.put(next(keys), VALUE), write),
                ("get", lambda: kv.get(next(keys)), read),
                ("send", lambda: queue.send(PAYLOAD), write),
            ):
                reference = await rate(theirs, seconds)
                for callers in (1, 50):
                    title = f"{driver} {name}, {callers} at once / plain sqlite3"
                    yield Sample(title, "calls/s", await rate(ours, seconds, callers), reference)
            start = time.perf_counter()
            found = [entry async for entry in kv.scan("key:")]
            yield Sample(f"{driver} scan", "keys/s", len(found) / (time.perf_counter() - start))


@workload("local", engines=["localstores"])
async def local(bench: Bench) -> AsyncIterator[Sample]:
    """Compare `LocalKv` and `LocalQueue` on each driver with the plain `sqlite3` module."""
    for driver in ("sqlite3", "turso"):
        if find_spec(driver) is None:
            print(f"Not measured: the {driver} driver is not installed", file=sys.stderr)
            continue
        with tempfile.TemporaryDirectory() as home:
            async for sample in _driver(bench, driver, home):
                yield sample


@workload("backlog", engines=["localstores"])
async def backlog(bench: Bench) -> AsyncIterator[Sample]:
    """Compare the CPU time to receive from a `LocalQueue` of 100,000 messages and of 200."""
    from alkstore_localstores import LocalQueue

    calls, seconds = bench.count(100), []
    for size in (bench.count(100_000), bench.count(200)):
        with tempfile.TemporaryDirectory() as home:
            async with LocalQueue(home) as queue:
                for done in range(0, size, 1000):
                    await asyncio.gather(*map(queue.send, range(done, min(size, done + 1000))))
                await queue.receive()
                start = time.process_time()
                for _ in range(calls):
                    await queue.receive()
                seconds.append((time.process_time() - start) / calls)
    large, small = (1000 * each for each in seconds)
    yield Sample("receive, large backlog / small", "ms of CPU", large, small, at_most=2)


@workload("http", engines=["localstores"])
async def http(bench: Bench) -> AsyncIterator[Sample]:
    """Send messages through `LocalHttpQueue` to a queue owner in another process."""
    from alkstore_localstores import LocalHttpQueue

    with tempfile.TemporaryDirectory() as home:
        owner = await asyncio.create_subprocess_exec(
            *CLI,
            *("serve", "--state-dir", home, "--port", "0", "--json"),
            stdout=subprocess.PIPE,
        )
        try:
            assert owner.stdout is not None
            await owner.stdout.readline()
            create = (*CLI, "create-queue", "--state-dir", home, "--json", "bench")
            created = json.loads(await asyncio.to_thread(subprocess.check_output, create))
            async with LocalHttpQueue(created["endpoint"], created["token"]) as queue:
                for callers in (1, 50):
                    value = await rate(lambda: queue.send(PAYLOAD), 2 * bench.scale, callers)
                    yield Sample(f"HTTP send, {callers} at once", "calls/s", value)
        finally:
            owner.terminate()
            await owner.communicate()
