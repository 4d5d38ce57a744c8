"""Finding expired claims while an old snapshot keeps the deadlines of finished jobs."""

import time

import asyncpg
import pytest

from alkstore_core import ManualClock, QueueOpts
from alkstore_core.spi import Share
from alkstore_postgres import PostgresOpts, PostgresStore
from alkstore_postgres._ops import claim_cursor, claim_shares, claims

pytestmark = [
    pytest.mark.slow,
    pytest.mark.parametrize("queues", [{"a": 1}, {"a": 1, "b": 1}], ids=["one", "many"]),
]

TABLE = "alkstore.__alkstore_jobs"
OPTS = QueueOpts(visibility_timeout_s=10)


@pytest.fixture
async def store(postgres_url, monkeypatch):
    """A store on one connection, whose claims always leave a cursor."""
    monkeypatch.setattr(claims, "SLOW_SECONDS", -1)
    monkeypatch.setattr(claim_shares, "SLOW_CLAIMS", 0)
    monkeypatch.setattr(claim_cursor, "LIFE_SECONDS", 1e9)
    opts = PostgresOpts(pool_size=1, vacuum=False)
    async with PostgresStore(postgres_url, opts=opts, clock=ManualClock(1000)) as store:
        yield store


async def claim(store, queues):
    """Claim one job, and return its payload."""
    (job,) = (await store._runtime.session().claim_many([Share(queues, 1)], "w")).jobs
    return job.payload_as(int)


async def test_claims_do_not_reread_the_index_entries_of_finished_jobs(
    store, sql, postgres_url, queues
):
    """Every claim searches an index for running jobs whose workers have stopped sending heartbeats.
    An old open transaction keeps the entries of 500 finished jobs in that index. One claim reads
    all 500 entries, but the next three claims together read fewer than 500.
    """

    async def entries_read():
        async with store.transaction() as tx:
            await tx.connection.exec_driver_sql("SELECT pg_stat_force_next_flush()")
        return await sql.fetchval(
            "SELECT sum(idx_tup_read) FROM pg_stat_user_indexes "
            f"WHERE relid = '{TABLE}'::regclass "
            "AND pg_get_indexdef(indexrelid) LIKE '%claim_expires_at%'"
        )

    queue, reader = store.queue("a", OPTS), await asyncpg.connect(postgres_url)
    await reader.execute("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
    await queue.enqueue_many(range(510))
    await queue.ack_batch(await queue.claim_batch("w", 500), "w")
    await store._runtime.engine.clock.advance(20)
    await claim(store, queues)
    before = await entries_read()
    assert [await claim(store, queues) for _ in range(3)] == [501, 502, 503]
    assert before >= 500 > await entries_read() - before
    await reader.close()


async def test_a_job_is_claimed_again_just_after_its_claim_expires(store, queues):
    """A job is claimed with a visibility timeout of ten seconds, and is never acknowledged. A claim
    that is made exactly ten seconds later leaves that job alone and takes another. A claim one
    second after that takes the first job again.
    """
    clock = store._runtime.engine.clock
    await store.queue("a", OPTS).enqueue_many(range(5))
    found = []
    for seconds in (10, 1, 1):
        found.append(await claim(store, queues))
        await clock.advance(seconds)
    assert found == [0, 1, 0]


@pytest.mark.parametrize(
    ("scan", "age", "expired"), [(0, 2, True), (1, 2, False), (1000, 11, True)]
)
def test_a_cursor_lives_longer_after_a_slow_scan_up_to_a_limit(
    queues, monkeypatch, scan, age, expired
):
    """A store remembers where in a queue its next claim should resume (a cursor), normally for
    `LIFE_SECONDS`. If searching the queue from its start was slow, the cursor is kept longer, and
    is still valid after twice that time. However slow the search was, the cursor has expired after
    11 times `LIFE_SECONDS`.
    """
    monkeypatch.setattr(claim_cursor, "LIFE_SECONDS", 1000)
    cursors, found_at = claim_cursor.ClaimCursors(), time.monotonic() - 1000 * age
    for queue in queues:
        cursors.set(queue, claim_cursor.ClaimCursor(0, 0, 0, 0, found_at, scan_seconds=scan))
    assert cursors.of(queues).keys() == (set() if expired else set(queues))
