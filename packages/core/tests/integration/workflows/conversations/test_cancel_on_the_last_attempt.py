"""An accepted cancel wins over the death of a job on its last attempt."""

import asyncio
import threading

import pytest
from flow_rig import on_memory, stored_job
from task_rig import reaches, running
from waiting import until

from alkstore_core import App, DeadJob, current_job
from alkstore_core._app.supervisor.process import Report
from alkstore_core._app.supervisor.recovery import recover
from alkstore_core._execution.worker import TaskWorker
from alkstore_core._state.flows.cancelling import request_stop
from alkstore_core._store.records import Records
from alkstore_core._worker.jobs import deaths
from alkstore_core._worker.jobs.loop import ALERTS_S
from alkstore_core.fleet import Fleet
from alkstore_core.worker import TaskCancelled, TaskFailed
from alkstore_mem.testing import drain

DAY = 86_400


async def run_now(store, ref):
    """Make a waiting job ready."""
    job = await stored_job(store, ref)
    await Fleet(store).run_now(job.queue, job.id)


class Trips:
    """A workflow with one attempt, a clean-up and an alert, which waits for a signal."""

    def __init__(self, store, clock):
        self.store, self.clock, self.app = store, clock, App(store, grace=0)
        self.events = []
        self.queue = store.queue("trip")

        @self.app.task
        async def release() -> None:
            self.events.append("clean-up")

        @self.app.task
        async def alert(_dead: DeadJob) -> None:
            self.events.append("alert")

        self.release = release
        self.options = {"max_attempts": 1, "on_dead": alert, "keep_result": DAY}

        @self.app.workflow(name="trip", keep_finished=600, **self.options)
        async def trip(goes_on: bool = False) -> None:
            job = current_job()
            if goes_on:
                job.continue_with(trip.bind())
                return
            job.on_cancel(release.bind())
            await job.wait_for("go")

        self.trip = trip

    async def claim(self, ref):
        """Run a job up to its wait, and then have a worker that will be lost claim it."""
        await drain(self.app)
        await run_now(self.store, ref)
        assert await self.queue.claim_one("lost")

    async def lose_worker(self, how="expiry"):
        if how == "supervisor":
            await recover(self.store, Report(pid=0, worker_ids=["lost"]), "worker process died: 9")
        else:
            await self.clock.advance(61)
            assert await self.queue.claim_one("other") is None
        assert (await self.queue.stats()).dead == 1

    async def settle(self):
        await self.app.run(burst=True, signals=False)
        await drain(self.app)


@pytest.fixture
def trips(store, clock):
    """The workflow, on each engine in turn."""
    return Trips(store, clock)


@pytest.mark.parametrize("how", ["expiry", "supervisor"])
async def test_the_job_of_a_lost_worker_is_cancelled(trips, store, clock, caplog, how):
    """It never looks failed, and its status lasts as long as a result would."""
    await trips.claim(ref := await trips.trip.enqueue())
    assert await ref.cancel()
    await trips.lose_worker(how)
    for _ in range(2):
        assert (await ref.status()).state == "cancelled"
        with pytest.raises(TaskCancelled):
            await ref.result(0)
        await trips.settle()
    assert (trips.events, await stored_job(store, ref)) == (["clean-up"], None)
    assert [each.state for each in await Records(store).reader().get_finished([ref.id])] == [
        "cancelled"
    ]
    assert "is dead" not in caplog.text
    assert caplog.text.count(f"({ref.id}) ends as cancelled instead of dead") == 1
    await clock.advance(DAY - 100)
    await trips.settle()
    assert (await ref.status()).state == "cancelled"
    assert not [each async for each in Records(store).scan("cancel/")]


@on_memory
@pytest.mark.parametrize("runner", ["burst", "drain"])
async def test_one_run_finds_the_death_and_runs_the_clean_up(trips, clock, runner):
    """The run that finds the expired claim does not end before the clean-up has run."""
    await trips.claim(ref := await trips.trip.enqueue())
    assert await ref.cancel()
    await clock.advance(61)
    await (trips.app.run(burst=True, signals=False) if runner == "burst" else drain(trips.app))
    assert trips.events == ["clean-up"]


async def test_without_a_cancel_it_is_dead(trips):
    """A cancel that comes after the death is not accepted."""
    await trips.claim(ref := await trips.trip.enqueue())
    await trips.lose_worker()
    assert not await ref.cancel()
    await trips.settle()
    assert ((await ref.status()).state, trips.events) == ("failed", ["alert"])


@on_memory
async def test_a_death_that_is_already_reported_stands(trips, store):
    """A request has arrived too late for the worker that saved the death and its alert."""
    await trips.claim(ref := await trips.trip.enqueue())
    await trips.lose_worker()
    await trips.settle()
    await request_stop(await Records(store).writer(), [ref.id])
    with pytest.raises(TaskFailed):
        await ref.result(0)
    await trips.settle()
    assert trips.events == ["alert"]
    assert not [each async for each in Records(store).scan("cancel/")]


@on_memory
@pytest.mark.parametrize("request_for", ["job", "chain"])
async def test_a_worker_of_other_tasks_keeps_the_request(trips, store, request_for):
    """Only a worker of the job's own task can apply it."""
    first = await trips.trip.enqueue(goes_on=request_for == "chain")
    await drain(trips.app)
    (job,) = await trips.queue.jobs()
    await trips.claim(ref := trips.app.ref(job.headers["alkstore-ref"]))
    await request_stop(await Records(store).writer(), [first.id])
    await trips.lose_worker()
    other = App(store)
    other.task(lambda: None, name="other")
    await request_stop(await Records(store).writer(), [gone := "a" * 32])

    async def has_checked():
        return await Records(store).get(f"cancel/{gone}") is None

    async with running(other):
        await until(has_checked)
    await trips.settle()
    assert ((await ref.status()).state, trips.events) == ("cancelled", ["clean-up"])


@on_memory
async def test_a_parent_sees_a_cancelled_child(trips, store, monkeypatch):
    """It resumes before any worker has applied the child's request."""

    @trips.app.workflow(keep_result=60)
    async def parent() -> str:
        try:
            await current_job().call("trip", trips.trip.bind())
        except (TaskCancelled, TaskFailed) as error:
            return type(error).__name__
        return ""

    ref = await parent.enqueue()
    await drain(trips.app)
    (job,) = await trips.queue.jobs()
    await trips.claim(child := trips.app.ref(job.headers["alkstore-ref"]))
    assert await child.cancel()
    await trips.lose_worker()
    monkeypatch.setattr(deaths, "_cancel", lambda *_: asyncio.sleep(0, result=False))
    await run_now(store, ref)
    await drain(trips.app)
    assert await ref.result(0) == "TaskCancelled"


@on_memory
async def test_a_redrive_that_races_the_worker_cancels_once(trips, store, monkeypatch):
    """Both have found the request, and the clean-up is enqueued once."""
    await trips.claim(ref := await trips.trip.enqueue())
    assert await ref.cancel()
    await trips.lose_worker()
    cancel = deaths._cancel

    async def after_redrive(records, executor, job):
        await trips.queue.redrive(job.id)
        return await cancel(records, executor, job)

    monkeypatch.setattr(deaths, "_cancel", after_redrive)
    await trips.settle()
    assert ((await ref.status()).state, trips.events) == ("cancelled", ["clean-up"])


@pytest.mark.parametrize("action", ["redrive", "delete", "purge", "mark_succeeded"])
async def test_an_operators_action_completes_the_cancel(trips, store, clock, action):
    """The job expires after its worker is lost, and an operator acts before any other worker."""
    await trips.claim(ref := await trips.trip.using(expires=30).enqueue())
    assert await ref.cancel()
    await clock.advance(61)
    assert await trips.queue.sweep_expired() == 1
    (dead,), fleet = await trips.queue.dead_jobs(), Fleet(store)
    if action == "redrive":
        assert await trips.queue.redrive(dead.id) is None
    elif action == "delete":
        assert await fleet.delete_dead("trip", dead.id)
    elif action == "purge":
        assert await trips.queue.purge_dead(dead.died_at) == 0
        assert await stored_job(store, ref)
        assert await trips.queue.purge_dead() == 1
    else:
        assert not await fleet.mark_succeeded("trip", dead.id)
    assert ((await ref.status()).state, await stored_job(store, ref)) == ("cancelled", None)
    await trips.settle()
    assert ((await ref.status()).state, trips.events) == ("cancelled", ["clean-up"])


@on_memory
@pytest.mark.parametrize("is_swept", [True, False])
async def test_a_parents_redrive_completes_the_cancel(trips, store, clock, monkeypatch, is_swept):
    """No worker has completed the child's cancel. The child is cleaned up, and not restarted."""

    @trips.app.workflow(name="tour")
    async def tour() -> None:
        await current_job().call("trip", trips.trip.using(expires=30).bind())

    parent = await tour.enqueue()
    await drain(trips.app)
    (child,) = await trips.queue.jobs()
    await Fleet(store).run_now("trip", child.id)
    assert await trips.queue.claim_one("lost")
    assert await Fleet(store).cancel("trip", child.id)
    await clock.advance(61)
    monkeypatch.setattr(deaths, "_cancel", lambda *_: asyncio.sleep(0))
    if is_swept:
        await trips.queue.sweep_expired()
    else:
        monkeypatch.setattr(deaths, "expire_jobs", lambda *_: asyncio.sleep(0))
    await run_now(store, parent)
    await drain(trips.app, collect_errors=True)
    assert trips.events == []
    await store.queue("tour").redrive((await stored_job(store, parent)).id)
    await drain(trips.app, collect_errors=True)
    assert (trips.events, await trips.queue.jobs()) == (["clean-up"], [])
    assert "was cancelled" in (await parent.status()).last_error


async def test_a_job_that_has_timed_out_and_then_ends_is_cancelled(trips, store, clock, caplog):
    """An operator cancels a job that hangs. Its worker survives, and saves the timeout."""
    jobs, returns = [], threading.Event()

    @trips.app.workflow(timeout=5, **trips.options)
    def hung() -> None:
        current_job().on_cancel(trips.release.bind())
        current_job().step_sync("book", int)
        jobs.append(current_job())
        returns.wait(30)

    ref = await hung.using(lock="car").enqueue()
    async with running(trips.app):
        await until(lambda: jobs)
        await clock.advance(5)
        await until(lambda: jobs[0].cancelled)
        assert await ref.cancel()
        await until(lambda: jobs[0]._context.cancellation)
        returns.set()
        await reaches(ref, state="cancelled")

        async def has_cleaned_up():
            await clock.advance(ALERTS_S)
            return trips.events

        await until(has_cleaned_up)
    await trips.settle()
    assert trips.events == ["clean-up"]
    assert not await stored_job(store, ref)
    assert "is dead after" not in caplog.text


async def test_a_job_that_fails_before_its_worker_sees_the_request(trips, monkeypatch):
    """A worker that only polls, or is shutting down, learns of a request late or never."""
    monkeypatch.setattr(TaskWorker, "cancel", lambda *_: None)

    async def book():
        assert await ref.cancel()

    @trips.app.workflow(**trips.options)
    async def failing() -> None:
        current_job().on_cancel(trips.release.bind())
        await current_job().step("book", book)
        raise OSError

    ref = await failing.enqueue()
    async with running(trips.app):
        with pytest.raises(TaskCancelled):
            await ref.result()
    await trips.settle()
    assert trips.events == ["clean-up"]


@on_memory
async def test_the_cancelled_job_is_kept_only_if_its_task_still_allows_that(trips, store):
    """The worker's code has `keep_finished=None`, unlike the producer's."""
    await trips.claim(ref := await trips.trip.enqueue())
    assert await ref.cancel()
    await trips.lose_worker()
    newer = App(store)
    newer.task(lambda: None, name="trip", keep_finished=None)
    await newer.runners(store)[0].report_deaths()
    assert await stored_job(store, ref) is None
    assert await Records(store).reader().get_finished([ref.id]) == []
