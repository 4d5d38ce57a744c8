"""Checkpoints that run side by side, in threads, or while their job is interrupted."""

import asyncio
import contextlib
import gc
import threading

import pytest
from flow_rig import engine_independent, redrive, settle, stored_job
from task_rig import OnEveryEngine, reaches, running
from waiting import until

from alkstore_core.fleet import Fleet
from alkstore_core.worker import Fail, Retry, Snooze, current_job
from alkstore_mem.testing import drain

pytestmark = pytest.mark.interpreter


async def _in_task_group(*branches):
    async with asyncio.TaskGroup() as group:
        for branch in branches:
            group.create_task(branch)


@engine_independent
class TestBranches(OnEveryEngine):
    """Branches of one workflow."""

    @pytest.mark.parametrize("together", [asyncio.gather, _in_task_group])
    async def test_a_wait_does_not_stall_another_branch(self, app, together):
        """The branch that asks for an approval proceeds while the other one waits for it."""
        calls = []

        async def ask(job):
            for name in ("write", "send"):
                await job.step(name, calls.append, name)
            await job.sleep("patience", 60)
            await job.step("remind", calls.append, "remind")

        @app.task(keep_result=600)
        async def order() -> None:
            job = current_job()
            await job.step("first", int)
            await together(job.wait_for("approval"), ask(job))

        ref = await order.enqueue()
        await drain(app)
        assert calls == ["write", "send"]
        assert await settle(app) == []
        assert calls == ["write", "send", "remind"]
        await ref.signal("approval")
        await drain(app)
        assert (await ref.status()).state == "succeeded"

    async def test_a_snooze_beside_a_wait_keeps_its_delay(self, app, clock):
        """The wait of one branch does not lengthen the delay that another one asks for."""
        times = []

        async def poll():
            times.append(clock.now())
            if len(times) == 1:
                raise Snooze(5)

        @app.task
        async def order() -> None:
            await current_job().step("first", int)
            await asyncio.gather(current_job().wait_for("go"), poll())

        await order.enqueue()
        await settle(app)
        assert times == [times[0], times[0] + 5]

    @pytest.mark.parametrize("event", ["signal", "sleep", "run now"])
    async def test_only_run_now_shortens_the_delay_of_a_step(self, app, store, clock, event):
        """The event of another branch does not retry it early."""
        times = []

        async def flaky():
            times.append(clock.now())
            if len(times) == 1:
                raise Retry("busy", 100)

        @app.task
        async def order() -> None:
            job = current_job()
            wait = job.wait_for("go", timeout=5 if event == "sleep" else None)
            await asyncio.gather(job.step("flaky", flaky), wait_quietly(wait))

        async def wait_quietly(wait):
            with contextlib.suppress(TimeoutError):
                await wait

        ref = await order.enqueue()
        await drain(app)
        if event == "signal":
            await ref.signal("go")
        elif event == "run now":
            job = await stored_job(store, ref)
            assert await Fleet(store).run_now(job.queue, job.id)
        await settle(app)
        assert times[1] - times[0] == (0 if event == "run now" else 100)

    async def test_a_branch_that_outlives_the_run_starts_no_step(self, app, monkeypatch):
        """Its job is parked, and may already be running on another worker."""
        monkeypatch.setattr("alkstore_core.worker._tasks.workflows.lenient.branches.GRACE_S", 0.01)
        proceed, calls, branches = asyncio.Event(), [], []

        async def late(job):
            await proceed.wait()
            await job.step("late", calls.append, 1)

        @app.task
        async def order() -> None:
            branches.append(asyncio.create_task(late(current_job())))
            await current_job().wait_for("go")

        await order.enqueue()
        await drain(app)
        proceed.set()
        await asyncio.gather(*branches, return_exceptions=True)
        assert calls == []

    async def test_cancellation_reaches_a_step_beside_a_failure(self, app):
        """A step that is finishing after its function has ended does not outlive the job."""
        began, ended, stopped = asyncio.Event(), asyncio.Event(), []

        async def hang():
            began.set()
            try:
                await asyncio.Event().wait()
            finally:
                stopped.append(1)

        async def fail():
            await began.wait()
            raise Fail

        @app.task
        async def order() -> None:
            try:
                await asyncio.gather(current_job().step("hang", hang), fail())
            finally:
                ended.set()

        ref = await order.enqueue()
        async with running(app):
            await ended.wait()
            gc.collect(1)  # Only the worker refers to the step's task now.
            await ref.cancel()
            await reaches(ref, state="cancelled")
            assert stopped == [1]


@engine_independent
class TestInterruptions(OnEveryEngine):
    """Steps that are cut short."""

    @pytest.mark.parametrize("option", ["group", "lock"])
    async def test_a_thread_keeps_the_turn(self, app, option):
        """The next job does not start while a plain step of a cancelled async task still runs."""
        events, proceed = [], threading.Event()

        def work(name):
            events.append(name)
            proceed.wait(30)
            events.append(name)

        @app.task(keep_result=60)
        async def order(name: str) -> None:
            events.append(asyncio.current_task())
            await current_job().step("work", work, name)

        exclusive = order.using(**{option: "a"})
        async with running(app):
            first = await exclusive.enqueue("first")
            await until(lambda: "first" in events)
            second = await exclusive.enqueue("second")
            await first.cancel()
            await until(events[0].cancelling)
            await first.status()
            has_ended = events[0].done()
            proceed.set()
            await second.result()
        assert not has_ended
        assert [each for each in events if isinstance(each, str)] == ["first"] * 2 + ["second"] * 2

    async def test_shutdown_in_a_step(self, app):
        """The step runs again on another worker, and neither it nor its job loses an attempt."""
        calls = []

        async def work():
            calls.append("work")
            if calls.count("work") == 1:
                await asyncio.Event().wait()

        @app.task(max_attempts=1, keep_result=60)
        async def order() -> None:
            await current_job().step("first", calls.append, "first")
            await current_job().step("work", work)

        ref = await order.enqueue()
        async with running(app):
            await until(lambda: "work" in calls)
        await drain(app)
        assert (calls, (await ref.status()).state) == (["first", "work", "work"], "succeeded")

    async def test_failure_of_an_overtaken_delivery_is_ignored(self, app, store, clock):
        """A worker that wakes from a freeze with an error does not refund an order that ships."""
        gates, calls = [], []

        async def ship():
            gates.append(gate := asyncio.Event())
            await gate.wait()
            if gate is gates[0]:
                raise Fail("the connection timed out")

        @app.task(visibility_timeout=10)
        async def order() -> None:
            with contextlib.suppress(Exception):
                await current_job().step("ship", ship)
                calls.append("shipped")

        await order.enqueue()
        frozen = asyncio.create_task(drain(store, app, collect_errors=True))
        await until(lambda: gates)
        await clock.advance(12)
        live = asyncio.create_task(drain(store, app))
        await until(lambda: len(gates) == 2)
        for gate, delivery in zip(gates, (frozen, live), strict=True):
            gate.set()
            await delivery
        assert calls == ["shipped"]

    async def test_redrive_replaces_an_expired_child(self, app, store, clock):
        """That does not depend on a worker having marked the child as dead first."""
        child = app.task(lambda: 1, name="child")

        @app.task(keep_result=600)
        async def parent() -> int:
            return await current_job().call("child", child.using(expires=5).bind())

        ref = await parent.enqueue()
        await drain(parent)
        await clock.advance(6)
        await drain(parent, collect_errors=True)
        assert "expired" in (await ref.status()).last_error
        await redrive(store, ref)
        await drain(app)
        assert await ref.result() == 1

    async def test_child_in_the_group_of_its_parent(self, app):
        """The parent or ancestor dies with a clear error, instead of blocking the group forever."""
        child = app.task(lambda: None, name="child").using(group="g")
        parent = app.task(lambda: current_job().call_sync("a", child.bind()), name="parent")
        ref = await parent.using(group="g").enqueue()
        await settle(app)
        assert "its parent's group 'g'" in (await ref.status()).last_error
        top = app.task(lambda: current_job().call_sync("a", parent.bind()), name="top")
        ref = await top.using(group="g").enqueue()
        await settle(app)
        assert "its ancestor's group 'g'" in (await ref.status()).last_error
