"""A task's `rate_limit`. For `group_rate_limit`, see test_group_limits.py."""

import asyncio
import json

import pytest
from task_probes import LONG_CLAIM, WithProbes
from task_rig import counts, reaches, running
from waiting import until

from alkstore_core import DatabaseError, ManualClock, StopToken
from alkstore_core._app.activity import Activity
from alkstore_core._execution import executor
from alkstore_core._state.limits import Limiter, Limits, Rate
from alkstore_core._store.records import Records
from alkstore_core.worker import App, current_job, run

START = 1_799_107_200
"""5 January 2027, 00:00 UTC."""
MINUTE, HOUR, DAY = 60, 3600, 86_400


async def counted_starts(store, task):
    """Return the starts that the stored rate limit counts."""
    stored = await Records(store).get(f"limit/{task.name}")
    return sum(jobs for _, jobs, _ in json.loads(stored.value)["starts"])


async def work() -> None:
    """Do nothing."""


class TestRateLimits(WithProbes):
    """A second App or worker on the store stands for another process."""

    @pytest.mark.pooler
    @pytest.mark.interpreter
    async def test_rate_uses_the_stores_clock(self, app, clock):
        """A task has `rate_limit="2/m"` and five jobs, and the store has a manual clock. Two jobs
        start at once, and two more when the clock is advanced by a minute, each as its first
        attempt. In between, the worker's only slot is free to run a job of another task.
        """
        starts, begin = [], clock.now()

        @app.task(rate_limit="2/m", max_attempts=1)
        async def limited():
            starts.append((clock.now() - begin, current_job().attempt))

        other = app.task(lambda: 1, keep_result=60)
        refs = [await limited.enqueue() for _ in range(5)]
        async with running(app, concurrency=1):
            await reaches(refs[1], finished=True)
            assert await (await other.enqueue()).result() == 1
            await clock.advance(60)
            await reaches(refs[3], finished=True)
        assert starts == [(0, 1), (0, 1), (60, 1), (60, 1)]

    async def test_rate_holds_in_any_period(self, app, store, clock, gates, probe):
        """Two workers serve a task with `rate_limit="2/10m"`, and four jobs are enqueued. The
        workers together start at most two jobs in any ten minutes, and in the end all four jobs
        start.
        """
        other = App(store, grace=0)
        options = {"rate_limit": "2/10m", **LONG_CLAIM}
        task, _ = (gates.task(each, "t", **options) for each in (app, other))

        async def has_started_all():
            await clock.advance(10)
            return len(gates.started) == 4

        async with running(app), running(other):
            await task.enqueue("a")
            await gates.have_started(1)
            await clock.advance(400)
            for label in "bcd":
                await task.enqueue(label)
            for seconds, starts in ((0, 2), (199, 2)):
                await clock.advance(seconds)
                await gates.have_started(starts, probe)
            # A start is dated when the worker confirms it, which can be after a jump of the clock.
            await clock.advance(400)
            await (await probe.enqueue()).result()
            assert len(gates.started) <= 3
            await until(has_started_all)

    @pytest.mark.slow
    async def test_two_workers_start_exactly_as_many_jobs_as_the_rate_allows(
        self, app, store, clock
    ):
        """With `rate_limit="300/m"` and 320 jobs, two workers together start exactly 300, and the
        other 20 in the next period.
        """
        starts = []

        @app.task(name="t", rate_limit="300/m")
        async def limited():
            starts.append(clock.now())

        await asyncio.gather(*(limited.enqueue() for _ in range(320)))
        async with running(app), running(app):
            await counts(store.queue("t"), ready=20, processing=0)
            await asyncio.sleep(0.3)
            assert len(starts) == 300
            await clock.advance(66)

            async def has_started_all():
                # Starts that were confirmed after the jump count for another period.
                await clock.advance(1)
                return len(starts) == 320

            await until(has_started_all)

    @pytest.mark.slow
    async def test_reserved_starts_are_returned(self, app, store):
        """A worker reserves part of a task's generous rate limit in advance, for jobs that it may
        start soon. When the worker is idle or stops, it gives back what it has not used. Only the
        jobs that really started then count against the limit.
        """
        task = app.task(lambda: None, name="t", rate_limit="10000/h", keep_result=60)
        async with running(app):
            for _ in range(5):
                await (await task.enqueue()).result()

            async def is_exact():
                return await counted_starts(store, task) == 5

            await until(is_exact)
            await (await task.enqueue()).result()
        assert await counted_starts(store, task) == 6

    async def test_worker_with_max_jobs_reserves_no_extra_starts(self, app, store):
        """A task has `rate_limit="3/h"` and three jobs. Three workers run in turn, and each may run
        only one job. No worker reserves more of the rate limit than it can use, so all three jobs
        run.
        """
        task = app.task(lambda: None, name="t", rate_limit="3/h", keep_result=60)
        for ref in [await task.enqueue() for _ in range(3)]:
            runners, stop = app.runners(store), StopToken()
            Activity(runners, 1)
            worker = asyncio.create_task(run(*runners, stop=stop, signals=False))
            await reaches(ref, state="succeeded", attempts=1)
            stop.stop()
            await worker
        assert await counted_starts(store, task) == 3

    async def test_generous_rate_keeps_the_concurrency_limit(self, app, probe):
        """A task with a high `rate_limit` still runs no more jobs at once than
        its `global_concurrency`.
        """
        started = []

        @app.task(rate_limit="10000/h", global_concurrency=2)
        async def hold():
            started.append(1)
            await asyncio.Event().wait()

        async with running(app):
            for _ in range(4):
                await hold.enqueue()
                await (await probe.enqueue()).result()
            await until(lambda: len(started) >= 2)
            assert len(started) == 2


class TestClockCorrection:
    """Rate limits after the store's clock was set back."""

    @pytest.fixture
    def url(self):
        """The memory engine."""
        return "mem:"

    @pytest.fixture
    def clock(self):
        """The store's clock."""
        return ManualClock(START)

    @pytest.mark.parametrize("is_group", [False, True])
    async def test_rate_limit_recovers_after_the_clock_is_set_back(self, store, clock, is_group):
        """A rate limit, on a task or on a group, allows one job every ten seconds. A job starts
        while the clock is a day ahead, and the clock is then corrected. The next job waits at least
        ten seconds, but less than an hour, instead of a whole day.
        """
        app, starts = App(store, grace=0), []

        @app.task(name="t", **({} if is_group else {"rate_limit": "1/10s"}))
        async def task() -> None:
            starts.append(clock.now() - START)

        call = task.using(
            **({"group": "g", "group_rate_limit": "1/10s"} if is_group else {})
        ).bind()

        async def has_started_twice():
            await clock.advance(1)
            return len(starts) == 2

        clock._now += DAY
        async with running(app):
            await call.enqueue()
            await until(lambda: starts)
            await counts(store.queue("t"), processing=0)
        clock._now = START
        async with running(app):
            await call.enqueue()
            await until(has_started_twice)
        assert 10 <= starts[1] < HOUR


@pytest.mark.parametrize("url", ["mem"], indirect=True)
async def test_retry_counts_against_the_rate_limit_after_its_history_is_read(store, monkeypatch):
    """A worker is about to retry a job whose task has a `rate_limit`. It reads the job's earlier
    attempts from the database first, and only then records the job's start for the rate limit. A
    slow read therefore cannot make two jobs start closer together than the limit allows.
    """
    app, stop, events = App(store, keep_finished="1h"), StopToken(), []
    read, started = executor.read_history, Limiter.started

    async def read_history(*arguments):
        history = await read(*arguments)
        events.append("read")
        return history

    def count(self, ref, *, really):
        events.append(really)
        started(self, ref, really=really)
        stop.stop()

    await app.task(work, name="work", rate_limit="1/h").enqueue()
    (handle,) = await store.queue("work").claim_batch("worker", 1)
    await handle.retry("failed", 0)
    monkeypatch.setattr(executor, "read_history", read_history)
    monkeypatch.setattr(Limiter, "started", count)
    await asyncio.wait_for(app.run(stop=stop, signals=False), 30)
    assert events == ["read", True]


@pytest.mark.slow
@pytest.mark.parametrize("url", ["mem"], indirect=True)
@pytest.mark.parametrize("is_group", [False, True])
async def test_a_reservation_whose_answer_is_lost_uses_no_start(store, monkeypatch, is_group):
    """A rate limit allows one job a day. The write that reserves this start takes effect, but the
    worker gets an error, as after a timeout. The job still starts without waiting for a day.
    """
    app, save, lost = App(store, grace=0), Limiter._save, []

    async def lose_first_answer(self, *arguments):
        if lost:
            return await save(self, *arguments)
        lost.append(await save(Limiter(self._records, self._limits), *arguments))
        raise DatabaseError("timed out")

    monkeypatch.setattr(Limiter, "_save", lose_first_answer)
    task = app.task(work, name="work", **({} if is_group else {"rate_limit": "1/d"}))
    ref = await task.using(
        **({"group": "g", "group_rate_limit": "1/d"} if is_group else {})
    ).enqueue()
    async with running(app):
        await reaches(ref, finished=True)
    assert lost == [True]


@pytest.mark.parametrize("url", ["mem"], indirect=True)
async def test_a_failed_reservation_is_given_back_without_another_job(store, monkeypatch):
    """A reservation takes effect although its write raises. The worker admits no further job, and
    still gives the start back, so that other workers can use it.
    """
    records, limits = Records(store), Limits("t", "limit/t", Rate(1, DAY), None)
    limiter, save = Limiter(records, limits), Limiter._save

    async def lose_answer(_, *arguments):
        monkeypatch.undo()
        assert await save(Limiter(records, limits), *arguments)
        raise DatabaseError("timed out")

    async def is_free():
        return (await Limiter.free_starts(records, [limits]))[limits][0] == 1

    monkeypatch.setattr(Limiter, "_save", lose_answer)
    with pytest.raises(DatabaseError):
        await limiter.admit(["ref"])
    assert not await is_free()
    upkeep = asyncio.create_task(limiter.run())
    await until(is_free)
    upkeep.cancel()
