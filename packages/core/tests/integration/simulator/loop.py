"""An event loop in virtual time, on which all simulated processes run."""

import asyncio
import heapq
import itertools
from contextvars import Context, ContextVar

from .threads import Thread

PROCESS = ContextVar("process", default=None)
"""The simulated process to which a callback, task or thread belongs."""
IS_STAND_IN = ContextVar("is_stand_in", default=False)

EPOCH = 1_700_000_000
MAX_ITERATIONS = 400_000


def outside():
    """Return a context that belongs to no process, for work that goes on if the caller halts."""
    (context := Context()).run(PROCESS.set, None)
    return context


class StuckError(Exception):
    """The simulation makes no progress."""


class _Future(asyncio.Future):
    def __hash__(self):
        return self.number


class _Task(asyncio.Task):
    def __init__(self, coro, *, loop, **options):
        self.number = next(loop.numbers)
        # A task with a fresh context still belongs to the process that starts it.
        if (context := options.get("context")) is not None and PROCESS not in context:
            context.run(PROCESS.set, PROCESS.get())
        self.process = PROCESS.get() if context is None else context[PROCESS]
        self.is_stand_in = IS_STAND_IN.get() if context is None else context.get(IS_STAND_IN)
        super().__init__(coro, loop=loop, **options)

    def __hash__(self):
        return self.number


def _needs_loop(handle):
    """Return whether a callback belongs to a process's event loop, and not to a thread."""
    is_thread = isinstance(getattr(handle._callback, "__self__", None), Thread)
    return not (is_thread or handle._context.get(IS_STAND_IN))


class VirtualLoop(asyncio.BaseEventLoop):
    """Jumps to the next timer when nothing is ready, and holds back halted or blocked processes.

    Futures and tasks hash by their number, so that sets of them have a reproducible order.
    """

    def __init__(self):
        super().__init__()
        self.elapsed = 1000.0
        self.offset = EPOCH
        """What the wall clock is ahead of the monotonic clock. Changing it makes the clock jump."""
        self.iterations = 0
        self.numbers = itertools.count()
        self.threads = []
        self.set_task_factory(lambda loop, coro, **options: _Task(coro, loop=loop, **options))

    def time(self):
        """Return the monotonic time. No two calls return the same, so it also orders events."""
        self.elapsed += 1e-7
        return self.elapsed

    def wall(self):
        """Return the Unix time of the hosts and the database."""
        return self.elapsed + self.offset

    def now(self):
        """Serve as the real engine's clock."""
        return int(self.wall())

    def create_future(self):
        future = _Future(loop=self)
        future.number = next(self.numbers)
        return future

    def spawn(self, function):
        """Call a function in a thread that takes turns with the loop."""
        self.threads.append(Thread(self, function))

    def run_in_executor(self, _executor, function, *args):
        future = self.create_future()

        def run():
            try:
                finish, value = future.set_result, function(*args)
            except BaseException as error:  # noqa: BLE001 - raised by the future.
                finish, value = future.set_exception, error
            self.call_soon(lambda: future.done() or finish(value))

        self.spawn(run)
        return future

    def release(self, process):
        """Try the callbacks again that were held back, because a freeze or a block has ended."""
        self._ready.extend(process.backlog)
        process.backlog.clear()

    def _write_to_self(self):
        """Do nothing: the loop never blocks, so no thread has to wake it."""

    def _run_once(self):
        ready, timers = self._ready, self._scheduled
        self.iterations += 1
        if self.iterations > MAX_ITERATIONS or not (ready or timers):
            raise StuckError("a process is in a busy loop" if ready or timers else "deadlock")
        if not ready and not timers[0].cancelled():
            self.elapsed = max(self.elapsed, timers[0].when())
        while timers and (timers[0]._when <= self.elapsed or timers[0]._cancelled):
            ready.append(heapq.heappop(timers))
        for _ in range(len(ready)):
            handle = ready.popleft()
            if handle._cancelled:
                continue
            process = handle._context.get(PROCESS)
            if process and (process.is_halted or (process.is_blocked and _needs_loop(handle))):
                process.backlog.append(handle)
            else:
                handle._run()
