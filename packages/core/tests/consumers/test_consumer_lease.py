"""Only the consumer that holds the lease handles events. Others of its name stand by."""

import asyncio

import pytest
from consumer_rig import Seen, offset
from dict_engine import DictEngine, asleep, until, wait_for

from alkstore_core import (
    DatabaseError,
    Store,
    TxHandle,
)
from alkstore_core.worker import Consumer, Fail


@pytest.fixture
async def other(clock, engine):
    """A second store on the same data."""
    second = DictEngine(clock, single_writer=False)
    second.data, second.signals = engine.data, engine.signals
    async with Store(second) as opened:
        yield opened


async def test_a_standby_consumer_takes_over_when_the_live_one_stops(
    engine, store, other, consume, runs, seen
):
    """Two consumers have the same name and stream, and only the first to start handles events. When
    it stops, the second takes over without waiting for a lease to expire, and repeats no event.
    """
    first = consume(seen)
    await until(lambda: first.worker.live)
    late = Seen()
    second = runs(Consumer(other, "s", "c", late))
    await until(lambda: engine.calls.count("acquire") and not second.worker.live)
    await store.stream("s").publish_many([1, 2])
    await until(lambda: seen.payloads == [1, 2])
    await first.end()
    await until(lambda: second.worker.live)
    await store.stream("s").publish(3)
    await until(lambda: late.payloads)

    assert [3] == late.payloads


async def test_a_consumer_waits_for_the_lease_of_a_crashed_one_to_expire(
    engine, store, consume, seen, clock
):
    """A stream consumer has crashed while holding its lock, which has a 30-second lease. A new
    consumer with the same name handles no event until that lease has expired, and then takes over.
    """
    await store.stream("s").publish(1)
    await store.try_lock("consumer/s/c", "dead", 30)

    running = consume(seen)
    for now in (1_010, 1_020, 1_030):
        await asleep(clock, now)
        await clock.advance(10)
        assert not running.worker.live
    await asleep(clock, 1_040)
    await clock.advance(10)
    await until(lambda: seen.payloads == [1])


async def test_the_lease_is_renewed_after_a_third_of_its_duration(
    engine, store, consume, seen, clock
):
    """A running stream consumer holds a lock with a 30-second lease. It renews the lease every 10
    seconds, so the lock never expires.
    """
    running = consume(seen)
    await until(lambda: running.worker.live)
    for now in (1_010, 1_020, 1_030, 1_040):
        await asleep(clock, now)
        await clock.advance(10)
        until_ = now + 30
        await until(lambda due=until_: engine.data.leases["consumer/s/c"].expires_at == due)

    assert running.worker.lock in engine.data.leases


async def test_a_failed_lease_renewal_is_retried(engine, store, consume, seen, clock, caplog):
    """A running stream consumer renews the lease on its lock, and the renewal raises a database
    error once. The consumer logs the error, renews the lease on the next try and keeps running.
    """
    running = consume(seen)
    await until(lambda: running.worker.live)
    await asleep(clock, 1_010)
    engine.faults["renew"].append(DatabaseError("away"))
    await clock.advance(10)
    await wait_for(lambda: engine.data.leases["consumer/s/c"].expires_at == 1_040)

    assert "could not be renewed, trying again: away" in caplog.text
    assert running.worker.live


@pytest.mark.parametrize("trouble", ["refused", "hangs"])
async def test_a_lost_lease_cancels_the_handler(engine, store, consume, clock, caplog, trouble):
    """A stream consumer holds a lock while its handler runs, and the lock is then deleted from the
    database. At its next renewal, the consumer cancels the handler and does not save the event's
    offset. In a second case, the renewal hangs until the lease is about to expire.
    """
    await store.stream("s").publish(1)
    reasons = []

    async def handler(_):
        try:
            await asyncio.Event().wait()
        except asyncio.CancelledError as error:
            reasons.append(str(error.args[0]))
            raise

    running = consume(handler)
    await until(lambda: running.worker.live)
    await asleep(clock, 1_010)
    if trouble == "hangs":
        gate = engine.hold("before", "renew")
        await clock.advance(10)
        await gate.reached.wait()
        await asleep(clock, 1_029)
        await clock.advance(19)
    else:
        del engine.data.leases["consumer/s/c"]
        await clock.advance(10)
    await until(lambda: reasons)
    for gate in engine.held:
        gate.open()

    assert "the lock of consumer 'c' of stream 's'" in reasons[0]
    assert "lost its lock" in caplog.text
    assert 0 == offset(engine)


@pytest.mark.parametrize(
    ("cut", "in_tx"),
    # No "lock lost" in a transaction: with one writer, nobody else could take the lock meanwhile.
    [("lock lost", False), ("grace over", False), ("grace over", True)],
)
@pytest.mark.parametrize("raised", [ValueError("broken off"), Fail("broken off"), None])
async def test_an_event_whose_handler_the_consumer_cancelled_is_not_skipped(
    engine, store, consume, clock, caplog, cut, raised, in_tx
):
    """A stream consumer is set to skip an event after one failed attempt. The consumer cancels its
    running handler, because it has lost its lock or is shutting down. Whatever the handler then
    raises, this is not a failed attempt: the event is not skipped, and its offset is not saved.
    """
    await store.stream("s").publish(1)
    begun = []

    async def plain(_):
        begun.append(clock.now())
        try:
            await asyncio.Event().wait()
        except asyncio.CancelledError:
            if len(begun) > 1:
                raise
            if raised is not None:
                raise raised from None

    async def handler(payload, tx: TxHandle):
        await plain(payload)

    running = consume(handler if in_tx else plain, max_attempts=1, on_poison="skip", grace=7)
    await until(lambda: begun)
    if cut == "lock lost":
        await asleep(clock, 1_010)
        del engine.data.leases["consumer/s/c"]
        await clock.advance(10)
        await until(lambda: len(begun) == 2)
    else:
        running.stop.stop()
        await asleep(clock, 1_007)
        await clock.advance(7)
        await running.task

    assert "the handler raised while being cancelled" in caplog.text
    assert "skipping" not in caplog.text
    assert 0 == offset(engine)


async def test_no_event_starts_after_the_lease_is_lost(engine, store, consume, clock):
    """A stream consumer loses its lock while handling the first of two events, and cancels the
    handler. The handler catches the cancellation and returns normally. The consumer still does not
    start the second event.
    """
    await store.stream("s").publish_many([1, 2])
    begun, go = [], asyncio.Event()

    async def handler(payload):
        begun.append(payload)
        try:
            await go.wait()
        except asyncio.CancelledError:
            await asyncio.sleep(0)

    running = consume(handler)
    await until(lambda: begun)
    await asleep(clock, 1_010)
    acquire = engine.hold("before", "acquire")
    del engine.data.leases["consumer/s/c"]
    await clock.advance(10)
    await acquire.reached.wait()
    seen, live = list(begun), running.worker.live
    go.set()
    acquire.open()

    assert [1] == seen
    assert not live


async def test_a_consumer_that_paused_until_its_lease_ran_out_starts_no_event(
    engine, store, consume, seen, clock
):
    """A stream consumer's query for events is so slow that only one second is left of the 30-second
    lease on the consumer's lock. The consumer treats the lock as lost, and does not handle the
    events that it has read.
    """
    gate = engine.hold("after", "read")

    running = consume(seen)
    await store.stream("s").publish(1)
    await gate.reached.wait()
    clock._now += 29
    engine.faults["acquire"].append(DatabaseError("away"))
    gate.open()
    await until(lambda: not running.worker.live)

    assert [] == seen.payloads


def test_different_consumers_have_different_lock_names(store, seen):
    """Distinct stream and consumer names give distinct lock names of at most 255 characters, even
    with slashes or very long names.
    """
    names = [("a/b", "c"), ("a", "b/c"), ("a%2Fb", "c"), ("x" * 255, "y" * 255), ("x" * 255, "z")]
    locks = [Consumer(store, stream, name, seen).lock for stream, name in names]

    assert 5 == len(set(locks))
    assert max(map(len, locks)) <= 255
