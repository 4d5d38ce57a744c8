"""Several stores on one `MemDatabase`: shared data, the write lock, wake-ups and event loops."""

import asyncio
import gc
import threading
import time

import pytest

import alkstore_mem._database as memory
from alkstore_core import DatabaseError, EnqueueOpts
from alkstore_core.spi import Fired, Topic
from alkstore_mem import MemDatabase, MemStore


async def turns(count=20):
    """Let every task run until it blocks."""
    for _ in range(count):
        await asyncio.sleep(0)


async def soon(awaitable):
    """Await with a timeout that only a failing test reaches."""
    async with asyncio.timeout(10):
        return await awaitable


async def test_stores_share_what_is_committed(store, other):
    """Two stores share one `MemDatabase`, and the first enqueues a job. The second can claim and
    acknowledge that job, after which the first no longer sees it.
    """
    await store.queue("q").enqueue("tea")
    handle = await other.queue("q").claim_one("w")

    assert "tea" == handle.job.payload_as(str)
    assert await handle.ack()
    assert [] == await store.queue("q").jobs()


@pytest.mark.parametrize("cause", ["delay", "expired claim"])
async def test_a_claim_that_leaves_a_due_job_wakes_another_store(store, other, clock, cause):
    """Two stores share one `MemDatabase`, in which a queue has two jobs that have come due. The
    first store claims only one of them. The second store, which is waiting on that queue, is woken
    so that it can take the other job.
    """
    queue = store.queue("q")
    for payload in range(2):
        await queue.enqueue(payload, EnqueueOpts(delay=5 if cause == "delay" else 0))
        await queue.claim_one("lost")
    await clock.advance(3600)
    wakes = await other._runtime.engine.signals.subscribe(Topic("queue", "q"))

    assert await queue.claim_one("w")

    assert await soon(wakes.wait()) is Fired.SIGNALLED


async def test_without_a_database_stores_share_nothing():
    """Two stores that were given no `MemDatabase` do not see each other's jobs."""
    async with MemStore() as one, MemStore() as two:
        await one.queue("q").enqueue(1)

        assert [] == await two.queues()


async def test_a_commit_wakes_the_receivers_of_all_stores(store, other):
    """Two stores share one `MemDatabase`. The first is waiting for a notification, a job and a
    stream event, and the second writes all three in one transaction. The three waits end when that
    transaction commits, and not before.
    """
    async with (
        other.listen("c") as channel,
        other.queue("q").wakes() as queue,
        other.stream("s").subscribe("me") as events,
    ):
        waiting = [asyncio.create_task(receiver.recv()) for receiver in (channel, queue, events)]
        async with store.begin_tx() as tx:
            await tx.notify_tx("c")
            await tx.enqueue_tx("q", 1)
            await tx.publish_tx("s", 2)
            await turns()
            assert [False] * 3 == [task.done() for task in waiting]
            await tx.commit()
        wake, job, event = await soon(asyncio.gather(*waiting))

    assert ("c", "q", b"2") == (wake.channel, job.channel, event.payload)


async def test_a_rollback_wakes_no_listener(store, other):
    """A notification in a rolled-back transaction does not wake another store's listener."""
    async with other.listen("c") as wakes:
        async with store.begin_tx() as tx:
            await tx.notify_tx("c")
        waiting = asyncio.create_task(wakes.recv())
        await turns()
        assert not waiting.done()
        await store.notify("c")
        assert "c" == (await soon(waiting)).channel


async def test_a_cancelled_enqueue_stores_nothing_and_wakes_no_receiver(store, other):
    """An `enqueue` that is cancelled before it writes leaves no job and wakes no queue receiver."""
    async with other.listen("c") as wakes, store.queue("q").wakes() as work:
        cancelled = asyncio.Task(store.queue("q").enqueue(1))  # Never eager.
        await asyncio.sleep(0)
        cancelled.cancel()
        await asyncio.wait([cancelled])
        assert [] == await store.queue("q").jobs()
        await store.notify("c")
        await soon(wakes.recv())
        waiting = asyncio.create_task(work.recv())
        await turns()
        assert not waiting.done()
        waiting.cancel()


async def test_waiting_writers_run_in_order_across_stores(store, other):
    """While a transaction is open on a `MemDatabase`, three writes are started from two stores that
    share the database. They wait until the transaction commits, and then run in the order in which
    they were started.
    """
    order = []

    async def write(client, name):
        await client.queue("q").enqueue(name)
        order.append(name)

    async def transact(client, name):
        async with client.transaction() as tx:
            await tx.enqueue_tx("q", name)
            await turns()
            order.append(name)

    async with store.begin_tx() as tx:
        await tx.enqueue_tx("q", "open")
        waiting = []
        for start, client, name in (
            (write, other, "first"),
            (transact, other, "second"),
            (transact, store, "third"),
        ):
            waiting.append(asyncio.create_task(start(client, name)))
            await turns()
        assert [] == order
        await tx.commit()
    await soon(asyncio.gather(*waiting))

    assert ["first", "second", "third"] == order
    payloads = [job.payload_as(str) for job in await store.queue("q").jobs()]
    assert ["open", *order] == payloads


async def test_no_store_starves_another(store, other):
    """When two stores run transactions back to back, both get the write lock about
    equally often.
    """
    counts = {store: 0, other: 0}

    async def hog(client):
        while min(counts.values()) < 20:
            async with client.transaction() as tx:
                await tx.enqueue_tx("q", 1)
            counts[client] += 1

    await soon(asyncio.gather(*(hog(client) for client in (store, store, store, other))))

    assert max(counts.values()) <= 25


WRITES = {
    "enqueue": lambda store: store.queue("q").enqueue(1),
    "claim": lambda store: store.queue("q").claim_one("w"),
    "begin": lambda store: store.with_tx(lambda tx: tx.enqueue_tx("q", 1)),
}


@pytest.mark.parametrize("write", WRITES)
async def test_a_blocked_writer_times_out(impatient, write):
    """While one store has a transaction open, a write from a second store times out. The
    `DatabaseError` names the asyncio task that holds the transaction.
    """
    database = MemDatabase()
    async with MemStore(database=database) as one, MemStore(database=database) as two:
        began = asyncio.create_task(one.begin_tx().__aenter__(), name="slow")
        tx = await began
        with pytest.raises(DatabaseError, match=r"locked.*'slow' has held a transaction open"):
            await soon(WRITES[write](two))
        await tx.commit()

        await soon(WRITES[write](two))


async def test_a_task_that_blocks_itself_gets_an_error(impatient):
    """An asyncio task has a transaction open on a `MemDatabase`, and calls `enqueue` outside that
    transaction. The call would wait for its own task forever, so it raises `DatabaseError`. This
    also holds if it uses a second store on the same database.
    """
    database = MemDatabase()
    async with MemStore(database=database) as one, MemStore(database=database) as two:
        async with one.begin_tx() as tx:
            await tx.enqueue_tx("q", 1)
            with pytest.raises(DatabaseError, match="locked"):
                await soon(two.queue("q").enqueue(2))
            with pytest.raises(DatabaseError, match="enqueue_tx"):
                await soon(one.queue("q").enqueue(3))
            await tx.commit()

        assert 1 == (await two.queue("q").stats()).ready


async def test_heartbeats_go_before_transactions_that_wait(store, other, database, clock):
    """A transaction is open on a `MemDatabase`, so other writes must wait. A second transaction
    starts to wait, and then a job's heartbeat starts to wait too. When the first transaction ends,
    the heartbeat runs first, ahead of the second transaction.
    """
    done = []
    async with MemStore(clock=clock, database=database) as third:
        await store.queue("q").enqueue(1)
        handle = await third.queue("q").claim_one("w")
        async with store.begin_tx():
            transaction = asyncio.create_task(other.with_tx(lambda tx: tx.enqueue_tx("q", 2)))
            transaction.add_done_callback(lambda _: done.append("transaction"))
            await turns()
            beat = asyncio.create_task(handle.heartbeat(600))
            beat.add_done_callback(lambda _: done.append("heartbeat"))
            await turns()
        await soon(asyncio.gather(transaction, beat))

    assert ["heartbeat", "transaction"] == done


async def test_an_abandoned_transaction_frees_the_database(store, other):
    """If an open transaction's object is garbage collected, the transaction is rolled back, and
    another store can write to the database.
    """
    tx = await store.begin_tx()
    await tx.enqueue_tx("q", 1)
    del tx
    gc.collect()

    await soon(other.queue("q").enqueue(2))
    assert [b"2"] == [job.payload for job in await other.queue("q").jobs()]


async def test_closing_one_store_leaves_the_others_alone(database, store):
    """Two stores share one `MemDatabase`, and each listens on a channel. Closing the first store
    rolls back its open transaction and stops its listener. The second store can still send and
    receive notifications.
    """
    another = MemStore(database=database)
    await another.open()
    tx = await another.begin_tx()
    await tx.enqueue_tx("q", 1)
    theirs = await another.listen("c")
    async with store.listen("c") as ours:
        await another.close()

        assert await soon(theirs.recv()) is None
        assert [] == await store.queue("q").jobs()
        await store.notify("c")
        assert "c" == (await soon(ours.recv())).channel


async def test_a_call_that_waits_when_its_store_closes_does_nothing(database, store):
    """A store is closed while its `enqueue` waits for another store's transaction to end. The
    `enqueue` raises, and no job is stored.
    """
    another = MemStore(database=database)
    await another.open()
    async with store.begin_tx():
        waiting = asyncio.create_task(another.queue("q").enqueue(1))
        await turns()
        await another.close()
    with pytest.raises(Exception, match="closed"):
        await soon(waiting)

    assert [] == await store.queue("q").jobs()


async def test_every_call_yields_to_the_event_loop(store):
    """A coroutine awaits 50 `MemStore` calls in a row. Each call lets other asyncio tasks run,
    although the memory engine has no I/O to wait for.
    """
    ran = []

    async def background():
        while True:
            ran.append(1)
            await asyncio.sleep(0)

    task = asyncio.create_task(background())
    for _ in range(50):
        await store.queue("q").get_job(1)
    task.cancel()

    assert len(ran) >= 50


def test_two_loops_do_not_share_a_database():
    """A store is open on a `MemDatabase` in one event loop. Opening a second store on that database
    from another thread's event loop raises `DatabaseError`.
    """
    database = MemDatabase()
    refusals = []

    async def intrude():
        with pytest.raises(DatabaseError, match="another event loop") as refused:
            await MemStore(database=database).open()
        refusals.append(refused.value)

    async def main():
        async with MemStore(database=database) as store:
            thread = threading.Thread(target=asyncio.run, args=(intrude(),))
            thread.start()
            await asyncio.to_thread(thread.join)
            await store.queue("q").enqueue(1)

    asyncio.run(main())
    assert 1 == len(refusals)


def test_only_one_of_two_racing_loops_opens_a_database(monkeypatch):
    """A `MemDatabase` can be used by only one event loop at a time. Two threads, each with its own
    event loop, open a store on the same new `MemDatabase` at once. One succeeds, and the other gets
    a `DatabaseError`.
    """
    connect = memory._connect
    begun = threading.Event()

    def slowly():
        begun.set()
        time.sleep(0.1)
        return connect()

    monkeypatch.setattr(memory, "_connect", slowly)
    database = MemDatabase()
    opened, refused = [], []
    over = threading.Barrier(2, timeout=10)

    async def come():
        store = MemStore(database=database)
        try:
            await store.open()
            opened.append(store)
        except DatabaseError as error:
            refused.append(error)
        over.wait()
        await store.close()

    first = threading.Thread(target=asyncio.run, args=(come(),))
    second = threading.Thread(target=asyncio.run, args=(come(),))
    first.start()
    assert begun.wait(10)
    second.start()
    first.join()
    second.join()
    assert (1, 1) == (len(opened), len(refused))


def test_a_database_can_move_to_a_new_event_loop():
    """Three event loops run one after another. Each opens a store on the same `MemDatabase`,
    enqueues a job and closes the store. The jobs get the ids 1, 2 and 3, so the data carries over
    from one loop to the next.
    """
    database = MemDatabase()

    async def count():
        async with MemStore(database=database) as store:
            return await store.queue("q").enqueue(1)

    assert [1, 2, 3] == [asyncio.run(count()) for _ in range(3)]


def test_a_transaction_left_by_a_closed_loop_is_rolled_back():
    """A transaction on a `MemDatabase` enqueues a job, and is still open when its event loop ends.
    A store in a new event loop can write to that database, and does not find the uncommitted job.
    """
    database = MemDatabase()

    async def leave():
        store = MemStore(database=database)
        await store.open()
        await store.queue("q").enqueue("committed")
        tx = await store.begin_tx()
        await tx.enqueue_tx("q", "not committed")
        return store, tx

    async def look():
        async with MemStore(database=database) as store:
            await soon(store.queue("q").enqueue("next"))
            return [job.payload_as(str) for job in await store.queue("q").jobs()]

    left = asyncio.run(leave())
    assert ["committed", "next"] == asyncio.run(look())
    del left
    assert ["committed", "next", "next"] == asyncio.run(look())
