"""Opening a store fails on a database that is not UTF-8, is read-only or is a standby."""

import asyncio

import asyncpg
import pytest
from server import sqlalchemy_url
from sqlalchemy.ext.asyncio import create_async_engine

from alkstore_core import DatabaseError
from alkstore_postgres import PostgresOpts, PostgresStore
from alkstore_postgres.cli import main

TABLES = "SELECT count(*) FROM pg_tables WHERE schemaname = 'alkstore'"


@pytest.fixture(params=["url", "engine"])
async def store_on(request):
    """Make a store on a URL: with a pool of its own, or on the application's engine."""
    engines = []

    def make(url):
        if request.param == "url":
            return PostgresStore(url)
        engines.append(create_async_engine(sqlalchemy_url(url)))
        return PostgresStore(engines[-1])

    yield make
    for engine in engines:
        await engine.dispose()


@pytest.fixture
async def latin_url(sql, postgres_url):
    """An empty database of another encoding."""
    name = f"{await sql.fetchval('SELECT current_database()')}_latin"
    await sql.execute(f"CREATE DATABASE {name} ENCODING 'LATIN1' LOCALE 'C' TEMPLATE template0")
    yield f"{postgres_url}_latin"
    await sql.execute(f"DROP DATABASE {name} WITH (FORCE)")


async def refusal(store):
    """Check that opening fails with a one-line error, and return its message."""
    with pytest.raises(DatabaseError) as refused:
        await store.open()
    assert "\n" not in str(refused.value)
    return str(refused.value)


async def test_open_rejects_a_database_that_is_not_utf8(latin_url, store_on, sql):
    """Opening a LATIN1 database raises an error that names the encoding and the remedy, and creates
    no tables.
    """
    told = await refusal(store_on(latin_url))
    assert "its encoding is LATIN1" in told
    assert "ENCODING 'UTF8'" in told
    connection = await asyncpg.connect(latin_url)
    assert 0 == await connection.fetchval(TABLES)
    await connection.close()


async def test_upgrade_rejects_a_database_that_is_not_utf8(latin_url, capsys):
    """On a LATIN1 database, `alkstore-postgres upgrade` exits with 2 and names the encoding."""
    assert 2 == await run_command("upgrade", "--url", latin_url)
    assert "its encoding is LATIN1" in capsys.readouterr().err


async def run_command(*arguments):
    """Run the command where no event loop is running."""
    return await asyncio.to_thread(main, arguments)


async def test_open_rejects_a_database_that_is_read_only_by_default(postgres_url, store_on, sql):
    """A database has `default_transaction_read_only` turned on. Opening a store on it raises an
    error that says the database is read-only by default, whether or not alkstore's tables already
    exist.
    """
    database = await sql.fetchval("SELECT current_database()")
    switch = f"ALTER DATABASE {database} SET default_transaction_read_only ="
    await sql.execute(f"{switch} on")
    try:
        assert "default_transaction_read_only to off" in await refusal(store_on(postgres_url))
        assert 0 == await sql.fetchval(TABLES)
    finally:
        await sql.execute(f"{switch} off")
    async with store_on(postgres_url) as store:
        await store.queue("q").enqueue(1)
    await sql.execute(f"{switch} on")
    assert "read-only by default" in await refusal(store_on(postgres_url))


@pytest.mark.slow
async def test_open_rejects_a_standby(own_server, store_on):
    """Opening a store on a standby raises an error that says so, with or without `migrate`."""
    standby = own_server.standby()
    try:
        told = await refusal(store_on(standby.url))
        assert "the server is a standby" in told
        assert "the primary" in told
        unmigrated = PostgresStore(standby.url, opts=PostgresOpts(migrate=False))
        assert "the server is a standby" in await refusal(unmigrated)
    finally:
        standby.stop()
