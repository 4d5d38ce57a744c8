"""Enqueueing outbox messages and delivering them with `Outbox.run_once`."""

import asyncio

import pytest

from alkstore_core import (
    DatabaseError,
    EnqueueOpts,
    JobHandle,
    JobSource,
    JobState,
    Outbox,
)


@pytest.fixture
def outbox(store):
    """An outbox."""
    return store.outbox("mail")


async def deliver(_):
    """A delivery that succeeds."""


async def test_messages_get_the_outbox_defaults(store, outbox):
    """Messages are stamped 60 s, 5 attempts, backoff from 5 s, in and outside a transaction."""
    numbers = [
        await outbox.enqueue({"to": "a"}, EnqueueOpts(priority=1)),
        await store.with_tx(lambda tx: tx.outbox_enqueue_tx("mail", {"to": "b"})),
    ]

    for number, priority in zip(numbers, (1, 0), strict=True):
        job = await outbox.backing.get_job(number)
        stamps = (job.visibility_timeout_s, job.max_attempts, job.backoff_base_s, job.priority)
        assert (60, 5, 5, priority) == stamps
        assert "__alkstore_outbox:mail" == job.queue


async def test_nothing_to_deliver(outbox):
    """Without a message `run_once` is `False` and delivers nothing."""

    async def forbidden(_):
        raise AssertionError

    assert False is await outbox.run_once("w", forbidden)


async def test_delivered_message_is_gone(outbox):
    """The delivery gets the job's handle; when it returns the message is acked."""
    await outbox.enqueue("hello")
    seen = []

    async def see(handle):
        seen.append(handle)

    assert True is await outbox.run_once("w", see)

    assert isinstance(seen[0], JobHandle)
    assert b'"hello"' == seen[0].job.payload
    assert None is await outbox.backing.get_job(1)


async def test_failed_delivery_is_retried_with_backoff(outbox):
    """A delivery that raises is tried again later, with the error in the job; `True` as ever."""
    await outbox.enqueue(1)

    async def fail(_):
        raise ValueError("mailbox full")

    assert True is await outbox.run_once("w", fail)

    job = await outbox.backing.get_job(1)
    assert (JobState.PENDING, "ValueError: mailbox full") == (job.state, job.last_error)
    assert 1_002 <= job.run_at <= 1_005


async def test_a_plain_function_is_refused_once_it_has_delivered(outbox):
    """A delivery that is no async function raises, and its message does not go out again."""
    sent = []
    await outbox.enqueue("hello")

    with pytest.raises(DatabaseError, match="async function"):
        await outbox.run_once("w", lambda handle: sent.append(handle.job.payload))

    assert [b'"hello"'] == sent
    assert [] == await outbox.backing.jobs()


async def test_message_is_dead_after_five_deliveries(clock, outbox):
    """The fifth failed delivery is the last; the message can be redriven."""
    await outbox.enqueue(1)

    async def fail(_):
        raise ValueError("no")

    for _ in range(5):
        assert await outbox.run_once("w", fail)
        await clock.advance(3_600)

    assert False is await outbox.run_once("w", fail)
    assert ["ValueError: no"] == [job.last_error for job in await outbox.backing.dead_jobs()]
    assert 2 == await outbox.backing.redrive(1)
    assert True is await outbox.run_once("w", deliver)


@pytest.mark.parametrize("outcome", ["returns", "raises"])
async def test_settled_handle_is_left_alone(outbox, outcome):
    """A delivery that settled its handle has decided."""
    await outbox.enqueue(1)

    async def settle(handle):
        await handle.fail("refused")
        if outcome == "raises":
            raise ValueError

    assert await outbox.run_once("w", settle)

    job = await outbox.backing.get_job(1)
    assert (JobState.DEAD, "refused") == (job.state, job.last_error)


async def test_cancelled_delivery_is_neither_acked_nor_failed(outbox):
    """A cancelled delivery leaves its message claimed until the claim lapses."""
    await outbox.enqueue(1)
    inside = asyncio.Event()

    async def hang(_):
        inside.set()
        await asyncio.Event().wait()

    task = asyncio.create_task(outbox.run_once("w", hang))
    await inside.wait()
    task.cancel()
    await asyncio.gather(task, return_exceptions=True)

    job = await outbox.backing.get_job(1)
    assert (JobState.PROCESSING, 1, None) == (job.state, job.attempts, job.last_error)


async def test_late_delivery_is_no_error(clock, outbox):
    """A delivery slower than its claim may be repeated; `run_once` is `True` all the same."""
    await outbox.enqueue(1)

    async def dawdle(_):
        await clock.advance(61)

    assert True is await outbox.run_once("w", dawdle)
    assert True is await outbox.run_once("w", deliver)


async def test_database_failure_is_no_value(engine, outbox):
    """When the claim or the ack fails, `run_once` raises."""
    await outbox.enqueue(1)
    engine.faults["claim"].append(DatabaseError("connection lost"))
    with pytest.raises(DatabaseError):
        await outbox.run_once("w", deliver)
    engine.faults["ack"].append(DatabaseError("connection lost"))
    with pytest.raises(DatabaseError):
        await outbox.run_once("w", deliver)


def test_backing_queue_cannot_enqueue(store):
    """The backing queue has everything but a way in."""
    outbox = store.outbox("o")

    assert isinstance(outbox, Outbox)
    assert type(outbox.backing) is JobSource
    assert not hasattr(outbox.backing, "enqueue")
