"""Interpret a scenario's workflow, and record what its runs do.

Each branch publishes its position in the program under the name of its *lane*, so values only rise.
A fork's first branch stays in its caller's lane, and the other lanes give their clean-ups a name.
All branches publish the number of messages so far under one name.
"""

import asyncio
import contextlib
import functools
import time
from collections import defaultdict
from dataclasses import dataclass, field
from typing import NamedTuple

from alkstore_core._attempts.exceptions import Suspended
from alkstore_core.worker import Fail, TaskCancelled, TaskFailed, current_job
from simulator import source
from simulator.facts import Call, Job, Run
from simulator.failovers import if_lost
from simulator.loop import PROCESS
from simulator.model import walk

from .changes import ROUND, SHORTER, change_of, later_rounds
from .generating import TALK

CLEAN_UP = "clean-up of "
"""With a lane, this stands for `on_cancel` among the names of published values."""
HAND_OVER = 9999
"""The position of the clean-ups that a job passes to its successor."""

_UNSAVED = {"publish", "on_cancel", "try"}
_SOURCE = """
from simulator.conversations.program import Interpreter

{}def talk(key: str, number: int = 0) -> None:
    {}Interpreter(key, number, version={}).{}()
"""


class CleanUp(NamedTuple):
    """The first start of a clean-up job."""

    key: str
    owner: str
    """The id of the job that has set it."""
    lane: str | None
    """It is `None` if the owner is an ancestor of the chain's only job."""
    position: int
    began: float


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

    OBSERVED = ("receives", "floors", "undone", "named", "replied")

    number: int = 0
    receives: dict[int, Receive] = field(default_factory=dict)
    floors: dict[str, int] = field(default_factory=dict)
    """The least value that each name may show from now on."""
    undone: set[str] = field(default_factory=set)
    """The names that depend on a failure, which a redrive takes back."""
    named: dict[str, dict] = field(default_factory=lambda: defaultdict(lambda: {0: []}))
    """By the lane and position of each `on_cancel` that it has reached, the clean-ups to expect."""
    clean_ups: list[CleanUp] = field(default_factory=list)
    """Those that its cancel has started."""
    revivals: list[float] = field(default_factory=list)
    """When each redrive that found it dead began."""
    overrun: set[int] = field(default_factory=set)
    retried: set[int] = field(default_factory=set)
    replied: set[int] = field(default_factory=set)

    def __str__(self):
        return f"job {self.key}.{self.number}"

    @property
    def is_shortened(self):
        """Whether a run with the shorter loop may have gone back to the first round's values."""
        return any(change_of(r.worker) in SHORTER and not r.claim.is_held for r in self.runs)

    def was_redriven(self, after, _before):
        """Return whether a redrive has ended after a time. `redrives` lists only such times."""
        return any(at > after for at in self.redrives)

    def may_go_back(self, name):
        """Return whether a redrive or a deploy excuses an older value."""
        return self.is_shortened or bool(self.redrives and name in self.undone)

    def possible_clean_ups(self, lane):
        """Return each list of positions that a cancel may run for a lane."""
        name = CLEAN_UP + lane
        floor = 0 if name in self.undone or self.is_shortened else self.floors.get(name, 0)
        found = [each for at, each in self.named[lane].items() if at >= floor]
        if name in self.undone and any(change_of(run.worker) == "rename" for run in self.runs):
            # The old name keeps a call that the redriven job has not reached again.
            found += [old + new for old in found for new in found if old != new]
        return found

    def must_show(self, values):
        """Record that these values, or later ones, are stored."""
        for name, value in values.items():
            self.floors[name] = max(self.floors.get(name, 0), value)


def talk_of(history, ref, key, number=0):
    """Return a job's entry in the history, which is added if it is new."""
    return history.jobs.setdefault(ref, Talk(ref, key, TALK, number=number))


def unique_key(chain):
    """Return the key that a chain shares with those that messages start after its end."""
    return chain.partition("+")[0]


def chain_of(history, key):
    """Return the jobs of a chain that are known so far, in order."""
    talks = (talk for talk in history.jobs.values() if talk.key == key)
    return sorted(talks, key=lambda talk: talk.number)


def function(world, name):
    """Return a task's function in the current version of the code."""

    async def parent(key: str, ancestors: int) -> None:
        job, tasks = current_job(), PROCESS.get().tasks
        job.on_cancel(tasks["clean_up"].bind(key, job.id, None, ancestors))
        child = tasks["parent"].bind(key, ancestors - 1) if ancestors > 1 else tasks[TALK].bind(key)
        with contextlib.suppress(TaskFailed, TaskCancelled):
            await job.call("child", child)
        await job.sleep("rest", 3)  # A thread of the child may still be running.

    async def clean_up(key: str, owner: str, lane: str | None, position: int) -> None:
        history = world.history
        what = f"{lane} of {history.jobs.get(owner)}" if lane else f"an ancestor of {key}"
        history.note(f"{PROCESS.get()} cleans up {what} at {position}")
        entry = CleanUp(key, owner, lane, position, history.now())
        if world.clean_ups.setdefault(ref := current_job().id, entry) is entry:
            if_lost(lambda: world.clean_ups.pop(ref))

    parent.is_strict = True
    if name != TALK:
        return {"parent": parent, "clean_up": clean_up}[name]
    task, version = world.scenario["tasks"][TALK], world.version
    words = (
        ("", "", version, "run_sync") if task.get("plain") else ("async ", "await ", version, "run")
    )
    strict = "" if task.get("is_task") else "talk.is_strict = True\n"
    return source.load(world.folder, TALK, _SOURCE.format(*words) + strict)


class Interpreter:
    """One run. A method for a kind of node may return a receive that is yet to be handled."""

    def __init__(self, key, number, version):
        self._job, self._worker, self._version = current_job(), PROCESS.get(), version
        world = self._world = self._worker.world
        history = self._history = world.history
        self._task = world.scenario["tasks"][TALK]
        claim, times = self._worker.claims[self._job.id], (history.now(), history.wall())
        talk = history.entry(Talk(self._job.id, key, TALK, number=number), claim)
        self._run = claim.run = Run(
            talk, self._worker, self._job.attempt, *times, claim, self._task.get("plain"), value={}
        )
        talk.runs.append(self._run)
        self._change = change_of(self._worker)
        self._offset = self._count = 0
        self._unwound = set()
        """The lanes in which an error or a lost race has run a `finally` block."""
        self._timeouts = []
        """The branch, lane and `Receive` of each timeout that no checkpoint has followed."""
        self._paths = {
            node["name"]: "".join(f"{fork['name']}/{n}/" for fork, n in path if n != "body")
            for node, path in walk(self._task.get("body", []))
        }

    @property
    def _talk(self):
        """The job's entry, which a failover can replace during any `await`."""
        return self._run.job

    def run_sync(self):
        with contextlib.suppress(StopIteration):
            self.run().send(None)  # The `_sync` methods block, so it never yields.

    async def run(self):
        talk, run = self._talk, self._run
        self._note("starts")
        for name in later_rounds(self._task) if self._change == "declare" else ():
            self._job.changed(name)
        try:
            for turn in range(1 if self._change in SHORTER else self._task.get("times", 1)):
                self._offset = ROUND * turn
                _handle(await self._block(self._task.get("body", []), "main"))
            if talk.number < successors(self._history, talk):
                self._job.continue_with(self._worker.tasks[TALK].bind(talk.key, talk.number + 1))
                await self._hand_over()
            run.ending = "returned"
            self._world.reach("end", run)
        except Suspended:
            run.ending = "suspended"
            raise
        except (TaskFailed, TimeoutError):
            self._talk.undone |= self._unwound
            for _, lane, entry in () if talk.redrives else self._timeouts:
                entry.ended = None  # A redrive repeats the wait, although its error was caught.
                self._talk.undone |= {lane, CLEAN_UP + lane}
            raise
        finally:
            run.ended = self._history.now()
            self._note(run.ending)

    async def _hand_over(self):
        """Pass on or end each clean-up, or the job would be held."""
        names = (name for name in self._run.value if name.startswith(CLEAN_UP))
        passed = ("main", "passed") if self._task.get("passes_clean_up") else ()
        for lane in sorted({*(name.removeprefix(CLEAN_UP) for name in names), *passed}):
            await self._on_cancel({"clears": lane not in passed}, HAND_OVER, lane)

    def _note(self, text):
        self._history.note(f"{self._worker}: {self._talk} {text}")

    async def _call(self, method, *args, job=None, **options):
        if self._run.is_plain:
            return getattr(job or self._job, f"{method}_sync")(*args, **options)
        return await getattr(job or self._job, method)(*args, **options)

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
            message = await self._call("receive", topic, int | tuple[str, int], **options)
        except TimeoutError:
            entry.has_timed_out = True
            if node.get("raises") and not talk.redrives:
                raise
            self._timeouts.append((self._paths[node["name"]], lane, entry))
            message = None
        if isinstance(message, tuple):
            request_id, message = message
            self._job.publish(request_id, -message)
            self._talk.replied.add(message)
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
        talk, run, history = self._talk, self._run, self._history
        values = {name: run.value[name] for name in (lane, CLEAN_UP + lane) if name in run.value}
        applies = node.get("in_job", talk.number) == talk.number

        @contextlib.contextmanager
        def effect():
            self._note(f"runs step {at}")
            self._talk.must_show(values)
            self._world.reach("step", run)
            seconds = node.get("takes", 0)
            if applies and node.get("overruns") and at not in talk.overrun:
                talk.overrun.add(at)
                self._world.reach("overrun", run)
                seconds = node["overruns"]
            elif applies and node.get("fails") and not talk.redrives:
                self._world.reach("failure", run)
                raise Fail("scripted failure")
            elif node.get("retries") and at not in talk.retried:
                talk.retried.add(at)
                raise ConnectionError
            run.calls.append(call := Call(f"step {at}", run, history.now(), history.wall()))
            try:
                yield seconds
            finally:
                call.ended = history.now()
                self._note(f"ends step {at}")

        def work_sync() -> None:
            with effect() as seconds:
                time.sleep(seconds)

        async def work() -> None:
            with effect() as seconds:
                await asyncio.sleep(seconds)

        job = self._job
        if node.get("is_timed") and not run.is_plain:
            job = job.using(timeout=node.get("takes", 0) + 1)
        is_plain = run.is_plain or node.get("thread")
        await self._call("step", f"step{at}", work_sync if is_plain else work, job=job)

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
        talk, name = self._talk, None if lane == "main" else lane
        if self._change == "remove":
            return
        if self._task.get("change") == "rename":
            name, old = (f"new {lane}", name) if self._change else (name, f"new {lane}")
            if talk.number and self._task.get("passes_clean_up"):
                self._job.on_cancel(None, name=old)  # An inherited one is never dropped.
        call = self._worker.tasks["clean_up"].bind(talk.key, talk.id, lane, at)
        for _ in self._repeats(node):
            self._job.on_cancel(None if node.get("clears") else call, name=name)
        talk.named[lane][at] = [] if node.get("clears") else [at]
        self._run.value[CLEAN_UP + lane] = at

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
    is_child = any(
        e.get("ancestors") for e in history.scenario["events"] if e.get("job") == talk.key
    )
    return 0 if is_child else history.scenario["tasks"][TALK].get("successors", 0)
