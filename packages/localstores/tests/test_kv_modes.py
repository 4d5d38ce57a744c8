"""`LocalKv` in single-process mode, and checkpoints on the sqlite3 driver."""

import asyncio
import sqlite3
import sys

import pytest

from alkstore_core.sql.drivers import sqlite_wal as _sqlite_wal
from alkstore_localstores import LocalKv, LocalStoreError


@pytest.mark.parametrize("driver", ["sqlite3", "turso"])
async def test_both_modes_use_one_format(tmp_path, driver):
    """A store is opened alternately with `multiprocess=True` and `multiprocess=False`, and gets one
    more entry each time. Each mode sees the entries that the other wrote.
    """
    for count, multiprocess in enumerate((True, False, True, False), 1):
        async with LocalKv(tmp_path, driver=driver, multiprocess=multiprocess) as kv:
            await kv.put(f"k{count}", b"v")
            assert count == await kv.len()


@pytest.mark.parametrize("multiprocess", [True, False])
async def test_turso_modes_never_share_a_file(tmp_path, multiprocess):
    """A store is open on Turso with `multiprocess=True` or `False`. Opening the same file with the
    opposite setting raises an error.
    """
    async with LocalKv(tmp_path, driver="turso", multiprocess=multiprocess):
        with pytest.raises(LocalStoreError, match="single-process"):
            await LocalKv(tmp_path, driver="turso", multiprocess=not multiprocess).open()


@pytest.mark.slow
async def test_single_process_turso_excludes_other_processes(tmp_path):
    """While Turso has a file open with `multiprocess=False`, another process cannot write to it."""
    async with LocalKv(tmp_path, driver="turso", multiprocess=False) as kv:
        child = await asyncio.create_subprocess_exec(
            *(sys.executable, "-m", "alkstore_localstores.cli", "kv", "put", "k", "v"),
            *("--driver", "turso", "--data-dir", tmp_path),
            stderr=asyncio.subprocess.PIPE,
        )
        assert b"BINDING_SETUP_FAILED" in (await child.communicate())[1]
        assert 0 == await kv.len()


async def test_the_store_keeps_its_write_ahead_log_small(tmp_path, monkeypatch):
    """On SQLite 3.40, `LocalKv` empties its write-ahead log itself whenever the log reaches a size
    limit. With that limit set to 100 KB, 600 KB of values are written. The log is then smaller than
    200 KB.
    """
    monkeypatch.setattr(sqlite3, "sqlite_version_info", (3, 40, 1))
    monkeypatch.setattr(_sqlite_wal, "CHECKPOINT_BYTES", 100_000)
    monkeypatch.setattr(_sqlite_wal, "_CHECK_SECONDS", 0)
    async with LocalKv(tmp_path) as kv:
        for n in range(30):
            await kv.put(f"k{n}", bytes(20_000))
        assert (tmp_path / "localkv.sqlite-wal").stat().st_size < 200_000
        assert 30 == await kv.len()
