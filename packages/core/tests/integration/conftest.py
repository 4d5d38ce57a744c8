"""Fixtures and markers for testing core's features on the real engines.

The folders are features. A test chooses its engines through its fixtures:

* `url` and `store` run it on memory, SQLite, Postgres and Postgres through PgBouncer.
* `path`, `sqlite_store` and `sqlite_sql` give it one SQLite file.
* `postgres_url`, `postgres_store` and `sql` give it one Postgres database.

`make test` runs only some of these cases; see `pytest_collection_modifyitems`. The servers, proxy
and child processes are those of the engines' own tests.
"""

import sys
from pathlib import Path

import pytest

from alkstore_core import ManualClock, open_store
from alkstore_postgres import PostgresStore
from alkstore_sqlite import SqliteStore

PACKAGES = Path(__file__).parents[3]
sys.path += [str(PACKAGES / "postgres/tests"), str(PACKAGES / "sqlite/tests")]

import sqlite_fixtures  # noqa: E402
from postgres_fixtures import *  # noqa: E402, F403
from sqlite_fixtures import blocking_calls, compiled, integrity, path, scaled  # noqa: E402, F401
from task_rig import ENGINES, url_for  # noqa: E402

# The Postgres fixtures have the short names.
sqlite_sql = sqlite_fixtures.sql
spawn_script = sqlite_fixtures.spawn

DIRECT = {"mem", "sqlite", "postgres"}


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items):
    """Make a test `slow` on each engine but its first, and a `repeat` through PgBouncer."""
    first = {}
    for item in items:
        params = item.callspec.params if hasattr(item, "callspec") else {}
        engine = [value for value in params.values() if isinstance(value, str) and value in DIRECT]
        if engine and first.setdefault((item.parent, item.originalname), engine) != engine:
            item.add_marker(pytest.mark.slow)
        if params.get("url") == "pgbouncer" and not item.get_closest_marker("pooler"):
            item.add_marker(pytest.mark.repeat)


@pytest.fixture
def has_tables(request):
    """Copy the tables if `store` would create them anyway."""
    return {"store", "url"} <= set(request.fixturenames)


@pytest.fixture(params=ENGINES)
def url(request):
    """The URL of an empty database, on each engine in turn."""
    return url_for(request.param, request)


@pytest.fixture
def clock():
    """The store's clock, which only the test moves."""
    return ManualClock()


@pytest.fixture
async def store(url, clock):
    """An open store on that database."""
    async with open_store(url, clock=clock) as store:
        yield store


@pytest.fixture
async def sqlite_store(path, clock):  # noqa: F811 - the imported fixture
    """An open store on the SQLite file `path`."""
    async with SqliteStore(path, clock=clock) as store:
        yield store


@pytest.fixture
async def postgres_store(postgres_url):
    """An open store that uses the Postgres server's clock."""
    async with PostgresStore(postgres_url) as store:
        yield store
