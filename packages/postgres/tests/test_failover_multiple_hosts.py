"""URLs that name several servers: the one that takes writes is found, also after a failover."""

import asyncio
import contextlib
import signal
import socket

import asyncpg
import psycopg
import pytest
from sqlalchemy.ext.asyncio import create_async_engine

from alkstore_core import DatabaseError
from alkstore_core.support.names import RECONNECTED
from alkstore_postgres import PostgresOpts, PostgresStore
from alkstore_postgres._connection.urls import Place, places

QUICK = PostgresOpts(connect_timeout=1.0)


def together(*servers, attrs="read-write"):
    """Return a libpq URL that lists several servers."""
    hosts = ",".join(f"127.0.0.1:{server.port}" for server in servers)
    return f"postgresql://postgres@{hosts}/postgres?target_session_attrs={attrs}"


def as_sqlalchemy(*servers, attrs="read-write"):
    """Return a SQLAlchemy URL that lists several servers."""
    hosts = "&".join(f"host=127.0.0.1:{server.port}" for server in servers)
    return f"postgresql+asyncpg://postgres@/postgres?{hosts}&target_session_attrs={attrs}"


@pytest.fixture
def pair(own_server):
    """A primary and its synchronous standby."""
    standby = own_server.standby()
    with psycopg.connect(own_server.url, autocommit=True) as connection:
        connection.execute("ALTER SYSTEM SET synchronous_standby_names = '*'")
        connection.execute("SELECT pg_reload_conf()")
    yield own_server, standby
    standby.stop(signal.SIGQUIT)


@pytest.fixture
def silent():
    """An address that accepts connections and never answers."""
    with socket.create_server(("127.0.0.1", 0), backlog=64) as listening:
        yield Place("127.0.0.1", listening.getsockname()[1])


async def eventually(call):
    """Retry a call for as long as it raises DatabaseError."""
    async with asyncio.timeout(60):
        while True:
            try:
                return await call()
            except DatabaseError:
                await asyncio.sleep(0.05)


async def column(url, query):
    """Return the only column of a query, on a separate connection."""
    connection = await asyncpg.connect(url)
    try:
        return [value for (value,) in await connection.fetch(query)]
    finally:
        await connection.close()


async def transact(store):
    """Enqueue and publish in one transaction."""
    async with store.transaction() as tx:
        return await tx.enqueue_tx("q", "tx"), await tx.publish_tx("s", "tx")


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["url", "sqlalchemy-url", "engine"])
@pytest.mark.repeat_on("sqlalchemy-url")
async def test_the_store_continues_on_the_promoted_standby(pair, kind):
    """A store's URL lists a primary and a standby. The primary crashes while the store is writing,
    and the standby is promoted. The same store goes on writing and receiving events on the promoted
    server, which has every job and event whose write had succeeded.
    """
    primary, standby = pair
    engine = create_async_engine(as_sqlalchemy(standby, primary))
    targets = {
        # The standby is listed first.
        "url": together(standby, primary),
        "sqlalchemy-url": as_sqlalchemy(standby, primary),
        "engine": engine,
    }
    jobs, offsets, over = [], [], asyncio.Event()

    async def keep_writing(store):
        while not over.is_set():
            await asyncio.sleep(0.002)
            try:
                jobs.append(await store.queue("q").enqueue(len(jobs)))
                offsets.append(await store.stream("s").publish(len(offsets)))
                job, offset = await transact(store)
            except DatabaseError:
                continue
            jobs.append(job)
            offsets.append(offset)

    async with PostgresStore(targets[kind], opts=QUICK) as store:
        receiver = await store.listen("news")
        events = await store.stream("s").subscribe("reader")
        seen = []

        async def read():
            # A read during the outage fails, and the next one continues at the same offset.
            while (event := await eventually(events.recv)) is not None:
                seen.append(event.offset)

        reading = asyncio.create_task(read())
        writing = [asyncio.create_task(keep_writing(store)) for _ in range(4)]
        while len(jobs) < 200:  # noqa: ASYNC110 - there is no event
            await asyncio.sleep(0.01)
        await asyncio.to_thread(primary.stop, signal.SIGQUIT)
        before = len(jobs)
        await asyncio.to_thread(standby.promote)
        await eventually(lambda: transact(store))
        async with asyncio.timeout(60):
            while len(jobs) < before + 100:  # noqa: ASYNC110
                await asyncio.sleep(0.01)
            over.set()
            await asyncio.gather(*writing)
            assert RECONNECTED == (await receiver.recv()).channel
            await store.notify("news", 1)
            while (await receiver.recv()).channel != "news":
                pass
            there = await column(standby.url, "SELECT id FROM alkstore.__alkstore_jobs")
            assert set() == set(jobs) - set(there)
            there = await column(standby.url, 'SELECT "offset" FROM alkstore.__alkstore_events')
            assert set() == set(offsets) - set(there)
            while len(seen) < len(there):  # noqa: ASYNC110
                await asyncio.sleep(0.01)
            assert sorted(there) == seen
        await events.close()
        await reading
    await engine.dispose()


@pytest.mark.slow
async def test_the_store_never_uses_a_standby(own_server):
    """A URL lists a standby before the primary, and a store with that URL connects to the primary.
    A second store uses an application's SQLAlchemy engine, which falls back to the standby when the
    primary stops. That store's calls then raise DatabaseError instead of reading from the standby.
    """
    standby = own_server.standby()
    try:
        for attrs in ("any", "primary", "read-write"):
            async with PostgresStore(together(standby, own_server, attrs=attrs)) as store:
                async with store.transaction() as tx:
                    port = (await tx.connection.exec_driver_sql("SHOW port")).scalar_one()
                assert port == str(own_server.port)
        port = own_server.port
        engine = create_async_engine(as_sqlalchemy(own_server, standby, attrs="any"))
        async with PostgresStore(engine) as store:
            await store.queue("q").enqueue(1)
            await asyncio.to_thread(own_server.stop)
            # A standby answers reads, and knows nothing of what is open on the primary.
            for call in (store.queue("q").stats, store.stream("s").bounds, lambda: transact(store)):
                with pytest.raises(DatabaseError):
                    await call()
                with pytest.raises(DatabaseError, match="the server is a standby"):
                    await call()
        await engine.dispose()
    finally:
        standby.stop()


@pytest.mark.slow
@pytest.mark.oldest
@pytest.mark.realtime
async def test_a_silent_host_is_skipped_and_not_tried_first_again(postgres_url, silent):
    """When the URL's first host never answers, the store opens on the second, and later connections
    do not wait for the first host's timeout.
    """
    host, _, database = postgres_url.rpartition("@")[2].partition("/")
    url = f"postgresql://postgres@{silent},{host}/{database}?target_session_attrs=read-write"
    opts = PostgresOpts(connect_timeout=1.5, pool_size=8)
    loop = asyncio.get_running_loop()
    async with PostgresStore(url, opts=opts) as store, store.listen("news") as receiver:
        started = loop.time()
        async with contextlib.AsyncExitStack() as stack:
            for _ in range(8):
                await stack.enter_async_context(store.begin_tx())
        assert loop.time() - started < 1.5
        await store.notify("news", 1)
        async with asyncio.timeout(10):
            assert "news" == (await receiver.recv()).channel


async def test_the_error_gives_each_hosts_failure(silent):
    """When no host in the URL can be reached, the error lists each host with its reason, and omits
    the password.
    """
    with socket.create_server(("127.0.0.1", 0)) as closed:
        port = closed.getsockname()[1]
    url = f"postgresql://me:s3cr3t@{silent},127.0.0.1:{port}/shop"
    store = PostgresStore(url, opts=PostgresOpts(connect_timeout=0.3))
    with pytest.raises(DatabaseError) as refused:
        await store.open()
    assert f"{silent}: timed out after 0.3 s; 127.0.0.1:{port}: " in str(refused.value)
    assert "s3cr3t" not in str(refused.value)


async def test_a_missing_database_ends_the_search_for_a_host(postgres_url, silent):
    """A URL lists two hosts, and the first answers that the database does not exist. Opening a
    store raises that error, without trying the second host.
    """
    host = postgres_url.rpartition("@")[2].partition("/")[0]
    store = PostgresStore(f"postgresql://postgres@{host},{silent}/nowhere", opts=QUICK)
    with pytest.raises(DatabaseError, match=r'database "nowhere" does not exist$'):
        await store.open()


@pytest.mark.parametrize("attrs", ["standby", "read-only", "prefer-standby", "fastest"])
def test_unsupported_target_session_attrs_are_rejected(attrs):
    """`PostgresStore` raises if `target_session_attrs` asks for a standby or a read-only server, or
    has an unknown value.
    """
    with pytest.raises(DatabaseError, match=f"target_session_attrs is '{attrs}'"):
        PostgresStore(f"postgresql://a,b/shop?target_session_attrs={attrs}")


TWO = (Place("a", 1), Place("b", 2))


@pytest.mark.parametrize(
    ("url", "expected"),
    [
        ("postgresql://u:p@a:1,b:2/d", TWO),
        ("postgresql://a,b/d?port=1,2", TWO),
        ("postgresql:///d?host=a,b&port=1,2", TWO),
        ("postgresql+asyncpg://u@/d?host=a:1&host=b:2", TWO),
        ("postgresql+asyncpg://u@/d?host=a&host=b&port=1&port=2", TWO),
        ("postgresql://a,b/d", (Place("a", 5432), Place("b", 5432))),
        ("postgresql://[::1]:7,b/d?port=8", (Place("::1", 7), Place("b", 8))),
        ("postgresql://%2Frun%2Fa,%2Frun%2Fb:3/d", (Place("/run/a", 5432), Place("/run/b", 3))),
        ("postgresql://a:1/d", ()),
        ("postgresql:///d", ()),
    ],
)
def test_multiple_hosts_are_parsed_from_every_url_form(url, expected):
    """`places` parses a URL that lists several servers, such as `postgresql://u:p@a:1,b:2/d`, and
    returns each host with its port. The cases cover the ways in which libpq and SQLAlchemy write
    such lists. For a URL without such a list, it returns an empty tuple.
    """
    assert expected == places(url)


@pytest.mark.parametrize("hosts", ["a,,b", "a:x,b", "a,b/d?port=1,2,3", "a,b/d?port=x"])
def test_malformed_host_lists_are_rejected(hosts):
    """`PostgresStore` raises for a URL with an empty host, a port that is not a number, or more
    ports than hosts.
    """
    with pytest.raises(DatabaseError, match="Postgres URL"):
        PostgresStore(f"postgresql://{hosts}")


def test_pghost_and_pgport_supply_multiple_hosts(monkeypatch):
    """PGHOST and PGPORT list two hosts and two ports. For a URL without a host, `places` returns
    those two addresses as the servers to try. For a URL that names a host, it ignores the two
    variables.
    """
    monkeypatch.setenv("PGHOST", "a,b")
    monkeypatch.setenv("PGPORT", "1,2")
    assert TWO == places("postgresql:///d")
    assert () == places("postgresql://c/d")
