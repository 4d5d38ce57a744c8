"""The cost of one job, and of serving several shards, for plain tasks at default settings."""

import asyncio
import time
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import ExitStack
from typing import Any

import psutil

from alkstore_core import StopToken
from alkstore_core.worker import App
from benchmarks.harness import PAYLOAD, Bench, Sample, workload
from benchmarks.workloads.server import connect

TASKS = 100
TIMEOUT = 120
WAL = "SELECT (pg_current_wal_insert_lsn() - '0/0')::float8"


class _Site:
    """An App with `TASKS` tasks on a main store and any number of shards."""

    def __init__(self, urls: Sequence[str], jobs: int) -> None:
        shards = {f"shard{number}": url for number, url in enumerate(urls[1:])}
        self.app, self.jobs = App(urls[0], shards=shards), jobs
        self.starts: list[tuple[float, float]] = []
        self._stop = StopToken()

        def work(to: str, body: str) -> None:  # noqa: ARG001 - the keys of the payload
            self.starts.append((time.perf_counter(), time.process_time()))
            if len(self.starts) >= jobs:
                self._stop.stop()

        self.tasks = [self.app.task(work, name=f"task{number}") for number in range(TASKS)]

    def enqueue_each(self) -> None:
        for number in range(self.jobs):
            self.tasks[number % TASKS].enqueue_sync(**PAYLOAD)

    async def drain(self) -> tuple[float, float]:
        """Return the seconds and the CPU seconds per job, without the worker's start."""
        await self.app.close()
        async with asyncio.timeout(TIMEOUT):
            await self.app.run(stop=self._stop, signals=False)
        timed = sorted(self.starts)[len(self.starts) // 5 :]
        (began, cpu_began), (ended, cpu_ended) = timed[0], timed[-1]
        return (ended - began) / len(timed), (cpu_ended - cpu_began) / len(timed)


def _server_cpu(backend: int) -> Callable[[], float]:
    """Return a function that reads the CPU seconds of a local server, including ended sessions."""
    server: Any = psutil.Process(backend).parent()

    def read() -> float:
        while True:
            try:
                return sum(sum(each.cpu_times()[:4]) for each in (server, *server.children()))
            except psutil.NoSuchProcess:
                continue

    return read


@workload("job-cost", engines=["postgres"], default=False)
async def job_cost(bench: Bench) -> AsyncIterator[Sample]:
    """Measure the CPU time and WAL of a job with its own commit. The server must be local."""
    jobs = bench.count(10_000, 20)
    with bench.database() as url:
        site = _Site([url], jobs)
        await site.app.open()
        async with connect(url) as connection:
            server = _server_cpu(connection.get_server_pid())
            wal, idle, began = await connection.fetchval(WAL), server(), time.process_time()
            await asyncio.to_thread(site.enqueue_each)
            producer, enqueued = time.process_time() - began, server()
            _, worker = await site.drain()
            await connection.execute("VACUUM alkstore.__alkstore_jobs")
            drained, wal = server(), await connection.fetchval(WAL) - wal
    yield Sample("job cost: producer CPU", "µs", 1e6 * producer / jobs)
    yield Sample("job cost: worker CPU", "µs", 1e6 * worker)
    yield Sample("job cost: server CPU to enqueue", "µs", 1e6 * (enqueued - idle) / jobs)
    yield Sample("job cost: server CPU to run and vacuum", "µs", 1e6 * (drained - enqueued) / jobs)
    yield Sample("job cost: WAL", "bytes", wal / jobs)


@workload("shards", engines=["postgres"], default=False)
async def shards(bench: Bench) -> AsyncIterator[Sample]:
    """Compare one worker on 3 and on 5 busy databases with one on a single database."""
    rates = {}
    for count in (1, 3, bench.count(5, 2)):
        each = bench.count(9000, 30) // count
        with ExitStack() as stack:
            urls = [stack.enter_context(bench.database()) for _ in range(count)]
            site = _Site(urls, each * count)
            for shard in (None, *site.app.shards):
                with site.app.use_shard(shard):
                    calls = (site.tasks[number % TASKS].bind(**PAYLOAD) for number in range(each))
                    await site.app.enqueue_many(calls)
            rates[count] = 1 / (await site.drain())[0]
    for count in list(rates)[1:]:
        yield Sample(f"drain: {count} databases / 1", "jobs/s", rates[count], rates[1])
