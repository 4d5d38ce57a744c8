"""A task that returns before its first checkpoint is held if it has saved any, in any worker."""

from unittest import mock

import pytest
from deployment_rig import assert_held
from flow_rig import stored_job
from task_rig import reaches, running
from waiting import until

from alkstore_core import App, Fail, current_job
from alkstore_core._store.records import Records
from alkstore_core._worker.checkpointing import CheckpointingTasks
from alkstore_core.support.stored_names import CHECKPOINTING_PREFIX
from alkstore_mem.testing import drain


def checkout(store, effects, ending):
    """Return a new App and its task, which pays, awaits `ending(job)` and ships."""
    app = App(store)

    @app.task(name="checkout", keep_result="1h", backoff=0)
    async def task() -> None:
        if "paid" in effects:
            return
        job = current_job()
        await job.step("pay", effects.append, "paid")
        await ending(job)
        await job.step("ship", effects.append, "shipped")

    return app, task


async def waits(job):
    """Suspend the job."""
    await job.wait_for("packed")


async def fails(_job):
    """Make the job dead."""
    raise Fail("no courier")


async def go_on(store, ref, ending):
    """Make the job ready again."""
    if ending is waits:
        assert await ref.signal("packed")
    else:
        assert await store.queue("checkout").redrive((await stored_job(store, ref)).id)


async def becomes_held(ref):
    """Wait until the job is held for the step that it has not reached."""

    async def error():
        return ((await ref.status()).last_error or "").startswith("held: ")

    await until(error)
    assert_held(await ref.status(), "'pay'")


@pytest.mark.parametrize("ending", [waits, fails])
@pytest.mark.parametrize("in_worker", [False, True])
async def test_a_later_worker_holds_it(store, ending, in_worker):
    """Nothing on a redriven job says that it has run before, so the task's name is stored."""
    effects = []
    app, task = checkout(store, effects, ending)
    ref = await task.enqueue()
    await drain(app, collect_errors=True)
    await go_on(store, ref, ending)
    app, _ = checkout(store, effects, ending)
    if in_worker:
        async with running(app):
            await becomes_held(ref)
    else:
        await drain(app, collect_errors=True)
        assert_held(await ref.status(), "'pay'")
    assert effects == ["paid"]


async def test_a_suspended_job_is_held_without_the_stored_name(store, clock):
    """A worker may have started before the name was stored, or 1.0 may have suspended the job."""
    effects = []
    app, task = checkout(store, effects, waits)
    ref = await task.enqueue()
    await drain(app)
    assert await Records(store).reader().delete_record(CHECKPOINTING_PREFIX + "checkout", None)
    await clock.advance(5)
    await go_on(store, ref, waits)
    async with running(checkout(store, effects, waits)[0]):
        await becomes_held(ref)


async def test_the_worker_that_has_run_it_holds_it_after_a_redrive(store):
    """That worker read the stored names before there was one."""
    app, task = checkout(store, [], fails)
    async with running(app):
        await reaches(ref := await task.enqueue(), state="failed")
        await go_on(store, ref, fails)
        await becomes_held(ref)


async def test_the_name_is_stored_if_the_first_step_does_not_return(store, caplog):
    """The step's outcome is saved, so the next run must read it. Many jobs can fail together."""
    app = App(store)

    def pay():
        raise Fail("declined")

    @app.task(name="checkout")
    async def task() -> None:
        await current_job().step("pay", pay)

    refs = [await task.enqueue() for _ in range(20)]
    async with running(app):
        for ref in refs:
            await reaches(ref, state="failed")
    assert await Records(store).get(CHECKPOINTING_PREFIX + "checkout")
    assert "cannot save" not in caplog.text


async def test_the_next_job_stores_the_name_if_an_outcome_is_rejected(store, caplog):
    """The first job is deleted during its step."""
    app = App(store)

    async def pay(is_deleted):
        if is_deleted:
            await store.queue("checkout").cancel(current_job().job.id)
        raise Fail("declined")

    @app.task(name="checkout")
    async def task(is_deleted: bool) -> None:
        await current_job().step("pay", pay, is_deleted)

    async with running(app):
        await task.enqueue(True)
        await until(lambda: "came too late" in caplog.text)
        assert not await Records(store).get(CHECKPOINTING_PREFIX + "checkout")
        await reaches(await task.enqueue(False), state="failed")
    assert await Records(store).get(CHECKPOINTING_PREFIX + "checkout")


async def test_a_retry_makes_a_worker_read_the_names_again(store, clock, monkeypatch):
    """The worker has started before another one stored the name, and then lost the job's claim."""
    effects = []
    app, task = checkout(store, effects, fails)
    ref = await task.enqueue()
    await drain(app, collect_errors=True)
    await go_on(store, ref, fails)
    assert await store.queue("checkout").claim_one("killed")
    await clock.advance(3600)
    monkeypatch.setattr(CheckpointingTasks, "load", mock.AsyncMock())
    await drain(checkout(store, effects, fails)[0], collect_errors=True)
    assert (await ref.status()).last_error.startswith("held: ")


async def test_the_name_is_stored_with_the_first_step(store):
    """A worker that is killed after that step saves no outcome. Before it, the write could
    wait for a transaction that the step commits.
    """
    app = App(store)

    @app.task(name="checkout", keep_result="1h")
    async def task() -> bool:
        async def is_stored() -> bool:
            return bool(await Records(store).get(CHECKPOINTING_PREFIX + "checkout"))

        was_stored = await current_job().step("pay", is_stored)
        return not was_stored and await is_stored()

    ref = await task.enqueue()
    await drain(app)
    assert await ref.result(timeout=0) is True


async def test_a_job_without_checkpoints_may_return_early(store):
    """Its task has checkpoints, but this job has saved none."""
    effects = []
    app, task = checkout(store, effects, waits)
    await task.enqueue()
    await drain(app)
    async with running(checkout(store, effects, waits)[0]):
        await reaches(await task.enqueue(), state="succeeded")
