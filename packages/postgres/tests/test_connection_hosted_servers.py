"""Compatibility with the proxies, timeouts and platforms of hosted Postgres servers."""

import asyncio
from unittest.mock import AsyncMock
from urllib.parse import urlsplit

import asyncpg
import pytest
from pgbouncer import PgBouncer
from proxy import Proxy
from sqlalchemy import text
from waiting import until

from alkstore_core import App, DatabaseError, StopToken
from alkstore_postgres import PostgresOpts, PostgresStore, _engine, _indexes
from alkstore_postgres._notify import listener, probe

POOLED = PostgresOpts(pgbouncer=True, poll_interval=0.02)


class Recorder(Proxy):
    """Keeps everything that passes through."""

    traffic = b""

    async def _pump(self, reader, writer):
        while data := await reader.read(65536):
            self.traffic += data
            writer.write(data)
            await writer.drain()
        raise ConnectionResetError


@pytest.mark.slow
@pytest.mark.usefixtures("store")
async def test_a_store_set_up_for_a_pooler_never_sends_set_config(postgres_url):
    """A store with `pgbouncer=True` runs two jobs and a query, while its traffic to Postgres is
    recorded. The traffic contains no call of `set_config`. Such a call would stop RDS Proxy from
    sharing a server session between clients.
    """
    async with Recorder(postgres_url) as proxy, PostgresStore(proxy.url, opts=POOLED) as store:
        app, stop = App(store), StopToken()
        task = app.task(name="one", keep_result=60)(lambda: 1)
        refs = await app.enqueue_many([task.bind(), task.bind()])
        worker = asyncio.create_task(app.run(stop=stop, signals=False))
        assert [1, 1] == [await ref.result(60) for ref in refs]
        stop.stop()
        await worker
        async with store.transaction() as tx:
            assert [1.5] == await tx.connection.scalar(text("SELECT CAST('{1.5}' AS real[])"))
    assert b"typeinfo_tree" in proxy.traffic
    assert 0 == proxy.traffic.count(b"set_config")


@pytest.mark.parametrize("platform", ["x86_64-pc-linux-gnu", "aarch64-apple-darwin24.2.0"])
async def test_tcp_user_timeout_is_set_only_on_linux_servers(postgres_url, monkeypatch, platform):
    """A store enqueues a job on a server that reports its operating system. It sends the setting
    `tcp_user_timeout` if that system is Linux. It omits the setting for macOS, where Postgres would
    log a line about it for each transaction.
    """
    version = f"PostgreSQL 17.2 on {platform}, compiled by clang, 64-bit"
    monkeypatch.setattr(_engine, "check_server", lambda *_: asyncio.sleep(0, version))
    async with Recorder(postgres_url) as proxy, PostgresStore(proxy.url, opts=POOLED) as store:
        await store.queue("q").enqueue(1)
    assert ("linux" in platform) == (b"tcp_user_timeout" in proxy.traffic)


@pytest.mark.slow
async def test_an_idle_listener_sends_queries_to_keep_its_session(postgres_url, sql, monkeypatch):
    """A store listens for notifications through PgBouncer in session mode, on a database that has
    `idle_session_timeout` set. No notification arrives. The store keeps sending `SELECT 1` on its
    LISTEN connection, so that the server does not end the session.
    """
    monkeypatch.setattr(listener, "POLL_INTERVAL", 0.01)
    database = urlsplit(postgres_url).path[1:]
    await sql.execute(f"ALTER DATABASE \"{database}\" SET idle_session_timeout = '1h'")
    with PgBouncer(postgres_url, {"pool_mode": "session"}) as pooler:
        async with Recorder(pooler.url) as proxy:
            opts = PostgresOpts(listen_url=proxy.url)
            async with PostgresStore(postgres_url, opts=opts) as store:
                store._runtime.engine.signals._listener._liveness = 3600
                async with store.listen("news"):
                    proxy.traffic = b""
                    await until(lambda: proxy.traffic.count(b"SELECT 1") > 10)


async def test_the_listener_stays_healthy_when_a_test_notification_cannot_be_sent(
    store, monkeypatch
):
    """A store checks its LISTEN connection by sending itself a test notification from a second
    connection. The second connection is terminated during such a check. The store does not mark the
    LISTEN connection as failing.
    """
    store._runtime.engine.signals._listener._liveness = 0.01
    holds, senders = probe.holds, []

    def end_session(sender, _):
        senders.append(sender)
        return holds(sender, "pg_terminate_backend(pg_backend_pid())")

    async with store.listen("news"):
        with monkeypatch.context() as patch:
            patch.setattr(probe, "holds", end_session)
            await until(lambda: len(senders) > 1)
        assert not store._runtime.engine.signals._listener.is_failing


async def test_index_build_warns_without_privileges_but_raises_on_a_lock(caplog):
    """`build_or_warn` builds alkstore's indexes. When it meets a Postgres error about missing
    privileges, it logs a warning and returns. When it meets an error about an unavailable table
    lock, it raises DatabaseError.
    """
    errors = asyncpg.InsufficientPrivilegeError("no owner"), asyncpg.LockNotAvailableError("busy")
    connect = AsyncMock(side_effect=errors)
    await _indexes.build_or_warn(connect, "alkstore", "head", 1)
    assert "no owner" in caplog.text
    with pytest.raises(DatabaseError, match="busy"):
        await _indexes.build_or_warn(connect, "alkstore", "head", 1)
