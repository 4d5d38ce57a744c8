"""The documented behaviour of sleeps and signals, when a workflow has many of them."""

import asyncio
import contextlib
import time
from datetime import UTC, datetime, timedelta

import pytest
from flow_rig import redrive, settle, stored_job
from task_rig import OnEveryEngine, reaches, running
from waiting import until

from alkstore_core import CodecError, open_store
from alkstore_core.fleet import Fleet
from alkstore_core.worker import App, Fail, current_job
from alkstore_mem.testing import drain


@pytest.fixture
def received():
    """The values that `collect` has received, by the number of the signal."""
    return {}


@pytest.fixture
def collect(app, received):
    """A task that waits for the signals `go-0`, `go-1` and so on, one after another."""

    @app.task(keep_result=600, max_attempts=1)
    async def collect(count: int) -> list[object]:
        for n in range(count):
            received[n] = await current_job().wait_for(f"go-{n}")
        return [received[n] for n in range(count)]

    return collect


@pytest.mark.parametrize("url", ["mem", "sqlite", "postgres"], indirect=True)
class TestOnEveryEngine(OnEveryEngine):
    """Promises that depend on how an engine stores and notifies."""

    async def test_every_signal_resumes_the_job(self, app, collect, received):
        """A worker resumes the job at each of many signals, while the clock stands still."""
        ref = await collect.enqueue(12)
        await drain(app)
        async with running(app):
            for n in range(12):
                await reaches(ref, state="pending")
                assert await ref.signal(f"go-{n}", n)
                await until(lambda n=n: n in received)
            assert await ref.result() == list(range(12))

    async def test_early_signals(self, app, collect):
        """Many signals can come early and in any order, and each name keeps its first value."""
        ref = await collect.enqueue(12)
        for n in reversed(range(12)):
            assert [await ref.signal(f"go-{n}", value) for value in (n, -1)] == [True, False]
        await drain(app)
        assert await ref.result() == list(range(12))


@pytest.mark.parametrize("url", ["mem"], indirect=True)
class TestSignals(OnEveryEngine):
    """Signals and their timeouts."""

    async def test_false_values(self, app, collect):
        """A signal whose value is false or empty is delivered like any other."""
        values = [None, False, 0, "", [], {}]
        ref = await collect.enqueue(len(values))
        for n, value in enumerate(values):
            await drain(app)
            assert await ref.signal(f"go-{n}", value)
        await drain(app)
        assert repr(await ref.result()) == repr(values)

    async def test_received_signal_cannot_be_repeated(self, app, collect):
        """A name stays used after the job has moved on to a later wait."""
        ref = await collect.enqueue(3)
        for n in range(3):
            assert not any([await ref.signal(f"go-{used}", -1) for used in range(n)])
            assert await ref.signal(f"go-{n}", n)
            await drain(app)
        assert await ref.result() == [0, 1, 2]

    async def test_signal_reaches_only_its_job(self, app, collect):
        """Many jobs that wait for one name each get their own value, also all at once."""
        refs = await app.enqueue_many([collect.bind(1)] * 13)
        await drain(app)
        for n, ref in enumerate(refs[:12]):
            await ref.signal("go-0", n)
        assert len(await drain(app)) == 12
        assert [await ref.result() for ref in refs[:12]] == [[n] for n in range(12)]
        assert (await refs[12].status()).state == "pending"

    async def test_waits_side_by_side(self, app):
        """Each signal resumes its own branch while the other branches still wait."""
        calls = []

        async def branch(job, number):
            await job.step(f"note-{number}", calls.append, await job.wait_for(f"go-{number}"))

        @app.task(keep_result=60)
        async def order() -> None:
            await asyncio.gather(*(branch(current_job(), n) for n in range(12)))

        ref, numbers = await order.enqueue(), [5, 11, 0, 10, 1, 2, 9, 3, 8, 4, 7, 6]
        await drain(app)
        for count, number in enumerate(numbers, 1):
            await ref.signal(f"go-{number}", number)
            await drain(app)
            assert calls == numbers[:count]
        assert (await ref.status()).state == "succeeded"

    async def test_each_wait_has_its_own_timeout(self, app, clock):
        """A timeout counts from its own wait, and later runs see the same winner."""
        start = clock.now()

        @app.task(keep_result=600)
        def order() -> list[int]:
            job, times = current_job(), []
            for n in range(12):
                with contextlib.suppress(TimeoutError):
                    times.append(job.wait_for_sync(f"go-{n}", int, timeout=10))
                times.append(job.step_sync(f"time-{n}", clock.now) - start)
            return times

        ref, expected = await order.enqueue(), []
        for n in range(0, 12, 2):
            await drain(app, advance=13)
            assert not await ref.signal(f"go-{n}", -1)
            assert await ref.signal(f"go-{n + 1}", n)
            expected += [clock.now() - start - 3, n, clock.now() - start]
        await drain(app)
        assert await ref.result() == expected

    @pytest.mark.parametrize(("limit", "seconds"), [(0, 0), (10, 9), (10, 10), (10, 11)])
    async def test_signal_or_timeout_wins(self, app, clock, limit, seconds):
        """Around the deadline, the job gets the value exactly if `signal` returned true."""

        @app.task(keep_result=600)
        async def order() -> bool:
            try:
                return await current_job().wait_for("go", bool, timeout=limit)
            except TimeoutError:
                return False

        ref = await order.enqueue()
        await drain(app)
        await clock.advance(seconds)
        accepted = await ref.signal("go", value=True)
        await drain(app)
        assert await ref.result() is accepted
        assert accepted or seconds >= limit
        assert not accepted or limit > 0

    async def test_dead_job_keeps_signals(self, app, store):
        """Signals sent before and after each death are there after the redrive."""
        errors = [Fail(), Fail()]

        @app.task(keep_result=600)
        async def order() -> list[int]:
            if errors:
                raise errors.pop()
            return [await current_job().wait_for(f"go-{n}", int) for n in range(3)]

        ref = await order.enqueue()
        assert await ref.signal("go-0", 0)
        for n in (1, 2):
            await drain(app)
            assert await ref.signal(f"go-{n}", n)
            await drain(app, advance=86_400)
            await redrive(store, ref)
        await drain(app)
        assert await ref.result() == [0, 1, 2]

    async def test_each_invalid_value_is_dropped(self, app, store, clock):
        """After every death by `CodecError`, only that signal can be sent again."""

        @app.task(keep_result=600)
        async def order() -> list[int]:
            return [await current_job().wait_for(name, int, timeout=60) for name in "ab"]

        ref = await order.enqueue()
        await ref.signal("a", 1)
        for value in ("many", "more"):
            await drain(app)
            assert await ref.signal("b", value)
            assert [type(error) for error in await settle(app)] == [CodecError]
            await clock.advance(61)
            await redrive(store, ref)
        assert [await ref.signal(name, 2) for name in "ab"] == [False, True]
        await drain(app)
        assert await ref.result() == [1, 2]

    async def test_caught_invalid_value_stays(self, app):
        """If the job catches `CodecError`, later runs get it again and the name stays used."""

        @app.task(keep_result=600)
        async def order() -> int:
            try:
                return await current_job().wait_for("count", int)
            except CodecError:
                return await current_job().wait_for("corrected", int)

        ref = await order.enqueue()
        await ref.signal("count", "many")
        await drain(app)
        assert [await ref.signal("count", 1), await ref.signal("corrected", 2)] == [False, True]
        await drain(app)
        assert await ref.result() == 2


@pytest.mark.parametrize("url", ["mem"], indirect=True)
class TestSleeps(OnEveryEngine):
    """Sleeps, and attempts to end a wait early."""

    async def test_lengths(self, app, clock):
        """Each sleep counts from its own start and is rounded up. One in the past ends at once."""
        start = clock.now()
        past, future = (datetime.fromtimestamp(start + s, UTC) for s in (-5, 20.2))
        sleeps = [(0.2, 1), (10, 11), (timedelta(seconds=1.2), 13), (0, 13), (past, 13)]
        sleeps += [(future, 21), *((2, 23 + 2 * n) for n in range(6))]

        @app.task(keep_result=600)
        async def order() -> list[int]:
            job, times = current_job(), []
            for n, (duration, _) in enumerate(sleeps):
                await job.sleep(f"sleep-{n}", duration)
                times.append(await job.step(f"time-{n}", clock.now) - start)
            return times

        ref = await order.enqueue()
        await drain(app, advance=True)
        assert await ref.result() == [end for _, end in sleeps]

    async def test_sleeps_side_by_side(self, app, clock):
        """Each branch wakes at its own time, which the runs for other branches do not move."""
        start, lengths = clock.now(), [7, 2, 11, 10, 1, 12, 3, 9, 4, 8, 5, 6]

        async def branch(job, seconds):
            await job.sleep(f"sleep-{seconds}", seconds)
            return await job.step(f"time-{seconds}", clock.now) - start

        @app.task(keep_result=600)
        async def order() -> list[int]:
            return await asyncio.gather(*(branch(current_job(), each) for each in lengths))

        ref = await order.enqueue()
        await drain(app, advance=True)
        assert await ref.result() == lengths

    @pytest.mark.parametrize("wait", ["sleep", "signal", "child"])
    async def test_run_now_does_not_end_a_wait(self, app, store, clock, wait):
        """The job stays pending and delayed, uses no attempt, and continues at the same time."""
        start = clock.now()
        child = app.task(lambda: None, name="child").using(delay=100)

        @app.task(name="order", keep_result=600, max_attempts=1)
        async def order() -> int:
            if wait == "sleep":
                await current_job().sleep("a", 100)
            elif wait == "child":
                await current_job().call("a", child.bind())
            else:
                with contextlib.suppress(TimeoutError):
                    await current_job().wait_for("a", timeout=100)
            return clock.now() - start

        ref = await order.enqueue()
        for _ in range(3):
            await drain(app, advance=10)
            status, stats = await ref.status(), await store.queue("order").stats()
            assert (status.state, status.attempts, stats.delayed) == ("pending", 0, 1)
            await Fleet(store).run_now("order", (await stored_job(store, ref)).id)
        await drain(app, advance=True)
        assert await ref.result() == 100


async def test_rounding_on_the_system_clock():
    """A sleep is never shortened, and is at most two seconds longer."""
    async with open_store("mem:") as store:
        app = App(store)
        ref = await app.task(lambda: current_job().sleep_sync("a", 1000), name="order").enqueue()
        before = time.time()
        await drain(app)
        (step,) = (await Fleet(store).workflow(ref.id)).waiting_for
        assert before + 1000 <= step.until <= time.time() + 1002
