"""Scaling and memory use of `alkstore worker --processes`."""

import asyncio
import contextlib
import os
import sys
import time
from collections.abc import AsyncIterator
from pathlib import Path

from alkstore_core import Store, open_store
from benchmarks.harness import BATCH, Bench, Sample, workload
from benchmarks.supervised_app import app, compute, empty


@contextlib.asynccontextmanager
async def _workers(
    bench: Bench, processes: int
) -> AsyncIterator[tuple[Store, asyncio.StreamReader]]:
    """Start the command and provide its store and output once every process is ready."""
    with bench.database() as url:
        async with open_store(url) as store:
            command = await asyncio.create_subprocess_exec(
                *(sys.executable, "-c", "from alkstore_core.cli._entry import main; main()"),
                *("worker", "benchmarks.supervised_app:app", f"--processes={processes}"),
                *("--concurrency=100", "--log-level=warning"),
                cwd=Path(__file__).parents[2],
                env={**os.environ, "ALKSTORE_URL": url},
                stdout=asyncio.subprocess.PIPE,
            )
            try:
                assert command.stdout is not None
                for _ in range(processes):
                    await command.stdout.readuntil()
                with app.use_store(store):
                    yield store, command.stdout
            finally:
                with contextlib.suppress(ProcessLookupError):
                    command.terminate()
                await command.communicate()


@workload("cpu-processes")
async def cpu_processes(bench: Bench) -> AsyncIterator[Sample]:
    """Compare two worker processes with one on CPU-bound tasks, excluding startup."""
    jobs, rates = bench.count(300, 4), []
    for processes in (2, 1):
        async with _workers(bench, processes) as (store, output):
            async with store.transaction() as tx:
                for _ in range(jobs):
                    await compute.using(tx=tx).enqueue()
            start = time.perf_counter()
            for _ in range(jobs):
                await output.readuntil()
            rates.append(jobs / (time.perf_counter() - start))
    yield Sample("two processes / one, CPU-bound", "jobs/s", rates[0], rates[1], at_least=1.7)


@workload("worker-memory", default=False, repeat=False)
async def worker_memory(bench: Bench) -> AsyncIterator[Sample]:
    """Compare a worker's memory after a million tasks with that after the first tenth."""
    sizes = []
    async with _workers(bench, 1) as (_, output):
        for _batch in range(bench.count(1_000_000 // BATCH, 2)):
            await asyncio.gather(*(empty.enqueue() for _ in range(BATCH - 1)))
            await empty.enqueue(measure=True)
            sizes.append(int(await output.readuntil()) / 2**20)
    early = sizes[len(sizes) // 10]
    yield Sample("worker memory at the end / after a tenth", "MiB", sizes[-1], early, at_most=1.1)
