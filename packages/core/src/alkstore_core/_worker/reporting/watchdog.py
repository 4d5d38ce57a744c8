"""Log which job is blocking a worker's event loop, from a separate thread."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import logging
import threading
from typing import TYPE_CHECKING, Final

from alkstore_core._attempts.stacks import shown, thread_frames
from alkstore_core.support.logs import LOOP_LOGGER, job_event
from alkstore_core.support.native_threads import is_patched

if TYPE_CHECKING:
    from collections.abc import Generator
    from types import FrameType

    from alkstore_core._worker.state import Run

CHECK_S: Final = 1.0
BLOCKED_CHECKS: Final = 5
"""The loop counts as blocked after it has missed this many checks.

Counting checks instead of seconds keeps a suspended process from seeming blocked.
"""

_log = logging.getLogger(LOOP_LOGGER)
_watchdogs: dict[asyncio.AbstractEventLoop, _Watchdog] = {}


@contextlib.contextmanager
def watching(runs: set[Run]) -> Generator[None]:
    """Watch a worker's jobs during the block. The workers of one event loop share a thread."""
    loop = asyncio.get_running_loop()
    watchdog = _watchdogs[loop] = _watchdogs.get(loop) or _Watchdog(loop)
    watchdog.workers[id(runs)] = runs, contextvars.copy_context()
    try:
        yield
    finally:
        del watchdog.workers[id(runs)]
        if not watchdog.workers:
            _watchdogs.pop(loop).stop()


class _Watchdog:
    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.workers: dict[int, tuple[set[Run], contextvars.Context]] = {}
        """Each worker's jobs, and its context variables, which name its shard in log lines."""
        self._loop, self._watched = loop, threading.get_ident()
        self._stopped = threading.Event()
        self._thread = threading.Thread(target=self._run, name="alkstore-watchdog", daemon=True)
        # A greenlet would be blocked together with the loop.
        if not is_patched():
            with contextlib.suppress(RuntimeError):  # The process may have no thread to spare.
                self._thread.start()

    def stop(self) -> None:
        self._stopped.set()
        if self._thread.is_alive():
            self._thread.join(CHECK_S)

    def _run(self) -> None:
        answered, missed, is_reported = threading.Event(), 0, False
        answered.set()
        while not self._stopped.wait(CHECK_S):
            if not answered.is_set():
                missed += 1
                is_reported = is_reported or (missed >= BLOCKED_CHECKS and self._find_job())
            elif any(runs for runs, _ in self.workers.copy().values()):
                missed, is_reported = 0, False
                answered.clear()
                try:
                    self._loop.call_soon_threadsafe(answered.set)
                except RuntimeError:  # The loop was closed without stopping its workers.
                    return

    def _find_job(self) -> bool:
        """Report the job whose code the loop is running, and return whether there is one."""
        frames = thread_frames(self._watched)
        for runs, context in self.workers.copy().values():
            for run in runs.copy():
                if (task := run.task) is not None and run.sources.is_in(task, frames):
                    context.run(_report, run, frames)
                    return True
        return False


def _report(run: Run, frames: list[FrameType]) -> None:
    stack = [f"{file}:{line} in {function}" for file, line, function, _ in shown(frames, "")]
    _log.warning(
        "%s: job %d is blocking the event loop, which stops all other async jobs; "
        "make it a plain function, or move the blocking call into asyncio.to_thread:\n%s",
        *(run.route.executor.label, run.job.id, "\n".join(stack)),
        extra=job_event("job.blocking", run.job, stack=stack),
    )
