"""An idle watcher sleeps until the log is written to, and works without that hint too."""

import asyncio
import sys
import threading

import pytest

from alkstore_sqlite import SqliteStore, _log_monitor


@pytest.mark.skipif(sys.platform != "linux", reason="inotify exists only on Linux")
def test_write_ends_an_idle_sleep(tmp_path, monkeypatch):
    """While nothing writes to the database, `LogMonitor.sleep` keeps sleeping beyond the poll
    interval. It returns when the write-ahead log is written to.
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
    """A store uses inotify to learn of writes to its file. An idle listener gets another store's
    notification when inotify works, and also when it is unavailable or its events never arrive.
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
