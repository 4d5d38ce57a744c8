"""Reading streams and saving consumer offsets."""

import asyncio

from bounded_wait import soon

from alkstore_core.streams import EventReceiver
from alkstore_sqlite import SqliteStore


async def test_large_events_are_read_a_few_at_a_time(tmp_path):
    """A subscriber buffers only a few multi-megabyte events at a time, and gets all of them in
    order, including one larger than a page.
    """
    async with SqliteStore(tmp_path / "app.db") as store, asyncio.timeout(60):
        stream = store.stream("s")
        offsets = await stream.publish_many(["x" * (mib * 2**20) for mib in (9, 5, 4, 0, 0)])
        async with stream.subscribe("c") as events:
            seen = [((await events.recv()).offset, len(events._buffer)) for _ in offsets]
    assert seen == list(zip(offsets, [0, 1, 0, 1, 0], strict=True))


async def test_first_saves_in_parallel_end_at_the_maximum(path):
    """When two stores concurrently save the first offsets of one consumer, the highest offset is
    kept.
    """
    async with SqliteStore(path) as one, SqliteStore(path) as two:
        saves = [3, 9, 1, 7, 5, 8]
        await asyncio.gather(
            *(
                (one if number % 2 else two).stream("x").save_offset("me", number)
                for number in saves
            )
        )

        assert 9 == await one.stream("x").get_offset("me")


async def test_a_gap_wider_than_a_page_is_not_the_end(store):
    """Reads and subscriptions continue past thousands of offsets that belong to another stream or
    were trimmed.
    """
    stream, other = store.stream("x"), store.stream("y")
    await stream.publish("first")
    await other.publish_many(list(range(2_500)))
    await stream.publish("behind the gap")
    await stream.trim_to(1)
    await other.publish_many(list(range(2_500)))
    await stream.publish("last")

    expected = [b'"behind the gap"', b'"last"']
    assert expected == [event.payload for event in await stream.read_since(0, 10)]
    assert expected == [event.payload for event in await stream.read_from_consumer("me", 10)]
    async with stream.subscribe("me") as events:
        assert isinstance(events, EventReceiver)
        assert expected == [(await soon(events.recv())).payload for _ in range(2)]
