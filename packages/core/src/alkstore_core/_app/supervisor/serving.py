"""Run an App's workers in this process, with or without a supervisor."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import logging
import time
from typing import TYPE_CHECKING, Any, TypeVar

from alkstore_core._app.activity import Activity
from alkstore_core._app.supervisor.application import lifespan
from alkstore_core._app.supervisor.debuggers import is_debugged
from alkstore_core._app.supervisor.leftovers import ending_subprocesses
from alkstore_core._store.process.shutdown import cancelled_at
from alkstore_core._tasks.stores.stores import call, is_local
from alkstore_core._worker.service import run_together
from alkstore_core.support.job_contexts import JOBS_CONTEXT
from alkstore_core.support.native_threads import SPAWN, spawner
from alkstore_core.support.platforms import loop_factory
from alkstore_core.support.spawning import start_task

if TYPE_CHECKING:
    from collections.abc import Coroutine, Sequence

    from alkstore_core._app.supervisor.child import Child
    from alkstore_core._app.supervisor.settings import Settings
    from alkstore_core._store.process.shutdown import Shutdown
    from alkstore_core._store.store import Store
    from alkstore_core._worker.runner import Runner
    from alkstore_core.worker import App

T = TypeVar("T")

_log = logging.getLogger("alkstore_core.worker.supervisor")


async def serve(
    app: App,
    store: Store,
    runners: Sequence[Runner],
    settings: Settings,
    shutdown: Shutdown,
    child: Child | None,
) -> None:
    """Run the workers inside the App's lifespan.

    Stop on a signal, at a limit such as `--max-jobs`, or with `--burst` when no job is ready.
    """
    stop, activity = shutdown.stop, Activity(runners, settings.max_jobs)
    if not settings.burst:
        activity.outlast_poisoned_events()

    async def work() -> None:
        async with contextlib.AsyncExitStack() as stack:
            async with cancelled_at(stop):
                await stack.enter_async_context(lifespan(app, store))
            if stop.stopped:
                return
            if settings.burst and settings.schedules:
                activity.fire_once(store)
            monitors = [_end_burst(activity, settings, child)] if settings.burst else []
            if child:
                _report_ready(child, app, activity)
                monitors.append(child.monitor(activity))
            try:
                firing = None if app.shards or settings.burst or not settings.schedules else store
                with shutdown.running(runners):
                    await run_together(runners, firing, stop, stop, shutdown.abort, monitors)
            finally:
                if child:
                    child.report(stopping=True, refunded=activity.refunded())

    JOBS_CONTEXT.set(contextvars.copy_context())  # It has only what the imports have set.
    if store.is_open and not is_local(store):
        SPAWN.set(spawner())  # The workers of a `SyncStore` run in its thread, not the App's.
    if not stop.stopped:
        with contextlib.nullcontext() if child else ending_subprocesses(activity):
            await (call(store, lambda _: work()) if store.is_open else work())
        if child and activity.has_unfinished():
            # Report now, because closing the event loop waits for a job's `to_thread` call.
            child.report(status=0)


def _report_ready(child: Child, app: App, activity: Activity) -> None:
    activity.on_leases(lambda leases: child.report(leases=leases))
    child.report(
        ready=True,
        grace=activity.grace,
        worker_ids=activity.worker_ids(),
        timeouts=activity.timeouts(),
        workflows=[task.name for task in app._tasks.values() if task.is_workflow],  # noqa: SLF001
        debugged=is_debugged(),
    )


async def _end_burst(activity: Activity, settings: Settings, child: Child | None) -> None:
    await activity.until_idle(settings.wait_for_database, time.monotonic() - settings.began)
    if child:
        child.report(idle=True)


def run_loop(work: Coroutine[Any, Any, T], *, supervisor: bool = False) -> T:
    """Run a coroutine in an event loop that survives a `SystemExit` in any other task."""
    with asyncio.Runner(loop_factory=loop_factory(supervisor=supervisor)) as runner:
        loop = runner.get_loop()
        working = start_task(work, loop)
        while True:
            try:
                return loop.run_until_complete(working)
            except SystemExit:
                if working.done():
                    raise
                _log.exception("an asyncio task raised SystemExit; the worker goes on")
