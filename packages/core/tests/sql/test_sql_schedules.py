"""SQL operations on schedules, including the compare-and-set that fires each run once."""

from alkstore_core import Schedule
from alkstore_core.spi import ScheduleEntry
from alkstore_core.sql.ops import schedules

FOREVER = 2**63 - 1


def entry(**changed):
    """Return an entry for a schedule that runs every minute."""
    defaults = {
        "name": "n",
        "spec": "@every 60s",
        "every": 60,
        "queue": "q",
        "payload": b"1",
        "priority": 0,
        "max_attempts": None,
        "expires": None,
        "headers": None,
    }
    return ScheduleEntry(**{**defaults, **changed})


def test_a_new_schedule_fires_one_interval_from_now(db):
    """`put_schedule` stores all of a new schedule's fields, and sets its first run to one interval
    from now.
    """
    stored = db(
        schedules.put_schedule,
        entry(payload=b'"x"', priority=3, max_attempts=4, expires=5, headers='{"a":"b"}'),
    )
    expected = Schedule(
        name="n",
        spec="@every 60s",
        queue="q",
        payload=b'"x"',
        priority=3,
        max_attempts=4,
        expires=5,
        headers={"a": "b"},
        next_fire_at=1_060,
    )
    assert expected == stored
    assert [expected] == db(schedules.list_schedules)


def test_an_update_with_the_same_interval_keeps_the_next_run_time(db):
    """A schedule is stored again under the same name, with the same interval but another queue,
    payload and options. The new values replace the old ones, and the time of its next run does not
    change.
    """
    db(schedules.put_schedule, entry(priority=3, max_attempts=4, expires=5))
    db.now = 1_030
    stored = db(schedules.put_schedule, entry(queue="r", payload=b"2", headers='{"a":"b"}'))
    assert ("r", b"2", 0, None, None, {"a": "b"}, 1_060) == (
        stored.queue,
        stored.payload,
        stored.priority,
        stored.max_attempts,
        stored.expires,
        stored.headers,
        stored.next_fire_at,
    )
    assert 1 == len(db(schedules.list_schedules))


def test_an_update_with_a_new_interval_counts_from_now(db):
    """An existing schedule is stored again with its interval changed to 5 seconds. Its next run
    moves to 5 seconds after that update.
    """
    db(schedules.put_schedule, entry())
    db.now = 1_030
    stored = db(schedules.put_schedule, entry(spec="@every 5s", every=5))
    assert ("@every 5s", 1_035) == (stored.spec, stored.next_fire_at)


def test_the_next_run_time_is_clamped_to_64_bits(db):
    """A schedule is stored with an interval of 2**63-1 seconds. Adding that to the current time
    would overflow 64 bits, so the time of its next run is stored as 2**63-1.
    """
    assert FOREVER == db(schedules.put_schedule, entry(every=FOREVER)).next_fire_at


def test_a_run_time_is_advanced_only_once(db):
    """`advance` moves a schedule's next run to a new time, but only if the stored time is the one
    that the caller expects. When the same call is made twice, the first returns true. The second
    returns false and changes nothing.
    """
    db(schedules.put_schedule, entry())
    assert db(schedules.advance, "n", 1_060, 1_120)
    assert not db(schedules.advance, "n", 1_060, 1_120)
    assert not db(schedules.advance, "m", 1_120, 1_180)
    assert [1_120] == [stored.next_fire_at for stored in db(schedules.list_schedules)]


def test_schedules_are_listed_by_name_and_can_be_deleted(db):
    """`list_schedules` sorts by name, and `delete_schedule` removes a schedule and returns whether
    it existed.
    """
    db(schedules.put_schedule, entry(name="b"))
    db(schedules.put_schedule, entry(name="a"))
    assert ["a", "b"] == [stored.name for stored in db(schedules.list_schedules)]
    assert db(schedules.delete_schedule, "a")
    assert not db(schedules.delete_schedule, "a")
    assert ["b"] == [stored.name for stored in db(schedules.list_schedules)]
