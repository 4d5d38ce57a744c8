"""`JobInterrupted` never leaves a lock of `logging` held. This runs on every supported Python."""

import contextlib
import itertools
import logging
import sys
import threading
import time

import pytest

from alkstore_core._execution.interruption import Interrupter
from alkstore_core.worker import JobInterrupted


@pytest.fixture
def log(tmp_path):
    """Provide a logger that writes to a file, and check that the record factory is restored."""
    factory, logger = logging.getLogRecordFactory(), logging.Logger("rows")  # noqa: LOG001
    with contextlib.closing(logging.FileHandler(tmp_path / "log")) as handler:
        logger.addHandler(handler)
        yield logger
    wait_for(lambda: logging.getLogRecordFactory() is factory)


def wait_for(condition):
    """Wait for another thread to make a condition true."""
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.001)


def is_free(lock):
    """Return whether this thread can take a lock."""
    if taken := lock.acquire(timeout=20):
        lock.release()
    return taken


@contextlib.contextmanager
def running(function):
    """Run a function in a thread that outlives it. Yield its interrupter, thread and errors."""
    interrupter, errors, over = Interrupter(), [], threading.Event()

    def serve():
        try:
            interrupter.call(function)
        except JobInterrupted as error:
            errors.append(error)
        over.wait()

    thread = threading.Thread(target=serve, daemon=True)
    thread.start()
    try:
        yield interrupter, thread, errors
    finally:
        over.set()


@pytest.mark.parametrize("logs_again", [True, False])
def test_a_thread_blocked_in_a_log_call_is_interrupted_after_that_call(log, logs_again):
    """A job's thread is waiting inside a log call for a `logging` handler's lock, when alkstore is
    asked to interrupt the thread. `JobInterrupted` is raised in the thread only after the log
    message has been written, and the lock is not left held.
    """
    (handler,), waiting = log.handlers, threading.Event()
    handler.addFilter(lambda _: waiting.set() or True)

    def work():
        log.warning("first")
        while True:
            if logs_again:
                log.warning("again")

    with contextlib.ExitStack() as stack:
        with handler.lock:
            interrupter, thread, errors = stack.enter_context(running(work))
            assert waiting.wait(60)
            wait_for(
                lambda: sys._current_frames()[thread.ident].f_code.co_name in {"acquire", "handle"}
            )
            assert interrupter.interrupt()
        wait_for(lambda: errors)
        assert is_free(handler.lock)
    with open(handler.baseFilename) as lines:  # noqa: PTH123
        assert list(lines) == ["first\n"]


@pytest.mark.parametrize("hashes", [0, 50])
def test_a_function_that_keeps_logging_is_interrupted_once(log, hashes):
    """A thread is interrupted while its function logs in an endless loop. The function gets
    `JobInterrupted` exactly once, so its `finally` block can log and finish. The lock that
    `logging` takes for each message is not left held.
    """
    for _ in range(20):
        rows, cleaning, checked = [], threading.Event(), threading.Event()

        def work(rows=rows, cleaning=cleaning, checked=checked):
            try:
                for row in itertools.count():
                    sum(hash(str(each)) for each in range(hashes))
                    log.warning("row %d", row)
                    rows.append(row)
            finally:
                log.warning("cleaning up")
                cleaning.set()
                checked.wait()

        with running(work) as (interrupter, _, errors):
            wait_for(lambda rows=rows: rows)
            interrupter.interrupt()
            assert cleaning.wait(60)
            assert is_free(log.handlers[0].lock)
            checked.set()
            wait_for(lambda errors=errors: errors)
            assert errors[0].__context__ is None
