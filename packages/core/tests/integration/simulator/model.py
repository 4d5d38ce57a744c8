"""What a workflow means if it is never suspended. It uses nothing of alkstore.

A task's body is a list of nodes. Each is a dict with a kind in `do` and a unique `name`.
A `fork` is a call of `job.map`, `job.parallel` or `job.race`. A `parallel` node uses asyncio.
A `skip` raises, or else changes the shared list and calls `job.skip`.
"""

from typing import NamedTuple

RETRY_DELAY_S = 3
LONG_S = 30_000
"""A sleep or delay that only a jump of the clock ends."""

RATES = {"1/s": (1, 1), "2/3s": (2, 3), "12/3s": (12, 3), "1000/s": (1000, 1)}
BLOCKS = ("body", "handler", "then", "otherwise")


def retry_delays(options, outcome, attempt):
    """Return the least and the most whole seconds for which a failed attempt delays the next."""
    if outcome in {"retry", "snooze"}:
        return RETRY_DELAY_S, RETRY_DELAY_S + 1
    most = min(options.get("backoff", 5) * 2 ** (attempt - 1), options.get("max_backoff", 3600))
    return most // 2, most


def in_version(nodes, version):
    """Return the nodes that one version of the code has."""
    return [node for node in nodes if node.get("only", version) == version]


def walk(nodes, path=()):
    """Yield each node with its path, which lists the enclosing nodes and the blocks it is in."""
    for node in nodes:
        yield node, path
        for block in BLOCKS:
            yield from walk(node.get(block, []), (*path, (node, block)))
        for index, branch in enumerate(node.get("branches", [])):
            yield from walk(branch, (*path, (node, index)))


def locate(nodes, name):
    """Return the node and path of a checkpoint. In a loop, its name ends with the indexes."""
    base = name.partition("-")[0]
    return next(found for found in walk(nodes) if found[0]["name"] == base)


def find(nodes, name):
    """Return the node of a checkpoint."""
    return locate(nodes, name)[0]


def ancestors(nodes, name):
    """Yield each node around a checkpoint, with its name and the block or branch that leads on."""
    indexes, at = iter(name.split("-")[1:]), ""
    for node, inside in locate(nodes, name)[1]:
        if node["do"] == "loop" or node.get("style") == "map":
            yield node, node["name"] + at, int(index := next(indexes))
            at += f"-{index}"
        else:
            yield node, node["name"] + at, inside


def forks_around(nodes, name):
    """Return those of a checkpoint's `ancestors` that are forks."""
    return [each for each in ancestors(nodes, name) if each[0]["do"] == "fork"]


def enclosing(nodes, name, block):
    """Yield each `try` or `parallel` node that has the checkpoint in a block or numbered branch.

    It comes with its name and the rest of the path.
    """
    for depth, (node, outer, inside) in enumerate(ancestors(nodes, name)):
        if node["do"] in {"try", "parallel"} and inside == block:
            yield node, outer, locate(nodes, name)[1][depth + 1 :]


def are_concurrent(nodes, name, other):
    """Return whether two checkpoints are in different branches of one node."""
    steps = zip(ancestors(nodes, name), ancestors(nodes, other), strict=False)
    return any(
        a == b and node["do"] in {"parallel", "fork"} and i != j
        for (node, a, i), (_, b, j) in steps
    )


def branches_of(node, name):
    """Return the nodes of each branch of a fork, with the suffix of their names."""
    at = name.removeprefix(node["name"])
    if node["style"] == "map":
        return [(node["body"], f"{at}-{n}") for n in range(node.get("times", 1))]
    return [(branch, at) for branch in node["branches"]]


def stored_name(nodes, name):
    """Return the name that logs and timelines give to a checkpoint."""
    prefix, in_loop = "", False
    for node, outer, index in ancestors(nodes, name):
        if node["do"] == "fork":
            key = f"b{index}" if node["style"] == "race" else index
            prefix, in_loop = f"{prefix}{outer if in_loop else node['name']}/{key}/", False
        in_loop |= node["do"] == "loop"
    node = find(nodes, name)
    return prefix + (name if in_loop or node["do"] == "wait" else node["name"])


def has_asyncio_tasks(nodes):
    """Return whether a body runs steps in other asyncio tasks."""
    return any(node["do"] == "parallel" for node, _ in walk(nodes))


def signal_of(node, name):
    """Return the name of the signal that a wait takes."""
    return node.get("signal", name)


class Verdict(NamedTuple):
    """How a list of nodes ends: `returned` with its values, `raised`, or still `waiting`."""

    ending: str
    values: tuple = ()


class Model:
    """Evaluates a body, given the one outcome that each checkpoint has.

    Args:
        outcomes: Maps names to objects with `failed` and `value`.
        version: The version of the code.

    """

    def __init__(self, outcomes, version):
        self.reached = set()
        """The checkpoints that may have had an effect."""
        self._outcomes = outcomes
        self._version = version

    def run(self, nodes, at=""):
        """Evaluate nodes in sequence."""
        values = []
        for node in in_version(nodes, self._version):
            evaluate = getattr(self, f"_{node['do']}", self._checkpoint)
            if (verdict := evaluate(node, at)).ending != "returned":
                return verdict
            values += verdict.values
        return Verdict("returned", tuple(values))

    def _work(self, node, at):
        self.reached.add(node["name"] + at)
        return Verdict("returned")

    _once = _work

    def _skip(self, node, _at):
        return Verdict("raised" if node.get("raises") else "returned")

    def _checkpoint(self, node, at):
        self.reached.add(name := node["name"] + at)
        if (outcome := self._outcomes.get(name)) is None:
            return Verdict("waiting")
        return Verdict("raised") if outcome.failed else Verdict("returned", (outcome.value,))

    def _wait(self, node, at):
        first = self._checkpoint(node, at)
        if first.ending == "waiting" or node.get("raises"):
            return first
        rest = self.run(node.get("then" if first.ending == "returned" else "otherwise", []), at)
        return rest._replace(values=first.values + rest.values)

    def _loop(self, node, at):
        values = ()
        for n in range(node.get("times", 1)):
            if (verdict := self.run(node.get("body", []), f"{at}-{n}")).ending != "returned":
                return verdict
            values += verdict.values
        return Verdict("returned", values)

    def _parallel(self, node, at):
        verdicts = [self.run(branch, at) for branch in node.get("branches", [])]
        for ending in ("raised", "waiting"):
            if any(verdict.ending == ending for verdict in verdicts):
                return Verdict(ending)
        return Verdict("returned", sum((verdict.values for verdict in verdicts), ()))

    def _fork(self, node, at):
        verdicts = [self.run(*each) for each in branches_of(node, node["name"] + at)]
        endings = {verdict.ending for verdict in verdicts}
        if node["style"] == "race":
            if (winner := self._outcomes.get(node["name"] + at)) and not winner.failed:
                return verdicts[winner.value]
            return Verdict("raised" if winner and "raised" in endings else "waiting")
        if "waiting" in endings or ("raised" in endings and not node.get("collects")):
            return Verdict("waiting" if "waiting" in endings else "raised")
        parts = (each.values if each.ending == "returned" else ("failed",) for each in verdicts)
        return Verdict("returned", sum(parts, ()))

    def _try(self, node, at):
        if (verdict := self.run(node.get("body", []), at)).ending != "raised":
            return verdict
        if (verdict := self.run(node.get("handler", []), at)).ending != "returned":
            return verdict
        if node.get("reraise"):
            return Verdict("raised")
        return Verdict("returned", (f"caught {node['name']}{at}", *verdict.values))
