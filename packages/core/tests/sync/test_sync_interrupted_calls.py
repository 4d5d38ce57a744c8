"""Ctrl-C during a `SyncStore` call loses no job, lock, transaction or event."""

import sys
import threading

import pytest
from interrupting import interrupt_at, interrupt_twice_at, opened

from alkstore_core._blocking import calls


def test_an_interrupted_claim_strands_no_job(engine, blocking, interrupt):
    """The job that the database has handed out already is ready again, attempt restored."""
    blocking.queue("q").enqueue("tea")
    gate = engine.hold("after", "claim")
    thread = interrupt_at(blocking, gate, interrupt)

    with pytest.raises(KeyboardInterrupt):
        blocking.queue("q").claim_one("w")

    thread.join(10)
    engine.gates.clear()
    assert 1 == blocking.queue("q").claim_one("w").job.attempts


def test_an_interrupted_write_is_whole_or_absent(engine, blocking, interrupt):
    """What had not reached the database is not there, and nothing of it goes on."""
    gate = engine.hold("before", "insert_jobs")
    thread = interrupt_at(blocking, gate, interrupt, opens=False)

    with pytest.raises(KeyboardInterrupt):
        blocking.queue("q").enqueue("tea")

    thread.join(10)
    engine.gates.clear()
    blocking.call(opened, gate)
    assert [] == blocking.queue("q").jobs()


def test_an_interrupted_commit_has_ended_when_the_interruption_is_raised(
    engine, blocking, interrupt
):
    """A commit that has begun is not left half way."""
    gate = engine.hold("before", "commit")
    thread = interrupt_at(blocking, gate, interrupt)

    with pytest.raises(KeyboardInterrupt), blocking.transaction() as tx:
        tx.enqueue_tx("q", "tea")

    assert 1 == len(engine.data.jobs)
    assert set() == engine.open_transactions
    thread.join(10)


def test_a_second_interruption_does_not_wait(engine, blocking, interrupt, caplog):
    """Whoever interrupts twice gets out of a commit that does not end."""
    gate = engine.hold("before", "commit")
    thread = interrupt_twice_at(blocking, gate, interrupt)
    with pytest.raises(KeyboardInterrupt), blocking.transaction() as tx:
        tx.enqueue_tx("q", "tea")

    thread.join(10)
    assert {} == engine.data.jobs
    assert [] == [record for record in caplog.records if record.name == "asyncio"]


def test_an_interrupted_wait_for_a_wake_ends_at_once(blocking, interrupt):
    """Ctrl-C ends a script that waits, and the receiver goes on where it was."""
    with blocking.listen("c") as wakes:
        timer = threading.Timer(0.05, interrupt)
        timer.start()
        with pytest.raises(KeyboardInterrupt):
            wakes.recv()
        timer.join()

        blocking.notify("c")
        assert "c" == wakes.recv(timeout=10).channel


class LateLock:
    """A lock whose waiting thread is interrupted just when it has got what it waited for."""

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
    """From the call on, the next result comes together with an interruption."""
    monkeypatch.setattr(calls, "Lock", LateLock)
    monkeypatch.setattr(LateLock, "late", False)

    def arm():
        LateLock.late = True

    return arm


def test_a_claim_that_nobody_got_to_see_is_given_back(blocking, late):
    """The handle of a claim that ended in the moment of the interruption strands no job."""
    blocking.queue("q").enqueue("tea")
    late()

    with pytest.raises(KeyboardInterrupt):
        blocking.queue("q").claim_one("w")

    assert 1 == blocking.queue("q").claim_one("w").job.attempts


def test_a_lock_that_nobody_got_to_see_is_released(blocking, late):
    """So it is with a lock."""
    late()

    with pytest.raises(KeyboardInterrupt):
        blocking.try_lock("l", "me", 60)

    assert blocking.try_lock("l", "somebody else", 60)


@pytest.mark.parametrize("begin", ["begin_tx", "transaction"])
def test_a_transaction_that_nobody_got_to_see_is_rolled_back(engine, blocking, late, begin):
    """And with a transaction: the next one begins at once."""
    late()

    with pytest.raises(KeyboardInterrupt), getattr(blocking, begin)():
        raise AssertionError("never entered")

    assert set() == engine.open_transactions
    blocking.queue("q").enqueue("tea")


def test_a_receiver_that_nobody_got_to_see_has_ended(engine, blocking, late):
    """And with a receiver."""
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
def test_nothing_is_called_between_an_answer_and_the_caller(blocking, take):
    """CPython raises an interruption after a call: there is none in which an answer is lost."""
    blocking.queue("q").enqueue_many(["tea", "milk"])
    answered, called = [], []

    def look(frame, event, function):
        if answered and event in {"call", "c_call"}:
            # What the collector calls bears no interruption.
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


def test_an_event_that_nobody_got_to_see_is_the_next_one(blocking, late):
    """An event that came in the moment of the interruption is neither lost nor saved."""
    stream = blocking.stream("s")
    stream.publish_many([1, 2])
    with stream.subscribe("me") as events:
        late()
        with pytest.raises(KeyboardInterrupt):
            events.recv()
        events.save_offset()
        assert 0 == stream.get_offset("me")

        assert [1, 2] == [events.recv().payload_as(int) for _ in range(2)]
