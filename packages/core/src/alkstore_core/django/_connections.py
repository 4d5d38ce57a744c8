"""Manage Django's per-thread database connections around a worker's jobs."""

from __future__ import annotations

import contextlib
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any, ClassVar, Final

from asgiref.sync import SyncToAsync, ThreadSensitiveContext
from django.db import close_old_connections, connections, reset_queries
from django.db.backends.signals import connection_created

from alkstore_core.support.native_threads import AROUND_CALL

if TYPE_CHECKING:
    from collections.abc import Generator

    from alkstore_core.worker import CallNext

_JOB: Final[ContextVar[object]] = ContextVar("alkstore_django_job")


@contextlib.contextmanager
def managing_connections() -> Generator[None]:
    """Make jobs that start in the block close stale Django connections before and after they run.

    Workers use this context manager. The test helper `drain` does not.
    """
    token = AROUND_CALL.set(_plain_call)
    try:
        yield
    finally:
        AROUND_CALL.reset(token)


def in_worker() -> bool:
    """Return whether the current job runs in a worker, rather than in the test helper `drain`."""
    return AROUND_CALL.get() is _plain_call


@contextlib.contextmanager
def _plain_call() -> Generator[None]:
    """Close the thread's stale connections before and after a job, as Django does for a request."""
    reset_queries()
    close_old_connections()
    try:
        yield
    finally:
        close_old_connections()


async def job_middleware(_: object, call_next: CallNext) -> object:
    """Give each job's async ORM calls their own thread, as ASGI does for a request."""
    if not in_worker():
        return await call_next()
    # Set the context variable directly. `async with ThreadSensitiveContext()` would wait for its
    # thread on exit, even after the job has timed out.
    context = ThreadSensitiveContext()
    thread = SyncToAsync.thread_sensitive_context.set(context)
    job = _JOB.set(_ReuseCheck.start_job())
    try:
        return await call_next()
    finally:
        _JOB.reset(job)
        SyncToAsync.thread_sensitive_context.reset(thread)
        if executor := SyncToAsync.context_to_thread_executor.pop(context, None):
            executor.submit(connections.close_all)
            executor.shutdown(wait=False)


def check_reused_connections() -> None:
    """From now on, check each connection when a new job first uses it, and replace it if dead."""
    connection_created.connect(_connected)


def _connected(connection: Any, **_: object) -> None:
    if connection.vendor != "sqlite":
        connection.close_if_health_check_failed = _ReuseCheck(connection)


class _ReuseCheck:
    """Extends Django's health check, to replace a dead connection when a new job first uses it.

    Django calls this before each query and transaction. A job can use threads that the worker does
    not manage, through `asyncio.to_thread` or a thread pool. A connection may only be used by its
    own thread, so this check is the only place where those threads' dead connections can be
    replaced.
    """

    _latest_job: ClassVar[object] = None

    def __init__(self, connection: Any) -> None:
        self._django = connection
        self._raw = connection.connection
        self._job = self._current_job()

    @classmethod
    def start_job(cls) -> object:
        cls._latest_job = job = object()
        return job

    def _current_job(self) -> object:
        # Most thread pools do not copy context variables, so `_JOB` is unset in their threads.
        # Assume that such a thread works for the job that started most recently.
        return _JOB.get(self._latest_job)

    def __call__(self) -> None:
        django, job = self._django, self._current_job()
        # Replacing a connection inside a transaction would commit only part of its work.
        idle = django.connection is self._raw and django.autocommit and not django.in_atomic_block
        if idle and job is not self._job:
            self._job = job
            django.health_check_done = True
            if not django.is_usable():
                django.close()
        type(django).close_if_health_check_failed(django)
