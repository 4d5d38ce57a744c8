"""Claims and leases last while a worker's event loop cannot renew them. The clock is real."""

import asyncio
import contextlib
import sqlite3
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from sqlalchemy.ext.asyncio import create_async_engine
from task_rig import reaches, running
from waiting import until

from alkstore_core import App, QueueOpts, current_job, open_store
from alkstore_core._store.runtime.stand_in import STAND_IN
from alkstore_postgres import PostgresStore

CLAIM_S = 3
LONGER_S = CLAIM_S + 1.2

pytestmark = pytest.mark.slow
on_shared = pytest.mark.parametrize("url", ["sqlite", "postgres", "pgbouncer"], indirect=True)
on_sqlite = pytest.mark.parametrize("url", ["sqlite"], indirect=True)


@pytest.fixture
def clock():
    """Let the store use real time."""


async def takes(url, queue, lock=None):
    """Return whether another worker gets a job of this queue, or this lock."""
    async with open_store(url) as other:
        job = await other.queue(queue).claim_one("other")
        return bool(job or (lock and await other.try_lock(lock, "other", 1)))


def blocking(work):
    """Run a coroutine in another thread, and block the caller's event loop meanwhile."""
    with ThreadPoolExecutor(1) as thread:
        return thread.submit(asyncio.run, work).result()


async def block_the_loop(store, url):
    """Check that a job which blocks the loop keeps its claim, and a consumer its lease."""
    app, events = App(store), []

    @app.consumer("orders", "audit", lease=CLAIM_S)
    async def audit(order: int) -> None:
        events.append(order)
        await asyncio.sleep(1)
        events.append("handled")

    lock = next(each.lock for each in app.runners(store) if hasattr(each, "lock"))

    async def block() -> bool:
        time.sleep(LONGER_S)  # noqa: ASYNC251
        return blocking(takes(url, "report", lock))

    @app.workflow(name="report", visibility_timeout=CLAIM_S, max_attempts=1, keep_result=60)
    async def report() -> bool:
        was_taken = await current_job().step("block", block)
        return await current_job().step("next", bool, was_taken)

    await store.stream("orders").publish(1)
    async with running(app):
        await until(lambda: events)
        assert await (await report.enqueue()).result() is False
        await until(lambda: "handled" in events)
    assert events == [1, "handled"]


@on_shared
async def test_a_blocked_event_loop_loses_no_claim_or_lease(store, url):
    """No other worker can take either, and both go on afterwards."""
    await block_the_loop(store, url)


@pytest.mark.repeat
async def test_a_blocked_event_loop_on_the_applications_pool(postgres_url):
    """That pool's connections belong to the blocked loop, so the stand-in opens its own."""
    engine = create_async_engine(postgres_url.replace("postgresql:", "postgresql+asyncpg:"))
    try:
        async with PostgresStore(engine) as store:
            await block_the_loop(store, postgres_url)
    finally:
        await engine.dispose()


@on_sqlite
async def test_a_long_write_transaction_loses_no_claim_or_lease(store, url, tmp_path, caplog):
    """The first write after it applies the renewals. A raw handle's claim has expired meanwhile."""
    app, events, ended = App(store), [], asyncio.Event()

    @app.consumer("orders", "audit", lease=CLAIM_S)
    async def audit(order: int) -> None:
        events.append(order)
        await ended.wait()

    lock = next(each.lock for each in app.runners(store) if hasattr(each, "lock"))

    @app.task(name="load", visibility_timeout=CLAIM_S, keep_result=60)
    def load() -> bool:
        with contextlib.closing(sqlite3.connect(store._runtime.engine.path)) as db:
            db.execute("BEGIN IMMEDIATE")
            time.sleep(LONGER_S)
            db.commit()
        return asyncio.run(takes(url, "load", lock))

    raw = store.queue("raw", QueueOpts(visibility_timeout_s=CLAIM_S))
    await raw.enqueue(1)
    await store.stream("orders").publish(1)
    async with running(app):
        await until(lambda: events)
        handle, ref = await raw.claim_one("raw"), await load.enqueue()
        assert await ref.result() is False
        ended.set()
    assert ((await ref.status()).attempts, events, await handle.ack()) == (1, [1], False)
    assert "lost its lock" not in caplog.text
    assert "from a separate thread" not in caplog.text
    assert not blocking(asyncio.to_thread(list, tmp_path.glob("*-renewals/*")))


@on_sqlite
async def test_a_stopped_worker_keeps_a_claim_until_its_thread_returns(store, url):
    """The job then runs again, and the interrupted attempt does not count."""
    app, started, release = App(store, grace=0), threading.Event(), threading.Event()

    @app.task(name="report", visibility_timeout=CLAIM_S)
    def report() -> None:
        started.set()
        release.wait(30)

    ref = await report.enqueue()
    try:
        async with running(app):
            await until(started.is_set)
        await asyncio.sleep(LONGER_S)
        assert not await takes(url, "report")
    finally:
        release.set()
    await until(lambda: takes(url, "report"))
    await reaches(ref, attempts=1)
    await until(lambda: not STAND_IN._is_running)


@on_sqlite
async def test_a_stand_in_that_cannot_renew_says_so_once(store, monkeypatch, caplog):
    """Its engine has no way to defer a renewal, and its twin fails."""

    def twin(_):
        raise OSError("too many open files")

    engine, app = type(store._runtime.engine), App(store)
    monkeypatch.setattr(engine, "twin", twin)
    monkeypatch.setattr(engine, "defer_renewal", lambda *_: False)

    @app.task(name="report", visibility_timeout=CLAIM_S, keep_result=60)
    async def report() -> None:
        time.sleep(CLAIM_S + 0.2)  # noqa: ASYNC251

    async with running(app):
        await (await report.enqueue()).result()
    assert caplog.text.count("from a separate thread: too many open files") == 1
