"""The SQL claim operation: order, claim expiry, and expired or exhausted jobs."""

import pytest
from connection_driver import run_on

from alkstore_core import JobState
from alkstore_core.spi import Claim
from alkstore_core.sql.ops import claims, queues, transfer

FOREVER = 2**63 - 1


def ids(jobs):
    """The ids of jobs, in order."""
    return [job.id for job in jobs]


def states(db):
    """Return the number of job rows in each state."""
    return dict(db.rows("SELECT state, count(*) FROM __alkstore_jobs GROUP BY state"))


@pytest.fixture
def small_chunks(monkeypatch):
    """Make a claim process three rows per chunk."""
    monkeypatch.setattr(claims, "CHUNK", 3)


def test_jobs_are_claimed_by_priority_then_run_time_then_id(db, put, take):
    """A queue has several ready jobs. Those with a higher priority are claimed first. Within one
    priority, the job with the earlier `run_at` goes first, and then the one with the lower id.
    """
    low = put(priority=-5)
    late = put(run_at=900)
    early = put(run_at=100)
    high = put(b"1", b"2", priority=9)
    least = put(priority=-(2**63))
    assert [*high, *early] == ids(take(3))
    assert [*late, *low, *least] == ids(take(10))


def test_a_claim_records_the_attempt_worker_and_expiry(db, put, take):
    """Claiming a job counts an attempt, stores the worker id and sets the claim to expire one
    visibility timeout from now.
    """
    (job_id,) = put(visibility_timeout_s=60)
    db.now = 1_050
    (job,) = take(worker="me")
    assert (job_id, JobState.PROCESSING, 1, "me", 1_050, 1_110) == (
        job.id,
        job.state,
        job.attempts,
        job.worker_id,
        job.claimed_at,
        job.claim_expires_at,
    )
    assert job == db(queues.get_job, "q", job_id)
    assert [] == take()


@pytest.mark.parametrize("count", [1, 2])
def test_a_claim_expiry_is_clamped_to_64_bits(db, put, take, count):
    """A job with a visibility timeout of 2**63-1 seconds is claimed. Adding that to the current
    time would overflow 64 bits, so the claim's expiry time is stored as 2**63-1.
    """
    put(*[b"1"] * count, visibility_timeout_s=FOREVER)
    assert [FOREVER] * count == [job.claim_expires_at for job in take()]
    assert {("integer",)} == set(db.rows("SELECT typeof(claim_expires_at) FROM __alkstore_jobs"))


def test_a_claim_takes_from_its_queue_only(db, put, take):
    """One queue is empty, and another has a ready job. A request to claim jobs from the empty queue
    returns nothing.
    """
    put(queue="other")
    assert [] == take()


def test_a_delayed_job_is_claimable_from_its_run_time(db, put, take):
    """A job with a delay of 10 seconds cannot be claimed after 9 seconds. After 10 seconds it can,
    and is claimed ahead of a ready job that has a lower priority.
    """
    delayed = put(delay=10, priority=1)
    plain = put()
    db.now = 1_009
    assert plain == ids(take())
    db.now = 1_010
    more = put()
    assert [*delayed, *more] == ids(take())


def test_a_claim_expires_after_its_last_second(db, put, take):
    """A worker's claim on a job expires at second T. At T, a second worker still cannot claim the
    job. At T+1 it can, and that counts as attempt 2.
    """
    put()
    take(worker="first")
    db.now = 1_300
    assert [] == take(worker="second")
    db.now = 1_301
    (job,) = take(worker="second")
    assert (2, "second", 1_301, 1_601) == (
        job.attempts,
        job.worker_id,
        job.claimed_at,
        job.claim_expires_at,
    )


def test_a_job_whose_claim_expired_keeps_its_place_in_the_order(db, put, take):
    """A job is claimed, and a second job with a later `run_at` is enqueued. The claim on the first
    job then expires. The next request to claim jobs returns the first job ahead of the second.
    """
    first = put(run_at=10)
    take()
    second = put(run_at=20)
    db.now = 1_301
    assert [*first, *second] == ids(take())


def test_an_expired_claim_without_attempts_left_is_dead_lettered(db, put, take):
    """A worker's claim expires during a job's last attempt. The next request to claim from the
    queue returns a different job, and marks the first job as dead with the error "max attempts
    exceeded".
    """
    exhausted = put(max_attempts=1, priority=-1)
    take()
    plain = put()
    db.now = 1_301
    assert plain == ids(take(1))
    job = db(queues.get_job, "q", exhausted[0])
    assert (JobState.DEAD, "max attempts exceeded", 1_301, 1, "w") == (
        job.state,
        job.last_error,
        job.died_at,
        job.attempts,
        job.worker_id,
    )


def test_expired_jobs_are_never_claimed(db, put, take):
    """Three jobs are past their `expires` time: one was ready, one was delayed, and one was running
    until its claim expired. A request to claim jobs returns none of them, and marks all three as
    expired.
    """
    put(expires=10)
    put(delay=5, expires=10)
    put(priority=9, expires=10)
    take(1)
    db.now = 1_301
    plain = put()
    assert plain == ids(take())
    assert {"expired": 3, "processing": 1} == states(db)
    assert JobState.PENDING is db(queues.get_job, "q", 1).state


def test_a_job_expires_in_the_second_of_its_expiry(db, put, take):
    """A job's `expires_at` is second T. The job can be claimed at T-1, but not at T."""
    put(expires=10)
    db.now = 1_010
    assert [] == take()
    put(expires=1)
    assert 1 == len(take())


def test_an_expired_job_without_attempts_left_is_marked_expired_not_dead(db, put, take):
    """A worker's claim expires during a job's last attempt, which would normally make the job dead.
    The job is also past its own `expires` deadline, so the next request to claim jobs marks it as
    expired instead, and does not return it.
    """
    put(max_attempts=1, expires=10)
    take()
    db.now = 1_301
    assert [] == take()
    assert {"expired": 1} == states(db)


def test_a_pending_job_without_attempts_left_is_dead_lettered_by_a_claim(db, put, take):
    """Two jobs are pending although they have no attempts left, as can happen after an import. Two
    ordinary jobs wait behind them. A request to claim jobs marks the two without attempts as dead,
    and returns the two ordinary ones.
    """
    put(b"1", b"2", max_attempts=1)
    take()
    records = [
        record._replace(fields={**record.fields, "state": "pending"})
        for record in db(transfer.dump, "jobs", None, 10)
    ]
    db.connection.exec_driver_sql("DELETE FROM __alkstore_jobs")
    loaded = db(transfer.load, "jobs", records)
    plain = put(b"1", b"2", priority=-1)
    assert plain == ids(take(2))
    assert [(JobState.DEAD, 1, "max attempts exceeded")] * 2 == [
        (job.state, job.attempts, job.last_error)
        for job in (db(queues.get_job, "q", job_id) for job_id in loaded)
    ]


def test_priority_order_holds_when_more_jobs_come_due_than_fit_a_chunk(db, put, take, small_chunks):
    """Ten delayed jobs with different priorities come due at once. Before they can be claimed, they
    are marked as ready in chunks, here of three rows. The ten jobs are still claimed strictly from
    highest priority to lowest.
    """
    for priority in (1, 5, 2, 9, 3, 7, 4, 8, 6, 0):
        put(delay=10 - priority, priority=priority)
    db.now = 2_000
    assert [9, 8] == [job.priority for job in take(2)]
    assert [7, 6, 5] == [job.priority for job in take(3)]
    assert [4, 3, 2, 1, 0] == [job.priority for job in take(10)]


def test_priority_order_holds_when_more_claims_expire_than_fit_a_chunk(db, put, take, small_chunks):
    """Jobs whose claims have expired are made ready again in chunks, here of three rows. When ten
    claims expire at once, their jobs are still claimed again in priority order.
    """
    for priority in (1, 5, 2, 9, 3, 7, 4, 8, 6, 0):
        put(priority=priority, visibility_timeout_s=100 + priority)
    take(10)
    db.now = 2_000
    assert [9, 8] == [job.priority for job in take(2)]
    assert [7, 6, 5] == [job.priority for job in take(3)]
    assert [4, 3, 2, 1, 0] == [job.priority for job in take(10)]


def test_a_claim_finds_work_behind_any_number_of_expired_jobs(db, put, take, small_chunks):
    """Twenty jobs that are past their `expires` time have a higher priority than two jobs that can
    still run. Claiming sets expired jobs aside in chunks, here of three rows. A single request to
    claim jobs still returns both runnable jobs.
    """
    put(*[b"1"] * 10, priority=9, expires=1)
    put(*[b"1"] * 10, priority=9, delay=1, expires=2)
    plain = put()
    late = put(delay=5)
    db.now = 1_500
    assert [*plain, *late] == ids(take(5))


def test_a_claim_finds_a_runnable_job_behind_jobs_without_attempts_left(
    db, put, take, small_chunks
):
    """Eleven jobs are claimed, and all the claims expire. Only the last job has attempts left. A
    request to claim one job returns that job, even though claiming examines rows in chunks, here of
    three. The other ten jobs end up dead.
    """
    put(*[b"1"] * 10, max_attempts=1, visibility_timeout_s=1)
    good = put(visibility_timeout_s=2)
    take(11)
    db.now = 2_000
    assert good == ids(take(1))
    while states(db).get("processing", 0) > 1:
        assert [] == take(1)
    assert [(10,)] == db.rows("SELECT count(*) FROM __alkstore_dead_jobs")


def test_a_batch_larger_than_a_chunk_is_filled(db, put, take, small_chunks):
    """Twenty delayed jobs come due at once. Before they can be claimed, they are marked as ready in
    chunks, here of three rows. A single request to claim 15 jobs still returns 15.
    """
    put(*[b"1"] * 20, delay=5)
    db.now = 1_005
    assert list(range(1, 16)) == ids(take(15))


def test_delayed_jobs_add_no_statements_to_a_claim(db, put, take):
    """A queue has one ready job and 50 delayed jobs that are not yet due. Claiming the ready job
    takes only three SQL statements: one checks whether any job has come due or expired, one selects
    the job, and one marks it as claimed.
    """
    put(*[b"1"] * 50, delay=500, priority=9)
    put()
    statements = []
    generator = claims.claim("q", "w", 1)

    def counted():
        value = None
        while True:
            try:
                statement, given = generator.send(value)
            except StopIteration as stop:
                return stop.value
            statements.append(statement)
            value = yield statement, given

    assert 1 == len(run_on(db.connection, lambda: db.now, counted))
    assert [claims.PROBE, claims.BEST, claims.CLAIM] == statements


def test_an_expired_claim_cannot_ack_a_reclaimed_job(db, put, take):
    """A worker's claim on a job expires, and the same worker claims the job again. An `ack` with
    the first claim does nothing, and an `ack` with the second deletes the job.
    """
    put()
    (old,) = take(worker="me")
    db.now = 1_301
    (new,) = take(worker="me")
    assert 0 == db(queues.ack, "q", [Claim(old.id, old.attempts)])
    assert 1 == db(queues.ack, "q", [Claim(new.id, new.attempts)])


@pytest.mark.parametrize(
    ("column", "stored", "read"),
    [
        ("max_attempts", "'x'", None),
        ("visibility_timeout_s", "'long'", 0),
        ("visibility_timeout_s", "x'00'", 0),
        ("backoff_base_s", "'x'", 0),
        ("backoff_base_s", "0.5", 1),
        ("backoff_base_s", "9e999", 0),
    ],
)
def test_a_row_with_a_non_integer_column_does_not_block_the_queue(
    db, put, take, column, stored, read
):
    """A queue has two jobs, and a manual UPDATE puts text, a blob or a float into an integer column
    of the first. Claiming from the queue does not fail, and still returns the second job.
    """
    odd, good = put(b"1", b"2")
    db.rows(f"UPDATE __alkstore_jobs SET {column} = {stored} WHERE id = {odd} RETURNING id")

    found = {job.id: job for job in take()}

    assert good in found
    assert read == (getattr(found[odd], column) if odd in found else None)
