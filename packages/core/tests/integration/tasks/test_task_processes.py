"""The guarantees of tasks across real processes. ALKSTORE_TEST_FULL=1 runs them at full size."""

import asyncio
import itertools
import os
import signal
from datetime import UTC, datetime, timedelta
from random import Random
from zoneinfo import ZoneInfo

import pytest
from sqlalchemy import text
from task_rig import SHARED_ENGINES, counts, url_for
from waiting import until

from alkstore_core import open_store
from alkstore_core._store.records import Records
from alkstore_core.clock import ManualClock
from alkstore_core.worker import App

FULL = bool(os.environ.get("ALKSTORE_TEST_FULL"))
# How much of a limit the workers must use. Start-up weighs more in a short run.
UTILIZATION = 0.9 if FULL else 0.6

pytestmark = [pytest.mark.slow, pytest.mark.timeout(1800 if FULL else 120), pytest.mark.preloaded]


class _Fleet:
    def __init__(self, url, store, directory, start):
        self.url, self.store, self.directory, self._start = url, store, directory, start
        self.workers = []

    async def grow(self, count, role="jobs"):
        self.workers += await asyncio.gather(*(self._start(role) for _ in range(count)))

    def notes(self, label):
        lines = (self.directory / "log").read_text().split("\n")[:-1]
        return [words[1:] for words in map(str.split, lines) if words[0] == label]

    def set_time(self, moment):
        (self.directory / "next").write_text(str(moment))
        (self.directory / "next").replace(self.directory / "now")

    def task(self, name, function=lambda label, seconds: None, **options):  # noqa: ARG005
        return App(self.store).task(function, name=name, **options)

    async def fill(self, task, calls):
        for start in range(0, len(calls), 200):
            await asyncio.gather(*(task.enqueue(*call) for call in calls[start : start + 200]))

    async def progress(self, label, count):
        """Wait for a number of notes, for as long as they keep coming."""
        while (seen := len(self.notes(label))) < count:
            await asyncio.sleep(0.5 if FULL else 0)
            await until(lambda: len(self.notes(label)) > seen)

    async def steps(self, label, jobs):
        """Wait for jobs to end, and return each start (1) and end (-1) with its time."""
        await self.progress(label, 2 * jobs)
        return sorted((float(time), int(step)) for time, step, _ in self.notes(label))


@pytest.fixture(params=SHARED_ENGINES)
def url(request):
    """The URL of an empty database that several processes can open."""
    return url_for(request.param, request)


@pytest.fixture
async def fleet(url, tmp_path, spawn):
    """A store whose worker processes append notes to one file."""
    async with open_store(url) as store:
        yield _Fleet(url, store, tmp_path, lambda role: spawn("task_fleet.py", url, tmp_path, role))


def _peak(steps):
    return max(itertools.accumulate(step for _, step in steps))


async def _unique_key(fleet):
    await fleet.fill(fleet.task("race", lambda racers: racers), [(12,), (12,), (13,), (13,)])
    await fleet.progress("ready", 4)
    (fleet.directory / "go").touch()
    await fleet.progress("raced", 50)
    ids, duplicates = zip(*fleet.notes("raced"), strict=True)
    assert (len(set(ids)), duplicates.count("False")) == (1, 1)
    assert (await fleet.store.queue("span").stats()).delayed == 1


async def _rate_limit(fleet):
    jobs = 300 if FULL else 40
    await fleet.fill(fleet.task("rated"), [("rated", 0)] * jobs)
    starts = [time for time, step in await fleet.steps("rated", jobs) if step == 1]
    periods = [later - first for first, later in zip(starts, starts[20:], strict=False)]
    assert min(periods) >= 1
    assert len(periods) / sum(periods) >= UTILIZATION


async def _concurrency_limit(fleet):
    jobs, seconds = (60, 0.5) if FULL else (9, 0.4)
    await fleet.fill(fleet.task("limited"), [("limited", seconds)] * jobs)
    steps = await fleet.steps("limited", jobs)
    assert _peak(steps) == 3
    busy = -sum(time * step for time, step in steps)
    assert busy / (3 * (steps[-1][0] - steps[0][0])) >= UTILIZATION


@(pytest.mark.alone if FULL else pytest.mark.slow)  # For the higher utilization.
@pytest.mark.repeat_on("pgbouncer")
@pytest.mark.realtime
@pytest.mark.repeat_on("sqlite")
async def test_unique_keys_and_limits_hold_across_processes(fleet):
    """Four worker processes share one database. Taken together, they still obey unique keys, a rate
    limit and a `global_concurrency` limit. When one worker is killed, its job's share of the
    concurrency limit is freed for a waiting job.
    """
    await fleet.grow(4)
    for check in (_unique_key, _rate_limit, _concurrency_limit):
        await check(fleet)
    doomed = fleet.task("limited", visibility_timeout=8 if FULL else 2, max_attempts=1)
    await fleet.fill(doomed, [("doomed", 999)] * 3)
    await fleet.progress("doomed", 3)
    victim = int(fleet.notes("doomed")[0][-1])
    await fleet.task("limited").enqueue("heir", 0)
    next(worker for worker in fleet.workers if worker.pid == victim).kill()
    assert _peak(await fleet.steps("heir", 1)) == 1


@pytest.mark.repeat_on("postgres")
async def test_jobs_that_wait_for_a_lock_stay_idle_and_then_run_serially(fleet):
    """A running job was enqueued with `lock="a"`, and many more jobs are enqueued with the same
    lock. Worker processes mark those jobs as delayed, and do not keep retrying them. When the first
    job ends, the waiting jobs run one at a time.
    """
    jobs, task = 10_000 if FULL else 40, fleet.task("span")
    await fleet.grow(4 if FULL else 2)
    holder = await task.using(lock="a").enqueue("holder", 9999)
    await fleet.progress("holder", 1)
    await fleet.fill(task.using(lock="a", max_attempts=1), [("waiter", 0.001)] * jobs)
    await task.enqueue("free", 0)
    for parked in range(0, jobs, 500):

        async def has_parked(parked=parked):
            await asyncio.sleep(0.05)
            return (await fleet.store.queue("span").stats()).delayed > parked

        await until(has_parked)
    await fleet.steps("free", 1)
    await counts(fleet.store.queue("span"), delayed=jobs, ready=0, processing=1)
    before = [each.version async for each in Records(fleet.store).scan("waiter/")]
    await asyncio.sleep(11 if FULL else 0.1)
    assert [each.version async for each in Records(fleet.store).scan("waiter/")] == before
    assert not fleet.notes("waiter")
    await holder.cancel()
    assert _peak(await fleet.steps("waiter", min(jobs, 300))) == 1


@pytest.mark.repeat_on("postgres")
@pytest.mark.pooler
async def test_once_keeps_balances_exact_under_kills_and_freezes(fleet):
    """Each job transfers money between two balances, in a transaction that uses
    `current_job().once` to skip a repeated write. Worker processes are killed and paused, so some
    jobs run twice. The final balances show every transfer exactly once.
    """
    jobs, faults, lease = (10_000, 6, 3) if FULL else (150, 1, 1)
    random = Random(17)
    async with fleet.store.transaction() as tx:
        await tx.connection.execute(text("CREATE TABLE bank AS SELECT 0 AS a, 0 AS b"))
    options = {"visibility_timeout": lease, "max_attempts": 999, "backoff": 0}
    transfer = fleet.task("transfer", lambda cents: cents, **options)
    await fleet.grow(3)
    await fleet.fill(transfer, [(n + 1,) for n in range(jobs)])
    await fleet.progress("stuck", 1)
    stuck = int(fleet.notes("stuck")[0][0])
    for fault in range(faults):
        await fleet.progress("delivered", fault * jobs // faults + random.randrange(30, 60))
        random.shuffle(fleet.workers)
        fleet.workers.sort(key=lambda worker: worker.pid == stuck)
        fleet.workers.pop().kill()
        fleet.workers[0].send_signal(signal.SIGSTOP)
        await asyncio.sleep(lease + 1.2)
        fleet.workers[0].send_signal(signal.SIGCONT)
        await fleet.grow(int(FULL))
    await fleet.progress("delivered", jobs)
    await counts(fleet.store.queue("transfer"), ready=0, processing=0, delayed=0, lapsed=0, dead=0)
    async with fleet.store.transaction() as tx:
        balances = (await tx.connection.execute(text("SELECT a, b FROM bank"))).one()
    total = jobs * (jobs + 1) // 2
    assert balances == (-total, total)
    assert fleet.notes("delivered").count(["1"]) > 1


@pytest.mark.repeat_on("postgres")
async def test_nightly_cron_runs_once_despite_kills_and_dst(fleet):
    """Three worker processes share a task that is scheduled for 02:30 every night, and workers are
    killed and replaced at random. The task gets exactly one job per night, including the nights on
    which daylight saving time starts and ends.
    """
    random, first = Random(17), datetime(2025, 1, 1, 2, 30, tzinfo=ZoneInfo("Europe/Berlin"))
    nights = [int((first + timedelta(day)).timestamp()) for day in range(365)]
    nights[88] = int(datetime(2025, 3, 30, 1, tzinfo=UTC).timestamp())
    nights = nights if FULL else nights[87:90] + nights[297:300]
    restarts = random.sample(nights, 12 if FULL else 1)
    fleet.set_time(nights[0] - 100)
    await fleet.grow(3, "cron")
    async with open_store(fleet.url, clock=ManualClock(nights[0])) as store:
        await until(lambda: Records(store).get("periodic/nightly"))
    for night in nights:
        fleet.set_time(night)
        if night in restarts:
            await asyncio.sleep(random.uniform(0, 0.03))
            fleet.workers.pop(random.randrange(3)).kill()
            await fleet.grow(1, "cron")
        # Time goes on, so that the killed worker's lease and claim expire.
        for late in itertools.count():
            fleet.set_time(night + late)
            if str(night) in dict(fleet.notes("nightly")).values():
                break
            # Ever more slowly, or on a busy machine every lease would expire before its commit.
            await asyncio.sleep(0.02 + late / 1000)
        fleet.set_time(night + late + 3600)
        await asyncio.sleep(0.04)
    assert sorted(map(int, dict(fleet.notes("nightly")).values())) == nights
