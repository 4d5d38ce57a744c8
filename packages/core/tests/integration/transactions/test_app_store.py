"""An App's store works inside and beside a worker, for tasks and for the application's own use."""

import asyncio
import contextlib
import re
import sqlite3
import threading

import pytest
from sqlalchemy import make_url, text
from sqlalchemy.ext.asyncio import create_async_engine
from starlette.applications import Starlette
from starlette.responses import Response
from starlette.routing import Route
from task_rig import running
from waiting import until

from alkstore_core import InvalidArgument, open_store
from alkstore_core.worker import App, current_job
from alkstore_mem.testing import drain

pytestmark = [pytest.mark.pooler, pytest.mark.drivers]

on_files_and_servers = pytest.mark.parametrize("url", ["sqlite", "postgres"], indirect=True)


def echo(n: int) -> int:
    """Return the argument."""
    return n


@on_files_and_servers
@pytest.mark.parametrize("passed", [False, True])
async def test_wait_for_a_result_outlasts_a_worker_in_the_same_process(url, passed):
    """Application code runs in the same process as a worker, and uses the same App. It waits for
    the result of a job that is still pending when that worker stops. The wait goes on, and returns
    the result once a second worker has run the job.
    """
    app = App(url)
    task, later = app.task(echo, keep_result=60), app.task(echo, name="later", keep_result=60)
    async with contextlib.AsyncExitStack() as stack:
        store = await stack.enter_async_context(open_store(url)) if passed else None
        await stack.enter_async_context(running(app, store=store, queues=[task.name]))
        assert await (await task.enqueue(1)).result() == 1
        ref = later.enqueue_sync(2)
        waiting = asyncio.create_task(ref.result())
        assert (await ref.status()).state == "pending"
    async with running(app):
        assert await waiting == 2
    await app.close()


@on_files_and_servers
async def test_a_job_enqueues_from_any_thread_and_loop(url):
    """An App is configured with one database, but its worker is started on a second one. A running
    job enqueues more jobs from several threads and event loops. All of them are stored in the
    worker's database.
    """
    app = App("sqlite:///unused/a.db")
    task = app.task(echo, name="echo")

    @app.task(name="parent", keep_result=60, max_attempts=1)
    async def parent() -> None:
        task.enqueue_sync(0)
        await asyncio.to_thread(task.enqueue_sync, 1)
        await asyncio.to_thread(asyncio.run, task.enqueue(2))
        thread = threading.Thread(target=task.enqueue_sync, args=(3,))
        thread.start()
        await asyncio.to_thread(thread.join)

    async with open_store(url) as store:
        with app.use_store(store):
            ref = await parent.enqueue()
        async with running(app, store=store, queues=["parent"]):
            await until(lambda: app._source._served)
            await ref.result()
        assert (await store.queue("echo").stats()).ready == 4
    await app.close()


@on_files_and_servers
async def test_jobs_share_the_workers_store(url):
    """Jobs that run in a worker publish events through `app.store` and `app.async_store`, and
    enqueue further jobs. These calls use the store that the worker has open. The App does not open
    a second store.
    """
    app, done = App(url), asyncio.Event()

    @app.task
    async def last() -> None:
        done.set()

    @app.task
    def plain() -> None:
        app.store.stream("s").publish(2)
        last.enqueue_sync()

    @app.handler("first")
    async def first() -> None:
        await app.async_store.publish("s", 1)
        await plain.enqueue()

    async with open_store(url) as store:
        await store.queue("first").enqueue(None)
        async with running(app):
            await done.wait()
        assert [each.payload_as(int) for each in await store.stream("s").read_since(0, 9)] == [1, 2]
    assert not app._source._own


async def use_async_store(app):
    """Publish, notify and lock on the running loop."""
    shared = app.async_store
    await shared.notify("c")
    lock = await shared.try_lock("l", "me", 60)
    async with lock:
        assert (lock.name, lock.owner, await lock.renew(90)) == ("l", "me", True)
        assert await shared.try_lock("l", "other", 60) is None
        offset = await shared.publish("s", lock.token, key="k", headers={"a": "b"})
    assert not await lock.release()
    (event,) = await shared.call(lambda store: store.stream("s").read_since(offset - 1, 9))
    assert (event.key, event.headers, event.payload_as(int)) == ("k", {"a": "b"}, lock.token)


def use_sync_store(app):
    """Publish and lock from synchronous code. Leaving the block does not close the App's store."""
    with app.store as store, store.try_lock("l", "me", 60):
        assert store.try_lock("l", "other", 60) is None
    app.store.queue("q").enqueue(1)
    with app.store.transaction() as tx:
        tx.enqueue_tx("q", 2)
    assert app.store.queue("q").stats().ready == 2
    offset = app.store.stream("s").publish(1)
    assert [event.offset for event in app.store.stream("s").read_since(offset - 1, 9)] == [offset]


@pytest.mark.parametrize("replaced", [False, True])
async def test_apps_store_works_from_any_loop_or_thread(url, replaced):
    """Application code publishes events and takes locks through `app.async_store` on two different
    event loops, and through `app.store` in a thread. All of these calls work. They also work after
    `app.use_store` has replaced the App's store.
    """
    app = App("sqlite:///unused/a.db" if replaced else url)
    async with contextlib.AsyncExitStack() as stack:
        if replaced:
            stack.enter_context(app.use_store(await stack.enter_async_context(open_store(url))))
        await use_async_store(app)
        await asyncio.to_thread(asyncio.run, use_async_store(app))
        await asyncio.to_thread(use_sync_store, app)
    await app.close()


def test_the_apps_store_takes_part_in_a_joined_transaction(tmp_path):
    """An application opens a SQLite transaction, and writes events and jobs in it through
    `app.store` and `app.async_store`. When the application rolls back, none of those events or jobs
    remain.
    """
    app = App(f"sqlite:///{tmp_path}/a.db")
    app.open_sync()
    with contextlib.closing(sqlite3.connect(tmp_path / "a.db")) as db:
        db.execute("BEGIN IMMEDIATE")
        assert asyncio.run(app.async_store.publish("s", 0, tx=db)) == 1
        with app.use_store(app.store.join(db)):
            use_sync_store(app)
            asyncio.run(use_async_store(app))
        db.rollback()
    assert app.store.streams() == app.store.queues() == []
    app.close_sync()


async def test_a_blocking_call_that_cannot_work_names_the_async_one(store):
    """Async code calls a blocking method such as `enqueue_sync` on the event loop that runs the
    App's store, which would deadlock. The call raises `InvalidArgument`, and the message names the
    async method to use instead.
    """
    app = App(store)
    task = app.task(echo, keep_result=60)
    ref = await task.enqueue(1)
    for call, advice in (
        (lambda: task.enqueue_sync(1), "`await task.enqueue(...)` instead of enqueue_sync"),
        (task.bind(1).enqueue_sync, "`await call.enqueue(...)`"),
        (lambda: app.enqueue_many_sync([task.bind(1)]), "`await app.enqueue_many(...)`"),
        (ref.result_sync, "`await ref.result(...)`"),
        (ref.cancel_sync, "`await ref.cancel(...)`"),
        (app.store.queues, "`app.async_store`"),
    ):
        with pytest.raises(InvalidArgument, match=re.escape(advice)):
            call()
    async with store.transaction() as tx:
        with pytest.raises(InvalidArgument, match=re.escape("`await task.enqueue(...)`")):
            task.using(tx=tx).enqueue_sync(1)
        assert await app.async_store.publish("s", 1, tx=tx) == 1


@on_files_and_servers
@pytest.mark.filterwarnings("ignore:Using `httpx`", "ignore:The anyio.abc.BlockingPortal alias")
def test_drain_runs_async_tasks_on_the_web_servers_loop(url):
    """Under Starlette's `TestClient`, the test helper `drain` runs async tasks on the server's
    event loop, so that they can share its connection pool.
    """
    # FastAPI's test client is this class.
    from starlette.testclient import TestClient  # noqa: PLC0415 - its import may warn.

    parsed = make_url(url)
    driver = "sqlite+aiosqlite" if parsed.drivername == "sqlite" else "postgresql+asyncpg"
    tasks, engine, seen = App(url), create_async_engine(parsed.set(drivername=driver)), []

    @tasks.task
    def plain() -> None:
        seen.append(threading.current_thread())

    @tasks.task
    async def confirm() -> None:
        assert seen == [asyncio.get_running_loop()]
        async with engine.begin() as connection:
            seen.append(await connection.scalar(text("SELECT 1")))
        await current_job().store.now()
        plain.enqueue_sync()

    @contextlib.asynccontextmanager
    async def lifespan(_):
        await tasks.open()
        yield
        await tasks.close()
        await engine.dispose()

    async def order(_):
        seen.append(asyncio.get_running_loop())
        async with engine.begin() as connection:
            await confirm.using(tx=connection).enqueue()
        return Response()

    api = Starlette(routes=[Route("/", order, methods=["POST"])], lifespan=lifespan)
    with TestClient(api) as client:
        client.post("/")
        drain(tasks)
    assert seen[1:] == [1, threading.current_thread()]
