"""Describe the branches of `map`, `parallel` and `race`."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Final, TypeVar

from attrs import evolve

from alkstore_core.fleet._values import TimelineEvent, WorkflowStep

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence

Row = TypeVar("Row", WorkflowStep, TimelineEvent)

ROWS: Final = 20
"""How many rows in each state a table shows of the branches of one call."""


def with_branch_states(
    steps: Sequence[WorkflowStep], passed: Collection[str]
) -> Iterator[WorkflowStep]:
    """Set the states that depend on other checkpoints. Branches have left those in `passed`."""
    races = [each for each in steps if each.winner is not None]
    waiting = [each.name for each in steps if each.branch and each.state == "waiting"]
    received = {signal_of(each) for each in steps if each.branch and each.state == "received"}
    for step in steps:
        is_open = step.state in {"waiting", "unfinished"} or step.kind == "sleep"
        lost = (race for race in reversed(races) if _has_lost(step, race))
        if is_open and step.name not in passed and (race := next(lost, None)):
            yield evolve(step, state="stopped", until=None, finished_at=race.finished_at)
        elif step.branch_count and any(name.startswith(f"{step.name}/") for name in waiting):
            yield evolve(step, state="waiting")
        # A signal needs no row of its own once a branch shows it.
        elif not (step.name in received and step.kind == "wait_for" and step.started_at is None):
            yield step


def signal_of(step: WorkflowStep) -> str:
    """Return the signal that a `wait_for` needs, or else its name within its branch."""
    return step.signal or step.name.removeprefix(f"{step.branch}/" if step.branch else "")


def abridged(rows: Sequence[Row]) -> tuple[list[Row], str]:
    """Return the rows to show in a table, and the counts of the others, such as `880 done`."""
    seen: Counter[tuple[str, str]] = Counter()
    hidden: Counter[str] = Counter()
    shown = []
    for row in rows:
        seen[group := ((row.branch or "").partition("/")[0], row.state)] += 1
        if row.branch and seen[group] > ROWS:
            hidden[row.state] += 1
        else:
            shown.append(row)
    return shown, ", ".join(f"{count:,} {state}" for state, count in hidden.most_common())


def _has_lost(step: WorkflowStep, race: WorkflowStep) -> bool:
    is_inside = (step.branch or "").startswith(f"{race.name}/")
    return is_inside and not step.name.startswith(f"{race.name}/{race.winner}/")
