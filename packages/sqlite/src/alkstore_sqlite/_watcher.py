"""Poll the database file for other processes' commits.

`PRAGMA data_version` changes when another connection commits. While there are subscribers, a thread
polls it, and on a change queries which channels, streams and queues were affected. The connection
never opens a transaction, because `data_version` does not change inside one.
"""

from __future__ import annotations

import asyncio
import collections
import contextlib
import logging
import operator
import sqlite3
import threading
import time
from typing import TYPE_CHECKING

from attrs import Factory, define

from alkstore_core.sql.drivers.dbapi import Fault
from alkstore_core.sql.drivers.group_commit import resolve
from alkstore_sqlite._connections import classify, open_plain, retry_while_busy
from alkstore_sqlite._log_monitor import LogMonitor

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from alkstore_core.spi import Topic
    from alkstore_sqlite._connections import FileIdentity
    from alkstore_sqlite._probe import TableProbe, TopicSequence

IDENTITY_SECONDS = 0.1
"""Seconds between checks that the path still refers to the file that was opened."""

NAP_SECONDS = 0.05

AWAY_SECONDS = 1800.0
"""After a gap this long between polls, wake every topic, since notifications may have been missed.

Notification rows are kept for an hour of system time. That clock can jump forward, so the gap is
measured on both the system clock and the monotonic clock.
"""

logger = logging.getLogger("alkstore_sqlite")


@define(eq=False, repr=False, slots=False)
class Watcher:
    """A thread that polls for commits while any topic has subscribers, and otherwise sleeps.

    The thread starts with the first `watch`. `on_news` is called with the topics that changed, and
    `on_death` if the thread fails. Both run on the event loop that called `watch`.
    """

    _path: str
    _poll_interval: float
    _busy_timeout: float
    _probe: TableProbe
    _on_news: Callable[[Sequence[TopicSequence]], None]
    _on_death: Callable[[], None]
    _topics: dict[Topic, None] = Factory(dict)
    _topics_lock: threading.Lock = Factory(threading.Lock)
    _wanted: threading.Event = Factory(threading.Event)
    _thread: threading.Thread | None = None
    _ending: bool = False
    _asked: collections.deque[asyncio.Future[None]] = Factory(collections.deque)

    async def watch(self, identity: FileIdentity, topic: Topic) -> None:
        """Watch a topic. Every commit made after this call returns is reported.

        Raises:
            sqlite3.Error: the file cannot be opened.
            RuntimeError: no thread can be started.

        """
        with self._topics_lock:
            self._topics[topic] = None
        if self._thread is None:
            self._loop = asyncio.get_running_loop()
            self._identity = identity
            self._ending = False
            self._ended: asyncio.Future[None] = self._loop.create_future()
            thread = threading.Thread(target=self._serve, name="alkstore-watcher", daemon=True)
            thread.start()
            self._thread = thread
        elif self._wanted.is_set() and not self._asked:
            # The thread is already polling and has read its initial `data_version`, so it will
            # report every later commit. There is nothing to wait for.
            return
        awake: asyncio.Future[None] = self._loop.create_future()
        self._asked.append(awake)
        self._wanted.set()
        await awake

    def forget(self, topic: Topic) -> None:
        """Stop watching a topic. Without topics, the thread sleeps."""
        with self._topics_lock:
            self._topics.pop(topic, None)
        if not self._topics:
            self._wanted.clear()

    async def close(self) -> None:
        """End the thread. Idempotent."""
        thread, self._thread = self._thread, None
        if thread is None:
            return
        self._ending = True
        self._wanted.set()
        await asyncio.shield(self._ended)
        thread.join()

    # -- the thread -----------------------------------------------------------------------

    def _serve(self) -> None:
        failure: BaseException | None = None
        try:
            connection = retry_while_busy(lambda: open_plain(self._path), self._busy_timeout)
            self._monitor = LogMonitor(self._path, self._poll_interval)
            with contextlib.closing(connection), contextlib.closing(self._monitor):
                self._poll(connection)
        except BaseException as error:  # noqa: BLE001 - receivers must not wait for a dead thread
            failure = error
        self._post(self._end, failure)

    def _poll(self, connection: sqlite3.Connection) -> None:
        version: int | None = None
        next_identity_check = 0.0
        looked = _clocks()
        while not self._ending:
            if not self._wanted.is_set():
                self._wanted.wait()
                version = None
                continue
            try:
                if version is None:
                    looked = _clocks()
                    version = _data_version(connection)
                self._answer(None)
                self._nap()
                began = _clocks()
                found = _data_version(connection)
                if found != version:
                    news = self._probe(connection, self._watched)
                    if max(map(operator.sub, _clocks(), looked)) > AWAY_SECONDS:
                        news = [(topic, None) for topic in self._watched()]
                    version = found
                    self._monitor.committed()
                    if news:
                        self._post(self._on_news, news)
                looked = began
            except sqlite3.Error as error:
                # If the database was busy, `version` is unchanged and the next poll retries.
                if classify(error) is not Fault.BUSY:
                    raise
                self._nap()
            now = time.monotonic()
            if now >= next_identity_check:
                self._identity.check()
                next_identity_check = now + IDENTITY_SECONDS

    def _watched(self) -> Sequence[Topic]:
        with self._topics_lock:
            return tuple(self._topics)

    def _nap(self) -> None:
        """Sleep for the poll interval, in short steps so that `close` does not have to wait."""
        left = self._poll_interval
        if left <= NAP_SECONDS:
            self._monitor.sleep()
            return
        while left > 0 and not self._ending and not self._asked:
            time.sleep(min(left, NAP_SECONDS))
            left -= NAP_SECONDS

    def _answer(self, error: BaseException | None) -> None:
        while self._asked:
            self._post(resolve, self._asked.popleft(), error)

    def _post(self, function: Callable[..., None], *args: object) -> None:
        # If the loop is closed, nothing is waiting for the call.
        with contextlib.suppress(RuntimeError):
            self._loop.call_soon_threadsafe(function, *args)

    def _end(self, failure: BaseException | None) -> None:
        """Handle the thread's exit on the event loop. After a failure, close every receiver."""
        self._answer(failure)
        self._wanted.clear()
        resolve(self._ended, None)
        if failure is not None:
            self._thread = None
            logger.error(
                "alkstore: stopped watching %s for commits, closing its receivers: %s",
                self._path,
                failure,
            )
            self._on_death()


def _clocks() -> tuple[float, float]:
    """Return the monotonic time and the system time."""
    return time.monotonic(), time.time()


def _data_version(connection: sqlite3.Connection) -> int:
    (version,) = connection.execute("PRAGMA data_version").fetchone()
    return int(version)
