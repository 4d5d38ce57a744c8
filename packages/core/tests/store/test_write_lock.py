"""The in-process write lock of single-writer engines: its order, timeout and deadlock checks."""

import asyncio
import re

import pytest
from dict_engine import DictEngine, until

from alkstore_core import DatabaseError, Store
from alkstore_core.slot import Thread, WriterSlot, act_for


@pytest.fixture
def slot(store):
    """The write lock of the open store."""
    return store._runtime.slot


def waiting(slot):
    """Return the number of entries in the lock's queue."""
    return len(slot._queue)


async def in_order(store, slot, names, log):
    """Start one writer per name, each after the previous one is queued, and return their tasks."""
    tasks = []

    async def transaction(name):
        async with store.begin_tx() as tx:
            log.append(name)
            await tx.commit()

    async def write(name):
        await store.queue("q").enqueue(name)
        log.append(name)

    for name in names:
        kind = transaction if name.startswith("tx") else write
        before = sum(len(t.waiters) for t in slot._queue)
        tasks.append(asyncio.create_task(kind(name), name=name))
        await until(lambda before=before: sum(len(t.waiters) for t in slot._queue) > before)
    return tasks


async def test_waiting_transactions_begin_in_arrival_order(store, slot):
    """A transaction holds a store's write lock, and three more transactions wait to begin. After it
    commits, the three run in the order in which they started to wait.
    """
    log = []
    tx = await store.begin_tx()
    tasks = await in_order(store, slot, ["tx1", "tx2", "tx3"], log)

    await tx.commit()
    await asyncio.gather(*tasks)

    assert ["tx1", "tx2", "tx3"] == log


async def test_consecutive_writes_wait_for_the_write_lock_as_one_batch(store, slot):
    """An open transaction holds a store's write lock, and five writers line up for that lock: some
    are transactions, and some are single writes. Two single writes that arrive one after the other
    share one place in the line. When the lock is freed, all five writers run in their order of
    arrival.
    """
    log = []
    tx = await store.begin_tx()
    tasks = await in_order(store, slot, ["a", "b", "tx1", "c", "tx2"], log)
    assert 4 == waiting(slot)

    await tx.rollback()
    await asyncio.gather(*tasks)

    assert ["a", "b", "tx1", "c", "tx2"] == log
    assert not slot.taken


async def test_writes_run_concurrently_while_no_transaction_is_open(engine, store, slot):
    """A store's write lock makes writers wait for an open transaction. With no transaction open,
    three concurrent enqueues all reach the engine at the same time, and none takes that lock.
    """
    gate = engine.hold("before", "insert_jobs")
    tasks = [asyncio.create_task(store.queue("q").enqueue(n)) for n in range(3)]
    await until(lambda: engine.calls.count("insert_jobs") == 3)

    assert not slot.taken
    gate.open()
    assert [1, 2, 3] == sorted(await asyncio.gather(*tasks))


async def test_a_read_does_not_wait_for_an_open_transaction(store):
    """An asyncio task enqueues a job in a transaction, and reads the queue's statistics through the
    store before committing. The read returns without waiting, and does not count the job.
    """
    async with store.begin_tx() as tx:
        await tx.enqueue_tx("q", 1)

        assert 0 == (await store.queue("q").stats()).ready


async def test_a_write_beside_the_tasks_own_transaction_is_rejected(store):
    """An engine allows one writer at a time. An asyncio task opens a transaction, and then writes
    directly on the store, outside that transaction. The write would wait forever, so it raises
    `DatabaseError` at once, with advice such as "use enqueue_tx()".
    """
    async with store.begin_tx():
        with pytest.raises(DatabaseError, match=re.escape("use enqueue_tx() on the handle")):
            await store.queue("q").enqueue(1)
        with pytest.raises(DatabaseError, match=re.escape("use publish_tx()")):
            await store.stream("s").publish(1)
        with pytest.raises(DatabaseError, match=re.escape("use notify_tx()")):
            await store.notify("c", 1)
        with pytest.raises(DatabaseError, match=re.escape("use outbox_enqueue_tx()")):
            await store.outbox("o").enqueue(1)
        with pytest.raises(DatabaseError, match="after the transaction has ended"):
            await store.queue("q").claim_one("w")
        with pytest.raises(DatabaseError, match="after the transaction has ended"):
            await store.try_lock("l", "o", 1)


async def test_a_second_transaction_in_one_task_is_rejected(store):
    """On an engine that allows only one writer at a time, an asyncio task that has a transaction
    open calls `begin_tx` again. The call raises `DatabaseError` at once.
    """
    async with store.begin_tx():
        with pytest.raises(DatabaseError, match="one transaction at a time"):
            await store.begin_tx()


async def test_a_child_task_waits_for_its_parents_transaction(store, slot):
    """An asyncio task with an open transaction starts a second task, which enqueues a job outside
    that transaction. The enqueue waits for the commit and succeeds, instead of being rejected as a
    deadlock.
    """
    async with store.begin_tx() as tx:
        child = asyncio.create_task(store.queue("q").enqueue(1))
        await until(lambda: slot._queue)
        await tx.commit()

    assert 1 == await child


async def test_waiting_times_out_and_names_the_holder(clock):
    """An asyncio task named "billing" keeps a transaction open for longer than `busy_timeout`. An
    enqueue or `begin_tx` in another task gives up waiting for it, and raises a `DatabaseError` that
    names "billing".
    """
    async with Store(DictEngine(clock, busy_timeout=0.01)) as store:

        async def hold(begun, let_go):
            async with store.begin_tx():
                begun.set()
                await let_go.wait()

        begun, let_go = asyncio.Event(), asyncio.Event()
        holder = asyncio.create_task(hold(begun, let_go), name="billing")
        await begun.wait()

        with pytest.raises(DatabaseError, match=r"after 0.01 s .*: task 'billing' has held"):
            await store.queue("q").enqueue(1)
        with pytest.raises(DatabaseError, match="task 'billing'"):
            await store.begin_tx()

        let_go.set()
        await holder
        assert 1 == await store.queue("q").enqueue(1)
        assert not store._runtime.slot.taken


async def test_cancelled_waiters_leave_the_queue(store, slot):
    """An open transaction holds a store's write lock, and three writers line up for the lock. The
    first two are cancelled, and leave the line. After the open transaction commits, only the third
    writer runs.
    """
    log = []
    tx = await store.begin_tx()
    tasks = await in_order(store, slot, ["tx1", "a", "tx2"], log)
    for task in tasks[:2]:
        task.cancel()
    await asyncio.gather(*tasks[:2], return_exceptions=True)
    assert 1 == waiting(slot)

    await tx.commit()
    await tasks[2]

    assert ["tx2"] == log


async def test_a_lock_granted_to_a_cancelled_waiter_is_passed_on():
    """Two asyncio tasks wait for the lock that lets only one writer use a database at a time. The
    lock's holder releases it, but the task that is next in line is cancelled before it can resume.
    The other task then gets the lock.
    """
    slot = WriterSlot(5.0)
    log = []

    async def acquire(name):
        lease = await slot.acquire()
        log.append(name)
        lease.release()

    lease = await slot.acquire()
    tasks = [asyncio.create_task(acquire(name)) for name in ("first", "second")]
    await until(lambda: waiting(slot) == 2)
    lease.release()
    tasks[0].cancel()
    await asyncio.gather(*tasks, return_exceptions=True)

    assert ["second"] == log
    assert tasks[0].cancelled()
    assert not slot.taken


async def test_a_multi_writer_engine_allows_writes_during_open_transactions(clock):
    """A store's engine allows several writers at once. One asyncio task opens two transactions, and
    then enqueues a job outside both. The enqueue succeeds without waiting for either transaction to
    end.
    """
    engine = DictEngine(clock, single_writer=False)
    async with Store(engine) as store, store.begin_tx(), store.begin_tx():
        assert 1 == await store.queue("q").enqueue(1)


async def test_heartbeats_go_ahead_of_waiting_writers(store, slot):
    """An open transaction holds a store's write lock, and two writers wait for that lock. Two
    heartbeats, which renew a running job's claim, then start to wait too. When the lock is freed,
    the heartbeats run first although they came last.
    """
    log = []
    await store.queue("q").enqueue(1)
    handle = await store.queue("q").claim_one("w")
    tx = await store.begin_tx()
    tasks = await in_order(store, slot, ["tx1", "a"], log)

    async def beat():
        assert await handle.heartbeat(60)
        log.append("beat")

    tasks += [asyncio.create_task(beat()) for _ in range(2)]
    await until(lambda: waiting(slot) == 3 and len(slot._queue[0].waiters) == 2)

    await tx.rollback()
    await asyncio.gather(*tasks)

    assert ["beat", "beat", "tx1", "a"] == log


async def test_a_deadlock_between_tasks_that_act_for_one_thread_is_rejected(store):
    """Synchronous calls run as asyncio tasks, and `act_for` records which thread a task works for.
    On an engine that allows one writer at a time, two tasks work for the same thread. One opens a
    transaction, and the other enqueues a job outside it. The enqueue raises `DatabaseError`,
    because the thread would wait for its own transaction forever.
    """
    thread = Thread("billing")

    async def acting(work):
        act_for(thread)
        return await work()

    tx = await asyncio.create_task(acting(store.begin_tx().__aenter__))
    with pytest.raises(DatabaseError, match="this thread holds an open transaction"):
        await asyncio.create_task(acting(lambda: store.queue("q").enqueue(1)))
    other = asyncio.create_task(store.queue("q").enqueue(2))
    await until(lambda: waiting(store._runtime.slot))

    await asyncio.create_task(acting(tx.commit))
    assert 1 == await other
