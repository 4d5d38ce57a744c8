"""Arrange a job's history as a tree with one row for each attempt and checkpoint."""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import TYPE_CHECKING, Final

from attrs import define, field

from alkstore_core._display.states import event_label
from alkstore_core.fleet._details import timeline
from alkstore_core.fleet._details.branches import ROWS
from alkstore_core.fleet._details.workflows import shown_value

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from alkstore_core._store.records import Records
    from alkstore_core.fleet._details.workflows import JobRun
    from alkstore_core.fleet._values import ChildJob, TimelineEvent, WorkflowDetails, WorkflowStep

_TROUBLE: Final = frozenset({"failed", "dead", "expired", "held"})
_FEW: Final = 8
"""A fold with up to this many rows starts open while the job waits in it."""


@define
class Row:
    """An event, with the checkpoint or the child that it describes."""

    event: TimelineEvent
    step: WorkflowStep | None = None
    child: ChildJob | None = None
    inner: list[Row] = field(factory=list)
    """A step's failed attempts, the checkpoints in a call's branches, or the listed children."""
    children: range = range(0)
    """The positions of this checkpoint's children among all those of the job."""
    hidden: list[Row] = field(factory=list)
    """The rows that were left out of `inner`, because there are many like them."""

    @property
    def value(self) -> str | None:
        """The start of the checkpoint's value."""
        return shown_value(self.step) if self.step else None

    @property
    def has_trouble(self) -> bool:
        """Whether this has failed or is held, or is unfinished and contains such a row."""
        if self.event.state in {"done", "stopped"}:
            return False
        return self.event.state in _TROUBLE or any(row.has_trouble for row in self.inner)

    @property
    def lists_children(self) -> bool:
        """Whether a child on the current page of children is in this row."""
        return self.child is not None or any(row.lists_children for row in self.inner)

    @property
    def starts_open(self) -> bool:
        """Whether the inner rows explain the job's failure or wait."""
        if self.event.kind == "step":
            return False
        return self.has_trouble or (self.event.state == "waiting" and len(self.inner) <= _FEW)


async def read_outline(
    records: Records, ref: str, run: JobRun, flow: WorkflowDetails | None
) -> list[Row]:
    """Return the outermost rows, oldest first."""
    attempts, is_cancelled = await timeline.read_attempts(records, ref, run) or ([], False)
    checkpoints = list(_checkpoints(run, flow, is_cancelled=is_cancelled)) if flow else []
    by_event = {id(row.event): row for row in checkpoints}
    forks = {row.event.name: row for row in checkpoints if row.event.kind in timeline.FORKS}
    events = timeline.with_changes(run, attempts + [row.event for row in checkpoints])
    rows: list[Row] = []
    for event in timeline.in_order(events):
        fork = forks.get((event.branch or "").rpartition("/")[0])
        (fork.inner if fork else rows).append(by_event.get(id(event)) or Row(event))
    for fork in forks.values():
        fork.inner.sort(key=_branch_order)
    return rows


def abridge(rows: Iterable[Row], seen: Counter[str] | None = None) -> None:
    """Keep `ROWS` rows in each state within each outermost call, and those that list children."""
    for fork in (row for row in rows if row.event.kind in timeline.FORKS):
        counts = Counter[str]() if seen is None else seen
        inner, fork.inner = fork.inner, []
        for row in inner:
            counts[state := "failed" if row.has_trouble else row.event.state] += 1
            is_shown = counts[state] <= ROWS or row.lists_children
            (fork.inner if is_shown else fork.hidden).append(row)
            if is_shown:
                abridge([row], counts)


def count_states(rows: Iterable[Row]) -> str:
    """Count rows by state, as in `880 done, 2 failed`."""
    counts = Counter(event_label(row.event.kind, row.event.state) for row in rows)
    return ", ".join(f"{count:,} {state}" for state, count in counts.most_common())


def times_in(rows: Iterable[Row]) -> Iterator[float]:
    """Yield every known start and end, at any depth."""
    for row in rows:
        yield from (at for at in (row.event.started_at, row.event.finished_at) if at is not None)
        yield from times_in(row.inner)


def _checkpoints(run: JobRun, flow: WorkflowDetails, *, is_cancelled: bool) -> Iterator[Row]:
    tries, position = timeline.failed_tries(run), 0
    counts = {e["name"]: e["count"] for key, e in run.history.items() if key.endswith(".children")}
    children = defaultdict(list)
    for child in flow.children:
        children[child.step].append(Row(timeline.child_event(child), child=child))
    for step in flow.steps:
        own = range(position, position := position + counts.pop(step.name, 0))
        inner = [Row(event) for event in tries.get(step.name, ())] + children[step.name]
        event = timeline.step_event(run, step, is_cancelled=is_cancelled)
        yield Row(event, step, inner=inner, children=own)


def _branch_order(row: Row) -> tuple[int, str]:
    """Return the sort key that keeps each branch together, and a map's items in their order."""
    key = (row.event.branch or "").rpartition("/")[2]
    return len(key) if key.isdecimal() else 0, key
