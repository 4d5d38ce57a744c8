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
async def test_a_write_raises_after_the_file_is_moved_or_replaced(
    store, path, tmp_path, fate, write
):
    """After the database file is moved away or replaced, every kind of write raises "deleted or
    replaced".
    """
    await store.queue("x").enqueue("before")
    path.rename(tmp_path / "moved.db")
    if fate == "replaced":
        path.write_bytes(b"")

    with pytest.raises(DatabaseError, match="deleted or replaced"):
        await WRITES[write](store)


async def test_commit_raises_after_the_file_is_replaced(store, path, tmp_path):
    """If the database file is replaced during a transaction, `tx.commit` raises "deleted or
    replaced".
    """
    tx = await store.begin_tx()
    await tx.enqueue_tx("x", 1)
    path.rename(tmp_path / "moved.db")
    path.write_bytes(b"")

    with pytest.raises(DatabaseError, match="deleted or replaced"):
        await tx.commit()


@pytest.mark.parametrize("kind", ["AsyncSession", "AsyncConnection", "Session", "Connection"])
async def test_a_joined_commit_raises_after_the_file_is_replaced(store, path, tmp_path, ways, kind):
    """An application enqueues a job in its own transaction through `store.join`. The database file
    is then replaced by another file. The application's commit raises an error that says "deleted or
    replaced".
    """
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
async def test_own_and_joined_writes_raise_after_the_file_is_deleted_or_replaced(
    store, path, tmp_path, ways, fate
):
    """The database file of an open store is deleted, or replaced by another database. Every attempt
    to write then raises DatabaseError, whether it uses the store directly or an application's
    session passed to `store.join`.
    """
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
