"""The cost of recording and reading the fleet's history."""

import contextlib
import time
from collections.abc import AsyncIterator, Iterator
from statistics import median
from unittest import mock

from alkstore_core import NotSupported, open_store
from alkstore_core._state.statistics import history
from alkstore_core._store.records import Records
from alkstore_core._worker.reporting import reporter
from alkstore_core._worker.reporting.activity import Activity
from alkstore_core.fleet import Fleet
from benchmarks.harness import QUEUE, Bench, Sample, fill, workload
from benchmarks.workers import drain


@contextlib.contextmanager
def _unreported() -> Iterator[None]:
    with (
        mock.patch.object(reporter, "read_paused", side_effect=NotSupported("disabled")),
        mock.patch.object(Activity, "started", lambda *_: None),  # noqa: PT008 - a mock is slow.
        mock.patch.object(Activity, "ended", lambda *_: None),  # noqa: PT008
    ):
        yield


@workload("history")
async def recording(bench: Bench) -> AsyncIterator[Sample]:
    """Compare a worker with one whose reporting is disabled."""
    jobs = bench.count(20_000)
    rates: dict[bool, list[float]] = {True: [], False: []}
    with bench.database() as url:
        async with open_store(url) as store:
            # The first run is a warm-up: it compiles the statements.
            for reported in (True, False, True, True, False, False, True):
                await fill(store.queue(QUEUE), jobs)
                with contextlib.nullcontext() if reported else _unreported():
                    rates[reported].append(await drain(store, jobs, concurrency=100))
    value, reference = median(rates[True][1:]), median(rates[False])
    yield Sample("worker with history / without", "jobs/s", value, reference, at_least=0.97)


@workload("history-read", default=False, repeat=False)
async def reading(bench: Bench) -> AsyncIterator[Sample]:
    """Read a day of history while 64 processes each report 300 busy queues."""
    totals = history.Totals(succeeded=1000, started=1000, wait_sum=500, wait_max=3)
    queues = {f"queue-{n}": totals for n in range(bench.count(300))}
    with bench.database() as url:
        async with open_store(url) as store:
            records, now = Records(store), await store.now() // 60 * 60
            day = range(now - 86_400, now - 120, 60)
            await records.reader().put_records([history.contribution(m, "w", queues) for m in day])
            await history.compact(records)
            await records.reader().put_records(
                [
                    history.contribution(m, str(n), queues)
                    for m in (now - 60, now)
                    for n in range(64)
                ]
            )
            start = time.perf_counter()
            await Fleet(store).history(period=86_400, step=900)
            seconds = time.perf_counter() - start
    yield Sample("read a day of history", "s", seconds, at_most=0.5)
