"""The size of the write-ahead log under sustained load."""

import asyncio
import time

import pytest

from alkstore_sqlite import SqliteStore


@pytest.mark.alone
async def test_the_wal_stays_small_under_load_with_readers(path, spawn, scaled):
    """Under steady writes, with two other processes reading continuously, the write-ahead log stays
    under 20 MB.
    """
    wal = path.with_name("app.db-wal")
    seconds = scaled(4, 60)
    largest = writes = 0
    ends = time.monotonic() + seconds
    async with SqliteStore(path) as store:
        readers = [spawn("reader.py", path) for _ in range(2)]
        for reader in readers:
            await reader.expect("ready")
        queue = store.queue("work")
        async with store.stream("events").subscribe("idle"), queue.wakes():
            while time.monotonic() < ends or writes < 200 * seconds:
                await asyncio.gather(
                    *(queue.enqueue("x" * 4000) for _ in range(5)),
                    *(store.stream("events").publish("x" * 4000) for _ in range(5)),
                )
                await queue.ack_batch(await queue.claim_batch("me", 4), "me")
                writes += 11
                largest = max(largest, wal.stat().st_size)
        for reader in readers:
            reader.hang_up()
        for reader in readers:
            assert int(await reader.expect("read")) > 0

    assert largest < 20_000_000
