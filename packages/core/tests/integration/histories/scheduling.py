"""Workloads that run a schedule and take the leadership away from each other."""

import asyncio
import contextlib

from alkstore_core import LeadershipLost, StopToken
from alkstore_core.fleet import Fleet

SCHEDULE_QUEUE = "ticks"
"""No process claims its jobs, so it keeps one for each run."""
LEADER_LOCK = "__alkstore_scheduler"


def declare(store):
    """Create the schedule, or declare it again, which must keep its next run time."""
    return store.schedule("tick", "@every 1s", SCHEDULE_QUEUE, 0)


async def run_schedules(actor):
    """Fire the schedule as the leader, or wait to become the leader."""
    with contextlib.suppress(LeadershipLost):
        await actor.store.run_schedules(StopToken())


async def depose_leader(actor):
    """End the lease of the leader, which may be alive, frozen or dead, and declare the schedule."""
    await asyncio.sleep(actor.random.uniform(0, 4))
    for lock in await actor.store.locks():
        if lock.name == LEADER_LOCK:
            with actor.log.call("depose") as call:
                call.result = await Fleet(actor.store).release_lock(lock.name, lock.token)
    await declare(actor.store)
