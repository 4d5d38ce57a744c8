"""A job whose task has `at_most_once` starts once, and once more after each redrive."""

import asyncio
import threading

import pytest
from flow_rig import on_memory, redrive, stored_job
from task_rig import reaches, running
from waiting import until

from alkstore_core import App, DatabaseError, DeadJob, copy_store, current_job
from alkstore_core._execution import at_most_once
from alkstore_core._store.records import Records
from alkstore_core.worker import Retry, Snooze, TaskFailed
from alkstore_mem import MemStore
from alkstore_mem.testing import drain

STARTED = "the job had already started, and at_most_once forbids another start; a redrive"


@pytest.fixture
def app(store):
    """An App that does not wait for running jobs at shutdown."""
    return App(store, grace=0)


@pytest.fixture
def starts():
    """A list with one item for each call of the task's function."""
    return []


@pytest.fixture
def hang(starts):
    """An async function that waits forever in its first call."""

    async def function() -> None:
        starts.append(1)
        if len(starts) == 1:
            await asyncio.Event().wait()

    return function


@pytest.fixture
def after_marker(monkeypatch):
    """Return a function that sets what to await once the first marker has committed."""
    steps = []

    class Writer(Records):
        async def writer(self):
            return self

        async def add_records(self, writes):
            added = await (await Records(self.store).writer()).add_records(writes)
            if steps:
                await steps.pop()()
            return added

    monkeypatch.setattr(at_most_once, "Records", Writer)
    return steps.append


def logged(caplog, event):
    """Return the log records of an event."""
    return [r for r in caplog.records if getattr(r, "event_name", "") == f"alkstore.{event}"]


@pytest.mark.parametrize(
    ("error", "text"),
    [(OSError("no answer"), "no answer"), (Retry("later", 0), "later"), (Snooze(0), "a redrive")],
)
async def test_an_error_is_final_until_a_redrive(app, store, starts, error, text):
    """The job keeps its own error, and gets one alert."""
    alerts = []

    @app.task
    async def alert(dead: DeadJob) -> None:
        alerts.append(dead)

    @app.task(at_most_once=True, max_attempts=5, on_dead=alert)
    async def pay() -> None:
        starts.append(1)
        raise error

    ref = await pay.enqueue()
    for count in (1, 2):
        await drain(app, advance=True, collect_errors=True)
        status = await ref.status()
        assert (status.state, status.attempts) == ("failed", 1)
        assert (len(starts), len(alerts)) == (count, count)
        assert text in status.last_error
        await redrive(store, ref)


@on_memory
@pytest.mark.parametrize("wait", ["sleep", "signal", "step retry"])
async def test_a_wait_is_final(app, starts, wait):
    """A job that resumed would run its function from the start."""

    @app.task(at_most_once=True)
    async def pay() -> None:
        job = current_job()
        starts.append(1)
        if wait == "step retry":
            await job.using(max_attempts=3).step("divide", divmod, 1, 0)
        await (job.sleep("nap", 3600) if wait == "sleep" else job.wait_for("go"))

    ref = await pay.enqueue()
    await drain(app, advance=True, collect_errors=True)
    status = await ref.status()
    assert (status.state, starts) == ("failed", [1])
    assert "asked to wait" in status.last_error


async def test_a_timeout_is_final(app, clock, starts, hang):
    """The job is dead at once, although it has attempts left."""
    ref = await app.task(hang, at_most_once=True, timeout=5).enqueue()
    async with running(app):
        await until(lambda: starts)
        await clock.advance(5)
        await reaches(ref, state="failed", last_error="timed out after 5 s")


async def test_a_job_that_a_shutdown_interrupts_does_not_start_again(app, store, starts, hang):
    """Its error says what a redrive does, and a redrive does that."""
    ref = await app.task(hang, at_most_once=True).enqueue()
    async with running(app):
        await until(lambda: starts)
    async with running(app):
        assert STARTED in (await reaches(ref, state="failed")).last_error
        assert starts == [1]
        await redrive(store, ref)
        await until(lambda: starts == [1, 1])


async def test_a_copy_of_the_store_remembers_the_start(app, store, clock, starts, hang):
    """The jobs get new ids in a copy. One that has not started still runs there."""
    await store.queue("other").cancel(await store.queue("other").enqueue(1))
    task = app.task(hang, at_most_once=True, keep_result=60)
    started = await task.enqueue()
    async with running(app):
        await until(lambda: starts)
    waiting, old_id = await task.enqueue(), (await stored_job(store, started)).id
    async with MemStore(clock=clock) as target:
        await copy_store(store, target)
        assert (await stored_job(target, started)).id != old_id
        assert len([each async for each in Records(target).scan("begun/")]) == 1
        with app.use_store(target):
            await drain(app, collect_errors=True)
            assert STARTED in (await app.ref(started.id).status()).last_error
            assert (await app.ref(waiting.id).status()).state == "succeeded"
    assert starts == [1, 1]


@on_memory
async def test_a_failure_before_the_start_is_retried(app, starts):
    """`max_attempts` applies until then. Afterwards the job knows that it has no retry."""

    async def fail_first(handle, call_next):
        if handle.job.attempts == 1:
            raise OSError
        return await call_next()

    @app.task(at_most_once=True, keep_result=60, middlewares=[fail_first])
    async def pay() -> None:
        starts.append(current_job().job.max_attempts)

    ref = await pay.enqueue()
    await drain(app, advance=True, collect_errors=True)
    assert ((await ref.status()).state, starts) == ("succeeded", [2])


@on_memory
async def test_a_middleware_cannot_call_the_function_again(app, starts):
    """Nor does the second call remove the marker, if the middleware then returns the job."""

    async def twice(_handle, call_next):
        await call_next()
        with pytest.raises(Exception, match="already started"):
            await call_next()
        raise Snooze(0)

    @app.task(at_most_once=True, middlewares=[twice])
    async def pay() -> None:
        starts.append(1)

    ref = await pay.enqueue()
    await drain(app, collect_errors=True)
    assert ((await ref.status()).state, starts) == ("failed", [1])


async def test_a_marker_whose_answer_is_lost_does_not_kill_the_job(
    app, caplog, starts, after_marker
):
    """The worker knows that it has not called the function, so it takes the marker back."""

    async def lose_answer():
        raise DatabaseError("the connection was lost")

    @app.task(at_most_once=True, keep_result=60, max_attempts=1)
    async def pay() -> None:
        starts.append(1)

    after_marker(lose_answer)
    ref = await pay.enqueue()
    await drain(app, advance=True)
    assert ((await ref.status()).state, starts) == ("succeeded", [1])
    assert "the connection was lost" in logged(caplog, "job.start_refused")[0].getMessage()


@on_memory
async def test_a_shutdown_during_the_marker_does_not_kill_the_job(app, starts, after_marker):
    """The release deletes the marker, so the next worker runs the job."""
    has_marker = asyncio.Event()

    async def stall():
        has_marker.set()
        await asyncio.Event().wait()

    @app.task(at_most_once=True, keep_result=60)
    async def pay() -> None:
        starts.append(1)

    after_marker(stall)
    ref = await pay.enqueue()
    async with running(app):
        await has_marker.wait()
    async with running(app):
        await reaches(ref, state="succeeded")
    assert starts == [1]


@on_memory
@pytest.mark.parametrize(("event", "state"), [("cancel", "cancelled"), ("timeout", "pending")])
async def test_a_plain_function_does_not_start_after_its_end(
    app, clock, caplog, starts, after_marker, event, state
):
    """Nothing interrupts the write of its marker."""

    @app.task(at_most_once=True, timeout=5)
    def pay() -> None:
        starts.append(1)

    async def strike():
        if event == "cancel":
            await ref.cancel()
            await until(lambda: current_job().cancelled)
        else:
            await clock.advance(5)
            await until(lambda: logged(caplog, "job.left_running"))

    after_marker(strike)
    ref = await pay.enqueue()
    async with running(app):
        await reaches(ref, state=state, attempts=1)
    assert not starts
    assert not logged(caplog, "job.cancelled_after_start")


@on_memory
async def test_a_job_does_not_start_if_the_marker_outlasts_its_claim(
    app, store, clock, starts, after_marker
):
    """An operator may have found it dead by then, and redriven it."""

    @app.task(at_most_once=True, max_attempts=1)
    async def pay() -> None:
        starts.append(1)

    after_marker(lambda: clock.advance(61))
    ref = await pay.enqueue()
    await drain(app)
    assert ((await stored_job(store, ref)).state, starts) == ("dead", [])


@pytest.mark.parametrize("way", ["send", "send before any worker", "child", "raw"])
async def test_it_applies_to_jobs_from_anywhere(app, store, starts, way):
    """The worker applies the option, so the producer need not know of it."""

    @app.task(name="pay", at_most_once=True)
    async def pay() -> None:
        starts.append(1)
        raise OSError

    @app.workflow
    async def order() -> None:
        with pytest.raises(TaskFailed):
            await current_job().call("pay", pay.bind())

    if way == "send":
        await app.run(burst=True, signals=False)
    if way.startswith("send"):
        await App(store).send("pay")
    else:
        await (order.enqueue() if way == "child" else store.queue("pay").enqueue({}))
    await drain(app, advance=True, collect_errors=True)
    assert (starts, (await store.queue("pay").stats()).dead) == ([1], 1)


@on_memory
async def test_a_test_does_not_replay_it(app, starts):
    """`drain(replay=True)` would otherwise call the function twice."""

    @app.task(at_most_once=True, keep_result=60)
    async def pay() -> int:
        starts.append(1)
        return await current_job().step("count", len, starts)

    ref = await pay.enqueue()
    await drain(app, replay=True)
    assert (await ref.result(), starts) == (1, [1])


@on_memory
async def test_invalid_uses_are_rejected(app, hang):
    """A workflow runs again after each wait, and a string is no flag."""
    with pytest.raises(ValueError, match=r"job\.call"):
        app.workflow(hang, at_most_once=True)
    with pytest.raises(TypeError, match="at_most_once"):
        app.task(hang, at_most_once="no")
    app.workflow(hang, at_most_once=False)


@on_memory
async def test_a_rate_limit_counts_from_the_call(app, clock, starts, after_marker):
    """A slow marker must not bring two calls closer together than the limit allows."""

    @app.task(at_most_once=True, rate_limit="1/10s")
    async def pay() -> None:
        starts.append(clock.now())

    async def has_started_twice():
        if starts:
            await clock.advance(1)
            await asyncio.sleep(0.03)  # Let the worker act at each time.
        return len(starts) == 2

    async def take_long():
        await asyncio.sleep(0.2)  # A start that was counted too early would be saved meanwhile.
        await clock.advance(4)

    after_marker(take_long)
    for _ in range(2):
        await pay.enqueue()
    async with running(app):
        await until(has_started_twice)
    assert starts[1] - starts[0] >= 10


@on_memory
@pytest.mark.parametrize("option", [True, False])
async def test_a_cancel_after_the_start_is_logged(app, caplog, starts, hang, option):
    """Its effect is unknown, and no `on_dead` task reports that."""
    ref = await app.task(hang, at_most_once=option).enqueue()
    async with running(app):
        await until(lambda: starts)
        await ref.cancel()
        await reaches(ref, state="cancelled")
    warnings = logged(caplog, "job.cancelled_after_start")
    assert [ref.id in each.getMessage() for each in warnings] == [True] * option


@on_memory
@pytest.mark.parametrize("ending", ["sees it", "returns late", "returns"])
async def test_a_cancel_of_a_plain_function_is_logged_unless_it_succeeds(
    app, clock, caplog, ending
):
    """It keeps running, so how it ends decides whether the cancel applies."""
    jobs, release = [], threading.Event()

    @app.task(at_most_once=True, timeout=5, keep_result=60)
    def pay() -> bool:
        jobs.append(current_job())
        release.wait(30)
        return ending == "sees it" and current_job().cancelled

    ref = await pay.enqueue()
    async with running(app):
        await until(lambda: jobs)
        await ref.cancel()
        await until(lambda: jobs[0]._context.cancellation)
        if ending == "returns late":
            await clock.advance(5)
            await until(lambda: logged(caplog, "job.left_running"))
        release.set()
        await reaches(ref, state="cancelled" if ending == "sees it" else "succeeded")
    assert len(logged(caplog, "job.cancelled_after_start")) == (ending == "sees it")
