"""Run an App's workers in this process, with or without a supervisor."""

from __future__ import annotations

import asyncio
import contextlib
import logging
from typing import TYPE_CHECKING, Any, TypeVar

from alkstore_core._process.shutdown import cancelled_at
from alkstore_core._supervisor.activity import Activity
from alkstore_core._supervisor.application import lifespan
from alkstore_core.support.spawning import start_task
from alkstore_core.tasks._stores.stores import call
from alkstore_core.worker._loop.service import run_together

if TYPE_CHECKING:
    from collections.abc import Coroutine, Sequence

    from alkstore_core._process.shutdown import Shutdown
    from alkstore_core._supervisor.child import Child
    from alkstore_core._supervisor.settings import Settings
    from alkstore_core.store import Store
    from alkstore_core.worker import App
    from alkstore_core.worker._loop.runner import Runner

T = TypeVar("T")

_log = logging.getLogger("alkstore_core.cli._commands.worker")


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

    async def work() -> None:
        async with contextlib.AsyncExitStack() as stack:
            async with cancelled_at(stop):
                await stack.enter_async_context(lifespan(app, store))
            if stop.stopped:
                return
            monitors = [start_task(_end_burst(activity, child))] if settings.burst else []
            if child:
                ids = activity.worker_ids()
                child.report(ready=True, grace=activity.grace, lease=activity.lease, worker_ids=ids)
                monitors.append(start_task(child.monitor(activity)))
            for task in monitors:
                task.add_done_callback(lambda _: stop.stop())
            try:
                schedules = store if settings.schedules and not app.shards else None
                with shutdown.running(runners):
                    await run_together(runners, schedules, stop, stop, shutdown.abort)
            finally:
                ended = [task for task in monitors if not task.cancel()]
                if child:
                    child.report(stopping=True, refunded=activity.refunded())
            for task in ended:
                task.result()

    if not stop.stopped:
        await (call(store, lambda _: work()) if store.is_open else work())


async def _end_burst(activity: Activity, child: Child | None) -> None:
    await activity.until_idle()
    if child:
        child.report(idle=True)


def run_loop(work: Coroutine[Any, Any, T]) -> T:
    """Run a coroutine in an event loop that survives a `SystemExit` in any other task."""
    with asyncio.Runner() as runner:
        loop = runner.get_loop()
        working = start_task(work, loop)
        while True:
            try:
                return loop.run_until_complete(working)
            except SystemExit:
                if working.done():
                    raise
                _log.exception("an asyncio task raised SystemExit; the worker goes on")
