"""Wake-ups from `listen` and `Queue.wakes`, and the timer that detects jobs coming due."""

import asyncio
import gc
import threading

import pytest
from dict_engine import until

from alkstore_core import DatabaseError, EnqueueOpts, QueueOpts, StopToken, Wake
from alkstore_core.spi import Fired

RECONNECTED = "__alkstore_listener_reconnected__"


def waiting(receiver):
    """Start `recv` in a task and return the task."""
    return asyncio.ensure_future(receiver.recv())


async def test_a_listener_wakes_only_for_its_channel(store):
    """A listener wakes for a `notify` on its channel, and not for other channels or for a queue or
    stream of the same name.
    """
    async with store.listen("x") as wakes:
        task = waiting(wakes)
        await store.queue("x").enqueue(1)
        await store.stream("x").publish(1)
        await store.notify("y", 1)
        await asyncio.sleep(0)
        assert not task.done()

        await store.notify("x", {"any": "payload"})

        assert Wake(channel="x") == await task


async def test_a_listener_misses_earlier_notifications(store):
    """`Store.notify` is called on a channel, and only afterwards does code `listen` to that
    channel. The listener does not get the earlier notification: its `recv` keeps waiting.
    """
    await store.notify("x", 1)

    async with store.listen("x") as wakes:
        task = waiting(wakes)
        await asyncio.sleep(0)
        assert not task.done()


async def test_two_receivers_of_one_channel_both_wake(store):
    """One `notify` wakes both receivers that listen on its channel."""
    async with store.listen("x") as one, store.listen("x") as two:
        await store.notify("x", 1)

        assert [Wake(channel="x")] * 2 == [await one.recv(), await two.recv()]


async def test_unread_notifications_collapse_into_one_wake(store):
    """A channel is notified 1,000 times before its listener calls `recv`. The first `recv` returns
    a single wake, and a second `recv` keeps waiting.
    """
    async with store.listen("x") as wakes:
        for _ in range(1_000):
            await store.notify("x", 1)

        assert Wake(channel="x") == await wakes.recv()
        task = waiting(wakes)
        await asyncio.sleep(0)
        assert not task.done()


async def test_cancelled_recv_loses_no_wake(store):
    """A channel's listener is waiting in `recv`, and that call is cancelled just as the channel is
    notified. The listener's next `recv` returns the wake for that notification.
    """
    async with store.listen("x") as wakes:
        task = waiting(wakes)
        await asyncio.sleep(0)
        await store.notify("x", 1)
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)

        assert Wake(channel="x") == await wakes.recv()


async def test_a_reconnect_wakes_every_receiver(engine, store):
    """One receiver listens to a channel, and another to a queue's `wakes()`. The engine then
    reports that it has reconnected to the database. Both receivers get a wake marked `RECONNECTED`,
    since they could have missed a notification.
    """
    async with store.listen("x") as wakes, store.queue("q").wakes() as due:
        engine.signals.fire_all(Fired.RECONNECTED)

        assert Wake(channel=RECONNECTED) == await wakes.recv()
        assert Wake(channel=RECONNECTED) == await due.recv()


@pytest.mark.parametrize("kind", ["listen", "wakes", "subscribe"])
async def test_stop_token_ends_a_receiver(store, kind):
    """A receiver is created with `listen(channel, stop)`, and waits in `recv` for a notification.
    Another thread stops that `StopToken`. The waiting `recv` returns `None`, and so does every
    later one. The cases also cover a queue's `wakes` and a stream's `subscribe`.
    """
    stop = StopToken()
    make = {
        "listen": lambda: store.listen("x", stop),
        "wakes": lambda: store.queue("q").wakes(stop),
        "subscribe": lambda: store.stream("s").subscribe("c", stop),
    }[kind]
    async with make() as receiver:
        task = waiting(receiver)
        await asyncio.sleep(0)
        threading.Thread(target=stop.stop).start()

        assert None is await task
        assert None is await receiver.recv()
    async with make() as late:
        assert None is await late.recv()


async def test_close_ends_a_receiver(store):
    """`listen` returns a receiver, whose `recv` waits for a notification. Closing the receiver
    makes a waiting `recv` return `None`, and closing it twice is harmless. `recv` also returns
    `None` after a receiver's `async with` block has ended.
    """
    wakes = await store.listen("x")
    task = waiting(wakes)
    await asyncio.sleep(0)

    await wakes.close()
    await wakes.close()

    assert None is await task
    async with store.listen("x") as left:
        pass
    assert None is await left.recv()


@pytest.mark.parametrize("way", ["close", "drop", "cancel"])
async def test_finished_receivers_leak_no_task_or_subscription(engine, store, way):
    """Code creates 300 receivers that listen to a channel, a queue or a stream. Depending on the
    case, it then closes them, lets them be garbage-collected, or cancels the asyncio tasks that use
    them. Afterwards, no background asyncio task or subscription remains.
    """
    before = asyncio.all_tasks()
    stop = StopToken()

    async def receive(make):
        receiver = await make()
        if way == "close":
            await receiver.close()
        elif way == "cancel":
            async with receiver:
                await receiver.recv()

    makers = (
        lambda: store.listen("x", stop),
        lambda: store.queue("q").wakes(stop),
        lambda: store.stream("s").subscribe("c", stop),
    )
    tasks = [asyncio.create_task(receive(makers[n % 3])) for n in range(300)]
    if way == "cancel":
        await until(lambda: len(engine.signals._topics) == 3)
        for task in tasks:
            task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)
    del tasks
    gc.collect()

    await until(lambda: not engine.signals._topics)
    await until(lambda: asyncio.all_tasks() == before)
    assert {} == stop._waiters


async def test_queue_wakes_on_enqueue_and_retry(store):
    """Code that waits on a queue's `wakes()` is woken by each call that makes a job claimable:
    enqueue, retry, release and redrive.
    """
    queue = store.queue("q")
    async with queue.wakes() as wakes:
        await queue.enqueue(1)
        assert Wake(channel="q") == await wakes.recv()
        handle = await queue.claim_one("w")
        await handle.retry(delay=0)
        assert Wake(channel="q") == await wakes.recv()
        handle = await queue.claim_one("w")
        await handle.release()
        assert Wake(channel="q") == await wakes.recv()
        handle = await queue.claim_one("w")
        await handle.fail()
        await queue.redrive(1)
        assert Wake(channel="q") == await wakes.recv()


async def test_delayed_job_wakes_when_due(clock, store):
    """When a job that was enqueued with a 30-second delay comes due, a receiver of its queue's
    `wakes()` is woken and the job can be claimed.
    """
    queue = store.queue("q")
    async with queue.wakes() as wakes:
        await queue.enqueue(1, EnqueueOpts(delay=30))
        await wakes.recv()
        task = waiting(wakes)
        await clock.advance(29)
        assert None is await queue.claim_one("w")
        await clock.advance(1)

        assert Wake(channel="q") == await task
        assert await queue.claim_one("w")


async def test_an_expired_claim_wakes_the_queue(clock, store):
    """A worker claims a job and lets the claim expire. Code that waits on the queue's `wakes()` is
    then woken, and can claim the job for a second attempt.
    """
    queue = store.queue("q", QueueOpts(visibility_timeout_s=10))
    await queue.enqueue(1)
    await queue.claim_one("w")
    async with queue.wakes() as wakes:
        task = waiting(wakes)
        await clock.advance(11)

        assert Wake(channel="q") == await task
        assert 2 == (await queue.claim_one("w")).job.attempts


async def test_an_outbox_enqueue_wakes_a_listener_on_its_backing_queue(store):
    """An outbox keeps its messages in an internal queue, `outbox.backing`. Enqueueing a message in
    the outbox wakes code that waits on that queue's `wakes()`.
    """
    outbox = store.outbox("o")
    async with outbox.backing.wakes() as wakes:
        await outbox.enqueue(1)

        assert Wake(channel="__alkstore_outbox:o") == await wakes.recv()


async def test_one_query_finds_the_due_times_of_all_queues(engine, store):
    """To wake code that listens to a queue's `wakes()`, the store asks the database when the next
    job is due. With three listeners on two queues, the store sends one such query in all. Before
    anything listens, it sends none.
    """
    await store.queue("a").enqueue(1)
    assert "next_due" not in engine.calls
    gate = engine.hold("before", "next_due")
    async with store.queue("a").wakes(), store.queue("b").wakes(), store.queue("b").wakes():
        await gate.reached.wait()
        assert 1 == engine.calls.count("next_due")
    gate.open()


async def test_a_burst_of_enqueues_causes_few_due_time_queries(engine, store):
    """While code listens to a queue's `wakes()`, the store queries the engine in the background for
    the time when the next job is due. A burst of 1,000 enqueues causes fewer than 50 such queries.
    """
    queue = store.queue("q")
    async with queue.wakes() as wakes:
        for n in range(1_000):
            await queue.enqueue(n)
            await asyncio.sleep(0)
        await wakes.recv()

    assert engine.calls.count("next_due") < 50


async def test_a_woken_worker_claims_before_due_times_are_queried_again(engine, store, monkeypatch):
    """While a worker listens to a queue's `wakes()`, the store repeatedly asks the database when
    the next job is due. A job is enqueued, which wakes the worker. The worker claims that job
    before the store repeats its query, so the query does not delay the claim.
    """
    monkeypatch.setattr("alkstore_core._store.runtime.queue_wakes.ASK_AGAIN", 1e6)
    monkeypatch.setattr("alkstore_core._store.runtime.queue_wakes.ASK_AT_MOST", 3600)
    queue, loop = store.queue("q"), asyncio.get_running_loop()
    async with queue.wakes() as wakes:
        await until(lambda: wakes._runtime.queue_wakes._nudge is not None)
        # Move to two hours after the last query for due times.
        real = loop.time
        monkeypatch.setattr(loop, "time", lambda: real() + 7200)
        await queue.enqueue(1)
        await wakes.recv()
        assert await queue.claim_one("w")
        assert 1 == engine.calls.count("next_due")


async def test_an_enqueue_still_wakes_when_the_due_time_query_fails(clock, engine, store, caplog):
    """While code listens to a queue's `wakes()`, the store queries the engine in the background for
    the time when the next job is due. If that query fails, its error is logged once, and an enqueue
    still wakes the listening code.
    """
    engine.faults["next_due"] += [DatabaseError("connection lost")] * 2
    queue = store.queue("q")
    await queue.enqueue(1, EnqueueOpts(delay=5))
    async with queue.wakes() as wakes:
        await until(lambda: not wakes._runtime.queue_wakes._nudged)
        await clock.advance(5)
        await queue.enqueue_many([2])
        await wakes.recv()
        await until(lambda: engine.calls.count("next_due") >= 1)

    assert 1 == caplog.text.count("connection lost")


async def test_closing_the_store_before_the_first_due_time_query_logs_nothing(
    engine, store, caplog
):
    """`Queue.wakes()` starts a background query for the time of the next due job. If the store is
    closed before that query has begun, it is never made and nothing is logged.
    """
    async with store.queue("q").wakes():
        await store.close()
        for _ in range(5):
            await asyncio.sleep(0)

    assert "" == caplog.text
    assert 0 == engine.calls.count("next_due")


async def test_a_queue_receiver_ends_when_the_engine_ends_notifications(engine, store):
    """Code waits in `recv` on a queue's `wakes()`. The store's engine then closes all of its
    notification subscriptions. `recv` returns `None` instead of hanging.
    """
    async with store.queue("q").wakes() as wakes:
        task = waiting(wakes)
        await asyncio.sleep(0)
        engine.signals.close_open()

        assert None is await task


@pytest.mark.parametrize("begun", [False, True])
async def test_cancelling_background_tasks_ends_existing_queue_receivers(store, begun):
    """`Queue.wakes()` returns a receiver that depends on background asyncio tasks. Other code
    cancels those tasks, and the receiver's `recv` returns `None` instead of hanging. A receiver
    created afterwards is woken by an enqueue as usual.
    """
    before = asyncio.all_tasks()
    async with store.queue("x").wakes() as wakes, store.queue("y").wakes() as others:
        if begun:
            await asyncio.sleep(0.01)
        for task in asyncio.all_tasks() - before:
            task.cancel()

        assert await asyncio.wait_for(wakes.recv(), 5) is None
        assert await asyncio.wait_for(others.recv(), 5) is None
        async with store.queue("x").wakes() as later:
            await store.queue("x").enqueue(1)
            assert Wake(channel="x") == await asyncio.wait_for(later.recv(), 5)


async def test_cancelling_the_delayed_job_timer_ends_existing_queue_receivers(store, clock):
    """`Queue.wakes()` returns a receiver, which a background timer wakes when a delayed job is due.
    Other code cancels that timer, and the receiver's `recv` returns `None` instead of hanging. A
    receiver created afterwards is still woken when a job is due.
    """
    async with store.queue("x").wakes() as wakes:
        store._runtime.queue_wakes._timer.cancel()

        assert await asyncio.wait_for(wakes.recv(), 5) is None
    async with store.queue("x").wakes() as later:
        await store.queue("x").enqueue(1, EnqueueOpts(delay=10))
        assert Wake(channel="x") == await asyncio.wait_for(later.recv(), 5)
        task = waiting(later)
        await clock.advance(10)
        assert Wake(channel="x") == await asyncio.wait_for(task, 5)
