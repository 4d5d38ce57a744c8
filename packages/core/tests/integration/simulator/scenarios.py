"""Generate a scenario from a seed.

Each seed turns on some features, and uses two of them heavily (swarm testing). That reaches states
that an even mix of all features would make unlikely.
Every key of a scenario has a default, and an event that refers to something missing does nothing,
so that any part can be removed from it.
"""

import random

from .bursts import Bursts
from .engine import OUTAGES
from .model import LONG_S, signal_of, walk
from .serverless import with_serverless
from .strictness import with_strict

FEATURES = {
    # The application
    **dict.fromkeys(["workflows", "failures"], 0.7),
    **dict.fromkeys(["parallel", "catching", "waits", "sleeps", "redrive"], 0.5),
    **dict.fromkeys(["plain", "children", "loops", "transactions", "groups", "on_dead"], 0.3),
    **dict.fromkeys(["queues", "locks", "limits", "unique", "delays", "around", "commits"], 0.2),
    **dict.fromkeys(["schedules", "timeouts", "expiry", "values", "backlog", "priority"], 0.12),
    **dict.fromkeys(["signal_names", "overlap", "schedule_pause", "races"], 0.4),
    **dict.fromkeys(["forks", "using", "bare", "sharing"], 0.4),
    "asyncio": 0.1,
    # The events
    **dict.fromkeys(["cancel", "stop", "kill", "outage", "traps", "deploy"], 0.2),
    **dict.fromkeys(["freeze", "pause", "run_now", "jump", "copy"], 0.12),
    **dict.fromkeys(["jump_back", "idle"], 0.05),
    **dict.fromkeys(["search", "bulk", "send", "results"], 0.15),
    **dict.fromkeys(["bursts", "fan_out", "retries", "relapses", "long_jobs"], 0.04),
    "crashes": 0.08,
}
"""The share of the seeds that use each feature, besides those that focus on it."""

_NEEDS = {
    **dict.fromkeys(
        ["parallel", "waits", "sleeps", "children", "loops", "values", "deploy"], ("workflows",)
    ),
    **dict.fromkeys(["redrive", "relapses", "on_dead", "bulk", "run_now"], ("failures",)),
    **dict.fromkeys(["overlap", "schedule_pause"], ("schedules",)),
    **dict.fromkeys(["groups", "locks", "limits", "priority"], ("backlog",)),
    **dict.fromkeys(["strict", "switch"], ("workflows",)),
    "fan_out": ("workflows", "children"),
    **dict.fromkeys(["forks", "using", "bare", "sharing"], ("workflows", "forks")),
    "races": ("workflows", "parallel", "forks"),
    "asyncio": ("workflows", "parallel"),
    "catching": ("workflows", "failures"),
    "signal_names": ("workflows", "waits"),
}


def generate(seed, without=(), always=()):
    """Return the scenario of a seed, with some features turned off or on."""
    rng = random.Random(seed)
    features = {name for name, share in FEATURES.items() if rng.random() < share}
    focus = {*rng.sample(list(FEATURES), 2), *always}
    focus = focus.union(*(_NEEDS.get(name, ()) for name in focus)) - set(without)
    generator = Generator(rng, (features | focus) - set(without), focus)
    wanted = {*always, *generator.features & {"asyncio"}}
    settings = {"seed": seed, "keeps": seed % 2 == 1, "compacts": seed % 3 == 0}
    return with_serverless(with_strict(settings | generator.scenario(), without, wanted))


def generate_burst(seed, without=(), always=()):
    """Return a small scenario that has only a burst and the events during it, for `--bursts`."""
    rng = random.Random(seed)
    optional = ["plain", "workflows", "limits", "failures", "kill", "freeze"]
    features = {"outage", *rng.sample(optional, 2), *always} - set(without)
    generator = Generator(rng, features, set(always))
    slots, workers = rng.choice([1, 2, 4, 4, 8]), rng.choice([1, 1, 2])
    if "groups" in always or (seed % 5 == 3 and "groups" not in without):
        events = generator.busy_groups()
    elif seed % 5 == 2:
        workers, events = 4, generator.crowd()
    else:
        events = generator.burst(["other"], slots, workers)
    return {
        "seed": seed,
        "brief": seed % 20 > 0,
        "latency": rng.choice([0, 0.002, 0.002, 0.01, 0.025]),
        "concurrency": slots,
        "workers": [{}] * workers,
        "tasks": generator.tasks,
        "events": [*events, {"do": "wait", "after": 1}],
    }


class Generator(Bursts):
    """Draws the workers and the events, as well as the tasks."""

    def __init__(self, rng, features, focus):
        super().__init__(rng, features, focus)
        self.jobs = {}
        self.groups = {
            name: {"group": name}
            | self.maybe("groups", 0.25, group_concurrency=2)
            | self.maybe("limits", 0.3, group_rate_limit="2/3s")
            for name in ("g1", "g2")
        }

    def scenario(self):
        """Return a scenario without its seed."""
        rng = self.rng
        if "fan_out" in self.features:
            self.tasks["leaf"] = self._leaf()
        for number in range(rng.randint(1, 3)):
            self.tasks[f"t{number}"] = self.task()
        targets = list(self.tasks)
        if self.has("schedules", 0.7):
            self.tasks["tick"] = self.task(is_workflow=False)
            self.tasks["tick"]["options"] |= self._timetable()
            # It runs to the end, so its backlog must not grow faster than other jobs can pass it.
            most = 0.5 if "queue" in self.tasks["tick"]["options"] else 2.5
            body = self.tasks["tick"]["body"]
            body[:] = [node | {"takes": min(node.get("takes", 0), most)} for node in body]
        events = [self._enqueue(targets[-1])]
        for _ in range(rng.randint(2, 4 if "fan_out" in self.features else 12)):
            events += self._events(targets)
        if "relapses" in self.features:
            events += [{"do": "redrive", "in_vain": True, "after": 3}] * rng.randint(2, 4)
        for feature in ("deploy", "copy", "jump_back", "idle"):
            if feature in self.features:
                event = self._pause() | getattr(self, f"_{feature}")()
                events.insert(rng.randint(len(events) // 2, len(events)), event)
        workers = [{} for _ in range(rng.choice([1, 1, 2, 2, 3]))]
        if self.has("queues", 0.6):
            workers[:2] = [{"exclude_queues": ["mail"]}, {"queues": ["mail"]}]
        scenario = {
            "latency": rng.choice([0, 0, 0.002, 0.02]),
            "concurrency": 1 if self.has("backlog", 0.7) else rng.choice([1, 2, 10, 10]),
            "grace": rng.choice([1, 10]),
            **self.maybe("around", 1, around=rng.choice(["sync", "async"])),
            **self.maybe("on_dead", 1, on_dead=True),
            **self.maybe("queues", 0.4, mail_limit=1),
            "workers": workers,
            "tasks": self.tasks,
            "events": events,
        }
        if "bursts" in self.features:
            at = rng.choice([0, rng.randrange(len(events))])
            scenario["concurrency"] = slots = rng.choice([1, 2, 4])
            scenario["latency"] = rng.choice([0, 0.002, 0.002, 0.01])
            scenario["prefetch"] = rng.random() < 0.9
            events[at:at] = self.burst(targets, slots, len(workers))
        return scenario

    def _leaf(self):
        """Return a short task, of which a workflow starts many."""
        task, takes = self.task(is_workflow=False), self.rng.choice([0, 0.1, 0.5])
        return task | {"body": [node | {"takes": takes} for node in task["body"]]}

    def burst(self, targets, slots, workers):
        """Return a backlog that turns prefetching on, and events for the time that it is on."""
        rng = self.rng
        backlog = self.backlog(targets, slots, workers)
        faults = ["kill", "stop", "pause", "outage", "outage", "freeze", "traps", "traps"]
        events = [getattr(self, f"_{kind}_event")() for kind in faults]
        events += [{"do": "cancel"}, self.urgent_jobs()] * 2
        aims = [True, *(name for name in ("lock", "group") if repr(name) in repr(backlog))]
        events = [each | {"prefetched": rng.choice(aims)} for each in rng.sample(events, 2)]
        for name in ("unique_until", "unique_key"):
            if name in repr(backlog) and self.coin():
                events.insert(0, {"do": "repeat", "prefetched": name})
        return [*backlog, *(each | {"after": rng.choice([0, 0.03])} for each in events)]

    def crowd(self):
        """Return a backlog of one limited task, for whose record all workers compete."""
        rng = self.rng
        self._add_tasks()
        limit = rng.choice([4, 8, 16, 100])
        options = self.tasks["other"]["options"]
        options |= {"global_concurrency": limit} | rng.choice([{}, {}, {"rate_limit": "1000/s"}])
        unusual = [{"lock": "l1"}, {"group": "shared"}, {"queue": "mail"}]
        parts = [{"count": 15}, {"options": rng.choice(unusual), "count": 3}] * 2
        parts.append({"takes": 0.3, "count": 10})
        fault = getattr(self, f"_{rng.choice(['kill', 'stop', 'freeze', 'traps'])}_event")()
        backlog = {"do": "burst", "parts": [{"task": "other"} | each for each in parts]}
        return [backlog, fault | {"after": rng.uniform(0, 0.5)}]

    def busy_groups(self):
        """Return a backlog in two groups, quick enough for each job's end to release the next."""
        rng, parts = self.rng, []
        self._add_tasks()
        unusual = [{}, {"lock": "l1"}, {"max_attempts": 1}, {"expires": 3}, {"priority": 3}]
        for group in rng.choices(list(self.groups.values()), k=6):
            parts.append({"task": "quick", "options": group, "count": rng.randint(2, 7)})
            task = rng.choice(["other", "other", "near", "slow"])
            parts.append({"task": task, "options": group | rng.choice(unusual)})
        kinds = ["kill", "stop", "pause", "outage", "freeze", "traps", "traps"]
        events = [getattr(self, f"_{kind}_event")() for kind in rng.sample(kinds, 2)]
        events += [{"do": do, "job": f"b{rng.randrange(18)}"} for do in ("cancel", "run_now")]
        events += [{"do": "redrive"}, {"do": "burst", "parts": parts[8:]}]
        rng.shuffle(events)
        backlog = {"do": "burst", "parts": parts[:8]}
        return [backlog, *(each | {"after": rng.uniform(0, 0.15)} for each in events)]

    def _pause(self):
        return {"after": self.rng.choice([0, 0, 0.01, 0.1, 0.3, 0.5, 1, 1, 2, 3])}

    def _events(self, targets):
        rng = self.rng
        kinds = ["cancel", "redrive", "stop", "kill", "outage", "traps", "traps", "freeze"]
        kinds += ["pause", "run_now", "jump", "waits", "waits", "schedules", "schedules"]
        kinds += ["search", "bulk", "crashes"]
        kinds += 3 * [kind for kind in kinds if kind in self.focus]
        kind = rng.choice(["enqueue", *(kind for kind in kinds if kind in self.features)])
        if kind != "enqueue" and rng.random() < 0.7:
            return [self._pause() | getattr(self, f"_{kind}_event")()]
        task = rng.choice(targets)
        count = rng.randint(2, 4) if self.has("backlog", 0.7) and len(self.jobs) < 8 else 1
        return [self._pause() | self._enqueue(task) for _ in range(count)]

    def _transaction(self):
        ending = self.rng.choice(["commit", "commit", "rollback"])
        return self.maybe("commits", 0.6, tx=ending, hold=self.rng.choice([0, 0, 1, 3, 20]))

    def _enqueue(self, task):
        rng = self.rng
        self.jobs[key := f"j{len(self.jobs)}"] = task
        unique = {"unique_key": "u", **self.maybe("unique", 0.3, unique_until="started")}
        options = {
            **(self.groups[rng.choice(["g1", "g1", "g2"])] if self.has("groups", 0.7) else {}),
            **self.maybe("locks", 0.7, lock=rng.choice(["l1", "l1", "l2"])),
            **self.maybe("unique", 0.7, **unique),
            **self.maybe("queues", 0.4, queue=rng.choice(["mail", "bulk"])),
            **self.maybe("expiry", 0.4, expires=rng.choice([3, 8])),
            **self.maybe("priority", 0.5, priority=rng.randint(1, 2)),
        }
        if "group" not in options and "expires" not in options:
            options |= self.maybe("delays", 0.5, delay=rng.choice([2, 5, LONG_S]))
        event = {"do": "enqueue", "job": key, "task": task, "options": options}
        via = "send" if self.has("send", 0.4) else rng.choice(["enqueue"] * 4 + ["many"])
        if via == "send" and len(self.jobs) % 2 and options.keys() <= {"queue", "priority"}:
            via = "sql"
        return event | {"via": via} | self.maybe("results", 0.5, awaits=True) | self._transaction()

    def _job(self):
        return {"job": self.rng.choice(list(self.jobs))} | self.maybe(
            "children", 0.7, child=self.rng.randrange(3)
        )

    def _worker(self):
        return {"worker": self.rng.randrange(3)}

    def _waits_event(self):
        job = self.rng.choice(list(self.jobs))
        names = []
        for node, path in walk(self.tasks[self.jobs[job]]["body"]):
            if node["do"] == "wait":
                at = "".join("-0" for outer, _ in path if "times" in outer)
                names.append(signal_of(node, node["name"] + at))
        name = self.rng.choice([*names, *names, *names, "unknown"])
        return {"do": "signal", "job": job, "signal": name} | self._transaction()

    def _cancel_event(self):
        return {"do": "cancel", "running": self.coin(), **self._job(), **self._transaction()}

    def _redrive_event(self):
        return {"do": "redrive"}

    def _filters(self, count):
        rng = self.rng
        filters = {
            "task": rng.choice(list(self.tasks)),
            "queue": rng.choice(["mail", "bulk"]),
            "state": rng.choice(["pending", "running", "failed", "succeeded", "cancelled"]),
            "arguments": {"key": rng.choice(list(self.jobs))},
            "headers": {"from": "app"},
            "text": rng.choice(["Scripted", "j1"]),
        }
        return {"filters": dict(rng.sample(list(filters.items()), rng.randint(0, count)))}

    def _search_event(self):
        return {"do": "search", "limit": self.rng.choice([1, 2, 50]), **self._filters(2)}

    def _bulk_event(self):
        job, task = self.rng.choice(list(self.jobs.items()))
        if self.rng.random() < 0.4:
            return {"do": self.rng.choice(["cancel_pending", "run_all_now"]), "task": task}
        if action := self.rng.choice(["cancel", "redrive", "rerun", "delete", None]):
            return {"do": "bulk", "action": action, "task": task, **self._filters(1)}
        return {"do": "rerun", "job": job}

    def _crashes_event(self):
        return {"do": "crash", "times": self.rng.randint(1, 3)}

    def _run_now_event(self):
        return {"do": "run_now", **self._job()}

    def _pause_event(self):
        name = self.rng.choice([*self.tasks, *(["mail"] if "queues" in self.features else [])])
        return {"do": "pause", "target": name, "seconds": self.rng.choice([2, 8])}

    def _stop_event(self):
        return {"do": self.rng.choice(["stop", "stop", "start"]), **self._worker()}

    def _kill_event(self):
        return {"do": "kill", **self._worker()}

    def _freeze_event(self):
        return {"do": "freeze", "seconds": self.rng.choice([2, 9]), **self._worker()}

    def _outage_event(self):
        event = {"do": "outage", "seconds": self.rng.choice([1, 2, 2, 9, 14])}
        event["kind"] = self.rng.choice(list(OUTAGES))
        return event | (self._worker() if self.rng.random() < 0.5 else {})

    def _traps_event(self):
        effects = ["error", *(each for each in ("kill", "freeze", "outage") if self.has(each, 1))]
        tag = self.rng.choice(["write", "write", "outcome", "release"])
        return {
            "do": "trap",
            "tag": tag,
            "writes": self.rng.randrange(8) if tag == "write" else 0,
            "kind": self.rng.choice(list(OUTAGES)),
            "when": self.rng.choice(["before", "after"]),
            "effect": self.rng.choice(effects),
            "seconds": self.rng.choice([2, 9]),
            **self._worker(),
        }

    def _jump_event(self):
        return {"do": "jump", "seconds": self.rng.choice([5, 40, 4000])}

    def _timetable(self):
        times = {"cron": "* * * * *"} if self.rng.random() < 0.15 else {"every": 3}
        catch_up = self.maybe("schedules", 0.4, catch_up=self.rng.choice([0, 3]))
        return times | catch_up | self.maybe("overlap", 0.7, overlap=False)

    def _schedules_event(self):
        rng = self.rng
        if "report" not in self.tasks:
            self.tasks["report"] = self.task(is_workflow=False)
        elif rng.random() < 0.5:
            name = rng.choice(["tick", "report0", "report0", "report1"])
            if self.has("schedule_pause", 0.6):
                return {"do": "pause_schedule", "target": name, "seconds": rng.choice([4, 10])}
            is_run = name == "tick" or self.coin()
            return {"do": "run_schedule" if is_run else "unschedule", "target": name}
        options = self.maybe("queues", 0.5, queue="mail")
        event = {"do": "schedule", "timetable": self._timetable(), "options": options}
        return event | self._transaction() | {"hold": 0, "target": f"report{rng.randrange(3)}"}

    def _deploy(self):
        ending = "kill" if self.has("kill", 0.5) else "stop"
        return {"do": "deploy", "overlap": self.rng.choice([0, 0, 3, 8]), "ending": ending}

    def _copy(self):
        return {"do": "copy"}

    def _jump_back(self):
        return {"do": "jump_back", "seconds": self.rng.choice([7, 40_000]), "lasts": 4}

    def _idle(self):
        return {"do": "idle"}
