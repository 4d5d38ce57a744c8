"""Start, signal and clean up after one worker process."""

from __future__ import annotations

import asyncio
import contextlib
import json
import logging
import math
import signal
import socket
import time
from typing import TYPE_CHECKING, Any, Final

import psutil
from attrs import evolve, field, frozen

from alkstore_core._app.activity import HeldLease
from alkstore_core._app.supervisor.channels import ABORT, ASK_DEBUGGER, RETIRE
from alkstore_core.support.logs import event
from alkstore_core.support.platforms import KILL, process_tree, signal_child

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Callable, Iterable, Mapping, Sequence

TEARDOWN_S: Final = 15.0
"""How long a process may take to exit after its grace period."""

EXIT_S: Final = 5.0
"""How long threads and exit handlers may delay a process that has finished its work."""

ORPHAN_S: Final = 3.0
"""How long a process may outlive its supervisor."""

CHECK_S: Final = 0.5

STOPPED_CHECKS: Final = 10
"""A process is killed if this many checks in a row find it suspended, as by SIGSTOP.

Killing it frees its database locks. Counting checks instead of seconds ignores any time during
which the supervisor was suspended too.
"""

_log = logging.getLogger("alkstore_core.worker.supervisor")


def _leases(rows: Iterable[Sequence[Any]]) -> Sequence[HeldLease]:
    return [HeldLease(*row) for row in rows]


@frozen(kw_only=True)
class Report:
    """What a child has reported about itself."""

    pid: int
    imported: bool = False
    """Whether the child has imported the App."""

    ready: bool = False
    grace: float = 0
    leases: Sequence[HeldLease] = field(default=(), converter=_leases)
    """The leases of the child's consumers. Each is sent before its handler runs."""

    workflows: Sequence[str] = ()
    """The tasks that may resume even with `max_attempts=1`, because their steps start once."""

    timeouts: Mapping[str, float] = field(factory=dict)
    """The time limits of the child's tasks and queue handlers."""

    worker_ids: Sequence[str] = ()
    """The `Job.worker_id` values of the child's claims. Sent before the first claim."""

    refunded: Sequence[tuple[str, int]] = ()
    """The queue and id of each job that shutdown interrupted, and whose attempt does not count."""

    stuck: Sequence[tuple[str, int, float, int]] = ()
    """`(queue, id, timeout, maximum backoff)` for each job that is running past its timeout."""

    idle: bool = False
    """Whether the child, run with `--burst`, is exiting because no job is ready."""

    has_hung: bool = False
    """Whether the child has code running that only its exit can stop."""

    debugged: bool = False
    """Whether the child was under a debugger when it was last asked."""

    retiring: bool = False
    """Whether the child claims no more jobs, so as to be replaced."""

    stopping: bool = False
    status: int | None = None
    """The exit status that the child reported, or `None` if it is still running or crashed."""

    def leases_in(self, shard: str | None) -> list[HeldLease]:
        """Return the leases in one database."""
        return [lease for lease in self.leases if lease.shard == shard]


class WorkerProcess:
    """A running child, as its supervisor sees it."""

    def __init__(self, process: asyncio.subprocess.Process, channel: socket.socket) -> None:
        self.pid = process.pid
        self.report = Report(pid=process.pid)
        self.killed = False
        self.was_blocked = False
        """Whether the process was killed because its event loop had stopped responding."""
        self.silent_s = 0.0
        """Seconds since the last heartbeat, without the time that the supervisor was suspended."""
        self._process = process
        self._channel = channel
        self._buffer = b""
        self._deadline = math.inf
        self._stopped_checks = 0

    @property
    def is_stopping(self) -> bool:
        """Whether the process has a deadline by which to exit."""
        return self._deadline < math.inf

    def send_signal(self, number: int) -> None:
        """Signal the process unless it has exited."""
        if self._process.returncode is None:
            signal_child(self.pid, self._channel, number)

    def stop(self) -> None:
        """Ask the process to shut down, and kill it if it overruns its grace period."""
        self.send_signal(signal.SIGTERM)
        self._kill_within(self.report.grace + TEARDOWN_S)

    def abort(self) -> None:
        """Shut the process down and cancel its running jobs."""
        self.stop()
        self._send(ABORT)
        self._kill_within(EXIT_S)

    def retire(self) -> None:
        """Tell the process to claim no more jobs, and to exit after those that are not hung."""
        self._send(RETIRE)

    def ask_about_debugger(self) -> None:
        """Have the process update `Report.debugged`, which it does even if its loop is blocked."""
        self._send(ASK_DEBUGGER)

    def _send(self, request: bytes) -> None:
        with contextlib.suppress(OSError):
            self._channel.send(request)

    async def wait(self, on_heartbeat: Callable[[], None]) -> int:
        """Keep `report` up to date until the process exits, and return its exit code."""
        loop = asyncio.get_running_loop()
        loop.add_reader(self._channel, self._read, on_heartbeat)
        try:
            while (code := self._process.returncode) is None:
                with contextlib.suppress(TimeoutError):
                    await asyncio.wait_for(self._process.wait(), CHECK_S)
                # A process that is starting sends no heartbeats.
                self.silent_s = self.silent_s + CHECK_S if self.report.ready else 0
                self._kill_if_frozen()
                if self._process.returncode is None and time.monotonic() > self._deadline:
                    self.killed = True
                    self.send_signal(KILL)
            self._read(on_heartbeat)
            return code
        finally:
            loop.remove_reader(self._channel)

    def _kill_if_frozen(self) -> None:
        try:
            stopped = psutil.Process(self.pid).status() == psutil.STATUS_STOPPED
        except (psutil.Error, OSError):
            stopped = False
        self._stopped_checks = self._stopped_checks + 1 if stopped else 0
        if self._stopped_checks == STOPPED_CHECKS:
            _log.error(
                "worker process %d has been stopped for %g s; killing it to free its locks",
                *(self.pid, STOPPED_CHECKS * CHECK_S),
                extra=event("process.frozen", pid=self.pid),
            )
            self.send_signal(KILL)

    def _read(self, on_heartbeat: Callable[[], None]) -> None:
        with contextlib.suppress(BlockingIOError, ConnectionError):
            while data := self._channel.recv(65_536):
                self._buffer += data
                self._stopped_checks = 0
            asyncio.get_running_loop().remove_reader(self._channel)
        *lines, self._buffer = self._buffer.split(b"\n")
        # Only an empty line is a heartbeat. Another thread may report while the loop is blocked.
        if b"" in lines:
            self.silent_s = 0
        for line in filter(None, lines):
            self.report = evolve(self.report, **json.loads(line))
        if lines and self.report.ready:
            on_heartbeat()
        if self.report.stopping:
            self._kill_within(self.report.grace + TEARDOWN_S)
        if self.report.status is not None:
            self._kill_within(EXIT_S)

    def _kill_within(self, seconds: float) -> None:
        self._deadline = min(self._deadline, time.monotonic() + seconds)


@contextlib.asynccontextmanager
async def spawn(
    command: Sequence[str], start: object, shared: Sequence[int] = ()
) -> AsyncGenerator[WorkerProcess]:
    """Start a child process with the `shared` file descriptors, and send it `start` as JSON.

    When the block ends, kill the child and its subprocesses.
    """
    ours, theirs = socket.socketpair()
    with ours, theirs:
        end = theirs.fileno()
        async with process_tree((*command, str(end)), (end, *shared), ORPHAN_S) as process:
            theirs.close()
            ours.settimeout(0)
            line = json.dumps(start).encode() + b"\n"
            with contextlib.suppress(ConnectionError):
                await asyncio.get_running_loop().sock_sendall(ours, line)
            yield WorkerProcess(process, ours)


def exit_cause(code: int) -> str:
    """Describe an exit code."""
    if code >= 0:
        return f"exit status {code}"
    names = {each.value: each.name for each in signal.Signals}
    return f"killed by {names.get(-code, f'signal {-code}')}"
