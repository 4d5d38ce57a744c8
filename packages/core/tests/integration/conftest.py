"""Fixtures and markers for testing core's features on the real engines.

The folders are features. A test chooses its engines through its fixtures:

* `url` and `store` run it on memory, SQLite, Postgres and Postgres through PgBouncer.
* `path`, `sqlite_store` and `sqlite_sql` give it one SQLite file.
* `postgres_url`, `postgres_store` and `sql` give it one Postgres database.

`make test` runs only some of these cases; see `pytest_collection_modifyitems`. The servers, proxy
and child processes are those of the engines' own tests.
"""

import inspect
import re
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

# These features depend most on locks and transactions, so fewer of their cases are repeats.
ENGINE_SENSITIVE = re.compile(r"group|conversation|simulator|/(stores|transactions|workflows)/")


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items):
    """Divide the runs of each test among the tox environments."""
    _mark_further_engines(items)
    _mark_pooler_repeats(items)
    _mark_sqlite_repeats(items)
    for item in items:
        for name in ("slow", "repeat"):
            for cases in item.iter_markers(f"{name}_on"):
                if hasattr(item, "callspec") and re.search(cases.args[0], item.callspec.id):
                    item.add_marker(name)


def _mark_further_engines(items):
    """Mark a test as slow on each engine but the first that it runs on."""
    first = {}
    for item in items:
        values = item.callspec.params.values() if hasattr(item, "callspec") else ()
        engine = [v for v in values if isinstance(v, str) and v in {"mem", "sqlite", "postgres"}]
        if engine and first.setdefault((item.parent, item.originalname), engine) != engine:
            item.add_marker(pytest.mark.slow)


def _is_engine_sensitive(item):
    """Return whether a test's feature, or one of its markers, says that the engine matters."""
    marked = any(map(item.get_closest_marker, ("drivers", "interpreter", "oldest", "pooler")))
    return marked or ENGINE_SENSITIVE.search(item.nodeid)


def _cases_on(engine, items):
    """Return the cases whose `url` is on this engine."""
    return [i for i in items if hasattr(i, "callspec") and i.callspec.params.get("url") == engine]


def _mark_pooler_repeats(items):
    """Mark runs through PgBouncer as repeats, except marked ones and the first of each folder."""
    direct = {item.function for item in _cases_on("postgres", items)}
    seen = set()
    for item in _cases_on("pgbouncer", items):
        per_class = _is_engine_sensitive(item) or item.function not in direct
        scope = item.parent if per_class else item.path.parent
        if {scope, item.parent} & seen and not item.get_closest_marker("pooler"):
            item.add_marker(pytest.mark.repeat)
        seen |= {scope, item.parent}


def _mark_sqlite_repeats(items):
    """Mark runs on SQLite as repeats if memory, which runs the same SQL, and Postgres have them."""
    mem, postgres = ({i.function for i in _cases_on(e, items)} for e in ("mem", "postgres"))
    covered, seen = mem & postgres, set()
    for item in _cases_on("sqlite", items):
        if (
            item.path in seen
            and item.function in covered
            and not (_is_engine_sensitive(item) or item.get_closest_marker("repeat_on"))
            and "sqlite" not in inspect.getsource(item.function).lower()
        ):
            item.add_marker(pytest.mark.repeat)
        seen.add(item.path)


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
