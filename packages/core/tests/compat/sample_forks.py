"""Workflows with `map`, `parallel` and `race`, through the 0.5 public API.

The plans are written as in `sample_branches.py`. The word `never` waits for a signal that is not
sent, `varying` gets another argument after the upgrade, and `twice` fails both of its attempts.
"""

import asyncio
from decimal import Decimal
from functools import partial

from sample_branches import KINDS, WAITS, Branches
from sample_tasks import INVOICE, KEY

from alkstore_core.worker import TaskFailed, current_job

ITEMS = [INVOICE, Decimal("10.50"), (1, {2}), {3: KEY}, None]


class Forks(Branches):
    """The sample App. Unless `deploy` is true, the upgrade leaves the workflows' code as it was."""

    def __init__(self, store, *, recording=False, deploy=True):
        if not deploy:
            self._deployed = self._branching
        super().__init__(store, recording=recording)

    async def _step(self, label, word):
        job = current_job()
        match word:
            case "never":
                return await job.wait_for("never", str)
            case "varying":
                return await job.step(word, self._varying, label, self.recording)
            case "twice":
                try:
                    await job.using(max_attempts=2).step(word, self._act, label, "exhaust")
                except TaskFailed:
                    return "twice:failed"
        return await super()._step(label, word)

    async def _varying(self, label: str, _argument: object) -> str:
        return self._note(label, "varying")

    def _functions(self, label, plans):
        return [partial(self._flow, label, plan) for plan in plans]

    async def _map(self, label, plans):
        values = []
        await current_job().map("map", partial(self._append, values, label), plans)
        return values

    async def _parallel(self, label, plans):
        values = []
        functions = (lambda plan=plan: self._append(values, label, plan) for plan in plans)
        await current_job().parallel("parallel", *functions)
        return values

    async def _race(self, label, plans):
        first, second = self._functions(label, plans)
        return list(await current_job().race(KEY, first=first, second=second))

    async def _nested(self, label, plans):
        won, rest = await current_job().parallel(
            "outer", lambda: self._race(label, plans[:2]), lambda: self._map(label, plans[2:])
        )
        return won + rest

    async def _stoppable(self, label, plans):
        """Race the first branch against a `map` of the others."""
        stop, done = partial(self._flow, label, plans[0]), partial(self._map, label, plans[1:])
        return [(await current_job().race("batch", stop=stop, done=done))[0]]

    async def _saga(self, label, plans):
        functions = self._functions(label, plans)
        values = await current_job().parallel("saga", *functions, return_exceptions=True)
        return [each.error_type if isinstance(each, TaskFailed) else each for each in values]

    async def _swapped(self, label, plans):
        return await self._saga(label, plans if self.recording else plans[::-1])

    async def _abort(self, label, plans):
        try:
            return await self._race(label, plans)
        except TaskFailed:
            return ["aborted"]

    async def _reraise(self, label, plans):
        """Run the last plan after the failure of another, so that a redrive keeps that failure."""
        try:
            return await self._map(label, plans[:-1])
        except TaskFailed:
            await self._flow(label, plans[-1])
            raise

    async def _limited(self, label, plans):
        return await current_job().map("map", partial(self._flow, label), plans, concurrency=2)

    async def _typed(self, label, plans):
        """Compare the saved items with the originals, which only the recorded run passes."""

        async def branch(item):
            await self._flow(label, plans[0])
            return item

        found = await current_job().map("map", branch, ITEMS if self.recording else [])
        return [f"items:{ITEMS == found}"]

    async def _whole(self, label, _plans):
        """Run branches without checkpoints, whose values and errors are saved."""

        async def raising():
            await asyncio.sleep(0)
            raise LookupError(self._note(label, "raised"))

        functions = partial(self._note, label, "plain"), partial(self._invoice, label), raising
        plain, typed, error = await current_job().parallel(
            "all", *functions, return_exceptions=True
        )
        return [plain, f"typed:{INVOICE == typed}", repr(error)]

    async def _direct(self, label, plans):
        """Call each function as a branch without checkpoints, and after the upgrade in a step."""
        job = current_job()
        branch = partial(self._act, label) if self.recording else partial(self._in_step, label)
        return await job.map("map", branch, map(str.strip, plans))

    async def _in_step(self, label, plan):
        return await current_job().step("do", self._act, label, plan)


# Each workflow's plan and result by label. A slow first branch makes the saved order differ from
# the order in which the branches start.
FORKING = {
    **{
        f"{program} at {kind}": (
            f"{program}: slow {kind} after | quick transaction",
            f"quick:old transaction:old slow:old {value} after:new",
        )
        for program in ("map", "parallel")
        for kind, value in KINDS.items()
    },
    **{
        f"race at {kind}": (
            f"race: quick never lost | slow {kind} after",
            f"second slow:old {value} after:new",
        )
        for kind, value in KINDS.items()
    },
    "at every wait": (f"saga: {'|'.join(WAITS)}", " ".join(KINDS[kind] for kind in WAITS)),
    "before a transaction": ("map: sleep transaction | a", "a:old sleep transaction:new"),
    "after branches": ("map: slow | catch typed; sleep", "catch:failed typed:True slow:old sleep"),
    "race won by a step": ("race: slow lost | quick; sleep", "second quick:old sleep"),
    "race won by a signal": ("race: sleep lost | signal; until", "second signal:öld until"),
    "race won by a timeout": ("race: signal lost | brief; sleep", "second brief:late sleep"),
    "race won by an error": ("abort: sleep lost | fail; until undo", "aborted until undo:new"),
    "race signalled unnoticed": ("race: sleep lost | signal; after", "second signal:öld after:new"),
    "race before its deadline": ("race: signal lost | sleep; after", "second sleep after:new"),
    "stopped batch": ("stoppable: slow | a sleep lost | never lost; until", "stop until"),
    "nested": ("nested: sleep lost | a | slow until | b", "second a:old b:old slow:old until"),
    "compensating": ("saga: slow | fail; retry", "slow:old alkstore_core.worker.Fail retry:new"),
    "failed branch": ("saga: sleep | fail; undo", "sleep alkstore_core.worker.Fail undo:new"),
    "at the limit": ("limited: a sleep | b until | c", "a:old sleep b:old until c:new"),
    "items change order": ("reordered: a sleep | b | c", "a:old sleep b:old c:old"),
    "typed items": ("typed: sleep", "items:True"),
    "argument changes": (
        "map: slow varying | a; varying sleep",
        "a:old slow:old varying:old varying:old sleep",
    ),
    "step with options": ("map: twice | a", "a:old twice:failed"),
    "no checkpoints": ("whole: ; sleep", "plain:old typed:True LookupError('raised:old') sleep"),
    "in a function": ("direct: a | hang | b", "a:old hang:new b:old"),
}
DYING = {
    "swapped functions": ("swapped: a | b; sleep", "another order"),
    "dead end": ("reraise: a | fail | undo", "déclined"),
}
"""The workflows that did not succeed under the recorded releases, with a part of their error."""
