"""Connections whose packets vanish, so that only keepalives can end them."""

import asyncio
import socket
import sys
import time

import pytest
from join_clients import KINDS, connect, done
from proxy import Link
from server import sqlalchemy_url
from sqlalchemy import event, exc, text
from sqlalchemy.ext.asyncio import create_async_engine
from waiting import until

from alkstore_core import App, DatabaseError, StopToken, current_job
from alkstore_postgres import PostgresOpts, PostgresStore
from alkstore_postgres._connection import keepalives
from alkstore_postgres._connection.dedicated import connect_like
from alkstore_postgres._ops.epochs import RESET_TIME

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(sys.platform != "linux", reason="needs Linux's socket filters and options"),
]

BRIEF = "?keepalives_idle=1&keepalives_interval=1&keepalives_count=1"
SETTINGS = ", ".join(
    f"current_setting('tcp_keepalives_{n}')" for n in ("idle", "interval", "count")
)
SETTINGS = f"concat_ws('/', {SETTINGS})"
NOTE = f"INSERT INTO seen VALUES ({SETTINGS})"
OURS = "15/5/3"
SLEEPING = (
    "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep' AND datname = current_database()"
)


@pytest.fixture(autouse=True)
def _setup(monkeypatch):
    monkeypatch.setattr(keepalives, "CHECK_SECONDS", 0.1)
    monkeypatch.setenv("DJANGO_ALLOW_ASYNC_UNSAFE", "1")


@pytest.fixture
async def seen(sql):
    """Return the server's keepalives at each `NOTE`, with `None` for its defaults."""
    await sql.execute("CREATE TABLE seen (value text, n serial)")
    query = f"SELECT array_agg(nullif(value, {SETTINGS}) ORDER BY n) FROM seen"
    return lambda: sql.fetchval(query)


async def run_job(store, function):
    """Run a function as a job, which must succeed at once."""
    app, stop = App(store), StopToken()
    ref = await app.task(keep_result=60, max_attempts=1)(function).enqueue()
    worker = asyncio.create_task(app.run(stop=stop, signals=False))
    try:
        await ref.result(60)
    finally:
        stop.stop()
        await worker


async def idle_time_outside_pool(engine):
    """Return after how many seconds a dedicated connection sends keepalives, or 0 for never."""
    raw = await connect_like(engine)
    option = raw._transport.get_extra_info("socket").getsockopt
    is_on = option(socket.SOL_SOCKET, socket.SO_KEEPALIVE)
    seconds = is_on and option(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE)
    await raw.close()
    return seconds


@pytest.mark.parametrize(
    ("query", "seconds"), [("", 15), ("?keepalives_idle=70", 70), ("?keepalives=0", 0)]
)
async def test_keepalives_are_on_unless_the_url_says_otherwise(postgres_url, query, seconds):
    """That includes the connections outside the pool, such as the listener."""
    async with PostgresStore(postgres_url + query) as store:
        assert seconds == await idle_time_outside_pool(store._runtime.engine._connections.engine)


async def test_an_applications_engine_keeps_its_own_keepalives(postgres_url):
    """The store sets them only on the connections that it opens, and only if they have none."""
    engine = create_async_engine(sqlalchemy_url(postgres_url))
    assert 15 == await idle_time_outside_pool(engine)
    async with engine.connect() as pooled:
        assert not keepalives.has_keepalives((await pooled.get_raw_connection()).driver_connection)

    @event.listens_for(engine.sync_engine, "connect")
    def configure(adapter, _):
        sock = adapter.driver_connection._transport.get_extra_info("socket")
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, 70)

    assert 70 == await idle_time_outside_pool(engine)
    await engine.dispose()


@pytest.mark.oldest
@pytest.mark.parametrize("lost", ["query", "answer"])
async def test_statement_on_a_silent_connection_fails(postgres_url, sql, lost):
    """SQL on `tx.connection` has no timeout. The store then goes on with a new connection."""
    async with Link(postgres_url) as link, PostgresStore(link.url + BRIEF) as store:
        async with asyncio.timeout(60), store.begin_tx() as tx:
            if lost == "query":
                link.drop_packets()
            query = asyncio.create_task(tx.connection.execute(text("SELECT pg_sleep(20)")))
            if lost == "answer":
                await until(lambda: sql.fetch(SLEEPING))
                link.drop_packets()
            with pytest.raises(exc.DBAPIError) as raised:
                await query
            assert raised.value.connection_invalidated
        assert 0 == (await store.queue("q").stats()).ready


@pytest.mark.parametrize(
    ("query", "limit"),
    [("", 30), (BRIEF, 2), ("?keepalives=0", None), ("?tcp_user_timeout=90000", None)],
)
async def test_url_decides_how_long_a_query_may_go_unacknowledged(postgres_url, query, limit):
    """With `tcp_user_timeout`, the kernel alone decides."""
    async with PostgresStore(postgres_url + query) as store, store.begin_tx() as tx:
        raw = (await tx.connection.get_raw_connection()).driver_connection
        assert limit == keepalives._silence_limit(keepalives._socket_of(raw))


async def test_slow_server_or_frozen_client_is_not_silence(postgres_url, sql):
    """A long query and a large write that waits for a lock outlast the keepalives' limit."""
    await sql.execute("CREATE TABLE files (n int UNIQUE, body text)")
    await sql.execute("BEGIN; INSERT INTO files VALUES (0)")
    rows = [{"n": n, "body": "x" * 2**20} for n in range(40)]

    async def run(statement, *arguments):
        async with store.transaction() as tx:
            await tx.connection.execute(text(statement), *arguments)

    async with PostgresStore(postgres_url + BRIEF) as store:
        write = asyncio.create_task(run("INSERT INTO files VALUES (:n, :body)", rows))
        asyncio.get_running_loop().call_later(2, time.sleep, 3)
        await run("SELECT pg_sleep(8)")
        await sql.execute("ROLLBACK")
        await write
    assert 40 == await sql.fetchval("SELECT count(*) FROM files")


async def test_errors_of_a_full_pool_name_the_unreachable_server_first(postgres_url):
    """The evidence is an unanswered packet, or a connection that cannot be opened."""
    opts = PostgresOpts(pool_size=1, pool_timeout=0.2)
    async with (
        Link(postgres_url) as link,
        PostgresStore(link.url, opts=opts) as store,
        store.begin_tx() as tx,
    ):
        raw = (await tx.connection.get_raw_connection()).driver_connection
        link.drop_packets()
        link.refuse()
        query = asyncio.create_task(tx.connection.execute(text("SELECT 1")))
        await until(lambda: keepalives.silent_seconds(raw))
        with pytest.raises(DatabaseError, match=r"^the Postgres database \S+ at \S+ does not ans"):
            await store.begin_tx()
        with pytest.raises(DatabaseError, match=r"^cannot connect to the .* a free connection"):
            await store.queue("q").stats()
        # Closing the proxy's end would not do: it repeats its FIN for a minute, as a sign of life.
        raw._transport.abort()
        await asyncio.gather(query, return_exceptions=True)


@pytest.mark.oldest
@pytest.mark.parametrize("kind", [kind for kind in KINDS if "sqlite" not in kind])
async def test_event_or_marker_sets_keepalives_for_its_transaction(store, postgres_url, seen, kind):
    """An enqueue holds up nobody, so it sets none. A second write keeps them."""
    names = iter(["first", "second"])

    async def work():
        async with connect(kind, postgres_url) as client:
            for write in (
                lambda: store.join(client.subject).publish_tx("orders", 1),
                lambda: current_job().once(client.subject, next(names)),
                lambda: store.join(client.subject).enqueue_tx("q", 1),
            ):
                async with client.transaction():
                    for _ in range(2):
                        await done(write())
                        await client.execute(NOTE)

    await run_job(store, work)
    assert [*[OURS] * 4, None, None] == await seen()


async def test_keepalives_can_be_turned_off_for_joined_transactions(postgres_url, sql, seen):
    """`keepalives=0` in the store's URL also leaves the application's connection alone."""
    async with PostgresStore(postgres_url + "?keepalives=0") as store, sql.transaction():
        await store.join(sql).publish_tx("orders", 1)
        await sql.execute(NOTE)
    assert await seen() == [None]


@pytest.mark.parametrize("name", ["idle", "interval", "count"])
async def test_users_keepalives_stay(store, sql, name):
    """If the user has set one of the three, all keep their values."""
    await sql.execute(f"SET tcp_keepalives_{name} = 100")
    before = await sql.fetchval(f"SELECT {SETTINGS}")
    async with sql.transaction():
        await store.join(sql).publish_tx("orders", 1)
        assert before == await sql.fetchval(f"SELECT {SETTINGS}")
    assert before == await sql.fetchval(f"SELECT {SETTINGS}")


@pytest.mark.parametrize(
    ("change", "expected"),
    [
        (f"ALTER FUNCTION {RESET_TIME} RENAME TO something_else", OURS),
        ("REVOKE EXECUTE ON FUNCTION set_config FROM PUBLIC", None),
    ],
)
async def test_transaction_step_on_the_applications_engine(
    postgres_url, sql, seen, change, expected
):
    """Its marker sets keepalives even without epochs, but needs no privilege for them."""
    await sql.execute(change)
    engine = create_async_engine(sqlalchemy_url(postgres_url))

    async def note(tx) -> None:
        await tx.connection.execute(text(NOTE))

    async def work():
        await current_job().transaction("note", store.transaction, note)

    async with PostgresStore(engine) as store:
        await run_job(store, work)
    await engine.dispose()
    assert [expected] == await seen()


@pytest.mark.repeat
async def test_stream_goes_on_after_a_publishers_host_has_vanished(store, postgres_url):
    """The server ends the transaction, which would otherwise hide later events for hours."""
    stream = store.stream("orders")
    async with Link(postgres_url) as link, connect("raw-asyncpg", link.url) as client:
        await client.execute("BEGIN")
        await store.join(client.subject).publish_tx("orders", "lost")
        link.drop_packets()
        client.subject.terminate()
        offset = await stream.publish("later")
        assert not await stream.read_since(0, 9)
        async with asyncio.timeout(90):
            while not (events := await stream.read_since(0, 9)):  # noqa: ASYNC110
                await asyncio.sleep(0.5)
        assert [offset] == [each.offset for each in events]
