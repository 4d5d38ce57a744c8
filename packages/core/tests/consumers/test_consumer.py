"""A `Consumer` calls its handler for each event in order and saves its offset."""

import threading

import pytest
from consumer_rig import Order, offset
from dict_engine import asleep, until, wait_for

from alkstore_core import (
    DatabaseError,
    StreamEvent,
)
from alkstore_core.worker import PoisonedEvent


async def test_events_are_handled_in_order_and_the_offset_is_saved_on_stop(
    engine, store, consume, seen
):
    """A consumer handles existing and newly published events in order, and saves its offset when it
    is stopped.
    """
    await store.stream("s").publish_many([1, 2])

    running = consume(seen)
    await until(lambda: seen.payloads == [1, 2])
    await store.stream("s").publish(3)
    await until(lambda: seen.payloads == [1, 2, 3])
    before = offset(engine)
    await running.end()

    assert 0 == before
    assert 3 == offset(engine)


async def test_an_idle_consumer_saves_its_offset_after_one_second(
    engine, store, consume, seen, clock
):
    """A consumer that has handled all events saves its offset one second later, without being
    stopped.
    """
    await store.stream("s").publish_many([1, 2])

    consume(seen)
    await until(lambda: seen.payloads == [1, 2])
    await asleep(clock, 1_001)
    before = offset(engine)
    await clock.advance(1)
    await until(lambda: offset(engine) == 2)

    assert 0 == before


async def test_a_busy_consumer_saves_its_offset_every_100_events(engine, store, consume, seen):
    """While it works through 250 events, a consumer saves its offset after the 100th
    and the 200th.
    """
    await store.stream("s").publish_many(range(250))

    consume(seen)
    await until(lambda: len(seen.payloads) == 250)

    assert 200 == offset(engine)
    assert 3 == engine.calls.count("save_offset")  # The first registers the consumer.


async def test_a_failed_offset_save_is_retried(engine, store, consume, seen, clock, caplog):
    """A stream consumer has handled an event, but saving its offset fails with a database error.
    The consumer logs the error, and saves the offset a second later.
    """
    await store.stream("s").publish(1)
    await store.stream("s").save_offset("c", 0)
    engine.faults["save_offset"].append(DatabaseError("away"))

    consume(seen)
    await asleep(clock, 1_001)
    await clock.advance(1)
    await until(lambda: "cannot save offset 1: away" in caplog.text)
    await asleep(clock, 1_002)
    await clock.advance(1)
    await until(lambda: offset(engine) == 1)


async def test_a_consumer_resumes_after_its_saved_offset(engine, store, consume, seen):
    """A consumer that starts with a saved offset handles only the later events."""
    await store.stream("s").publish_many([1, 2, 3])
    await store.stream("s").save_offset("c", 2)

    consume(seen)
    await until(lambda: seen.payloads)

    assert [3] == seen.payloads


async def test_a_handler_gets_its_arguments_by_annotation(store, consume):
    """A stream consumer's handler has one parameter annotated `StreamEvent`, and one annotated with
    the class `Order`. The first receives the event, and the second receives the event's payload
    decoded as an `Order`.
    """
    await store.stream("s").publish_with_key("k", Order(7))
    seen = []

    async def handler(event: StreamEvent, order: Order):
        seen.append((event.key, order))

    consume(handler)
    await until(lambda: seen)

    assert [("k", Order(7))] == seen


async def test_a_synchronous_handler_runs_in_a_thread(engine, store, consume):
    """A consumer runs a synchronous handler off the main thread, in event order, and saves the
    offset.
    """
    await store.stream("s").publish_many([1, 2])
    seen = []

    def handler(payload):
        seen.append((payload, threading.current_thread() is threading.main_thread()))

    running = consume(handler)
    await wait_for(lambda: len(seen) == 2)
    await running.end()

    assert [(1, False), (2, False)] == seen
    assert 2 == offset(engine)


async def test_middlewares_wrap_the_handler(store, consume, seen):
    """A stream consumer has a middleware that records each event and then awaits `call_next` to run
    the handler. The stream has one event. Both the middleware and the handler receive it.
    """
    await store.stream("s").publish("x")
    around = []

    async def middleware(event, call_next):
        around.append(event.offset)
        await call_next()

    consume(seen, middlewares=[middleware])
    await until(lambda: seen.payloads)

    assert [1] == around


async def test_a_middleware_that_does_not_await_call_next_fails_the_event(store, consume, seen):
    """A stream consumer's middleware returns `call_next()` without awaiting it. This counts as a
    failed attempt, so with `max_attempts=1` the consumer raises `PoisonedEvent`. That exception's
    cause says that the middleware returned a coroutine.
    """
    await store.stream("s").publish("x")

    async def middleware(_, call_next):
        return call_next()

    running = consume(seen, middlewares=[middleware], max_attempts=1)
    await until(running.task.done)
    with pytest.raises(PoisonedEvent) as caught:
        await running.task

    assert "the middleware returned a coroutine" in str(caught.value.__cause__)
