"""Claims from many queues, on every engine."""

import random
from collections import Counter

import pytest

from alkstore_core import EnqueueOpts, QueueOpts
from alkstore_core.spi import Claim, Share
from alkstore_core.sql.ops import claims as shared_claims
from alkstore_postgres._ops import claim_cursor, claims

pytestmark = pytest.mark.pooler

NAMES = ["a", "b,c", 'quo"te', "back\\slash", "NULL", "{é}", "two words", "h"]


@pytest.fixture(params=["from the start", "with cursors"])
def cursors(request, monkeypatch):
    """Run a test with and without the cursors that Postgres uses under an old snapshot."""
    monkeypatch.setattr(claims, "SLOW_SECONDS", -1.0 if "cursors" in request.param else 1e9)
    monkeypatch.setattr(claim_cursor, "LIFE_SECONDS", 1e9)


async def claim_many(store, shares, max_bytes=None):
    """Claim as a worker does."""
    return await store._runtime.session().claim_many(shares, "w", max_bytes=max_bytes)


async def claimable(store, now):
    """List the jobs that a claim may take, in claim order."""
    jobs = [
        job
        for name in NAMES
        for job in await store.queue(name).jobs(limit=1000)
        if job.run_at <= now
        and (job.expires_at is None or job.expires_at > now)
        and (job.claim_expires_at is None or job.claim_expires_at < now)
        and job.attempts < job.max_attempts
    ]
    return sorted(jobs, key=lambda job: (-job.priority, job.run_at, job.id))


def random_shares(rng):
    """Split some of the queues into shares."""
    names, shares = rng.sample(NAMES, rng.randint(1, len(NAMES))), []
    largest = rng.choice([1, 3, 8])
    while names:
        size, limit = rng.randint(1, largest), rng.choice([1, 2, 5, 12])
        caps = {name: rng.choice([limit, rng.randint(1, limit)]) for name in names[:size]}
        shares.append(Share(caps, limit))
        del names[:size]
    return shares


def best(waiting, shares, max_bytes):
    """Return the jobs that the contract prescribes."""
    chosen, size = [], 0
    for caps, limit in shares:
        counts = Counter()
        for job in waiting:
            if counts[job.queue] < caps.get(job.queue, 0) and counts.total() < limit:
                if size >= max_bytes:
                    return chosen
                chosen.append(job)
                counts[job.queue] += 1
                size += len(job.payload)
    return chosen


@pytest.mark.repeat_on("pgbouncer-1")
@pytest.mark.parametrize("seed", range(2))
@pytest.mark.repeat_on("-1$|start-pgbouncer")
async def test_claims_match_a_model(cursors, store, clock, seed):
    """For random queues and limits, `claim_many` claims the same jobs in the same order as a simple
    Python model. It never reports a queue as empty while that queue has a claimable job.
    """
    rng, session, total = random.Random(seed), store._runtime.session(), 0
    for _ in range(40):
        for _ in range(rng.randint(0, 5)):
            queue = store.queue(
                rng.choice(NAMES), QueueOpts(visibility_timeout_s=4, max_attempts=2)
            )
            opts = EnqueueOpts(
                priority=rng.choice([0, 0, 0, 1, -(2**63), 2**63 - 1]),
                delay=rng.choice([None, None, 2]),
                expires=rng.choice([None, None, 3]),
            )
            await queue.enqueue_many(["x" * rng.choice([1, 200])] * rng.choice([1, 2, 7]), opts)
        await clock.advance(rng.randint(0, 1))
        waiting, shares = await claimable(store, clock.now()), random_shares(rng)
        max_bytes = rng.choice([None, 10**6, 300])
        expected = best(waiting, shares, max_bytes or 10**6)

        jobs, empty, _ = await claim_many(store, shares, max_bytes)

        assert [(job.queue, job.id, job.attempts - 1, job.payload) for job in jobs] == [
            (job.queue, job.id, job.attempts, job.payload) for job in expected
        ]
        assert not {job.queue for job in waiting if job not in expected} & set(empty)
        counts = Counter(job.queue for job in jobs)
        if sum(len(job.payload) for job in jobs) < (max_bytes or 10**6):
            for caps, limit in shares:
                if sum(counts[name] for name in caps) < limit:
                    assert {name for name in caps if counts[name] < caps[name]} <= set(empty)
        for job in jobs:
            settle = rng.choice([session.ack, session.ack, session.release, None])
            if settle is not None:
                assert await settle(job.queue, [Claim(job.id, job.attempts)]) == 1
        total += len(jobs)
    assert total > 100


async def test_every_empty_queue_is_reported(store):
    """`claim_many` is asked for ten jobs from 1,300 queues, and finds all ten in one queue. It
    still reports each of the other 1,299 queues as empty.
    """
    names = [f"q{n}" for n in range(1300)]
    await store.queue("q700").enqueue_many(range(20))

    jobs, empty, _ = await claim_many(store, [Share(dict.fromkeys(names, 10), 10)])

    assert (len(jobs), set(empty)) == (10, set(names) - {"q700"})


async def test_priority_order_holds_when_many_delayed_jobs_become_due(store, clock, monkeypatch):
    """Thirty delayed jobs with different priorities become due at once. The engine is limited to
    making two delayed jobs ready in each SQL statement. Repeated `claim_many` calls for four jobs
    still return the highest priorities first.
    """
    monkeypatch.setattr(shared_claims, "CHUNK", 2)
    for n in range(30):
        await store.queue("ab"[n % 2]).enqueue(n, EnqueueOpts(priority=n, delay=1))
    await clock.advance(1)

    for first in range(29, 5, -4):
        jobs, empty, _ = await claim_many(store, [Share({"a": 2, "b": 4}, 4)])
        assert [job.priority for job in jobs] == list(range(first, first - 4, -1))
        assert not empty


async def test_claiming_from_no_queues_returns_nothing(store):
    """If `claim_many` is given no queues to claim from, it returns no jobs and reports no queue as
    empty.
    """
    for shares in ([], [Share({}, 1)]):
        jobs, empty, _ = await claim_many(store, shares)
        assert (jobs, list(empty)) == ([], [])


async def test_oldest_jobs_are_claimed_when_one_queue_has_most(cursors, store):
    """Several queues have two jobs each, and the last queue has 60. Asked for 40 jobs from all of
    them, `claim_many` returns the 40 oldest in order.
    """
    ids = []
    for name in [*NAMES, *NAMES]:
        ids += await store.queue(name).enqueue_many([0] * (30 if name == NAMES[-1] else 1))
    claimed = await claim_many(store, [Share(dict.fromkeys(NAMES, 40), 40)])
    assert [job.id for job in claimed.jobs] == ids[:40]
    assert set(claimed.empty) <= set(NAMES[:3])


@pytest.mark.parametrize("shape", [["a"], ["abcdefgh"], ["a", "b"]])
async def test_claim_ahead_takes_single_attempt_jobs_only_for_free_slots(store, shape):
    """`claim_ahead` claims jobs before a worker has room to run them. It must not do that for a job
    with `max_attempts=1`, whose only attempt a crash would use up. Given a mix of jobs, it claims
    no more single-attempt jobs than the worker has free slots.
    """
    names, ids, session = "".join(shape), [], store._runtime.session()
    for n in range(30):
        # The last queue has most of the jobs, so that one statement does not read them all.
        queue = store.queue(names[min(n, len(names) - 1)])
        ids.append(await queue.enqueue(n, EnqueueOpts(max_attempts=3 if n % 2 else 1)))
    shares = [Share(dict.fromkeys(queues, 40), 40) for queues in shape]
    # The first job needs a slot, which stops only its own share.
    first = ids[1:2] if len(shape) > 1 else []
    second = [each for each in ids[:22] if each not in first]
    for slots, expected in [(0, first), (11, second), (1, ids[22:24]), (4, ids[24:])]:
        jobs, empty, _ = await session.claim_ahead(shares, "w", (), slots=slots)
        assert expected == [job.id for job in jobs]
        assert (ids[-1] in expected) == (names[-1] in empty)
