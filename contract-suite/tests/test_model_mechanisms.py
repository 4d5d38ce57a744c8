"""The reference model's streams, locks, schedules, transactions and wake-ups, by example."""

from __future__ import annotations

from alkstore_contract.model import Database, Transaction
from alkstore_contract.model.jobs import PLAIN, Job, Options
from alkstore_contract.model.locks import Locks
from alkstore_contract.model.schedules import Schedule, Schedules
from alkstore_contract.model.streams import Event, Streams
from alkstore_contract.model.wakes import Listener

NEVER = 9_223_372_036_854_775_807


def event(offset, stream="log"):
    """Return an event."""
    return Event(offset, stream, None, b"null", None, 100)


def offsets(events):
    """Return the offsets of events."""
    return [one.offset for one in events]


def streams(*numbers):
    """Return streams, one of which has events with these offsets."""
    log = Streams()
    for number in numbers:
        log.publish(event(number))
    return log


def test_read_returns_events_after_an_offset():
    """In the reference model, `read` returns a stream's events that come strictly after a given
    offset. They are in order, and no more than the requested number.
    """
    log = streams(2, 5, 9)
    log.publish(event(7, "news"))
    assert offsets(log.read("log", 2, 10)) == [5, 9]
    assert offsets(log.read("log", -1, 2)) == [2, 5]
    assert log.read("log", 9, 10) == []
    assert log.read("log", 0, -1) == []


def test_positions_only_go_forward():
    """In the reference model, a stream consumer's position starts at 0. After offset 5 has been
    saved, saving offset 2 leaves the position at 5.
    """
    log = streams(2, 5)
    log.save("log", "eve", -3)
    assert (log.position("log", "eve"), log.consumers("log")) == (0, {})
    log.save("log", "eve", 5)
    log.save("log", "eve", 2)
    assert (log.position("log", "eve"), log.position("news", "eve")) == (5, 0)
    assert log.consumers("log") == {"eve": 5}


def test_trim_includes_the_given_offset():
    """In the reference model, `trim` deletes a stream's events up to and including the given
    offset. The stream's highest offset is remembered even after every event is deleted.
    """
    log = streams(2, 5, 9)
    assert log.trim("log", 1) == 0
    assert log.trim("log", 5) == 2
    assert log.bounds("log") == (9, 9, 1)
    assert log.trim("log", 9) == 1
    assert (log.bounds("log"), log.highest["log"]) == ((0, 0, 0), 9)
    assert log.names() == set()


def test_a_lease_lives_through_its_deadline():
    """In the reference model, a lock is still held in the last second of its lease. A second
    later the lock is free, and its former holder can neither renew nor release it.
    """
    locks = Locks()
    locks.take(100, "door", "kim", 10, 1)
    assert locks.holder(110, "door").owner == "kim"
    assert locks.renew(110, "door", 1, 5)
    assert locks.live(115) != {}
    assert locks.holder(116, "door") is None
    assert not locks.renew(116, "door", 1, 5)
    assert not locks.release(116, "door", 1)
    locks.take(116, "door", "kim", NEVER, 2)
    assert locks.leases["door"].until == NEVER
    assert not locks.release(117, "door", 1)
    assert locks.release(117, "door", 2)
    assert locks.live(117) == {}


def schedule(spec="@every 10s", every=10, queue="work"):
    """Return a schedule, not put yet."""
    return Schedule("tick", spec, every, queue, b"null", Options(), 0)


def test_an_unchanged_interval_keeps_the_next_run_time():
    """In the reference model, a schedule is saved again under the same name. With the same interval
    it keeps its next run time. With a different interval, the next run is one new interval from
    now.
    """
    table = Schedules()
    assert table.put(100, schedule()).next_fire_at == 110
    again = table.put(105, schedule(queue="mail"))
    assert (again.next_fire_at, again.queue) == (110, "mail")
    assert table.put(105, schedule("@every 20s", 20)).next_fire_at == 125
    assert table.remove("tick")
    assert not table.remove("tick")


def test_tick_fires_every_due_run():
    """In the reference model, `tick` fires a schedule once for each run time that has come due
    since the previous tick. The schedule's next run time is then in the future.
    """
    table = Schedules()
    table.put(100, schedule())
    assert table.tick(109) == []
    assert [count for _, count in table.tick(110)] == [1]
    assert table.tick(110) == []
    assert [count for _, count in table.tick(149)] == [3]
    assert table.all["tick"].next_fire_at == 150


def test_tick_catches_up_at_most_64_runs():
    """In the reference model, a schedule has missed 65 runs. `tick`, which fires the runs that are
    due, fires only 64 of them, and moves the schedule's next run time into the future.
    """
    table = Schedules()
    table.put(100, schedule())
    assert [count for _, count in table.tick(740)] == [64]
    table.put(740, schedule())
    assert [count for _, count in table.tick(740 + 650)] == [64]
    assert table.all["tick"].next_fire_at == 1400
    table.put(0, schedule("@every 9223372036854775807s", NEVER))
    assert table.all["tick"].next_fire_at == NEVER
    assert table.tick(NEVER) == []


def test_a_transactions_changes_are_private_until_commit():
    """In the reference model, a transaction enqueues a job and publishes an event. The
    transaction sees both at once, but they reach the database only when it commits.
    """
    database, wants = Database(), Transaction()
    wants.enqueue(Job.enqueued(100, 1, "work", b"null", Options(), PLAIN))
    wants.publish(event(3))
    wants.save("log", "eve", 3)
    wants.notify("bell")
    seen = wants.seen(database)
    assert seen.queues.get("work", 1) is not None
    assert offsets(seen.streams.read("log", 0, 9)) == [3]
    assert seen.streams.position("log", "eve") == 3
    assert database.queues.live == {}
    assert database.streams.names() == set()
    assert ([job.id for job in wants.jobs], wants.channels) == ([1], ["bell"])
    wants.commit(database)
    assert database.queues.get("work", 1) is not None
    assert database.streams.names() == {"log"}


def test_a_transaction_sees_concurrent_commits():
    """In the reference model, a transaction is open while another writer publishes an event and
    advances a stream consumer's offset to 5. The transaction can read that event. It commits offset
    3 for the same consumer, but the offset stays at 5, because offsets never go back.
    """
    database, wants = Database(), Transaction()
    wants.save("log", "eve", 3)
    database.streams.publish(event(7))
    database.streams.save("log", "eve", 5)
    assert offsets(wants.seen(database).streams.read("log", 0, 9)) == [7]
    wants.commit(database)
    assert database.streams.position("log", "eve") == 5


def test_a_copy_is_independent():
    """The reference model's database is copied. Changing the copy's streams, locks, schedules
    and queues leaves the original unchanged.
    """
    database = Database()
    database.streams.publish(event(1))
    copy = database.copy()
    copy.streams.trim("log", 1)
    copy.locks.take(100, "door", "kim", 1, 1)
    copy.schedules.put(100, schedule())
    copy.queues.enqueue(Job.enqueued(100, 1, "work", b"null", Options(), PLAIN))
    assert offsets(database.streams.read("log", 0, 9)) == [1]
    assert (database.locks.leases, database.schedules.all, database.queues.live) == ({}, {}, {})


def test_notifications_coalesce_into_one_wake():
    """In the reference model, a channel is notified twice. Its listener must be woken once, and a
    second wake is allowed but not required.
    """
    listener = Listener("bell", None)
    assert (listener.owed(100, {}), listener.possible) == (False, False)
    listener.notified()
    listener.notified()
    assert listener.owed(100, {})
    listener.woke()
    assert (listener.owed(100, {}), listener.possible) == (False, True)


def test_a_queue_listener_is_owed_a_wake_only_for_claimable_jobs():
    """In the reference model, a listener on a queue must be woken when a job is ready. No wake is
    required if the only jobs are delayed or already claimed.
    """
    listener = Listener(None, "work")
    ready = Job.enqueued(100, 1, "work", b"null", Options(), PLAIN)
    late = Job.enqueued(100, 2, "work", b"null", Options(delay=5), PLAIN)
    listener.told_of(100, [late])
    assert not listener.owed(100, {2: late})
    assert listener.possible
    listener.told_of(100, [ready, late])
    assert listener.owed(100, {1: ready, 2: late})
    assert not listener.owed(100, {1: ready.claimed(100, "ann"), 2: late})
    assert not listener.owed(100, {2: late})
