"""Outcomes share commits, without being lost or held up, on every engine."""

import asyncio
import random
import threading

from task_rig import OnEveryEngine, counts, running

from alkstore_core import DatabaseError
from alkstore_core._records import Records, ref_of
from alkstore_core.worker._timers import Backoff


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
        monkeypatch.setattr("alkstore_core.worker._tasks.waiters.RECHECK_S", 3600)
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
