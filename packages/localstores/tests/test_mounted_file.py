"""A store whose file is mounted into a container without its directory."""

import sys

import pytest

from alkstore_core.sql.drivers import sqlite_mounts
from alkstore_localstores import LocalKv, LocalStoreError


@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX file names")
async def test_opening_a_mounted_file_fails(tmp_path, driver, monkeypatch):
    """The store refuses to open, and says to mount the directory."""
    async with LocalKv(tmp_path, driver=driver) as kv:
        await kv.put("a", b"1")
    file = min(
        (each for each in tmp_path.rglob("*") if each.is_file() and each.stat().st_size), key=str
    )
    monkeypatch.setattr(sqlite_mounts, "MOUNTS", table := tmp_path / "mountinfo")
    table.write_text(f"7 1 8:1 /a {file.resolve()} rw - ext4 /dev/a rw\n")
    with pytest.raises(LocalStoreError, match="mount the directory") as refusal:
        await LocalKv(tmp_path, driver=driver).open()
    assert refusal.value.code == "BINDING_SETUP_FAILED"
