"""Generate a workflow that receives and publishes, and what its clients and workers do.

A node's name is a number that rises in program order. A `target` is a topic.
"""

import itertools
import random

from simulator.engine import OUTAGES
from simulator.episodes import stream_of
from simulator.model import walk

from .changes import add_change

TALK = "talk"
VISIBILITY_S = 6
_HOWS = ["ref", "ref", "chain", "chain", "parent", "parent", "parent", "queue", "bulk", "pending"]
_FAULTS = ["kill", "crash", "stop", "freeze", "outage", "deploy", "jump", "copy", *["trap"] * 6]


def generate_conversations(seed, without=(), always=()):
    """Return the scenario of a seed."""
    if rng := stream_of("last_cancels", seed, without, always):
        return {"seed": seed, **_Generator(rng, without).scenario(has_one_attempt=True)}
    scenario = {"seed": seed, **_Generator(random.Random(seed), without).scenario()}
    if "deploy" not in without:
        add_change(seed, scenario["tasks"][TALK], scenario["events"])
    return scenario


class _Generator:
    def __init__(self, rng, without):
        self._rng = rng
        self._numbers = itertools.count(1)
        self._faults = [kind for kind in _FAULTS if kind not in without] * (rng.random() < 0.75)
        self._is_plain = rng.random() < 0.25
        self._latency = rng.choice([0, 0.002, 0.02])
        self._keys = [f"j{n}" for n in range(rng.randint(1, 3))]
        self._mistypes = rng.random() < 0.3

    def scenario(self, *, has_one_attempt=False):
        rng = self._rng
        draw = rng.choice([self._talking, self._talking, self._overrunning, self._quick])
        talk, events = self._last_attempt() if has_one_attempt else draw()
        options = {"max_attempts": 50, "max_backoff": 1, "visibility_timeout": VISIBILITY_S}
        talk |= {"plain": self._is_plain, "options": options | talk.get("options", {})}
        talk |= self._some(passes_clean_up=0.5 * ("is_task" not in talk))
        sturdy = {"options": options}
        return {
            "tasks": {TALK: talk, "parent": sturdy, "clean_up": sturdy},
            "workers": [{}] * rng.randint(1, 2),
            "latency": self._latency,
            "client_latency": rng.choice([0.001, 0.01, 0.05]),
            **self._some(keeps=0.3),
            "events": [self._keyed(e, talk) for e in events] if rng.random() < 0.4 else events,
        }

    def _keyed(self, event, talk):
        """Give each `begin` an idempotency key, and turn some sends into `Call.send` or `ask`."""
        rng = self._rng
        unknown = rng.choice([{}, {}, {"unknown": "before"}, {"unknown": "after"}])
        if event["do"] == "begin":
            return event | unknown | {"keyed": True}
        needs_ref = "is_task" in talk or event.keys() & {"mistyped", "chain"}
        if event["do"] != "send" or needs_ref or rng.random() < 0.3:
            return event
        repeat = {"do": "send_or_start", "again": rng.choice([0, 0, 1, 5])}
        return event | unknown | repeat | self._some(asks=0.3)

    def _talking(self):
        """Return a long workflow that mostly receives, and its events."""
        rng = self._rng
        topics = list("abcd"[: rng.randint(1, 4)])
        body = [self._node("on_cancel", 0, topics)] * (rng.random() < 0.6)
        body += [*self._block(0, topics, rng.randint(2, 6)), self._node("receive", 0, topics)]
        topics = [node["target"] for node, _ in walk(body) if "target" in node]
        talk = {"body": body, "times": rng.randint(1, 3), "successors": rng.choice([0, 1, 2, 3])}
        events = [self._event(topics) for _ in range(rng.randint(10, 35))]
        return talk, [*self._begin(0.2), *events]

    def _overrunning(self):
        """Return a short workflow with a slow step, and cancels that come while that runs."""
        rng, talk = self._rng, {"successors": self._rng.choice([0, 1, 1, 2])}
        step = self._node("step", 0, []) | {"overruns": rng.choice([4, 9, 20]), "in_job": 0}
        body = [self._node("on_cancel", 0, []), step | self._some(thread=0.7)]
        if not self._is_plain and rng.random() < 0.4:
            fork = self._node(rng.choice(["race", "parallel"]), 1, [])
            fork["branches"][-1][:0] = body
            body = [self._node("on_cancel", 0, []), fork]
        body += [self._node("sleep", 0, [])]
        for number, (node, _) in enumerate(walk(body), 1):
            node["name"] = number
        if rng.random() < 0.35:
            talk["options"] = {"timeout": 3}
        cancel = {"do": "cancel", "moment": "overrun"}
        events = [
            cancel | {"job": key, "how": rng.choice(_HOWS), "lag": rng.choice([0, 1.5, 3.5, 7])}
            for key in self._keys
        ]
        faults = range(rng.randrange(4) * bool(self._faults))
        later = [self._fault() | {"after": rng.choice([1, 2, 4])} for _ in faults]
        return talk | {"body": body}, [*events, *self._begin(0.4), *later]

    def _last_attempt(self):
        """Give the overrunning workflow one attempt, and lose its worker around most cancels."""
        rng, (talk, events) = self._rng, self._overrunning()
        talk["options"] = talk.get("options", {}) | {"max_attempts": 1}
        for node, _ in walk(talk["body"]):
            node.pop("retries", None)  # A step has no more attempts than its task.
            node.pop("is_timed", None)
        for event in (each for each in events if each["do"] == "cancel"):
            event |= {"how": rng.choice(["ref", "chain", "parent"]), "watches": True}
            event |= {"lag": rng.choice([0, 0, 1.5]), "loses": rng.choice([None, "kill", "freeze"])}
        return talk, events

    def _quick(self):
        """Return a long chain of jobs that hardly wait, and events that come while it runs."""
        rng, talk = self._rng, {"successors": 30} | self._some(is_task=0.3)
        self._keys, self._latency = self._keys[:1], rng.choice([0.002, 0.02])
        kinds = [] if "is_task" in talk else ["publish", "on_cancel", "receive"]
        body = [self._node(kind, 1, ["a"]) for kind in kinds if rng.random() < 0.5]
        body = [node | {"timeout": 0} if node["do"] == "receive" else node for node in body]
        cancel = {"do": "cancel", "job": "j0", "how": rng.choice(["ref", "chain", "chain"])}
        events = [self._event(["a"]) | {"moment": None} for _ in range(rng.randint(0, 6))]
        events = [e | {"after": self._latency * rng.randrange(10)} for e in [*events, cancel]]
        if rng.random() < 0.3:
            step = {"do": "step", "name": next(self._numbers), "fails": True}
            body.append(step | {"in_job": rng.randrange(4)})
            events = [cancel | {"moment": "failure"}, *events[:-1]]
        return talk | {"body": body}, [*self._begin(0), *events]

    def _begin(self, chance):
        """Start each chain. With this chance, as a child or a grandchild."""
        weights = [1 - chance, chance / 2, chance / 2]
        return [
            {"do": "begin", "job": key, "ancestors": self._rng.choices(range(3), weights)[0]}
            for key in self._keys
        ]

    def _some(self, **chances):
        return {flag: True for flag, chance in chances.items() if self._rng.random() < chance}

    def _block(self, depth, topics, count):
        kinds = ["step", "step", "sleep", "publish", "publish", "on_cancel"]
        kinds += ["receive"] * 4 * bool(topics)
        if depth < 2:
            kinds += ["try", *["race", "race", "race", "parallel"] * (not self._is_plain)]
        return [self._node(self._rng.choice(kinds), depth, topics) for _ in range(count)]

    def _node(self, kind, depth, topics):
        rng, node = self._rng, {"do": kind}
        if kind == "receive":
            node |= {"target": rng.choice(topics), **self._some(counts=0.4)}
            if rng.random() < 0.5:
                node["timeout"] = rng.choice([0, 1, 2, 5])
                node |= self._some(close=0.35, raises=0.15 * (not depth))
        elif kind == "step":
            node |= {"takes": rng.choice([0, 0.1, 1, 2]), **self._some(retries=0.15, fails=0.08)}
            node |= self._some(thread=0.4, is_timed=0.5)
        elif kind == "sleep":
            node["seconds"] = rng.choice([1, 2, 4])
        elif kind in {"publish", "on_cancel"}:
            node |= {"repeats_in": rng.randrange(3)} | self._some(clears=0.2 * (kind != "publish"))
        elif kind == "try":
            node["body"] = self._block(depth + 1, topics, rng.randint(1, 3))
        else:  # One branch at a time may receive a topic.
            count, topics = rng.randint(2, 3), rng.sample(topics, len(topics))
            node["branches"] = [self._branch(depth + 1, topics[n::count]) for n in range(count)]
        return node | {"name": next(self._numbers)}

    def _branch(self, depth, topics):
        kinds = ["step", "sleep", *["receive"] * 5 * bool(topics), *["race"] * 2 * (depth < 2)]
        first = self._block(depth, topics, self._rng.choice([0, 0, 1, 2]))
        return [*first, self._node(self._rng.choice(kinds), depth, topics)]

    def _event(self, topics):
        rng = self._rng
        kinds = [*["send"] * 12, "signal", "cancel", "redrive", *["discard"] * 2 * self._mistypes]
        kind = rng.choice(kinds + ["fault"] * 5 * bool(self._faults))
        event = {"do": kind, "after": rng.choice([0, 0, 0.05, 0.3, 1, 2])}
        if kind == "fault":
            return event | self._fault()
        if kind in {"send", "signal", "cancel"}:
            event["job"] = rng.choice(self._keys)
            if rng.random() < 0.35:
                event["tx"] = rng.choice(["commit", "commit", "rollback"])
                event["hold"] = rng.choice([0, 0.3, 2, 4])
        if kind == "send":
            event |= {"target": rng.choice(topics), "count": rng.choice([1, 1, 2, 4])}
            event |= self._some(mistyped=0.15 * self._mistypes, stale=0.05, chain=0.3)
            event["moment"] = rng.choice([*[None] * 6, "end", "receive"])
        elif kind == "signal":
            event["moment"] = rng.choice([None, "end"])
        elif kind == "cancel":
            event["how"] = rng.choice(_HOWS)
            event["moment"] = rng.choice([None, None, "step", "receive", "end", "end"])
            event["loses"] = rng.choice([None, None, *["kill", "freeze"] * bool(self._faults)])
        return event

    def _fault(self):
        rng = self._rng
        event = {"do": rng.choice(self._faults), "worker": rng.randrange(2)}
        if event["do"] == "deploy":
            return event | {"version": rng.choice([1, 2, 2]), "overlap": rng.choice([0, 3])}
        event |= {"seconds": rng.choice([2, 9]), "kind": rng.choice(list(OUTAGES))}
        if event["do"] != "trap":
            return event
        tag = rng.choice(["write", "write", "write", "release", "ack"])
        return event | {
            "tag": tag,
            "writes": rng.randrange(8) * (tag == "write"),
            "when": rng.choice(["before", "after"]),
            "effect": rng.choice(["error", "error", "kill", "freeze", "outage"]),
        }
