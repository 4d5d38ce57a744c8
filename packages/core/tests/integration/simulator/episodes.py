"""Add tasks to a scenario, with faults and cancels that are aimed at their running jobs.

Random events rarely fall between a start marker and its call, or into a last attempt. Each kind of
episode has a random stream of its own, so the rest of a seed's scenario is the same without it.
"""

import random

from .engine import OUTAGES
from .model import walk
from .programs import Programs

EPISODES = (
    *("at_most_once", "last_cancels", "executor_calls", "late_threads", "second_tries"),
    "batches",
)
SHARE = 0.25
"""The share of the seeds that have each kind."""
FIRST_SEED = 10_000
"""Lower seeds belong to the tests, and get an episode only with `--always`."""

_FEATURES = {"plain", "failures", "limits", "timeouts", "transactions", "queues"}
_TURNS = [{"lock": "l1"}, {"group": "g3"}]


def stream_of(kind, seed, without, always):
    """Return the random numbers for one kind of episode, or `None` if the seed has none."""
    rng = random.Random(f"{kind} {seed}")
    is_drawn = rng.random() < SHARE and seed >= FIRST_SEED
    return rng if kind not in without and (is_drawn or kind in always) else None


def with_episodes(scenario, without=(), always=()):
    """Insert the episodes of a scenario's seed among its events."""
    events = scenario["events"]
    for kind in EPISODES:
        if rng := stream_of(kind, scenario["seed"], without, always):
            at = rng.randint(0, len(events))
            events[at:at] = getattr(_Episode(rng, scenario, without), kind)()
    return scenario


def with_blocked_loops(scenario, without=(), always=()):
    """Block event loops, mostly for longer than a claim or lease lasts."""
    if rng := stream_of("blocked_loops", scenario["seed"], without, always):
        events = scenario["events"]
        for _ in range(rng.randint(2, 4)):
            event = {"do": "block", "worker": rng.randrange(3), "after": rng.choice([0.05, 0.5])}
            event["seconds"] = rng.choice([2, 9, 14, 35])
            events.insert(rng.randint(min(len(events), 1), len(events)), event)
    return scenario


class _Episode:
    def __init__(self, rng, scenario, without):
        self._rng, self._scenario, self._without = rng, scenario, without
        self._programs = Programs(rng, _FEATURES - set(without), ())

    def at_most_once(self):
        """Give the option to ordinary tasks, and disturb jobs at their marker or in their call."""
        rng, events = self._rng, []
        for task in self._scenario["tasks"].values():
            if any(node["do"] == "work" for node in task["body"]) and rng.random() < 0.6:
                task["options"] = task["options"] | {"at_most_once": True}
        self._add("charge", [0.1, 1.5, 2.5, 4], at_most_once=True, max_attempts=rng.randint(1, 4))
        for key in ("c0", "c1", "c2"):
            enqueue, aim = self._enqueue(key, "charge")
            if rng.random() < 0.5:
                trap = self._fault("trap") | {"tag": "start", "everywhere": True}
                trap["when"] = rng.choice(["before", "after", "after"])
                trap["effect"] = rng.choice(["error", "error", "kill", "freeze", "outage"])
                cancel = {"do": "cancel", "after": 0.2, "watches": True, **aim}
                events += [trap, enqueue, cancel if rng.random() < 0.25 else {"do": "wait"}]
                events[-1].setdefault("after", 0.5)
            else:
                kind = rng.choice(["kill", "stop", "stop", "freeze", "outage", "cancel"])
                events += [enqueue, self._fault(kind) | aim | {"aims": True}]
        return self._allowed([*events, {"do": "redrive", "after": rng.choice([1, 8])}])

    def last_cancels(self):
        """Cancel jobs in their last attempt, whose worker is then lost or whose time runs out."""
        rng, events = self._rng, []
        attempts = rng.choice([{"max_attempts": 1}] * 3 + [{"at_most_once": True}])
        self._add("final", [1.5, 4, 9], **attempts)
        self._scenario["on_dead"] = True
        for key in ("f0", "f1"):
            enqueue, aim = self._enqueue(key, "final")
            cancel = {"do": "cancel", "watches": True, **aim}
            kill, stop, freeze, outage = map(self._fault, ("kill", "stop", "freeze", "outage"))
            orders = [[kill, cancel], [freeze, cancel], [freeze, cancel, kill], [outage, cancel]]
            first, *rest = rng.choice([*orders, [cancel, kill], [cancel, stop], [cancel]])
            events += [enqueue | {"awaits": True}, first | aim | {"aims": True}]
            events += [each | aim | {"aims": each is not cancel} for each in rest]
        return self._allowed(events)

    def executor_calls(self):
        """Let async jobs that take turns time out, or be cancelled, inside `asyncio.to_thread`."""
        rng = self._rng
        turn = rng.choice([*_TURNS, {}])
        limit = {} if turn else {"global_concurrency": 1}
        task = self._add("export", [3, 5, 11], **limit, **rng.choice([{"timeout": 2}, {}]))
        task["plain"], task["options"]["interrupt"] = False, False
        task["body"] = [node | {"in_thread": True} for node in task["body"] if node["do"] == "work"]
        task["options"]["max_attempts"] = rng.randint(1, 2)
        events = [
            {"do": "enqueue", "job": key, "task": "export", "options": turn} for key in ("e0", "e1")
        ]
        if "timeout" not in task["options"] or rng.random() < 0.3:
            events.append({"do": "cancel", "job": "e0", "aims": True, "watches": True})
        return self._allowed(events)

    def late_threads(self):
        """Let plain functions and steps outlast a timeout, a claim or a worker that has stopped."""
        rng = self._rng
        turn, attempts = rng.choice([*_TURNS, {}]), rng.randint(1, 3)
        limit = rng.choice([{"timeout": 2}, {}])
        task = self._add("slow", [3, 11, 11, 25], max_attempts=attempts, **limit)
        task["plain"], task["options"]["interrupt"] = rng.random() < 0.8, False
        if rng.random() < 0.5:
            step = {"do": "step", "name": "step1", "plain": True, "takes": rng.choice([3, 11, 25])}
            using = [{"timeout": 1}, {"max_attempts": 1}, {"timeout": 1, "max_attempts": 1}]
            step |= rng.choice([{}, *({"using": each} for each in using)])
            task["plain"], task["body"] = False, [step | rng.choice([{}, {}, {"fails": "once"}])]
            task |= rng.choice([{}, {"strict": [1, 2]}])
        events = [
            {"do": "enqueue", "job": key, "task": "slow", "options": turn} for key in ("s0", "s1")
        ]
        fault = self._fault(rng.choice(["stop", "stop", "outage", "jump", "jump", "kill", "wait"]))
        fault |= {"job": "s0", "aims": True, "after": 0.3, "seconds": 9, "lingers": True}
        return self._allowed([*events, fault])

    def second_tries(self):
        """Cancel a running job, perhaps in a transaction, and enqueue its unique key again."""
        rng, events = self._rng, []
        self._add("render", [1.5, 4, 9], max_attempts=rng.randint(1, 3))
        for key in ("r0", "r1", "r2"):
            options = {"unique_key": "render", **rng.choice([{}, {}, *_TURNS])}
            via = rng.choice(["enqueue", "send", "many"])
            events += [
                {"do": "enqueue", "job": key, "task": "render", "options": options, "via": via}
            ]
            if rng.random() < 0.3:
                events += [self._fault(rng.choice(["kill", "stop", "outage"])) | {"after": 0.3}]
            tx = rng.choice([{}, {"tx": "commit"}, {"tx": "rollback"}])
            events += [{"do": "cancel", "job": key, "running": True, "passes_tx": True, **tx}]
        return self._allowed(events[:-1])

    def batches(self):
        """Turn gathers into batches, and disturb one between its pages, cancel it or redrive it."""
        rng, tasks, events = self._rng, self._scenario["tasks"], []
        for node in (node for task in tasks.values() for node, _ in walk(task["body"])):
            if node["do"] == "children" and node["style"] != "call" and rng.random() < 0.7:
                node["batch"] = True
        self._add("row", [0, 0.1, 1.5], max_attempts=rng.randint(1, 3))
        broken = {"do": "work", "name": "work1", "fails": "broken", "error": "fail"}
        tasks["bad_row"] = {"options": {}, "body": [broken]}
        rows = rng.choices(["row", "bad_row"], [6, 1], k=rng.randint(3, 8))
        node = {"do": "children", "name": "children1", "batch": True, "tasks": rows}
        body = [
            node | {"style": rng.choice(["gather", "collect"])},
            {"do": "step", "name": "step2"},
        ]
        tasks["importing"] = {"options": {"visibility_timeout": 6}, "body": body}
        tasks["importing"] |= rng.choice([{}, {"strict": [1, 2]}, {"plain": True}])
        for key in ("i0", "i1"):
            trap = self._fault("trap") | {"tag": "write", "everywhere": True}
            trap |= {"writes": rng.randint(1, 14), "when": rng.choice(["before", "after"])}
            trap["effect"] = rng.choice(["error", "kill", "freeze", "outage"])
            events += [trap] * (rng.random() < 0.7) + [
                {"do": "enqueue", "job": key, "task": "importing"}
            ]
            cancel = {"do": "cancel", "job": key, "after": rng.choice([0, 0.02, 0.1, 1])}
            events.append(rng.choice([cancel, cancel | {"child": 1}, {"do": "wait", "after": 3}]))
        return self._allowed([*events, {"do": "redrive", "after": rng.choice([1, 8])}])

    def _add(self, name, durations, **options):
        task = self._scenario["tasks"][name] = self._programs.task(is_workflow=False)
        task["options"] |= {"visibility_timeout": 6, **options}
        takes = {"takes": self._rng.choice(durations)}
        task["body"] = [node | takes if node["do"] == "work" else node for node in task["body"]]
        return task

    def _enqueue(self, key, name):
        """Return an event that starts a job, perhaps as a child, and the keys that refer to it."""
        rng, event = self._rng, {"do": "enqueue", "job": key, "task": name}
        if rng.random() < 0.7 or "children" in self._without:
            unique = {"unique_key": key, "unique_until": "started"}
            options = rng.choice([{}, {}, {}, *_TURNS, unique, {"expires": 8}])
            via = rng.choice(["enqueue", "enqueue", "send", "many" if options else "sql"])
            return event | {"options": options, "via": via}, {"job": key}
        # The end of a sibling makes the parent look at the other child too.
        sibling = {"do": "work", "name": "work1", "takes": rng.choice([6, 7, 8])}
        style, tasks = rng.choice(["call", "gather", "collect"]), self._scenario["tasks"]
        names = [name] + [f"beside_{key}"] * (style != "call")
        tasks |= {each: {"options": {}, "body": [sibling]} for each in names[1:]}
        node = {"do": "children", "name": "children1", "style": style, "tasks": names}
        parent = {"options": {"visibility_timeout": 6}, "body": [node]}
        tasks[f"over_{key}"] = parent | rng.choice([{}, {"strict": [1, 2]}])
        return event | {"task": f"over_{key}"}, {"job": key, "child": name}

    def _fault(self, kind):
        return {
            "do": kind,
            "seconds": self._rng.choice([2, 9]),
            "kind": self._rng.choice(list(OUTAGES)),
        }

    def _allowed(self, events):
        return [each for each in events if each["do"] not in self._without]
