"""Publishing and consuming in transactions that run side by side."""

import asyncio

import pytest
from server import sqlalchemy_url
from sqlalchemy import text
from sqlalchemy.ext.asyncio import create_async_engine
from waiting import BLOCKED, until

NOTES = text(
    "SELECT count(*) FROM pg_locks "
    "WHERE locktype = 'advisory' AND objsubid = 2 AND pid = pg_backend_pid()"
)


@pytest.fixture(params=["asyncpg", "psycopg"])
async def connection(request, postgres_url):
    """A connection of the application's."""
    engine = create_async_engine(sqlalchemy_url(postgres_url, request.param))
    async with engine.connect() as connection:
        yield connection
    await engine.dispose()


def offsets(events):
    """The offsets of events."""
    return [event.offset for event in events]


async def test_repeated_joins_take_one_lock_per_stream(store, connection):
    """Publishing to a stream takes a Postgres advisory lock until the commit. One transaction
    publishes twice to each of 70 streams, and calls `store.join` anew for every event. The
    transaction then holds 70 advisory locks, not 140.
    """
    streams = [f"s{n}" for n in range(70)]  # More than there are settings.
    async with connection.begin():
        published = [await store.join(connection).publish_tx(s, 1) for s in streams * 2]
        assert await connection.scalar(NOTES) == len(streams)
    async with connection.begin():
        await store.join(connection).publish_tx("s0", 1)
        assert offsets(await store.stream("s0").read_since(0, 9)) == published[::70]


async def test_a_joined_read_sees_only_its_own_events_after_an_uncommitted_one(store, connection):
    """One transaction publishes to a stream and stays open, which hides all later events from other
    readers. A second transaction publishes two events through `store.join` and then reads the
    stream. It gets its own two events, but not an event that someone else committed between them.
    """
    async with store.begin_tx() as slow, connection.begin():
        await slow.publish_tx("s", "uncommitted")
        async with connection.begin_nested() as savepoint:
            await store.join(connection).publish_tx("s", "undone")
            await savepoint.rollback()
        first = await store.join(connection).publish_tx("s", "own")
        await store.stream("s").publish("held back")
        async with connection.begin_nested():
            second = await store.join(connection).publish_tx("s", "own")
        assert offsets(await store.join(connection).read_since_tx("s", 0, 9)) == [first, second]
        await slow.rollback()
        assert await store.stream("s").read_since(0, 9) == []


@pytest.mark.parametrize("by_offset", [False, True])
async def test_a_joined_reader_waits_for_another_reader_with_the_same_consumer_name(
    store, connection, sql, by_offset
):
    """A stream has two events, and transaction A reads the first as consumer "c". Transaction B,
    used through `store.join`, also reads as "c" and has to wait. After A saves its offset and
    commits, B gets the second event.
    """

    async def read(tx, consumer="c"):
        if by_offset:
            return offsets(await tx.read_since_tx("s", await tx.get_offset_tx("s", consumer), 1))
        return offsets(await tx.read_from_consumer_tx("s", consumer, 1))

    first, second = await store.stream("s").publish_many([1, 2])
    async with store.begin_tx() as tx, connection.begin():
        assert await read(tx) == [first]
        assert await read(store.join(connection), "other") == [first]
        assert await store.stream("s").get_offset("c") == 0
        waiting = asyncio.create_task(read(store.join(connection)))
        await until(lambda: sql.fetchval(BLOCKED))
        await tx.save_offset_tx("s", "c", first)
        await tx.commit()
        assert await waiting == [second]
    assert [position.consumer for position in await store.stream("s").consumers()] == ["c"]


async def test_a_read_only_transaction_does_not_wait(store):
    """One open transaction has read a stream consumer's offset with `get_offset_tx`, which locks
    that consumer. A READ ONLY transaction can still read the same offset with `get_offset_tx`,
    without waiting for the lock.
    """
    async with store.begin_tx() as working, store.begin_tx() as report:
        await working.get_offset_tx("s", "c")
        await report.connection.execute(text("SET TRANSACTION READ ONLY"))
        assert await report.get_offset_tx("s", "c") == 0


async def test_a_page_ends_at_the_byte_limit_or_before_an_uncommitted_event(store):
    """`read_page` returns a stream's events up to and including the one that reaches its byte
    limit. However large the limit, it stops before an event whose transaction is still open.
    """
    published = await store.stream("s").publish_many(["x" * 98] * 4)
    async with store.begin_tx() as slow:
        await slow.publish_tx("s", "uncommitted")
        await store.stream("s").publish("held back")
        for max_bytes, count in [(1, 1), (100, 1), (101, 2), (300, 3), (9999, 4)]:
            page = await store._runtime.session().read_page("s", 0, 9, max_bytes)
            assert offsets(page) == published[:count]


@pytest.mark.parametrize("joined", [False, True])
async def test_a_consumer_does_not_read_its_own_event_past_an_uncommitted_one(
    store, postgres_url, joined
):
    """Transaction B publishes an event while transaction A's earlier event is uncommitted. In B,
    `read_from_consumer_tx` returns neither event until A commits, and then both in order.
    """
    other = await store.begin_tx()
    lower = await other.publish_tx("s", "lower")
    engine = create_async_engine(sqlalchemy_url(postgres_url))
    async with engine.begin() as connection, store.begin_tx() as own:
        tx = store.join(connection) if joined else own
        higher = await tx.publish_tx("s", "higher")
        assert [] == await tx.read_from_consumer_tx("s", "c", 9)
        assert [higher] == [event.offset for event in await tx.read_since_tx("s", 0, 9)]
        await other.commit()
        events = await tx.read_from_consumer_tx("s", "c", 9)
        assert [lower, higher] == [event.offset for event in events]
    await engine.dispose()
