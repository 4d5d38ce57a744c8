"""The rows of "Needs attention": their order, which of them are folded, and their buttons."""

from __future__ import annotations

import shlex
from typing import TYPE_CHECKING, Final

from attrs import frozen

from alkstore_core.fleet._findings import by_severity, by_task
from alkstore_core.web._filters import url

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from alkstore_core._state.last_runs import LastRun
    from alkstore_core.fleet import FleetFinding, PeriodicTask

SHOWN: Final = 8
"""The number of rows after which subjects that have only information are folded."""


@frozen
class Attention:
    """The findings of the overview, in one list for each subject."""

    shown: list[list[FleetFinding]]
    folded: list[list[FleetFinding]]
    warnings: int
    """How many rows are warnings or errors."""


@frozen
class Button:
    """A form that posts to `target` or, with `is_link`, a link to a confirmation page."""

    label: str
    target: str
    is_link: bool = False


def arrange(found: Iterable[FleetFinding]) -> Attention:
    """Group findings by subject, in the order of each subject's first finding."""
    rows = by_task(found)
    groups: dict[tuple[str, str], list[FleetFinding]] = {}
    for each in rows:
        subject = each.subject
        # The schedule of a periodic task has the task's name.
        kind = "queue" if subject.kind == "schedule" else subject.kind
        groups.setdefault((kind, subject.task or subject.name), []).append(each)
    shown: list[list[FleetFinding]] = []
    folded: list[list[FleetFinding]] = []
    for group in map(by_severity, groups.values()):
        if group[0].severity != "info" or sum(map(len, shown)) < SHOWN:
            shown.append(group)
        else:
            folded.append(group)
    return Attention(shown, folded, warnings=sum(each.severity != "info" for each in rows))


def buttons(
    periodic: Sequence[PeriodicTask], runs: Mapping[str, LastRun], found: FleetFinding
) -> Iterator[Button]:
    """Yield a button for each remedy of a finding that pauses, resumes or runs something.

    `runs` has the last run of each queue schedule.
    """
    subject = found.subject
    consumer = {"stream": subject.name, "consumer": subject.consumer}
    if found.code in {"consumer.paused", "consumer.stopped"}:
        yield Button("Resume", url("resume-consumer", **consumer))
    elif found.code == "consumer.ahead":
        yield Button("Pause", url("pause-consumer", **consumer))
    for command in found.commands:
        match shlex.split(command):
            case ["pause" | "resume" as verb, *flags, name]:
                kind = "outbox" if "--outbox" in flags else "queue"
                # The pause of a named queue reaches other tasks too, so the button names it.
                label = verb.title() if name == subject.label else f"{verb.title()} {name}"
                yield Button(label, url(verb, **{kind: name}))
            case ["search", "--queue", name, "--state", state, "--run-now"]:
                # A task's row can cover several named queues.
                where = {"task": subject.task} if subject.name == subject.task else {"queue": name}
                target = url("jobs", action="run_now", state=state, **where)
                yield Button("Run now…", target, is_link=True)
            case ["schedules", "resume", *_, name]:
                is_periodic = any(task.name == name and task.paused for task in periodic)
                target = url("resume-schedule", name=name, kind="periodic" if is_periodic else None)
                yield Button("Resume", target)
            case ["run-now", *_] if subject.kind == "schedule":
                if extra_run := _extra_run_url(subject.name, periodic, runs):
                    yield Button("Run now", extra_run)


def _extra_run_url(
    name: str, periodic: Sequence[PeriodicTask], runs: Mapping[str, LastRun]
) -> str | None:
    """Return the URL that repeats a schedule's dead run, or `None` if it may run another schedule.

    Schedules of different kinds can share a name, and a finding does not say which kind it means.
    """
    namesakes = [("task", task.last_run) for task in periodic if task.name == name]
    if name in runs:
        namesakes.append(("schedule", runs[name]))
    if not namesakes:
        return url("run-schedule", name=name)
    dead = [kind for kind, run in namesakes if run and run.state in {"failed", "expired"}]
    return url("run-periodic", **{dead[0]: name}) if len(dead) == 1 else None
