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
    """Another client of the same database."""
    second = DictEngine(clock, single_writer=False)
    second.data, second.signals = engine.data, engine.signals
    async with Store(second) as opened:
        yield opened


async def test_of_two_one_is_live(engine, store, other, consume, runs, seen):
    """The second one stands by, and goes on where the first one ended, at once."""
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


async def test_the_successor_of_a_dead_one_waits_for_its_lease(engine, store, consume, seen, clock):
    """Who vanishes without a word is followed after its lease has lapsed."""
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


async def test_the_lease_is_renewed_at_a_third(engine, store, consume, seen, clock):
    """As long as it lives nobody else can take over."""
    running = consume(seen)
    await until(lambda: running.worker.live)
    for now in (1_010, 1_020, 1_030, 1_040):
        await asleep(clock, now)
        await clock.advance(10)
        until_ = now + 30
        await until(lambda due=until_: engine.data.leases["consumer/s/c"].expires_at == due)

    assert running.worker.lock in engine.data.leases


async def test_a_renewal_that_failed_is_tried_again(engine, store, consume, seen, clock, caplog):
    """One refusal of the database costs no lease."""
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
    """Before another one can be live: a second before the lease lapses at the latest."""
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
    # On an engine with one writer its open transaction keeps others from the lock, too.
    [("lock lost", False), ("grace over", False), ("grace over", True)],
)
@pytest.mark.parametrize("raised", [ValueError("broken off"), Fail("broken off"), None])
async def test_what_a_handler_makes_of_being_cut_is_no_failure(
    engine, store, consume, clock, caplog, cut, raised, in_tx
):
    """Its event comes again: neither skipped nor counted as a try, nor taken for handled."""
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
    assert "skips" not in caplog.text
    assert 0 == offset(engine)


async def test_a_lost_lease_lets_nothing_more_begin(engine, store, consume, clock):
    """Also when the handler did not heed its cancellation and the next event is there already."""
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


async def test_a_process_that_stood_still_begins_no_event(engine, store, consume, seen, clock):
    """Its lease is over before it has heard so: the event is the successor's."""
    gate = engine.hold("after", "read")

    running = consume(seen)
    await store.stream("s").publish(1)
    await gate.reached.wait()
    clock._now += 29
    engine.faults["acquire"].append(DatabaseError("away"))
    gate.open()
    await until(lambda: not running.worker.live)

    assert [] == seen.payloads


def test_locks_of_other_consumers_have_other_names(store, seen):
    """Slashes in names do not make two consumers one; long names fit."""
    names = [("a/b", "c"), ("a", "b/c"), ("a%2Fb", "c"), ("x" * 255, "y" * 255), ("x" * 255, "z")]
    locks = [Consumer(store, stream, name, seen).lock for stream, name in names]

    assert 5 == len(set(locks))
    assert max(map(len, locks)) <= 255
