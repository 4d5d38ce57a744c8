"""The watcher thread misses no commit when a poll is slow, fails or is suspended."""

import asyncio
import contextlib
import sqlite3
import threading
import time
from types import SimpleNamespace

import pytest
from bounded_wait import soon
from sqlalchemy.dialects import sqlite

from alkstore_core import ManualClock
from alkstore_core.spi import Topic
from alkstore_core.sql.drivers.compile import Compiler
from alkstore_core.sql.ops.signals import CHANNELS_SINCE
from alkstore_core.support.names import SCHEDULER_LOCK
from alkstore_sqlite import SqliteStore
from alkstore_sqlite import _watcher as watcher
from alkstore_sqlite import _watcher as watcher_module
from alkstore_sqlite._connections import open_plain
from alkstore_sqlite._probe import TableProbe


async def test_subscribe_waits_until_the_watcher_has_started(store, path, monkeypatch):
    """While the thread that watches the file for commits is still starting, two `subscribe` calls
    both wait. Once it has started, both subscribers get an event that another store publishes.
    """
    gate = threading.Event()

    def slowly(name):
        assert gate.wait(30)
        return open_plain(name)

    monkeypatch.setattr(watcher, "open_plain", slowly)
    try:
        first = asyncio.ensure_future(_received(store.stream("x").subscribe("me")))
        second = asyncio.ensure_future(_received(store.stream("x").subscribe("you")))
        for _ in range(5):  # Give the second subscription time to finish, if it could.
            await store.stream("x").bounds()
        assert [False, False] == [first.done(), second.done()]
    finally:
        gate.set()
    receivers = [await soon(first), await soon(second)]
    waiting = [asyncio.create_task(receiver.recv()) for receiver in receivers]
    await asyncio.sleep(0)
    async with SqliteStore(path) as other:
        await other.stream("x").publish(1)

    assert [b"1", b"1"] == [(await soon(task)).payload for task in waiting]


async def _received(attaching):
    return await attaching


class FailsOnce:
    """A connection whose first query of a given table raises "database is locked"."""

    def __init__(self, connection, table) -> None:
        self._connection = connection
        self._table = table

    def execute(self, sql, parameters=()):
        """Run a query, or fail if it is the first one of the table."""
        if self._table is not None and self._table in sql:
            self._table = None
            raise sqlite3.OperationalError("database is locked")
        return self._connection.execute(sql, parameters)


@pytest.mark.parametrize("table", ["__alkstore_events", "__alkstore_jobs", "__alkstore_schedules"])
async def test_a_poll_that_fails_halfway_loses_no_change(store, path, table):
    """A store polls several tables to detect changes, and a channel, a stream, a queue and the
    schedules have all changed. One poll fails partway with a database error. The next poll still
    reports all four changes.
    """
    topics = [
        Topic("channel", "x"),
        Topic("stream", "x"),
        Topic("queue", "x"),
        Topic("schedules", ""),
    ]
    await store.notify("x", None)
    await store.stream("x").publish(1)
    await store.queue("x").enqueue(1)
    await store.schedule("s", "@every 1s", "x", 1)
    probe = TableProbe(Compiler(sqlite.dialect(paramstyle="qmark")))
    with contextlib.closing(sqlite3.connect(path)) as plain:
        connection = FailsOnce(plain, table)
        with pytest.raises(sqlite3.OperationalError):
            probe(connection, lambda: topics)

        assert [(topic, mark) for topic, mark in zip(topics, [1, 1, None, None], strict=True)] == (
            probe(connection, lambda: topics)
        )


@pytest.fixture
def schedulers_wake(store, path):
    """A function that polls once, and returns whether that would wake the schedulers."""
    probe = TableProbe(Compiler(sqlite.dialect(paramstyle="qmark")))

    def poll():
        with contextlib.closing(sqlite3.connect(path)) as connection:
            return bool(probe(connection, lambda: [Topic("schedules", "")]))

    return lambda: asyncio.to_thread(poll)


async def test_a_leader_that_comes_and_goes_between_two_polls_is_noticed(store, schedulers_wake):
    """A standby that has seen that leader would otherwise wait for its lease to expire."""
    session = store._runtime.session()
    await schedulers_wake()
    for _ in range(2):
        token = await session.acquire(SCHEDULER_LOCK, "leader", 60)
        await session.release_lock(SCHEDULER_LOCK, token)
        assert await schedulers_wake()


async def test_a_release_wakes_the_schedulers_but_a_renewal_does_not(store, schedulers_wake):
    """While there is a leader, other locks do not wake them either."""
    session = store._runtime.session()
    token = await session.acquire(SCHEDULER_LOCK, "leader", 60)
    await schedulers_wake()
    await session.release_lock(SCHEDULER_LOCK, token)
    assert await schedulers_wake()

    token = await session.acquire(SCHEDULER_LOCK, "leader", 60)
    await schedulers_wake()
    assert await session.renew(SCHEDULER_LOCK, token, 600)
    assert await session.acquire("other", "owner", 60)
    assert not await schedulers_wake()


async def test_a_listener_added_during_a_poll_gets_its_notification(path, monkeypatch):
    """A store's background thread is in the middle of polling the database file for notifications.
    At that moment, `store.listen` is called for a new channel, and a second store notifies that
    channel. The new listener still receives the notification.
    """
    looking, go_on = threading.Event(), threading.Event()
    read = TableProbe._rows

    def held(probe, connection, statement, **given):
        if statement is CHANNELS_SINCE:
            looking.set()
            assert go_on.wait(10)
        return read(probe, connection, statement, **given)

    monkeypatch.setattr(TableProbe, "_rows", held)
    async with SqliteStore(path) as store, SqliteStore(path) as other, other.listen("early"):
        await store.notify("early")
        assert await asyncio.to_thread(looking.wait, 10)
        async with other.listen("late") as late:
            await store.notify("late")
            go_on.set()
            assert "late" == (await soon(late.recv())).channel


@pytest.mark.parametrize("which", ["monotonic", "time"])
@pytest.mark.parametrize("where", ["_nap", "_data_version", "_probe"])
@pytest.mark.parametrize("first", [True, False], ids=["before", "after"])
async def test_a_listener_suspended_for_an_hour_is_still_woken(
    path, sql, monkeypatch, which, where, first
):
    """A store's background thread, which polls the file for notifications, is suspended for an
    hour. Meanwhile a second store sends a notification, whose row is later deleted as too old. When
    the thread resumes, the first store's listener on that channel is still woken.
    """
    stopped, go_on = threading.Event(), threading.Event()
    passed = 0.0
    times = {name: getattr(time, name) for name in ("monotonic", "time", "sleep")}
    times[which] = lambda: getattr(time, which)() + passed
    clock = ManualClock(int(time.time()))
    async with SqliteStore(path) as store, SqliteStore(path, clock=clock) as other:
        watcher = store._runtime.engine.signals._watcher
        subject = watcher if hasattr(watcher, where) else watcher_module
        real = getattr(subject, where)

        def stand_still(*args):
            found = None if first else real(*args)
            stopped.set()
            assert go_on.wait(10)
            return real(*args) if first else found

        async with store.listen("news") as news, store.listen("weather") as weather:
            await other.notify("news")
            await soon(news.recv())
            monkeypatch.setattr(watcher_module, "time", SimpleNamespace(**times))
            monkeypatch.setattr(subject, where, stand_still)
            if where == "_probe":  # The probe runs only after a change.
                await other.notify("news")
            assert await asyncio.to_thread(stopped.wait, 10)
            await other.notify("weather")
            await clock.advance(3_601)
            await other.notify("elsewhere")
            assert [("elsewhere",)] == sql("SELECT channel FROM __alkstore_channels")
            passed = 3_601.0
            go_on.set()

            assert "weather" == (await soon(weather.recv())).channel
