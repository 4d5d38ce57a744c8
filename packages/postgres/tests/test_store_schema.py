"""`store_schema` separates deployments in one database, and those that need it must set it."""

import contextlib
import copy
import pickle

import asyncpg
import pytest
from pgbouncer import PgBouncer
from server import sqlalchemy_url
from sqlalchemy import StaticPool, event, text
from sqlalchemy.ext.asyncio import create_async_engine

from alkstore_core import App, InvalidArgument, open_store
from alkstore_core.support.search_paths import own_schema
from alkstore_core.support.urls import shown_url
from alkstore_postgres import PostgresOpts, PostgresStore
from alkstore_postgres._connection.urls import apply_url_options


def pickled(opts):
    """Return the copy of the options that a child process would get."""
    copied = pickle.loads(pickle.dumps(opts))
    assert opts == copied
    return copied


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
        ("postgres://h/d?store_schema=a", pickled(PostgresOpts(pool_size=2)), "a"),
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
        ("postgres://h/d?store_schema=a", pickled(PostgresOpts(schema="alkstore")), "given too"),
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
    ("path", "user_schema", "expected"),
    [
        ('"$user", public', None, None),
        ('"$user", PUBLIC, extensions', None, None),
        ("pg_catalog, alkstore, public", None, None),
        ('""', None, None),
        ("live", None, "live"),
        ('"$user", "live site", public', None, "live site"),
        ('"$user", public', "live", "live"),
        ('"$user", public', "alkstore", None),
    ],
)
def test_only_the_first_schema_marks_a_deployment(path, user_schema, expected):
    """Extensions and other schemas after `public` do not, nor does `$user` without a schema."""
    assert expected == own_schema(path, user_schema)


def refused(schema="live"):
    """Expect the error about a schema of the deployment's own."""
    return pytest.raises(InvalidArgument, match=f"schema '{schema}', but no store_schema")


@pytest.mark.parametrize("query", ["schema=live", "options=-csearch_path%3Dlive"])
async def test_a_store_with_its_own_path_needs_a_schema(postgres_url, sql, query):
    """It creates no tables until it has chosen a schema, which may be the default one."""
    with refused():
        await PostgresStore(f"{postgres_url}?{query}").open()
    assert await sql.fetchval("SELECT to_regnamespace('alkstore')") is None
    async with PostgresStore(f"{postgres_url}?{query}&store_schema=alkstore"):
        pass
    async with PostgresStore(f"{postgres_url}?{query}", opts=PostgresOpts(schema="alkstore")):
        pass


async def test_a_path_in_pgoptions_counts(postgres_url, monkeypatch):
    """The application's connections get it from libpq. The URL takes precedence."""
    monkeypatch.setenv("PGOPTIONS", "-c search_path=live")
    with refused():
        await PostgresStore(postgres_url).open()
    async with PostgresStore(f"{postgres_url}?options=-csearch_path%3Dpublic"):
        monkeypatch.setenv("PGOPTIONS", r"-c search_path=$user,\ public")
    async with PostgresStore(postgres_url):
        pass


async def test_a_schema_with_the_roles_name_counts(postgres_url, sql):
    """The default path starts with it, so deployments can be kept apart by their roles."""
    await sql.execute("CREATE SCHEMA AUTHORIZATION SESSION_USER")
    with refused(await sql.fetchval("SELECT session_user")):
        await PostgresStore(postgres_url).open()


@pytest.mark.usefixtures("store")
@pytest.mark.parametrize("source", ["url", "database", "tenant", "tenants_connection"])
async def test_a_producer_that_opens_on_its_connection_is_checked(postgres_url, sql, source):
    """The deployment's path is refused before the first write, and a tenant's is ignored."""
    if source == "database":
        name = await sql.fetchval("SELECT current_database()")
        await sql.execute(f"ALTER DATABASE {name} SET search_path = live")
    app = App(postgres_url + ("?schema=live" if source == "url" else ""))
    mail = app.task(lambda: None, name="mail")
    settings = {"search_path": "live"} if source == "tenants_connection" else {}
    connection = await asyncpg.connect(postgres_url, server_settings=settings)
    try:
        if source == "tenant":
            await connection.execute("SET search_path = live")
        with contextlib.nullcontext() if "tenant" in source else refused():
            await mail.using(tx=connection).enqueue()
    finally:
        await connection.close()
        await app.close()
    assert ("tenant" in source) == await sql.fetchval(
        "SELECT count(*) FROM alkstore.__alkstore_jobs"
    )


async def test_a_path_that_another_client_left_in_a_pooler_is_ignored(postgres_url):
    """The pooler's only session keeps a tenant's SET, and the store opens on that session."""
    with PgBouncer(postgres_url, {"default_pool_size": 1}) as pooler:
        other = await asyncpg.connect(pooler.url)
        await other.execute("SET search_path = tenant")
        await other.close()
        async with PostgresStore(pooler.url) as store, store.transaction() as tx:
            assert "tenant" == await tx.connection.scalar(text("SHOW search_path"))


@pytest.mark.parametrize("source", ["arguments", "listener", "tenant"])
async def test_a_shared_engines_path_counts_if_every_connection_gets_it(postgres_url, source):
    """A path that a tenant has left on a pooled connection does not."""
    arguments = {"server_settings": {"search_path": "live"} if source == "arguments" else {}}
    engine = create_async_engine(
        sqlalchemy_url(postgres_url), connect_args=arguments, poolclass=StaticPool
    )

    def set_path(adapter, _):
        adapter.run_async(lambda raw: raw.execute("SET search_path = live"))

    if source == "listener":
        event.listen(engine.sync_engine, "connect", set_path)
    elif source == "tenant":
        async with engine.begin() as connection:
            await connection.execute(text("SET search_path = live"))
    with contextlib.nullcontext() if source == "tenant" else refused():
        async with PostgresStore(engine):
            pass
    await engine.dispose()
    if source == "listener":  # The tables exist, so a producer could open on its connection.
        async with PostgresStore(postgres_url):
            app = App(PostgresStore(engine := create_async_engine(sqlalchemy_url(postgres_url))))
        event.listen(engine.sync_engine, "connect", set_path)
        async with engine.begin() as connection:
            with refused():
                await app.send("charge", tx=connection)
        await app.close()
        await engine.dispose()
