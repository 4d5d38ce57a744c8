"""A listener that gets no test notification falls back to polling or to another server."""

import asyncio
from urllib.parse import urlsplit

import asyncpg
import pytest
from pgbouncer import PgBouncer
from waiting import until

from alkstore_core.support.names import RECONNECTED
from alkstore_postgres import PostgresOpts, PostgresStore
from alkstore_postgres._notify import listener, probe, signals

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def impatient(monkeypatch):
    """Poll and reconnect often."""
    monkeypatch.setattr(signals, "DEFAULT_INTERVAL", 0.01)
    monkeypatch.setattr(listener, "MAX_DELAY", 0.05)


def receive(receiver):
    """Wait for a receiver's next item."""
    return asyncio.wait_for(receiver.recv(), 20)


async def test_a_store_polls_while_its_listen_url_is_unreachable(
    store, postgres_url, proxy_to, caplog, monkeypatch
):
    """A store's `listen_url`, the address that it uses for LISTEN, becomes unreachable. The store
    polls instead, and so still notices new jobs and events. When the address works again, the store
    stops polling and receives notifications again.
    """
    monkeypatch.setattr("alkstore_postgres._notify.listener.RECONNECT_S", 0)
    proxy = await proxy_to(postgres_url)
    async with PostgresStore(postgres_url, opts=PostgresOpts(listen_url=proxy.url)) as waiting:
        news, wakes = await waiting.listen("news"), await waiting.queue("q").wakes()
        proxy.refuse()
        proxy.cut()
        await until(lambda: proxy.connections > 3)
        events = await waiting.stream("s").subscribe("c")
        await store.queue("q").enqueue(1)
        await store.stream("s").publish(2)
        assert "q" == (await receive(wakes)).channel
        assert 2 == (await receive(events)).payload_as(int)
        proxy.refuse(refusing=False)
        assert RECONNECTED == (await receive(news)).channel
        await store.notify("news")
        assert "news" == (await receive(news)).channel
        assert waiting._runtime.engine.signals._poller._task is None
    assert 1 == len(caplog.messages)


async def test_notifications_arrive_through_listen_url_while_the_main_url_is_down(
    store, postgres_url, proxy_to
):
    """A store listens for notifications through a separate `listen_url`. Its main database URL
    becomes unreachable. It still receives a notification that another store sends.
    """
    proxy = await proxy_to(postgres_url)
    async with PostgresStore(proxy.url, opts=PostgresOpts(listen_url=postgres_url)) as waiting:
        waiting._runtime.engine.signals._listener._liveness = 0.05
        news, before = await waiting.listen("news"), proxy.connections
        proxy.refuse()
        proxy.cut()
        await until(lambda: proxy.connections > before + 3)
        await store.notify("news")
        assert "news" == (await receive(news)).channel


@pytest.mark.parametrize("writes", [True, False])
async def test_the_listener_follows_a_planned_switchover(own_server, writes, monkeypatch):
    """A store whose URL lists a primary and a standby is subscribed to a stream. The standby is
    promoted, and the old primary stays up but becomes read-only. The store receives an event that
    is published on the new primary, whether or not it has written anything since the promotion.
    """
    monkeypatch.setattr(probe, "ARRIVAL_TIMEOUT", 0.2)
    async with PostgresStore(own_server.url):
        new = await asyncio.to_thread(own_server.standby)
    url = own_server.url.replace(f":{own_server.port}", f":{own_server.port},127.0.0.1:{new.port}")
    try:
        async with PostgresStore(url) as store:
            store._runtime.engine.signals._listener._liveness = 0.05
            events = await store.stream("s").subscribe("c")
            await asyncio.to_thread(new.promote)
            old = await asyncpg.connect(own_server.url)
            await old.execute("ALTER SYSTEM SET default_transaction_read_only = on")
            await old.execute("SELECT pg_reload_conf()")
            await old.close()
            if writes:
                await until(lambda: moves(store, new.port))
            async with PostgresStore(new.url) as producer:
                await producer.stream("s").publish("moved")
                assert "moved" == (await receive(events)).payload_as(str)
    finally:
        new.stop()


async def moves(store, port):
    """Replace the pool's connection as a failed write does. Return whether it is on `port`."""
    lease = await store._runtime.engine._connections.take()
    arrived = await lease.raw.fetchval("SELECT inet_server_port()") == port
    await (lease.give_back() if arrived else lease.discard())
    return arrived


async def test_a_pooler_that_leads_to_a_read_only_database_is_skipped(
    own_server, postgres_url, store
):
    """When a URL lists two poolers and the first leads to a read-only database, the store enqueues
    through the second.
    """
    old, name = await asyncpg.connect(own_server.url), urlsplit(postgres_url).path[1:]
    await old.execute(f"CREATE DATABASE {name}")
    await old.execute(f"ALTER DATABASE {name} SET default_transaction_read_only = on")
    await old.close()
    with PgBouncer(own_server.url) as first, PgBouncer(postgres_url) as second:
        url = second.url.replace("@", f"@127.0.0.1:{urlsplit(first.url).port},")
        async with PostgresStore(url) as both:
            await both.queue("q").enqueue(1)
    assert 1 == (await store.queue("q").stats()).ready
