"""Fairness, limits, locks, cron, startup and shutdown of task workers, on every engine."""

import asyncio
import functools
import threading

import pytest
from task_rig import OnEveryEngine, counts, reaches, running
from waiting import until

from alkstore_core import NotSupported
from alkstore_core._store.records import Records
from alkstore_core.spi import Session
from alkstore_core.worker import App, current_job

pytestmark = [pytest.mark.pooler, pytest.mark.interpreter]


class TestWorkers(OnEveryEngine):
    """One process."""

    async def test_failing_task_starves_nobody(self, app):
        """Tasks take turns at a single slot, even if one retries without a pause."""
        order = []

        @app.task(max_attempts=10**6, backoff=0)
        async def fails():
            order.append("f")
            raise KeyError

        @app.task
        async def works():
            order.append("w")

        await asyncio.gather(*(task.enqueue() for task in (fails, works) * 10))
        async with running(app, concurrency=1):
            await until(lambda: order.count("w") == 10)
        assert "f" * 5 not in "".join(order).strip("f")

    @pytest.mark.parametrize("limit", ["slots", "bytes"])
    async def test_capacity_is_shared(self, app, monkeypatch, limit):
        """One task's slots and payload bytes count against the others."""
        if limit == "bytes":
            monkeypatch.setattr("alkstore_core.worker._loop.jobs.slots.CLAIMED_BYTES", 1)
        gate, started = asyncio.Event(), []

        async def hold():
            started.append(gate.is_set())
            await gate.wait()

        first, second = app.task(hold, name="a"), app.task(hold, name="b")
        async with running(app, concurrency=1 if limit == "slots" else 5):
            await first.enqueue()
            await until(lambda: started)
            await second.enqueue()
            await asyncio.sleep(0.05)
            gate.set()
            await until(lambda: len(started) == 2)
        assert started == [False, True]

    async def test_rate_uses_the_stores_clock(self, app, clock):
        """Jobs wait for the rate without an attempt or a slot."""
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

    async def test_lock_spans_tasks(self, app):
        """Jobs of different tasks with one lock never overlap, and waiting uses no attempt."""
        steps = []

        async def step() -> int:
            steps.append("in")
            await asyncio.sleep(0.002)
            steps.append("out")
            return current_job().attempt

        tasks = [app.task(step, name=name, keep_result=60).using(lock=7) for name in "ab"]
        refs = [await task.enqueue() for task in tasks * 4]
        async with running(app):
            assert [await ref.result() for ref in refs] == [1] * 8
        assert steps == ["in", "out"] * 8

    @pytest.mark.parametrize("guard", ["lock", "limit"])
    async def test_timed_out_thread(self, app, store, clock, guard):
        """A hung thread gives up its slot, but keeps its lock or share until it returns."""
        gate, jobs = threading.Event(), []
        limit = 1 if guard == "limit" else None

        @app.task(timeout=5, max_attempts=1, keep_result=999, global_concurrency=limit)
        def hangs():
            jobs.append(current_job())
            gate.wait(60)

        async def renewed():
            return (await Records(store).find_job(first.id)).claim_expires_at >= clock.now() + 60

        task, other = hangs.using(lock=None if limit else "a"), app.task(lambda: 1, keep_result=60)
        first, second = await task.enqueue(), await task.enqueue()
        async with running(app, concurrency=1):
            await until(lambda: jobs)
            for _ in range(4):
                await clock.advance(25)
                await until(renewed)
            assert await (await other.enqueue()).result() == 1
            assert [job.cancelled for job in jobs] == [True]
            gate.set()
            await second.result()
            assert "timed out" in (await reaches(first, state="failed")).errors[0].error

    async def test_periodic(self, app, store, clock):
        """Cron follows the clock, catches up once, and stops when no worker declares it."""
        hours, base = [], clock.now() // 3600

        @app.task(name="t", cron="@hourly")
        async def tick():
            hours.append(current_job().scheduled_at.timestamp() / 3600 - base)

        async with running(app), running(app):
            await until(lambda: Records(store).get("periodic/t"))
            await clock.advance(3600)
            await until(lambda: hours)
        without = App(store)
        plain = without.task(lambda: hours.append(None), name="t", keep_result=60)
        async with running(without):
            await clock.advance(5 * 3600)
            await (await plain.enqueue()).result()
        async with running(app):
            await until(lambda: len(hours) == 3)
            await counts(store.queue("t"), ready=0, processing=0)
        assert hours == [1, None, 6]

    async def test_engine_without_records(self, app, store, monkeypatch):
        """The worker fails at startup, names the missing method and claims nothing."""
        ref = await app.task(lambda: None, name="a").enqueue()
        app.task(lambda: None, name="b")
        session = Records(store).reader()
        with monkeypatch.context() as patch:
            names = ("get_records", "scan_records", "put_records", "add_records")
            for name in (*names, "get_previews", "scan_previews"):
                patch.setattr(session, name, functools.partial(getattr(Session, name), session))
            with pytest.raises(NotSupported, match="_records"):
                await app.run(signals=False)
        status = await ref.status()
        assert (status.state, status.attempts) == ("pending", 0)

    async def test_shutdown_with_a_stuck_wake(self, app, monkeypatch):
        """Shutdown does not wait for a lock's hand-over that the database never answers."""
        stuck = asyncio.Event()

        async def promote(*_):
            stuck.set()
            await asyncio.Event().wait()

        monkeypatch.setattr("alkstore_core.worker._tasks.worker.LAST_WAKES_S", 0.01)
        monkeypatch.setattr("alkstore_core.worker._tasks.admission.checks.has_waiters", promote)
        ref = await app.task(lambda: 1, keep_result=60).using(lock="a").enqueue()
        async with running(app):
            await stuck.wait()
        assert await ref.result() == 1
