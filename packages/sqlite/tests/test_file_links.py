"""Hard links and symbolic links to the database file."""

import os

import pytest
from sqlalchemy.ext.asyncio import create_async_engine

from alkstore_core import DatabaseError
from alkstore_sqlite import prepare_engine


async def test_join_rejects_a_hard_link_to_the_file(store, path):
    """An application connects to the store's database file through a hard link, and passes the
    connection to `store.join`. Enqueueing on it raises an error that names the link. SQLite would
    keep a separate write-ahead log for each link, which is unsafe.
    """
    other = path.with_name("link.db")
    other.hardlink_to(path)
    engine = prepare_engine(create_async_engine(f"sqlite+aiosqlite:///{other}"))
    async with engine.connect() as connection:
        with pytest.raises(DatabaseError, match=r"link\.db, a hard link to"):
            await store.join(connection).enqueue_tx("q", 1)
    await engine.dispose()


async def test_join_accepts_a_symbolic_link_to_the_file(store, path):
    """An application connects to the store's database file through a symbolic link, and passes the
    connection to `store.join`. Enqueueing on that connection succeeds.
    """
    other = path.with_name("link.db")
    other.symlink_to(path)
    engine = prepare_engine(create_async_engine(f"sqlite+aiosqlite:///{other}"))
    async with engine.begin() as connection:
        await store.join(connection).enqueue_tx("q", 1)
    await engine.dispose()

    assert ["q"] == await store.queues()


async def test_diagnose_warns_about_hard_links(store, path):
    """While the database file has a second hard link, `store.diagnose` returns a warning that says
    to remove the extra links. Once the second link is deleted, it returns no warning.
    """
    other = path.with_name("link.db")
    os.link(path, other)

    [finding] = await store.diagnose()

    assert ("sqlite.file.names", "warning") == (finding.code, finding.severity)
    assert f"{path} is one of 2 hard links" in finding.message
    assert "remove the other links" in finding.message
    other.unlink()
    assert [] == await store.diagnose()
