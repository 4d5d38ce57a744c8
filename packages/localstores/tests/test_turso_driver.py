"""The Turso driver: statement reuse, error classification, panics and cleanup."""

import gc
import weakref

import pytest

from alkstore_core.sql.drivers.dbapi import Fault
from alkstore_localstores import LocalKv, LocalStoreError
from alkstore_localstores._storage.guard import is_locked
from alkstore_localstores._storage.turso_driver import TursoConnection, TursoDbapi, TursoError

pytestmark = pytest.mark.oldest


class PanicException(BaseException):
    """A stand-in for the exception that a Rust panic in Turso raises."""


@pytest.fixture
def connection(tmp_path):
    """A connection to a new database with a table."""
    connection = TursoConnection(str(tmp_path / "db"), "multiprocess_wal")
    connection.execute("CREATE TABLE t (a INTEGER PRIMARY KEY, b BLOB)")
    yield connection
    connection.close()


def test_a_cached_statement_can_be_reused(connection):
    """A Turso connection caches its prepared statements. A cached SELECT returns the right rows
    when it is run again with other parameters, even after a failed INSERT or an ALTER TABLE.
    """
    insert, find = "INSERT INTO t VALUES (?, ?)", "SELECT b FROM t WHERE a = ?"
    for number in range(5):
        assert connection.execute(insert, (number, b"%d" % number)).rowcount == 1
    for number in range(5):
        assert connection.execute(find, (number,)).fetchall() == [(b"%d" % number,)]
    with pytest.raises(TursoError, match="UNIQUE"):
        connection.execute(insert, (4, b""))
    assert connection.execute(find, (7,)).fetchall() == []
    connection.execute("ALTER TABLE t ADD COLUMN c")
    assert connection.execute(insert.replace("?, ?", "?, ?, 0"), (5, b"5")).rowcount == 1
    assert connection.execute(find, (5,)).fetchall() == [(b"5",)]
    returned = connection.execute("DELETE FROM t WHERE a < ? RETURNING a", (2,))
    assert returned.fetchall() == [(0,), (1,)]
    assert connection.execute("DELETE FROM t WHERE a < ?", (4,)).rowcount == 2


def test_commit_and_rollback_end_the_transaction(connection):
    """Three transactions in a row on one Turso connection end with COMMIT, ROLLBACK and COMMIT.
    Only the committed rows are kept, and no transaction stays open after any of the three.
    """
    for ends, count in (("COMMIT", 1), ("ROLLBACK", 1), ("COMMIT", 2)):
        connection.execute("BEGIN IMMEDIATE")
        assert connection.in_transaction
        connection.execute("INSERT INTO t (b) VALUES (?)", (b"",))
        connection.execute(ends)
        assert not connection.in_transaction
        assert connection.execute("SELECT count(*) FROM t").fetchall() == [(count,)]


def test_a_locked_database_is_classified_as_busy(connection, tmp_path):
    """One Turso connection holds a database's write lock, and a second connection's BEGIN IMMEDIATE
    therefore fails. The driver classifies that error as `Fault.BUSY`.
    """
    other = TursoConnection(str(tmp_path / "db"), "multiprocess_wal")
    other.execute("BEGIN IMMEDIATE")
    with pytest.raises(TursoError) as caught:
        connection.execute("BEGIN IMMEDIATE")
    assert TursoDbapi().classify(caught.value) is Fault.BUSY
    other.execute("ROLLBACK")
    other.close()
    with pytest.raises(TursoError) as caught:
        connection.execute("nonsense")
    assert TursoDbapi().classify(caught.value) is Fault.STATEMENT
    connection.execute("BEGIN IMMEDIATE")


def test_a_retained_exception_holds_no_lock(tmp_path):
    """A statement on a Turso connection fails, and the caller keeps the exception object. Closing
    the connection still releases its file lock.
    """
    path = tmp_path / "db"
    connection = TursoConnection(str(path), "multiprocess_wal")
    connection.execute("CREATE TABLE t (a)")
    with pytest.raises(TursoError) as caught:
        connection.execute("SELECT nothing FROM t WHERE a = ?", (1,))
    assert is_locked(f"{path}-tshm")
    connection.close()
    gc.collect()
    assert not is_locked(f"{path}-tshm")
    assert caught.value.__context__ is None


def test_a_panic_becomes_a_connection_error(connection, monkeypatch):
    """Turso's Rust code panics while it runs a statement. The driver raises `TursoError` in place
    of the panic, and classifies that error as a broken connection.
    """

    class Statement:
        def columns(self):
            raise PanicException("index out of bounds")

        def finalize(self):
            raise PanicException("again")

    class Connection:
        def prepare_single(self, _sql):
            return Statement()

        def get_auto_commit(self):
            raise PanicException("and again")

        def close(self):
            raise PanicException("to the end")

    real = connection._connection
    monkeypatch.setattr(connection, "_connection", Connection())
    with pytest.raises(TursoError, match="panicked") as caught:
        connection.execute("SELECT 1")
    assert TursoDbapi().classify(caught.value) is Fault.CONNECTION
    assert connection.in_transaction
    with pytest.raises(TursoError):
        connection.close()
    real.close()


async def test_a_store_recovers_from_a_panic(tmp_path, monkeypatch):
    """Turso's Rust code panics during a `put` on a key-value store. That `put` raises
    KV_OPERATION_FAILED, and the next `put` and `get` on the store succeed.
    """
    async with LocalKv(tmp_path, driver="turso") as kv:
        await kv.put("k", b"1")

        def panic(self, sql, parameters):
            monkeypatch.undo()
            raise PanicException(sql)

        monkeypatch.setattr(TursoConnection, "_execute", panic)
        with pytest.raises(LocalStoreError, match="panicked") as caught:
            await kv.put("k", b"2")
        assert caught.value.code == "KV_OPERATION_FAILED"
        assert await kv.put("k", b"3") is True
        assert (await kv.get("k")).value == b"3"


def test_a_closed_connection_is_collected(tmp_path):
    """A closed `TursoConnection` is garbage-collected once its last reference is dropped."""
    connection = TursoConnection(str(tmp_path / "db"), None)
    connection.close()
    connection.close()
    dead = weakref.ref(connection)
    del connection
    gc.collect()
    assert dead() is None
