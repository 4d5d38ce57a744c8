"""Real threads that run only while the event loop waits for them, so that they never race."""

import contextvars
import operator
import threading
from _thread import allocate_lock

_local = threading.local()


def current():
    """Return the calling `Thread`, or `None` in any other thread."""
    return getattr(_local, "thread", None)


class Thread:
    """Runs a function, and hands control back to the loop whenever the function blocks."""

    def __init__(self, loop, function):
        self.loop = loop
        self.is_finished = self._is_aborted = False
        self._context = contextvars.copy_context()
        self._resumed, self._blocked = allocate_lock(), allocate_lock()
        self._resumed.acquire()
        self._blocked.acquire()
        arguments = (contextvars.copy_context(), [function])
        threading.Thread(target=self._main, args=arguments, daemon=True).start()
        self.wake()

    def _main(self, context, function):
        _local.thread = self
        self._resumed.acquire()
        try:
            if not self._is_aborted:
                context.run(function.pop())
        finally:
            self.is_finished = True
            self._blocked.release()

    def wake(self):
        """Let the thread continue in the loop's next iteration."""
        self.loop.call_soon(self._resume, context=self._context)

    def _resume(self):
        if not self.is_finished:
            self._resumed.release()
            self._blocked.acquire()

    def block(self):
        """Run the loop until it resumes this thread."""
        if not self._is_aborted:
            # No bytecode runs between the two calls, so `JobInterrupted` cannot arrive there.
            list(map(operator.call, (self._blocked.release, self._resumed.acquire)))
        if self._is_aborted:
            raise SystemExit

    def sleep(self, seconds):
        """Block for virtual seconds."""
        self.loop.call_later(seconds, self._resume, context=self._context)
        self.block()

    def abort(self):
        """End the thread after the simulation."""
        self._is_aborted = True
        self._resume()


class Latch:
    """Replaces a lock on which a `Thread` waits for the loop. It ignores timeouts."""

    def __init__(self):
        self._is_held = False
        self._waiter = None

    def acquire(self, blocking=True, timeout=-1):  # noqa: ARG002
        if self._is_held and not blocking:
            return False
        while self._is_held:
            self._waiter = current()
            self._waiter.block()
        self._is_held = True
        return True

    def release(self):
        waiter, self._waiter, self._is_held = self._waiter, None, False
        if waiter is not None:
            waiter.wake()


def new_lock():
    """Return a lock to wait on: a `Latch` in a simulated thread, and otherwise a real one."""
    return allocate_lock() if current() is None else Latch()
