"""Redriving a dead workflow retries the steps whose failures it did not handle."""

import asyncio
import contextlib

import pytest
from flow_rig import engine_independent, on_memory, redrive, settle
from shop_steps import together
from task_rig import OnEveryEngine

from alkstore_core.fleet import Fleet
from alkstore_core.worker import Fail, Retry, TaskFailed, current_job
from alkstore_mem.testing import drain


class TestFailedSteps(OnEveryEngine):
    """Redrives of a job that has died of a step's failure."""

    @pytest.mark.parametrize(
        ("url", "error", "count"),
        [
            ("mem", Fail("no"), 1),
            ("mem", KeyError(), 1),
            ("mem", Retry("x", 7), 2),
            ("sqlite", OSError(), 2),
            ("postgres", OSError(), 2),
        ],
        indirect=["url"],
    )
    async def test_redrive_resumes_at_the_failed_step(self, app, store, error, count):
        """A step's uncaught failure makes the job dead. Each redrive gives that step new attempts,
        and does not repeat the earlier step.
        """
        calls = []

        def ship():
            calls.append("ship")
            if calls.count("ship") <= 2 * count:
                raise error

        @app.task(max_attempts=2, retry_on=OSError, keep_result=600)
        async def order() -> None:
            await current_job().step("charge", calls.append, "charge")
            await current_job().step("ship", ship)

        ref = await order.enqueue()
        for deaths in (1, 2):
            assert isinstance((await settle(app))[-1], TaskFailed)
            status = await ref.status()
            assert (status.state, calls.count("ship")) == ("failed", deaths * count)
            assert "step 'ship' failed" in status.last_error
            await redrive(store, ref)
        await settle(app)
        assert ((await ref.status()).state, calls.count("charge")) == ("succeeded", 1)

    @engine_independent
    async def test_redrive_does_not_retry_a_compensated_step(self, app, store):
        """A shipping step fails. The task catches the failure, runs a refund step and re-raises, so
        the job dies. A redrive repeats neither the shipping nor the refund, and the job dies again.
        """
        calls = []

        def ship():
            calls.append("ship")
            raise Fail("no stock")

        @app.task
        async def order() -> None:
            try:
                await current_job().step("ship", ship)
            except TaskFailed:
                await current_job().step("refund", calls.append, "refund")
                raise

        ref = await order.enqueue()
        for _ in range(2):
            await settle(app)
            await redrive(store, ref)
        await settle(app)
        assert (calls, (await ref.status()).state) == (["ship", "refund"], "failed")

    @on_memory
    async def test_redrive_repeats_only_the_uncaught_failure(self, app, store):
        """Eleven steps fail, and the task catches each failure. A twelfth step's failure is not
        caught, so the job dies. After a redrive, only the twelfth step is called again. The first
        eleven raise their saved errors without being called.
        """
        calls = []

        async def once_broken(number):
            calls.append(number)
            if calls.count(number) == 1:
                raise Fail(f"error {number}.")

        @app.task(keep_result=600)
        async def order() -> list[bool]:
            job, caught = current_job(), []
            for n in range(11):
                try:
                    await job.step(f"step-{n}", once_broken, n)
                except TaskFailed as error:
                    caught.append(f"error {n}." in str(error))
                    await job.sleep(f"sleep-{n}", 1)
            await job.step("last", once_broken, 11)
            return caught

        ref = await order.enqueue()
        await settle(app)
        await redrive(store, ref)
        await drain(app)
        assert (calls, await ref.result()) == ([*range(12), 11], [True] * 11)

    @on_memory
    @pytest.mark.parametrize("how", ["uncaught", "raised again", "in a task group"])
    async def test_each_redrive_resumes_at_its_failure(self, app, store, how):
        """When a job dies at three steps in turn, each redrive repeats only the step that has just
        failed.
        """
        calls = []

        async def once_broken(number):
            calls.append(number)
            if calls.count(number) == 1:
                raise Fail

        async def attempt(step):
            if how == "in a task group":
                async with asyncio.TaskGroup() as group:
                    group.create_task(step)
            elif how == "raised again":
                with pytest.raises(TaskFailed) as caught:
                    await step
                raise caught.value
            else:
                await step

        @app.task(keep_result=600)
        async def order() -> None:
            for n in range(3):
                step = current_job().step(f"step-{n}", once_broken, n)
                await (step if n in calls else attempt(step))

        ref = await order.enqueue()
        for _ in range(3):
            await drain(app, collect_errors=True)
            assert (await ref.status()).state == "failed"
            await redrive(store, ref)
        await drain(app)
        assert (calls, (await ref.status()).state) == ([0, 0, 1, 1, 2, 2], "succeeded")

    @on_memory
    @pytest.mark.interpreter
    async def test_dead_job_shows_its_failed_step(self, app, store, shop):
        """A step fails and makes its job dead. The step's saved failure is cleared at once, so that
        a redrive would run it again. `Fleet.workflow` still shows the step as failed, with its
        error message.
        """
        shop.broken, types = {"a": Fail("no stock")}, []

        @app.task
        async def order() -> None:
            try:
                await asyncio.gather(shop.act("a"))
            except TaskFailed as error:
                types.append(error.error_type)
                raise

        ref = await order.enqueue()
        await settle(app)
        (step,) = (await Fleet(store).workflow(ref.id)).steps
        assert (step.state, step.error) == ("failed", "no stock")
        assert types == ["alkstore_core.worker.Fail"]


class DeclinedError(Exception):
    """An error of the application."""


@on_memory
@pytest.mark.interpreter
class TestAsyncioBranches(OnEveryEngine):
    """Redrives of a job with failures in several asyncio branches."""

    @pytest.mark.parametrize("how", ["gather", "group", "collect", "wrapped"])
    async def test_one_redrive_retries_every_failed_branch(self, app, store, shop, how):
        """Three steps fail in concurrent asyncio branches, and the job dies. A single redrive
        runs all three again, and the job succeeds. The cases vary how the task awaits the branches
        and re-raises their failure.
        """
        shop.broken = dict.fromkeys("abc", Fail())

        @app.task(keep_result=60, max_attempts=1)
        async def order() -> None:
            branches = shop.act("a"), shop.act("b", "a"), shop.act("c")
            if how == "collect":
                for error in filter(None, await asyncio.gather(*branches, return_exceptions=True)):
                    raise error
            elif how == "wrapped":
                try:
                    await asyncio.gather(*branches)
                except TaskFailed as error:
                    raise DeclinedError from error
            else:
                await (together if how == "group" else asyncio.gather)(*branches)

        ref = await order.enqueue()
        await settle(app)
        shop.broken = {}
        await redrive(store, ref)
        await settle(app)
        assert await ref.result() is None
        assert [shop.effects.count(name) for name in "abc"] == [2, 2, 2]

    @pytest.mark.parametrize("how", ["gather", "group", "race"])
    async def test_redrive_does_not_retry_a_branch_failure_that_was_handled(
        self, app, store, shop, how
    ):
        """A task runs a "charge" step in an asyncio branch. The step fails, and the task carries on
        regardless. The job later dies because its "notify" step fails. A redrive runs "notify"
        again, but not "charge".
        """
        shop.broken = dict.fromkeys(("charge", "notify", "reserve"), Fail())

        @app.task
        async def order() -> None:
            with contextlib.suppress(TaskFailed, ExceptionGroup):
                charge = shop.act("charge", after="reserve" if how != "race" else "winner")
                if how == "race":
                    loser = asyncio.create_task(charge)
                    await shop.act("winner")
                    loser.cancel()
                else:
                    run = together if how == "group" else asyncio.gather
                    await run(charge, shop.act("reserve"))
            await asyncio.gather(shop.act("notify"))

        ref = await order.enqueue()
        await settle(app)
        await redrive(store, ref)
        await settle(app)
        assert (shop.effects.count("charge"), shop.effects.count("notify")) == (1, 2)
