"""The private or undocumented names of other libraries that the engine uses."""

import asyncio
import queue

import aiosqlite
import aiosqlite.core
import sqlalchemy.util


async def test_the_undocumented_library_features_that_alkstore_uses_exist():
    """The SQLite package of alkstore relies on a few undocumented features of aiosqlite and
    SQLAlchemy, such as `sqlalchemy.util.await_only`. The installed versions of both libraries still
    have those features.
    """
    assert callable(sqlalchemy.util.await_only)
    # Under gevent, core replaces this class in aiosqlite's module.
    assert any(each is queue.SimpleQueue for each in vars(aiosqlite.core).values())
    async with aiosqlite.connect(":memory:") as connection:
        # `prepare_engine` queues a rollback by advancing its coroutine once.
        await connection.execute("BEGIN")
        rollback = connection.rollback()
        queued = rollback.send(None)
        rollback.close()
        await asyncio.wait([queued])
        assert not connection.in_transaction
