"""Run one scenario and check its history."""

import asyncio
import contextlib
import faulthandler
import logging
import tempfile
import traceback
from pathlib import Path

from . import source
from .check_admission import check_admission
from .check_claims import check_claims
from .check_failovers import check_failovers
from .check_finished import check_finished, check_not_kept_early
from .check_forks import check_forks
from .check_jobs import check_jobs
from .check_last_cancels import check_last_cancels
from .check_limits import check_limits
from .check_logs import Recorder, check_logs
from .check_outages import check_outages
from .check_overlaps import check_overlaps
from .check_prefetch import check_prefetch
from .check_promptness import check_promptness
from .check_reports import (
    check_details,
    check_findings,
    check_listed_schedules,
    check_statistics,
    check_workers,
)
from .check_schedules import check_schedules
from .check_starts import check_starts
from .check_stored_names import check_record_keys
from .check_workflows import check_workflows
from .consumers.generating import CONSUMERS
from .consumers.running import run_consumers
from .conversations.generating import TALK
from .conversations.running import run_conversations
from .determinism import deterministic
from .ending import check_leftovers, finish
from .events import Events
from .holds.running import run_holds
from .job_logs import check_job_logs
from .loop import StuckError, VirtualLoop
from .replacing import TASK, run_replacing
from .world import World

HANG_S = 500
"""The largest scenarios take a minute of CPU, and much longer on a busy machine."""


def simulate(scenario, runner, *, cleans_up=True):
    """Run a scenario on the engines of `runner`. Return the violations and the log."""
    # Virtual time cannot end a wait for something that is not simulated.
    faulthandler.dump_traceback_later(HANG_S, exit=True)
    loop = VirtualLoop()
    logging.root.handlers = [Recorder()]
    with deterministic(loop, scenario.get("seed", 0)), tempfile.TemporaryDirectory() as folder:
        world = World(loop, runner, Path(folder), scenario)
        history = world.history
        try:
            run = run_replacing if TASK in scenario["tasks"] else _run
            run = run_holds if "releases" in scenario else run
            run = run_conversations if TALK in scenario["tasks"] else run
            run = run_consumers if CONSUMERS in scenario["tasks"] else run
            loop.run_until_complete(run(world, cleans_up))
            history.violations += check_failovers(history)
        except StuckError as error:
            history.violate("progress", str(error))
        except Exception as error:  # noqa: BLE001 - reported with the scenario that caused it.
            history.violate(type(error).__name__, traceback.format_exc())
        found = list(dict.fromkeys(history.violations)), list(history.log)
        _tear_down(world)
    return found


async def _run(world, cleans_up):
    history, events = world.history, Events(world)
    world.client = await world.new_client()
    snapshots = asyncio.create_task(world.take_snapshots())
    for options in world.scenario.get("workers") or [{}]:
        world.start_worker(options)
    for event in world.scenario.get("events", []):
        await events.apply(event)
        await check_not_kept_early(world)
        await check_workers(world)
        await check_listed_schedules(world)
    await finish(world, events)
    if history.violations:
        return
    await asyncio.gather(snapshots, *world.waiters)
    if not (is_brief := world.scenario.get("brief")):
        await events.search({})
    history.finish()
    checks = [
        check_workflows,
        check_forks,
        check_jobs,
        check_limits,
        check_schedules,
        check_finished,
        check_admission,
        check_outages,
        check_starts,
        check_overlaps,
        check_last_cancels,
    ]
    for check in (*checks, check_prefetch, check_claims, check_promptness, check_logs):
        history.violations += check(history)
    await check_details(world)
    await check_record_keys(world)
    await check_job_logs(world)
    if is_brief:
        return
    for check in (check_workers, check_listed_schedules, check_statistics, check_findings):
        await check(world)
    if cleans_up and not history.violations:
        await check_leftovers(world)


def _tear_down(world):
    """End what killed processes have left behind, so that a long run does not grow."""
    loop = world.loop

    async def cancel_all():
        for process in world.processes:
            process.engine.is_closed = True
            process.engine.disconnect()
        await asyncio.sleep(0.01)
        for process in world.processes:
            process.is_halted = process.is_blocked = False
            loop.release(process)
        for _ in range(20):
            if not (tasks := asyncio.all_tasks() - {asyncio.current_task()}):
                break
            for task in tasks:
                task.cancel()
            await asyncio.wait(tasks, timeout=3)
        for database in world.databases:
            await database.call(database.real.close)

    loop.iterations = 0
    with contextlib.suppress(StuckError):
        loop.run_until_complete(cancel_all())
    for thread in loop.threads:
        thread.abort()
    loop.close()
    source.unload()
