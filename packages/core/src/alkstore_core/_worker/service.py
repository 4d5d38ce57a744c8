"""Run workers, consumers and schedules together until a stop or a signal."""

from __future__ import annotations

import asyncio
import logging
from typing import TYPE_CHECKING, Any

from alkstore_core._store.process.shutdown import Shutdown
from alkstore_core._store.process.timers import Retrier, until_stopped_or
from alkstore_core._worker.runner import ANSWER_S, CLEANUP_S, Runner
from alkstore_core.completion import to_the_end
from alkstore_core.errors import Closed, LeadershipLost
from alkstore_core.stop import StopToken
from alkstore_core.support.logs import event
from alkstore_core.support.outages import OutageLog, outages_of
from alkstore_core.support.spawning import start_task

if TYPE_CHECKING:
    from collections.abc import Coroutine, Sequence

    from alkstore_core._store.store import Store

_log = logging.getLogger("alkstore_core.worker")


async def run(
    *runners: Runner,
    schedules: Store | None = None,
    stop: StopToken | None = None,
    signals: bool = True,
) -> None:
    """Run workers, consumers and schedules until `stop` or a signal.

    It returns at most 6 s after the longest grace period. If one runner fails, the others shut
    down and its error is raised. Cancellation stops them without a grace period.

    Args:
        runners: `Worker`, `OutboxWorker` and `Consumer` objects.
        schedules: A store whose schedules to fire. The scheduler restarts after an outage, or
            after losing its leadership to another process.
        stop: Starts a graceful shutdown.
        signals: Shut down on SIGTERM or SIGINT, and end the grace period on a second signal.
            Signals within 1 s count as one. Applies only in the main thread.

    Raises:
        TypeError: An argument is not a worker or consumer.
        ValueError: There is nothing to run.
        Closed: A store is not open or its database was replaced.
        PoisonedEvent: A consumer stopped at an event that its handler cannot process.
        BaseExceptionGroup: Several runners failed. If they all failed because their shared store
            was closed, a single `Closed` is raised instead.

    """
    check_runners(runners, schedules)
    shutdown = Shutdown()
    with shutdown.listening(asyncio.get_running_loop(), signals=signals), shutdown.running(runners):
        await run_together(runners, schedules, stop or StopToken(), shutdown.stop, shutdown.abort)


async def run_together(
    runners: Sequence[Runner],
    schedules: Store | None,
    stop: StopToken,
    ending: StopToken,
    abort: StopToken,
    monitors: Sequence[Coroutine[Any, Any, None]] = (),
) -> None:
    """Run the runners and schedules until `stop` or `ending` is set.

    When any runner or monitor exits, this sets `ending`, which shuts the others down.
    """
    tasks = [start_task(runner.run(ending, abort=abort)) for runner in runners]
    stores = [runner.store for runner in runners]
    scheduling = None
    if schedules is not None:
        scheduling = start_task(_run_schedules(schedules, ending))
        tasks.append(scheduling)
        stores.append(schedules)
    passing_on, watching = start_task(pass_on(stop, ending)), [start_task(m) for m in monitors]
    for task in (*tasks, *watching):
        task.add_done_callback(lambda _: ending.stop())
    waiting = start_task(_until_ended(tasks, scheduling, schedules, ending))
    try:
        await asyncio.shield(waiting)
    except asyncio.CancelledError:
        ending.stop()
        for task in tasks:
            task.cancel()
        await to_the_end(waiting)
        raise
    finally:
        passing_on.cancel()
        tasks += [task for task in watching if not task.cancel()]
    errors = [error for task in tasks if (error := _error_of(task)) is not None]
    one_store_ended = len(set(stores)) == 1 and all(type(error) is Closed for error in errors)
    if errors and (len(errors) == 1 or one_store_ended):
        raise errors[0]
    if errors:
        raise BaseExceptionGroup("several runners failed", errors)


def check_runners(runners: Sequence[Runner], schedules: Store | None) -> None:
    """Validate the arguments of `run`, with an error that says what to pass instead."""
    if not runners and schedules is None:
        raise ValueError("nothing to run: give workers, consumers or a store with schedules")
    for runner in runners:
        _check(runner)


def _check(runner: object) -> None:
    if isinstance(runner, Runner):
        return
    advice = {
        "App": "an App runs itself: `await app.run(store)`",
        "Store": "a store whose schedules are to fire goes to `schedules=`",
    }
    kinds = {kind.__name__ for kind in type(runner).__mro__}
    told = next(
        (text for kind, text in advice.items() if kind in kinds),
        "give a handler to a worker: `run(Worker(store, 'queue', handler))`"
        if callable(runner)
        else "it runs objects of Worker, OutboxWorker and Consumer",
    )
    raise TypeError(f"run() cannot run {runner!r}: {told}")


async def _until_ended(
    tasks: list[asyncio.Task[None]],
    scheduling: asyncio.Task[None] | None,
    schedules: Store | None,
    ending: StopToken,
) -> None:
    """Wait for all tasks to end, but give up on the scheduler if its shutdown takes too long.

    The runners need no such timeout here, because each limits its own shutdown.
    """
    await ending.wait()
    if scheduling is None or schedules is None:
        await asyncio.wait(tasks)
        return
    # Start the scheduler's timeout at the stop request, so that it elapses while the runners shut
    # down instead of afterwards.
    until = schedules.mark() + CLEANUP_S + ANSWER_S
    patience = start_task(schedules.sleep_until(until))
    if others := [task for task in tasks if task is not scheduling]:
        await asyncio.wait(others)
    await asyncio.wait((scheduling, patience), return_when=asyncio.FIRST_COMPLETED)
    patience.cancel()
    if not scheduling.done():
        _log.warning(
            "schedules: the database is not responding; shutting down without it",
            extra=event("schedules.unanswered"),
        )
        scheduling.cancel()
        tasks.remove(scheduling)


def _error_of(task: asyncio.Task[None]) -> BaseException | None:
    return asyncio.CancelledError() if task.cancelled() else task.exception()


async def pass_on(stop: StopToken, ending: StopToken) -> None:
    await stop.wait()
    ending.stop()


async def _run_schedules(store: Store, stop: StopToken) -> None:
    store.check()
    loop = asyncio.get_running_loop()
    text = "schedules: trying again: %s"
    outage = OutageLog(outages_of(store), _log, event("schedules.refused"), text)
    retrier = Retrier(
        outage,
        sleep=lambda seconds: until_stopped_or(stop, asyncio.sleep(seconds)),
    )
    while not stop.stopped:
        began = loop.time()
        async with retrier:
            try:
                await store.run_schedules(stop)
            except LeadershipLost as error:
                _log.warning("schedules: %s; standing by", error, extra=event("schedules.lost"))
            finally:
                if loop.time() - began > Retrier.LONGEST:
                    retrier.reset()  # The scheduler ran for a while, so an error is a new outage.
            outage.stopped()  # Neither a stop nor a lost lease shows that the database works.
