"""Other code in a store's process opens and closes the database's files, as a backup does."""

import contextlib
import errno
import fcntl
import os
import sqlite3
import subprocess
import sys
from pathlib import Path

import pytest

from alkstore_core import DatabaseError
from alkstore_core.sql.drivers.sqlite_wal import Checkpointer
from alkstore_core.sync import SyncStore
from alkstore_sqlite import SqliteOpts, SqliteStore
from alkstore_sqlite._connections import connect

IMPATIENT = SqliteOpts(busy_timeout=0.1)
on_linux = pytest.mark.skipif(sys.platform != "linux", reason="needs open file description locks")


def copy_files(path):
    """Read each file, which drops this process's POSIX locks on it."""
    for file in path.parent.glob(f"{path.name}*"):
        file.read_bytes()


def has_log(path):
    """Return whether the write-ahead log exists."""
    return Path(f"{path}-wal").exists()


def visit(path):
    """Open and close the database in another process. Return whether its log still exists."""
    code = (
        "import sqlite3, sys; c = sqlite3.connect(sys.argv[1]); c.execute('PRAGMA schema_version')"
    )
    subprocess.run([sys.executable, "-S", "-c", f"{code}.fetchall(); c.close()", path], check=True)
    return has_log(path)


@contextlib.contextmanager
def log_locked(path):
    """Hold the log's lock without SQLite's, like a writer whose process has copied the files."""
    with Path(f"{path}-wal").open("rb") as log:
        fcntl.flock(log, fcntl.LOCK_EX | fcntl.LOCK_NB)
        yield


def is_log_locked(path):
    """Return whether a writer holds the log's lock."""
    try:
        with log_locked(path):
            return False
    except BlockingIOError:
        return True


@on_linux
async def test_another_process_leaves_the_log_until_the_last_store_closes(path):
    """The marks of use outlast a copy and the closing of a second store, but not the last one."""
    async with SqliteStore(path):
        async with SqliteStore(path):
            copy_files(path)
        copy_files(path)
        assert visit(path)
    assert not has_log(path)


@on_linux
def test_another_process_does_not_rebuild_a_shared_index_that_is_in_use(path):
    """SQLite truncates `-shm` if it can lock byte 128, which would crash the store's process."""
    code = "import fcntl, sys; fcntl.lockf(open(sys.argv[1], 'r+b'), 6, 1, 128)"  # 6: EX | NB
    with SyncStore(SqliteStore(path)):
        copy_files(path)
        command = [sys.executable, "-S", "-c", code, f"{path}-shm"]
        assert (
            b"BlockingIOError" in subprocess.run(command, capture_output=True, check=False).stderr
        )


@on_linux
async def test_a_closing_store_restores_the_applications_locks(path):
    """A connection that stays open is still marked as in use, and can delete the log itself."""
    with contextlib.closing(sqlite3.connect(path)) as own:
        async with SqliteStore(path):
            own.execute("PRAGMA schema_version").fetchall()
            copy_files(path)
        assert visit(path)
    assert not has_log(path)


async def test_no_writer_ignores_the_logs_lock(path):
    """Calls, transactions and checkpoints all wait for it."""
    async with SqliteStore(path, opts=IMPATIENT) as store:
        with log_locked(path):
            with pytest.raises(DatabaseError, match="stayed locked"):
                await store.queue("mail").enqueue(1)
            with pytest.raises(DatabaseError, match="stayed locked"):
                await store.begin_tx()
            assert await Checkpointer(str(path)).run_in_thread() is None
            assert not await store.queue("mail").jobs()
        assert await store.queue("mail").enqueue(2)
        assert not is_log_locked(path)


def test_a_direct_write_takes_the_logs_lock(path):
    """A synchronous enqueue, which writes in its own thread, waits for it too."""
    with SyncStore(SqliteStore(path, opts=IMPATIENT)) as store:
        store.queue("mail").enqueue(1)
        with log_locked(path), pytest.raises(DatabaseError, match="stayed locked"):
            store.queue("mail").enqueue(2)


def test_a_failed_write_releases_the_logs_lock(path):
    """That includes a transaction that could not begin, because of an application's writer."""
    with contextlib.closing(connect(str(path), "NORMAL", 1)) as connection:
        with pytest.raises(sqlite3.OperationalError, match="no such table"):
            connection.write_alone("DELETE FROM missing", ())
        assert not is_log_locked(path)
        with contextlib.closing(sqlite3.connect(path)) as own:
            own.execute("BEGIN IMMEDIATE")
            with pytest.raises(sqlite3.OperationalError, match="locked"):
                connection.execute("BEGIN IMMEDIATE")
            assert not is_log_locked(path)


@pytest.mark.parametrize("ending", ["commit", "rollback"])
async def test_a_transaction_holds_the_logs_lock_until_it_ends(store, path, ending):
    """A copy does not drop it."""
    tx = await store.begin_tx()
    copy_files(path)
    assert is_log_locked(path)
    await getattr(tx, ending)()
    assert not is_log_locked(path)


async def test_a_store_works_on_a_filesystem_without_flock(path, monkeypatch):
    """It then relies on SQLite's locks alone."""

    def unsupported(*_):
        raise OSError(errno.ENOSYS, "not implemented")

    monkeypatch.setattr(fcntl, "flock", unsupported)
    async with SqliteStore(path) as store:
        assert await store.queue("mail").enqueue(1)


@on_linux
@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_a_forked_child_neither_keeps_nor_clears_its_parents_locks(path):
    """The log's lock ends with the parent's descriptor. A child's close leaves the marks of use."""
    writer, reader = connect(str(path), "NORMAL", 1), connect(str(path), "NORMAL", 1)
    writer.execute("BEGIN IMMEDIATE")
    (has_closed, tell_closed), (may_end, tell_end) = os.pipe(), os.pipe()
    if not (child := os.fork()):
        try:
            os.close(tell_end)
            for connection in (writer, reader):
                connection._in_use.release()
            os.write(tell_closed, b".")
            os.read(may_end, 1)
        finally:
            os._exit(0)
    os.close(tell_closed)
    try:
        assert os.read(has_closed, 1)
        writer.close()  # Like a killed process, this does not unlock the log explicitly.
        assert not is_log_locked(path)
    finally:
        for descriptor in (tell_end, may_end, has_closed):
            os.close(descriptor)
        os.waitpid(child, 0)
    with contextlib.closing(reader):
        copy_files(path)
        assert visit(path)
