"""The store works on a database whose default isolation level is SERIALIZABLE."""

import asyncio
from urllib.parse import urlsplit

import pytest
from server import sqlalchemy_url
from sqlalchemy.ext.asyncio import create_async_engine

from alkstore_core import ManualClock, StopToken
from alkstore_postgres import PostgresStore

pytestmark = [pytest.mark.slow, pytest.mark.oldest]


@pytest.fixture
async def serializable(postgres_url, sql):
    """A database where every transaction is serializable unless it says otherwise."""
    name = urlsplit(postgres_url).path[1:]
    await sql.execute(f'ALTER DATABASE "{name}" SET default_transaction_isolation = serializable')
    return postgres_url


async def drain(store, worker, done):
    """Claim and ack until nothing is left."""
    while handles := await store.queue("q").claim_batch(worker, 5):
        for handle in handles:
            assert await handle.ack()
            done.append(handle.job.id)


async def eight_workers(stores):
    """Drain 400 jobs with eight workers, and check that each was done once."""
    ids = await stores[0].queue("q").enqueue_many(range(400))
    done = []
    await asyncio.gather(*(drain(s, f"w{n}", done) for n, s in enumerate(stores * 4)))
    assert sorted(ids) == sorted(done)


async def test_workers_drain_a_queue_on_a_serializable_database(serializable):
    """A database defaults to SERIALIZABLE. Eight workers, spread over two stores, concurrently
    process a queue of 400 jobs. Every job is processed exactly once, and no worker gets an error.
    """
    async with PostgresStore(serializable) as one, PostgresStore(serializable) as two:
        await eight_workers([one, two])


async def test_an_applications_engine_works_on_a_serializable_database(serializable):
    """A database defaults to SERIALIZABLE, and two stores use it through SQLAlchemy engines that
    the application created. Their concurrent claims and publishes all succeed. Afterwards, the
    engines' connections are still SERIALIZABLE.
    """
    url = sqlalchemy_url(serializable)
    engines = [create_async_engine(url), create_async_engine(url)]
    async with PostgresStore(engines[0]) as one, PostgresStore(engines[1]) as two:
        await eight_workers([one, two])
        await asyncio.gather(*(s.stream("s").publish(n) for n in range(20) for s in (one, two)))
        assert 40 == len(await one.stream("s").read_since(0, 100))
        async with one.transaction() as tx:
            await tx.publish_tx("s", 1)
            assert 41 == len(await tx.read_since_tx("s", 0, 100))
    for engine in engines:
        async with engine.connect() as connection:
            assert "SERIALIZABLE" == await connection.get_isolation_level()
        await engine.dispose()


async def test_two_schedulers_fire_each_run_once_on_a_serializable_database(serializable):
    """On a database that defaults to SERIALIZABLE, two schedulers enqueue exactly 20 jobs for 20
    scheduled run times.
    """
    clock = ManualClock(1_700_000_000)
    async with (
        PostgresStore(serializable, clock=clock) as one,
        PostgresStore(serializable, clock=clock) as two,
    ):
        await one.schedule("each", "@every 10s", "q", {"n": 1})
        stop = StopToken()
        runners = [asyncio.create_task(s.run_schedules(stop)) for s in (one, two)]
        async with asyncio.timeout(30), one.queue("q").wakes() as wakes:
            for n in range(1, 21):
                await clock.advance(10)
                while (await one.queue("q").stats()).ready < n:
                    await wakes.recv()
        stop.stop()
        await asyncio.gather(*runners)
        assert 20 == (await one.queue("q").stats()).ready
