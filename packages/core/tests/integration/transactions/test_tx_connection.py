"""`tx.connection` behaves like a plain SQLAlchemy connection, also across schema changes."""

import contextlib
import datetime as dt
from decimal import Decimal

import pytest
from server import sqlalchemy_url
from sql_programs import ADD, MANY, PRICES, PROGRAMS, Model
from sqlalchemy import event, text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine

from alkstore_core import App, DatabaseError, EnqueueOpts, open_store
from alkstore_mem.testing import eager
from alkstore_postgres import PostgresOpts, PostgresStore

pytestmark = [pytest.mark.interpreter, pytest.mark.drivers]

POSTGRES_ROUTES = [
    "direct",
    pytest.param("pooler", marks=pytest.mark.slow),
    pytest.param("declared pooler", marks=pytest.mark.slow),
    pytest.param("application engine", marks=pytest.mark.slow),
]


class Database:
    """What a program works with. Its transactions are the store's, if one is given."""

    def __init__(self, engine, other, store=None):
        self.engine, self.other, self.store = engine, other, store
        self.is_postgres = engine.name == "postgresql"

    @contextlib.asynccontextmanager
    async def begin(self):
        if self.store is None:
            async with self.engine.begin() as connection:
                yield connection
        else:
            async with self.store.transaction() as tx:
                await tx.enqueue_tx("q", "before")
                yield tx.connection
                await tx.enqueue_tx("q", "after")

    async def migrate(self, *statements):
        async with self.other.begin() as connection:
            for statement in statements:
                await connection.execute(text(statement))

    async def reset(self):
        await self.migrate("DROP TABLE IF EXISTS items", "DROP TABLE IF EXISTS typed")
        async with self.other.begin() as connection:
            await connection.run_sync(Model.metadata.create_all)

    async def observe(self, program):
        """Return what a program sees and commits, as text, in which 1 differs from 1.0."""
        await self.reset()
        seen = [repr(each) async for each in program(self)]
        async with self.other.begin() as connection:
            rows = await connection.execute(text("SELECT * FROM items ORDER BY id"))
            return seen, repr(rows.all())


@pytest.fixture(params=["file", *POSTGRES_ROUTES])
def route(request):
    """How the store reaches its database."""
    return request.param


@pytest.fixture
def urls(route, request, tmp_path):
    """The database's URL for the store, and its direct URL for SQLAlchemy."""
    if route == "file":
        return f"sqlite:///{tmp_path}/a.db", f"sqlite+aiosqlite:///{tmp_path}/a.db"
    url = request.getfixturevalue("pgbouncer_url" if "pooler" in route else "postgres_url")
    if route == "pooler":
        url = url.removesuffix("?pgbouncer=true")
    return url, sqlalchemy_url(request.getfixturevalue("postgres_url"))


@pytest.fixture
async def db(route, urls):
    """A store that reuses one connection, so that each transaction meets the last one's caches."""
    url, plain_url = urls
    engine, other = (create_async_engine(plain_url, pool_size=1, max_overflow=0) for _ in "ab")
    if route == "file":
        store = open_store(url)
    else:
        target = engine if route == "application engine" else url
        store = PostgresStore(target, opts=PostgresOpts(pool_size=1))
    async with store:
        db = Database(engine, other, store)
        await db.reset()
        yield db
    await engine.dispose()
    await other.dispose()


@pytest.mark.parametrize("program", PROGRAMS)
async def test_same_results_as_a_plain_connection(db, program):
    """`tx.connection` is the SQLAlchemy connection of a store's transaction. Sample sequences of
    SQLAlchemy calls read and commit the same data on it as on an ordinary SQLAlchemy connection.
    """
    actual = await db.observe(program)
    await db.engine.dispose()
    assert await Database(db.engine, db.other).observe(program) == actual


async def test_an_unfinished_stream_does_not_block_later_transactions(db):
    """A store's transaction ends while a streaming query result on `tx.connection` is only partly
    read. The next transaction still works, and sees changes that another connection has made in
    between.
    """
    async with db.begin() as connection:
        await connection.execute(ADD, MANY)
        unfinished = await connection.stream_scalars(PRICES)
        assert 0 == await anext(unfinished)
    await db.migrate("DELETE FROM items WHERE price < 10")
    async with db.begin() as connection:
        assert 10 == await connection.scalar(PRICES)


@pytest.mark.parametrize(
    ("listener", "error"),
    [(lambda _: 1 / 0, ZeroDivisionError), (lambda c: c.exec_driver_sql("wrong"), DatabaseError)],
)
async def test_a_commit_listener_can_prevent_the_commit(db, listener, error):
    """If a SQLAlchemy `commit` listener raises, `tx.commit` raises too, nothing is committed, and
    the next transaction works.
    """
    async with db.store.begin_tx() as tx:
        await tx.enqueue_tx("q", 1)
        event.listen(tx.connection.sync_connection, "commit", listener)
        with pytest.raises(error):
            await tx.commit()
    async with db.store.transaction() as tx:
        await tx.enqueue_tx("q", 2)
    assert [2] == [h.job.payload_as(int) for h in await db.store.queue("q").claim_batch("w", 5)]


@pytest.mark.parametrize("route", ["file", "direct", "application engine"])
@pytest.mark.parametrize("joins", ["connection", "session", "committed session"])
async def test_eager_job_runs_after_the_commit(db, joins):
    """In eager mode, a store's transaction enqueues a job through its SQLAlchemy connection, and
    then inserts a row. The job runs only after the transaction commits, so it can read that row
    from another connection.
    """
    app, seen = App(db.store), []

    @app.task(name="read")
    async def read():
        async with db.other.begin() as connection:
            seen.append(await connection.scalar(PRICES))

    async with eager(app):
        async with db.begin() as connection:
            session = AsyncSession(connection)
            await read.using(tx=connection if joins == "connection" else session).enqueue()
            if joins == "committed session":
                await session.commit()
            await connection.execute(ADD, {"price": 1})
        assert [1] == seen


@pytest.mark.parametrize("route", ["application engine"])
@pytest.mark.parametrize("end", ["commit", "rollback", "close"])
async def test_pool_is_usable_as_soon_as_a_store_transaction_ends(db, end):
    """A store shares the application's SQLAlchemy pool. Inside `async with store.begin_tx()`, the
    application ends that transaction early, for example with `commit`. Before leaving the block, it
    can already commit a new transaction on the same pool.
    """
    async with db.store.begin_tx() as tx:
        if end == "close":
            await tx.connection.run_sync(lambda sync: sync.close())
        else:
            await getattr(tx, end)()
        async with db.engine.begin() as connection:
            await connection.execute(ADD, {"price": 1})
    async with db.other.begin() as connection:
        assert 1 == await connection.scalar(PRICES)


@pytest.mark.parametrize("route", ["file", "direct", "application engine"])
@pytest.mark.parametrize("end", ["commit", "rollback"])
async def test_closing_the_dbapi_connection_loses_the_transaction(db, end):
    """During a store's transaction, the application closes the DBAPI connection beneath
    `tx.connection`. `tx.commit` then raises `DatabaseError`, and nothing is committed. The store's
    next transaction works.
    """
    async with db.store.begin_tx() as tx:
        await tx.enqueue_tx("q", 1)
        await tx.connection.run_sync(lambda sync: sync.connection.close())
        with pytest.raises(DatabaseError) if end == "commit" else contextlib.nullcontext():
            await getattr(tx, end)()
    async with db.store.transaction() as tx:
        await tx.enqueue_tx("q", 2)
    assert [2] == [h.job.payload_as(int) for h in await db.store.queue("q").claim_batch("w", 5)]


@pytest.mark.parametrize("route", POSTGRES_ROUTES)
@pytest.mark.parametrize("way", ["autocommit", "transaction", "join"])
async def test_store_statements_survive_a_changed_column_type(db, way):
    """While a store is open, a migration changes the type of the `priority` column in alkstore's
    jobs table. The store still enqueues a job and reads back the right priority. Inside a
    transaction, the first try is allowed to fail, but the second must work.
    """
    queue = db.store.queue("q")

    async def write_and_read(priority):
        opts = EnqueueOpts(priority=priority)
        if way == "autocommit":
            return await queue.get_job(await queue.enqueue(1, opts))
        async with db.store.transaction() as tx:
            handle = db.store.join(tx.connection) if way == "join" else tx
            return await handle.get_job_tx("q", await handle.enqueue_tx("q", 1, opts))

    assert 100 == (await write_and_read(100)).priority
    assert await (await queue.claim_one("w")).ack()
    await db.migrate("ALTER TABLE alkstore.__alkstore_jobs ALTER priority TYPE float8, ADD x text")
    try:
        job = await write_and_read(250)
    except DatabaseError:
        assert way != "autocommit"
        job = await write_and_read(250)
    assert 250 == job.priority
    assert [250] == [each.job.priority for each in await queue.claim_batch("w", 5)]


@pytest.mark.parametrize("route", POSTGRES_ROUTES)
async def test_parameters_follow_a_changed_column(db):
    """An INSERT has run on `tx.connection`, and a migration then widens its columns, such as from
    integer to numeric. Running the same INSERT again stores 19.99 exactly, and does not round it to
    the old type.
    """
    columns = "price integer, ratio real, due date, size size"
    await db.migrate("CREATE TYPE size AS ENUM ('small')", f"CREATE TABLE typed ({columns})")
    insert = text("INSERT INTO typed VALUES (:price, :ratio, :due, :size)")

    async def write(row):
        async with db.begin() as connection:
            await connection.execute(text("DELETE FROM typed"))
            await connection.execute(insert, [row, row])
            await connection.execute(insert, row)
        async with db.other.begin() as connection:
            return (await connection.execute(text("SELECT to_jsonb(typed) FROM typed"))).all()

    await write({"price": 20, "ratio": 0.5, "due": dt.date(2024, 2, 29), "size": "small"})
    await db.migrate(
        "ALTER TABLE typed ALTER price TYPE numeric, ALTER ratio TYPE float8, "
        "ALTER due TYPE timestamp"
    )
    due = dt.datetime.fromisoformat("2024-02-29T10:30")
    stored = await write({"price": Decimal("19.99"), "ratio": 0.1, "due": due, "size": "small"})
    assert stored == 3 * [
        ({"price": 19.99, "ratio": 0.1, "due": due.isoformat(), "size": "small"},)
    ]


@pytest.mark.parametrize("route", ["direct", "application engine"])
async def test_core_statements_stay_prepared(db):
    """A SQLAlchemy Core INSERT runs on `tx.connection` in three successive transactions. Postgres
    prepares the statement once and reuses it for all three.
    """
    for price in range(3):
        async with db.begin() as connection:
            await connection.execute(ADD, {"price": price})
    runs = "SELECT generic_plans + custom_plans FROM pg_prepared_statements WHERE statement LIKE "
    async with db.begin() as connection:
        assert [3] == (await connection.scalars(text(runs + "'INSERT INTO items%'"))).all()
