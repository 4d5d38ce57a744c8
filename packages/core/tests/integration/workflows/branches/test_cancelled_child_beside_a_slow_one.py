"""A parent learns that a child was cancelled, however long its other children take."""

import asyncio

import pytest
from task_rig import reaches, running
from waiting import until

from alkstore_core import App, TaskCancelled, current_job
from alkstore_core._store.records import Records
from alkstore_mem.testing import drain

DAY = 86_400


@pytest.mark.parametrize("is_running", [False, True])
async def test_the_cancellation_outlasts_the_childs_status_time(store, clock, is_running):
    """The cancellation stores the outcome of a pending child, and the worker that of the other."""
    app, started = App(store), []

    @app.task(name="child")
    async def child(*, hangs: bool) -> None:
        if hangs:
            started.append(current_job().id)
            await asyncio.Event().wait()

    @app.workflow(name="parent", keep_result="9d")
    async def parent() -> bool:
        first = child.using(delay=0 if is_running else DAY).bind(hangs=True)
        calls = [first, child.using(delay=2 * DAY).bind(hangs=False)]
        ends = await current_job().gather("both", calls, return_exceptions=True)
        return isinstance(ends[0], TaskCancelled)

    ref = await parent.enqueue()
    async with running(app):
        jobs = await until(store.queue("child").jobs)
        await until(lambda: started or not is_running)
        cancelled = child.ref(jobs[0].headers["alkstore-ref"])
        assert await cancelled.cancel()
        await reaches(cancelled, state="cancelled")
    await clock.advance(2 * DAY + 1)
    await Records(store).reader().prune_records(1000)
    await drain(app)
    assert await ref.result(timeout=0) is True
