"""Checkpoints never run beside a writer on a SQLite with the WAL-reset bug."""

import asyncio
import sqlite3
from contextlib import closing

import pytest
from sqlalchemy import create_engine, text
from sqlalchemy.ext.asyncio import create_async_engine

from alkstore_core import DatabaseError
from alkstore_core.sql.drivers import sqlite_wal as _sqlite_wal
from alkstore_core.sql.drivers.sqlite_wal import Checkpointer
from alkstore_sqlite import SqliteStore, prepare_engine
from alkstore_sqlite import _diagnosis as diagnosis
from alkstore_sqlite._connections import connect

BLOCK = "x" * 100_000


def pretend(monkeypatch, version):
    """Make the library report another version."""
    monkeypatch.setattr(sqlite3, "sqlite_version", version)
    monkeypatch.setattr(sqlite3, "sqlite_version_info", tuple(map(int, version.split("."))))


@pytest.fixture(autouse=True)
def small_limits(monkeypatch):
    """Report an affected version and scale the limits down."""
    pretend(monkeypatch, "3.40.1")
    monkeypatch.setattr(_sqlite_wal, "CHECKPOINT_BYTES", 300_000)
    monkeypatch.setattr(_sqlite_wal, "RETAINED_BYTES", 600_000)
    monkeypatch.setattr(_sqlite_wal, "_CHECK_SECONDS", 0)
    monkeypatch.setattr(diagnosis, "LARGE_WAL", 1_000_000)


@pytest.fixture
def locked(monkeypatch, path):
    """Record, for each checkpoint, whether other writers were locked out."""
    seen, plain = [], Checkpointer._connect

    def trace(statement):
        if "wal_checkpoint" in statement:
            with closing(sqlite3.connect(path, timeout=0)) as other:
                try:
                    other.execute("BEGIN IMMEDIATE")
                    seen.append(False)
                except sqlite3.OperationalError:
                    seen.append(True)

    def traced(self):
        connection = plain(self)
        connection.set_trace_callback(trace)
        return connection

    monkeypatch.setattr(Checkpointer, "_connect", traced)
    return seen


@pytest.mark.parametrize("way", ["auto", "own", "async engine", "sync engine"])
async def test_every_writer_checkpoints_under_the_write_lock(store, path, locked, sql, way):
    """Some SQLite versions can lose data if a checkpoint of the write-ahead log overlaps a write.
    On such a version, 15 large writes are made through a store, or through a SQLAlchemy engine set
    up with `prepare_engine`. Every checkpoint that they cause runs while the write lock is held.
    """
    sql("CREATE TABLE t (x)")
    insert = text("INSERT INTO t VALUES (:x)").bindparams(x=BLOCK)
    engine = prepare_engine(create_async_engine(f"sqlite+aiosqlite:///{path}"))
    blocking = prepare_engine(create_engine(f"sqlite:///{path}"))

    def write():
        with blocking.begin() as connection:
            connection.execute(insert)

    for _ in range(15):
        if way == "auto":
            await store.queue("q").enqueue(BLOCK)
        elif way == "own":
            async with store.transaction() as tx:
                await tx.connection.execute(insert)
        elif way == "async engine":
            async with engine.begin() as connection:
                await connection.execute(insert)
        else:
            await asyncio.to_thread(write)
    await engine.dispose()
    blocking.dispose()

    assert {True} == set(locked)
    assert 3 <= len(locked) <= 8
    assert path.with_name("app.db-wal").stat().st_size < 600_000
    assert [(15,)] == sql(f"SELECT count(*) FROM {'__alkstore_jobs' if way == 'auto' else 't'}")


async def test_no_checkpoint_runs_without_the_lock(store, path, locked):
    """`Checkpointer` copies SQLite's write-ahead log into the database file, and must hold the
    write lock to do so. While another transaction holds that lock, it returns without copying
    anything.
    """
    async with store.transaction():
        assert await Checkpointer(str(path)).run_in_thread() is None
    assert [] == locked


async def test_calls_that_write_nothing_start_no_further_checkpoint(store, locked):
    """A large enqueue causes one checkpoint of the write-ahead log. Later calls that change
    nothing, such as cancelling an unknown job, cause no further checkpoint.
    """
    await store.queue("q").enqueue(BLOCK * 5)
    for _ in range(5):
        await store.queue("q").cancel(99)
    assert [True] == locked


async def test_the_log_shrinks_after_a_large_write(path):
    """A large enqueue makes SQLite's write-ahead log grow beyond its size limit. The next write
    shrinks the log file back to that limit. This works even though the store opened the database
    through a symbolic link.
    """
    link = path.with_name("link ?#.db")
    link.symlink_to(path)
    async with SqliteStore(link) as store:
        await store.queue("q").enqueue(BLOCK * 20)
        await store.queue("q").enqueue(1)
        assert 600_000 == path.with_name("app.db-wal").stat().st_size


@pytest.mark.parametrize(
    ("version", "affected"),
    [(version, True) for version in ("3.35.0", "3.44.5", "3.45.1", "3.50.6", "3.51.2")]
    + [(version, False) for version in ("3.44.6", "3.50.7", "3.51.3", "3.53.0")],
)
def test_only_affected_versions_get_automatic_checkpoints_turned_off(
    monkeypatch, path, version, affected
):
    """Some SQLite versions can lose data if a checkpoint of the write-ahead log overlaps a write.
    On those, alkstore turns automatic checkpoints off, and `store.advisories()` returns a warning
    that names the version. On versions without the bug, it does neither.
    """
    pretend(monkeypatch, version)
    with closing(connect(str(path), "FULL", 5)) as connection:
        (pages,) = connection.execute("PRAGMA wal_autocheckpoint").fetchone()
        assert (1,) == connection.execute("PRAGMA fullfsync").fetchone()

    assert (0 if affected else 1000) == pages
    found = [(each.code, version in each.message) for each in SqliteStore(path).advisories()]
    assert [("sqlite.wal_reset", True)] * affected == found


async def test_an_old_library_is_rejected_at_open(monkeypatch, path):
    """With SQLite 3.34, `open` raises an error that names the required and installed versions, and
    creates no file.
    """
    pretend(monkeypatch, "3.34.1")
    with pytest.raises(DatabaseError, match=r"3\.35 or later .* 3\.34\.1"):
        await SqliteStore(path).open()
    assert not path.exists()


async def test_diagnose_warns_of_a_large_log_only_while_a_reader_blocks_its_cleanup(store, path):
    """Large writes make SQLite's write-ahead log grow. `store.diagnose` warns about the log's size
    while another connection has a read transaction open, which keeps the log from shrinking.
    Without such a reader, it gives no warning.
    """
    await store.queue("q").enqueue(BLOCK * 20)
    assert [] == await store.diagnose()

    with closing(sqlite3.connect(path, isolation_level=None)) as reader:
        reader.execute("BEGIN")
        reader.execute("SELECT count(*) FROM __alkstore_jobs").fetchall()
        await store.queue("q").enqueue(BLOCK * 20)
        [finding] = await store.diagnose()

    assert ("sqlite.wal.large", "warning") == (finding.code, finding.severity)
    assert str(path) in finding.message
    assert "read transaction" in finding.message
    assert [] == await store.diagnose()
