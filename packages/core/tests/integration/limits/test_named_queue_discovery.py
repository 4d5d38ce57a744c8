"""A worker subscribes only to the `task@queue` pairs in use, and discovers new ones."""

import asyncio
import contextlib

import pytest
from task_rig import OnEveryEngine, reaches, running
from waiting import until

from alkstore_core import App
from alkstore_core._app.activity import Activity
from alkstore_core._execution import discovery

QUEUES = [f"q{n}" for n in range(5)]


def build(store, queues=QUEUES, **options):
    """Return an App with ten tasks, two in each named queue, and the tasks."""
    app = App(store, queues=queues, grace=0, **options)

    async def work() -> None: ...

    return app, [app.task(work, name=f"t{n}", queue=f"q{n % 5}", keep_result=60) for n in range(10)]


def subscribed(store):
    """Return the stored queues that the store's workers listen to."""
    return {topic.name for topic in store._runtime.queue_wakes.topics}


@contextlib.asynccontextmanager
async def serving(worker):
    """Run a task worker alone, once it knows its queues."""
    task = asyncio.create_task(worker.run())
    try:
        async with asyncio.timeout(60):
            await worker.until_queues_are_known()
            yield worker
    finally:
        task.cancel()
        await asyncio.wait([task])


class TestPairsInUse(OnEveryEngine):
    """A pair is a task in a named queue, stored as the queue `task@queue`."""

    async def test_task_in_a_new_queue_is_found_and_remembered(self, store, monkeypatch):
        """A job is enqueued in a named queue that its task has never used. A running worker finds
        and runs it, and a worker that starts later watches that queue for the task from the
        beginning.
        """
        monkeypatch.setattr(discovery, "NEW_PAIRS_S", 0.02)
        app, tasks = build(store)
        usual = {f"t{n}@q{n % 5}" for n in range(10)}
        async with running(app):
            await until(lambda: subscribed(store) >= usual)
            assert subscribed(store) == usual
            await reaches(await tasks[0].using(queue="q3").enqueue(), state="succeeded")
            worker, _ = app.runners(store)
            await until(lambda: worker._records.get("pair/t0%40q3"))
        async with serving(worker):
            assert set(worker.tasks()) == {*usual, "t0@q3"}

    async def test_worker_that_finds_a_job_in_a_new_queue_tells_the_others(
        self, store, monkeypatch
    ):
        """A job is enqueued in a named queue that its task has never used. Worker A is already
        running, and will not search for such new queues for an hour. Worker B starts and finds the
        job. Worker A then begins to watch that queue too, without waiting for its own search.
        """
        app, tasks = build(store)
        monkeypatch.setattr(discovery, "NEW_PAIRS_S", 3600)
        monkeypatch.setattr(discovery, "FULL_SEARCH_S", 3600)
        async with serving(app.runners(store)[0]) as idle:
            await tasks[0].using(queue="q3").enqueue()
            async with serving(app.runners(store)[0]):
                await until(lambda: "t0@q3" in idle.tasks())

    @pytest.mark.parametrize("burst", [False, True])
    async def test_worker_serves_a_queue_that_no_task_uses_by_default(
        self, store, monkeypatch, burst
    ):
        """A worker serves only the named queue "urgent", which is no task's default. It runs a job
        that is enqueued with `queue="urgent"`, and leaves the same task's job in another queue
        pending.
        """
        monkeypatch.setattr(discovery, "NEW_PAIRS_S", 3600 if burst else 0.02)
        app, tasks = build(store, [*QUEUES, "urgent"])
        runners = app.runners(store, queues=["urgent"])
        async with serving(runners[0]):
            assert subscribed(store) == set()
            other, ref = await tasks[1].enqueue(), await tasks[1].using(queue="urgent").enqueue()
            if burst:
                await Activity(runners[:1], None).until_idle()
                assert (await ref.status()).state == "succeeded"
            await reaches(ref, state="succeeded")
            assert (await other.status()).state == "pending"

    async def test_idle_handler_does_not_stop_the_search_for_a_queues_first_job(
        self, store, monkeypatch
    ):
        """A worker serves only the named queue "urgent", which has had no jobs yet. On the same
        store, an idle handler is waiting for jobs in an unrelated plain queue. When a job is
        enqueued in "urgent", the worker still finds and runs it.
        """
        monkeypatch.setattr(discovery, "NEW_PAIRS_S", 0.02)
        monkeypatch.setattr(discovery, "FULL_SEARCH_S", 3600)
        app, tasks = build(store, [*QUEUES, "urgent"])
        async with serving(app.runners(store, queues=["urgent"])[0]):
            store._runtime.queue_wakes.stand_by(lambda: None, ["emails"])
            await reaches(await tasks[1].using(queue="urgent").enqueue(), state="succeeded")
