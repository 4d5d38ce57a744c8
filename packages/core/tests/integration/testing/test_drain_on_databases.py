"""`drain` with tasks on real databases."""

import asyncio

import pytest
from sqlalchemy.ext.asyncio import create_async_engine

from alkstore_core import open_store
from alkstore_core.worker import App, DeadJob, current_job
from alkstore_mem.testing import assert_enqueued, drain

pytestmark = pytest.mark.drivers


@pytest.fixture(params=["sqlite", "postgres"])
def url(request, tmp_path):
    """The URL of an empty database, with its async driver."""
    if request.param == "sqlite":
        return f"sqlite+aiosqlite:///{tmp_path}/test.db"
    return request.getfixturevalue("postgres_url").replace(":", "+asyncpg:", 1)


async def test_drain_stays_inside_the_tests_transaction(url):
    """An App uses a test's open database transaction, through `store.join(connection)`. The test
    helper `drain` runs a job and the child that it enqueues, and their results can be read in that
    transaction. After the test rolls back, the first job's status is "unknown".
    """
    app, engine = App("unknown://"), create_async_engine(url)

    @app.task(keep_result=60)
    async def child() -> list[bool]:
        await current_job().progress(0.5)
        return [await current_job().once(connection) for _ in range(2)]

    @app.task(keep_result=60)
    def parent() -> str:
        return child.using(unique_key=1).enqueue_sync().id

    async with open_store(url) as store, engine.connect() as connection:
        with app.use_store(store.join(connection)):
            ref = await parent.enqueue()
            await assert_enqueued(parent, count=1)
            await drain(app)
            assert [True, False] == await child.ref(await ref.result()).result()
        await connection.rollback()
        with app.use_store(store):
            assert "unknown" == (await ref.status()).state
    await engine.dispose()


async def test_async_tasks_use_the_tests_loop(url):
    """An async test creates an App from a database URL, enqueues an async task and calls the test
    helper `drain`. The task runs on the test's own event loop.
    """
    app = App(url)

    @app.task
    async def where():
        return asyncio.get_running_loop()

    await where.enqueue()
    assert [asyncio.get_running_loop()] == [each.result for each in await drain(app)]
    await app.close()


@pytest.mark.parametrize("level", ["READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"])
async def test_drain_runs_a_workflows_child_at_every_isolation_level(postgres_url, level):
    """An App uses a test's open Postgres transaction, through `store.join(connection)`. The test
    helper `drain` runs a workflow that calls a child job, and the workflow returns the child's
    result. This works at each of Postgres's three isolation levels.
    """
    url = postgres_url.replace(":", "+asyncpg:", 1)
    app, engine = App("unknown://"), create_async_engine(url, isolation_level=level)
    child = app.task(lambda n: n + 1, name="child")

    @app.task(keep_result=60)
    async def parent() -> int:
        return await current_job().call("child", child.bind(1))

    async with open_store(postgres_url) as store, engine.connect() as connection:
        with app.use_store(store.join(connection)):
            ref = await parent.enqueue()
            await drain(app)
            result = await ref.result()
    await engine.dispose()
    assert result == 2


async def test_on_dead_can_be_a_lazy_proxy():
    """A task's `on_dead` option is a proxy object that forwards attribute access to a second task,
    as is done to avoid circular imports. When a job of the first task dies, the second task runs.
    """
    async with open_store("mem:") as store:
        app, reported = App(store), []

        @app.task
        def alert(dead: DeadJob) -> None:
            reported.append(dead.task)

        proxy = type("Proxy", (), {"__getattr__": lambda _, name: getattr(alert, name)})()
        await app.task(lambda: 1 / 0, name="divide", max_attempts=1, on_dead=proxy).enqueue()
        await drain(app, collect_errors=True)
    assert reported == ["divide"]
