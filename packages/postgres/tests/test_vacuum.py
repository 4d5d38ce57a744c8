"""A busy store vacuums its tables, one process at a time, without blocking other work."""

import asyncio
import contextlib
import json
import secrets
import signal
from unittest.mock import Mock

import asyncpg
import psycopg
import pytest
from pgbouncer import PgBouncer
from server import Databases, sqlalchemy_url
from sqlalchemy import event
from sqlalchemy.ext.asyncio import create_async_engine
from waiting import until

from alkstore_core import InvalidArgument
from alkstore_postgres import PostgresOpts, PostgresStore, _vacuum
from alkstore_postgres._connection import driver
from alkstore_postgres.migrations import qualified

pytestmark = [pytest.mark.slow, pytest.mark.oldest]

JOBS = "alkstore.__alkstore_jobs"
RECORDS = "alkstore.__alkstore_records"
RUNNING = (
    "SELECT count(*) FROM pg_stat_progress_vacuum AS v JOIN pg_stat_activity USING (pid) "
    "WHERE v.datname = current_database() AND backend_type = 'client backend'"
)
DEAD = 200


@pytest.fixture
def has_tables():
    """This module's server has no migrated database to copy."""
    return False


@pytest.fixture(scope="module")
def databases(cluster):
    """A server without autovacuum or other tests' transactions, which would change the counts."""
    server = cluster.server()
    with psycopg.connect(server.url, autocommit=True) as connection:
        connection.execute("ALTER SYSTEM SET autovacuum = off")
        connection.execute("ALTER SYSTEM SET fsync = off")
        connection.execute("SELECT pg_reload_conf()")
    with contextlib.closing(Databases(server.url)) as databases:
        yield databases
    server.stop(signal.SIGQUIT)


@pytest.fixture(autouse=True)
def eager(monkeypatch):
    """Check after every job, and allow a busy machine any time to answer."""
    values = {"CHECK_ROWS": 1, "DEAD_ROWS": 100, "PAUSE_S": 0, "REST": 0, "FUTILE_REST": 0}
    for name, value in {**values, "ANSWER_S": 60, "STOP_S": 60}.items():
        monkeypatch.setattr(_vacuum, name, value)


async def add_jobs(sql, count, table=JOBS):
    """Add jobs to a queue that no test claims from."""
    await sql.execute(
        f"INSERT INTO {table} (queue, payload, state, priority, run_at, created_at, attempts, "
        "max_attempts, visibility_timeout_s, backoff_base_s) "
        "SELECT 'other', repeat('x', 1500)::bytea, 'ready', 0, 0, 0, 0, 1, 1, 1 "
        f"FROM generate_series(1, {count}); SELECT pg_stat_force_next_flush()"
    )


async def leave_dead_rows(sql, table=JOBS):
    """Make the table due for a vacuum."""
    last = await sql.fetchval(f"SELECT coalesce(max(id), 0) FROM {table}")
    await add_jobs(sql, DEAD, table)
    await sql.execute(f"DELETE FROM {table} WHERE id > {last}; SELECT pg_stat_force_next_flush()")


async def run_job(store):
    """Finish one job."""
    await store.queue("q").enqueue(1)
    await (await store.queue("q").claim_one("w")).ack()


async def checks_end():
    """Wait for the checks and vacuums that have been started."""
    await asyncio.gather(*(t for t in asyncio.all_tasks() if t.get_name() == "alkstore vacuum"))


async def vacuums(sql, table=JOBS):
    """Return how often the table has been vacuumed."""
    await checks_end()
    return await sql.fetchval("SELECT pg_stat_get_vacuum_count($1::text::regclass)", table)


async def slow_down(sql):
    """Make the vacuums of new sessions take minutes."""
    database = await sql.fetchval("SELECT quote_ident(current_database())")
    for setting in ("vacuum_cost_delay = 100", "vacuum_cost_limit = 1"):
        await sql.execute(f"ALTER DATABASE {database} SET {setting}")
    for _ in range(5):
        await leave_dead_rows(sql)


async def none_running(sql):
    """Return whether the server has ended every vacuum."""
    return not await sql.fetchval(RUNNING)


@pytest.mark.parametrize("schema", ["alkstore", 'My "jobs" 100%'])
async def test_vacuums_let_the_jobs_table_reuse_its_space(postgres_url, sql, schema):
    """A store vacuums the jobs table when it runs a job and finds many deleted rows. Three times
    over, many rows are added and deleted, and a job is run. Each round causes one vacuum, and the
    table ends at less than 2.5 times its size after the first round.
    """
    table, sizes = qualified(schema, "__alkstore_jobs"), []
    async with PostgresStore(postgres_url, opts=PostgresOpts(schema=schema, pool_size=1)) as store:
        for number in range(1, 4):
            await leave_dead_rows(sql, table)
            await run_job(store)
            assert await vacuums(sql, table) == number
            sizes.append(await sql.fetchval("SELECT pg_relation_size($1::text::regclass)", table))
    assert DEAD * 1500 < sizes[0] <= sizes[-1] < 2.5 * sizes[0]


async def test_trimming_a_stream_vacuums_its_large_values(store, sql):
    """Ten large stream events are deleted. That leaves only ten dead rows in the events table, but
    many in the TOAST table where Postgres keeps large values. The next call of `stream.trim_to`
    makes the store vacuum the events table.
    """
    stream = store.stream("s")
    await stream.publish_many([secrets.token_hex(40_000) for _ in range(10)])
    await sql.execute("DELETE FROM alkstore.__alkstore_events; SELECT pg_stat_force_next_flush()")
    await stream.trim_to(await stream.publish(1))
    assert await vacuums(sql, "alkstore.__alkstore_events") == 1
    assert await vacuums(sql) == 0


async def test_a_claim_that_finds_no_job_starts_no_vacuum(store, sql, monkeypatch):
    """The jobs table has enough deleted rows to need a vacuum, and a queue is empty. A claim on
    that queue sends only one SQL statement, and the store does not vacuum.
    """
    await leave_dead_rows(sql)
    monkeypatch.setattr(driver, "execute", execute := Mock(wraps=driver.execute))
    assert await store.queue("q").claim_one("w") is None
    assert await vacuums(sql) == 0
    assert execute.call_count == 1


@pytest.mark.parametrize("how", ["option", "url", "table"])
async def test_vacuuming_can_be_turned_off(postgres_url, sql, how):
    """A store runs a job while the jobs table has enough deleted rows to need a vacuum. With
    `vacuum=False` in its options or URL, the store does not vacuum. Nor does it when autovacuum is
    disabled for that table.
    """
    url = postgres_url + ("&" if "?" in postgres_url else "?") + f"vacuum={how != 'url'}"
    async with PostgresStore(url, opts=PostgresOpts(vacuum=how != "option")) as store:
        await sql.execute(f"ALTER TABLE {JOBS} SET (autovacuum_enabled = {how != 'table'})")
        await leave_dead_rows(sql)
        await run_job(store)
        assert await vacuums(sql) == 0


def test_an_invalid_vacuum_value_in_the_url_is_rejected():
    """A Postgres store is created with `?vacuum=never` in its URL, although that option must be a
    boolean. This raises InvalidArgument, with a message that quotes the invalid value.
    """
    with pytest.raises(InvalidArgument, match=r"vacuum in the Postgres URL .* not 'never'"):
        PostgresStore("postgresql://localhost/d?vacuum=never")


async def test_a_backlog_raises_the_threshold(store, sql):
    """The number of deleted rows at which a store vacuums the jobs table grows with the number of
    pending jobs. With many jobs pending, a number of deleted rows that would normally cause a
    vacuum does not. Twice that number does.
    """
    await add_jobs(sql, 5 * DEAD)
    await leave_dead_rows(sql)
    await run_job(store)
    assert await vacuums(sql) == 0
    await leave_dead_rows(sql)
    await run_job(store)
    assert await vacuums(sql) == 1


async def test_only_one_of_several_stores_vacuums(postgres_url, sql, monkeypatch):
    """The jobs table needs a vacuum, and four stores claim jobs at the same time. Only one store
    vacuums. When more rows are deleted right afterwards and the stores claim again, none vacuums,
    because the minimum interval between vacuums applies to all of them.
    """
    monkeypatch.setattr(_vacuum, "REST", 1e9)
    monkeypatch.setattr(_vacuum, "FUTILE_REST", 1e9)
    async with contextlib.AsyncExitStack() as stack:
        stores = [await stack.enter_async_context(PostgresStore(postgres_url)) for _ in range(4)]
        await stores[0].queue("q").enqueue_many([1] * 8)
        for _ in range(2):
            await leave_dead_rows(sql)
            await asyncio.gather(*(store.queue("q").claim_one("w") for store in stores))
            assert await vacuums(sql) == 1


async def test_an_old_snapshot_suspends_vacuums(store, sql, postgres_url):
    """An open REPEATABLE READ transaction can still see deleted rows of the jobs table, so a
    store's vacuum of that table frees nothing. The store does not vacuum again until that
    transaction has ended.
    """
    reader = await asyncpg.connect(postgres_url)
    await reader.execute("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
    for _ in range(3):
        await leave_dead_rows(sql)
        await run_job(store)
        assert await vacuums(sql) == 1
    await reader.execute("COMMIT")
    await reader.close()
    await run_job(store)
    assert await vacuums(sql) == 2


async def test_a_futile_vacuum_is_followed_by_a_long_pause(store, sql, postgres_url, monkeypatch):
    """A store's vacuum frees nothing, because an open REPEATABLE READ transaction can still see the
    deleted rows. The store then pauses vacuuming for a long time. During that pause it starts no
    vacuum, even after that transaction has ended and more rows have been deleted.
    """
    monkeypatch.setattr(_vacuum, "FUTILE_REST", 1e9)
    await leave_dead_rows(sql)
    await run_job(store)
    assert await vacuums(sql) == 1
    for _ in range(2):
        reader = await asyncpg.connect(postgres_url)
        await reader.execute("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
        await leave_dead_rows(sql)
        await run_job(store)
        assert await vacuums(sql) == 2
        await reader.execute("COMMIT")
        await reader.close()


async def test_alter_table_cancels_a_running_vacuum(postgres_url, sql):
    """A store is running a slow vacuum of the jobs table, and another session runs ALTER TABLE on
    that table. The store cancels its vacuum, so the ALTER TABLE completes.
    """
    async with PostgresStore(postgres_url, opts=PostgresOpts(pool_size=1)) as store:
        await slow_down(sql)
        await run_job(store)
        await until(lambda: sql.fetchval(RUNNING))
        await run_job(store)
        assert await sql.fetchval(RUNNING) == 1
        await sql.execute(f"ALTER TABLE {JOBS} ADD COLUMN extra int", timeout=25)
        assert await vacuums(sql) == 0


async def test_a_vacuum_that_holds_a_poolers_only_connection_is_cancelled(
    store, sql, postgres_url, monkeypatch
):
    """A store connects through PgBouncer, which has only one connection to Postgres. The store
    starts a slow vacuum, which occupies that connection and so blocks the store's other queries.
    The store cancels the vacuum.
    """
    await slow_down(sql)
    monkeypatch.setattr(_vacuum, "ANSWER_S", 1)
    with PgBouncer(postgres_url, {"default_pool_size": "1"}) as pooler:
        async with PostgresStore(pooler.url, opts=PostgresOpts(pgbouncer=True)) as pooled:
            await run_job(pooled)
            assert await vacuums(sql) == 0
            state = json.loads(await sql.fetchval(f"SELECT value FROM {RECORDS}"))
            assert state["horizon"]
            await until(lambda: none_running(sql))


async def test_close_cancels_a_vacuum_and_the_next_store_restarts_it(postgres_url, sql):
    """A store is closed while it runs a slow vacuum of the jobs table. Closing cancels the vacuum
    instead of waiting for it. When a new store is then opened on that database and runs a job, it
    starts the vacuum again.
    """
    for _ in range(2):
        async with asyncio.timeout(25), PostgresStore(postgres_url) as store:
            await slow_down(sql)
            await run_job(store)
            await until(lambda: sql.fetchval(RUNNING))
        await until(lambda: none_running(sql))
    assert await vacuums(sql) == 0


async def test_a_locked_table_is_skipped(store, sql, postgres_url):
    """The jobs table needs a vacuum, but another session holds a SHARE UPDATE EXCLUSIVE lock on it,
    as autovacuum or an index build would. A store runs a job and skips the vacuum instead of
    waiting for the lock.
    """
    await leave_dead_rows(sql)
    async with sql.transaction():
        await sql.execute(f"LOCK {JOBS} IN SHARE UPDATE EXCLUSIVE MODE")
        await run_job(store)
        assert await vacuums(sql) == 0


async def test_vacuum_works_through_a_pooler(store, sql, postgres_url):
    """A store connects through PgBouncer and runs a job while the jobs table needs a vacuum. The
    store vacuums the table. The `application_name` that it sets for the vacuum does not stay behind
    on any pooled session.
    """
    await leave_dead_rows(sql)
    with PgBouncer(postgres_url) as pooler:
        async with PostgresStore(pooler.url) as pooled:
            await run_job(pooled)
            assert await vacuums(sql) == 1
        named = "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'alkstore vacuum'"
        assert await sql.fetchval(named + " AND datname = current_database()") == 0


async def test_vacuum_works_on_an_applications_engine(postgres_url, sql):
    """A store uses the application's SQLAlchemy engine. The application's "connect" handler runs a
    SET statement, which leaves each new connection inside a transaction, where VACUUM is not
    allowed. When the jobs table needs a vacuum, the store still vacuums it.
    """
    engine = create_async_engine(sqlalchemy_url(postgres_url), pool_size=1, max_overflow=0)

    @event.listens_for(engine.sync_engine, "connect")
    def configure(connection, _):
        connection.cursor().execute("SET work_mem = '8MB'")

    async with PostgresStore(engine) as store:
        await leave_dead_rows(sql)
        await run_job(store)
        assert await vacuums(sql) == 1
    await engine.dispose()


async def test_a_role_that_may_not_vacuum_warns_once(store, sql, postgres_url, caplog):
    """The jobs table needs a vacuum, but a store's database role lacks the privilege for that. The
    store runs two jobs and logs only one "may not vacuum" warning. After the role is granted the
    privilege, running another job triggers the vacuum.
    """
    await sql.execute("CREATE ROLE worker IN ROLE pg_read_all_data, pg_write_all_data")
    await leave_dead_rows(sql)
    async with PostgresStore(postgres_url + "?role=worker") as limited:
        for _ in range(2):
            await run_job(limited)
            assert await vacuums(sql) == 0
        assert caplog.text.count("may not vacuum") == 1
        assert await sql.fetchval(f"SELECT count(*) FROM {RECORDS}") == 0
        if sql.get_server_version().major >= 17:
            await sql.execute(f"GRANT MAINTAIN ON {JOBS} TO worker")
        else:
            await sql.execute(f"ALTER TABLE {JOBS} OWNER TO worker")
        await run_job(limited)
        assert await vacuums(sql) == 1


async def test_a_failure_is_logged_and_not_repeated_at_once(store, sql, monkeypatch, caplog):
    """The jobs table needs a vacuum, but setting up a connection for the vacuum fails with "too
    many clients". A store still runs two jobs, one after the other, and logs the failure only once.
    """
    refuse = Mock(side_effect=asyncpg.TooManyConnectionsError("too many clients"))
    monkeypatch.setattr(_vacuum, "configure_long_lived", refuse)
    await leave_dead_rows(sql)
    for _ in range(2):
        await run_job(store)
        assert await vacuums(sql) == 0
    assert caplog.text.count("cannot vacuum schema 'alkstore': too many clients") == 1
