"""Decide who waits for an unavailable database, and for how long."""

from __future__ import annotations

import contextlib
import contextvars
import math
import signal
import threading
import time
import traceback
from typing import TYPE_CHECKING, Any, Final, TypeVar

from billiard.pool import SIG_SOFT_TIMEOUT, soft_timeout_sighandler  # type: ignore[import-untyped]
from celery import current_app, version_info
from celery.exceptions import SoftTimeLimitExceeded, WorkerTerminate
from celery.platforms import EX_FAILURE

from alkstore_celery._background import log
from alkstore_core.extensions import outage_log

if TYPE_CHECKING:
    from collections.abc import Callable, Generator

T = TypeVar("T")

PAUSE_S: Final = 1.0

BLOCKED_S: Final = 600
"""Seconds of waiting if the task's own transaction may be what the call is waiting for.

That transaction can hold SQLite's write lock, or a pooler's last connection.
"""

_is_consumer = contextvars.ContextVar("is_consumer", default=False)
_cold_shutdown = threading.Event()


def note_consumer(**_: object) -> None:
    """Handle `worker_ready`, which Celery sends from the thread that consumes messages."""
    _is_consumer.set(True)


def watch_shutdown(worker: Any) -> None:
    """End all waits when a cold shutdown has passed its soft timeout.

    Celery sets its own flag too late: its signal handler first stores the states of the cancelled
    tasks, and waits for the pool.
    """
    if version_info < (5, 5):
        return  # It has no soft shutdown, and sets the flag at once.
    wait_for_tasks = worker.wait_for_soft_shutdown

    def wait_then_give_up() -> None:
        wait_for_tasks()
        _cold_shutdown.set()

    worker.wait_for_soft_shutdown = wait_then_give_up


def timeout(*, for_results: bool, is_sqlite: bool, in_transaction: bool) -> float:
    """Return how many seconds the caller waits for the database. 0 means Celery's usual retries."""
    task = _worker_task()
    if task is None:
        # The consumer stores the results of tasks that were revoked, killed or lost.
        return math.inf if for_results and _is_consumer.get() else 0
    if not _is_running(task):
        return BLOCKED_S if is_sqlite else math.inf
    if is_sqlite:
        return 0
    if not in_transaction:
        return math.inf
    return 0 if for_results else BLOCKED_S


def wait(
    function: Callable[[], T], outage: type[Exception], seconds: Callable[[], float], url: str
) -> T:
    """Call a function until it stops raising `outage`, for at most `seconds()`.

    The threads that wait for the database at `url` share their warnings.

    Raises:
        WorkerTerminate: A cold shutdown has begun. Celery would record any ordinary exception as
            the task's failure.

    """
    deadline = 0.0
    with outage_log(url, log, "waiting for the database") as report:
        while True:
            try:
                if deadline:
                    time.sleep(PAUSE_S)
                with _no_soft_limit_after_task():
                    return function()
            except SoftTimeLimitExceeded:
                if (task := _worker_task()) is None or _is_running(task):
                    raise
            except outage as error:
                deadline = deadline or time.monotonic() + seconds()
                if time.monotonic() >= deadline:
                    raise
                if is_terminating():
                    log.error("the worker stops without waiting for the database: %s", error)
                    raise WorkerTerminate(EX_FAILURE) from error
                report(error)


@contextlib.contextmanager
def _no_soft_limit_after_task() -> Generator[None]:
    """Ignore the soft time limit of a task that has returned.

    It would interrupt a send that may still commit, and the next try would send the message twice.
    """
    task = _worker_task()
    if (
        task is None
        or threading.current_thread() is not threading.main_thread()
        or SIG_SOFT_TIMEOUT is None
        or signal.getsignal(SIG_SOFT_TIMEOUT) is not soft_timeout_sighandler
        or _is_running(task)
    ):
        yield
        return
    try:
        signal.signal(SIG_SOFT_TIMEOUT, lambda *_: None)
        yield
    finally:
        signal.signal(SIG_SOFT_TIMEOUT, soft_timeout_sighandler)


def is_terminating() -> bool:
    """Return whether a cold shutdown has ended this process's waits."""
    from celery.worker import state  # noqa: PLC0415 - only workers need it.

    # The flag holds an exit code, which can be 0.
    flag = state.should_terminate
    return _cold_shutdown.is_set() or (flag is not None and flag is not False)


def _worker_task() -> Any:
    task = current_app.current_worker_task
    return None if task is None or task.request.is_eager else task


def _is_running(task: Any) -> bool:
    """Return whether the call comes from a task's own code, and not from Celery after it.

    We inspect the stack because Celery sends no signal between a task's return and the sending of
    its callbacks.
    """
    own = {getattr(function, "__code__", None) for function in (task.run, type(task).__call__)}
    return any(frame.f_code in own for frame, _ in traceback.walk_stack(None))
