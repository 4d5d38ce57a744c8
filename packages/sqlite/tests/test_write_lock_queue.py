"""Transactions on a prepared engine wait for the write lock in arrival order."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
import pytest_asyncio
from sqlalchemy import create_engine, event, exc, text
from sqlalchemy.ext.asyncio import create_async_engine

from alkstore_sqlite import _write_queue, prepare_engine

INSERT = text("INSERT INTO t VALUES (:n)")


@pytest.fixture(autouse=True)
def table(sql):
    """Create an application table in a WAL database."""
    sql("PRAGMA journal_mode=WAL")
    sql("CREATE TABLE t (n)")


@pytest.fixture
def no_polling(monkeypatch):
    """Make waiters depend on being woken."""
    monkeypatch.setattr(_write_queue, "_HANDOVER_SECONDS", 60)


@pytest_asyncio.fixture
async def connections(path):
    """Open eight connections of one prepared engine."""
    engine = prepare_engine(create_async_engine(f"sqlite+aiosqlite:///{path}"), busy_timeout=60)
    opened = [await engine.connect() for _ in range(8)]
    yield opened
    for connection in opened:
        await connection.close()
    await engine.dispose()


async def write(connection, n):
    """Commit one row."""
    async with asyncio.timeout(30), connection.begin():
        await connection.execute(INSERT, {"n": n})


def errors_of(engine):
    """Collect the engine's database errors, including each refused BEGIN."""
    seen = []
    event.listen(engine, "handle_error", seen.append)
    return seen


@pytest.mark.usefixtures("no_polling")
async def test_tasks_commit_in_arrival_order(connections, sql):
    """Eight asyncio tasks each begin a transaction on one SQLAlchemy engine set up with
    `prepare_engine`. They commit in the order in which they asked to begin, and none gets a
    "database is locked" error.
    """
    errors = errors_of(connections[0].sync_engine)
    await asyncio.gather(*map(write, connections, range(8)))

    assert [(n,) for n in range(8)] == sql("SELECT n FROM t")
    assert [] == errors


@pytest.mark.usefixtures("no_polling")
def test_threads_take_turns_at_the_write_lock_without_errors(path, sql):
    """Four threads share one SQLAlchemy engine set up with `prepare_engine`. Each repeatedly counts
    a table's rows and inserts that count in one transaction. The stored counts are 0 to 39 with no
    repeats, and no thread gets a "database is locked" error.
    """
    engine = prepare_engine(create_engine(f"sqlite:///{path}"), busy_timeout=60)
    errors, ready = errors_of(engine), threading.Barrier(4)

    def count(_):
        with engine.connect() as connection:
            ready.wait(30)
            for _ in range(10):
                connection.execute(INSERT, {"n": connection.scalar(text("SELECT count(*) FROM t"))})
                connection.commit()

    with ThreadPoolExecutor(4) as threads:
        list(threads.map(count, range(4)))
    engine.dispose()

    assert [(n,) for n in range(40)] == sql("SELECT n FROM t")
    assert [] == errors


@pytest.mark.usefixtures("no_polling")
@pytest.mark.parametrize("end", ["commit", "rollback", "close", "invalidate"])
async def test_the_lock_passes_over_cancelled_waiters(connections, sql, end):
    """One connection holds SQLite's write lock, and several asyncio tasks wait for it. Every second
    waiting task is cancelled. When the first connection's transaction ends, the remaining tasks
    commit in the order in which they began to wait.
    """
    holder, *others = connections
    await holder.begin()
    tasks = [asyncio.create_task(write(each, n)) for n, each in enumerate(others)]
    await asyncio.sleep(0)
    for task in tasks[::2]:
        task.cancel()
    await getattr(holder, end)()
    await asyncio.wait(tasks)

    assert [(1,), (3,), (5,)] == sql("SELECT n FROM t")


async def test_a_transaction_that_ends_unnoticed_blocks_nobody(connections, sql):
    """On a SQLAlchemy engine set up with `prepare_engine`, connections take turns at the write
    lock. One ends its transaction with a raw SQL ROLLBACK, so SQLAlchemy still considers it open. A
    second connection can nevertheless write and commit.
    """
    await connections[0].exec_driver_sql("ROLLBACK")
    await write(connections[1], 1)

    assert [(1,)] == sql("SELECT n FROM t")


def test_a_retry_after_a_timeout_is_transactional(path, sql):
    """On a SQLAlchemy engine set up with `prepare_engine`, a connection times out waiting for the
    write lock. Once the lock is free, its later inserts still run in transactions: a rollback
    discards an insert, and a commit keeps it.
    """
    engine = prepare_engine(create_engine(f"sqlite:///{path}"), busy_timeout=0.02)
    with engine.connect() as holder, engine.connect() as late:
        holder.begin()
        with pytest.raises(exc.OperationalError, match="database is locked"):
            late.execute(INSERT, {"n": 1})
        holder.rollback()
        for n, end in enumerate((late.rollback, late.commit, late.rollback), 2):
            late.execute(INSERT, {"n": n})
            end()
    engine.dispose()

    assert [(3,)] == sql("SELECT n FROM t")
