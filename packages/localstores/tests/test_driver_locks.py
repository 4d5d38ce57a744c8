"""File locks keep sqlite3 and Turso from having the same file open at the same time."""

import concurrent.futures
import contextlib
import fcntl
import os

import pytest
from conftest import Refused

from alkstore_localstores import LocalKv, LocalStoreError
from alkstore_localstores._storage.files import StoreFile
from alkstore_localstores._storage.formats import QUEUE
from alkstore_localstores._storage.guard import Guard, _lock, is_live, is_locked
from alkstore_localstores._storage.holders import refuse_live

# File locking does not depend on the Python version.
pytestmark = [pytest.mark.slow, pytest.mark.preloaded("localstores")]

DRIVERS = ("sqlite3", "turso")
INSERT = "INSERT INTO kv VALUES (?, CAST('v' AS BLOB), NULL, 'v')"


@pytest.fixture
def path(tmp_path):
    """The key-value store's file."""
    return tmp_path / "localkv.sqlite"


def opened(spawn, *arguments):
    """Start a child process, and have it open its file."""
    actor = spawn("actor.py", *arguments)
    actor.do("open")
    return actor


@pytest.mark.parametrize("ends", ["stop", "kill"])
@pytest.mark.parametrize("other", ["ours", "raw"])
@pytest.mark.repeat_on("ours-stop|raw-kill")
def test_sqlite_cannot_open_a_file_that_turso_has_open(tmp_path, path, spawn, other, ends):
    """While another process has a store's file open with Turso, opening it with the sqlite3 driver
    fails. Once the Turso process exits or is killed, the sqlite3 driver opens the file and reads
    what Turso committed.
    """
    turso = opened(spawn, "kv", "turso", tmp_path)
    turso.do("put", "k", "before")
    if other == "raw":
        turso.stop()
        turso = opened(spawn, "turso-multi", path)
    ours = spawn("actor.py", "kv", "sqlite3", tmp_path)
    with pytest.raises(Refused, match=r"BINDING_SETUP_FAILED.*Turso.*driver=.turso"):
        ours.do("open")
    if other == "ours":
        turso.do("put", "late", "committed")
    else:
        turso.do("sql", "INSERT INTO kv VALUES ('late', CAST('committed' AS BLOB), NULL, 'v')")
    getattr(turso, ends)()
    ours.do("open")
    assert ours.do("get", "k") == "before"
    assert ours.do("get", "late") == "committed"
    ours.stop()


@pytest.mark.parametrize("ends", ["stop", "kill"])
@pytest.mark.parametrize("other", ["ours", "raw"])
@pytest.mark.repeat_on("ours-stop|raw-kill")
def test_turso_cannot_open_a_file_that_sqlite_has_open(tmp_path, path, spawn, other, ends):
    """While another process has a store's file open with the sqlite3 driver, opening it with Turso
    fails. Once the sqlite3 process exits or is killed, Turso opens the file and reads that
    process's last commit.
    """
    ours = opened(spawn, "kv", "sqlite3", tmp_path)
    ours.do("put", "k", "before")
    arguments = ("turso-multi", path) if other == "raw" else ("kv", "turso", tmp_path)
    turso = spawn("actor.py", *arguments)
    with pytest.raises(Refused):
        turso.do("open")
    ours.do("put", "late", "committed")
    getattr(ours, ends)()
    turso.do("open")
    if other == "raw":
        assert turso.do("sql", "SELECT value FROM kv WHERE key = 'late'") == [["committed"]]
    else:
        assert turso.do("get", "late") == "committed"
    turso.stop()


@pytest.mark.parametrize(
    "names", [("real", "link"), pytest.param(("link", "real"), marks=pytest.mark.repeat)]
)
@pytest.mark.parametrize("order", [("sqlite3", "turso"), ("turso", "sqlite3")])
def test_drivers_exclude_each_other_through_a_symlink(tmp_path, spawn, names, order):
    """One process has a store's file open, and a second tries to open it with the other driver
    (sqlite3 or Turso). One of the two reaches the file through a symlink. The second process is
    still rejected until the first exits, and then reads what the first wrote.
    """
    (tmp_path / "link").mkdir()
    (tmp_path / "link" / "localkv.sqlite").symlink_to(tmp_path / "real" / "localkv.sqlite")
    made = opened(spawn, "kv", "sqlite3", tmp_path / "real")
    made.do("put", "k", "before")
    made.stop()
    first, second = (
        spawn("actor.py", "kv", driver, tmp_path / name)
        for driver, name in zip(order, names, strict=True)
    )
    first.do("open")
    with pytest.raises(Refused, match="BINDING_SETUP_FAILED"):
        second.do("open")
    first.do("put", "late", "committed")
    first.stop()
    second.do("open")
    assert [second.do("get", key) for key in ("k", "late")] == ["before", "committed"]
    second.stop()
    assert [path.name for path in (tmp_path / "link").iterdir()] == ["localkv.sqlite"]


def test_rejected_turso_opens_lose_no_rows(tmp_path, path, spawn):
    """One process writes 20 rows to a store with the sqlite3 driver. Before each write, another
    process tries to open the file with Turso and is rejected. After the writer exits, Turso opens
    the file and finds all 20 rows.
    """
    ours = opened(spawn, "kv", "sqlite3", tmp_path)
    turso = spawn("actor.py", "turso-multi", path)
    for number in range(20):
        with pytest.raises(Refused):
            turso.do("open")
        ours.do("put", f"k{number}", "v")
    ours.stop()
    turso.do("open")
    assert turso.do("sql", "SELECT count(*) FROM kv") == [[20]]


def test_turso_is_rejected_until_the_last_sqlite_store_ends(tmp_path, path, spawn):
    """Two processes have the same store open with the sqlite3 driver. A third process can open the
    file with Turso only after both of them have ended.
    """
    first, second = (opened(spawn, "kv", "sqlite3", tmp_path) for _ in range(2))
    turso = spawn("actor.py", "turso-multi", path)
    for ends in (first.stop, second.kill):
        with pytest.raises(Refused):
            turso.do("open")
        ends()
    turso.do("open")


def test_single_process_turso_excludes_both_drivers(tmp_path, path, spawn, driver):
    """Another process has a store's file open with Turso in single-process mode. `LocalKv.open`
    raises BINDING_SETUP_FAILED with either driver (sqlite3 or Turso), and succeeds once that
    process is killed.
    """
    opened(spawn, "kv", driver, tmp_path).stop()
    turso = opened(spawn, "turso-single", path)
    ours = spawn("actor.py", "kv", driver, tmp_path)
    with pytest.raises(Refused, match="BINDING_SETUP_FAILED"):
        ours.do("open")
    turso.do("sql", "INSERT INTO kv VALUES ('k', x'41', NULL, 'v')")
    turso.kill()
    ours.do("open")
    assert ours.do("get", "k") == "A"


@pytest.mark.timeout(300)
def test_racing_opens_on_mixed_drivers_lose_no_rows(tmp_path, path, spawn):
    """Twelve processes, some using the sqlite3 driver and some Turso, repeatedly race to open one
    store and write a key. Some of these attempts may be rejected. In the end, the store has exactly
    the keys whose writes succeeded.
    """
    opened(spawn, "kv", "turso", tmp_path).kill()
    ours = [spawn("actor.py", "kv", DRIVERS[n % 2], tmp_path) for n in range(9)]
    turso = [spawn("actor.py", "turso-locking", path) for _ in range(3)]
    kept = []
    for turn in range(25):
        names = [f"k:{turn}:{number}" for number in range(len(ours) + len(turso))]
        for actor, name in zip(ours + turso, names, strict=True):
            put = ("put", name, "v") if actor in ours else ("sql", INSERT, name)
            for order in (("open",), put, ("close",)):
                actor.order(*order)
        with concurrent.futures.ThreadPoolExecutor(len(names)) as pool:
            done = pool.map(_was_put, ours + turso)
            kept += [name for name, was_put in zip(names, done, strict=True) if was_put]
    for driver in DRIVERS:
        reader = opened(spawn, "kv", driver, tmp_path)
        assert sorted(kept) == sorted(reader.do("page", "k:", 10_000))
        reader.stop()
    assert len(kept) >= 25


def _was_put(actor) -> bool:
    """Read the replies to open, put and close, and return whether the put succeeded."""
    outcomes = []
    for _ in range(3):
        try:
            actor.answer()
        except Refused as error:
            outcomes.append(str(error))
        else:
            outcomes.append(None)
    is_open, is_put, _ = outcomes
    # A rejected open has the code BINDING_SETUP_FAILED, and every open store's put succeeds.
    assert is_open is None or "LocalStoreError" not in is_open or "BINDING_SETUP" in is_open
    assert (is_open is None) == (is_put is None), outcomes
    return is_put is None


def test_the_lock_file_exists_until_the_last_guard_is_released(tmp_path):
    """A `Guard` keeps Turso out of a database by locking its `-tshm` file. With two guards on one
    database, that file stays locked after the first is released, and is deleted after the second
    is.
    """
    database = str(tmp_path / "db")
    shared = tmp_path / "db-tshm"
    shared.write_bytes(b"x" * 4096)
    first = Guard(database, 1)
    assert shared.stat().st_size == 0
    second = Guard(database, 1)
    first.release()
    first.release()
    assert is_locked(str(shared))
    assert not is_live(database)
    second.release()
    assert not shared.exists()


def test_a_guard_waits_for_a_write_lock_until_its_timeout(tmp_path):
    """A `Guard` keeps the Turso driver out of a database by locking the database's `-tshm` file.
    While someone else holds a write lock on that file, creating a `Guard` waits. It succeeds if the
    write lock is released in time, and otherwise raises an error that names the file.
    """
    database = str(tmp_path / "db")
    descriptor = os.open(f"{database}-tshm", os.O_RDWR | os.O_CREAT)
    try:
        os.ftruncate(descriptor, 4096)
        assert _lock(descriptor, fcntl.F_WRLCK)
        assert not is_live(database)
        with pytest.raises(LocalStoreError, match=r"db-tshm within 0\.05 s"):
            Guard(database, 0.05)
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            waiting = pool.submit(Guard, database, 30)
            with pytest.raises(TimeoutError):
                waiting.result(0.05)
            _lock(descriptor, fcntl.F_UNLCK)
            waiting.result(30).release()
    finally:
        os.close(descriptor)


def test_a_guard_recreates_a_lock_file_deleted_while_opening(tmp_path, monkeypatch):
    """A `Guard` keeps Turso out of a database by locking its `-tshm` file. If that file is deleted
    just after the guard opens it, the guard creates a new one and locks that.
    """
    database = str(tmp_path / "db")
    unlinked = []
    real = os.open

    def open_then_lose(path, *arguments):
        descriptor = real(path, *arguments)
        if not unlinked:
            unlinked.append(path)
            os.unlink(path)  # noqa: PTH108 - as the guard does
        return descriptor

    monkeypatch.setattr("alkstore_localstores._storage.guard.os.open", open_then_lose)
    held = Guard(database, 1)
    assert is_locked(f"{database}-tshm")
    held.release()


@pytest.mark.parametrize("engine", ["turso-single", "turso-multi"])
async def test_a_queue_on_sqlite_keeps_turso_out(tmp_path, spawn, engine):
    """While a queue's file is open with the sqlite3 driver, another process cannot open it with
    Turso, in single-process or multi-process mode. Once the queue is closed, Turso can open the
    file.
    """
    turso = spawn("actor.py", engine, tmp_path / "localqueue.sqlite")
    async with StoreFile(tmp_path, QUEUE):
        with pytest.raises(Refused):
            turso.do("open")
    turso.do("open")
    assert turso.do("sql", "SELECT count(*) FROM messages") == [[0]]


@pytest.mark.parametrize("engine", ["sqlite", "turso-single"])
async def test_a_queue_on_turso_keeps_others_out(tmp_path, spawn, engine):
    """While a queue's file is open with the Turso driver, another process cannot read it with
    sqlite3 or Turso. Once the queue is closed, that process can read the file.
    """
    other = spawn("actor.py", engine, tmp_path / "localqueue.sqlite")
    async with StoreFile(tmp_path, QUEUE, driver="turso"):
        # SQLite finds out with its first statement only.
        with contextlib.suppress(Refused):
            other.do("open")
        with pytest.raises(Refused):
            other.do("sql", "SELECT count(*) FROM messages")
    other.do("open")
    assert other.do("sql", "SELECT count(*) FROM messages") == [[0]]


@pytest.mark.parametrize("engine", ["sqlite", "turso-single", "turso-multi"])
async def test_a_queue_on_turso_rejects_a_file_in_use(tmp_path, spawn, engine):
    """The Turso driver cannot open a queue's file while another process has the file open."""
    async with StoreFile(tmp_path, QUEUE, driver="turso"):
        pass
    other = spawn("actor.py", engine, tmp_path / "localqueue.sqlite")
    other.do("open")
    other.do("sql", "SELECT count(*) FROM messages")
    with pytest.raises(LocalStoreError) as caught:
        await StoreFile(tmp_path, QUEUE, driver="turso").open()
    assert caught.value.code == "BINDING_SETUP_FAILED"
    other.kill()
    async with StoreFile(tmp_path, QUEUE, driver="turso"):
        pass


async def test_a_symlinked_lock_file_is_not_truncated(tmp_path, driver):
    """A store's `-tshm` lock file has been replaced with a symlink to an unrelated file. Trying to
    open the store and write to it does not erase the contents of that unrelated file.
    """
    other = tmp_path / "other"
    other.write_bytes(b"precious")
    (tmp_path / "kv").mkdir()
    (tmp_path / "kv" / "localkv.sqlite-tshm").symlink_to(other)
    with contextlib.suppress(LocalStoreError):
        async with LocalKv(tmp_path / "kv", driver=driver) as kv:
            await kv.put("k", b"v")
    assert other.read_bytes().startswith(b"precious")


async def test_an_unreadable_lock_file_is_an_error(tmp_path, path, driver):
    """A store's `-tshm` lock file cannot be read, because it is a symlink to itself. `LocalKv.open`
    raises LOCAL_FILESYSTEM_ERROR instead of assuming that no other process uses the store.
    """
    async with LocalKv(tmp_path, driver=driver):
        pass
    lock = tmp_path / "localkv.sqlite-tshm"
    lock.unlink(missing_ok=True)
    lock.symlink_to(lock)
    for ask in (is_locked, is_live):
        with pytest.raises(OSError, match="symbolic links"):
            ask(str(lock).removesuffix("-tshm" if ask is is_live else ""))
    with pytest.raises(LocalStoreError, match=r"cannot check whether .* is in use") as caught:
        refuse_live(str(path))
    assert caught.value.code == "LOCAL_FILESYSTEM_ERROR"
    with pytest.raises(LocalStoreError) as caught:
        await LocalKv(tmp_path, driver=driver).open()
    assert caught.value.code == "LOCAL_FILESYSTEM_ERROR"
    lock.unlink()
    async with LocalKv(tmp_path, driver=driver):
        pass


@pytest.mark.parametrize("suffix", ["-tshm", "-shm"])
def test_a_fifo_as_lock_file_does_not_block(path, suffix):
    """A database's `-shm` or `-tshm` lock file is in fact a named pipe, and opening a pipe can
    block forever. The checks for whether the database is in use (`is_locked` and `is_live`) both
    return False without blocking.
    """
    os.mkfifo(f"{path}{suffix}")
    assert not is_locked(f"{path}{suffix}")
    assert not is_live(str(path))
