"""What the fleet and operations guides promise about single jobs and workers, on every engine."""

import asyncio

import pytest
from task_rig import OnEveryEngine, counts, reaches, running
from waiting import until

from alkstore_core import EnqueueOpts, QueueOpts
from alkstore_core.fleet import Fleet
from alkstore_core.worker import TaskCancelled

HOUR, DAY = 3600, 86_400


@pytest.fixture
def fleet(store):
    """The operator's view of the store."""
    return Fleet(store)


async def _nothing() -> None:
    pass


class TestPauses(OnEveryEngine):
    """What a pause stops, and what it does not."""

    async def test_paused_task(self, app, store, fleet, clock):
        """It claims nothing until it is resumed, but its schedule and expiry continue."""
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

    async def test_running_job_finishes(self, app, fleet):
        """Its result is stored."""

        @app.task(name="t", keep_result=60)
        async def pauses() -> bool:
            paused = await fleet.pause("t")
            await asyncio.sleep(0.1)
            return paused

        async with running(app):
            assert await (await pauses.enqueue()).result()

    async def test_direct_claims_ignore_a_pause(self, store, fleet):
        """`claim_one`, `claim_batch` and `Outbox.run_once` still get jobs."""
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


class TestJobs(OnEveryEngine):
    """Cancelling, hurrying and redriving."""

    async def test_cancel_a_waiting_job(self, app, store, fleet):
        """It is deleted, and the caller of `result` is told."""
        ref = await app.task(_nothing, name="t", keep_result=60).enqueue()
        job_id = (await fleet.task_job(ref.id)).job.id
        assert [await fleet.cancel("t", job_id) for _ in range(2)] == [True, False]
        assert await store.queue("t").jobs() == []
        with pytest.raises(TaskCancelled):
            await ref.result(20)

    async def test_cancel_in_a_queue_handler(self, app, store, fleet, clock):
        """The job is deleted, and the handler cancelled within a third of the claim."""
        steps = []

        @app.handler("q")
        async def hold():
            steps.append("started")
            try:
                await asyncio.Event().wait()
            finally:
                steps.append("cancelled")

        queue = store.queue("q", QueueOpts(visibility_timeout_s=90))
        job_id = await queue.enqueue(None)
        async with running(app):
            await until(lambda: steps)
            assert await fleet.cancel("q", job_id)
            assert await queue.get_job(job_id) is None
            await clock.advance(30)
            await until(lambda: "cancelled" in steps)

    async def test_run_now(self, app, fleet):
        """A delayed job and a waiting retry both run without the clock moving."""
        ref = await app.task(lambda: 1 / 0, name="t", backoff=HOUR).using(delay=DAY).enqueue()
        job_id = (await fleet.task_job(ref.id)).job.id
        async with running(app):
            for attempts in (1, 2):
                assert await fleet.run_now("t", job_id)
                await reaches(ref, state="pending", attempts=attempts)

    async def test_redrive(self, app, store):
        """A redriven job is due at once and has all its attempts."""
        calls, queue = [], store.queue("t")
        ref = await app.task(lambda: calls.append(1) or 1 / 0, name="t", backoff=0).enqueue()
        async with running(app):
            await reaches(ref, state="failed")
            await queue.redrive((await queue.dead_jobs())[0].id)
            await reaches(ref, state="failed")
        assert len(calls) == 6

    async def test_job_of_a_killed_worker(self, app, store, clock):
        """It returns with one attempt used when its claim expires."""
        ref = await app.task(_nothing, name="t", visibility_timeout=7, keep_result=60).enqueue()
        await store.queue("t").claim_one("killed")
        async with running(app):
            await clock.advance(8)
            await reaches(ref, state="succeeded", attempts=2)


class TestReports(OnEveryEngine):
    """The list of workers, the history and tracebacks."""

    async def test_entry_lists_a_hundred_jobs(self, app, store, fleet):
        """It counts them all, and names no stream consumer."""
        app.handler("q", concurrency=101)(asyncio.Event().wait)
        app.consumer("events", "reader")(_nothing)
        await store.queue("q").enqueue_many([None] * 101)

        async def full():
            return [worker for worker in await fleet.workers() if worker.running == 101]

        async with running(app):
            (worker,) = await until(full)
        assert (len(worker.jobs), [queue.name for queue in worker.queues]) == (100, ["q"])

    async def test_history_of_a_task(self, app, fleet, clock):
        """It counts successes, failed attempts and deaths, but no expired job."""
        task = app.task(lambda n: 1 / n, name="t", backoff=0)
        await task.using(expires=1).enqueue(1)
        await clock.advance(1)
        refs = [await task.enqueue(n) for n in (0, 1)]
        async with running(app):
            for ref in refs:
                await reaches(ref, finished=True)
        point = (await fleet.history("t"))[-1]
        assert (point.succeeded, point.failed, point.dead) == (1, 3, 1)

    @pytest.mark.parametrize("kind", ["task", "handler"])
    async def test_tracebacks_are_bounded(self, app, store, fleet, kind):
        """The last 25 attempts are kept, each with the last 16,384 characters."""

        def fail():
            raise ValueError("x" * 20_000 + "the end")

        queue = store.queue("q", QueueOpts(max_attempts=26, backoff_base_s=0))
        if kind == "task":
            await app.task(fail, name="q", max_attempts=26, backoff=0).enqueue()
        else:
            app.handler("q")(fail)
            await queue.enqueue(None)
        async with running(app):
            await counts(queue, dead=1)
        errors = (await fleet.job("q", (await queue.dead_jobs())[0].id)).status.errors
        assert [error.attempt for error in errors] == list(range(2, 27))
        assert (len(errors[0].traceback), errors[0].traceback[-8:]) == (16_384, "the end\n")

    @pytest.mark.parametrize(("retention", "kept"), [(None, 7 * DAY), (DAY, DAY), (60, HOUR)])
    async def test_tracebacks_of_a_handler_expire(self, app, store, fleet, clock, retention, kept):
        """They last seven days, or the queue's retention if shorter, but at least an hour."""
        app.handler("q")(lambda: 1 / 0)
        queue = store.queue("q", QueueOpts(dead_letter_retention_s=retention))
        job_id, found = await queue.enqueue(None, EnqueueOpts(max_attempts=1)), []
        async with running(app):
            await counts(queue, dead=1)
        for seconds in (kept - 1, 1):
            await clock.advance(seconds)
            found.append(len((await fleet.job("q", job_id)).status.errors))
        assert found == [1, 0]

    async def test_redriven_job_of_a_handler_has_no_tracebacks(self, app, store, fleet):
        """Its earlier failures are not shown as its own."""
        app.handler("q")(lambda: 1 / 0)
        queue = store.queue("q", QueueOpts(max_attempts=1))
        job_id = await queue.enqueue(None)
        async with running(app):
            await counts(queue, dead=1)
        await queue.redrive(job_id)
        (job,) = await queue.jobs()
        assert (await fleet.job("q", job.id)).status.errors == ()

    async def test_tracebacks_of_a_task_last_as_long_as_its_job(self, app, fleet, clock):
        """They outlive the week after which a handler's are deleted."""
        ref = await app.task(lambda: 1 / 0, max_attempts=1).enqueue()
        async with running(app):
            await reaches(ref, state="failed")
            await clock.advance(20 * DAY)
            await until(fleet.workers)
        assert "ZeroDivisionError" in (await fleet.task_job(ref.id)).status.errors[0].traceback
