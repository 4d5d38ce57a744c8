"""The worker's side of supervision.

A child and its supervisor share a socket that carries one JSON object per line. The supervisor
sends the settings, then an empty line if running jobs are to be cancelled. The child sends
`process.Report` fields. Each side reads the other's death as the end of the stream.
"""

from __future__ import annotations

import asyncio
import contextlib
import faulthandler
import importlib
import json
import logging
import signal
import socket
import sys
import threading
import time
from typing import TYPE_CHECKING, Final

import psutil

from alkstore_core._supervisor.activity import POLL_S
from alkstore_core._supervisor.process import FORWARDED, ORPHAN_S
from alkstore_core._supervisor.settings import Settings
from alkstore_core.stop import StopToken
from alkstore_core.support.os_signals import on_signals
from alkstore_core.worker._logs import event

if TYPE_CHECKING:
    from alkstore_core._supervisor.activity import Activity

HEARTBEAT_S: Final = 1.0

_log = logging.getLogger("alkstore_core.worker.supervisor")


class Child:
    """This process's connection to its supervisor. Create it before importing the App."""

    def __init__(self, descriptor: int) -> None:
        self.stop, self.abort = StopToken(), StopToken()
        self._handlers = contextlib.ExitStack()
        self._socket = socket.socket(fileno=descriptor)
        self._socket.set_inheritable(False)
        # Unbuffered, so that a later line stays in the socket for `_listen`.
        with self._socket.makefile("rb", buffering=0) as lines:
            start = json.loads(lines.readline())
        self.settings = Settings(**start["settings"])
        sys.path[:], sys.argv[:] = start["path"], start["argv"]
        if sys.stderr is not None:
            faulthandler.enable()
        for number in FORWARDED:
            signal.signal(number, lambda *_: None)
        # This process group is in the background, but must be able to log to a terminal.
        signal.signal(signal.SIGTTOU, signal.SIG_IGN)
        threading.Thread(target=self._listen, name="alkstore-supervisor", daemon=True).start()
        if start["django"]:
            importlib.import_module("django").setup()

    def handle_signals(self) -> None:
        """Stop on SIGTERM and SIGINT for the rest of this process's life.

        A repeated signal does not force shutdown, because systemd signals children directly too.
        """
        self._handlers.enter_context(on_signals(lambda _: self.stop.stop()))

    def report(self, **fields: object) -> None:
        """Update the supervisor's `Report` on this process."""
        with contextlib.suppress(OSError):
            self._socket.sendall(json.dumps(fields).encode() + b"\n")

    async def monitor(self, activity: Activity) -> None:
        """Send heartbeats, and drain and stop this process when it has to be replaced."""
        unused = activity.budget.left
        reported: list[tuple[str, int, float]] = []
        retiring = stopping = False
        beat_at = 0.0
        while True:
            if (stuck := activity.stuck()) != reported:
                self.report(stuck=(reported := stuck))
            if self.stop.stopped and not stopping:
                self.report(stopping=(stopping := True))
            # A limit below the memory of a fresh process must not prevent all progress.
            worked = activity.budget.left < unused or any(c.live for c in activity.consumers)
            if worked and not (retiring or stopping) and (reason := self._limit(activity)):
                retiring, activity.budget.left = True, 0
                extra = event("process.retiring", reason=reason)
                _log.info("%s; replacing this process after its other jobs", reason, extra=extra)
            # The grace period does not apply: a longer job would be restarted forever.
            if (retiring or stopping) and activity.held() == len(stuck):
                self.stop.stop()
                if stuck and not any(consumer.live for consumer in activity.consumers):
                    self.abort.stop()
            if time.monotonic() >= beat_at:
                beat_at = time.monotonic() + HEARTBEAT_S
                # A frozen supervisor must not block the jobs. One byte cannot be sent in part.
                with contextlib.suppress(OSError):
                    self._socket.send(b"\n", socket.MSG_DONTWAIT)
            await asyncio.sleep(POLL_S)

    def _limit(self, activity: Activity) -> str | None:
        for queue, job_id, timeout in activity.stuck():
            return f"job {job_id} of {queue!r} is still running after its {timeout:g} s timeout"
        if not activity.budget.left:
            return f"reached --max-jobs {self.settings.max_jobs}"
        limit = self.settings.max_memory
        if limit is not None and (used := psutil.Process().memory_info().rss) > limit:
            return f"{used >> 20} MiB in use exceeds --max-memory"
        return None

    def _listen(self) -> None:
        with contextlib.suppress(OSError):
            while self._socket.recv(1):
                self.stop.stop()
                self.abort.stop()
        self.stop.stop()
        _log.error("the supervisor has died; shutting down", extra=event("process.orphaned"))
        # Leave time to release jobs before the guard kills this process.
        time.sleep(ORPHAN_S / 3)
        self.abort.stop()
