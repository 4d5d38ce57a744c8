"""Write a release as Python source. The same release always has the same version."""

STATEMENTS = {
    "sleep": "await asyncio.sleep(0.1)",
    "yield": "await asyncio.sleep(0)",
    "task": "asyncio.create_task(asyncio.sleep(0))",
    "gather": "await asyncio.gather(asyncio.sleep(0))",
    "timeout": "await asyncio.timeout(5).__aenter__()",
    "enqueue": "{wait}tracer.child.enqueue{suffix}(tracer.work('stray'))",
    "future": "await asyncio.to_thread(int)",
    "blocking": "job.sleep_sync('blocking', 1)",
}
"""The statements that break a rule."""

_HEAD = """\
import asyncio
from functools import partial
from alkstore_core.worker import current_job
from simulator.holds.tracer import Tracer
"""


def source_of(release, *, is_plain):
    """Return a module that has the function `flow`."""
    writer = _Writer(release.get("typo"), is_plain)
    part = writer.block(release["body"], "")
    main = (
        f"{writer.define} flow(key: str) -> list:\n"
        f"    with Tracer(key, {release.get('fields', '')!r}) as tracer:\n"
        f"        current_job().changed(*{release.get('declared', [])})\n"
        f"        return tracer.returned('', {writer.wait}{part}(current_job(), tracer, ''))\n"
    )
    if not release.get("is_task"):
        options = {"check_arguments": release.get("check_arguments", False)}
        main += f"flow.is_strict, flow.options = True, {options}\n"
    return "\n".join([_HEAD, *writer.definitions, main])


def imported(function, *, is_plain):
    """Return a workflow that calls `function` in another package, so that its version is fixed."""

    async def flow(key: str) -> list:
        return await function(key)

    def flow_sync(key: str) -> list:
        return function(key)

    vars(outer := flow_sync if is_plain else flow).update(vars(function))
    return outer


class _Writer:
    """Writes a function for each list of nodes. `at` is the path of its branch."""

    def __init__(self, typo, is_plain):
        self.definitions = []
        self._typo = typo
        self.define, self.wait = ("def", "") if is_plain else ("async def", "await ")
        self._suffix = "_sync" if is_plain else ""

    def block(self, nodes, owner):
        """Define the function, and return its name."""
        lines = ["out = []", *["tracer.typo(at)"] * (owner == self._typo)]
        for node in nodes:
            lines += getattr(self, f"_{node['do']}")(node)
        name = f"part{len(self.definitions)}"
        body = "".join(f"    {line}\n" for line in [*lines, "return out"])
        self.definitions.append(f"{self.define} {name}(job, tracer, at):\n{body}")
        return name

    def _checkpoint(self, node, work, arguments, *, method=None, before=""):
        name, method = repr(node["name"]), (method or node["do"]) + self._suffix
        return [
            f"with tracer.checkpoint(at, {name}, {node['do']!r}, {work}) as point:",
            f"    {before}out.append(point.got({self.wait}job.{method}({name}, {arguments})))",
        ]

    def _violation(self, node):
        statement = STATEMENTS[node["how"]].format(wait=self.wait, suffix=self._suffix)
        return [f"tracer.breaks(at, {node['how']!r}); {statement}"]

    def _step(self, node):
        function = f"point.step({node.get('takes', 0)}, fails={node.get('fails', False)})"
        return self._checkpoint(node, _work(node), f"{function}, point.argument")

    def _transaction(self, node):
        store = "tracer.app.store" if self._suffix else "job.store"
        arguments = f"{store}.transaction, point.book{self._suffix}, point.argument"
        return self._checkpoint(node, _work(node), arguments)

    def _sleep(self, node):
        return self._checkpoint(node, None, 2)

    def _wait(self, node):
        kind = "list[int]" if node.get("breaks") else node.get("type", "int")
        return self._checkpoint(node, None, kind, method="wait_for")

    def _gather(self, node):
        return self._checkpoint(node, _work(node), "[tracer.child.bind(point.argument)]")

    def _map(self, node):
        items = tuple(f"{n} {node['work']}" for n in range(node["times"]))
        kind = "set" if node.get("breaks") == "set" else "list"
        arguments = f"{self._branch(node, node['body'])}), {kind}(map(tracer.work, point.work))"
        return self._fork(node, items, f"{arguments}, concurrency={node.get('concurrency')}")

    def _parallel(self, node):
        branches = [
            f"{self._branch(node, each)}, '{n}')" for n, each in enumerate(node["branches"])
        ]
        return self._fork(node, len(branches), ", ".join(branches))

    def _fork(self, node, work, arguments):
        how = node.get("breaks")
        before = f"tracer.breaks(at, {how!r}); " if how in {"set", "plain"} else ""
        return self._checkpoint(node, work, arguments, before=before)

    def _branch(self, node, nodes):
        """Return the function of a branch, without the closing bracket of its `partial`."""
        if node.get("breaks") == "plain":
            return "partial(point.plain_branch"
        first = node.get("skips") and ("no_skip" if node.get("breaks") == "no_skip" else "skip")
        return f"partial(point.branch, {self.block(nodes, node['name'])}, {first!r}"


def _work(node):
    return f"at + {node['work']!r}"
