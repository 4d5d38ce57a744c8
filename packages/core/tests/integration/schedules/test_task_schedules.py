"""Schedules that an application saves at run time, on every engine."""

import asyncio
import contextvars
from datetime import UTC, datetime, timedelta
from uuid import UUID
from zoneinfo import ZoneInfo

import pytest
from task_rig import SHARED_ENGINES, OnEveryEngine, counts, running
from waiting import until

from alkstore_core import ManualClock, copy_store
from alkstore_core._execution.scheduling import firing
from alkstore_core._execution.scheduling.firing import ScheduleRunner
from alkstore_core._store.records import Records
from alkstore_core.worker import App, current_job
from alkstore_mem import MemStore
from alkstore_mem.testing import drain

MINUTE, HOUR, DAY = 60, 3600, 86_400
START = 1_799_150_400
"""Tuesday 5 January 2027, 12:00 UTC."""


@pytest.fixture
def clock():
    """The store's clock."""
    return ManualClock(START)


@pytest.fixture
def runs():
    """The argument and the scheduled time, in seconds after the start, of each run."""
    return []


@pytest.fixture
def report(app, runs):
    """The scheduled task."""

    @app.task(name="report")
    async def report(customer: int):
        runs.append((customer, current_job().scheduled_at.timestamp() - START))

    return report


async def keys_in(store):
    """Return the keys of the records that schedules use."""
    found = [stored.key async for stored in Records(store).scan("")]
    return [key for key in found if key.startswith(("due/", "schedule/"))]


class TestSavedSchedules(OnEveryEngine):
    """Task schedules follow the same rules as periodic tasks."""

    async def test_cron_schedule_runs_in_its_time_zone_with_its_arguments(self, app, report, runs):
        """A task call with an argument is saved as a schedule for Mondays at 09:00 in Tokyo. The
        task runs at that time each week, with that argument. `App.schedules` reports the times of
        the schedule's next and last run.
        """
        zone = ZoneInfo("Asia/Tokyo")
        saved = await report.bind(17).schedule("é/17", cron="0 9 * * 1", timezone=zone)
        monday = 5 * DAY + 12 * HOUR
        assert await app.schedules() == [saved]
        assert (saved.name, saved.task, saved.arguments) == ("é/17", "report", {"customer": 17})
        assert (saved.spec, saved.next_run_at) == ("0 9 * * 1 (Asia/Tokyo)", START + monday)
        await drain(app, advance=14 * DAY)
        assert runs == [(17, monday), (17, monday + 7 * DAY)]
        (after,) = await app.schedules()
        assert (after.last_run_at, after.every) == (START + monday + 7 * DAY, None)

    async def test_daylight_saving_neither_skips_nor_repeats_a_run(self, app, report, runs):
        """A schedule for 02:30 runs exactly once on the night when that time is skipped, and once
        on the night when it occurs twice.
        """
        await report.bind(1).schedule("n", cron="30 2 * 3,10 0L", timezone="Europe/Berlin")
        await drain(app, advance=365 * DAY)
        times = [datetime(2027, 3, 28, 1, tzinfo=UTC), datetime(2027, 10, 31, 0, 30, tzinfo=UTC)]
        assert runs == [(1, time.timestamp() - START) for time in times]

    async def test_catch_up_limits_the_missed_runs(self, app, report, runs, clock):
        """Three hourly task schedules have `catch_up` values of 0, 1 and 2, and each misses five
        runs. Each then enqueues that many of its missed runs, choosing the latest.
        """
        for count in (0, 1, 2):
            await report.bind(count).schedule(str(count), every=timedelta(hours=1), catch_up=count)
        await clock.advance(5 * HOUR + 10 * MINUTE)
        await drain(app)
        assert sorted(runs) == [(1, 5 * HOUR), (2, 4 * HOUR), (2, 5 * HOUR)]

    async def test_saving_again_keeps_a_due_run(self, app, report, runs, clock, store):
        """A schedule has a run that is due but not yet enqueued, and is saved again. If its times
        are unchanged, the due run still happens, with the newly saved arguments. If its times have
        changed, the due run is dropped.
        """
        for name in ("same", "arguments", "times"):
            await report.bind(1).schedule(name, every=HOUR, catch_up=9)
        await clock.advance(HOUR + 1)
        await report.bind(1).schedule("same", every=HOUR, catch_up=9)
        await report.bind(2).schedule("arguments", every=HOUR)
        await report.bind(3).schedule("times", every=MINUTE, catch_up=9)
        await drain(app, advance=MINUTE)
        assert sorted(runs) == [(1, HOUR), (2, HOUR), (3, HOUR + MINUTE)]
        assert len(await keys_in(store)) == 6

    async def test_rollback_undoes_schedule_and_unschedule(self, app, report, store):
        """A transaction saves two new task schedules, deletes an existing one with
        `App.unschedule`, and then rolls back. Afterwards `App.schedules` lists only the schedule
        that existed before.
        """
        await report.bind(1).schedule("kept", every=60)
        with pytest.raises(ZeroDivisionError):  # noqa: PT012
            async with store.transaction() as tx:
                await report.bind(2).schedule("a", every=60, tx=tx)
                await report.using(tx=tx).bind(2).schedule("b", every=60)
                assert await app.unschedule("kept", tx=tx)
                raise ZeroDivisionError
        assert [each.name for each in await app.schedules()] == ["kept"]

    async def test_schedule_deleted_while_being_fired_enqueues_nothing(
        self, app, report, clock, store
    ):
        """A worker finds that a task schedule is due. Before the worker enqueues the run, the
        schedule is deleted with `unschedule_sync`. No job is enqueued, and the worker does not
        write the schedule back to the database.
        """
        await report.bind(1).schedule("n", every=60)
        await clock.advance(60)
        runner = ScheduleRunner(Records(store))
        prepare = runner._prepare

        async def unschedule_meanwhile(*args):
            assert await asyncio.to_thread(app.unschedule_sync, "n")
            return await prepare(*args)

        runner._prepare = unschedule_meanwhile
        await runner.fire_due(clock.now())
        assert not await app.unschedule("n")
        assert await app.schedules() == await store.queues() == await keys_in(store) == []

    async def test_schedule_changed_while_being_fired_runs_the_new_call(
        self, app, report, runs, clock, store
    ):
        """If a schedule is saved with new arguments after a worker has read it as due, it runs
        once, with the new arguments.
        """
        await report.bind(1).schedule("n", every=60)
        await clock.advance(60)
        runner = ScheduleRunner(Records(store))
        prepare = runner._prepare

        async def change_meanwhile(*args):
            runner._prepare = prepare
            await report.bind(2).schedule("n", every=60)
            return await prepare(*args)

        runner._prepare = change_meanwhile
        await runner.fire_due(clock.now())
        await drain(app)
        assert runs == [(2, 60)]
        assert len(await keys_in(store)) == 2

    async def test_many_workers_fire_each_occurrence_once(self, report, clock, store, monkeypatch):
        """Ten task schedules are due, and three workers try to enqueue their runs at the same time.
        Exactly ten jobs are created, one for each schedule.
        """
        monkeypatch.setattr(firing, "BATCH", 3)
        for number in range(10):
            await report.bind(number).schedule(str(number), every=60)
        await clock.advance(60)

        async def fire():
            while await ScheduleRunner(Records(store)).fire_due(clock.now()) != START + 120:  # noqa: ASYNC110
                await asyncio.sleep(0.01)

        await asyncio.gather(fire(), fire(), fire())
        jobs = await store.queue("report").jobs()
        assert sorted(job.payload for job in jobs) == [b'{"customer":%d}' % n for n in range(10)]

    async def test_a_sleeping_worker_sees_a_new_schedule(self, app, report, runs, clock, store):
        """A worker is idle, and the only schedule is due just once a year. A second schedule, due
        in five seconds, is then saved. The worker notices the new schedule and runs its job on
        time.
        """
        await report.bind(1).schedule("late", every=365 * DAY)
        async with running(app):
            await until(lambda: Records(store).get("options/report"))
            await asyncio.to_thread(report.bind(2).schedule_sync, "soon", every=5)
            await clock.advance(5)
            await until(lambda: runs)
        assert runs == [(2, 5)]

    @pytest.mark.slow
    async def test_worker_of_only_a_named_queue_fires_schedules(self, store, clock):
        """A saved schedule sends its jobs to the named queue "urgent", which is not the default
        queue of any task. A worker that serves only "urgent" fires the schedule and runs its job.
        """
        app, ran = App(store, queues=["urgent"], grace=0), asyncio.Event()

        @app.task(name="t")
        async def task() -> None:
            ran.set()

        await task.using(queue="urgent").bind().schedule("n", every=60)
        await clock.advance(60)
        async with running(app, queues=["urgent"]):
            await ran.wait()

    async def test_schedule_accepts_a_uuid_as_its_group(self, app, report, runs):
        """A task is scheduled to run every minute, with a `UUID` object instead of a string as its
        `group` option. The schedule is accepted, and its job runs a minute later.
        """
        await report.using(group=UUID(int=7)).bind(1).schedule("n", every=60)
        await drain(app, advance=60)
        assert runs == [(1, 60)]

    async def test_job_gets_the_options_and_headers_from_the_save(self, store, clock):
        """A task call with a named queue, a priority and an expiry is saved as a schedule, and an
        `on_enqueue` hook adds a header during the save. The job that the schedule later enqueues
        has those options and that header.
        """
        tenant = contextvars.ContextVar("tenant", default="nobody")
        app = App(store, queues=["slow"], on_enqueue=[lambda _, h: h.update(who=tenant.get())])
        task = app.task(name="t")(lambda: None)
        options = {"queue": "slow", "priority": 3, "expires": timedelta(hours=1)}
        token = tenant.set("acme")
        await task.using(unique_key=UUID(int=1), **options).bind().schedule("n", every=60)
        tenant.reset(token)
        for _ in range(2):
            await clock.advance(60)
            await ScheduleRunner(Records(store), [task._task]).fire_due(clock.now())
        (job,) = await store.queue("t@slow").jobs()
        assert (job.priority, job.expires_at, job.headers["who"]) == (3, START + 60 + HOUR, "acme")

    async def test_a_broken_schedule_stops_no_other(self, app, report, runs, store, caplog):
        """Two task schedules are due, and one uses a named queue that the App no longer declares.
        The worker logs that it cannot fire that schedule, and still runs the other schedule's job.
        """
        former = App(store, queues=["gone"]).task(name="report")(lambda customer: customer)
        await former.using(queue="gone").bind(1).schedule("broken", every=60)
        await report.bind(2).schedule("fine", every=60)
        await drain(app, advance=60)
        assert runs == [(2, 60)]
        assert "cannot fire schedule 'broken': task 'report': unknown queue 'gone'" in caplog.text

    async def test_schedule_list_can_be_filtered_and_limited(self, app, report):
        """Schedules named "a-1", "a-2", "a-3" and "b" are saved. `App.schedules(prefix="a-",
        after="a-1")` returns "a-2" and "a-3", and `App.schedules(limit=2)` returns "a-1" and "a-2".
        A prefix with characters that are not allowed in names gives an empty list.
        """
        for name in ("a-1", "a-2", "a-3", "b"):
            await report.bind(1).schedule(name, every=60)

        async def names(**options):
            return [each.name for each in await app.schedules(**options)]

        assert await names(prefix="a-", after="a-1") == ["a-2", "a-3"]
        assert await names(limit=2) == ["a-1", "a-2"]
        assert await names(prefix="\ud800\0") == []

    async def test_schedule_fires_in_a_copied_store(self, app, report, runs, store, clock):
        """A store with a task schedule is copied with `copy_store`. A worker that runs on the copy
        fires the schedule on time.
        """
        await report.bind(1).schedule("n", every=60)
        async with MemStore(clock=clock) as target:
            await copy_store(store, target)
            with app.use_store(target):
                await drain(app, advance=120)
        assert runs == [(1, 60), (1, 120)]

    @pytest.mark.parametrize("saves_another", [False, True])
    async def test_schedule_copied_from_a_clock_that_ran_ahead_fires(
        self, saves_another, app, report, runs, store, clock
    ):
        """A schedule is saved in a store whose clock is ten days ahead. That store is copied to one
        with the correct time. In the copy, the schedule fires every minute from now on, instead of
        waiting ten days.
        """
        await clock.advance(10 * DAY)
        await report.bind(1).schedule("n", every=60)
        async with MemStore(clock=ManualClock(START)) as target:
            await copy_store(store, target)
            with app.use_store(target):
                if saves_another:
                    await report.bind(2).schedule("other", every=DAY * 100)
                await drain(app, advance=120)
        assert runs == [(1, 60), (1, 120)]


@pytest.mark.parametrize("url", SHARED_ENGINES[1:], indirect=True)
async def test_an_open_transaction_delays_only_its_schedules(store, clock):
    """Schedules A, B and C are due. An open transaction is changing A, and has enqueued a job with
    the unique key that B's jobs use. A worker enqueues only C's run, without blocking. After the
    commit, it enqueues A's run, and skips B's run as a duplicate.
    """
    task = App(store).task(name="t")(lambda number: number)
    await task.bind(1).schedule("changing", every=60)
    await task.using(unique_key=1).bind(2).schedule("keyed", every=60)
    await task.bind(3).schedule("free", every=60)
    await clock.advance(60)
    runner = ScheduleRunner(Records(store), [task._task])
    async with store.transaction() as tx:
        await task.bind(4).schedule("changing", every=60, tx=tx)
        await task.using(unique_key=1, tx=tx).enqueue(5)
        assert await asyncio.create_task(runner.fire_due(clock.now())) == clock.now()
        await counts(store.queue("t"), ready=1)
    assert await runner.fire_due(clock.now()) == START + 120
    payloads = sorted(job.payload for job in await store.queue("t").jobs())
    assert payloads == [b'{"number":%d}' % n for n in (3, 4, 5)]
