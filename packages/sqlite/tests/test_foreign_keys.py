"""Foreign keys on `tx.connection`, and the option that turns them off."""

import contextlib
import sqlite3

import pytest
from sqlalchemy import text

from alkstore_core import DatabaseError, InvalidArgument, open_store
from alkstore_core.sync import SyncStore
from alkstore_sqlite import SqliteOpts, SqliteStore

DELETE = "DELETE FROM users"
TABLES = """
    CREATE TABLE users (id INTEGER PRIMARY KEY);
    CREATE TABLE cards (owner REFERENCES users ON DELETE CASCADE DEFERRABLE INITIALLY DEFERRED);
    INSERT INTO users VALUES (1);
    INSERT INTO cards VALUES (1);
"""


def outside(path, script=""):
    """Run SQL on another connection, without waiting for locks, and count the cards."""
    with contextlib.closing(sqlite3.connect(path, timeout=0)) as connection:
        return connection.executescript(script).execute("SELECT count(*) FROM cards").fetchone()[0]


async def execute(store, statement):
    """Commit a statement on `tx.connection`."""
    await store.with_tx(lambda tx: tx.connection.execute(text(statement)))


@pytest.mark.parametrize(
    ("query", "cards"),
    [
        ("", 0),
        ("?timeout=9", 0),
        ("?foreign_keys=ON", 0),
        ("?foreign_keys=true&timeout=9", 0),
        ("?foreign_keys=False", 1),
    ],
)
async def test_cascades_run_unless_they_are_turned_off(path, query, cards):
    """A delete cascades by default, and the URL can prevent that."""
    outside(path, TABLES)
    async with open_store(f"sqlite:///{path}{query}") as store:
        await execute(store, DELETE)
    assert outside(path) == cards


def test_a_synchronous_transaction_cascades(path):
    """The keys also apply behind a `SyncStore`."""
    outside(path, TABLES)
    with SyncStore(SqliteStore(path)) as store, store.transaction() as tx:
        tx.call(lambda tx: tx.connection.execute(text(DELETE)))
    assert outside(path) == 0


def test_an_unclear_value_is_rejected(path):
    """A typo does not turn the keys on or off."""
    with pytest.raises(InvalidArgument, match="true or false, not 'ture'"):
        open_store(f"sqlite:///{path}?foreign_keys=ture")
    with pytest.raises(ValueError, match="foreign_keys is 'off'"):
        SqliteOpts(foreign_keys="off")


async def test_a_deferred_violation_rolls_back_and_releases_the_lock(path):
    """The commit raises and saves nothing. Others can write, and the keys stay enforced."""
    outside(path, TABLES)
    async with SqliteStore(path) as store:
        tx = await store.begin_tx()
        await tx.enqueue_tx("mail", 1)
        await tx.connection.execute(text("INSERT INTO cards VALUES (7)"))
        with pytest.raises(DatabaseError, match=r"FOREIGN KEY.*Nothing was written"):
            await tx.commit()
        assert outside(path, "INSERT INTO users VALUES (2)") == 1
        assert not await store.queue("mail").jobs()
        await execute(store, DELETE)
    assert outside(path) == 0
