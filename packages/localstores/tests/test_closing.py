"""Closing a store, and cancelling `open` or `close`."""

import asyncio
import threading

import pytest
from conftest import runners, turns

from alkstore_core.sql.op import Mode
from alkstore_localstores import LocalKv, LocalStoreError
from alkstore_localstores._queue import ops as queue_ops
from alkstore_localstores._queue.messages import Payload
from alkstore_localstores._storage.files import StoreFile
from alkstore_localstores._storage.formats import QUEUE
from alkstore_localstores._storage.opening import Opener


async def test_a_closed_store_rejects_calls(tmp_path, driver):
    """`LocalKv.get` is called on a store that has not been opened yet, or that has been closed. It
    raises KV_OPERATION_FAILED.
    """
    kv = LocalKv(tmp_path, driver=driver)
    for _ in range(2):
        with pytest.raises(LocalStoreError, match="closed") as caught:
            await kv.get("k")
        assert caught.value.code == "KV_OPERATION_FAILED"
        async with kv:
            await kv.put("k", b"v")


async def test_close_finishes_pending_puts(tmp_path, driver):
    """`LocalKv.close` is called while 50 `put` calls are in progress. All of them succeed, and the
    reopened store has all 50 entries.
    """
    kv = LocalKv(tmp_path, driver=driver)
    await kv.open()
    puts = [asyncio.create_task(kv.put(f"k{n}", b"v")) for n in range(50)]
    await asyncio.sleep(0)
    await kv.close()
    assert await asyncio.gather(*puts) == [True] * 50
    async with LocalKv(tmp_path, driver=driver) as kv:
        assert await kv.len() == 50


async def test_a_cancelled_open_leaves_nothing_open(tmp_path, driver):
    """`LocalKv.open` is cancelled partway, and `close` is called. No connection to the database
    file is left open, so the file can then be opened with a different driver (Turso instead of
    sqlite3, or the reverse).
    """
    for pause in (0, 0.001, 0.005, 0.02):
        kv = LocalKv(tmp_path, driver=driver)
        opening = asyncio.create_task(kv.open())
        await asyncio.sleep(pause)
        opening.cancel()
        await asyncio.gather(opening, return_exceptions=True)
        await kv.close()
    other = {"sqlite3": "turso", "turso": "sqlite3"}[driver]
    async with LocalKv(tmp_path, driver=other) as kv:
        await kv.put("k", b"v")


class Held:
    """A gate that blocks a store's thread until the test opens it."""

    def __init__(self) -> None:
        self.reached = threading.Event()
        self._gone_on = threading.Event()

    def wait(self) -> None:
        """Block the calling thread until `let_go` is called."""
        self.reached.set()
        assert self._gone_on.wait(60)

    def let_go(self) -> None:
        """Let the thread go on."""
        self._gone_on.set()


async def test_a_cancelled_close_still_waits_for_running_writes(tmp_path):
    """Three tasks call `close` on a store's file while a write to it is still running, and one of
    the tasks is cancelled. None of the three calls ends until the write has finished, and the
    written message is kept.
    """
    before = runners()
    held = Held()

    def clock() -> int:
        held.wait()
        return 1

    file = StoreFile(tmp_path, QUEUE, clock=clock)
    await file.open()
    sent = file.run(Mode.WRITE, queue_ops.send, Payload("text", "x"))
    sending = asyncio.ensure_future(sent)
    try:
        assert await asyncio.to_thread(held.reached.wait, 60)
        first, second = (asyncio.create_task(file.close()) for _ in range(2))
        await turns()
        first.cancel()
        await turns()
        third = asyncio.create_task(file.close())
        await turns()
        assert [task.done() for task in (first, second, third)] == [False] * 3
        with pytest.raises(LocalStoreError, match="already open"):
            await file.open()
    finally:
        held.let_go()
    with pytest.raises(asyncio.CancelledError):
        await first
    await asyncio.gather(second, third, sending)
    assert runners() == before
    async with file:
        assert await file.run(Mode.READ, queue_ops.stats) == (1, 1, 0)


async def test_an_open_that_is_cancelled_twice_leaves_no_thread(tmp_path, monkeypatch):
    """`LocalKv.open` is cancelled twice while its background thread is still connecting. It raises
    `CancelledError` only after the connection attempt ends, and leaves no thread running.
    """
    before = runners()
    held = Held()
    connect = Opener.connect

    def slow(opener):
        held.wait()
        return connect(opener)

    monkeypatch.setattr(Opener, "connect", slow)
    kv = LocalKv(tmp_path)
    opening = asyncio.create_task(kv.open())
    try:
        assert await asyncio.to_thread(held.reached.wait, 60)
        for _ in range(2):
            opening.cancel()
            await turns()
        closing = asyncio.create_task(kv.close())
        await turns()
        assert (opening.done(), closing.done()) == (False, False)
    finally:
        held.let_go()
    with pytest.raises(asyncio.CancelledError):
        await opening
    await closing
    assert runners() == before


async def test_close_during_open_leaves_the_store_closed(tmp_path, monkeypatch):
    """`LocalKv.close` is called while `open` is still connecting in a background thread. Once both
    calls return, the store is closed and that thread has ended.
    """
    before = runners()
    held = Held()
    connect = Opener.connect

    def slow(opener):
        held.wait()
        return connect(opener)

    monkeypatch.setattr(Opener, "connect", slow)
    kv = LocalKv(tmp_path)
    opening = asyncio.create_task(kv.open())
    try:
        assert await asyncio.to_thread(held.reached.wait, 60)
        closing = asyncio.create_task(kv.close())
        await turns()
    finally:
        held.let_go()
    await asyncio.gather(opening, closing)
    assert runners() == before
    with pytest.raises(LocalStoreError, match="closed"):
        await kv.get("k")
