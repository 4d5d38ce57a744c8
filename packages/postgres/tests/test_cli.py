"""The `alkstore-postgres` command, which creates, upgrades and checks the schema."""

import asyncio
import shlex
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import asyncpg
import pytest
from proxy import Deaf

from alkstore_core import DatabaseError
from alkstore_postgres import PostgresOpts, PostgresStore
from alkstore_postgres import _schema as schema
from alkstore_postgres.cli import main


@pytest.fixture
def run(postgres_url, monkeypatch, capsys):
    """Run the command on an empty database."""

    def run(*arguments, url=postgres_url):
        monkeypatch.setenv("ALKSTORE_POSTGRES_URL", url or "")
        # The command starts an event loop, and the test's thread may already have one.
        with ThreadPoolExecutor(1) as thread:
            try:
                status = thread.submit(main, arguments).result()
            except SystemExit as exit_:
                status = exit_.code
        return subprocess.CompletedProcess(arguments, status, *capsys.readouterr())

    return run


def test_check_and_current_report_the_schema_before_and_after_upgrade(run):
    """On an empty database, `alkstore-postgres check` exits with 1, and `current` says that the
    schema does not exist. After `upgrade`, `check` exits with 0, and `current` prints the newest
    schema revision.
    """
    before = run("check")
    assert (1, "schema 'alkstore' is at no revision, the newest is 0004\n") == (
        before.returncode,
        before.stdout,
    )
    assert "schema 'alkstore' does not exist\n" == run("current").stdout
    assert "schema 'alkstore' went from nothing to revision 0004\n" == run("upgrade").stdout
    assert "schema 'alkstore' is at revision 0004\n" == run("upgrade").stdout
    assert "0004\n" == run("current").stdout
    after = run("check")
    assert (0, "schema 'alkstore' is at the newest revision, 0004\n") == (
        after.returncode,
        after.stdout,
    )


@pytest.mark.slow
def test_the_installed_check_command_exits_with_1_on_an_empty_database(postgres_url):
    """The installed `alkstore-postgres` script is run as a subprocess, with the command `check`, on
    a database that has no alkstore schema. It exits with 1, and prints nothing to stderr.
    """
    command = [Path(sys.executable).with_name("alkstore-postgres"), "check", "--url", postgres_url]
    done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=60)
    assert (1, "") == (done.returncode, done.stderr)


def test_schema_option_accepts_a_quoted_name(run):
    """`upgrade --schema` creates a schema whose name has spaces and quotes, and does not create the
    default schema.
    """
    assert 0 == run("upgrade", "--schema", 'My "queues"').returncode
    assert 0 == run("check", "--schema", 'My "queues"').returncode
    assert 1 == run("check").returncode


async def test_missing_schema_error_names_a_working_command(run, postgres_url):
    """A store with `migrate=False` fails to open because alkstore's tables do not exist, and its
    error quotes an `alkstore-postgres` command. After exactly that command is run, the store opens.
    """
    store = PostgresStore(postgres_url, opts=PostgresOpts(schema="My queues", migrate=False))
    with pytest.raises(DatabaseError) as refused:
        await store.open()
    _, *arguments = shlex.split(str(refused.value).split("`")[1])

    assert 0 == run(*arguments).returncode
    async with store:
        assert [] == await store.queues()


@pytest.mark.slow
@pytest.mark.oldest
async def test_upgrade_times_out_on_a_silent_server(run, postgres_url):
    """`alkstore-postgres upgrade --timeout 0.5` connects to a server that then stops answering. The
    command exits with 2 and prints that it timed out.
    """
    async with Deaf(postgres_url) as proxy:
        proxy.deaf_to = b"SELECT"
        ended = await asyncio.to_thread(run, "upgrade", "--timeout", "0.5", url=proxy.url)
        assert 2 == ended.returncode
        assert "timed out" in ended.stderr


async def test_upgrade_names_the_backend_that_holds_the_migration_lock(
    postgres_url, sql, capsys, monkeypatch
):
    """Another Postgres session holds the advisory lock that allows only one schema migration at a
    time. `alkstore-postgres upgrade` times out waiting for that lock, exits with 2, and prints the
    other session's process id.
    """
    monkeypatch.setattr(schema, "LOCK_TIMEOUT", 0.1)
    await sql.execute("SELECT pg_advisory_lock($1)", schema.lock_key("alkstore"))
    assert 2 == await asyncio.to_thread(main, ["upgrade", "--url", postgres_url])
    said = capsys.readouterr().err
    assert f"backend {sql.get_server_pid()} " in said
    assert "has been migrating it for more than 0.1 s" in said


async def test_sql_prints_a_script_that_creates_the_schema(run, postgres_url):
    """`alkstore-postgres sql` prints a script without connecting to a database, and running the
    script creates a schema that passes `check`. With `--since` set to the newest revision, the
    script is an empty transaction.
    """
    schema = """It's "printed" 100% \\"""
    printed = run("sql", "--schema", schema, url=None)
    assert 0 == printed.returncode, printed.stderr

    connection = await asyncpg.connect(postgres_url)
    await connection.execute(printed.stdout)
    await connection.close()

    assert 0 == run("check", "--schema", schema).returncode
    assert "BEGIN;\n\nCOMMIT;\n\n" == run("sql", "--since", "0004", url=None).stdout


@pytest.mark.parametrize(
    ("arguments", "url", "told"),
    [
        (["check"], None, "no database given: pass --url, or set ALKSTORE_POSTGRES_URL"),
        (["check"], "mysql://me:secret@there/db", "mysql:// is not the scheme of a Postgres URL"),
        (["check"], "postgres://me:secret@127.0.0.1:1/db?gssencmode=require", "GSSAPI encryption"),
        (["check"], "me:secret://there/db", "a Postgres URL is postgresql://"),
        (["check"], "postgresql://me:secret@127.0.0.1:1/db", "cannot read schema 'alkstore'"),
        (
            ["sql", "--since", "9999"],
            None,
            "there is no revision '9999'; there are 0004, 0003",
        ),
        (["check", "--schema", ""], "postgresql://x/y", "must be a name of 1 to 63 bytes"),
    ],
)
def test_errors_exit_with_2_and_hide_the_password(run, arguments, url, told):
    """`alkstore-postgres` is run with a bad argument, such as an invalid database URL that contains
    a password. It exits with 2 and prints the reason. The output contains neither a traceback nor
    the password.
    """
    result = run(*arguments, url=url)
    assert 2 == result.returncode
    assert told in result.stderr
    assert "secret" not in result.stdout + result.stderr
    assert "Traceback" not in result.stderr


def test_every_command_uses_the_urls_store_schema(run, postgres_url):
    """`upgrade`, `check` and `sql` use the URL's schema, and reject a `--schema` that differs."""
    url = f"{postgres_url}?store_schema=staging"
    assert "schema 'staging' went from nothing" in run("upgrade", url=url).stdout
    assert (0, 1) == (run("check", url=url).returncode, run("check").returncode)
    assert run("sql", "--schema", "staging").stdout == run("sql", url=url).stdout
    for command in "check", "sql":
        refused = run(command, "--schema", "alkstore", url=url)
        assert (2, True) == (refused.returncode, "was given too" in refused.stderr)
    assert 0 == run("sql", url="not a URL").returncode
