"""The parts of asyncio on which the branches of workflows rely, on each version of Python."""

import asyncio
import contextlib

import pytest

from alkstore_core import ManualClock
from alkstore_core.worker import App, Fail, TaskFailed, current_job
from alkstore_core.worker._tasks.workflows.lenient import branches
from alkstore_mem import MemStore
from alkstore_mem.testing import drain

FACTORIES = {None, getattr(asyncio, "eager_task_factory", None)}


@pytest.fixture(params=sorted(FACTORIES, key=bool))
async def app(request, monkeypatch):
    """An App on a manual clock, with and without eager tasks. No test may need a grace period."""
    monkeypatch.setattr(branches, "GRACE_S", 3600)
    monkeypatch.setattr(branches, "MAX_GRACE_S", 3600)
    monkeypatch.setattr(branches, "LOCK_SHARE", 0)
    if request.param and not isinstance(asyncio.get_running_loop(), asyncio.BaseEventLoop):
        pytest.skip("uvloop cannot call the eager task factory on Python 3.13")
    asyncio.get_running_loop().set_task_factory(request.param)
    async with MemStore(clock=ManualClock(1_700_000_000)) as store, asyncio.timeout(60):
        yield App(store)
    asyncio.get_running_loop().set_task_factory(None)


async def fail():
    """Raise `Fail`, which is not retried."""
    raise Fail


@pytest.mark.parametrize("how", ["gather", "group", "wait", "as_completed", "task", "semaphore"])
async def test_code_after_sleeping_branches_runs_once(app, how):
    """A workflow starts coroutines (branches) that each call `current_job().sleep`, and waits for
    them to finish. The job succeeds, and the code after the wait runs exactly once. The cases vary
    how the workflow waits, such as with `asyncio.gather` or a `TaskGroup`.
    """
    ends, limit = [], asyncio.Semaphore(1 if how == "semaphore" else 2)

    async def branch(seconds):
        async with limit:
            await current_job().sleep(f"sleep-{seconds}", seconds)

    @app.task(keep_result=60)
    async def order() -> None:
        if how == "group":
            async with asyncio.TaskGroup() as group:
                group.create_task(branch(1))
        elif how == "wait":
            await asyncio.wait([asyncio.create_task(branch(1))])
        elif how == "as_completed":
            for each in asyncio.as_completed([branch(1), branch(2)]):
                await each
        elif how == "task":
            await asyncio.create_task(branch(1))
        else:
            await asyncio.gather(branch(1), branch(2), return_exceptions=True)
        ends.append(1)

    ref = await order.enqueue()
    await drain(app, advance=True)
    assert (await ref.result(), ends) == (None, [1])


@pytest.mark.parametrize("how", ["gather", "group"])
async def test_a_workflow_can_handle_a_failed_branch_while_another_waits(app, how):
    """A workflow runs three branches at once: one fails, one runs a "charge" step, and one waits
    for a signal that never comes. The workflow catches the failure and runs a "refund" step. The
    charge finishes before the refund, and each runs exactly once.
    """
    effects, failed = [], asyncio.Event()

    async def charge():
        await failed.wait()
        effects.append("charge")

    async def reserve():
        try:
            await current_job().step("reserve", fail)
        finally:
            failed.set()

    @app.task(keep_result=60)
    async def order() -> None:
        job = current_job()
        work = job.step("charge", charge), reserve(), job.wait_for("go")
        with contextlib.suppress(TaskFailed, ExceptionGroup):
            async with asyncio.TaskGroup() as group:
                for each in work if how == "group" else ():
                    group.create_task(each)
                await asyncio.gather(*(work if how == "gather" else ()))
        await asyncio.to_thread(int)
        await job.step("refund", effects.append, "refund")
        await job.sleep("pause", 1)

    ref = await order.enqueue()
    await drain(app, advance=True)
    assert (await ref.result(), effects) == (None, ["charge", "refund"])


async def test_redrive_reruns_a_step_whose_failure_was_awaited_late(app):
    """A workflow starts step "a" in a background asyncio task, where it fails. The workflow
    completes step "b" and only then awaits that task, whose error makes the job dead. When step "a"
    is fixed and the job is redriven, "a" runs again and the workflow succeeds.
    """
    steps = [int, fail]

    @app.task(name="order", keep_result=60)
    async def order() -> int:
        beside = asyncio.create_task(current_job().step("a", steps[-1]))
        await asyncio.wait([beside])
        await current_job().step("b", int)
        return await beside

    ref = await order.enqueue()
    await drain(app, collect_errors=True)
    steps.pop()
    queue = (await app._source.open()).queue("order")
    await queue.redrive((await queue.dead_jobs())[0].id)
    await drain(app)
    assert await ref.result() == 0


@pytest.mark.parametrize("how", ["timeout", "wait_for"])
async def test_an_asyncio_timeout_around_a_wait_fails_the_job(app, how):
    """A workflow waits for a signal with `current_job().wait_for`, and wraps that wait in
    `asyncio.timeout` or `asyncio.wait_for`, which is not supported. The job fails with an error
    that names the asyncio timeout as the cause.
    """

    @app.task
    async def order() -> None:
        async with asyncio.timeout(60 if how == "timeout" else None):
            await asyncio.wait_for(current_job().wait_for("go"), None if how == "timeout" else 60)

    ref = await order.enqueue()
    await drain(app, collect_errors=True)
    assert "asyncio timeout" in (await ref.status()).last_error


@pytest.mark.parametrize("how", ["wait", "watchdog", "shield", "as_completed"])
async def test_expired_timeout_is_replayed(app, how):
    """A workflow waits for a slow step with an asyncio timeout, and the timeout expires first. The
    workflow is later replayed from the top, when the step's result is already saved. The wait times
    out in the replay too, so the workflow takes the same path.
    """
    late, seen = asyncio.Event(), []

    async def poll(work):
        for _ in range(2):
            with contextlib.suppress(TimeoutError):
                if how == "shield":
                    await asyncio.wait_for(asyncio.shield(work), 0.02)
                elif how == "as_completed":
                    await next(asyncio.as_completed([work], timeout=0.02))
                else:  # A replay does not wait for this timeout again.
                    await asyncio.wait([work], timeout=3600 if late.is_set() else 0.02)
            seen.append(work.done())
        late.set()

    @app.task(keep_result=60)
    async def order() -> None:
        work = asyncio.create_task(current_job().step("build", late.wait))
        await (asyncio.create_task(poll(work)) if how == "watchdog" else poll(work))
        await work
        await current_job().sleep("pause", 1)

    ref = await order.enqueue()
    await drain(app, advance=True)
    assert (await ref.result(), seen) == (None, [False] * 4)
    assert not {"create_task", "call_at", "call_soon"} & set(vars(asyncio.get_running_loop()))


@pytest.mark.parametrize("is_plain", [False, True])
async def test_suspension_cancels_a_branch_blocked_on_an_asyncio_queue(app, monkeypatch, is_plain):
    """One branch of a workflow waits for a signal, which suspends the job. A second branch is
    blocked on an empty `asyncio.Queue`. The second branch is cancelled, and the job stays pending
    without an error.
    """
    monkeypatch.setattr(branches, "GRACE_S", 0)
    consumers = []

    async def consume():
        consumers.append(asyncio.current_task())
        await asyncio.Queue().get()

    async def order() -> None:
        producer = asyncio.create_task(current_job().wait_for("go"))
        producer.add_done_callback(asyncio.Task.exception)
        await (consume() if is_plain else asyncio.gather(producer, consume()))

    ref = await app.task((lambda: asyncio.run(order())) if is_plain else order, name="a").enqueue()
    await drain(app)
    status = await ref.status()
    assert (consumers[0].cancelling(), status.state, status.last_error) == (1, "pending", None)
