"""`Store.schedule` and `run_schedules`: firing, leader election and failures."""

import asyncio

import attrs
import pytest
from dict_engine import DictEngine, asleep, until

from alkstore_core import (
    Closed,
    CodecError,
    DatabaseError,
    InvalidSpec,
    JobState,
    LeadershipLost,
    Schedule,
    ScheduleOpts,
    StopToken,
    Store,
)
from alkstore_core._store import scheduler as scheduler_module


class Running:
    """A call of `run_schedules` that is running in a task."""

    def __init__(self, store):
        self.stop = StopToken()
        self.task = asyncio.create_task(store.run_schedules(self.stop))

    async def end(self):
        """Stop the scheduler and wait for it to end."""
        self.stop.stop()
        return await self.task


@pytest.fixture
async def run(store):
    """Return a function that starts a scheduler, which is stopped when the test ends."""
    runners = []

    def start(on=store):
        runners.append(Running(on))
        return runners[-1]

    yield start
    for runner in runners:
        runner.stop.stop()
    await asyncio.gather(*(r.task for r in runners), return_exceptions=True)


def fired(engine, queue="q"):
    """How many jobs were fired so far."""
    return sum(job.queue == queue for job in engine.data.jobs.values())


async def leading(engine):
    """Wait until a scheduler is the leader and has read the schedules."""
    await until(lambda: engine.data.leases and "list_schedules" in engine.calls)


async def test_schedule_is_stored_and_returned(store):
    """`Store.schedule` stores a new schedule and returns it, with its first run one interval from
    now. `Store.schedules` then lists the same schedule.
    """
    opts = ScheduleOpts(priority=2, expires=9, headers={"a": "b"})
    schedule = await store.schedule("nightly", "@every  2m", "q", {"n": 1}, opts)

    expected = Schedule(
        name="nightly",
        spec="@every  2m",
        queue="q",
        payload=b'{"n":1}',
        priority=2,
        max_attempts=None,
        expires=9,
        headers={"a": "b"},
        next_fire_at=1_120,
    )
    assert expected == schedule
    assert [expected] == await store.schedules()


async def test_updating_a_schedule_keeps_its_next_run_unless_the_spec_changes(clock, store):
    """Calling `Store.schedule` with the name of an existing schedule updates that schedule's queue
    and payload. If the spec, such as `@every 60s`, is the same text as before, the next run time is
    kept. Otherwise the next run is one interval from now.
    """
    await store.schedule("s", "@every 60s", "q", 1)
    await clock.advance(30)

    same = await store.schedule("s", "@every 60s", "other", 2)
    changed = await store.schedule("s", "@every 1m", "other", 2)

    assert ("other", b"2", 1_060) == (same.queue, same.payload, same.next_fire_at)
    assert 1_090 == changed.next_fire_at


@pytest.mark.parametrize("spec", ["", "@every", "@every 0s", "@every 5", "* * * * *", None, 5])
async def test_an_invalid_spec_is_rejected(engine, store, spec):
    """`Store.schedule` is given an invalid interval spec, such as `@every 0s`. It raises
    `InvalidSpec` and stores no schedule.
    """
    with pytest.raises(InvalidSpec):
        await store.schedule("s", spec, "q", 1)

    assert {} == engine.data.schedules


async def test_a_non_json_payload_is_rejected(engine, store):
    """`Store.schedule` raises `CodecError` for a payload that is not JSON and stores nothing."""
    with pytest.raises(CodecError):
        await store.schedule("s", "@every 1s", "q", {1})

    assert {} == engine.data.schedules


async def test_unschedule_reports_whether_it_deleted(store):
    """`Store.unschedule` deletes an existing schedule and returns `True`. A second call with the
    same name returns `False`.
    """
    await store.schedule("s", "@every 1s", "q", 1)

    assert [True, False] == [await store.unschedule("s"), await store.unschedule("s")]


async def test_a_due_schedule_enqueues_nothing_without_a_scheduler(clock, engine, store):
    """A schedule is stored and comes due, but nothing calls `run_schedules`. No job is enqueued."""
    await store.schedule("s", "@every 1s", "q", 1)
    await clock.advance(10)

    assert 0 == fired(engine)


async def test_a_schedule_enqueues_one_job_per_interval(clock, engine, store, run):
    """While `run_schedules` is running, a schedule with a 10-second interval enqueues one job every
    10 seconds. Options that were set on the schedule, such as `max_attempts`, apply to its job. The
    job's other options have their default values.
    """
    await store.schedule("s", "@every 10s", "q", {"n": 1}, ScheduleOpts(max_attempts=7, expires=5))
    run()
    await leading(engine)
    await asleep(clock, 1_010)
    assert 0 == fired(engine)

    await clock.advance(10)
    await until(lambda: fired(engine) == 1)

    job = await store.queue("q").get_job(1)
    assert (b'{"n":1}', JobState.PENDING, 1_010) == (job.payload, job.state, job.run_at)
    assert (7, 1_015, 300, 5) == (
        job.max_attempts,
        job.expires_at,
        job.visibility_timeout_s,
        job.backoff_base_s,
    )
    await asleep(clock, 1_020)
    await clock.advance(10)
    await until(lambda: fired(engine) == 2)


async def test_at_most_64_missed_runs_are_enqueued(clock, engine, store, run):
    """A schedule has missed 105 runs by the time `run_schedules` starts. Only 64 jobs are enqueued
    for it, and its next run moves into the future. Another schedule has missed 10 runs, and gets
    all 10 jobs.
    """
    await store.schedule("few", "@every 10s", "few", 1)
    await store.schedule("many", "@every 1s", "many", 1)
    await clock.advance(105)
    run()

    await until(lambda: fired(engine, "many"))

    assert 10 == fired(engine, "few")
    assert 64 == fired(engine, "many")
    assert [1_110, 1_106] == [s.next_fire_at for s in await store.schedules()]


async def test_a_scheduled_job_wakes_the_listeners_of_its_queue(clock, engine, store, run):
    """A caller is listening for changes to a queue with `wakes()`. When a schedule comes due and
    `run_schedules` enqueues its job on that queue, the caller receives a wake.
    """
    await store.schedule("s", "@every 10s", "q", 1)
    async with store.queue("q").wakes() as wakes:
        run()
        await asleep(clock, 1_010)
        await clock.advance(10)

        assert "q" == (await wakes.recv()).channel


async def test_a_new_schedule_wakes_the_sleeping_scheduler(clock, engine, store, run):
    """While `run_schedules` is sleeping for 20 seconds, a schedule that is due in one second is
    added. Its job is enqueued after that one second.
    """
    run()
    await asleep(clock, 1_020)

    await store.schedule("s", "@every 1s", "q", 1)
    await asleep(clock, 1_001)
    await clock.advance(1)

    await until(lambda: fired(engine) == 1)


async def test_stopping_the_scheduler_releases_its_lock(engine, store, run):
    """`run_schedules` holds a lock so that only one scheduler is active. When its `StopToken` is
    stopped, `run_schedules` releases that lock and returns `None`.
    """
    runner = run()
    await leading(engine)
    assert "__alkstore_scheduler" == (await store.locks())[0].name

    assert None is await runner.end()

    assert [] == await store.locks()


async def test_an_already_stopped_scheduler_returns_at_once(engine, store):
    """`run_schedules` is called with a `StopToken` that is already stopped. It returns without
    trying to take the lock that makes it the active scheduler.
    """
    stop = StopToken()
    stop.stop()

    assert None is await store.run_schedules(stop)

    assert "acquire" not in engine.calls


async def test_cancelling_the_scheduler_releases_its_lock(engine, store, run):
    """`run_schedules` holds a lock so that only one scheduler is active. When its asyncio task is
    cancelled, it releases that lock and raises `CancelledError`.
    """
    runner = run()
    await leading(engine)
    runner.task.cancel()

    with pytest.raises(asyncio.CancelledError):
        await runner.task
    assert {} == engine.data.leases


async def test_a_second_scheduler_waits_and_then_takes_over(clock, engine, store, run):
    """Two `run_schedules` calls share a store, and only the one that holds the scheduler lock is
    active. The second waits while the first holds that lock, and takes the lock when the first
    stops.
    """
    first = run()
    await leading(engine)
    second = run()
    await until(lambda: "list_locks" in engine.calls)
    token = engine.data.leases["__alkstore_scheduler"].token

    await first.end()

    await until(lambda: engine.data.leases)
    assert engine.data.leases["__alkstore_scheduler"].token > token
    await second.end()


async def test_standby_takes_over_when_the_lease_expires(clock, engine, store, run):
    """A scheduler must hold a lock to enqueue jobs, and a crashed scheduler still holds that lock.
    A new scheduler enqueues nothing until that lock has expired. It then enqueues the runs that
    were missed in the meantime.
    """
    await engine.auto.acquire("__alkstore_scheduler", "dead", 60)
    await store.schedule("s", "@every 10s", "q", 1)
    run()
    await asleep(clock, 1_060)
    await clock.advance(60)
    assert 0 == fired(engine)
    await asleep(clock, 1_061)
    await clock.advance(1)

    await until(lambda: fired(engine) == 6)


async def test_an_idle_scheduler_renews_its_lock_every_20_seconds(clock, engine, store, run):
    """`run_schedules` holds a lock with a 60-second lease, so that only one scheduler is active.
    Even with no schedules to run, it renews that lock every 20 seconds.
    """
    run()
    for due in range(1_020, 1_200, 20):
        await asleep(clock, due)
        await clock.advance(20)
    await asleep(clock, 1_200)

    assert 1_240 == engine.data.leases["__alkstore_scheduler"].expires_at


async def test_lost_lease_raises_and_fires_nothing(clock, engine, store, run):
    """`run_schedules` holds a lock so that only one scheduler is active. While it sleeps, the clock
    jumps past both a schedule's run time and the lock's expiry. `run_schedules` then raises
    `LeadershipLost` and enqueues no job.
    """
    await store.schedule("s", "@every 10s", "q", 1)
    runner = run()
    await asleep(clock, 1_010)
    await clock.advance(61)

    with pytest.raises(LeadershipLost):
        await runner.task
    assert 0 == fired(engine)


async def test_lease_lost_between_renewal_and_firing_fires_nothing(clock, engine, store, run):
    """`run_schedules` holds a lock so that only one scheduler is active. It is about to enqueue a
    due job, but beginning a transaction takes so long that the lock expires. `run_schedules` raises
    `LeadershipLost` and enqueues nothing.
    """
    await store.schedule("s", "@every 10s", "q", 1)
    runner = run()
    await asleep(clock, 1_010)
    gate = engine.hold("before", "begin")
    await clock.advance(10)
    await gate.reached.wait()
    await clock.advance(61)
    gate.open()

    with pytest.raises(LeadershipLost):
        await runner.task
    assert 0 == fired(engine)
    assert set() == engine.open_transactions


async def test_a_run_fired_by_another_scheduler_is_not_fired_again(clock, engine, store, run):
    """A scheduler is about to enqueue a due run, but finds that the schedule has meanwhile moved on
    to its next run time, as if another scheduler had been faster. It enqueues no job.
    """
    schedule = await store.schedule("s", "@every 10s", "q", 1)
    run()
    await asleep(clock, 1_010)
    gate = engine.hold("before", "advance")
    await clock.advance(10)
    await gate.reached.wait()
    (tx,) = engine.open_transactions
    tx.mine.schedules["s"] = attrs.evolve(schedule, next_fire_at=1_020)
    gate.open()

    await asleep(clock, 1_020)
    assert 0 == fired(engine)


async def test_a_payload_changed_just_before_a_run_is_used_for_that_run(clock, engine, store, run):
    """`run_schedules` has found that a schedule is due. The schedule's payload changes just before
    the transaction that enqueues the job begins. The job gets the new payload.
    """
    await store.schedule("s", "@every 10s", "q", "old")
    run()
    await asleep(clock, 1_010)
    gate = engine.hold("before", "begin")
    await clock.advance(10)
    await gate.reached.wait()
    schedule = engine.data.schedules["s"]
    engine.data.schedules["s"] = attrs.evolve(schedule, payload=b'"new"')
    gate.open()
    await until(lambda: fired(engine) == 1)

    assert b'"new"' == engine.data.jobs[1].payload


async def test_an_invalid_stored_schedule_does_not_stop_the_others(
    clock, engine, store, run, caplog
):
    """A store has three schedules: one is valid, one has an invalid spec, and one has an invalid
    queue name. `run_schedules` logs each invalid schedule only once, and keeps enqueuing jobs for
    the valid one.
    """
    good = await store.schedule("good", "@every 10s", "q", 1)
    engine.data.schedules["cron"] = attrs.evolve(good, name="cron", spec="* * * * *")
    engine.data.schedules["evil"] = attrs.evolve(good, name="evil", queue="__alkstore_outbox:o")
    run()
    await asleep(clock, 1_010)
    for due in (1_020, 1_030):
        await clock.advance(10)
        await asleep(clock, due)

    assert 2 == len(engine.data.jobs)
    assert 1 == caplog.text.count("'cron'")
    assert 1 == caplog.text.count("'evil'")


async def test_a_failing_schedule_does_not_stop_the_others(
    clock, engine, store, run, caplog, monkeypatch
):
    """Three schedules come due at once, and the database rejects the job of one of them.
    `run_schedules` logs that error, and still enqueues the jobs of the other two.
    """
    for name in ("a", "b", "c"):
        await store.schedule(name, "@every 10s", name, 1)
    insert = type(engine.auto).insert_jobs

    async def fail_b(self, queue, *args, **kwargs):
        if queue == "b":
            raise DatabaseError("disk full")
        return await insert(self, queue, *args, **kwargs)

    monkeypatch.setattr(type(engine.auto), "insert_jobs", fail_b)
    run()
    await asleep(clock, 1_010)
    await clock.advance(10)

    await until(lambda: fired(engine, "a") == 1 and fired(engine, "c") == 1)
    await until(lambda: "'b' did not fire: disk full" in caplog.text)
    assert [1_020, 1_010, 1_020] == [s.next_fire_at for s in await store.schedules()]


async def test_a_short_outage_does_not_stop_the_scheduler(clock, engine, store, run, monkeypatch):
    """`run_schedules` holds a lock so that only one scheduler is active. A schedule comes due, and
    renewing that lock fails three times with a database error. `run_schedules` keeps running and
    still enqueues the schedule's job.
    """
    monkeypatch.setattr(scheduler_module, "RETRY_S", 0.001)
    await store.schedule("s", "@every 10s", "q", 1)
    runner = run()
    await asleep(clock, 1_010)
    engine.faults["renew"] += [DatabaseError("connection lost")] * 3
    async with store.queue("q").wakes() as wakes:
        await clock.advance(10)
        await wakes.recv()

    assert 1 == fired(engine)
    assert not runner.task.done()


async def test_a_long_outage_raises_leadership_lost(clock, engine, store, run, monkeypatch):
    """`run_schedules` holds a lock so that only one scheduler is active. Its database queries then
    keep failing for longer than that lock's lease. It raises `LeadershipLost`, with the
    `DatabaseError` as the cause.
    """
    monkeypatch.setattr(scheduler_module, "LEASE_S", 0)
    monkeypatch.setattr(scheduler_module, "RETRY_S", 0)
    engine.faults["list_schedules"] += [DatabaseError("connection lost")] * 100

    with pytest.raises(LeadershipLost) as caught:
        await run().task
    assert isinstance(caught.value.__cause__, DatabaseError)


async def test_a_scheduler_that_keeps_failing_to_take_its_lock_raises(
    engine, store, run, monkeypatch
):
    """`run_schedules` must take a lock before it enqueues jobs, but every try fails with a
    `DatabaseError`. It retries for a limited time, and then raises that error.
    """
    monkeypatch.setattr(scheduler_module, "LEASE_S", 0)
    monkeypatch.setattr(scheduler_module, "RETRY_S", 0)
    engine.faults["acquire"] += [DatabaseError("connection lost")] * 100

    with pytest.raises(DatabaseError, match="connection lost"):
        await run().task


async def test_closing_the_store_ends_the_scheduler_and_releases_its_lock(clock):
    """`run_schedules` holds a lock so that only one scheduler is active. Closing the store while it
    runs releases that lock, and makes `run_schedules` raise `Closed`.
    """
    engine = DictEngine(clock)
    async with Store(engine) as store:
        runner = Running(store)
        await leading(engine)

    with pytest.raises(Closed):
        await runner.task
    assert {} == engine.data.leases
    assert "close" == engine.calls[-1]


async def test_runner_leaves_no_asyncio_task_after_run_schedules_ends(engine, store):
    """`run_schedules` is started and then stopped. Afterwards, none of the asyncio tasks that it
    started is still running, and it no longer listens for notifications.
    """
    before = asyncio.all_tasks()
    runner = Running(store)
    await leading(engine)
    await runner.end()

    await until(lambda: asyncio.all_tasks() == before)
    assert {} == engine.signals._topics


async def test_runner_waits_for_the_write_lock(clock, engine, store, run):
    """A schedule comes due while an open transaction holds the store's write lock. `run_schedules`
    waits, and enqueues the schedule's job after that transaction ends.
    """
    await store.schedule("s", "@every 10s", "q", 1)
    run()
    await asleep(clock, 1_010)
    async with store.begin_tx():
        await clock.advance(10)
        await until(lambda: store._runtime.slot._queue)
        assert 0 == fired(engine)

    await until(lambda: fired(engine) == 1)


async def test_runner_inside_a_transaction_is_rejected(store):
    """An asyncio task opens a transaction and then calls `run_schedules`. The call raises
    `DatabaseError`, because it would wait forever for the write lock that the transaction holds.
    """
    async with store.begin_tx():
        with pytest.raises(DatabaseError, match="run it in another task"):
            await store.run_schedules(StopToken())


async def test_close_does_not_wait_for_a_scheduler_blocked_by_a_transaction(clock):
    """`run_schedules` is waiting for the write lock, which an open transaction holds. `Store.close`
    still returns, and both `run_schedules` and the transaction's `commit` then raise `Closed`.
    """
    engine = DictEngine(clock)
    store = Store(engine)
    await store.open()
    tx = await store.begin_tx()
    runner = Running(store)
    await until(lambda: store._runtime.slot._queue)

    await store.close()

    with pytest.raises(Closed):
        await runner.task
    with pytest.raises(Closed):
        await tx.commit()
