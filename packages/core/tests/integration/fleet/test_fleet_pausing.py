"""`Fleet.pause` and `Fleet.resume`, on every engine."""

import asyncio

from fleet_rig import START, WithQuickReports, eventually, nothing, running
from fleet_rig import nothing as _nothing
from task_rig import OnEveryEngine, counts
from waiting import until

from alkstore_core.fleet import Fleet
from alkstore_core.worker import OutboxWorker, Worker


class TestPauses(OnEveryEngine):
    """What a pause stops, and what it does not."""

    async def test_paused_task_runs_no_job_but_keeps_its_schedule(self, app, store, fleet, clock):
        """While a periodic task is paused, a running worker still enqueues its scheduled jobs, but
        runs none of the task's jobs. One of them passes its expiry time during the pause, and dies.
        After the task is resumed, a job that was waiting runs.
        """
        task = app.task(_nothing, name="t", every=10, keep_result=60)
        other = app.task(_nothing, name="other", keep_result=60)
        await fleet.pause("t")
        waiting, expiring = await task.enqueue(), await task.using(expires=5).enqueue()
        async with running(app):
            await until(fleet.periodic)
            await clock.advance(10)
            await counts(store.queue("t"), ready=2)
            await (await other.enqueue()).result()
            assert [(await ref.status()).state for ref in (waiting, expiring)] == [
                "pending",
                "failed",
            ]
            await fleet.resume("t")
            await waiting.result()

    async def test_a_running_job_finishes_during_a_pause(self, app, fleet):
        """A task is paused while one of its jobs is running. The job still finishes, and its result
        is stored.
        """

        @app.task(name="t", keep_result=60)
        async def pauses() -> bool:
            paused = await fleet.pause("t")
            await asyncio.sleep(0.1)
            return paused

        async with running(app):
            assert await (await pauses.enqueue()).result()

    async def test_direct_claims_ignore_a_pause(self, store, fleet):
        """A queue and an outbox are paused. A pause stops only workers, so direct calls of
        `claim_one`, `claim_batch` and `Outbox.run_once` still get jobs from them.
        """
        queue, outbox, delivered = store.queue("q"), store.outbox("o"), []
        await queue.enqueue_many([1, 2])
        await outbox.enqueue(3)
        for source in (queue, outbox.backing):
            await fleet.pause(source)

        async def deliver(handle):
            delivered.append(handle)

        await outbox.run_once("w", deliver)
        claimed = [await queue.claim_one("w"), *await queue.claim_batch("w", 5)]
        assert ([each.job.payload for each in claimed], len(delivered)) == ([b"1", b"2"], 1)


class TestRunningWorkers(WithQuickReports):
    """Workers learn of a pause by notification."""

    async def test_workers_obey_a_pause_until_the_resume(self, store, caplog):
        """A worker claims no job from a paused queue until the queue is resumed. This holds whether
        the queue was paused before or after the worker started. An outbox with the same name as the
        queue is not paused.
        """
        caplog.set_level("INFO")
        name = "é/" * 85
        fleet, queue, outbox = Fleet(store), store.queue(name), store.outbox(name)
        assert [await fleet.pause(name), await fleet.pause(queue)] == [True, False]
        assert await fleet.paused() == {name: START}
        job_id = await queue.enqueue(1)
        worker = Worker(store, name, nothing)
        async with running(worker, OutboxWorker(store, name, nothing)):
            for _ in range(2):
                await outbox.enqueue(1)
                await eventually(store.outboxes, lambda names: not names)
                assert (await queue.get_job(job_id)).claimed_at is None
                assert [await fleet.resume(name), await fleet.resume(name)] == [True, False]
                await eventually(store.queues, lambda names: not names)
                caplog.clear()
                await fleet.pause(name)
                await until(lambda: ": paused" in caplog.text)
                # A claim that was sent before the pause could still take the next job.
                await until(lambda: not worker.snapshot().busy)
                job_id = await queue.enqueue(2)

    async def test_a_paused_job_that_must_run_alone_does_not_block_other_queues(self, store):
        """A job that may have crashed a worker must be retried with no other job running, so a
        worker normally stops taking jobs from its other queues first. Here, the queue of such a job
        is paused, so the job cannot start. The worker therefore goes on running jobs from another
        queue.
        """
        await Fleet(store).pause("a")
        paused = Worker(store, "a", nothing)
        async with running(paused, Worker(store, "b", nothing)):
            await until(Fleet(store).workers)
            paused._isolation.request_isolation(paused._intake.routes["a"])
            await store.queue("b").enqueue(1)
            assert await eventually(store.queues, lambda names: not names) == []
