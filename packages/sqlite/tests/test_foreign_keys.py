"""Foreign keys on `tx.connection`: the option that enforces them, and the warning without it."""

import contextlib
import sqlite3
from types import SimpleNamespace

import pytest
from sqlalchemy import Engine, event, text

from alkstore_core import DatabaseError, InvalidArgument, StopToken, StreamEvent, open_store
from alkstore_core.sync import SyncStore
from alkstore_core.worker import Consumer
from alkstore_sqlite import SqliteOpts, SqliteStore, _foreign_keys

ENFORCING = SqliteOpts(foreign_keys=True)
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


def warnings(caplog):
    """Count the warnings about foreign keys."""
    names = [vars(record).get("event_name") for record in caplog.records]
    return names.count("alkstore.sqlite.foreign_keys_off")


@pytest.mark.parametrize(
    ("query", "cards", "logged"),
    [
        ("", 1, 1),
        ("?foreign_keys=ON", 0, 0),
        ("?foreign_keys=true&timeout=9", 0, 0),
        ("?foreign_keys=False", 1, 0),
    ],
)
async def test_cascades_run_only_on_request(path, caplog, query, cards, logged):
    """The URL decides whether a delete cascades. If it makes no choice, the store warns once."""
    outside(path, TABLES)
    async with open_store(f"sqlite:///{path}{query}") as store:
        await execute(store, DELETE)
        await execute(store, DELETE)
    assert (outside(path), warnings(caplog)) == (cards, logged)


async def test_a_consumers_own_save_does_not_warn(path, caplog):
    """The store watches that transaction's savepoints, which is no use of `tx.connection`."""
    outside(path, TABLES)
    stop = StopToken()

    async def save(_: int, event: StreamEvent):
        async with store.transaction() as tx:
            await tx.save_offset_tx("orders", "ledger", event.offset)
        stop.stop()

    async with open_store(f"sqlite:///{path}") as store:
        offset = await store.stream("orders").publish(1)
        await Consumer(store, "orders", "ledger", save).run(stop)
        assert await store.stream("orders").get_offset("ledger") == offset
    assert warnings(caplog) == 0


def test_a_synchronous_transaction_cascades(path):
    """The option also applies behind a `SyncStore`."""
    outside(path, TABLES)
    with SyncStore(SqliteStore(path, opts=ENFORCING)) as store, store.transaction() as tx:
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
    async with SqliteStore(path, opts=ENFORCING) as store:
        tx = await store.begin_tx()
        await tx.enqueue_tx("mail", 1)
        await tx.connection.execute(text("INSERT INTO cards VALUES (7)"))
        with pytest.raises(DatabaseError, match=r"FOREIGN KEY.*Nothing was written"):
            await tx.commit()
        assert outside(path, "INSERT INTO users VALUES (2)") == 1
        assert not await store.queue("mail").jobs()
        await execute(store, DELETE)
    assert outside(path) == 0


async def test_the_warning_needs_both_a_key_and_a_use_of_the_connection(path, caplog):
    """Neither a file without keys nor a transaction that only enqueues causes a warning."""
    async with SqliteStore(path) as store:
        await execute(store, "CREATE TABLE preferences (name)")
        outside(path, TABLES)
        await store.with_tx(lambda tx: tx.enqueue_tx("mail", 1))
        assert warnings(caplog) == 0
        await execute(store, DELETE)
        assert warnings(caplog) == 1


async def test_later_transactions_are_checked_only_now_and_then(path, caplog, monkeypatch):
    """A busy store does not read the schema for each commit, but still finds a migration's keys."""
    monkeypatch.setattr(_foreign_keys, "FIRST_CHECKS", 1)
    monkeypatch.setattr(_foreign_keys, "time", SimpleNamespace(monotonic=lambda: 100))
    async with SqliteStore(path) as store:
        await execute(store, "SELECT 1")
        outside(path, TABLES)
        for pause, logged in (1, 0), (0, 1):
            monkeypatch.setattr(_foreign_keys, "RECHECK_S", pause)
            await execute(store, DELETE)
            assert warnings(caplog) == logged


async def test_keys_that_a_listener_enforces_stay_on_without_a_warning(path, caplog):
    """SQLAlchemy's manual turns the keys on with a listener for all engines, ours included."""

    def turn_on(dbapi, _):
        dbapi.cursor().execute("PRAGMA foreign_keys=ON")

    outside(path, TABLES)
    event.listen(Engine, "connect", turn_on)
    try:
        async with SqliteStore(path) as store:
            await execute(store, DELETE)
    finally:
        event.remove(Engine, "connect", turn_on)
    assert (outside(path), warnings(caplog)) == (0, 0)


async def test_a_check_that_fails_does_not_fail_the_commit(path, monkeypatch):
    """The transaction commits although SQLite rejects the search for keys."""
    monkeypatch.setattr(_foreign_keys, "_IGNORED_KEYS", "SELECT * FROM forbidden")
    outside(path, TABLES)
    async with SqliteStore(path) as store:
        await execute(store, "DELETE FROM cards")
    assert outside(path) == 0


async def test_a_commit_on_the_connection_gets_the_warning_too(path, caplog):
    """The application commits `tx.connection` itself, and skips a cascade."""
    outside(path, TABLES)
    async with SqliteStore(path) as store, store.transaction() as tx:
        await tx.connection.execute(text(DELETE))
        await tx.connection.commit()
    assert (outside(path), warnings(caplog)) == (1, 1)
