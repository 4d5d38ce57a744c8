"""Run one of `workflow_programs.py` under `drain`, and check its result and effects."""

import asyncio
import itertools
import json
import threading
from collections import Counter

from flow_rig import redrive

from alkstore_core.worker import App, DeadJob, Fail, WorkflowHeld, current_job
from alkstore_mem.testing import drain

HOUR = 3600

_numbers = itertools.count()


class World:
    """Runs one job of a sample workflow, and fakes the services that it calls."""

    def __init__(self, program, store, clock, decorator="task"):
        self.program, self.clock, self.app = program, clock, App(store)
        self.effects = Counter()
        self.may_repeat = Counter()
        self.signals = [(clock.now() + hour * HOUR, *rest) for hour, *rest in program.signals]
        self.lock = threading.RLock()
        self.replay = None
        """The `replay` argument for `drain`."""
        define, number = getattr(self.app, decorator), next(_numbers)

        @self.app.task(name=f"alert-{number}")
        async def alert(dead: DeadJob) -> None:
            self.effects["alert"] += 1
            if self.effects["alert"] == 1:
                await redrive(current_job().store, dead.id)

        on_dead = alert if "alert" in program.effects else None

        @define(name=f"flow-{number}", keep_result="365d", on_dead=on_dead)
        async def flow(*sets: set[str]):
            return json.dumps(await program.function(current_job(), self, *sets))

        @define(name=f"child-{number}")
        async def child(effect: str, hours: int = 0) -> str:
            if hours:
                await current_job().sleep(f"before-{effect}", hours * HOUR)
            return await current_job().step(effect, self.do, effect)

        @self.app.task(name=f"row-{number}")
        async def row(effect: str) -> None:
            self.effects[effect] += 1

        self.flow, self.child, self.row = flow, child, row

    def do_sync(self, *words):
        """Have an effect, and return its name."""
        effect = ":".join(map(str, words))
        with self.lock:
            self.effects[effect] += 1
        return effect

    async def do(self, *words):
        """Have an effect, and let other branches run before returning its name."""
        effect = self.do_sync(*words)
        await asyncio.sleep(0)
        return effect

    async def reject(self, *words):
        """Have an effect, and fail without a retry."""
        raise Fail(await self.do(*words))

    async def flaky(self, failures, *words):
        """Have an effect, and fail the first `failures` times."""
        if self.effects[effect := await self.do(*words)] <= failures:
            raise ConnectionError(effect)
        return effect

    async def insert(self, tx, effect):
        """Have an effect if `tx` commits."""
        await self.row.using(tx=tx).enqueue(effect)
        return effect

    def until_signal(self):
        """Return the seconds until the next signal."""
        return max(self.signals[0][0] - self.clock.now(), 0)

    async def run(self):
        """Run the program to its end, and check what it did."""
        self.ref = ref = await self.flow.enqueue(*self.program.sets)
        while self.signals:
            _check_holds(await self._drain(self.until_signal()))
            if self.signals:
                await ref.signal(*self.signals.pop(0)[1:])
        _check_holds(await self._drain(advance=True))
        self._check(await ref.result(timeout=0))

    def run_sync(self):
        """Like `run`, for a synchronous test."""
        ref = self.flow.enqueue_sync(*self.program.sets)
        while self.signals:
            _check_holds(self._drain(self.until_signal()))
            ref.signal_sync(*self.signals.pop(0)[1:])
        _check_holds(self._drain(advance=True))
        self._check(ref.result_sync(timeout=0))

    def _drain(self, advance):
        return drain(self.app, advance=advance, collect_errors=True, replay=self.replay)

    def _check(self, result):
        expected = self.program.effects
        assert json.loads(result) == self.program.result, f"wrong result: {result}"
        assert not (missing := expected - self.effects), f"missing effects: {missing}"
        repeats = Counter({effect: self.may_repeat[effect] for effect in expected})
        assert not (extra := self.effects - expected - repeats), f"extra effects: {extra}"


def _check_holds(handled):
    assert not [each.error for each in handled if isinstance(each.error, WorkflowHeld)]
