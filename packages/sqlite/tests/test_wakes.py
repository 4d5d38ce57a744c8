"""Which commits and deadlines wake which receivers, within and across processes."""

import asyncio
import contextlib
import threading

import pytest
from bounded_wait import soon

from alkstore_core import EnqueueOpts, QueueOpts, StopToken
from alkstore_sqlite import SqliteStore
from alkstore_sqlite._signals import SqliteSignals


async def nothing(receiver, fence) -> bool:
    """Wait for a later wake on `fence`, and return whether `receiver` has had none."""
    await soon(fence.recv())
    task = asyncio.ensure_future(receiver.recv())
    done, _ = await asyncio.wait([task], timeout=0.02)
    task.cancel()
    await asyncio.wait([task])
    return not done


@pytest.fixture(scope="module")
def receiving_process(spawn_for_module):
    """Another process, which waits for one wake after another."""
    return spawn_for_module("receiver.py")


WRITES = {
    "notify": lambda store: store.notify("x", 1),
    "publish": lambda store: store.stream("x").publish(1),
    "publish_with_key": lambda store: store.stream("x").publish_with_key("k", 1),
    "enqueue": lambda store: store.queue("x").enqueue(1),
    "enqueue_many": lambda store: store.queue("x").enqueue_many([1, 2]),
    "outbox": lambda store: store.outbox("x").enqueue(1),
    "notify_tx": lambda store: store.with_tx(lambda tx: tx.notify_tx("x", 1)),
    "publish_tx": lambda store: store.with_tx(lambda tx: tx.publish_tx("x", 1)),
    "enqueue_tx": lambda store: store.with_tx(lambda tx: tx.enqueue_tx("x", 1)),
    "outbox_tx": lambda store: store.with_tx(lambda tx: tx.outbox_enqueue_tx("x", 1)),
}


@pytest.mark.parametrize("write", WRITES)
async def test_a_write_wakes_every_waiting_receiver_of_the_same_store(store, write, receiver_for):
    """Two receivers, such as two `queue.wakes` iterators, wait on the same queue, stream or channel
    of one store. When that store writes to the queue, stream or channel, both are woken.
    """
    async with receiver_for(write, store) as one, receiver_for(write, store) as two:
        await WRITES[write](store)

        assert await soon(one.recv()) is not None
        assert await soon(two.recv()) is not None


@pytest.mark.parametrize("write", WRITES)
async def test_a_write_wakes_a_receiver_in_another_process(store, path, receiving_process, write):
    """One process waits on a channel, a queue or a stream. When a second process notifies that
    channel, enqueues on that queue or publishes to that stream, the first process is woken.
    """
    receiving_process.tell(path, write)
    await receiving_process.expect("waiting")
    await WRITES[write](store)

    await receiving_process.expect("woken")


@pytest.mark.parametrize("kind", ["AsyncSession", "AsyncConnection", "Session", "Connection"])
async def test_a_joined_commit_wakes_receivers_in_the_same_process(store, path, ways, kind):
    """A process waits on a channel, a queue and a stream. The application in that process writes to
    all three in one transaction, through `store.join`. The commit ends all three waits, even if the
    transaction runs in another thread.
    """

    async def join_and_write() -> None:
        async with ways.owner_of(kind, path) as owner:
            tx = store.join(owner)
            await ways.settled(tx.notify_tx("x", 1))
            await ways.settled(tx.enqueue_tx("x", 1))
            await ways.settled(tx.publish_tx("x", 1))
            await ways.settled(owner.commit())

    async with (
        store.listen("x") as channel,
        store.queue("x").wakes() as queue,
        store.stream("x").subscribe("me") as events,
    ):
        if kind.startswith("Async"):
            await join_and_write()
        else:
            await asyncio.to_thread(asyncio.run, join_and_write())

        assert await soon(channel.recv()) is not None
        assert await soon(queue.recv()) is not None
        assert b"1" == (await soon(events.recv())).payload


async def test_a_notification_from_another_store_wakes_a_listener(store, path):
    """A notification from another store on the same file in the same process wakes a listener."""
    async with SqliteStore(path) as other, store.listen("x") as receiver:
        await other.notify("x", 1)

        assert "x" == (await soon(receiver.recv())).channel


async def test_a_wake_names_what_was_listened_to(store):
    """One caller waits on `store.listen` and another on `queue.wakes`. After a notification and an
    enqueue, each gets a wake object. Its `channel` attribute is the name of the channel or queue
    that the caller waited on.
    """
    async with store.listen("chan ☃") as channel, store.queue("line ☃").wakes() as queue:
        await store.notify("chan ☃", 1)
        await store.queue("line ☃").enqueue(1)

        assert "chan ☃" == (await soon(channel.recv())).channel
        assert "line ☃" == (await soon(queue.recv())).channel


@pytest.mark.parametrize("where", ["here", "elsewhere"])
async def test_a_channel_is_not_woken_by_a_queue_or_stream_of_the_same_name(store, path, where):
    """A listener on the channel `x` is not woken by writes to a queue, an outbox or a stream that
    is also named `x`.
    """
    async with SqliteStore(path) as other, store.listen("x") as x, store.listen("fence") as fence:
        writer = store if where == "here" else other
        await writer.queue("x").enqueue(1)
        await writer.stream("x").publish(1)
        await writer.outbox("x").enqueue(1)
        await writer.notify("y", 1)
        await writer.notify("fence", 1)

        assert await nothing(x, fence)
        await writer.notify("x", 1)
        assert "x" == (await soon(x.recv())).channel


async def test_a_rollback_wakes_nobody(store):
    """A `notify_tx` in a transaction that is rolled back does not wake the channel's listener."""
    async with store.listen("x") as x, store.listen("fence") as fence:
        async with store.begin_tx() as tx:
            await tx.notify_tx("x", 1)
        await store.notify("fence", 1)

        assert await nothing(x, fence)


async def test_a_listener_gets_no_notification_sent_before_it_started(store, path):
    """Notifications are sent on a channel before `store.listen` is called for that channel. The new
    listener does not receive them.
    """
    async with SqliteStore(path) as other:
        await other.notify("x", 1)
        await store.notify("x", 1)
        async with store.listen("x") as x, store.listen("fence") as fence:
            await other.notify("fence", 1)

            assert await nothing(x, fence)


async def test_unread_notifications_merge_into_one_wake(store):
    """A channel gets 100 notifications while its listener is not reading. When the listener reads,
    it is woken only once for all of them. A notification sent after that wakes it again.
    """
    async with store.listen("x") as x, store.listen("fence") as fence:
        for number in range(100):
            await store.notify("x", number)
        await soon(x.recv())
        await store.notify("fence", 1)

        assert await nothing(x, fence)
        await store.notify("x", 1)
        await soon(x.recv())


async def test_a_delayed_job_wakes_when_it_comes_due(store, clock):
    """A queue has two jobs, delayed by 100 s and 500 s. Code that waits on `queue.wakes` is not
    woken after 99 s. It is woken after 100 s, and can then claim the job that is due.
    """
    queue = store.queue("x")
    await queue.enqueue("later", EnqueueOpts(delay=500))
    await queue.enqueue("sooner", EnqueueOpts(delay=100))
    async with queue.wakes() as wakes, store.listen("fence") as fence:
        with contextlib.suppress(TimeoutError):  # the wake of the past enqueue, if there is one
            async with asyncio.timeout(0.05):
                await wakes.recv()
        await clock.advance(99)
        await store.notify("fence", 1)
        assert await nothing(wakes, fence)
        assert await queue.claim_one("me") is None

        await clock.advance(1)
        await soon(wakes.recv())
        assert b'"sooner"' == (await queue.claim_one("me")).job.payload


async def test_a_delayed_job_of_another_store_wakes_when_it_comes_due(store, path, clock):
    """When another store on the same file enqueues a delayed job, this store's `queue.wakes` fires
    at the time the job comes due.
    """
    async with SqliteStore(path, clock=clock) as other, store.queue("x").wakes() as wakes:
        await other.queue("x").enqueue("later", EnqueueOpts(delay=100))
        with contextlib.suppress(TimeoutError):  # the wake of the enqueue itself
            async with asyncio.timeout(0.1):
                await wakes.recv()

        await clock.advance(100)
        await soon(wakes.recv())
        assert b'"later"' == (await store.queue("x").claim_one("me")).job.payload


async def test_an_expiring_claim_wakes_the_queue(store, clock):
    """`queue.wakes` fires when a job's claim expires, and the job can then be claimed again."""
    queue = store.queue("x", QueueOpts(visibility_timeout_s=60))
    await queue.enqueue("tea")
    await queue.claim_one("vanished")
    async with queue.wakes() as wakes:
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(0.05):
                await wakes.recv()
        await clock.advance(61)
        await soon(wakes.recv())

        assert 2 == (await queue.claim_one("me")).job.attempts


@pytest.mark.parametrize("where", ["here", "elsewhere"])
async def test_retrying_a_job_wakes_its_queue(store, path, where):
    """A claimed job is put back with `retry` and a delay of 0. Code that waits on `queue.wakes` for
    that queue is woken, whether it uses the same store or a second store on the same file.
    """
    async with SqliteStore(path, clock=None) as other:
        queue = store.queue("x")
        await queue.enqueue("tea")
        handle = await queue.claim_one("me")
        waiting = queue if where == "here" else other.queue("x")
        async with waiting.wakes() as wakes:
            assert await handle.retry("again", 0)

            await soon(wakes.recv())


@pytest.mark.parametrize("kind", ["listen", "subscribe", "wakes"])
@pytest.mark.parametrize("end", ["store", "receiver", "token", "delete", "replace"])
async def test_a_waiting_receiver_ends_when_it_is_stopped_or_loses_its_store(
    path, tmp_path, kind, end
):
    """An `async for` loop waits on `store.listen`, `stream.subscribe` or `queue.wakes`. When the
    store is closed, the loop ends without an error. The same happens when the iterator is closed or
    stopped, and when the database file is deleted or replaced.
    """
    stop = StopToken()
    store = SqliteStore(path)
    await store.open()
    async with SqliteStore(tmp_path / "another.db") as another:
        await another.notify("x", 1)
    receiver = await {
        "listen": lambda: store.listen("x", stop=stop),
        "subscribe": lambda: store.stream("x").subscribe("me", stop=stop),
        "wakes": lambda: store.queue("x").wakes(stop=stop),
    }[kind]()

    async def iterate() -> list:
        return [item async for item in receiver]

    waiting = asyncio.create_task(iterate())
    await asyncio.wait([waiting], timeout=0.02)
    match end:
        case "store":
            await store.close()
        case "receiver":
            await receiver.close()
        case "token":
            threading.Thread(target=stop.stop).start()
        case "delete":
            path.unlink()
        case "replace":
            (tmp_path / "another.db").replace(path)

    assert [] == await soon(waiting)
    assert await soon(receiver.recv()) is None
    await receiver.close()
    await store.close()


async def test_a_subscriber_misses_no_event_while_two_stores_publish(store, path):
    """While two stores take turns to publish 300 events, a subscriber that is reading at the same
    time gets every event, in order.
    """
    async with SqliteStore(path) as other:

        async def publish() -> None:
            for number in range(300):
                await (store if number % 2 else other).stream("x").publish(number)

        publishing = asyncio.create_task(publish())
        received = []
        async with store.stream("x").subscribe("me") as events:
            while len(received) < 300:
                event = await soon(events.recv())
                received.append(event.payload_as(int))
        await publishing

    assert list(range(300)) == received


async def rolled_back_savepoint(store, call, *args) -> None:
    """Commit a transaction with a savepoint that was rolled back, with three calls in it."""
    async with store.transaction() as tx:
        savepoint = await tx.connection.begin_nested()
        for _ in range(3):
            await getattr(tx, call)(*args)
        await savepoint.rollback()


async def test_a_rolled_back_savepoint_hides_no_event(store):
    """An event is published in a savepoint that is rolled back. The next event gets the same
    offset, and a waiting subscriber still receives it.
    """
    stream = store.stream("x")
    async with stream.subscribe("me") as events:
        await rolled_back_savepoint(store, "publish_tx", "x", "undone")
        waiting = asyncio.create_task(events.recv())
        await asyncio.sleep(0)
        assert 1 == await stream.publish("real")

        assert b'"real"' == (await soon(waiting)).payload


async def test_notifications_still_arrive_after_a_rolled_back_savepoint(store):
    """After a notification is sent in a savepoint that is rolled back, a listener on that channel
    is still woken by each of the next three notifications.
    """
    async with store.listen("x") as wakes:
        await rolled_back_savepoint(store, "notify_tx", "x", None)
        await soon(wakes.recv())  # of the outer commit
        for _ in range(3):
            await store.notify("x", None)
            assert "x" == (await soon(wakes.recv())).channel


@pytest.mark.parametrize("way", ["publish", "publish_tx"])
async def test_an_event_is_visible_before_its_wake_is_sent(path, sql, monkeypatch, way):
    """A store publishes an event, and then wakes that stream's subscribers in its own process. At
    the moment of the wake, the event is already committed, so a separate connection can read it.
    """
    seen = []
    fire = SqliteSignals.fire

    def look_and_fire(signals, topic, mark=None):
        [(tail,)] = sql("SELECT coalesce(max(offset), 0) FROM __alkstore_events")
        seen.append((mark, tail))
        fire(signals, topic, mark)

    monkeypatch.setattr(SqliteSignals, "fire", look_and_fire)
    async with SqliteStore(path) as store:
        for number in range(1, 21):
            if way == "publish":
                assert number == await store.stream("x").publish(1)
            else:
                await store.with_tx(lambda tx: tx.publish_tx("x", 1))
            assert (number if way == "publish" else None, number) == seen[-1]
    assert 20 == len(seen)
