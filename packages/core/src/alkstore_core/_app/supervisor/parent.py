"""Keep a number of worker processes running."""

from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
import functools
import itertools
import logging
import math
import os
import signal
import sys
import time
from typing import TYPE_CHECKING, Any, Final

from attrs import Factory, asdict, define

from alkstore_core._app.supervisor.blocked import SILENCE_S, watch
from alkstore_core._app.supervisor.health import serve_probes
from alkstore_core._app.supervisor.metrics import Metrics, Source
from alkstore_core._app.supervisor.process import exit_cause, spawn
from alkstore_core._app.supervisor.recovery import recover
from alkstore_core._app.supervisor.reloading import watch_sources
from alkstore_core._app.supervisor.renewals import DATABASE_S
from alkstore_core._app.supervisor.settings import sitecustomize
from alkstore_core._metrics_page import PLAIN
from alkstore_core._state.crash_loops import LOOP_S
from alkstore_core._store.process.os_signals import StopRequests, on_signals
from alkstore_core._store.process.timers import until_stopped_or
from alkstore_core._tasks.stores.stores import call
from alkstore_core._worker.jobs.suspects import CRASHED
from alkstore_core.errors import DatabaseError
from alkstore_core.stop import StopToken
from alkstore_core.support.logs import event
from alkstore_core.support.platforms import ENDS, FORWARDED, HANGUPS
from alkstore_core.support.shards import in_shard
from alkstore_core.support.spawning import start_task

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Callable, Coroutine, Sequence

    from alkstore_core._app.shard_runner import ShardRunner
    from alkstore_core._app.supervisor.process import WorkerProcess
    from alkstore_core._app.supervisor.settings import Settings
    from alkstore_core._store.store import Store

FIRST_DELAY_S: Final = 0.1
LONGEST_DELAY_S: Final = 30.0
STABLE_S: Final = 30.0
"""After a process has run this long, the delay before a restart returns to `FIRST_DELAY_S`."""

MOST_RETIRING: Final = 2
"""How many replaced processes of one slot may still be finishing jobs beside their hung code.

A further process with hung code goes on working until one of them has exited.
"""

IMPORTED_TWICE: Final = (
    ". The supervisor has imported the App too: move what can happen only once, such as opening a "
    "port, into the App's lifespan, or pass --processes 0"
)

SHARDS_S: Final = 0.5
"""With shards, how long to wait for a dead process's jobs to be requeued before replacing it."""

RECHECKS_S: Final = (1, 5, 30)
"""The seconds between repeated searches for jobs that a dead process had claimed.

One search is not enough, because the database may commit the process's last claim after the process
has died.
"""

_log = logging.getLogger("alkstore_core.worker.supervisor")


@define
class Slot:
    """Holds one worker process at a time. There are `--processes` slots."""

    number: int = 0
    process: WorkerProcess | None = None
    metrics: Source | None = None
    vacant_since: float = Factory(time.monotonic)
    """When the slot last had a process that had started successfully."""
    done: bool = False
    failed_at: float = -math.inf

    @property
    def is_running(self) -> bool:
        """Whether the slot has a process that has started successfully."""
        return self.process is not None and self.process.report.ready

    def count_failure(self) -> bool:
        """Note that the process has failed. Return whether that is part of a crash loop."""
        before, self.failed_at = self.failed_at, time.monotonic()
        return self.failed_at - before < LOOP_S


class Supervisor:
    """Keeps `--processes` copies of `command` running, and requeues the jobs of those that exit."""

    def __init__(
        self,
        store: Store,
        settings: Settings,
        command: Sequence[str],
        shards: Sequence[ShardRunner] = (),
        served: Sequence[str] = (),
    ) -> None:
        self.slots = [Slot(number) for number in range(settings.processes or 1)]
        self._retiring: list[Slot] = []
        self._store = store
        self._shards = {shard.name: shard for shard in shards}
        self._databases = list(self._shards) or [None]
        self._openers = {shard: functools.partial(self._open, shard) for shard in self._databases}
        self._metrics = Metrics(self._openers)
        self._recovering = {shard: asyncio.Lock() for shard in self._shards}
        self._settings = settings
        self._command = command
        self._served = served
        self._status = 0
        self._stopping = self._started = False
        self._down: set[str | None] = set()
        # This token is shared by all processes started since the last reload. A shutdown or reload
        # stops the token, which also cuts short any delay before a restart.
        self._generation = StopToken()
        self._background: set[asyncio.Task[None]] = set()
        django = sys.modules.get("django.apps")
        self._serials = itertools.count()
        self._start = {
            "settings": asdict(settings),
            "path": list(map(str, sys.path)),
            "argv": sys.argv,
            "pid": os.getpid(),
            "sitecustomize": sitecustomize(),
            "django": django is not None and django.apps.ready,
        }

    async def run(self, stop: StopToken) -> int:
        """Supervise until a signal arrives or a `--burst` run ends, and return the exit status.

        `stop` is already stopped if a signal arrived before this method installed its handlers.
        """
        settings, loop, requests = self._settings, asyncio.get_running_loop(), StopRequests()
        # Treat SIGHUP (a closed terminal) as a shutdown, unless nohup ignores it or the application
        # handles it.
        ends = [*ENDS, *(each for each in HANGUPS if signal.getsignal(each) is signal.SIG_DFL)]

        def received(number: signal.Signals) -> None:
            if number not in ends:
                # Timers run after I/O callbacks, so a child's pending "ready" report is read first.
                loop.call_soon_threadsafe(loop.call_later, 0, self._forward, number)
            elif requests.is_new():
                loop.call_soon_threadsafe(self._on_signal, number)

        with on_signals(received, (*ENDS, *FORWARDED)), contextlib.ExitStack() as stack:
            if stop.stopped:
                return 0
            stack.callback(requests.wait_for_duplicate)
            if settings.health_port is not None:
                host, checks = settings.health_host, {"/live": self.live, "/ready": self.ready}
                scrape = functools.partial(self._scrape, loop)
                port = stack.enter_context(serve_probes(host, settings.health_port, checks, scrape))
                _log.info("health checks on %s:%d", host, port, extra=event("health.serving"))
                self._in_background(self._check_databases())
            if settings.reload:
                self._in_background(watch_sources(settings.app, self._reload))
            try:
                async with asyncio.TaskGroup() as group:
                    self._group = group
                    for slot in self.slots:
                        group.create_task(self._keep_running(slot))
            finally:
                for task in self._background:
                    task.cancel()
                if self._background:
                    await asyncio.wait(self._background, timeout=DATABASE_S)
                await asyncio.gather(*(shard.close() for shard in self._shards.values()))
        return self._status

    def live(self) -> str | None:
        """Run the liveness probe: return the reason to restart the container, or `None`."""
        # A blocked process is no reason, because the supervisor kills it if it is hung.
        vacant = [slot.vacant_since for slot in self.slots if not (slot.is_running or slot.done)]
        if vacant and not self._stopping and min(vacant) < time.monotonic() - SILENCE_S:
            return f"a worker process has been unable to start for {SILENCE_S:g} s"
        return None

    def ready(self) -> str | None:
        """Run the readiness probe: return the reason why jobs are not processed, or `None`."""
        if self._stopping:
            return "shutting down"
        silences = [
            slot.process.silent_s for slot in self.slots if slot.process and slot.is_running
        ]
        if not silences:
            return "no worker process is running"
        if min(silences) >= SILENCE_S:
            return f"every worker process has been blocked for {SILENCE_S:g} s"
        return "the database is unreachable" if self._down >= {*self._databases} else self.live()

    def _scrape(self, loop: asyncio.AbstractEventLoop) -> tuple[int, str, str]:
        """Answer a request for /metrics, from the request's thread."""
        ready = [slot.metrics for slot in self.slots if slot.is_running]
        answering = self._metrics.answer([source for source in ready if source])
        try:
            return asyncio.run_coroutine_threadsafe(answering, loop).result()
        except concurrent.futures.CancelledError:
            return 503, PLAIN, "shutting down\n"

    @contextlib.asynccontextmanager
    async def _spawn(self, slot: Slot) -> AsyncGenerator[WorkerProcess]:
        with contextlib.ExitStack() as stack:
            shared = []
            if self._settings.health_port is not None:
                slot.metrics = Source(slot.number, self._metrics.totals)
                shared.append(stack.enter_context(slot.metrics.theirs).fileno())
                self._in_background(slot.metrics.receive())
            start = {**self._start, "metrics": shared, "serial": next(self._serials)}
            # Later processes may import newer code.
            start["expected"] = () if self._started or self._settings.reload else self._served
            async with spawn(self._command, start, shared) as process:
                yield process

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
                restart = "" if generation.stopped or slot.done else f"; restarting in {delay:g} s"
                _log.error("%s%s", problem, restart, extra=event("process.failed"))
                await until_stopped_or(generation, asyncio.sleep(delay))
                delay = min(delay * 2, LONGEST_DELAY_S)

    async def _run_process(self, slot: Slot, generation: StopToken) -> str | None:
        """Run one worker process until it exits, and then requeue the jobs that it had claimed.

        Return a failure message, or `None` if the process exited normally.
        """

        def heartbeat() -> None:
            self._started = True
            if process.report.has_hung and not (slot.done or generation.stopped):
                self._replace(slot, process)

        async with self._spawn(slot) as process:
            slot.process, pid = process, process.pid
            _log.info("started worker process %d", pid, extra=event("process.started", pid=pid))
            if generation.stopped:
                process.stop()
            watching = self._in_background(watch(process, self._openers))
            code = await process.wait(heartbeat)
            watching.cancel()
            if slot.is_running:
                slot.vacant_since = time.monotonic()
            slot.process = None
        report = process.report
        cause = "killed at its shutdown deadline" if process.killed else exit_cause(code)
        cause += " because its event loop was blocked" if process.was_blocked else ""
        crashed = report.status is None and not process.killed
        error = CRASHED + cause if crashed else "worker process shut down before the job finished"
        step = functools.partial(
            recover, report=report, cause=error, was_stopped=generation.stopped and not crashed
        )
        is_loop = report.status != 0 and not generation.stopped and slot.count_failure()
        first = functools.partial(step, loop_cause=cause if is_loop else "")
        recovering = [self._in_background(self._recover(each, first)) for each in self._databases]
        # With shards, wait only briefly for the jobs to be requeued. A shard that is down must not
        # delay the replacement process, which serves the other shards too.
        is_replaced = bool(self._shards) and not (self._stopping or report.idle)
        await asyncio.wait(recovering, timeout=SHARDS_S if is_replaced else DATABASE_S)
        for shard in self._databases if report.status is None else ():
            self._in_background(self._recover(shard, step, RECHECKS_S))
        # The plain command stands for one worker, and so ends when that is stopped or gives up.
        is_final = report.ready and not (crashed or report.retiring or report.has_hung or slot.done)
        if is_final and not self._settings.asks_for_supervisor:
            self._shut_down(0)
        if report.status == 0 or (generation.stopped and not report.ready):
            slot.done |= report.idle
            return None
        # Exit instead of restarting in two cases. If no process has ever started, the configuration
        # is bad and the deploy should fail. With `--burst`, restarts could go on forever, so
        # replace a process only if it started successfully and then crashed.
        misconfigured = not (self._started or self._settings.reload)
        hopeless = self._settings.burst and not (crashed and report.ready)
        # A service manager sends its stop signal to all processes. The signal may kill a starting
        # child before the supervisor receives it. Do not treat that as a failure to start.
        signalled = not report.ready and (-code in ENDS or code == 128 + signal.SIGINT)
        if (misconfigured or hopeless or self._stopping) and not signalled:
            self._shut_down(report.status or 1)
        advice = IMPORTED_TWICE if misconfigured and not (report.imported or signalled) else ""
        return f"worker process {pid} ended: {cause}{advice}"

    def _replace(self, slot: Slot, process: WorkerProcess) -> None:
        """Start the successor of a process with hung code now, as its other jobs may take hours."""
        self._retiring = [each for each in self._retiring if each.process]
        if sum(each.number == slot.number for each in self._retiring) < MOST_RETIRING:
            process.retire()
            slot.done = True
            self._retiring.append(slot)
            successor = self.slots[slot.number] = Slot(slot.number)
            self._group.create_task(self._keep_running(successor))

    async def _recover(
        self,
        shard: str | None,
        step: Callable[[Store], Coroutine[Any, Any, None]],
        pauses: Sequence[float] = (0,),
    ) -> None:
        with in_shard(shard):
            for pause in pauses:
                await asyncio.sleep(pause)
                # Requeuing a dead process's jobs retries until the shard is reachable, so these
                # calls can pile up as more processes exit. Run one at a time per shard.
                async with self._recovering.get(shard) or contextlib.nullcontext():
                    await call(await self._open(shard), lambda records: step(records.store))

    async def _open(self, shard: str | None) -> Store:
        return await self._shards[shard].open() if self._shards else self._store

    async def _check_databases(self) -> None:
        await asyncio.gather(*map(self._check_database, self._databases))

    async def _check_database(self, shard: str | None) -> None:
        while True:
            # Use a timer to mark a slow database as down. A timeout would cancel the query, and
            # cancelling can hang too.
            timer = asyncio.get_running_loop().call_later(DATABASE_S, self._down.add, shard)
            try:
                await call(await self._open(shard), lambda records: records.store.locks())
                self._down.discard(shard)
            except DatabaseError:
                self._down.add(shard)
            finally:
                timer.cancel()
            await asyncio.sleep(DATABASE_S)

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
        return [slot.process for slot in (*self.slots, *self._retiring) if slot.process]

    def _in_background(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        def finished(task: asyncio.Task[None]) -> None:
            self._background.discard(task)
            if not task.cancelled() and (error := task.exception()) is not None:
                _log.error("supervision failed", exc_info=error, extra=event("supervisor.failed"))
                self._shut_down(1)

        task = start_task(work)
        self._background.add(task)
        task.add_done_callback(finished)
        return task
