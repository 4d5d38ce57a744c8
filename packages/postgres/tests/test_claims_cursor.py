"""Claims that resume from a cursor, so that they skip the dead rows an old snapshot keeps."""

import contextlib
import random
from typing import Any

import asyncpg
import pytest
from sqlalchemy import text
from sqlalchemy.dialects.postgresql import asyncpg as dialect

from alkstore_core import DatabaseError, EnqueueOpts, ManualClock
from alkstore_core.sql.drivers.compile import Compiler
from alkstore_postgres import PostgresOpts, PostgresStore
from alkstore_postgres._ops import claim_cursor as cursors
from alkstore_postgres._ops import claims

pytestmark = pytest.mark.slow

JOBS = "alkstore.__alkstore_jobs"
BEST = f"""
SELECT id FROM {JOBS} WHERE queue = 'q' AND state = 'ready'
ORDER BY priority DESC, run_at, id LIMIT 1
"""


@pytest.fixture
def always(monkeypatch):
    """Make every claim count as slow, and keep cursors from expiring."""
    monkeypatch.setattr(claims, "SLOW_SECONDS", -1)
    monkeypatch.setattr(cursors, "LIFE_SECONDS", 1e9)


@pytest.fixture
def behind(monkeypatch):
    """The number of jobs that each claim found after its cursor."""
    counts = []
    claim_behind = claims._claim_behind

    def counted(*args):
        found = yield from claim_behind(*args)
        counts.append(len(found))
        return found

    monkeypatch.setattr(claims, "_claim_behind", counted)
    return counts


@contextlib.asynccontextmanager
async def another(url):
    """Open a separate connection."""
    connection = await asyncpg.connect(url)
    try:
        yield connection
    finally:
        await connection.close()


async def claimed(queue, n=1):
    """Claim the next jobs, and return their payloads."""
    return [handle.job.payload_as(Any) for handle in await queue.claim_batch("w", n)]


async def test_later_claims_resume_from_the_cursor(always, behind, store):
    """To speed up claims, a store can remember the queue position of the last job that it claimed
    (the cursor). Three claims in a row take five jobs in order. The first searches from the start
    of the queue, and the other two search from the cursor.
    """
    queue = store.queue("q")
    await queue.enqueue_many(range(6))

    assert [[0, 1], [2], [3, 4]] == [await claimed(queue, n) for n in (2, 1, 2)]

    assert [0, 1, 2] == behind


@pytest.mark.parametrize("opts", [EnqueueOpts(priority=1), EnqueueOpts(run_at=1)])
async def test_a_new_job_that_sorts_before_the_cursor_is_claimed_next(always, behind, store, opts):
    """A store resumes each claim from the last job that it claimed (the cursor). A new job that
    belongs before that position, because of its priority or run time, is still the next one
    claimed.
    """
    queue = store.queue("q")
    await queue.enqueue_many(range(4))
    await claimed(queue)
    await queue.enqueue("first", opts)

    assert [["first"], [1]] == [await claimed(queue) for _ in range(2)]

    assert [0, 0] == behind[:2]


async def test_a_job_committed_late_by_an_older_transaction_is_claimed_next(
    always, store, postgres_url
):
    """A transaction enqueues a job and stays open while newer jobs are claimed. Once it commits,
    its job is claimed next, although claims resume from a remembered position (the cursor) beyond
    that job.
    """
    queue = store.queue("q")
    async with store.begin_tx() as tx:
        await tx.enqueue_tx("q", "early")
        await queue.enqueue_many(range(9))
        async with another(postgres_url) as busy:
            # Run other transactions, so that the open one's id is far from the newest.
            for _ in range(5):
                assert 1 == len(await claimed(queue))
                await busy.execute("SELECT pg_current_xact_id()")
        await tx.commit()

    assert ["early"] == await claimed(queue)


async def test_a_released_or_retried_job_before_the_cursor_is_claimed_next(always, postgres_url):
    """A store resumes each claim from the last job that it claimed (the cursor). When an earlier
    job is released or retried without a delay, that job is claimed again before any later one.
    """
    async with PostgresStore(postgres_url, clock=ManualClock(1_700_000_000)) as store:
        queue = store.queue("q")
        await queue.enqueue_many(range(5))
        first, second = await queue.claim_batch("w", 2)
        assert await first.release()
        assert [0] == await claimed(queue)
        assert await second.retry("again", 0)
        assert [[1], [2]] == [await claimed(queue) for _ in range(2)]


async def test_expired_claims_before_the_cursor_are_claimed_first(always, postgres_url):
    """A store resumes each claim from the last job that it claimed (the cursor). When the claims on
    earlier jobs expire, those jobs are claimed again before any later one.
    """
    clock = ManualClock(1_700_000_000)
    async with PostgresStore(postgres_url, clock=clock) as store:
        queue = store.queue("q")
        await queue.enqueue_many(range(5))
        assert [0] == await claimed(queue)
        assert [1] == await claimed(queue)
        await clock.advance(301)
        assert [0, 1, 2] == await claimed(queue, 3)


async def test_a_job_skipped_while_locked_is_claimed_when_no_others_remain(
    always, store, postgres_url
):
    """A store resumes each claim from the last job that it claimed. It skips a queue's first job,
    which another transaction has locked. After that job is unlocked, the store claims the rest of
    the queue, and then goes back and claims the skipped job.
    """
    queue = store.queue("q")
    await queue.enqueue_many(range(4))
    async with another(postgres_url) as other:
        held = other.transaction()
        await held.start()
        await other.fetch(f"{BEST} FOR UPDATE")
        assert [1] == await claimed(queue)
        await held.rollback()

    assert [[2], [3], [0], []] == [await claimed(queue) for _ in range(4)]


async def test_jobs_claimed_after_the_cursor_are_returned_if_the_rescan_fails(
    always, monkeypatch, store
):
    """A store resumes each claim from the last job that it claimed (the cursor). A claim for three
    jobs takes two after the cursor, and then searches for a third from the start of the queue. That
    second search fails with a database error. The claim returns its two jobs instead of raising.
    """
    queue = store.queue("q")
    await queue.enqueue_many(range(3))
    await queue.enqueue("low", EnqueueOpts(priority=-1))
    assert [0] == await claimed(queue)

    def fail(*args):
        yield text("SELECT 1 / 0"), {}

    with monkeypatch.context() as broken:
        broken.setattr(claims, "_claim_from_the_beginning", fail)
        assert [1, 2] == await claimed(queue, 3)
        with pytest.raises(DatabaseError, match="division by zero"):
            await queue.claim_batch("w", 3)

    assert ["low"] == await claimed(queue, 3)


async def test_a_deadlock_in_the_middle_of_a_claim_is_retried(always, monkeypatch, store):
    """A claim takes some jobs with one statement, and its second statement, which looks for more,
    fails with a deadlock. The claim is retried and returns every job exactly once.
    """
    queue = store.queue("q")
    await queue.enqueue_many(range(3))
    await queue.enqueue("low", EnqueueOpts(priority=-1))
    assert [0] == await claimed(queue)
    claim_from_the_beginning = claims._claim_from_the_beginning
    undone = []

    def fail_once(*args):
        if not undone:
            undone.append(1)
            yield text("DO $$ BEGIN RAISE deadlock_detected; END $$"), {}
        return (yield from claim_from_the_beginning(*args))

    monkeypatch.setattr(claims, "_claim_from_the_beginning", fail_once)
    assert [1, 2, "low"] == await claimed(queue, 4)
    assert undone


async def test_an_expired_cursor_is_ignored(always, monkeypatch, store, postgres_url):
    """A store resumes each claim from the last job that it claimed (the cursor). A claim skips a
    queue's first job, which another transaction has locked, so the cursor moves past that job. The
    job is unlocked, and the cursor reaches its maximum age. The next claim searches from the start
    of the queue and returns the skipped job.
    """
    queue = store.queue("q")
    await queue.enqueue_many(range(4))
    async with another(postgres_url) as other:
        held = other.transaction()
        await held.start()
        await other.fetch(f"{BEST} FOR UPDATE")
        assert [1] == await claimed(queue)
        await held.rollback()
    monkeypatch.setattr(cursors, "LIFE_SECONDS", -1)

    assert [0] == await claimed(queue)


@pytest.mark.parametrize("seed", range(6))
async def test_each_claim_returns_the_first_job_in_order(always, behind, postgres_url, seed):
    """Two stores run 250 random operations on one queue, such as enqueuing, claiming and retrying.
    Each store speeds up its claims by resuming from the last job that it claimed. Every claim still
    returns the ready job that is first by priority, run time and id.
    """
    chance = random.Random(seed)
    clock = ManualClock(1_700_000_000)
    opts = PostgresOpts(pool_size=3)
    async with (
        another(postgres_url) as sql,
        PostgresStore(postgres_url, clock=clock, opts=opts) as store,
        PostgresStore(postgres_url, clock=clock, opts=opts) as neighbour,
    ):
        queues = [store.queue("q"), neighbour.queue("q")]
        handles = []
        taken = 0
        for _ in range(250):
            queue = chance.choice(queues)
            match chance.choice("eeecccccrtab"):
                case "e":
                    priority = chance.choice((0, 0, 0, 0, 0, 1, -1))
                    await queue.enqueue("x", EnqueueOpts(priority=priority))
                case "c":
                    best = await sql.fetchval(BEST)
                    handle = await queue.claim_one("w")
                    assert best == (handle and handle.job.id)
                    if handle is not None:
                        taken += 1
                        handles.append(handle)
                case "r" if handles:
                    assert await handles.pop(chance.randrange(len(handles))).release()
                case "t" if handles:
                    handle = handles.pop(chance.randrange(len(handles)))
                    assert await handle.retry("again", 0)
                case "a" if handles:
                    assert await handles.pop(chance.randrange(len(handles))).ack()
                case "b":
                    await clock.advance(1)
    assert taken > 50
    assert any(behind)


async def test_a_claim_from_the_cursor_reads_few_pages(store, sql, postgres_url):
    """An open snapshot keeps the rows of 10,000 finished jobs from being vacuumed. A claim that
    resumes from the last job claimed (the cursor) reads under a quarter as many pages as a claim
    from the start of the queue.
    """
    queue = store.queue("q")
    await queue.enqueue("x")
    async with another(postgres_url) as reader, reader.transaction(isolation="repeatable_read"):
        await reader.execute(f"SELECT FROM {JOBS}")
        for _ in range(10):
            await queue.enqueue_many(["x"] * 1000)
            handles = await queue.claim_batch("w", 1000)
            assert 1000 == await queue.ack_batch(handles, "w")
        last = handles[-1].job
        since = await sql.fetchval("SELECT CAST(CAST(pg_current_xact_id() AS text) AS bigint)")
        await queue.enqueue_many(["x"] * 10)
        row = {"queue": "q", "worker_id": "w", "limit": 1, "now": None, "slow": 1.0}
        row |= {"time_limit": None, "largest": 2**24}
        cursor = cursors.ClaimCursor(last.priority, last.run_at, last.id, since, 0.0)

        async def pages(statement, given):
            compiler = Compiler(dialect.dialect()).for_schema("alkstore")
            text, arguments, _ = compiler.request(statement, given)
            rows = await sql.fetch(f"EXPLAIN (ANALYZE, BUFFERS, FORMAT TEXT) {text}", *arguments)
            first = next(line for (line,) in rows if "Buffers" in line)
            return sum(int(part.partition("=")[2]) for part in first.split() if "=" in part)

        from_cursor = await pages(claims.CLAIM_BEHIND, {**row, **cursor._asdict()})
        from_beginning = await pages(claims.CLAIM, row)

    assert from_cursor * 4 < from_beginning


async def test_a_job_rescheduled_during_the_claim_does_not_set_the_cursor(
    always, store, sql, postgres_url
):
    """The SQL statement that claims jobs returns a marker with each job, which lets the next claim
    resume from that job's place in the queue (the cursor). Four jobs are claimed, and one of them
    is moved to a later run time as if during the claim. Resuming from its new place could skip
    jobs, so that job alone gets a NULL marker.
    """
    queue = store.queue("q")
    await queue.enqueue_many(range(4))
    row = {"queue": "q", "worker_id": "w", "limit": 4, "now": None, "slow": -1, "time_limit": None}
    row["largest"] = 2**24
    text, arguments, _ = (
        Compiler(dialect.dialect()).for_schema("alkstore").request(claims.CLAIM, row)
    )
    # Simulate an update between the claim's scan and its lock, by making it in the claim's own
    # transaction.
    async with sql.transaction():
        await sql.execute(f"UPDATE {JOBS} SET run_at = run_at + 60, state = 'ready' WHERE id = 2")
        rows = await sql.fetch(text, *arguments)

    marks = {found[0]: found[-1] for found in rows}
    assert [False, True, False, False] == [marks[number] is None for number in (1, 2, 3, 4)]


async def test_the_cursor_is_set_to_the_last_claimed_job_that_has_a_marker(store):
    """`ClaimCursors` remembers where in a queue the next claim resumes (the cursor). Each claimed
    job comes with a marker, which is None if it is unsafe to resume from that job.
    `ClaimCursors.put` is given three jobs, and the last one's marker is None. It sets the cursor to
    the second job.
    """
    queue = store.queue("q")
    await queue.enqueue_many(range(3))
    first, second, third = [handle.job for handle in await queue.claim_batch("w", 3)]
    known = cursors.ClaimCursors()

    known.put("q", [(first, None), (second, None)])
    assert known.get("q") is None
    known.put("q", [(first, 5), (second, 7), (third, None)])
    cursor = known.get("q")
    assert (second.priority, second.run_at, second.id, 7) == cursor[:4]
    known.put("q", [(third, None)], moved=cursor)
    assert cursor is known.get("q")


async def test_a_cursor_keeps_no_payload(store):
    """The position that a store remembers after a claim (the cursor) consists only of numbers, so
    it does not keep the claimed job's payload in memory.
    """
    queue = store.queue("q")
    await queue.enqueue("x")
    (handle,) = await queue.claim_batch("w", 1)
    known = cursors.ClaimCursors()
    known.put("q", [(handle.job, 5)])
    assert {int, float} == set(map(type, known.get("q")))
