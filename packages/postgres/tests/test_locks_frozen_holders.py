"""A process that freezes inside a transaction does not block its successor."""

import asyncio
import contextlib
import os
import secrets
import signal
import time
from urllib.parse import urlsplit

import pytest
from failovers import configure, query
from sqlalchemy import select, text, true
from waiting import BLOCKED, until

from alkstore_core import ManualClock, StopToken, TxHandle
from alkstore_core.support.transaction_hints import CURRENT_LEASE, LeaseId
from alkstore_core.worker import Consumer
from alkstore_postgres import PostgresStore
from alkstore_postgres._ops import eviction

pytestmark = [pytest.mark.slow, pytest.mark.preloaded]

EXPIRE = "UPDATE alkstore.__alkstore_locks SET expires_at = 0"
JOBS = "SELECT count(*) FROM alkstore.__alkstore_jobs"


async def resume(child):
    """Let a frozen process run to its end."""

    def ended():
        if child.returncode is None:
            # `send_signal` would reap a child that has just ended, and lose its exit status.
            with contextlib.suppress(ProcessLookupError):
                os.kill(child.pid, signal.SIGCONT)
        return child.returncode is not None

    await until(ended)
    assert child.returncode == 0


async def begin_under(store, lock):
    """Begin a transaction as a consumer that holds `lock` does."""
    outer = CURRENT_LEASE.set(LeaseId(lock.name, lock.owner, lock.token))
    try:
        return await store.begin_tx()
    finally:
        CURRENT_LEASE.reset(outer)


async def test_a_frozen_scheduler_is_replaced(store, postgres_url, sql, spawn):
    """A scheduler process freezes just before it commits the job for a scheduled run. Once the lock
    that makes it the active scheduler has expired, a second scheduler takes over and enqueues that
    job. After the first process resumes, there is still only one job.
    """
    await store.schedule("daily", "@every 1d", "q", None)
    await sql.execute(
        "UPDATE alkstore.__alkstore_schedules SET next_fire_at = next_fire_at - 86400"
    )
    child = await spawn("freezing.py", postgres_url, "scheduler")
    stop = StopToken()
    async with PostgresStore(postgres_url, clock=ManualClock(int(time.time()) + 62)) as later:
        running = asyncio.create_task(later.run_schedules(stop))
        await until(lambda: sql.fetchval(JOBS))
        await resume(child)
        stop.stop()
        await running
    assert await sql.fetchval(JOBS) == 1


async def test_a_frozen_consumer_is_replaced(store, postgres_url, sql, spawn, caplog):
    """A stream consumer's process freezes inside a transaction, and the lock that makes it the
    active consumer expires. A second consumer takes over and terminates the frozen one's database
    session. Each event's write is committed once, even after the first process resumes.
    """

    async def count(tx: TxHandle):
        await tx.connection.execute(text("UPDATE counter SET n = n + 1"))

    await sql.execute("CREATE TABLE counter AS SELECT 0 AS n")
    await store.stream("s").publish_many(range(3))
    child = await spawn("freezing.py", postgres_url, "consumer")
    await sql.execute(EXPIRE)
    stop = StopToken()
    running = asyncio.create_task(Consumer(store, "s", "c", count).run(stop))
    await until(lambda: sql.fetchval("SELECT n >= 3 FROM counter"))
    await resume(child)
    stop.stop()
    await running
    assert await sql.fetchval("SELECT n FROM counter") == 3
    assert "terminated it" in caplog.text


async def test_a_try_lock_frozen_before_its_commit_does_not_keep_the_lock(
    store, postgres_url, spawn
):
    """A process calls `try_lock`, and freezes just before that call sends COMMIT. A second process
    then calls `try_lock` for the same name. It gets the lock, because the frozen call's transaction
    is aborted.
    """
    await spawn("freezing.py", postgres_url, "call")
    assert await store.try_lock("frozen", "parent", 60) is not None


async def test_waiting_for_one_lock_delays_no_other(store, sql):
    """A `try_lock` for the name "stuck" has to wait, because another transaction holds a Postgres
    row lock on that name's row. Meanwhile, a `try_lock` for a different name succeeds without
    waiting.
    """
    await store.try_lock("stuck", "first", 60)
    await sql.execute(EXPIRE)
    async with store.begin_tx() as tx:
        await tx.connection.execute(text("SELECT FROM alkstore.__alkstore_locks FOR UPDATE"))
        waiting = asyncio.create_task(store.try_lock("stuck", "second", 60))
        await until(lambda: sql.fetchval(BLOCKED))
        unrelated = await store.try_lock("unrelated", "third", 60)
    assert (await waiting).token > unrelated.token


async def test_taking_over_an_expired_lock_spares_a_transaction_under_another_lock(store, sql):
    """A caller has taken locks A and B with `try_lock`, and A has expired. The caller begins a
    transaction that is tied to B, so only losing B should abort it. A second caller takes over A.
    The transaction is not aborted, and commits.
    """
    await store.try_lock("expired", "first", 60)
    await sql.execute(EXPIRE)
    tx = await begin_under(store, await store.try_lock("live", "first", 60))
    await tx.enqueue_tx("q", 1)
    assert await store.try_lock("live", "second", 60) is None
    assert await store.try_lock("expired", "second", 60) is not None
    await tx.commit()
    assert await sql.fetchval(JOBS) == 1


@pytest.mark.parametrize("same_role", [True, False])
async def test_a_lock_takeover_terminates_the_old_holders_session_only_if_the_role_may(
    store, postgres_url, sql, caplog, same_role
):
    """An alkstore lock has expired, but its holder still has a transaction open. A store whose
    database role is not a superuser takes the lock over. If both use the same role, the old
    holder's session is terminated. If the old holder is a superuser, its session survives, and the
    log advises granting `pg_signal_backend`.
    """
    role, parts = f"app_{secrets.token_hex(4)}", urlsplit(postgres_url)
    await sql.execute(
        f"CREATE ROLE {role} LOGIN PASSWORD 'x' IN ROLE pg_read_all_data, pg_write_all_data"
    )
    url = parts._replace(netloc=f"{role}:x@{parts.netloc.rpartition('@')[2]}").geturl()
    try:
        async with PostgresStore(url) as ordinary:
            lock = await store.try_lock("l", "first", 60)
            tx = await begin_under(ordinary if same_role else store, lock)
            pid = await tx.connection.scalar(text("SELECT pg_backend_pid()"))
            await sql.execute(EXPIRE)
            assert await ordinary.try_lock("l", "second", 60) is not None
            if same_role:
                gone = "SELECT count(*) = 0 FROM pg_stat_activity WHERE pid = $1"
                await until(lambda: sql.fetchval(gone, pid))
            else:
                assert "grant pg_signal_backend" in caplog.text
                await tx.commit()
    finally:
        await sql.execute(f"DROP ROLE {role}")


@pytest.mark.parametrize("is_listed", [False, True])
async def test_a_takeover_spares_a_commit_that_waits_for_its_standby(
    own_server, caplog, monkeypatch, is_listed
):
    """A holder's commit waits for an absent synchronous standby, and its lock is taken over. The
    event that it has published stays invisible until commits go through again, and its commit then
    succeeds. That also holds if the commit began after the takeover had listed the transaction.
    """
    if is_listed:
        listing = select(eviction.pg_locks.c.pid, true()).where(*eviction._is_marker_lock)
        monkeypatch.setattr(eviction, "LEFT_OPEN", listing)
    url = own_server.url
    waiting = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'"
    async with PostgresStore(url) as store:
        tx = await begin_under(store, await store.try_lock("l", "first", 60))
        await tx.publish_tx("s", 1)
        query(url, EXPIRE)
        configure(own_server, synchronous_standby_names="absent")
        probes = []

        def commits_wait():  # The server applies the setting after a short delay.
            if all(probe.done() for probe in probes):
                probes.append(asyncio.create_task(store.queue("probe").enqueue(1)))
            return query(url, waiting) == [(1,)]

        await until(commits_wait)
        commit = asyncio.create_task(tx.commit())
        await until(lambda: query(url, waiting) == [(2,)])
        takeover = asyncio.create_task(store.try_lock("l", "second", 60))
        await until(lambda: commit.done() or query(url, waiting) == [(3,)])
        visible = await store.stream("s").read_since(0, 9)
        configure(own_server, synchronous_standby_names="")
        await asyncio.gather(commit, takeover, *probes)
        assert (visible, len(await store.stream("s").read_since(0, 9))) == ([], 1)
    assert is_listed or "terminate" not in caplog.text
