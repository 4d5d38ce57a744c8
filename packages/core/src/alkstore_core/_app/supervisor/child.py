"""The worker's side of supervision.

A child and its supervisor share a socket that carries one JSON object per line. The supervisor
sends the settings, and later the one-byte requests in `channels`. The child sends
`process.Report` fields. When either process dies, the other reads end-of-file.
Windows cannot signal a process, so there the supervisor also sends signal numbers, as single bytes.
"""

from __future__ import annotations

import asyncio
import contextlib
import importlib
import json
import logging
import sys
import time
from typing import TYPE_CHECKING, Final

import psutil

from alkstore_core._app.activity import POLL_S
from alkstore_core._app.supervisor.application import import_standard_modules
from alkstore_core._app.supervisor.channels import (
    ABORT,
    ASK_DEBUGGER,
    RETIRE,
    open_channel,
    start_listener,
)
from alkstore_core._app.supervisor.debuggers import is_debugged
from alkstore_core._app.supervisor.metrics import Exporter
from alkstore_core._app.supervisor.process import ORPHAN_S
from alkstore_core._app.supervisor.settings import Settings, sitecustomize
from alkstore_core._worker.reporting.setbacks import Setbacks
from alkstore_core.stop import StopToken
from alkstore_core.support.logs import event
from alkstore_core.support.platforms import DONT_WAIT, prepare_child, signal_main_thread

if TYPE_CHECKING:
    from alkstore_core._app.activity import Activity

HEARTBEAT_S: Final = 0.25

BLOCKED_S: Final = 30.0
"""How long a process with hung code waits for jobs that may themselves be waiting for that code."""

_log = logging.getLogger("alkstore_core.worker.supervisor")


class Child:
    """This process's connection to its supervisor. Create it before importing the App."""

    def __init__(self, descriptor: int) -> None:
        self.stop, self.abort = StopToken(), StopToken()
        self._is_replaced = False
        self._unblocked_at = time.monotonic()
        self._socket = open_channel(descriptor)
        # Read without buffering, so that any later line stays in the socket for `_listen` to read.
        with self._socket.makefile("rb", buffering=0) as lines:
            start = json.loads(lines.readline())
        self.settings = Settings(**start["settings"])
        self.expected: list[str] = start["expected"]
        """What the supervisor's copy of the App serves, if this one must serve it too."""
        import_standard_modules()
        sys.path[:], sys.argv[:] = start["path"], start["argv"]
        Setbacks.supervisor, Setbacks.serial = start.get("pid"), start.get("serial", 0)
        prepare_child()
        start_listener(self._listen)
        self.metrics = Exporter(*start["metrics"]) if start.get("metrics") else None
        if start["sitecustomize"] not in {None, sitecustomize()}:
            # A wrapper such as `opentelemetry-instrument` hides its module from subprocesses.
            sys.modules.pop("sitecustomize", None)
            importlib.import_module("sitecustomize")
        if start["django"]:
            importlib.import_module("django").setup()

    def report(self, **fields: object) -> None:
        """Send new values for some fields of the supervisor's `Report` about this process."""
        with contextlib.suppress(OSError):
            self._socket.sendall(json.dumps(fields).encode() + b"\n")

    async def monitor(self, activity: Activity) -> None:
        """Send heartbeats, and stop this process gracefully once it reaches a limit.

        The limits are `--max-jobs`, `--max-memory` and hung code.
        """
        unused = activity.budget.left
        reported: list[tuple[str, int, float, int]] = []
        retiring = stopping = has_hung = False
        beat_at = 0.0
        while True:
            if self.stop.stopped and not stopping:
                self.report(stopping=(stopping := True))
            if bool(hung := _hung(activity)) != has_hung:
                self.report(has_hung=(has_hung := not has_hung))
            is_finished = self._is_finished(activity, has_hung=has_hung)
            if not (retiring or stopping) and (
                reason := self._reason(activity, hung, unused, is_finished=is_finished)
            ):
                activity.budget.left = 0
                self.report(retiring=(retiring := True))
                extra = event("process.retiring", reason=reason)
                _log.info("%s; replacing this process after its other jobs", reason, extra=extra)
            # Wait for the running jobs to finish before stopping a process that is being replaced.
            # Stopping starts the grace period, so a job that takes longer than that period would be
            # interrupted at every replacement.
            may_stop = (retiring or stopping) and is_finished
            # Read this last, or a job that has only just become stuck would not be reported.
            stuck = activity.stuck()
            if stopping:
                # A worker forgets its jobs when it ends, but their threads and claims remain.
                stuck = list(dict.fromkeys([*reported, *stuck]))
            if stuck != reported:
                self.report(stuck=(reported := stuck))
            if may_stop:
                self.stop.stop()
                is_consuming = any(each.live and not each.is_hung for each in activity.consumers)
                if (activity.started() or hung) and not is_consuming:
                    self.abort.stop()
            if time.monotonic() >= beat_at:
                beat_at = time.monotonic() + HEARTBEAT_S
                # Send the heartbeat without blocking, in case the supervisor is frozen. It is a
                # single byte, so it cannot be sent partially.
                with contextlib.suppress(OSError):
                    self._socket.send(b"\n", DONT_WAIT)
            await asyncio.sleep(POLL_S)

    def _is_finished(self, activity: Activity, *, has_hung: bool) -> bool:
        """Return whether no job is left that can end before this process does."""
        if not (has_hung and activity.is_blocked()):
            self._unblocked_at = time.monotonic()
        return activity.is_finished() or time.monotonic() > self._unblocked_at + BLOCKED_S

    def _reason(
        self, activity: Activity, hung: str | None, unused: int, *, is_finished: bool
    ) -> str | None:
        """Return why this process should claim no more jobs, if it should not."""
        # Until there is a replacement, keep claiming, or a long job would stall the queues.
        if self._is_replaced or (hung and is_finished):
            return hung or "a job was hung"
        # Check limits only after some work is done. Otherwise, with a very low --max-memory,
        # every new process would be replaced before it ran a job.
        if activity.budget.left == unused and not any(each.live for each in activity.consumers):
            return None
        if not activity.budget.left:
            return f"reached --max-jobs {self.settings.max_jobs}"
        limit = self.settings.max_memory
        if limit is not None and (used := psutil.Process().memory_info().rss) > limit:
            return f"{used >> 20} MiB in use exceeds --max-memory"
        return None

    def _listen(self) -> None:
        with contextlib.suppress(OSError):
            while byte := self._socket.recv(1):
                if byte == ABORT:
                    self.stop.stop()
                    self.abort.stop()
                elif byte == RETIRE:
                    self._is_replaced = True
                elif byte == ASK_DEBUGGER:
                    self.report(debugged=is_debugged())
                else:
                    signal_main_thread(byte[0])
        self.stop.stop()
        _log.error("the supervisor has died; shutting down", extra=event("process.orphaned"))
        # Give running jobs a moment to finish, then cancel them. This leaves time to release the
        # jobs before the watchdog (`platforms._GUARD`) kills this process after `ORPHAN_S`.
        time.sleep(ORPHAN_S / 3)
        self.abort.stop()


def _hung(activity: Activity) -> str | None:
    """Describe some code that only the exit of this process can stop, if there is any."""
    found = [f"{each} has a hung thread" for each in activity.consumers if each.is_hung]
    for queue, job_id, timeout, _ in activity.stuck():
        limit = f"its {timeout:g} s timeout" if timeout else "the failure of a step"
        found.append(f"job {job_id} of {queue!r} is still running after {limit}")
    return found[0] if found and not is_debugged() else None
