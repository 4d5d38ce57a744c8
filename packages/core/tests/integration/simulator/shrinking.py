"""Reduce a scenario to one from which nothing can be removed without losing its failure."""

from .holds.tracer import FORKS
from .model import walk

_REQUIRED = {"do", "name", "job", "task", "tasks", "seed", "when", "target", "style", "brief"}
_REQUIRED |= {"strict", "releases", "version", "work", "how"}
_NEEDS = {"unique_until": "unique_key", "group_concurrency": "group", "group_rate_limit": "group"}


def shrink(scenario, fails):
    """Return a minimal scenario for which `fails` is still true."""
    position, is_minimal = 0, True
    while True:
        candidates = [each for each in _smaller(scenario) if _is_valid(each)]
        while position < len(candidates) and not fails(candidates[position]):
            position += 1
        if position < len(candidates):
            scenario, is_minimal = candidates[position], False
        elif is_minimal:
            return scenario
        else:
            position, is_minimal = 0, True


def _smaller(value):
    """Yield the copies of a list or dict that lack one part, the larger parts first."""
    if isinstance(value, dict):
        yield from _smaller_dicts(value)
    elif isinstance(value, list):
        if len(value) > 3:
            yield value[: len(value) // 2]
        for index in reversed(range(len(value))):
            yield value[:index] + value[index + 1 :]
        for index, item in enumerate(value):
            for nodes in _blocks(item):
                yield value[:index] + nodes + value[index + 1 :]
            for smaller in _smaller(item):
                yield [*value[:index], smaller, *value[index + 1 :]]


def _smaller_dicts(value):
    keys = sorted(value, key=lambda key: key != "events")
    for key in keys:
        if key not in _REQUIRED:
            yield {other: item for other, item in value.items() if other != key}
    for key in keys:
        for smaller in _smaller(value[key]):
            yield value | {key: smaller}


def _blocks(node):
    """Return the lists of nodes that could take a node's place."""
    if not isinstance(node, dict) or "name" not in node:
        return []
    blocks = [node.get(key) for key in ("body", "handler", "then", "otherwise")]
    return [block for block in (*blocks, *node.get("branches", [])) if block]


def _is_whole(node, path):
    """Return whether a fork has something in each branch, and a `skip` node is in one."""
    if node["do"] == "skip":
        fork = path[-1][0] if path else {}
        return fork.get("do") == "fork" and (fork.get("collects") or not node.get("raises"))
    return node["do"] != "fork" or all(node.get("branches") or [node.get("body")])


def _is_valid(scenario):
    tasks = scenario["tasks"]
    options = [event.get("options", {}) for event in scenario.get("events", [])]
    nodes = [node for task in tasks.values() for node, _ in walk(task.get("body", []))]
    periodic = tasks.get("tick", {}).get("options", {}).keys()
    releases = [release.get("body", []) for release in scenario.get("releases", [])]
    forks = [node for body in releases for node, _ in walk(body) if node["do"] in FORKS]
    return (
        bool(tasks)
        and (not releases or "child" in tasks)
        and all(all(fork.get("branches") or [fork.get("body")]) for fork in forks)
        and all(_is_whole(*each) for task in tasks.values() for each in walk(task.get("body", [])))
        and all(name in tasks for node in nodes for name in node.get("tasks", []))
        and all(_NEEDS[key] in each for each in options for key in each.keys() & _NEEDS)
        and ("tick" not in tasks or bool(periodic & {"every", "cron"}))
    )
