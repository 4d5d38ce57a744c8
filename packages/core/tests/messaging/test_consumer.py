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


async def test_events_are_handled_in_order_and_saved_at_the_end(engine, store, consume, seen):
    """Those that were there and those that come; a stop saves how far it came."""
    await store.stream("s").publish_many([1, 2])

    running = consume(seen)
    await until(lambda: seen.payloads == [1, 2])
    await store.stream("s").publish(3)
    await until(lambda: seen.payloads == [1, 2, 3])
    before = offset(engine)
    await running.end()

    assert 0 == before
    assert 3 == offset(engine)


async def test_offsets_are_saved_a_second_after(engine, store, consume, seen, clock):
    """An idle consumer does not keep what it has handled to itself."""
    await store.stream("s").publish_many([1, 2])

    consume(seen)
    await until(lambda: seen.payloads == [1, 2])
    await asleep(clock, 1_001)
    before = offset(engine)
    await clock.advance(1)
    await until(lambda: offset(engine) == 2)

    assert 0 == before


async def test_offsets_are_saved_each_hundred_events(engine, store, consume, seen):
    """A busy consumer repeats a hundred events at most."""
    await store.stream("s").publish_many(range(250))

    consume(seen)
    await until(lambda: len(seen.payloads) == 250)

    assert 200 == offset(engine)
    assert 2 == engine.calls.count("save_offset")


async def test_a_save_that_fails_is_done_again(engine, store, consume, seen, clock, caplog):
    """It is told, and the next one a second later lands."""
    await store.stream("s").publish(1)
    engine.faults["save_offset"].append(DatabaseError("away"))

    consume(seen)
    await asleep(clock, 1_001)
    await clock.advance(1)
    await until(lambda: "cannot save offset 1: away" in caplog.text)
    await asleep(clock, 1_002)
    await clock.advance(1)
    await until(lambda: offset(engine) == 1)


async def test_a_consumer_goes_on_behind_its_offset(engine, store, consume, seen):
    """What was saved does not come again."""
    await store.stream("s").publish_many([1, 2, 3])
    await store.stream("s").save_offset("c", 2)

    consume(seen)
    await until(lambda: seen.payloads)

    assert [3] == seen.payloads


async def test_a_handler_gets_what_its_annotations_say(store, consume):
    """The payload by type, and the event."""
    await store.stream("s").publish_with_key("k", Order(7))
    seen = []

    async def handler(event: StreamEvent, order: Order):
        seen.append((event.key, order))

    consume(handler)
    await until(lambda: seen)

    assert [("k", Order(7))] == seen


async def test_a_plain_function_runs_in_a_thread(engine, store, consume):
    """One event at a time, and saved like others."""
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
    """They see the event."""
    await store.stream("s").publish("x")
    around = []

    async def middleware(event, call_next):
        around.append(event.offset)
        await call_next()

    consume(seen, middlewares=[middleware])
    await until(lambda: seen.payloads)

    assert [1] == around


async def test_a_middleware_that_returns_a_promise_has_called_nothing(store, consume, seen):
    """The event is not taken for handled."""
    await store.stream("s").publish("x")

    async def middleware(_, call_next):
        return call_next()

    running = consume(seen, middlewares=[middleware], max_attempts=1)
    await until(running.task.done)
    with pytest.raises(PoisonedEvent) as caught:
        await running.task

    assert "the middleware returned a coroutine" in str(caught.value.__cause__)
