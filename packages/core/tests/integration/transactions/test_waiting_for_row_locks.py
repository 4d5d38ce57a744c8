"""Calls that wait for another transaction leave the pool's connections to unrelated calls."""

import asyncio
from urllib.parse import urlsplit

import asyncpg
import pytest
from pgbouncer import PgBouncer

from alkstore_core import App, DatabaseError
from alkstore_postgres import PostgresOpts, PostgresStore
from alkstore_postgres._ops import stale_plans

pytestmark = pytest.mark.slow


@pytest.fixture
def has_tables():
    """Start with alkstore's tables."""
    return True


@pytest.fixture
async def make_app():
    """Build an App with the task `index`, and return both."""
    apps = []

    async def make(url, **opts):
        apps.append(app := App(PostgresStore(url, opts=PostgresOpts(**opts))))

        @app.task(name="index")
        async def index(version: int = 0) -> None: ...

        await app.open()
        return app, index

    yield make
    for app in apps:
        await app.close()


CALLS = {
    "unique": lambda _, task, key: task.using(unique_key=key).enqueue(),
    "replace": lambda _, task, key: task.using(unique_key=key, replace=True).enqueue(1),
    "group": lambda _, task, key: task.using(unique_key=key, group="g").enqueue(),
    "many": lambda app, task, key: app.enqueue_many([task.using(unique_key=key).bind()]),
}


@pytest.mark.parametrize("call", CALLS)
@pytest.mark.parametrize(("url", "pool_size"), [("postgres_url", 1), ("pgbouncer_url", 2)])
async def test_blocked_enqueues_do_not_exhaust_the_pool(
    call, url, pool_size, request, sql, make_app
):
    """An open transaction has enqueued jobs with four unique keys, so four other enqueues with
    those keys must wait for it. Although they outnumber the connections in the store's pool,
    unrelated enqueues succeed in the meantime.
    """
    app, index = await make_app(request.getfixturevalue(url), pool_size=pool_size)
    async with sql.transaction():
        for key in range(4):
            await index.using(unique_key=key, unique_until="started", tx=sql).enqueue()
        waiting = [asyncio.create_task(CALLS[call](app, index, key)) for key in range(4)]
        await asyncio.sleep(0.2)
        await index.enqueue()
        await CALLS[call](app, index, "other")
        assert not any(each.done() for each in waiting)
    refs = [each[0] if call == "many" else each for each in await asyncio.gather(*waiting)]
    assert all(ref.duplicate for ref in refs)
    assert await sql.fetchval("SELECT count(*) FROM alkstore.__alkstore_jobs") == 6


async def test_blocked_enqueues_do_not_hold_the_poolers_only_connection(
    server_url, postgres_url, sql, make_app
):
    """An open transaction has enqueued a job with a unique key, so three other enqueues with that
    key must wait for it. They go through PgBouncer, which has one server connection. An unrelated
    enqueue through PgBouncer succeeds in the meantime.
    """
    with PgBouncer(server_url, {"default_pool_size": "1"}) as pooler:
        url = urlsplit(pooler.url)._replace(path=urlsplit(postgres_url).path).geturl()
        app, index = await make_app(url)
        async with sql.transaction():
            await index.using(unique_key=1, tx=sql).enqueue()
            waiting = asyncio.gather(*(index.using(unique_key=1).enqueue() for _ in range(3)))
            await asyncio.sleep(1)
            await index.enqueue()
            assert not waiting.done()
        assert all(ref.duplicate for ref in await waiting)
        await app.close()


@pytest.mark.parametrize("url", ["postgres_url", "pgbouncer_url"])
async def test_check_for_outdated_statements_does_not_end_a_wait(
    url, request, sql, make_app, monkeypatch
):
    """An enqueue waits for an open Postgres transaction that has used the same unique key.
    Meanwhile, alkstore checks whether a schema change has outdated its prepared statements, as it
    does periodically. That check does not interrupt the enqueue, which returns a duplicate ref once
    the transaction commits.
    """
    monkeypatch.setattr(stale_plans, "CHECK_SECONDS", 0)
    _, index = await make_app(request.getfixturevalue(url))
    async with sql.transaction():
        await index.using(unique_key=1, tx=sql).enqueue()
        waiting = asyncio.create_task(index.using(unique_key=1).enqueue())
        await asyncio.sleep(0.5)
    assert (await waiting).duplicate


async def test_a_rollback_frees_the_key(postgres_url, sql, make_app):
    """An open transaction has enqueued a job with a unique key, so twelve other enqueues with that
    key must wait for it. The transaction rolls back. Exactly one of the twelve then creates a job,
    and the other eleven are duplicates of that job.
    """
    _, index = await make_app(postgres_url)
    await (transaction := sql.transaction()).start()
    await index.using(unique_key=1, tx=sql).enqueue()
    waiting = asyncio.gather(*(index.using(unique_key=1).enqueue() for _ in range(12)))
    await asyncio.sleep(0.5)
    await transaction.rollback()
    refs = await waiting
    assert sorted(ref.duplicate for ref in refs) == [False] + [True] * 11
    assert len({ref.id for ref in refs}) == 1


async def test_blocked_cancel_and_signal_do_not_exhaust_the_pool(postgres_url, sql, make_app):
    """A `cancel` call and a `signal` call both wait for rows that an open transaction has locked.
    The store's pool has only one connection, but an enqueue still succeeds in the meantime.
    """
    _, index = await make_app(postgres_url, pool_size=1)
    locked, signalled = await index.enqueue(), await index.enqueue()
    async with sql.transaction():
        await sql.execute("SELECT FROM alkstore.__alkstore_jobs WHERE id = 1 FOR UPDATE")
        await signalled.signal("go", tx=sql)
        waiting = asyncio.gather(locked.cancel(), signalled.signal("go"))
        await asyncio.sleep(0.2)
        await index.enqueue()
    assert await waiting == [True, False]


@pytest.mark.parametrize(("statement_timeout", "lock_timeout"), [(1, "0"), (600, "1s")])
async def test_wait_ends_at_the_statement_or_lock_timeout(
    statement_timeout, lock_timeout, postgres_url, sql, make_app
):
    """An enqueue waits for an open transaction that has used the same unique key. When Postgres's
    `statement_timeout` or `lock_timeout` passes, the enqueue raises a `DatabaseError` that blames
    another transaction's lock. The error's `not_written` flag is true, meaning that nothing was
    stored.
    """
    name = await sql.fetchval("SELECT current_database()")
    await sql.execute(f"ALTER DATABASE {name} SET lock_timeout = '{lock_timeout}'")
    _, index = await make_app(postgres_url, statement_timeout=statement_timeout)
    async with sql.transaction():
        await index.using(unique_key=1, tx=sql).enqueue()
        calls = [index.using(unique_key=1).enqueue() for _ in range(3)]
        errors = await asyncio.gather(*calls, return_exceptions=True)
    assert all(isinstance(error, DatabaseError) and error.not_written for error in errors)
    assert all("1 s for a lock of another transaction" in str(error) for error in errors)


async def test_a_joined_call_keeps_its_lock_timeout(postgres_url, sql, make_app):
    """An enqueue in an application's transaction has to wait for a second transaction that has used
    the same unique key. After the wait, the `lock_timeout` setting of the application's connection
    is unchanged.
    """
    _, index = await make_app(postgres_url)
    other = await asyncpg.connect(postgres_url)
    async with other.transaction():
        async with sql.transaction():
            await index.using(unique_key=1, tx=sql).enqueue()
            waiting = asyncio.create_task(index.using(unique_key=1, tx=other).enqueue())
            await asyncio.sleep(0.3)
        assert (await waiting).duplicate
        assert await other.fetchval("SHOW lock_timeout") == "0"
    await other.close()
