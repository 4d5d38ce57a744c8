"""Put a job's attempts, steps, waits, children and messages in the order in which they happened."""

from __future__ import annotations

import json
import math
import re
from typing import TYPE_CHECKING, Any, Final

from attrs import evolve

from alkstore_core._state import keys
from alkstore_core._state.flows.holds import held_among
from alkstore_core._state.frameworks import call_in
from alkstore_core._state.statistics.failures import KEPT_ERRORS
from alkstore_core._store.job_records.finished import as_job
from alkstore_core._store.job_records.history import CHANGE_STATES, CRASHED, short_error
from alkstore_core._store.jobs import EXHAUSTED
from alkstore_core.fleet._details.messages import message_events
from alkstore_core.fleet._details.workflows import describe, read_run, read_starts
from alkstore_core.fleet._values import TimelineEvent
from alkstore_core.support.stored_names import (
    ATTEMPT_PART,
    ERROR_PART,
    OUTCOME_PART,
    REPLAY_ERROR_PART,
    STEP_ATTEMPT_PART,
)
from alkstore_core.values import JobState

if TYPE_CHECKING:
    from collections.abc import Iterator

    from alkstore_core._store.job_records.history import History
    from alkstore_core._store.records import Records
    from alkstore_core.fleet._details.workflows import JobRun
    from alkstore_core.fleet._values import ChildJob, WorkflowDetails, WorkflowStep
    from alkstore_core.spi import FinishedJob

CHILDREN: Final = 100
"""The most children in a timeline."""
FORKS: Final = frozenset({"map", "parallel", "race"})

_LOST: Final = "no outcome was saved: the worker died or lost its claim"
_OF_STEP: Final = re.compile(r"(step|transaction) ['\"]")

_Attempt = dict[str, Any]


async def read_timeline(records: Records, ref: str) -> list[TimelineEvent]:
    """Return the events of a live, dead or finished job, oldest first."""
    run = await read_run(records, ref)
    messages = await message_events(records, ref, run.located.job if run.located else None)
    if (found := await read_attempts(records, ref, run)) is None:
        return in_order(messages)
    events, is_cancelled = found
    if flow := await describe(records, ref, run, 0, CHILDREN, has_states=False):
        events += _checkpoints(run, flow, is_cancelled=is_cancelled)
    return in_order(with_changes(run, events) + messages)


async def read_attempts(
    records: Records, ref: str, run: JobRun
) -> tuple[list[TimelineEvent], bool] | None:
    """Return a job's attempts and whether it was cancelled, or `None` if it is gone."""
    outcome = {}
    if run.located is None:
        key = keys.job(ref, OUTCOME_PART)
        outcome = (await read_starts(records, [key], 2000)).get(key, {})
        if run.kept is None and not outcome:
            return None
    saved = sorted(_saved_attempts(run.history), key=_position)
    # Unless a finished job is kept, the records of its attempts may expire before its outcome.
    lost = {"state": "crashed", "error": _LOST} if run.located or run.kept else {"state": "unknown"}
    events = list(_attempts([*_retried(run.kept), *saved, *_latest(run, outcome, saved)], lost))
    if run.located and await held_among(records, (run.located.job,), run.now):
        events = [evolve(e, state="held") if e.state == "waiting" else e for e in events]
    return events, (run.kept.state if run.kept else outcome.get("state")) == "cancelled"


def with_changes(run: JobRun, events: list[TimelineEvent]) -> list[TimelineEvent]:
    """Add an event after each checkpoint that did not match the workflow's code."""
    events = events.copy()
    for part, state in CHANGE_STATES.items():
        for name, text in run.history.get(part, {}).get(state, {}).items():
            # A checkpoint that the code no longer reaches may have no event of its own.
            own = [n for n, event in enumerate(events, 1) if event.name == name]
            change = _entry("change", name, state, {"error": text})
            events.insert(max(own, default=len(events)), change)
    return events


def in_order(events: list[TimelineEvent]) -> list[TimelineEvent]:
    """Sort events by time. An event without a time stays behind the one that it follows."""
    timed, time = [], -math.inf
    for event in events:
        time = event.started_at or event.finished_at or time
        timed.append((time, event))
    return [event for _, event in sorted(timed, key=lambda pair: pair[0])]


def attempt_start(kept: FinishedJob) -> float | None:
    """Return when a kept job's last attempt began. Its row has only when a workflow resumed."""
    # A job that was cancelled while it waited has not counted that attempt.
    number = kept.attempts + (kept.started_at is None)
    part = f"{ATTEMPT_PART}{kept.job_id}-{number % KEPT_ERRORS}-start"
    if kept.details and part in kept.details:
        saved = json.loads(kept.details).get("timeline", {}).get(part, {})
        if saved.get("attempt") == number:
            return float(saved["from"])
    return kept.started_at


def _retried(kept: FinishedJob | None) -> Iterator[_Attempt]:
    """Yield the attempts that Celery has retried. Its message has only the last one's error."""
    if kept and (call := call_in(as_job(kept).payload)):
        for number in range(1, call.retries + 1)[-KEPT_ERRORS:]:
            error = call.error if number == call.retries else None
            yield {"attempt": number, "state": "failed", "error": error or "retried by Celery"}


def _saved_attempts(history: History) -> list[_Attempt]:
    found = [
        {**each, "job_id": int(part.split("-")[1])}
        for part, each in history.items()
        if part.startswith(ATTEMPT_PART) and "state" in each
    ]
    known = {(each["attempt"], (each["error"] or "")[:100]) for each in found}
    # An old history has only an attempt's error and end.
    for part, each in history.items():
        if not part.startswith(ERROR_PART) or part.startswith(REPLAY_ERROR_PART):
            continue
        error = short_error(each["error"]) or ""
        if (each["attempt"], error[:100]) not in known and not _OF_STEP.match(error):
            state = "crashed" if error.startswith(CRASHED) else "failed"
            found.append({**each, "state": state, "to": each["at"], "error": error})
    return found


def _position(attempt: _Attempt) -> tuple[float, float, int, bool]:
    """Return the sort key of an attempt's start or end. A redrive gives the job a higher id."""
    time, is_end = attempt["to"] or attempt["from"], attempt["state"] != "waiting"
    return time, attempt.get("job_id", math.inf), attempt["attempt"], is_end


def _latest(run: JobRun, outcome: dict[str, Any], saved: list[_Attempt]) -> Iterator[_Attempt]:
    """Yield the attempt that the job's own row describes, and then the one that would follow."""
    job, kept = run.located and run.located.job, run.kept
    if saved and kept and kept.state == "failed":
        return  # Its history has that attempt.
    if not job:
        number, state = (
            (kept.attempts, kept.state) if kept else (outcome["attempts"], outcome["state"])
        )
        start, end, worker = outcome.get("run") or (None, None, None)
        if kept:
            start, end, worker = kept.started_at, kept.finished_at, kept.worker
        if start is not None or state == "succeeded":
            yield {"attempt": number, "state": state, "from": start, "to": end, "worker": worker}
        else:
            yield {"attempt": number + 1, "state": state, "to": end, "is_next": True}
        return
    claim = {"attempt": job.attempts, "from": job.claimed_at, "worker": job.worker_id}
    last = saved[-1] if saved else {}
    is_saved = last.get("attempt") == job.attempts and (last["to"] or 0) >= job.created_at
    if job.state is JobState.DEAD and is_saved:
        return
    if job.standing(run.now) == "processing":
        yield {**claim, "state": "running"}
    elif job.worker_id and (job.state is JobState.PROCESSING or not is_saved):
        if job.state is JobState.DEAD and job.last_error not in {EXHAUSTED, "expired"}:
            yield {
                **claim,
                "state": "failed",
                "to": job.died_at,
                "error": short_error(job.last_error),
            }
        else:
            yield {**claim, "state": "crashed", "error": _LOST}
    following = {"attempt": job.attempts + 1, "state": "waiting", "is_next": True}
    if job.standing(run.now) in {"dead", "expired"}:
        following |= {"state": "failed", "to": job.died_at, "error": job.last_error or "expired"}
    yield following


def _attempts(attempts: list[_Attempt], lost: _Attempt) -> Iterator[TimelineEvent]:
    """Join the starts of a workflow's attempts to their ends, and add those that left no record."""
    oldest = max(each["attempt"] for each in attempts) - KEPT_ERRORS
    expected, begun = 1, None
    for each in attempts:
        number, is_start = each["attempt"], each["state"] == "waiting" and "is_next" not in each
        if begun and begun["attempt"] != number:
            yield _attempt(begun | lost)
            expected, begun = begun["attempt"] + 1, None
        # A redrive starts again at 1. Beyond `KEPT_ERRORS`, a record may have been overwritten.
        for missing in range(max(expected if number >= expected else 1, oldest + 1), number):
            yield _attempt({"attempt": missing} | lost)
        if is_start:
            expected, begun = number, begun or each
            continue
        if begun or "is_next" not in each:
            yield _attempt({**begun, **each, "from": begun["from"]} if begun else each)
        expected, begun = 1 if each["state"] == "dead" else number + 1, None


def _attempt(fields: _Attempt) -> TimelineEvent:
    state = "failed" if fields["state"] == "dead" else fields["state"]
    return _entry("attempt", f"attempt {fields['attempt']}", state, fields)


def _entry(kind: Any, name: str, state: str, fields: dict[str, Any]) -> TimelineEvent:
    return TimelineEvent(
        kind=kind,
        name=name,
        state=state,
        started_at=fields.get("from"),
        finished_at=fields.get("to"),
        worker=fields.get("worker"),
        error=short_error(fields.get("error")),
        branch=fields.get("branch"),
    )


def _checkpoints(
    run: JobRun, flow: WorkflowDetails, *, is_cancelled: bool
) -> Iterator[TimelineEvent]:
    tries = failed_tries(run)
    for step in flow.steps:
        yield from (own := tries.get(step.name, []))
        if own and step.state in {"failed", "unfinished"}:
            continue
        event = step_event(run, step, is_cancelled=is_cancelled)
        yield evolve(event, error=None) if own or step.state == "done" else event
        yield from (child_event(child) for child in flow.children if child.step == step.name)


def failed_tries(run: JobRun) -> dict[str, list[TimelineEvent]]:
    """Return the failed attempts of each step that has any, oldest first."""
    tries = [each for part, each in run.history.items() if part.startswith(STEP_ATTEMPT_PART)]
    found: dict[str, list[TimelineEvent]] = {}
    for each in sorted(tries, key=lambda each: each["n"]):
        found.setdefault(each["name"], []).append(_entry("step", each["name"], "failed", each))
    return found


def step_event(run: JobRun, step: WorkflowStep, *, is_cancelled: bool) -> TimelineEvent:
    """Describe a checkpoint as an event."""
    kind: Any = "wait" if step.attempts is None else "step"
    if step.kind in {*FORKS, "branch"}:
        kind = step.kind
    event = TimelineEvent(
        kind=kind,
        name=step.name,
        state=step.state,
        started_at=step.started_at,
        finished_at=step.finished_at,
        worker=step.worker,
        error=short_error(step.error),
        branch=step.branch,
        winner=step.winner,
    )
    if is_cancelled and step.state == "unfinished":
        return evolve(event, state="cancelled", finished_at=run.kept and run.kept.finished_at)
    return event


def child_event(child: ChildJob) -> TimelineEvent:
    """Describe a child as an event."""
    return TimelineEvent(
        kind="child",
        name=child.task or child.step,
        state=child.state,
        started_at=child.started_at,
        finished_at=child.finished_at,
        worker=child.worker,
        error=short_error(child.error),
        ref=child.ref if child.stored else None,
    )
