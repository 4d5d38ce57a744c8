"""Show a job's checkpoints, children, parent and group."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import attrs

from alkstore_core._display.states import all_children_by_label, children_by_label, state_label
from alkstore_core.cli._render.escaping import shown
from alkstore_core.cli._render.tables import Column, Sheet
from alkstore_core.cli._target import ref_id
from alkstore_core.fleet._details.branches import ROWS, abridged
from alkstore_core.fleet._details.workflows import shown_value

if TYPE_CHECKING:
    from collections.abc import Iterator

    from alkstore_core._state.flows.counting import ChildCounts
    from alkstore_core.fleet import WorkflowDetails, WorkflowStep


def workflow_json(flow: WorkflowDetails) -> dict[str, Any]:
    """Return the fields for `--json`."""
    fields = attrs.asdict(flow)
    for owner, key in [(fields, "parent"), *((c, "ref") for c in fields["children"])]:
        if owner[key]:
            owner[key] = ref_id(owner[key])
    return fields | {"waiting_for": [step.name for step in flow.waiting_for]}


def workflow_fields(flow: WorkflowDetails, exact: ChildCounts | None) -> Iterator[tuple[str, str]]:
    """Yield the label and text of each workflow detail, to print below the job's own fields."""
    if flow.parent is not None:
        yield "parent", ref_id(flow.parent)
    if flow.group is not None:
        yield "group", shown(flow.group)
    for name, error in list(flow.failed_branches.items())[:ROWS]:
        yield "failed branch", shown(f"{name}: {error}")
    if flow.child_count:
        states = all_children_by_label(flow.child_states, flow.child_count, exact)
        counted = sum(number for _, number in states)
        sample = f"; in a sample of {counted:,}" if counted < flow.child_count else ""
        yield "children", f"{flow.child_count:,}{sample}: {_listed(states)}"
    if exact and 0 < exact.total < flow.child_count:
        yield "latest children", f"{exact.total:,}: {_listed(children_by_label(exact))}"


def _listed(counts: list[tuple[str, int]]) -> str:
    return ", ".join(f"{number:,} {state}" for state, number in counts)


def workflow_sheets(flow: WorkflowDetails) -> Iterator[Sheet]:
    """Yield the tables of steps and children."""
    state, error = Column("state"), Column("last error", long=True)
    if flow.steps:
        columns = [Column("name", long=True, wrap=True), Column("kind"), state]
        columns += [Column("attempts", right=True), Column("value", long=True), error]
        steps = [
            (
                s.name,
                s.kind,
                _state(s),
                str(s.attempts or "-"),
                shown_value(s) or "-",
                s.error or "-",
            )
            for s in abridged(flow.steps)[0]
        ]
        yield Sheet("Steps", columns, steps)
    if flow.children:
        columns = [Column("ref"), Column("id", right=True), Column("step", long=True)]
        columns += [Column("task", long=True, wrap=True), state, error]
        children = [
            (
                ref_id(c.ref),
                str(c.id or "-"),
                c.step,
                c.task or "-",
                state_label(c.state),
                c.error or "-",
            )
            for c in flow.children
        ]
        yield Sheet("Children", columns, children)


def _state(step: WorkflowStep) -> str:
    if step.winner:
        return f"{step.state}, won by {step.winner}"
    return f"{step.state} for {step.signal}" if step.signal else step.state
