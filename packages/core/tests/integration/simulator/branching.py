"""Generate a small scenario around one workflow with branches, for `--branches`."""

import random

from .scenarios import Generator
from .strictness import with_strict

_SHARES = {
    **dict.fromkeys(["failures", "sleeps", "waits", "races"], 0.65),
    **dict.fromkeys(["catching", "using", "sharing", "bare", "signal_names"], 0.4),
    **dict.fromkeys(["plain", "transactions", "children"], 0.25),
    **dict.fromkeys(["loops", "values", "commits", "deploy"], 0.1),
    **dict.fromkeys(["timeouts", "asyncio", "parallel", "locks"], 0.05),
    **dict.fromkeys(["kill", "freeze", "outage"], 0.6),
}
_EVENTS = ["traps", "traps", "traps", "crashes", "kill", "stop", "outage", "freeze", "pause"]
_EVENTS += ["jump", "cancel", "redrive", "run_now"]


def generate_branching(seed, without=(), always=()):
    """Return the scenario of a seed. A quarter of them use asyncio's branches instead of forks."""
    rng = random.Random(seed)
    features = {name for name, share in _SHARES.items() if rng.random() < share}
    if rng.random() < 0.25 or "asyncio" in always:
        features |= {"parallel", "asyncio"}
    else:
        features.add("forks")
    if seed % 4 == 1:  # Make waits end while a sibling runs.
        features |= {"long_jobs", "sleeps"}
    generator = _Branching(rng, {*features, *always, "traps"} - set(without), set(always))
    # The checks of the clean-up take as long as the rest of such a scenario.
    scenario = {"seed": seed, "brief": seed % 20 > 0, **generator.small_scenario(without)}
    return with_strict(scenario, without, {*always, *features & {"asyncio"}})


class _Branching(Generator):
    def small_scenario(self, without):
        rng = self.rng
        if "children" in self.features:
            self.tasks["t0"] = self.task(is_workflow=False)
        self.tasks["t1"] = task = self.task(has_branches=True)
        task["options"]["visibility_timeout"] = 6
        events = [self._enqueue("t1")]
        kinds = [kind for kind in _EVENTS if kind not in without]
        kinds = rng.choices(kinds, k=rng.randint(1, 2))
        kinds += ["waits"] * rng.randint(0, 2) * ("waits" in self.features)
        events += [self._pause() | getattr(self, f"_{kind}_event")() for kind in kinds]
        if "deploy" in self.features:
            events.append(self._pause() | self._deploy() | {"overlap": rng.choice([0, 2])})
        events[1:] = rng.sample(events[1:], len(events) - 1)
        if has_typo := "deploy" in self.features and self.coin():
            # Leave the job alone until the new code has replayed it.
            task["body"].append(self._node("step", only=2))
            events[1:] = [{"do": "deploy", "after": 3}, {"do": "redrive", "after": 8}]
        return {
            "typo": has_typo,
            "latency": rng.choice([0, 0, 0.002, 0.02]),
            "grace": rng.choice([1, 10]),
            "workers": [{}] * rng.choice([1, 1, 1, 2]),
            "tasks": self.tasks,
            # The traps are disarmed after the last event.
            "events": [*events, *[{"do": "redrive", "after": 2}] * ("traps" in kinds)],
        }

    def _workflow(self):
        self._room = self.rng.randint(3, 6)
        kind = "fork" if "forks" in self.features else "parallel"
        nodes = [self._any(0, 0.25, kind)]
        if self.has("catching", 0.4):
            handler = self._block(1, self.rng.randrange(2), risk=0.1)
            nodes = [self._node("try", body=nodes, handler=handler, reraise=self.coin())]
        return nodes + self._block(0, self.rng.choice([0, 1, 1, 2]))
