"""A test's async code and its jobs can share a SQLAlchemy engine across event loops."""

import asyncio
import contextlib

import pytest
from server import sqlalchemy_url
from sqlalchemy import text
from sqlalchemy.ext.asyncio import create_async_engine

from alkstore_core import App, current_job, open_store
from alkstore_core.sync import SyncStore
from alkstore_mem.testing import drain, eager

pytestmark = pytest.mark.slow


@pytest.fixture
async def engine(postgres_url):
    """An engine that pings its one connection before each use."""
    engine = create_async_engine(sqlalchemy_url(postgres_url), pool_size=1, pool_pre_ping=True)
    yield engine
    await engine.dispose()


async def backend(engine):
    """Return the process id of the server session that an engine hands out."""
    async with engine.begin() as connection:
        return await connection.scalar(text("SELECT pg_backend_pid()"))


@pytest.mark.parametrize("mode", ["eager", "drain"])
@pytest.mark.parametrize("disposes", [False, True])
@pytest.mark.parametrize("store_in", ["memory", "the database"])
async def test_jobs_on_another_loop_get_their_own_connections(
    engine, postgres_url, mode, disposes, store_in
):
    """A test and its jobs share an async SQLAlchemy engine, but the jobs run on another event loop
    than the test. The test queries the database between jobs. It keeps the same pooled connection
    throughout, and no job is given that connection.
    """

    @contextlib.asynccontextmanager
    async def lifespan(_store):
        yield
        if disposes:
            await engine.dispose()

    app, in_jobs, in_test = App("mem:", lifespan=lifespan), [], set()

    @app.task(name="query")
    async def query():
        async with current_job().store.transaction():
            in_jobs.append(await backend(engine))

    url = "mem:" if store_in == "memory" else postgres_url
    store = await asyncio.to_thread(SyncStore(open_store(url)).__enter__)
    with contextlib.closing(store), app.use_store(store):
        async with eager(app) if mode == "eager" else contextlib.nullcontext():
            for _ in range(3):
                await query.enqueue()
                await drain(app)
                in_test.add(await backend(engine))
    assert (len(in_jobs), len(in_test)) == (3, 1)
    assert in_test.isdisjoint(in_jobs)


async def test_jobs_on_the_same_loop_share_the_pool(engine):
    """A test and a job share an async SQLAlchemy engine, and the test helper `drain` runs the job
    on the test's event loop. Both get the same connection from the engine's pool.
    """
    async with open_store("mem:") as store:
        app = App(store)

        @app.task(name="query")
        async def query():
            return await backend(engine)

        await query.enqueue()
        (handled,) = await drain(app)
    assert handled.result == await backend(engine)
