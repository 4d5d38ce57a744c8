"""Interpret a scenario's workflow, and record what its runs do.

Each branch publishes its position in the program under the name of its *lane*, so values only rise.
A fork's first branch stays in its caller's lane, and only the main lane sets the clean-up. All
branches publish the number of messages so far under one name.
"""

import asyncio
import contextlib
import functools
import time
from dataclasses import dataclass, field

from alkstore_core._attempts.exceptions import Suspended
from alkstore_core.worker import Fail, TaskCancelled, TaskFailed, current_job
from simulator import source
from simulator.facts import Job, Run
from simulator.loop import PROCESS
from simulator.model import walk

from .generating import TALK

CLEAN_UP = "clean-up"
"""Stands for `on_cancel` among the names of published values."""
HAND_OVER = 9999
"""The position of the clean-up that a job passes to its successor."""

_UNSAVED = {"publish", "on_cancel", "try"}
_SOURCE = """
from simulator.conversations.program import Interpreter

{}def talk(key: str, number: int = 0) -> None:
    {}Interpreter(key, number, version={}).{}()

talk.is_strict = True
"""


@dataclass
class Receive:
    """One `receive` of a job, over all its runs."""

    node: dict
    entered: float
    ended: float | None = None
    message: int | None = None
    is_handled: bool = False
    """Whether the races around it have passed the message on."""
    has_timed_out: bool = False


@dataclass(eq=False)
class Talk(Job):
    """One job of a chain. The value of each run is a dict of what it has published."""

    number: int = 0
    receives: dict[int, Receive] = field(default_factory=dict)
    floors: dict[str, int] = field(default_factory=dict)
    """The least value that each name may show from now on."""
    undone: set[str] = field(default_factory=set)
    """The names that depend on a failure, which a redrive takes back."""
    named: dict[int, list] = field(default_factory=lambda: {0: []})
    """By the position of each `on_cancel` that it has reached, the clean-ups to expect."""
    clean_ups: dict[str, int] = field(default_factory=dict)
    """The argument of each clean-up job, by its id."""
    retried: set[int] = field(default_factory=set)

    def __str__(self):
        return f"job {self.key}.{self.number}"

    def must_show(self, values):
        """Record that these values, or later ones, are stored."""
        for name, value in values.items():
            self.floors[name] = max(self.floors.get(name, 0), value)


def talk_of(history, ref, key, number=0):
    """Return a job's entry in the history, which is added if it is new."""
    return history.jobs.setdefault(ref, Talk(ref, key, TALK, number=number))


def function(world, name):
    """Return a task's function in the current version of the code."""

    async def parent(key: str) -> None:
        with contextlib.suppress(TaskFailed, TaskCancelled):
            await current_job().call("child", PROCESS.get().tasks[TALK].bind(key))

    async def clean_up(ref: str, position: int) -> None:
        world.history.note(f"{PROCESS.get()} cleans up {world.history.jobs[ref]} at {position}")
        world.history.jobs[ref].clean_ups[current_job().id] = position

    parent.is_strict = True
    if name != TALK:
        return {"parent": parent, "clean_up": clean_up}[name]
    if world.scenario["tasks"][TALK].get("plain"):
        return source.load(world.folder, TALK, _SOURCE.format("", "", world.version, "run_sync"))
    return source.load(world.folder, TALK, _SOURCE.format("async ", "await ", world.version, "run"))


class Interpreter:
    """One run. A method for a kind of node may return a receive that is yet to be handled."""

    def __init__(self, key, number, version):
        self._job, self._worker, self._version = current_job(), PROCESS.get(), version
        world = self._world = self._worker.world
        history = self._history = world.history
        self._task = world.scenario["tasks"][TALK]
        talk = self._talk = talk_of(history, self._job.id, key, number)
        claim, times = self._worker.claims[talk.id], (history.now(), history.wall())
        self._run = claim.run = Run(
            talk, self._worker, self._job.attempt, *times, claim, self._task.get("plain"), value={}
        )
        talk.runs.append(self._run)
        self._offset = self._count = 0
        self._unwound = set()
        """The lanes in which an error or a lost race has run a `finally` block."""
        self._timeouts = []
        """The branch, lane and `Receive` of each timeout that no checkpoint has followed."""
        self._paths = {
            node["name"]: "".join(f"{fork['name']}/{n}/" for fork, n in path if n != "body")
            for node, path in walk(self._task.get("body", []))
        }

    def run_sync(self):
        with contextlib.suppress(StopIteration):
            self.run().send(None)  # The `_sync` methods block, so it never yields.

    async def run(self):
        talk, run = self._talk, self._run
        self._note("starts")
        try:
            for turn in range(self._task.get("times", 1)):
                self._offset = 1000 * turn
                _handle(await self._block(self._task.get("body", []), "main"))
            if talk.number < successors(self._history, talk):
                self._job.continue_with(self._worker.tasks[TALK].bind(talk.key, talk.number + 1))
                if self._task.get("passes_clean_up"):
                    await self._on_cancel({}, HAND_OVER, "main")
            run.ending = "returned"
            self._world.reach("end", run)
        except Suspended:
            run.ending = "suspended"
            raise
        except (TaskFailed, TimeoutError):
            talk.undone |= self._unwound
            for _, lane, entry in () if talk.redrives else self._timeouts:
                entry.ended = None  # A redrive repeats the wait, although its error was caught.
                talk.undone |= {lane, CLEAN_UP} if lane == "main" else {lane}
            raise
        finally:
            run.ended = self._history.now()
            self._note(run.ending)

    def _note(self, text):
        self._history.note(f"{self._worker}: {self._talk} {text}")

    async def _call(self, method, *args, **options):
        if self._run.is_plain:
            return getattr(self._job, f"{method}_sync")(*args, **options)
        return await getattr(self._job, method)(*args, **options)

    async def _block(self, nodes, lane):
        left = None
        for node in nodes:
            _handle(left)
            if node["do"] not in _UNSAVED:
                path = self._paths[node["name"]]
                self._timeouts = [each for each in self._timeouts if not each[0].startswith(path)]
            left = await getattr(self, f"_{node['do']}")(node, self._offset + node["name"], lane)
        return left

    async def _receive(self, node, at, lane):
        talk, history, topic = self._talk, self._history, node["target"]
        entry = talk.receives.setdefault(at, Receive(node, history.now()))
        if entry.ended is None:
            self._world.reach("receive", self._run)
        options = {"timeout": node.get("timeout"), "close": {"close", "timeout"} <= node.keys()}
        try:
            message = await self._call("receive", topic, int, **options)
        except TimeoutError:
            entry.has_timed_out = True
            if node.get("raises") and not talk.redrives:
                raise
            self._timeouts.append((self._paths[node["name"]], lane, entry))
            message = None
        if entry.ended is None:
            self._note(f"receives {message} on {topic} at {at}")
            entry.ended, entry.message = history.now(), message
        elif entry.message != message:
            history.violate("replay", f"{talk} got {entry.message} at {at}, and then {message}")
        if message and node.get("counts"):
            self._count += 1
            self._show("count", self._count)
        return entry

    async def _step(self, node, at, lane):
        talk, names = self._talk, {lane, *[CLEAN_UP] * (lane == "main")}
        values = {name: value for name, value in self._run.value.items() if name in names}

        def begin():
            self._note(f"runs step {at}")
            talk.must_show(values)
            self._world.reach("step", self._run)
            if node.get("fails") and not talk.redrives:
                raise Fail("scripted failure")
            if node.get("retries") and at not in talk.retried:
                talk.retried.add(at)
                raise ConnectionError
            return node.get("takes", 0)

        def work_sync() -> None:
            time.sleep(begin())

        async def work() -> None:
            await asyncio.sleep(begin())

        await self._call("step", f"step{at}", work_sync if self._run.is_plain else work)

    async def _sleep(self, node, at, _lane):
        await self._call("sleep", f"sleep{at}", node.get("seconds", 1))

    def _show(self, name, value):
        self._job.publish(name, (self._talk.number, value))
        self._run.value[name] = value

    def _repeats(self, node):
        """Let a deploy add or remove calls, without changing the latest value at any checkpoint."""
        return range(4 if node.get("repeats_in") == self._version else 1)

    async def _publish(self, node, at, lane):
        for _ in self._repeats(node):
            self._show(lane, at)

    async def _on_cancel(self, node, at, lane):
        call = self._worker.tasks["clean_up"].bind(self._talk.id, at)
        for _ in self._repeats(node) if lane == "main" else ():
            self._job.on_cancel(None if node.get("clears") else call)
            self._talk.named[at] = [] if node.get("clears") else [at]
            self._run.value[CLEAN_UP] = at

    async def _try(self, node, at, lane):
        try:
            left = await self._block(node.get("body", []), lane)
            self._run.value[lane] = at
        except BaseException:
            self._unwound.add(lane)
            raise
        finally:
            self._job.publish(lane, (self._talk.number, at))
        return left

    def _branches(self, node, lane):
        async def branch(nodes, lane):
            if all(each["do"] in _UNSAVED for each in nodes):
                self._job.skip()  # Shrinking has removed its checkpoints.
            left = await self._block(nodes, lane)
            return left if node["do"] == "race" else _handle(left)

        return {
            f"b{n}": functools.partial(branch, nodes, f"{lane}.{n}.{node['name']}" if n else lane)
            for n, nodes in enumerate(node["branches"])
        }

    async def _race(self, node, at, lane):
        winner, left = await self._job.race(f"race{at}", **self._branches(node, lane))
        self._note(f"sees {winner} win race {at}")
        return left

    async def _parallel(self, node, at, lane):
        await self._job.parallel(f"parallel{at}", *self._branches(node, lane).values())


def _handle(receive):
    if receive:
        receive.is_handled = True


def successors(history, talk):
    """Return how often a job's chain continues. A child cannot."""
    is_child = {"do": "begin", "job": talk.key, "child": True} in history.scenario["events"]
    return 0 if is_child else history.scenario["tasks"][TALK].get("successors", 0)
