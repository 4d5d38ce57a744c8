"""A write reads the clock when it runs, not when it was queued or its transaction began."""

import asyncio
import threading

import pytest
from bounded_wait import soon


async def test_each_call_in_a_transaction_reads_the_clock(store, clock):
    """Jobs and events written in one transaction get the time of their own call, not the time at
    which the transaction began.
    """
    async with store.transaction() as tx:
        await tx.enqueue_tx("x", 1)
        await clock.advance(10)
        await tx.enqueue_tx("x", 2)
        await tx.publish_tx("x", 3)

    jobs = await store.queue("x").jobs()
    [event] = await store.stream("x").read_since(0, 10)
    assert [1_000_000, 1_000_010] == [job.created_at for job in jobs]
    assert 1_000_010 == event.created_at


@pytest.mark.parametrize("kind", ["AsyncSession", "AsyncConnection", "Session", "Connection"])
async def test_each_call_in_a_joined_transaction_reads_the_clock(store, clock, path, ways, kind):
    """An application enqueues two jobs 10 s apart in one transaction of its own, through
    `store.join`. Each job's `created_at` is the time of its enqueue call, not the time at which the
    transaction began.
    """
    async with ways.owner_of(kind, path) as owner:
        await ways.settled(owner.begin())
        tx = store.join(owner)
        await ways.settled(tx.enqueue_tx("x", 1))
        await clock.advance(10)
        await ways.settled(tx.enqueue_tx("x", 2))
        await ways.settled(owner.commit())

    jobs = await store.queue("x").jobs()
    assert [1_000_000, 1_000_010] == [job.created_at for job in jobs]


async def test_a_call_that_waited_sees_the_time_at_which_it_runs(store, clock):
    """An enqueue has to wait for another write, and the clock advances 10 s meanwhile. The job's
    `created_at` is the time after the wait, not the time at which `enqueue` was called.
    """
    reached, opened = threading.Event(), threading.Event()

    def stop():
        reached.set()
        opened.wait(30)
        yield from ()

    try:
        writer = store._runtime.engine._writer
        stopped = writer.run(None, stop)
        assert await asyncio.to_thread(reached.wait, 30)
        waiting = asyncio.create_task(store.queue("x").enqueue(1))
        await asyncio.sleep(0)
        await clock.advance(10)
    finally:
        opened.set()
    await soon(stopped)
    await soon(waiting)

    assert [1_000_010] == [job.created_at for job in await store.queue("x").jobs()]
