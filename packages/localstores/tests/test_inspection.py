"""`inspect_file`: reporting on the file of a stopped store without changing it."""

import asyncio
import contextlib
import json
import shutil
import sqlite3

import pytest

from alkstore_localstores import LocalKv, LocalStoreError
from alkstore_localstores._maintenance.inspection import inspect_file
from alkstore_localstores._storage.files import StoreFile
from alkstore_localstores._storage.formats import QUEUE


async def fill(home, driver):
    """A closed key-value store of three entries, one of them expired."""
    async with LocalKv(home, driver=driver) as kv:
        await kv.put("a", b"1")
        await kv.put("b", b"2", ttl=1000)
        await kv.put("c", b"3", ttl=0)


async def test_a_kv_file_is_reported_without_changes(tmp_path, driver, snapshot):
    """A key-value store has two unexpired entries and one expired entry. `inspect_file` reports
    these counts and the format `localkv.v2`, and changes nothing in the store's directory.
    """
    await fill(tmp_path, driver)
    before = snapshot(tmp_path)
    found = inspect_file(tmp_path / "localkv.sqlite")
    assert before == snapshot(tmp_path)
    assert found.format == "localkv.v2"
    assert found.counts == {"total": 3, "live": 2, "expired": 1}
    assert (found.intact, found.problems) == (True, [])
    assert (found.pages * found.page_size) == (tmp_path / "localkv.sqlite").stat().st_size
    assert found.wal_frames == 0


async def test_a_queue_file_is_counted_by_state(tmp_path, driver):
    """A queue's file has two messages that can be received now, one that a receiver holds, and one
    that is due later. `inspect_file` counts them as two visible, one in flight and one delayed.
    """
    async with StoreFile(tmp_path, QUEUE, driver=driver):
        pass
    with contextlib.closing(sqlite3.connect(tmp_path / "localqueue.sqlite")) as connection:
        for visible_at, receipt in ((1, None), (2**50, "uuid"), (2**50, None), (2, "old")):
            connection.execute(
                "INSERT INTO messages (payload_type, payload_data, enqueued_at, visible_at, "
                "receipt_handle) VALUES ('text', 'm', 1, ?, ?)",
                (visible_at, receipt),
            )
        connection.commit()
    found = inspect_file(tmp_path / "localqueue.sqlite")
    assert found.format == "localqueue.v1"
    assert found.counts == {"total": 4, "visible": 2, "inFlight": 1, "delayed": 1}


@pytest.mark.parametrize("index", [True, False])
async def test_the_wal_is_read_but_not_changed(tmp_path, snapshot, index):
    """A store's only entry is in its write-ahead log, and not yet in the main database file.
    `inspect_file` counts that entry, and changes neither the log nor the database file.
    """
    home, copy = tmp_path / "kv", tmp_path / "copy"
    async with LocalKv(home) as kv:
        await kv.put("a", b"1")
        ignore = () if index else ("*-shm",)
        await asyncio.to_thread(
            shutil.copytree, home, copy, ignore=shutil.ignore_patterns(*ignore, "*-tshm")
        )
    before = snapshot(copy)
    found = inspect_file(copy / "localkv.sqlite")
    assert before == snapshot(copy)
    assert found.counts["total"] == 1
    assert found.wal_frames > 0
    assert found.wal_bytes == (copy / "localkv.sqlite-wal").stat().st_size


@pytest.mark.slow
async def test_an_open_store_is_rejected(tmp_path, driver, spawn):
    """`inspect_file` raises an "in use" error for a store that is open, whether in the calling
    process or in another one. If another process has the store open, the error gives that process's
    id.
    """
    path = tmp_path / "localkv.sqlite"
    async with LocalKv(tmp_path, driver=driver):
        with pytest.raises(LocalStoreError, match="in use") as caught:
            inspect_file(path)
        assert caught.value.code == "BINDING_SETUP_FAILED"
    other = spawn("actor.py", "kv", driver, tmp_path)
    other.do("open")
    with pytest.raises(LocalStoreError, match=f"in use by process.*{other.process.pid}"):
        inspect_file(path)
    other.kill()
    assert inspect_file(path).counts["total"] == 0


@pytest.mark.parametrize("engine", ["sqlite", "turso-single", "turso-multi"])
async def test_a_file_open_in_a_plain_connection_is_rejected(tmp_path, spawn, engine):
    """`inspect_file` rejects a file while another program has it open with sqlite3 or Turso."""
    await fill(tmp_path, "sqlite3")
    other = spawn("actor.py", engine, tmp_path / "localkv.sqlite")
    other.do("open")
    with pytest.raises(LocalStoreError, match="in use"):
        inspect_file(tmp_path / "localkv.sqlite")
    other.stop()
    assert inspect_file(tmp_path / "localkv.sqlite").counts["total"] == 3


async def test_a_file_that_is_not_a_store_is_rejected(tmp_path):
    """`inspect_file` raises `LocalStoreError` for a path that holds no usable store. Examples are a
    missing file, a file of garbage, an unrelated SQLite database and a store in an unsupported
    format.
    """
    path = tmp_path / "file"
    for content in (None, b"garbage" * 1000):
        if content:
            path.write_bytes(content)
        with pytest.raises(LocalStoreError) as caught:
            inspect_file(path)
        assert caught.value.code == "BINDING_SETUP_FAILED"
    path.unlink()
    with contextlib.closing(sqlite3.connect(path)) as connection:
        connection.execute("CREATE TABLE t (a)")
        with pytest.raises(LocalStoreError):
            inspect_file(path)
        connection.execute("CREATE TABLE meta (key TEXT, value TEXT)")
        connection.execute("INSERT INTO meta VALUES ('format', 'localkv.v1')")
        connection.commit()
    with pytest.raises(LocalStoreError, match=r"localkv\.v1.*localkv\.v2"):
        inspect_file(path)


async def test_a_directory_is_rejected(tmp_path, driver):
    """`inspect_file` is given a store's directory instead of its database file. The error says to
    pass `localkv.sqlite` or `localqueue.sqlite`.
    """
    await fill(tmp_path, driver)
    with pytest.raises(LocalStoreError, match=r"localkv\.sqlite or localqueue\.sqlite"):
        inspect_file(tmp_path)


async def test_an_orphaned_page_is_reported(tmp_path):
    """A store's file contains a database page that no table refers to. `inspect_file` reports that
    the file is not intact, and lists at least one problem.
    """
    async with LocalKv(tmp_path) as kv:
        await asyncio.gather(*(kv.put(f"k:{n:03}", b"x" * 100) for n in range(300)))
    path = tmp_path / "localkv.sqlite"
    with contextlib.closing(sqlite3.connect(path)) as connection:
        connection.execute("CREATE TABLE lost (a)")
        connection.execute("PRAGMA writable_schema=ON")
        connection.execute("DELETE FROM sqlite_master WHERE name = 'lost'")
        connection.commit()
    found = inspect_file(path)
    assert not found.intact
    assert found.problems
    json.dumps(found.fields())
