"""Build the checkpoint records that are written or deleted together with an attempt's outcome."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._attempts.exceptions import Parked
from alkstore_core._attempts.outcomes import Outcome
from alkstore_core._state.flows.holds import without_hold
from alkstore_core._state.statistics.failures import attempt_record
from alkstore_core._store.job_records import layout
from alkstore_core._workflows.engine.forks.branches import FORKS
from alkstore_core.support.stored_names import ERROR_PART, TAKEN_PART, CheckpointPart

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from alkstore_core._attempts.decision import Decision
    from alkstore_core._workflows.engine.checkpoint import Checkpoint
    from alkstore_core._workflows.engine.run_state import RunState
    from alkstore_core.spi import RecordWrite, Settlement

_UNTIMED: Final[dict[str, Any]] = {"from": None, "to": None}
_ORDER: Final[tuple[CheckpointPart, ...]] = ("turn", "rivals")


def with_records(
    workflow: RunState, resets: Sequence[Checkpoint], decision: Decision, settlement: Settlement
) -> Settlement:
    """Add a workflow's records to `settlement`.

    `resets` are the failed checkpoints that the function has not recovered from by entering a later
    one. If the job dies, their saved outcomes are deleted, so that a redrive runs them again.
    """
    records = list((workflow.deferred | workflow.times).values())
    deletions: list[tuple[str, str]] = []
    waits, before = workflow.waits, workflow.last_wait()
    is_released = decision.requested and decision.outcome is Outcome.RELEASED
    if "held" in before and not (waits.hold and is_released):
        settlement = without_hold(settlement, workflow.run.job)
    if decision.outcome is Outcome.ACKED:
        records = [write for key, write in workflow.deferred.items() if f"/{ERROR_PART}" in key]
        records += workflow.times.values() if workflow.task.keep_result else ()
        deletions += _attached_children(workflow)
        # The copy of a message has its sender's arguments, which must not outlast the job.
        deletions += _versions(workflow, [k for k in workflow.saved if f"/{TAKEN_PART}" in k])
    elif decision.outcome is Outcome.DEAD:
        keys = _reset_keys(resets)
        records = [write for write in records if write.key not in keys]
        records += _for_redrive(resets)
        deletions += _versions(workflow, sorted(keys))
    elif not (isinstance(workflow.ending, Parked) or waits.hold):
        # The next attempt may avoid an error from outside steps, so delete that fork's outcome. A
        # fork that failed because of a step will fail again, so it keeps its turn.
        for point in resets:
            if point.may_recover:
                deletions += _versions(workflow, (point.key("value"), point.key("turn")))
    elif (waits.checkpoints or waits.hold) and is_released:
        settlement = waits.suspend(
            workflow.context, workflow.task, workflow.run, before, settlement
        )
        records += _attempt_start(workflow)
        if waits.rejected:
            keys, copies = _reset_keys(resets), _set_aside(resets)
            records = [*(write for write in records if write.key not in keys), *copies.values()]
            deletions += _versions(workflow, sorted(keys - copies.keys()))
    merged = {write.key: write for write in (*settlement.records, *records)}
    return settlement._replace(
        records=list(merged.values()), deletions=(*settlement.deletions, *deletions)
    )


def _reset_keys(resets: Sequence[Checkpoint]) -> set[str]:
    """Return the keys of the records to delete, so that the next run repeats these checkpoints."""
    keys = {each.key(part) for each in resets for part in (*each.resets, *_ORDER)}
    # In a fork, `begun` permits the step to run even in a race's loser, so it must be deleted too.
    # Outside forks it grants no permission, and is kept.
    return keys | {
        each.key("begun") for each in resets if each.fork_branch and not each.is_enqueuing
    }


def _set_aside(resets: Sequence[Checkpoint]) -> dict[str, RecordWrite]:
    """Return a `rejected` copy of each signal that is deleted so that it can be corrected."""
    copies = {}
    for point in resets:
        if point.signal and (sent := point.get("signal")):
            # A race is decided by when the first value was sent, so keep that time.
            first = point.get("rejected") or {}
            sent |= {field: first[field] for field in ("at", "wall", "dead") if field in first}
            copies[point.key("rejected")] = point.write("rejected")._replace(value=json.dumps(sent))
    return copies


def _versions(workflow: RunState, keys: Iterable[str]) -> list[tuple[str, str]]:
    return [(key, workflow.saved[key].version) for key in keys if key in workflow.saved]


def _attached_children(workflow: RunState) -> Iterator[tuple[str, str]]:
    """Yield the records to delete so that the children of an unfinished `gather` keep running."""
    if workflow.context.cancel_seen:
        return  # They are cancelled with their parent.
    for key, stored in workflow.saved.items():
        if key.endswith(".children") and key[:-8] + "value" not in workflow.saved:
            base = json.loads(stored.value)["base"]
            yield layout.fan_outs(workflow.context.ref) + base, base


def _for_redrive(resets: Sequence[Checkpoint]) -> Iterator[RecordWrite]:
    """Yield the records that a dead job needs for its timeline, and for a redrive of `resets`."""
    for point in resets:
        # The outcome is about to be deleted, so copy it for the timeline.
        saved = point.get("value") or {}
        shown = ("value", "raised") if point.kind in FORKS else ("error",)
        if copy := {field: saved[field] for field in shown if field in saved}:
            retries = (point.get("tries") or {}).get("count", 0)
            yield point.write("failure", None, retries=retries, **copy, **_UNTIMED)
        if point.has("children"):
            yield point.write("again")


def _attempt_start(workflow: RunState) -> Iterator[RecordWrite]:
    """Yield the record of when this attempt began, unless an earlier run has stored it."""
    run = workflow.run
    began = round(workflow.host.time_at(run.began_at), 3)
    write = attempt_record(run.job, "waiting", (began, None), None, workflow.task.status_ttl)
    if write.key not in workflow.saved:
        yield write
