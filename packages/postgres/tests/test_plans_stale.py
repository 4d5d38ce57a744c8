"""Plans that were cached for a nearly empty table are replaced after a burst."""

import itertools

import pytest
from join_clients import KINDS, connect, customize, done
from server import sqlalchemy_url
from sqlalchemy.ext.asyncio import create_async_engine

from alkstore_postgres import PostgresOpts, PostgresStore
from alkstore_postgres._ops import stale_plans

pytestmark = pytest.mark.slow

SCHEMA = "Odd \"100%\" 'name'"
QUOTED = '"{}"'.format(SCHEMA.replace('"', '""'))
JOBS = f"{QUOTED}.__alkstore_jobs"
OPTS = PostgresOpts(schema=SCHEMA, pool_size=1)
BURST = 3000
FLUSH = "SELECT pg_stat_force_next_flush()"


class Scenario:
    """A queue that grows, and a clock by which every statement takes `seconds`."""

    def __init__(self, sql):
        self.sql, self.seconds = sql, 0.001
        self.clock = itertools.accumulate(iter(lambda: self.seconds, None))

    async def start(self, store):
        """Leave job 1 in a table whose statistics are current."""
        await self.sql.execute(f"ALTER TABLE {JOBS} SET (autovacuum_enabled = false)")
        await store.queue("other").enqueue(0)
        await self.sql.execute(f"VACUUM ANALYZE {JOBS}")

    async def scans(self, store, call, flush):
        """Return whether `call` scans a burst before its statements seem slow, and after."""
        await self.start(store)
        for _ in range(20):
            await call()
        await store.queue("q").enqueue_many(["x" * 1000] * BURST)
        before = await self._scans(call, flush)
        self.seconds = stale_plans.CHECK_SECONDS * 2
        await call()
        return before, await self._scans(call, flush)

    async def _scans(self, call, flush):
        read = "SELECT seq_tup_read FROM pg_stat_user_tables WHERE relname = '__alkstore_jobs'"
        await flush()
        start = await self.sql.fetchval(read)
        await call()
        await flush()
        return await self.sql.fetchval(read) - start >= BURST


@pytest.fixture
def scenario(sql, monkeypatch):
    """A scenario whose clock times the statements."""
    scenario = Scenario(sql)
    monkeypatch.setattr(stale_plans, "perf_counter", lambda: next(scenario.clock))
    return scenario


def flusher(store):
    """Return a function that makes the store's only connection report its statistics."""

    async def flush():
        async with store.transaction() as tx:
            await tx.connection.exec_driver_sql(FLUSH)

    return flush


@pytest.mark.parametrize("isolation", ["read committed", "serializable"])
async def test_stale_plans_are_replaced_on_an_applications_engine(
    postgres_url, scenario, isolation
):
    """A store on the application's SQLAlchemy engine runs jobs while the jobs table is tiny, so
    Postgres caches query plans that scan the whole table. Then 3,000 jobs arrive. Once the store
    has measured its statements as slow, running a job no longer scans the table.
    """
    settings = {"server_settings": {"default_transaction_isolation": isolation}}
    engine = create_async_engine(
        sqlalchemy_url(postgres_url), pool_size=1, max_overflow=0, connect_args=settings
    )
    async with PostgresStore(engine, opts=OPTS) as store:

        async def process():
            await store.queue("q").enqueue(1)
            assert await (await store.queue("q").claim_one("w")).ack()

        scans = await scenario.scans(store, process, flusher(store))
    await engine.dispose()
    assert (True, False) == scans


async def test_stale_plans_are_replaced_in_the_stores_transactions(postgres_url, scenario):
    """A job is read in `store.transaction` while the jobs table is tiny, so Postgres caches a query
    plan that scans the whole table. Then 3,000 jobs arrive. Once the store has measured that read
    as slow, repeating the read no longer scans the table.
    """
    async with PostgresStore(postgres_url, opts=OPTS) as store:

        async def read():
            async with store.transaction() as tx:
                assert await tx.get_job_tx("other", 1)

        assert (True, False) == await scenario.scans(store, read, flusher(store))


@pytest.mark.parametrize("kind", [kind for kind in KINDS if "sqlite" not in kind])
@pytest.mark.repeat_on("scoped")
async def test_stale_plans_are_replaced_in_joined_transactions(
    postgres_url, scenario, kind, monkeypatch
):
    """An application reads a job through `store.join` while the jobs table is tiny, so Postgres
    caches a query plan that scans the whole table. Then 3,000 jobs arrive. Once the store has
    measured that read as slow, repeating the read no longer scans the table. Drivers that prepare
    no statements avoid the scan from the start.
    """
    monkeypatch.setenv("DJANGO_ALLOW_ASYNC_UNSAFE", "1")
    async with PostgresStore(postgres_url, opts=OPTS) as store, connect(kind, postgres_url) as app:
        if kind.startswith("raw"):
            await customize(await app.driver(), monkeypatch)
        offsets = []

        async def read():
            async with app.transaction():
                tx = store.join(app.subject)
                offsets.append(await done(tx.publish_tx("s", 1)))
                assert await done(tx.get_job_tx("other", 1))

        async def flush():
            async with app.transaction():
                await app.execute(FLUSH)

        prepares = "psycopg2" not in kind and "django" not in kind
        assert (prepares, False) == await scenario.scans(store, read, flush)
        assert offsets == [event.offset for event in await store.stream("s").read_since(0, 100)]


async def test_plans_are_discarded_only_if_the_table_has_grown(postgres_url, scenario, sql):
    """A store suspects an outdated query plan when reading a job through `store.join` is slow.
    While the jobs table has only one row, slow reads do not make the store discard the connection's
    cached plans. After 3,000 jobs are added, the next slow read does.
    """
    async with (
        PostgresStore(postgres_url, opts=OPTS) as store,
        connect("raw-asyncpg", postgres_url) as app,
    ):
        await scenario.start(store)
        raw = app.subject
        # An immutable function is evaluated once per plan.
        await raw.execute(
            "CREATE FUNCTION planned_at() RETURNS timestamptz IMMUTABLE RETURN clock_timestamp();"
            "SET lock_timeout = '1s'"
        )
        planned_at = await raw.fetchval("SELECT planned_at()")
        async with sql.transaction():
            await sql.execute(f"LOCK {QUOTED}.__alkstore_events")
            for scenario.seconds in (0.001, 1, 1, 1):
                assert await store.join(raw).get_job_tx("other", 1)
        assert planned_at == await raw.fetchval("SELECT planned_at()")

        await store.queue("q").enqueue_many(["x" * 1000] * BURST)
        assert await store.join(raw).get_job_tx("other", 1)
        assert planned_at < await raw.fetchval("SELECT planned_at()")
