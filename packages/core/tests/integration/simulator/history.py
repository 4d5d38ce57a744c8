"""What happened in a simulation, as the application and its operator saw it.

Times are those of the monotonic clock unless their name says `wall`.
"""

import math
from collections import defaultdict
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from alkstore_core.headers import REF_HEADER

VISIBILITY_S = 30


class Seen(NamedTuple):
    """What a checkpoint gave to the function: a value, or the description of an exception."""

    at: float
    wall: float
    failed: bool
    value: Any


class Request(NamedTuple):
    """A call by the application or the operator, and its answer."""

    began: float
    ended: float
    answer: Any = None
    name: str = ""
    value: Any = None


class Trouble(NamedTuple):
    """A time in which one worker, or all if `worker` is `None`, could not work normally."""

    worker: Any
    began: float
    ended: float
    is_fatal: bool = False
    """Whether it may end any claim at once, as a kill or a clock jump does."""


@dataclass(eq=False)
class Claim:
    """One claim of a job, as the database saw it."""

    row: Any
    worker: Any
    began: float
    is_ahead: bool
    started: float = math.inf
    settled: float = math.inf

    @property
    def held_until(self):
        """When the worker started the job or ended the claim."""
        return min(self.started, self.settled)


@dataclass(eq=False)
class Call:
    """One call of a step's function, or one piece of an ordinary task's work."""

    name: str
    run: "Run"
    began: float
    wall: float
    ended: float = math.inf
    outcome: str = "interrupted"
    """Otherwise `ok`, or the kind of error that it raised."""
    value: Any = None


@dataclass(eq=False)
class Run:
    """One call of a task's function."""

    job: "Job"
    worker: Any
    attempt: int
    began: float
    wall: float
    ended: float = math.inf
    ending: str = "interrupted"
    """Otherwise `returned`, `raised` or `suspended`."""
    value: Any = None
    entered: dict[str, tuple[float, float]] = field(default_factory=dict)
    """The time and wall time at which it entered each checkpoint."""
    seen: dict[str, Seen] = field(default_factory=dict)
    calls: list[Call] = field(default_factory=list)
    is_disturbed: bool = False
    """Whether a fault may have cost it its claim. `History.finish` sets this."""

    @property
    def waits(self):
        """The checkpoints that it entered and got nothing from."""
        return [name for name in self.entered if name not in self.seen]

    @property
    def busy_until(self):
        """When the function and all its steps had ended."""
        return max([self.ended, *(call.ended for call in self.calls)])


@dataclass(eq=False)
class Job:
    """A job that the application enqueued, or that a run has revealed."""

    id: str
    key: str
    task: str
    options: dict = field(default_factory=dict)
    enqueue: Request | None = None
    """Its answer is whether the transaction committed, and its value the wall time."""
    root: "Job | None" = None
    """For a child, the job that the application enqueued."""
    scheduled_at: int | None = None
    runs: list[Run] = field(default_factory=list)
    redrives: list[Request] = field(default_factory=list)
    """The answer of each is the dead job's error."""
    cancels: list[Request] = field(default_factory=list)
    signals: list[Request] = field(default_factory=list)
    hurried: list[float] = field(default_factory=list)
    alerts: set[str] = field(default_factory=set)
    """The ids of the `on_dead` jobs that reported it."""
    state: str = "unknown"
    error: str = ""
    result: Any = None

    def __str__(self):
        return f"job {self.key} of {self.task}"

    @property
    def calls(self):
        """The calls of all its runs."""
        return [call for run in self.runs for call in run.calls]

    def was_redriven(self, after, before):
        """Return whether the job or its root may have been redriven between two times."""
        if self.root is not None:
            # The parent resumes a dead child when it next reaches it, which can be much later.
            return self.root.was_redriven(0, before)
        return any(after < each.ended and each.began < before for each in self.redrives)


class History:
    """The jobs, operations and faults of one simulation."""

    def __init__(self, loop, scenario):
        self.scenario = scenario
        self.now = loop.time
        self.jobs = {}
        self.claims = defaultdict(list)
        """The claims of each job, by its id."""
        self.troubles = []
        self.jumps = []
        """The time and the seconds of each jump of the wall clock."""
        self.pauses = []
        """For each pause, the `Fleet` method, the name, and the requests to pause and resume."""
        self.duplicates = []
        """For each enqueue that found its unique key taken, the request and the holder's id."""
        self.schedules = []
        """The requests that saved the task schedule, with its timetable, or removed it."""
        self.extra_runs = []
        """The requests to run a schedule now."""
        self.occurrences = defaultdict(set)
        """By task, the scheduled times of the jobs that were still in the tables at the end."""
        self.stops = []
        """The times at which workers were told to stop."""
        self.calm_from = self.ended = math.inf
        """When the events were over, and when the workers were stopped."""
        self.ledger = []
        """The job id, name and value of each change that a `once` or `transaction` committed."""
        self.kept = []
        """The rows of the finished jobs at the end."""
        self.violations = []
        self.log = []
        self._loop = loop
        self._latest_wall = 0

    def wall(self):
        """Return the highest wall time so far, which a backward jump does not lower."""
        self._latest_wall = max(self._latest_wall, self._loop.wall())
        return self._latest_wall

    def wall_at(self, at):
        """Return what the wall clock showed at a monotonic time."""
        return at + self._loop.offset - sum(seconds for when, seconds in self.jumps if when > at)

    def note(self, text):
        """Add a line to the log that is printed with a failure."""
        self.log.append(f"{self._loop.elapsed - 1000:9.3f} {text}")

    def violate(self, promise, text):
        """Record a broken promise."""
        self.violations.append((promise, text))

    def engine_called(self, worker, method, args, answer):
        """Record the claims that an engine call has made or ended."""
        if method in {"claim_many", "claim_ahead"}:
            for row in answer.jobs:
                claim = Claim(row, worker, self.now(), method == "claim_ahead")
                self.claims[ref := (row.headers or {}).get(REF_HEADER)].append(claim)
                worker.claims[ref] = worker.claims[row.id] = claim
                if claim.is_ahead:
                    self.note(f"{worker} prefetches {self.jobs.get(ref, row.queue)}")
        for each in args[0] if method == "settle" else ():
            if claim := worker.claims.pop(each.claim.id, None):
                claim.settled = self.now()

    def transaction_ended(self, began, *, blocks_all):
        """Record that a long transaction may have held up the workers."""
        if (now := self.now()) - began > 0.5 and (blocks_all or self.troubles):
            self.troubles.append(Trouble(None, began, now))

    @property
    def went_back(self):
        """Whether the wall clock has jumped backwards."""
        return any(seconds < 0 for _, seconds in self.jumps)

    def may_be_cancelled(self, job, before=math.inf):
        """Return whether anyone asked to cancel a job or one of its ancestors."""
        family = [each for each in self.jobs.values() if job.key.startswith(f"{each.key}/")]
        return any(each.began < before for member in (job, *family) for each in member.cancels)

    def body(self, job):
        """Return the nodes of a job's task."""
        return self.scenario["tasks"][job.task].get("body", [])

    def options(self, job):
        """Return the options of a job's task, overridden by its own."""
        return self.scenario["tasks"].get(job.task, {}).get("options", {}) | job.options

    def is_calm(self, began, ended, worker=None):
        """Return whether nothing troubled a worker, or any worker, in or shortly before a time."""
        return not any(
            each.began < ended and began < each.ended + min(2 * (each.ended - each.began), 5) + 1
            for each in self.troubles
            if worker is None or each.worker in {None, worker}
        )

    def finish(self):
        """Work out which runs may have lost their claim."""
        for job in self.jobs.values():
            for run in job.runs:
                run.is_disturbed = self._is_disturbed(run, self.options(job))

    def _is_disturbed(self, run, options):
        claim = options.get("visibility_timeout", VISIBILITY_S)
        began, ended = run.began, run.busy_until
        # A function that has returned in time has ended the job, whatever its steps do.
        counts_until = run.ended if run.ending == "returned" else ended
        if counts_until - began >= options.get("timeout", math.inf) - 1:
            return True
        near = [each for each in self.troubles if each.worker in {None, run.worker}]
        # Retries back off, so an outage can delay a write by twice its length.
        delay = sum(
            2 * (each.ended - each.began) + 0.5
            for each in near
            if not each.is_fatal and each.began < ended + claim / 2 and each.ended > began - 6
        )
        return delay > claim / 2 - 1 or any(
            each.is_fatal and began - 1 - delay < each.began < ended + 1 + delay for each in near
        )
