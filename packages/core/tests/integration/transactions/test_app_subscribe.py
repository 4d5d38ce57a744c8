"""`app.async_store.subscribe` follows a stream from the application's event loop."""

import asyncio
import contextlib
import sqlite3

import anyio
import pytest
from waiting import until

from alkstore_core import App, InvalidArgument, InvalidName, NotSupported, StopToken


@pytest.fixture
async def app(url):
    """An App that opens its own store, on the background event loop unless it is in memory."""
    app = App(url)
    yield app
    await app.close()


async def take(events, count):
    """Return the next payloads."""
    return [(await anext(events)).payload_as(int) for _ in range(count)]


async def waiting_on(events):
    """Start a `recv`, and return its asyncio task once it has reached the store's loop."""
    task = asyncio.create_task(events.recv())
    await until(events._fetching.locked)
    return task


@pytest.mark.pooler
async def test_subscribers_get_stored_and_new_events(app):
    """Two subscribers, one of them after an offset, each get the stored and the new events in
    order, on any event loop. Neither saves an offset.
    """
    store = app.async_store
    first = await store.publish("s", 1)
    await store.publish("s", 2)
    async with store.subscribe("s") as whole, store.subscribe("s", after=first) as later:
        assert [1, 2] == await take(whole, 2)
        waiting = await waiting_on(whole)
        await store.publish("s", 3)
        assert 3 == (await waiting).payload_as(int)
        assert [2, 3] == await asyncio.to_thread(asyncio.run, take(later, 2))
    assert [] == await store.call(lambda store: store.stream("s").consumers())


async def test_cancelled_recv_loses_no_event(app):
    """Calls of `recv` are cancelled at different moments. Every event arrives once, in order."""
    await app.async_store.call(lambda store: store.stream("s").publish_many(range(90)))
    async with app.async_store.subscribe("s") as events:
        got = await take(events, 1)
        for turns in range(80):
            task = asyncio.create_task(events.recv())
            for _ in range(turns % 8):
                await asyncio.sleep(0)
            task.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                got.append((await task).payload_as(int))
        async with asyncio.timeout(20):
            assert list(range(90)) == got + await take(events, 90 - len(got))


async def test_disconnect_releases_the_subscription(app):
    """A cancel scope ends a subscriber, as Starlette's does when its client disconnects. The
    store's own receiver is closed.
    """
    with anyio.CancelScope() as scope:
        async with app.async_store.subscribe("s") as events:
            scope.cancel()
            await events.recv()
    await until(lambda: events._receiver._ended)
    assert await events.recv() is None


@pytest.mark.parametrize("closed", ["app", "receiver", "token"])
async def test_closing_ends_a_waiting_subscriber(app, closed):
    """A waiting subscriber's loop ends without an error with its App, receiver or stop token."""
    stop = StopToken()
    async with app.async_store.subscribe("s", stop=stop) as events:
        waiting = await waiting_on(events)
        if closed == "token":
            stop.stop()
        else:
            await (app if closed == "app" else events).close()
        assert await waiting is None
        assert [] == [event async for event in events]


async def test_subscriber_does_not_reopen_a_closed_app(app):
    """The App closes between two reads. The next read ends the loop, and opens no store."""
    async with app.async_store.subscribe("s") as events:
        await app.close()
        assert await events.recv() is None
    assert not app._source._own


async def test_subscriber_starts_again_after_lost_commits(app):
    """The database reports that it has lost commits. The subscriber returns to `after`."""
    first = await app.async_store.publish("s", 1)
    await app.async_store.publish("s", 2)
    async with app.async_store.subscribe("s", after=first) as events:
        assert [2] == await take(events, 1)
        events._receiver._checkpoint.stale = True
        assert [2] == await take(events, 1)


async def test_subscribe_rejects_what_cannot_work(path):
    """A text offset, an empty name and a joined connection each raise instead of waiting."""
    app = App(f"sqlite:///{path}")
    with pytest.raises(InvalidArgument, match="after"):
        await app.async_store.subscribe("s", after="7")
    with pytest.raises(InvalidName):
        await app.async_store.subscribe("")
    with (
        contextlib.closing(sqlite3.connect(path)) as db,
        app.use_store(app.store.join(db)),
        pytest.raises(NotSupported, match="read_since"),
    ):
        await app.async_store.subscribe("s")
    await app.close()
