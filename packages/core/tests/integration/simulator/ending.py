"""After the events, help every job to end as an operator would, and see what is left."""

import asyncio
import json

from alkstore_core.support.stored_names import SCHEDULED_HEADER
from alkstore_core.worker import ResultUnavailable

from .check_finished import check_not_kept_early
from .check_last_cancels import is_dying, must_be_cancelled
from .check_logs import is_rejected_check, was_rejected_check
from .check_reports import check_statistics, check_workers
from .model import LONG_S, find, signal_of
from .probe import LEDGER
from .strictness import check_never_held

PATIENCE_S = 150
"""How long a job may do nothing. The slowest recovery in the guides takes under two minutes."""

_SCHEDULED = ("tick", "report")
_OF_WORKERS = ("checkpointing/", "chore/", "fleet/", "limit/", "options/", "periodic/")
"""The prefixes of the records that belong to a task or a worker, and not to a job."""


async def finish(world, events):
    """Run until only dead jobs are left. Record the jobs' final states, and what is stranded."""
    history = world.history
    await events.calm_down()
    for queue in ("mail", None):
        if not any(worker.serves(queue) for worker in world.workers):
            world.start_worker({})
    history.calm_from = history.now()
    await _watch_after_correction(world)
    for name in sorted({each.name for each in history.schedules}):
        await events.unschedule({"target": name})
    await _Operator(world, events).help_jobs()
    if history.violations:
        return
    await _wait_for_cancels(world)
    if "max attempts exceeded" in repr(await world.stored_rows("dead_jobs")):
        await asyncio.sleep(12)  # Give the workers time to find and log that death.
    if world.scenario.get("on_dead"):
        await _wait_for_alerts(world)
    history.ended = history.now()
    await asyncio.gather(*(worker.stop() for worker in world.workers))
    await read_outcomes(world)


async def _watch_after_correction(world):
    """Give schedules and limits time to resume after the clock went back, then undo that."""
    history = world.history
    if (behind := history.wall() - world.loop.wall()) > 0.001:
        has_schedule = history.schedules or "tick" in world.scenario["tasks"]
        await asyncio.sleep(80 if has_schedule else 20)
        world.jump(behind + 1)


class _Operator:
    def __init__(self, world, events):
        self._world = world
        self._events = events
        self._history = world.history

    async def help_jobs(self):
        history, world = self._history, self._world
        state, changed_at, pause = None, history.now(), 0.25
        while history.now() - changed_at < PATIENCE_S and not history.violations:
            await asyncio.sleep(pause)
            await check_not_kept_early(world)
            await check_workers(world)
            history.violations += check_never_held(history)
            live = await world.stored_jobs()
            live = {
                ref: row for ref, row in live.items() if not row["queue"].startswith(_SCHEDULED)
            }
            if not await self._redrive() and not live:
                return
            jobs = [history.jobs[ref] for ref in live if ref in history.jobs]
            pause = min(pause * 1.5, 5)
            if state != (state := [(ref, self._progress(ref)) for ref in live]):
                changed_at, pause = history.now(), 0.5
            else:
                await self._end_waits(jobs)
        for ref, row in live.items() if not history.violations else ():
            job = history.jobs.get(ref)
            if job and _keeps_waiting(history, job, live):
                continue
            waits = f"at {job.runs[-1].waits}" if job and job.runs else "before its first run"
            history.violate("stranded", f"{job or row['queue']} is {row['state']} {waits}")

    def _progress(self, ref):
        job = self._history.jobs.get(ref)
        return job and (
            len({name for run in job.runs for name in run.seen}),
            min(len(job.calls), 500),
            len(job.redrives),
        )

    async def _redrive(self):
        """Redrive each dead job once after the events. Return whether there was one."""
        history, found = self._history, False
        for ref, row in (await self._world.stored_jobs("dead_jobs")).items():
            job = history.jobs.get(ref)
            is_due = job and job.enqueue and not job.was_redriven(history.calm_from, history.now())
            is_due = is_due and not must_be_cancelled(history, job, history.now())
            if is_due and int(job.key[-1]) % 4 != 3:
                await self._events.redrive_job(job, row)
                found = True
        return found

    async def _end_waits(self, jobs):
        """Send the signals that jobs wait for, and skip long delays.

        A wait that the code no longer has, or whose parent was cancelled, must end without help.
        """
        history, world = self._history, self._world
        deadlines, must_wait = [], False
        for job in jobs:
            if not job.runs:
                if job.options.get("delay") == LONG_S:
                    deadlines.append(job.enqueue.value + LONG_S)
                continue
            run = job.runs[-1]
            is_redriven = any(each.ended > run.began for each in job.redrives)
            waits = run.waits if run.ending == "suspended" and not is_redriven else []
            body = history.body(job)
            must_wait |= (is_orphan := await self._is_orphan(job))
            for name in () if is_orphan else waits:
                node = find(body, name)
                is_removed = node.get("only", world.version) != world.version
                if is_removed:
                    # If the deployed code cannot replay the job, it keeps its wait for good.
                    must_wait |= not was_rejected_check(history, run)
                elif LONG_S in {node.get("seconds"), node.get("timeout")}:
                    deadlines.append(run.entered[name][1] + LONG_S)
                elif node["do"] == "wait" and node.get("timeout") is None:
                    signal = signal_of(node, name)
                    if not any(each.name == signal and each.answer for each in job.signals):
                        await self._events.send_signal(job, signal, {})
        is_busy = any(run.busy_until > history.now() - 1 for job in jobs for run in job.runs)
        if deadlines and not (must_wait or is_busy) and max(deadlines) + 2 > world.loop.wall():
            world.jump(LONG_S + 2)

    async def _is_orphan(self, job):
        key = job.key.rsplit("/", 2)[0]
        parents = [each for each in self._history.jobs.values() if each.key == key != job.key]
        if not (parents and any(each.answer for each in parents[-1].cancels)):
            return False
        return (await self._world.client.app.ref(parents[-1].id).status()).state == "cancelled"


def _keeps_waiting(history, job, live):
    """Return whether the deployed code cannot replay a job, or a child that it waits for."""
    logged = (each for worker in history.workers for each in worker.records)
    awaited = tuple(f"{job.key}/{name}/" for run in job.runs[-1:] for name in run.waits)
    children = (c for c in history.jobs.values() if c.id in live and c.key.startswith(awaited))
    return any(is_rejected_check(history, job, each) for each in logged) or any(
        _keeps_waiting(history, child, live) for child in children
    )


async def _wait_for_cancels(world):
    """Let the workers delete the dead jobs that count as cancelled."""
    history = world.history
    for ref in await world.stored_jobs("dead_jobs"):
        job, began = history.jobs.get(ref), history.now()
        while job and await is_dying(world, job):
            if history.now() > began + PATIENCE_S:
                history.violate("cancel wins", f"{job} counts as cancelled, but stays dead")
                break
            await asyncio.sleep(1)


async def _wait_for_alerts(world):
    history = world.history
    for _ in range(PATIENCE_S // 2):
        dead = [history.jobs.get(ref) for ref in await world.stored_jobs("dead_jobs")]
        if all(job.alerts for job in dead if job and job.task not in _SCHEDULED):
            break
        await asyncio.sleep(2)
    # A death that is reported twice would be reported again by now.
    await asyncio.sleep(7 if dead else 0)


async def read_outcomes(world):
    """Record the state and the result of each job, and the ledger."""
    history = world.history
    dead = await world.stored_jobs("dead_jobs")
    live = await world.stored_jobs()
    for row in [*dead.values(), *live.values()]:
        if at := row["headers"].get(SCHEDULED_HEADER):
            history.occurrences[json.loads(row["payload"]).get("key", "tick")].add(int(at))
    for job in history.jobs.values():
        ref = world.client.app.ref(job.id)
        job.status = await ref.status()
        job.state = job.status.state
        if job.id in dead:
            job.state, job.error = "dead", dead[job.id]["last_error"]
        elif job.id in live:
            job.state = "live"
        elif job.state == "succeeded":
            try:
                job.result = await ref.result(0)
            except ResultUnavailable:
                job.result = None
    history.kept = await world.stored_rows("finished_jobs")
    rows = await world.stored_rows("jobs")
    history.ledger = [json.loads(row["payload"]) for row in rows if row["queue"] == LEDGER]


async def check_leftovers(world):
    """Let every retention period pass, and check that a worker deletes all that is left."""
    await _check_wait_records(world)
    for ref in await world.stored_jobs():
        await world.client.app.ref(ref).cancel()  # A schedule may have left a backlog.
    if world.scenario.get("compacts"):
        await _check_compaction(world)
    for _ in range(4):
        world.jump(400 * 86_400)
        worker = world.start_worker({"schedules": False})
        for _ in range(20):
            await asyncio.sleep(0.5)
            if not (left := await _leftovers(world)):
                break
        await worker.stop()
        if not left:
            return
    world.history.violate("leftovers", f"the tables still hold {left}")


async def _check_wait_records(world):
    """Check that jobs that have simply succeeded have left no lock or place in a line."""
    history = world.history
    for row in await world.stored_rows("records"):
        job = history.jobs.get(row["owner"])
        if (
            job
            and job.state == "succeeded"
            and row["key"].startswith(("waiter/", "line/", "lock/"))
        ):
            claim = history.claims[job.id][-1]
            is_over = claim.settled + 1 < claim.worker.ended
            if is_over and history.is_calm(history.claims[job.id][0].began, claim.settled + 1):
                history.violate("leftovers", f"{job} has left {row['key']}")


async def _check_compaction(world):
    """Check that a worker compacts the statistics of past minutes without changing them."""
    ended = world.loop.now()
    world.jump(200)
    worker = world.start_worker({"schedules": False})
    await asyncio.sleep(4)
    await worker.stop()
    await check_statistics(world)
    for row in await world.stored_rows("records"):
        minute = row["key"].partition("/new/")[2].partition("/")[0]
        if minute and int(minute) <= ended and row["expires_at"] > world.loop.now() + 1:
            world.history.violate("leftovers", f"{row['key']} was not compacted")


async def _leftovers(world):
    left = [f"job of {row['queue']}" for row in (await world.stored_jobs()).values()]
    left += [f"dead job of {row['queue']}" for row in await world.stored_rows("dead_jobs")]
    left += [f"finished job of {row['task']}" for row in await world.stored_rows("finished_jobs")]
    now = world.loop.now()
    for row in await world.stored_rows("records"):
        is_current = (row["expires_at"] or 0) > now and not row["owner"]
        if not (is_current or row["key"].startswith(_OF_WORKERS)):
            left.append(row["key"])
    return left
