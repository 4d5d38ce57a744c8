"""Workflows with asyncio branches, finished jobs and paused schedules, through the 0.4 public API.

A plan such as `gather: a b | c; d` names a method of `Branches`, the checkpoints of each branch,
and those after the branches. The words are those of `sample_flows.py`, and any other is a step.
The step `slow` finishes last in the recording, and `added` exists only after the upgrade.
"""

import asyncio
import contextlib
import uuid

from sample_data import DECADES
from sample_flows import WAIT, Flows

from alkstore_core.worker import TaskFailed, current_job


class Branches(Flows):
    """The sample App with branching workflows. `replayed` has the labels of those that ran."""

    def __init__(self, store, *, recording=False):
        super().__init__(store, recording=recording)
        self.replayed = set()
        # With another function, the upgrade counts as a deploy even if this file is unchanged.
        self._declare("branching", self._branching if recording else self._deployed)
        self._declare("periodic", self._periodic, every=WAIT, overlap=False)

    def _declare(self, name, function, **options):
        super()._declare(name, function, keep_finished=DECADES, **options)

    async def _periodic(self) -> None:
        await self._tick("periodic")

    async def _deployed(self, label: str, plan: str) -> str:
        self.replayed.add(label)
        return await self._branching(label, plan)

    async def _branching(self, label: str, plan: str) -> str:
        program, _, rest = plan.partition(":")
        branches, _, tail = rest.partition(";")
        values = await getattr(self, f"_{program}")(label, branches.split("|"))
        return " ".join([*values, await self._flow(label, tail)]).strip()

    async def _act(self, label: str, plan: str) -> str:
        if plan == "slow" and self.recording:
            await asyncio.sleep(2)
        return await super()._act(label, plan)

    async def _step(self, label, word):
        if word == "added" and self.recording:
            return ""
        return await super()._step(label, word)

    async def _append(self, values, label, plan):
        """Run a branch. The shared list shows the order in which all checkpoints returned."""
        for word in plan.split():
            values.append(await self._flow(label, word))

    async def _gather(self, label, plans):
        values = []
        await asyncio.gather(*(self._append(values, label, plan) for plan in plans))
        return values

    async def _group(self, label, plans):
        values = []
        async with asyncio.TaskGroup() as group:
            for plan in plans:
                group.create_task(self._append(values, label, plan))
        return values

    async def _wait_all(self, label, plans):
        values = []
        tasks = [asyncio.create_task(self._append(values, label, plan)) for plan in plans]
        await asyncio.wait(tasks)
        for task in tasks:
            task.result()
        return values

    async def _race(self, label, plans):
        tasks = [asyncio.create_task(self._flow(label, plan)) for plan in plans]
        done, pending = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        for task in pending:
            task.cancel()
        return [task.result() for task in tasks if task in done]

    async def _cancel(self, label, plans):
        """Cancel the first branch after the second, and note when it ends relative to the third."""
        values = []
        first, second, third = (asyncio.create_task(self._append(values, label, p)) for p in plans)
        await second
        first.cancel()
        await asyncio.wait([first])
        values.append("cancelled")
        await third
        return values

    async def _nested(self, label, plans):
        won, rest = await asyncio.gather(
            self._race(label, plans[:2]), self._group(label, plans[2:])
        )
        return won + rest

    async def _saga(self, label, plans):
        branches = (self._flow(label, plan) for plan in plans)
        values = await asyncio.gather(*branches, return_exceptions=True)
        return [each.error_type if isinstance(each, TaskFailed) else each for each in values]

    async def _abort(self, label, plans):
        try:
            values = await self._group(label, plans)
        except* TaskFailed:
            values = ["aborted"]
        return values

    async def _limited(self, label, plans):
        semaphore = asyncio.Semaphore(2)

        async def item(plan):
            async with semaphore:
                return await self._flow(label, plan)

        return sorted(await asyncio.gather(*map(item, plans)))

    async def _reordered(self, label, plans):
        """Take the items in another order after the upgrade, as from a set or an unsorted query."""
        return await self._limited(label, plans if self.recording else plans[::-1])

    async def _completed(self, label, plans):
        tasks = [asyncio.create_task(self._flow(label, plan)) for plan in plans]
        return sorted([await each for each in asyncio.as_completed(tasks)])

    async def _remind(self, label, plans):
        values, job = [], current_job()
        for timeout, plan in zip((5, WAIT), plans, strict=True):
            with contextlib.suppress(TimeoutError):
                answer = await job.wait_for(f"for {timeout}", str, signal="signal", timeout=timeout)
                return [*values, answer]
            values.append(await self._flow(label, plan))
        return values

    async def _untyped(self, label, _plans):
        job, child = current_job(), self.tasks["plain"]
        steps = job.step("id", uuid.uuid4), job.step("ref", child.enqueue, f"{label}/0", "step")
        return [type(each).__name__ for each in await asyncio.gather(*steps)]


KINDS = {
    "sleep": "sleep",
    "until": "until",
    "signal": "signal:nëw",
    "timeout": "timeout:late",
    "retry": "retry:new",
    "call": "(sleep)",
    "gather": "[sleep]",
    "hang": "hang:new",
    "fail": "fail:new",
}
"""Each kind of checkpoint at which a recorded branch has stopped, and its final value."""
WAITS = [kind for kind in KINDS if kind not in {"hang", "fail"}]

# Each workflow's plan and result by label. The first branch is slow, so that the saved order
# differs from the order in which the branches start.
BRANCHING = {
    **{
        f"{program} at {kind}": (
            f"{program}: slow {kind} after | quick transaction",
            f"quick:old transaction:old slow:old {value} after:new",
        )
        for program in ("gather", "group", "wait_all")
        for kind, value in KINDS.items()
    },
    "at every wait": (f"saga: {'|'.join(WAITS)}", " ".join(KINDS[kind] for kind in WAITS)),
    "before a transaction": ("group: sleep transaction | a", "a:old sleep transaction:new"),
    "after branches": (
        "gather: slow | catch typed; sleep",
        "catch:failed typed:True slow:old sleep",
    ),
    "race won by a step": ("race: slow lost | quick; sleep after", "quick:old sleep after:new"),
    "race won by a signal": ("race: sleep lost | signal; until", "signal:öld until"),
    "race won by a timeout": ("race: signal lost | brief; sleep", "brief:late sleep"),
    "race signalled unnoticed": ("race: sleep lost | signal; after", "signal:öld after:new"),
    "race before its signal": ("race: sleep lost | signal; after", "signal:nëw after:new"),
    "race before its deadline": ("race: signal lost | sleep; after", "sleep after:new"),
    "loser in a step": ("race: hang lost | slow; after", "slow:old after:old"),
    "cancelled branch": ("cancel: sleep lost | a | slow until", "a:old cancelled slow:old until"),
    "nested": ("nested: sleep lost | a | slow until | b", "a:old b:old slow:old until"),
    "compensating": ("saga: slow | fail; retry", "slow:old alkstore_core.worker.Fail retry:new"),
    "aborted": ("abort: slow lost | sleep late | fail; until undo", "aborted until undo:new"),
    "behind a semaphore": ("limited: a sleep | b until | c", "a:old sleep b:old until c:new"),
    "items change order": ("reordered: a | b | c | d; sleep", "a:old b:old c:old d:old sleep"),
    **{
        f"step added to {program}": (
            f"{program}: added a | b | c | d; sleep",
            "added:new a:old b:old c:old d:old sleep",
        )
        for program in ("saga", "limited", "completed")
    },
    "reminded": ("remind: first | second", "first:old nëw"),
    "untyped values": ("untyped: ; sleep", "UUID TaskRef sleep"),
}
