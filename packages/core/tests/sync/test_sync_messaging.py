"""Outboxes, queues, streams and locks of a `SyncStore`."""

import threading

import pytest

from alkstore_core import DatabaseError
from alkstore_core.sync import SyncJobHandle

pytestmark = pytest.mark.usefixtures("every_signal_counts")


def test_a_delivery_runs_in_the_calling_thread(blocking):
    """It gets a blocking handle; returning is an acknowledgement."""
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


def test_a_delivery_that_raises_is_tried_again(blocking):
    """Its error is the message's `last_error`."""
    outbox = blocking.outbox("o")
    message = outbox.enqueue("tea")

    def deliver(_):
        raise OSError("no route")

    assert outbox.run_once("w", deliver)
    assert "no route" in outbox.backing.get_job(message).last_error


def test_a_delivery_that_settled_the_message_is_left_alone(blocking):
    """What it decided stands, also when it raised afterwards."""
    outbox = blocking.outbox("o")
    message = outbox.enqueue("tea")

    def deliver(handle):
        handle.fail("hopeless")
        raise OSError("no route")

    assert outbox.run_once("w", deliver)
    assert "hopeless" == outbox.backing.get_job(message).last_error


def test_an_async_delivery_is_refused_and_its_message_kept(blocking):
    """Nobody would await it, so the message was not delivered, and is not acknowledged."""
    outbox = blocking.outbox("o")
    outbox.enqueue("tea")

    async def deliver(_):
        raise AssertionError("never run")

    with pytest.raises(DatabaseError, match="must be a plain function"):
        outbox.run_once("w", deliver)
    assert 1 == outbox.backing.stats().delayed


def test_an_interrupted_delivery_is_neither(blocking):
    """It is not acknowledged and not retried: the claim stands, and lapses."""
    outbox = blocking.outbox("o")
    outbox.enqueue("tea")

    def deliver(_):
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        outbox.run_once("w", deliver)
    assert 1 == outbox.backing.stats().processing


def test_batches_take_and_give_blocking_handles(blocking):
    """Handles of the facade go in and come out; ids are taken too."""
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


def test_operators_lists(blocking):
    """What is there can be listed, looked at and cleaned."""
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
