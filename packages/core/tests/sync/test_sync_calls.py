"""Calls on a `SyncStore`: threads, context variables, errors and the write lock."""

import asyncio
import contextvars
import threading
import time
import traceback

import pytest
from dict_engine import DictEngine
from interrupting import in_thread, opened

from alkstore_core import AlkstoreError, CodecError, DatabaseError, ManualClock, QueueOpts, Store
from alkstore_core.sync import SyncStore


def outcome(function, *args):
    """Return a function's result, or the exception that it raises."""
    try:
        return function(*args)
    except Exception as error:  # noqa: BLE001 - the test looks at it
        return error


def elsewhere(function, *args):
    """Call a function in another thread, and return its result or exception."""
    outcomes = []
    in_thread(lambda: outcomes.append(outcome(function, *args))).join(10)
    assert outcomes, "it hangs"
    return outcomes[0]


def test_several_threads_call_at_once(engine, blocking):
    """Four threads can enqueue through one `SyncStore` at the same time, and all four jobs are
    stored.
    """
    gate = engine.hold("before", "insert_jobs")
    threads = [in_thread(blocking.queue("q").enqueue, n) for n in range(4)]
    deadline = time.monotonic() + 10
    while engine.calls.count("insert_jobs") < 4 and time.monotonic() < deadline:
        time.sleep(0.001)

    blocking.call(opened, gate)
    for thread in threads:
        thread.join(10)

    assert [0, 1, 2, 3] == sorted(job.payload_as(int) for job in blocking.queue("q").jobs())


async def test_a_sync_store_works_in_a_thread_with_a_running_event_loop(engine):
    """A thread is already running an asyncio event loop, as in a Jupyter notebook. Blocking
    `SyncStore` calls from that thread still work: it can enqueue a job and claim it.
    """
    with SyncStore(Store(engine)) as store:
        assert 1 == store.queue("q").enqueue("tea")
        assert "tea" == store.queue("q").claim_one("w").job.payload_as(str)


def test_a_call_on_the_stores_own_loop_is_refused(blocking):
    """A `SyncStore` runs its calls on a background event loop. When a coroutine on that very loop
    makes a blocking `SyncStore` call, it gets a "would deadlock" error instead of hanging.
    """

    async def on_the_loop():
        blocking.queue("q").enqueue("tea")

    with pytest.raises(DatabaseError, match="would deadlock"):
        blocking.call(on_the_loop)


def test_calls_see_the_callers_context(blocking):
    """A coroutine run by `SyncStore.call` sees the context variables of the calling thread."""
    variable = contextvars.ContextVar("variable")

    async def see():
        return variable.get()

    variable.set("mine")

    assert "mine" == blocking.call(see)


def test_payloads_are_iterated_in_the_callers_thread(blocking):
    """A generator of payloads is passed to a `SyncStore` bulk method such as `enqueue_many`. The
    generator runs in the caller's thread, so its code can make other calls on the store.
    """
    seen = []

    def payloads():
        for n in (1, 2):
            seen.append(threading.current_thread())
            yield {"n": n, "queues": blocking.queues()}

    assert 2 == len(blocking.queue("q").enqueue_many(payloads()))
    assert 2 == len(blocking.stream("s").publish_many(payloads()))
    with blocking.transaction() as tx:
        tx.enqueue_many_tx("q", payloads())
        tx.publish_many_tx("s", payloads())

    assert {threading.current_thread()} == set(seen)


@pytest.mark.parametrize("given", [None, 5, "text", b"bytes", {"a": 1}])
def test_enqueue_many_rejects_a_single_value(blocking, given):
    """`SyncQueue.enqueue_many` is given a single value, such as a string or a dict, instead of a
    list of payloads. It raises a `DatabaseError` that says "payloads must be a sequence".
    """
    with pytest.raises(DatabaseError, match="payloads must be a sequence"):
        blocking.queue("q").enqueue_many(given)


def test_errors_keep_their_type_and_show_both_sides(blocking):
    """A `SyncStore` enqueue fails with `CodecError` in the store's background thread. The caller
    gets a `CodecError` too. The traceback shows both the caller's code and the function that failed
    in the background thread.
    """
    with pytest.raises(CodecError, match="not finite") as caught:
        blocking.queue("q").enqueue(float("nan"))

    names = [frame.name for frame in traceback.extract_tb(caught.value.__traceback__)]
    assert [test_errors_keep_their_type_and_show_both_sides.__name__, "enqueue"] == names[:2]
    assert "encode_payload" in names


def test_the_cause_of_an_error_is_kept(engine, blocking):
    """During a `SyncStore` enqueue, the engine raises a `DatabaseError` that was caused by an
    `OSError`. The caller gets that same exception object, with its `__cause__` intact.
    """
    detail = OSError("disk full")
    error = DatabaseError("the database refused")
    error.__cause__ = detail
    engine.faults["insert_jobs"].append(error)

    with pytest.raises(DatabaseError) as caught:
        blocking.queue("q").enqueue(1)

    assert error is caught.value
    assert detail is caught.value.__cause__


def test_bad_names_raise_at_once(blocking):
    """`SyncStore.queue`, `SyncStore.stream` and `SyncStore.outbox` are each given an empty name.
    They raise `AlkstoreError` at once, instead of returning an object that fails when it is used.
    """
    for make in (blocking.queue, blocking.stream, blocking.outbox):
        with pytest.raises(AlkstoreError):
            make("")


def test_system_exit_in_a_call_reaches_only_its_caller(blocking):
    """`SystemExit` from a coroutine run by `SyncStore.call` is raised in the caller, and the store
    keeps working.
    """

    async def leave():
        raise SystemExit(3)

    with pytest.raises(SystemExit):
        blocking.call(leave)

    assert [] == blocking.queues()


def test_system_exit_in_a_background_task_does_not_stop_the_store(blocking, caplog):
    """An asyncio task on a `SyncStore`'s background event loop raises `SystemExit`. A log message
    says that the task was interrupted, and later calls on the store still work.
    """

    async def leave():
        raise SystemExit(3)

    async def start():
        return asyncio.get_running_loop().create_task(leave())

    task = blocking.call(start)
    assert [] == blocking.queues()
    assert "was interrupted" in caplog.text
    assert isinstance(task.exception(), SystemExit)


def test_cancelled_error_from_a_coroutine_reaches_the_caller(blocking):
    """A coroutine that is run with `SyncStore.call` raises `CancelledError`. The synchronous caller
    gets a `CancelledError`, and the store keeps working.
    """

    async def give_up(*_):
        raise asyncio.CancelledError

    with pytest.raises(asyncio.CancelledError):
        blocking.call(give_up)
    with blocking.begin_tx() as tx, pytest.raises(asyncio.CancelledError):
        tx.call(give_up)

    assert [] == blocking.queues()


def test_a_write_outside_the_threads_open_transaction_is_refused_at_once(blocking):
    """A thread has a `SyncStore` transaction open, and then enqueues outside it or begins a second
    transaction. Either call would wait forever for the open transaction. Each raises a
    `DatabaseError` at once, which says what to do instead.
    """
    with blocking.transaction() as tx:
        with pytest.raises(DatabaseError, match=r"this thread holds .* use enqueue_tx\(\)"):
            blocking.queue("q").enqueue("tea")
        with pytest.raises(DatabaseError, match="begin it in another thread"):
            blocking.begin_tx()
        tx.enqueue_tx("q", "tea")

    assert 1 == blocking.queue("q").stats().ready


def test_another_threads_write_waits_for_the_transaction(blocking):
    """One thread has a `SyncStore` transaction open, and a second thread enqueues a job outside it.
    The enqueue waits until that transaction has committed, and then succeeds.
    """
    with blocking.transaction() as tx:
        thread = in_thread(blocking.queue("q").enqueue, "second")
        tx.enqueue_tx("q", "first")
    thread.join(10)

    assert ["first", "second"] == [j.payload_as(str) for j in blocking.queue("q").jobs()]


def test_a_busy_timeout_names_the_thread_that_holds_the_transaction():
    """The main thread keeps a `SyncStore` transaction open for longer than `busy_timeout`. An
    enqueue in a second thread gives up waiting for it, and raises an error that names the main
    thread.
    """
    engine = DictEngine(ManualClock(), busy_timeout=0.01)
    with SyncStore(Store(engine)) as store, store.begin_tx():
        error = elsewhere(store.queue("q").enqueue, "tea")

    assert "thread 'MainThread' has held a transaction" in str(error)


def test_transactions_of_two_threads_both_commit(blocking):
    """One thread has a `SyncStore` transaction open and starts a second thread, which opens a
    transaction of its own. Each transaction enqueues a job. Both commit, and both jobs are stored.
    """

    def place(name):
        with blocking.transaction() as tx:
            tx.enqueue_tx("q", name)
        return True

    with blocking.transaction() as tx:
        thread = in_thread(place, "second")
        tx.enqueue_tx("q", "first")
    thread.join(10)

    assert 2 == blocking.queue("q").stats().ready


def test_releasing_a_lock_during_an_open_transaction_is_refused(blocking):
    """A thread takes a named lock with `try_lock` and opens a transaction. The lock's `with` block
    then ends while the transaction is still open. Releasing the lock is a write that would wait
    forever for that transaction, so it raises `DatabaseError`.
    """
    lock = blocking.try_lock("l", "me", 60)
    with blocking.transaction(), pytest.raises(DatabaseError, match="releasing the lock"):
        lock.__exit__(None, None, None)
    assert lock.release()


def test_a_job_gets_the_options_of_its_sync_queue(blocking):
    """A job enqueued through a `SyncQueue` stores that queue's visibility timeout."""
    queue = blocking.queue("q", QueueOpts(visibility_timeout_s=7))
    assert 7 == queue.get_job(queue.enqueue("tea")).visibility_timeout_s
