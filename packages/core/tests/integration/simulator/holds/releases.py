"""Generate the versions of a workflow, and the events that deploy them, for `--holds`.

A release has a `body` of nodes, and the names that it passes to `job.changed` in `declared`. It
uses `App.task` if it `is_task`. With a `typo`, the branches of the fork of that name raise in code
that they have passed before; the name "" stands for the function itself. Each letter of `fields` is
an optional field of the calls' argument. The `imported` releases have their code in another
package, so they share one version. A wait that `breaks` has a type that no signal fits.
"""

import copy
import itertools
import random

from simulator.engine import OUTAGES
from simulator.model import walk

from .code import STATEMENTS

SHARE = 0.1
"""The share of the default seeds that are such a scenario."""

_EDITS = ["insert", "gate", "remove", "rename", "swap", "move", "alter", "alter", "shift", "retype"]
_FAULTS = ["kill", "crash", "stop", "freeze", "outage", "trap", "trap"]


def is_drawn(seed, without=(), always=()):
    """Return whether a default seed is such a scenario."""
    is_allowed = not always and {"holds", "strict"}.isdisjoint(without)
    return "holds" in always or (is_allowed and random.Random(f"holds {seed}").random() < SHARE)


def generate_holds(seed, without=(), _always=()):
    """Return the scenario of a seed."""
    return {"seed": seed, **_Generator(random.Random(seed), without).scenario()}


def corrected(release):
    """Return a release that follows the rules, and so holds no job."""
    return {"body": _without_violations(release["body"]), "declared": ["*"]}


def accepting_text(release, signal):
    """Return a release whose waits for a signal also accept a mistyped value."""
    release = copy.deepcopy(release)
    for node, _ in walk(release["body"]):
        if node["do"] == "wait" and node["name"] == signal:
            node["type"] = "int | str"
    return release


def _without_violations(body):
    body = copy.deepcopy(body)
    for _, nodes in _blocks(body):
        nodes[:] = [node for node in nodes if node["do"] != "violation"]
        for node in nodes:
            node.pop("breaks", None)
    return body


def _blocks(nodes, path=""):
    """Yield each list of nodes, after the pattern of its branches' path."""
    yield path, nodes
    for node in nodes:
        if "body" in node:
            yield from _blocks(node["body"], f"{path}{node['name']}/*/")
        for index, branch in enumerate(node.get("branches", [])):
            yield from _blocks(branch, f"{path}{node['name']}/{index}/")


class _Generator:
    def __init__(self, rng, without):
        self._rng = rng
        self._numbers = itertools.count(1)
        self._faults = [kind for kind in _FAULTS if kind not in without] * (rng.random() < 0.6)
        self._is_plain = rng.random() < 0.2
        self._has_edits = rng.random() < 0.7
        self._edits = [*_EDITS, *rng.sample(_EDITS, 2) * 10]
        self._mistypes = rng.random() < 0.35
        """Whether signals can have the wrong type."""
        self._undeclared = []
        self._early_signals = []
        self._jobs = 0

    def scenario(self):
        rng = self._rng
        body = self._block(0, rng.randint(2, 4))
        body.insert(rng.choice([1, *[len(body)] * 3]), self._node("wait"))
        releases = [{"body": body, "is_task": rng.random() < 0.2}]
        events = self._events(rng.randint(2, 4))
        if rng.random() < 0.6:  # Let the jobs pass most of the code that is going to change.
            early = [node["name"] for node, _ in walk(body[:-1]) if node["do"] == "wait"]
            events += [
                {"do": "signal_all", "signals": early} | self._value(),
                {"do": "wait", "after": 6},
            ]
        current = previous = 0
        for _ in range(rng.randint(1, 4)):
            if previous != current and rng.random() < 0.4:
                current, previous = previous, current
            else:
                releases.append(self._release(releases[current]))
                current, previous = len(releases) - 1, current
            if self._early_signals:
                events.append({"do": "signal_all", "signals": [self._early_signals.pop()]})
            events += [self._deploy(current + 1), *self._events(rng.randint(0, 3))]
            events += [{"do": "await_retries", "after": 7}] * (rng.random() < 0.7)
            for _ in range(rng.choice([*[0] * 8, 1, 2])):  # Restart with the same code.
                retries = {"do": "await_retries", "after": 7, "pause": rng.choice([0, 0, 120])}
                events += [self._deploy(current + 1, rng.choice([0, 6])), retries]
        is_imported, fields = rng.random() < 0.25, rng.choice([[""], ["", "a", "b", "ab"]])
        for release in releases:
            release |= {"imported": is_imported, "fields": rng.choice(fields)}
            release["check_arguments"] = rng.random() < 0.6 or release.get("is_task", False)
        options = {"max_attempts": rng.choice([1, 3, 4, 4]), "backoff": 1, "visibility_timeout": 6}
        sturdy = {"options": options | {"max_attempts": 50}}
        return {
            "latency": rng.choice([0, 0, 0.002, 0.02]),
            "concurrency": rng.choice([1, 10, 10]),
            "grace": rng.choice([1, 10]),
            "workers": [{}] * rng.choice([1, 1, 2]),
            "on_dead": True,
            "plain": self._is_plain,
            "tasks": {"flow": {"options": options}, "parent": sturdy, "child": sturdy},
            "releases": releases,
            "events": [self._enqueue(), *events],
        }

    # -- programs -------------------------------------------------------------------------

    def _node(self, kind, **fields):
        number = next(self._numbers)
        return {"do": kind, "name": f"n{number}", "work": f"w{number}", **fields}

    def _block(self, depth, length):
        return [self._any(depth) for _ in range(length)]

    def _any(self, depth):
        rng = self._rng
        kinds = ["step", "step", "step", "transaction", "sleep", "wait", "gather"]
        kinds += ["wait"] * 2 * self._mistypes
        kinds += [] if self._is_plain else ["map", "parallel"] * [3, 1, 0][depth]
        kind = rng.choice(kinds)
        if kind == "step":
            return self._node(kind, takes=rng.choice([0, 0, 0.3, 1.5]), fails=rng.random() < 0.1)
        if kind not in {"map", "parallel"}:
            return self._node(kind)
        branches = [self._block(depth + 1, rng.randint(1, 3 - depth)) for _ in range(2)]
        node = self._node(kind, skips=rng.random() < 0.3)
        if kind == "parallel":
            return node | {"branches": branches}
        return node | {"body": branches[0], "times": 2, "concurrency": rng.choice([1, None])}

    def _release(self, last):
        """Return a release that corrects the last one, or else changes it."""
        rng = self._rng
        body, declared = _without_violations(last["body"]), list(last.get("declared", []))
        release = {"body": body, "declared": declared}
        waits = [node for node, _ in walk(body) if node["do"] == "wait"]
        if self._mistypes and waits and rng.random() < 0.3:
            rng.choice(waits)["breaks"] = "type"
        elif self._undeclared and rng.random() < 0.5:
            declared += self._undeclared
            self._undeclared = []
        elif self._has_edits and rng.random() < 0.8:
            names = [name for _ in range(rng.choice([1, 1, 2])) for name in self._edit(body)]
            count = rng.choice([0, 0, 0, 1, len(names), len(names)])
            rng.shuffle(names)
            declared += names[:count]
            self._undeclared += names[count:]
        elif rng.random() < 0.2:
            forks = [node["name"] for node, _ in walk(body) if "skips" in node]
            release["typo"] = rng.choice(["", *forks])
        elif self._has_edits or (body == last["body"] and rng.random() < 0.8):
            for _ in range(rng.choice([1, 1, 2])):
                self._violate(body)
        else:
            release["is_task"] = rng.random() < 0.5
        return release

    def _violate(self, body):
        rng = self._rng
        forks = [node for node, _ in walk(body) if "skips" in node]
        if forks and rng.random() < 0.4:
            fork = rng.choice(forks)
            ways = ["plain", *["set"] * (fork["do"] == "map"), *["no_skip"] * 3 * fork["skips"]]
            fork["breaks"] = rng.choice(ways)
            return
        path, nodes = rng.choice(list(_blocks(body)))
        ways = [way for way in STATEMENTS if path or way != "blocking"] + ["future"] * 2
        how = "enqueue" if self._is_plain else rng.choice(ways)
        nodes.insert(rng.randint(0, len(nodes)), self._node("violation", how=how))

    def _edit(self, body):
        """Change a body, and return the patterns that declare the change."""
        while True:
            path, nodes = self._rng.choice(list(_blocks(body)))
            edit = getattr(self, f"_{self._rng.choice(self._edits)}")
            if names := edit(body, path, nodes, self._rng.randrange(len(nodes))):
                return names

    def _insert(self, _body, path, nodes, index):
        nodes.insert(index + self._rng.randrange(2), node := self._any(2 if path else 1))
        return [path + node["name"]]

    def _gate(self, body, _path, _nodes, _index):
        """Insert a wait that the jobs pass at once, and a step behind it."""
        body[:0] = nodes = [self._node("wait"), self._node("step")]
        self._early_signals.append(nodes[0]["name"])
        return [node["name"] for node in nodes]

    def _remove(self, _body, path, nodes, index):
        return len(nodes) > 1 and [path + nodes.pop(self._rng.choice([index, -1]))["name"]]

    def _rename(self, _body, path, nodes, index):
        old, nodes[index]["name"] = nodes[index]["name"], f"n{next(self._numbers)}"
        return [path + old, path + nodes[index]["name"]]

    def _swap(self, _body, path, nodes, index):
        nodes[index - 1], nodes[index] = nodes[index], nodes[index - 1]
        return len(nodes) > 1 and [path + nodes[n]["name"] for n in (index - 1, index)]

    def _move(self, body, path, nodes, index):
        other, target = self._rng.choice(list(_blocks(body)))
        if len(nodes) < 2 or "skips" in nodes[index]:
            return None
        node = nodes.pop(index)
        target.insert(self._rng.randint(0, len(target)), node)
        return [path + node["name"], other + node["name"]]

    def _alter(self, _body, path, nodes, index):
        node, is_resized = nodes[index], self._rng.random() < 0.5
        if node["do"] == "parallel":
            branches = node["branches"]
            branches[2:] = [] if len(branches) > 2 else [self._block(2, 1)]
        elif node["do"] == "map" and is_resized:
            node["times"] = 5 - node["times"]
        else:
            node["work"] = f"w{next(self._numbers)}"
        return node["do"] not in {"sleep", "wait"} and [path + node["name"]]

    def _shift(self, _body, path, nodes, _index):
        """Give a step the arguments of the one before, as a new item in a numbered loop does."""
        if len(steps := [node for node in nodes if node["do"] == "step"][:2]) < 2:
            return None
        steps[0]["work"], steps[1]["work"] = f"w{next(self._numbers)}", steps[0]["work"]
        return [path + node["name"] for node in steps]

    def _retype(self, _body, path, nodes, index):
        if kind := {"step": "sleep", "sleep": "step"}.get(nodes[index]["do"]):
            nodes[index]["do"] = kind
        return kind and [path + nodes[index]["name"]]

    # -- events ---------------------------------------------------------------------------

    def _enqueue(self):
        self._jobs += 1
        task = self._rng.choice(["flow", "flow", "parent"])
        return {"do": "enqueue", "job": f"j{self._jobs}", "task": task}

    def _deploy(self, version, overlap=None):
        rng = self._rng
        return {
            "do": "deploy",
            "version": version,
            "after": rng.choice([0, 0.5, 3, 3]),
            "overlap": rng.choice([0, 0, 3]) if overlap is None else overlap,
            "ending": "kill" if "kill" in self._faults and rng.random() < 0.15 else "stop",
        }

    def _events(self, count):
        rng, events = self._rng, []
        signals = ["signal_one", "signal_again"] * self._mistypes
        for _ in range(count):
            kind = rng.choice(["enqueue", "signal_one", "run_now", "fault", *signals])
            event = self._enqueue() if kind == "enqueue" else {"do": kind, "nth": rng.randrange(6)}
            if kind == "fault":
                event = self._fault() if self._faults else event | {"do": "signal_one"}
            event |= self._value() if kind in signals else {}
            events.append(event | {"after": rng.choice([0, 0.1, 0.5, 2, 4])})
        return events

    def _value(self):
        return {"mistyped": True} if self._mistypes and self._rng.random() < 0.5 else {}

    def _fault(self):
        rng = self._rng
        event = {"do": rng.choice(self._faults), "worker": rng.randrange(2)}
        event |= {"seconds": rng.choice([2, 9]), "kind": rng.choice(list(OUTAGES))}
        if event["do"] != "trap":
            return event
        tag = rng.choice(["write", "release", "release"])
        return event | {
            "tag": tag,
            "writes": rng.randrange(5) * (tag == "write"),
            "when": rng.choice(["before", "after"]),
            "effect": rng.choice(["error", "error", "kill", "freeze", "outage"]),
        }
