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
    """From psql, an INSERT, a trigger with json or jsonb arguments, and COPY each enqueue jobs
    through the view, and the returned ref finds its job.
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
    """Default privileges do not let a role insert into the enqueue view. Once granted INSERT, the
    role can enqueue and get a ref, but cannot read jobs.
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
    """The upgrade that adds the enqueue view completes while another write transaction is open. The
    view's trigger function runs as the role that owns the tables, and an insert raises if the view
    is later given to another role.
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
    """An insert into the enqueue view raises if it sets the generated `ref` column. It also raises
    when `session_replication_role` is `replica`, a mode that disables ordinary triggers.
    """
    with pytest.raises(asyncpg.DataError, match="ref is generated"):
        await sql.execute(f"INSERT INTO {VIEW} (task, ref) VALUES ('t', 'mine')")
    await sql.execute("SET session_replication_role = replica")
    with pytest.raises(asyncpg.DataError, match="while session_replication_role is replica"):
        await sql.execute(INSERT)


@pytest.mark.slow
@pytest.mark.usefixtures("store")
async def test_dump_restore_and_rename(postgres_url, sql):
    """Restoring a `pg_dump` does not enqueue a job again, and the enqueue view works in both the
    restored and a renamed schema.
    """
    await sql.execute(INSERT)
    dump = run("pg_dump", "--schema=alkstore", postgres_url)
    psql(postgres_url, f"ALTER SCHEMA alkstore RENAME TO old; {dump}")
    for schema in "old", "alkstore":
        await sql.execute(INSERT.replace("alkstore.", f"{schema}."))
        assert 2 == await sql.fetchval(f"SELECT count(*) FROM {schema}.__alkstore_jobs")


async def test_a_late_commit_is_claimed_first(store, sql, monkeypatch):
    """A transaction inserts a job into the enqueue view inside a savepoint, and stays open while a
    newer job is claimed. After the commit its job is claimed next, although claims resume from a
    remembered position beyond it.
    """
    monkeypatch.setattr("alkstore_postgres._ops.claims.SLOW_SECONDS", -1)
    queue = store.queue("t")
    async with sql.transaction(), sql.transaction():
        await sql.execute(f"INSERT INTO {VIEW} (task, priority) VALUES ('t', 0)")
        await queue.enqueue_many([1, 2, 3])
        await queue.claim_one("w")
    assert b"{}" == (await queue.claim_one("w")).job.payload
