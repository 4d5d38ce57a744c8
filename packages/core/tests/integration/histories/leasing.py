"""Workloads that claim jobs and take locks, and sometimes keep them too long."""

import asyncio
import time

from alkstore_core import QueueOpts

from .history import QUEUE

CLAIM_S = 2
LOCK_S = 1
OUTCOMES = {"ack": 12, "retry": 2, "release": 1, "cancel": 1, "abandon": 1}
"""What a worker does with a job, and how often in proportion."""


def open_queue(store):
    """Return the queue. Its jobs never run out of attempts."""
    return store.queue(QUEUE, QueueOpts(visibility_timeout_s=CLAIM_S, max_attempts=10_000))


async def claim_jobs(actor):
    """Claim jobs, and handle each in its own task. It never polls, so it needs its wakes."""
    queue, worker = open_queue(actor.store), actor.log.new_id()
    async with queue.wakes() as wakes, asyncio.TaskGroup() as group:
        while True:
            try:
                async with asyncio.timeout(
                    actor.random.random() / 500 if actor.chance(0.05) else None
                ):
                    claimed = await _claim(actor, queue, worker)
            except TimeoutError:
                actor.log.note("claim_cancelled")
                continue
            for lease, handle in claimed.items():
                group.create_task(_handle(actor.split(), queue, handle, lease))
            if not claimed and await wakes.recv() is None:
                raise RuntimeError("the wakes of an open store have ended")


async def _claim(actor, queue, worker):
    """Claim a batch, and return its handles by the names that their leases have in the log."""
    with actor.log.call("claim") as call:
        handles = await queue.claim_batch(worker, actor.random.choice([1, 2, 8]))
        claimed = {actor.log.new_id(): handle for handle in handles}
        call.result = [
            {"lease": lease, "job": h.job.payload_as(str), "deadline": h.job.claim_expires_at}
            for lease, h in claimed.items()
        ]
    return claimed


async def _handle(actor, queue, handle, lease):
    # Some handlers return at about the expiry of their claim. Later attempts take longer, so that
    # such a handler often finds its job under another live claim.
    await actor.pause(0.1)
    if handle.job.attempts > 1:
        await asyncio.sleep(actor.random.random())
    elif actor.chance(0.3):
        expiry = handle.job.claim_expires_at + 1
        await asyncio.sleep(expiry + actor.random.uniform(-0.2, 0.6) - time.time())
    if actor.chance(0.2):
        with actor.log.call("heartbeat", lease=lease, seconds=CLAIM_S) as call:
            call.result = await handle.heartbeat(CLAIM_S)
    (outcome,) = actor.random.choices(list(OUTCOMES), list(OUTCOMES.values()))
    if outcome == "abandon":
        return
    methods = {
        "ack": handle.ack,
        "retry": lambda: handle.retry("failed on purpose", actor.random.choice([0, 1])),
        "release": handle.release,
        "cancel": lambda: queue.cancel(handle.job.id),
    }
    with actor.log.call(outcome, lease=lease) as call:
        call.result = await methods[outcome]()


async def hold_lock(actor):
    """Try to take one of two locks as a new owner, renew it, and usually release it."""
    await actor.pause(0.8)
    name, lease = actor.random.choice("xy"), actor.log.new_id()
    with actor.log.call("lock", name=name, lease=lease, seconds=LOCK_S) as call:
        lock = await actor.store.try_lock(name, lease, LOCK_S)
        call.result = lock and lock.token
    if lock is None:
        return
    if actor.chance(0.08):
        await asyncio.sleep(LOCK_S + actor.random.uniform(0, 1.5))  # It expires in this period.
    await actor.pause(0.1)
    for _ in range(actor.random.randint(0, 2)):
        with actor.log.call("renew", lease=lease, seconds=LOCK_S) as call:
            call.result = await lock.renew(LOCK_S)
    if actor.chance(0.97):
        with actor.log.call("unlock", lease=lease) as call:
            call.result = await lock.release()
