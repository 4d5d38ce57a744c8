"""Hard links and symbolic links to the database file."""

import os

import pytest
from sqlalchemy.ext.asyncio import create_async_engine

from alkstore_core import DatabaseError
from alkstore_sqlite import prepare_engine


async def test_no_store_joins_another_name_of_its_file(store, path):
    """SQLite would keep a log for each hard link."""
    other = path.with_name("link.db")
    other.hardlink_to(path)
    engine = prepare_engine(create_async_engine(f"sqlite+aiosqlite:///{other}"))
    async with engine.connect() as connection:
        with pytest.raises(DatabaseError, match=r"link\.db, a hard link to"):
            await store.join(connection).enqueue_tx("q", 1)
    await engine.dispose()


async def test_a_store_joins_by_a_symbolic_link(store, path):
    """That is one name for SQLite, whatever it is called."""
    other = path.with_name("link.db")
    other.symlink_to(path)
    engine = prepare_engine(create_async_engine(f"sqlite+aiosqlite:///{other}"))
    async with engine.begin() as connection:
        await store.join(connection).enqueue_tx("q", 1)
    await engine.dispose()

    assert ["q"] == await store.queues()


async def test_a_second_name_of_the_file_is_a_finding(store, path):
    """SQLite keeps a log for each name: `diagnose` tells it, and what to do."""
    other = path.with_name("link.db")
    os.link(path, other)

    [finding] = await store.diagnose()

    assert ("sqlite.file.names", "warning") == (finding.code, finding.severity)
    assert f"{path} is one of 2 hard links" in finding.message
    assert "remove the other links" in finding.message
    other.unlink()
    assert [] == await store.diagnose()
