"""A statement that the store has stopped waiting for takes no job and no lock.

The store shares an application's engine, whose sessions have no `statement_timeout`.
"""

import asyncio

import pytest
from server import sqlalchemy_url
from sqlalchemy.ext.asyncio import create_async_engine
from waiting import until

from alkstore_core import DatabaseError
from alkstore_core._store.joined import JoinedStore
from alkstore_core.spi import Share
from alkstore_postgres import PostgresOpts, PostgresStore
from alkstore_postgres._connection.lease import GRACE

pytestmark = [pytest.mark.slow, pytest.mark.oldest]

TAKEN = (
    "SELECT (SELECT sum(attempts) FROM alkstore.__alkstore_jobs) "
    "+ (SELECT count(*) FROM alkstore.__alkstore_locks)"
)
WAITING = (
    "SELECT pid FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY(pg_blocking_pids(pid))"
)
LOCK_JOBS = "LOCK TABLE alkstore.__alkstore_jobs"


async def claim_from(store, *queues):
    """Claim one job as a worker does."""
    shares = [Share(dict.fromkeys(queues, 1), 1)]
    return (await store._runtime.session().claim_many(shares, "w")).jobs


CALLS = {
    "claim_one": (lambda store: store.queue("q").claim_one("w"), LOCK_JOBS),
    "a worker of one queue": (lambda store: claim_from(store, "q"), LOCK_JOBS),
    "a worker of two queues": (lambda store: claim_from(store, "q", "other"), LOCK_JOBS),
    "try_lock behind a table lock": (
        lambda store: store.try_lock("l", "me", 3600),
        "LOCK TABLE alkstore.__alkstore_locks IN SHARE MODE",
    ),
    "try_lock behind a row lock": (
        lambda store: store.try_lock("l", "me", 3600),
        "SELECT FROM alkstore.__alkstore_sequences FOR UPDATE",
    ),
}


@pytest.fixture
def has_tables():
    """Start with a copy of the tables."""
    return True


@pytest.fixture
async def shared(postgres_url):
    """A store on an application's engine that has one connection."""
    engine = create_async_engine(sqlalchemy_url(postgres_url), pool_size=1, max_overflow=0)
    opts = PostgresOpts(statement_timeout=20, vacuum=False)
    async with PostgresStore(engine, opts=opts) as shared:
        yield shared
    await engine.dispose()


async def prepare(store, sql, call):
    """Run a call once and undo it. An unprepared statement would wait before it is even sent."""
    await store.queue("q").enqueue(1)
    assert await call(store)
    await sql.execute("DELETE FROM alkstore.__alkstore_jobs; DELETE FROM alkstore.__alkstore_locks")
    await store.queue("q").enqueue(2)


async def test_the_time_limit_ends_before_the_store_gives_up(shared):
    """The limit leaves time for the commit, and comes after `statement_timeout`."""
    engine = shared._runtime.engine
    assert 20 < engine.auto.time_limit <= engine._driver._timeout - GRACE / 2


@pytest.mark.parametrize(("call", "block"), CALLS.values(), ids=CALLS)
async def test_a_call_that_has_timed_out_takes_nothing_later(shared, sql, call, block):
    """A call waits for a database lock until the store gives up. Its backend goes on waiting, but
    takes nothing once the lock is free, so that the next call succeeds.
    """
    await prepare(shared, sql, call)
    engine = shared._runtime.engine
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(engine._driver, "_timeout", 1)
        patch.setattr(engine.auto, "time_limit", 0.2)
        async with sql.transaction():
            await sql.execute(block)
            with pytest.raises(DatabaseError, match="timed out"):
                await call(shared)
            pid = await sql.fetchval(WAITING)
            await asyncio.sleep(0.2)  # The backend may have begun later than the call.
    assert pid
    await until(
        lambda: sql.fetchval("SELECT count(*) = 0 FROM pg_stat_activity WHERE pid = $1", pid)
    )
    assert await sql.fetchval(TAKEN) == 0
    assert await call(shared)


@pytest.mark.parametrize(("call", "block"), CALLS.values(), ids=CALLS)
async def test_a_late_call_succeeds_if_the_store_still_waits(shared, sql, call, block, caplog):
    """A call waits for longer than its time limit, but gets its database lock before the store
    gives up. The store runs it again, so it takes one job or lock, without an error.
    """
    await prepare(shared, sql, call)
    shared._runtime.engine.auto.time_limit = 0.5
    async with sql.transaction():
        await sql.execute(block)
        calling = asyncio.create_task(call(shared))
        await until(lambda: sql.fetchval(WAITING))
        await asyncio.sleep(0.6)
    assert await calling
    assert (await sql.fetchval(TAKEN), caplog.text) == (1, "")


async def test_an_old_transaction_of_the_application_can_claim(store, sql):
    """A joined transaction is older than the time limit, as a test's or a long request's can be."""
    await store.queue("q").enqueue(1)
    store._runtime.engine.auto.time_limit = 0
    async with sql.transaction():
        assert await JoinedStore(store.join(sql)).queue("q").claim_one("w")
