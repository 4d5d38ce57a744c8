"""Fixtures for testing core's features on the real engines.

`url` and `store` run a test on memory, SQLite, Postgres and, as a slow test, Postgres through
PgBouncer. Most of the runs through PgBouncer are repeats; see `pytest_collection_modifyitems`. The
server, PgBouncer and proxy are those of the Postgres engine's tests.
"""

import re
import sys
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from alkstore_core import ManualClock, open_store
from alkstore_core.sync import SyncStore

PACKAGES = Path(__file__).parents[3]
sys.path += [str(PACKAGES / "postgres/tests"), str(PACKAGES / "sqlite/tests")]

from postgres_fixtures import *  # noqa: E402, F403
from task_rig import ENGINES, url_for  # noqa: E402

# What a pooler changes: sessions, transactions, prepared statements and the waking of workers.
POOLER_SENSITIVE = re.compile(
    r"test_(app_store|claim_many|extensions|flow_processes|settle|task_stores|task_workers)\.py"
    r"|test_transfers"
)


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items):
    """Mark runs through PgBouncer as repeats, except sensitive ones and the first of each class."""
    seen = set()
    for item in items:
        if hasattr(item, "callspec") and item.callspec.params.get("url") == "pgbouncer":
            if item.parent in seen and not POOLER_SENSITIVE.search(item.nodeid):
                item.add_marker(pytest.mark.repeat)
            seen.add(item.parent)


@pytest.fixture(scope="session")
def migrated(databases):
    """The name of a Postgres database that has alkstore's tables and nothing else."""
    with databases.empty() as url:
        with SyncStore(open_store(url)):
            pass
        yield urlsplit(url).path[1:]


@pytest.fixture
def postgres_url(databases, request):
    """An empty database. For `store`, copy the tables, which is faster than migrating."""
    is_opened = {"store", "url"} <= set(request.fixturenames)
    with databases.empty(request.getfixturevalue("migrated") if is_opened else "template1") as url:
        yield url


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
