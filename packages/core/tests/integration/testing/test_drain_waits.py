"""`drain` runs other jobs while one waits for a result, a lock or a unique key."""

import asyncio
import contextlib

import pytest
from task_rig import OnEveryEngine

from alkstore_core import App, Fail, ManualClock, Snooze
from alkstore_mem import MemStore
from alkstore_mem.testing import drain


class TestAsyncDrain(OnEveryEngine):
    """Async tasks in an awaited `drain`."""

    @pytest.mark.pooler
    async def test_jobs_can_await_each_others_results(self, app):
        """The test helper `drain` finishes a chain of three async jobs in which each awaits the
        result of the next.
        """

        @app.task(keep_result=60)
        async def count(n: int) -> int:
            return n and 1 + await (await count.enqueue(n - 1)).result()

        await count.enqueue(2)
        assert [each.result for each in await drain(app)] == [0, 1, 2]


@pytest.fixture
def patient(monkeypatch):
    """Keep a job on a busy machine from counting as stuck, which would move the clock."""
    monkeypatch.setattr("alkstore_mem.testing._draining.STUCK_AFTER_S", 3600)


class TestClock(OnEveryEngine):
    """`advance` moves the clock under a running job only to end that job's wait."""

    @pytest.mark.usefixtures("patient")
    @pytest.mark.parametrize("delay", [0, 100])
    @pytest.mark.parametrize("advance", [True, 3600])
    async def test_the_clock_stands_after_the_awaited_job(self, app, clock, delay, advance):
        """A parent awaits a child, works on, and enqueues a delayed job. The parent keeps its
        claim, and the delayed job runs in the same drain.
        """
        start, times = clock.now(), []

        @app.task(keep_result="1d")
        async def note(name: str) -> None:
            times.append((name, clock.now() - start))

        @app.task
        async def parent() -> None:
            await (await note.using(delay=delay).enqueue("child")).result()
            await asyncio.sleep(0.05)
            await note("parent")
            await note.using(delay=10).enqueue("later")

        await parent.enqueue()
        assert ["acked"] * 3 == [each.outcome for each in await drain(app, advance=advance)]
        assert [("child", delay), ("parent", delay), ("later", delay + 10)] == times

    @pytest.mark.usefixtures("patient")
    async def test_a_check_for_a_result_skips_no_time(self, app, clock):
        """A job checks many times for a result that is not due within `advance`, and snoozes. The
        clock does not move during the checks, so the job runs after every snooze.
        """
        start, times = clock.now(), []

        @app.task(keep_result="1d")
        async def slow() -> None: ...

        @app.task
        async def check(ref: str) -> None:
            for _ in range(20):
                with pytest.raises(TimeoutError):
                    await slow.ref(ref).result(timeout=0)
            with pytest.raises(TimeoutError):
                await slow.ref(ref).result(timeout=0.05)
            times.append(clock.now() - start)
            raise Snooze(2)

        await check.enqueue((await slow.using(delay=3600).enqueue()).id)
        await drain(app, advance=9)
        assert [0, 2, 4, 6, 8] == times

    async def test_a_claim_without_an_end_can_be_renewed(self, app):
        """The renewal under a wait does not overflow."""

        @app.task(keep_result="1d", visibility_timeout=2**63 - 1)
        async def count(n: int) -> int:
            return n and 1 + await (await count.using(delay=5).enqueue(n - 1)).result()

        await count.enqueue(1)
        assert [0, 1] == [each.result for each in await drain(app, advance=True)]

    @pytest.mark.slow
    @pytest.mark.parametrize("crashed", [False, True], ids=["delayed", "crashed"])
    async def test_a_polling_job_gets_its_result(self, app, store, clock, crashed, monkeypatch):
        """The clock moves in the end, to the awaited job's time or past its worker's claim."""
        monkeypatch.setattr("alkstore_mem.testing._draining.STUCK_AFTER_S", 1)
        start = clock.now()

        @app.task(name="child", keep_result="1d")
        async def child() -> int:
            return clock.now() - start

        @app.task
        async def parent(ref: str) -> int:
            while True:
                with contextlib.suppress(TimeoutError):
                    await child.ref(ref).result(timeout=0)
                    break
            await asyncio.sleep(0.05)
            return clock.now() - start

        ref = await child.using(delay=0 if crashed else 5).enqueue()
        if crashed:
            assert await store.queue("child").claim_one("crashes")
        await parent.enqueue(ref.id)
        handled = await drain(app, advance=300)
        expected = [("acked", 300 if crashed else 5)] * 2
        assert expected == [(each.outcome, each.result) for each in handled]


@pytest.mark.usefixtures("patient")
async def test_an_unrelated_delayed_job_does_not_move_the_clock_under_a_job():
    """Neither short checks for a result nor the end of a wait let the clock run on to another
    job's time. The parent's claim lasts beyond a wait that ends exactly with `advance`.
    """
    app, clock, times = App(), ManualClock(0), []

    @app.task(keep_result="1d")
    async def note(name: str) -> None:
        times.append((name, clock.now()))

    @app.task
    async def parent() -> None:
        unrelated = await note.using(delay=50).enqueue("unrelated")
        for _ in range(200):
            with pytest.raises(TimeoutError):
                await unrelated.result(timeout=0)
        await (await note.using(delay=5).enqueue("child")).result()
        await note("parent")
        await (await note.using(delay=95).enqueue("last")).result()
        await clock.advance(30)

    async with MemStore(clock=clock) as store:
        with app.use_store(store):
            await parent.enqueue()
            assert ["acked"] * 4 == [each.outcome for each in await drain(app, advance=100)]
    assert [("child", 5), ("parent", 5), ("unrelated", 50), ("last", 100)] == times


@pytest.mark.parametrize("fails", [False, True])
def test_plain_task_can_wait_for_another_job(url, fails):
    """Synchronous code calls the test helper `drain`, which runs a `def` task that enqueues a child
    job and blocks in `result_sync`. `drain` runs the child too, so the parent gets its result. If
    the child raises, `drain` raises the child's exception.
    """
    app = App(url)

    @app.task(keep_result=60)
    def child() -> int:
        if fails:
            raise KeyError("child")
        return 1

    @app.task
    def parent() -> int:
        return child.enqueue_sync().result_sync() + 1

    try:
        parent.enqueue_sync()
        if fails:
            with pytest.raises(KeyError, match="child"):
                drain(app)
        else:
            assert [each.result for each in drain(app)] == [1, 2]
    finally:
        app.close_sync()


class TestAdmission(OnEveryEngine):
    """`drain` starts only the jobs that a worker would start."""

    async def test_redriven_duplicate_is_not_run(self, app, store):
        """A job with a unique key dies, and a new, delayed job is enqueued with the same key. The
        dead job is then redriven. The test helper `drain` does not run the redriven job, and makes
        it dead again with an error that names the new job.
        """

        @app.task(name="charge")
        async def charge() -> None:
            raise Fail("the provider is down")

        await charge.using(unique_key="order").enqueue()
        await drain(app)
        newer = await charge.using(unique_key="order", delay=3600).enqueue()
        queue = store.queue("charge")
        for _ in range(2):
            (dead,) = await queue.dead_jobs()
            await queue.redrive(dead.id)
            assert await drain(app) == []
            (dead,) = await queue.dead_jobs()
            assert dead.last_error == f"not run: job {newer.id} holds the same unique key"

    @pytest.mark.parametrize("advance", [False, True])
    async def test_jobs_with_one_lock_run_one_at_a_time(self, app, clock, advance):
        """Three jobs need the same lock, and each awaits the result of a child job while it holds
        that lock. The test helper `drain` finishes each of the three before it starts the next. It
        does not advance the test's clock to do so.
        """
        events, start = [], clock.now()

        @app.task(keep_result=60)
        async def quote() -> None:
            events.append("quote")

        @app.task
        async def book(n: int) -> None:
            events.append(f"start {n}")
            await (await quote.enqueue()).result()
            events.append(f"end {n}")

        for n in range(3):
            await book.using(lock="account").enqueue(n)
        handled = await drain(app, advance=advance)
        order = [int(event[-1]) for event in events[::3]]
        assert events == [e for n in order for e in (f"start {n}", "quote", f"end {n}")]
        assert sorted(order) == [0, 1, 2]
        assert [each.outcome for each in handled] == ["acked"] * 6
        assert clock.now() == start

    async def test_rate_limits_are_ignored(self, app):
        """Three jobs belong to a task and to a group that are each limited to one job per hour. The
        test helper `drain` ignores both rate limits, and runs all three jobs without waiting.
        """

        @app.task(rate_limit="1/h")
        async def send(n: int) -> int:
            return n

        for n in range(3):
            await send.using(group="tenant", group_rate_limit="1/h").enqueue(n)
        assert [each.result for each in await drain(app)] == [0, 1, 2]
