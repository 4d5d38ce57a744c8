"""The SQL, shell commands and configuration in the Postgres guides are correct."""

import configparser
import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

import asyncpg
import attrs
import pytest
from test_examples import fences

from alkstore_postgres import PostgresOpts, PostgresStore
from wheelhouse import ROOT

PAGE = ROOT / "docs/databases/postgres.md"
POOLERS = PAGE.with_name("poolers.md")
MAINTENANCE = ROOT / "docs/reference/postgres-maintenance.md"
PRODUCTION = ROOT / "docs/operations/going-to-production.md"
REVISIONS = ROOT / "docs/reference/schema-revisions.md"
ENGINE_TESTS = ROOT / "packages/postgres/tests"
ROLES, *QUERIES = [body for page in (PAGE, MAINTENANCE) for _, _, body in fences(page, "sql")]


def test_the_documented_grants_are_the_tested_ones():
    """The Postgres guide shows SQL that sets up database roles and their privileges. That SQL is
    identical to `roles.sql`, the file that the Postgres engine is tested with.
    """
    assert (ENGINE_TESTS / "roles.sql").read_text().strip() == ROLES.strip()


@pytest.mark.parametrize("query", QUERIES, ids=range(1, len(QUERIES) + 1))
async def test_each_documented_query_runs(postgres_url, query):
    """Each monitoring query in the Postgres guides runs without error on a real database."""
    async with PostgresStore(postgres_url) as store:
        await store.queue("emails").enqueue({})
    connection = await asyncpg.connect(postgres_url)
    for statement in query.split(";\n"):
        await connection.fetch(statement)
    await connection.close()


async def test_the_documented_query_finds_uncommitted_publishers(postgres_url):
    """The Postgres guide has a `pg_locks` query for finding sessions that have published a stream
    event but not yet committed. A transaction publishes an event. The query lists that session
    while the transaction is open, and nothing after the commit.
    """
    (query,) = [query for query in QUERIES if "pg_locks" in query]
    connection = await asyncpg.connect(postgres_url)
    async with PostgresStore(postgres_url) as store:
        async with store.transaction() as tx:
            await tx.publish_tx("orders", {})
            pid = (await tx.connection.exec_driver_sql("SELECT pg_backend_pid()")).scalar_one()
            assert [pid] == [row["pid"] for row in await connection.fetch(query)]
        assert [] == await connection.fetch(query)
    await connection.close()


async def test_the_documented_query_restores_the_id_sequences(postgres_url):
    """A query in the Postgres guide generates `setval` statements from the current state of
    alkstore's id sequences. The test saves those statements, and then resets two sequences, so that
    `store.diagnose()` reports two problems. Running the saved statements fixes both.
    """
    (query,) = [query for query in QUERIES if "pg_sequences" in query]
    connection = await asyncpg.connect(postgres_url)
    async with PostgresStore(postgres_url) as store:
        await store.queue("emails").enqueue({})
        await store.stream("orders").publish({})
        statements = [statement for (statement,) in await connection.fetch(query)]
        for name in ("jobs_id", "events_offset"):
            await connection.execute(f"ALTER SEQUENCE alkstore.__alkstore_{name}_seq RESTART")
        assert 2 == len(await store.diagnose())
        await connection.execute("".join(statements))
        assert [] == await store.diagnose()
    await connection.close()


async def test_the_documented_query_shows_alkstores_connections(postgres_url):
    """A store is open on Postgres and listens on a channel. The Postgres guide's query for
    alkstore's connections returns the application names "alkstore" and "alkstore listener".
    """
    (query,) = [query for query in QUERIES if "'alkstore%'" in query]
    connection = await asyncpg.connect(postgres_url)
    async with PostgresStore(postgres_url) as store, store.listen("prices"):
        rows = await connection.fetch(query.split(";")[0])
    await connection.close()
    assert {"alkstore", "alkstore listener"} == {row["application_name"] for row in rows}


def test_each_documented_command_succeeds(postgres_url):
    """Each `alkstore-postgres` command that creates or checks the schema exits with 0."""
    environment = {
        **os.environ,
        "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}",
        "ALKSTORE_POSTGRES_URL": postgres_url,
    }
    text = "\n".join(body for page in (PRODUCTION, REVISIONS) for *_, body in fences(page, "bash"))
    commands = re.findall(r"^alkstore-postgres .*$", text, flags=re.MULTILINE)
    assert 4 == len(commands)
    for command in commands:
        done = subprocess.run(
            shlex.split(command, comments=True),
            env=environment,
            capture_output=True,
            text=True,
            check=False,
        )
        assert 0 == done.returncode, done.stderr


def test_the_documented_pgbouncer_pool_mode_is_the_tested_one():
    """The PgBouncer configuration in the documentation has the same `pool_mode` as the PgBouncer
    that the Postgres engine is tested with.
    """
    (body,) = [body for _, _, body in fences(POOLERS, "ini")]
    shown = configparser.ConfigParser()
    shown.read_string(body)
    source = (ENGINE_TESTS / "pgbouncer.py").read_text()
    mode = shown["pgbouncer"]["pool_mode"]
    assert f'"pool_mode": "{mode}"' in source
    assert {"pool_mode", "max_client_conn", "default_pool_size"} == set(shown["pgbouncer"])


def test_the_options_table_matches_postgres_opts():
    """The Postgres guide's table lists every field of `PostgresOpts` with its default."""
    table = PAGE.read_text().split("## Options", 1)[1]
    (_, _), *rows = re.findall(r"^\| `(\w+)` \| (.+?) \|", table, flags=re.MULTILINE)
    shown = {name: default.strip("`").removesuffix(" s") for name, default in rows}
    defaults = {field.name: field.default for field in attrs.fields(PostgresOpts)}
    written = {None: "none", "alkstore": '"alkstore"'}
    assert {name: written.get(value, str(value)) for name, value in defaults.items()} == shown
