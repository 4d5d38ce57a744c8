"""The outside world of a simulated task. It does what the scenario says, and records it."""

import asyncio
import contextlib
import logging
import math
import time
from contextvars import ContextVar
from datetime import UTC, datetime
from decimal import Decimal
from uuid import UUID

from alkstore_core.worker import ChildCounts, Fail, Retry, Snooze, TaskFailed, current_job

from .facts import Branch, Call, Job, Line, Run, Seen
from .loop import PROCESS
from .model import LONG_S, RETRY_DELAY_S, branches_of, find, forks_around

LEDGER = "ledger"
LOGGER = logging.getLogger("shop")
LOGGER.setLevel(logging.INFO)
LOGGER.propagate = False  # The root's handler collects the workers' own warnings.
TENANT = ContextVar("tenant", default=None)
_JOB = ContextVar("job", default=None)

_VALUES = {
    "int": (int, int),
    "time": (datetime, lambda n: datetime.fromtimestamp(n, UTC)),
    "id": (UUID, lambda n: UUID(int=n)),
    "money": (Decimal, Decimal),
    "pair": (tuple[int, int], lambda n: (n, n)),
}


class ServiceError(Exception):
    """The error of a service that a task calls."""


_ERRORS = {
    "error": ServiceError,
    "other": LookupError,
    "fail": Fail,
    "retry": lambda text: Retry(text, delay=RETRY_DELAY_S),
    "snooze": lambda _: Snooze(RETRY_DELAY_S),
}


def add_tenant(_task, headers):
    """Serve as the App's `on_enqueue` function."""
    headers["tenant"] = "acme"


@contextlib.contextmanager
def as_tenant(job):
    """Serve as the App's `around` function."""
    token = TENANT.set(job.id)
    try:
        yield
    finally:
        with contextlib.suppress(ValueError):
            TENANT.reset(token)


@contextlib.asynccontextmanager
async def as_tenant_async(job):
    """Serve as an asynchronous `around` function."""
    with as_tenant(job):
        await asyncio.sleep(0.01)
        try:
            yield
        finally:
            await asyncio.sleep(0.01)


def describe(value):
    """Return what code could find out about a checkpoint's value or exception, as JSON."""
    if isinstance(value, BaseExceptionGroup):
        return min(describe(each) for each in value.exceptions)
    if isinstance(value, BaseException):
        kind = f" [type {value.error_type}]" if hasattr(value, "error_type") else ""
        return f"{type(value).__name__}: {value} [cause {type(value.__cause__).__name__}]{kind}"
    if isinstance(value, list):
        return [describe(each) for each in value]
    if hasattr(value, "signal"):
        return f"ref {value.id}"
    return value if value is None or isinstance(value, int | str) else repr(value)


class Probe:
    """Records one run of a task's function."""

    def __init__(self, task, key):
        self._worker = worker = PROCESS.get()
        self._world, self.app = worker.world, worker.app
        self._history = history = worker.world.history
        self._body = history.scenario["tasks"][task].get("body", [])
        self._logs = history.scenario["tasks"][task].get("logs")
        self.finished = []
        """A list that all branches share. Each step that succeeds adds its name."""
        self._current = current = current_job()
        claim = worker.claims[current.id]
        claim = worker.claims.get((claim.row.id, current.attempt), claim)
        job = history.entry(Job(current.id, key or task, task), claim)
        if "/" in key:
            roots = (each for each in history.jobs.values() if each.key == key.partition("/")[0])
            job.root = next(roots)
        if current.scheduled_at is not None:
            job.scheduled_at = int(current.scheduled_at.timestamp())
        is_plain = history.scenario["tasks"][task].get("plain", False)
        self._run = Run(
            job, worker, current.attempt, history.now(), history.wall(), claim, is_plain
        )

    def __enter__(self):
        if self._history.scenario.get("typo") and self._only_checks_deploy():
            self._run.claim.has_typo = True
            self._note("has a typo")
            raise ImportError("scripted typo")
        self._run.job.runs.append(self._run)
        self._run.claim.run, self._run.claim.started = self._run, self._run.began
        self._note(f"starts, attempt {self._run.attempt}")
        self._check_context()
        if earlier := _JOB.get():
            self._history.violate("context", f"{self._run.job} has the variables of {earlier}")
        _JOB.set(self._run.job)
        if self._history.scenario.get("around") and "tenant" not in self._current.headers:
            self._history.violate("on_enqueue", f"{self._run.job} lacks the hook's header")
        self.log("start")
        return self

    def __exit__(self, kind, error, _traceback):
        run = self._run
        run.ended = self._history.now()
        if isinstance(error, Exception):
            run.ending, run.value = "raised", describe(error)
        elif error is not None and "Suspended" in repr(error):
            run.ending = "suspended"
        self._note(f"{run.ending} {run.value if kind is None or run.value else run.waits}")

    def log(self, place, call=None):
        """Log a line if the task does so. A chatty one adds several that are too long."""
        if not self._logs:
            return
        history, job, is_replaying = self._history, self._run.job, self._current.is_replaying
        verb = "replays" if is_replaying else "writes"
        history.note(f"{self._worker}: {job} {verb} line {len(job.lines)} {place}")
        for n in range(7 if self._logs == "chatty" else 1):
            number, own = len(job.lines), place + "+" * n
            text = f"{number} {own} of {job.key}".ljust(2500 if n else 0, ".")
            job.lines.append(
                Line(number, own, call, self._run, history.now(), len(text), is_replaying)
            )
            LOGGER.info("%s", text)

    def returned(self, value):
        """Record the function's result."""
        self._run.ending, self._run.value = "returned", value
        return value

    @contextlib.contextmanager
    def checkpoint(self, name):
        """Record that the function enters a checkpoint, and any failure that it gets."""
        if self._run.parked and not forks_around(self._body, self._run.parked[-1]):
            yield  # The run is unwinding, so the checkpoint can only raise.
            return
        self._run.entered[name] = self._history.now(), self._history.wall()
        try:
            yield
        except Exception as error:
            self.got(name, error)
            raise
        except BaseException as error:
            if type(error).__name__ == "Suspended" and not name.startswith("fork"):
                self._run.parked.append(name)
            raise
        finally:
            self._run.left[name] = self._history.now()

    def got(self, name, value):
        """Record what a checkpoint gave to the function, and return that as JSON."""
        if isinstance(value, ChildCounts):  # Give it the form of a `gather` without results.
            failures = [TaskFailed("a child failed")] * (value.failed + value.cancelled)
            value = [None] * value.succeeded + failures
        failed, history = isinstance(value, Exception), self._history
        seen = Seen(history.now(), history.wall(), failed, describe(value))
        if not any(name in run.seen and run.seen[name][2:] == seen[2:] for run in self._runs):
            self._note(f"gets {name}: {seen.value}")
        self._run.seen[name] = seen
        if name.startswith("step") and not failed:
            self.finished.append(name)
        for inner in tuple(self._run.parked) if name.startswith("fork") else ():
            if any(outer == name for _, outer, _ in forks_around(self._body, inner)):
                self._run.parked.remove(inner)
                self._run.lost.add(inner)
        return seen.value

    def shared(self, name):
        """Return the shared list, as the argument of a step."""
        return self._run.arguments.setdefault(name, list(self.finished))

    def items(self, name):
        """Return the items of a `map`."""
        return list(range(find(self._body, name).get("times", 1)))

    def skip(self, name):
        """Do what a branch may do without a checkpoint."""
        if find(self._body, name).get("raises"):
            raise ServiceError(f"scripted failure of {name}")
        self.finished.append(name)
        self._current.skip()

    async def branch(self, fork, part, index):
        """Run a branch."""
        with self._branch(fork, index) as (_, at):
            return await part(self._current, self, at)

    @contextlib.contextmanager
    def _branch(self, fork, index):
        self._run.branches.setdefault(fork, {})[index] = branch = Branch(self._history.now())
        try:
            yield branches_of(find(self._body, fork), fork)[index]
            branch.ending = "returned"
        except Exception as error:
            branch.ending, branch.error = "raised", describe(error)
            raise
        finally:
            branch.ended = self._history.now()

    def joined(self, name, result):
        """Record a fork's winner or the error of each branch, and return the branches' values."""
        node, out = find(self._body, name), []
        if node["style"] == "race":
            outcome, results = int(result[0][1:]), [result[1]]
        else:
            results = result
            outcome = [each if isinstance(each, Exception) else None for each in result]
        for value in results:
            out += ["failed"] if isinstance(value, Exception) else value
        self.got(name, outcome)
        return out

    def caught(self, name, error):
        """Record which failure an `except` clause has caught."""
        self.got(name, error)
        return f"caught {name}"

    def children(self, name):
        """Return the calls of a `gather` or `batch`."""
        node, tasks = find(self._body, name), self._worker.tasks
        return [
            tasks[task].using(**node.get("options", {})).bind(f"{self._run.job.key}/{name}/{n}")
            for n, task in enumerate(node.get("tasks", []))
        ]

    async def listed(self, name):
        """Yield the calls of a `batch`."""
        for call in self.children(name):
            yield call

    def function(self, name, *, plain):
        """Return the function of a step."""
        node, follow_up = find(self._body, name), self._worker.tasks.get("follow_up")
        kind, make = _VALUES.get(node.get("value", "int"), (None, None))
        takes = self._world.durations.get(self._run.job.key) or node.get("takes", 0)
        if name.endswith("-1"):
            takes /= 2  # The items of a `map` end in another order than they start.

        def step_sync(_shared=None):
            with self._call(name) as call:
                time.sleep(takes)
                self._fail(call)
                return self._made(call, make(call.value) if make else follow_up.enqueue_sync())

        async def step(_shared=None):
            with self._call(name) as call:
                await asyncio.sleep(takes)
                self._fail(call)
                return self._made(call, make(call.value) if make else await follow_up.enqueue())

        function = step_sync if plain else step
        function.__name__ = name  # Or an inserted step would look like a renamed one.
        if kind is not None and not node.get("untyped"):
            function.__annotations__["return"] = kind
        return function

    async def work(self, name):
        """Do the work of an ordinary task."""
        await self._current.progress(0.5) if find(self._body, name).get("progress") else None
        if find(self._body, name).get("in_thread"):
            await asyncio.to_thread(self.function(name, plain=True))
        else:
            await self.function(name, plain=False)()

    def work_sync(self, name):
        """Call `work` from a plain function."""
        self._current.progress_sync(0.5) if find(self._body, name).get("progress") else None
        self.function(name, plain=True)()

    async def book(self, tx, name) -> int:
        """Make a change in a transaction."""
        with self._call(name) as call:
            await tx.enqueue_tx(LEDGER, [self._run.job.id, name, call.value])
            self._fail(call)
            return call.value

    def book_sync(self, tx, name) -> int:
        """Call `book` from a plain function."""
        with self._call(name) as call:
            tx.enqueue_tx(LEDGER, [self._run.job.id, name, call.value])
            self._fail(call)
            return call.value

    async def once(self, name):
        """Make a change that `once` guards."""
        async with self._current.store.transaction() as tx:
            if await self._current.once(tx, name):
                await self.book(tx, name)

    def once_sync(self, name):
        """Call `once` from a plain function."""
        with self.app.store.transaction() as tx:
            if self._current.once_sync(tx, name):
                self.book_sync(tx, name)

    @property
    def _runs(self):
        return self._run.job.runs

    def _only_checks_deploy(self):
        """Return whether nothing but new code can have woken the job, which still has its waits."""
        job, history = self._run.job, self._history
        if not job.runs or job.signals or job.hurried or job.redrives or history.troubles:
            return False
        last = job.runs[-1]
        is_new = last.worker.version < self._worker.version
        nodes = [find(self._body, name) for name in last.parked]
        return (
            is_new
            and nodes
            and all(
                node["do"] in {"sleep", "wait"}
                and node.get("seconds", node.get("timeout", LONG_S)) == LONG_S
                and "only" not in node
                for node in nodes
            )
        )

    def _note(self, text):
        self._history.activity.append(self._history.now())
        self._history.note(f"{self._worker}: {self._run.job} {text}")

    def _check_context(self):
        if self._history.scenario.get("around") and TENANT.get() != self._current.id:
            self._history.violate("around", f"{self._run.job} runs outside its context")

    def _made(self, call, value):
        call.value = describe(value)
        return value

    @contextlib.contextmanager
    def _call(self, name):
        history = self._history
        self._check_context()
        call = Call(name, self._run, history.now(), history.wall(), value=len(history.log))
        self._run.calls.append(call)
        self._note(f"calls {name}")
        try:
            self.log(f"in {name}", name)
            yield call
            call.outcome = "ok"
        except Exception:
            if call.outcome == "interrupted":
                call.outcome = "database"
            raise
        except asyncio.CancelledError:
            limit = find(self._body, name).get("using", {}).get("timeout", math.inf)
            if history.now() - call.began > limit - 0.001:
                call.outcome = "timeout"
            raise
        finally:
            call.ended = history.now()
            self._note(f"ends {name}: {call.outcome}")

    def _fail(self, call):
        """Raise if the service is scripted to fail. A redrive repairs a broken service."""
        node, job = find(self._body, call.name), self._run.job
        fails, error = node.get("fails"), node.get("error", "error")
        if fails == "once" or (fails and error == "snooze"):
            is_due = not any(each.name == call.name and each.outcome == error for each in job.calls)
        elif fails == "thrice":
            is_due = sum(each.name == call.name and each.has_failed for each in job.calls) < 3
        else:
            is_repaired = job.key.partition("/")[0] in self._world.repaired
            is_due = fails == "always" or (fails == "broken" and not is_repaired)
        if is_due:
            call.outcome = error
            raise _ERRORS[error](f"scripted failure of {call.name}")
