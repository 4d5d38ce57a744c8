"""A `Consumer` waits out database errors and does not count an outage as a failed attempt."""

import asyncio
import contextlib

import pytest
from consumer_rig import Failing, offset
from dict_engine import until, wait_for

from alkstore_core import (
    DatabaseError,
    EnqueueOpts,
    Store,
    TxHandle,
)
from alkstore_core._store.process.timers import Backoff
from alkstore_core.worker import Outcome, PoisonedEvent, Retry, ending


@pytest.mark.slow
async def test_a_database_outage_does_not_use_up_attempts(engine, store, consume, caplog):
    """A stream consumer opens a transaction for each event, because its handler takes a `TxHandle`.
    Opening it fails three times with a database error. These failures use no attempt, so the event
    is handled despite `max_attempts=1`, and the outage is logged once.
    """
    await store.stream("s").publish(1)
    engine.faults["begin"] += [DatabaseError("away")] * 3
    seen = []

    async def handler(payload, tx: TxHandle):
        seen.append(payload)

    consume(handler, max_attempts=1, on_poison="skip")
    await wait_for(lambda: offset(engine) == 1)

    assert [1] == seen
    assert 1 == caplog.text.count("offset 1: away")


@pytest.fixture
def soon(monkeypatch):
    """Shorten the backoff after a database error to a millisecond."""
    monkeypatch.setattr(Backoff, "FIRST", 0.001)


async def test_a_repeated_database_error_from_the_handler_counts_as_an_attempt(
    engine, store, consume, soon
):
    """A stream consumer's handler raises `DatabaseError` every time for one event, although the
    database works. The first error uses no attempt, since it could be an outage, but the second
    does. With `max_attempts=1` and `on_poison="skip"`, the consumer then skips the event.
    """
    await store.stream("s").publish_many([2**70, 1])
    outcomes = []

    async def judging(_, call_next):
        try:
            await call_next()
        except DatabaseError as error:
            outcomes.append(ending(error).outcome)
            raise

    async def handler(payload: int, store: Store):
        await store.queue("q").enqueue(None, EnqueueOpts(delay=payload))

    running = consume(handler, max_attempts=1, on_poison="skip", middlewares=[judging])
    await wait_for(lambda: engine.data.jobs)
    await running.end()

    assert [Outcome.RETRIED, Outcome.DEAD] == outcomes
    assert 2 == offset(engine)


async def test_a_commit_that_keeps_failing_counts_as_an_attempt(engine, store, consume, soon):
    """A stream consumer's handler swallows a database error on every call, which leaves its
    transaction unable to commit. The first failed commit uses no attempt, since it could be an
    outage. The second does, so with `max_attempts=1` the consumer raises `PoisonedEvent` after two
    calls.
    """
    await store.stream("s").publish(1)
    calls = []

    async def handler(payload, tx: TxHandle):
        calls.append(payload)
        engine.faults["insert_jobs"].append(DatabaseError("a key is there twice"))
        with contextlib.suppress(DatabaseError):
            await tx.enqueue_tx("done", payload)

    with pytest.raises(PoisonedEvent) as caught:
        await consume(handler, max_attempts=1).task
    assert "nothing was committed" in str(caught.value.__cause__)
    assert [1, 1] == calls


async def test_handler_database_errors_do_not_count_while_writes_fail(engine, store, consume, soon):
    """A stream consumer's handler raises `DatabaseError` four times, and each time the consumer
    cannot write to the database either. The consumer concludes that the database is down, and
    counts no attempt. It calls the handler a fifth time despite `max_attempts=1`.
    """
    await store.stream("s").publish(1)
    handler = Failing(DatabaseError("away"), payload=1, times=4)
    await store.stream("s").save_offset("c", 0)
    engine.faults["save_offset"] += [DatabaseError("away")] * 4

    consume(handler, max_attempts=1)
    await wait_for(lambda: len(handler.payloads) == 5)

    assert [] == engine.faults["save_offset"]


async def test_non_consecutive_database_errors_do_not_count_as_attempts(
    engine, store, consume, soon
):
    """A `DatabaseError` from a stream consumer's handler uses an attempt only if it happens twice
    in a row. Here a handler raises it three times for one event, with other failures in between.
    The event is still handled in the end, despite `max_attempts=2`.
    """
    await store.stream("s").publish(1)
    lost = DatabaseError("connection lost")
    answers = [lost, Retry("not yet", delay=0), lost, "begin", lost, None]
    calls = []

    async def handler(payload, tx: TxHandle):
        calls.append(payload)
        await tx.enqueue_tx("done", payload)
        answer = answers.pop(0)
        if answers[:1] == ["begin"]:
            engine.faults["begin"].append(DatabaseError(answers.pop(0)))
        if answer is not None:
            raise answer

    consume(handler, max_attempts=2)
    await wait_for(lambda: offset(engine) == 1)

    assert 5 == len(calls)
    assert 1 == len(engine.data.jobs)


async def test_a_failed_subscription_to_notifications_is_retried(
    engine, store, consume, seen, monkeypatch, caplog
):
    """A stream consumer subscribes to notifications about new events, and its first try raises a
    database error. The consumer logs the error, keeps running and subscribes again.
    """
    subscribe, tries = engine.signals.subscribe, []

    async def failing(topic):
        if topic.kind == "channel":
            tries.append(topic)
            if len(tries) == 1:
                raise DatabaseError("away")
        return await subscribe(topic)

    monkeypatch.setattr(engine.signals, "subscribe", failing)
    running = consume(seen)
    await wait_for(lambda: len(tries) == 2)

    assert running.worker.live
    assert "cannot listen for new events, retrying: away" in caplog.text


@pytest.mark.parametrize("call", ["acquire", "renew", "get_offset", "read"])
async def test_a_failed_database_call_is_logged_and_retried(
    engine, store, consume, seen, caplog, call
):
    """One of a consumer's database calls fails once: taking its lock, renewing it, reading its
    offset or reading events. The consumer logs that it is retrying, and still handles the event.
    """
    await store.stream("s").publish(1)
    engine.faults[call] += [DatabaseError("away")]

    consume(seen)
    await wait_for(lambda: seen.payloads == [1])

    assert "retrying: away" in caplog.text


async def test_backoff_grows_when_reads_fail_but_the_lock_is_available(
    engine, store, consume, seen, monkeypatch
):
    """A stream consumer starts by taking its lock and then reading its offset. Taking the lock
    always works, but the read fails three times. The pause before each retry doubles: successfully
    taking the lock again does not reset it.
    """
    monkeypatch.setattr(Backoff, "FIRST", 0.02)
    await store.stream("s").publish(1)
    engine.faults["get_offset"] += [DatabaseError("away")] * 3
    loop = asyncio.get_running_loop()

    began = loop.time()
    consume(seen)
    await wait_for(lambda: seen.payloads == [1])

    assert loop.time() - began >= 0.02 + 0.04 + 0.08


@pytest.mark.parametrize("call", ["acquire", "get_offset", "read"])
async def test_a_stop_does_not_wait_for_an_outage(
    engine, store, consume, seen, monkeypatch, caplog, call
):
    """A consumer that is waiting to retry after a database error stops at once when asked to."""
    monkeypatch.setattr(Backoff, "FIRST", 60)
    engine.faults[call] += [DatabaseError("away")]

    running = consume(seen)
    await until(lambda: "retrying: away" in caplog.text)
    async with asyncio.timeout(10):
        await running.end()
