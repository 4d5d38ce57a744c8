"""Streams: publishing, saved offsets, and subscriptions that lose no event."""

import asyncio

import pytest
from dict_engine import until

from alkstore_core import CodecError, ConsumerPosition, DatabaseError, StreamBounds, StreamEvent


@pytest.fixture
def stream(store):
    """A stream."""
    return store.stream("s")


async def received(receiver, n):
    """Receive `n` events and return their offsets."""
    return [(await receiver.recv()).offset for _ in range(n)]


async def test_published_events_are_read_back_unchanged(stream):
    """`read_since` returns events with the payload, key and headers that were published, at
    ascending offsets.
    """
    await stream.publish({"ä": 1}, headers={"trace": "x"})
    await stream.publish_with_key("k", None)
    assert [3, 4] == await stream.publish_many([1, 2])

    first, second, *_ = await stream.read_since(0, 10)
    expected = StreamEvent(
        offset=1,
        stream="s",
        key=None,
        payload='{"ä":1}'.encode(),
        headers={"trace": "x"},
        created_at=1_000,
    )
    assert expected == first
    assert ("k", None) == (second.key, second.payload_as(type(None)))


async def test_a_batch_with_a_non_json_payload_publishes_nothing(engine, stream):
    """If one payload is not JSON, `publish_many` raises `CodecError` and stores no event."""
    with pytest.raises(CodecError):
        await stream.publish_many([1, {1, 2}])

    assert {} == engine.data.events
    assert [] == await stream.publish_many([])


async def test_reading_zero_events_does_not_call_the_engine(engine, stream):
    """A stream's `read_since` and `read_from_consumer` are called with a limit of 0 or less. They
    return an empty list without calling the engine, although the stream has an event.
    """
    await stream.publish(1)
    engine.calls.clear()

    assert [] == await stream.read_since(0, 0)
    assert [] == await stream.read_since(0, -1)
    assert [] == await stream.read_from_consumer("c", -(2**63))

    assert [] == engine.calls


async def test_saved_offsets_only_advance(stream):
    """A stream consumer has saved offset 5. Saving offset 3 afterwards leaves it at 5. A new
    consumer that saves a negative offset stays at 0.
    """
    await stream.save_offset("c", 5)
    await stream.save_offset("c", 3)
    await stream.save_offset("d", -7)

    assert [5, 0, 0] == [await stream.get_offset(c) for c in ("c", "d", "unknown")]
    expected = [
        ConsumerPosition(stream="s", consumer="c", offset=5),
        ConsumerPosition(stream="s", consumer="d", offset=0),
    ]
    assert expected == await stream.consumers()


async def test_trim_to_works_in_batches_of_1000(engine, stream):
    """A stream has 2,500 events, and `trim_to` is asked to delete the first 2,001. It deletes
    exactly those, in three engine calls of at most 1,000 events each.
    """
    await stream.publish_many(range(2_500))

    assert 0 == await stream.trim_to(-(2**63))
    engine.calls.clear()
    assert 2_001 == await stream.trim_to(2_001)

    assert ["list_consumers", *["trim"] * 3] == engine.calls
    assert StreamBounds(first=2_002, last=2_500, count=499) == await stream.bounds()


async def test_a_subscription_starts_after_the_saved_offset(stream):
    """`subscribe` delivers the events after the consumer's saved offset, or all events for a new
    consumer.
    """
    await stream.publish_many("abcd"[n] for n in range(4))
    await stream.save_offset("c", 2)

    async with stream.subscribe("c") as events, stream.subscribe("new") as all_events:
        assert [3, 4] == await received(events, 2)
        assert [1, 2, 3, 4] == await received(all_events, 4)


async def test_a_new_event_wakes_a_waiting_subscription(store, stream):
    """A stream subscription has no unread events, so its `recv` is waiting. When an event is
    published in a transaction, `recv` returns the event after the transaction commits.
    """
    async with stream.subscribe("c") as events:
        task = asyncio.ensure_future(events.recv())
        async with store.transaction() as tx:
            await tx.publish_tx("s", "first")
            await asyncio.sleep(0)
            assert not task.done()

        assert '"first"' == (await task).payload.decode()


async def test_an_event_published_during_subscribe_is_delivered(engine, stream):
    """A stream's `subscribe` starts by reading the consumer's saved offset. An event that is
    published during that read is still delivered to the new subscription.
    """
    gate = engine.hold("after", "get_offset")

    async def subscribe():
        return await stream.subscribe("c")

    subscribing = asyncio.create_task(subscribe())
    await gate.reached.wait()
    await stream.publish(1)
    gate.open()
    async with await subscribing as events:
        assert [1] == await received(events, 1)


async def test_event_published_while_reading_is_not_lost(engine, stream):
    """A stream subscription's `recv` queries the database and finds no event. An event is published
    just afterwards, before `recv` starts to wait. That same `recv` call still returns the event.
    """
    async with stream.subscribe("c") as events:
        gate = engine.hold("after", "read")
        task = asyncio.ensure_future(events.recv())
        await gate.reached.wait()
        await stream.publish(1)
        gate.open()

        assert 1 == (await task).offset


async def test_a_subscription_fetches_events_in_pages(engine, stream):
    """A stream has 250 unread events. A subscription fetches them in three reads, rather than all
    at once or one by one, and returns each event once and in order.
    """
    await stream.publish_many(range(250))
    engine.calls.clear()
    async with stream.subscribe("c") as events:
        assert list(range(1, 251)) == await received(events, 250)

    assert 3 == engine.calls.count("read")


async def test_a_subscription_saves_its_offset_only_on_request(stream):
    """Calling `save_offset` on a stream subscription saves the offset of the last event that it
    returned. Receiving a further event and closing the subscription do not change the saved offset.
    """
    await stream.publish_many(range(5))
    async with stream.subscribe("c") as events:
        await events.save_offset()
        assert 0 == await stream.get_offset("c")
        await received(events, 3)
        await events.save_offset()
        await received(events, 1)

    assert 3 == await stream.get_offset("c")


async def test_cancelled_recv_loses_no_event(engine, stream):
    """Two `recv` calls on a stream subscription are cancelled: one during a database read, and one
    just as an event is published. A third `recv` still returns that event.
    """
    async with stream.subscribe("c") as events:
        gate = engine.hold("after", "read")
        reading = asyncio.ensure_future(events.recv())
        await gate.reached.wait()
        reading.cancel()
        gate.open()
        await asyncio.gather(reading, return_exceptions=True)
        waiting = asyncio.ensure_future(events.recv())
        await until(lambda: engine.signals._topics and engine.calls[-1] == "read")
        await stream.publish(1)
        waiting.cancel()
        await asyncio.gather(waiting, return_exceptions=True)

        assert [1] == await received(events, 1)


async def test_failed_read_loses_no_event(engine, stream):
    """A stream has two events, and a subscription's first `recv` raises because the database read
    fails. Later `recv` calls return both events in order.
    """
    await stream.publish_many([1, 2])
    async with stream.subscribe("c") as events:
        engine.faults["read"].append(DatabaseError("connection lost"))
        with pytest.raises(DatabaseError):
            await events.recv()

        assert [1, 2] == await received(events, 2)


async def test_a_failed_read_ends_a_subscription_once_the_engine_is_closing(engine, stream):
    """When a database read fails, a stream subscription's `recv` normally raises `DatabaseError`.
    If the read fails after the engine has begun to close, the subscription ends instead, and `recv`
    returns `None`.
    """
    async with stream.subscribe("c") as events:
        engine.faults["read"] += [DatabaseError("lost"), DatabaseError("lost")]
        with pytest.raises(DatabaseError):
            await events.recv()
        engine.signals.close_open()

        assert [None, None] == [await events.recv(), await events.recv()]


async def test_concurrent_recv_calls_each_get_a_different_event(stream):
    """Four asyncio tasks are waiting in `recv` on one stream subscription. When four events are
    published, each task receives a different one.
    """
    async with stream.subscribe("c") as events:
        tasks = [asyncio.ensure_future(events.recv()) for _ in range(4)]
        await asyncio.sleep(0)
        await stream.publish_many(range(4))

        assert [1, 2, 3, 4] == sorted(e.offset for e in await asyncio.gather(*tasks))


async def test_iteration_ends_when_the_subscription_is_closed(stream):
    """An `async for` loop over a stream subscription yields the events in order, and ends when the
    subscription is closed.
    """
    await stream.publish_many(range(3))
    offsets = []
    async with stream.subscribe("c") as events:
        async for event in events:
            offsets.append(event.offset)
            if event.offset == 3:
                await events.close()

    assert [1, 2, 3] == offsets


async def test_a_closed_subscription_returns_no_buffered_events(stream):
    """A stream subscription is closed after returning the first of three events. Its `recv` then
    returns `None`, although it had already fetched the others. A new subscription starts at the
    first event again, since no offset was saved.
    """
    await stream.publish_many(range(3))
    async with stream.subscribe("c") as events:
        await received(events, 1)

    assert None is await events.recv()
    async with stream.subscribe("c") as again:
        assert [1] == await received(again, 1)


async def test_a_failed_subscribe_leaves_no_subscription(engine, stream):
    """A stream's `subscribe` starts listening for new events, and then reads the consumer's saved
    offset. If that read fails, `subscribe` raises the error and stops listening.
    """
    engine.faults["get_offset"].append(DatabaseError("connection lost"))
    with pytest.raises(DatabaseError):
        await stream.subscribe("c")

    assert {} == engine.signals._topics


async def test_a_subscription_reads_again_after_a_reconnect(engine, stream):
    """A stream subscription is waiting in `recv`. An event is stored, but its notification is lost.
    When the engine reports that it has reconnected, `recv` reads the stream again and returns the
    event.
    """
    async with stream.subscribe("c") as events:
        task = asyncio.ensure_future(events.recv())
        await until(lambda: engine.calls[-1] == "read")
        engine.data.events.update(await hidden_event(stream, engine))
        engine.signals.fire_all(engine_reconnected())

        assert 1 == (await task).offset


def engine_reconnected():
    """Return the signal that an engine fires after it has reconnected."""
    from alkstore_core.spi import Fired  # noqa: PLC0415

    return Fired.RECONNECTED


async def hidden_event(stream, engine):
    """Return an event, by offset, to be stored without a notification."""
    event = StreamEvent(
        offset=1, stream=stream.name, key=None, payload=b"1", headers=None, created_at=1_000
    )
    engine.data.last["event"] = 1
    return {1: event}


async def test_the_end_is_the_last_event_of_its_own_stream(store, stream):
    """`end` returns 0 for a stream without events, also after a trim has emptied it."""
    assert await stream.end() == 0
    last = (await stream.publish_many(range(3)))[-1]
    await store.stream("another").publish(1)
    assert await stream.end() == last
    await stream.trim_to(last)
    assert await stream.end() == 0
