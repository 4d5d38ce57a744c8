"""SQL operations on live jobs: insert, ack, extend, requeue, release and delete."""

import pytest

from alkstore_core import JobState
from alkstore_core.spi import Claim
from alkstore_core.sql.ops import queues

FOREVER = 2**63 - 1


def claim_of(job):
    """Return the claim that a claimed job is under."""
    return Claim(job.id, job.attempts)


def test_a_new_job_is_pending_with_its_fields(db, put):
    """A job is inserted without a delay. Reading it back shows a pending, unclaimed job that is due
    now, with the payload and options that it was inserted with.
    """
    (job_id,) = put(b'{"n":1}', priority=7, headers='{"a":"b"}', dead_letter_retention_s=60)
    job = db(queues.get_job, "q", job_id)
    assert (b'{"n":1}', {"a": "b"}, JobState.PENDING) == (job.payload, job.headers, job.state)
    assert (7, 1_000, 1_000, None) == (job.priority, job.run_at, job.created_at, job.expires_at)
    assert (0, 3, 300, 5, 60) == (
        job.attempts,
        job.max_attempts,
        job.visibility_timeout_s,
        job.backoff_base_s,
        job.dead_letter_retention_s,
    )
    assert (None, None, None, None, None) == (
        job.worker_id,
        job.claimed_at,
        job.claim_expires_at,
        job.last_error,
        job.died_at,
    )


@pytest.mark.parametrize("payloads", [(b"1",), (b"1", b"2")], ids=["one", "many"])
@pytest.mark.parametrize(
    ("options", "run_at", "expires_at", "stored"),
    [
        ({"delay": 5}, 1_005, None, "delayed"),
        ({"delay": 0}, 1_000, None, "ready"),
        ({"delay": -5}, 995, None, "ready"),
        ({"delay": FOREVER}, FOREVER, None, "delayed"),
        ({"delay": FOREVER - 1_000}, FOREVER, None, "delayed"),
        ({"delay": FOREVER - 1_001}, FOREVER - 1, None, "delayed"),
        ({"delay": -(2**63)}, -(2**63) + 1_000, None, "ready"),
        ({"run_at": 1_001}, 1_001, None, "delayed"),
        ({"run_at": 1_000}, 1_000, None, "ready"),
        ({"run_at": -(2**63)}, -(2**63), None, "ready"),
        ({"run_at": FOREVER}, FOREVER, None, "delayed"),
        ({"expires": 9}, 1_000, 1_009, "ready"),
        ({"expires": -9}, 1_000, 991, "ready"),
        ({"expires": FOREVER}, 1_000, FOREVER, "ready"),
        ({"delay": 5, "expires": 9}, 1_005, 1_009, "delayed"),
    ],
)
def test_delay_and_expires_are_stored_as_absolute_times(
    db, put, payloads, options, run_at, expires_at, stored
):
    """A job's `delay` and `expires` are given in seconds from now, and stored as absolute times.
    For example, a job that is inserted at second 1,000 with `delay=5` is stored to run at 1,005. A
    time that is too large for 64 bits is stored as 2**63-1.
    """
    put(*payloads, **options)
    expected = (run_at, "integer", expires_at, stored)
    found = db.rows(
        "SELECT run_at, typeof(run_at), expires_at, state FROM __alkstore_jobs ORDER BY id"
    )
    assert [expected] * len(payloads) == found


def test_ids_come_in_input_order_and_are_never_given_twice(db, put):
    """Inserting a batch of jobs returns their ids in the same order as their payloads. After every
    row of the jobs table is deleted, new jobs still get higher ids than the deleted ones had.
    """
    payloads = [b"%d" % number for number in range(1_000)]
    ids = put(*payloads)
    assert payloads == [db(queues.get_job, "q", job_id).payload for job_id in ids]
    db.connection.exec_driver_sql("DELETE FROM __alkstore_jobs")
    assert put()[0] > ids[-1]
    assert put(b"1", b"2")[0] > ids[-1] + 1


def test_nothing_is_stored_for_no_payloads(db, spec):
    """`insert_jobs` with an empty list of payloads returns an empty list of ids."""
    assert [] == db(queues.insert_jobs, "q", [], spec())


@pytest.mark.parametrize(
    "payload",
    [
        b'"\\u0000"',
        b'"\\"\\\\\\/\\b\\f\\n\\r\\t"',
        '"😀 ü \u2028 \x7f"'.encode(),
        b'"\\ud83d\\ude00"',
        b'{"$":[1,2.50,1e5,"$[0]"]}',
        b"123456789012345678901234567890",
        b'""',
    ],
)
def test_a_payload_is_read_back_byte_for_byte(db, put, payload):
    """Jobs are inserted, singly and in a batch, with payloads such as JSON escapes or very large
    numbers. Reading each job back returns exactly the bytes that were inserted.
    """
    ids = [*put(payload), *put(payload, payload)]
    assert [payload] * 3 == [db(queues.get_job, "q", job_id).payload for job_id in ids]
    assert {("blob",)} == set(db.rows("SELECT typeof(payload) FROM __alkstore_jobs"))


@pytest.mark.parametrize("others", [0, 2], ids=["one", "many"])
def test_ack_requires_a_live_claim(db, put, take, others):
    """`ack` completes a claimed job by deleting it. It works up to and including the second in
    which the claim expires, but not later. It does nothing if given the wrong queue or attempt
    number, or if the job was already acked.
    """
    put(*[b"1"] * (1 + others))
    claims = [claim_of(job) for job in take()]
    stale = [Claim(claim.id, claim.attempt + 1) for claim in claims]
    assert 0 == db(queues.ack, "q", stale)
    assert 0 == db(queues.ack, "other", claims)
    db.now = 1_301
    assert 0 == db(queues.ack, "q", claims)
    db.now = 1_300
    assert 1 + others == db(queues.ack, "q", claims)
    assert 0 == db(queues.ack, "q", claims)


def test_ack_counts_each_job_once(db, put, take):
    """One `ack` call is given two valid claims, a duplicate of one of them, an unknown job id, and
    a claim with the wrong attempt number. It deletes only the two validly claimed jobs, and returns
    2.
    """
    put(b"1", b"2", b"3")
    first, second, third = [claim_of(job) for job in take()]
    batch = [first, first, Claim(999, 1), Claim(third.id, 2), second]
    assert 2 == db(queues.ack, "q", batch)
    assert [(third.id,)] == db.rows("SELECT id FROM __alkstore_jobs")


@pytest.mark.parametrize("again", [[1], [0, 2], [0, 1, 2]])
def test_a_batch_ack_skips_jobs_that_were_claimed_again(db, put, take, again):
    """Three jobs are claimed. Some are then put back and claimed again, which makes their original
    claims invalid. An `ack` of all three original claims deletes only the jobs that were not
    claimed again. An `ack` of the newer claims deletes the rest.
    """
    put(b"1", b"2", b"3")
    claims = [claim_of(job) for job in take()]
    for index in again:
        assert db(queues.requeue, "q", claims[index], 0, None)
    newer = {job.id: claim_of(job) for job in take()}
    assert 3 - len(again) == db(queues.ack, "q", claims)
    assert len(again) == db(queues.ack, "q", [newer.get(claim.id, claim) for claim in claims])


@pytest.mark.slow
def test_40000_claims_can_be_acked_in_one_call(db, put, take):
    """One `ack` call with 40,000 claims deletes all of their jobs."""
    put(*[b"1"] * 40_000)
    assert 40_000 == db(queues.ack, "q", [claim_of(job) for job in take(40_000)])


def test_ack_ids_requires_a_live_claim_of_that_worker(db, put, take):
    """`ack_ids` is given a queue, a list of job ids and a worker id. It deletes a listed job only
    if the job is in that queue and that worker holds an unexpired claim on it.
    """
    put(b"1", b"2", b"3")
    (mine,) = take(1, "me")
    (theirs,) = take(1, "they")
    ids = [mine.id, mine.id, theirs.id, theirs.id + 1, 999]
    assert 0 == db(queues.ack_ids, "other", ids, "me")
    db.now = 1_301
    assert 0 == db(queues.ack_ids, "q", ids, "me")
    db.now = 1_300
    assert 1 == db(queues.ack_ids, "q", ids, "me")
    assert [(theirs.id,), (theirs.id + 1,)] == db.rows("SELECT id FROM __alkstore_jobs")


@pytest.mark.parametrize("others", [0, 2], ids=["one", "many"])
def test_extend_counts_from_now(db, put, take, others):
    """`extend` sets a claim on a job to expire a given number of seconds after the call. A claim
    that has already expired is left unchanged.
    """
    ids = put(*[b"1"] * (1 + others))
    claims = [claim_of(job) for job in take()]
    db.now = 1_300
    assert ids == db(queues.extend, "q", claims, 10)
    assert 1_310 == db(queues.get_job, "q", ids[0]).claim_expires_at
    assert ids == db(queues.extend, "q", claims, FOREVER)
    assert FOREVER == db(queues.get_job, "q", ids[0]).claim_expires_at
    assert ids == db(queues.extend, "q", claims, 1)
    db.now = 1_302
    assert [] == db(queues.extend, "q", claims, 10)
    assert 1_301 == db(queues.get_job, "q", ids[0]).claim_expires_at


def test_requeue_makes_a_job_pending_after_a_delay(db, put, take):
    """`requeue` is called on a claimed job with an error text and a delay of 30 seconds. The job
    becomes pending with that error, and can be claimed again after 30 seconds. Its attempt count
    and its `expires` time are unchanged.
    """
    put(expires=9_000)
    (job,) = take()
    db.now = 1_010
    assert db(queues.requeue, "q", claim_of(job), 30, "boom")
    job = db(queues.get_job, "q", job.id)
    assert (JobState.PENDING, 1_040, 1, "boom") == (
        job.state,
        job.run_at,
        job.attempts,
        job.last_error,
    )
    assert (10_000, None, None, None) == (
        job.expires_at,
        job.worker_id,
        job.claimed_at,
        job.claim_expires_at,
    )
    assert [] == take()
    db.now = 1_040
    assert [2] == [job.attempts for job in take()]


@pytest.mark.parametrize("delay", [0, -(2**63)])
def test_requeue_without_delay_is_claimable_at_once(db, put, take, delay):
    """A job that is requeued with a delay of 0 or less is returned by the next claim."""
    put()
    (job,) = take()
    assert db(queues.requeue, "q", claim_of(job), delay, None)
    assert [job.id] == [again.id for again in take()]


def test_requeue_requires_a_live_claim(db, put, take):
    """`requeue` puts a claimed job back for a retry. It returns false and leaves the job unchanged
    if it is given the wrong attempt number, or if the claim has expired.
    """
    put()
    (job,) = take()
    assert not db(queues.requeue, "q", Claim(job.id, 2), 0, "boom")
    db.now = 1_301
    assert not db(queues.requeue, "q", claim_of(job), 0, "boom")
    assert job == db(queues.get_job, "q", job.id)


def test_release_undoes_the_claim(db, put, take):
    """A job fails once and is claimed for a second attempt. `release` then makes it pending and
    unclaimed, and sets its attempt count back to 1. The error from the first attempt is kept.
    """
    put(b"1", b"2")
    jobs = take()
    db(queues.requeue, "q", claim_of(jobs[0]), 0, "boom")
    again = take(1)
    assert 1 == db(queues.release, "q", [claim_of(again[0])])
    job = db(queues.get_job, "q", jobs[0].id)
    assert (JobState.PENDING, 1, "boom", None, None, None) == (
        job.state,
        job.attempts,
        job.last_error,
        job.worker_id,
        job.claimed_at,
        job.claim_expires_at,
    )


def test_release_requires_a_live_claim(db, put, take):
    """`release` gives a claimed job back to its queue. It works in the last second of the claim,
    but does nothing after the claim has expired or when given the wrong queue.
    """
    put()
    (job,) = take()
    db.now = 1_301
    assert 0 == db(queues.release, "q", [claim_of(job)])
    db.now = 1_300
    assert 0 == db(queues.release, "other", [claim_of(job)])
    assert 1 == db(queues.release, "q", [claim_of(job)])


def test_release_unseen_releases_an_expired_claim_unless_the_job_was_reclaimed(db, put, take):
    """`release_unseen` gives back jobs that were claimed for a caller who never received them,
    because the caller was cancelled. It releases such a job even if the claim has expired, but not
    if the job has since been claimed again.
    """
    put(b"1", b"2")
    first, second = take()
    db.now = 5_000
    assert 1 == db(queues.release_unseen, "q", [claim_of(first)])
    assert 2 == len(take())
    assert 0 == db(queues.release_unseen, "q", [claim_of(second)])
    assert 2 == db(queues.get_job, "q", second.id).attempts


def test_a_job_released_before_its_run_time_becomes_delayed(db, put, take):
    """A delayed job comes due and is claimed. The clock is then set back to before the job's
    `run_at`. When `release` gives the job back to its queue, it is stored as delayed instead of
    ready.
    """
    put(delay=10)
    db.now = 1_010
    (job,) = take()
    db.now = 1_005
    db(queues.release, "q", [claim_of(job)])
    assert [("delayed", 0)] == db.rows("SELECT state, attempts FROM __alkstore_jobs")


def test_get_job_and_delete_job_ignore_other_queues(db, put, take):
    """`get_job` and `delete_job` take a queue name and a job id. With the name of a different
    queue, they neither find nor delete the job. With the job's own queue name, they find it and
    delete it.
    """
    first, second = put(b"1", b"2")
    take(1)
    assert None is db(queues.get_job, "other", first)
    assert not db(queues.delete_job, "other", first)
    assert JobState.PROCESSING is db(queues.get_job, "q", first).state
    assert db(queues.delete_job, "q", first)
    assert db(queues.delete_job, "q", second)
    assert not db(queues.delete_job, "q", second)
    assert None is db(queues.get_job, "q", first)
