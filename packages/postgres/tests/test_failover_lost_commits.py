"""Running processes notice a failover or restore that has lost recent commits."""

import asyncio
import contextlib
import signal

import asyncpg
import pytest
from server import sqlalchemy_url
from sqlalchemy import text
from sqlalchemy.ext.asyncio import create_async_engine
from waiting import until

from alkstore_core import DatabaseError, StopToken, TxHandle
from alkstore_core.worker import Consumer
from alkstore_postgres import PostgresOpts, PostgresStore


async def go_back(sql, *, tail, saved):
    """Restore an earlier state without breaking a connection, as behind a proxy."""
    await sql.execute(
        f"""
        DELETE FROM alkstore.__alkstore_events WHERE "offset" > {tail};
        SELECT setval('alkstore.__alkstore_events_offset_seq', {max(tail, 1)}, {tail > 0});
        UPDATE alkstore.__alkstore_consumers SET "offset" = {saved};
        """
    )


async def receive(events, count):
    """The next payloads."""
    async with asyncio.timeout(20):
        return [(await events.recv()).payload_as(str) for _ in range(count)]


@contextlib.asynccontextmanager
async def consuming(store, handler):
    """Run a consumer for the length of the block."""
    stop = StopToken()
    running = asyncio.create_task(Consumer(store, "s", "c", handler).run(stop))
    try:
        yield
    finally:
        stop.stop()
        await running


@pytest.mark.parametrize(("new", "poll_interval"), [("x", None), ("vwxyz", None), ("x", 0.02)])
async def test_a_subscriber_gets_events_with_reused_offsets(
    store, postgres_url, sql, caplog, new, poll_interval
):
    """A subscriber has read a stream's three events, without saving its offset, when a database
    restore loses the last two. New events then get the offsets of the lost ones. The subscriber
    logs the loss and reads the stream again from the start, so it misses none of the new events.
    """
    await store.stream("s").publish_many(list("abc"))
    async with (
        PostgresStore(postgres_url, opts=PostgresOpts(poll_interval=poll_interval)) as reader,
        reader.stream("s").subscribe("c") as events,
    ):
        await receive(events, 3)
        await go_back(sql, tail=1, saved=0)
        await store.stream("s").publish_many(list(new))
        assert await receive(events, len(new) + 1) == ["a", *new]
    assert "lost recent commits" in caplog.text


@pytest.mark.parametrize("tail", [0, 1])
async def test_the_offset_of_a_lost_event_is_not_saved(store, sql, tail):
    """A subscriber has just read a stream's third event when the database is restored to an earlier
    state, which lacks that event. `save_offset` then does not store the lost event's offset. The
    subscriber goes on to receive the events that the restored database has, and new ones.
    """
    stream = store.stream("s")
    await stream.publish_many(list("abcd"))
    async with stream.subscribe("c") as events:
        await receive(events, 3)
        await go_back(sql, tail=tail, saved=0)
        await events.save_offset()
        assert await stream.get_offset("c") == 0
        offset = await stream.publish("x")
        assert await receive(events, tail + 1) == [*"a" * tail, "x"]
        await events.save_offset()
        assert await stream.get_offset("c") == offset


async def test_a_subscriber_gets_new_events_after_a_restore_lowers_its_offset(store, sql):
    """A subscriber starts from its saved offset, 3. Before it reads anything, a database restore
    cuts the stream back to one event and resets the saved offset to 1. The subscriber still
    receives the next event that is published.
    """
    stream = store.stream("s")
    await stream.save_offset("c", (await stream.publish_many(list("abc")))[-1])
    async with stream.subscribe("c") as events:
        await go_back(sql, tail=1, saved=1)
        await stream.publish("x")
        assert await receive(events, 1) == ["x"]


async def test_trimming_a_stream_is_not_mistaken_for_data_loss(store, caplog):
    """A subscriber reads a stream's events, and `trim_to` then deletes them. The subscriber does
    not mistake their absence for data lost in a failover: it logs no loss, and can still save its
    offset and receive the next event.
    """
    stream = store.stream("s")
    await stream.publish_with_key("key", "a" * 5000)
    async with stream.subscribe("c") as events:
        await receive(events, 1)
        offset = await stream.publish("b")
        assert await receive(events, 1) == ["b"]
        await stream.trim_to(offset)
        await events.save_offset()
        assert await stream.get_offset("c") == offset
        await stream.publish("c")
        assert await receive(events, 1) == ["c"]
    assert "lost" not in caplog.text


async def test_a_consumer_does_not_save_the_offset_of_an_event_lost_while_it_is_handled(store, sql):
    """A stream `Consumer` is running its handler on an event when the database is restored to an
    earlier state, which lacks that event. After the handler returns, the consumer does not save the
    lost event's offset as its position.
    """
    restored = asyncio.Event()

    async def handle(letter: str):
        if letter == "c":
            await go_back(sql, tail=0, saved=0)
            restored.set()

    await store.stream("s").publish_many(list("abc"))
    async with consuming(store, handle):
        await until(restored.is_set)
    assert await store.stream("s").get_offset("c") == 0


async def test_a_lock_handle_cannot_use_a_reissued_token(store, sql):
    """A caller holds a lock from `try_lock`, and a database restore loses that lock. A second
    caller then takes the lock and gets the same fencing token. The first caller can neither renew
    nor release the lock, but the second can.
    """
    lost = await store.try_lock("report", "first", 60)
    await sql.execute("TRUNCATE alkstore.__alkstore_locks, alkstore.__alkstore_sequences")
    current = await store.try_lock("report", "second", 60)
    assert current.token == lost.token
    assert not await lost.renew(60)
    assert not await lost.release()
    assert await current.renew(60)
    assert await current.release()


@pytest.mark.slow
async def test_effects_happen_exactly_once_across_a_real_failover(own_server):
    """A stream consumer inserts one row for each event, in the handler's transaction. It handles 40
    events on a primary that has stopped replicating. The primary crashes, and the consumer moves to
    the promoted standby, whose stream has different events. It inserts exactly one row for each of
    those, and skips none.
    """

    async def handle(word: str, tx: TxHandle):
        await tx.connection.execute(text("INSERT INTO effects VALUES (:word)"), {"word": word})

    async with PostgresStore(own_server.url) as store, store.transaction() as tx:
        await tx.connection.execute(text("CREATE TABLE effects (word text)"))
        await tx.publish_tx("s", "replicated")
    async with contextlib.AsyncExitStack() as stack:
        standby = own_server.standby()
        stack.callback(standby.stop, signal.SIGQUIT)
        hosts = f"127.0.0.1:{own_server.port},127.0.0.1:{standby.port}"
        store = PostgresStore(f"postgresql://postgres@{hosts}/postgres")
        await stack.enter_async_context(store)
        engine = create_async_engine(sqlalchemy_url(standby.url))
        async with engine.begin() as connection:
            with pytest.raises(DatabaseError, match="standby"):
                await store.join(connection).read_since_tx("s", 0, 9)
        await engine.dispose()
        standby.promote()  # It receives nothing more, and the store stays with the old primary.
        old, new = await asyncpg.connect(own_server.url), await asyncpg.connect(standby.url)
        stack.callback(old.terminate)
        stack.push_async_callback(new.close)
        words = [f"new {n:02}" for n in range(20)]
        async with PostgresStore(standby.url) as other:
            await other.stream("s").publish_many(words)
        async with consuming(store, handle):
            await store.stream("s").publish_many(["lost"] * 40)
            await until(lambda: old.fetchval("SELECT count(*) = 41 FROM effects"))
            own_server.stop(signal.SIGQUIT)
            await until(lambda: new.fetchval("SELECT 1 FROM effects WHERE word = $1", words[-1]))
        effects = await new.fetchval("SELECT array_agg(word ORDER BY word) FROM effects")
        assert effects == [*words, "replicated"]
