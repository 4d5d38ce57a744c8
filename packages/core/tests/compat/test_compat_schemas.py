"""Every recorded database gets the current schema, or is refused with the remedy."""

import asyncio
import contextlib
import re
import sqlite3

import probes
import psycopg
import pytest
from releases import each_recording
from sample_data import known_fields, read_store

from alkstore_core import DatabaseError
from alkstore_postgres import PostgresOpts, PostgresStore
from alkstore_sqlite import SqliteOpts, SqliteStore

TOO_OLD = {"0.1": 1, "0.2": 2, "0.3": 2}
"""The releases on whose schema revision a store cannot run, with that revision."""


def without_migrations(url, clock):
    """Return an unopened store with `migrate=False`."""
    if (path := url.removeprefix("sqlite:///")) != url:
        return SqliteStore(path, opts=SqliteOpts(migrate=False), clock=clock)
    return PostgresStore(url, opts=PostgresOpts(migrate=False), clock=clock)


async def assert_is_complete(store, expected):
    """Open a store, and check that it has the rows that its release has read."""
    del expected["next"]
    async with store:
        assert expected == known_fields(await read_store(store), expected)


def test_an_archive_has_exactly_its_listed_samples(release):
    """An archive has both databases of each sample that `releases.py` gives its release, and no
    others. Otherwise the tests would skip a recording.
    """
    names = "\n".join(release.files).replace("postgres.sql", "store.sql")
    files = set(re.findall(r"files/(\w+)\.sqlite", names)) - {"localkv", "localqueue"}
    assert set(release.samples) == files == set(re.findall(r"(\w+)\.sql\b", names))


@pytest.mark.slow
@pytest.mark.parametrize("release", TOO_OLD, indirect=True)
async def test_a_schema_that_is_too_old_is_refused_until_it_is_migrated(
    release, engine, restored, clock
):
    """With `migrate=False`, opening fails with the revision and the remedy, and migrates nothing.
    After that remedy, the same options open the store with all its data.
    """
    url = restored("store")
    message = rf"revision 0*{TOO_OLD[release.version]}\b.*migrate=True"
    for _ in range(2):
        with pytest.raises(DatabaseError, match=message) as raised:
            async with without_migrations(url, clock):
                pass
    if engine == "postgres":
        command = re.search(r"`(alkstore-postgres .*?)`", str(raised.value))[1]
        assert 0 == (await asyncio.to_thread(probes.execute, command, url))[0]
    else:
        async with SqliteStore(url.removeprefix("sqlite:///"), clock=clock):
            pass
    await assert_is_complete(without_migrations(url, clock), release.recorded(engine))


@each_recording("store", since="0.4")
async def test_a_later_schema_opens_without_a_migration(release, engine, restored, clock):
    """The upgrade of a schema from release 0.4 or later can be postponed with `migrate=False`."""
    store = without_migrations(restored("store"), clock)
    await assert_is_complete(store, release.recorded(engine))


@each_recording("store")
async def test_a_migrated_schema_has_the_enqueue_view(engine, store, request, tmp_path):
    """After the current code has opened an old database, SQL clients can enqueue jobs in it."""
    async with store:
        if engine == "postgres":
            url = request.getfixturevalue("postgres_url")
            client = psycopg.connect(url, options="-c search_path=alkstore")
        else:
            client = sqlite3.connect(tmp_path / "store.sqlite", timeout=60)
        with contextlib.closing(client):
            client.execute(
                "INSERT INTO __alkstore_enqueue (task, arguments, run_at)"
                " VALUES ('from sql', '{}', '2020/1/1 9:00+01')"
            )
            client.commit()
        (job,) = await store.queue("from sql").jobs()
        assert 1_577_865_600 == job.run_at
