"""Other code in a store's process opens and closes its files, as a backup does."""

import fcntl
import subprocess
import sys
from pathlib import Path

import pytest

from alkstore_localstores import LocalKv, LocalStoreError
from alkstore_localstores._storage import files

VISIT = """
import sqlite3, sys
connection = sqlite3.connect(sys.argv[1])
connection.execute("PRAGMA schema_version").fetchall()
connection.close()
"""


def visit(log):
    """Open and close a log's database in another process."""
    subprocess.run([sys.executable, "-S", "-c", VISIT, str(log).removesuffix("-wal")], check=True)


def copy_files(directory: Path):
    """Read each file, which drops this process's POSIX locks on it. Return the log's path."""
    for file in directory.iterdir():
        file.read_bytes()
    return next(directory.glob("*-wal"))


@pytest.mark.skipif(sys.platform != "linux", reason="needs open file description locks")
async def test_the_stores_locks_survive_a_copy(tmp_path, monkeypatch):
    """Another process does not delete the log, and a write waits for the lock on that log."""
    monkeypatch.setattr(files, "BUSY_SECONDS", 0.1)
    async with LocalKv(tmp_path) as kv:
        visit(log := copy_files(tmp_path))
        with log.open("rb") as other_writer:
            fcntl.flock(other_writer, fcntl.LOCK_EX | fcntl.LOCK_NB)
            with pytest.raises(LocalStoreError, match="stayed locked"):
                await kv.put("a", b"1")
    assert not log.exists()
