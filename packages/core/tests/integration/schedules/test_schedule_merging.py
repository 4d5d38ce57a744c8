"""By default a schedule's jobs take turns, and the runs that wait are merged."""

import asyncio

import pytest
from schedule_rig import START, Process, both_kinds, real_engines
from task_rig import counts, running, url_for
from waiting import until

from alkstore_core import App, ManualClock, current_job
from alkstore_core._store.records import Records
from alkstore_core.fleet import Fleet
from alkstore_mem.testing import drain

MINUTE = 60


@pytest.fixture
def url(request):
    """The memory engine, unless a test asks for others."""
    return url_for(getattr(request, "param", "mem"), request)


@pytest.fixture
def clock():
    """The store's clock."""
    return ManualClock(START)


async def fire(process, clock, minutes):
    """Let minutes pass, in each of which a run is due."""
    for _ in range(minutes):
        await clock.advance(MINUTE)
        await process.check()


def minute_of(job):
    """Return the minute for which a job was scheduled."""
    return (int(job.headers["alkstore-scheduled-at"]) - START) // MINUTE


async def minutes(store):
    """Return the run times of the unfinished jobs."""
    return [minute_of(job) for job in await store.queue("t").jobs()]


@both_kinds
@real_engines
@pytest.mark.parametrize(("catch_up", "kept"), [(1, [5]), (3, [3, 4, 5])])
async def test_the_latest_waiting_runs_are_kept(store, clock, kind, catch_up, kept):
    """They take over the oldest one's place in the queue, or a backlog would starve them."""
    process = await Process.start(store, kind, every=MINUTE, catch_up=catch_up)
    await fire(process, clock, 5)
    jobs = await store.queue("t").jobs()
    assert [(minute_of(job), job.run_at) for job in jobs] == [(m, START + MINUTE) for m in kept]


@real_engines
async def test_a_slow_job_is_followed_by_the_latest_run(store, clock):
    """The runs between them never start, and leave no waiter behind."""
    app, started, answers = App(store), [], asyncio.Event()

    @app.task(name="t", every=MINUTE, visibility_timeout=3600)
    async def slow() -> None:
        started.append((current_job().scheduled_at.timestamp() - START) // MINUTE)
        await answers.wait()

    async def has_parked(minute):
        return await minutes(store) == [1, minute] and (await store.queue("t").stats()).delayed

    async with running(app):
        await until(Fleet(store).periodic)
        await clock.advance(MINUTE)
        await until(lambda: started)
        for minute in (2, 3, 4):
            await clock.advance(MINUTE)
            await until(lambda minute=minute: has_parked(minute))
        assert started == [1]
        assert len([each async for each in Records(store).scan("waiter/")]) == 1
        answers.set()
        await until(lambda: started == [1, 4])


async def test_a_retry_neither_silences_nor_overlaps_the_next_run(store, clock):
    """The next run starts during the backoff, and the retry then waits for it."""
    app, started, answers = App(store), [], asyncio.Event()

    @app.task(name="t", every=10 * MINUTE, visibility_timeout=3600)
    async def flaky() -> None:
        started.append((current_job().scheduled_at.timestamp() - START) // MINUTE)
        await answers.wait()

    await (process := Process(store, app)).check()
    await fire(process, clock, 10)
    await (await store.queue("t").claim_one("test")).retry("busy", delay=11 * MINUTE)
    await fire(process, clock, 10)
    async with running(app):
        await until(lambda: started)
        await clock.advance(2 * MINUTE)

        async def has_waiter():
            return [each async for each in Records(store).scan("waiter/")]

        await until(has_waiter)
        assert started == [20]
        answers.set()
        await until(lambda: started == [20, 10])
        await counts(store.queue("t"), processing=0)


async def test_a_job_that_has_started_is_not_replaced(store, clock):
    """A retry and a workflow are due again while no worker takes them."""
    app = App(store)

    @app.workflow(name="t", every=MINUTE)
    async def naps() -> None:
        await current_job().sleep("nap", 30)

    await (process := Process(store, app)).check()
    await fire(process, clock, 1)
    await drain(app)
    await fire(process, clock, 1)
    first, second = await store.queue("t").claim_batch("test", 2)
    await store.queue("t").release_batch([first])
    await second.retry("busy", delay=0)
    await fire(process, clock, 2)
    assert await minutes(store) == [1, 2, 4]


async def test_catch_up_0_skips_a_run_that_would_wait_for_a_job(store, clock):
    """It could start much too late."""
    process = await Process.start(store, "periodic", every=MINUTE, catch_up=0)
    await fire(process, clock, 1)
    await (await store.queue("t").claim_one("test")).heartbeat(3600)
    await fire(process, clock, 1)
    assert await minutes(store) == [1]
    assert (await Fleet(store).periodic())[0].last_run.skipped_at == START + 2 * MINUTE


async def test_an_extra_run_takes_its_turn_and_is_not_merged(store, clock):
    """The scheduled runs before and after it still are."""
    process = await Process.start(store, "periodic", every=MINUTE)
    await fire(process, clock, 1)
    extra = await Fleet(store).run_periodic("t")
    await fire(process, clock, 1)
    jobs = await store.queue("t").jobs()
    assert (jobs[0].id, await minutes(store)) == (extra, [1, 2])
    assert len({job.headers["alkstore-lock"] for job in jobs}) == 1


@pytest.mark.parametrize(
    ("using", "overlap", "kept", "listed"),
    [
        ({}, True, [1, 2, 3], True),
        ({"lock": "own"}, None, [3], None),
        ({"unique_key": "own"}, None, [1], False),
        ({"group": "own"}, None, [1], None),
        ({"delay": 90}, None, [1, 2], None),
    ],
)
async def test_the_options_of_a_task_schedule(store, clock, using, overlap, kept, listed):
    """The call's own lock stays. A job with a place of its own is kept, and the new run skipped."""
    task = (app := App(store)).task(lambda: None, name="t")
    saved = await task.using(**using).bind().schedule("t", every=MINUTE, overlap=overlap)
    await fire(Process(store, app), clock, 3)
    assert (await minutes(store), saved.overlap) == (kept, listed)
    if "lock" in using:
        assert (await store.queue("t").jobs())[0].headers["alkstore-lock"] == "own"


async def test_copied_headers_do_not_pass_the_lock_on(store, clock):
    """Otherwise the jobs that a periodic task enqueues would run one at a time."""
    await fire(await Process.start(store, "periodic", every=MINUTE), clock, 1)
    (run,) = await store.queue("t").jobs()
    await App(store).task(lambda: None, name="mail").using(headers=run.headers).enqueue()
    assert "alkstore-lock" not in (await store.queue("mail").jobs())[0].headers


async def test_a_quick_task_runs_every_time_without_a_warning(store, clock, caplog):
    """Its lock is always free, so nothing is merged or reported."""
    app, ran = App(store), []
    app.task(lambda: ran.append(1), name="t", every=MINUTE)
    async with running(app):
        await until(Fleet(store).periodic)
        for count in (1, 2, 3):
            await clock.advance(MINUTE)
            await until(lambda count=count: len(ran) == count)
            await counts(store.queue("t"), processing=0)
        assert await Fleet(store).findings() == []
    assert not [each for each in caplog.records if each.levelname in {"WARNING", "ERROR"}]
