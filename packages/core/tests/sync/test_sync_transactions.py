"""Transactions of a `SyncStore`: commit, rollback and dropped handles."""

import gc
import threading

import pytest

from alkstore_core import AlkstoreError, Closed, DatabaseError


def fail_in(tx, kind):
    """Enqueue a job in the transaction, then raise `kind`."""
    tx.enqueue_tx("q", "tea")
    raise kind("mine")


def test_a_transaction_block_commits_on_a_clean_exit(blocking):
    """A `SyncStore.transaction()` block enqueues a job and publishes an event. While the block is
    open, the job is not visible outside the transaction. After the block ends normally, both the
    job and the event are stored.
    """
    with blocking.transaction() as tx:
        job_id = tx.enqueue_tx("q", "tea")
        tx.publish_tx("s", "tea")
        assert blocking.queue("q").get_job(job_id) is None

    assert blocking.queue("q").get_job(job_id)
    assert 1 == blocking.stream("s").bounds().count
    assert blocking.stream("s").bounds().last == blocking.stream("s").end() > 0


@pytest.mark.parametrize("kind", [ValueError, KeyboardInterrupt, SystemExit])
def test_a_block_left_by_an_exception_rolls_back(engine, blocking, kind):
    """Any exception in a `transaction()` block, including `KeyboardInterrupt` and `SystemExit`,
    rolls it back and propagates.
    """
    with pytest.raises(kind), blocking.transaction() as tx:
        fail_in(tx, kind)

    assert {} == engine.data.jobs
    assert set() == engine.open_transactions


def test_begin_tx_rolls_back_unless_committed(engine, blocking):
    """Leaving a `begin_tx` block, normally or by an exception, discards its writes unless `commit`
    was called.
    """
    with blocking.begin_tx() as tx:
        tx.enqueue_tx("q", "lost")
    with blocking.begin_tx() as tx:
        tx.enqueue_tx("q", "kept")
        tx.commit()
    with pytest.raises(ValueError, match="mine"), blocking.begin_tx() as tx:
        fail_in(tx, ValueError)

    assert ["kept"] == [job.payload_as(str) for job in blocking.queue("q").jobs()]
    assert set() == engine.open_transactions


def test_with_tx_commits_and_returns_the_functions_result(blocking):
    """`SyncStore.with_tx` runs a given function in a transaction. It commits that function's writes
    and returns the function's result.
    """
    job_id = blocking.with_tx(lambda tx: tx.enqueue_tx("q", "tea"))

    assert "tea" == blocking.queue("q").get_job(job_id).payload_as(str)


def test_with_tx_rolls_back_if_the_function_raises(engine, blocking):
    """When the function given to `with_tx` raises, its writes are discarded and the exception
    propagates.
    """
    with pytest.raises(ValueError, match="mine"):
        blocking.with_tx(lambda tx: fail_in(tx, ValueError))
    assert {} == engine.data.jobs


def test_every_tx_method_works_synchronously(blocking):
    """In a `SyncStore` transaction, methods such as `enqueue_tx` and `publish_tx` work as ordinary
    blocking calls. Methods that read, such as `get_job_tx`, return what the same transaction has
    written before it commits.
    """
    with blocking.transaction() as tx:
        first = tx.enqueue_tx("q", 1)
        assert [first + 1, first + 2] == tx.enqueue_many_tx("q", [2, 3])
        tx.outbox_enqueue_tx("o", "mail")
        offset = tx.publish_tx("s", 1, {"h": "1"})
        keyed = tx.publish_with_key_tx("s", "k", 2)
        (last,) = tx.publish_many_tx("s", [3])
        tx.notify_tx("c")
        tx.save_offset_tx("s", "me", offset)
        assert 1 == tx.get_job_tx("q", first).payload_as(int)
        assert offset == tx.get_offset_tx("s", "me")
        assert [offset, keyed, last] == [e.offset for e in tx.read_since_tx("s", 0, 9)]
        assert ["k", None] == [e.key for e in tx.read_from_consumer_tx("s", "me", 9)]

    assert 3 == blocking.queue("q").stats().ready
    assert ["o"] == blocking.outboxes()


def test_tx_call_runs_async_code_in_a_sync_transaction(blocking):
    """In a `SyncStore` transaction, `tx.call(function)` passes the async version of that
    transaction to the function. A job that the function enqueues there is stored when the
    synchronous transaction commits.
    """
    with blocking.transaction() as tx:
        job_id = tx.call(lambda inner: inner.enqueue_tx("q", "tea"))

    assert blocking.queue("q").get_job(job_id)


def test_an_invalid_argument_leaves_the_transaction_usable(blocking):
    """After `enqueue_tx` rejects an empty queue name, the transaction's other writes
    still commit.
    """
    with blocking.transaction() as tx:
        with pytest.raises(AlkstoreError):
            tx.enqueue_tx("", 1)
        tx.enqueue_tx("q", 1)

    assert 1 == blocking.queue("q").stats().ready


def test_a_failed_call_leaves_nothing_to_commit(engine, blocking):
    """In a `SyncStore` transaction, `enqueue_tx` fails with a database error. A later `commit`
    raises a `DatabaseError` that says "nothing was committed", and no job is stored.
    """
    engine.faults["insert_jobs"].append(DatabaseError("disk full"))
    tx = blocking.begin_tx()
    with pytest.raises(DatabaseError, match="disk full"):
        tx.enqueue_tx("q", 1)
    with pytest.raises(DatabaseError, match="nothing was committed"):
        tx.commit()

    assert {} == engine.data.jobs


def test_several_threads_can_write_through_one_transaction(blocking):
    """One thread opens a `SyncStore` transaction, and three other threads call its `enqueue_tx` at
    the same time. All three jobs are stored when the transaction commits.
    """
    with blocking.transaction() as tx:
        threads = [threading.Thread(target=tx.enqueue_tx, args=("q", n)) for n in range(3)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join(10)

    assert 3 == blocking.queue("q").stats().ready


@pytest.fixture
def without_collector():
    """Disable the cycle collector, so that only reference counting frees objects."""
    gc.collect()
    gc.disable()
    yield
    gc.enable()


@pytest.mark.usefixtures("without_collector")
def test_an_unreferenced_transaction_is_rolled_back(engine, blocking):
    """A thread begins a transaction with `SyncStore.begin_tx`, and deletes its only reference to
    the transaction without a commit or rollback. The transaction is rolled back automatically, so
    the thread's next enqueue is not blocked.
    """
    tx = blocking.begin_tx()
    tx.enqueue_tx("q", "lost")
    del tx

    assert 1 == blocking.queue("q").enqueue("next")
    assert set() == engine.open_transactions


@pytest.mark.usefixtures("without_collector")
def test_a_transaction_abandoned_by_an_exception_is_rolled_back(engine, blocking):
    """A function opens a `SyncStore` transaction, keeps it only in a local variable, and raises
    without a commit or rollback. Once the exception has been caught, the transaction is rolled back
    and a new enqueue succeeds. This works even with the garbage collector disabled.
    """

    def fail():
        tx = blocking.begin_tx()
        tx.enqueue_tx("q", "lost")
        tx.enqueue_tx("q", float("nan"))

    with pytest.raises(AlkstoreError):
        fail()

    blocking.queue("q").enqueue("next")
    assert set() == engine.open_transactions


def test_closing_the_store_rolls_back_an_open_transaction(engine, blocking):
    """A `SyncStore` is closed while a transaction with an enqueued job is still open. The job is
    rolled back, and a later `enqueue_tx` on that transaction raises `Closed`.
    """
    tx = blocking.begin_tx()
    tx.enqueue_tx("q", "lost")

    blocking.close()

    assert {} == engine.data.jobs
    with pytest.raises(Closed):
        tx.enqueue_tx("q", "more")
