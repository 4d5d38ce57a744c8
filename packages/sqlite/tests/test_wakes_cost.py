"""What receivers cost in locks, memory, CPU time and latency."""

import asyncio
import contextlib
import gc
import statistics
import threading
import time
import weakref

import psutil
import pytest
from bounded_wait import soon

from alkstore_core import EnqueueOpts
from alkstore_sqlite import SqliteStore


def live_objects() -> int:
    """Count objects, except the up to 200 weak references to cursors that each connection keeps."""
    gc.collect()
    return sum(type(each) is not weakref.ref for each in gc.get_objects())


@pytest.mark.alone
async def test_an_idle_store_takes_no_lock_and_writes_nothing(store, path, spawn):
    """A store waits on about a hundred channels, queues and streams, and nothing is sent to them. A
    second process checks the database repeatedly. It never finds SQLite's write lock taken, and
    never sees a change to the data.
    """
    async with contextlib.AsyncExitStack() as stack:
        queue, stream = store.queue("x"), store.stream("x")
        await queue.enqueue("later", EnqueueOpts(delay=500))
        for number in range(34):
            await stack.enter_async_context(store.listen(f"channel-{number}"))
            await stack.enter_async_context(store.stream(f"stream-{number}").subscribe("me"))
            await stack.enter_async_context(store.queue(f"queue-{number}").wakes())
        receivers = [
            await stack.enter_async_context(queue.wakes()),
            await stack.enter_async_context(stream.subscribe("me")),
        ]
        waiting = [asyncio.ensure_future(receiver.recv()) for receiver in receivers]
        await asyncio.wait(waiting, timeout=0.3)
        child = spawn("lock_probe.py", path)
        await child.expect("probing")

        busy, changes, probes = map(int, (await child.expect("probed", 15)).split())

        assert 0 == busy
        assert 0 == changes
        assert probes > 100
        for task in waiting:
            task.cancel()
        await asyncio.gather(*waiting, return_exceptions=True)


@pytest.mark.slow
async def test_short_lived_receivers_leak_nothing(store, descriptors, receiver_for):
    """A listener, stream subscription or `queue.wakes` iterator is opened 300 times. Each is waited
    on briefly, and then closed or dropped. Threads, file descriptors and Python objects do not pile
    up.
    """

    async def churn(times) -> None:
        for number in range(times):
            name = f"x{number % 7}"
            receiver = await receiver_for(["notify", "publish", "enqueue"][number % 3], store, name)
            waiting = asyncio.create_task(receiver.recv())
            await asyncio.sleep(0)
            if number % 2:
                await store.notify(name, 1)
            waiting.cancel()
            await asyncio.wait([waiting])
            if number % 5:
                await receiver.close()  # the others are dropped
            del receiver, waiting

    async def weigh() -> tuple[int, int, int]:
        gc.collect()
        await asyncio.sleep(0.05)
        objects = live_objects()
        return threading.active_count(), descriptors(), objects

    await churn(60)
    threads, fds, objects = await weigh()
    await churn(300)
    threads_after, fds_after, objects_after = await weigh()

    assert threads_after <= threads
    assert fds_after <= fds + 1  # The watcher opens its inotify descriptor after a delay.
    assert objects_after - objects < 300  # fewer than one per round


@pytest.mark.alone
async def test_an_unread_receiver_costs_constant_memory(store, sql, scaled):
    """A channel has two listeners that do not read, and tens of thousands of notifications are sent
    on it. The process's memory grows by less than 4 MB, and the database keeps only one row for the
    channel.
    """
    notifies = scaled(40_000, 200_000)

    async def flood(times) -> None:
        for _ in range(0, times, 200):
            await asyncio.gather(*(store.notify("x", "tea") for _ in range(200)))
        # The writer thread may still hold its last batch, so end with a small one.
        await store.notify("x", "tea")

    def resident() -> int:
        gc.collect()
        return psutil.Process().memory_info().rss

    async with store.listen("x") as unread, store.listen("x"):
        await flood(notifies // 10)
        objects, before = live_objects(), resident()
        await flood(notifies)
        after, objects_after = resident(), live_objects()
        assert await soon(unread.recv()) is not None

    assert after - before < 4_000_000
    assert objects_after - objects < 1000
    assert [(1,)] == sql("SELECT count(*) FROM __alkstore_channels")


@pytest.mark.alone
@pytest.mark.realtime
async def test_unread_listeners_slow_notify_by_less_than_15_times(path):
    """A channel has 100 listeners that never read. Sending 1,000 notifications on it takes less
    than 15 times as long as it does without listeners.
    """

    async def pace(store) -> float:
        began = time.perf_counter()
        for _ in range(10):
            await asyncio.gather(*(store.notify("x", "tea") for _ in range(100)))
        return time.perf_counter() - began

    async with SqliteStore(path) as store, contextlib.AsyncExitStack() as stack:
        await pace(store)
        free = min([await pace(store) for _ in range(3)])
        for _ in range(100):
            await stack.enter_async_context(store.listen("x"))
        loaded = min([await pace(store) for _ in range(3)])

    assert loaded < 15 * free


@pytest.mark.alone
@pytest.mark.realtime
async def test_other_processes_commits_are_noticed_in_milliseconds(path, spawn):
    """A store listens on a channel with the default poll interval, and another process sends 60
    notifications on it. The median time from a notification's commit until the listener receives it
    is under 25 ms.
    """
    async with SqliteStore(path) as store, store.listen("x") as receiver:
        child = spawn("notifier.py", path)
        await child.expect("ready")
        delays = []
        for _ in range(60):
            child.tell("notify")
            await soon(receiver.recv())
            woken_at = time.monotonic()
            delays.append(woken_at - float(await child.expect("committed")))

    # `make bench` measures the latency. This bound only detects slow or missing polling.
    assert statistics.median(delays) < 0.025


@pytest.mark.alone
@pytest.mark.parametrize(("receivers", "share"), [(100, 0.25), (0, 0.02)])
@pytest.mark.realtime
async def test_an_idle_store_uses_little_cpu(path, spawn, receivers, share):
    """A process has an open store with 100 receivers, such as channel listeners, and nothing is
    sent to them. The process uses less than 25% of a CPU core. With no receivers, it uses less than
    2%.
    """
    child = spawn("idler.py", path, receivers)

    assert float(await child.expect("used")) < share
    assert [] == await child.succeed()
