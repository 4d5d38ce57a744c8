"""Ctrl-C during a `SyncStore` call loses no job, lock, transaction or event."""

import sys
import threading

import pytest
from interrupting import interrupt_at, interrupt_twice_at, opened

from alkstore_core._blocking import calls


def test_an_interrupted_claim_puts_its_job_back(engine, blocking, interrupt):
    """Ctrl-C interrupts a synchronous `claim_one` just after the database has marked a job as
    claimed. The job can be claimed again at once, and the interrupted claim does not count as an
    attempt.
    """
    blocking.queue("q").enqueue("tea")
    gate = engine.hold("after", "claim")
    thread = interrupt_at(blocking, gate, interrupt)

    with pytest.raises(KeyboardInterrupt):
        blocking.queue("q").claim_one("w")

    thread.join(10)
    engine.gates.clear()
    assert 1 == blocking.queue("q").claim_one("w").job.attempts


def test_an_enqueue_interrupted_before_the_write_stores_nothing(engine, blocking, interrupt):
    """Ctrl-C interrupts a synchronous `enqueue` while it waits to write to the database. The job is
    not stored, even after the database becomes available.
    """
    gate = engine.hold("before", "insert_jobs")
    thread = interrupt_at(blocking, gate, interrupt, opens=False)

    with pytest.raises(KeyboardInterrupt):
        blocking.queue("q").enqueue("tea")

    thread.join(10)
    engine.gates.clear()
    blocking.call(opened, gate)
    assert [] == blocking.queue("q").jobs()


def test_an_interrupted_commit_completes_before_keyboard_interrupt_is_raised(
    engine, blocking, interrupt
):
    """When Ctrl-C arrives during a commit, the commit finishes first and `KeyboardInterrupt` is
    raised afterwards.
    """
    gate = engine.hold("before", "commit")
    thread = interrupt_at(blocking, gate, interrupt)

    with pytest.raises(KeyboardInterrupt), blocking.transaction() as tx:
        tx.enqueue_tx("q", "tea")

    assert 1 == len(engine.data.jobs)
    assert set() == engine.open_transactions
    thread.join(10)


def test_a_second_ctrl_c_does_not_wait_for_a_hanging_commit(engine, blocking, interrupt, caplog):
    """A synchronous commit hangs, and Ctrl-C is pressed twice. The second Ctrl-C raises
    `KeyboardInterrupt` without waiting for the commit to finish.
    """
    gate = engine.hold("before", "commit")
    thread = interrupt_twice_at(blocking, gate, interrupt)
    with pytest.raises(KeyboardInterrupt), blocking.transaction() as tx:
        tx.enqueue_tx("q", "tea")

    thread.join(10)
    assert {} == engine.data.jobs
    assert [] == [record for record in caplog.records if record.name == "asyncio"]


def test_an_interrupted_wait_for_a_wake_ends_at_once(blocking, interrupt):
    """A receiver from `SyncStore.listen` is waiting in `recv` when Ctrl-C arrives. The call raises
    `KeyboardInterrupt`, and the receiver still gets the next notification.
    """
    with blocking.listen("c") as wakes:
        timer = threading.Timer(0.05, interrupt)
        timer.start()
        with pytest.raises(KeyboardInterrupt):
            wakes.recv()
        timer.join()

        blocking.notify("c")
        assert "c" == wakes.recv(timeout=10).channel


class LateLock:
    """A lock that raises `KeyboardInterrupt` just after a waiting thread has acquired it."""

    late = False

    def __init__(self):
        self._lock = threading.Lock()

    def acquire(self, **_):
        self._lock.acquire()
        if LateLock.late and not self._fresh():
            LateLock.late = False
            raise KeyboardInterrupt
        return True

    def release(self):
        self._lock.release()

    def _fresh(self):
        """Whether this is the constructor's own acquisition."""
        fresh = not hasattr(self, "_held")
        self._held = True
        return fresh


@pytest.fixture
def late(monkeypatch):
    """Return a function that makes the next call be interrupted just as its result arrives."""
    monkeypatch.setattr(calls, "Lock", LateLock)
    monkeypatch.setattr(LateLock, "late", False)

    def arm():
        LateLock.late = True

    return arm


def test_a_claim_interrupted_as_it_returns_is_released(blocking, late):
    """A synchronous `claim_one` has claimed a job, and Ctrl-C arrives just before the call returns.
    The job can be claimed again, and the interrupted claim does not count as an attempt.
    """
    blocking.queue("q").enqueue("tea")
    late()

    with pytest.raises(KeyboardInterrupt):
        blocking.queue("q").claim_one("w")

    assert 1 == blocking.queue("q").claim_one("w").job.attempts


def test_a_lock_interrupted_as_it_is_returned_is_released(blocking, late):
    """`SyncStore.try_lock` has acquired a lock, and Ctrl-C arrives just before the call returns.
    The lock is released, so another caller can take it.
    """
    late()

    with pytest.raises(KeyboardInterrupt):
        blocking.try_lock("l", "me", 60)

    assert blocking.try_lock("l", "somebody else", 60)


@pytest.mark.parametrize("begin", ["begin_tx", "transaction"])
def test_a_transaction_interrupted_as_it_begins_is_rolled_back(engine, blocking, late, begin):
    """A `SyncStore` has begun a transaction, and Ctrl-C arrives before the caller receives it. The
    transaction is rolled back, so it does not block a later enqueue.
    """
    late()

    with pytest.raises(KeyboardInterrupt), getattr(blocking, begin)():
        raise AssertionError("never entered")

    assert set() == engine.open_transactions
    blocking.queue("q").enqueue("tea")


def test_a_receiver_interrupted_as_it_is_returned_is_closed(engine, blocking, late):
    """`SyncStore.listen` has subscribed to a channel, and Ctrl-C arrives just before the call
    returns its receiver. The subscription is removed.
    """
    late()

    with pytest.raises(KeyboardInterrupt):
        blocking.listen("c")

    assert [] == list(engine.signals.topics)


@pytest.mark.parametrize(
    "take",
    [
        lambda store: store.queue("q").claim_one("w"),
        lambda store: store.queue("q").claim_batch("w", 2)[1],
        lambda store: store.queue("q").wakes(),
        lambda store: store.stream("s").subscribe("me"),
        lambda store: store.listen("c"),
        lambda store: store.try_lock("l", "me", 60),
        lambda store: store.begin_tx(),
        lambda store: ((block := store.transaction()), block.__enter__()),
    ],
    ids=["job", "jobs", "queue", "stream", "channel", "lock", "transaction", "block"],
)
def test_no_function_is_called_between_getting_a_result_and_returning_it(blocking, take):
    """A `SyncStore` method such as `claim_one` gets its result from a background thread. A profiler
    shows that alkstore calls no function between receiving that result and returning it. Python
    could raise `KeyboardInterrupt` at such a call, and the result would be lost.
    """
    blocking.queue("q").enqueue_many(["tea", "milk"])
    answered, called = [], []

    def look(frame, event, function):
        if answered and event in {"call", "c_call"}:
            # Count only our own code. An interrupt in a garbage collector callback is discarded.
            called.extend(
                [function or frame.f_code] * ("alkstore_core" in frame.f_code.co_filename)
            )
        elif event == "c_return" and frame.f_code is calls.Call.make.__code__:
            answered.extend([function] * (function.__name__ == "acquire"))

    sys.setprofile(look)
    taken = take(blocking)
    sys.setprofile(None)

    assert taken is not None
    assert answered
    assert [] == called


def test_an_event_interrupted_as_it_is_received_is_delivered_again(blocking, late):
    """`recv` on a synchronous stream subscription has read an event, and Ctrl-C arrives just before
    the call returns. `save_offset` does not mark that event as consumed, and the next `recv`
    returns the event.
    """
    stream = blocking.stream("s")
    stream.publish_many([1, 2])
    with stream.subscribe("me") as events:
        late()
        with pytest.raises(KeyboardInterrupt):
            events.recv()
        events.save_offset()
        assert 0 == stream.get_offset("me")

        assert [1, 2] == [events.recv().payload_as(int) for _ in range(2)]
