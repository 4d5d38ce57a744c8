"""Apply a scenario's deploys and faults, then end every hold as an operator would."""

import asyncio
import functools
from collections import defaultdict

from alkstore_core.worker import TaskFailed, current_job
from simulator import source
from simulator.ending import PATIENCE_S, read_outcomes
from simulator.events import Events
from simulator.failovers import if_lost
from simulator.loop import PROCESS

from .checks import (
    accepted,
    awaits_operator,
    check_endings,
    check_holds,
    irreplaceable_signal,
    pauses_after,
    rejected_signal,
)
from .code import imported, source_of
from .releases import accepting_text, corrected
from .tracer import work_class

DEPLOY_S = 40
"""How long a deploy may take to retry the held jobs, once the old workers have left."""
KILLED_S = 700
"""The same if a worker has not announced that it left. The others search every ten minutes."""


async def run_holds(world, _cleans_up):
    """Run a scenario and check its history."""
    history, events = world.history, _Events(world)
    world.releases, world.function = list(world.scenario["releases"]), events.function
    world.client = await world.new_client()
    for options in world.scenario.get("workers") or [{}]:
        world.start_worker(options)
    for event in world.scenario.get("events", []):
        await events.apply(event)
    await events.finish()
    await asyncio.gather(*(worker.stop() for worker in world.workers))
    history.violations += check_holds(history, events.code_of)
    if not history.violations:
        await read_outcomes(world)
        history.violations += check_endings(history, events.told)


class _Events(Events):
    def __init__(self, world):
        super().__init__(world)
        self.told = defaultdict(list)
        """By the key of a child, each result or failure that its parent has got."""

    def function(self, name):
        """Return a task's function in the current release."""
        world = self._world
        release, is_plain = world.releases[world.version - 1], world.scenario.get("plain", False)

        async def parent(key: str) -> None:
            call = PROCESS.get().tasks["flow"].bind(key := f"{key}/flow")
            try:
                self.told[key].append(await current_job().call("flow", call))
            except TaskFailed as error:
                self.told[key].append(repr(error))
            if_lost(functools.partial(self.told[key].remove, self.told[key][-1]))

        async def child(work: work_class(release.get("fields", ""))) -> str:
            if work.text == "stray":
                self._history.violate("not held", "a job was enqueued outside a step")
            await asyncio.sleep(0.5)
            return work.text

        parent.is_strict = True
        flow = source.load(world.folder, "flow", source_of(release, is_plain=is_plain))
        flow = imported(flow, is_plain=is_plain) if release.get("imported") else flow
        return {"parent": parent, "child": child, "flow": flow}[name]

    def code_of(self, process):
        """Return the source that fixes the workflow's version in a worker, or the current one."""
        release = self._world.releases[process.version - 1]
        return "" if release.get("imported") else source_of(release, is_plain=False)

    async def _held(self):
        """Return the latest claim of each job that is held."""
        # A hold that comes after its claim has expired is not saved, and the job may be dead.
        live = await self._world.stored_jobs()
        claims = (each[-1] for each in self._history.claims.values() if each)
        return [claim for claim in claims if claim.is_held and claim.ref in live]

    def _open_waits(self):
        """Return each job with the name of each signal that it has waited for in vain."""
        return list(
            dict.fromkeys(
                (job, mark.name)
                for job in self._history.jobs.values()
                for run in job.runs
                for mark in run.marks
                if mark.kind == "wait" and all(each.name != mark.name for each in job.signals)
            )
        )

    async def signal_one(self, event):
        if waits := self._open_waits():
            await self.send_signal(*waits[event.get("nth", 0) % len(waits)], event)

    async def signal_all(self, event):
        """Send some signals to every job, whether or not it waits for them yet."""
        for job in [job for job in self._history.jobs.values() if job.task == "flow"]:
            for name in event.get("signals", []):
                await self.send_signal(job, name, event)

    async def signal_again(self, event):
        """Replace each value that holds a job. With `keeps`, replace only mistyped ones."""
        history = self._history
        for claim in await self._held():
            job, name = history.jobs[claim.ref], rejected_signal(claim)
            if name and not (event.get("keeps") and isinstance(accepted(job, name)[-1], int)):
                await self.send_signal(job, name, event)
                is_held = claim.is_saved and claim is history.claims[job.id][-1]
                if is_held and not accepted(job, name, claim.began):
                    history.violate("signal refused", f"{job} is {claim.settlement.error}")

    async def run_now(self, event):
        if held := await self._held():
            await self._run_now(held[event.get("nth", 0) % len(held)])

    async def _run_now(self, claim):
        job, row = self._history.jobs[claim.ref], claim.row
        job.hurried.append(self._history.now())
        await self.request(f"run {job} now", lambda: self._fleet.run_now(row.queue, row.id))
        job.hurried.append(self._history.now())  # It may have waited for a lock.

    async def await_retries(self, event):
        """Check that due holds end, including those that pause for up to `pause` seconds."""
        history, pause = self._history, event.get("pause", 0)
        await self.calm_down()
        has_left = all(each.has_left for each in history.workers if not each.is_serving)
        deadline = history.now() + (DEPLOY_S if has_left else KILLED_S)
        deadline += pause and pause + 60  # Its end is rounded up to a minute.
        while due := [claim for claim in await self._held() if self._is_due(claim, pause)]:
            if history.now() > deadline:
                job, error = history.jobs[due[0].ref], due[0].settlement.error
                history.violate("hold stays", f"no worker has retried {job}, which is {error}")
                return
            await asyncio.sleep(1)

    def _is_due(self, claim, pause):
        """Return whether a hold's code or process has gone, or its signal has been replaced."""
        history, code_of = self._history, self.code_of
        return not awaits_operator(claim) and (
            code_of(claim.worker) != code_of(self._world)
            or (claim.worker.is_killed and pauses_after(history, claim, code_of)[1] <= pause)
            or accepted(history.jobs[claim.ref], rejected_signal(claim), claim.settled)
        )

    async def finish(self):
        """Let each job end or be held. Then deploy a correction, and let the rest end."""
        world = self._world
        await self.await_retries({})
        await self._help_jobs(is_corrected=False)
        await self.signal_again({"keeps": True})
        await self.await_retries({})
        await self._help_jobs(is_corrected=False)
        if await self._held() and not self._history.violations:
            world.releases.append(corrected(world.releases[world.version - 1]))
            await self.deploy({"version": len(world.releases)})
            await self.await_retries({})
            await asyncio.sleep(7)  # The other holds have to outlast the deploy.
            await self._help_jobs(is_corrected=True)

    async def _correct_type(self, signal):
        """Deploy a type that accepts a signal's value, unless the current release has it."""
        # Limitation: if a deploy adds a wait to a finished fork, its value cannot be replaced.
        releases = self._world.releases
        if (release := accepting_text(releases[-1], signal)) != releases[-1]:
            releases.append(release)
            await self.deploy({"version": len(releases)})

    async def _help_jobs(self, *, is_corrected):
        """Send signals until no job is left. Before the correction, held jobs may stay."""
        history, deadline = self._history, self._history.now() + PATIENCE_S
        while not history.violations:
            for job, name in self._open_waits():
                await self.send_signal(job, name, {})
            if is_corrected:
                await self.signal_again({"keeps": True})
            for claim in await self._held() if is_corrected else ():
                if awaits_operator(claim):
                    await self._run_now(claim)
                elif signal := irreplaceable_signal(claim):
                    await self._correct_type(signal)
            await asyncio.sleep(1)
            live = await self._world.stored_jobs()
            held = {claim.ref for claim in await self._held() if not is_corrected}
            parents = {ref for ref, row in live.items() if row["queue"] == "parent" and held}
            if not (left := live.keys() - held - parents):
                return
            if history.now() > deadline:
                row = live[min(left)]
                job = history.jobs.get(min(left), row["queue"])
                history.violate("stranded", f"{job} is {row['state']}: {row['last_error']}")
