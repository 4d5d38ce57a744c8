"""A job lives in the shard of its transaction, and its id finds it there."""

import asyncio
import contextlib
import sqlite3

import asyncpg
import psycopg
import pytest
from sqlalchemy import create_engine, make_url
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session
from starlette.concurrency import run_in_threadpool
from task_rig import running
from waiting import until

from alkstore_core import InvalidArgument, ManualClock, open_store
from alkstore_core.worker import App, DeadJob, Fail, TaskFailed, current_job
from alkstore_mem import MemStore
from alkstore_mem.testing import assert_enqueued, drain

NAMES = (None, "eu", "us")


@pytest.fixture(params=["sqlite", "postgres"])
def urls(request, tmp_path):
    """The URLs of a main store and two shards."""
    if request.param == "sqlite":
        yield {name: f"sqlite:///{tmp_path}/{name}.db" for name in NAMES}
        return
    with contextlib.ExitStack() as stack:
        databases = request.getfixturevalue("databases")
        yield {name: stack.enter_context(databases.empty()) for name in NAMES}


def sharded(urls=None, **options):
    """Return an App with two shards, and a task that returns its job's shard and id."""
    urls = urls or dict.fromkeys(NAMES, "mem:")
    app = App(urls[None], shards={"eu": urls["eu"], "us": urls["us"]}, **options)

    @app.task(name="where", keep_result=60)
    def where() -> tuple[str | None, str]:
        return current_job().shard, current_job().id

    return app, where


async def ready(url):
    """Count the waiting jobs of one database."""
    async with open_store(url) as store:
        return (await store.queue("where").stats()).ready


@pytest.mark.slow
async def test_a_transaction_selects_its_shard(urls):
    """A job enqueued with `tx=` goes to the shard of that transaction's database, for every kind of
    connection. Another App with the same shards can get the job's result from its ref id.
    """
    app, where = sharded(urls)
    parsed, is_file = make_url(urls["eu"]), urls["eu"].startswith("sqlite")
    if is_file:
        await app.open()
    refs = []
    engine = create_engine(parsed if is_file else parsed.set(drivername="postgresql+psycopg"))
    with Session(engine) as session:
        where.using(tx=session).enqueue_sync()
        session.rollback()
        refs.append(where.using(tx=session).enqueue_sync())
        refs += app.enqueue_many_sync([where.bind()], tx=session)
        refs.append(app.send_sync("where", tx=session, shard="eu"))
        with pytest.raises(InvalidArgument, match="on the database of 'us'"):
            where.using(tx=session, shard="us").enqueue_sync()
        session.commit()
    engine.dispose()
    driver = "sqlite+aiosqlite" if is_file else "postgresql+asyncpg"
    async_engine = create_async_engine(parsed.set(drivername=driver))
    async with AsyncSession(async_engine) as session, session.begin():
        refs.append(await where.using(tx=session).enqueue())
        assert await app.async_store.publish("s", 1, tx=session) == 1
    await async_engine.dispose()
    raw = sqlite3.connect(parsed.database) if is_file else psycopg.connect(urls["eu"])
    with contextlib.closing(raw):
        refs.append(await where.using(tx=raw).enqueue())
        raw.commit()
    with app.use_shard("eu"), app.store.transaction() as tx, app.use_shard("us"):
        refs.append(where.using(tx=tx).enqueue_sync())
    async with open_store(urls["eu"]) as store, store.transaction() as tx:
        refs.append(await where.using(tx=tx).enqueue())
    assert [await ready(urls[name]) for name in NAMES] == [0, 7, 0]

    refs += [await where.enqueue(), await where.using(shard="us").enqueue()]
    other, _ = sharded(urls)
    async with running(app):
        for ref, shard in zip(refs, [*["eu"] * 7, None, "us"], strict=True):
            assert await other.ref(ref.id).result() == (shard, ref.id)
    await app.close()
    await other.close()


@pytest.mark.slow
async def test_identical_servers_are_told_apart(cluster):
    """An App's main store and its shard are on two Postgres servers that were set up identically. A
    job enqueued with `tx=` goes to the server that the given connection belongs to. This still
    works after the shard's server restarts and the main server stops.
    """
    with contextlib.ExitStack() as stack:
        servers = [cluster.server(), cluster.server()]
        for server in servers:
            stack.callback(server.stop)
        app = App(servers[0].url, shards={"eu": servers[1].url})
        where = app.task(lambda: None, name="where")

        async def enqueue_on(server):
            connection = await asyncpg.connect(server.url)
            try:
                return (await where.using(tx=connection).enqueue()).id.startswith("eu-")
            finally:
                await connection.close()

        assert [await enqueue_on(server) for server in servers] == [False, True]
        servers[1].restart()
        servers[0].stop()
        assert await enqueue_on(servers[1])
        await app.close()
        assert await ready(servers[1].url) == 2


async def test_a_foreign_transaction_is_rejected(tmp_path):
    """Enqueuing raises `InvalidArgument` if `tx` belongs to a database that is neither the App's
    main store nor one of its shards. So does an `enqueue_many` call that mixes jobs for two of the
    App's databases. No job is stored in either case.
    """
    urls = {name: f"sqlite:///{tmp_path}/{name}.db" for name in NAMES}
    app, where = sharded(urls)
    with contextlib.closing(sqlite3.connect(tmp_path / "other.db")) as raw:
        for tx in (raw, "text"):
            with pytest.raises(InvalidArgument, match="'main' or 'eu' or 'us'"):
                await where.using(tx=tx).enqueue()
    async with MemStore() as store, store.transaction() as tx:
        with pytest.raises(InvalidArgument, match="not one of the App's"):
            await where.using(tx=tx).enqueue()
    with pytest.raises(InvalidArgument, match="shards 'eu' and 'main'"):
        await app.enqueue_many([where.using(shard="eu").bind(), where.bind()])
    assert [await ready(url) for url in urls.values()] == [0, 0, 0]
    await app.close()


async def test_what_a_job_enqueues_stays_in_its_shard(caplog):
    """When a job that runs in a shard enqueues another job, the new job goes to the same shard by
    default. This includes a workflow's children and `on_dead` jobs. A workflow fails if it asks for
    a child in a different shard.
    """
    app, where = sharded()
    seen = {}

    @app.task(keep_result=60)
    def parent() -> list[str | None]:
        refs = [where.enqueue_sync(), where.using(shard=None).enqueue_sync()]
        refs.append(where.using(shard="us").enqueue_sync())
        app.store.queue("raw").enqueue(None)
        return [ref.result_sync()[0] for ref in refs]

    @app.handler("raw")
    async def raw() -> None:
        seen["handler"] = await where.enqueue()

    @app.task(keep_result=60)
    async def flow(shard: str) -> str | None:
        await current_job().wait_for("go")
        return (await current_job().call("child", where.using(shard=shard).bind()))[0]

    @app.task
    def alert(dead: DeadJob) -> None:
        seen["alert"] = current_job().shard, dead.id

    @app.task(on_dead=alert)
    def dies() -> None:
        raise Fail("no")

    async with running(app):
        assert await (await parent.using(shard="eu").enqueue()).result() == ["eu", None, "us"]
        assert (await (await until(lambda: seen.get("handler"))).result())[0] == "eu"
        own, other = [await flow.using(shard="us").enqueue(shard) for shard in ("us", "eu")]
        assert await app.ref(own.id).signal("go")
        assert await other.signal("go")
        assert await own.result() == "us"
        with pytest.raises(TaskFailed, match="runs in its parent's shard"):
            await other.result()
        dead = await dies.using(shard="eu").enqueue()
        assert await until(lambda: seen.get("alert")) == ("eu", dead.id)
    assert f"({dead.id}) is dead" in caplog.text
    await app.close()


@pytest.mark.parametrize("key", ["unique_key", "idempotency_key"])
async def test_keys_and_schedules_belong_to_a_shard(key):
    """The same key is used in two shards, and each shard gets its own job. A schedule that
    is saved in a shard runs in that shard. A periodic task runs only in the main store.
    """
    clock = ManualClock()
    app, where = sharded({name: MemStore(clock=clock) for name in NAMES})
    ticks = []
    app.task(lambda: ticks.append(current_job().shard), name="tick", every=60)
    refs = [await where.using(shard=s, **{key: "k"}).enqueue() for s in ("eu", "us", "eu")]
    assert [ref.duplicate for ref in refs] == [False, False, True]
    assert refs[2] == refs[0]
    await assert_enqueued(where.using(shard="us"), count=1)
    assert await app.ref(refs[1].id).cancel()
    await where.using(shard="us").bind().schedule("s", every=60)
    began = clock.now()
    handled = await drain(app, advance=60)
    assert [each.result[0] for each in handled if each.job.queue == "where"] == ["eu", "us"]
    assert (ticks, clock.now()) == ([None], began + 60)
    assert await app.schedules() == []
    with app.use_shard("us"):
        assert await app.unschedule("s")
    await app.close()


async def test_use_shard_rejects_a_context_that_the_route_would_not_see():
    """FastAPI runs a `def` dependency in a thread whose context variables do not reach the route.
    `use_shard` would have no effect there, so it raises a `RuntimeError`. Inside a `def` route
    itself, it selects the shard as usual.
    """
    app, where = sharded()

    @contextlib.contextmanager
    def tenant():
        with app.use_shard("eu"):
            yield

    def route():
        with tenant():
            return where.enqueue_sync()

    with pytest.raises(RuntimeError, match="make the dependency async def"):
        await run_in_threadpool(tenant().__enter__)
    assert (await run_in_threadpool(route)).id.startswith("eu-")
    await app.close()


async def test_use_store_replaces_the_shards():
    """An App has shards with unreachable URLs. Inside `app.use_store(store)`, a job that is
    enqueued for one of those shards goes to `store` instead, and runs there.
    """
    app, where = sharded({name: f"postgresql://unused.invalid/{name}" for name in NAMES})
    async with MemStore() as store:
        with app.use_store(store):
            await app.open()
            ref = await where.using(shard="eu").enqueue()
            assert len(await drain(app)) == 1
            assert await app.ref(ref.id).result() == (None, ref.id)


async def test_a_worker_serves_the_named_shards():
    """A worker started with `shards=["us", "main"]` runs the jobs of those two, and leaves the job
    in `eu` pending.
    """
    app, where = sharded()
    refs = {name: await where.using(shard=name).enqueue() for name in NAMES}
    async with running(app, shards=["us", "main"]):
        await asyncio.gather(refs["us"].result(), refs[None].result())
    assert (await refs["eu"].status()).state == "pending"
    assert (await app.ref(refs["eu"].id.replace("eu", "asia")).status()).state == "unknown"
    await app.close()


@pytest.mark.parametrize(
    ("shards", "message"),
    [
        ({"main": "mem:"}, "reserved"),
        ({"e u": "mem:"}, "invalid shard name 'e u'"),
        ({1: "mem:"}, "invalid shard name 1"),
        ({"eu": None}, "shard 'eu' has no URL"),
        ({"eu": "postgresql:///a?schema=eu"}, "'main' and 'eu' are the same database"),
    ],
)
def test_app_rejects_invalid_shards(shards, message):
    """`App` raises a `ValueError` if a shard's name is reserved or malformed. It also does so if a
    shard's URL is missing, or points to the main store's database.
    """
    with pytest.raises(ValueError, match=message):
        App("postgresql:///a", shards=shards)


async def test_unknown_shard_name_is_rejected():
    """`using`, `use_shard` and `run` raise a `ValueError` for an unknown shard name, and the
    message lists the valid names. If the App has no shards at all, the message shows how to declare
    them.
    """
    app, where = sharded()
    for use in (lambda: where.using(shard="asia"), lambda: app.use_shard("asia")):
        with pytest.raises(ValueError, match="no shard 'asia'; use one of 'main', 'eu', 'us'"):
            use()
    with pytest.raises(ValueError, match="no shard 'asia'"):
        await app.run(shards=["asia"], signals=False)
    with pytest.raises(ValueError, match=r"App\(shards="):
        App("mem:").task(lambda: None, name="t").using(shard="eu")
    await app.close()
