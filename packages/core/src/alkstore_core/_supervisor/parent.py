"""Keep a number of worker processes running."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import signal
import sys
import time
from typing import TYPE_CHECKING, Any, Final

from attrs import Factory, asdict, define

from alkstore_core._supervisor.health import serve_probes
from alkstore_core._supervisor.process import FORWARDED, exit_cause, spawn
from alkstore_core._supervisor.recovery import recover
from alkstore_core._supervisor.reloading import watch_sources
from alkstore_core.errors import DatabaseError
from alkstore_core.stop import StopToken
from alkstore_core.support.os_signals import ENDS, on_signals
from alkstore_core.worker._jobs.suspects import CRASHED
from alkstore_core.worker._logs import event
from alkstore_core.worker._tasks.stores import call
from alkstore_core.worker._timers import until_stopped_or

if TYPE_CHECKING:
    from collections.abc import Coroutine, Sequence

    from alkstore_core._supervisor.process import Report, WorkerProcess
    from alkstore_core._supervisor.settings import Settings
    from alkstore_core.store import Store

FIRST_DELAY_S: Final = 0.1
LONGEST_DELAY_S: Final = 30.0
STABLE_S: Final = 30.0
"""A process that has run this long resets the restart delay."""

SILENCE_S: Final = 60.0
"""How long a slot may go without a heartbeat before the liveness probe fails."""

DATABASE_S: Final = 5.0
"""How long a probe, a restart or the shutdown waits for the database."""

RECHECKS_S: Final = (1, 5, 30)
"""Pauses between searches for a claim that the server committed after its process died."""

_log = logging.getLogger("alkstore_core.worker.supervisor")


@define
class Slot:
    """The place of one process and its replacements."""

    process: WorkerProcess | None = None
    heartbeat_at: float = Factory(time.monotonic)
    done: bool = False


class Supervisor:
    """Runs `command` in each slot, and returns the jobs of the processes that exit."""

    def __init__(self, store: Store, settings: Settings, command: Sequence[str]) -> None:
        self.slots = [Slot() for _ in range(settings.processes or 1)]
        self._store = store
        self._settings = settings
        self._command = command
        self._status = 0
        self._stopping = self._started = False
        self._database_up = True
        # Stopped by a shutdown or a reload, which ends restart delays.
        self._generation = StopToken()
        self._background: set[asyncio.Task[None]] = set()
        django = sys.modules.get("django.apps")
        self._start = {
            "settings": asdict(settings),
            "path": list(map(str, sys.path)),
            "argv": sys.argv,
            "django": django is not None and django.apps.ready,
        }

    async def run(self) -> int:
        """Supervise until a signal or the end of a burst, and return the exit status."""
        settings, loop = self._settings, asyncio.get_running_loop()
        # A closed terminal stops the workers, unless nohup or the application has taken SIGHUP.
        hangup = signal.getsignal(signal.SIGHUP) is signal.SIG_DFL

        def received(number: signal.Signals) -> None:
            ends = number in ENDS or (hangup and number is signal.SIGHUP)
            loop.call_soon_threadsafe(self._on_signal if ends else self._forward, number)

        with on_signals(received, (*ENDS, *FORWARDED)), contextlib.ExitStack() as stack:
            if settings.health_port is not None:
                host, checks = settings.health_host, {"/live": self.live, "/ready": self.ready}
                port = stack.enter_context(serve_probes(host, settings.health_port, checks))
                _log.info("health checks on %s:%d", host, port, extra=event("health.serving"))
                self._in_background(self._check_database())
            if settings.reload:
                self._in_background(watch_sources(settings.app, self._reload))
            try:
                async with asyncio.TaskGroup() as group:
                    for slot in self.slots:
                        group.create_task(self._keep_running(slot))
            finally:
                for task in self._background:
                    task.cancel()
                if self._background:
                    await asyncio.wait(self._background, timeout=DATABASE_S)
        return self._status

    def live(self) -> str | None:
        """Return why the container should be restarted, if it should."""
        oldest = time.monotonic() - SILENCE_S
        if not self._stopping and any(s.heartbeat_at < oldest and not s.done for s in self.slots):
            return f"a worker process has been blocked or unable to start for {SILENCE_S:g} s"
        return None

    def ready(self) -> str | None:
        """Return why jobs are not being processed, if they are not."""
        if self._stopping:
            return "shutting down"
        if not any(process.report.ready for process in self._processes()):
            return "no worker process is running"
        return self.live() if self._database_up else "the database is unreachable"

    async def _keep_running(self, slot: Slot) -> None:
        delay = FIRST_DELAY_S
        while not self._stopping and not slot.done:
            began, generation = time.monotonic(), self._generation
            try:
                problem = await self._run_process(slot, generation)
            except OSError as error:
                problem = f"cannot start a worker process: {error}"
                if not self._started:
                    self._shut_down(1)
            if problem is None or time.monotonic() - began > STABLE_S:
                delay = FIRST_DELAY_S
            if problem is not None:
                restart = "" if generation.stopped else f"; restarting in {delay:g} s"
                _log.error("%s%s", problem, restart, extra=event("process.failed"))
                await until_stopped_or(generation, asyncio.sleep(delay))
                delay = min(delay * 2, LONGEST_DELAY_S)

    async def _run_process(self, slot: Slot, generation: StopToken) -> str | None:
        """Run one process and recover its jobs. Return a description if it failed."""

        def heartbeat() -> None:
            self._started, slot.heartbeat_at = True, time.monotonic()

        async with spawn(self._command, self._start) as process:
            slot.process, pid = process, process.pid
            _log.info("started worker process %d", pid, extra=event("process.started", pid=pid))
            if generation.stopped:
                process.stop()
            code = await process.wait(heartbeat)
            slot.process = None
        report = process.report
        cause = "killed at its shutdown deadline" if process.killed else exit_cause(code)
        crashed = report.status is None and not process.killed
        error = CRASHED + cause if crashed else "worker process shut down before the job finished"
        await asyncio.wait([self._in_background(self._recover(report, error))], timeout=DATABASE_S)
        if report.status is None:
            self._in_background(self._recover(report, error, RECHECKS_S))
        if report.status == 0 or (generation.stopped and not report.ready):
            slot.done = report.idle
            return None
        # A mistake in the configuration must fail the deploy, and a burst must end.
        misconfigured = not (self._started or self._settings.reload)
        hopeless = self._settings.burst and not (crashed and report.ready)
        if misconfigured or hopeless or self._stopping:
            self._shut_down(report.status or 1)
        return f"worker process {pid} ended: {cause}"

    async def _recover(self, report: Report, error: str, pauses: Sequence[float] = (0,)) -> None:
        for pause in pauses:
            await asyncio.sleep(pause)
            await call(self._store, lambda records: recover(records.store, report, error))

    async def _check_database(self) -> None:
        while True:
            # A cancelled query can itself wait for the server, so the timeout does not cancel.
            timer = asyncio.get_running_loop().call_later(DATABASE_S, self._database_down)
            try:
                await call(self._store, lambda records: records.store.locks())
                self._database_up = True
            except DatabaseError:
                self._database_down()
            finally:
                timer.cancel()
            await asyncio.sleep(DATABASE_S)

    def _database_down(self) -> None:
        self._database_up = False

    def _on_signal(self, number: signal.Signals) -> None:
        name = number.name
        if not self._stopping:
            _log.info(
                "%s: shutting down; send the signal again to force shutdown",
                name,
                extra=event("supervisor.stopping", signal=name),
            )
            self._shut_down(0)
            return
        _log.info("%s: forcing shutdown", name, extra=event("run.aborting", signal=name))
        for process in self._processes():
            process.abort()

    def _forward(self, number: signal.Signals) -> None:
        for process in self._processes():
            if process.report.ready:
                process.send_signal(number)

    def _shut_down(self, status: int) -> None:
        self._status = self._status or status
        if not self._stopping:
            self._stopping = True
            self._stop_generation()

    def _reload(self, path: str) -> None:
        if not self._stopping:
            _log.info("%s changed; reloading", path, extra=event("supervisor.reloading"))
            self._stop_generation()
            self._generation = StopToken()

    def _stop_generation(self) -> None:
        self._generation.stop()
        for process in self._processes():
            process.stop()

    def _processes(self) -> list[WorkerProcess]:
        return [process for slot in self.slots if (process := slot.process) is not None]

    def _in_background(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        def finished(task: asyncio.Task[None]) -> None:
            self._background.discard(task)
            if not task.cancelled() and (error := task.exception()) is not None:
                _log.error("supervision failed", exc_info=error, extra=event("supervisor.failed"))
                self._shut_down(1)

        task = asyncio.create_task(work)
        self._background.add(task)
        task.add_done_callback(finished)
        return task
