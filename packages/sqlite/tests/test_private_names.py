"""The private or undocumented names of other libraries that the engine uses."""

import asyncio
import queue

import aiosqlite
import aiosqlite.core
import sqlalchemy.util


async def test_private_names_exist():
    """The installed aiosqlite and SQLAlchemy have the internals that the engine relies on."""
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
