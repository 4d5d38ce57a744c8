"""Opening a store: creating its file, adopting a database, and rejecting unusable files."""

import asyncio
import contextlib
import errno
import os
import random
import shutil
import sqlite3
import sys

import pytest

from alkstore_localstores import LocalKv, LocalStoreError
from alkstore_localstores._storage.files import StoreFile
from alkstore_localstores._storage.formats import KV, QUEUE
from alkstore_localstores._storage.opening import make_directory
from alkstore_localstores.owner._state import OwnerLock, StateDirectory
from alkstore_localstores.owner._tokens import Tokens

META = "CREATE TABLE meta (key TEXT PRIMARY KEY, value TEXT NOT NULL)"
TABLE = (
    "CREATE TABLE kv (key TEXT PRIMARY KEY, value BLOB NOT NULL, expires_at INTEGER, "
    "version TEXT NOT NULL)"
)
HUNDRED_ROWS = (
    "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 100) "
    "INSERT INTO kv SELECT 'k' || i, randomblob(1000), NULL, 'v' FROM n"
)


def make(path, *statements) -> None:
    """Create a database by running statements, and close it."""
    path.parent.mkdir(parents=True, exist_ok=True)
    with contextlib.closing(sqlite3.connect(path, isolation_level=None)) as connection:
        for statement in statements:
            connection.execute(statement).fetchall()


def marked(marker) -> tuple[str, ...]:
    """Return the statements that give a database a format marker."""
    return META, f"INSERT INTO meta VALUES ('format', {marker!r})"


@pytest.fixture
def home(tmp_path):
    """An existing, empty data directory."""
    home = tmp_path / "kv"
    home.mkdir()
    return home


@pytest.fixture
def path(home):
    """The path of the key-value file, which does not exist yet."""
    return home / "localkv.sqlite"


@pytest.fixture
def refuses(home, driver, snapshot):
    """A function that checks that `open` raises an error code and changes no file."""

    async def check(code="BINDING_SETUP_FAILED", *, match=None):
        before = snapshot(home)
        with pytest.raises(LocalStoreError, match=match) as caught:
            await LocalKv(home, driver=driver).open()
        assert code == caught.value.code
        assert before == snapshot(home)
        return caught.value

    return check


async def test_open_creates_the_directory_and_file(tmp_path, driver):
    """`LocalKv` is opened on a directory that does not exist. It creates the directory and its
    parents, and in it a SQLite file in WAL mode that records the format `localkv.v2`.
    """
    home = tmp_path / "a" / "b" / "c"
    async with LocalKv(home, driver=driver) as kv:
        assert str(home) == kv.data_dir
        await kv.put("k", b"v")
    with contextlib.closing(sqlite3.connect(home / "localkv.sqlite")) as connection:
        assert connection.execute("SELECT * FROM meta").fetchall() == [("format", "localkv.v2")]
        assert connection.execute("PRAGMA journal_mode").fetchall() == [("wal",)]
        assert connection.execute("PRAGMA auto_vacuum").fetchall() == [(0,)]
        assert connection.execute("PRAGMA encoding").fetchall() == [("UTF-8",)]
        assert connection.execute("SELECT key, value FROM kv").fetchall() == [("k", b"v")]


async def test_a_new_file_obeys_the_umask(tmp_path, driver):
    """With the umask 027, a new store's file has the mode 640."""
    before = os.umask(0o027)
    try:
        async with LocalKv(tmp_path, driver=driver):
            assert (tmp_path / "localkv.sqlite").stat().st_mode & 0o777 == 0o640
    finally:
        os.umask(before)


async def test_closing_a_store_leaves_only_its_database_file(home, path):
    """While a `LocalKv` is open with the sqlite3 driver, its directory contains a lock file beside
    the database file. After `close`, only the database file is left.
    """
    async with LocalKv(home) as kv:
        await kv.put("k", b"v")
        assert (home / "localkv.sqlite-tshm").stat().st_size == 0
    assert [path] == list(home.iterdir())


async def test_reopening_writes_nothing(home, path, driver):
    """Opening an existing store and reading from it leaves the file's bytes unchanged."""
    async with LocalKv(home, driver=driver) as kv:
        await kv.put("k", b"v")
    before = path.read_bytes()
    async with LocalKv(home, driver=driver) as kv:
        assert (await kv.get("k")).value == b"v"
    assert before == path.read_bytes()


@pytest.mark.parametrize("marker", ["localkv.v1", "localkv.v3", "localqueue.v1", "other", ""])
@pytest.mark.parametrize("mode", ["delete", "wal"])
async def test_another_format_is_refused(path, refuses, marker, mode):
    """A database's `meta` table records a format other than the supported `localkv.v2`.
    `LocalKv.open` raises an error that names both formats.
    """
    make(path, f"PRAGMA journal_mode={mode}", *marked(marker), "CREATE TABLE t (a)")
    error = await refuses()
    assert repr(marker) in error.message
    assert "'localkv.v2'" in error.message


@pytest.mark.parametrize("index", [True, False], ids=["with its index", "alone"])
async def test_another_format_in_the_wal_is_refused(home, path, refuses, index, tmp_path):
    """A database's unsupported format, `localkv.v1`, is recorded only in its write-ahead log and
    not yet in the main file. `LocalKv.open` still rejects the database, and does not delete the
    log.
    """
    make(tmp_path / "other" / "db", "PRAGMA journal_mode=wal")
    with contextlib.closing(
        sqlite3.connect(tmp_path / "other" / "db", isolation_level=None)
    ) as connection:
        for statement in marked("localkv.v1"):
            connection.execute(statement)
        for suffix in ("", "-wal", "-shm") if index else ("", "-wal"):
            shutil.copy(f"{tmp_path / 'other' / 'db'}{suffix}", f"{path}{suffix}")
    await refuses(match=r"localkv\.v1")
    names = {"localkv.sqlite", "localkv.sqlite-wal"} | ({"localkv.sqlite-shm"} if index else set())
    assert names == {entry.name for entry in home.iterdir()}


async def test_an_uncommitted_format_marker_is_ignored(path, refuses, tmp_path):
    """A database file records its format as `localkv.v1`, which is unsupported. A transaction
    changed that to the supported `localkv.v2`, but crashed before committing. `LocalKv.open`
    ignores the uncommitted change, and rejects the file as `localkv.v1`.
    """
    source = tmp_path / "db"
    make(source, *marked("localkv.v1"), "CREATE TABLE t (a)")
    with contextlib.closing(sqlite3.connect(source, isolation_level=None)) as connection:
        connection.execute("PRAGMA cache_size=1")
        connection.execute("BEGIN")
        connection.execute("UPDATE meta SET value = 'localkv.v2'")
        for _ in range(200):
            connection.execute("INSERT INTO t VALUES (zeroblob(4000))")
        shutil.copy(source, path)
        shutil.copy(f"{source}-journal", f"{path}-journal")
    assert b"localkv.v2" in path.read_bytes()
    await refuses(match=r"localkv\.v1")


async def test_open_rolls_back_a_hot_journal(home, path, driver, tmp_path):
    """A writer crashed in the middle of a transaction, leaving a half-changed database file and its
    rollback journal. `LocalKv.open` rolls the transaction back, so the store has only the committed
    entry.
    """
    source = tmp_path / "db"
    make(source, *marked("localkv.v2"), TABLE, "INSERT INTO kv VALUES ('k', x'01', NULL, 'v')")
    with contextlib.closing(sqlite3.connect(source, isolation_level=None)) as connection:
        connection.execute("PRAGMA cache_size=1")
        connection.execute("BEGIN")
        connection.execute("DELETE FROM kv")
        for number in range(200):
            connection.execute("INSERT INTO kv VALUES (?, zeroblob(4000), NULL, '')", (number,))
        shutil.copy(source, path)
        shutil.copy(f"{source}-journal", f"{path}-journal")
    async with LocalKv(home, driver=driver) as kv:
        assert await kv.keys() == ["k"]
        assert (await kv.get("k")).value == b"\x01"


async def test_garbage_is_refused(path, refuses):
    """A store's database file contains bytes that are not a SQLite database. `LocalKv.open` raises
    an error and leaves the file unchanged.
    """
    path.write_bytes(random.Random(1).randbytes(20_000))
    await refuses()
    path.write_bytes(b"hello")
    await refuses()


async def test_a_database_path_that_is_a_directory_or_named_pipe_is_refused(path, refuses):
    """A directory or a named pipe exists where a store's database file should be. `LocalKv.open`
    raises an error.
    """
    path.mkdir()
    await refuses(match="directory")
    path.rmdir()
    os.mkfifo(path)
    await refuses(match="regular")
    path.unlink()


@pytest.mark.parametrize("page", [0, 1, 2, 3, 4, 20])
async def test_a_damaged_page_is_refused(path, refuses, page):
    """Part of one page in a store's database file is overwritten with random bytes. `LocalKv.open`
    raises an error and leaves the file unchanged.
    """
    make(path, *marked("localkv.v2"), TABLE, HUNDRED_ROWS)
    content = bytearray(path.read_bytes())
    start = page * 4096 + (100 if page == 0 else 0)
    content[start : start + 512] = random.Random(page).randbytes(512)
    path.write_bytes(content)
    await refuses()


@pytest.mark.parametrize("size", [50, 100, 512, 4096, 5000, 12_288, 40_000])
async def test_a_truncated_file_is_refused(path, refuses, size):
    """A store's database file has been truncated, to one of several lengths. `LocalKv.open` raises
    an error and leaves the file unchanged.
    """
    make(path, *marked("localkv.v2"), TABLE, HUNDRED_ROWS)
    os.truncate(path, size)
    await refuses()


async def test_utf_16_is_refused(path, refuses):
    """A store's database file uses the UTF-16 text encoding. `LocalKv.open` raises an error,
    because one of the two supported drivers (Turso) cannot read such a file.
    """
    make(path, "PRAGMA encoding='UTF-16le'", *marked("localkv.v2"))
    await refuses(match="UTF-16le")


async def test_auto_vacuum_is_refused(path, refuses):
    """A store's database file has SQLite's `auto_vacuum` setting on. `LocalKv.open` raises an
    error, because one of the two supported drivers (Turso) cannot write to such a file.
    """
    make(path, "PRAGMA auto_vacuum=1", *marked("localkv.v2"))
    await refuses(match="auto_vacuum")


@pytest.mark.parametrize(
    "statements",
    [
        ["CREATE TABLE meta (a)"],
        ["CREATE TABLE meta (key TEXT, value TEXT, more TEXT)"],
        ["CREATE VIEW meta AS SELECT 'format' AS key, 'localkv.v2' AS value"],
        ["CREATE TABLE kv (a)"],
        [*marked("localkv.v2"), "CREATE TABLE kv (key TEXT PRIMARY KEY, value BLOB)"],
        [META, "INSERT INTO meta VALUES ('format', x'00')"],
    ],
)
async def test_a_conflicting_schema_is_refused(path, refuses, statements):
    """A database already has a table named `meta` or `kv`, but with other columns or contents than
    a key-value store needs. `LocalKv.open` raises an error.
    """
    make(path, *statements)
    await refuses()


@pytest.mark.parametrize(
    "statements",
    [
        [],
        ["CREATE TABLE mine (a)", "INSERT INTO mine VALUES (7)"],
        [META],
        [META, "INSERT INTO meta VALUES ('other', 'x')"],
        [*marked("localkv.v2")],
        ["PRAGMA page_size=1024", META],
    ],
)
async def test_a_database_without_a_format_is_adopted(home, path, driver, statements):
    """A store's database file is empty, or is a SQLite database that lacks the store's tables.
    `LocalKv.open` turns it into a working key-value store, and keeps any unrelated table.
    """
    if statements:
        make(path, *statements)
    else:
        path.touch()
    async with LocalKv(home, driver=driver) as kv:
        await kv.put("k", b"v")
    async with LocalKv(home, driver=driver) as kv:
        assert (await kv.get("k")).value == b"v"
    with contextlib.closing(sqlite3.connect(path)) as connection:
        marker = connection.execute("SELECT value FROM meta WHERE key = 'format'").fetchall()
        assert marker == [("localkv.v2",)]
        if "CREATE TABLE mine (a)" in statements:
            assert connection.execute("SELECT a FROM mine").fetchall() == [(7,)]


@pytest.mark.parametrize("there", [True, False], ids=["empty", "missing"])
async def test_a_wal_without_its_database_is_refused(home, path, refuses, there):
    """A store's database file is missing or empty, but its write-ahead log still exists and holds
    committed transactions. `LocalKv.open` raises an error, because opening the file would make
    SQLite delete that log.
    """
    make(path, "PRAGMA journal_mode=wal")
    with contextlib.closing(sqlite3.connect(path, isolation_level=None)) as connection:
        connection.execute("CREATE TABLE t (a)")
        shutil.copy(f"{path}-wal", home / "kept")
    path.unlink()
    (home / "kept").rename(f"{path}-wal")
    if there:
        path.touch()
    await refuses(match="-wal contains transactions")


async def test_a_data_dir_below_a_file_is_a_filesystem_error(tmp_path, driver, snapshot):
    """A store's data directory, or one of its parents, is in fact a regular file. `LocalKv.open`
    raises a LOCAL_FILESYSTEM_ERROR that is marked as retryable.
    """
    (tmp_path / "file").write_text("x")
    before = snapshot(tmp_path)
    for place in ("file", "file/below", "file/far/below"):
        with pytest.raises(LocalStoreError, match=str(tmp_path)) as caught:
            await LocalKv(tmp_path / place, driver=driver).open()
        assert (caught.value.code, caught.value.retryable) == ("LOCAL_FILESYSTEM_ERROR", True)
    assert before == snapshot(tmp_path)


@pytest.mark.parametrize("given", [None, 7, [], object()])
def test_a_data_dir_that_is_not_a_path_is_refused(given, driver):
    """`LocalKv` raises INVALID_INPUT for a data directory such as None or 7."""
    with pytest.raises(LocalStoreError) as caught:
        LocalKv(given, driver=driver)
    assert caught.value.code == "INVALID_INPUT"


def test_an_unknown_driver_is_refused(tmp_path):
    """`LocalKv(..., driver="postgres")` names a driver that does not exist. It raises an
    INVALID_INPUT error whose message lists the available drivers.
    """
    with pytest.raises(LocalStoreError, match="sqlite3") as caught:
        LocalKv(tmp_path, driver="postgres")
    assert caught.value.code == "INVALID_INPUT"


def test_a_driver_that_is_not_installed_is_refused(tmp_path, monkeypatch):
    """The Turso driver's package, pyturso, is not installed. `LocalKv(..., driver="turso")` raises
    an error that says to install `alkstore-localstores[turso]`.
    """
    monkeypatch.setitem(sys.modules, "turso", None)
    monkeypatch.delitem(sys.modules, "alkstore_localstores._storage.turso_driver", raising=False)
    with pytest.raises(LocalStoreError, match=r"alkstore-localstores\[turso\]") as caught:
        LocalKv(tmp_path, driver="turso")
    assert caught.value.code == "BINDING_SETUP_FAILED"


async def test_many_stores_of_one_process_may_open_at_once(tmp_path, driver):
    """Fifty `LocalKv` objects in one process are opened at the same time on one new directory. All
    of them open, and each can read an entry that one of them puts.
    """
    stores = [LocalKv(tmp_path / "kv", driver=driver) for _ in range(50)]
    await asyncio.gather(*(store.open() for store in stores))
    try:
        await stores[0].put("k", b"v")
        assert all([(await store.get("k")).value == b"v" for store in stores])
    finally:
        await asyncio.gather(*(store.close() for store in stores))


async def test_one_process_cannot_open_a_file_on_both_drivers(tmp_path):
    """A process has a store open with the sqlite3 driver, and opens the same file with Turso, or
    the other way round. The second `open` raises an error that names the driver already in use.
    """
    async with LocalKv(tmp_path, driver="sqlite3") as kv:
        await kv.put("k", b"v")
        with pytest.raises(LocalStoreError, match="sqlite3") as caught:
            await LocalKv(tmp_path, driver="turso").open()
        assert caught.value.code == "BINDING_SETUP_FAILED"
        assert (await kv.get("k")).value == b"v"
    async with LocalKv(tmp_path, driver="turso") as kv:
        assert (await kv.get("k")).value == b"v"
        with pytest.raises(LocalStoreError, match="turso"):
            await LocalKv(tmp_path, driver="sqlite3").open()
    async with LocalKv(tmp_path, driver="sqlite3") as kv:
        assert (await kv.get("k")).value == b"v"


async def test_a_store_object_can_be_reopened(tmp_path, driver):
    """`LocalKv.open` fails because the database file has an unsupported format, and that file is
    then deleted. The same `LocalKv` object can now be opened, written to and closed several times.
    Entries written each time are still there at the end.
    """
    kv = LocalKv(tmp_path, driver=driver)
    make(tmp_path / "localkv.sqlite", *marked("localkv.v1"))
    with pytest.raises(LocalStoreError):
        await kv.open()
    (tmp_path / "localkv.sqlite").unlink()
    for number in range(2):
        await kv.open()
        with pytest.raises(LocalStoreError, match="already open"):
            await kv.open()
        await kv.put(f"k{number}", b"v")
        await kv.close()
        await kv.close()
    async with kv:
        assert await kv.keys() == ["k0", "k1"]


async def test_a_kv_store_and_a_queue_can_share_a_directory(tmp_path, driver):
    """A key-value store and a queue can be open in one directory, each with its own file."""
    async with LocalKv(tmp_path, driver=driver), StoreFile(tmp_path, QUEUE, driver=driver):
        assert (tmp_path / "localkv.sqlite").exists()
        assert (tmp_path / "localqueue.sqlite").exists()


async def test_a_renamed_queue_file_is_refused(home, path, refuses, driver):
    """A queue's database file is renamed to `localkv.sqlite`, the file name of a key-value store.
    `LocalKv.open` raises an error that names the file's real format, `localqueue.v1`.
    """
    async with StoreFile(home, QUEUE, driver=driver):
        pass
    for entry in home.iterdir():
        entry.rename(str(entry).replace("localqueue", "localkv"))
    await refuses(match=r"localqueue\.v1")


async def test_a_symlinked_data_dir_is_followed(tmp_path, driver):
    """An entry is put into a store, which is then reopened through a symlink to its directory.
    `get` returns that entry.
    """
    async with LocalKv(tmp_path / "real", driver=driver) as kv:
        await kv.put("k", b"v")
    (tmp_path / "link").symlink_to(tmp_path / "real")
    async with LocalKv(tmp_path / "link", driver=driver) as kv:
        assert (await kv.get("k")).value == b"v"


@pytest.fixture
def no_links(monkeypatch):
    """Make `os.link` fail, as on a file system without hard links, and record its calls."""
    asked = []

    def link(source, _name):
        asked.append(source)
        raise OSError(errno.EPERM, "no links here")

    monkeypatch.setattr(os, "link", link)
    return asked


async def test_a_store_is_created_without_hard_links(home, path, driver, no_links):
    """`LocalKv` normally uses a hard link to put a newly created database file in place. On a file
    system without hard links, a store can still be created, written to and reopened.
    """
    async with LocalKv(home, driver=driver) as kv:
        await kv.put("k", b"v")
    assert no_links
    async with LocalKv(home, driver=driver) as kv:
        assert (await kv.get("k")).value == b"v"
    assert path.exists()


async def test_the_wal_is_checked_without_hard_links(path, refuses, tmp_path, no_links):
    """A database's unsupported format, `localkv.v1`, is recorded only in its write-ahead log.
    `LocalKv.open` normally reads such a log through a hard link, but this file system has no hard
    links. `open` still finds the format and rejects the database.
    """
    source = tmp_path / "other" / "db"
    make(source, "PRAGMA journal_mode=wal")
    with contextlib.closing(sqlite3.connect(source, isolation_level=None)) as connection:
        for statement in marked("localkv.v1"):
            connection.execute(statement)
        for suffix in ("", "-wal"):
            shutil.copy(f"{source}{suffix}", f"{path}{suffix}")
    await refuses(match=r"localkv\.v1")
    assert no_links


async def test_open_times_out_on_an_exclusive_lock(home, path, driver, monkeypatch, spawn):
    """Another process holds an exclusive SQLite lock on a store's file. `LocalKv.open` times out
    with BINDING_SETUP_FAILED, and succeeds once that process is killed.
    """
    monkeypatch.setattr("alkstore_localstores._storage.probe.BUSY_SECONDS", 0.2)
    monkeypatch.setattr("alkstore_localstores._storage.drivers.BUSY_SECONDS", 0.2)
    make(path, "PRAGMA journal_mode=wal", *marked("localkv.v2"), TABLE)
    other = spawn("actor.py", "sqlite", path)
    other.do("open")
    other.do("sql", "PRAGMA locking_mode=EXCLUSIVE")
    other.do("sql", "INSERT INTO kv VALUES ('k', x'41', NULL, 'v')")
    with pytest.raises(LocalStoreError) as caught:
        await LocalKv(home, driver=driver).open()
    assert caught.value.code == "BINDING_SETUP_FAILED"
    other.kill()
    async with LocalKv(home, driver=driver) as kv:
        assert (await kv.get("k")).value == b"A"


def test_formats_have_the_documented_markers_and_file_names():
    """A key-value store uses the file name `localkv.sqlite` and the format name `localkv.v2`. A
    queue uses `localqueue.sqlite` and `localqueue.v1`.
    """
    assert (KV.marker, KV.file) == ("localkv.v2", "localkv.sqlite")
    assert (QUEUE.marker, QUEUE.file) == ("localqueue.v1", "localqueue.sqlite")


async def test_the_directories_of_a_store_are_durable(tmp_path, driver, synced):
    """`LocalKv.open` has to create a store's directory and that directory's parent. It fsyncs the
    parent of each new directory, so that a power cut cannot lose them.
    """
    async with LocalKv(tmp_path / "a" / "b", driver=driver):
        assert synced[:2] == [tmp_path, tmp_path / "a"]
        synced.clear()
    async with LocalKv(tmp_path / "a" / "b", driver=driver):
        assert tmp_path not in synced


def test_the_directories_of_a_queue_server_are_durable(tmp_path, synced):
    """A queue server creates the directories for its state and for its bearer tokens. It fsyncs the
    parent of each new directory, so that a power cut loses none of them.
    """
    with OwnerLock(StateDirectory(tmp_path / "a" / "b")):
        assert synced == [tmp_path, tmp_path / "a"]
    synced.clear()
    tokens = tmp_path / "c" / "tokens"
    Tokens(tokens).issue("jobs")
    assert synced[:2] == [tmp_path, tmp_path / "c"]
    assert tokens.stat().st_mode & 0o777 == 0o700
    assert tokens.parent.stat().st_mode & 0o055


def test_a_concurrently_created_directory_is_synced(tmp_path, synced, monkeypatch):
    """Another process creates a directory just before `make_directory` tries to. `make_directory`
    succeeds, and still fsyncs the parent directory so that the new one survives a power cut.
    """
    mkdir = os.mkdir

    def late(path, mode) -> None:
        mkdir(path, mode)
        mkdir(path, mode)

    monkeypatch.setattr(os, "mkdir", late)
    make_directory(str(tmp_path / "a"))
    assert synced == [tmp_path]
    (tmp_path / "file").touch()
    with pytest.raises(FileExistsError):
        make_directory(str(tmp_path / "file"))


def test_revoke_syncs_even_if_the_token_file_is_gone(tmp_path, synced):
    """The file that holds a queue's bearer token has already been deleted when `Tokens.revoke` is
    called. `revoke` still fsyncs the file's directory, so that a power cut cannot bring the token
    back.
    """
    tokens = Tokens(tmp_path)
    tokens.issue("jobs")
    (tmp_path / "jobs").unlink()
    synced.clear()
    tokens.revoke("jobs")
    assert synced == [tmp_path]
    Tokens(tmp_path / "none").revoke("jobs")
