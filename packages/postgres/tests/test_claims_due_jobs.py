"""Jobs that come due together are made ready a few at a time, and claimed in order."""

import asyncio
import random
from collections import Counter

import pytest
from waiting import until

from alkstore_core import EnqueueOpts, ManualClock
from alkstore_core.spi import Share
from alkstore_postgres import PostgresStore
from alkstore_postgres._ops import promotion

pytestmark = pytest.mark.slow

JOBS = "alkstore.__alkstore_jobs"
STEP = 16
SHAPES = {
    "one queue": [Share({"a": 3}, 3)],
    "a share each": [Share({"a": 3}, 3), Share({"b": 3}, 3)],
    "one share": [Share({"a": 3, "b": 3}, 3)],
}
shapes = pytest.mark.parametrize("shares", SHAPES.values(), ids=SHAPES)


@pytest.fixture
def clock():
    """The store's clock."""
    return ManualClock(1_700_000_000)


@pytest.fixture
async def store(postgres_url, clock, monkeypatch):
    """A store that promotes in small steps, and whose frontiers do not expire."""
    monkeypatch.setattr(promotion, "STEP", STEP)
    monkeypatch.setattr(promotion, "LIFE_SECONDS", 1e9)
    async with PostgresStore(postgres_url, clock=clock) as store:
        yield store


@pytest.fixture
def used(store, monkeypatch):
    """How often each statement was sent."""
    compiler, used = type(store._runtime.engine._compiler), Counter()
    compiled = compiler._compiled

    def counting(self, statement):
        used[statement] += 1
        return compiled(self, statement)

    monkeypatch.setattr(compiler, "_compiled", counting)
    return used


async def claim(store, shares):
    """Return the ids of the jobs of one claim."""
    return [job.id for job in (await store._runtime.session().claim_many(shares, "w")).jobs]


@shapes
async def test_many_due_jobs_become_ready_in_steps_and_are_sorted_once(
    store, sql, clock, shares, used
):
    """A queue has 120 delayed jobs that come due at once, and repeated claims return them in order.
    To keep each claim quick, the claims mark only a few jobs at a time as "ready". The costly SQL
    statement that sorts all due jobs runs only once while the first 90 are claimed.
    """
    ids = await store.queue("a").enqueue_many([1] * 120, EnqueueOpts(delay=1))
    await clock.advance(1)
    found = []
    while len(found) < 90:
        found += await claim(store, shares)
        assert await sql.fetchval(f"SELECT count(*) FROM {JOBS} WHERE state = 'ready'") < 2 * STEP
    assert used[promotion.PROMOTE_BEST] == 1
    while more := await claim(store, shares):
        found += more
    assert found == ids


@shapes
async def test_claim_order_holds_while_delayed_jobs_come_due(store, sql, clock, shares):
    """A queue has many jobs with random delays and priorities. They are claimed three at a time,
    while the clock advances and more jobs are enqueued. Every claim returns the due jobs that are
    first by priority, run time and id.
    """
    rng, queue = random.Random(1), store.queue("a")
    for _ in range(25):
        opts = EnqueueOpts(delay=rng.randint(1, 8), priority=rng.randint(0, 2))
        await queue.enqueue_many([1] * rng.randint(1, 12), opts)
    # The order of the rows in the table and its indexes must not matter.
    await sql.execute(f"UPDATE {JOBS} SET run_at = run_at + 1 WHERE id % 3 = 0")
    await clock.advance(4)
    best = f"""
        SELECT id FROM {JOBS} WHERE state <> 'processing' AND run_at <= $1
        ORDER BY priority DESC, run_at, id LIMIT 3
    """
    while expected := [row[0] for row in await sql.fetch(best, clock.now())]:
        assert await claim(store, shares) == expected
        if rng.random() < 0.3:
            await queue.enqueue(1, EnqueueOpts(delay=rng.randint(0, 1), priority=rng.randint(0, 3)))
            await clock.advance(1)


async def test_a_claim_skips_locked_jobs_and_takes_the_next_ones(store, sql, clock):
    """A queue has 100 delayed jobs that have come due, and another transaction holds row locks on
    the first 50. A claim for three jobs skips those 50, and returns jobs 51 to 53.
    """
    ids = await store.queue("a").enqueue_many([1] * 100, EnqueueOpts(delay=1))
    await clock.advance(1)
    async with sql.transaction():
        await sql.execute(f"SELECT FROM {JOBS} WHERE id = ANY($1) FOR UPDATE", ids[:50])
        assert await claim(store, SHAPES["one queue"]) == ids[50:53]


async def test_a_claim_that_waited_for_another_transaction_keeps_priority_order(store, sql, clock):
    """Fifty low-priority and four high-priority delayed jobs have come due. Another transaction is
    marking only the low-priority jobs as "ready", and a claim for one job waits for it to commit.
    The claim then returns a high-priority job, not one of those that were just marked.
    """
    oldest = await store.queue("a").enqueue_many([1] * 50, EnqueueOpts(delay=1))
    urgent = await store.queue("a").enqueue_many([1] * 4, EnqueueOpts(delay=2, priority=1))
    await clock.advance(2)
    blocked = "SELECT count(*) FROM pg_locks WHERE pg_backend_pid() = ANY(pg_blocking_pids(pid))"
    async with asyncio.TaskGroup() as group, sql.transaction():
        await sql.execute(f"SELECT pg_advisory_xact_lock(hashtextextended('a', {promotion._seed}))")
        await sql.execute(f"UPDATE {JOBS} SET state = 'ready' WHERE id = ANY($1)", oldest)
        waiting = group.create_task(claim(store, [Share({"a": 1}, 1)]))
        await until(lambda: sql.fetchval(blocked))
    assert waiting.result() == urgent[:1]


async def spread(store, queues, count):
    """Enqueue jobs due in a second in random queues. Return their ids and shares for 30 jobs."""
    rng, names = random.Random(1), [f'q"{n}' for n in range(queues)]
    async with store.begin_tx() as tx:
        opts = EnqueueOpts(delay=1)
        ids = [await tx.enqueue_tx(rng.choice(names), 1, opts) for _ in range(count)]
        await tx.commit()
    return ids, [Share(dict.fromkeys(names, 30), 30)]


async def test_due_jobs_of_many_queues_are_made_ready_together(store, clock, used):
    """A delayed job comes due in each of 100 queues, and must be marked ready before it can be
    claimed. The first claim across all the queues needs only three SQL statements, not one per
    queue. Each later claim needs one statement.
    """
    ids, shares = await spread(store, 100, 100)
    assert await claim(store, shares) == []  # A store's first claim also checks a privilege.
    await clock.advance(1)
    for start in range(0, 100, 30):
        used.clear()
        assert await claim(store, shares) == ids[start : start + 30]
        assert used.total() == (1 if start else 3)


async def test_claim_order_holds_when_jobs_come_due_in_many_queues(store, sql, clock, monkeypatch):
    """Delayed jobs come due in eight queues, but one SQL statement can mark the jobs of only three
    queues as "ready". The job with the highest priority is the newest of over 200 due jobs in its
    queue. A claim across all eight queues still returns that job first.
    """
    monkeypatch.setattr(promotion, "MOST_QUEUES", 3)
    (held, *ids), shares = await spread(store, 8, 30)
    await store.queue('q"1').enqueue_many([1] * 200, EnqueueOpts(delay=1))
    urgent = await store.queue('q"1').enqueue(1, EnqueueOpts(delay=2, priority=1))
    await clock.advance(2)
    async with sql.transaction():
        await sql.execute(f"SELECT FROM {JOBS} WHERE id = $1 FOR UPDATE", held)
        assert await claim(store, shares) == [urgent, *ids]


@pytest.mark.parametrize("promotes", [True, False])
async def test_a_claim_holds_no_queue_lock_while_it_waits_for_another(
    store, sql, clock, used, promotes
):
    """To mark a queue's due jobs as "ready", a claim takes a Postgres advisory lock for that queue.
    A claim across 20 queues has to wait, because another transaction holds the locks of ten of
    them. While it waits, the claim holds no lock on any of the 20 queues. Once that transaction
    ends, the claim returns every due job.
    """
    ids, shares = await spread(store, 20, 30)
    await clock.advance(1)
    names = list(shares[0].queues)
    key = f"hashtextextended(unnest($1::text[]), {promotion._seed})"
    blocked = "SELECT count(*) FROM pg_locks WHERE pg_backend_pid() = ANY(pg_blocking_pids(pid))"
    used.clear()
    async with sql.transaction():
        await sql.execute(f"SELECT pg_advisory_xact_lock({key})", names[10:])
        if promotes:
            await sql.execute(f"UPDATE {JOBS} SET state='ready' WHERE queue = ANY($1)", names[10:])
        waiting = asyncio.create_task(claim(store, shares))
        await until(lambda: sql.fetchval(blocked))
        # A commit frees its locks one at a time, so keep the awaited one until all others are free.
        await sql.execute(
            "SELECT pg_advisory_lock(classid::bigint << 32 | objid::bigint) FROM pg_locks "
            "WHERE NOT granted AND pg_backend_pid() = ANY(pg_blocking_pids(pid))"
        )
        locks = await sql.fetch(f"SELECT pg_try_advisory_xact_lock({key})", names)
        assert all(is_free for (is_free,) in locks)
    await sql.execute("SELECT pg_advisory_unlock_all()")
    assert await waiting == ids
    assert (used[promotion.PROMOTE_FEW], used[promotion.PROMOTE]) == (2, 1)
