"""Periodic tasks across deploys, rollbacks and downtime, on every engine.

The tests call the worker's scheduling step themselves, to choose the order of several workers.
"""

import json

import pytest

from alkstore_core import ManualClock
from alkstore_core._execution.scheduling.firing import ScheduleRunner
from alkstore_core._store.records import Records, record
from alkstore_core._tasks.definition.definition import Definition
from alkstore_core.fleet import Fleet

MINUTE, HOUR, DAY = 60, 3600, 86_400
START = 1_799_150_400
"""5 January 2027, 12:00 UTC."""

NIGHTLY = {"cron": "0 3 * * *"}
MONTHLY = {"cron": "0 3 1 * *"}


@pytest.fixture
def clock():
    """The store's clock."""
    return ManualClock(START)


def _bill():
    pass


class Process:
    """The scheduling of one worker process."""

    def __init__(self, store, **options):
        task = Definition(_bill, {"name": "bill", **options})
        self.store, self.runner = store, ScheduleRunner(Records(store), [task], periodic=[task])

    async def check(self):
        """Enqueue what is due, and return the new jobs' times in seconds after the start."""
        await self.runner.fire_due(await self.store.now())
        queue = self.store.queue("bill")
        claimed = await queue.claim_batch("test", 100)
        for handle in claimed:
            await handle.ack()
        return sorted(int(h.job.headers["alkstore-scheduled-at"]) - START for h in claimed)


@pytest.mark.parametrize(
    "between",
    [MONTHLY, {**NIGHTLY, "timezone": "Asia/Tokyo"}, {"every": 365 * DAY}, {}],
    ids=["expression", "time zone", "interval", "removed"],
)
async def test_restored_schedule_starts_from_now(store, clock, between):
    """A deploy changes or removes a periodic task's nightly schedule, and ten days later another
    deploy restores it. No runs are enqueued for those ten nights, and the next night's run is
    enqueued on time.
    """
    await Process(store, **NIGHTLY).check()
    await Process(store, **between).check()
    await clock.advance(10 * DAY)
    for _ in range(2):
        assert await Process(store, **NIGHTLY, catch_up=5).check() == []
    await clock.advance(15 * HOUR)
    assert await Process(store, **NIGHTLY, catch_up=5).check() == [10 * DAY + 15 * HOUR]


async def test_quick_rollback_does_not_catch_up(store, clock):
    """A periodic task runs every ten seconds. A deploy makes it monthly, and is rolled back 35
    seconds later. The runs that the original schedule would have had in those 35 seconds are not
    enqueued.
    """
    await Process(store, every=10).check()
    await Process(store, **MONTHLY).check()
    await clock.advance(35)
    assert await Process(store, every=10, catch_up=5).check() == []


async def test_changed_schedule_catches_up_only_since_the_change(store, clock):
    """A deploy changes a periodic task from monthly to nightly, and then no worker runs for two
    days. The next worker enqueues the runs of those two nights, and none for the nights before the
    deploy.
    """
    await Process(store, **MONTHLY).check()
    await clock.advance(3 * DAY)
    await Process(store, **NIGHTLY).check()
    await clock.advance(2 * DAY)
    missed = await Process(store, **NIGHTLY, catch_up=9).check()
    assert missed == [3 * DAY + 15 * HOUR, 4 * DAY + 15 * HOUR]


@pytest.mark.parametrize("order", [1, -1])
@pytest.mark.parametrize(
    ("new", "minutes"), [({"every": 180}, [2, 3, 4, 6, 8, 9, 10]), ({}, [2, 4, 6, 8, 10])]
)
async def test_two_versions_side_by_side(store, clock, new, minutes, order):
    """During a deploy, one worker has a periodic task's old schedule and another has the new one.
    The task runs at the times of both schedules, and only once at a time that is in both.
    """
    processes, runs = [Process(store, every=120), Process(store, **new)][::order], []
    await clock.advance(5)
    for _ in range(11):
        for process in processes:
            runs += await process.check()
        await clock.advance(MINUTE)
    assert runs == [minute * MINUTE for minute in minutes]


async def test_old_worker_enqueues_a_run_missed_in_an_outage_during_a_deploy(store, clock):
    """During a deploy, an old worker has a nightly schedule for a task, and a new worker has a
    monthly one. An outage keeps both from firing schedules for a day. Afterwards the old worker
    still enqueues the nightly run that it missed.
    """
    old, new = Process(store, **NIGHTLY), Process(store, **MONTHLY)
    await old.check()
    await new.check()
    await clock.advance(DAY)
    assert (await new.check(), await old.check()) == ([], [15 * HOUR])


async def test_frozen_worker_does_not_catch_up_on_a_replaced_schedule(store, clock):
    """A worker that has a nightly schedule for a task freezes for three days. Meanwhile a newer
    worker has a monthly schedule for that task. When the frozen worker resumes, it does not enqueue
    the nightly runs that it missed.
    """
    old, new = Process(store, **NIGHTLY), Process(store, **MONTHLY)
    await old.check()
    for _ in range(3):
        await new.check()
        await clock.advance(DAY)
    assert await old.check() == []


async def test_replaced_schedule_stays_in_the_record_for_a_few_minutes(store, clock):
    """Each periodic task has a database record that lists the task's schedules. A deploy changes a
    task from nightly to monthly. For the next seven minutes, the record lists both schedules. After
    that, it lists only one.
    """

    async def known():
        return len(json.loads((await Records(store).get("periodic/bill")).value)["since"])

    await Process(store, **NIGHTLY).check()
    new, counts = Process(store, **MONTHLY), []
    for _ in range(8):
        await new.check()
        counts.append(await known())
        await clock.advance(MINUTE)
    assert counts == [2] * 7 + [1]


@pytest.mark.parametrize(("latest", "runs"), [(NIGHTLY, [15 * HOUR]), (MONTHLY, [])])
async def test_only_the_latest_schedule_in_a_0_2_record_catches_up(store, clock, latest, runs):
    """Release 0.2 stored a record that lists a periodic task's nightly and monthly schedules, and
    marks one as the latest. After a day of downtime, a worker whose code has the nightly schedule
    starts. It enqueues the missed nightly run only if that schedule is marked as the latest.
    """
    since = {f"{each['cron']} (UTC)": START for each in (NIGHTLY, MONTHLY)}
    state = {"last": START, "since": since, "spec": f"{latest['cron']} (UTC)", "listed": True}
    await Records(store).replace(None, record("periodic/bill", state))
    await clock.advance(DAY)
    assert await Process(store, **NIGHTLY).check() == runs


async def test_task_without_its_schedule_is_unlisted(store):
    """`Fleet.periodic` stops listing a task when a deploy removes its schedule, and lists it again
    when the schedule is restored.
    """
    listed = []
    for options in (NIGHTLY, {}, NIGHTLY):
        await Process(store, **options).check()
        listed.append(len(await Fleet(store).periodic()))
    assert listed == [1, 0, 1]


async def test_run_periodic_uses_the_latest_declared_queue(store):
    """`Fleet.run_periodic` enqueues a job of a periodic task on demand. Three deploys in turn give
    the task the named queue "mail", then "urgent", then none. After each deploy, `run_periodic`
    puts its job in the queue that this deploy declared.
    """
    for queue, name in (("mail", "bill@mail"), ("urgent", "bill@urgent"), (None, "bill")):
        await Process(store, **NIGHTLY, queue=queue).check()
        job_id = await Fleet(store).run_periodic("bill")
        assert [job.id for job in await store.queue(name).jobs()] == [job_id]
