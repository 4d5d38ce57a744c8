"""A problem that an operator should look at, and the order in which tools list such problems."""

from __future__ import annotations

import math
import shlex
from typing import TYPE_CHECKING, Final, Literal

from attrs import evolve, frozen

if TYPE_CHECKING:
    from collections.abc import Iterable

WARNING_WEIGHT: Final = 10
"""How many dead jobs weigh as much as one job that is stuck."""
HALF_LIFE_S: Final = 6 * 3600
"""The time in which a past failure loses half of its weight."""
IF_IT_HANGS: Final = (
    "if it hangs, end what it waits for, or restart its worker to retry it; "
    "cancel it only to give up its work"
)

FINDING_LABELS: Final = {
    "branch.failed": "branch failed",
    "consumer.ahead": "past the end",
    "consumer.failing": "failing",
    "consumer.offline": "not running",
    "consumer.paused": "paused",
    "consumer.stopped": "stopped",
    "consumer.stuck": "may hang",
    "diagnose": "check failed",
    "job.hung": "hung",
    "job.orphaned": "worker lost",
    "job.slow": "may hang",
    "job.snoozing": "snoozing",
    "job.unread": "unread messages",
    "job.unsaved": "not saved",
    "overview": "check failed",
    "queue.blocked": "blocked",
    "queue.dead": "dead",
    "queue.dying": "jobs keep dying",
    "queue.expired": "expired",
    "queue.failing": "failed attempts",
    "queue.held": "held",
    "queue.lapsed": "claim expired",
    "queue.paused": "paused",
    "queue.retrying": "retrying",
    "queue.unserved": "no worker",
    "queue.waiting": "not starting",
    "schedule.blocked": "skipping runs",
    "schedule.failing": "runs die",
    "schedule.late": "overdue",
    "schedule.paused": "paused",
    "schedule.undeclared": "unknown task",
    "stream.lag": "behind",
    "stream.trimmed": "events trimmed",
    "worker.failing": "failing",
}
"""The status page's words for each code. An engine adds its own codes, which have no label."""

_FAULTS: Final = ("queue.dead", "queue.unserved", "queue.failing")
"""The codes that are about failed or stuck work even as information."""


@frozen
class Subject:
    """What a finding is about. For a task, `name` is the stored queue that has its jobs.

    For a worker, `name` is its host.
    """

    kind: Literal["queue", "outbox", "schedule", "stream", "database", "worker"]
    name: str
    task: str | None = None
    named_queue: str | None = None
    consumer: str | None = None

    @property
    def label(self) -> str:
        """`name`, or the name of the task if it shares the queue with others, as in Celery."""
        return self.task if self.task and self.named_queue == self.name else self.name

    @property
    def operand(self) -> str:
        """The arguments that name this queue or outbox in a command."""
        return f"{'--outbox ' if self.kind == 'outbox' else ''}{operand(self.name)}"

    def __str__(self) -> str:
        if self.task is None:
            return f"{self.kind} {self.name!r}"
        where = f" in queue {self.named_queue!r}" if self.named_queue else ""
        return f"task {self.task!r}{where}"


@frozen(kw_only=True)
class FleetFinding:
    """One thing that an operator should look at."""

    subject: Subject
    code: str
    """Scripts may rely on it and on `severity`, so they must not change between releases."""
    severity: Literal["info", "warning", "error"] = "warning"
    text: str
    """The whole finding as a sentence."""
    detail: str = ""
    """Only the error or the cause, for a table."""
    count: int = 1
    """How many jobs, attempts, messages, events or schedules it affects."""
    is_lower_bound: bool = False
    """Whether `count` may be too low."""
    last_at: int | None = None
    """When it last happened, or `None` if it is still going on."""
    since: int | None = None
    """When a problem that is still going on began, if that is known."""
    advice: str = ""
    commands: tuple[str, ...] = ()
    """The arguments of the `alkstore` commands that follow the advice."""
    blocker: str | None = None
    """The ref of the job in the way."""
    is_minor: bool = False
    """Whether it is probably harmless, or another finding says the same."""
    job: str | None = None
    """The ref of the job that it is about."""
    example_id: int | None = None
    """The id of the job that `detail` describes."""
    workers: tuple[str, ...] = ()
    """The `WorkerInfo.id` of each process that it names as the cause."""

    @property
    def is_fault(self) -> bool:
        """Whether work has failed or is stuck, rather than stopped on purpose."""
        return self.severity != "info" or self.code in _FAULTS


def worst_first(found: Iterable[FleetFinding], now: int) -> list[FleetFinding]:
    """Sort findings by severity, recency and count.

    The three form one weight. If they were compared in turn, one new failure would outrank any
    number that are a second older. The findings that `by_task` merges stay together.
    """

    def rank(each: FleetFinding) -> tuple[bool, bool, bool, float]:
        weight = max(each.count, 1) * (WARNING_WEIGHT if each.severity != "info" else 1)
        age = 0 if each.last_at is None else now - each.last_at
        is_error = each.severity == "error"
        return each.is_minor, not is_error, not each.is_fault, age / HALF_LIFE_S - math.log2(weight)

    groups = sorted(_grouped(found), key=lambda group: rank(_merged(group)))
    return [each for group in groups for each in sorted(group, key=rank)]


def by_severity(found: Iterable[FleetFinding]) -> list[FleetFinding]:
    """Put errors first and information last, and otherwise keep the order."""
    return sorted(found, key=lambda each: ("error", "warning", "info").index(each.severity))


def by_task(found: Iterable[FleetFinding]) -> list[FleetFinding]:
    """Merge the findings about a task's dead jobs, or its held jobs, in several named queues."""
    return [_merged(group) for group in _grouped(found)]


def _grouped(found: Iterable[FleetFinding]) -> Iterable[list[FleetFinding]]:
    groups: dict[object, list[FleetFinding]] = {}
    for place, each in enumerate(found):
        # The other problems, such as a pause or a missing worker, have a cause in each queue.
        is_of_task = each.subject.task and each.code in {"queue.dead", "queue.held"}
        groups.setdefault((each.code, each.subject.task) if is_of_task else place, []).append(each)
    return groups.values()


def _merged(group: list[FleetFinding]) -> FleetFinding:
    largest = max(group, key=lambda each: each.count)
    if len(group) == 1 or not (task := largest.subject.task):
        return largest
    return evolve(
        largest,
        subject=Subject("queue", task, task),
        text="; ".join(each.text for each in group),
        count=sum(each.count for each in group),
        is_lower_bound=any(each.is_lower_bound for each in group),
        last_at=max((each.last_at for each in group if each.last_at is not None), default=None),
        since=min((each.since for each in group if each.since is not None), default=None),
    )


def operand(*names: str) -> str:
    """Quote names for the shell, adding `--` if one looks like an option."""
    dashes = "-- " if any(name.startswith("-") for name in names) else ""
    return dashes + shlex.join(names)
