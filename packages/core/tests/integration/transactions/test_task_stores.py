"""Tasks reach their store from any thread, process or application transaction."""

import asyncio
import contextlib
import sqlite3
import subprocess
import sys
from pathlib import Path
from unittest import mock

import pytest
from join_clients import KINDS, connect
from task_rig import ENGINES, counts, running, url_for

from alkstore_core import DatabaseError, TaskRef, open_store
from alkstore_core.sync import SyncStore
from alkstore_core.worker import App, current_job
from alkstore_mem import MemStore
from alkstore_sqlite import SqliteOpts, SqliteStore

pytestmark = pytest.mark.pooler


@pytest.fixture
def url(request, kind):
    """The URL of an empty database for a kind of client."""
    engine = next((name for name in ("mem", "sqlite", "pgbouncer") if name in kind), "postgres")
    return url_for(engine, request)


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.slow
async def test_unique_keys_and_once_follow_a_joined_transaction(kind, url, monkeypatch):
    """An application's transaction enqueues a job with a unique key, and calls `job.once`, which
    returns true unless an earlier call has been committed. After a rollback, a new transaction can
    use the key, and gets true from `once`. After a commit, a new transaction's enqueue is a
    duplicate, and `once` returns false.
    """
    monkeypatch.setenv("DJANGO_ALLOW_ASYNC_UNSAFE", "1")
    app, jobs, seen = App(url, grace=0), asyncio.Queue(), []

    @app.task
    async def held():
        jobs.put_nowait(current_job())
        await asyncio.Event().wait()

    await held.enqueue()
    async with running(app), connect(kind, url.removeprefix("sqlite:///")) as client:
        job = await jobs.get()
        unique = held.using(tx=client.subject, unique_key=1, delay=99)
        for commits in (False, True, True):
            with contextlib.suppress(KeyError):
                async with client.transaction():
                    ref = await unique.enqueue()
                    await job.progress(0.5)
                    job._context.once_names.clear()  # As in another attempt.
                    seen.append((ref.duplicate, await job.once(client.subject)))
                    if not commits:
                        raise KeyError
        await counts(job.store.queue(held.name), delayed=1)
    await app.close()
    assert seen == [(False, True), (False, True), (True, False)]


@pytest.mark.parametrize("first", ["async", "sync"])
@pytest.mark.parametrize("given", [str, open_store])
@pytest.mark.parametrize("kind", ENGINES)
async def test_concurrent_first_calls_open_one_store(url, given, first):
    """Threads and event loops that race to make an App's first enqueue all use the same store, and
    every job runs.
    """
    app = App(given(url))
    echo = app.task(lambda n: n, keep_result=60)
    if first == "sync":
        await asyncio.to_thread(app.open_sync)
    refs = await asyncio.gather(
        echo.enqueue(0),
        echo.enqueue(1),
        asyncio.to_thread(echo.enqueue_sync, 2),
        asyncio.to_thread(asyncio.run, echo.enqueue(3)),
    )
    async with running(app):
        assert [await asyncio.to_thread(ref.result_sync, 30) for ref in refs] == [0, 1, 2, 3]
    await app.close()


def test_first_enqueue_under_the_callers_write_lock_advises_open(tmp_path):
    """An App's first enqueue has to create alkstore's tables in a SQLite database, but the caller's
    own transaction holds the write lock. The enqueue fails with advice to call `app.open()`.
    """
    app = App(SqliteStore(tmp_path / "a.db", opts=SqliteOpts(busy_timeout=0.1)))
    task = app.task(lambda: None)
    with contextlib.closing(sqlite3.connect(tmp_path / "a.db")) as db:
        db.execute("BEGIN IMMEDIATE")
        with pytest.raises(DatabaseError, match=r"app\.open\(\)"):
            task.using(tx=db).enqueue_sync()
    assert task.enqueue_sync().status_sync().state == "pending"
    app.close_sync()


@pytest.mark.slow
@pytest.mark.parametrize("mode", ["threads", "gevent"])
@pytest.mark.parametrize("kind", ["sqlite", "postgres"])
def test_preloaded_app_works_after_a_fork(url, mode):
    """A process creates an App and then forks, as a preloading web server does. Both the child and
    the parent can enqueue jobs, even if gevent monkey-patches the child after the fork.
    """
    command = [sys.executable, Path(__file__).parents[1] / "procs/task_forking.py", url, mode]
    assert subprocess.check_output(command, text=True, timeout=90).split() == ["pending"] * 15


@pytest.mark.parametrize("joined", [False, True])
def test_locked_database_error_suggests_tx_only_if_it_can_help(tmp_path, joined):
    """An enqueue fails because another connection holds SQLite's write lock. The error suggests
    passing `tx=`, in case that connection is the caller's own. It omits this advice if the App
    already uses the caller's connection, through `store.join`.
    """
    path = tmp_path / "a.db"
    with (
        SyncStore(SqliteStore(path, opts=SqliteOpts(busy_timeout=0.1))) as store,
        contextlib.closing(sqlite3.connect(path, timeout=0)) as ours,
        contextlib.closing(sqlite3.connect(path)) as other,
    ):
        app = App(store.join(ours) if joined else store)
        call = app.task(lambda: None, name="t").bind()
        other.execute("BEGIN IMMEDIATE")
        for write in (call.enqueue_sync, lambda: app.enqueue_many_sync([call])):
            with pytest.raises(DatabaseError, match="locked") as caught:
                write()
            assert ("tx=" in "".join(getattr(caught.value, "__notes__", ()))) is not joined


@pytest.mark.parametrize("spec", [None, MemStore()], ids=["plain", "spec"])
async def test_enqueue_on_a_mock_store_raises(spec):
    """A mock has no event loop to run a write on, so enqueuing raises instead of hanging."""
    task = App(mock.MagicMock(spec=spec)).task(name="work")(lambda: None)
    with pytest.raises(TypeError, match="probably a mock"):
        await task.enqueue()
    if spec is None:
        with pytest.raises(TypeError, match="probably a mock"):
            task.enqueue_sync()


def test_enqueue_sync_on_a_mock_with_a_spec_succeeds():
    """A mock with a store's spec accepts a direct write, which needs no event loop."""
    task = App(mock.MagicMock(spec=MemStore())).task(name="work")(lambda: None)
    assert isinstance(task.enqueue_sync(), TaskRef)


def test_a_mock_store_can_be_replaced():
    """An App accepts a mock that it never opens, so `use_store` can put a real store there."""
    app = App(mock.MagicMock())
    task = app.task(name="work")(lambda: None)
    with SyncStore(MemStore()) as store, app.use_store(store):
        task.enqueue_sync()
        assert len(store.queue("work").jobs()) == 1
