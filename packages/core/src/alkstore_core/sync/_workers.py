"""Run workers from synchronous code until a stop token is set or a signal arrives."""

from __future__ import annotations

import asyncio
import contextlib
from typing import TYPE_CHECKING, Protocol, runtime_checkable

from alkstore_core._store.process.shutdown import Shutdown, cancelled_at
from alkstore_core.stop import StopToken
from alkstore_core.support.native_threads import SPAWN, spawner

if TYPE_CHECKING:
    from collections.abc import Iterable

    from alkstore_core._blocking.bridge import Bridge
    from alkstore_core._store.store import Store
    from alkstore_core._worker.runner import Runner


@runtime_checkable
class Application(Protocol):
    """The methods of `App` that `SyncStore.run` uses."""

    def runners(self, store: Store, *, schedules: bool = ...) -> list[Runner]:
        """See `App.runners`."""

    def lifespan(self, store: Store) -> contextlib.AbstractAsyncContextManager[object]:
        """See `App.lifespan`."""


def run_until_stopped(
    bridge: Bridge,
    store: Store,
    work: Iterable[Application | Runner],
    *,
    schedules: bool,
    stop: StopToken | None,
    signals: bool,
) -> None:
    """See `SyncStore.run`."""
    # Imported late, so that a process that only enqueues does not load the worker loop.
    from alkstore_core._worker.service import check_runners, run_together  # noqa: PLC0415

    firing = store if schedules else None
    # On a signal, stop the caller's own token too, because other threads may be watching it.
    asked = StopToken() if stop is None else stop
    ending, abort = StopToken(), StopToken()
    apps: list[Application] = []
    spawn = spawner()

    async def prepare() -> tuple[list[Runner], asyncio.AbstractEventLoop]:
        # Create the workers on the store's event loop, because each is bound to the loop on which
        # it is created.
        runners: list[Runner] = []
        for one in work:
            if isinstance(one, Application):
                apps.append(one)
                runners += one.runners(store, schedules=schedules)
            else:
                runners.append(one)
        check_runners(runners, firing)
        return runners, asyncio.get_running_loop()

    async def run_all() -> None:
        SPAWN.set(spawn)
        leaving, failures = StopToken(), list[BaseException]()
        # Our signal handlers replace the default ones, so Ctrl-C no longer interrupts a lifespan
        # that hangs while exiting. Let a second signal cancel it.
        async with cancelled_at(leaving, abort), contextlib.AsyncExitStack() as stack:
            try:
                async with cancelled_at(asked):
                    for app in apps:
                        await stack.enter_async_context(app.lifespan(store))
                if not asked.stopped:
                    await run_together(runners, firing, asked, ending, abort)
            except BaseException as error:
                failures.append(error)
                raise
            finally:
                leaving.stop()
        if abort.stopped and failures:
            # The forced shutdown may have cancelled the lifespan's cleanup, which discards the
            # error that was propagating. Raise that error again.
            raise failures[0]

    runners, loop = bridge.call(prepare)
    # An interruption cancels the call, and is raised only after all runners have ended.
    shutdown = Shutdown(asked, abort, ending)
    with shutdown.listening(loop, signals=signals), shutdown.running(runners):
        bridge.call(run_all)
