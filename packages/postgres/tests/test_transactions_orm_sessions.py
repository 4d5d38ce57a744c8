"""What the application does on `tx.connection` cannot commit half of a transaction."""

import contextlib

import pytest
from sqlalchemy import text
from sqlalchemy.exc import IntegrityError
from sqlalchemy.ext.asyncio import AsyncSession
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

from alkstore_core import DatabaseError

OPEN = """
SELECT count(*) FROM pg_stat_activity
WHERE datname = current_database() AND state LIKE 'idle in transaction%'
"""


class Base(DeclarativeBase):
    """The application's tables."""


class Order(Base):
    """A row that belongs with a job."""

    __tablename__ = "orders"
    id: Mapped[int] = mapped_column(primary_key=True)


@pytest.fixture
async def stored(store, sql):
    """Count the committed rows and jobs."""
    await sql.execute("CREATE TABLE orders (id int PRIMARY KEY CHECK (id > 0))")

    async def count():
        rows = await sql.fetchval("SELECT count(*) FROM orders")
        return rows, (await store.queue("q").stats()).ready

    return count


@pytest.mark.parametrize("how", ["session", "connection", "failed flush"])
async def test_a_rollback_on_tx_connection_makes_the_commit_raise(store, sql, stored, how):
    """A store's transaction `tx` enqueues a job. The application rolls back `tx.connection`,
    directly or through an ORM session, and then inserts a row on that connection. `tx.commit`
    raises, and neither the job nor the row is stored.
    """
    async with store.begin_tx() as tx, AsyncSession(tx.connection) as session:
        await tx.enqueue_tx("q", 1)
        if how == "connection":
            await tx.connection.rollback()
        else:
            session.add(Order(id=1 if how == "session" else -1))
            with contextlib.suppress(IntegrityError):
                await session.flush()
            await session.rollback()
        assert await tx.connection.scalar(text("SELECT count(*) FROM orders")) == 0
        await tx.connection.execute(text("INSERT INTO orders VALUES (2)"))
        with pytest.raises(DatabaseError, match="rolled back on tx"):
            await tx.commit()
    assert await stored() == (0, 0)
    assert await sql.fetchval(OPEN) == 0
    async with store.transaction() as tx:
        await tx.enqueue_tx("q", 1)
    assert await stored() == (0, 1)


@pytest.mark.parametrize("end", ["flush", "commit"])
async def test_a_closed_session_commits_with_the_block(store, stored, end):
    """Inside a `store.transaction` block, an ORM session on `tx.connection` adds a row, flushes or
    commits, and is closed. Other connections do not see the row yet. It is committed when the block
    ends, together with a job enqueued in the block.
    """
    async with store.transaction() as tx:
        async with AsyncSession(tx.connection) as session:
            session.add(Order(id=1))
            await getattr(session, end)()
        await tx.enqueue_tx("q", 1)
        assert await stored() == (0, 0)
    assert await stored() == (1, 1)


async def test_begin_on_the_connection_is_a_savepoint(store, stored):
    """Inside a `store.transaction` block, `tx.connection.begin()` starts a savepoint instead of a
    new transaction. Rolling that savepoint back discards a row inserted in it. A job enqueued
    earlier in the block is still committed.
    """
    async with store.transaction() as tx:
        async with tx.connection.begin():
            await tx.enqueue_tx("q", 1)
        async with tx.connection.begin() as inner:
            await tx.connection.execute(text("INSERT INTO orders VALUES (1)"))
            await inner.rollback()
    assert await stored() == (0, 1)


async def test_closing_tx_connection_discards_its_uncommitted_row(store, stored):
    """An application calls `store.begin_tx`, inserts a row on `tx.connection` and closes that
    connection. `tx.commit` raises DatabaseError, and the row is not stored. A job that was enqueued
    outside the transaction, after the connection closed, is stored.
    """
    async with store.begin_tx() as tx:
        await tx.connection.execute(text("INSERT INTO orders VALUES (1)"))
        await tx.connection.close()
        await store.queue("q").enqueue(1)
        with pytest.raises(DatabaseError):
            await tx.commit()
    assert await stored() == (0, 1)
