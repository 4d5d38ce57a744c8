"""Passing a `Queue` object to `enqueue_tx` applies that queue's options to the job."""

import enum

import pytest
from dict_engine import DictEngine

from alkstore_core import DatabaseError, EnqueueOpts, InvalidName, ManualClock, QueueOpts, Store

SHORT = QueueOpts(
    visibility_timeout_s=7, max_attempts=9, backoff_base_s=1, dead_letter_retention_s=90
)


def stamps(job):
    """Return the fields of a job that come from `QueueOpts`."""
    return (
        job.visibility_timeout_s,
        job.max_attempts,
        job.backoff_base_s,
        job.dead_letter_retention_s,
    )


async def test_enqueue_tx_applies_the_options_of_a_queue_object(store):
    """When `enqueue_tx` is given a `Queue` object, the new job gets that queue's options, except
    those that the call's `EnqueueOpts` overrides. When it is given only a queue's name, the job
    gets the default options.
    """
    queue = store.queue("q", SHORT)
    async with store.transaction() as tx:
        await tx.enqueue_tx(queue, 1)
        await tx.enqueue_tx(queue, 2, EnqueueOpts(max_attempts=2, priority=-1))
        await tx.enqueue_many_tx(queue, [3, 4], EnqueueOpts(priority=-2))
        await tx.enqueue_tx("q", 5)
        await tx.enqueue_tx(store.queue("q"), 6)

    by_payload = {job.payload_as(int): job for job in await queue.jobs()}
    assert [(7, 9, 1, 90), (7, 2, 1, 90), (7, 9, 1, 90), (7, 9, 1, 90)] == [
        stamps(by_payload[number]) for number in (1, 2, 3, 4)
    ]
    assert [(300, 3, 5, None)] * 2 == [stamps(by_payload[number]) for number in (5, 6)]
    assert [0, -1, -2, -2] == [by_payload[number].priority for number in (1, 2, 3, 4)]


async def test_a_queue_of_another_store_is_rejected(store):
    """In a transaction on one store, `enqueue_tx` and `enqueue_many_tx` are given a `Queue` of a
    different store. Both raise `DatabaseError`, and the transaction can still write and commit.
    """
    async with Store(DictEngine(ManualClock(1_000))) as other, store.transaction() as tx:
        for call in (tx.enqueue_tx, tx.enqueue_many_tx):
            with pytest.raises(DatabaseError, match="'q' belongs to another store"):
                await call(other.queue("q"), [1])
        await tx.enqueue_tx("q", 1)

    assert 1 == len(await store.queue("q").jobs())


async def test_enqueue_tx_rejects_objects_that_are_not_queues(store):
    """`enqueue_tx` raises `InvalidName` when it is given an outbox, a stream or a store in place of
    a queue. It also rejects `outbox.backing`, the internal queue that holds an outbox's messages.
    """
    async with store.transaction() as tx:
        for wrong in (store.outbox("o"), store.stream("s"), store.outbox("o").backing, store):
            with pytest.raises(InvalidName, match="queue"):
                await tx.enqueue_tx(wrong, 1)


def test_a_str_enum_member_is_treated_as_a_queue_name(blocking):
    """`enqueue_tx` accepts a queue's name, or a `SyncQueue`, which has an attribute called
    `wrapped`. It is given the member "mail" of a `StrEnum` that also has a member called `wrapped`.
    The member is not mistaken for a `SyncQueue`, and the job is stored in the queue "mail".
    """
    names = enum.StrEnum("names", ["mail", "wrapped"])
    with blocking.transaction() as tx:
        tx.enqueue_tx(names.mail, 1)

    assert ["mail"] == blocking.queues()


def test_enqueue_tx_applies_the_options_of_a_sync_queue(blocking):
    """A `SyncQueue` is created with its own options, such as `max_attempts`, and passed to
    `enqueue_tx` and `enqueue_many_tx` in a synchronous transaction. The new jobs get those options.
    """
    queue = blocking.queue("q", SHORT)
    with blocking.transaction() as tx:
        ids = [tx.enqueue_tx(queue, 1), *tx.enqueue_many_tx(queue, [2])]
        with pytest.raises(InvalidName):
            tx.enqueue_tx(blocking.stream("s"), 1)

    assert [(7, 9, 1, 90)] * 2 == [stamps(queue.get_job(number)) for number in ids]
