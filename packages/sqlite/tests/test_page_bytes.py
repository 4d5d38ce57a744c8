"""A subscriber's memory does not grow with the number of large events that are waiting."""

import asyncio

from alkstore_sqlite import SqliteStore


async def test_large_events_are_read_a_few_at_a_time(tmp_path):
    """All arrive without another wake, including one that is larger than a page."""
    async with SqliteStore(tmp_path / "app.db") as store, asyncio.timeout(60):
        stream = store.stream("s")
        offsets = await stream.publish_many(["x" * (mib * 2**20) for mib in (9, 5, 4, 0, 0)])
        async with stream.subscribe("c") as events:
            seen = [((await events.recv()).offset, len(events._buffer)) for _ in offsets]
    assert seen == list(zip(offsets, [0, 1, 0, 1, 0], strict=True))
