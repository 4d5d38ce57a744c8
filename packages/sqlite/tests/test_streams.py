"""Reading streams and saving consumer offsets."""

import asyncio

import pytest
from bounded_wait import soon

from alkstore_core._store.streams import EventReceiver
from alkstore_sqlite import SqliteStore


@pytest.mark.slow
@pytest.mark.oldest
async def test_large_events_are_read_a_few_at_a_time(tmp_path):
    """A stream holds five events, three of them several megabytes in size. A subscriber fetches
    them at most two at a time, to limit its memory use. It gets all five in order, including a 9 MB
    event that alone exceeds the size limit of one fetch.
    """
    async with SqliteStore(tmp_path / "app.db") as store, asyncio.timeout(60):
        stream = store.stream("s")
        offsets = await stream.publish_many(["x" * (mib * 2**20) for mib in (9, 5, 4, 0, 0)])
        async with stream.subscribe("c") as events:
            seen = [((await events.recv()).offset, len(events._buffer)) for _ in offsets]
    assert seen == list(zip(offsets, [0, 1, 0, 1, 0], strict=True))


async def test_concurrent_first_saves_of_an_offset_keep_the_highest(path):
    """A stream consumer has no saved offset yet. Two stores concurrently save six different offsets
    for it. The highest of the six is the one that is kept.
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


async def test_reading_a_stream_continues_past_a_large_gap_in_its_offsets(store):
    """All streams share one sequence of offsets. One stream has gaps of 2,500 offsets between its
    events, because a second stream was written to in between. Reading or subscribing to the first
    stream continues past the gaps and returns all of its remaining events.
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
