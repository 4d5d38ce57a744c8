"""Run an App's workers in this process, with or without a supervisor."""

from __future__ import annotations

import asyncio
import contextlib
import logging
from typing import TYPE_CHECKING, Any, TypeVar

from alkstore_core._supervisor.activity import Activity
from alkstore_core._supervisor.application import lifespan
from alkstore_core.stop import StopToken
from alkstore_core.worker._service import hearing, run_together
from alkstore_core.worker._tasks.stores import call

if TYPE_CHECKING:
    from collections.abc import Coroutine, Sequence

    from alkstore_core._supervisor.child import Child
    from alkstore_core._supervisor.settings import Settings
    from alkstore_core.store import Store
    from alkstore_core.worker import App
    from alkstore_core.worker._runner import Runner

T = TypeVar("T")

_log = logging.getLogger("alkstore_core.cli._commands.worker")


async def serve(
    app: App, store: Store, runners: Sequence[Runner], settings: Settings, child: Child | None
) -> None:
    """Run inside the App's lifespan until a signal, a limit or the end of a burst."""
    main = asyncio.get_running_loop()
    stop, abort = (child.stop, child.abort) if child else (StopToken(), StopToken())
    activity = Activity(store, runners, settings.max_jobs)
    signals = contextlib.ExitStack()

    async def handle_signals() -> None:
        if child:
            child.handle_signals()
        else:
            signals.enter_context(hearing(main, runners, stop, stop, abort, heed=True))

    async def work() -> None:
        async with lifespan(app, store):
            await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(handle_signals(), main))
            monitors = [asyncio.create_task(_end_burst(activity, child))] if settings.burst else []
            if child:
                child.report(ready=True, grace=activity.grace, worker_ids=activity.worker_ids())
                monitors.append(asyncio.create_task(child.monitor(activity)))
            for task in monitors:
                task.add_done_callback(lambda _: stop.stop())
            try:
                schedules = store if settings.schedules else None
                await run_together(runners, schedules, stop, stop, abort)
            finally:
                ended = [task for task in monitors if not task.cancel()]
                if child:
                    child.report(stopping=True)
                elif asyncio.get_running_loop() is main:
                    # Another signal now interrupts a lifespan that hangs on exit.
                    signals.close()
            for task in ended:
                task.result()

    # A SyncStore has its event loop in another thread, where signals cannot be handled.
    with signals:
        await call(store, lambda _: work())


async def _end_burst(activity: Activity, child: Child | None) -> None:
    await activity.until_idle()
    if child:
        child.report(idle=True)


def run_loop(work: Coroutine[Any, Any, T]) -> T:
    """Run a coroutine in an event loop that survives a `SystemExit` in any other task."""
    with asyncio.Runner() as runner:
        loop = runner.get_loop()
        working = loop.create_task(work)
        while True:
            try:
                return loop.run_until_complete(working)
            except SystemExit:
                if working.done():
                    raise
                _log.exception("an asyncio task raised SystemExit; the worker goes on")
