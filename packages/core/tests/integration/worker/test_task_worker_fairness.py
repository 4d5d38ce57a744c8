"""How the tasks of one worker share its slots."""

import asyncio
import threading

import pytest
from task_probes import WithProbes
from task_rig import counts, running
from waiting import until

from alkstore_core._worker.jobs.intake import Intake


class TestFairness(WithProbes):
    """No task or job keeps the others from running."""

    @pytest.mark.pooler
    @pytest.mark.interpreter
    async def test_constantly_failing_task_does_not_starve_another(self, app):
        """Two tasks take turns at a worker's single slot, even if one of them fails and retries
        without a delay.
        """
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

    @pytest.mark.pooler
    @pytest.mark.interpreter
    @pytest.mark.parametrize("limit", ["slots", "bytes"])
    async def test_tasks_share_the_workers_slots_and_payload_budget(self, app, monkeypatch, limit):
        """A worker's limits apply to all its tasks together. A running job uses up either the
        worker's only slot, or its allowance for the total size of claimed payloads. A job of a
        different task starts only after the running job has finished.
        """
        if limit == "bytes":
            monkeypatch.setattr("alkstore_core._worker.jobs.slots.CLAIMED_BYTES", 1)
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

    async def test_free_slot_goes_to_the_task_with_the_fewest_running_jobs(
        self, app, gates, monkeypatch
    ):
        """Jobs of one task fill a worker's three slots, and three more of them are waiting. A job
        of a second task is then enqueued. When a slot becomes free, the second task's job gets it,
        ahead of the older jobs.
        """
        busy, quiet = gates.task(app, "busy"), gates.task(app, "quiet")
        routes, add = {}, Intake.add

        def record_route(intake, route):
            routes[route.queue] = route
            return add(intake, route)

        monkeypatch.setattr(Intake, "add", record_route)
        for label in "abcdef":
            await busy.enqueue(label)
        async with running(app, concurrency=3):
            await gates.have_started(3)
            await quiet.enqueue("quiet")
            await until(lambda: routes["quiet"] in routes["quiet"].group.ready)
            gates.end("a")
            await gates.have_started(4)
        assert gates.started[-1] == "quiet"

    async def test_long_thread_does_not_hold_up_short_ones(self, app, store):
        """While one job of a `def` handler blocks its thread, the worker runs and completes 50
        short jobs in the handler's other two slots.
        """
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
