"""SQL operations on dead jobs: dead-lettering, sweeping, listing, redriving and purging."""

import pytest

from alkstore_core import JobState
from alkstore_core.spi import Claim
from alkstore_core.sql.ops import dead_letters, queues

FOREVER = 2**63 - 1


@pytest.fixture
def kill(db, put, take):
    """Return a function that inserts, claims and dead-letters a job, and returns its id."""

    def run(error="boom", **options):
        (job_id,) = put(**options)
        (job,) = take()
        assert db(dead_letters.bury, "q", Claim(job.id, job.attempts), error)
        return job_id

    return run


def test_bury_moves_a_claimed_job_to_the_dead_jobs(db, kill):
    """`bury` moves a claimed job to the dead jobs' table with its fields intact, and records the
    error and the time of death.
    """
    job_id = kill("boom", priority=4, headers='{"a":"b"}', max_attempts=7)
    job = db(queues.get_job, "q", job_id)
    assert (JobState.DEAD, "boom", 1_000, 1) == (
        job.state,
        job.last_error,
        job.died_at,
        job.attempts,
    )
    assert (b"1", {"a": "b"}, 4, 1_000, 7) == (
        job.payload,
        job.headers,
        job.priority,
        job.created_at,
        job.max_attempts,
    )
    assert [] == db.rows("SELECT * FROM __alkstore_jobs")


def test_bury_requires_a_live_claim(db, put, take):
    """`bury` marks a claimed job as dead. It returns false and marks nothing if it is given the
    wrong attempt number or queue name, or if the claim has expired.
    """
    put()
    (job,) = take()
    assert not db(dead_letters.bury, "q", Claim(job.id, 2), "boom")
    assert not db(dead_letters.bury, "other", Claim(job.id, 1), "boom")
    db.now = 1_301
    assert not db(dead_letters.bury, "q", Claim(job.id, 1), "boom")
    assert [] == db.rows("SELECT * FROM __alkstore_dead_jobs")


def test_sweep_marks_expired_jobs_as_dead_in_any_state(db, put, take):
    """`sweep` marks a queue's jobs as dead once they are past their `expires` time, whether they
    were ready, delayed or claimed. Jobs that have not expired stay in the queue.
    """
    put(expires=100)
    take()
    put(expires=10)
    put(delay=5_000, expires=10)
    kept = put(), put(expires=11), put(delay=5)
    put(queue="other", expires=10)
    db.now = 1_010
    assert 2 == db(dead_letters.sweep, "q", 100)
    put(expires=1)
    db.now = 1_011
    take(1)
    db.now = 1_100
    assert 3 == db(dead_letters.sweep, "q", 100)
    assert 0 == db(dead_letters.sweep, "q", 100)
    errors = set(db.rows("SELECT last_error, state FROM __alkstore_dead_jobs"))
    assert {("expired", "dead")} == errors
    left = [id_ for (id_,) in db.rows("SELECT id FROM __alkstore_jobs WHERE queue = 'q'")]
    assert [kept[0][0], kept[2][0]] == left


def test_sweep_respects_its_limit(db, put):
    """Five jobs are past their `expires` time. Repeated calls of `sweep` with a limit of 2 mark two
    of them as dead, then two more, and then the last one.
    """
    put(*[b"1"] * 5, expires=1)
    db.now = 1_001
    assert [2, 2, 1, 0] == [db(dead_letters.sweep, "q", 2) for _ in range(4)]


def test_dead_jobs_are_deleted_after_their_retention(db, kill):
    """A job's `dead_letter_retention_s` says how long to keep it after it dies. `purge_retired`
    deletes a dead job only after that time has passed. It never deletes a job that has no such
    setting.
    """
    kill(dead_letter_retention_s=60)
    kill(dead_letter_retention_s=0)
    kill(dead_letter_retention_s=FOREVER)
    kill()
    assert 0 == db(dead_letters.purge_retired, "q", 100)
    db.now = 1_001
    assert 1 == db(dead_letters.purge_retired, "q", 100)
    db.now = 1_060
    assert 0 == db(dead_letters.purge_retired, "q", 100)
    db.now = 1_061
    assert 0 == db(dead_letters.purge_retired, "other", 100)
    assert 1 == db(dead_letters.purge_retired, "q", 100)
    db.now = FOREVER - 1
    assert 0 == db(dead_letters.purge_retired, "q", 100)


def test_purge_dead_deletes_by_time_of_death_up_to_a_limit(db, kill):
    """`purge_dead` deletes a queue's jobs that died before a given time, and at most `limit` of
    them per call. Given no time, it deletes the queue's dead jobs regardless of when they died.
    """
    for now in (1_000, 1_010, 1_020, 1_030):
        db.now = now
        kill()
    assert 0 == db(dead_letters.purge_dead, "q", 1_000, 10)
    assert 1 == db(dead_letters.purge_dead, "q", 1_020, 1)
    assert 1 == db(dead_letters.purge_dead, "q", 1_020, 10)
    assert 0 == db(dead_letters.purge_dead, "other", None, 10)
    assert 2 == db(dead_letters.purge_dead, "q", None, 10)


def test_list_dead_pages_by_id(db, kill):
    """`list_dead` returns a page of one queue's dead jobs in id order, starting after
    the given id.
    """
    ids = [kill() for _ in range(4)]
    pages = [db(dead_letters.list_dead, "q", 2, after) for after in (0, ids[1], ids[3])]
    assert [ids[:2], ids[2:], []] == [[job.id for job in page] for page in pages]
    assert [] == db(dead_letters.list_dead, "other", 10, 0)


def test_redrive_makes_a_fresh_job(db, kill, take):
    """`redrive` replaces a dead job with a new pending job that has the same payload, headers,
    priority and retry settings. The new job is due now, has used no attempts, and has no expiry
    time.
    """
    job_id = kill(
        priority=4,
        expires=500,
        headers='{"a":"b"}',
        max_attempts=7,
        visibility_timeout_s=70,
        backoff_base_s=8,
        dead_letter_retention_s=9,
    )
    db.now = 2_000
    new_id = db(dead_letters.redrive, "q", job_id)
    assert new_id > job_id
    assert None is db(queues.get_job, "q", job_id)
    job = db(queues.get_job, "q", new_id)
    assert (b"1", {"a": "b"}, 4, 7, 70, 8, 9) == (
        job.payload,
        job.headers,
        job.priority,
        job.max_attempts,
        job.visibility_timeout_s,
        job.backoff_base_s,
        job.dead_letter_retention_s,
    )
    assert (JobState.PENDING, 0, 2_000, 2_000, None) == (
        job.state,
        job.attempts,
        job.run_at,
        job.created_at,
        job.expires_at,
    )
    assert (None, None, None, None) == (
        job.last_error,
        job.worker_id,
        job.claimed_at,
        job.claim_expires_at,
    )
    assert [new_id] == [claimed.id for claimed in take()]


def test_redrive_needs_a_dead_job_of_the_queue(db, kill, put):
    """`redrive` gives a dead job new attempts. It returns `None` instead if the id is unknown, if
    the job is not dead, or if the job belongs to a different queue from the one named.
    """
    job_id = kill()
    (alive,) = put()
    assert None is db(dead_letters.redrive, "other", job_id)
    assert None is db(dead_letters.redrive, "q", alive)
    assert None is db(dead_letters.redrive, "q", 999)
    assert JobState.DEAD is db(queues.get_job, "q", job_id).state
