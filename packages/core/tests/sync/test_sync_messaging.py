"""Outboxes, queues, streams and locks of a `SyncStore`."""

import threading

import pytest

from alkstore_core import DatabaseError
from alkstore_core.sync import SyncJobHandle

pytestmark = pytest.mark.usefixtures("every_signal_counts")


def test_a_delivery_runs_in_the_calling_thread(blocking):
    """`SyncOutbox.run_once` calls the delivery function in the calling thread with a
    `SyncJobHandle`, and acks the message when it returns.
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
    """When the delivery function raises, `SyncOutbox.run_once` returns `True` and the message
    stays, with the error as `last_error`.
    """
    outbox = blocking.outbox("o")
    message = outbox.enqueue("tea")

    def deliver(_):
        raise OSError("no route")

    assert outbox.run_once("w", deliver)
    assert "no route" in outbox.backing.get_job(message).last_error


def test_run_once_keeps_the_outcome_that_the_delivery_function_chose(blocking):
    """When the delivery function calls `handle.fail` and then raises, the message keeps the error
    given to `fail`.
    """
    outbox = blocking.outbox("o")
    message = outbox.enqueue("tea")

    def deliver(handle):
        handle.fail("hopeless")
        raise OSError("no route")

    assert outbox.run_once("w", deliver)
    assert "hopeless" == outbox.backing.get_job(message).last_error


def test_an_async_delivery_is_refused_and_its_message_kept(blocking):
    """Given an async delivery function, `SyncOutbox.run_once` raises `DatabaseError` and the
    message is kept for a retry.
    """
    outbox = blocking.outbox("o")
    outbox.enqueue("tea")

    async def deliver(_):
        raise AssertionError("never run")

    with pytest.raises(DatabaseError, match="must be a plain function"):
        outbox.run_once("w", deliver)
    assert 1 == outbox.backing.stats().delayed


def test_an_interrupted_delivery_leaves_the_message_claimed(blocking):
    """`KeyboardInterrupt` in a delivery function propagates from `run_once`, and the message is
    neither acked nor retried.
    """
    outbox = blocking.outbox("o")
    outbox.enqueue("tea")

    def deliver(_):
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        outbox.run_once("w", deliver)
    assert 1 == outbox.backing.stats().processing


def test_batch_methods_work_with_sync_handles(blocking):
    """`heartbeat_batch`, `release_batch` and `ack_batch` of a `SyncQueue` accept its handles, and
    `ack_batch` accepts ids too.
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
    """A `SyncStore` can list locks, dead jobs, consumers and events, and can cancel, redrive,
    purge, sweep and trim.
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
