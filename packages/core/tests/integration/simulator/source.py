"""Write a scenario's tasks as Python source, as a user would write them.

Each task is a package of its own, so a deploy changes only some packages.
"""

import hashlib
import importlib.util
import sys

from .model import in_version, walk

_HEAD = """\
import asyncio
from functools import partial
from alkstore_core.worker import TaskCancelled, TaskFailed, current_job
from simulator.probe import Probe
"""
_CAUGHT = "(TaskFailed, TaskCancelled, TimeoutError)"


def source_of(name, task, version):
    """Return the module of one version of a task. Its function has the task's name."""
    writer = _Writer(task, version)
    body = writer.block(task.get("body", []), in_loop=False)
    main = (
        f"{writer.define} {name}(key: str = '') -> list:\n"
        f"    with Probe({name!r}, key) as probe:\n"
        f"        job, at = current_job(), ''\n"
        f"{_declaration(task)}"
        f"        return probe.returned({writer.wait}{body})\n"
    )
    main += f"{name}.is_strict = True\n" * (version in task.get("strict", ()))
    return "\n".join([_HEAD, *writer.definitions, main])


def load(folder, name, text):
    """Import a task's module from a file in `folder`, and return the task's function."""
    package = f"shop_{hashlib.sha256(text.encode()).hexdigest()[:12]}"
    if package not in sys.modules:
        (folder / package).mkdir()
        (path := folder / package / "__init__.py").write_text(text)
        module = importlib.util.module_from_spec(
            importlib.util.spec_from_file_location(package, path)
        )
        sys.modules[package] = module
        exec(compile(text, path, "exec"), vars(module))
    return getattr(sys.modules[package], name)


def unload():
    """Forget the modules that `load` has imported."""
    for name in [name for name in sys.modules if name.startswith("shop_")]:
        del sys.modules[name]


def _declaration(task):
    """Return the line that declares a deploy's changes. Old workers need it too while it rolls."""
    names = [node["name"] for node, _ in walk(task.get("body", [])) if "only" in node]
    patterns = [f"{path}{name}{at}" for name in names for path in ("", "*/") for at in ("", "-*")]
    return f"        job.changed(*{patterns})\n" if patterns else ""


def _own(node):
    """Return the expression for a node's name in the history, which is unique in the job."""
    return f"{node['name']!r} + at"


class _Writer:
    """Writes a function for each list of nodes. It returns the values of its checkpoints."""

    def __init__(self, task, version):
        self.definitions = []
        self._version = version
        self._forks = 0
        self._logs = "logs" in task
        self._names = task.get("names", "literal")
        self._is_plain = task.get("plain", False)
        self.define, self.wait = ("def", "") if self._is_plain else ("async def", "await ")
        self._suffix = "_sync" if self._is_plain else ""

    def block(self, nodes, *, in_loop):
        """Define the function, and return the expression that calls it."""
        lines = ["out = []"]
        for node in in_version(nodes, self._version):
            lines += [f"probe.log('before ' + {_own(node)})"] * self._logs
            lines += getattr(self, f"_{node['do']}")(node, self._name(node, in_loop), in_loop)
            lines += [f"probe.log('after ' + {_own(node)})"] * self._logs
        name = f"part{len(self.definitions)}"
        body = "".join(f"    {line}\n" for line in [*lines, "return out"])
        self.definitions.append(f"{self.define} {name}(job, probe, at):\n{body}")
        return f"{name}(job, probe, at)"

    def _name(self, node, in_loop):
        name = repr(node["name"])
        if self._names == "constant":
            self.definitions.append(f"NAME{len(self.definitions)} = {name}")
            name = f"NAME{len(self.definitions) - 1}"
        # Checkpoint names are local to their branch, but signal names are not.
        return f"{name} + at" if in_loop or (node["do"] == "wait" and self._forks) else name

    def _run(self, nodes, in_loop):
        return f"out += {self.wait}{self.block(nodes, in_loop=in_loop)}"

    def _checkpoint(self, node, method, name, arguments):
        job = f"job.using(**{node['using']})" if node.get("using") else "job"
        call, own = f"{self.wait}{job}.{method}{self._suffix}({name}, {arguments})", _own(node)
        return [f"with probe.checkpoint({own}):", f"    out.append(probe.got({own}, {call}))"]

    def _skip(self, node, _name, _in_loop):
        return [f"probe.skip({_own(node)})"]

    def _work(self, _node, name, _in_loop):
        return [f"{self.wait}probe.work{self._suffix}({name})"]

    def _once(self, _node, name, _in_loop):
        return [f"{self.wait}probe.once{self._suffix}({name})"]

    def _step(self, node, name, _in_loop):
        is_plain = self._is_plain or node.get("plain", False)
        arguments = f"probe.function({_own(node)}, plain={is_plain})"
        arguments += f", probe.shared({_own(node)})" * node.get("shares", False)
        return self._checkpoint(node, "step", name, arguments)

    def _transaction(self, node, name, _in_loop):
        factory = "probe.app.store.transaction" if self._is_plain else "job.store.transaction"
        arguments = f"{factory}, probe.book{self._suffix}, {_own(node)}"
        return self._checkpoint(node, "transaction", name, arguments)

    def _sleep(self, node, name, _in_loop):
        return self._checkpoint(node, "sleep", name, node.get("seconds", 1))

    def _wait(self, node, name, in_loop):
        arguments = f"int, timeout={node.get('timeout')}"
        if "signal" in node:
            arguments += f", signal={node['signal']!r}"
        if node.get("raises"):
            return self._checkpoint(node, "wait_for", name, arguments)
        return [
            "try:",
            *(f"    {line}" for line in self._checkpoint(node, "wait_for", name, arguments)),
            "except TimeoutError:",
            f"    {self._run(node.get('otherwise', []), in_loop)}",
            "else:",
            f"    {self._run(node.get('then', []), in_loop)}",
        ]

    def _children(self, node, name, _in_loop):
        if node.get("style") == "call" and node.get("tasks"):
            return self._checkpoint(node, "call", name, f"probe.children({_own(node)})[0]")
        collects = node.get("style") == "collect"
        if node.get("batch"):
            function = "probe.children" if self._is_plain else "probe.listed"
            arguments = f"{function}, {_own(node)}, check={not collects}"
            return self._checkpoint(node, "batch", name, arguments)
        return self._checkpoint(
            node, "gather", name, f"probe.children({_own(node)}), return_exceptions={collects}"
        )

    def _loop(self, node, _name, _in_loop):
        run = self._run(node.get("body", []), in_loop=True).replace("at)", "f'{at}-{n}')")
        return [f"for n in range({node.get('times', 1)}):", f"    {run}"]

    def _fork(self, node, name, _in_loop):
        own, style = _own(node), node["style"]
        self._forks += 1
        if style == "map":
            arguments = [self._branch(own, node["body"], ""), f"probe.items({own})"]
            arguments.append(f"concurrency={node.get('concurrency')}")
        else:
            arguments = [
                f"b{n}=" * (style == "race") + self._branch(own, branch, f", {n}")
                for n, branch in enumerate(node["branches"])
            ]
        self._forks -= 1
        arguments += ["return_exceptions=True"] * node.get("collects", False)
        call = f"await job.{style}({name}, {', '.join(arguments)})"
        return [f"with probe.checkpoint({own}):", f"    out += probe.joined({own}, {call})"]

    def _branch(self, fork, nodes, index):
        part = self.block(nodes, in_loop=False).partition("(")[0]
        return f"partial(probe.branch, {fork}, {part}{index})"

    def _parallel(self, node, _name, in_loop):
        calls = [self.block(branch, in_loop=in_loop) for branch in node.get("branches", [])]
        if self._is_plain:
            return [f"out += {call}" for call in calls]
        if node.get("style") != "group":
            return [f"out += sum(await asyncio.gather({', '.join(calls)}), [])"]
        tasks = ", ".join(f"group.create_task({call})" for call in calls)
        return [
            "async with asyncio.TaskGroup() as group:",
            f"    tasks = [{tasks}]",
            "out += sum((task.result() for task in tasks), [])",
        ]

    def _try(self, node, _name, in_loop):
        clause = f"except* {_CAUGHT}" if node.get("star") else "except Exception"
        return [
            "try:",
            f"    {self._run(node.get('body', []), in_loop)}",
            f"{clause} as error:",
            f"    out.append(probe.caught({_own(node)}, error))",
            f"    {self._run(node.get('handler', []), in_loop)}",
            *["    raise"] * node.get("reraise", False),
        ]
