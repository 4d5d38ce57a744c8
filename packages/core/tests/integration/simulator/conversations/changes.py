"""Add a deploy that changes what the workflow has stored, and usually its rollback.

| `change` | The changed version |
|---|---|
| `rename` | Sets each clean-up under another name |
| `remove` | Never calls `on_cancel` |
| `shorten` | Ends its loop after the first round |
| `declare` | Does that too, and names the other rounds in `job.changed` |
"""

import random
from collections import Counter

from simulator.model import walk

CHANGED = 3
"""The version that has the change."""
SHORTER = {"shorten", "declare"}
ROUND = 1000
"""What each round of the loop adds to a node's position."""
SHARE = 0.4


def add_change(seed, talk, events):
    """Add a change to a share of the seeds. It has its own random numbers."""
    rng = random.Random(f"changes {seed}")
    kinds = ["rename", "remove"] * any(node["do"] == "on_cancel" for node, _ in walk(talk["body"]))
    kinds += sorted(SHORTER) * (talk.get("times", 1) > 1)
    if rng.random() >= SHARE or not kinds:
        return
    talk["change"] = rng.choice(kinds)
    at = max(n for n, event in enumerate(events) if event["do"] == "begin")
    for version in (CHANGED, 1)[: rng.choice([1, 2, 2])]:
        at = rng.randint(at + 1, len(events))
        times = {"after": rng.choice([0.3, 2, 5]), "overlap": rng.choice([0, 0, 3])}
        is_aimed = version == CHANGED and talk["change"] in SHORTER
        events.insert(at, {"do": "shorten" if is_aimed else "deploy", "version": version, **times})


def change_of(worker):
    """Return the change that a worker's code has, or `None`."""
    talk = worker.world.scenario["tasks"]["talk"]
    return talk.get("change") if worker.version == CHANGED else None


def later_rounds(talk):
    """Yield the names of the checkpoints after the first round, outside branches."""
    nodes = [node for node, path in walk(talk.get("body", [])) if all(n == "body" for _, n in path)]
    topics = Counter(node["target"] for node in nodes if "target" in node)
    for turn in range(1, talk.get("times", 1)):
        for node in nodes:
            if topic := node.get("target"):
                topics[topic] += 1
                yield f"{topic} #{topics[topic]}"
            else:
                yield f"{node['do']}{ROUND * turn + node['name']}"
