"""The SQL `dump` and `load` operations, which copy rows between databases."""

import pytest

from alkstore_core import JobState
from alkstore_core.spi import Claim, Entry, Record, ScheduleEntry
from alkstore_core.sql.ops import dead_letters, inspection, queues, schedules, streams, transfer


def test_jobs_keep_their_fields(db, put, take):
    """Three jobs are exported with `dump` and imported again with `load`. Each copy has the same
    fields as its original, except for a new id. The new ids are in the same order as the old ones.
    """
    put('"😀\\u0000"'.encode(), headers='{"a":"b"}', expires=500, dead_letter_retention_s=9)
    put(delay=50)
    put(expires=1, delay=1)
    take(1, "me")
    db.now = 1_001
    assert [] == take()
    records = db(transfer.dump, "jobs", None, 10)
    assert [(1,), (2,), (3,)] == [record.position for record in records]
    assert ["processing", "pending", "pending"] == [r.fields["state"] for r in records]
    originals = [db(queues.get_job, "q", job_id) for job_id in (1, 2, 3)]
    loaded = db(transfer.load, "jobs", records)
    assert [4, 5, 6] == loaded
    for original, job_id in zip(originals, loaded, strict=True):
        copy = db(queues.get_job, "q", job_id)
        assert [getattr(original, name) for name in original.__slots__ if name != "id"] == [
            getattr(copy, name) for name in copy.__slots__ if name != "id"
        ]


def test_a_job_that_came_due_since_its_dump_is_loaded_as_ready(db, put):
    """Two delayed jobs are exported with `dump`. By the time they are imported with `load`, only
    one has come due. That job is stored as ready, and the other as delayed.
    """
    put(delay=50)
    put(delay=500)
    records = db(transfer.dump, "jobs", None, 10)
    db.now = 1_100
    db(transfer.load, "jobs", records)
    found = db.rows("SELECT state FROM __alkstore_jobs WHERE id > 2 ORDER BY id")
    assert [("ready",), ("delayed",)] == found


def test_a_claimed_job_without_a_claim_expiry_is_loaded_as_pending(db, put, take):
    """A claimed job is exported with `dump`, and its `claim_expires_at` is removed from the
    exported row. `load` imports the job as pending, since such a claim could never expire.
    """
    put()
    take()
    (record,) = db(transfer.dump, "jobs", None, 10)
    fields = {**record.fields, "claim_expires_at": None}
    (job_id,) = db(transfer.load, "jobs", [Record((), fields)])
    assert JobState.PENDING is db(queues.get_job, "q", job_id).state


def test_loaded_dead_jobs_get_new_unique_ids(db, put, take):
    """A dead job is exported with `dump` and imported again with `load`. The copy keeps the
    original's error and time of death, but gets a new id. A job that is enqueued afterwards does
    not reuse that id.
    """
    put(dead_letter_retention_s=60)
    take()
    db(dead_letters.bury, "q", Claim(1, 1), "boom")
    records = db(transfer.dump, "dead_jobs", None, 10)
    db.now = 1_050
    assert [2, 3] == db(transfer.load, "dead_jobs", records * 2)
    assert [4] == put()
    job = db(queues.get_job, "q", 3)
    assert (JobState.DEAD, "boom", 1_000, 1) == (
        job.state,
        job.last_error,
        job.died_at,
        job.attempts,
    )
    db.now = 1_061
    assert 3 == db(dead_letters.purge_retired, "q", 10)
    assert ["q"] == db(inspection.names, "queue")


def test_events_and_saved_offsets_survive_dump_and_load(db):
    """A stream's events are exported with `dump` and imported again with `load`. The copies have
    the same contents, and new offsets. A consumer's saved offset that is exported and imported in
    the same way keeps its value.
    """
    db(streams.append, "s", [Entry(b"1", "k", '{"a":"b"}'), Entry(b"2")])
    db(streams.save_offset, "s", "c", 1)
    db(streams.save_offset, "s", "d", 2)
    assert [3, 4] == db(transfer.load, "events", db(transfer.dump, "events", None, 10))
    first, _, third, _ = db(streams.read, "s", 0, 10)
    assert ("k", b"1", {"a": "b"}, first.created_at) == (
        third.key,
        third.payload,
        third.headers,
        third.created_at,
    )
    records = db(transfer.dump, "consumers", ("s", "c"), 10)
    assert [Record(("s", "d"), {"stream": "s", "consumer": "d", "offset": 2})] == records
    db.connection.exec_driver_sql("DELETE FROM __alkstore_consumers")
    assert [] == db(transfer.load, "consumers", records)
    assert 2 == db(streams.get_offset, "s", "d")


def test_a_loaded_schedule_keeps_its_next_run_time(db):
    """A schedule is exported with `dump`, and its next run is then moved to a later time. Importing
    the exported row with `load` overwrites the stored schedule, and restores the earlier run time.
    """
    stored = db(
        schedules.put_schedule,
        ScheduleEntry("n", "@every 60s", 60, "q", b"1", 1, 2, 3, '{"a":"b"}'),
    )
    records = db(transfer.dump, "schedules", None, 10)
    db(schedules.advance, "n", 1_060, 1_120)
    assert [] == db(transfer.load, "schedules", records)
    assert [stored] == db(schedules.list_schedules)


@pytest.mark.parametrize("kind", ["jobs", "dead_jobs", "events", "consumers", "schedules"])
def test_an_empty_table_dumps_and_loads_nothing(db, kind):
    """`dump` exports a table's rows, and `load` imports rows and returns their new ids. Exporting
    an empty table returns an empty list, and so does importing no rows.
    """
    assert [] == db(transfer.dump, kind, None, 10)
    assert [] == db(transfer.load, kind, [])


def test_dumps_come_in_pages(db, put):
    """`dump` exports stored jobs a page at a time. With five jobs and a limit of 3, it returns the
    first three. A second call, told to start after the third job, returns the other two.
    """
    put(*[b"1"] * 5)
    first = db(transfer.dump, "jobs", None, 3)
    rest = db(transfer.dump, "jobs", first[-1].position, 3)
    assert [[(1,), (2,), (3,)], [(4,), (5,)]] == [
        [record.position for record in page] for page in (first, rest)
    ]
