"""`prepare_engine` on the application's engine: its arguments and isolation levels."""

import asyncio
import contextlib

import pytest
from sqlalchemy import create_engine, event, text
from sqlalchemy.ext.asyncio import create_async_engine

from alkstore_sqlite import prepare_engine

AUTOCOMMIT = {"isolation_level": "AUTOCOMMIT"}


@pytest.fixture
def engine(path):
    """A factory of prepared engines on the test's file, which are disposed of afterwards."""
    made = []

    def make(**options):
        made.append(prepare_engine(create_engine(f"sqlite:///{path}", **options)))
        return made[-1]

    yield make
    for one in made:
        one.dispose()


@pytest.mark.parametrize("of", ["engine", "connection"])
def test_autocommit_commits_each_statement(engine, sql, of):
    """A SQLAlchemy engine is set up with `prepare_engine`, and the AUTOCOMMIT isolation level is
    set on the engine or on one connection. An insert is then committed at once, and VACUUM, which
    cannot run in a transaction, succeeds.
    """
    found = engine(**(AUTOCOMMIT if of == "engine" else {}))
    with found.begin() as connection:
        connection.execute(text("CREATE TABLE t (x)"))
    with found.connect() as plain:
        connection = plain if of == "engine" else plain.execution_options(**AUTOCOMMIT)
        connection.execute(text("INSERT INTO t VALUES (1)"))
        assert [(1,)] == sql("SELECT x FROM t")
        connection.execute(text("VACUUM"))

    assert [(1,)] == sql("SELECT x FROM t")


def test_only_autocommit_connections_have_a_busy_timeout(engine, path, sql):
    """A SQLAlchemy engine is set up with `prepare_engine`. In AUTOCOMMIT mode, a connection has a
    `busy_timeout` of 5 s, so SQLite itself waits for the write lock. After a switch to
    SERIALIZABLE, the timeout is 0, because alkstore does the waiting for transactions.
    """
    sql("CREATE TABLE t (x)")
    found = engine(**AUTOCOMMIT)
    with found.connect() as connection:
        assert 5_000 == connection.execute(text("PRAGMA busy_timeout")).scalar_one()
        connection.rollback()
        back = connection.execution_options(isolation_level="SERIALIZABLE")
        back.execute(text("INSERT INTO t VALUES (1)"))
        assert 0 == back.execute(text("PRAGMA busy_timeout")).scalar_one()
        back.rollback()
    assert [] == sql("SELECT x FROM t")


@pytest.mark.parametrize("level", ["SERIALIZABLE", "READ UNCOMMITTED", "AUTOCOMMIT"])
def test_the_drivers_own_transactions_stay_off(engine, sql, level):
    """`prepare_engine` turns off the implicit transactions of Python's sqlite3 module. An
    application sets an isolation level on a connection and returns it to the pool. When that
    connection is reused, implicit transactions are still off, and a rollback undoes an insert.
    """
    sql("CREATE TABLE t (x)")
    found = engine()
    with found.connect() as connection:
        connection.execution_options(isolation_level=level).execute(text("SELECT 1"))
    with found.begin() as connection:
        assert connection.connection.dbapi_connection.isolation_level is None
        nested = connection.begin_nested()
        connection.execute(text("INSERT INTO t VALUES (1)"))
        nested.commit()
        connection.rollback()

    assert [] == sql("SELECT x FROM t")


@pytest.mark.parametrize("make", [create_engine, create_async_engine])
def test_preparing_twice_is_preparing_once(make, path):
    """A second `prepare_engine` call returns the same engine and adds no event listeners."""
    driver = "sqlite" if make is create_engine else "sqlite+aiosqlite"
    engine = make(f"{driver}:///{path}")
    target = engine if make is create_engine else engine.sync_engine
    assert engine is prepare_engine(engine)
    before = [len(list(getattr(target.dispatch, name))) for name in ("begin", "commit")]

    assert engine is prepare_engine(engine)
    assert before == [len(list(getattr(target.dispatch, name))) for name in ("begin", "commit")]
    assert all(before)


async def test_an_engine_prepared_twice_can_be_joined(store, path, ways):
    """A SQLAlchemy engine is passed to `prepare_engine` twice. One of its connections can still be
    passed to `store.join`, and a job enqueued that way is stored when the connection commits.
    """
    engine = prepare_engine(ways.make_engine("AsyncConnection", path))
    async with engine.begin() as connection:
        await store.join(connection).enqueue_tx("x", 1)
    await engine.dispose()

    assert 1 == len(await store.queue("x").jobs())


def test_an_engine_of_another_database_is_refused():
    """`prepare_engine` raises ValueError for a MySQL engine, and the error names the dialect."""

    class Driver:
        paramstyle = "pyformat"
        version_info = (99, 0)
        __version__ = "99.0.0"

    engine = create_engine("mysql+pymysql://", module=Driver)
    with pytest.raises(ValueError, match="mysql"):
        prepare_engine(engine)
    assert not event.contains(engine, "begin", prepare_engine)


async def test_busy_timeout_reaches_prepared_engines(path, ways, sql):
    """A SQLAlchemy engine is set up with `prepare_engine(busy_timeout=0.05)`. While another
    connection holds SQLite's write lock, beginning a transaction on that engine gives up with
    "database is locked".
    """
    sql("CREATE TABLE t (x)")
    engine = ways.make_engine("AsyncConnection", path, prepared=False)
    prepare_engine(engine, busy_timeout=0.05)
    holder = ways.make_engine("AsyncConnection", path)
    async with contextlib.AsyncExitStack() as stack:
        held = await stack.enter_async_context(holder.connect())
        await held.begin()
        waiting = await stack.enter_async_context(engine.connect())
        async with asyncio.timeout(30):
            with pytest.raises(Exception, match="database is locked"):
                await waiting.begin()
    await engine.dispose()
    await holder.dispose()
