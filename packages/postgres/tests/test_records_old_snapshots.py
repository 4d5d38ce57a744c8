"""A record that changes for every batch stays cheap while an old snapshot keeps its versions."""

import asyncio

import asyncpg
import pytest
from waiting import until

from alkstore_core._state.limits import Limiter, Limits, Rate
from alkstore_core._store.records import Records, new_id, record
from alkstore_core.spi import RecordWrite
from alkstore_postgres import PostgresOpts, PostgresStore

TABLE = "alkstore.__alkstore_records"
OLD_PAGES = 200
BATCHES = 10
BLOCKED_BY_ME = "NOT granted AND pg_backend_pid() = ANY (pg_blocking_pids(pid))"


@pytest.fixture
async def records(postgres_url, sql):
    """The records of a store with one connection, under an old snapshot."""
    async with PostgresStore(postgres_url, opts=PostgresOpts(pool_size=1)) as store:
        await sql.execute(f"ALTER TABLE {TABLE} SET (autovacuum_enabled = false)")
        reader = await asyncpg.connect(postgres_url)
        await reader.execute("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
        yield Records(store)
        await reader.close()


async def pile_up(sql, key):
    """Fill pages with versions of a record."""
    rewrite = f"UPDATE {TABLE} SET value = rpad(value, 1500) WHERE key = '{key}';"
    await sql.execute(rewrite * 5 * OLD_PAGES + "SELECT pg_stat_force_next_flush()")


async def pages_read(records, sql):
    """Return how often the pages of the table have been read."""
    async with records.store.transaction() as tx:
        await tx.connection.exec_driver_sql("SELECT pg_stat_force_next_flush()")
    return await sql.fetchval(
        "SELECT heap_blks_hit + heap_blks_read FROM pg_statio_user_tables "
        f"WHERE relid = '{TABLE}'::regclass"
    )


@pytest.mark.slow
@pytest.mark.oldest
@pytest.mark.parametrize(("rate", "concurrency"), [(None, 5), (Rate(50, 3600), None)])
async def test_checking_a_limit_does_not_reread_old_row_versions(records, sql, rate, concurrency):
    """A task's rate or concurrency limit is stored in one row. Old versions of that row fill 200
    database pages, because a long transaction keeps Postgres from removing them. Ten checks of the
    limit read fewer than 800 pages in all, rather than the 2,000 that rereading the old versions
    each time would take.
    """
    limits = Limits("t", "limit/t", rate, concurrency)

    async def admit():
        limiter = Limiter(records, limits)  # A new one must read the record, like another worker.
        assert await limiter.admit([new_id()]) == 1

    await admit()
    await pile_up(sql, limits.key)
    before = await pages_read(records, sql)
    for _ in range(BATCHES):
        await admit()
    assert 0 < await pages_read(records, sql) - before < 4 * OLD_PAGES


@pytest.mark.parametrize(
    ("change", "swapped"),
    [("value = '2'", True), ("version = 'other'", False), ("expires_at = 1", False)],
)
async def test_a_swap_sees_the_write_that_it_waited_for(store, sql, change, swapped):
    """`swap_record` overwrites a key-value record only if the record has an expected version. Here
    the call has to wait for another transaction that is updating the record. If that update changes
    the version or expires the record, the swap returns False. If it changes only the value, the
    swap succeeds.
    """
    session = Records(store).reader()
    await session.put_records([RecordWrite("k", "1", "v", None, None)])
    async with sql.transaction():
        await sql.execute(f"UPDATE {TABLE} SET {change}")
        swap = asyncio.create_task(session.swap_record(record("k", 3), "v"))
        await until(lambda: sql.fetchval("SELECT count(*) FROM pg_locks WHERE " + BLOCKED_BY_ME))
    assert await swap is swapped
    assert (await sql.fetchval(f"SELECT value FROM {TABLE}") == "3") is swapped
