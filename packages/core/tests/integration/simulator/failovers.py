"""Restart the database under living workers, with or without its last commits.

A loss also rewinds the history. A run that knew of a lost commit appears to have been killed when
the standby fell behind. It really goes on, but writes to a copy of its job's entry. So if it
commits anything more, the ordinary checks find a value or an outcome that no run explains.
"""

import asyncio
import contextlib
import copy
import math
import random
import sqlite3

from alkstore_core import DatabaseError
from alkstore_core.support.stored_names import CHILD_PREFIX, ERROR_PART, ONCE_PREFIX, STEP_PREFIX
from alkstore_core.worker import current_job

from .engine import SEES_LOST_COMMITS
from .loop import PROCESS

SHARE = 0.3
"""The share of the random seeds that have failovers."""

_CHECKPOINTS = (STEP_PREFIX, ONCE_PREFIX, CHILD_PREFIX, "calls/")


def with_failovers(scenario, share, *, may_lose):
    """Add failovers to a share of the scenarios. The rest of a seed's scenario stays the same."""
    rng, events = random.Random(f"failovers {scenario['seed']}"), scenario["events"]
    if rng.random() >= share:
        return scenario
    may_lose &= rng.random() < 0.8
    for _ in range(rng.randint(2, 4)):
        event = {"do": "failover", "writes": rng.randint(1, 6), "seconds": rng.choice([0, 0, 1, 2])}
        loss = {"loses": rng.choice([1, 1, 2, 3, 8, 30]), "lag": rng.choice([0, 0, 0.05, 0.5])}
        loss["with_client"] = rng.random() < 0.4
        event |= loss if may_lose else {"seamless": rng.random() < 0.5}
        events.insert(int(len(events) * rng.random() ** 2), event)
    return scenario


async def fail_over(world, event, write_in_vain):
    """Let `writes` commits pass. Then lose the next `loses`, and those of `lag` more seconds.

    A `seamless` one only changes the epoch. It is not recorded as a fault, so it excuses nothing.
    """
    database, history, standby = world.client.engine.database, world.history, None
    SEES_LOST_COMMITS.set(True)
    async with database.failing_over:
        await database.count_commits(event.get("writes", 0), 10)
        if event.get("seamless"):
            history.note("the epoch changes")
            database.begin_epoch()
            return
        if event.get("loses") and database.runner.can_lose:
            while database.writer and not database.writer.worker:
                await database.until_unlocked()  # The history has the client's commits for good.
            database.is_replicated.clear()
            standby = _Standby(world, database)
            if event.get("with_client"):
                await (client := world.process_type(world, database, latency=0)).store.open()
                with contextlib.suppress(DatabaseError):
                    await write_in_vain(client)
            await database.count_commits(event["loses"], 3)
            await asyncio.sleep(event.get("lag", 0))
        # Limitation: Postgres tells a lost claim from its successor by the time, in whole seconds.
        seconds = max(event.get("seconds", 0), 1 if standby else 0.01)
        history.note(f"the database restarts in {seconds} s")
        history.add_trouble(None, standby.at if standby else history.now(), history.now() + seconds)
        database.is_down = True
        database.begin_epoch()
        for transaction in [tx for each in history.workers for tx in each.engine.transactions]:
            transaction.is_aborted = True
            await transaction.rollback()
        await asyncio.sleep(seconds)
        if standby:
            await standby.promote()
        database.reconnect()


class _Standby:
    """A copy of a memory database, and of what the runs have recorded so far."""

    def __init__(self, world, database):
        self._world, self._database, history = world, database, world.history
        history.note("the standby falls behind")
        self.at, self._primary = history.now(), database.real._database
        if self._primary.transaction:
            self._primary.transaction.park()
        self._copy = sqlite3.connect(":memory:")
        self._primary.connection.backup(self._copy)
        database.told.clear()
        self._runs = {
            claim: claim.run and _as_killed(claim.run, history.now())
            for claim in history.all_claims
            if claim.settled > self.at or (claim.run and claim.run.busy_until > self.at)
        }
        self._jobs = {job: _observations(job) for job in history.jobs.values()}

    async def _checkpoints(self):
        rows = await self._world.stored_rows("records")
        # A run also relies on the error that it has saved for a failed step.
        relied_on = (r for r in rows if r["key"].startswith(_CHECKPOINTS) or ERROR_PART in r["key"])
        return {(r["owner"], r["key"], r["value"]) for r in relied_on}

    async def promote(self):
        """Restore the copy, and rewind each claim whose worker has built on a lost commit."""
        history, at, before = self._world.history, self.at, await self._checkpoints()
        with contextlib.closing(self._copy):
            self._copy.backup(self._primary.connection)
        history.losses.append((at, history.now()))
        lost, rewound = before ^ await self._checkpoints(), set()
        for claim in [c for c in history.all_claims if c.began > at or c in self._runs]:
            told = self._database.told[claim.worker]
            keys = sorted({key for ref, key, _ in lost if ref == claim.ref and key in told})
            if not claim.is_lost and (keys or claim.began > at or at < claim.settled < math.inf):
                what = "the claim" if claim.began > at else keys or "the outcome"
                history.note(f"{claim.worker} loses {what} of {history.jobs.get(claim.ref)}")
                self._rewind(claim)
                rewound.add(claim.ref)
        for ref, job in list(history.jobs.items()):
            if not (job in self._jobs or job.enqueue or job.runs) and ref in rewound:
                del history.jobs[ref]
        for writes in history.limits.values():
            writes[:] = [each for each in writes if each[0] < at]

    def _rewind(self, claim):
        history, run, killed = self._world.history, claim.run, self._runs.get(claim)
        claim.is_lost, claim.run, claim.lost_run = True, killed, run
        claim.started = claim.started if killed else math.inf
        history.lost_claims.append(claim)
        if claim.settled > self.at:
            claim.settled, claim.settlement, claim.is_saved = math.inf, None, False
        if claim.began > self.at:
            history.all_claims.remove(claim)
            history.claims[claim.ref].remove(claim)
        for undo in claim.undo:
            undo()
        if run:
            job, run.job = run.job, copy.copy(run.job)
            job.runs = [killed if e is run else e for e in job.runs if killed or e is not run]
            blank = _observations(type(job)(job.id, job.key, job.task))
            vars(job).update(copy.deepcopy(self._jobs.get(job, blank)))


def _observations(job):
    return {name: copy.deepcopy(getattr(job, name)) for name in job.OBSERVED}


def _as_killed(run, at):
    run = copy.deepcopy(run, {id(each): each for each in (run.job, run.worker, run.claim)})
    for each in (run, *run.calls):
        each.ended = min(each.ended, at)
    return run


def if_lost(undo):
    """Call `undo` when the current job's claim is rewound, or at once if it has been."""
    claim = PROCESS.get().claims[current_job().id]
    undo() if claim.is_lost else claim.undo.append(undo)
