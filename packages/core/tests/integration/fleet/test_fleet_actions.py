"""`Fleet` cancels, redrives, reruns and deletes jobs, and reports what it has changed."""

import asyncio
import contextlib
from contextvars import Context

import pytest
from fleet_rig import nothing as _nothing
from task_rig import OnEveryEngine, reaches, running
from waiting import until

from alkstore_core import EnqueueOpts, QueueOpts, ScheduleOpts
from alkstore_core._state import keys
from alkstore_core._state.status import cancelled_refs
from alkstore_core._store.records import Records
from alkstore_core.fleet import BulkResult, Fleet, JobFilter
from alkstore_core.fleet._bulk import Plan
from alkstore_core.worker import App, Fail, TaskCancelled, current_job
from alkstore_mem.testing import drain

HOUR, DAY = 3600, 86_400

in_memory = pytest.mark.parametrize("url", ["mem"], indirect=True)


@pytest.fixture
def app(store):
    """An App that keeps finished jobs."""
    return App(store, grace=0, keep_finished="1d")


@pytest.fixture
def pay(app):
    """A task that does nothing."""

    @app.task(name="pay")
    async def pay() -> None:
        pass

    return pay


@pytest.fixture
def before_write(monkeypatch):
    """Return a function that schedules a call for just before the next transaction."""
    transaction = Records.transaction

    def schedule(call):
        @contextlib.asynccontextmanager
        async def delayed(records):
            monkeypatch.setattr(Records, "transaction", transaction)
            await call()
            async with transaction(records) as session:
                yield session

        monkeypatch.setattr(Records, "transaction", delayed)

    return schedule


@pytest.mark.parametrize("is_task", [True, False])
async def test_cancelling_pending_jobs_spares_one_that_starts(
    store, fleet, pay, before_write, is_task
):
    """`Fleet.cancel_matching(state="pending")` finds a pending job, but a worker claims the job
    just before it would be cancelled. The call reports the job as skipped, and the job keeps
    running.
    """
    queue = store.queue("pay")
    await (pay.enqueue() if is_task else queue.enqueue(1))
    before_write(lambda: queue.claim_one("w"))
    assert await fleet.cancel_matching(state="pending") == BulkResult(0, 1)
    assert await fleet.count_matching(state="running") == 1
    assert not await cancelled_refs(Records(store))


async def test_a_backlog_is_cancelled_in_batches(app, store, fleet, pay, monkeypatch):
    """A task has 150 pending jobs, and a plain queue has 150 more. `cancel_matching` cancels all
    300 in only two transactions. The task's jobs are then listed as cancelled.
    """
    refs = await app.enqueue_many([pay.using(group=f"g{n % 2}").bind() for n in range(150)])
    await store.queue("plain").enqueue_many(list(range(150)))
    transaction, begun = Records.transaction, []
    monkeypatch.setattr(Records, "transaction", lambda own: begun.append(1) or transaction(own))
    assert await fleet.cancel_matching(state="pending") == BulkResult(300, 0)
    assert len(begun) == 2
    assert await fleet.count_matching(state="pending") == 0
    assert await fleet.count_matching(state="cancelled") == 150
    assert (await refs[0].status()).state == (await refs[-1].status()).state == "cancelled"


@pytest.mark.slow
@pytest.mark.parametrize("url", ["postgres"], indirect=True)
async def test_a_locked_job_does_not_hold_up_its_batch(store, fleet, pay):
    """Three jobs are pending in Postgres, and an open transaction has locked the row of one.
    `Fleet.cancel_matching` cancels the other two without waiting for the lock. It cancels the
    locked job after the transaction has ended.
    """
    for _ in range(3):
        await pay.enqueue()
    async with store.transaction() as tx:
        lock = "SELECT FROM alkstore.__alkstore_jobs WHERE id = 2 FOR UPDATE"
        await tx.connection.exec_driver_sql(lock)
        cancelling = asyncio.create_task(fleet.cancel_matching(task=pay), context=Context())
        while await fleet.count_matching(state="pending") > 1:  # noqa: ASYNC110
            await asyncio.sleep(0.01)
        assert not cancelling.done()
    assert await cancelling == BulkResult(3, 0)


async def test_a_cancelled_job_with_a_claim_is_reported_as_possibly_running(
    store, fleet, pay, clock
):
    """`Fleet.cancel_matching` cancels a job that a worker has claimed. The call's result counts the
    job as possibly still running. `Fleet.search` shows the job as being cancelled, and names that
    worker.
    """
    ref = await pay.enqueue()
    await store.queue("plain").enqueue(1)
    for name in ("pay", "plain"):
        await store.queue(name).claim_one("w")
    assert (await fleet.cancel_matching(task=pay)).running == 1
    (found,) = await fleet.search(task=pay)
    assert found.waiting_for == (await fleet.task_job(ref.id)).waiting_for
    assert (found.state, found.waiting_for.kind) == ("running", "cancelling")
    assert "worker 'w'" in found.waiting_for.text
    plan = await Plan.read(fleet, "cancel", JobFilter(state="running"))
    await clock.advance(3600)
    assert await plan.apply() == BulkResult(0, 2)
    assert "was cancelled" in (await fleet.task_job(ref.id)).waiting_for.text
    assert (await fleet.cancel_matching(state="pending")).running == 2


@in_memory
async def test_cancelling_a_workflow_reports_that_its_child_may_still_run(
    app, store, fleet, pay, clock
):
    """A pending workflow is waiting for its child job, which a worker has claimed. A bulk cancel of
    pending jobs selects only the workflow, but cancelling a workflow cancels its child too. The
    bulk cancel's result counts that child as a job that may still be running.
    """

    @app.task(name="flow")
    async def flow() -> None:
        await current_job().call("pay", pay.using(delay=5).bind())

    await flow.enqueue()
    await drain(app)
    await clock.advance(9)
    assert await store.queue("pay").claim_one("w")
    plan = await Plan.read(fleet, "cancel", JobFilter(state="pending"))
    assert (plan.parents, (await plan.apply()).running) == (1, 1)


async def test_a_delete_skips_a_job_that_has_run_again(store, fleet, pay, before_write):
    """A bulk delete first selects finished jobs and then deletes them. Between these two steps, a
    selected job's stored outcome is replaced, as if the job had run again. The delete skips that
    job, and the new outcome is kept.
    """
    await (ref := await pay.enqueue()).cancel()
    session = await Records(store).writer()
    (row,) = await session.get_finished([ref.id])
    plan = await Plan.read(fleet, "delete", JobFilter())
    await session.keep_finished([row._replace(job_id=98)])
    assert await plan.apply() == BulkResult(0, 1)
    assert await session.get_records([keys.job(ref.id, "outcome")])
    before_write(lambda: session.keep_finished([row._replace(job_id=99)]))
    assert await fleet.delete_finished(all=True) == BulkResult(0, 1)
    assert await fleet.delete_finished(all=True) == BulkResult(1, 0)


async def test_a_rerun_skips_a_job_that_was_redriven(store, fleet, pay, before_write):
    """A bulk rerun first selects jobs and then enqueues copies of them. Between these two steps, a
    selected dead job is redriven. No copy of that job is enqueued, even if the job has died again
    by then.
    """
    await pay.enqueue()
    await (await store.queue("pay").claim_one("w")).fail("first")
    plan = await Plan.read(fleet, "rerun", JobFilter(text="first"))
    await fleet.redrive_matching(all=True)
    await (await store.queue("pay").claim_one("w")).fail("second")
    assert await plan.apply() == BulkResult(0, 1)
    before_write(lambda: fleet.redrive_matching(all=True))
    assert await fleet.rerun_matching(all=True) == BulkResult(0, 1)
    assert await fleet.count_matching() == 1


async def test_bulk_run_now_skips_jobs_that_still_could_not_start(store, fleet, pay, clock):
    """A bulk "run now" ends the delay of delayed jobs, so that they are ready. It leaves out a job
    that waits for its turn in a group, because that job still could not start. It also skips a
    delayed job that expires just after being selected.
    """
    await pay.enqueue()
    await pay.using(group="g").enqueue()
    await pay.using(delay=99).enqueue()
    await store.queue("plain").enqueue(1, EnqueueOpts(delay=99))
    await store.queue("plain").enqueue(2, EnqueueOpts(delay=99, expires=5))
    plan = await Plan.read(fleet, "run_now", JobFilter())
    await clock.advance(9)
    assert await plan.apply() == BulkResult(2, 1)
    assert [(await fleet.stats(name)).ready for name in ("pay", "plain")] == [2, 1]
    assert await fleet.run_now_matching(all=True) == BulkResult(0, 0)


@in_memory
@pytest.mark.parametrize("cleans_up", [True, False])
async def test_a_bulk_redrive_predicts_which_workflows_die_again(app, fleet, cleans_up):
    """A workflow catches the failure of a step, runs a clean-up step and dies. A redrive does not
    retry a failed step that another step has followed, so the preview of a bulk redrive predicts
    that the job will die again. It does. For a workflow without the clean-up step, no death is
    predicted and none occurs.
    """
    errors = [Fail("declined")]

    async def charge() -> None:
        if errors:
            raise errors.pop()

    @app.task(name="flow")
    async def flow() -> None:
        try:
            await current_job().step("charge", charge)
        except Exception as error:
            if cleans_up:
                await current_job().step("clean", int)
            raise Fail("no order") from error

    await flow.enqueue()
    await drain(app, collect_errors=True)
    plan = await Plan.read(fleet, "redrive", JobFilter())
    await plan.apply()
    await drain(app, collect_errors=True)
    assert plan.dead_ends == await fleet.count_matching(state="failed") == cleans_up


async def test_run_schedule_enqueues_an_extra_job(store):
    """`Fleet.run_schedule` immediately enqueues a job with a schedule's payload and options. The
    time of the schedule's next regular run does not change.
    """
    schedule = await store.schedule("s", "@every 1h", "q", [1], ScheduleOpts(priority=4))
    job = await store.queue("q").get_job(await Fleet(store).run_schedule("s"))
    assert (job.payload, job.priority) == (b"[1]", 4)
    assert await store.schedules() == [schedule]


class TestSingleJobs(OnEveryEngine):
    """Cancelling a single job, running it now and redriving it."""

    async def test_cancel_deletes_a_pending_job(self, app, store, fleet):
        """`Fleet.cancel` removes a task's pending job from its queue. Asking for the job's result
        with `ref.result()` then raises `TaskCancelled`.
        """
        ref = await app.task(_nothing, name="t", keep_result=60).enqueue()
        job_id = (await fleet.task_job(ref.id)).job.id
        assert [await fleet.cancel("t", job_id) for _ in range(2)] == [True, False]
        assert await store.queue("t").jobs() == []
        with pytest.raises(TaskCancelled):
            await ref.result(20)

    async def test_cancel_interrupts_a_running_queue_handler(self, app, store, fleet, clock):
        """`Fleet.cancel` deletes a job while an async handler is running it. The worker notices at
        its next heartbeat, and cancels the handler.
        """
        steps = []

        @app.handler("q")
        async def hold():
            steps.append("started")
            try:
                await asyncio.Event().wait()
            finally:
                steps.append("cancelled")

        queue = store.queue("q", QueueOpts(visibility_timeout_s=90))
        job_id = await queue.enqueue(None)
        async with running(app):
            await until(lambda: steps)
            assert await fleet.cancel("q", job_id)
            assert await queue.get_job(job_id) is None
            await clock.advance(30)
            await until(lambda: "cancelled" in steps)

    async def test_run_now_skips_a_delay_or_backoff(self, app, fleet):
        """A job is delayed by a day, and `Fleet.run_now` makes it run immediately. The attempt
        fails, so the job must wait an hour for its retry. A second `Fleet.run_now` skips that wait
        too.
        """
        ref = await app.task(lambda: 1 / 0, name="t", backoff=HOUR).using(delay=DAY).enqueue()
        job_id = (await fleet.task_job(ref.id)).job.id
        async with running(app):
            for attempts in (1, 2):
                assert await fleet.run_now("t", job_id)
                await reaches(ref, state="pending", attempts=attempts)

    async def test_redrive_restores_all_attempts(self, app, store):
        """A job fails on all three of its attempts, and dies. After a redrive, it is attempted
        three more times before it dies again.
        """
        calls, queue = [], store.queue("t")
        ref = await app.task(lambda: calls.append(1) or 1 / 0, name="t", backoff=0).enqueue()
        async with running(app):
            await reaches(ref, state="failed")
            await queue.redrive((await queue.dead_jobs())[0].id)
            await reaches(ref, state="failed")
        assert len(calls) == 6

    async def test_the_job_of_a_killed_worker_runs_again(self, app, store, clock):
        """A worker claims a job and is killed. When its claim has expired, another worker runs the
        job, which succeeds on its second attempt.
        """
        ref = await app.task(_nothing, name="t", visibility_timeout=7, keep_result=60).enqueue()
        await store.queue("t").claim_one("killed")
        async with running(app):
            await clock.advance(8)
            await reaches(ref, state="succeeded", attempts=2)
