"""Creating and migrating the schema: concurrently, atomically and apart from the application's."""

import asyncio
import subprocess
import sys
import textwrap
import threading

import pytest
from alembic.autogenerate import compare_metadata
from alembic.runtime.migration import MigrationContext
from server import sqlalchemy_url
from sqlalchemy import (
    BigInteger,
    Column,
    Index,
    Integer,
    MetaData,
    Table,
    Text,
    literal_column,
    text,
)
from sqlalchemy.ext.asyncio import create_async_engine

from alkstore_core import DatabaseError
from alkstore_core.sql.tables import (
    IS_PINNED,
    channels,
    marked_dead_jobs,
    meta,
    pinning_jobs,
    waiting_jobs,
)
from alkstore_core.sql.tables import metadata as tables
from alkstore_postgres import migrations
from alkstore_postgres._schema import ensure_schema, revision_of
from alkstore_postgres.cli import main
from alkstore_postgres.migrations import (
    REVISION_TABLE,
    VERSION_TABLE,
    head,
    leave_out,
    qualified,
    scripts,
)

pytestmark = [pytest.mark.slow, pytest.mark.oldest]


HEAD = "0004"
NAMES = ("alkstore", 'Quoted "name"', "select", "ünïcode", "it's 100%")

OPEN = """
import asyncio, sys
from sqlalchemy.ext.asyncio import create_async_engine
from alkstore_postgres.migrations import scripts
from alkstore_postgres._schema import ensure_schema

async def main():
    engine = create_async_engine(sys.argv[1])
    await ensure_schema(engine, "alkstore", migrate=True, known=scripts(*sys.argv[2:]))
    await engine.dispose()

asyncio.run(main())
"""


@pytest.fixture
async def engine(postgres_url):
    """An engine on an empty database."""
    engine = create_async_engine(sqlalchemy_url(postgres_url))
    yield engine
    await engine.dispose()


async def execute(engine, sql, **given):
    """Run one statement in a transaction; its rows, if it gives any."""
    async with engine.begin() as connection:
        result = await connection.execute(text(sql), given)
        return [tuple(row) for row in result] if result.returns_rows else []


def opening(url, *versions):
    """Start another process that creates or migrates the schema."""
    arguments = [sys.executable, "-c", OPEN, sqlalchemy_url(url), *versions]
    return subprocess.Popen(arguments, stderr=subprocess.PIPE)


async def migrating(engine):
    """Wait until a migration holds an exclusive lock in its open transaction."""
    half = "SELECT count(*) FROM pg_locks WHERE mode = 'AccessExclusiveLock' AND granted"
    while not (await execute(engine, half))[0][0]:  # noqa: ASYNC110 - another process does it
        await asyncio.sleep(0.05)


def later_versions(path, body, revision="0005", down=HEAD):
    """A directory with our revisions and one more."""
    path.mkdir()
    for script in scripts().walk_revisions():
        (path / f"{script.revision}.py").write_text(script.module.__loader__.get_source(None))
    (path / f"{revision}.py").write_text(
        textwrap.dedent(f"""
            import time
            revision, down_revision = {revision!r}, {down!r}
            branch_labels = depends_on = None

            def upgrade(operations, schema):
                {body}
            """)
    )
    return scripts(str(path))


def test_the_newest_revision_is_the_expected_one():
    """The constant `HEAD` names the schema revision that these tests take to be the newest. It
    equals the revision of the newest migration script.
    """
    assert HEAD == head(scripts())


@pytest.mark.parametrize("name", NAMES)
async def test_the_schema_is_created_under_any_name(engine, name):
    """`ensure_schema` creates alkstore's schema in an empty database, even if the schema's name has
    quotes or non-ASCII characters. A second call with `migrate=False` accepts that schema, and a
    job can be enqueued in it.
    """
    assert None is await revision_of(engine, name)

    await ensure_schema(engine, name, migrate=True)
    await ensure_schema(engine, name, migrate=False)

    assert HEAD == await revision_of(engine, name)
    view = qualified(name, "__alkstore_enqueue")
    assert await execute(engine, f"INSERT INTO {view} (task) VALUES ('t') RETURNING ref")


@pytest.mark.timeout(300)
async def test_eight_processes_make_one_schema(engine, postgres_url):
    """When eight processes open an empty database at once, all succeed, and the schema records the
    newest revision exactly once.
    """
    running = [opening(postgres_url) for _ in range(8)]
    errors = [process.communicate(timeout=240)[1].decode() for process in running]

    assert [0] * 8 == [process.returncode for process in running], errors
    assert [(HEAD,)] == await execute(engine, f"SELECT * FROM alkstore.{REVISION_TABLE}")


async def test_threads_migrate_several_schemas_concurrently(engine, postgres_url):
    """Six threads call `ensure_schema` at the same time, two threads for each of three new schemas.
    No call fails, and all three schemas end at the newest revision.
    """
    failures = []

    async def make(name):
        mine = create_async_engine(sqlalchemy_url(postgres_url))
        try:
            await asyncio.gather(*(ensure_schema(mine, name, migrate=True) for _ in range(3)))
        finally:
            await mine.dispose()

    def run(name):
        try:
            asyncio.run(make(name))
        except BaseException as error:  # noqa: BLE001 - asserted below
            failures.append(error)

    threads = [threading.Thread(target=run, args=(f"s{n % 3}",)) for n in range(6)]
    for thread in threads:
        thread.start()
    for thread in threads:
        await asyncio.to_thread(thread.join)

    assert [] == failures
    assert [HEAD] * 3 == [await revision_of(engine, f"s{n}") for n in range(3)]


async def test_a_current_schema_opens_in_a_read_only_session(engine, postgres_url):
    """In a read-only session, `ensure_schema` succeeds for a schema that is already at the newest
    revision, because it has nothing to write. For a schema that does not exist yet, it raises
    DatabaseError.
    """
    await ensure_schema(engine, "alkstore", migrate=True)
    readers = create_async_engine(
        sqlalchemy_url(postgres_url),
        connect_args={"server_settings": {"default_transaction_read_only": "on"}},
    )
    try:
        await ensure_schema(readers, "alkstore", migrate=True)
        with pytest.raises(DatabaseError, match="read-only"):
            await ensure_schema(readers, "another", migrate=True)
    finally:
        await readers.dispose()


async def test_concurrent_migrations_succeed_on_a_serializable_engine(engine, postgres_url):
    """Eight `ensure_schema` calls create the same schema at once, on a SQLAlchemy engine that is
    set to SERIALIZABLE. All succeed, and the schema's revision table has a single row, with the
    newest revision.
    """
    strict = create_async_engine(
        sqlalchemy_url(postgres_url), isolation_level="SERIALIZABLE", pool_size=8
    )
    try:
        await asyncio.gather(*(ensure_schema(strict, "alkstore", migrate=True) for _ in range(8)))
    finally:
        await strict.dispose()
    assert [(HEAD,)] == await execute(engine, f"SELECT * FROM alkstore.{REVISION_TABLE}")


async def test_a_missing_schema_is_refused_without_migrate(engine):
    """With `migrate=False`, a missing schema raises an error that says to run `alkstore-postgres
    upgrade`.
    """
    with pytest.raises(DatabaseError, match=r"does not exist.*alkstore-postgres upgrade"):
        await ensure_schema(engine, "alkstore", migrate=False)
    assert None is await revision_of(engine, "alkstore")


async def test_an_older_schema_is_not_upgraded_without_migrate(engine, tmp_path):
    """A database's schema is one revision behind the newest migration script. With `migrate=False`,
    `ensure_schema` raises no error and leaves the schema at its old revision.
    """
    await ensure_schema(engine, "alkstore", migrate=True)
    newer = later_versions(tmp_path / "versions", "pass")
    assert HEAD == await ensure_schema(engine, "alkstore", migrate=False, known=newer)
    assert HEAD == await revision_of(engine, "alkstore")


async def test_a_newer_schema_is_refused_only_if_incompatible(engine, postgres_url, tmp_path):
    """A future release has upgraded a schema to a revision that this code does not know.
    `ensure_schema` and `alkstore-postgres check` accept the schema. Once the schema is marked as
    unusable by older releases, both reject it.
    """
    newer = later_versions(tmp_path / "versions", "pass")
    await ensure_schema(engine, "alkstore", migrate=True, known=newer)
    assert "0005" == await ensure_schema(engine, "alkstore", migrate=True)
    assert 0 == await asyncio.to_thread(main, ["check", "--url", postgres_url])
    await execute(engine, f"UPDATE alkstore.{VERSION_TABLE} SET version_num = '0005'")
    assert 1 == await asyncio.to_thread(main, ["check", "--url", postgres_url])
    for migrate in (True, False):
        with pytest.raises(DatabaseError, match=r"revision 0005, which is newer.*upgrade the"):
            await ensure_schema(engine, "alkstore", migrate=migrate)
    assert "0005" == await revision_of(engine, "alkstore")


async def test_a_killed_migration_is_rolled_back(engine, postgres_url, tmp_path):
    """A process is killed halfway through a schema migration, after it has run a CREATE TABLE. The
    next `ensure_schema` call can create the same table and complete the migration, because the
    first attempt was rolled back.
    """
    await ensure_schema(engine, "alkstore", migrate=True)
    slow = "operations.execute('CREATE TABLE alkstore.half (x int)'); time.sleep(60)"
    later_versions(tmp_path / "slow", slow)
    process = opening(postgres_url, str(tmp_path / "slow"))
    await asyncio.wait_for(migrating(engine), 30)
    process.kill()
    process.communicate()

    known = later_versions(
        tmp_path / "quick", "operations.execute('CREATE TABLE alkstore.half ()')"
    )
    await ensure_schema(engine, "alkstore", migrate=True, known=known)

    assert "0005" == await revision_of(engine, "alkstore")


def tables_in(schema):
    """Return the shared table definitions, with the columns and indexes that Postgres adds."""
    metadata = MetaData(schema=schema)
    for table in tables.sorted_tables:
        # Postgres uses NOTIFY instead of `channels`, and Alembic's table instead of `meta`.
        if table not in (channels, meta):
            table.to_metadata(metadata)
    jobs = metadata.tables[f"{schema}.__alkstore_jobs"]
    dead, records = (metadata.tables[f"{schema}.__alkstore_{n}"] for n in ("dead_jobs", "records"))
    for table, twin in ((jobs, waiting_jobs), (jobs, pinning_jobs), (dead, marked_dead_jobs)):
        for column in twin.c:
            if column.name not in table.c:
                table.append_column(Column(column.name, column.type))
    unreported = dead.c.reported.is_(None)
    Index(
        "__alkstore_dead_jobs_unreported", dead.c.queue, dead.c.died_at, postgresql_where=unreported
    )
    Index("__alkstore_records_pinned", records.c.owner, postgresql_where=IS_PINNED)
    jobs.append_column(Column("made_ready", BigInteger, nullable=False, server_default="0"))
    ready = jobs.c.state == literal_column("'ready'", Text)
    Index("__alkstore_jobs_recent", jobs.c.made_ready, jobs.c.queue, postgresql_where=ready)
    return metadata


async def test_migrations_create_the_declared_tables(engine):
    """The tables of alkstore are declared in SQLAlchemy metadata, and created by migration scripts.
    After all migrations have run, Alembic finds no difference between the database and that
    metadata.
    """
    await ensure_schema(engine, "alkstore", migrate=True)
    expected = tables_in("alkstore")

    def compare(connection):
        options = {
            "include_schemas": True,
            "include_name": lambda name, kind, _: (
                name == "alkstore" if kind == "schema" else name != REVISION_TABLE
            ),
            "autogenerate_plugins": ["alembic.autogenerate.*", "~alembic.autogenerate.alkstore"],
            "version_table": VERSION_TABLE,
            "version_table_schema": "alkstore",
        }
        return compare_metadata(MigrationContext.configure(connection, opts=options), expected)

    async with engine.connect() as connection:
        assert [] == await connection.run_sync(compare)


async def test_migrations_create_the_declared_indexes(engine):
    """One schema is created by alkstore's migration scripts, and a second directly from alkstore's
    SQLAlchemy table definitions. Both schemas have the same indexes, with the same definitions.
    """
    await ensure_schema(engine, "alkstore", migrate=True)
    declared = tables_in("declared")
    async with engine.begin() as connection:
        await connection.execute(text("CREATE SCHEMA declared"))
        await connection.run_sync(declared.create_all)
    of_schema = (
        "SELECT replace(indexdef, :schema || '.', '') FROM pg_indexes WHERE schemaname = :schema"
    )

    found = [await execute(engine, of_schema, schema=name) for name in ("declared", "alkstore")]

    expected, actual = ({row for row in rows if "version_num" not in row[0]} for rows in found)
    assert expected == actual
    assert 10 < len(expected)


@pytest.mark.parametrize("options", [{}, {"include_schemas": True, "include_name": leave_out()}])
async def test_an_applications_alembic_ignores_the_stores_tables(engine, options):
    """An application declares a new `orders` table, and runs Alembic's autogenerate on a database
    that also has alkstore's tables. Alembic proposes to create `orders`, and proposes no change to
    alkstore's tables.
    """
    await ensure_schema(engine, "alkstore", migrate=True)
    application = MetaData()
    Table("orders", application, Column("id", Integer, primary_key=True))

    def compare(connection):
        context = MigrationContext.configure(connection, opts=options)
        return compare_metadata(context, application)

    async with engine.connect() as connection:
        ((change, table),) = await connection.run_sync(compare)
    assert ("add_table", "orders") == (change, table.name)


async def test_errors_hold_no_password(postgres_url):
    """When `ensure_schema` cannot reach the server, its error does not contain the
    URL's password.
    """
    engine = create_async_engine("postgresql+asyncpg://someone:secret@127.0.0.1:1/nowhere")
    with pytest.raises(DatabaseError, match="cannot read schema 'alkstore'") as caught:
        await ensure_schema(engine, "alkstore", migrate=True)
    assert "secret" not in str(caught.value)
    await engine.dispose()


async def test_opening_a_current_schema_does_not_import_alembic(store, postgres_url):
    """Opening a store whose schema is at the newest revision does not import Alembic."""
    script = f"""
import sys
from alkstore_core.sync import SyncStore
from alkstore_postgres import PostgresStore
with SyncStore(PostgresStore({postgres_url!r})):
    sys.exit("alembic" in sys.modules)
"""
    child = await asyncio.create_subprocess_exec(sys.executable, "-c", script)
    assert await child.wait() == 0


def test_revision_lookups_without_alembic_agree_with_alembic():
    """To avoid importing Alembic, `migrations.is_current` and `migrations.added_indexes` read the
    migration scripts themselves. They agree with Alembic about which revision is the newest, and
    about which indexes the migrations add.
    """
    known = migrations.scripts()
    current = [s.revision for s in known.walk_revisions() if migrations.is_current(s.revision)]
    assert current == [migrations.head(known)]
    assert migrations.added_indexes() == migrations.added_indexes(known)
