"""Rewrite a scenario's workflows so that they follow the rules, and choose their decorator.

Such a task has the key `strict`, which lists the versions of the code that use `App.workflow`. The
others use `App.task`. No job of either kind may be held. The choices come from a random stream of
their own, so the rest of a seed's scenario is the same with and without them.
"""

import itertools
import random

from .model import BLOCKS, walk

SHARE = 0.6
"""The share of the seeds that use `App.workflow`."""


def with_strict(scenario, without=(), always=()):
    """Rewrite the workflows. With `asyncio` in `always`, they are tasks that never wait."""
    rng = random.Random(f"strict {scenario['seed']}")
    is_forced = not {"strict", "switch"}.isdisjoint(always)
    is_drawn = rng.random() < SHARE and "asyncio" not in always
    is_strict = "strict" not in without and (is_forced or is_drawn)
    may_switch = is_strict and {"switch", "deploy"}.isdisjoint(without)
    switches = (rng.random() < 0.2 or "switch" in always) and may_switch
    for task in scenario["tasks"].values():
        nodes = [node for node, _ in walk(task["body"])]
        if any(node["do"] in {"work", "once"} for node in nodes):
            continue
        task["strict"] = rng.choice([[1], [2]]) if switches else [1, 2] * is_strict
        if "asyncio" in always and not (is_strict or task["plain"]):
            task["body"] = _as_agent(task["body"])
            continue
        # A deploy that inserts a step would change the shared list, and so other steps' work.
        drops = "only" if switches else "shares" * any("only" in node for node in nodes)
        task["body"] = _Rewriter(rng, drops).block(task["body"])
    events = scenario["events"]
    if switches and all(event["do"] != "deploy" for event in events):
        deploy = {"do": "deploy", "after": rng.choice([0.3, 1, 3]), "overlap": rng.choice([0, 3])}
        events.insert(rng.randint(1, len(events)), deploy)
    return scenario


def _as_agent(nodes):
    """Return code like an agent's: chains of steps in asyncio tasks, in any order."""
    rewritten = []
    for node in (each for each in nodes if "only" not in each):
        number, blocks = node["name"].removeprefix(node["do"]), node.get("branches")
        if node["do"] in {"step", "transaction"}:
            rewritten.append({key: value for key, value in node.items() if key != "shares"})
        elif blocks is not None:
            style = "group" if node["style"] == "group" else "gather"
            fields = {"style": style, "branches": [_as_agent(each) for each in blocks]}
            rewritten.append({"do": "parallel", "name": f"parallel{number}", **fields})
        elif "body" in node:
            rewritten += _as_agent(node["body"])
        else:
            rewritten.append({"do": "step", "name": f"step{number}"})
    return rewritten


def check_never_held(history):
    """Report the holds. The generated programs follow the rules and declare their changes."""
    for claim in history.all_claims:
        if claim.is_held:
            yield "needless hold", f"{history.jobs.get(claim.ref)} is {claim.settlement.error}"


class _Rewriter:
    """Replaces asyncio with forks, and each `bare` branch with a step or a `skip` node."""

    def __init__(self, rng, dropped_key):
        self._rng = rng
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
        if node["do"] == "bare" and self._rng.random() < 0.6:
            return [self._node("skip", raises=bool(node.get("fails")))]
        if node["do"] == "bare":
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
        style = "race" if node["style"] == "race" else "parallel"
        return [self._node("fork", style=style, collects=False, branches=node["branches"])]
