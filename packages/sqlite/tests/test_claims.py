"""Claim order, and what happens when a claim or its job expires."""

import asyncio

import pytest
from bounded_wait import soon

from alkstore_core import EnqueueOpts, JobState, QueueOpts
from alkstore_sqlite import SqliteStore

FIRST = -(2**63)
LAST = 2**63 - 1
NOW = 1_000_000


async def test_claim_batch_orders_jobs_by_priority_run_time_and_id(store):
    """`claim_batch` returns the jobs with the highest priority first. Among equal priorities, the
    earliest run time comes first, and then the lowest id.
    """
    queue = store.queue("x")
    for name, opts in {
        "d": EnqueueOpts(run_at=5),
        "f": EnqueueOpts(priority=-1),
        "g": EnqueueOpts(priority=FIRST),
        "b": EnqueueOpts(priority=1, run_at=9),
        "c": EnqueueOpts(priority=1, run_at=9),
        "a": EnqueueOpts(priority=LAST),
        "e": EnqueueOpts(),
    }.items():
        await queue.enqueue(name, opts)

    batch = await queue.claim_batch("me", 5)
    rest = await queue.claim_batch("me", 5)
    assert ["a", "b", "c", "d", "e"] == [handle.job.payload_as(str) for handle in batch]
    assert ["f", "g"] == [handle.job.payload_as(str) for handle in rest]


async def test_ack_batch_skips_expired_claims(store, clock):
    """A worker claims three jobs, and two of the claims expire. When it passes all three to
    `ack_batch`, the call acknowledges only the job with the valid claim and returns 1. The other
    two jobs stay in the queue.
    """
    queue = store.queue("x", QueueOpts(visibility_timeout_s=60))
    await queue.enqueue_many([1, 2, 3])
    handles = await queue.claim_batch("me", 3)
    await handles[1].heartbeat(120)
    await clock.advance(61)

    assert 1 == await queue.ack_batch(handles, "me")
    assert [b"1", b"3"] == [job.payload for job in await queue.jobs()]


async def test_a_job_whose_last_attempt_times_out_is_made_dead_by_the_next_claim(store, clock):
    """A worker claims a job for its last allowed attempt, and the claim expires. The next
    `claim_one` marks the job as dead instead of returning it.
    """
    queue = store.queue("x", QueueOpts(visibility_timeout_s=60, max_attempts=2))
    job_id = await queue.enqueue("tea")
    for _ in range(2):
        assert job_id == (await queue.claim_one("me")).job.id
        await clock.advance(61)
    assert 1 == (await queue.stats()).lapsed

    assert await queue.claim_one("me") is None
    job = await queue.get_job(job_id)
    assert ("dead", 2, "max attempts exceeded") == (job.state, job.attempts, job.last_error)
    assert NOW + 122 == job.died_at
    assert 1 == (await queue.stats()).dead


async def test_an_expired_job_with_an_expired_claim_waits_for_the_sweep(store, clock):
    """A worker claims a job. Then the job passes its `expires` time, and the claim times out too.
    `claim_one` neither returns the job nor marks it as dead. The job becomes dead when
    `sweep_expired` runs.
    """
    queue = store.queue("x", QueueOpts(visibility_timeout_s=60))
    job_id = await queue.enqueue("tea", EnqueueOpts(expires=30))
    await queue.claim_one("me")
    await clock.advance(61)

    assert await queue.claim_one("me") is None
    assert (await queue.get_job(job_id)).state in {"processing", "pending"}
    assert 1 == (await queue.stats()).expired
    assert 1 == await queue.sweep_expired()
    job = await queue.get_job(job_id)
    assert ("dead", "expired", NOW + 30) == (job.state, job.last_error, job.expires_at)


async def test_an_expired_job_can_be_acknowledged_until_it_is_swept(store, clock):
    """A worker claims two jobs, and both then pass their `expires` time. The worker can still
    acknowledge one of them, because no sweep has run yet. After `sweep_expired` has marked the
    other job as dead, acknowledging that job returns False.
    """
    queue = store.queue("x")
    for _ in range(2):
        await queue.enqueue("tea", EnqueueOpts(expires=30))
    first, second = await queue.claim_batch("me", 2)
    await clock.advance(30)

    assert await first.ack()
    assert 1 == await queue.sweep_expired()
    assert not await second.ack()


async def test_a_claim_lasts_the_seconds_it_was_given(store, clock):
    """A job is claimed with a visibility timeout of 60 s. After exactly 60 s, a heartbeat can still
    extend the claim by another 60 s. One second past the new deadline, heartbeats and acks fail,
    and another worker can claim the job.
    """
    queue = store.queue("x", QueueOpts(visibility_timeout_s=60))
    await queue.enqueue("tea")
    handle = await queue.claim_one("me")
    await clock.advance(60)
    assert await queue.claim_one("other") is None
    assert await handle.heartbeat(60)
    await clock.advance(61)

    assert not await handle.heartbeat(60)
    assert not await handle.ack()
    assert 2 == (await queue.claim_one("other")).job.attempts


@pytest.mark.parametrize("call", ["ack", "retry", "fail", "heartbeat", "release", "ack_batch"])
async def test_a_stale_handle_of_the_same_worker_does_nothing(store, clock, call):
    """A worker's claim on a job expires, and the same worker claims the job again. The job handle
    from the first claim is now useless: calls such as `ack` and `retry` report failure and leave
    the job unchanged.
    """
    queue = store.queue("x", QueueOpts(visibility_timeout_s=60))
    job_id = await queue.enqueue("tea")
    stale = await queue.claim_one("me")
    await clock.advance(61)
    fresh = await queue.claim_one("me")
    before = await queue.get_job(job_id)

    match call:
        case "heartbeat":
            assert await stale.heartbeat(600) is False
        case "ack_batch":
            assert 0 == await queue.ack_batch([stale], "me")
        case _:
            assert await getattr(stale, call)() is False

    assert before == await queue.get_job(job_id)
    assert await fresh.ack()


async def test_an_expired_claim_stays_processing_until_the_next_claim(store, clock):
    """A job's claim expires, and no worker claims the job again. `get_job` still shows the state
    `processing`. `queue.stats` counts the job as `lapsed`, which means that its claim has expired.
    """
    queue = store.queue("x", QueueOpts(visibility_timeout_s=60))
    job_id = await queue.enqueue(1)
    await queue.claim_one("vanished")
    async with queue.wakes() as wakes:
        await clock.advance(61)
        await soon(wakes.recv())

        assert JobState.PROCESSING == (await queue.get_job(job_id)).state
        stats = await queue.stats()
    assert (0, 0, 1) == (stats.ready, stats.processing, stats.lapsed)


async def test_acks_in_opposite_orders_do_not_deadlock(path, clock):
    """Two stores call `ack_batch` at the same time for the same 3,000 jobs, in opposite orders.
    Both also run `sweep_expired`. All four calls finish without a deadlock, and the two `ack_batch`
    results add up to 3,000.
    """
    async with SqliteStore(path, clock=clock) as one, SqliteStore(path, clock=clock) as two:
        queue = one.queue("x")
        await queue.enqueue_many(list(range(3_000)))
        ids = [handle.job.id for handle in await queue.claim_batch("me", 3_000)]
        counts = await asyncio.wait_for(
            asyncio.gather(
                queue.ack_batch(ids, "me"),
                two.queue("x").ack_batch(ids[::-1], "me"),
                queue.sweep_expired(),
                two.queue("x").sweep_expired(),
            ),
            60,
        )

        assert 3_000 == counts[0] + counts[1]
        assert [0, 0] == counts[2:]
        assert [] == await queue.jobs()
