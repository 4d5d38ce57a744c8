"""The reference model's queues, by example."""

from __future__ import annotations

import pytest
from attrs import evolve

from alkstore_contract.model.jobs import PLAIN, Job, Options, Stamps, backoff
from alkstore_contract.model.numbers import later
from alkstore_contract.model.queues import Queues

NEVER = 9_223_372_036_854_775_807


def job(id_, *, now=100, queue="work", stamps=PLAIN, **options):
    """Return a job as it is enqueued."""
    return Job.enqueued(now, id_, queue, b"null", Options(**options), stamps)


def queues(*jobs):
    """Return a table with these jobs."""
    table = Queues()
    for one in jobs:
        table.enqueue(one)
    return table


def ids(jobs):
    """Return the ids of jobs."""
    return [one.id for one in jobs]


def test_time_addition_saturates():
    """The reference model's `later` adds seconds to a timestamp. A sum outside the range of
    64-bit integers is clamped to that range.
    """
    assert later(100, 5) == 105
    assert later(100, NEVER) == NEVER
    assert later(-100, -(2**63)) == -(2**63)


@pytest.mark.parametrize(
    ("options", "run_at"),
    [
        ({}, 100),
        ({"delay": 5}, 105),
        ({"delay": -5}, 95),
        ({"delay": NEVER}, NEVER),
        ({"run_at": 7}, 7),
        ({"delay": 5, "run_at": 7}, 105),
    ],
)
def test_run_at_follows_from_the_options(options, run_at):
    """In the reference model, a job enqueued with `delay` is due that many seconds from now,
    even if `run_at` is also given. With only `run_at` it is due at that time, and with neither
    it is due now.
    """
    assert job(1, **options).run_at == run_at


@pytest.mark.parametrize(
    ("asked", "stamped", "gets"), [(None, 3, 3), (None, 0, 1), (5, 3, 5), (0, 3, 1), (-2, 3, 1)]
)
def test_max_attempts_defaults_to_the_queues(asked, stamped, gets):
    """In the reference model, a job takes `max_attempts` from its enqueue call, or from its queue
    if the call gives none. A value below 1 becomes 1.
    """
    one = job(1, stamps=Stamps(attempts=stamped), max_attempts=asked)
    assert one.max_attempts == gets


def test_jobs_are_claimed_by_priority_then_run_at_then_id():
    """In the reference model, jobs with the highest priority are claimed first. Ties go to the
    earliest `run_at`, and then to the lowest id.
    """
    table = queues(job(1, run_at=50), job(2, run_at=40), job(3, priority=9), job(4, run_at=40))
    assert ids(table.claim(100, "work", "ann", 3)) == [3, 2, 4]
    assert ids(table.claim(100, "work", "ann", 3)) == [1]
    assert ids(table.claim(100, "work", "ann", 3)) == []


def test_claim_skips_unavailable_jobs():
    """In the reference model, `claim` does not return a job that is delayed, expired, already
    claimed or in another queue. Asking for fewer than one job claims nothing.
    """
    table = queues(job(1, delay=1), job(2, expires=0), job(3, queue="mail"), job(4))
    assert ids(table.claim(100, "work", "ann", 9)) == [4]
    assert ids(table.claim(100, "work", "ann", 9)) == []
    assert ids(table.claim(101, "work", "ann", 0)) == []
    assert ids(table.claim(101, "work", "ann", -1)) == []
    assert ids(table.claim(101, "work", "ann", 1)) == [1]


def test_a_claim_lasts_through_its_deadline():
    """In the reference model, a worker claims a job and extends the claim with a heartbeat. Another
    worker cannot claim the job at the new deadline, but can a second later. The first worker's
    `ack` then fails.
    """
    table = queues(job(1, stamps=Stamps(visibility=10)))
    (claimed,) = table.claim(100, "work", "ann", 1)
    assert (claimed.attempts, claimed.claim.since, claimed.claim.until) == (1, 100, 110)
    assert table.claim(110, "work", "bob", 1) == []
    assert table.heartbeat(110, (1, 1), 5)
    assert table.claim(115, "work", "bob", 1) == []
    assert table.claim(116, "work", "bob", 1)[0].attempts == 2
    assert not table.ack(116, (1, 1))
    assert table.ack(116, (1, 2))
    assert table.get("work", 1) is None


def test_a_job_without_attempts_left_is_not_handed_out():
    """In the reference model, a worker's claim expires during a job's last allowed attempt. The
    next `claim` call returns nothing, and the job becomes dead with the error "max attempts
    exceeded".
    """
    table = queues(job(1, max_attempts=1, stamps=Stamps(visibility=10)))
    table.claim(100, "work", "ann", 1)
    assert table.claim(111, "work", "ann", 1) == []
    spent = table.live[1]
    (dead,) = table.leftover(111, spent, dry=True)
    assert (dead.died_at, dead.last_error) == (111, "max attempts exceeded")
    assert table.leftover(111, spent, dry=False) == [dead, spent]
    table.adopt(dead)
    assert ids(table.dead_jobs("work")) == [1]
    assert table.jobs("work") == []


def test_a_claim_does_not_dead_letter_an_expired_job():
    """In the reference model, a `claim` call normally makes a job dead if a worker's claim ran out
    during the job's last attempt. If that job is also past its `expires` time, `claim` must not
    make it dead, because expired jobs are left for `sweep`.
    """
    table = queues(job(1, expires=5, max_attempts=1, stamps=Stamps(visibility=10)))
    table.claim(100, "work", "ann", 1)
    lapsed = table.live[1]
    assert table.leftover(111, lapsed, dry=True) == [lapsed, evolve(lapsed, claim=None)]


@pytest.mark.parametrize(
    ("base", "attempt", "bounds"),
    [
        (5, 1, (2, 5)),
        (5, 2, (5, 10)),
        (5, 3, (10, 20)),
        (5, 10, (1280, 2560)),
        (5, 11, (1800, 3600)),
        (1, 1, (0, 1)),
        (0, 4, (0, 0)),
        (-3, 1, (0, 0)),
        (5000, 1, (1800, 3600)),
    ],
)
def test_backoff_doubles_up_to_an_hour(base, attempt, bounds):
    """In the reference model, the longest delay before a retry doubles with each attempt, up to
    an hour. The shortest delay that is allowed is half of the longest.
    """
    assert backoff(base, attempt) == bounds


def test_a_retried_job_is_pending_or_dead_depending_on_attempts_left():
    """In the reference model, `retry` is called on two claimed jobs. The job that has an
    attempt left becomes pending, with the given delay. The job that has used all its attempts
    becomes dead.
    """
    table = queues(job(1, max_attempts=2), job(2, max_attempts=1))
    table.claim(100, "work", "ann", 2)
    assert table.retry(100, (1, 1), "boom", 7)
    again = table.live[1]
    assert (again.claim, again.run_at, again.last_error, again.attempts) == (None, 107, "boom", 1)
    assert table.retry(100, (2, 1), None, 7)
    assert table.dead[2].last_error == "max attempts exceeded"
    assert not table.retry(100, (2, 1), None, 7)


def test_fail_dead_letters_and_release_restores_the_attempt():
    """In the reference model, `fail` makes a claimed job dead at once. `release` instead makes a
    claimed job pending again, without using an attempt.
    """
    table = queues(job(1), job(2), job(3))
    table.claim(100, "work", "ann", 3)
    assert table.fail(100, (1, 1), None)
    assert table.fail(100, (2, 1), "why")
    assert [table.dead[id_].last_error for id_ in (1, 2)] == ["failed", "why"]
    assert table.release(100, (3, 1))
    assert table.live[3] == job(3)


def test_ack_by_id_needs_the_workers_unexpired_claim():
    """In the reference model, `ack_ids` acknowledges a job only if the calling worker has an
    unexpired claim on it in the given queue. An id that is passed twice is counted once.
    """
    table = queues(job(1), job(2), job(3, queue="mail"), job(4))
    table.claim(100, "work", "ann", 1)
    table.claim(100, "work", "bob", 1)
    table.claim(100, "mail", "ann", 1)
    assert table.ack_ids(401, "work", [1], "ann") == 0
    assert table.ack_ids(400, "work", [1, 1, 2, 3, 4, 9], "ann") == 1
    assert ids(table.jobs("work")) == [2, 4]


def test_sweep_dead_letters_expired_jobs_and_deletes_old_ones():
    """In the reference model, `sweep` makes a job dead once its `expires` time is reached, even
    if the job is claimed. A later sweep deletes a dead job that has outlived its retention
    period.
    """
    kept = Stamps(retention=10)
    table = queues(job(1, expires=5, stamps=kept), job(2, expires=5), job(3, expires=6))
    table.claim(100, "work", "ann", 1)
    assert table.sweep(104, "work") == 0
    assert table.sweep(105, "work") == 2
    assert [(d.id, d.last_error) for d in table.dead_jobs("work")] == [
        (1, "expired"),
        (2, "expired"),
    ]
    assert table.sweep(115, "work") == 1
    assert ids(table.dead_jobs("work")) == [1, 2, 3]
    assert table.sweep(116, "work") == 0
    assert ids(table.dead_jobs("work")) == [2, 3]
    assert table.purge("work", 115) == 1
    assert table.purge("work", None) == 1


def test_a_redriven_job_is_a_fresh_one():
    """In the reference model, `redrive` replaces a dead job with a ready one. The new job has a
    new id, has used no attempts and never expires. It keeps the dead job's payload and other
    options.
    """
    table = queues(job(1, priority=4, expires=50, headers={"a": "b"}, max_attempts=7))
    table.claim(100, "work", "ann", 1)
    table.fail(100, (1, 1), None)
    assert table.redrive(120, "mail", 1, 2) is None
    fresh = table.redrive(120, "work", 1, 2)
    assert fresh == job(2, now=120, priority=4, headers={"a": "b"}, max_attempts=7)
    assert table.dead == {}
    assert table.redrive(120, "work", 2, 3) is None


def test_each_job_is_counted_once():
    """In the reference model, a queue holds six jobs that are variously ready, delayed, claimed or
    expired. The queue's `stats` counts each job under exactly one state.
    """
    short = Stamps(visibility=10)
    table = queues(
        job(1, expires=5, stamps=short),
        job(2, stamps=short),
        job(3),
        job(4, delay=20),
        job(5, delay=20, expires=5),
        job(6, run_at=80),
    )
    table.claim(100, "work", "ann", 3)
    assert table.stats(105, "work").processing == 3
    stats = table.stats(111, "work")
    assert (stats.ready, stats.delayed, stats.processing) == (1, 1, 1)
    assert (stats.lapsed, stats.expired, stats.dead) == (1, 2, 0)
    assert stats.oldest_ready_age_s == 11
    assert queues().stats(111, "work").oldest_ready_age_s is None


def test_get_and_cancel_are_limited_to_one_queue():
    """In the reference model, `get` and `cancel` take a queue name and a job id. They find a job
    when given the name of its queue, and not when given another queue's name.
    """
    table = queues(job(1), job(2))
    table.claim(100, "work", "ann", 1)
    table.fail(100, (1, 1), None)
    assert table.get("work", 1).died_at == 100
    assert table.get("mail", 1) is None
    assert not table.cancel("work", 1)
    assert not table.cancel("mail", 2)
    assert table.cancel("work", 2)
    assert table.names() == {"work"}
