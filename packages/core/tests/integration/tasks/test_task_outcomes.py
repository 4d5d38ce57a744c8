"""Outcomes share commits, without being lost or held up, on every engine."""

import asyncio
import random
import threading

import pytest
from task_rig import OnEveryEngine, counts, running
from waiting import until

from alkstore_core import Closed, DatabaseError
from alkstore_core._process.timers import Backoff
from alkstore_core._store.records import Records, ref_of
from alkstore_core.tasks._refs import waiters
from alkstore_core.worker import TaskCancelled


class TestOutcomes(OnEveryEngine):
    """From the end of a handler to its acknowledgement."""

    async def test_result_is_committed_before_its_ack(self, app, store, monkeypatch):
        """This holds while either write is slow or fails, and other jobs keep ending."""
        rng, session = random.Random(0), Records(store).reader()
        add_records, ack = session.add_records, session.ack
        stored, acked_early = set(), []

        async def disturb():
            await asyncio.sleep(rng.uniform(0, 0.004))
            if rng.random() < 0.25:
                raise DatabaseError("injected")

        async def flaky_add(writes):
            await disturb()
            count = await add_records(writes)
            stored.update(write.version for write in writes)
            return count

        async def flaky_ack(queue, claims):
            acked_early.extend(claim for claim in claims if ref_ids[claim.id] not in stored)
            await disturb()
            return await ack(queue, claims)

        @app.task(name="double", keep_result=60)
        async def double(number: int) -> int:
            await asyncio.sleep(rng.uniform(0, 0.01))
            return 2 * number

        refs = [await double.enqueue(number) for number in range(100)]
        ref_ids = {job.id: ref_of(job) for job in await store.queue("double").jobs()}
        monkeypatch.setattr(Backoff, "FIRST", 0.001)
        monkeypatch.setattr(session, "add_records", flaky_add)
        monkeypatch.setattr(session, "ack", flaky_ack)
        # Only a wake can end the wait for a result.
        monkeypatch.setattr(waiters, "RECHECK_S", 3600)
        async with running(app):
            results = await asyncio.gather(*(ref.result() for ref in refs))
        assert (results, acked_early) == (list(range(0, 200, 2)), [])

    async def test_long_thread_does_not_hold_up_short_ones(self, app, store):
        """Their jobs are acknowledged, and their slots reused, while it still runs."""
        finish = threading.Event()

        @app.handler("q", concurrency=3)
        def handle(long: bool):
            if long:
                finish.wait(60)

        await store.queue("q").enqueue_many([True] + [False] * 50)
        async with running(app):
            await counts(store.queue("q"), ready=0, processing=1)
            finish.set()
            await counts(store.queue("q"), processing=0)


class TestWaiters(OnEveryEngine):
    """Callers of `result`."""

    async def test_waiters_share_reads(self, app, store, monkeypatch):
        """Hundreds of them cost one query at a time, and each gets its own result."""
        task = app.task(lambda number: [number], keep_result=60)
        refs = await asyncio.gather(*map(task.enqueue, range(200)))
        async with running(app):
            await counts(store.queue(task.name), ready=0, processing=0)
        session, reads = Records(store).reader(), []
        locate_jobs = session.locate_jobs
        monkeypatch.setattr(
            session, "locate_jobs", lambda ids: reads.append(ids) or locate_jobs(ids)
        )
        monkeypatch.setattr(waiters, "FIRST_READ_S", 60)
        results = await asyncio.gather(*(ref.result(0) for ref in refs * 2))
        assert results == [[number] for number in range(200)] * 2
        assert (len(reads), len(set(map(id, results)))) == (1, 400)

    @pytest.mark.parametrize("recent", [0, 3600])
    async def test_reads_follow_ended_jobs(self, app, monkeypatch, recent):
        """Jobs that still wait are not read again, and no notification between sweeps is lost."""
        for name, value in (("RECENT_S", recent), ("RECHECK_S", 3600)):
            monkeypatch.setattr(waiters, name, value)
        task = app.task(lambda: 1, keep_result=60)
        refs = await app.enqueue_many([task.bind() for _ in range(20)])
        reads = []
        iter_outcomes = waiters.iter_outcomes
        monkeypatch.setattr(
            waiters, "iter_outcomes", lambda *given: reads.extend(given[2]) or iter_outcomes(*given)
        )
        results = [asyncio.ensure_future(ref.result()) for ref in refs]
        await until(lambda: len(reads) >= len(refs))
        for ref, result in zip(refs[:3], results, strict=False):
            await ref.cancel()
            with pytest.raises(TaskCancelled):
                await result
        assert set(reads[len(refs) :]) <= {ref.id for ref in refs[:3]}
        await asyncio.wait([result for result in results if result.cancel()])

    async def test_old_waiters_do_not_delay_new_ones(self, app, monkeypatch):
        """Between sweeps, a notification checks only the jobs of recent callers."""
        for name, value in (("RECENT_S", 0), ("SWEEP_S", 10**6), ("RECHECK_S", 3600)):
            monkeypatch.setattr(waiters, name, value)
        task, reads = app.task(lambda: 1, keep_result=60), []
        old, new, iter_outcomes = await task.enqueue(), await task.enqueue(), waiters.iter_outcomes
        monkeypatch.setattr(
            waiters, "iter_outcomes", lambda *given: reads.extend(given[2]) or iter_outcomes(*given)
        )
        waiting = asyncio.ensure_future(old.result())
        await until(lambda: len(reads) == 2)
        waiter = waiters._Waiter
        monkeypatch.setattr(waiters, "_Waiter", lambda ref, since: waiter(ref, since + 3600))
        result = asyncio.ensure_future(new.result())
        await until(lambda: new.id in reads)
        await new.cancel()
        with pytest.raises(TaskCancelled):
            await result
        assert reads.count(old.id) == 2
        waiting.cancel()
        await asyncio.wait([waiting])

    async def test_all_tasks_share_the_sweep_rate(self, app, monkeypatch):
        """Callers are not checked more often because they wait for different tasks."""
        monkeypatch.setattr(waiters, "RECENT_S", 0)
        monkeypatch.setattr(waiters, "SWEEP_WAITERS", 2)
        refs = [await app.task(lambda: 1, name=name, keep_result=60).enqueue() for name in "ab"]
        results = [asyncio.ensure_future(ref.result()) for ref in refs]
        watchers = waiters._watchers.values()
        await until(lambda: [each._sweep_interval() for each in watchers].count(1) == 2)
        await asyncio.wait([result for result in results if result.cancel()])

    async def test_timeout_covers_a_silent_database(self, app, store, monkeypatch):
        """Even the first read cannot hold a caller indefinitely."""
        ref = await app.task(lambda: 1, keep_result=60).enqueue()
        monkeypatch.setattr(waiters, "FIRST_READ_S", 0.01)
        monkeypatch.setattr(Records(store).reader(), "locate_jobs", lambda _: asyncio.sleep(60))
        with pytest.raises(TimeoutError, match=ref.id):
            await ref.result(0.02)

    async def test_only_the_first_failure_is_raised(self, app, store, monkeypatch):
        """A caller that is already waiting outlasts an outage."""
        ref = await app.task(lambda: 1, keep_result=60).enqueue()
        session, fails = Records(store).reader(), [True, False, True]
        locate_jobs = session.locate_jobs

        async def flaky(ids):
            if fails and fails.pop():
                raise DatabaseError("injected")
            return await locate_jobs(ids)

        monkeypatch.setattr(session, "locate_jobs", flaky)
        with pytest.raises(DatabaseError, match="injected"):
            await ref.result()
        waiting = asyncio.ensure_future(ref.result())
        await until(lambda: not fails)
        async with running(app):
            assert await waiting == 1

    async def test_closing_the_store_ends_the_wait(self, app, store):
        """The caller gets `Closed`."""
        ref = await app.task(lambda: 1, keep_result=60).enqueue()
        waiting = asyncio.ensure_future(ref.result(30))
        await until(lambda: store._runtime.engine.signals.topics)
        await store.close()
        with pytest.raises(Closed):
            await waiting
