"""Generate consumers, their events, faults and an operator's actions from a seed."""

import random

from simulator.engine import OUTAGES

CONSUMERS = "consumers"
"""The only entry in a scenario's `tasks`. It has each consumer's options by name."""

COMMITTING = ("committing", "committing_plain")
"""The styles of handlers that commit an effect with `save_offset_tx`, and may then fail."""

_FATES = ["ok"] * 8 + ["slow", "flaky", "flaky", "always", "fail", "hang"]


def generate_consumers(seed, *_features):
    """Return the scenario of a seed."""
    rng = random.Random(seed)
    lease = rng.choice([9, 9, 30])

    def some(**choices):
        return {name: rng.choice(each) for name, each in choices.items() if rng.random() < 0.5}

    def publish():
        return {"do": "publish", "fates": rng.choices(_FATES, k=rng.randint(1, 5)), **some(gap=[3])}

    def fault(name):
        kind = rng.choice(["kill", "stop", "freeze", "freeze", "outage", "trap", "trap", "deafen"])
        event = {"do": kind, "seconds": rng.choice([2, lease + 3, lease + 15])}
        if kind in {"outage", "trap"}:
            event["kind"] = rng.choice(list(OUTAGES))
        if kind == "trap":
            effects = ["error", "kill", "freeze", "outage"]
            event |= some(writes=[1, 2, 4], when=["after"]) | {"effect": rng.choice(effects)}
        return event | ({"leader": name} if rng.random() < 0.7 else some(worker=[1, 2]))

    def episode(name):
        pause, resume, skip = ({"do": do, "target": name} for do in ("pause", "resume", "skip"))
        move = {"do": "move", "target": name, "to": rng.choice(["start", "end", 0.3, 0.6, 0.9])}
        trim = {"do": "trim", "age": rng.choice([0, 3, 20]), **some(drops_unread=[True, False])}
        actions = [[pause, move, resume]] * 3 + [[pause, publish(), resume], [pause], [resume]]
        actions += [
            [move],
            [skip],
            [skip, skip | {"again": True}],
            [skip | {"again": True}],
            [trim],
        ]
        events = [publish(), *rng.choice(actions)]
        for _ in range(rng.choice([0, 1, 1, 2])):
            events.insert(rng.randrange(len(events)), fault(name))
        return [each | {"after": rng.choice([0, 0.02, 0.1, 0.5, 2, 6])} for each in events]

    consumers = {
        f"c{number}": {"style": rng.choice(["tx", "tx", "async", "async", "plain"])}
        | some(max_attempts=[1, 2, 3], timeout=[1, 4], dead_letter=["dead"])
        for number in range(rng.randint(1, 3))
    }
    scenario = {
        "seed": seed,
        "tasks": {CONSUMERS: consumers},
        "lease": lease,
        "workers": [{}] * rng.randint(2, 3),
        "latency": rng.choice([0.002, 0.02]),
        "events": [each for _ in range(7) for each in episode(rng.choice(list(consumers)))],
    }
    return _with_special_cases(rng, scenario)


def _with_special_cases(rng, scenario):
    """Change some seeds. This comes last, so that the rest of their scenarios stays the same."""
    seed, lease, consumers = scenario["seed"], scenario["lease"], scenario["tasks"][CONSUMERS]
    if seed % 8 >= 6:
        consumers["c0"]["style"] = COMMITTING[seed % 2]
    if seed % 7 == 5:
        consumers["c0"]["style"] = "saving"
    if consumers["c0"]["style"] in COMMITTING:
        at = rng.choice([0, rng.randrange(len(scenario["events"]))])
        scenario["events"][at:at] = _fault_at_commit(rng, lease)
    if seed % 11 == 2:
        consumers["c0"]["style"] = "tx"
        scenario["workers"] = [{}]  # A second worker would take the lock before the move does.
        scenario["events"][:0] = _late_commit(lease)
    return scenario


def _fault_at_commit(rng, lease):
    """Make a handler's commit of its offset end in an error, an outage or a freeze."""
    trap = {"do": "trap", "tag": "offset", "leader": "c0", "kind": rng.choice(list(OUTAGES))}
    trap |= {"when": rng.choice(["before", "after", "after"]), "after": 1}
    trap |= {"effect": rng.choice(["error", "outage", "outage", "freeze"])}
    return [
        {"do": "publish", "fates": ["ok"]},
        trap | {"seconds": rng.choice([2, 4, lease + 3])},
        {"do": "publish", "fates": [rng.choice(["ok", "flaky", "fail", "hang"]), "ok"]},
        {"do": "wait", "after": 5},
    ]


def _late_commit(lease):
    """Freeze a commit until its consumer's lock expires, and let it finish during a move."""
    return [
        {"do": "publish", "fates": ["ok", "slow"]},
        {"do": "trap", "effect": "freeze", "leader": "c0", "seconds": lease + 5, "after": 0.6},
        {"do": "move", "target": "c0", "to": "start", "after": lease + 3},
    ]
