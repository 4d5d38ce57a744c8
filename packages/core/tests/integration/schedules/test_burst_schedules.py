"""Schedules and maintenance in a deployment that has only burst workers."""

import asyncio
import itertools
from types import SimpleNamespace
from unittest.mock import AsyncMock, Mock

import pytest
from task_rig import ENGINES, url_for

from alkstore_core import App, DatabaseError, ManualClock, current_job, open_store
from alkstore_core._app import activity
from alkstore_core._execution.scheduling import firing
from alkstore_core._store.records import Records
from alkstore_core.fleet import Fleet
from alkstore_core.support.names import SCHEDULER_LOCK

START = 1_799_107_200
"""5 January 2027, 00:00 UTC."""

all_engines = pytest.mark.parametrize("url", ENGINES, indirect=True)


@pytest.fixture
def url(request):
    """The memory engine, unless a test asks for others."""
    return url_for(getattr(request, "param", "mem"), request)


@pytest.fixture
def clock(monkeypatch):
    """The store's clock."""
    monkeypatch.setattr(activity, "POLL_S", 0.005)
    monkeypatch.setattr(firing, "RETRY_S", 0.005)
    return ManualClock(START)


async def burst(store, timing, **options):
    """Run a new process's burst, and return the run times of its jobs in seconds after `START`."""
    app, ran = App(store), []

    async def note() -> None:
        ran.append(int(current_job().scheduled_at.timestamp()) - START)

    app.task(note, name="periodic", **timing)
    app.task(note, name="saved")
    app.handler("raw")(lambda: ran.append(0))
    await app.run(burst=True, signals=False, **options)
    return sorted(ran)


async def save(store, **timing):
    """Save a schedule for the task `saved`."""
    await App(store).task(lambda: None, name="saved").bind().schedule("s", **timing)


@all_engines
@pytest.mark.pooler
async def test_overlapping_bursts_run_each_occurrence_once(store, clock):
    """Three schedules have runs due, and a killed process still holds the lock that workers
    normally take to fire schedules. Three burst workers start at the same time. Together they run
    each due job exactly once, without waiting for that lock.
    """
    timing = {"every": 120, "catch_up": 9}
    await save(store, every=150, catch_up=9)
    await store.schedule("r", "@every 100s", "raw", None)
    assert await burst(store, timing) == []
    await clock.advance(310)
    assert await (await Records(store).writer()).acquire(SCHEDULER_LOCK, "killed", 60)
    ran = await asyncio.gather(*(burst(store, timing) for _ in range(3)))
    assert sorted(itertools.chain(*ran)) == [0, 0, 0, 120, 150, 240, 300]
    assert [lock.owner for lock in await Records(store).reader().list_locks()] == ["killed"]


@pytest.mark.parametrize(
    ("timing", "seconds", "expected"),
    [
        ({"every": 60}, 310, [300]),
        ({"every": 60, "catch_up": 0}, 310, [300]),
        ({"every": 60, "catch_up": 2}, 310, [240, 300]),
        ({"every": 60, "catch_up": 5, "overlap": False}, 310, [300]),
        ({"every": 3600, "catch_up": 0}, 3600 + 59, [3600]),
        ({"every": 3600, "catch_up": 0}, 3600 + 60, []),
        ({"cron": "0 3 * * *", "timezone": "Europe/Berlin"}, 80_000, [7200]),
    ],
)
async def test_burst_applies_catch_up_to_missed_runs(
    store, clock, caplog, timing, seconds, expected
):
    """A schedule is due every minute, and misses five runs while no worker is up. With
    `catch_up=2`, the next burst worker runs the latest two. Other cases vary the schedule and
    `catch_up`.
    """
    await save(store, **timing)
    await burst(store, timing)
    await clock.advance(seconds)
    assert await burst(store, timing) == sorted(expected * 2)
    assert await burst(store, timing) == []
    assert caplog.text.count("skipped a run") == (0 if expected else 1)


async def test_run_that_a_burst_skips_is_left_to_the_next_burst(store, clock):
    """A periodic task is due, but its schedule is paused, so a burst worker exits without running
    it. After the schedule is resumed, the next burst worker runs the missed job. A missed run is
    dropped, however, if a deploy has changed the schedule in between.
    """
    fleet, timing = Fleet(store), {"every": 60}
    await burst(store, timing)
    await clock.advance(70)
    assert await burst(store, timing, schedules=False) == []
    assert await burst(store, timing, queues=["saved"]) == []
    await fleet.pause_schedule("periodic")
    assert await burst(store, timing) == []
    await fleet.resume_schedule("periodic")
    assert await burst(store, timing) == [60]
    for timing, expected in [({"every": 100}, []), ({"every": 100}, [200]), ({}, [])]:
        await clock.advance(100)
        assert await burst(store, timing) == expected
    assert await fleet.periodic() == []


async def test_burst_ends_although_a_job_outlasts_its_interval(store, clock):
    """A periodic task is due every five seconds, and its job takes five seconds. A burst worker
    runs the job once and exits, although the task is already due again.
    """
    app, ran = App(store), []

    @app.task(every=5)
    async def slow() -> None:
        ran.append(await clock.advance(5))

    await app.run(burst=True, signals=False)
    await clock.advance(5)
    await app.run(burst=True, signals=False)
    assert len(ran) == 1


@pytest.mark.parametrize(("is_renewed", "expected"), [(False, [600]), (True, [])])
async def test_burst_waits_for_the_scheduling_lock_only_until_it_would_expire(
    store, clock, monkeypatch, is_renewed, expected
):
    """A periodic task is due, but another worker holds the lock for enqueuing periodic tasks. A
    burst worker waits for that lock to expire, and then runs the task. If the other worker keeps
    renewing the lock, the burst worker gives up and exits without running the task.
    """
    await burst(store, {"every": 600})
    await clock.advance(600)
    session, fire_due = await Records(store).writer(), firing.ScheduleRunner.fire_due
    token = await session.acquire(firing._PERIODIC_LEASE, "other", firing.LEASE_S)

    async def later(runner, now):
        await clock.advance(6)
        if is_renewed:
            await session.renew_as(firing._PERIODIC_LEASE, "other", token, firing.LEASE_S)
        return await fire_due(runner, now)

    monkeypatch.setattr(firing.ScheduleRunner, "fire_due", later)
    assert await burst(store, {"every": 600}) == expected


async def test_burst_retries_a_held_scheduling_lock_once_a_second(store, clock, monkeypatch):
    """A periodic task is due, but another worker holds the lock for enqueuing periodic tasks. A
    burst worker tries to take the lock five times quickly, and then once a second. When the lock
    expires, it runs the task.
    """
    await burst(store, {"every": 600})
    await clock.advance(600)
    await (await Records(store).writer()).acquire(firing._PERIODIC_LEASE, "other", firing.LEASE_S)
    pauses = []

    async def sleep(seconds):
        pauses.append(seconds)
        await clock.advance(1)

    monkeypatch.setattr(firing, "asyncio", SimpleNamespace(sleep=sleep))
    assert await burst(store, {"every": 600}) == [600]
    assert set(pauses[:5]) == {firing.RETRY_S}
    assert set(pauses[5:]) == {1}


async def test_a_database_error_fails_the_burst(store, monkeypatch):
    """A burst worker gets a `DatabaseError` while it fires schedules. `App.run(burst=True)` raises
    that error to its caller, instead of returning as if it had succeeded.
    """

    async def fail(*_):
        raise DatabaseError("the disk is full")

    monkeypatch.setattr(firing, "commit", fail)
    with pytest.raises(DatabaseError, match="disk is full"):
        await burst(store, {"every": 60}, wait_for_database=0)


async def test_a_burst_finishes_its_clean_up(store, monkeypatch):
    """A worker deletes old records in the background, and here that is slow. A burst worker with no
    jobs to run waits for this clean-up to finish before it exits.
    """
    done = []

    async def prune(_):
        done.append(await asyncio.sleep(0.2))

    monkeypatch.setattr(Records, "prune", prune)
    await burst(store, {})
    assert done


async def test_a_long_clean_up_is_left_to_the_next_burst(store, monkeypatch):
    """A worker deletes old records in the background, and here that clean-up never finishes. A
    burst worker runs its one job, waits only a limited time for the clean-up, and exits.
    """
    monkeypatch.setattr(activity, "CHORES_S", 0.05)
    monkeypatch.setattr(Records, "prune", lambda _: asyncio.Event().wait())
    await store.queue("raw").enqueue(None)
    assert await burst(store, {}) == [0]


async def test_burst_polls_less_often_while_a_backlog_remains(monkeypatch):
    """A burst worker polls the store to learn whether any jobs remain, and exits when none do. Here
    twenty polls in a row report that jobs remain. The worker slows its polling, so that the last
    pause between polls is ten times as long as the first.
    """
    watched, sleep = activity.Activity([], None), AsyncMock()
    monkeypatch.setattr(watched, "_backlog", AsyncMock(side_effect=[True] * 20 + [False]))
    monkeypatch.setattr(activity, "asyncio", Mock(wraps=asyncio, sleep=sleep))
    await watched.until_idle()
    first, *_, last = (call.args[0] for call in sleep.await_args_list)
    assert (first, last) == (activity.POLL_S, 10 * activity.POLL_S)


async def test_burst_fires_the_schedules_of_every_shard(store, clock):
    """An App has a periodic task, and its shard stores a task schedule and a queue schedule. When
    all three are due, one burst worker runs exactly one job for each.
    """
    async with open_store("mem:", clock=clock) as eu:
        app, ran = App(store, shards={"eu": eu}), []
        app.task(lambda: ran.append("periodic"), name="periodic", every=60)
        app.task(lambda: ran.append("saved"), name="saved")
        app.handler("raw")(lambda: ran.append("raw"))
        await save(eu, every=60)
        await eu.schedule("r", "@every 60s", "raw", None)
        await app.run(burst=True, signals=False)
        await clock.advance(60)
        await app.run(burst=True, signals=False)
    assert sorted(ran) == ["periodic", "raw", "saved"]
