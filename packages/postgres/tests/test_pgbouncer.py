"""A store behind PgBouncer in transaction mode: declared or not, with and without LISTEN."""

import asyncio
from urllib.parse import urlencode

import asyncpg
import pytest
from old_schemas import old_postgres
from pgbouncer import SERVER_CONNECTIONS, PgBouncer, program
from proxy import Proxy
from server import sqlalchemy_url
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from waiting import until

from alkstore_core import NotSupported, StopToken
from alkstore_postgres import PostgresOpts, PostgresStore, cli
from alkstore_postgres._connection.dedicated import DEAD_CLIENT_SETTINGS
from alkstore_postgres._notify import probe

SESSIONS = (
    "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() "
    "AND backend_type = 'client backend' AND pid <> pg_backend_pid()"
)
LEFTOVERS = """
SELECT name FROM pg_settings WHERE source = 'session' AND setting <> reset_val
    AND name NOT IN ('application_name', 'client_encoding')
UNION ALL SELECT name FROM pg_prepared_statements
UNION ALL SELECT pg_listening_channels()
UNION ALL SELECT locktype FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid()
"""
STARTUP_SETTINGS = (
    *("default_transaction_isolation", "plan_cache_mode", "enable_seqscan", "jit"),
    *("statement_timeout", *DEAD_CLIENT_SETTINGS),
)
NO_STATEMENTS = {
    "statement_cache_size": 0,
    "prepared_statement_cache_size": 0,
    "prepared_statement_name_func": str,
}


@pytest.fixture
def pooled_url(postgres_url):
    """The test's database by way of a PgBouncer of its own."""
    with PgBouncer(postgres_url) as pooler:
        yield pooler.url


@pytest.fixture
def opts(postgres_url):
    """The options that the manual recommends behind PgBouncer."""
    return PostgresOpts(pgbouncer=True, listen_url=postgres_url)


@pytest.mark.slow
async def test_workers_share_few_connections(postgres_url, pooled_url, opts):
    """Ten workers that share three server connections through PgBouncer finish each of 200 jobs
    exactly once.
    """
    done = []

    async def work(store, name):
        queue = store.queue("jobs")
        while (handle := await queue.claim_one(name)) is not None:
            done.append(handle.job.payload_as(dict)["n"])
            async with store.transaction() as tx:
                await tx.connection.execute(text("SELECT pg_backend_pid()"))
                await tx.publish_tx("done", handle.job.payload_as(dict))
            assert await handle.ack()

    async with (
        PostgresStore(pooled_url, opts=opts) as store,
        PostgresStore(pooled_url, opts=opts) as other,
    ):
        await asyncio.gather(*(store.queue("jobs").enqueue({"n": n}) for n in range(200)))
        await asyncio.gather(
            *(work(each, f"{id(each)}:{n}") for each in (store, other) for n in range(5))
        )
        direct = await asyncpg.connect(postgres_url)
        # Each of the two stores may also have a listener.
        assert SERVER_CONNECTIONS + 2 >= await direct.fetchval(SESSIONS)
        await direct.close()
        events = await store.stream("done").read_since(0, 1000)
    assert sorted(done) == list(range(200))
    assert sorted(done) == sorted(event.payload_as(dict)["n"] for event in events)


async def test_notifications_arrive_through_a_direct_listen_url(pooled_url, opts):
    """A store connects through PgBouncer, and its `listen_url` leads directly to the server. It
    receives the notifications and stream events that another store commits through PgBouncer.
    """
    async with (
        PostgresStore(pooled_url, opts=opts) as listening,
        PostgresStore(pooled_url, opts=opts) as telling,
        listening.listen("cache") as cache,
        listening.stream("orders").subscribe("billing") as events,
    ):
        await telling.notify("cache")
        assert "cache" == (await asyncio.wait_for(cache.recv(), 10)).channel
        async with telling.transaction() as tx:
            await tx.publish_tx("orders", {"placed": 1})
        event = await asyncio.wait_for(events.recv(), 10)
        assert {"placed": 1} == event.payload_as(dict)


async def test_polling_wakes_a_queue_without_a_listen_url(pooled_url):
    """A store behind PgBouncer has a `poll_interval` but no `listen_url`, so it polls instead of
    using LISTEN. When another store enqueues a job, the first store's receiver waiting on that
    queue wakes.
    """
    opts = PostgresOpts(pgbouncer=True, poll_interval=0.05)
    async with (
        PostgresStore(pooled_url, opts=opts) as listening,
        PostgresStore(pooled_url, opts=opts) as telling,
        listening.queue("jobs").wakes() as wakes,
    ):
        await telling.queue("jobs").enqueue({})
        assert "jobs" == (await asyncio.wait_for(wakes.recv(), 10)).channel


@pytest.mark.slow
@pytest.mark.oldest
async def test_schedules_fire_through_the_pooler(pooled_url, opts):
    """A store connects through PgBouncer in transaction mode, and has a schedule that is due every
    second. While two `run_schedules` loops run on that store, the schedule's job is enqueued and
    can be claimed.
    """
    stop = StopToken()
    async with PostgresStore(pooled_url, opts=opts) as store:
        await store.schedule("tick", "@every 1s", "due", None)
        running = [asyncio.create_task(store.run_schedules(stop)) for _ in range(2)]
        queue = store.queue("due")
        async with queue.wakes(stop) as wakes:
            while (handle := await queue.claim_one("w")) is None:
                await asyncio.wait_for(wakes.recv(), 10)
            await handle.ack()
        stop.stop()
        await asyncio.gather(*running)


async def test_an_applications_engine_works_through_the_pooler(pooled_url, opts):
    """The application's SQLAlchemy engine connects through PgBouncer, with its prepared statement
    caches turned off. A store on that engine enqueues jobs in the application's sessions through
    `store.join`, and all of them are committed.
    """
    engine = create_async_engine(sqlalchemy_url(pooled_url), connect_args=NO_STATEMENTS)
    async with PostgresStore(engine, opts=opts) as store:
        for _ in range(5):
            async with AsyncSession(engine) as session, session.begin():
                await session.execute(text("SELECT 1"))
                await store.join(session).enqueue_tx("jobs", {})
        assert 5 == (await store.queue("jobs").stats()).ready
    await engine.dispose()


async def test_listen_works_through_a_session_mode_pooler(postgres_url):
    """With `listen_url` set to a PgBouncer in session mode, the store receives notifications and
    can enqueue.
    """
    with PgBouncer(postgres_url, {"pool_mode": "session"}) as pooler:
        opts = PostgresOpts(pgbouncer=True, pool_size=1, listen_url=pooler.url)
        async with (
            PostgresStore(pooler.url, opts=opts) as store,
            store.listen("cache") as wakes,
        ):
            notify = await asyncpg.connect(postgres_url)
            await notify.execute("NOTIFY cache")
            await notify.close()
            assert "cache" == (await asyncio.wait_for(wakes.recv(), 10)).channel
            await store.queue("jobs").enqueue({})


UNDECLARED = {
    "rejects settings": {},
    "ignores settings": {"ignore_startup_parameters": ",".join(STARTUP_SETTINGS)},
    "round robin": {"server_round_robin": "1"},
    "one session": {"default_pool_size": "1"},
}


async def wakes_arrive(store, postgres_url):
    """Check that a job from another store wakes this one."""
    async with PostgresStore(postgres_url) as other, store.queue("jobs").wakes() as wakes:
        await other.queue("jobs").enqueue({})
        assert "jobs" == (await asyncio.wait_for(wakes.recv(), 10)).channel


async def leftovers(pooled_url):
    """Return the settings, statements, channels and locks that the pooler's sessions hold."""
    clients = [
        await asyncpg.connect(pooled_url, statement_cache_size=0) for _ in range(SERVER_CONNECTIONS)
    ]
    found = []
    for client in clients:
        await client.execute("BEGIN")
        found += map(tuple, await client.fetch(LEFTOVERS))
    for client in clients:
        await client.close()
    return found


@pytest.mark.slow
@pytest.mark.oldest
@pytest.mark.parametrize("settings", UNDECLARED.values(), ids=UNDECLARED)
async def test_an_undeclared_transaction_pooler_is_detected(postgres_url, settings, caplog):
    """A store connects through PgBouncer in transaction mode, where LISTEN cannot work, and is not
    told so with `pgbouncer=True`. The store detects the pooler and polls for new jobs, without
    logging a warning. `store.listen` raises NotSupported.
    """
    with PgBouncer(postgres_url, settings) as pooler:
        async with PostgresStore(pooler.url) as store:
            await asyncio.gather(*(store.queue("q").enqueue(n) for n in range(20)))
            await wakes_arrive(store, postgres_url)
            with pytest.raises(NotSupported, match="give listen_url"):
                await store.listen("cache")
        if "default_pool_size" not in settings:
            assert [] == await leftovers(pooler.url)
    assert "" == caplog.text


@pytest.mark.slow
@pytest.mark.oldest
async def test_queue_wakes_arrive_when_pooler_detection_fails(
    postgres_url, pooled_url, monkeypatch
):
    """A store connects through PgBouncer in transaction mode, where LISTEN cannot work, and fails
    to detect this when it opens. A receiver waiting on a queue in that store still wakes when
    another store enqueues a job.
    """
    monkeypatch.setattr(probe, "ROUNDS", 0)
    monkeypatch.setattr(probe, "ARRIVAL_TIMEOUT", 0.05)
    async with PostgresStore(pooled_url) as store:
        await wakes_arrive(store, postgres_url)
    assert [] == await leftovers(pooled_url)


class RdsProxy(Proxy):
    """Rejects a startup parameter as RDS Proxy is documented to."""

    async def _serve(self, reader, writer):
        self._clients[reader] = writer
        await super()._serve(reader, writer)

    async def _pump(self, reader, writer):
        while data := await reader.read(65536):
            if data[4:8] == b"\0\3\0\0" and b"plan_cache_mode" in data:
                error = b"SFATAL\0C0A000\0MFeature not supported: RDS Proxy\0\0"
                self._clients[reader].write(b"E" + (len(error) + 4).to_bytes(4, "big") + error)
                break
            writer.write(data)
            await writer.drain()
        raise ConnectionResetError


async def test_the_store_works_when_a_proxy_rejects_startup_parameters(postgres_url, sql):
    """A proxy refuses logins that carry Postgres settings as startup parameters, as RDS Proxy does.
    A store opens through that proxy and enqueues a job. The enqueue still runs with the store's own
    settings: READ COMMITTED, and a statement timeout of 30 seconds.
    """
    database = await sql.fetchval("SELECT current_database()")
    await sql.execute(f"ALTER DATABASE {database} SET default_transaction_isolation = serializable")
    proxy = RdsProxy(postgres_url)
    proxy._clients = {}
    async with proxy, PostgresStore(proxy.url) as store, store.listen("cache") as wakes:
        await sql.execute(
            "ALTER TABLE alkstore.__alkstore_jobs ADD settings text DEFAULT "
            "current_setting('transaction_isolation') || current_setting('statement_timeout'); "
            "NOTIFY cache"
        )
        await store.queue("q").enqueue(1)
        seen = await sql.fetchval("SELECT settings FROM alkstore.__alkstore_jobs")
        assert "read committed30s" == seen
        assert "cache" == (await asyncio.wait_for(wakes.recv(), 10)).channel


@pytest.mark.slow
@pytest.mark.oldest
async def test_an_undeclared_pooler_is_detected_on_an_applications_engine(postgres_url, pooled_url):
    """A store uses the application's SQLAlchemy engine, which connects through PgBouncer in
    transaction mode, and `pgbouncer=True` is not set. The store detects the pooler, so
    `store.listen` raises NotSupported. A receiver waiting on a queue still wakes when a job is
    enqueued.
    """
    engine = create_async_engine(sqlalchemy_url(pooled_url), connect_args=NO_STATEMENTS)
    async with PostgresStore(engine) as store:
        await wakes_arrive(store, postgres_url)
        with pytest.raises(NotSupported):
            await store.listen("cache")
    await engine.dispose()
    assert [] == await leftovers(pooled_url)


async def test_notifications_arrive_through_an_undeclared_session_pooler(postgres_url, caplog):
    """A store connects through PgBouncer in session mode, and `pgbouncer=True` is not set. It
    receives another store's notifications and stream events, and logs no warning.
    """
    with PgBouncer(postgres_url, {"pool_mode": "session", "default_pool_size": "9"}) as pooler:
        async with (
            PostgresStore(pooler.url) as store,
            PostgresStore(postgres_url) as other,
            store.listen("cache") as wakes,
        ):
            await other.notify("cache")
            assert "cache" == (await asyncio.wait_for(wakes.recv(), 10)).channel
            async with store.stream("s").subscribe("c") as events:
                await other.stream("s").publish(1)
                assert await asyncio.wait_for(events.recv(), 10)
    assert "" == caplog.text


@pytest.mark.slow
@pytest.mark.oldest
async def test_a_listen_url_to_a_transaction_pooler_falls_back_to_polling(
    postgres_url, pooled_url, caplog
):
    """A store's `listen_url` leads to PgBouncer in transaction mode, where LISTEN cannot work. The
    store logs one warning and polls instead, so a receiver waiting on a queue still wakes when a
    job is enqueued.
    """
    async with PostgresStore(pooled_url, opts=PostgresOpts(listen_url=pooled_url)) as store:
        for _ in range(2):
            await wakes_arrive(store, postgres_url)
    (warning,) = caplog.messages
    assert warning.endswith("leads to a pooler in transaction mode; polling instead")
    assert [] == await leftovers(pooled_url)


async def test_listen_url_can_be_a_query_parameter(postgres_url, pooled_url):
    """A store's URL leads to PgBouncer, and has a `listen_url` query parameter that leads directly
    to the Postgres server. The store receives a notification that another store sends.
    """
    url = f"{pooled_url}?{urlencode({'listen_url': postgres_url})}"
    async with (
        PostgresStore(url) as store,
        PostgresStore(pooled_url) as other,
        store.listen("cache") as wakes,
    ):
        await other.notify("cache")
        assert "cache" == (await asyncio.wait_for(wakes.recv(), 10)).channel


@pytest.mark.slow
@pytest.mark.oldest
@pytest.mark.parametrize("by", ["command", "stores"])
async def test_upgrade_through_the_pooler(postgres_url, pooled_url, by, caplog):
    """A schema from release 0.1 is upgraded through PgBouncer, either by `alkstore-postgres
    upgrade` or by opening a store. It then passes `check`, and no settings or locks remain in
    PgBouncer's sessions.
    """
    await old_postgres(postgres_url)

    def command(name):
        return asyncio.to_thread(cli.main, [name, "--url", pooled_url])

    async def is_upgraded():
        return await command("check") == 0

    assert 1 == await command("check")
    if by == "command":
        assert 0 == await command("upgrade")
    stores = [PostgresStore(pooled_url) for _ in range(2)]
    await asyncio.gather(*(store.open() for store in stores))
    await until(is_upgraded)
    await asyncio.gather(*(store.close() for store in stores))
    assert ([], "") == (await leftovers(pooled_url), caplog.text)


def test_a_missing_pooler_program_raises_instead_of_skipping_tests(monkeypatch, tmp_path):
    """The test suite looks for the PgBouncer program, which is not installed. The lookup raises
    LookupError, so that the PgBouncer tests fail instead of being skipped silently. The message
    says that `ALKSTORE_TEST_PGBOUNCER=off` turns them off.
    """
    monkeypatch.setenv("ALKSTORE_TEST_PGBOUNCER", "")
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setattr("pgbouncer.shutil.which", lambda *_, **__: None)
    with pytest.raises(LookupError, match="ALKSTORE_TEST_PGBOUNCER=off"):
        program()


async def test_an_engines_statement_cache_is_bypassed(pooled_url, sql):
    """A store connects through PgBouncer, on a SQLAlchemy engine that caches prepared statements.
    The application runs an INSERT in a store transaction, changes the column's type from bigint to
    float, and runs the same INSERT again. Both values are stored correctly, because no cached
    statement is reused.
    """
    caching = NO_STATEMENTS | {"prepared_statement_cache_size": 100}
    engine = create_async_engine(
        sqlalchemy_url(pooled_url), connect_args=caching, pool_size=1, max_overflow=0
    )
    await sql.execute("CREATE TABLE items (price bigint)")
    async with PostgresStore(engine) as store:
        for price in (100, 250):
            async with store.transaction() as tx:
                await tx.connection.execute(text("INSERT INTO items VALUES (:p)"), {"p": price})
                adapter = (await tx.connection.get_raw_connection()).dbapi_connection
            await sql.execute("ALTER TABLE items ALTER price TYPE float8")
    await engine.dispose()
    assert [100, 250] == await sql.fetchval("SELECT array_agg(price ORDER BY price) FROM items")
    assert adapter._prepared_statement_cache is not None


@pytest.mark.slow
@pytest.mark.parametrize("migrate", [False, True])
async def test_close_cancels_the_last_reads_of_open(store, postgres_url, migrate, monkeypatch):
    """An application's transaction takes the only server connection while a store is opening, and
    gives it the facts that it needs. The store closes although its own read is still waiting.
    """
    with PgBouncer(postgres_url, {"default_pool_size": "1"}) as pooler:
        pooled = PostgresStore(pooler.url, opts=PostgresOpts(migrate=migrate))
        engine = pooled._runtime.engine
        application = await asyncpg.connect(pooler.url, statement_cache_size=0)

        async def take_the_connection(*_):
            await application.execute("BEGIN")
            assert await engine.learn(engine.adapt_connection(application, None), is_home=True)

        monkeypatch.setattr("alkstore_postgres._engine.log_server_kind", take_the_connection)
        async with asyncio.timeout(20), pooled:
            await asyncio.sleep(0.2)
            assert not engine._facts._reading.done()
        await application.close()
