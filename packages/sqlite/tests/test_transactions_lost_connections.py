"""A transaction that loses its connection, as by a cancelled statement, frees the write lock."""

import asyncio

import pytest
from sqlalchemy import create_engine, text
from sqlalchemy.ext.asyncio import create_async_engine

from alkstore_core import DatabaseError
from alkstore_sqlite import SqliteStore, prepare_engine

# Long enough to be cancelled in, short enough not to be waited for.
SLOW = text(
    "WITH RECURSIVE counted(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM counted "
    "WHERE x < 300000) SELECT count(*) FROM counted"
)


async def cancelled(work, begun):
    """Run `work` until it is in its statement, then cancel it."""
    task = asyncio.create_task(work)
    await begun.wait()
    await asyncio.sleep(0)
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task


async def test_a_writer_that_waits_gets_its_turn_when_the_holder_is_cancelled(path):
    """An asyncio task holds SQLite's write lock in a transaction and runs a slow statement. An
    enqueue is waiting for that lock. When the task is cancelled, the enqueue succeeds.
    """
    begun = asyncio.Event()

    async def hold(store):
        tx = await store.begin_tx()
        begun.set()
        await tx.connection.execute(SLOW)

    async with SqliteStore(path) as store:
        holding = asyncio.create_task(hold(store))
        await begun.wait()
        waiting = asyncio.create_task(store.queue("work").enqueue("tea"))
        await asyncio.sleep(0)
        holding.cancel()

        with pytest.raises(asyncio.CancelledError):
            await holding
        assert 1 == await waiting


async def test_a_transaction_whose_connection_is_lost_says_so(path):
    """A transaction enqueues a job, and then loses its connection through
    `tx.connection.invalidate()`. The write lock is freed, so an enqueue outside the transaction
    succeeds. `tx.commit` raises "lost with its connection", and the first job is not stored.
    """
    async with SqliteStore(path) as store:
        tx = await store.begin_tx()
        await tx.enqueue_tx("work", "tea")
        await tx.connection.invalidate()

        assert 1 == await store.queue("work").enqueue("coffee")
        with pytest.raises(DatabaseError, match="lost with its connection"):
            await tx.commit()
        assert [b'"coffee"'] == [job.payload for job in await store.queue("work").jobs()]


async def test_a_cancelled_statement_of_a_prepared_engine_leaves_no_lock(path):
    """On a SQLAlchemy engine set up with `prepare_engine`, a transaction enqueues a job through
    `store.join`. It is then cancelled during a slow SQL statement. The job is rolled back and
    SQLite's write lock is freed, so the store can enqueue another job.
    """
    begun = asyncio.Event()
    engine = prepare_engine(create_async_engine(f"sqlite+aiosqlite:///{path}"))

    async def work(store):
        async with engine.begin() as connection:
            await store.join(connection).enqueue_tx("work", "tea")
            begun.set()
            await connection.execute(SLOW)

    async with SqliteStore(path) as store:
        await cancelled(work(store), begun)

        assert 1 == await store.queue("work").enqueue("coffee")
        assert [b'"coffee"'] == [job.payload for job in await store.queue("work").jobs()]
    await engine.dispose()


async def test_a_waiting_transaction_commits_after_the_previous_one_is_cancelled(path):
    """One transaction holds SQLite's write lock and runs a slow statement, while a second waits to
    begin. When the first is cancelled, the second goes ahead and commits the job that it enqueues.
    """

    async def hold(store, begun):
        tx = await store.begin_tx()
        begun.set()
        await tx.connection.execute(SLOW)

    async def write(store, number):
        async with store.transaction() as tx:
            await tx.enqueue_tx("work", number)

    async with SqliteStore(path) as store:
        for number in range(30):
            begun = asyncio.Event()
            holding = asyncio.create_task(hold(store, begun))
            await begun.wait()
            writing = asyncio.create_task(write(store, number))
            await asyncio.sleep(0)
            holding.cancel()
            with pytest.raises(asyncio.CancelledError):
                await holding
            await writing

        jobs = await store.queue("work").jobs()
        assert list(range(30)) == [job.payload_as(int) for job in jobs]


async def test_cancelling_a_statement_logs_no_cleanup_error(path, caplog):
    """An asyncio task is cancelled while it runs a slow SQL statement inside `store.transaction`.
    The interrupted transaction is cleaned up without any log message from alkstore, and the store
    can enqueue a job afterwards.
    """
    begun = asyncio.Event()

    async def hold(store):
        async with store.transaction() as tx:
            begun.set()
            await tx.connection.execute(SLOW)

    async with SqliteStore(path) as store:
        for _ in range(3):
            begun.clear()
            await cancelled(hold(store), begun)
        await store.queue("work").enqueue("tea")

    assert [] == [record.message for record in caplog.records if record.name.startswith("alkstore")]


@pytest.mark.parametrize("kind", ["transaction", "connection", "async connection"])
async def test_a_commit_that_fails_on_a_moved_file_frees_the_lock(path, sql, kind):
    """A transaction enqueues a job, and the database file is moved away before the commit. The
    commit raises. After the file is moved back, other connections can take SQLite's write lock, and
    that job is not in the queue.
    """
    away = path.with_name("away.db")
    blocking = prepare_engine(create_engine(f"sqlite:///{path}"))
    engine = prepare_engine(create_async_engine(f"sqlite+aiosqlite:///{path}"))

    async def commit(store):
        if kind == "transaction":
            async with store.transaction() as tx:
                await tx.enqueue_tx("work", "lost")
                path.rename(away)
        elif kind == "connection":
            with blocking.connect() as connection:
                store.join(connection).enqueue_tx("work", "lost")
                path.rename(away)
                connection.commit()
        else:
            async with engine.connect() as connection:
                await store.join(connection).enqueue_tx("work", "lost")
                path.rename(away)
                await connection.commit()

    async with SqliteStore(path) as store:
        await store.queue("work").enqueue("tea")
        with pytest.raises(DatabaseError, match="deleted or replaced"):
            await commit(store)
        away.rename(path)
        sql("BEGIN IMMEDIATE")
        async with store.transaction() as tx:
            await tx.enqueue_tx("work", "coffee")
        assert [b'"tea"', b'"coffee"'] == [job.payload for job in await store.queue("work").jobs()]
    blocking.dispose()
    await engine.dispose()
