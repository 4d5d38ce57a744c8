"""With `queue_schedules=True`, `drain` fires a store's `@every` schedules."""

import sqlite3
from contextlib import closing

import pytest

from alkstore_core import App, ManualClock
from alkstore_core.fleet import Fleet
from alkstore_core.sync import SyncStore
from alkstore_mem.testing import drain
from alkstore_sqlite import SqliteStore

QUARTERS = [900, 1800, 2700, 3600]


@pytest.fixture
def app():
    """An App with a handler for the queue `reports`."""
    app = App()
    app.handler("reports")(lambda _: None)
    return app


def times(handled, start):
    """Return the seconds after `start` at which the jobs were enqueued."""
    return [each.job.created_at - start for each in handled]


async def test_each_run_happens_at_its_own_time(app, store, clock):
    """An hour passes, and a schedule fires every 15 minutes."""
    start = clock.now()
    await store.schedule("report", "@every 15m", "reports", {})

    assert times(await drain(store, app, advance=3600, queue_schedules=True), start) == QUARTERS


async def test_schedules_do_not_fire_by_default(app, store):
    """Tests that were written without the option see no new jobs."""
    await store.schedule("report", "@every 15m", "reports", {})

    assert await drain(store, app, advance=3600) == []


async def test_a_due_schedule_fires_once_without_advance(store, clock):
    """The test moves the clock itself, and drains a queue by name twice."""
    await store.schedule("report", "@every 15m", "reports", {})
    await clock.advance(900)

    runs = [await drain(store, "reports", lambda _: None, queue_schedules=True) for _ in range(2)]

    assert [len(handled) for handled in runs] == [1, 0]


async def test_a_schedule_does_not_keep_the_clock_moving(app, store):
    """`advance=True` moves the clock only for delayed jobs, or the call would never return."""
    await store.schedule("report", "@every 15m", "reports", {})

    assert await drain(store, app, advance=True, queue_schedules=True) == []


@pytest.mark.parametrize("is_joined", [False, True])
@pytest.mark.parametrize("by_name", [False, True])
def test_a_synchronous_drain_fires_schedules(app, path, by_name, is_joined):
    """On a joined connection, the runs are part of its transaction, which holds the write lock."""
    clock = ManualClock()
    start, what = clock.now(), ("reports", lambda _: None) if by_name else (app,)
    with SyncStore(SqliteStore(path, clock=clock)) as store, closing(sqlite3.connect(path)) as own:
        store.schedule("report", "@every 15m", "reports", {})
        if is_joined:
            own.execute("BEGIN IMMEDIATE")
        target = store.join(own) if is_joined else store

        assert times(drain(target, *what, advance=3600, queue_schedules=True), start) == QUARTERS


async def test_the_last_run_is_recorded(app, store):
    """`Fleet` shows it, as after a worker's run."""
    await store.schedule("report", "@every 15m", "reports", {})
    await drain(store, app, advance=900, queue_schedules=True)

    assert list(await Fleet(store).last_runs()) == ["report"]
