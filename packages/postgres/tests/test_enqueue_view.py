"""Enqueueing with plain SQL through the `__alkstore_enqueue` view on Postgres."""

import secrets
import subprocess

import asyncpg
import pytest
from old_schemas import old_postgres
from server import binaries

from alkstore_core import App
from alkstore_postgres import PostgresOpts, PostgresStore
from alkstore_postgres.migrations import as_sql, scripts

VIEW = "alkstore.__alkstore_enqueue"
INSERT = f"INSERT INTO {VIEW} (task) VALUES ('t') RETURNING ref"


def run(program, *arguments, script=None):
    """Run one of Postgres's programs, and return its output."""
    command = [binaries() / program, *arguments]
    return subprocess.check_output(command, input=script, encoding="utf-8")


def psql(url, script):
    """Run a script, and return the values that it prints."""
    return run("psql", "-XqAt", "-v", "ON_ERROR_STOP=1", url, script=script).split()


@pytest.fixture
async def role(sql):
    """The name of a role without privileges."""
    await sql.execute(f"CREATE ROLE {(name := f'role_{secrets.token_hex(4)}')}")
    yield name
    await sql.execute(f"RESET ROLE; DROP OWNED BY {name} CASCADE; DROP ROLE {name}")


async def test_psql_enqueues_by_insert_trigger_and_copy(store, postgres_url):
    """A psql script writes to the `__alkstore_enqueue` view in three ways: by INSERT, from a
    trigger on another table, and by COPY. Each written row becomes a job. The ref id that the
    INSERT returns identifies a pending job.
    """
    script = f"""
        CREATE TABLE orders (id integer);
        CREATE FUNCTION invoice() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
            INSERT INTO {VIEW} (task, arguments) VALUES ('t', to_json(NEW)), ('t', to_jsonb(NEW));
            RETURN NULL;
        END $$;
        CREATE TRIGGER invoice AFTER INSERT ON orders FOR EACH ROW EXECUTE FUNCTION invoice();
        INSERT INTO orders VALUES (7);
        {INSERT};
        COPY {VIEW} (task) FROM STDIN;\nt\n\\.\n"""
    (ref,) = psql(postgres_url, script)
    assert "pending" == (await App(store).ref(ref).status()).state
    payloads = [job.payload for job in await store.queue("t").jobs()]
    assert [b'{"id":7}', b'{"id": 7}', b"{}", b"{}"] == payloads


async def test_enqueueing_through_the_view_needs_an_explicit_grant(postgres_url, sql, role):
    """Default privileges give a role access to all new tables, and an upgrade then creates the view
    through which SQL enqueues jobs. The role cannot insert into this view until it is explicitly
    granted INSERT. Even then, the role cannot read the jobs table.
    """
    await old_postgres(postgres_url, to="0003")
    await sql.execute(f"""
        GRANT USAGE ON SCHEMA alkstore TO {role};
        ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO {role}, PUBLIC;
        ALTER DEFAULT PRIVILEGES GRANT ALL ON FUNCTIONS TO {role};
    """)
    psql(postgres_url, as_sql("alkstore", scripts(), since="0003"))
    await sql.execute(f"SET ROLE {role}")
    assert not await sql.fetchval(f"SELECT has_function_privilege('{VIEW}()', 'EXECUTE')")
    with pytest.raises(asyncpg.InsufficientPrivilegeError):
        await sql.execute(INSERT)
    await sql.execute(f"RESET ROLE; GRANT INSERT ON {VIEW} TO {role}; SET ROLE {role}")
    assert 32 == len(await sql.fetchval(INSERT))
    assert [] == await sql.fetch(f"SELECT * FROM {VIEW}")
    with pytest.raises(asyncpg.InsufficientPrivilegeError):
        await sql.execute("SELECT FROM alkstore.__alkstore_jobs")


async def test_adding_the_view_waits_for_no_writer_and_uses_the_tables_owner(
    postgres_url, sql, role
):
    """A schema upgrade adds the view through which SQL enqueues jobs. The upgrade finishes although
    another session has an open transaction that writes to the jobs table. Inserts into the new view
    run with the rights of the role that owns alkstore's tables.
    """
    await old_postgres(postgres_url, to="0003")
    for table in "jobs", "records":
        await sql.execute(f"ALTER TABLE alkstore.__alkstore_{table} OWNER TO {role}")
    await sql.execute(f"ALTER SCHEMA alkstore OWNER TO {role}")
    async with PostgresStore(postgres_url, opts=PostgresOpts(migrate=False)) as store:
        await store.queue("t").enqueue({})
    assert None is await sql.fetchval(f"SELECT to_regclass('{VIEW}')")
    async with sql.transaction():
        await sql.execute("DELETE FROM alkstore.__alkstore_jobs")
        async with PostgresStore(postgres_url):
            pass
    query = "SELECT proowner::regrole::text, proconfig FROM pg_proc WHERE prosecdef"
    assert (role, ["search_path=pg_catalog, pg_temp"]) == tuple(await sql.fetchrow(query))
    assert await sql.fetchval(INSERT)
    await sql.execute(f"ALTER VIEW {VIEW} OWNER TO CURRENT_USER")
    with pytest.raises(asyncpg.InsufficientPrivilegeError, match="must have the same owner"):
        await sql.execute(INSERT)


@pytest.mark.usefixtures("store")
async def test_the_view_rejects_a_given_ref_and_replica_sessions(sql):
    """SQL enqueues jobs by inserting into the `__alkstore_enqueue` view. Such an insert raises if
    it supplies a value for `ref`, which the view generates. It also raises when
    `session_replication_role` is `replica`, a mode that disables ordinary triggers.
    """
    with pytest.raises(asyncpg.DataError, match="ref is generated"):
        await sql.execute(f"INSERT INTO {VIEW} (task, ref) VALUES ('t', 'mine')")
    await sql.execute("SET session_replication_role = replica")
    with pytest.raises(asyncpg.DataError, match="while session_replication_role is replica"):
        await sql.execute(INSERT)


@pytest.mark.slow
@pytest.mark.usefixtures("store")
async def test_the_view_works_in_a_restored_and_in_a_renamed_schema(postgres_url, sql):
    """A schema with one job is dumped with `pg_dump` and renamed, and the dump is restored under
    the original name, which gives two copies. An insert into a copy's `__alkstore_enqueue` view
    enqueues a job in that copy only. After one insert into each view, each copy has two jobs.
    """
    await sql.execute(INSERT)
    dump = run("pg_dump", "--schema=alkstore", postgres_url)
    psql(postgres_url, f"ALTER SCHEMA alkstore RENAME TO old; {dump}")
    for schema in "old", "alkstore":
        await sql.execute(INSERT.replace("alkstore.", f"{schema}."))
        assert 2 == await sql.fetchval(f"SELECT count(*) FROM {schema}.__alkstore_jobs")


async def test_a_late_commit_is_claimed_first(store, sql, monkeypatch):
    """A transaction enqueues a job by inserting into the `__alkstore_enqueue` view, and stays open.
    Meanwhile three newer jobs are enqueued, and one of them is claimed. Once the transaction
    commits, the next claim returns the job from the view, ahead of the two newer ones that remain.
    """
    monkeypatch.setattr("alkstore_postgres._ops.claims.SLOW_SECONDS", -1)
    queue = store.queue("t")
    async with sql.transaction(), sql.transaction():
        await sql.execute(f"INSERT INTO {VIEW} (task, priority) VALUES ('t', 0)")
        await queue.enqueue_many([1, 2, 3])
        await queue.claim_one("w")
    assert b"{}" == (await queue.claim_one("w")).job.payload
