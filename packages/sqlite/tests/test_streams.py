"""A subscriber's memory does not grow with the number of large events that are waiting."""

import asyncio

from bounded_wait import soon

from alkstore_core.streams import EventReceiver
from alkstore_sqlite import SqliteStore


async def test_large_events_are_read_a_few_at_a_time(tmp_path):
    """All arrive without another wake, including one that is larger than a page."""
    async with SqliteStore(tmp_path / "app.db") as store, asyncio.timeout(60):
        stream = store.stream("s")
        offsets = await stream.publish_many(["x" * (mib * 2**20) for mib in (9, 5, 4, 0, 0)])
        async with stream.subscribe("c") as events:
            seen = [((await events.recv()).offset, len(events._buffer)) for _ in offsets]
    assert seen == list(zip(offsets, [0, 1, 0, 1, 0], strict=True))


async def test_first_saves_in_parallel_end_at_the_maximum(path):
    """Consumers of one name that save for the first time at once stand at the furthest."""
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
    """Readers go on behind thousands of offsets that another stream got, or that were trimmed."""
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
