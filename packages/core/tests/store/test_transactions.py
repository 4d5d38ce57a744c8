"""Transactions: atomic commits, and rollback after errors, cancellation or a dropped handle."""

import asyncio
import gc

import pytest
from dict_engine import DictEngine, until

from alkstore_core import (
    CodecError,
    DatabaseError,
    InvalidName,
    JobState,
    PayloadTooLarge,
    Store,
)


class BrokenError(Exception):
    """An exception raised by the application."""


async def test_commit_makes_everything_visible_together(engine, store):
    """One transaction enqueues jobs and an outbox message, publishes events and saves a stream
    consumer's offset. Before the commit, no job or event is visible outside the transaction. After
    the commit, everything that it wrote can be read from the store.
    """
    tx = await store.begin_tx()
    job = await tx.enqueue_tx("q", {"n": 1})
    jobs = await tx.enqueue_many_tx("q", [2, 3])
    message = await tx.outbox_enqueue_tx("o", "m")
    event = await tx.publish_tx("s", "e")
    keyed = await tx.publish_with_key_tx("s", "k", "f")
    events = await tx.publish_many_tx("s", ["g", "h"])
    await tx.save_offset_tx("s", "c", event)
    assert {} == engine.data.jobs
    assert {} == engine.data.events

    await tx.commit()

    queue, stream = store.queue("q"), store.stream("s")
    assert b'{"n":1}' == (await queue.get_job(job)).payload
    assert [job, *jobs] == [j.id for j in await queue.jobs()]
    assert b'"m"' == (await store.outbox("o").backing.get_job(message)).payload
    assert [event, keyed, *events] == [e.offset for e in await stream.read_since(0, 10)]
    assert [None, "k", None, None] == [e.key for e in await stream.read_since(0, 10)]
    assert 1 == await stream.get_offset("c")


async def test_transaction_reads_its_own_writes(store):
    """A transaction writes a job, two events and a consumer's offset, and can read all of them back
    before it commits. A read of the same stream outside the transaction finds no events.
    """
    async with store.begin_tx() as tx:
        job = await tx.enqueue_tx("q", 1)
        first = await tx.publish_tx("s", 1)
        await tx.publish_tx("s", 2)
        await tx.save_offset_tx("s", "c", first)

        assert JobState.PENDING is (await tx.get_job_tx("q", job)).state
        assert None is await tx.get_job_tx("other", job)
        assert [1, 2] == [e.offset for e in await tx.read_since_tx("s", 0, 10)]
        assert [2] == [e.offset for e in await tx.read_from_consumer_tx("s", "c", 10)]
        assert 1 == await tx.get_offset_tx("s", "c")
        assert [] == await tx.read_since_tx("s", 0, 0)
        assert [] == await tx.read_from_consumer_tx("s", "c", -1)
        assert [] == await store.stream("s").read_since(0, 10)


async def test_an_empty_batch_in_a_transaction_returns_an_empty_list(store):
    """In a transaction, `enqueue_many_tx` and `publish_many_tx` are given an empty list of
    payloads. Each returns an empty list instead of raising.
    """
    async with store.transaction() as tx:
        assert [] == await tx.enqueue_many_tx("q", [])
        assert [] == await tx.publish_many_tx("s", [])


async def test_notifications_wait_for_the_commit(store):
    """Code listens to a channel, and a transaction notifies that channel with `notify_tx`. The
    listener is woken only once the transaction commits, and not at all if it is rolled back.
    """
    async with store.listen("c") as wakes:
        waiting = asyncio.ensure_future(wakes.recv())
        async with store.begin_tx() as tx:
            await tx.notify_tx("c", 1)
        await asyncio.sleep(0)
        assert not waiting.done()

        async with store.transaction() as tx:
            await tx.notify_tx("c", 1)
            await asyncio.sleep(0)
            assert not waiting.done()

        assert "c" == (await waiting).channel


async def test_leaving_a_begin_tx_block_without_a_commit_rolls_back(engine, store):
    """A job is enqueued in a `begin_tx` block, which ends without calling `commit`. The job is
    discarded, and the next enqueue on the store succeeds.
    """
    async with store.begin_tx() as tx:
        await tx.enqueue_tx("q", 1)

    assert {} == engine.data.jobs
    assert 1 == await store.queue("q").enqueue(2)


async def test_leaving_a_committed_block_does_not_roll_back(engine, store):
    """An `async with store.begin_tx()` block calls `tx.commit()` and then ends. Leaving the block
    sends no rollback or other call to the database engine.
    """
    async with store.begin_tx() as tx:
        await tx.enqueue_tx("q", 1)
        await tx.commit()

    assert ["begin", "insert_jobs", "commit"] == engine.calls[1:]


async def test_transaction_commits_on_a_clean_end(engine, store):
    """A `transaction()` block commits when it ends without an exception."""
    async with store.transaction() as tx:
        await tx.enqueue_tx("q", 1)

    assert [1] == list(engine.data.jobs)


@pytest.mark.parametrize("error", [BrokenError, KeyboardInterrupt, asyncio.CancelledError])
async def test_transaction_rolls_back_on_anything_raised(engine, store, error):
    """A `transaction()` block enqueues a job and then raises. The job is rolled back, and the
    caller gets the same exception object. This also holds for `KeyboardInterrupt` and
    `CancelledError`.
    """
    raised = error("as it was")

    async def work():
        async with store.transaction() as tx:
            await tx.enqueue_tx("q", 1)
            raise raised

    with pytest.raises(error) as caught:
        await work()

    assert caught.value is raised
    assert {} == engine.data.jobs
    assert not store._runtime.slot.taken


async def test_with_tx_returns_the_value(engine, store):
    """`with_tx` runs a given function in a transaction. When that function returns a value,
    `with_tx` commits and returns the same value.
    """

    async def work(tx):
        return await tx.enqueue_tx("q", 1)

    assert 1 == await store.with_tx(work)
    assert [1] == list(engine.data.jobs)


async def test_with_tx_rolls_back_on_cancellation(engine, store):
    """When `with_tx` is cancelled after its function has enqueued a job, the job is rolled back,
    `CancelledError` propagates and the next write succeeds.
    """
    inside = asyncio.Event()

    async def work(tx):
        await tx.enqueue_tx("q", 1)
        inside.set()
        await asyncio.Event().wait()

    task = asyncio.create_task(store.with_tx(work))
    await inside.wait()
    task.cancel()

    with pytest.raises(asyncio.CancelledError):
        await task
    assert {} == engine.data.jobs
    assert 1 == await store.queue("q").enqueue(1)


async def test_an_explicit_rollback_inside_a_transaction_block_is_allowed(engine, store):
    """After `tx.rollback()` inside a `transaction()` block, the block ends without an error and
    commits nothing.
    """
    async with store.transaction() as tx:
        await tx.enqueue_tx("q", 1)
        await tx.rollback()

    assert {} == engine.data.jobs


async def test_calls_on_an_ended_transaction_raise(store):
    """After a transaction has been committed or rolled back, `enqueue_tx` and `commit` on it raise
    a `DatabaseError` that says which of the two happened. A further `rollback` does nothing.
    """
    committed = await store.begin_tx()
    await committed.commit()
    undone = await store.begin_tx()
    await undone.rollback()

    await committed.rollback()
    await undone.rollback()
    for tx, how in ((committed, "committed"), (undone, "rolled back")):
        with pytest.raises(DatabaseError, match=f"this transaction was {how}"):
            await tx.enqueue_tx("q", 1)
        with pytest.raises(DatabaseError, match=how):
            await tx.commit()


@pytest.mark.parametrize("call", ["nothing", "enqueue"])
async def test_a_garbage_collected_transaction_is_rolled_back(engine, store, call):
    """Code begins a transaction and drops its only reference to it, without a commit. After a
    garbage collection, the transaction is rolled back and no longer blocks other writers.
    """
    tx = await store.begin_tx()
    if call == "enqueue":
        await tx.enqueue_tx("q", 1)
    del tx
    gc.collect()

    await until(lambda: not store._runtime.slot.taken)
    assert set() == engine.open_transactions
    assert {} == engine.data.jobs


async def test_cancelling_the_cleanup_task_still_rolls_back_a_dropped_transaction(engine, store):
    """An open transaction is garbage-collected, so the store starts a background asyncio task to
    roll it back. Other code cancels that task at once. The transaction is still rolled back.
    """
    tx = await store.begin_tx()
    await tx.enqueue_tx("q", 1)
    before = asyncio.all_tasks()
    del tx
    gc.collect()
    await until(lambda: asyncio.all_tasks() - before)
    for task in asyncio.all_tasks() - before:
        task.cancel()

    await until(lambda: not store._runtime.slot.taken)
    assert set() == engine.open_transactions
    assert {} == engine.data.jobs


async def test_an_enqueue_right_after_dropping_a_transaction_succeeds(engine, store):
    """An asyncio task enqueues a job in a transaction, and drops that transaction without ending
    it. The task then at once enqueues a second job directly on the store. The first job is rolled
    back, and the second is stored without an error.
    """
    tx = await store.begin_tx()
    await tx.enqueue_tx("q", "lost")
    del tx
    gc.collect()

    await store.queue("q").enqueue("kept")

    assert [b'"kept"'] == [job.payload for job in engine.data.jobs.values()]


async def test_a_transaction_dropped_after_a_failed_write_is_rolled_back(engine, store):
    """A write in a transaction fails, and the caller drops the transaction without ending it. After
    a garbage collection, the transaction is rolled back and no longer blocks other writers.
    """
    engine.faults["insert_jobs"].append(DatabaseError("disk full"))
    tx = await store.begin_tx()
    with pytest.raises(DatabaseError):
        await tx.enqueue_tx("q", 1)
    del tx
    gc.collect()

    await until(lambda: not store._runtime.slot.taken)
    assert set() == engine.open_transactions


async def test_invalid_arguments_leave_the_transaction_usable(clock):
    """Several calls in a transaction are rejected for bad input, such as an empty queue name or an
    oversized payload. The same transaction can still enqueue a job and commit.
    """
    async with Store(DictEngine(clock, notify_limit=4)) as store, store.transaction() as tx:
        with pytest.raises(PayloadTooLarge) as caught:
            await tx.notify_tx("c", "abc")
        with pytest.raises(InvalidName):
            await tx.enqueue_tx("", 1)
        with pytest.raises(CodecError):
            await tx.enqueue_tx("q", float("nan"))
        with pytest.raises(DatabaseError):
            await tx.get_job_tx("q", True)
        await tx.notify_tx("c", "ab")

        assert 1 == await tx.enqueue_tx("q", 1)
    assert (4, 5) == (caught.value.limit, caught.value.size)


async def test_an_oversized_notification_is_rejected_before_reaching_the_engine(clock):
    """A store's engine allows notification payloads of at most 4 bytes. `notify` with a larger
    payload raises `PayloadTooLarge` without calling the engine.
    """
    engine = DictEngine(clock, notify_limit=4)
    async with Store(engine) as store:
        engine.calls.clear()
        with pytest.raises(PayloadTooLarge):
            await store.notify("c", "abc")
        assert [] == engine.calls


async def test_failed_call_forbids_the_commit(engine, store):
    """A transaction publishes an event, and its next write fails with a database error. `commit`
    then raises `DatabaseError`, and the event is not stored.
    """
    engine.faults["insert_jobs"].append(DatabaseError("disk full"))
    tx = await store.begin_tx()
    await tx.publish_tx("s", 1)
    with pytest.raises(DatabaseError):
        await tx.enqueue_tx("q", 1)

    with pytest.raises(DatabaseError, match=r"nothing was committed.*disk full"):
        await tx.commit()

    assert {} == engine.data.events
    assert not store._runtime.slot.taken


async def test_failed_commit_frees_the_write_lock(engine, store):
    """A transaction holds the store's write lock, which keeps other writers waiting. Its commit
    fails with a database error. The caller gets that error and the lock is freed, so the next
    enqueue succeeds.
    """
    engine.faults["commit"].append(DatabaseError("disk full"))
    with pytest.raises(DatabaseError, match="disk full"):
        async with store.transaction() as tx:
            await tx.enqueue_tx("q", 1)

    assert set() == engine.open_transactions
    assert 1 == await store.queue("q").enqueue(1)


async def test_failed_rollback_frees_the_write_lock(engine, store):
    """A transaction holds the store's write lock, which keeps other writers waiting. Its `rollback`
    fails with a database error. The caller gets that error, and the lock is still freed.
    """
    engine.faults["rollback"].append(DatabaseError("connection lost"))
    tx = await store.begin_tx()

    with pytest.raises(DatabaseError, match="connection lost"):
        await tx.rollback()

    assert not store._runtime.slot.taken


async def test_failed_rollback_does_not_hide_the_error(engine, store):
    """When a transaction block raises and the rollback fails too, the caller gets the block's
    exception.
    """
    engine.faults["rollback"].append(DatabaseError("connection lost"))
    with pytest.raises(BrokenError):
        async with store.transaction():
            raise BrokenError


async def test_failed_begin_frees_the_write_lock(engine, store):
    """`begin_tx` takes the store's write lock, which keeps other writers waiting. The database then
    fails to begin the transaction. `begin_tx` raises that error and frees the lock.
    """
    engine.faults["begin"].append(DatabaseError("no such file"))
    with pytest.raises(DatabaseError, match="no such file"):
        await store.begin_tx()

    assert not store._runtime.slot.taken


@pytest.mark.parametrize("when", ["before", "after"])
async def test_cancelling_begin_tx_rolls_the_new_transaction_back(engine, store, when):
    """An asyncio task is cancelled while its `begin_tx` call is waiting for the engine to begin a
    transaction. The call lets the engine finish, rolls the new transaction back, and only then
    raises `CancelledError`.
    """
    gate = engine.hold(when, "begin")

    async def begin():
        await store.begin_tx()

    task = asyncio.create_task(begin())
    await gate.reached.wait()
    task.cancel()
    await asyncio.sleep(0)
    assert not task.done()
    gate.open()

    with pytest.raises(asyncio.CancelledError):
        await task
    assert set() == engine.open_transactions
    assert "rollback" == engine.calls[-1]
    assert not store._runtime.slot.taken


@pytest.mark.parametrize("when", ["before", "after"])
async def test_a_cancelled_commit_still_completes(engine, store, when):
    """An asyncio task is cancelled twice while it waits for a transaction's `commit`. The commit
    still completes, and only then does the task raise `CancelledError`.
    """
    gate = engine.hold(when, "commit")
    tx = await store.begin_tx()
    await tx.enqueue_tx("q", 1)
    task = asyncio.create_task(tx.commit())
    await gate.reached.wait()
    task.cancel()
    await asyncio.sleep(0)
    task.cancel()
    await asyncio.sleep(0)
    assert not task.done()
    gate.open()

    with pytest.raises(asyncio.CancelledError):
        await task
    assert [1] == list(engine.data.jobs)
    assert 2 == await store.queue("q").enqueue(1)


async def test_a_cancelled_rollback_still_completes(engine, store):
    """An asyncio task is cancelled while it waits for a transaction's `rollback`. The task raises
    `CancelledError`, but the transaction is still rolled back.
    """
    gate = engine.hold("before", "rollback")
    tx = await store.begin_tx()
    task = asyncio.create_task(tx.rollback())
    await gate.reached.wait()
    task.cancel()
    await asyncio.sleep(0)
    gate.open()

    with pytest.raises(asyncio.CancelledError):
        await task
    assert set() == engine.open_transactions
    assert not store._runtime.slot.taken


async def test_cancelled_call_rolls_the_transaction_back(engine, store):
    """An asyncio task is cancelled in the middle of `enqueue_tx`. The whole transaction is rolled
    back. A later `commit` raises a `DatabaseError` that names the cancelled call as the reason.
    """
    gate = engine.hold("after", "insert_jobs")
    tx = await store.begin_tx()
    task = asyncio.create_task(tx.enqueue_tx("q", 1))
    await gate.reached.wait()
    task.cancel()
    gate.open()
    with pytest.raises(asyncio.CancelledError):
        await task

    with pytest.raises(DatabaseError, match="rolled back, because a call in it was cancelled"):
        await tx.commit()
    assert {} == engine.data.jobs
    assert not store._runtime.slot.taken


async def test_a_call_queued_behind_a_cancelled_one_is_rejected(engine, store):
    """Two asyncio tasks write through one transaction, so the second write waits for the first. The
    first task is cancelled in the middle of its write, which aborts the transaction. The second
    write then raises `DatabaseError` without reaching the database engine.
    """
    gate = engine.hold("before", "insert_jobs")
    tx = await store.begin_tx()
    first = asyncio.create_task(tx.enqueue_tx("q", 1))
    await gate.reached.wait()
    second = asyncio.create_task(tx.publish_tx("s", 1))
    await until(lambda: tx._tx._lock._waiters)
    first.cancel()

    with pytest.raises(DatabaseError, match="was cancelled"):
        await second
    assert "append" not in engine.calls


async def test_with_tx_raises_if_its_function_swallowed_a_cancelled_call(engine, store):
    """A function given to `with_tx` times out during `enqueue_tx`, catches the `TimeoutError` and
    returns. `with_tx` raises `DatabaseError` instead of appearing to have committed.
    """
    engine.hold("after", "insert_jobs")

    async def work(tx):
        with pytest.raises(TimeoutError):
            async with asyncio.timeout(0):
                await tx.enqueue_tx("q", 1)

    with pytest.raises(DatabaseError, match="was cancelled"):
        await store.with_tx(work)


async def test_concurrent_calls_on_one_transaction_all_succeed(store):
    """Twenty `enqueue_tx` calls run concurrently on one transaction, through `asyncio.gather`. Each
    returns a different job id, and all twenty jobs are stored when the transaction commits.
    """
    async with store.transaction() as tx:
        ids = await asyncio.gather(*(tx.enqueue_tx("q", n) for n in range(20)))

    assert 20 == len(set(ids))
    assert 20 == (await store.queue("q").stats()).ready


async def test_a_call_queued_behind_a_rollback_is_rejected(engine, store):
    """Calls on one transaction run one at a time. While a write is running, one asyncio task calls
    `rollback`, and another then calls `enqueue_tx`. When its turn comes, the enqueue raises a
    `DatabaseError` that says the transaction was rolled back.
    """
    gate = engine.hold("before", "insert_jobs")
    tx = await store.begin_tx()
    first = asyncio.create_task(tx.enqueue_tx("q", 1))
    await gate.reached.wait()
    ending = asyncio.create_task(tx.rollback())
    await asyncio.sleep(0)
    second = asyncio.create_task(tx.enqueue_tx("q", 2))
    await until(lambda: len(tx._tx._lock._waiters or ()) == 2)
    gate.open()

    assert 1 == await first
    await ending
    with pytest.raises(DatabaseError, match="rolled back"):
        await second
