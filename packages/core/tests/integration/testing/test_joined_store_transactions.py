"""On a joined store, `store.transaction()` rolls back by itself, as it does in a worker."""

import asyncio
import contextlib
import sqlite3

import psycopg
import pytest
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine

from alkstore_core import App, current_job, open_store
from alkstore_mem.testing import drain

pytestmark = pytest.mark.drivers


@pytest.fixture(params=["sqlite3", "autocommit", "aiosqlite", "psycopg", "asyncpg"])
async def joined(request, tmp_path):
    """A store, a connection of some kind to its database, and whether that is in a transaction."""
    kind, path = request.param, tmp_path / "test.db"
    is_postgres = kind in {"psycopg", "asyncpg"}
    url = request.getfixturevalue("postgres_url") if is_postgres else f"sqlite:///{path}"
    async with open_store(url) as store, contextlib.AsyncExitStack() as stack:
        if kind in {"aiosqlite", "asyncpg"}:
            engine = create_async_engine(url.replace(":", f"+{kind}:", 1))
            stack.push_async_callback(engine.dispose)
            connection = await stack.enter_async_context(AsyncSession(engine))
        else:
            level = None if kind == "autocommit" else ""
            connection = (
                psycopg.connect(url)
                if is_postgres
                else sqlite3.connect(path, isolation_level=level)
            )
            stack.callback(connection.close)
        yield store, connection, kind != "autocommit"


async def test_only_the_failed_blocks_are_undone(joined):
    """Blocks fail alone, nested or side by side. The others commit only with the test."""
    store, connection, is_in_transaction = joined
    app = App(store)

    async def write(text, inner=None):
        with contextlib.suppress(LookupError):
            async with current_job().store.transaction() as tx:
                await asyncio.sleep(0)
                await tx.publish_tx("s", text)
                await (inner or asyncio.sleep(0))
                if text.startswith("bad"):
                    raise LookupError

    @app.task(name="t")
    async def task() -> list[str]:
        await write("first", write("bad inner"))
        await write("bad outer", write("inner"))
        await asyncio.gather(write("bad left"), write("right"))
        return [
            each.payload_as(str) for each in await current_job().store.stream("s").read_since(0, 9)
        ]

    await task.enqueue()
    with app.use_store(store.join(connection)):
        (attempt,) = await drain(app)
    assert attempt.result == ["first", "right"]
    assert len(await store.stream("s").read_since(0, 9)) == (0 if is_in_transaction else 2)


async def test_a_first_block_does_not_commit(joined):
    """Synchronous or not, the block is the first thing in the connection's transaction."""
    store, connection, is_in_transaction = joined
    app = App(store)

    def write():
        with app.store.transaction() as tx:
            tx.publish_tx("s", 1)

    with app.use_store(store.join(connection)):
        await asyncio.to_thread(write) if isinstance(connection, AsyncSession) else write()
    assert len(await store.stream("s").read_since(0, 9)) == (0 if is_in_transaction else 1)
