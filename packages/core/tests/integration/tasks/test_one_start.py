"""A task, handler or step with `max_attempts=1` starts once, even if a shutdown interrupts it."""

import asyncio

import pytest
from flow_rig import engine_independent, on_memory, redrive
from task_rig import reaches, running
from waiting import until

from alkstore_core import App, QueueOpts, Snooze, TaskFailed, current_job


class Charge:
    """An async function whose first call never ends by itself."""

    def __init__(self):
        self.starts = 0

    async def call(self) -> str:
        self.starts += 1
        if self.starts == 1:
            await asyncio.Event().wait()
        return "charged"

    async def interrupt(self, app):
        """Run a worker until the function has started, and shut it down."""
        async with running(app):
            await until(lambda: self.starts)


@pytest.fixture
def charge():
    """A `Charge`."""
    return Charge()


@pytest.fixture
def app(store):
    """An App that does not wait for its jobs at shutdown."""
    return App(store, grace=0)


@engine_independent
@pytest.mark.parametrize(("attempts", "state"), [(1, "failed"), (2, "pending")])
async def test_an_interrupted_task(app, charge, attempts, state):
    """It is dead, with an error that says why. With more attempts, it returns to its queue."""
    ref = await app.task(name="pay", max_attempts=attempts)(charge.call).enqueue()
    await charge.interrupt(app)
    status = await ref.status()
    assert status.state == state
    assert ("a shutdown interrupted it" in (status.last_error or "")) == (attempts == 1)


@on_memory
async def test_an_interrupted_handler(app, store, charge):
    """Its job is dead."""

    @app.handler("pay")
    async def pay(_: int) -> None:
        await charge.call()

    await (queue := store.queue("pay", QueueOpts(max_attempts=1))).enqueue(1)
    await charge.interrupt(app)
    assert ["a shutdown interrupted it" in e.last_error for e in await queue.dead_jobs()] == [True]


@engine_independent
async def test_an_interrupted_step_raises(app, charge):
    """The workflow resumes, and can catch the failure."""

    @app.workflow(name="order", keep_result=60)
    async def order() -> str:
        try:
            return await current_job().using(max_attempts=1).step("charge", charge.call)
        except TaskFailed as error:
            return str(error)

    ref = await order.enqueue()
    await charge.interrupt(app)
    async with running(app):
        assert "max_attempts=1 forbids another start" in await ref.result()
    assert charge.starts == 1


@on_memory
async def test_a_redrive_allows_a_step_one_more_start(app, store, clock, charge):
    """The workflow has died of an expired claim, so nothing has deleted the step's marker."""

    @app.workflow(name="order", keep_result=600, max_attempts=1)
    async def order() -> str:
        return await current_job().step("charge", charge.call)

    ref = await order.enqueue()
    await charge.interrupt(app)
    assert await store.queue("order").claim_one("lost")
    await clock.advance(100)
    assert not await store.queue("order").claim_one("other")
    await redrive(store, ref)
    async with running(app):
        assert await ref.result() == "charged"


@on_memory
async def test_a_workflow_that_is_interrupted_between_steps_resumes(app, charge):
    """Its own `max_attempts=1` applies to each step, and a step may still ask to run later."""
    calls = []

    async def poll() -> None:
        calls.append("poll")
        if len(calls) == 1:
            raise Snooze(0)

    async def middleware(_, call_next):
        await call_next()
        await charge.call()

    @app.workflow(name="order", max_attempts=1, keep_result=60, middlewares=[middleware])
    async def order() -> None:
        await current_job().step("poll", poll)

    ref = await order.enqueue()
    await charge.interrupt(app)
    async with running(app):
        await reaches(ref, state="succeeded")
    assert calls == ["poll", "poll"]
