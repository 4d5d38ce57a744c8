"""File errors: a deleted, locked or read-only file, a full disk, and a fork."""

import contextlib
import os
import sqlite3
import subprocess
import sys

import pytest
from conftest import Refused

from alkstore_localstores import LocalKv, LocalStoreError
from alkstore_localstores._storage import files

pytestmark = pytest.mark.preloaded("localstores")


@pytest.mark.parametrize("how", ["delete", "replace"])
async def test_a_deleted_or_replaced_file_is_an_error(tmp_path, driver, how):
    """While a `LocalKv` is open, its database file is removed or replaced by another file. `put`
    and `get` raise an error that says "deleted or replaced", and do not recreate a missing file.
    """
    async with LocalKv(tmp_path, driver=driver) as kv:
        await kv.put("k", b"v")
        path = tmp_path / "localkv.sqlite"
        path.rename(tmp_path / "elsewhere")
        if how == "replace":
            path.write_bytes(b"")
        for call in (kv.put("k", b"w"), kv.get("k")):
            with pytest.raises(LocalStoreError, match="deleted or replaced") as caught:
                await call
            assert caught.value.code == "KV_OPERATION_FAILED"
    assert path.exists() == (how == "replace")


async def test_a_write_times_out_on_a_held_lock(tmp_path, monkeypatch):
    """Another connection holds the write lock on a store's database file. `LocalKv.put` times out
    with a retryable error, while `get` still works. Once the lock is released, `put` succeeds.
    """
    monkeypatch.setattr(files, "BUSY_SECONDS", 0.2)
    async with LocalKv(tmp_path) as kv:
        await kv.put("k", b"v")
        with contextlib.closing(
            sqlite3.connect(tmp_path / "localkv.sqlite", isolation_level=None)
        ) as other:
            other.execute("BEGIN IMMEDIATE")
            with pytest.raises(LocalStoreError, match=r"locked.*0\.2 s; nothing") as caught:
                await kv.put("k", b"w")
            assert (caught.value.code, caught.value.retryable) == ("KV_OPERATION_FAILED", True)
            assert (await kv.get("k")).value == b"v"
            other.execute("ROLLBACK")
        assert await kv.put("k", b"w") is True


@pytest.mark.slow
def test_a_full_disk_loses_no_successful_put(tmp_path, driver, spawn):
    """A process puts entries into a store until the disk is full and `put` fails. Once there is
    space again, a new `put` succeeds. The process is then killed, and the reopened store has every
    entry whose `put` succeeded.
    """
    actor = spawn("actor.py", "kv", driver, tmp_path)
    actor.do("open")
    actor.do("put", "first", "v")
    actor.do("limit_files", 300_000)
    kept = []
    with contextlib.suppress(Refused):
        for number in range(100):
            actor.do("put", f"k:{number:03}", "x" * 20_000)
            kept.append(f"k:{number:03}")
    assert 0 < len(kept) < 100
    with pytest.raises(Refused, match="KV_OPERATION_FAILED"):
        actor.do("put", "k:more", "x" * 20_000)
    assert actor.do("get", "first") == "v"
    actor.do("limit_files", None)
    assert actor.do("put", "last", "v") is True
    assert actor.do("page", "k:", 200)[: len(kept)] == kept
    actor.kill()
    again = spawn("actor.py", "kv", driver, tmp_path)
    again.do("open")
    assert again.do("get", "last") == "v"
    assert again.do("page", "k:", 200)[: len(kept)] == kept


@pytest.mark.slow
def test_open_on_a_full_disk_leaves_no_partial_file(tmp_path, driver, spawn):
    """The disk has no space for a new store's database file. `LocalKv.open` raises
    LOCAL_FILESYSTEM_ERROR, and leaves the store's directory empty.
    """
    actor = spawn("actor.py", "kv", driver, tmp_path / "kv")
    actor.do("limit_files", 8192)
    with pytest.raises(Refused, match="LOCAL_FILESYSTEM_ERROR"):
        actor.do("open")
    assert list((tmp_path / "kv").iterdir()) == []
    actor.do("limit_files", None)
    actor.do("open")
    assert actor.do("put", "k", "v") is True


@pytest.mark.slow
def test_a_read_only_file_is_refused(tmp_path, driver, spawn, snapshot):
    """A store's database file is read-only. `LocalKv.open` raises an error and changes nothing.
    Once the file is made writable, `open` succeeds.
    """
    ours = spawn("actor.py", "kv", driver, tmp_path)
    ours.do("open")
    ours.do("put", "k", "v")
    ours.stop()
    path = tmp_path / "localkv.sqlite"
    for suffix in ("-wal", "-tshm"):
        (tmp_path / f"localkv.sqlite{suffix}").unlink(missing_ok=True)
    path.chmod(0o444)
    before = snapshot(tmp_path)
    actor = spawn("actor.py", "kv", driver, tmp_path)
    actor.do("obey_file_modes")
    with pytest.raises(Refused, match=r"BINDING_SETUP_FAILED.*read-only"):
        actor.do("open")
    assert before == snapshot(tmp_path)
    path.chmod(0o644)
    actor.do("open")
    assert actor.do("get", "k") == "v"


@pytest.mark.slow
def test_a_read_only_directory_is_refused(tmp_path, driver, spawn):
    """A new store's directory is read-only. `LocalKv.open` raises LOCAL_FILESYSTEM_ERROR and
    creates no file.
    """
    home = tmp_path / "kv"
    home.mkdir()
    home.chmod(0o555)
    actor = spawn("actor.py", "kv", driver, home)
    actor.do("obey_file_modes")
    with pytest.raises(Refused, match="LOCAL_FILESYSTEM_ERROR"):
        actor.do("open")
    home.chmod(0o755)
    assert list(home.iterdir()) == []
    actor.do("open")


FORKS = """
import asyncio, os, sys
from alkstore_localstores import LocalKv, LocalStoreError
from alkstore_localstores._storage.formats import KV
from alkstore_localstores._storage.opening import Opener
def child(driver, path):
    try:
        Opener(path, KV, driver).connect()
    except LocalStoreError as error:
        return 7 if "forked" in str(error) else 8
    return 9
async def main(driver, directory):
    async with LocalKv(directory, driver=driver) as kv:
        await kv.put("k", b"v")
        pid = os.fork()
        if not pid:
            os._exit(child(driver, directory + "/localkv.sqlite"))
        status = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
        await kv.put("k", b"w")
    async with LocalKv(directory, driver=driver) as kv:
        assert (await kv.get("k")).value == b"w"
    return status
sys.exit(asyncio.run(main(*sys.argv[1:])))
"""


@pytest.mark.slow
def test_a_forked_child_cannot_open_its_parents_file(tmp_path, driver):
    """A process has a store open, and forks. The child gets an error when it tries to open the same
    database file, and the parent's store keeps working.
    """
    done = subprocess.run(
        [sys.executable, "-c", FORKS, driver, tmp_path],
        check=False,
        capture_output=True,
        text=True,
        timeout=60,
        env=os.environ,
    )
    assert done.returncode == 7, done.stderr
