"""The guide's ways of rotating a password work on a server that checks it."""

# ruff: noqa: F811 - the tests' arguments are imported fixtures.
import asyncio
import subprocess
import sys

import pytest
from test_examples import fences

from alkstore_core import DatabaseError
from alkstore_postgres import PostgresStore
from wheelhouse import ROOT

sys.path.append(str(ROOT / "packages/postgres/tests"))

from postgres_fixtures import cluster, password_server, roles  # noqa: F401
from waiting import until

PAGE = ROOT / "docs/databases/rotating-credentials.md"


async def follows_a_rotation(store, roles, issue):
    """Change the password under an open store, and check its pool and its listener."""

    async def is_listening():
        listeners = "pg_stat_activity WHERE application_name LIKE '%listener'"
        sessions = f"{listeners} AND usename = '{roles.first}'"
        return await asyncio.to_thread(roles.run, f"SELECT 1 FROM {sessions}")

    issue("one")
    async with store, store.listen("news"):
        await until(is_listening)
        issue("two")
        await asyncio.to_thread(roles.rotate, roles.first, "two")
        await until(is_listening)
        await store.queue("q").enqueue(1)
    issue("wrong")


async def test_the_password_file(roles, tmp_path, monkeypatch):
    """The guide's commands write a file that each new connection reads."""
    ((*_, script),) = fences(PAGE, "bash")
    monkeypatch.setenv("PGPASSFILE", str(tmp_path / "pgpass"))

    def issue(token):
        monkeypatch.setenv("TOKEN", token)
        subprocess.run(["sh", "-ec", script.replace("shop_app", roles.first)], check=True)

    await follows_a_rotation(PostgresStore(url := roles.url(user=roles.first)), roles, issue)
    with pytest.raises(DatabaseError, match="password authentication failed"):
        await PostgresStore(url).open()


async def test_the_do_connect_event(roles, tmp_path):
    """The guide's engine gives each connection of the store the current token."""
    (code,) = [body for *_, body in fences(PAGE, "python") if "do_connect" in body]
    address = f"{roles.first}@127.0.0.1:{roles.port}/{roles.database}"
    code = code.replace("shop_app@db.example.org/shop", address)
    exec(code.replace("/run/secrets", str(tmp_path)), names := {})
    issue = (tmp_path / "database-token").write_text
    await follows_a_rotation(PostgresStore(names["engine"]), roles, issue)
    await names["engine"].dispose()
