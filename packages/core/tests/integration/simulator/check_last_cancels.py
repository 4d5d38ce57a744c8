"""An accepted cancel wins over the death of a job, and no reader sees a failure in between."""

import asyncio
import contextlib
import math

from alkstore_core.worker import ResultUnavailable, TaskCancelled, TaskFailed

from .facts import Request
from .model import find

WATCH_S = 25


def must_be_cancelled(history, job, at):
    """Return whether a cancel that was accepted before a time rules out a death up to then."""
    return any(
        cancel.answer
        and cancel.ended < at
        and not job.was_redriven(cancel.began, at)
        and _was_alive(history, job, cancel.ended, at)
        and not any(_died_unaware(history, claim, cancel) for claim in history.claims[job.id])
        for cancel in job.cancels
    )


def _was_alive(history, job, after, before):
    seen = (at for at, rows in history.snapshots if job.id in rows)
    return any(after < at < before for times in (job.seen_alive, seen) for at in times)


def _died_unaware(history, claim, cancel):
    """Return whether a worker may have dead-lettered a job before it saw the request."""
    saved = claim.settlement or claim.lost_settlement
    if not saved or saved.action != "dead" or claim.settled < cancel.began:
        return False
    # The worker looks for a request just before it saves the death. A fault can delay that write.
    if claim.settled < cancel.ended + history.margin:
        return True
    return not history.is_calm(cancel.began, cancel.ended + history.margin, claim.worker)


async def watch(world, job):
    """After a cancel, read a job's status and result in the background until it is gone."""
    history, began = world.history, world.history.now()

    async def read():
        while history.now() < min(began + WATCH_S, history.ended):
            ref, at = world.client.app.ref(job.id), history.now()
            if (state := (await ref.status()).state) == "failed":
                job.failed_reads.append(Request(at, history.now(), name="status"))
            with contextlib.suppress(TimeoutError, TaskCancelled, ResultUnavailable):
                try:
                    await ref.result(0)
                except TaskFailed:
                    job.failed_reads.append(Request(at, history.now(), name="result"))
            if state not in {"pending", "running"} and not await is_dying(world, job):
                return
            await asyncio.sleep(0.31)

    if job.id in await world.stored_jobs():
        job.seen_alive.append(began)
        world.waiters.append(asyncio.create_task(read()))


async def is_dying(world, job):
    """Return whether a job's status is already `cancelled`, but a worker has yet to delete it."""
    if not world.history.may_be_cancelled(job):
        return False
    is_stored = job.id in await world.stored_jobs() | await world.stored_jobs("dead_jobs")
    return is_stored and (await world.client.app.ref(job.id).status()).state == "cancelled"


def check_last_cancels(history):
    """Run this module's checks. `check_jobs` and `check_logs` count the alerts and deaths."""
    for job in (each for each in history.jobs.values() if each.cancels):
        if job.state == "dead" and must_be_cancelled(history, job, math.inf):
            yield "cancel wins", f"{job} is dead of {job.error!r}, after an accepted cancel"
        reads = list(job.failed_reads)
        if job.awaited and job.awaited.answer == "dead":
            reads.append(job.awaited._replace(name="awaited result"))
        for each in reads:
            if must_be_cancelled(history, job, each.ended):
                yield f"cancelled {each.name}", f"{job} showed a failure after an accepted cancel"
        if job.root:
            yield from _parent(history, job)


def _parent(history, child):
    """The parent of such a job gets `TaskCancelled`."""
    key, name, index = child.key.rsplit("/", 2)
    for parent in (each for each in history.jobs.values() if each.key == key):
        if (node := find(history.body(parent), name)).get("batch"):
            continue  # It gets only counts.
        count = len(node.get("tasks", []))
        for seen in (run.seen[name] for run in parent.runs if name in run.seen):
            if isinstance(seen.value, list) and count > 1:
                text = seen.value[int(index)]
            else:
                text = seen.value if count == 1 or child.id in seen.value else ""
            if "TaskFailed" in str(text) and must_be_cancelled(history, child, seen.at):
                yield "cancelled child", f"{parent} got {text} after an accepted cancel"
