"""Writes fail once the database file has been deleted, moved or replaced."""

import pytest
from bounded_wait import soon

from alkstore_core import DatabaseError
from alkstore_sqlite import SqliteStore

WRITES = {
    "enqueue": lambda store: store.queue("x").enqueue(1),
    "notify": lambda store: store.notify("x", 1),
    "try_lock": lambda store: store.try_lock("x", "me", 60),
    "begin_tx": lambda store: store.begin_tx(),
    "with_tx": lambda store: store.with_tx(lambda tx: tx.enqueue_tx("x", 1)),
}


@pytest.mark.parametrize("write", WRITES)
@pytest.mark.parametrize("fate", ["deleted", "replaced"])
async def test_a_write_to_a_lost_file_is_refused(store, path, tmp_path, fate, write):
    """When the path names the opened file no more, no write is acknowledged."""
    await store.queue("x").enqueue("before")
    path.rename(tmp_path / "moved.db")
    if fate == "replaced":
        path.write_bytes(b"")

    with pytest.raises(DatabaseError, match="deleted or replaced"):
        await WRITES[write](store)


async def test_a_commit_to_a_lost_file_is_refused(store, path, tmp_path):
    """A transaction whose file was replaced since its begin does not report a commit."""
    tx = await store.begin_tx()
    await tx.enqueue_tx("x", 1)
    path.rename(tmp_path / "moved.db")
    path.write_bytes(b"")

    with pytest.raises(DatabaseError, match="deleted or replaced"):
        await tx.commit()


@pytest.mark.parametrize("kind", ["AsyncSession", "AsyncConnection", "Session", "Connection"])
async def test_a_joined_commit_to_a_lost_file_is_refused(store, path, tmp_path, ways, kind):
    """A joined transaction whose file was replaced since its begin does not commit."""
    async with ways.owner_of(kind, path) as owner:
        await ways.settled(owner.begin())
        await ways.settled(store.join(owner).enqueue_tx("x", 1))
        path.rename(tmp_path / "moved.db")
        path.write_bytes(b"")

        async def commit() -> None:
            await ways.settled(owner.commit())

        with pytest.raises(DatabaseError, match="deleted or replaced"):
            await commit()


@pytest.mark.parametrize("fate", ["delete", "replace"])
async def test_a_file_that_is_gone_takes_no_more_writes(store, path, tmp_path, ways, fate):
    """Once the path names another file or none, writes are refused instead of lost."""
    async with SqliteStore(tmp_path / "another.db") as another:
        await another.notify("x", 1)
    async with ways.owner_of("AsyncSession", path) as owner:
        if fate == "delete":
            path.unlink()
        else:
            (tmp_path / "another.db").replace(path)

        for call in (
            lambda: store.queue("x").enqueue(1),
            lambda: store.queue("x").claim_one("me"),
            lambda: store.with_tx(lambda tx: tx.publish_tx("x", 1)),
            lambda: store.join(owner).enqueue_tx("x", 1),
        ):
            with pytest.raises(DatabaseError):
                await soon(call())
