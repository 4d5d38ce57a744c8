"""An idle watcher sleeps until the log is written to, and works without that hint too."""

import asyncio
import sys
import threading

import pytest

from alkstore_sqlite import SqliteStore, _log_monitor


@pytest.mark.skipif(sys.platform != "linux", reason="inotify exists only on Linux")
def test_write_ends_an_idle_sleep(tmp_path, monkeypatch):
    """The thread that watches a database for commits calls `LogMonitor.sleep` between polls. While
    the database is idle, that call keeps sleeping past the poll interval. It returns when SQLite's
    write-ahead log file is written to.
    """
    monkeypatch.setattr(_log_monitor, "COMMIT_SECONDS", 0)
    monkeypatch.setattr(_log_monitor, "IDLE_SECONDS", 60)
    log = tmp_path / "db-wal"
    log.touch()
    monitor = _log_monitor.LogMonitor(str(tmp_path / "db"), 1e-9)
    monitor.sleep()
    sleeper = threading.Thread(target=monitor.sleep, daemon=True)
    sleeper.start()
    sleeper.join(0.1)
    assert sleeper.is_alive()

    log.write_bytes(b"frame")
    sleeper.join(10)
    assert not sleeper.is_alive()
    monitor.close()


@pytest.mark.parametrize("events", ["delivered", "unavailable", "lost"])
async def test_idle_listener_is_woken(path, tmp_path, monkeypatch, events):
    """A store normally learns of writes to its file from inotify, and falls back on polling. An
    idle listener gets a notification from a second store in each of three cases: inotify works,
    inotify is unavailable, or inotify silently delivers no events.
    """
    watch, unrelated = _log_monitor._watch, tmp_path / "unrelated"
    if events == "lost":
        unrelated.touch()
    if events != "delivered":
        monkeypatch.setattr(_log_monitor, "_watch", lambda _: watch(str(unrelated)))
    monkeypatch.setattr(_log_monitor, "COMMIT_SECONDS", 0.01)
    async with SqliteStore(path) as store, SqliteStore(path) as other, store.listen("x") as wakes:
        await asyncio.sleep(0.1)
        await other.notify("x")
        assert "x" == (await asyncio.wait_for(wakes.recv(), 10)).channel
