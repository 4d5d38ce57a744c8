"""Record the checkpoints, returns and violations of each run of a release, in order."""

import asyncio
import contextlib
import functools
import inspect
import math
import time
from dataclasses import dataclass, field, make_dataclass
from fnmatch import fnmatchcase
from typing import Any

from alkstore_core import CodecError
from alkstore_core.worker import current_job
from simulator.facts import Job, Run
from simulator.loop import PROCESS
from simulator.probe import LEDGER, ServiceError

ERRORS = ("typo", "mistyped")
FORKS = ("map", "parallel")


@functools.cache
def work_class(fields):
    """Return the class of the arguments and items, with an optional field for each letter."""
    kind = make_dataclass("Work", [("text", str), *((f, int, 0) for f in fields)], frozen=True)
    kind.__module__ = __name__
    return kind


def __getattr__(name):
    """Give each process the `Work` of its own release, when alkstore decodes saved items."""
    if name != "Work":
        raise AttributeError(name)
    worker = PROCESS.get()
    return work_class(worker.world.releases[worker.version - 1].get("fields", ""))


@dataclass(eq=False)
class Mark:
    """One thing that a run did in a branch, whose path is empty or ends with a slash."""

    branch: str
    name: str
    kind: str
    """The kind of a checkpoint, or else `return`, `violation`, `typo` or `mistyped`."""
    work: Any
    """The arguments, items or number of branches. For a violation, its line."""
    at: float
    value: Any = None
    got_at: float = math.inf
    began_at: float = math.inf
    """When the step's function or the fork's first branch was called."""
    is_parked: bool = False

    @property
    def path(self):
        return self.branch + self.name


@dataclass(eq=False)
class TracedRun(Run):
    """A run with its release and its marks."""

    release: dict = field(default_factory=dict)
    marks: list[Mark] = field(default_factory=list)

    def declares(self, path):
        """Return whether the release passes a checkpoint to `job.changed`."""
        return any(fnmatchcase(path, pattern) for pattern in self.release.get("declared", []))

    def raises(self):
        """Return whether a typo or a signal of the wrong type has raised in it."""
        return any(mark.kind in ERRORS for mark in self.marks)


class Tracer:
    """Records one run."""

    def __init__(self, key, fields):
        worker, current = PROCESS.get(), current_job()
        self.app, self.child, self.work = worker.app, worker.tasks["child"], work_class(fields)
        self.history = history = worker.world.history
        claim, is_plain = worker.claims[current.id], history.scenario.get("plain", False)
        claim = worker.claims.get((claim.row.id, current.attempt), claim)
        job = history.entry(Job(current.id, key, "flow"), claim)
        now, wall = history.now(), history.wall()
        self.run = TracedRun(job, worker, current.attempt, now, wall, claim, is_plain)
        self.run.release = worker.world.releases[worker.version - 1]

    def __enter__(self):
        run = self.run
        run.job.runs.append(run)
        run.claim.run, run.claim.started = run, run.began
        self.note(f"starts release {run.worker.version}, attempt {run.attempt}")
        return self

    def __exit__(self, kind, _error, _traceback):
        self.run.ended = self.history.now()
        self.note(f"ends with {kind.__name__}" if kind else "returns")

    def note(self, text):
        """Add a line to the log."""
        self.history.note(f"{self.run.worker}: {self.run.job} {text}")

    def _mark(self, branch, name, kind, work=None):
        self.run.marks.append(mark := Mark(branch, name, kind, work, self.history.now()))
        return mark

    def returned(self, branch, value):
        """Record the result of the function or of a branch."""
        self._mark(branch, "", "return").value = value
        return value

    def breaks(self, branch, how):
        """Record that the caller's line is about to break a rule."""
        self._mark(branch, how, "violation", inspect.currentframe().f_back.f_lineno)
        self.note(f"breaks a rule in {branch!r}: {how}")

    def typo(self, branch):
        """Raise if an earlier run has certainly saved an undeclared step of this branch."""
        run = self.run
        marks = (mark for each in run.job.runs for mark in each.marks if mark.branch == branch)
        saved = (each for each in marks if each.kind != "wait" and each.got_at < run.claim.began)
        if any(not run.declares(mark.path) for mark in saved):
            self._mark(branch, "", "typo")
            raise ImportError("scripted typo")

    @contextlib.contextmanager
    def checkpoint(self, branch, name, kind, work):
        """Record that a branch enters a checkpoint."""
        mark = self._mark(branch, name, kind, work)
        try:
            yield _Point(self, mark)
        except BaseException as error:
            mark.is_parked = type(error).__name__ == "Suspended"
            self.note(f"stops at {kind} {mark.path} with {type(error).__name__}")
            if kind == "wait" and isinstance(error, CodecError):
                self._mark(branch, name, "mistyped")
            raise


class _Point:
    """Has the functions that one checkpoint calls."""

    def __init__(self, tracer, mark):
        self._tracer, self._history, self._mark = tracer, tracer.history, mark
        self.work, self.argument = mark.work, tracer.work(mark.work)
        self._items, self._results = {}, {}

    def got(self, value):
        """Record the checkpoint's value. That of a `map` is the items that its branches got."""
        mark, job = self._mark, self._tracer.run.job
        value = list(value) if mark.kind in FORKS else value
        mark.got_at, mark.value = self._history.now(), None if mark.kind in FORKS else value
        if mark.kind == "map":
            mark.value = sorted(self._items.values())
        if mark.kind in FORKS and value != [each for _, each in sorted(self._results.items())]:
            self._history.violate("result differs", f"{mark.path} of {job} returned {value}")
        return value

    def _begin(self):
        self._mark.began_at = min(self._mark.began_at, self._history.now())

    def _call(self, *, fails=False):
        """Record a call, and return a value that no other call has."""
        run = self._tracer.run
        marks = (mark for each in run.job.runs for mark in each.marks)
        is_first = all(each.began_at == math.inf for each in marks if each.path == self._mark.path)
        self._begin()
        self._tracer.note(f"calls {self._mark.path} with {self.work}")
        if fails and is_first and run.claim.row.max_attempts > 1:
            raise ServiceError("scripted failure")
        return f"{self._mark.path} {len(self._history.log)}"

    def step(self, takes, *, fails):
        """Return the function of a step, which may fail once."""

        async def step(_work) -> str:
            value = self._call(fails=fails)
            await asyncio.sleep(takes)
            return value

        def step_sync(_work) -> str:
            value = self._call(fails=fails)
            time.sleep(takes)
            return value

        return step_sync if self._tracer.run.is_plain else step

    async def book(self, tx, _work) -> str:
        """Make a change in a transaction."""
        await tx.enqueue_tx(
            LEDGER, [self._tracer.run.job.id, self._mark.path, value := self._call()]
        )
        return value

    def book_sync(self, tx, _work) -> str:
        """Call `book` from a plain function."""
        tx.enqueue_tx(LEDGER, [self._tracer.run.job.id, self._mark.path, value := self._call()])
        return value

    async def branch(self, part, first, item):
        """Run a branch. If `first` is set, the first branch returns without a checkpoint."""
        item = item.text if self._mark.kind == "map" else item
        tracer, index = self._tracer, item.split()[0]
        path, self._items[index] = f"{self._mark.path}/{index}/", item
        self._begin()
        if first and index == "0":
            current_job().skip() if first == "skip" else tracer.breaks(path, "no_skip")
            self._results[index] = []
        else:
            self._results[index] = await part(current_job(), tracer, path)
        return tracer.returned(path, self._results[index])

    def plain_branch(self, _item):
        """Serve as a branch that is not async, which must never be called."""
        self._history.violate("not held", f"a plain branch of {self._mark.path} was called")
