"""Inject a fault into a sample workflow, at a point that its run without faults has passed.

* `crash`: before or after a write. The run has no further effect and saves neither its outcome nor
  its deferred records. The job comes back when its lease has expired.
* `shutdown`: before a value is saved. The worker cancels the run and releases the job.
* `suspend`: before or after a checkpoint. The run ends, and the job comes back a minute later.
* `outage`: after a run. No worker runs for ten days, while signals arrive and deadlines pass.

Only a crash or a shutdown may repeat an effect, and only if its step had not been saved.
"""

import asyncio
from collections import Counter

import pytest
from workflow_world import HOUR, World

from alkstore_core._attempts.decision import Cause
from alkstore_core._attempts.exceptions import ClaimLost, Parked, Suspended
from alkstore_core._execution.drain import Drain
from alkstore_core._workflows.engine import steps
from alkstore_core._workflows.engine.checkpoint import Checkpoint
from alkstore_core._workflows.engine.current import inside
from alkstore_core._workflows.engine.workflow import Workflow
from alkstore_core.worker import Outcome

READS = {"read", "read_records", "<lambda>"}
"""The names of the functions that `Checkpoint.on_store` gets and that write nothing."""


class FaultyWorld(World):
    """A world that lists the possible faults in `passed`, and injects `fault` if it gets there."""

    def __init__(self, program, store, clock, decorator="task", fault=None):
        super().__init__(program, store, clock, decorator)
        self.replay = False
        self.fault, self.passed = fault, []
        self._visits = Counter()
        self._unsaved = {}
        """The effects of the current run that it has not saved, by their checkpoint's name."""
        self._victim = None

    async def run(self):
        """Run the program with the fault, and check what it did."""
        with pytest.MonkeyPatch.context() as patch:
            for owner, name, wrapper in [
                (Workflow, "checkpoint", self._checkpoint),
                (Checkpoint, "on_store", self._on_store),
                (steps, "_attempt", self._write),
                (steps, "_complete", self._write),
                (Drain, "complete", self._complete),
            ]:
                patch.setattr(owner, name, _wrapped(getattr(owner, name), wrapper))
            await super().run()

    def do_sync(self, *words):
        """Have an effect, unless the caller's process is gone."""
        caller = inside.get()
        with self.lock:
            if self._has_hit(caller.workflow.run, "crash", "shutdown"):
                raise Suspended
            effect = super().do_sync(*words)
            self._unsaved.setdefault(caller.name, []).append(effect)
        return effect

    def _reaches(self, run, kind, place):
        self._visits[kind, place] += 1
        if kind == "suspend" and self._visits[kind, place] > 1:
            return False  # The checkpoint is being replayed.
        self.passed.append((kind, place, self._visits[kind, place]))
        if self.passed[-1] == self.fault:
            self._victim = run
        return self.passed[-1] == self.fault

    def _has_hit(self, run, *kinds):
        return run is self._victim and self.fault[0] in kinds

    async def _checkpoint(self, original, workflow, kind, name, *args, **options):
        full_name = f"{branch.name}/{name}" if (branch := inside.get()) else name
        if self._reaches(workflow.run, "suspend", f"before {full_name}"):
            workflow.stop(Parked(0))
        value = await original(workflow, kind, name, *args, **options)
        self._unsaved.pop(full_name, None)
        if self._reaches(workflow.run, "suspend", f"after {full_name}"):
            workflow.stop(Parked(0))
        return value

    async def _on_store(self, original, point, work):
        if (name := getattr(work, "__name__", "write")) in READS:
            return await original(point, work)
        await self._interrupt(point, f"before {name}")
        value = await original(point, work)
        if name == "add":
            self._unsaved.pop(point.name.removesuffix("/"), None)
        await self._interrupt(point, f"after {name}")
        return value

    async def _write(self, original, point, *args):
        await self._interrupt(point, f"before {original.__name__}")
        await original(point, *args)
        await self._interrupt(point, f"after {original.__name__}")

    async def _interrupt(self, point, when):
        workflow, run, place = point.workflow, point.workflow.run, f"{when} of {point}"
        self._reaches(run, "crash", place)
        if self._has_hit(run, "crash"):
            workflow.stop(ClaimLost("crashed"))
        if when == "before add" and self._reaches(run, "shutdown", place):
            run.cause = Cause.SHUTDOWN
            workflow.context.root.cancel()
            try:
                await asyncio.Future()
            finally:
                workflow.context.root.uncancel()  # Otherwise `drain` takes it for its own.

    async def _complete(self, original, jobs, run, error):
        if run.job.queue not in {self.flow.name, self.child.name}:
            return await original(jobs, run, error)
        self._reaches(run, "crash", "before the outcome")
        with self.lock:
            unsaved, self._unsaved = self._unsaved, {}
        if self._has_hit(run, "crash", "shutdown"):
            self.may_repeat.update(each for effects in unsaved.values() for each in set(effects))
        if self._has_hit(run, "crash"):
            await self.clock.advance(run.job.claim_expires_at + 1 - self.clock.now())
            return Outcome.LOST
        outcome = await original(jobs, run, error)
        if self._has_hit(run, "suspend"):
            await self.clock.advance(60)
        if not self.program.needs_workers and self._reaches(run, "outage", "after the outcome"):
            while self.signals:
                await self.clock.advance(self.until_signal())
                await self.ref.signal(*self.signals.pop(0)[1:])
            await self.clock.advance(240 * HOUR)
        return outcome


def _wrapped(original, wrapper):
    return lambda *args, **options: wrapper(original, *args, **options)
