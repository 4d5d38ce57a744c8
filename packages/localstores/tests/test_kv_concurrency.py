"""`LocalKv` under concurrent use by several handles and processes."""

import asyncio
import concurrent.futures
import fcntl
import os

import pytest

from alkstore_localstores import LocalKv
from alkstore_localstores._storage import probe

pytestmark = pytest.mark.preloaded("localstores")


async def test_one_of_many_conditional_writes_succeeds(tmp_path, driver):
    """Twenty `LocalKv` objects on one file make the same conditional write to one key at once.
    Exactly one succeeds, whether the condition is `if_absent` or `if_version`.
    """
    handles = [LocalKv(tmp_path, driver=driver) for _ in range(20)]
    await asyncio.gather(*(kv.open() for kv in handles))
    try:
        for turn in range(10):
            if turn % 2:
                await handles[0].put(f"k{turn}", b"old", ttl=0)
            calls = (kv.put(f"k{turn}", b"v", if_absent=True) for kv in handles)
            assert (await asyncio.gather(*calls)).count(True) == 1
            version = (await handles[turn].get(f"k{turn}")).version
            calls = (kv.put(f"k{turn}", b"w", if_version=version) for kv in handles)
            assert (await asyncio.gather(*calls)).count(True) == 1
            version = (await handles[turn].get(f"k{turn}")).version
            calls = (kv.delete(f"k{turn}", if_version=version) for kv in handles)
            assert (await asyncio.gather(*calls)).count(True) == 1
    finally:
        await asyncio.gather(*(kv.close() for kv in handles))


def at_once(actors, *order):
    """Send a command to all processes, and return their replies."""
    for actor in actors:
        actor.order(*order)
    with concurrent.futures.ThreadPoolExecutor(len(actors)) as pool:
        return list(pool.map(lambda actor: actor.answer(), actors))


@pytest.mark.slow
def test_conditional_writes_are_atomic_across_processes(tmp_path, driver, spawn):
    """Four processes race to put the same 200 keys with `if_absent`, and exactly one put succeeds
    for each key. They then each add 1 to a shared counter 25 times with `if_version`, and the
    counter ends at 100.
    """
    actors = [spawn("actor.py", "kv", driver, tmp_path) for _ in range(4)]
    at_once(actors, "open")
    names = [f"k{number}" for number in range(200)]
    won = at_once(actors, "take", names)
    assert sorted(names) == sorted(name for part in won for name in part)
    actors[0].do("put", "count", "0")
    at_once(actors, "increment", "count", 25)
    assert actors[0].do("get", "count") == "100"


@pytest.mark.slow
def test_processes_that_open_together_all_succeed(tmp_path, driver, spawn):
    """Four processes run at the same time, and each repeatedly opens one shared key-value store,
    puts a key and closes the store. No call fails, and every key is stored.
    """
    actors = [spawn("actor.py", "kv", driver, tmp_path) for _ in range(4)]
    rounds = 20
    for turn in range(rounds):
        for number, actor in enumerate(actors):
            for order in (("open",), ("put", f"k:{turn}:{number}", "v"), ("close",)):
                actor.order(*order)
        for actor in actors:
            assert [actor.answer() for _ in range(3)] == [None, True, None]
    actors[0].do("open")
    assert len(actors[0].do("page", "k:", 1000)) == rounds * len(actors)


async def test_a_file_that_is_being_written_is_not_reported_as_damaged(tmp_path, monkeypatch):
    """`LocalKv.open` checks a database file for damage while the file is half written, as if
    another process were in the middle of writing it. The writing then finishes. `open` notices that
    the file has changed, checks it again and succeeds.
    """
    async with LocalKv(tmp_path) as kv:
        await kv.put("k", b"v" * 20_000)
    path = tmp_path / "localkv.sqlite"
    complete = path.read_bytes()
    path.write_bytes(complete[:-8192] + bytes(8192))
    os.utime(path, (0, 0))
    check_pages = probe._check_pages

    def check_then_finish_writing(*arguments):
        try:
            check_pages(*arguments)
        finally:
            path.write_bytes(complete)

    monkeypatch.setattr(probe, "_check_pages", check_then_finish_writing)
    async with LocalKv(tmp_path) as kv:
        assert (await kv.get("k")).value == b"v" * 20_000


async def test_a_directory_locked_by_another_program_still_opens(tmp_path, monkeypatch):
    """Something else holds an `flock` on a store's directory and never releases it. `LocalKv.open`
    gives up waiting for that lock after a timeout, and opens the store anyway.
    """
    monkeypatch.setattr("alkstore_localstores._storage.opening.BUSY_SECONDS", 0.05)
    descriptor = os.open(tmp_path, os.O_RDONLY)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX)
        async with LocalKv(tmp_path) as kv:
            assert await kv.put("k", b"v")
    finally:
        os.close(descriptor)


async def test_an_invalid_put_does_not_affect_concurrent_puts(kv):
    """Twenty `LocalKv.put` calls run at once, and one of them passes a string instead of bytes as
    its value. That call raises, and the other 19 store their entries.
    """
    calls = [kv.put(f"k{n}", b"v" if n != 7 else "no bytes") for n in range(20)]
    outcomes = await asyncio.gather(*calls, return_exceptions=True)
    assert [n for n, outcome in enumerate(outcomes) if outcome is not True] == [7]
    assert await kv.len() == 19
