"""A `Consumer` retries a failing event, then stops at it or skips it as poison."""

import asyncio

import pytest
from consumer_rig import Failing, Order, offset
from dict_engine import asleep, until

from alkstore_core import (
    TxHandle,
)
from alkstore_core.worker import Fail, PoisonedEvent, Retry


@pytest.mark.parametrize(
    ("error", "pauses"),
    [
        (ValueError("bad"), [1, 2, 4, 8, 16, 32, 60, 60]),
        (Retry("later", 7), [7, 7]),
        (asyncio.CancelledError(), [1, 2]),
    ],
    ids=["error", "Retry", "cancelled"],
)
async def test_a_failing_event_is_retried_before_later_events(
    engine, store, consume, clock, caplog, error, pauses
):
    """A stream consumer's handler keeps raising for the second of three events. The consumer
    retries that event after pauses that double up to 60 seconds, or after the delay given to
    `Retry`. The third event is handled only after the second has succeeded.
    """
    await store.stream("s").publish_many([1, 2, 3])
    handler = Failing(error, times=len(pauses))

    running = consume(handler, lease=1_000)
    for number, pause in enumerate(pauses, 1):
        await until(lambda n=number: handler.payloads == [1] + [2] * n)
        await asleep(clock, clock.now() + pause)
        await clock.advance(pause - 1)
        assert number == handler.payloads.count(2)
        await clock.advance(1)
    await until(lambda: handler.payloads[-1] == 3)
    await running.end()

    assert 3 == offset(engine)
    assert f"offset 2 failed (attempt 1), retrying in {pauses[0]} s" in caplog.text


@pytest.mark.parametrize(
    "error",
    [Fail("no"), ValueError("bad"), GeneratorExit("mine")],
    ids=["Fail", "attempts", "GeneratorExit"],
)
async def test_a_poison_event_stops_the_consumer(engine, store, consume, clock, error):
    """A stream consumer's handler fails `max_attempts` times for one event, or raises `Fail` once.
    The consumer stops by raising `PoisonedEvent`, and releases its lock. Its saved offset is that
    of the event before the failing one.
    """
    await store.stream("s").publish_many([1, 2, 3])
    handler = Failing(error)

    running = consume(handler, max_attempts=2)
    if not isinstance(error, Fail):
        await until(lambda: handler.payloads == [1, 2])
        await asleep(clock, 1_001)
        await clock.advance(1)
    with pytest.raises(PoisonedEvent, match=r"'c' of stream 's' stopped at offset 2") as caught:
        await running.task

    assert error is caught.value.__cause__
    assert 2 == caught.value.offset
    assert 1 == offset(engine)
    assert {} == engine.data.leases


async def test_on_poison_skip_skips_an_undecodable_event(engine, store, consume, caplog):
    """With `on_poison="skip"`, an event whose payload has the wrong type is logged and skipped, and
    later events are handled.
    """
    await store.stream("s").publish_many([{"number": 1}, "odd", {"number": 3}])
    seen = []

    async def handler(order: Order):
        seen.append(order.number)

    running = consume(handler, on_poison="skip")
    await until(lambda: seen == [1, 3])
    await running.end()

    assert "skipping offset 2" in caplog.text
    assert 3 == offset(engine)


async def test_the_offset_of_a_skipped_last_event_is_saved(engine, store, consume, clock, caplog):
    """A stream's only event has a payload that the handler's type cannot decode, so a consumer with
    `on_poison="skip"` skips it. The consumer saves the skipped event's offset, although no later
    event follows.
    """
    await store.stream("s").publish("odd")

    async def handler(order: Order, tx: TxHandle):
        raise AssertionError

    consume(handler, on_poison="skip")
    await until(lambda: "skipping offset 1" in caplog.text)
    await asleep(clock, 1_001)
    await clock.advance(1)
    await until(lambda: offset(engine) == 1)
