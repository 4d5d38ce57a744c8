"""The memory that `LocalKv.scan` uses."""

import asyncio
import tracemalloc

import pytest

from alkstore_localstores import LocalKv


@pytest.mark.slow
async def test_a_scan_of_a_large_table_reads_a_page_at_a_time(tmp_path, driver):
    """`LocalKv.scan` iterates over 5,000 entries that hold 10 MB of values in total. Its peak
    memory use stays under 9 MB, because it does not load all entries at once.
    """
    async with LocalKv(tmp_path, driver=driver) as kv:
        await asyncio.gather(*(kv.put(f"k:{n:05}", b"x" * 2000) for n in range(5000)))
        tracemalloc.start()
        try:
            count = 0
            async for _ in kv.scan("k:"):
                count += 1
            _, peak = tracemalloc.get_traced_memory()
        finally:
            tracemalloc.stop()
    assert count == 5000
    # A page is some 3 MB; all of them would be 15.
    assert peak < 9_000_000
