"""A store advances a sequence that is behind its tables, before it writes."""

import asyncio

import asyncpg
import pytest

from alkstore_core import App, DatabaseError
from alkstore_postgres import PostgresStore
from alkstore_postgres._ops import sequence_repair
from alkstore_postgres._ops.sequence_repair import MAX_DRAWS

FAR = 10**12
OFFSETS = "alkstore.__alkstore_events_offset_seq"


@pytest.fixture
def move(store, sql):
    """Return a function that leaves what logical replication does: rows, but new sequences."""

    async def move(offset):
        queue, orders = store.queue("mail"), store.stream("orders")
        await queue.enqueue(1)
        await (await queue.claim_one("w")).fail("broken")
        await orders.save_offset("billing", offset)
        await orders.save_offset("stopped for good", 2**62)
        for name in ("events_offset", "jobs_id"):
            await sql.execute(f"ALTER SEQUENCE alkstore.__alkstore_{name}_seq RESTART")

    return move


@pytest.fixture
async def limited_url(postgres_url, sql):
    """The URL for a role with the documented privileges, which do not allow `setval`."""
    role = await sql.fetchval("SELECT current_database() || '_app'")
    await sql.execute(
        f"CREATE ROLE {role}; GRANT USAGE ON SCHEMA alkstore TO {role};"
        f"GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA alkstore TO {role};"
        f"GRANT USAGE, SELECT ON ALL SEQUENCES IN SCHEMA alkstore TO {role}"
    )
    yield f"{postgres_url}?role={role}"
    await sql.execute(f"DROP OWNED BY {role}; DROP ROLE {role}")


@pytest.mark.parametrize("offset", [1, MAX_DRAWS + 1, FAR])
async def test_opening_advances_both_sequences(postgres_url, move, offset):
    """New numbers follow the dead job's id and the saved offset, but not a stopped consumer's."""
    await move(offset)
    async with PostgresStore(postgres_url) as store:
        assert [] == await store.diagnose()
        assert offset + 1 == await store.stream("orders").publish(1)
        assert 2 == await store.queue("mail").enqueue(1)


async def test_a_sequence_that_restarts_higher_is_not_lowered(postgres_url, store, sql):
    """It keeps its next value, and the stored events become readable again."""
    await store.stream("orders").publish(1)
    await sql.execute(f"ALTER SEQUENCE {OFFSETS} RESTART WITH 100")
    async with PostgresStore(postgres_url) as again:
        assert 1 == len(await again.stream("orders").read_since(0, 9))
        assert await again.stream("orders").publish(1) >= 100


async def test_a_repair_that_waits_for_another_does_not_lower_the_sequence(postgres_url, move, sql):
    """The store has seen the gap. Before it gets the lock, others close the gap and publish."""
    await move(FAR)
    store = PostgresStore(postgres_url)
    async with sql.transaction():
        await sql.execute(f"SELECT pg_advisory_xact_lock({sequence_repair._LOCK_KEY})")
        opening = asyncio.create_task(store.open())
        waiting = "SELECT FROM pg_locks WHERE pg_backend_pid() = ANY (pg_blocking_pids(pid))"
        while not await sql.fetch(waiting):
            assert not opening.done()
        await sql.execute(f"SELECT setval('{OFFSETS}', {FAR + 50})")
    await opening
    assert FAR + 51 == await store.stream("orders").publish(1)
    await store.close()


async def test_a_role_without_update_closes_a_small_gap(move, limited_url):
    """Drawing values needs no more privileges than publishing does."""
    await move(500)
    async with PostgresStore(limited_url) as store:
        assert 501 == await store.stream("orders").publish(1)


async def test_a_role_that_cannot_repair_does_not_write(move, limited_url, postgres_url, sql):
    """The store opens for `diagnose`. Every kind of publish raises until the advice is followed."""
    await move(FAR)
    connection = await asyncpg.connect(postgres_url)
    await connection.execute(f"SET ROLE {limited_url.rpartition('=')[2]}")
    async with PostgresStore(limited_url) as store:

        async def in_transaction():
            async with store.transaction() as tx:
                await tx.publish_tx("orders", 1)

        for write in (
            lambda: store.stream("orders").publish(1),
            in_transaction,
            lambda: store.join(connection).publish_tx("orders", 1),
        ):
            with pytest.raises(DatabaseError, match="may not advance it") as caught:
                await write()
        assert await store.queue("mail").enqueue(2) == 2  # Its own sequence has been repaired.
        finding = (await store.diagnose())[0]
        assert ("postgres.sequence.behind", "error") == (finding.code, finding.severity)
        await sql.execute(str(caught.value).partition("as their owner: ")[2])
        assert FAR + 1 == await store.stream("orders").publish(1)
    await connection.close()


async def test_a_producer_that_opens_on_its_connection_repairs_there(postgres_url, move, sql):
    """The first write of a new process is in the application's transaction."""
    await move(FAR)
    sequence_repair._in_order.clear()
    app = App(postgres_url)
    mail = app.task(lambda: None, name="mail")
    async with sql.transaction():
        await mail.using(tx=sql).enqueue()
    await app.close()
    assert 2 == await sql.fetchval("SELECT id FROM alkstore.__alkstore_jobs")


@pytest.mark.parametrize("is_joined", [False, True])
async def test_a_store_that_stays_open_checks_a_new_server(own_server, is_joined):
    """Its first write after the server has changed already gets a new offset."""
    async with PostgresStore(own_server.url) as store:
        await store.stream("orders").save_offset("billing", 70)
        await asyncio.to_thread(own_server.restart)
        connection = await asyncpg.connect(own_server.url)
        if is_joined:
            assert 71 == await store.join(connection).publish_tx("orders", 1)
        else:
            assert 71 == await store.stream("orders").publish(1)
        await connection.close()
