"""The store opens connections on demand, closes idle ones, and works at a connection limit."""

import asyncio
import uuid
from urllib.parse import urlsplit

import pytest
from pgbouncer import PgBouncer
from server import sqlalchemy_url
from sqlalchemy.ext.asyncio import create_async_engine
from waiting import until

from alkstore_core import DatabaseError, InvalidArgument, StopToken
from alkstore_core.worker import App
from alkstore_postgres import PostgresOpts, PostgresStore
from alkstore_postgres._connection import own_pool

pytestmark = pytest.mark.slow

SESSIONS = """
SELECT count(*) FROM pg_stat_activity
WHERE datname = current_database() AND backend_type = 'client backend' AND pid <> pg_backend_pid()
"""


@pytest.fixture
def has_sessions(sql):
    """Wait until the database has this many sessions besides the test's."""

    async def wait(number):
        async def reached():
            return await sql.fetchval(SESSIONS) == number

        await until(reached)

    return wait


@pytest.fixture
async def limited_to(sql, postgres_url):
    """Return the URL of a role that may open this many connections."""
    role, address = f"limited_{uuid.uuid4().hex}", urlsplit(postgres_url)
    await sql.execute(f"CREATE ROLE {role} LOGIN PASSWORD '{role}'")
    await sql.execute(f"GRANT CREATE ON DATABASE {address.path[1:]} TO {role}")

    async def limit(connections):
        await sql.execute(f"ALTER ROLE {role} CONNECTION LIMIT {connections}")
        return address._replace(netloc=f"{role}:{role}@{address.hostname}:{address.port}").geturl()

    yield limit
    await sql.execute(f"DROP OWNED BY {role}; DROP ROLE {role}")


async def burst(store):
    """Run many calls and transactions at once, and check that each took effect."""

    async def work(number):
        queue = store.queue(f"q{number}")
        async with store.transaction() as tx:
            await tx.enqueue_tx(f"q{number}", number)
        assert await (await queue.claim_one("w")).ack()

    await asyncio.gather(*map(work, range(20)))


async def test_idle_connections_close(store, has_sessions, monkeypatch):
    """A burst of concurrent calls makes a store open several connections. Once they have been idle
    for a while, only one stays open. Closing the store closes that last connection.
    """
    monkeypatch.setattr(own_pool, "IDLE_SECONDS", 0.05)
    async with store.begin_tx(), store.begin_tx():
        await burst(store)
    await has_sessions(1)
    await store.close()
    await has_sessions(0)


async def test_light_load_shares_one_connection(postgres_url, proxy_to, monkeypatch):
    """Nine short calls start on a store at the same time. They take turns on a single database
    connection instead of opening more. A tenth call, which is cancelled while it waits for its
    turn, does not change that.
    """
    monkeypatch.setattr(own_pool, "WAIT_SECONDS", 600)
    monkeypatch.setattr(own_pool, "DISTANT_SECONDS", 600)
    monkeypatch.setattr(own_pool, "BUSY_RATE", 1e9)
    proxy = await proxy_to(postgres_url)
    async with PostgresStore(proxy.url) as store:
        calls = [asyncio.ensure_future(store.queue("q").stats()) for _ in range(9)]
        calls.insert(1, asyncio.ensure_future(store.begin_tx()))
        await asyncio.sleep(0)
        calls.pop(1).cancel()
        await asyncio.gather(*calls)
    assert 1 == proxy.connections


async def test_steady_load_reuses_its_connections(postgres_url, proxy_to, monkeypatch):
    """With `pool_size=3` in the URL, repeated bursts of calls open at most one further."""
    monkeypatch.setattr(own_pool, "IDLE_SECONDS", 600)
    proxy = await proxy_to(postgres_url)
    async with PostgresStore(f"{proxy.url}?pool_size=3") as store:
        async with store.begin_tx(), store.begin_tx(), store.begin_tx():
            pass
        for _ in range(3):
            await burst(store)
    assert proxy.connections in {3, 4}


@pytest.mark.parametrize("size", ["0", "-1", "2.5", "many"])
def test_invalid_pool_size_in_the_url_is_rejected(size):
    """A `pool_size` in the URL that is not a positive integer raises InvalidArgument, which names
    the parameter.
    """
    with pytest.raises(InvalidArgument, match="pool_size is"):
        PostgresStore(f"postgresql://localhost/shop?pool_size={size}")


async def test_a_blocked_call_does_not_block_others(store, sql):
    """A `publish` call is blocked because another session has locked the events table. Enqueues on
    the same store still finish meanwhile, and the publish finishes once the table is unlocked.
    """
    async with sql.transaction():
        await sql.execute("LOCK alkstore.__alkstore_events")
        blocked = asyncio.ensure_future(store.stream("s").publish(1))
        assert [1, 2] == [await store.queue("q").enqueue(n) for n in range(2)]
        assert not blocked.done()
    assert 1 == await blocked


async def test_a_worker_limited_to_one_connection_polls(limited_to, postgres_url, caplog):
    """A worker logs in as a database role that may open only one connection, so it has none to
    spare for LISTEN. The worker still runs enqueued jobs and periodic tasks, and logs once that it
    polls instead.
    """
    async with PostgresStore(await limited_to(1)) as limited:
        app, stop, ran = App(limited), StopToken(), set()
        app.task(lambda: ran.add("mail"), name="mail")
        app.task(lambda: ran.add("tick"), name="tick", every=1)
        worker = asyncio.create_task(app.run(stop=stop, signals=False))
        await until(lambda: "tick" in ran)
        async with PostgresStore(postgres_url) as producer:
            await App(producer).task(lambda: None, name="mail").enqueue()
        await until(lambda: "mail" in ran)
        await burst(limited)
        stop.stop()
        await worker
    assert 1 == caplog.text.count("polling instead")


async def test_transactions_leave_a_connection_for_heartbeats(limited_to):
    """A store's database role may open three connections. The store has claimed a job, and has two
    transactions open. A third `begin_tx` raises instead of taking the last connection, so a
    heartbeat for the claimed job still succeeds.
    """
    opts = PostgresOpts(pool_timeout=0.2)
    async with PostgresStore(await limited_to(3), opts=opts) as store:
        await store.queue("q").enqueue(1)
        handle = await store.queue("q").claim_one("w")
        async with store.begin_tx(), store.begin_tx():
            with pytest.raises(DatabaseError, match="too many connections for role"):
                await store.begin_tx()
            assert await handle.heartbeat(60)


async def test_the_listener_gives_up_its_connection_for_heartbeats(limited_to, caplog):
    """A store's database role may open two connections. One is used for LISTEN, and an open
    transaction holds the other. When a claimed job needs a heartbeat, the store gives up the LISTEN
    connection and polls instead, so the heartbeat succeeds.
    """
    async with PostgresStore(await limited_to(2), opts=PostgresOpts(pool_timeout=60)) as store:
        queue = store.queue("q")
        await queue.enqueue(1)
        handle = await queue.claim_one("w")
        async with queue.wakes(), store.begin_tx():
            assert await handle.heartbeat(60)
    assert "the pool needs this connection; polling instead" in caplog.text


async def test_a_unique_enqueue_can_use_the_last_free_connection(limited_to):
    """A store's database role may open two connections, and an open transaction holds one. Outside
    that transaction, a task is enqueued twice with a unique key, which needs a short transaction
    each time. Both calls succeed on the remaining connection, and return the same job.
    """
    async with PostgresStore(await limited_to(2), opts=PostgresOpts(pool_timeout=2)) as store:
        mail = App(store).task(lambda: None, name="mail").using(unique_key="ada")
        async with store.begin_tx():
            first, second = await mail.enqueue(), await mail.enqueue()
        assert first.id == second.id


async def test_an_applications_engine_works_at_the_connection_limit(limited_to):
    """A store uses the application's SQLAlchemy engine, whose database role may open only two
    connections. A burst of 20 concurrent transactions and claims still succeeds.
    """
    engine = create_async_engine(sqlalchemy_url(await limited_to(2)))
    async with PostgresStore(engine) as store:
        await burst(store)
    await engine.dispose()


@pytest.mark.parametrize(
    "settings",
    [{"max_client_conn": "3"}, {"pool_mode": "session", "default_pool_size": "2"}],
    ids=["refuses clients", "keeps clients waiting"],
)
async def test_calls_succeed_when_the_pooler_is_full(postgres_url, settings):
    """A store connects through a PgBouncer that has room for at most three clients. Twenty asyncio
    tasks each enqueue, claim and acknowledge a job at the same time, and all succeed. The cases
    vary whether PgBouncer rejects surplus clients or keeps them waiting.
    """
    with PgBouncer(postgres_url, settings) as pooler:
        async with PostgresStore(f"{pooler.url}?pgbouncer=true") as store:
            await burst(store)


async def test_calls_go_on_while_transactions_hold_the_pool(postgres_url, proxy_to):
    """They share one further connection, and overtake a transaction, which still times out."""
    proxy, opts = await proxy_to(postgres_url), PostgresOpts(pool_size=2, pool_timeout=2)
    async with PostgresStore(proxy.url, opts=opts) as store, store.begin_tx(), store.begin_tx():
        third, queue = asyncio.ensure_future(store.begin_tx()), store.queue("q")
        await until(lambda: store._runtime.engine._connections._pool._requests)
        await asyncio.gather(queue.enqueue(1), *(queue.stats() for _ in range(9)))
        assert not third.done()
        assert await (await queue.claim_one("w")).heartbeat(60)
        with pytest.raises(DatabaseError, match=r"^timed out waiting .* raise pool_size"):
            await third
        assert 3 == proxy.connections


async def test_heartbeats_go_on_while_a_blocked_call_has_the_last_connection(postgres_url, sql):
    """Other calls leave the further connection to them, and say that they get no answer."""
    opts = PostgresOpts(pool_size=2, pool_timeout=0.3)
    async with PostgresStore(postgres_url, opts=opts) as store:
        await (queue := store.queue("q")).enqueue(1)
        job = await queue.claim_one("w")
        async with store.begin_tx() as tx:
            await tx.connection.exec_driver_sql("LOCK alkstore.__alkstore_events")
            blocked = asyncio.create_task(store.stream("orders").publish(1))
            await until(lambda: sql.fetchval(SESSIONS + " AND wait_event_type = 'Lock'"))
            assert await job.heartbeat(60)
            with pytest.raises(DatabaseError, match=r"does not answer: .* waiting for locks"):
                await queue.stats()
        await blocked


async def test_an_enqueue_that_waits_for_a_key_shares_the_spare_connection(postgres_url, sql):
    """It takes short turns while transactions hold the pool, so that heartbeats get through."""
    opts = PostgresOpts(pool_size=4, pool_timeout=5)
    async with PostgresStore(postgres_url, opts=opts) as store:
        task = App(store).task(name="one")(lambda: None).using(unique_key="k")
        await store.queue("q").enqueue(1)
        job = await store.queue("q").claim_one("w")
        async with store.begin_tx() as tx, store.begin_tx(), store.begin_tx(), store.begin_tx():
            await task.using(tx=tx).enqueue()
            blocked = asyncio.ensure_future(task.enqueue())
            await until(lambda: store._runtime.engine.lock_waits._line)
            await until(lambda: sql.fetchval(SESSIONS + " AND wait_event_type = 'Lock'"))
            assert await job.heartbeat(60)
            assert not blocked.done()
        await blocked


async def test_a_stream_of_heartbeats_starves_no_call(postgres_url):
    """They wait in line, unless that takes long."""
    async with PostgresStore(postgres_url, opts=PostgresOpts(pool_size=1)) as store:
        await (queue := store.queue("q")).enqueue_many(range(8))
        jobs, is_done = [await queue.claim_one("w") for _ in range(8)], False

        async def renew(job):
            while not is_done:
                assert await job.heartbeat(60)

        async with asyncio.TaskGroup() as group:
            for job in jobs:
                group.create_task(renew(job))
            for _ in range(5):
                assert 8 == (await queue.stats()).processing
            is_done = True


async def test_a_worker_takes_no_jobs_while_transactions_hold_the_pool(postgres_url, caplog):
    """They would fail for want of a connection. The log says why they wait."""
    async with PostgresStore(postgres_url, opts=PostgresOpts(pool_size=1, pool_timeout=2)) as store:
        app, stop, later = App(store), StopToken(), []

        @app.task(keep_result=60, max_attempts=1)
        async def work(is_first: bool):
            async with store.transaction():
                if is_first:
                    later.append(await work.enqueue(False))
                    await until(lambda: "raise pool_size" in caplog.text)

        first = await work.enqueue(True)
        worker = asyncio.create_task(app.run(stop=stop, signals=False))
        try:
            await first.result(60)
            await later[0].result(60)
        finally:
            stop.stop()
            await worker
