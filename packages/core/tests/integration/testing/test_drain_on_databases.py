"""`drain` with tasks on real databases."""

import asyncio
import contextlib
import itertools
import math
import threading
from types import SimpleNamespace

import asyncpg
import pytest
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine

from alkstore_core import InvalidArgument, open_store
from alkstore_core._tasks.stores import blocked_loop
from alkstore_core.support.background import in_thread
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
        return [await current_job().once(connection, name) for name in "ab"]

    @app.task(keep_result=60)
    def parent() -> str:
        return child.using(unique_key=1).enqueue_sync().id

    async with open_store(url) as store, engine.connect() as connection:
        with app.use_store(store.join(connection)):
            ref = await parent.enqueue()
            await assert_enqueued(parent, count=1)
            await drain(app)
            assert [True, True] == await child.ref(await ref.result()).result()
        await connection.rollback()
        with app.use_store(store):
            assert "unknown" == (await ref.status()).state
    await engine.dispose()


@contextlib.asynccontextmanager
async def asyncpg_transaction(url, kind):
    """Provide a kind of object that runs on asyncpg, and roll its transaction back afterwards."""
    engine = create_async_engine(url.replace(":", "+asyncpg:", 1))
    async with contextlib.AsyncExitStack() as stack:
        stack.push_async_callback(engine.dispose)
        if kind == "driver":
            stack.push_async_callback((connection := await asyncpg.connect(url)).close)
            await connection.transaction().start()
            yield connection
        else:
            opened = engine.connect() if kind == "connection" else AsyncSession(engine)
            yield await stack.enter_async_context(opened)


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["driver", "connection", "session"])
async def test_the_apps_store_runs_on_the_loop_of_an_asyncpg_connection(postgres_url, kind):
    """An async test makes an App with a URL use the test's asyncpg transaction. The App's own store
    is on a background event loop, but an async and a plain task both run inside the transaction.
    """
    app = App(postgres_url)
    double = app.task(lambda number: 2 * number, name="double", keep_result=60)

    @app.task(keep_result=60)
    async def parent() -> int:
        return await current_job().call("child", double.bind(2))

    async with asyncpg_transaction(postgres_url, kind) as transaction:
        with app.use_store(app.store.join(transaction)):
            ref = await parent.enqueue()
            await drain(app)
            assert await ref.result() == 4
    assert (await ref.status()).state == "unknown"
    await app.close()


async def test_an_asyncpg_connection_of_another_loop_is_refused(postgres_url):
    """`use_store` is entered without an event loop, as in a plain fixture, with the App's store and
    an asyncpg connection. An enqueue raises `InvalidArgument`, and the connection stays usable.
    """
    app = App(postgres_url)
    task = app.task(lambda: None, name="task")
    async with asyncpg_transaction(postgres_url, "driver") as connection:
        with contextlib.ExitStack() as stack:
            await asyncio.to_thread(stack.enter_context, app.use_store(app.store.join(connection)))
            with pytest.raises(InvalidArgument, match="belongs to another event loop"):
                await task.enqueue()
        assert await connection.fetchval("SELECT 1") == 1
    await app.close()


def routes(task):
    """Return an async and a plain route that enqueue, as a test client's thread would call them."""

    async def route():
        await task.enqueue()

    return [lambda: asyncio.run(route()), task.enqueue_sync]


async def check_blocking_client(app, joined):
    """Check that routes fail and write nothing while this loop waits for them, and then work."""
    task = app.task(lambda: None, name="task")
    with app.use_store(joined):
        for route in routes(task):
            with pytest.MonkeyPatch.context() as patch:
                patch.setattr(blocked_loop, "CHECK_S", 0)
                patch.setattr(blocked_loop, "IDLE_CPU_S", math.inf)
                with pytest.raises(InvalidArgument, match=r"blocked.*AsyncClient"):
                    in_thread(route, "client").result(30)
            await asyncio.to_thread(route)
        with pytest.raises(InvalidArgument, match="would block"):
            task.enqueue_sync()
        await assert_enqueued(task, count=2)


@pytest.mark.parametrize("kind", ["driver", "connection", "session"])
async def test_a_client_that_blocks_the_loop_of_the_connection_gets_an_error(postgres_url, kind):
    """A test blocks the loop of its joined connection. Calls from other threads do not hang."""
    app = App(postgres_url)
    async with asyncpg_transaction(postgres_url, kind) as transaction:
        await check_blocking_client(app, app.store.join(transaction))
    await app.close()


async def test_a_client_that_blocks_the_loop_of_a_joined_store_gets_an_error(path):
    """With a driver that works on any loop, calls need the loop that opened the store instead."""
    engine = create_async_engine(url := f"sqlite+aiosqlite:///{path}")
    async with open_store(url) as store, AsyncSession(engine) as session:
        await check_blocking_client(App(), store.join(session))
    await engine.dispose()


async def test_a_call_waits_for_a_loop_that_is_computing(monkeypatch):
    """While the process uses the CPU, a loop may stay silent for any number of checks."""
    seconds, long_enough = itertools.count(), threading.Event()

    def process_time():
        if (used := next(seconds)) > 10 * blocked_loop.IDLE_CHECKS:
            long_enough.set()
        return used

    monkeypatch.setattr(blocked_loop, "CHECK_S", 0)
    monkeypatch.setattr(blocked_loop, "time", SimpleNamespace(process_time=process_time))
    loop = asyncio.get_running_loop()
    waiting = in_thread(lambda: blocked_loop.wait_for_loop_sync(loop), "caller")
    waiting.add_done_callback(lambda _: long_enough.set())
    long_enough.wait()
    await asyncio.wrap_future(waiting)


async def test_a_loop_that_blocks_for_two_minutes_gets_only_a_warning(monkeypatch, caplog):
    """The warning comes once, after ten seconds."""
    monkeypatch.setattr(blocked_loop, "IDLE_CPU_S", math.inf)
    checks = blocked_loop._checks(asyncio.get_running_loop())
    for number in range(int(120 / blocked_loop.CHECK_S)):
        answer = next(checks)
        assert caplog.text.count("AsyncClient") == (number * blocked_loop.CHECK_S >= 10)
    await asyncio.wrap_future(answer)
    assert not list(checks)


async def test_only_a_joined_store_limits_the_wait_for_its_loop(sqlite_store, monkeypatch):
    """Calls on an ordinary store, as in production, never fail because its loop is slow."""
    monkeypatch.setattr(blocked_loop, "_checks", None)
    for route in routes(App(sqlite_store).task(lambda: None, name="task").using(unique_key=1)):
        await asyncio.to_thread(route)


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
