"""A store whose file is mounted into a container without its directory."""

import sys

import pytest

from alkstore_core.sql.drivers import sqlite_mounts
from alkstore_localstores import LocalKv


@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX file names")
async def test_opening_a_mounted_file_logs_an_error(tmp_path, driver, monkeypatch, caplog):
    """The store says to mount the directory, and still works."""
    async with LocalKv(tmp_path, driver=driver) as kv:
        await kv.put("a", b"1")
    assert not caplog.text
    file = min(
        (each for each in tmp_path.rglob("*") if each.is_file() and each.stat().st_size), key=str
    )
    monkeypatch.setattr(sqlite_mounts, "MOUNTS", table := tmp_path / "mountinfo")
    table.write_text(f"7 1 8:1 /a {file.resolve()} rw - ext4 /dev/a rw\n")
    async with LocalKv(tmp_path, driver=driver) as kv:
        assert await kv.get("a")
    assert caplog.text.count("mount the directory") == 1
