"""Enqueue in a synchronous caller's own thread, which saves four thread switches.

The job is inserted by one autocommit statement without RETURNING. SQLite locks, writes and commits
within a single C call, so neither an interruption nor a signal handler can find the lock held.
Whenever a call would have to wait, it is left to the writer thread and its group commit.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import sqlite3
import threading
import time
from typing import TYPE_CHECKING, Final

from attrs import Factory, define

from alkstore_core import DatabaseError
from alkstore_core.spi import Topic
from alkstore_core.sql.drivers.compile import drive
from alkstore_core.sql.drivers.dbapi import Fault
from alkstore_core.sql.drivers.faults import commit_failed, refused
from alkstore_core.sql.op import Result
from alkstore_core.sql.ops import queues
from alkstore_sqlite._connections import judge

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_core.hub import Hub
    from alkstore_core.jobspec import JobSpec
    from alkstore_core.sql.drivers.compile import Compiler, Request
    from alkstore_core.sql.drivers.group_commit import Runner
    from alkstore_core.sql.drivers.sqlite_wal import Checkpointer
    from alkstore_sqlite._connections import FileIdentity

CONTENDED_SECONDS: Final = 0.05
"""How long calls go to the writer thread after one of them met another writer."""

_CLOSE_SECONDS: Final = 1.0


@functools.cache
def _without_returning(sql: str) -> str:
    return sql.rpartition(" RETURNING ")[0]


@define(eq=False)
class DirectWriter:
    """A connection for one calling thread at a time, opened on first use."""

    _identity: FileIdentity
    _connect: Callable[[], sqlite3.Connection]
    _compiler: Compiler
    _runner: Runner
    _checkpointer: Checkpointer
    _signals: Hub
    _loop: asyncio.AbstractEventLoop = Factory(asyncio.get_running_loop)
    _lock: threading.Lock = Factory(threading.Lock)
    _connection: sqlite3.Connection | None = None
    _contended_until: float = 0.0
    _closed: bool = False

    def available(self) -> bool:
        """Return whether an insert could start now without delaying another writer."""
        now = time.monotonic()
        if self._lock.locked() or not self._runner.idle:
            self._contended_until = now + CONTENDED_SECONDS
            return False
        return not (
            now < self._contended_until
            or self._runner.streak.pause(now)
            or self._checkpointer.peek()
        )

    def insert_job(self, queue: str, payload: bytes, spec: JobSpec) -> int | None:
        """Commit a job and return its id, or write nothing and return `None`.

        Raises:
            DatabaseError: the insert or its commit failed.

        """
        try:
            with self._lock:
                job_id = None if self._closed else self._insert(queue, payload, spec)
        finally:
            if self._closed:
                with self._lock:
                    self._disconnect()
        if job_id is None:
            self._contended_until = time.monotonic() + CONTENDED_SECONDS
        elif (topic := Topic("queue", queue)) in self._signals.topics:
            # If an interruption skips this, the watcher reports the commit.
            with contextlib.suppress(RuntimeError):
                self._loop.call_soon_threadsafe(self._signals.fire, topic)
        return job_id

    def close(self) -> None:
        """Wait for an insert in progress, then close. Called by the writer thread."""
        self._closed = True
        # Bounded, because a signal handler may close the store in the middle of an insert.
        if self._lock.acquire(timeout=_CLOSE_SECONDS):
            self._disconnect()
            self._lock.release()

    def _insert(self, queue: str, payload: bytes, spec: JobSpec) -> int | None:
        self._identity.check()
        try:
            connection = self._connection = self._connection or self._connect()
        except (sqlite3.Error, DatabaseError):
            return None

        def execute(request: Request) -> Result:
            cursor = connection.execute(_without_returning(request.sql), request.arguments)
            return Result([(cursor.lastrowid,)] * cursor.rowcount, cursor.rowcount)

        arguments = (queue, (payload,), spec)
        steps = self._compiler.requests(queues.insert_jobs, arguments, lambda: int(time.time()))
        began = time.monotonic()
        try:
            (job_id,) = drive(steps, execute)
        except sqlite3.Error as error:
            fault = judge(error)
            if fault is Fault.BUSY:
                return None
            if fault is Fault.STATEMENT:
                raise refused(self._identity.path, error) from error
            self._disconnect()
            raise commit_failed(self._identity.path, error) from error
        self._runner.streak.take(began)
        self._runner.streak.give(time.monotonic())
        return job_id

    def _disconnect(self) -> None:
        connection, self._connection = self._connection, None
        if connection is not None:
            with contextlib.suppress(sqlite3.Error):
                connection.close()
