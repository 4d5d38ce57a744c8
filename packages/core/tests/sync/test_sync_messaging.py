"""Outboxes, queues, streams and locks of a `SyncStore`."""

import threading

import pytest

from alkstore_core import DatabaseError
from alkstore_core.sync import SyncJobHandle

pytestmark = pytest.mark.usefixtures("every_signal_counts")


def test_a_delivery_runs_in_the_calling_thread(blocking):
    """`SyncOutbox.run_once` passes an outbox message, as a `SyncJobHandle`, to a delivery function.
    That function runs in the caller's thread. Once it has returned, the message is removed from the
    outbox.
    """
    outbox = blocking.outbox("o")
    outbox.enqueue({"to": "ada"})
    seen = []

    def deliver(handle):
        assert isinstance(handle, SyncJobHandle)
        seen.append((handle.job.payload_as(dict), threading.current_thread()))

    assert outbox.run_once("w", deliver)
    assert [({"to": "ada"}, threading.current_thread())] == seen
    assert not outbox.run_once("w", deliver)
    assert [] == blocking.outboxes()


def test_a_delivery_that_raises_keeps_the_message_with_its_error(blocking):
    """`SyncOutbox.run_once` passes a message to a delivery function that raises. The message stays
    in the outbox with that error as its `last_error`, and `run_once` returns `True` because it
    found a message.
    """
    outbox = blocking.outbox("o")
    message = outbox.enqueue("tea")

    def deliver(_):
        raise OSError("no route")

    assert outbox.run_once("w", deliver)
    assert "no route" in outbox.backing.get_job(message).last_error


def test_run_once_keeps_the_outcome_that_the_delivery_function_chose(blocking):
    """`SyncOutbox.run_once` passes a message to a delivery function. That function marks the
    message as dead with the reason "hopeless", and then raises `OSError`. The message's stored
    error is "hopeless", and is not overwritten by the `OSError`.
    """
    outbox = blocking.outbox("o")
    message = outbox.enqueue("tea")

    def deliver(handle):
        handle.fail("hopeless")
        raise OSError("no route")

    assert outbox.run_once("w", deliver)
    assert "hopeless" == outbox.backing.get_job(message).last_error


def test_an_async_delivery_is_refused_and_its_message_kept(blocking):
    """`SyncOutbox.run_once` needs a plain function to deliver a message. Given an `async def`
    function, it raises `DatabaseError`, and the message stays in the outbox for a retry.
    """
    outbox = blocking.outbox("o")
    outbox.enqueue("tea")

    async def deliver(_):
        raise AssertionError("never run")

    with pytest.raises(DatabaseError, match="must be a plain function"):
        outbox.run_once("w", deliver)
    assert 1 == outbox.backing.stats().delayed


def test_an_interrupted_delivery_leaves_the_message_claimed(blocking):
    """`SyncOutbox.run_once` passes a message to a delivery function that raises
    `KeyboardInterrupt`. The exception reaches the caller, and the message stays claimed.
    """
    outbox = blocking.outbox("o")
    outbox.enqueue("tea")

    def deliver(_):
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        outbox.run_once("w", deliver)
    assert 1 == outbox.backing.stats().processing


def test_batch_methods_work_with_sync_handles(blocking):
    """`SyncQueue.claim_batch` returns a handle for each job that it claims. The queue's
    `heartbeat_batch`, `release_batch` and `ack_batch` accept those handles. `ack_batch` also
    accepts job ids.
    """
    queue = blocking.queue("q")
    queue.enqueue_many([1, 2, 3, 4])
    handles = queue.claim_batch("w", 4)

    assert handles == queue.heartbeat_batch(handles, 60)
    assert 1 == queue.release_batch(handles[:1])
    assert 2 == queue.ack_batch([handles[1], handles[2].job.id], "w")
    with pytest.raises(DatabaseError, match="takes job handles, not int"):
        queue.release_batch([5])
    assert handles[3].heartbeat(60)
    assert handles[3].retry("later", delay=60)
    assert handles[3].settled
    assert not handles[3].ack()


def test_inspection_and_maintenance_methods_work_synchronously(blocking):
    """A `SyncStore` has a dead job, a lock and a stream. Methods that inspect or change them, such
    as `dead_jobs`, `locks` and `trim_to`, work as ordinary blocking calls: for example,
    `dead_jobs()` returns the dead job.
    """
    queue = blocking.queue("q")
    first, second = queue.enqueue_many([1, 2])
    queue.claim_one("w").fail("hopeless")
    with blocking.try_lock("l", "me", 60) as lock:
        assert lock.renew(60)
        assert ("l", "me") == (lock.name, lock.owner)
        assert ["l"] == [info.name for info in blocking.locks()]
    assert [] == blocking.locks()

    assert [first] == [job.id for job in queue.dead_jobs()]
    assert [first] == [job.id for job in queue.jobs("dead")]
    assert queue.cancel(second)
    assert queue.redrive(first)
    assert 0 == queue.purge_dead()
    assert 0 == queue.sweep_expired()
    stream = blocking.stream("s")
    stream.publish_with_key("k", 1)
    stream.publish("x")
    stream.save_offset("me", 1)
    assert ["me"] == [position.consumer for position in stream.consumers()]
    assert [2] == [event.offset for event in stream.read_from_consumer("me", 9)]
    assert ["k"] == [event.key for event in stream.read_since(0, 1)]
    assert 1 == stream.trim_to(1)
    assert (["q"], ["s"]) == (blocking.queues(), blocking.streams())
    assert [] == blocking.diagnose()


def test_a_logging_error_does_not_prevent_the_retry(blocking, monkeypatch):
    """A record factory or a log handler of the application raises."""
    outbox = blocking.outbox("o")
    number = outbox.enqueue(1)

    def fail(*_, **__):
        raise OSError

    with monkeypatch.context() as patch:
        patch.setattr("logging.Logger.makeRecord", fail)
        assert outbox.run_once("w", fail)

    assert outbox.backing.get_job(number).state == "pending"


def test_a_failed_delivery_is_logged(blocking, caplog):
    """A delivery raises in `SyncOutbox.run_once`, which logs the error."""
    outbox = blocking.outbox("o")
    outbox.enqueue(1)

    outbox.run_once("w", lambda handle: handle["to"])

    logged = [(record.event_name, record.exc_info[0]) for record in caplog.records]
    assert [("alkstore.job.failed", TypeError)] == logged
