"""Stopping a `Consumer`: the grace period, the saved offset and the release of its lock."""

import asyncio
import contextlib
import threading

import pytest
from consumer_rig import Failing, offset
from dict_engine import asleep, until, wait_for

from alkstore_core import (
    Closed,
)


async def test_stop_waits_for_the_running_handler(engine, store, consume):
    """A stream consumer is told to stop while it handles the first of two events. It lets the
    handler finish and saves that event's offset. It does not start the second event, and releases
    the lock that keeps other consumers of its name out.
    """
    await store.stream("s").publish_many([1, 2])
    begun, go, seen = asyncio.Event(), asyncio.Event(), []

    async def handler(payload):
        begun.set()
        await go.wait()
        seen.append(payload)

    running = consume(handler)
    await begun.wait()
    running.stop.stop()
    await until(lambda: running.worker._stopping)
    go.set()
    await running.task

    assert [1] == seen
    assert 1 == offset(engine)
    assert {} == engine.data.leases


async def test_after_the_grace_period_the_handler_is_cancelled(engine, store, consume, clock):
    """A stream consumer is told to stop, and its handler is still running when the grace period
    ends. The consumer cancels the handler, and does not save that event's offset. It releases the
    lock that keeps other consumers of its name out.
    """
    await store.stream("s").publish(1)
    begun = asyncio.Event()

    async def handler(_):
        begun.set()
        await asyncio.Event().wait()

    running = consume(handler, grace=7)
    await begun.wait()
    running.stop.stop()
    await asleep(clock, 1_007)
    await clock.advance(7)
    await running.task

    assert 0 == offset(engine)
    assert {} == engine.data.leases


async def unmoved(go):
    """Wait for the event `go`, ignoring cancellation."""
    while not go.is_set():
        with contextlib.suppress(asyncio.CancelledError):
            await go.wait()


async def test_a_handler_that_ignores_cancellation_is_abandoned(
    engine, store, consume, clock, caplog
):
    """A consumer is stopped, and its handler ignores cancellation. Five seconds after the grace
    period, the consumer logs this and returns. It keeps its lock, so that no other consumer runs
    beside that handler.
    """
    await store.stream("s").publish(1)
    begun, go = asyncio.Event(), asyncio.Event()

    async def handler(_):
        begun.set()
        await unmoved(go)

    running = consume(handler, grace=7)
    await begun.wait()
    running.stop.stop()
    await asleep(clock, 1_007)
    await clock.advance(7)
    await asleep(clock, 1_012)
    await clock.advance(5)
    await running.task
    go.set()
    await asyncio.sleep(0)

    assert "a handler that did not stop" in caplog.text
    assert ["consumer/s/c"] == list(engine.data.leases), "another one would run beside it"


async def test_lock_is_kept_if_the_handler_and_the_offset_save_both_hang_on_stop(
    engine, store, consume, clock
):
    """A consumer is stopped, its handler ignores cancellation, and saving its offset hangs too.
    `Consumer.run` still returns, and keeps the consumer's lock because the handler is still
    running.
    """
    await store.stream("s").publish_many([1, 2])
    begun, go = asyncio.Event(), asyncio.Event()

    async def handler(payload):
        if payload == 2:
            begun.set()
            await unmoved(go)

    running = consume(handler, grace=7)
    await begun.wait()
    saving = engine.hold("before", "save_offset")
    running.stop.stop()
    await asleep(clock, 1_007)
    await clock.advance(7)
    await asleep(clock, 1_012)
    await clock.advance(5)
    await saving.reached.wait()
    await asleep(clock, 1_013)
    await clock.advance(1)
    await running.task
    go.set()

    assert ["consumer/s/c"] == list(engine.data.leases), "another one would run beside it"


async def test_the_lock_is_kept_while_a_synchronous_handler_still_runs(
    store, engine, consume, clock
):
    """A stream consumer is told to stop, and its `def` handler is still running in a thread when
    the grace period ends. A thread cannot be cancelled, so `Consumer.run` returns without releasing
    the lock that keeps other consumers of the same name out.
    """
    await store.stream("s").publish(1)
    begun, go = threading.Event(), threading.Event()

    def handler(_):
        begun.set()
        go.wait(30)

    running = consume(handler, grace=7)
    await wait_for(begun.is_set)
    running.stop.stop()
    await asleep(clock, 1_007)
    await clock.advance(7)
    await running.task
    leases = list(engine.data.leases)
    go.set()

    assert ["consumer/s/c"] == leases


async def test_a_hanging_database_call_does_not_block_shutdown(
    engine, store, consume, seen, clock, caplog
):
    """A stream consumer is told to stop while its database call to take its lock hangs. Six seconds
    after the grace period for shutdown has ended, `Consumer.run` returns anyway, and logs that the
    database was not responding.
    """
    gate = engine.hold("before", "acquire")

    running = consume(seen, grace=7)
    await gate.reached.wait()
    running.stop.stop()
    for now in (1_007, 1_012, 1_013):
        await asleep(clock, now)
        await clock.advance(now - clock.now())
    await running.task
    gate.open()

    assert "shut down while the database was not responding" in caplog.text


async def test_stop_does_not_wait_for_a_backoff(engine, store, consume):
    """A stream consumer's handler has failed, and the consumer is pausing before it retries the
    event. When told to stop, the consumer stops at once, without saving that event's offset.
    """
    await store.stream("s").publish(2)
    handler = Failing(ValueError("bad"))

    running = consume(handler)
    await until(lambda: handler.payloads)
    await running.end()

    assert 0 == offset(engine)


async def test_cancelling_run_releases_the_lock(engine, store, consume, seen):
    """A running stream consumer holds a lock that keeps other consumers of the same name out. When
    the asyncio task that runs `Consumer.run` is cancelled, the lock is released and
    `CancelledError` is raised.
    """
    running = consume(seen)
    await until(lambda: running.worker.live)
    running.task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await running.task

    assert {} == engine.data.leases


async def test_closing_the_store_makes_run_raise_closed(store, consume, seen):
    """When the store is closed under a live consumer, `Consumer.run` raises `Closed`."""
    running = consume(seen)
    await until(lambda: running.worker.live)
    assert ("s", "c") == (running.worker.stream, running.worker.name)
    await store.close()

    with pytest.raises(Closed):
        await running.task
