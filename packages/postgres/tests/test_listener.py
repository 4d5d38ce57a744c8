"""The LISTEN connection: which notifications wake which subscribers, and how it starts and ends."""

import asyncio
import gc

import asyncpg
import pytest
from server import sqlalchemy_url
from sqlalchemy import event
from sqlalchemy.ext.asyncio import create_async_engine

from alkstore_core import Closed, DatabaseError
from alkstore_core.spi import Fired, Topic
from alkstore_postgres import PostgresOpts, PostgresStore
from alkstore_postgres._connection.dedicated import configure_long_lived
from alkstore_postgres._notify.channels import channel_of

X = Topic("channel", "x")

LISTENERS = (
    "SELECT state, xact_start IS NULL AS outside, query FROM pg_stat_activity "
    "WHERE application_name = 'alkstore listener' AND datname = current_database()"
)


async def pending(subscription):
    """Return a subscription's pending wake, or None."""
    try:
        async with asyncio.timeout(0.05):
            return await subscription.wait()
    except TimeoutError:
        return None


async def notify(sql, topic, schema="alkstore"):
    """Notify as the store's own statements do."""
    await sql.execute("SELECT pg_notify($1, '')", channel_of(schema, topic))


async def listening(sql, number):
    """Wait until there are `number` listener sessions, and return their activity."""
    async with asyncio.timeout(20):
        while len(found := await sql.fetch(LISTENERS)) != number:  # noqa: ASYNC110 - no event
            await asyncio.sleep(0.01)
    return found


async def test_subscribe_raises_if_the_listener_task_is_cancelled_before_it_starts(
    signals_on, postgres_url
):
    """A `subscribe` call starts the background asyncio task that listens for Postgres
    notifications, and waits for that task to connect. The task is cancelled before it first runs.
    The `subscribe` call raises instead of hanging.
    """
    for closing in (True, False):
        signals = signals_on(postgres_url)
        waiting = asyncio.create_task(signals.subscribe(X))
        while signals._listener._task is None:  # noqa: ASYNC110 - cancel before it runs
            await asyncio.sleep(0)
        signals._listener._task.cancel()
        async with asyncio.timeout(10):
            if closing:
                await signals.end()
            with pytest.raises(Closed if closing else DatabaseError, match=r"closed|was cancelled"):
                await waiting
            if not closing:
                await signals.subscribe(X)


async def test_a_notification_sent_right_after_subscribing_is_received(
    signals_on, sql, postgres_url
):
    """A store subscribes to a new channel, and another connection sends a notification on that
    channel as soon as the subscribe call returns. The subscription is woken, in each of 100 rounds.
    """
    signals = signals_on(postgres_url)
    for number in range(100):
        topic = Topic("channel", f"c{number}")
        subscription = await signals.subscribe(topic)
        await notify(sql, topic)
        async with asyncio.timeout(10):
            assert Fired.SIGNALLED is await subscription.wait()


@pytest.mark.slow
@pytest.mark.oldest
async def test_a_notification_does_not_wake_a_subscription_made_after_it_was_sent(
    signals_on, sql, postgres_url, proxy_to
):
    """A notification is sent on a channel that has one subscription, and a slow network delays it.
    Before it arrives, a second subscription to that channel is made. The notification wakes only
    the older subscription.
    """
    proxy = await proxy_to(postgres_url)
    signals = signals_on(proxy.url)
    oldest = await signals.subscribe(X)
    proxy.delay = 0.01
    for number in range(10):
        other = Topic("channel", f"c{number}")
        await notify(sql, other)
        fresh = [await signals.subscribe(other)]
        await notify(sql, X)
        assert oldest._pending is None
        fresh.append(await signals.subscribe(X))
        assert Fired.SIGNALLED is await oldest.wait()
        assert [None, None] == [await pending(subscription) for subscription in fresh]


@pytest.mark.slow
@pytest.mark.oldest
@pytest.mark.parametrize(
    "name",
    [
        "MixedCase",
        'quo"ted',
        "semi;colon -- and 'more'",
        "a" * 63,
        "a" * 64,
        "ü" * 31 + "a",
        "ü" * 32,
        "é€😀" * 20,
        "x" * 255,
    ],
)
async def test_a_notification_reaches_only_the_channel_with_its_exact_name(
    signals_on, sql, postgres_url, name
):
    """A store subscribes to several channels whose names are almost the same, and a notification is
    sent on one of them. Only that channel's subscription wakes. This also holds for names that
    contain quotes or exceed Postgres's limit of 63 bytes.
    """
    signals = signals_on(postgres_url)
    topic = Topic("channel", name)
    meant = await signals.subscribe(topic)
    others = [
        await signals.subscribe(Topic("channel", other))
        for other in (name[:-1] + "!", name.swapcase() + "-", name + "-")
        if len(other.encode()) <= 255
    ]
    await notify(sql, topic)
    async with asyncio.timeout(10):
        assert Fired.SIGNALLED is await meant.wait()
    assert {None} == {await pending(other) for other in others}


@pytest.mark.slow
@pytest.mark.oldest
async def test_topics_with_the_same_name_do_not_wake_each_other(signals_on, sql, postgres_url):
    """A store subscribes to notifications for four kinds of topic (channel, queue, stream and
    schedules), all with the name "x". A notification is sent for each kind in turn. It wakes only
    the subscription of that kind, and none of the other three.
    """
    here, there = signals_on(postgres_url), signals_on(postgres_url, schema="other")
    topics = [Topic(kind, "x") for kind in ("channel", "queue", "stream", "schedules")]
    heard = [await here.subscribe(topic) for topic in topics]
    elsewhere = [await there.subscribe(topic) for topic in topics]
    for number, topic in enumerate(topics):
        await notify(sql, topic)
        async with asyncio.timeout(10):
            assert Fired.SIGNALLED is await heard[number].wait()
        assert [None] * 4 == [await pending(subscription) for subscription in heard]
    # The application's channels are shared by all schemas of a database.
    assert Fired.SIGNALLED is await pending(elsewhere[0])
    assert [None] * 3 == [await pending(subscription) for subscription in elsewhere[1:]]


async def test_a_plain_sql_notify_wakes_receivers(store, sql):
    """A NOTIFY statement from another connection wakes a `store.listen` receiver of
    that channel.
    """
    async with store.listen("orders changed") as receiver:
        await sql.execute("""NOTIFY "orders changed", 'a payload of theirs'""")
        async with asyncio.timeout(10):
            assert "orders changed" == (await receiver.recv()).channel


async def test_hundreds_of_receivers_share_one_session(store, sql):
    """`store.listen` is called 300 times, for 150 channels. All 300 receivers share one LISTEN
    connection, which has no transaction open. When a notification is sent on each channel, every
    receiver wakes.
    """
    receivers = await asyncio.gather(*[store.listen(f"c{n % 150}") for n in range(300)])
    ((state, outside, _),) = await listening(sql, 1)
    assert ("idle", True) == (state, outside)
    for number in range(150):
        await sql.execute("SELECT pg_notify($1, '')", f"c{number}")
    async with asyncio.timeout(20):
        woken = [(await receiver.recv()).channel for receiver in receivers]
    assert [f"c{n % 150}" for n in range(300)] == woken
    for receiver in receivers:
        await receiver.close()


@pytest.mark.slow
@pytest.mark.oldest
async def test_the_listener_unlistens_and_disconnects_when_subscribers_leave(
    signals_on, sql, postgres_url
):
    """A store has subscriptions to two notification channels. When the last subscription to one
    channel is gone, the store runs UNLISTEN for that channel. When no subscriptions remain at all,
    it closes its LISTEN connection. Subscribing again opens a new one.
    """
    signals = signals_on(postgres_url, liveness=0.3)
    first, second = await signals.subscribe(X), await signals.subscribe(X)
    other = await signals.subscribe(Topic("channel", "y"))
    first.close()
    gc.collect()
    await notify(sql, X)
    async with asyncio.timeout(10):
        assert Fired.SIGNALLED is await second.wait()
    del second
    gc.collect()
    async with asyncio.timeout(10):
        while (await listening(sql, 1))[0]["query"] != 'UNLISTEN "x"':  # noqa: ASYNC110 - as above
            await asyncio.sleep(0.01)
    other.close()
    await listening(sql, 0)
    # A new subscription opens the connection again.
    again = await signals.subscribe(X)
    await notify(sql, X)
    async with asyncio.timeout(10):
        assert Fired.SIGNALLED is await again.wait()


async def test_a_cancelled_subscription_leaves_nothing(signals_on, sql, postgres_url):
    """A store starts to subscribe to notifications for 60 queues, and each of those calls is
    cancelled after a different short delay. None of them leaves a subscription registered. A
    subscription that was made earlier still receives its notifications.
    """
    signals = signals_on(postgres_url)
    kept = await signals.subscribe(X)
    for number in range(60):
        task = asyncio.create_task(signals.subscribe(Topic("queue", str(number))))
        await asyncio.sleep(number * 0.00005)
        task.cancel()
        await asyncio.wait((task,))
        if not task.cancelled():
            task.result().close()
    assert [X] == list(signals.topics)
    await notify(sql, X)
    async with asyncio.timeout(10):
        assert Fired.SIGNALLED is await kept.wait()


async def test_close_ends_receivers_and_leaves_no_session_or_task(postgres_url, sql):
    """A store has three receivers open: for a notification channel, a stream and a queue. After
    `store.close`, `recv` returns None on each of them. The store leaves no LISTEN connection or
    asyncio task behind.
    """
    before = asyncio.all_tasks()
    store = PostgresStore(postgres_url)
    await store.open()
    receiver = await store.listen("x")
    events = await store.stream("s").subscribe("c")
    wakes = await store.queue("q").wakes()
    await store.close()
    assert [None, None, None] == [await r.recv() for r in (receiver, events, wakes)]
    await listening(sql, 0)
    await asyncio.sleep(0)
    assert before == asyncio.all_tasks()


async def test_listening_works_while_transactions_hold_the_whole_pool(postgres_url, sql):
    """A store's only pooled connection is held by an open transaction. `store.listen` still
    succeeds and receives a notification, because it uses a connection outside the pool.
    """
    opts = PostgresOpts(pool_size=1, pool_timeout=0.5)
    async with (
        PostgresStore(postgres_url, opts=opts) as store,
        store.begin_tx(),
        store.listen("x") as receiver,
    ):
        await sql.execute("NOTIFY x")
        async with asyncio.timeout(10):
            assert "x" == (await receiver.recv()).channel


async def test_the_listener_connects_outside_the_applications_pool(postgres_url, sql):
    """A store uses the application's SQLAlchemy pool, which has only one connection. `store.listen`
    receives a notification on a separate connection, so the application can still take the pooled
    one.
    """
    engine = create_async_engine(
        sqlalchemy_url(postgres_url),
        pool_size=1,
        max_overflow=0,
        connect_args={"server_settings": {"search_path": "public, the_applications"}},
    )
    connected = []

    @event.listens_for(engine.sync_engine, "connect")
    def on_connect(dbapi, record):
        cursor = dbapi.cursor()
        cursor.execute("SELECT 1")
        cursor.close()
        connected.append(dbapi)

    try:
        async with PostgresStore(engine) as store, store.listen("x") as receiver:
            number = len(connected)
            ((state, outside, _),) = await listening(sql, 1)
            assert ("idle", True) == (state, outside)
            await sql.execute("NOTIFY x")
            async with asyncio.timeout(10):
                assert "x" == (await receiver.recv()).channel
            async with engine.connect():
                assert number == len(connected)
    finally:
        await engine.dispose()


async def test_long_lived_connections_get_keepalives_and_a_name(postgres_url):
    """`configure_long_lived` sets the server's TCP keepalive interval and the `application_name` of
    a connection.
    """
    connection = await asyncpg.connect(postgres_url)
    await configure_long_lived(connection, "kept alive")
    assert "15" == await connection.fetchval("SHOW tcp_keepalives_idle")
    assert "kept alive" == await connection.fetchval("SHOW application_name")
    await connection.close()


@pytest.mark.slow
@pytest.mark.oldest
async def test_idle_session_timeout_does_not_end_the_listener(signals_on, sql, postgres_url):
    """A database has an `idle_session_timeout` of 100 ms. A store's LISTEN connection receives
    nothing for half a second. It is not disconnected, and receives the next notification.
    """
    name = await sql.fetchval("SELECT current_database()")
    await sql.execute(f"ALTER DATABASE {name} SET idle_session_timeout = '100ms'")
    signals = signals_on(postgres_url)
    subscription = await signals.subscribe(X)
    await asyncio.sleep(0.5)
    assert None is await pending(subscription)
    await notify(sql, X)
    async with asyncio.timeout(10):
        assert Fired.SIGNALLED is await subscription.wait()


async def test_a_listen_url_for_another_database_is_rejected(postgres_url, databases, monkeypatch):
    """If `listen_url` leads to another database, `store.listen` raises instead of never receiving
    anything.
    """
    with databases.empty() as elsewhere:
        monkeypatch.setattr("alkstore_postgres._notify.probe.ARRIVAL_TIMEOUT", 0.01)
        opts = PostgresOpts(listen_url=elsewhere)
        async with PostgresStore(postgres_url, opts=opts) as store:
            with pytest.raises(DatabaseError, match="another server or database"):
                await store.listen("x")


async def test_the_listener_connects_through_listen_url(postgres_url, sql, proxy_to):
    """A store's `listen_url` option points to a proxy in front of Postgres. `store.listen` opens
    exactly one connection through that proxy, and receives a notification.
    """
    proxy = await proxy_to(postgres_url)
    opts = PostgresOpts(listen_url=proxy.url)
    async with PostgresStore(postgres_url, opts=opts) as store, store.listen("x") as receiver:
        await sql.execute("NOTIFY x")
        async with asyncio.timeout(10):
            assert "x" == (await receiver.recv()).channel
        assert 1 == proxy.connections


async def test_listen_raises_behind_a_pooler_without_listen_url(postgres_url):
    """With `pgbouncer=True` and no `listen_url`, `store.listen` raises an error that asks for one,
    and enqueueing still works.
    """
    async with PostgresStore(postgres_url, opts=PostgresOpts(pgbouncer=True)) as store:
        with pytest.raises(DatabaseError, match="give listen_url"):
            await store.listen("x")
        # The rest works.
        assert 1 == await store.queue("q").enqueue(1)


@pytest.mark.alone
@pytest.mark.realtime
async def test_another_processes_commit_wakes_within_two_milliseconds(postgres_url, spawn):
    """Two processes exchange 300 pairs of notifications, one in each direction. The median round
    trip takes less than 4 ms, which is 2 ms for each notification to wake its receiver.
    """
    async with PostgresStore(postgres_url) as store:
        child = await spawn("echo.py", postgres_url)
        async with store.listen("pong") as receiver:
            trips = []
            for _ in range(300):
                begun = asyncio.get_running_loop().time()
                await store.notify("ping", None)
                async with asyncio.timeout(10):
                    await receiver.recv()
                trips.append(asyncio.get_running_loop().time() - begun)
        child.terminate()
        # A round trip has two notifications and two wakes.
        assert 0.004 > sorted(trips)[150]


async def test_application_name_in_the_url_names_every_session(postgres_url, sql):
    """A store's URL has `application_name=shop`. In `pg_stat_activity`, the store's ordinary
    connection is named "shop", and its LISTEN connection is named "shop listener".
    """
    url = f"{postgres_url}?application_name=shop"
    async with PostgresStore(url) as store, store.listen("news"):
        named = await sql.fetch(
            "SELECT application_name FROM pg_stat_activity "
            "WHERE datname = current_database() AND pid <> pg_backend_pid() ORDER BY 1"
        )
    assert ["shop", "shop listener"] == [name for (name,) in named]
