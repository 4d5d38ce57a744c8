"""The entries of a history. Times are monotonic unless their name says `wall`."""

import math
from dataclasses import dataclass, field
from typing import Any, NamedTuple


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
    recovered: float
    """When the retries that it has caused are over."""
    is_fatal: bool
    """Whether it may end any claim at once, as a kill or a clock jump does."""
    keeps_claims: bool = False
    """Whether the claims of running code must outlast it, as with a blocked loop or a shutdown."""


@dataclass(eq=False)
class Claim:
    """One claim of a job, as the database saw it."""

    ref: str
    row: Any
    worker: Any
    began: float
    is_ahead: bool
    """Whether a prefetch made it. That may include jobs for the slots that are free."""
    run: "Run | None" = None
    started: float = math.inf
    marked: float = math.inf
    """When it stored the marker of `at_most_once`."""
    settled: float = math.inf
    settlement: Any = None
    has_typo: bool = False
    """Whether the function raised at once, in a replay that only checked a deploy."""
    is_saved: bool = False
    """Whether the database certainly accepted the settlement."""
    failures: list[Request] = field(default_factory=list)
    """The settlements that failed without effect. The answer is the error's `not_written`."""
    is_lost: bool = False
    """Whether a failover has lost the claim, its outcome, or a checkpoint that its run knew."""
    lost_run: "Run | None" = None
    """The run as it then really went on. `run` is a copy that ends before the first lost commit."""
    lost_settlement: Any = None
    """The outcome that its worker sent after the loss."""
    undo: list = field(default_factory=list)
    """The functions that then take its run's other effects out of the history."""

    @property
    def task(self):
        return self.row.queue.partition("@")[0]

    @property
    def queue(self):
        """The named queue, or the task if the job is in the task's own queue."""
        return self.row.queue.rpartition("@")[2]

    @property
    def identity(self):
        """What tells it from the job's other claims after a failover."""
        return self.ref, self.row.worker_id, self.row.claimed_at

    @property
    def action(self):
        return self.settlement and self.settlement.action

    @property
    def is_held(self):
        """Whether the worker has ended it with a hold."""
        wait = self.settlement and self.settlement.wait
        return bool(wait) and wait.reason == "held"

    @property
    def unstarted_until(self):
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

    @property
    def has_failed(self):
        return self.outcome not in {"ok", "snooze", "interrupted"}


@dataclass(eq=False)
class Branch:
    """One call of a function that was given to a fork."""

    began: float
    ended: float = math.inf
    ending: str = "stopped"
    """Otherwise `returned` or `raised`."""
    error: str | None = None


@dataclass(eq=False)
class Run:
    """One call of a task's function."""

    job: "Job"
    worker: Any
    attempt: int
    began: float
    wall: float
    claim: Claim
    is_plain: bool
    ended: float = math.inf
    ending: str = "interrupted"
    """Otherwise `returned`, `raised`, `suspended`, or `rejected` for its use of branches."""
    value: Any = None
    entered: dict[str, tuple[float, float]] = field(default_factory=dict)
    """The time and wall time at which it entered each checkpoint."""
    left: dict[str, float] = field(default_factory=dict)
    """When it left each checkpoint, with or without an outcome."""
    lost: set[str] = field(default_factory=set)
    """The checkpoints at which the losers of `job.race` stopped."""
    branches: dict[str, dict[int, Branch]] = field(default_factory=dict)
    """The branches that each fork has called, by position."""
    arguments: dict[str, list] = field(default_factory=dict)
    """The shared list, as each step got it."""
    parked: list[str] = field(default_factory=list)
    """The checkpoints that suspended it."""
    seen: dict[str, Seen] = field(default_factory=dict)
    calls: list[Call] = field(default_factory=list)
    is_disturbed: bool = False
    """Whether a fault or its timeout may have changed its outcome. `History.finish` sets this."""
    may_be_lost: bool = False
    """Whether a fault may have cost it its claim while its code ran."""

    @property
    def waits(self):
        """The checkpoints that it entered and got nothing from."""
        over = {*self.seen, *self.lost}
        return [name for name in self.entered if name not in over and not name.startswith("fork")]

    @property
    def busy_until(self):
        """When the function and all its steps had ended."""
        return max([self.ended, *(call.ended for call in self.calls)])


class Line(NamedTuple):
    """A line that a task has logged."""

    number: int
    """Its index among the lines of its job."""
    place: str
    """Where the code logs it. A run passes each place at most once, unless it retries a step."""
    call: str | None
    """The name of the `Call` that logs it."""
    run: Run
    at: float
    length: int
    is_replaying: bool

    def __str__(self):
        return f"{self.number} {self.place}"

    @property
    def step(self):
        """The checkpoint whose function logs it, or `None`."""
        return self.call if (self.call or "").startswith(("step", "transaction")) else None


@dataclass(eq=False)
class Job:
    """A job that the application enqueued, or that a run has revealed."""

    OBSERVED = ()
    """The fields in which runs record what is stored. A loss of commits rewinds them."""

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
    lines: list[Line] = field(default_factory=list)
    redrives: list[Request] = field(default_factory=list)
    """The answer of each is the dead job's error."""
    cancels: list[Request] = field(default_factory=list)
    seen_alive: list[float] = field(default_factory=list)
    """When it was still in its queue after a cancel."""
    failed_reads: list[Request] = field(default_factory=list)
    """The reads after a cancel that have shown a failure."""
    signals: list[Request] = field(default_factory=list)
    hurried: list[float] = field(default_factory=list)
    alerts: set[str] = field(default_factory=set)
    """The ids of the `on_dead` jobs that reported it."""
    awaited: Request | None = None
    """A wait for its result. The answer is the settlement that it implies: `ack` or `dead`."""
    is_deleted: bool = False
    status: Any = None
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
