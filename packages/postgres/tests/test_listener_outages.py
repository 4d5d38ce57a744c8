"""The listener after terminated sessions, restarts, crashes, silence, and outages of any length."""

import asyncio
import itertools
import logging
import signal
import time
from unittest import mock
from urllib.parse import urlsplit

import asyncpg
import psycopg
import pytest

from alkstore_core import DatabaseError
from alkstore_core.spi import Fired, Topic
from alkstore_core.support.names import RECONNECTED
from alkstore_core.support.outages import Outages
from alkstore_postgres import PostgresOpts, PostgresStore
from alkstore_postgres._notify import listener

pytestmark = pytest.mark.slow


X = Topic("channel", "x")

TERMINATE = (
    "SELECT pg_terminate_backend(pid) FROM pg_stat_activity "
    "WHERE application_name = 'alkstore listener' AND datname = current_database()"
)
IDLE_IN_TRANSACTION = (
    "SELECT count(*) FROM pg_stat_activity "
    "WHERE application_name LIKE 'alkstore%' AND state LIKE 'idle in transaction%' "
    "AND datname = current_database()"
)


@pytest.fixture
def impatient(monkeypatch):
    """Shorten the listener's delays between reconnection attempts."""
    monkeypatch.setattr(listener, "MIN_DELAY", 0.01)
    monkeypatch.setattr(listener, "MAX_DELAY", 0.05)


@pytest.fixture
def lines(caplog):
    """What the listener has logged so far."""
    caplog.set_level(logging.INFO, "alkstore_postgres")
    return lambda: [r.getMessage() for r in caplog.records if r.name == "alkstore_postgres"]


async def until(condition, within=30.0):
    """Poll a condition until it is true."""
    async with asyncio.timeout(within):
        while not condition():  # noqa: ASYNC110 - there is no event
            await asyncio.sleep(0.01)


async def soon(subscription, within=30.0):
    """Wait for a subscription's next wake, and return its reason."""
    async with asyncio.timeout(within):
        return await subscription.wait()


async def test_receivers_survive_a_terminated_listener_session(store, sql, postgres_url):
    """The session that a store uses for LISTEN is terminated five times, and an event is published
    after each termination. Receivers waiting on a channel and on a queue get a RECONNECTED wake
    each time. A stream subscriber gets all five events.
    """
    receiver = await store.listen("x")
    wakes = await store.queue("q").wakes()
    events = await store.stream("s").subscribe("c")
    async with PostgresStore(postgres_url) as other:
        for number in range(5):
            assert [(True,)] == [tuple(row) for row in await sql.fetch(TERMINATE)]
            await other.stream("s").publish(number)
            async with asyncio.timeout(30):
                assert number == (await events.recv()).payload_as(int)
                assert RECONNECTED == (await receiver.recv()).channel
                assert RECONNECTED == (await wakes.recv()).channel
            assert 0 == await sql.fetchval(IDLE_IN_TRANSACTION)
        await other.notify("x", 1)
        async with asyncio.timeout(30):
            assert "x" == (await receiver.recv()).channel


@pytest.mark.parametrize("how", [signal.SIGINT, signal.SIGQUIT])
async def test_a_store_receives_notifications_again_after_a_server_restart(own_server, how):
    """A store is listening on a channel and subscribed to a stream when the Postgres server
    restarts or crashes. The channel's receiver gets a RECONNECTED notice, and then new
    notifications. The stream's subscriber misses no event.
    """
    async with PostgresStore(own_server.url) as store:
        receiver = await store.listen("x")
        events = await store.stream("s").subscribe("c")
        await asyncio.to_thread(own_server.restart, how)
        # Publish from another store, which may connect before the listener reconnects.
        async with PostgresStore(own_server.url) as other:
            await other.stream("s").publish("meanwhile")
            async with asyncio.timeout(60):
                assert RECONNECTED == (await receiver.recv()).channel
                assert "meanwhile" == (await events.recv()).payload_as(str)
            await other.notify("x", 1)
            await other.stream("s").publish("later")
            async with asyncio.timeout(30):
                assert "x" == (await receiver.recv()).channel
                assert "later" == (await events.recv()).payload_as(str)


async def test_all_channels_are_listened_to_again_before_subscribers_hear_of_a_reconnect(
    signals_on, sql, proxy_to, postgres_url
):
    """A store is subscribed to 50 notification channels when its LISTEN connection is cut. It
    reconnects, and runs LISTEN for every channel before it gives the subscriptions a RECONNECTED
    notice. Notifications sent right after that notice therefore reach all 50.
    """
    proxy = await proxy_to(postgres_url)
    signals = signals_on(proxy.url)
    topics = [Topic("channel", f"c{number}") for number in range(50)]
    subscriptions = [await signals.subscribe(topic) for topic in topics]
    for _ in range(5):
        proxy.cut()
        assert {Fired.RECONNECTED} == {await soon(subscription) for subscription in subscriptions}
        for topic in topics:
            await sql.execute("SELECT pg_notify($1, '')", topic.name)
        assert {Fired.SIGNALLED} == {await soon(subscription) for subscription in subscriptions}


async def test_the_listener_reconnects_when_the_server_stops_answering(
    signals_on, sql, proxy_to, postgres_url
):
    """A store is subscribed to a notification channel when the network stalls, without closing its
    LISTEN connection. The store notices that the server no longer answers, and reconnects. Once the
    network is back, the subscription gets a RECONNECTED notice and then new notifications.
    """
    assert 60 > listener.LIVENESS + listener.REPLY_TIMEOUT
    proxy = await proxy_to(postgres_url)
    signals = signals_on(
        proxy.url, pool=postgres_url, liveness=0.3, reply_timeout=0.5, connect_timeout=0.5
    )
    subscription = await signals.subscribe(X)
    proxy.stall()
    begun = time.monotonic()
    await sql.execute("NOTIFY x")
    await until(lambda: proxy.connections > 1, within=5)
    assert 0.3 < time.monotonic() - begun
    proxy.resume()
    assert Fired.RECONNECTED is await soon(subscription)
    await sql.execute("NOTIFY x")
    assert Fired.SIGNALLED is await soon(subscription)


async def test_work_committed_during_a_network_stall_is_delivered(proxy_to, postgres_url):
    """The connection that a store uses for LISTEN stalls for a second. Meanwhile another store
    publishes ten events and enqueues a job. The first store's stream subscriber still gets all ten
    events, and its receiver waiting on the queue still wakes.
    """
    proxy = await proxy_to(postgres_url)
    opts = PostgresOpts(listen_url=proxy.url)
    async with (
        PostgresStore(postgres_url, opts=opts) as store,
        PostgresStore(postgres_url) as other,
    ):
        ears = store._runtime.engine.signals._listener
        ears._liveness = ears._reply_timeout = ears._connect_timeout = 0.3
        events = await store.stream("s").subscribe("c")
        wakes = await store.queue("q").wakes()
        receiver = await store.listen("x")
        proxy.stall()
        for number in range(10):
            await other.stream("s").publish(number)
        await other.queue("q").enqueue("meanwhile")
        asyncio.get_running_loop().call_later(1.0, proxy.resume)
        async with asyncio.timeout(30):
            assert list(range(10)) == [(await events.recv()).payload_as(int) for _ in range(10)]
            assert await wakes.recv()
            assert RECONNECTED == (await receiver.recv()).channel
        assert "meanwhile" == (await store.queue("q").claim_one("w")).job.payload_as(str)


async def test_subscribe_times_out_while_the_server_is_silent(signals_on, proxy_to, postgres_url):
    """The network stalls between a store's LISTEN connection and Postgres. Subscribing to a new
    notification channel raises a timeout error instead of hanging. Once the network is back,
    subscribing succeeds.
    """
    proxy = await proxy_to(postgres_url)
    signals = signals_on(proxy.url, reply_timeout=0.3, connect_timeout=0.3)
    kept = await signals.subscribe(X)
    proxy.stall()
    async with asyncio.timeout(10):
        with pytest.raises(DatabaseError, match="cannot listen to the test database: timed out"):
            await signals.subscribe(Topic("channel", "y"))
    proxy.resume()
    async with asyncio.timeout(10):
        await signals.subscribe(Topic("channel", "y"))
    assert Fired.RECONNECTED is await soon(kept)


async def test_the_listener_recovers_after_hundreds_of_failed_attempts(
    impatient, signals_on, lines, proxy_to, postgres_url, monkeypatch
):
    """A store's LISTEN connection is cut, and its next 200 attempts to reconnect are refused. Once
    connections are accepted again, the store reconnects and tells its subscriber so. It logs only
    two lines: the start and the end of the outage.
    """
    monkeypatch.setattr(listener, "RECONNECT_S", 0)
    monkeypatch.setattr("alkstore_core.support.outages.QUIET_S", 0)
    proxy = await proxy_to(postgres_url)
    signals = signals_on(proxy.url)
    subscription = await signals.subscribe(X)
    proxy.refuse()
    proxy.cut()
    await until(lambda: proxy.connections > 200)
    proxy.refuse(refusing=False)
    assert Fired.RECONNECTED is await soon(subscription)
    await until(lambda: len(lines()) > 1)
    lost, back = lines()
    assert lost.startswith("cannot listen to the test database: ")
    assert back.startswith('recovered from "cannot listen to the test database: ')


async def test_reconnection_delays_double_up_to_30_seconds_with_jitter():
    """A store keeps failing to open its LISTEN connection. The delay before its next attempt starts
    at up to 0.1 s, doubles with each failure, and never exceeds 30 s. Each delay has random jitter.
    """
    pauses = []
    for failures in itertools.chain(range(12), (10**6,)):
        made = listener.Listener(
            None, None, None, None, bool, None, describe="database", outages=Outages()
        )
        made._failures = failures
        with mock.patch.object(asyncio.get_running_loop(), "time", return_value=0):
            made._fail(OSError("down"))
        pauses.append(made._retry_at)
    assert all(0.1 * 2**n / 2 - 0.05 <= pauses[n] <= 0.1 * 2**n for n in range(9))
    assert all(14.5 < pause <= 30 for pause in pauses[9:])
    assert len(set(pauses)) == len(pauses)


async def test_no_password_is_logged(impatient, lines, own_server, signals_on):
    """A store tries to open its LISTEN connection with a URL that contains a wrong password. It
    fails first because the server is down, and then because the server rejects the password. The
    password appears neither in the errors nor in the log.
    """
    with psycopg.connect(own_server.url, autocommit=True) as connection:
        connection.execute("CREATE ROLE somebody LOGIN PASSWORD 'correct horse'")
    access = own_server.data / "pg_hba.conf"
    access.write_text(access.read_text().replace("trust", "scram-sha-256"))
    await asyncio.to_thread(own_server.stop)
    secret = "s3cr3t"  # and wrong
    url = urlsplit(own_server.url)._replace(netloc=f"somebody:{secret}@127.0.0.1:{own_server.port}")
    signals = signals_on(url.geturl())
    with pytest.raises(DatabaseError) as refused:
        await signals.subscribe(X)
    own_server.start(ready=False)
    # While the server is starting, it rejects connections for other reasons.
    denied = ""
    while "password authentication failed" not in denied:
        with pytest.raises(DatabaseError) as error:
            await signals.subscribe(X)
        denied = str(error.value)
    told = "\n".join([str(refused.value), denied, *lines()])
    assert "cannot listen to the test database" in told
    assert secret not in told


async def test_subscribing_during_an_outage_fails_at_once(impatient, signals_on, own_server):
    """A store is subscribed to a notification channel when its Postgres server stops. A second
    attempt to subscribe raises DatabaseError instead of hanging. Once the server is running again,
    the existing subscription gets a RECONNECTED notice.
    """
    signals = signals_on(own_server.url)
    subscription = await signals.subscribe(X)
    await asyncio.to_thread(own_server.stop)
    async with asyncio.timeout(10):
        with pytest.raises(DatabaseError, match="cannot listen to the test database: "):
            await signals.subscribe(X)
    await asyncio.to_thread(own_server.start)
    async with asyncio.timeout(30):
        await signals.subscribe(X)
    assert Fired.RECONNECTED is await soon(subscription)


async def test_the_listener_resumes_only_after_a_standby_is_promoted(
    impatient, signals_on, caplog, own_server
):
    """A store is subscribed to a notification channel when its Postgres server restarts as a
    standby, where LISTEN fails. The subscription gets no RECONNECTED notice until the server is
    promoted to primary. After that, it receives notifications again.
    """
    caplog.set_level(logging.DEBUG, "alkstore_postgres")
    signals = signals_on(own_server.url)
    subscription = await signals.subscribe(X)
    await asyncio.to_thread(own_server.stop)
    (own_server.data / "standby.signal").touch()
    await asyncio.to_thread(own_server.start)
    await until(lambda: "during recovery" in caplog.text)
    assert subscription._pending is None
    connection = await asyncpg.connect(own_server.url)
    assert await connection.fetchval("SELECT pg_promote()")
    assert Fired.RECONNECTED is await soon(subscription)
    await connection.execute("NOTIFY x")
    assert Fired.SIGNALLED is await soon(subscription)
    await connection.close()


async def test_closing_does_not_wait_for_the_server(signals_on, proxy_to, postgres_url, own_server):
    """A store's notification listener is shut down while its LISTEN connection is stalled, while it
    is still connecting, or while the Postgres server is down. In each case the shutdown returns
    promptly, and subscribers are told that the listener has closed.
    """
    proxy = await proxy_to(postgres_url)
    silent, connecting = signals_on(proxy.url), signals_on(proxy.url)
    first = await silent.subscribe(X)
    proxy.stall()
    second = asyncio.create_task(connecting.subscribe(X))
    between = signals_on(own_server.url)
    third = await between.subscribe(X)
    await asyncio.to_thread(own_server.stop)
    await asyncio.sleep(0.5)
    async with asyncio.timeout(5):
        for signals in (silent, connecting, between):
            await signals.end()
    assert [Fired.CLOSED] * 2 == [await soon(first), await soon(third)]
    with pytest.raises(Exception, match="the store was closed"):
        await second
