"""Rewrite a scenario's workflows so that they follow the rules of `App.workflow`.

Such a task has the key `strict`, which lists the versions of the code that use that decorator. Its
jobs get all other checks, and are never held. The choices come from a random stream of their own,
so the rest of a seed's scenario is the same with and without them.
"""

import itertools
import math
import random

from .model import BLOCKS, TIMERS, walk

SHARE = 0.4
"""The share of the seeds whose workflows are rewritten."""


def with_strict(scenario, without=(), always=()):
    """Rewrite the workflows in a share of the scenarios, and let some change their decorator."""
    rng = random.Random(f"strict {scenario['seed']}")
    is_forced = not {"strict", "switch"}.isdisjoint(always)
    is_drawn = rng.random() < SHARE and {"asyncio", "parallel", "unsaved_races"}.isdisjoint(always)
    if "strict" in without or not (is_forced or is_drawn):
        return scenario
    may_switch = {"switch", "deploy"}.isdisjoint(without)
    switches = (rng.random() < 0.2 or "switch" in always) and may_switch
    for task in scenario["tasks"].values():
        nodes = [node for node, _ in walk(task["body"])]
        if not any(node["do"] in {"work", "once"} for node in nodes):
            task["strict"] = rng.choice([[1], [2]]) if switches else [1, 2]
            # A deploy that inserts a step would change the shared list, and so other steps' work.
            drops = "only" if switches else "shares" * any("only" in node for node in nodes)
            task["body"] = _Rewriter(rng, drops, switches).block(task["body"])
    events = scenario["events"]
    if switches and all(event["do"] != "deploy" for event in events):
        deploy = {"do": "deploy", "after": rng.choice([0.3, 1, 3]), "overlap": rng.choice([0, 3])}
        events.insert(rng.randint(1, len(events)), deploy)
    return scenario


def check_never_held(history):
    """Report the holds. The generated programs follow the rules and declare their changes."""
    for claim in history.all_claims:
        if claim.is_held:
            yield "needless hold", f"{history.jobs.get(claim.ref)} is {claim.settlement.error}"


class _Rewriter:
    """Replaces asyncio with forks, and gives each branch a checkpoint or a `skip` node."""

    def __init__(self, rng, dropped_key, switches):
        self._rng = rng
        self._switches = switches
        self._dropped_key = dropped_key
        self._numbers = itertools.count(1000)
        self._is_in_race = False

    def block(self, nodes):
        return [each for node in nodes for each in self._rewrite(dict(node))]

    def _node(self, kind, **fields):
        return {"do": kind, "name": f"{kind}{next(self._numbers)}", **fields}

    def _rewrite(self, node):
        node.pop(self._dropped_key, None)
        if node["do"] == "parallel":
            return self.block(self._without_asyncio(node))
        # Limitation: `App.task` does not replay a loser's branch that only calls `job.skip`, so the
        # loser stops at the fork around that branch.
        may_skip = not (self._switches and self._is_in_race)
        if node["do"] == "bare" and self._rng.random() < 0.6 and may_skip:
            return [self._node("skip", raises=bool(node.get("fails")))]
        if node["do"] in {"bare", "nap"}:
            return [node | self._node("step")]
        if self._is_in_race:
            node.pop("only", None)
        block = self._branch if node["do"] == "fork" else self.block
        if node.get("style") == "race" and not self._is_in_race:
            block = self._rival
        node |= {key: block(node[key]) for key in BLOCKS if key in node}
        if "branches" in node:
            node["branches"] = [block(branch) for branch in node["branches"]]
        return [node]

    def _branch(self, nodes):
        """Let some branches change the shared list before their first checkpoint."""
        return [self._node("skip") for _ in range(self._rng.random() < 0.15)] + self.block(nodes)

    def _rival(self, nodes):
        """Keep one change, at the end. No new checkpoint may precede or replace a loser's step."""
        changed = [node for node in nodes if "only" in node][:1]
        self._is_in_race = True
        kept = self._branch([node for node in nodes if node not in changed])
        self._is_in_race = False
        return kept + self.block(changed)

    def _without_asyncio(self, node):
        branches, style = node["branches"], node["style"]
        if style in TIMERS:
            branches = [*branches, [self._node("sleep", seconds=math.ceil(node["limit"]))]]
        style = "race" if style in {"race", *TIMERS} else "parallel"
        fork = self._node("fork", style=style, collects=False, branches=branches)
        return [fork, *node.get("then", []), *node.get("otherwise", [])]
