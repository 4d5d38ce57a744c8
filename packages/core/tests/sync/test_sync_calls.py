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
    """What a function returns, or the error it raises."""
    try:
        return function(*args)
    except Exception as error:  # noqa: BLE001 - the test looks at it
        return error


def elsewhere(function, *args):
    """What a function does in another thread: its value or its error."""
    outcomes = []
    in_thread(lambda: outcomes.append(outcome(function, *args))).join(10)
    assert outcomes, "it hangs"
    return outcomes[0]


def test_several_threads_call_at_once(engine, blocking):
    """Calls of several threads are under way at the same time."""
    gate = engine.hold("before", "insert_jobs")
    threads = [in_thread(blocking.queue("q").enqueue, n) for n in range(4)]
    deadline = time.monotonic() + 10
    while engine.calls.count("insert_jobs") < 4 and time.monotonic() < deadline:
        time.sleep(0.001)

    blocking.call(opened, gate)
    for thread in threads:
        thread.join(10)

    assert [0, 1, 2, 3] == sorted(job.payload_as(int) for job in blocking.queue("q").jobs())


async def test_a_thread_in_which_a_loop_runs_may_call(engine):
    """A notebook, whose loop runs in the calling thread, is served like everybody."""
    with SyncStore(Store(engine)) as store:
        assert 1 == store.queue("q").enqueue("tea")
        assert "tea" == store.queue("q").claim_one("w").job.payload_as(str)


def test_a_call_on_the_stores_own_loop_is_refused(blocking):
    """It would wait for itself for ever, so it is an error that says so."""

    async def on_the_loop():
        blocking.queue("q").enqueue("tea")

    with pytest.raises(DatabaseError, match="would deadlock"):
        blocking.call(on_the_loop)


def test_calls_see_the_callers_context(blocking):
    """Context variables that the caller has set are seen by what runs for it."""
    variable = contextvars.ContextVar("variable")

    async def see():
        return variable.get()

    variable.set("mine")

    assert "mine" == blocking.call(see)


def test_payloads_are_iterated_in_the_callers_thread(blocking):
    """A generator runs where it was made: it may block, and may itself call the store."""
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
def test_what_is_no_collection_is_refused_as_elsewhere(blocking, given):
    """A bulk call that is given one thing raises what the asynchronous one raises."""
    with pytest.raises(DatabaseError, match="payloads must be a sequence"):
        blocking.queue("q").enqueue_many(given)


def test_errors_keep_their_type_and_show_both_sides(blocking):
    """An error is the one the store raised, and its traceback leads from the caller to it."""
    with pytest.raises(CodecError, match="not finite") as caught:
        blocking.queue("q").enqueue(float("nan"))

    names = [frame.name for frame in traceback.extract_tb(caught.value.__traceback__)]
    assert [test_errors_keep_their_type_and_show_both_sides.__name__, "enqueue"] == names[:2]
    assert "encode_payload" in names


def test_the_cause_of_an_error_is_kept(engine, blocking):
    """What the driver said is the error's cause."""
    detail = OSError("disk full")
    error = DatabaseError("the database refused")
    error.__cause__ = detail
    engine.faults["insert_jobs"].append(error)

    with pytest.raises(DatabaseError) as caught:
        blocking.queue("q").enqueue(1)

    assert error is caught.value
    assert detail is caught.value.__cause__


def test_bad_names_raise_at_once(blocking):
    """A name that is not legal is refused where the handle is made."""
    for make in (blocking.queue, blocking.stream, blocking.outbox):
        with pytest.raises(AlkstoreError):
            make("")


def test_what_would_end_a_loop_ends_the_call_alone(blocking):
    """`SystemExit` in an async function is the caller's; the loop serves on."""

    async def leave():
        raise SystemExit(3)

    with pytest.raises(SystemExit):
        blocking.call(leave)

    assert [] == blocking.queues()


def test_what_ends_a_loop_from_a_task_of_its_own_ends_nobody_elses_call(blocking, caplog):
    """On asyncio a task may end its loop by `SystemExit`; calls are served all the same."""

    async def leave():
        raise SystemExit(3)

    async def start():
        return asyncio.get_running_loop().create_task(leave())

    task = blocking.call(start)
    assert [] == blocking.queues()
    assert "was interrupted" in caplog.text
    assert isinstance(task.exception(), SystemExit)


def test_a_cancellation_that_a_function_raises_is_its_own(blocking):
    """`CancelledError` out of an async function is raised as it is: nobody closed the store."""

    async def give_up(*_):
        raise asyncio.CancelledError

    with pytest.raises(asyncio.CancelledError):
        blocking.call(give_up)
    with blocking.begin_tx() as tx, pytest.raises(asyncio.CancelledError):
        tx.call(give_up)

    assert [] == blocking.queues()


def test_a_write_beside_the_threads_own_transaction_is_refused_at_once(blocking):
    """A thread would wait for itself, so it hears which method to use."""
    with blocking.transaction() as tx:
        with pytest.raises(DatabaseError, match=r"this thread holds .* use enqueue_tx\(\)"):
            blocking.queue("q").enqueue("tea")
        with pytest.raises(DatabaseError, match="begin it in another thread"):
            blocking.begin_tx()
        tx.enqueue_tx("q", "tea")

    assert 1 == blocking.queue("q").stats().ready


def test_other_threads_wait_their_turn(blocking):
    """Another thread's write waits for the transaction's end."""
    with blocking.transaction() as tx:
        thread = in_thread(blocking.queue("q").enqueue, "second")
        tx.enqueue_tx("q", "first")
    thread.join(10)

    assert ["first", "second"] == [j.payload_as(str) for j in blocking.queue("q").jobs()]


def test_whoever_waits_in_vain_hears_which_thread_holds():
    """The error after `busy_timeout` names the thread with the open transaction."""
    engine = DictEngine(ManualClock(), busy_timeout=0.01)
    with SyncStore(Store(engine)) as store, store.begin_tx():
        error = elsewhere(store.queue("q").enqueue, "tea")

    assert "thread 'MainThread' has held a transaction" in str(error)


def test_two_threads_each_with_a_transaction(blocking):
    """Transactions of two threads go one after the other."""

    def place(name):
        with blocking.transaction() as tx:
            tx.enqueue_tx("q", name)
        return True

    with blocking.transaction() as tx:
        thread = in_thread(place, "second")
        tx.enqueue_tx("q", "first")
    thread.join(10)

    assert 2 == blocking.queue("q").stats().ready


def test_leaving_a_locks_block_inside_a_transaction_is_refused(blocking):
    """As for tasks: the release would wait for the transaction around it."""
    lock = blocking.try_lock("l", "me", 60)
    with blocking.transaction(), pytest.raises(DatabaseError, match="releasing the lock"):
        lock.__exit__(None, None, None)
    assert lock.release()


def test_options_are_stamped(blocking):
    """A queue's options are those of its jobs."""
    queue = blocking.queue("q", QueueOpts(visibility_timeout_s=7))
    assert 7 == queue.get_job(queue.enqueue("tea")).visibility_timeout_s
