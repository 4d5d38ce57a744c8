"""A burst worker (`App.run(burst=True)`) does not exit before the due jobs have run."""

import asyncio

import pytest

from alkstore_core import ManualClock, StopToken
from alkstore_core._app.activity import Activity
from alkstore_core._execution import worker
from alkstore_core._execution.admission.checks import TaskAdmission
from alkstore_core._state.limits import Limiter
from alkstore_core._worker.jobs.isolation import Isolation
from alkstore_core.worker import App, current_job, run
from alkstore_mem.testing import drain
from alkstore_sqlite import SqliteStore

pytestmark = [pytest.mark.oldest, pytest.mark.usefixtures("blocking_calls")]


@pytest.mark.slow
@pytest.mark.parametrize(("owner", "step"), [(Limiter, "admit"), (Isolation, "before_start")])
async def test_burst_waits_for_a_claimed_job(owner, step, tmp_path, monkeypatch):
    """A burst worker exits once no work is due. Here it has claimed a job, but is slow to start it,
    for example because checking the rate limit takes a while. The worker does not count as idle
    during that time, and runs the job before it exits.
    """
    original, done, stop = getattr(owner, step), [], StopToken()

    async def slow(self, jobs, *more):
        await asyncio.sleep(0.6 if jobs else 0)
        return await original(self, jobs, *more)

    monkeypatch.setattr(owner, step, slow)
    async with SqliteStore(tmp_path / "app.db") as store:
        app = App(store)

        @app.task(name="mail", rate_limit="10/s")
        async def mail(item: str) -> None:
            done.append(item)

        await mail.enqueue("tea")
        runners = app.runners(store)
        activity = Activity(runners, None)
        working = asyncio.create_task(run(*runners, stop=stop, signals=False))
        await activity.until_idle()
        stop.stop()
        await working
    assert done == ["tea"]


@pytest.mark.slow
@pytest.mark.parametrize("state", ["ready", "lapsed"])
async def test_burst_waits_for_a_job_that_is_not_claimed_yet(state, tmp_path):
    """A burst worker exits once no work is due. Here it is running nothing and is kept from
    claiming jobs, but the database has a job that is ready or whose claim has expired. The worker
    does not count as idle until that job is cancelled.
    """
    clock = ManualClock()
    async with SqliteStore(tmp_path / "app.db", clock=clock) as store:
        app, queue, stop = App(store), store.queue("q"), StopToken()
        app.handler("q")(lambda: None)
        runners = app.runners(store)
        # The worker looks idle, as it does until a wake arrives, but it may start nothing.
        activity = Activity(runners, None)
        activity.budget.left = 0
        job_id = await queue.enqueue(None)
        if state == "lapsed":
            await queue.claim_one("crashed")
            await clock.advance(301)
        working = asyncio.create_task(run(*runners, stop=stop, signals=False))
        idle = asyncio.create_task(activity.until_idle())
        ended_early, _ = await asyncio.wait([idle], timeout=0.4)
        await queue.cancel(job_id)
        await idle
        stop.stop()
        await working
    assert not ended_early


async def test_burst_finishes_workflows_and_groups(tmp_path, monkeypatch):
    """A burst worker, which exits once no work is due, is given a workflow that waits for a child
    job, and two jobs that must run in turn because they share a group. Before it exits, the worker
    resumes the workflow with the child's result, and runs both jobs of the group.
    """
    done, stop = [], StopToken()
    monkeypatch.setattr(TaskAdmission, "watch", lambda _: asyncio.Event().wait())
    async with SqliteStore(tmp_path / "app.db") as store:
        app = App(store)
        child = app.task(lambda number: number, name="child")

        @app.task
        async def parent(number: int) -> None:
            done.append(await current_job().call("child", child.bind(number)))
            await current_job().wait_for("never")

        await parent.enqueue(0)
        mail = app.task(lambda number: done.append(number), name="mail")  # noqa: PLW0108
        await app.enqueue_many(mail.using(group="g").bind(number) for number in (1, 2))
        runners = app.runners(store)
        working = asyncio.create_task(run(*runners, stop=stop, signals=False))
        await Activity(runners, None).until_idle()
        stop.stop()
        await working
    assert sorted(done) == [0, 1, 2]


async def test_burst_finishes_a_workflow_at_a_removed_wait(tmp_path, monkeypatch):
    """A workflow is suspended at a `wait_for`, and a deploy removes that wait from its code. A
    burst worker, which exits once no work is due, runs the workflow to its end before exiting.
    """
    done, stop = [], StopToken()
    monkeypatch.setattr(worker.Deploys, "run", lambda _: asyncio.sleep(0))
    async with SqliteStore(tmp_path / "app.db") as store:
        old, new = App(store), App(store)
        await old.task(lambda: current_job().wait_for_sync("never"), name="order").enqueue()
        await drain(old)
        new.task(lambda: done.append(1), name="order")
        runners = new.runners(store)
        working = asyncio.create_task(run(*runners, stop=stop, signals=False))
        await Activity(runners, None).until_idle()
        stop.stop()
        await working
    assert done == [1]


@pytest.mark.slow
async def test_burst_waits_for_the_rate_limit_of_a_group(tmp_path):
    """A burst worker waits for a job that `group_rate_limit` holds back, and
    runs it before it exits.
    """
    done, stop = [], StopToken()
    async with SqliteStore(tmp_path / "app.db") as store:
        app = App(store)
        mail = app.task(lambda: done.append(1), name="mail")
        await app.enqueue_many([mail.using(group="g", group_rate_limit="1/s").bind()] * 2)
        runners = app.runners(store)
        working = asyncio.create_task(run(*runners, stop=stop, signals=False))
        await Activity(runners, None).until_idle()
        stop.stop()
        await working
    assert done == [1, 1]
