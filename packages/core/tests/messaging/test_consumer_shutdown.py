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


async def test_stop_lets_the_handler_end(engine, store, consume):
    """The event under way is finished and saved; the next one is left."""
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
    """Its event is not saved; the lock is free at once."""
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
    """Wait, whoever cancels that."""
    while not go.is_set():
        with contextlib.suppress(asyncio.CancelledError):
            await go.wait()


async def test_a_handler_that_will_not_end_is_left_behind(engine, store, consume, clock, caplog):
    """The end has a bound, 5 s after the grace period."""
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


async def test_a_handler_left_behind_keeps_the_lock_when_offsets_cannot_be_saved(
    engine, store, consume, clock
):
    """Also an end that gives up on the database leaves the lock to lapse."""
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


async def test_a_thread_that_goes_on_keeps_the_lock_until_it_lapses(store, engine, consume, clock):
    """A plain function cannot be cancelled: nobody begins its event beside it."""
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


async def test_a_call_that_never_returns_does_not_hold_up_the_end_for_ever(
    engine, store, consume, seen, clock, caplog
):
    """After the grace period and five seconds a call on its way is left to itself."""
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
    """A blocked consumer ends at once, and its event stays."""
    await store.stream("s").publish(2)
    handler = Failing(ValueError("bad"))

    running = consume(handler)
    await until(lambda: handler.payloads)
    await running.end()

    assert 0 == offset(engine)


async def test_a_cancelled_run_frees_the_lock(engine, store, consume, seen):
    """Cancelling `run` is a stop without grace, and is re-raised."""
    running = consume(seen)
    await until(lambda: running.worker.live)
    running.task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await running.task

    assert {} == engine.data.leases


async def test_a_store_that_closes_ends_its_consumers_with_an_error(store, consume, seen):
    """`run` raises `Closed`."""
    running = consume(seen)
    await until(lambda: running.worker.live)
    assert ("s", "c") == (running.worker.stream, running.worker.name)
    await store.close()

    with pytest.raises(Closed):
        await running.task
