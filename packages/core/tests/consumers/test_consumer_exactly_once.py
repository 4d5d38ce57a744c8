"""A consumer's handler that takes a `TxHandle` commits its writes with the offset."""

import pytest
from consumer_rig import offset
from dict_engine import asleep, until

from alkstore_core import (
    TxHandle,
)
from alkstore_core.worker import PoisonedEvent


async def test_handler_writes_and_offset_commit_together(engine, store, consume):
    """A stream consumer's handler takes a `TxHandle`, and enqueues a job in that transaction for
    each of two events. The consumer's offset is committed with each job, so the first event's
    offset is already saved when the second event is handled.
    """
    await store.stream("s").publish_many([1, 2])
    offsets = []

    async def handler(payload, tx: TxHandle):
        offsets.append(offset(engine))
        await tx.enqueue_tx("done", payload)

    running = consume(handler)
    await until(lambda: offset(engine) == 2)
    await running.end()

    assert [0, 1] == offsets
    assert [b"1", b"2"] == [job.payload for job in engine.data.jobs.values()]


async def test_an_optional_tx_parameter_gets_the_transaction(engine, store, consume):
    """A stream consumer's handler declares the parameter `tx: TxHandle | None = None`. The consumer
    passes it an open transaction instead of leaving it `None`, so the handler can enqueue a job
    through it.
    """
    await store.stream("s").publish(1)

    async def handler(number: int, tx: TxHandle | None = None):
        await tx.enqueue_tx("next", number)

    consume(handler)
    await until(lambda: offset(engine) == 1)

    assert ["next"] == [job.queue for job in engine.data.jobs.values()]


async def test_writes_of_a_failed_attempt_are_rolled_back(engine, store, consume, clock):
    """A stream consumer's handler enqueues a job through its `TxHandle`, and then raises on its
    first call. Neither the job nor the consumer's offset is committed. After the retry succeeds,
    exactly one job exists.
    """
    await store.stream("s").publish(1)
    failures = [ValueError("bad")]

    async def handler(payload, tx: TxHandle):
        await tx.enqueue_tx("done", payload)
        if failures:
            raise failures.pop()

    consume(handler)
    await asleep(clock, 1_001)
    between = len(engine.data.jobs), offset(engine)
    await clock.advance(1)
    await until(lambda: offset(engine) == 1)

    assert (0, 0) == between
    assert 1 == len(engine.data.jobs)


async def test_a_handler_that_commits_by_itself_commits_the_offset_too(engine, store, consume):
    """A stream consumer passes its handler a transaction, and normally commits it afterwards. Here
    the handler enqueues a job in it and calls `tx.commit()` itself. The consumer's offset is
    committed together with the job, so the event is handled only once.
    """
    await store.stream("s").publish(1)
    calls = []

    async def handler(payload, tx: TxHandle):
        calls.append(payload)
        await tx.enqueue_tx("done", payload)
        await tx.commit()

    running = consume(handler)
    await until(lambda: offset(engine) == 1)
    await running.end()

    assert [1] == calls
    assert 1 == len(engine.data.jobs)


async def test_an_event_is_retried_if_its_handler_rolls_back_and_returns(
    engine, store, consume, clock, caplog
):
    """A stream consumer's handler calls `tx.rollback()` on the transaction that it was given, and
    returns normally. The consumer logs this as a failure, and retries the event before it handles
    the next one.
    """
    await store.stream("s").publish_many([1, 2])
    seen = []

    async def handler(payload, tx: TxHandle):
        seen.append(payload)
        await tx.enqueue_tx("done", payload)
        if seen == [1]:
            await tx.rollback()

    consume(handler, max_attempts=2)
    await asleep(clock, 1_001)
    between = list(seen)
    await clock.advance(1)
    await until(lambda: offset(engine) == 2)

    assert [1] == between
    assert [1, 1, 2] == seen
    assert [b"1", b"2"] == [job.payload for job in engine.data.jobs.values()]
    assert "rolled its transaction back and returned" in caplog.text


async def test_a_rollback_on_the_last_attempt_stops_the_consumer(store, consume):
    """A stream consumer has `max_attempts=1`, and its handler calls `tx.rollback()` and then
    returns. This counts as a failure, so the consumer raises `PoisonedEvent`. That exception's
    `__cause__` advises raising `Retry` or `Fail` instead of rolling back.
    """
    await store.stream("s").publish(1)

    async def handler(_, tx: TxHandle):
        await tx.rollback()

    with pytest.raises(PoisonedEvent) as caught:
        await consume(handler, max_attempts=1).task
    assert "raise Retry or Fail instead" in str(caught.value.__cause__)


async def test_an_event_at_or_below_the_saved_offset_is_not_handled(engine, store, consume):
    """While handling event 1 of 3, a handler saves the consumer's offset as 2 in its transaction.
    The consumer then skips event 2 and handles event 3.
    """
    await store.stream("s").publish_many([1, 2, 3])
    seen = []

    async def handler(payload, tx: TxHandle):
        seen.append(payload)
        if payload == 1:
            await tx.save_offset_tx("s", "c", 2)

    running = consume(handler)
    await until(lambda: 3 in seen)
    await running.end()

    assert [1, 3] == seen
