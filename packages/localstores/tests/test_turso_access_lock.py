"""Connections that share a file on Turso take turns to open, use and close it."""

import asyncio
import contextlib
import errno
import os
import shutil

import pytest

from alkstore_core.sql.drivers.dbapi import Fault
from alkstore_localstores import LocalKv, LocalStoreError
from alkstore_localstores._storage import files, turso_driver
from alkstore_localstores._storage.process_locks import access_lock, opening_lock
from alkstore_localstores._storage.turso_driver import TursoConnection, TursoDbapi, TursoError

pytestmark = pytest.mark.oldest


@pytest.fixture(autouse=True)
def short_timeouts(monkeypatch):
    """Make every wait for a lock end quickly."""
    monkeypatch.setattr(files, "BUSY_SECONDS", 0.05)
    monkeypatch.setattr(turso_driver, "BUSY_SECONDS", 0.05)
    monkeypatch.setattr(turso_driver, "_CLOSE_SECONDS", 0.05)


@pytest.fixture
def path(tmp_path):
    """The path of the key-value store's database file."""
    return str(tmp_path / "localkv.sqlite")


@pytest.fixture
def connect(path):
    """A function that opens a multi-process connection, which is closed after the test."""
    with contextlib.ExitStack() as opened:

        def open_connection():
            connection = TursoDbapi().connect(path, lambda: None, multiprocess=True)
            opened.callback(connection.close)
            return connection

        yield open_connection


async def wait_until_idle(kv):
    """Wait until the store's writer has no call left."""
    while not kv._file._writer.idle:  # noqa: ASYNC110 - the runner has no event for this
        await asyncio.sleep(0.005)


@pytest.mark.parametrize("begin", ["BEGIN", "BEGIN IMMEDIATE"])
@pytest.mark.parametrize("end", ["COMMIT", "ROLLBACK", "close"])
def test_a_transaction_excludes_other_connections(connect, begin, end):
    """While one connection is in a transaction, another can neither open the file nor read it.
    Both work again once the transaction has ended.
    """
    first, second = connect(), connect()
    first.execute("CREATE TABLE t (a)")
    first.execute(begin)
    first.execute("SELECT * FROM t")
    for call in (connect, lambda: second.execute("SELECT * FROM t")):
        with pytest.raises(TursoError, match="-lock stayed locked") as caught:
            call()
        assert caught.value.fault is Fault.BUSY
    if end == "close":
        first.close()
    else:
        first.execute(end)
    assert second.execute("SELECT * FROM t").fetchall() == []
    assert connect().execute("SELECT * FROM t").fetchall() == []


def test_turso_does_not_open_the_file_without_the_lock(tmp_path, path, connect):
    """Another process holds the lock. Connecting fails before Turso has created any file."""
    with access_lock(path, 1), pytest.raises(TursoError, match="stayed locked"):
        connect()
    assert [file.name for file in tmp_path.iterdir()] == ["localkv.sqlite-lock"]


def test_a_failed_statement_keeps_the_lock_only_in_a_transaction(connect):
    """A statement fails on one connection. Another connection can read afterwards, unless the first
    is still in a transaction.
    """
    first, second = connect(), connect()
    with pytest.raises(TursoError):
        first.execute("nonsense")
    assert second.execute("SELECT 1").fetchall() == [(1,)]
    first.execute("BEGIN IMMEDIATE")
    with pytest.raises(TursoError):
        first.execute("nonsense")
    with pytest.raises(TursoError, match="stayed locked"):
        second.execute("SELECT 1")


async def test_calls_time_out_while_another_process_holds_the_lock(tmp_path, path):
    """Another process holds the lock and does not release it. `put`, `get` and `open` fail with an
    error that says so. After the lock is released, the store has its old value.
    """
    async with LocalKv(tmp_path, driver="turso") as kv:
        await kv.put("k", b"old")
        with access_lock(path, 1):
            for call in (kv.put("k", b"new"), kv.get("k")):
                with pytest.raises(LocalStoreError, match="stayed locked") as caught:
                    await call
                assert (caught.value.code, caught.value.retryable) == ("KV_OPERATION_FAILED", True)
            with pytest.raises(LocalStoreError, match=r"BINDING_SETUP_FAILED.*stayed locked"):
                await LocalKv(tmp_path, driver="turso").open()
        assert (await kv.get("k")).value == b"old"


async def test_a_put_that_is_cancelled_while_it_waits_is_not_written(tmp_path, path, monkeypatch):
    """A `put` is cancelled while another process holds the lock. It is not written after the lock
    has been released.
    """
    monkeypatch.setattr(files, "BUSY_SECONDS", 60)
    monkeypatch.setattr(turso_driver, "BUSY_SECONDS", 60)
    async with LocalKv(tmp_path, driver="turso") as kv:
        with access_lock(path, 1):
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(kv.put("cancelled", b"v"), 0.05)
            # An attempt that began before the cancellation must not find the lock free.
            await asyncio.wait_for(wait_until_idle(kv), 30)
        await kv.put("later", b"v")
        assert await kv.get("cancelled") is None


async def test_a_store_works_again_after_running_out_of_descriptors(tmp_path, monkeypatch):
    """The lock file cannot be opened. A `put` fails and `open` reports a file system error. The
    open store works again as soon as the file can be opened.
    """

    def fail(*_):
        raise OSError(errno.EMFILE, "Too many open files")

    async with LocalKv(tmp_path, driver="turso") as kv:
        with monkeypatch.context() as patch:
            patch.setattr(turso_driver, "access_lock", fail)
            with pytest.raises(LocalStoreError, match=r"KV_OPERATION_FAILED.*Too many"):
                await kv.put("k", b"v")
            with pytest.raises(LocalStoreError, match=r"LOCAL_FILESYSTEM_ERROR.*Too many"):
                await LocalKv(tmp_path, driver="turso").open()
        assert await kv.put("k", b"v", if_absent=True) is True


async def test_a_busy_begin_that_opens_a_transaction_is_retried(tmp_path, path, monkeypatch):
    """Turso does this when a program that ignores our lock is writing. Without a rollback, every
    later write would fail, and the store would keep the lock.
    """
    execute, faults = TursoConnection.execute, [TursoError("database is locked", Fault.BUSY)]

    def busy_once(connection, sql, parameters=()):
        cursor = execute(connection, sql, parameters)
        if sql == "BEGIN IMMEDIATE" and faults:
            raise faults.pop()
        return cursor

    monkeypatch.setattr(files, "BUSY_SECONDS", 30)
    async with LocalKv(tmp_path, driver="turso") as kv:
        monkeypatch.setattr(TursoConnection, "execute", busy_once)
        assert await kv.put("k", b"v", if_absent=True) is True
        with access_lock(path, 1):
            assert [] == faults


@pytest.mark.parametrize("held", ["access", "opening"])
async def test_closing_without_a_lock_changes_no_data_file(tmp_path, path, driver, snapshot, held):
    """A store is closed while another process is using or opening it. Closing does not checkpoint
    the write-ahead log, and either driver then opens the store and finds its entry.
    """
    async with LocalKv(tmp_path, driver="turso") as kv:
        await kv.put("k", b"v")
        before = snapshot(tmp_path)
        with access_lock(path, 1) if held == "access" else opening_lock(str(tmp_path), 1):
            await kv.close()
    after = snapshot(tmp_path)
    assert before["localkv.sqlite-wal"]
    for name in ("localkv.sqlite", "localkv.sqlite-wal"):
        assert after[name] == before[name]
    async with LocalKv(tmp_path, driver=driver) as kv:
        assert (await kv.get("k")).value == b"v"


@pytest.mark.parametrize("is_alone", [False, True])
def test_closing_in_a_transaction_during_an_open_rolls_back(tmp_path, connect, snapshot, is_alone):
    """A connection is closed in a write transaction while another process is opening the file.
    There is no checkpoint, the uncommitted row is lost, and the next connection can write.
    """
    first = connect()
    second = None if is_alone else connect()
    first.execute("CREATE TABLE t (a)")
    first.execute("BEGIN IMMEDIATE")
    first.execute("INSERT INTO t VALUES (?)", (1,))
    before = snapshot(tmp_path)
    with opening_lock(str(tmp_path), 1):
        first.close()
    assert snapshot(tmp_path)["localkv.sqlite"] == before["localkv.sqlite"]
    second = second or connect()
    second.execute("INSERT INTO t VALUES (?)", (2,))
    assert second.execute("SELECT a FROM t").fetchall() == [(2,)]


async def test_a_store_closes_after_its_directory_was_deleted(tmp_path):
    """A store's directory is deleted while the store is open. Closing succeeds, and does not
    recreate the directory.
    """
    async with LocalKv(tmp_path / "kv", driver="turso") as kv:
        await kv.put("k", b"v")
        shutil.rmtree(tmp_path / "kv")
    assert list(tmp_path.iterdir()) == []


async def test_a_write_waits_for_another_program_without_the_lock(tmp_path, path):
    """A program that ignores the lock holds Turso's write lock. The store's connection does not
    wait inside Turso, where it would block readers. `put` times out, and `get` still works.
    """
    async with LocalKv(tmp_path, driver="turso") as kv:
        await kv.put("k", b"v")
        with contextlib.closing(TursoDbapi().connect(path, lambda: None, multiprocess=True)) as own:
            assert own.execute("PRAGMA busy_timeout").fetchall() == [(0,)]
        with contextlib.closing(TursoConnection(path, "multiprocess_wal")) as other:
            other.execute("BEGIN IMMEDIATE")
            with pytest.raises(LocalStoreError, match="stayed locked"):
                await kv.put("k", b"w")
            assert (await kv.get("k")).value == b"v"
            other.execute("ROLLBACK")
        assert await kv.put("k", b"w") is True


def test_a_copied_descriptor_does_not_keep_the_lock(path, monkeypatch):
    """The lock's descriptor is duplicated while the lock is held, as a fork would do. Releasing
    the lock still lets the next caller take it.
    """
    copies, close = [], os.close

    def copy_then_close(descriptor):
        copies.append(os.dup(descriptor))
        close(descriptor)

    with monkeypatch.context() as patch, access_lock(path, 0):
        patch.setattr(os, "close", copy_then_close)
    with access_lock(path, 0):
        (copy,) = copies
        close(copy)
