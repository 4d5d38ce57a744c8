"""`SqliteOpts`: which values are rejected, and how the others take effect."""

import asyncio
import time

import pytest
from sqlalchemy import create_engine

from alkstore_sqlite import SqliteOpts, SqliteStore, prepare_engine

LEVELS = {"NORMAL": 1, "FULL": 2}


def runner_level(runner) -> int:
    """Return a list that receives the `synchronous` level when the runner next runs a statement."""
    asked = []

    class Asking:
        def __init__(self, connection) -> None:
            self.connection = connection

        def __getattr__(self, name):
            return getattr(self.connection, name)

        def execute(self, sql, parameters=()):
            if not asked:
                asked.append(self.connection.execute("PRAGMA synchronous").fetchone()[0])
            return self.connection.execute(sql, parameters)

    runner._connection = Asking(runner._connection)
    return asked


@pytest.mark.parametrize("level", [None, "FULL", "NORMAL"])
async def test_synchronous_reaches_the_stores_connections(path, level):
    """A store opens separate connections for writes, reads and transactions. On all three, SQLite's
    `PRAGMA synchronous` has the value given in `SqliteOpts`, or FULL if none is given.
    """
    opts = SqliteOpts() if level is None else SqliteOpts(synchronous=level)
    async with SqliteStore(path, opts=opts) as store:
        engine = store._runtime.engine
        writer, reader = runner_level(engine._writer), runner_level(engine._reader)
        await store.queue("x").enqueue(1)
        await store.queue("x").stats()
        async with store.begin_tx() as tx:
            found = await tx.connection.exec_driver_sql("PRAGMA synchronous")
            handle = found.scalar_one()

    expected = LEVELS[level or "FULL"]
    assert [expected] * 3 == [writer[0], reader[0], handle]


@pytest.mark.parametrize("kind", ["AsyncConnection", "Connection"])
@pytest.mark.parametrize("level", [None, "FULL", "NORMAL"])
async def test_synchronous_reaches_prepared_engines(path, ways, kind, level):
    """A SQLAlchemy engine is set up with `prepare_engine`. On its connections, SQLite's `PRAGMA
    synchronous` has the value passed as `synchronous`, or FULL if none is passed.
    """
    engine = ways.make_engine(kind, path, prepared=False)
    prepare_engine(engine, **({} if level is None else {"synchronous": level}))
    try:
        connection = await ways.settled(engine.connect())
        found = await ways.settled(connection.exec_driver_sql("PRAGMA synchronous"))
        assert LEVELS[level or "FULL"] == found.scalar_one()
        await ways.settled(connection.close())
    finally:
        await ways.settled(engine.dispose())


@pytest.mark.parametrize("level", ["OFF", "off", "full", "EXTRA", 2, None, ""])
def test_synchronous_must_be_full_or_normal(level):
    """`SqliteOpts` and `prepare_engine` raise ValueError for any `synchronous` value other than
    "FULL" or "NORMAL".
    """
    with pytest.raises(ValueError, match=r"'FULL'.*'NORMAL'"):
        SqliteOpts(synchronous=level)
    with pytest.raises(ValueError, match=r"'FULL'.*'NORMAL'"):
        prepare_engine(create_engine("sqlite://"), synchronous=level)


@pytest.mark.parametrize("value", [0, -1, True, "1M", None, float("nan")])
@pytest.mark.parametrize("name", ["poll_interval", "busy_timeout"])
def test_poll_interval_and_busy_timeout_must_be_positive(name, value):
    """`SqliteOpts` raises ValueError if `poll_interval` or `busy_timeout` is not a positive
    duration. The error names the invalid option.
    """
    with pytest.raises(ValueError, match=f"SqliteOpts.{name}"):
        SqliteOpts(**{name: value})


@pytest.mark.parametrize(
    ("opts", "seconds"), [(SqliteOpts(), 0.001), (SqliteOpts(poll_interval=0.02), 0.02)]
)
async def test_the_watcher_sleeps_for_poll_interval(path, opts, seconds, monkeypatch):
    """While a store has a listener, a background thread polls the database file for commits. That
    thread sleeps for `SqliteOpts.poll_interval` between polls, which is 1 ms by default.
    """
    naps = asyncio.Queue()
    loop = asyncio.get_running_loop()
    sleep = time.sleep

    def nap(length):
        loop.call_soon_threadsafe(naps.put_nowait, length)
        sleep(0.001)

    monkeypatch.setattr("alkstore_sqlite._watcher.time.sleep", nap)
    async with SqliteStore(path, opts=opts) as store, store.listen("x"):
        assert {seconds} == {await naps.get() for _ in range(3)}
