"""Wakes by polling the tables, for stores that cannot use LISTEN."""

import asyncio

import pytest

from alkstore_core import DatabaseError, StopToken
from alkstore_core._store.process.timers import Backoff
from alkstore_core._store.records import Records, channel
from alkstore_core._store.requests import SCHEDULES
from alkstore_core.spi import Fired, Topic
from alkstore_core.sql.op import Result
from alkstore_core.support.names import RECONNECTED, SCHEDULER_LOCK
from alkstore_postgres import PostgresOpts, PostgresStore
from alkstore_postgres._notify.polling import poll
from alkstore_postgres._notify.signals import PostgresSignals

POLLING = PostgresOpts(poll_interval=0.02)
S = Topic("stream", "s")


@pytest.fixture
async def polling(postgres_url):
    """A store that does not listen."""
    async with PostgresStore(postgres_url, opts=POLLING) as store:
        yield store


@pytest.fixture
async def other(polling, postgres_url):
    """Another store on the same database."""
    async with PostgresStore(postgres_url) as store:
        yield store


class Tables:
    """A fake database for the poller, which counts the polls."""

    def __init__(self) -> None:
        self.seen = {}
        self.looks = 0
        self.failing = False

    async def look(self, topics, _since):
        self.looks += 1
        if self.failing:
            raise DatabaseError("down")
        return str(self.looks), {
            topic: what for topic, what in self.seen.items() if topic in topics
        }


@pytest.fixture
async def tables():
    """A fake database, with `PostgresSignals` that poll it."""
    tables = Tables()
    tables.signals = PostgresSignals(
        "alkstore", None, None, tables.look, poll_interval=0.002, describe="test database"
    )
    yield tables
    await tables.signals.end()


async def looked(tables, times=3):
    """Wait for `times` more polls."""
    until = tables.looks + times
    async with asyncio.timeout(10):
        while tables.looks < until:  # noqa: ASYNC110 - the interval is what is tested
            await asyncio.sleep(0.001)


async def test_a_job_from_another_store_wakes_a_polling_store(polling, other):
    """A store polls the database instead of using LISTEN, and waits on `queue.wakes`. When a second
    store enqueues a job on that queue, the first store is woken and can claim the job.
    """
    async with polling.queue("q").wakes() as wakes:
        await other.queue("q").enqueue(1)
        async with asyncio.timeout(10):
            assert "q" == (await wakes.recv()).channel
        assert 1 == (await polling.queue("q").claim_one("w")).job.payload_as(int)


async def test_a_polling_subscriber_gets_every_event_in_order(polling, other):
    """A store polls the database instead of using LISTEN, and subscribes to a stream. When a second
    store publishes 20 events to that stream, the subscriber gets each one once, in order.
    """
    async with polling.stream("s").subscribe("c") as events:
        for number in range(20):
            await other.stream("s").publish(number)
            if number % 3 == 0:
                await asyncio.sleep(0.03)
        async with asyncio.timeout(10):
            assert list(range(20)) == [(await events.recv()).payload_as(int) for _ in range(20)]


@pytest.mark.parametrize("ends", ["commit", "rollback"])
async def test_a_polling_subscriber_waits_for_an_earlier_uncommitted_event(polling, other, ends):
    """A store polls the database instead of using LISTEN, and subscribes to a stream. One event is
    published in a transaction that stays open, and a second event is committed. The subscriber gets
    nothing until that transaction ends, and then gets every committed event in order.
    """
    async with polling.stream("s").subscribe("c") as events:
        tx = await other.begin_tx()
        await tx.publish_tx("s", "first")
        await other.stream("s").publish("second")
        await asyncio.sleep(0.1)
        assert not events._buffer
        await getattr(tx, ends)()
        expected = ["first", "second"] if ends == "commit" else ["second"]
        async with asyncio.timeout(10):
            assert expected == [(await events.recv()).payload_as(str) for _ in expected]


async def test_a_schedule_change_wakes_a_polling_store(polling, other):
    """A store polls the database instead of using LISTEN, and waits for changes to the schedules.
    It is woken when a second store adds a schedule, and again when that schedule is removed.
    """
    subscription = await polling._runtime.engine.signals.subscribe(SCHEDULES)
    await other.schedule("s", "@every 1h", "q", 1)
    async with asyncio.timeout(10):
        assert Fired.SIGNALLED is await subscription.wait()
    await other.unschedule("s")
    async with asyncio.timeout(10):
        assert Fired.SIGNALLED is await subscription.wait()
    subscription.close()


async def test_a_leader_that_comes_and_goes_between_two_polls_wakes_the_standby(postgres_url):
    """A standby that has seen that leader would otherwise wait for its lease to expire."""
    async with PostgresStore(postgres_url, opts=PostgresOpts(poll_interval=600)) as store:
        signals, session = store._runtime.engine.signals, store._runtime.session()
        standby = await signals.subscribe(SCHEDULES)
        token = await session.acquire(SCHEDULER_LOCK, "leader", 60)
        await session.release_lock(SCHEDULER_LOCK, token)
        (await signals.subscribe(SCHEDULES)).close()  # Subscribing polls once.
        async with asyncio.timeout(10):
            assert Fired.SIGNALLED is await standby.wait()
        standby.close()


@pytest.mark.slow
@pytest.mark.oldest
async def test_a_polling_scheduler_runs_a_schedule_that_another_store_adds(polling, other):
    """A store polls the database instead of using LISTEN, and runs the scheduler. When a second
    store adds a schedule that is due every second, the scheduler enqueues that schedule's job.
    """
    stop = StopToken()
    async with polling.queue("q").wakes() as wakes:
        running = asyncio.create_task(polling.run_schedules(stop))
        await other.schedule("s", "@every 1s", "q", "fired")
        async with asyncio.timeout(20):
            await wakes.recv()
        stop.stop()
        await running
    assert "fired" == (await other.queue("q").claim_one("w")).job.payload_as(str)


async def test_listen_raises_on_a_polling_store(polling):
    """A store is set to poll the database instead of using LISTEN. Calling `store.listen` raises an
    error that asks for the `listen_url` option. Sending with `store.notify` still works.
    """
    with pytest.raises(DatabaseError, match="give listen_url"):
        await polling.listen("x")
    # Notifying still works, for stores that do listen.
    await polling.notify("x", 1)


async def test_an_internal_channel_wakes_a_polling_store(polling, other):
    """A store polls the database instead of using LISTEN, and subscribes to a channel that alkstore
    uses internally. The subscription is woken each time a second store sends on that channel.
    """
    async with Records(polling).listen(channel("anything")) as wakes:
        for _ in range(2):
            await Records(other).reader().signal((channel("anything"),))
            assert Fired.SIGNALLED is await asyncio.wait_for(wakes.wait(), 10)


def test_idle_poll_is_one_statement():
    """A store that cannot use LISTEN polls the database for changes. If no transaction has ended
    since the previous poll, a poll of 100 queues sends one SQL statement and reports no change.
    """
    steps = poll([channel("cancel"), *(Topic("queue", str(n)) for n in range(100))], "5:5:")
    next(steps)
    with pytest.raises(StopIteration) as stop:
        steps.send(Result([("5:5:",)], 1))
    assert ("5:5:", {}) == stop.value.value


async def test_a_polling_store_opens_no_listener_session(polling, sql):
    """A store is set to poll the database instead of using LISTEN. While it waits on `queue.wakes`,
    Postgres shows no session named "alkstore listener".
    """
    async with polling.queue("q").wakes():
        await asyncio.sleep(0.1)
        who = "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'alkstore listener'"
        assert 0 == await sql.fetchval(f"{who} AND datname = current_database()")


async def test_only_changes_after_subscribe_wake_a_polling_subscriber(tables):
    """On a store that polls instead of listening, a new subscription is not woken by events or
    schedules that already existed. A later change wakes it exactly once.
    """
    tables.seen = {S: 7, SCHEDULES: (1, 100, 0)}
    events, schedules = [await tables.signals.subscribe(topic) for topic in (S, SCHEDULES)]
    await looked(tables)
    assert (None, None) == (events._pending, schedules._pending)
    tables.seen = {S: 8, SCHEDULES: (1, 90, 0)}
    await looked(tables)
    assert [Fired.SIGNALLED] * 2 == [await events.wait(), await schedules.wait()]
    await looked(tables)
    assert (None, None) == (events._pending, schedules._pending)


async def test_polling_stops_without_subscribers(tables):
    """A store that cannot use LISTEN polls the database for changes on behalf of its subscriptions.
    Polling stops when the last subscription closes, and resumes when a new one opens.
    """
    subscription = await tables.signals.subscribe(S)
    await looked(tables)
    subscription.close()
    looks = tables.looks
    await asyncio.sleep(0.05)
    assert looks == tables.looks
    again = await tables.signals.subscribe(S)
    tables.seen = {S: 1}
    async with asyncio.timeout(10):
        assert Fired.SIGNALLED is await again.wait()


async def test_an_outage_ends_in_a_reconnect_wake(tables, monkeypatch):
    """A store polls the database for changes, and its polls start to fail. During the outage,
    opening a new subscription raises, but an existing subscription stays open. Once a poll
    succeeds, the existing subscription gets a RECONNECTED wake.
    """
    monkeypatch.setattr("alkstore_postgres._notify.polling.MAX_DELAY", 0.005)
    subscription = await tables.signals.subscribe(S)
    tables.failing = True
    await looked(tables, 40)
    assert subscription._pending is None
    with pytest.raises(DatabaseError, match="down"):
        await tables.signals.subscribe(S)
    tables.failing = False
    async with asyncio.timeout(10):
        assert Fired.RECONNECTED is await subscription.wait()


async def test_the_delay_between_polls_stays_short_in_a_long_outage(tables, monkeypatch):
    """A store polls the database for changes, and 40 polls in a row fail. The delay between polls
    remains short: even with a worker's longest back-off added, it is under five seconds. Workers
    can therefore resume soon after an outage.
    """
    pauses, sleep = [], asyncio.sleep
    subscription = await tables.signals.subscribe(S)
    tables.failing = True
    with monkeypatch.context() as patch:
        patch.setattr(asyncio, "sleep", lambda seconds: pauses.append(seconds) or sleep(0))
        await looked(tables, 40)
    subscription.close()
    assert max(pauses) + Backoff.LONGEST < 5


@pytest.mark.slow
@pytest.mark.oldest
async def test_polling_resumes_after_a_server_restart(own_server):
    """A store polls the database instead of using LISTEN. It waits on a queue and subscribes to a
    stream. Postgres restarts, and a second store then publishes an event. The wait on the queue
    returns a RECONNECTED wake, and the subscriber gets the event.
    """
    async with PostgresStore(own_server.url, opts=POLLING) as store:
        wakes = await store.queue("q").wakes()
        events = await store.stream("s").subscribe("c")
        await asyncio.to_thread(own_server.stop)
        await asyncio.sleep(0.1)
        await asyncio.to_thread(own_server.start)
        async with PostgresStore(own_server.url) as other:
            await other.stream("s").publish("meanwhile")
        async with asyncio.timeout(60):
            assert RECONNECTED == (await wakes.recv()).channel
            assert "meanwhile" == (await events.recv()).payload_as(str)


async def test_ending_the_poller_closes_every_subscription(tables):
    """A store that does not use LISTEN has a background loop that polls the database for its
    subscriptions. After that loop is shut down, waiting on a subscription returns CLOSED, even if
    the subscription was opened after the shutdown.
    """
    subscription = await tables.signals.subscribe(S)
    await tables.signals.end()
    assert Fired.CLOSED is await subscription.wait()
    looks = tables.looks
    assert Fired.CLOSED is await (await tables.signals.subscribe(S)).wait()
    await asyncio.sleep(0.02)
    assert looks + 1 == tables.looks
