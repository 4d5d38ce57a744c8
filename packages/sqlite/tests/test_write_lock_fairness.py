"""Processes that write to one file continuously get similar shares of the write lock."""

import pytest

pytestmark = pytest.mark.slow


@pytest.mark.alone
@pytest.mark.parametrize("form", ["auto", "handle", "group"])
@pytest.mark.realtime
async def test_busy_processes_get_a_fair_share_of_the_write_lock(path, spawn, scaled, form):
    """Six processes write to one SQLite file as fast as they can. The slowest completes at least a
    fifth as many writes as the fastest, and every write takes less than 2.5 s.
    """
    processes, seconds, part, longest = scaled((6, 3, 0.2, 2500), (10, 8, 0.5, 1000))
    children = [spawn("saturator.py", path, seconds, form) for _ in range(processes)]
    for child in children:
        await child.expect("ready", within=60)
    for child in children:
        child.tell("go")
    results = [(await child.expect("did", within=seconds + 20)).split() for child in children]

    counts = [int(count) for count, _ in results]
    waits = [int(wait) for _, wait in results]
    assert min(counts) >= part * max(counts), counts
    assert max(waits) < longest, waits
    for child in children:
        assert [] == await child.succeed()
