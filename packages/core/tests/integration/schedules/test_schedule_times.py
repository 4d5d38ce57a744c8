"""When periodic tasks and task schedules run, across downtime and changes."""

from datetime import datetime, timedelta

import pytest
from task_rig import ENGINES, counts, running, url_for
from waiting import until

from alkstore_core import App, ManualClock, ScheduleOpts, current_job
from alkstore_core.fleet import Fleet
from alkstore_mem.testing import drain

MINUTE, HOUR, DAY = 60, 3600, 86_400
START = 999_993_600
"""Sunday 9 September 2001, 00:00 UTC. Unix time gains a digit within two hours."""

NIGHTLY = {"cron": "0 3 * * *"}
BERLIN = {"timezone": "Europe/Berlin"}

both_kinds = pytest.mark.parametrize("kind", ["periodic", "saved"])


@pytest.fixture
def url(request):
    """The memory engine, unless a test asks for others."""
    return url_for(getattr(request, "param", "mem"), request)


@pytest.fixture
def clock():
    """The store's clock."""
    return ManualClock(START)


class Site:
    """Deploys versions of an application, and records the name and time of each run."""

    def __init__(self, store):
        self.store, self.fleet, self._runs = store, Fleet(store), []

    async def deploy(self, kind, names=("t",), **times):
        """Return an App with one schedule for each name. Without `times`, it has only tasks."""
        app = App(self.store, grace=0)
        for name in names:

            async def record(name: str = name) -> None:
                self._runs.append((int(current_job().scheduled_at.timestamp()) - START, name))

            task = app.task(record, name=name, **(times if kind == "periodic" else {}))
            if kind == "saved":
                await task.bind().schedule(name, **times)
        return app

    async def next_runs(self):
        """Return the next run of every schedule, in seconds after the start."""
        listed = [*await self.fleet.periodic(), *await self.fleet.task_schedules()]
        return [each.next_run_at - START for each in listed]

    async def settled(self, *next_runs):
        """Wait until the schedules have these next runs, and all jobs have finished."""

        async def check():
            return await self.next_runs() == list(next_runs) and not await self.store.queues()

        await until(check)

    def runs(self):
        """Return the sorted runs since the last call."""
        runs, self._runs = self._runs, []
        return sorted(runs)

    def times(self):
        """Return only the times of those runs."""
        return [time for time, _ in self.runs()]


@pytest.fixture
def site(store):
    """An application without schedules."""
    return Site(store)


@both_kinds
@pytest.mark.parametrize(
    ("times", "expected"),
    [
        ({"cron": "@hourly"}, "2001-09-09T01:00 2001-09-09T02:00"),
        ({"cron": "@daily"}, "2001-09-10 2001-09-11"),
        ({"cron": "@weekly"}, "2001-09-16 2001-09-23"),
        ({"cron": "@monthly"}, "2001-10-01 2001-11-01"),
        ({"cron": "@yearly"}, "2002-01-01 2003-01-01"),
        ({"cron": "@daily", **BERLIN}, "2001-09-09T22:00 2001-09-10T22:00"),
        # The epoch was a Thursday.
        ({"every": timedelta(weeks=1)}, "2001-09-13 2001-09-20"),
        # Daylight saving skips 02:30 on 31 March 2002, and repeats it on 28 October 2001.
        ({"cron": "30 2 31 3 *", **BERLIN}, "2002-03-31T01:00 2003-03-31T00:30"),
        ({"cron": "30 2 28 10 *", **BERLIN}, "2001-10-28T00:30 2002-10-28T01:30"),
        (
            {"cron": "0 * 28 10 *", **BERLIN},
            "2001-10-27T22:00 2001-10-27T23:00 2001-10-28T00:00 2001-10-28T01:00 2001-10-28T02:00",
        ),
    ],
    ids=lambda value: " ".join(map(str, value.values())) if isinstance(value, dict) else "",
)
async def test_cron_and_every_fire_at_the_expected_times(site, kind, times, expected):
    """A `cron` schedule fires at the matching times in its time zone, which is UTC by default, also
    across daylight saving changes. A schedule with `every` fires at multiples of its interval,
    counted from the Unix epoch.
    """
    moments = [datetime.fromisoformat(f"{each}T00:00"[:16] + "Z") for each in expected.split()]
    seconds = [int(moment.timestamp()) - START for moment in moments]
    await drain(await site.deploy(kind, **times), advance=seconds[-1])
    assert site.times() == seconds


@both_kinds
@pytest.mark.parametrize(
    ("options", "late", "count"),
    [
        ({}, 600, 1),
        ({"catch_up": 12}, 600, 12),
        ({"catch_up": 99}, 600, 15),
        ({"catch_up": 0}, 59, 1),
        ({"catch_up": 0}, 61, 0),
    ],
    ids=str,
)
async def test_catch_up_after_each_downtime(site, clock, kind, options, late, count):
    """An hourly schedule misses 15 runs while no worker is up. The next worker enqueues only the
    most recent ones, as many as `catch_up`. With `catch_up=0`, it enqueues the last run only if
    that is less than a minute late.
    """
    app = await site.deploy(kind, every=HOUR, **options)
    async with running(app):
        await site.settled(HOUR)
    for last in (15 * HOUR, 30 * HOUR):
        await clock.advance(START + last + late - clock.now())
        async with running(app):
            await site.settled(last + HOUR)
        assert site.times() == sorted(last - number * HOUR for number in range(count))


@both_kinds
@pytest.mark.parametrize(
    ("other", "hour"),
    [({**NIGHTLY, "timezone": "Asia/Tokyo"}, 18), ({"cron": "0 5 * * *"}, 5), ({"every": DAY}, 24)],
    ids=["time zone", "expression", "interval"],
)
async def test_new_or_changed_schedule_starts_from_now(site, clock, kind, other, hour):
    """A daily schedule is created, changed to other times and changed back, with days of downtime
    before each step. Each time, it first fires at its next regular time, and enqueues no runs for
    earlier days despite `catch_up=9`.
    """
    for times, first in [(NIGHTLY, 3 * HOUR), (other, hour * HOUR)] * 2:
        midnight = ((clock.now() - START) // DAY + 3) * DAY
        await clock.advance(START + midnight + 5 - clock.now())
        due = midnight + first
        async with running(await site.deploy(kind, **times, catch_up=9)):
            await site.settled(due)
            await clock.advance(first)
            await site.settled(due + DAY)
        assert site.times() == [due]


@both_kinds
async def test_the_same_times_keep_the_next_run(site, clock, kind):
    """A nightly schedule is declared again with the same times whenever a worker starts, twice a
    day. Each night's run is still enqueued exactly once.
    """
    for day in range(4):
        for _ in range(2):
            async with running(await site.deploy(kind, **NIGHTLY, **BERLIN, catch_up=day + 1)):
                await site.settled(day * DAY + HOUR)
        await clock.advance(DAY)
    assert site.times() == [day * DAY + HOUR for day in range(3)]


@pytest.mark.parametrize("url", ENGINES, indirect=True)
@pytest.mark.parametrize(("kind", "count"), [("periodic", 12), ("saved", 55)])
async def test_two_workers_enqueue_each_run_of_many_schedules_once(site, clock, kind, count):
    """Two workers run at the same time, and many schedules are due every minute. Each minute,
    exactly one job is enqueued for each schedule. The cases use 12 periodic tasks and 55 task
    schedules.
    """
    names = sorted(f"t{number}" for number in range(count))
    first, second = [await site.deploy(kind, names, every=MINUTE) for _ in range(2)]
    async with running(first), running(second):
        await site.settled(*[MINUTE] * count)
        for time in (MINUTE, 2 * MINUTE):
            await clock.advance(MINUTE)
            await site.settled(*[time + MINUTE] * count)
            assert site.runs() == [(time, name) for name in names]


@pytest.mark.parametrize(("is_deleted", "missed"), [(False, []), (True, [2, 1])])
async def test_restored_task_catches_up_only_if_it_was_deleted_entirely(
    site, clock, is_deleted, missed
):
    """A nightly periodic task is deleted from the code, and restored five days later. A worker
    cannot tell this from downtime, so it enqueues missed runs, up to `catch_up`. If the task
    instead stays in the code without a schedule for those five days, no missed runs are enqueued.
    """
    names = sorted(f"t{number}" for number in range(12))
    for day in (0, 5, 10):
        async with running(await site.deploy("periodic", names, **NIGHTLY, catch_up=2)):
            await site.settled(*[day * DAY + 3 * HOUR] * 12)
        times = [(day - ago) * DAY + 3 * HOUR for ago in missed if day]
        assert site.runs() == [(time, name) for time in times for name in names]
        if not is_deleted:
            async with running(await site.deploy("periodic", names)):
                await site.settled()
        await clock.advance(5 * DAY)


async def test_a_deleted_periodic_task_is_listed_for_a_year(site, clock):
    """A periodic task is deleted from the code. 360 days later, `Fleet.periodic` still lists the
    task, with a next run time in the past. After 370 days, the task is no longer listed.
    """
    await drain(await site.deploy("periodic", every=HOUR))
    for days, listed in ((360, [HOUR]), (10, [])):
        await clock.advance(days * DAY)
        assert await site.next_runs() == listed


@both_kinds
async def test_manual_run_does_not_move_the_next_scheduled_run(site, clock, kind):
    """An hourly schedule is triggered by hand twice, with `Fleet.run_periodic` or
    `Fleet.run_task_schedule`. Each call enqueues one job. The next scheduled run still happens on
    the hour.
    """
    app = await site.deploy(kind, every=HOUR)
    run_now = site.fleet.run_periodic if kind == "periodic" else site.fleet.run_task_schedule
    await drain(app)
    for _ in range(2):
        await clock.advance(MINUTE)
        await run_now("t")
    await drain(app, advance=HOUR)
    assert site.times() == [MINUTE, 2 * MINUTE, HOUR]


@both_kinds
async def test_a_paused_task_is_still_scheduled(site, store, clock, kind):
    """While `Fleet.pause` holds a task's queue, its schedule keeps enqueuing
    jobs, and up to `catch_up` of them wait in the queue.
    """
    await site.fleet.pause("t")
    async with running(await site.deploy(kind, every=MINUTE, catch_up=2)):
        await site.settled(MINUTE)
        for count in (1, 2):
            await clock.advance(MINUTE)
            await counts(store.queue("t"), ready=count)


@pytest.mark.parametrize(
    ("options", "fired"),
    [
        ({"schedules": False}, set()),
        ({"queues": ["other"]}, {"plain", "saved"}),
        ({"exclude_queues": ["mail"]}, {"plain", "saved"}),
        ({"queues": ["mail", "other"]}, {"plain", "saved", "periodic@mail"}),
    ],
)
async def test_worker_options_decide_which_schedules_it_fires(site, store, clock, options, fired):
    """A worker fires every saved task schedule and queue schedule, whichever queues it serves. It
    fires a periodic task only if it serves that task's queue. With `schedules=False` it fires
    nothing.
    """
    app = await site.deploy("saved", ["saved"], every=MINUTE, catch_up=2)
    app.task(lambda: None, name="periodic", queue="mail", every=MINUTE, catch_up=2)
    marker = app.task(lambda: None, name="marker", queue="other", keep_result=HOUR)
    await store.schedule("plain", "@every 1m", "plain", None)
    await drain(app)
    for name in ("saved", "periodic"):
        await site.fleet.pause(name)
    async with running(app, **options):
        for count in (1, 2):
            await clock.advance(MINUTE)
            for name in fired:
                await counts(store.queue(name), ready=count)
            await (await marker.enqueue()).result()
    assert set(await store.queues()) == fired


async def test_queue_schedule_enqueues_at_most_64_missed_runs(store, clock):
    """After a queue schedule has missed 100 runs, a worker enqueues 64 of them, the maximum. None
    is already expired, because `expires` counts from when the job is enqueued.
    """
    names = [f"q{number}" for number in range(12)]
    app = App(store)
    app.task(lambda: None, name="idle")
    for name in names:
        await store.schedule(name, "@every 1m", name, None, ScheduleOpts(expires=30))
    for minutes in (100, 200):
        await clock.advance(START + minutes * MINUTE + 5 - clock.now())
        async with running(app):
            for name in names:
                await counts(store.queue(name), ready=64)
        next_runs = [each.next_fire_at - START for each in await store.schedules()]
        assert next_runs == [(minutes + 1) * MINUTE] * 12
