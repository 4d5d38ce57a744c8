"""Servers that are not plain Postgres. The tests only give Postgres their signs."""

import asyncio

import pytest
from proxy import Deaf
from server import sqlalchemy_url
from sqlalchemy.ext.asyncio import create_async_engine
from waiting import until

from alkstore_core import App, DatabaseError
from alkstore_postgres import PostgresStore
from alkstore_postgres.cli import main
from alkstore_postgres.migrations import as_sql, scripts

pytestmark = pytest.mark.slow

VERSION = """
ALTER FUNCTION pg_catalog.version RENAME TO real_version;
CREATE FUNCTION pg_catalog.version() RETURNS text RETURN '{}'
"""
SIGNS = {
    "CockroachDB": VERSION.format("CockroachDB CCL v24.1.32 (x86_64-pc-linux-gnu)"),
    "YugabyteDB": VERSION.format("PostgreSQL 15.2-YB-2.25.1.0-b0 on x86_64-pc-linux-gnu"),
    "Aurora DSQL": (
        "CREATE SCHEMA sys; CREATE FUNCTION sys.dsql_major_version() RETURNS int RETURN 1"
    ),
}
REJECT_DDL = """
DROP SCHEMA IF EXISTS alkstore CASCADE;
CREATE FUNCTION reject() RETURNS event_trigger LANGUAGE plpgsql
AS $$ BEGIN IF {} THEN RAISE 'no such feature'; END IF; END $$;
CREATE EVENT TRIGGER reject ON ddl_command_start EXECUTE FUNCTION reject()
"""
CITUS = "CREATE TABLE pg_dist_partition AS SELECT FROM generate_series(1, {})"


def warnings(caplog):
    """Return the warnings about the server."""
    name = "alkstore.server.unsupported"
    return [r.getMessage() for r in caplog.records if getattr(r, "event_name", "") == name]


@pytest.mark.parametrize("name", SIGNS)
async def test_failure_to_open_names_the_server(postgres_url, sql, name, capsys):
    """So does the upgrade command. On CockroachDB, SQLAlchemy itself fails."""
    await sql.execute(f"{SIGNS[name]}; {REJECT_DDL.format('true')}")
    with pytest.raises(DatabaseError, match=f"^the server is {name}, which alkstore does not"):
        await PostgresStore(postgres_url).open()
    assert await asyncio.to_thread(main, ["upgrade", "--url", postgres_url])
    assert f"the server is {name}" in capsys.readouterr().err


async def test_failure_on_an_applications_engine_names_the_server(postgres_url, sql):
    """The original error is kept."""
    await sql.execute(f"{SIGNS['YugabyteDB']}; {REJECT_DDL.format('true')}")
    engine = create_async_engine(sqlalchemy_url(postgres_url))
    with pytest.raises(DatabaseError, match=r"^the server is YugabyteDB.*no such feature"):
        await PostgresStore(engine).open()
    await engine.dispose()


@pytest.mark.parametrize("is_down", [True, False])
async def test_failed_login_is_not_repeated_to_name_the_server(postgres_url, proxy_to, is_down):
    """The server is down, or rejects the role."""
    proxy = await proxy_to(postgres_url)
    proxy.refuse(refusing=is_down)
    with pytest.raises(DatabaseError):
        await PostgresStore(proxy.url.replace("//", "//no_") + "?sslmode=disable").open()
    assert 1 == proxy.connections


@pytest.mark.oldest
@pytest.mark.parametrize(
    ("sign", "words", "code"),
    [
        (SIGNS["YugabyteDB"], "is YugabyteDB", "unsupported"),
        (SIGNS["Aurora DSQL"], "is Aurora DSQL", "unsupported"),
        (CITUS.format(1), "do not commit atomically", "distributed"),
    ],
    ids=["yugabyte", "dsql", "citus"],
)
async def test_store_that_opens_warns_once(postgres_url, sql, caplog, sign, words, code):
    """`diagnose` has the same warning."""
    await sql.execute(sign)
    async with PostgresStore(postgres_url) as store:
        assert words in warnings(caplog)[0]
        await store.queue("q").claim_one("w")
        (finding,) = await store.diagnose()
    assert (f"postgres.server.{code}", "warning") == (finding.code, finding.severity)
    assert 1 == len(warnings(caplog))


@pytest.mark.usefixtures("store")
async def test_store_that_a_join_has_opened_warns_at_its_first_claim(postgres_url, sql, caplog):
    """It has had no connection of its own before that."""
    await sql.execute(CITUS.format(1))
    app = App(postgres_url)
    async with sql.transaction():
        await app.task(name="q")(lambda: None).using(tx=sql).enqueue()
    await asyncio.to_thread(app.store.queue("q").claim_one, "w")
    await until(lambda: warnings(caplog))
    await app.close()


@pytest.mark.parametrize("is_script", [True, False])
async def test_migration_keeps_its_ddl_on_the_coordinator(postgres_url, sql, caplog, is_script):
    """Citus without distributed tables causes no warning."""
    propagates = "current_setting('citus.enable_ddl_propagation', true) IS DISTINCT FROM 'off'"
    await sql.execute(f"{CITUS.format(0)}; {REJECT_DDL.format(propagates)}")
    if is_script:
        await sql.execute(as_sql("alkstore", scripts()))
    async with PostgresStore(postgres_url) as store:
        assert [] == await store.diagnose() == warnings(caplog)


async def test_store_opens_after_a_cancelled_check(postgres_url):
    """A timeout around `open` does not affect the next call."""
    async with Deaf(postgres_url) as proxy:
        proxy.deaf_to, store = b"CockroachDB", PostgresStore(proxy.url)
        opening = asyncio.create_task(store.open())
        await until(lambda: proxy.swallowed)
        opening.cancel()
        await asyncio.wait([opening])
        del proxy.deaf_to
        async with store:
            assert 1 == await store.queue("q").enqueue(1)
