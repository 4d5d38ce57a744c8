"""`store_schema` separates deployments in one database, and a worker warns if they may share."""

import asyncio
import copy

import pytest
from server import sqlalchemy_url
from sqlalchemy import AssertionPool, NullPool, StaticPool
from sqlalchemy.ext.asyncio import create_async_engine
from waiting import until

from alkstore_core import App, DatabaseError, InvalidArgument, open_store
from alkstore_core.support.search_paths import warn_of_own_search_path
from alkstore_core.support.urls import shown_url
from alkstore_postgres import PostgresOpts, PostgresStore
from alkstore_postgres._connection.urls import apply_url_options


def warnings(caplog):
    """Return the warnings about a shared schema."""
    name = "alkstore.schema.shared"
    return [each.getMessage() for each in caplog.records if vars(each).get("event_name") == name]


async def test_stores_in_two_schemas_share_no_jobs(postgres_url, sql):
    """Each URL's store has its own tables, and the default schema is not created."""
    live, staging = (open_store(f"{postgres_url}?store_schema={n}") for n in ("live", "My%20jobs"))
    async with live, staging:
        await live.queue("mail").enqueue(1)
        assert await staging.queue("mail").claim_one("w") is None
        assert await live.queue("mail").claim_one("w") is not None
    rows = await sql.fetch("SELECT schemaname FROM pg_tables WHERE tablename = '__alkstore_jobs'")
    assert {"live", "My jobs"} == {name for (name,) in rows}


@pytest.mark.parametrize(
    ("target", "opts", "expected"),
    [
        ("postgres://h/d?store_schema=a", PostgresOpts(), "a"),
        ("postgres://h/d?store_schema=a", copy.deepcopy(PostgresOpts(pool_size=2)), "a"),
        ("postgres://h/d?store_schema=a", PostgresOpts(schema="a"), "a"),
        ("host=h store_schema='a b'", PostgresOpts(), "a b"),
        ("postgres://h/d?schema=a", PostgresOpts(), "alkstore"),
        ("postgres://h/d", PostgresOpts(schema="b"), "b"),
    ],
)
def test_only_store_schema_moves_the_store(target, opts, expected):
    """The parameter sets the option, and `schema` does not."""
    assert expected == apply_url_options(target, opts).schema


@pytest.mark.parametrize(
    ("target", "opts", "message"),
    [
        ("postgres://h/d?store_schema=", None, "store_schema is empty"),
        ("host=h store_schema=''", None, "store_schema is empty"),
        ("postgres://h/d?store_schema=pg_x", None, "^store_schema in the Postgres URL is 'pg_x'"),
        ("postgres://h/d?store_schema=" + "x" * 64, None, "1 to 63 bytes"),
        ("postgres://h/d?store_schema=a?password=x", None, "a password .* in its store_schema"),
        ("postgres://h/d?store_schema=a", PostgresOpts(schema="b"), "'a' .* 'b' was given too"),
        ("postgres://h/d?store_schema=a", PostgresOpts(schema="alkstore"), "was given too"),
    ],
)
def test_an_unclear_name_is_rejected(target, opts, message):
    """An empty, invalid or contradicted name raises, because a guess could select another store."""
    with pytest.raises(InvalidArgument, match=message):
        PostgresStore(target, opts=opts)


def test_the_default_name_is_a_plain_string():
    """Serializers such as PyYAML's reject a subclass."""
    assert type(PostgresOpts().schema) is str


def test_the_name_is_shown_in_a_url():
    """An operator can tell two deployments apart in logs and pages."""
    assert shown_url("postgres://h/d?store_schema=a").endswith("store_schema=a")


@pytest.mark.parametrize(
    "query", ["store_schema=X&pool_size=3", "pool_size=3&store_schema=X", "store_schema=X&schema=X"]
)
def test_another_schema_is_not_enough_for_a_shard(query):
    """A transaction's shard is found from its connection, which cannot tell schemas apart."""
    main, shard = (f"postgres://h/d?{query}".replace("X", name) for name in "ab")
    with pytest.raises(ValueError, match="are the same database"):
        App(main, shards={"b": shard})


@pytest.mark.parametrize(
    ("path", "warns"),
    [
        ('"$user", public', False),
        ('"$user", PUBLIC, extensions', False),
        ("pg_catalog, alkstore, public", False),
        ('""', False),
        ("live", True),
        ('"$user", "Live site", public', True),
    ],
)
def test_only_a_path_that_starts_with_its_own_schema_is_reported(path, warns, caplog):
    """Extensions and other schemas after `public` do not mark a deployment."""
    warn_of_own_search_path("database", path)
    assert warns == bool(warnings(caplog))


async def claim_twice(store):
    """Claim as a worker does, and wait for the check that the first claim may have started."""
    async with store:
        await store.queue("q").enqueue(1)
        assert store._runtime.engine._path_check is None, "a producer makes no check"
        for _ in range(2):
            await store.queue("q").claim_one("w")
        if (check := store._runtime.engine._path_check) is not None:
            await asyncio.wait([check])


@pytest.mark.parametrize(
    ("query", "opts", "count"),
    [
        ("", None, 0),
        ("schema=live", None, 1),
        ("options=-csearch_path%3Dlive", PostgresOpts(pool_size=2), 1),
        ("schema=live&store_schema=alkstore", None, 0),
        ("schema=live&store_schema=jobs", None, 0),
        ("schema=live", PostgresOpts(schema="alkstore"), 0),
    ],
)
async def test_a_worker_warns_once_unless_a_schema_was_chosen(
    postgres_url, query, opts, count, caplog
):
    """Choosing any schema, even the default one, ends the warning."""
    await claim_twice(PostgresStore(f"{postgres_url}?{query}", opts=opts))
    assert count == len(warnings(caplog))


@pytest.mark.parametrize("fails", [True, False])
async def test_a_check_that_fails_or_hangs_does_not_affect_the_store(
    postgres_url, monkeypatch, fails
):
    """The claim succeeds, and closing the store ends the check."""

    async def run_inline(_):
        if fails:
            raise DatabaseError("denied")
        await asyncio.Event().wait()

    await (store := PostgresStore(postgres_url)).open()
    engine = store._runtime.engine
    monkeypatch.setattr(engine._driver, "run_inline", run_inline)
    assert await store.queue("q").claim_one("w") is None
    await asyncio.sleep(0)
    await store.close()
    assert engine._path_check.cancelled() or engine._path_check.result() is None


@pytest.mark.parametrize("pool", [None, NullPool])
async def test_a_worker_sees_the_path_of_a_shared_engine(postgres_url, caplog, pool):
    """The path is in the application's engine, and the store has no URL."""
    arguments = {"server_settings": {"search_path": "live"}}
    engine = create_async_engine(
        sqlalchemy_url(postgres_url), connect_args=arguments, poolclass=pool
    )
    await claim_twice(PostgresStore(engine))
    await engine.dispose()
    assert "has the search_path live," in "".join(warnings(caplog))


async def test_an_apps_worker_sees_the_path_of_its_database(postgres_url, sql, caplog):
    """The path is set for the database, and an idle worker of tasks reports it."""
    name = await sql.fetchval("SELECT current_database()")
    await sql.execute(f"ALTER DATABASE {name} SET search_path = live")
    app = App(postgres_url)
    app.task(lambda: None, name="mail")
    worker = asyncio.create_task(app.run())
    try:
        await until(lambda: warnings(caplog))
    finally:
        worker.cancel()
        await asyncio.wait([worker])
        await app.close()


@pytest.mark.parametrize("pool", [StaticPool, AssertionPool])
async def test_the_check_leaves_an_only_connection_alone(postgres_url, pool):
    """In the background, it would use the connection at the same time as the next call."""
    engine = create_async_engine(sqlalchemy_url(postgres_url), poolclass=pool)
    async with PostgresStore(engine) as store:
        await store.queue("q").enqueue(1)
        assert await (await store.queue("q").claim_one("w")).ack()
        assert store._runtime.engine._path_check is None
    await engine.dispose()
