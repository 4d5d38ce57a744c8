"""Each kind of schedule shows its last run, without `keep_finished`."""

import asyncio
import dataclasses

import attrs
import pytest
from task_rig import counts, running
from waiting import until

from alkstore_core import ManualClock, StopToken
from alkstore_core._store.records import Records
from alkstore_core.fleet import Fleet
from alkstore_core.worker import App, Fail, Worker, current_job
from alkstore_mem.testing import drain

START = 1_800_000_000
HOUR = 3600


@pytest.fixture
def clock():
    """The store's clock, at the start of an hour."""
    return ManualClock(START)


async def test_last_run_of_a_periodic_task_follows_its_job(store, clock):
    """`Fleet.periodic` gives each periodic task a `last_run`, which describes the task's latest
    job. As that job runs, dies, is redriven and succeeds, `last_run` shows each of these states.
    The success is still shown 90 days later.
    """
    app, fleet, errors, seen = App(store), Fleet(store), [Fail("broken")], []

    async def last():
        return (await fleet.periodic())[0].last_run

    @app.task(name="tick", every=HOUR)
    async def tick() -> None:
        seen.append((await last()).state)
        if errors:
            raise errors.pop()

    await drain(app)
    assert await last() is None
    await clock.advance(HOUR)
    await drain(app, collect_errors=True)
    dead = await last()
    assert (dead.at, dead.state, dead.error, seen) == (
        START + HOUR,
        "failed",
        "broken",
        ["running"],
    )
    assert attrs.asdict((await fleet.periodic())[0])["last_run"] == dataclasses.asdict(dead)
    await store.queue("tick").redrive(dead.id)
    assert (await last()).state == "pending"
    await drain(app)
    await clock.advance(90 * 24 * HOUR)
    await Records(store).prune()
    assert ((await last()).state, (await last()).ref) == ("succeeded", dead.ref)

    await fleet.cancel("tick", await fleet.run_periodic("tick"))
    assert ((await last()).state, (await last()).manual) == ("cancelled", True)
    await fleet.run_periodic("tick")
    await (await store.queue("tick").claim_one("release 0.3")).ack()
    assert (await last()).state == "unknown"
    assert len([each async for each in Records(store).scan("run/")]) == 1


async def test_last_run_of_a_task_schedule_describes_its_latest_job(store, clock):
    """`Fleet.task_schedules` gives each schedule a `last_run`, which says whether the schedule's
    latest job succeeded, failed or expired. If two jobs of a schedule overlap, `last_run` describes
    the one that was scheduled later, even if the earlier job is the last to finish.
    """
    app, fleet = App(store), Fleet(store)

    @app.task(name="report")
    async def report() -> None:
        if current_job().scheduled_at.timestamp() == START + HOUR:
            await current_job().sleep("slow", 1.5 * HOUR)
        else:
            raise Fail("broken")

    async def last():
        runs = [each.last_run for each in await fleet.task_schedules()]
        return [run and (run.at - START, run.state, run.skipped_at) for run in runs]

    await report.bind().schedule("alone", every=HOUR, overlap=False)
    await report.bind().schedule("both", every=HOUR)
    await report.using(delay=600, expires=60).bind().schedule("late", every=HOUR)
    for seconds in (HOUR, HOUR, HOUR - 60):
        await clock.advance(seconds)
        await drain(app, collect_errors=True)
    assert await last() == [
        (HOUR, "succeeded", START + 2 * HOUR),
        (2 * HOUR, "failed", None),
        (2 * HOUR, "expired", None),
    ]
    await store.queue("report").purge_dead()
    assert (await last())[1] == (2 * HOUR, "failed", None)
    await fleet.delete_task_schedule("both")
    await report.bind().schedule("both", every=HOUR)
    assert (await last())[1] is None


async def test_last_run_of_a_queue_schedule_describes_its_latest_job(store, clock):
    """Three schedules each enqueue a job, and `Fleet.last_runs` shows the state of each schedule's
    latest job. When such a job is redriven or cancelled, the state that is shown changes too. A job
    that is enqueued directly, with a schedule's payload, does not count as a run of that schedule.
    """
    app, fleet, errors, stop = App(store), Fleet(store), [Fail("broken")], StopToken()
    app.task(name="task")(lambda: None)

    async def handle(_):
        if errors:
            raise errors.pop()

    async def reach(**states):
        async def check():
            runs = await fleet.last_runs()
            return {name: run.state for name, run in runs.items()} == states and runs

        return await until(check)

    for name in ("plain", "task", "unserved"):
        await store.schedule(name, "@every 1h", name, {})
    await clock.advance(HOUR)
    async with running(app), asyncio.TaskGroup() as tasks:
        tasks.create_task(Worker(store, "plain", handle).run(stop=stop))
        runs = await reach(plain="failed", task="succeeded", unserved="pending")
        await store.queue("plain").enqueue({})  # It has the schedule's payload, but is no run.
        await counts(store.queue("plain"), ready=0, processing=0)
        assert (await fleet.last_runs())["plain"] == runs["plain"]
        await store.queue("plain").redrive(runs["plain"].id)
        await store.queue("unserved").cancel(runs["unserved"].id)
        await reach(plain="succeeded", task="succeeded", unserved="cancelled")
        await fleet.run_schedule("unserved")
        await reach(plain="succeeded", task="succeeded", unserved="pending")
        stop.stop()
