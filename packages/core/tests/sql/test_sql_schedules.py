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


def test_an_update_with_the_same_spec_keeps_the_next_run_time(db):
    """Storing a schedule again with the same spec replaces its queue, payload and options, but
    keeps `next_fire_at`.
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


def test_an_update_with_a_new_spec_counts_from_now(db):
    """Storing a schedule again with a different spec sets its next run to one new interval from
    now.
    """
    db(schedules.put_schedule, entry())
    db.now = 1_030
    stored = db(schedules.put_schedule, entry(spec="@every 5s", every=5))
    assert ("@every 5s", 1_035) == (stored.spec, stored.next_fire_at)


def test_the_next_run_time_is_clamped_to_64_bits(db):
    """With an interval of 2**63-1 seconds, `next_fire_at` is stored as that integer instead of
    overflowing.
    """
    assert FOREVER == db(schedules.put_schedule, entry(every=FOREVER)).next_fire_at


def test_a_run_time_is_advanced_only_once(db):
    """`advance` moves a schedule's next run from an expected time to a new one. A second call that
    expects the same old time returns false, and so does a call for an unknown schedule.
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
