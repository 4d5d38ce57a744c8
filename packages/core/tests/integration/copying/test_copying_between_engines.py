"""`copy_store` from a SQLite file to Postgres, back again, and between Postgres schemas."""

import asyncio
import random

import pytest

from alkstore_core import CopyRefused, EnqueueOpts, ManualClock, QueueOpts, copy_store
from alkstore_postgres import PostgresOpts, PostgresStore
from alkstore_sqlite import SqliteStore

pytestmark = pytest.mark.slow

# Text that collations sort in another order than its bytes.
NAMES = ["a", "B", "ä", "Z", "_", "\U0001f600", "b c"]


@pytest.fixture
def clock():
    """Time that moves by hand."""
    return ManualClock(start=1_700_000_000)


@pytest.fixture
async def source(tmp_path, clock):
    """A SQLite store with jobs, events, consumers and schedules under unusual names."""
    dice = random.Random(5)
    async with SqliteStore(tmp_path / "app.db", clock=clock) as store:
        for number, name in enumerate(NAMES):
            queue = store.queue(name, QueueOpts(visibility_timeout_s=1))
            await queue.enqueue_many(
                [{"text": f"{name}\0\n'\"\\", "n": n} for n in range(20)],
                EnqueueOpts(priority=number % 3, headers={"ü": "\0"}, expires=9_000),
            )
            for handle in await queue.claim_batch("w", 9):
                settle = dice.choice([handle.fail, handle.retry, handle.release, handle.ack])
                await (settle() if settle in (handle.release, handle.ack) else settle("é\0 \ud800"))
            await queue.claim_batch("lost", 2)
            await clock.advance(3)
            stream = store.stream(name)
            for n in range(20):
                await stream.publish_with_key(name, n, {"trace": name})
            for consumer in NAMES:
                await stream.save_offset(consumer, dice.randint(0, 20 * len(NAMES) + 9))
            await store.schedule(name, f"@every {number + 1}h", name, [name])
            await store.outbox(name).enqueue(name)
        await clock.advance(10)
        yield store


async def unread(store):
    """Return the events that each consumer has not read yet."""
    found = {}
    for name in await store.streams():
        for place in await store.stream(name).consumers():
            events = await store.stream(name).read_since(place.offset, 1000)
            found[name, place.consumer] = [
                (e.key, e.payload, e.headers, e.created_at) for e in events
            ]
    return found


async def jobs(store):
    """Return every live and dead job, without its id."""
    found = []
    sources = [store.queue(name) for name in await store.queues()]
    sources += [store.outbox(name).backing for name in await store.outboxes()]
    for source in sources:
        for job in await source.jobs(limit=1000) + await source.dead_jobs(limit=1000):
            stamps = job.visibility_timeout_s, job.backoff_base_s, job.dead_letter_retention_s
            times = job.run_at, job.created_at, job.expires_at, job.claimed_at, job.died_at
            work = job.payload, job.headers, job.priority, job.attempts, job.max_attempts
            found.append((job.queue, job.state, job.last_error, job.worker_id, stamps, times, work))
    return found


async def handed_out(store):
    """Claim all jobs, and return them in claim order."""
    found = []
    for name in await store.queues():
        while handles := await store.queue(name).claim_batch("w", 7):
            found += [(name, h.job.payload, h.job.attempts) for h in handles]
    return found


async def holds_the_same(one, other):
    """Assert that two stores have the same unread events, jobs, schedules and claim order."""
    assert await unread(one) == await unread(other) != {}
    assert await jobs(one) == await jobs(other) != []
    assert await one.schedules() == await other.schedules() != []
    assert await handed_out(one) == await handed_out(other) != []


async def test_copy_from_sqlite_to_postgres_keeps_everything(source, postgres_url, clock):
    """`copy_store` copies a SQLite store to Postgres. The Postgres store then has the same jobs,
    events, consumers and schedules as the SQLite store.
    """
    async with PostgresStore(postgres_url, clock=clock) as target:
        report = await copy_store(source, target, batch=30)

        assert (report.events, report.schedules) == (140, 7)
        assert (await copy_store(source, target)).resumed
        await holds_the_same(source, target)


async def test_copy_to_postgres_and_back_keeps_everything(source, postgres_url, clock, tmp_path):
    """`copy_store` copies a SQLite store to Postgres, and from Postgres to a new SQLite file. The
    new file has the same contents as the original.
    """
    async with (
        PostgresStore(postgres_url, clock=clock) as between,
        SqliteStore(tmp_path / "back.db", clock=clock) as back,
    ):
        there = await copy_store(source, between)
        here = await copy_store(between, back)

        assert there.digests["jobs"] == here.digests["jobs"]
        assert there.digests["events"] == here.digests["events"]
        await holds_the_same(source, back)


async def test_a_copy_resumes_after_lost_connections(source, postgres_url, clock, sql):
    """`copy_store` to Postgres is interrupted ten times at random points, by cancelling the call or
    cutting its connections, and is restarted each time. In the end, the Postgres store has the same
    contents as the source.
    """
    dice = random.Random(3)
    cuts = 0
    for _ in range(40):
        async with PostgresStore(postgres_url, clock=clock) as target:
            steps = dice.randint(1, 12)
            reached = asyncio.Event()
            left = [steps]

            def told(at, left=left, reached=reached):
                left[0] -= at.step != "reading"
                if left[0] == 0:
                    reached.set()

            copying = asyncio.create_task(copy_store(source, target, batch=10, progress=told))
            waiting = asyncio.create_task(reached.wait())
            await asyncio.wait({copying, waiting}, return_when=asyncio.FIRST_COMPLETED)
            waiting.cancel()
            if dice.random() < 0.5:
                copying.cancel()
            else:
                await sql.execute(
                    "SELECT pg_terminate_backend(pid) FROM pg_stat_activity "
                    "WHERE datname = current_database() AND pid <> pg_backend_pid()"
                )
            (outcome,) = await asyncio.gather(copying, return_exceptions=True)
            cuts += isinstance(outcome, BaseException)
            if cuts == 10:
                break
    assert cuts == 10
    async with PostgresStore(postgres_url, clock=clock) as target:
        await copy_store(source, target)
        await holds_the_same(source, target)


async def test_copy_is_refused_while_a_publishing_transaction_is_open(postgres_url, tmp_path):
    """In a Postgres store, a transaction has published a stream event and is still open. A second
    event has been published and committed since. `copy_store` raises `CopyRefused`. Once the
    transaction has committed, `copy_store` copies both events in order.
    """
    async with (
        PostgresStore(postgres_url) as source,
        SqliteStore(tmp_path / "target.db") as target,
    ):
        async with source.transaction() as tx:
            await tx.publish_tx("events", "first")
            await source.stream("events").publish("second")
            with pytest.raises(CopyRefused, match="'events' is still open"):
                await copy_store(source, target)
        await copy_store(source, target)
        events = await target.stream("events").read_since(0, 10)
        assert [b'"first"', b'"second"'] == [event.payload for event in events]


async def test_a_copy_within_one_database_needs_a_different_schema(postgres_url):
    """`copy_store` copies a Postgres store to another schema of the same database. If source and
    target are the same schema, it raises `CopyRefused`.
    """
    async with (
        PostgresStore(postgres_url) as source,
        PostgresStore(postgres_url) as again,
        PostgresStore(postgres_url, opts=PostgresOpts(schema="beside")) as beside,
    ):
        await source.queue("q").enqueue(1)
        with pytest.raises(CopyRefused, match="one database"):
            await copy_store(source, again)
        assert 1 == (await copy_store(source, beside)).jobs
