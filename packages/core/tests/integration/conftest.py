"""Fixtures for testing core's features on the real engines.

`url` and `store` run a test on memory, SQLite, Postgres and Postgres through PgBouncer. `make test`
runs only some of these; see `pytest_collection_modifyitems`. The server, PgBouncer and proxy are
those of the Postgres engine's tests.
"""

import re
import sys
from pathlib import Path

import pytest

from alkstore_core import ManualClock, open_store

PACKAGES = Path(__file__).parents[3]
sys.path += [str(PACKAGES / "postgres/tests"), str(PACKAGES / "sqlite/tests")]

from postgres_fixtures import *  # noqa: E402, F403
from task_rig import ENGINES, url_for  # noqa: E402

# What a pooler changes: sessions, transactions, prepared statements and the waking of workers.
POOLER_SENSITIVE = re.compile(
    r"test_(app_store|claim_many|extensions|flow_processes|settle|task_stores|task_workers)\.py"
    r"|test_transfers"
)
# Tests that start Django or other processes, or repeat a feature on every driver. One Django test
# stays in `make test`.
SLOW_GROUPS = re.compile(
    r"on_postgres/|test_(gunicorn|untraced|shard_workers|flows_on_drivers)\.py"
    r"|test_django\w*\.py::(?!test_app_under_the_test_runner)"
    r"|joined_(transactions|connections)\[.*(asyncpg|psycopg|postgres)"
)
REPEATS = re.compile(
    # These run on Postgres here, and on SQLite in the tox environment `django6`.
    r"test_django\.py::test_(keep_finished|eager|settings|deaths_in_a_worker|backend_ends_\w+"
    r"|no_job_reaches_the_next_test|connections_of_jobs|worker)\[sqlite"
    r"|test_backend_under_the_test_runner\[sqlite"
    r"|test_django_(admin|shards)\.py::\w+\[sqlite"
    # A second seed, which also runs on Postgres without the pooler.
    r"|test_claims_match_a_model\[.*pgbouncer-1"
    # `test_transfers` and `test_orders_under_kills_and_freezes` kill workers behind the pooler.
    r"|test_keys_and_limits\[pgbouncer"
    # These two also run through the pooler, and the others kill workers without it.
    r"|test_(transfers|orders_under_kills_and_freezes)\[postgres"
    # Each of these ways to start gevent also runs on the other database.
    r"|test_django_under_gunicorn\[(sqlite-gevent-post_fork|postgres-gevent-patched)"
    # These run on SQLite and Postgres.
    r"|test_large_results_are_read_in_batches\[mem"
)


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items):
    """Divide the runs of each test among the tox environments."""
    _mark_further_engines(items)
    _mark_pooler_repeats(items)
    for item in items:
        if SLOW_GROUPS.search(item.nodeid):
            item.add_marker(pytest.mark.slow)
        if REPEATS.search(item.nodeid):
            item.add_marker(pytest.mark.repeat)


def _mark_further_engines(items):
    """Mark a test as slow on each engine but the first that it runs on."""
    first = {}
    for item in items:
        values = item.callspec.params.values() if hasattr(item, "callspec") else ()
        engine = [v for v in values if isinstance(v, str) and v in {"mem", "sqlite", "postgres"}]
        if engine and first.setdefault((item.parent, item.originalname), engine) != engine:
            item.add_marker(pytest.mark.slow)


def _mark_pooler_repeats(items):
    """Mark runs through PgBouncer as repeats, except sensitive ones and the first of each class."""
    seen = set()
    for item in items:
        if hasattr(item, "callspec") and item.callspec.params.get("url") == "pgbouncer":
            if item.parent in seen and not POOLER_SENSITIVE.search(item.nodeid):
                item.add_marker(pytest.mark.repeat)
            seen.add(item.parent)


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
