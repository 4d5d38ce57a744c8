"""The conformance harness isolates processes that run the suite at the same time."""

import asyncio
from urllib.parse import urlencode

import pytest
from psycopg.conninfo import conninfo_to_dict

from alkstore_core.support.names import RECONNECTED
from alkstore_postgres.contract import SERVER, PostgresHarness


@pytest.fixture
def harnesses(postgres_url, monkeypatch):
    """Two harnesses, as two processes would have."""
    monkeypatch.setenv(SERVER, postgres_url)
    return PostgresHarness(), PostgresHarness()


@pytest.mark.slow
async def test_two_harnesses_use_separate_databases(harnesses):
    """A harness provides the conformance suite with Postgres stores. Two harnesses each provide a
    store, and both stores listen on a channel of the same name. A notification that the first store
    sends does not reach the second, because each harness has its own database.
    """
    mine, other = harnesses
    async with (
        mine.home() as here,
        other.home() as there,
        mine.store(here, None) as store,
        other.store(there, None) as neighbour,
        store.listen("news") as receiver,
        neighbour.listen("news") as quiet,
        neighbour.listen("later") as later,
    ):
        await store.notify("news", 1)
        async with asyncio.timeout(20):
            assert "news" == (await receiver.recv()).channel
            await mine.sever(here)
            while (await receiver.recv()).channel != RECONNECTED:
                pass
            # On one connection notifications come in the order of their commits.
            await neighbour.notify("later", 1)
            assert "later" == (await later.recv()).channel
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(quiet.recv(), 0.1)


async def test_one_harness_keeps_the_tables_of_all_tests_in_one_database(harnesses):
    """The Postgres harness for the conformance suite has a method `home`, which gives each test its
    own empty schema. Two calls of `home` on one harness return different schemas in the same
    database.
    """
    async with harnesses[0].home() as one, harnesses[0].home() as two:
        assert one != two
        assert one.partition("/")[0] == two.partition("/")[0]


async def test_a_url_of_libpq_parameters_leads_to_the_reserved_database(postgres_url, monkeypatch):
    """With `dbname`, `host` and `sslmode` as parameters, callers write to the suite's database."""
    parameters = {**conninfo_to_dict(postgres_url), "sslmode": "prefer", "connect_timeout": 30}
    monkeypatch.setenv(SERVER, f"postgresql://?{urlencode(parameters)}")
    harness, kinds = PostgresHarness(), ["AsyncConnection", "Connection"]
    async with harness.home() as address:
        for kind in kinds:
            async with harness.caller(address, kind) as caller:
                await caller.write(kind)
                await caller.commit()
        assert await harness.written(address) == kinds
