"""No reader passes an offset that can still commit, however publishers and rollbacks overlap."""

import asyncio
import contextlib
import random
import time

import pytest
from server import sqlalchemy_url
from sqlalchemy import select, text
from sqlalchemy.dialects.postgresql import dialect
from sqlalchemy.ext.asyncio import create_async_engine

from alkstore_core import DatabaseError
from alkstore_core._store.joined import JoinedStore
from alkstore_postgres import PostgresOpts, PostgresStore
from alkstore_postgres._ops.last_offset import last_offset

pytestmark = pytest.mark.slow


SECONDS = 10.0
SIZES = PostgresOpts(pool_size=12)


class BusinessError(Exception):
    """Raised to make a publisher roll back."""


async def long_publisher(store, until, chance, committed):
    """Publish in transactions that stay open briefly. A fifth roll back, and some
    use savepoints.
    """
    while time.monotonic() < until:
        offsets = []
        with contextlib.suppress(BusinessError):
            async with store.transaction() as tx:
                offsets.append(await tx.publish_tx("s", "long"))
                if chance.random() < 0.3:
                    await tx.connection.execute(text("SAVEPOINT here"))
                    await tx.publish_tx("s", "undone")
                    await tx.connection.execute(text("ROLLBACK TO SAVEPOINT here"))
                    offsets.append(await tx.publish_tx("s", "after a savepoint"))
                await tx.publish_tx("other", "elsewhere")
                await asyncio.sleep(chance.uniform(0.001, 0.04))
                if chance.random() < 0.2:
                    raise BusinessError
            committed.update(offsets)


async def short_publisher(store, until, committed):
    """Publish without a transaction."""
    while time.monotonic() < until:
        committed.update(await asyncio.gather(*(store.stream("s").publish(n) for n in range(3))))
        await asyncio.sleep(0.002)


async def reader(store, done, after, seen):
    """Keep reading after the last offset seen, until `done` is set and no events are left."""
    while True:
        ending = done.is_set()
        events = await store.stream("s").read_since(after, 100)
        seen += [event.offset for event in events]
        if events:
            after = events[-1].offset
        elif ending:
            return


async def test_readers_see_every_event_once(postgres_url):
    """While many transactions publish, roll back and use savepoints, every reader and subscriber
    gets each committed event once, in offset order.
    """
    chance = random.Random(11)
    committed = set()
    async with (
        PostgresStore(postgres_url, opts=SIZES) as one,
        PostgresStore(postgres_url, opts=SIZES) as two,
    ):
        until = time.monotonic() + SECONDS
        done = asyncio.Event()
        seen = [[] for _ in range(4)]
        readers = [
            asyncio.create_task(reader(store, done, 0, found))
            for store, found in zip((one, two, one), seen, strict=False)
        ]
        waiting = await one.stream("s").subscribe("them")
        publishers = [long_publisher(store, until, chance, committed) for store in (one, two) * 6]
        await asyncio.gather(
            *publishers,
            short_publisher(one, until, committed),
            short_publisher(two, until, committed),
        )
        done.set()
        await asyncio.gather(*readers)
        async with asyncio.timeout(20):
            while len(seen[3]) < len(committed):
                seen[3].append((await waiting.recv()).offset)
    expected = sorted(committed)
    assert len(expected) > 300
    for found in seen:
        assert expected == found


async def test_a_held_back_event_is_delivered_after_the_earlier_publisher_rolls_back(store):
    """A transaction publishes to a stream and stays open, which hides a later, committed event from
    readers. When the transaction rolls back, a waiting subscriber gets the later event, although
    nothing further is published.
    """
    async with store.stream("s").subscribe("me") as events:
        tx = await store.begin_tx()
        await tx.publish_tx("s", "never")
        offset = await store.stream("s").publish("held back")
        getting = asyncio.create_task(events.recv())
        assert [] == await store.stream("s").read_since(0, 10)
        await tx.rollback()
        async with asyncio.timeout(5):
            assert offset == (await getting).offset


async def test_streams_do_not_hold_each_other_back(store):
    """An open transaction that has published to one stream does not hide new events of another
    stream.
    """
    async with store.begin_tx() as tx:
        await tx.publish_tx("slow", 1)
        offset = await store.stream("fast").publish(1)
        assert [offset] == [e.offset for e in await store.stream("fast").read_since(0, 10)]


async def test_uncommitted_events_hold_readers_back_at_offsets_above_31_bits(store, sql):
    """A transaction publishes an event and stays open. A later event in the same stream stays
    hidden from readers until that transaction commits. This holds even when the events' offsets are
    around or above 2**31, and so do not fit in 31 bits.
    """
    name = "alkstore.__alkstore_events_offset_seq"
    for start in (2**31 - 2, 5 * 2**31 - 1, 2**40):
        await sql.execute(f"SELECT setval('{name}', {start})")
        tx = await store.begin_tx()
        await tx.publish_tx("s", "open")
        after = await store.stream("s").publish("behind it")
        assert after > start
        assert after not in [e.offset for e in await store.stream("s").read_since(0, 100)]
        assert after - 1 in [e.offset for e in await tx.read_since_tx("s", 0, 100)]
        await tx.commit()
        found = [e.offset for e in await store.stream("s").read_since(0, 100)]
        assert [after - 1, after] == found[-2:]


async def test_reading_events_at_repeatable_read_raises(store, postgres_url):
    """An application passes a REPEATABLE READ transaction to `store.join`. Publishing an event in
    it succeeds. Reading the stream with `read_since_tx` raises DatabaseError, because the
    transaction's old snapshot could make the reader miss events.
    """
    engine = create_async_engine(sqlalchemy_url(postgres_url), isolation_level="REPEATABLE READ")
    async with engine.begin() as connection:
        joined = store.join(connection)
        offset = await joined.publish_tx("s", 1)
        with pytest.raises(DatabaseError, match="REPEATABLE READ"):
            await joined.read_since_tx("s", 0, 10)
    await engine.dispose()
    assert [offset] == [e.offset for e in await store.stream("s").read_since(0, 10)]


async def test_the_last_offset_is_never_ahead_of_those_issued(store, sql):
    """While `nextval` writes its WAL record, the sequence's row holds a value that is 32 too high.
    A reader or publisher that saw it could skip an event, so the value must never go back.
    """
    await store.stream("s").publish("first")
    read = select(last_offset).compile(dialect=dialect(), compile_kwargs={"literal_binds": True})
    watch = f"""
        DO $$ DECLARE earlier bigint := 0; later bigint; BEGIN
            PERFORM set_config('search_path', 'alkstore', true);
            FOR i IN 1..500000 LOOP
                later := ({read});
                ASSERT later >= earlier, format('%s came after %s', later, earlier);
                earlier := later;
            END LOOP;
        END $$
    """
    name = "alkstore.__alkstore_events_offset_seq"
    draw = f"SELECT max(nextval('{name}')) FROM generate_series(1, 100000)"
    watching = asyncio.ensure_future(sql.execute(watch))
    while not watching.done():
        async with store.transaction() as tx:
            await tx.connection.execute(text(draw))
    await watching


async def test_a_reader_that_starts_at_the_end_misses_no_open_transaction(store):
    """An open transaction has published between committed events. `end` stops before its event,
    although `bounds` does not, so a reader that starts there gets that event after its commit.
    """
    stream = store.stream("s")
    async with store.transaction() as tx:
        first = await tx.publish_tx("s", "first")
        await stream.publish("second")
        assert await stream.end() == 0
    before = (await stream.publish_many(range(5)))[-1]
    async with store.transaction() as tx:
        await store.stream("other").publish(1)
        slow = await tx.publish_tx("s", "slow")
        later = await stream.publish_many(range(5))
        assert (await stream.end(), (await stream.bounds()).last) == (before, later[-1])
    assert [event.offset for event in await stream.read_since(before, 9)] == [slow, *later]
    assert first < before < await stream.end() == later[-1]


async def test_the_end_in_a_publishing_transaction_stops_before_an_open_one(store, sql):
    """A joined transaction can read its own event beyond another's uncommitted offset, but `end`
    does not count that event.
    """
    before = await store.stream("s").publish(1)
    async with store.transaction() as other, sql.transaction():
        await other.publish_tx("s", 2)
        joined = JoinedStore(store.join(sql)).stream("s")
        own = await joined.publish(3)
        assert [event.offset for event in await joined.read_since(before, 9)] == [own]
        assert await joined.end() == before
