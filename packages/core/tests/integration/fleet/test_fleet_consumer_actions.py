"""Pausing, skipping, moving and removing a consumer, trimming by age, and releasing a lock."""

import asyncio
import contextlib
from datetime import UTC, datetime, timedelta

import pytest
from consumer_desk import LEASE, sleeps_until, wait_out
from waiting import until

from alkstore_core import DatabaseError, InvalidArgument, NotSupported
from alkstore_core._consumers.controls import Controls
from alkstore_core._consumers.dispatch import EventCalls
from alkstore_core._consumers.leases import Lease
from alkstore_core._state.consumers import ConsumerKeys
from alkstore_core._store.records import Records
from alkstore_core.fleet import ConsumerMove, StreamTrim
from alkstore_core.fleet._actions import consumers as consumer_actions
from alkstore_core.overview import stream_overview
from alkstore_core.spi import OPTIONAL_GROUPS, Session
from alkstore_core.sql.session import SqlSession
from alkstore_core.worker import App, Fail, Retry

NAMES = ("orders", "ledger")
KEYS = ConsumerKeys(*NAMES)

in_memory = pytest.mark.parametrize("url", ["mem"], indirect=True)
both_kinds = pytest.mark.parametrize("kind", ["handle", "handle_in_tx"])


def at(seconds):
    """Convert Unix seconds to a datetime."""
    return datetime.fromtimestamp(seconds, UTC)


@pytest.fixture
def may_listen(store, monkeypatch):
    """Hold up the consumer's subscription to its channel until this event is set."""
    allowed, listen = asyncio.Event(), type(store).listen

    @contextlib.asynccontextmanager
    async def listen_late(self, channel):
        if channel == KEYS.lock:
            await allowed.wait()
        async with listen(self, channel) as wakes:
            yield wakes

    monkeypatch.setattr(type(store), "listen", listen_late)
    return allowed


async def test_a_pause_before_the_consumer_listens_needs_no_poll(desk, fleet, may_listen):
    """The notification is lost, so the consumer must check once it has subscribed."""
    await desk.publish(1)
    async with desk.running():
        await desk.has_handled(1)
        assert await fleet.pause_consumer(*NAMES)
        may_listen.set()
        await desk.reaches(state="paused")


@pytest.mark.parametrize("url", ["mem", "sqlite", "postgres"], indirect=True)
async def test_a_release_before_the_consumer_listens_needs_no_poll(desk, store, clock, may_listen):
    """A consumer that stands by tries the lock again once it has subscribed."""
    await desk.publish(1)
    lock = await store.try_lock(KEYS.lock, "other", LEASE)
    async with desk.running():
        await until(lambda: clock._sleepers)
        await lock.release()
        may_listen.set()
        await desk.has_handled(1)


@pytest.mark.pooler
async def test_a_pause_takes_effect_after_the_current_event(desk, fleet):
    """A paused consumer finishes its event, saves its offset, and stays paused after a restart."""
    first, _ = await desk.publish(1, 2)
    desk.gates[1] = asyncio.Event()
    async with desk.running():
        await until(lambda: desk.tried)
        assert await fleet.pause_consumer(*NAMES)
        assert not await fleet.pause_consumer(*NAMES)
        assert "running" == (await desk.details()).state
        with pytest.raises(InvalidArgument, match="has not finished its current event"):
            await fleet.move_consumer(*NAMES, "end", timeout=0.3)
        desk.gates[1].set()
        found = await desk.reaches(state="paused")
        assert ([1], first) == (desk.tried, found.offset)
    await desk.reaches(state="paused")

    async with desk.running():
        await until(desk.store.locks)
        await desk.reaches(state="paused")
        assert [1] == desk.tried
        assert await fleet.resume_consumer(*NAMES)
        await desk.has_handled(1, 2)
        assert not await fleet.resume_consumer(*NAMES)


@in_memory
@pytest.mark.parametrize("reader", ["fleet", "overview"])
async def test_a_paused_consumer_is_shown_with_its_last_offset(desk, fleet, reader, monkeypatch):
    """A pause takes effect while the consumer's details are being read. They then have the offset
    at which it has paused, and not the earlier one.
    """
    first, _ = await desk.publish(1, 2)
    desk.gates[1] = asyncio.Event()
    list_consumers = SqlSession.list_consumers_many
    earlier = [None] if reader == "fleet" else []  # `Fleet` first finds the streams with consumers.

    async def pause_after_reading(session, streams):
        positions = await list_consumers(session, streams)
        if earlier:
            earlier.pop()
            return positions
        monkeypatch.setattr(SqlSession, "list_consumers_many", list_consumers)
        desk.gates[1].set()
        await desk.reaches(state="paused")
        return positions

    async with desk.running():
        await until(lambda: desk.tried)
        await fleet.pause_consumer(*NAMES)
        monkeypatch.setattr(SqlSession, "list_consumers_many", pause_after_reading)
        if reader == "fleet":
            found = await desk.details()
        else:
            (found,) = (await stream_overview(desk.store, "orders")).details
    assert ("paused", first, 1) == (found.state, found.offset, found.lag)


@in_memory
async def test_a_pause_and_a_resume_are_logged_once(desk, fleet, caplog):
    """The log names the consumer, and a move during the pause is not another pause."""
    caplog.set_level("INFO", "alkstore_core")
    await desk.publish(1)
    async with desk.running():
        await desk.has_handled(1)
        await fleet.pause_consumer(*NAMES)
        await fleet.move_consumer(*NAMES, "start")
        await fleet.resume_consumer(*NAMES)
        await desk.has_handled(1, 1)
    assert [("alkstore.consumer.paused", *NAMES), ("alkstore.consumer.resumed", *NAMES)] == [
        (record.event_name, record.stream, record.consumer) for record in caplog.records
    ]


@in_memory
async def test_a_skip_without_a_worker_ends_the_failure(desk, fleet):
    """A skipped event is no longer shown as blocking, even before a worker has reported again."""
    (bad,) = await desk.publish(1)
    desk.errors[1] = Fail("no total")
    async with desk.running(resident=True):
        await desk.reaches(state="stopped")
    assert await fleet.skip_event(*NAMES, bad)
    await desk.reaches(state="offline", failure=None)


@in_memory
async def test_a_pause_never_expires(desk, fleet, clock):
    """A pause outlasts the retention of the record's other versions, even if it is repeated."""
    await desk.stream.save_offset("ledger", 0)
    await fleet.pause_consumer(*NAMES)
    since = clock.now()
    await clock.advance(1)
    await fleet.pause_consumer(*NAMES)
    await clock.advance(400 * 86_400)
    assert since == (await desk.details()).paused_at


@in_memory
async def test_a_pause_is_noticed_without_its_notification(desk, fleet, clock, monkeypatch):
    """A consumer polls for a pause every ten seconds."""
    monkeypatch.setattr(Controls, "check_now", lambda _: None)
    async with desk.running():
        await desk.reaches(state="running")
        await sleeps_until(clock, clock.now() + 10)
        await fleet.pause_consumer(*NAMES)
        await clock.advance(10)
        await desk.reaches(state="paused")


@in_memory
async def test_a_burst_does_not_wait_for_a_paused_consumer(desk, fleet, store):
    """A burst ends although a paused consumer has unread events."""
    app = App(store)
    app.consumer(*NAMES)(desk.handle)
    await desk.publish(1)
    await desk.stream.save_offset("ledger", 0)
    await fleet.pause_consumer(*NAMES)
    async with asyncio.timeout(25):
        await app.run(burst=True, signals=False)
    assert [] == desk.tried


@pytest.mark.pooler
@both_kinds
async def test_a_skip_passes_exactly_the_blocking_event(desk, fleet, kind):
    """Repeating a skip does not skip the next failing event, and no other offset is accepted."""
    _, bad, worse, last = await desk.publish(1, 2, 3, 4)
    desk.errors = {2: KeyError("a"), 3: KeyError("b")}
    async with desk.running(getattr(desk, kind)):
        await desk.reaches(state="failing")
        with pytest.raises(InvalidArgument, match=f"blocked at offset {bad}, not {worse}"):
            await fleet.skip_event(*NAMES, worse)
        assert await fleet.skip_event(*NAMES, bad)
        await until(lambda: 3 in desk.tried)
        await desk.reaches(state="failing", offset=bad, attempts=1)
        assert not await fleet.skip_event(*NAMES, bad)
        assert await fleet.skip_event(*NAMES, worse)
        await desk.has_handled(1, 4)
    assert [1, 2, 3, 4] == desk.tried
    await desk.publish(5)
    with pytest.raises(InvalidArgument, match="no failing event"):
        await fleet.skip_event(*NAMES, last + 2)


@in_memory
async def test_a_skip_never_passes_earlier_unsaved_events(desk, fleet, store):
    """If the saved offset is not directly before the failing event, a skip is refused."""
    _, bad = await desk.publish(1, 2)
    desk.errors[2] = KeyError("a")
    async with desk.running():
        await desk.reaches(state="failing")
    await Records(store).reader().set_offset(*NAMES, 0)
    with pytest.raises(InvalidArgument, match="has not saved the events before"):
        await fleet.skip_event(*NAMES, bad)


@pytest.mark.parametrize(("delay", "wait"), [(1, 1), (600, 2)], ids=["retry", "poll"])
async def test_a_failing_consumer_follows_a_saved_offset(desk, clock, delay, wait):
    """After `save_offset`, a failing consumer neither retries nor handles the passed events."""
    _, passed, _ = await desk.publish(1, 2, 3)
    desk.errors[1] = Retry("later", delay)
    async with desk.running():
        await desk.reaches(state="failing")
        await sleeps_until(clock, clock.now() + 2)
        await desk.stream.save_offset("ledger", passed)
        await wait_out(clock, wait)
        await desk.has_handled(3)
    assert [1, 3] == desk.tried


@pytest.mark.parametrize("action", ["skip", "resume", "move", "new code"])
async def test_a_stopped_consumer_goes_on_without_a_restart(desk, fleet, clock, action):
    """In a worker with other work, a consumer waits at a poisoned event until that is resolved."""
    bad, _ = await desk.publish(1, 2)
    desk.errors[1] = Fail("no total")
    async with desk.running(resident=True):
        await desk.reaches(state="stopped")
        await sleeps_until(clock, clock.now() + 2)
        desk.errors.clear()
        if action == "skip":
            assert await fleet.skip_event(*NAMES, bad)
        elif action == "resume":
            assert await fleet.resume_consumer(*NAMES)
        elif action == "move":
            await fleet.move_consumer(*NAMES, bad)
        else:
            async with desk.running():
                await desk.has_handled(1, 2)
            await clock.advance(2)
        await desk.publish(3)
        await desk.has_handled(*([2, 3] if action in {"skip", "move"} else [1, 2, 3]))
        await desk.reaches(state="running", failure=None)


@in_memory
async def test_a_resume_without_a_worker_ends_the_stop(desk, fleet):
    """A stopped consumer whose worker is gone is shown as offline once it is resumed."""
    await desk.publish(1)
    desk.errors[1] = Fail("no total")
    async with desk.running(resident=True):
        await desk.reaches(state="stopped")
    assert await fleet.resume_consumer(*NAMES)
    await desk.reaches(state="offline", attempts=1)
    assert not await fleet.resume_consumer(*NAMES)


@in_memory
async def test_a_stop_during_an_outage_is_reported_afterwards(desk, clock, monkeypatch):
    """A consumer that cannot store its stop repeats the report, and not the event."""

    async def down(*_):
        raise DatabaseError("connection lost")

    await desk.publish(1)
    desk.errors[1] = Fail("no connection")
    monkeypatch.setattr(SqlSession, "put_records", down)
    async with desk.running(resident=True):
        await until(lambda: desk.tried)
        await desk.reaches(state="unknown")
        monkeypatch.undo()
        await wait_out(clock, 10)
        await desk.reaches(state="stopped", attempts=1)
        await until(lambda: _is_unlocked(desk.store))
    assert [1] == desk.tried


@in_memory
async def test_a_stop_is_reported_again_after_another_process_has_left(desk, fleet, clock):
    """A standby that ends during its own attempts does not leave a stopped consumer stranded."""
    await desk.publish(1)
    desk.errors[1] = Fail("no total")
    async with desk.running(resident=True):
        await desk.reaches(state="stopped")
        desk.errors[1] = KeyError("total")
        async with desk.running():
            await desk.reaches(state="failing", attempts=2)
        await wait_out(clock, 10)
        await desk.reaches(state="stopped")
        desk.errors.clear()
        assert await fleet.resume_consumer(*NAMES)
        await desk.has_handled(1)


@in_memory
async def test_the_failure_of_a_trimmed_event_ends_at_a_restart(desk):
    """A consumer is not shown as failing at an event that it will never read again."""
    (bad,) = await desk.publish(1)
    desk.errors[1] = KeyError("a")
    async with desk.running():
        await desk.reaches(state="failing")
    await desk.stream.trim_to(bad)
    async with desk.running():
        await desk.reaches(state="running", failure=None)


@pytest.mark.pooler
@both_kinds
async def test_a_paused_consumer_can_be_moved_back(desk, fleet, kind):
    """A move needs a pause, says how many events it repeats, and is followed after the resume."""
    _, second, last = await desk.publish(1, 2, 3)
    async with desk.running(getattr(desk, kind)):
        await desk.has_handled(1, 2, 3)
        with pytest.raises(InvalidArgument, match="pause it first"):
            await fleet.move_consumer(*NAMES, "start")
        await fleet.pause_consumer(*NAMES)
        move = ConsumerMove(previous=last, offset=0, skipped=0, repeated=3)
        assert move == await fleet.move_consumer(*NAMES, "start", dry_run=True)
        assert move == await fleet.move_consumer(*NAMES, "start", previous=last)
        with pytest.raises(InvalidArgument, match=f"is at offset 0, not {last}"):
            await fleet.move_consumer(*NAMES, "start", previous=last)
        move = ConsumerMove(previous=0, offset=second, skipped=2, repeated=0)
        assert move == await fleet.move_consumer(*NAMES, second)
        await desk.reaches(state="paused", offset=second)
        await fleet.resume_consumer(*NAMES)
        await desk.has_handled(1, 2, 3, 3)


async def test_a_move_finds_the_end_or_a_time(desk, fleet, clock):
    """A time selects the first event since then, and an offset past the end is refused."""
    await desk.publish(1)
    await clock.advance(10)
    since = clock.now()
    _, last = await desk.publish(2, 3)
    await desk.stream.save_offset("ledger", last * 10)

    async def unread(to):
        await fleet.move_consumer(*NAMES, to)
        return [e.payload_as(int) for e in await desk.stream.read_from_consumer("ledger", 9)]

    assert [2, 3] == await unread(at(since))
    assert [] == await unread("end")
    assert [1, 2, 3] == await unread(at(since - 10))
    assert [] == await unread(at(since + 1))
    assert [] == await unread(last)
    with pytest.raises(InvalidArgument, match=f"past the end of stream 'orders', at {last}"):
        await unread(last + 1)
    for wrong in (-1, True, "latest", 1.5, datetime(2026, 1, 1)):  # noqa: DTZ001
        with pytest.raises(InvalidArgument, match=r"^to "):
            await unread(wrong)
    assert [] == await desk.store.locks()


@in_memory
async def test_a_move_ends_the_failure_and_the_trim_warning(desk, fleet, caplog):
    """A consumer that is moved back shows no old failure, and is not warned of old trims."""
    first, _ = await desk.publish(1, 2)
    await desk.stream.save_offset("ledger", 0)
    desk.errors[2] = KeyError("a")
    await desk.stream.trim_to(first)
    async with desk.running():
        await desk.reaches(state="failing")
        await fleet.pause_consumer(*NAMES)
        await fleet.move_consumer(*NAMES, "start")
        assert (await desk.details()).failure is None
        caplog.clear()
        desk.errors.clear()
        await fleet.resume_consumer(*NAMES)
        await desk.has_handled(2)
    assert "trimmed" not in caplog.text


@pytest.mark.parametrize("url", ["postgres"], indirect=True)
async def test_the_end_is_before_an_uncommitted_event(desk, fleet, store, clock):
    """Neither a move to the end nor a trim passes an event of an open transaction."""
    (first,) = await desk.publish(1)
    await desk.stream.save_offset("ledger", 0)
    async with store.transaction() as tx:
        await tx.publish_tx("orders", 2)
        await asyncio.create_task(desk.publish(3))
        await clock.advance(60)
        move = await asyncio.create_task(fleet.move_consumer(*NAMES, "end"))
        trim = fleet.trim_stream("orders", older_than=1, keep_unread=False)
        assert (first, 1) == (move.offset, (await asyncio.create_task(trim)).trimmed)


async def test_a_holder_that_ignores_the_pause_prevents_a_move(desk, fleet, store):
    """A move relies on a pause only if the current holder of the lock has confirmed it."""
    await desk.publish(1)
    async with desk.running():
        await desk.has_handled(1)
        await fleet.pause_consumer(*NAMES)
        saved = (await desk.reaches(state="paused")).offset
    await store.try_lock(KEYS.lock, "other", 30)

    await desk.reaches(state="running", worker="other")
    with pytest.raises(InvalidArgument, match="has not paused in other"):
        await fleet.move_consumer(*NAMES, "start", timeout=0)
    with pytest.raises(consumer_actions.BusyError):
        await consumer_actions.set_offset(Records(store), KEYS, saved, 0)
    assert saved == await desk.stream.get_offset("ledger")


@in_memory
async def test_a_move_does_not_trust_an_earlier_pause(desk, fleet, store, monkeypatch):
    """After a resume and a new pause, the confirmation of the first pause no longer counts."""
    async with desk.running():
        await desk.reaches(state="running")
        await fleet.pause_consumer(*NAMES)
        await desk.reaches(state="paused")
        monkeypatch.setattr(Controls, "must_restart", lambda _: asyncio.sleep(0, False))
        await fleet.resume_consumer(*NAMES)
        await fleet.pause_consumer(*NAMES)
        assert "running" == (await desk.details()).state
        with pytest.raises(InvalidArgument, match="has not paused"):
            await fleet.move_consumer(*NAMES, "start", timeout=0)
        with pytest.raises(consumer_actions.BusyError):
            await consumer_actions.set_offset(Records(store), KEYS, 0, 0)


@pytest.fixture
def frozen(monkeypatch):
    """Keep consumers from noticing anything, as if their process were suspended."""
    monkeypatch.setattr(Lease, "keep", lambda _: asyncio.Event().wait())
    monkeypatch.setattr(Controls, "until_changed", lambda _: asyncio.Event().wait())


@pytest.mark.usefixtures("frozen")
@pytest.mark.parametrize("is_moved", [True, False])
async def test_a_late_consumer_saves_its_offset_unless_it_was_moved(desk, fleet, clock, is_moved):
    """An event that outlasts the lease still counts, but it cannot overwrite a move."""
    await desk.publish(1, 2)
    desk.gates[2] = asyncio.Event()
    async with desk.running():
        await until(lambda: 2 in desk.tried)
        await wait_out(clock, 1)
        await desk.reaches(lag=1)
        await clock.advance(LEASE + 1)
        if is_moved:
            await fleet.move_consumer(*NAMES, "start")
        desk.gates[2].set()
        await until(lambda: 2 in desk.handled)
        await desk.publish(3)
        await desk.has_handled(*([1, 2, 1, 2, 3] if is_moved else [1, 2, 3]))


def save_before_moves(monkeypatch, desk, offsets):
    """Save one of these offsets just before each attempt to write a move."""
    set_offset, waiting = consumer_actions.set_offset, list(offsets)

    async def save_and_write(*args):
        if waiting:
            await desk.stream.save_offset("ledger", waiting.pop(0))
        await set_offset(*args)

    monkeypatch.setattr(consumer_actions, "set_offset", save_and_write)


async def test_a_move_follows_the_last_commit_of_a_late_consumer(desk, fleet, monkeypatch):
    """A worker whose lock has expired commits during the move, which counts that event too."""
    first, second = await desk.publish(1, 2)
    await desk.stream.save_offset("ledger", first)
    save_before_moves(monkeypatch, desk, [second])

    move = await fleet.move_consumer(*NAMES, "start")

    assert ConsumerMove(previous=second, offset=0, skipped=0, repeated=2) == move
    assert 0 == await desk.stream.get_offset("ledger")


@in_memory
async def test_a_move_tries_again_if_a_worker_has_just_taken_the_lock(desk, fleet, monkeypatch):
    """The first attempt to write finds the consumer busy, although it was still just before."""
    (first,) = await desk.publish(1)
    await desk.stream.save_offset("ledger", first)
    set_offset = consumer_actions.set_offset

    async def busy_once(*_):
        monkeypatch.setattr(consumer_actions, "set_offset", set_offset)
        raise consumer_actions.BusyError("a worker has the lock")

    monkeypatch.setattr(consumer_actions, "set_offset", busy_once)

    move = await fleet.move_consumer(*NAMES, "start")

    assert ConsumerMove(previous=first, offset=0, skipped=0, repeated=1) == move
    assert 0 == await desk.stream.get_offset("ledger")


@in_memory
async def test_a_consumer_that_keeps_advancing_is_not_moved(desk, fleet, monkeypatch):
    """Code that consumes without the lock would undo the move."""
    first, second, third = await desk.publish(1, 2, 3)
    await desk.stream.save_offset("ledger", first)
    save_before_moves(monkeypatch, desk, [second, third])

    with pytest.raises(InvalidArgument, match=f"now at offset {third}, not {second}"):
        await fleet.move_consumer(*NAMES, "start")

    assert third == await desk.stream.get_offset("ledger")


@pytest.mark.usefixtures("frozen")
async def test_a_late_transaction_does_not_overwrite_a_move(desk, fleet, clock, monkeypatch):
    """A consumer that freezes just before an event's transaction follows a move made meanwhile."""
    reached, thawed, call = asyncio.Event(), asyncio.Event(), EventCalls._call_in_tx

    async def call_late(*args):
        if desk.handled:
            reached.set()
            await thawed.wait()
        await call(*args)

    monkeypatch.setattr(EventCalls, "_call_in_tx", call_late)
    await desk.publish(1, 2)
    async with desk.running(desk.handle_in_tx):
        await until(reached.is_set)
        await clock.advance(LEASE + 1)
        await fleet.move_consumer(*NAMES, "start")
        thawed.set()
        await desk.has_handled(1, 1, 2)


@pytest.mark.pooler
async def test_only_a_retired_consumer_can_be_removed(desk, fleet):
    """A removal is refused while a worker has the consumer, even if that is paused."""
    await desk.stream.save_offset("other", 0)
    async with desk.running():
        await desk.reaches(state="running")
        await fleet.pause_consumer(*NAMES)
        await desk.reaches(state="paused")
        with pytest.raises(InvalidArgument, match="still declared in"):
            await fleet.remove_consumer(*NAMES)

    assert await fleet.remove_consumer(*NAMES)
    assert not await fleet.remove_consumer(*NAMES)
    assert ["other"] == [each.name for each in await fleet.consumers()]


@pytest.mark.parametrize("is_alive", [True, False], ids=["frozen worker", "rollback"])
async def test_a_removed_consumer_comes_back_paused(desk, fleet, is_alive):
    """A stopped consumer of a live worker cannot be removed. A worker that comes back with a
    removed consumer does not repeat the stream by itself.
    """
    await desk.publish(1, 2)
    desk.errors[2] = Fail("no")
    async with contextlib.AsyncExitStack() as worker:
        await worker.enter_async_context(desk.running(resident=True))
        await desk.reaches(state="stopped")
        await until(lambda: _is_unlocked(desk.store))
        (listed,) = await until(fleet.workers)
        with pytest.raises(InvalidArgument, match="still declared in"):
            await fleet.remove_consumer(*NAMES)
        if is_alive:  # Its entry expires while it is frozen.
            await (await fleet._records.writer()).delete_record(f"worker/{listed.id}", None)
        else:
            await worker.aclose()
        assert await fleet.remove_consumer(*NAMES)
        if not is_alive:
            await worker.enter_async_context(desk.running())
        await desk.reaches(state="paused", offset=0, failure=None)
        assert [1, 2] == desk.tried


async def _is_unlocked(store):
    return not await store.locks()


@in_memory
async def test_actions_reject_an_unknown_consumer(desk, fleet):
    """A mistyped name is an error, and creates no consumer."""
    (offset,) = await desk.publish(1)
    for action in (
        fleet.pause_consumer(*NAMES),
        fleet.resume_consumer(*NAMES),
        fleet.skip_event(*NAMES, offset),
        fleet.move_consumer(*NAMES, "end"),
    ):
        with pytest.raises(InvalidArgument, match="has no consumer 'ledger'"):
            await action
    assert [] == await fleet.consumers()


@pytest.mark.pooler
async def test_a_trim_by_age_keeps_unread_events_unless_told(desk, fleet, clock):
    """A trim deletes the events before its age, by default only as far as the slowest consumer."""
    first, second = await desk.publish(1, 2)
    await clock.advance(1)
    (young,) = await desk.publish(3)
    await clock.advance(3600)
    await desk.stream.save_offset("ledger", first)
    await desk.stream.save_offset("search", second)

    plan = await fleet.trim_stream("orders", older_than="1h", keep_unread=False, dry_run=True)
    assert StreamTrim(horizon=young - 1, trimmed=2, unread_by=("ledger",)) == plan
    kept = await fleet.trim_stream("orders", older_than=timedelta(hours=1))
    assert StreamTrim(horizon=first, trimmed=1, unread_by=()) == kept
    cutoff = at(clock.now() - 3600)
    assert 1 == (await fleet.trim_stream("orders", older_than=cutoff, keep_unread=False)).trimmed
    assert [young] == [event.offset for event in await desk.stream.read_since(0, 9)]
    assert 3 == (await fleet.trim_stream("other", older_than=0)).trimmed
    for wrong in (-1, "soon", None, True, float("nan")):
        with pytest.raises(InvalidArgument, match="older_than must be a duration"):
            await fleet.trim_stream("orders", older_than=wrong)


@in_memory
async def test_an_engine_without_the_methods_says_so(desk, fleet, monkeypatch):
    """Moves, removals and trims by age raise `NotSupported`, and the lag is estimated."""
    for name in (*OPTIONAL_GROUPS["stream control"], *OPTIONAL_GROUPS["many streams"]):
        monkeypatch.setattr(SqlSession, name, getattr(Session, name))
    first, *_ = await desk.publish(1, 2, 3)
    await desk.stream.save_offset("ledger", first)
    await desk.stream.save_offset("ahead", 999)
    for action in (
        fleet.move_consumer(*NAMES, "start"),
        fleet.remove_consumer(*NAMES),
        fleet.trim_stream("orders", older_than=0),
    ):
        with pytest.raises(NotSupported, match="upgrade the engine"):
            await action
    await desk.reaches(offset=first, lag=3, lag_is_exact=False)


async def test_releasing_a_lock_needs_its_token(store, fleet):
    """A release frees the lock once, and never that of a later holder."""
    gone = await store.try_lock("import", "gone", 3600)
    assert await fleet.release_lock("import", gone.token)
    later = await store.try_lock("import", "next", 3600)
    assert not await fleet.release_lock("import", gone.token)
    assert (False, True) == (await gone.renew(60), await later.renew(60))
