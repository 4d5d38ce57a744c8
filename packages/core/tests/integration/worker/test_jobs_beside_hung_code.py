"""What becomes of a job, and of those that depend on it, while some of its code does not stop."""

import asyncio
import contextlib
import threading

import pytest
from flow_rig import on_memory
from task_rig import reaches, running
from waiting import until

from alkstore_core import App, Fail, JobHandle, QueueOpts, StopToken, current_job
from alkstore_core._app.activity import Activity
from alkstore_core._worker import thread_limit
from alkstore_core.support.job_calls import POLL_S

pytestmark = on_memory

CLAIM_S = 30


class Hang:
    """A function that lasts until the end of the test."""

    def __init__(self):
        self.starts, self.release = 0, threading.Event()

    def __call__(self):
        self.starts += 1
        self.release.wait(30)


@pytest.fixture
def hang():
    """A `Hang` that is released at the end of the test."""
    yield (function := Hang())
    function.release.set()


@pytest.fixture
def app(store):
    """An App that does not wait for its jobs at shutdown."""
    return App(store, grace=0)


@contextlib.asynccontextmanager
async def observed(app, store, hang):
    """Run an App's workers, and yield what a supervised process knows about them."""
    runners, stop = app.runners(store), StopToken()
    activity = Activity(runners, None)
    async with asyncio.TaskGroup() as group:
        for runner in runners:
            group.create_task(runner.run(stop))
        try:
            yield activity
        finally:
            hang.release.set()
            stop.stop()


async def pass_time(clock, seconds):
    """Advance in steps that leave time for each heartbeat."""
    for _ in range(seconds // 5):
        await clock.advance(5)
        await asyncio.sleep(POLL_S)


@pytest.mark.parametrize("kind", ["ordinary", "one attempt", "at most once", "in a step"])
async def test_a_job_that_waits_for_a_result(app, store, clock, hang, kind):
    """It does not keep a process with hung code, unless an interruption would make it dead."""
    fetch = app.task(lambda: hang(), name="fetch", timeout=5, keep_result=600)  # noqa: PLW0108

    options = {"one attempt": {"max_attempts": 1}, "at most once": {"at_most_once": True}}

    async def wait() -> None:
        await (await fetch.enqueue()).result()

    @app.task(name="report", **options.get(kind, {}))
    async def report() -> None:
        await (current_job().step("wait", wait) if kind == "in a step" else wait())

    await report.enqueue()
    async with observed(app, store, hang) as activity:
        await until(lambda: hang.starts)
        await pass_time(clock, 20)
        assert (len(activity.stuck()), activity.is_finished()) == (1, False)
        assert activity.is_blocked() == (kind == "ordinary")


@pytest.mark.parametrize("acks_first", [False, True])
async def test_a_healthy_job_keeps_its_process(app, store, clock, hang, acks_first):
    """It has no timeout, and runs for longer than its claim lasts."""

    @app.handler("long")
    async def work(_: int, handle: JobHandle) -> None:
        if acks_first:
            await handle.ack()
        await asyncio.to_thread(hang)

    await store.queue("long", QueueOpts(visibility_timeout_s=CLAIM_S)).enqueue(1)
    await app.task(lambda: hang(), name="hung", timeout=5).enqueue()  # noqa: PLW0108
    async with observed(app, store, hang) as activity:
        await until(lambda: hang.starts == 2)
        await pass_time(clock, 2 * CLAIM_S)
        assert (len(activity.stuck()), activity.is_blocked()) == (1, False)


async def test_a_hung_step_waits_for_the_other_branches(app, store, clock, hang, caplog):
    """Ending the process sooner would interrupt a payment that cannot start again."""
    paid = asyncio.Event()

    async def pay() -> None:
        await paid.wait()

    @app.workflow(name="flow", visibility_timeout=CLAIM_S)
    async def flow() -> None:
        job = current_job()
        await job.parallel(
            "both",
            lambda: job.using(timeout=0.01).step("look up", hang),
            lambda: job.using(max_attempts=1).step("pay", pay),
        )

    async def is_hung():
        await pass_time(clock, 5)
        return "is hung" in caplog.text

    await flow.enqueue()
    async with observed(app, store, hang) as activity:
        await until(is_hung)
        assert activity.stuck() == []
        paid.set()
        await until(activity.stuck)


async def test_a_step_that_has_only_lost_its_claim(app, store, clock, hang, caplog):
    """It keeps its process, because a new one would claim the job and run the step beside it."""

    @app.workflow(name="flow", visibility_timeout=CLAIM_S)
    async def flow() -> None:
        await current_job().step("long", hang)

    await flow.enqueue()
    async with observed(app, store, hang) as activity:
        await until(lambda: hang.starts)
        await clock.advance(3600)
        await until(lambda: "no heartbeat succeeded" in caplog.text)
        await pass_time(clock, 2 * CLAIM_S)
        assert (activity.stuck(), hang.starts) == ([], 1)


async def test_a_step_that_waits_for_a_hung_steps_thread(app, store, clock, hang, monkeypatch):
    """It can never start, so it does not keep the process."""
    monkeypatch.setattr(thread_limit, "MAX_THREADS", 1)

    @app.workflow(name="flow", visibility_timeout=CLAIM_S)
    async def flow() -> None:
        step = current_job().using(timeout=0.01).step
        await current_job().map("all", lambda _: step("look up", hang), [1, 2])

    await flow.enqueue()
    async with observed(app, store, hang) as activity:
        while not activity.stuck():
            await pass_time(clock, 5)
        assert hang.starts == 1


@pytest.mark.parametrize(("error", "state"), [(Fail, "failed"), (ConnectionError, "running")])
async def test_a_shutdown_saves_a_final_failure(app, store, clock, hang, error, state):
    """The next worker would start the job again. Any other failure goes on waiting."""
    has_raised = asyncio.Event()

    @app.task(name="pay")
    async def pay() -> None:
        charge = asyncio.ensure_future(asyncio.to_thread(hang))
        await until(lambda: hang.starts)
        charge.cancel()
        has_raised.set()
        raise error("outcome unknown")

    ref, runners, stop = await pay.enqueue(), app.runners(store), StopToken()
    workers = asyncio.gather(*(runner.run(stop) for runner in runners))
    await has_raised.wait()
    await asyncio.sleep(3 * POLL_S)
    assert (await ref.status()).state == "running"
    stop.stop()
    while not workers.done():
        await pass_time(clock, 5)
    assert (await ref.status()).state == state
    assert Activity(runners, None).has_unfinished()


async def test_the_thread_of_a_timed_out_coroutine_sees_cancelled(app, clock, hang):
    """It can then return, instead of holding the job until its process ends."""

    def scan(job):
        hang.starts += 1
        while not (job.cancelled or hang.release.wait(0.01)):
            pass

    @app.task(name="scan", timeout=5, max_attempts=1)
    async def task() -> None:
        await asyncio.to_thread(scan, current_job())

    ref = await task.enqueue()
    async with running(app):
        await until(lambda: hang.starts)
        await clock.advance(5)
        await reaches(ref, state="failed")


async def test_a_background_task_of_a_successful_step_holds_nothing(app, clock, hang):
    """The step has started a client that later jobs share, and whose task uses threads."""
    clients, has_returned = [], asyncio.Event()

    async def poll():
        await has_returned.wait()
        await asyncio.to_thread(hang)

    async def connect() -> None:
        clients.append(asyncio.create_task(poll()))

    @app.workflow(name="flow")
    async def flow() -> None:
        await current_job().step("connect", connect)
        has_returned.set()
        await until(lambda: hang.starts)
        await current_job().sleep("pause", 60)

    ref = await flow.enqueue()
    async with running(app):
        await until(lambda: hang.starts)
        await reaches(ref, state="pending")
        hang.release.set()
        await clients[0]
