"""Fixtures for the tests of the Postgres engine."""

import contextlib

import asyncpg
import pytest
from postgres_fixtures import *  # noqa: F403

from alkstore_core.support.lazy import import_postponed
from alkstore_postgres import PostgresStore
from alkstore_postgres._notify.signals import PostgresSignals

# A module that is imported during a test would keep the values that the test has patched.
import_postponed()

collect_ignore = ["cluster"]


@pytest.fixture
def has_tables(request):
    """Copy the tables if `store` would create them anyway."""
    return "store" in request.fixturenames


@pytest.fixture
async def store(postgres_url):
    """An open store on the test's database."""
    async with PostgresStore(postgres_url) as store:
        yield store


@pytest.fixture
async def signals_on():
    """Return a factory of `PostgresSignals` that listen at a URL.

    `bounds` are the listener's timeouts. Test notifications are sent through `pool`, which is the
    same URL by default.
    """
    made = []

    def make(url, schema="alkstore", pool=None, **bounds) -> PostgresSignals:
        @contextlib.asynccontextmanager
        async def borrow():
            connection = await asyncpg.connect(pool or url)
            try:
                yield connection
            finally:
                connection.terminate()

        async def read(*_):
            return "", {}

        signals = PostgresSignals(
            schema, lambda: asyncpg.connect(url), borrow, read, describe="test database", **bounds
        )
        made.append(signals)
        return signals

    yield make
    for signals in made:
        await signals.end()
