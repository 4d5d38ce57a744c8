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
from alkstore_core._process.timers import Backoff
from alkstore_core.worker import Outcome, PoisonedEvent, Retry, ending


async def test_an_outage_is_no_attempt(engine, store, consume, caplog):
    """Trouble with the store's own database never makes an event poison."""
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
    """Tries follow each other without a pause worth waiting for."""
    monkeypatch.setattr(Backoff, "FIRST", 0.001)


async def test_errors_of_the_handler_by_the_stores_own_class_count(engine, store, consume, soon):
    """A wrong argument is a `DatabaseError` too: from the second one on it is a failed try."""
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


async def test_a_refused_commit_counts(engine, store, consume, soon):
    """A handler that goes on behind a statement that failed cannot be committed, ever."""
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


async def test_errors_do_not_count_while_the_database_takes_no_write(engine, store, consume, soon):
    """It is asked after each, so that an outage skips no event."""
    await store.stream("s").publish(1)
    handler = Failing(DatabaseError("away"), payload=1, times=4)
    engine.faults["save_offset"] += [DatabaseError("away")] * 4

    consume(handler, max_attempts=1)
    await wait_for(lambda: len(handler.payloads) == 5)

    assert [] == engine.faults["save_offset"]


async def test_a_database_that_is_back_at_once_was_in_trouble_all_the_same(
    engine, store, consume, soon
):
    """A lost connection is one error: it does not count, nor does another one much later."""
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


async def test_wakes_that_the_database_refuses_are_tried_again(
    engine, store, consume, seen, monkeypatch, caplog
):
    """Who cannot hear of a holder's end attaches later, and works meanwhile."""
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
async def test_an_outage_is_waited_out(engine, store, consume, seen, caplog, call):
    """Whatever the database refuses is told and tried again."""
    await store.stream("s").publish(1)
    engine.faults[call] += [DatabaseError("away")]

    consume(seen)
    await wait_for(lambda: seen.payloads == [1])

    assert "retrying: away" in caplog.text


async def test_an_outage_that_lets_it_take_the_lock_is_waited_out_ever_longer(
    engine, store, consume, seen, monkeypatch
):
    """That it took the lock, and heard itself give it up, is no reason to try again at once."""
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
    """There is nothing to try again for."""
    monkeypatch.setattr(Backoff, "FIRST", 60)
    engine.faults[call] += [DatabaseError("away")]

    running = consume(seen)
    await until(lambda: "retrying: away" in caplog.text)
    async with asyncio.timeout(10):
        await running.end()
