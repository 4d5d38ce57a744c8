"""Reading jobs: their status, their headers and the queue that they belong to."""

import collections

import attrs
import pytest

from alkstore_core import EnqueueOpts, QueueOpts


async def test_job_standing_agrees_with_queue_stats(store, clock):
    """A queue has ready, delayed, running, expired and dead jobs, and jobs with expired claims. As
    the clock advances, counting the jobs by `Job.standing` gives the same numbers as `queue.stats`.
    """
    queue = store.queue("q", QueueOpts(visibility_timeout_s=10))
    await queue.enqueue_many(range(1))
    for handle in await queue.claim_batch("w", 1):
        await handle.fail()
    # These jobs stay claimed beyond their expiry time.
    held = await store.queue("q", QueueOpts(visibility_timeout_s=21)).enqueue_many(
        range(3), EnqueueOpts(expires=20)
    )
    await queue.claim_batch("w", 3)
    # The claims of these jobs expire, and later one of the jobs does too.
    await queue.enqueue_many(range(2))
    await queue.enqueue_many(range(1), EnqueueOpts(expires=20))
    await queue.claim_batch("w", 3)
    await clock.advance(11)
    await queue.enqueue_many(range(4), EnqueueOpts(expires=9))
    await queue.enqueue_many(range(5), EnqueueOpts(delay=11))
    await queue.enqueue_many(range(6))

    def counted(stats):
        return {name: n for name, n in attrs.asdict(stats).items() if name != "oldest_ready_age_s"}

    for seconds, expected in [(0, (10, 5, 3, 3, 0)), (9, (6, 5, 3, 2, 5)), (1, (6, 5, 3, 2, 5))]:
        await clock.advance(seconds)
        jobs = [*await queue.jobs(), *await queue.dead_jobs()]
        now = await store.now()
        stats = counted(await queue.stats())
        standing = collections.Counter(job.standing(now) for job in jobs)
        assert stats == {name: standing[name] for name in stats}
        assert expected == tuple(
            stats[name] for name in ("ready", "delayed", "processing", "lapsed", "expired")
        )
    await clock.advance(1)
    now = await store.now()
    assert {"expired"} == {(await queue.get_job(each)).standing(now) for each in held}
    assert 11 == (await queue.stats()).ready


HEADERS = {"trace": "7", "ä": "☃"}


async def claimed(queue):
    """Claim the next job, check its headers, and return its handle."""
    handle = await queue.claim_one("me")
    assert HEADERS == handle.job.headers
    return handle


@pytest.mark.parametrize("way", ["retry", "release", "release_batch", "lapse", "redrive", "fail"])
async def test_headers_stay_with_a_job(store, clock, way):
    """A job keeps its headers when it is retried, released, claimed again after a timeout,
    dead-lettered or redriven.
    """
    queue = store.queue("x", QueueOpts(visibility_timeout_s=60))
    job_id = await queue.enqueue(1, EnqueueOpts(headers=HEADERS))
    handle = await claimed(queue)
    match way:
        case "retry":
            await handle.retry("again", 0)
        case "release":
            await handle.release()
        case "release_batch":
            await queue.release_batch([handle])
        case "lapse":
            await clock.advance(61)
        case "redrive":
            await handle.fail("no")
            await queue.redrive(job_id)
        case "fail":
            await handle.fail("no")
            [dead] = await queue.dead_jobs()
            assert HEADERS == dead.headers
            return

    await claimed(queue)


@pytest.mark.parametrize("state", ["live", "dead"])
async def test_a_job_is_seen_by_its_own_queue_only(store, state):
    """A pending or dead job belongs to queue `x`. `get_job` and `get_job_tx` find the job when they
    are asked for its id in queue `x`, and return None when asked for the same id in queue `y`.
    """
    queue, other = store.queue("x"), store.queue("y")
    job_id = await queue.enqueue("tea")
    if state == "dead":
        await (await queue.claim_one("me")).fail("no")

    assert b'"tea"' == (await queue.get_job(job_id)).payload
    assert None is await other.get_job(job_id)
    async with store.begin_tx() as tx:
        assert b'"tea"' == (await tx.get_job_tx("x", job_id)).payload
        assert None is await tx.get_job_tx("y", job_id)
