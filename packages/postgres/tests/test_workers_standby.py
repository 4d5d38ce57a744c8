"""Many idle workers take turns, and no job depends on the worker that is on duty."""

import asyncio
import contextlib
from collections import Counter

import pytest
from waiting import until

from alkstore_core import EnqueueOpts, StopToken
from alkstore_core._store.records import Records
from alkstore_core._worker.jobs import intake, rotation, standby
from alkstore_core.worker import App, Worker
from alkstore_postgres import PostgresStore
from alkstore_postgres._notify.signals import PostgresSignals

pytestmark = pytest.mark.slow

CROWD = rotation.FEW + 2
NEVER = 3600.0


class Fleet:
    """Workers with a store each. The attributes of `standby` decide which timeouts can fire."""

    def __init__(self, url, stack):
        self.url, self.stack = url, stack
        self.members, self.stops, self.started = [], {}, []
        self.claims, self.sent = Counter(), []
        self.finish = asyncio.Event()
        self.finish.set()

    async def handle(self, payload):
        self.started.append(payload)
        await self.finish.wait()

    async def add(self, count, run=None):
        for _ in range(count):
            store = await self.stack.enter_async_context(PostgresStore(self.url))
            stop = self.stops[store._runtime] = StopToken()
            work = (
                run(store, stop)
                if run
                else Worker(store, "q", self.handle, concurrency=1).run(stop)
            )
            self.stack.push_async_callback(asyncio.wait_for, asyncio.create_task(work), 30)
            self.stack.callback(stop.stop)
            self.stack.callback(self.finish.set)
        await until(lambda: len(self.members) == len(self.stops))

    async def settled(self):
        """Wait until all know each other and have no work. Return the one on duty."""
        members = self.members

        def is_busy(each):
            return (
                each._deferred
                or each._in_flight
                or each._rounds is not None
                or each._intake.has_backlog()
                or each._intake._slots.running
                or len(each._rotation.others) < len(members) - 1
                or len(each._runtime.queue_wakes._forwarders) < len(each._queues)
            )

        def is_settled():
            if any(map(is_busy, members)):
                return False
            if {each._rotation.rank for each in members} == set(range(len(members))):
                return True
            # Ranks that were counted before all had met are corrected by the next report.
            members[0]._owe()
            return False

        await until(is_settled)
        return next(each for each in members if each._rotation.rank == 0)


@pytest.fixture
async def fleet(store, postgres_url, monkeypatch):
    """A fleet in which no timeout ends a standby, unless the test allows it."""
    async with contextlib.AsyncExitStack() as stack:
        fleet = Fleet(postgres_url, stack)
        run, claim_many, send = standby.Standby.run, intake.claim_many, PostgresSignals.send

        def running(self):
            fleet.members.append(self)
            return run(self)

        def claiming(runtime, *rest):
            fleet.claims[runtime] += 1
            return claim_many(runtime, *rest)

        def sending(self, group, message):
            fleet.sent.append(message.split()[0])
            send(self, group, message)

        monkeypatch.setattr(standby.Standby, "run", running)
        monkeypatch.setattr(intake, "claim_many", claiming)
        monkeypatch.setattr(PostgresSignals, "send", sending)
        monkeypatch.setattr(standby, "WELCOME_S", 0.01)
        for name in ("SILENCE_S", "HEARTBEAT_S"):
            monkeypatch.setattr(standby, name, NEVER)
        for name in ("STEP_S", "LONGEST_S"):
            monkeypatch.setattr(rotation, name, NEVER)
        yield fleet


def freeze(member):
    """Make a worker neither claim nor report, as if its process were stopped or killed."""
    member._intake.unread.add("frozen")
    member._send = lambda *_: None


def allow_timeouts(monkeypatch):
    """Let a deferred wake end the standby."""
    monkeypatch.setattr(rotation, "LONGEST_S", 0.01)


# A notification that arrives late, while its job is running, rightly passes the duty on.
@pytest.mark.realtime
@pytest.mark.parametrize("kind", ["handler", "tasks"])
async def test_only_the_worker_on_duty_claims(fleet, store, monkeypatch, kind):
    """Many idle workers serve the same queues. They choose one worker to be "on duty" and watch for
    jobs on behalf of the rest. When jobs arrive one at a time, only the worker on duty tries to
    claim them.
    """
    monkeypatch.setattr(standby, "BUSY_S", NEVER)
    monkeypatch.setattr(standby, "BUSY_ROUNDS", 1000)

    def app_on(store):
        app = App(store)

        async def handle(payload):
            await fleet.handle(payload)

        return app, [app.task(handle, name=f"t{n}") for n in range(5)]

    def run_app(store, stop):
        return app_on(store)[0].run(stop=stop, signals=False)

    await fleet.add(CROWD, run_app if kind == "tasks" else None)
    targets = app_on(store)[1] if kind == "tasks" else [store.queue("q")] * 5
    on_duty = await fleet.settled()
    fleet.claims.clear()
    for number, target in enumerate(targets):
        await target.enqueue(number)
        await until(lambda number=number: number in fleet.started)
        assert await fleet.settled() is on_duty
    assert set(fleet.claims) == {on_duty._runtime}
    for each in fleet.members:
        assert each._runtime.queue_wakes.is_on_standby() == (each is not on_duty)


async def test_a_few_workers_do_not_take_turns(fleet, store):
    """In a large pool, idle workers exchange messages to take turns at watching for jobs. With only
    a few workers, they take no turns: the only messages are the "hello" with which each announces
    itself. A newly enqueued job still runs.
    """
    await fleet.add(rotation.FEW)
    await until(lambda: all(len(m._rotation.others) == rotation.FEW - 1 for m in fleet.members))
    await store.queue("q").enqueue(1)
    await until(lambda: fleet.started)
    assert set(fleet.sent) == {"hello"}
    assert {each._rotation.rank for each in fleet.members} == {None}


@pytest.mark.parametrize("together", [False, True])
async def test_long_jobs_reach_every_worker(fleet, store, together):
    """Among many idle workers with one slot each, only one at a time watches for jobs. As many
    long-running jobs arrive as there are workers, one by one or together. The jobs spread out so
    that every worker runs exactly one.
    """
    await fleet.add(CROWD)
    await fleet.settled()
    fleet.finish.clear()
    for batch in [range(CROWD)] if together else [[n] for n in range(CROWD)]:
        await store.queue("q").enqueue_many(list(batch))
        await until(lambda batch=batch: set(batch) <= set(fleet.started))
    assert [each._intake._slots.running for each in fleet.members] == [1] * CROWD


async def test_others_claim_for_a_frozen_worker(fleet, store, monkeypatch):
    """Among many idle workers, one watches for jobs on behalf of the rest. When that worker
    freezes, another runs a newly enqueued job after a short timeout.
    """
    await fleet.add(CROWD)
    freeze(await fleet.settled())
    allow_timeouts(monkeypatch)
    await store.queue("q").enqueue(1)
    await until(lambda: fleet.started)


async def test_another_worker_runs_a_due_job_when_the_watching_worker_freezes(
    fleet, store, sql, monkeypatch
):
    """Among many idle workers, one watches for jobs on behalf of the rest. When that worker
    freezes, another runs a delayed job that has come due, although no notification announces it.
    """
    await fleet.add(CROWD)
    await store.queue("q").enqueue(1, EnqueueOpts(delay=3600))
    freeze(await fleet.settled())
    await sql.execute("UPDATE alkstore.__alkstore_jobs SET run_at = 0")
    allow_timeouts(monkeypatch)
    monkeypatch.setattr(standby, "SILENCE_S", 0.05)
    for each in fleet.members:
        each._set_timer()
    await until(lambda: fleet.started)


async def test_a_stopping_worker_passes_the_duty_on(fleet, store):
    """Among many idle workers, one watches for jobs on behalf of the rest. When that worker stops,
    another takes over and runs the next job without waiting for a timeout.
    """
    await fleet.add(CROWD)
    leaving = await fleet.settled()
    fleet.stops[leaving._runtime].stop()
    await store.queue("q").enqueue(1)
    await until(lambda: fleet.started)


async def test_a_worker_with_other_queues_is_not_relied_on(fleet, store):
    """Many idle workers on one queue take turns to watch for jobs. A worker that serves a different
    queue takes no part in those turns, and runs a job from its own queue.
    """
    await fleet.add(CROWD)
    await fleet.settled()
    await fleet.add(1, lambda own, stop: Worker(own, "other", fleet.handle).run(stop))
    await store.queue("other").enqueue(1)
    await until(lambda: fleet.started)
    assert fleet.members[-1]._rotation.others == {}


@pytest.mark.parametrize("text", ["", "stay", "stay a z", "later a 0", "stay a 0 more"])
def test_unknown_messages_are_ignored(text):
    """Idle workers send each other messages to agree on which one watches for jobs. `Message.parse`
    returns None for such a message if it is malformed or of an unknown kind.
    """
    assert rotation.Message.parse(text) is None


async def test_a_worker_that_was_recently_on_duty_may_not_skip_its_periodic_check(store):
    """Idle workers take turns at polling the database on behalf of the others, which is called
    being "on duty". For a worker that is off duty, `can_skip_check` normally returns True, so it
    skips its own periodic poll. If that worker was on duty within the last polling interval, the
    result is False.
    """
    records, wakes = Records(store), store._runtime.queue_wakes
    wakes.stand_by(print, ["q"])
    assert records.can_skip_check(NEVER)
    wakes.stand_by(print, [])
    wakes.check_once()
    wakes.stand_by(print, ["q"])
    assert not records.can_skip_check(NEVER)
    assert records.can_skip_check(-1)
