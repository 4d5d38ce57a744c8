"""Plant bugs in how starts and last attempts end, and print the seed that catches each."""

# ruff: noqa: T201 - this is a command.
import functools
import sys

from alkstore_core._consumers.attempts import Attempts as EventAttempts
from alkstore_core._consumers.dispatch import EventCalls
from alkstore_core._consumers.leases import Lease
from alkstore_core._execution.at_most_once import mark_start, reject_wait
from alkstore_core._execution.executor import TaskExecutor
from alkstore_core._state.status import iter_outcomes, read_status
from alkstore_core._store.job_records.late_cancels import complete_cancel, find_late_cancels
from alkstore_core._worker.jobs.attempts import Attempts
from alkstore_core._worker.jobs.commits import drop_reports_of_cancelled
from alkstore_core._worker.jobs.deaths import report_deaths
from alkstore_core._worker.jobs.kept_claims import KeptClaims
from alkstore_core._worker.jobs.late_success import save_late
from alkstore_core._workflows.engine import batch
from alkstore_core._workflows.engine.children import _collect
from alkstore_core._workflows.engine.step_calls import StepCall
from alkstore_core.copying._markers import copy_starts
from alkstore_core.support.own_saves import note_save

from .__main__ import parse, scenario_of
from .conversations.planted import _changed
from .databases import Memory
from .simulation import simulate

_ONCE, _LAST = "--always at_most_once", "--always last_cancels"
_TALK, _CALLS = f"--conversations {_LAST}", "--always executor_calls"
_LATE, _BATCH = "--always late_threads", "--always batches"
_SAVES, _IS_SAVED, _WAIT = "--consumers", EventAttempts._is_saved, Attempts._wait_for_calls
BUGS = [
    # A job ignores its marker, is retried or waits after its start, or keeps an unused marker.
    ("at most once", _ONCE, 1, mark_start, "if not is_first", "if False"),
    ("dead after a start", _ONCE, 0, mark_start, "max_attempts=job.attempts", ""),
    ("claim outcome", _ONCE, 13, reject_wait, "issubclass(type(decisive(error)), Snooze)", "False"),
    ("dead without a start", _ONCE, 0, TaskExecutor.with_writes, "not context.has_started", "0"),
    ("at most once", f"{_ONCE} copy", 8, copy_starts, "list(moved)", "[]"),
    # A death wins over a cancel: after a lost claim, or when its worker saves it.
    ("cancel wins", _LAST, 0, report_deaths, "ref_of(job) in cancelled", "False"),
    ("cancel wins", _LAST, 9, drop_reports_of_cancelled, "run.ref in cancelled", "False"),
    ("cancel wins", _TALK, 7, find_late_cancels, "if ref_of(job)", "if False"),
    # That job loses its clean-ups, or a reader sees it fail first.
    ("clean-up", _TALK, 7, complete_cancel, "await announce_deleted(session, (job,))", "pass"),
    ("cancelled status", _LAST, 0, read_status, 'live_state = "cancelled"', "pass"),
    ("cancelled result", _LAST, 0, iter_outcomes, "if ref in cancelled", "if False"),
    ("cancelled child", _LAST, 0, _collect, "records, jobs.values()", "records, ()"),
    # A job gives up its claim while its thread runs.
    ("exclusion", _CALLS, 1, _WAIT, "await run.calls.ended()", "pass"),
    # A worker starts a job that it still runs, or drops the success of an expired claim.
    ("overlapping runs", _LATE, 25, Attempts._may_start, "while earlier", "while False"),
    ("late success", _LATE, 9, save_late, "if run.has_succeeded", "if False"),
    # A late return is a failure: of a task, a step or a consumer.
    ("runs after returning", _LATE, 2, TaskExecutor.has_completed, "if self.is_async", "if True"),
    ("late return", _LATE, 0, StepCall._until_returned, "if future.exception()", "if True"),
    ("late return", _SAVES, 3, EventCalls._call_in_time, "limit.expired()", "self.has_timed_out"),
    # A task or a step with one attempt starts again.
    (
        "one start",
        _LATE,
        37,
        TaskExecutor.is_repeatable,
        "return self.task",
        "return 1 or self.task",
    ),
    ("one start", _LATE, 25, StepCall._mark_if_only, "self._is_only", "False"),
    # Nothing renews a claim or lease while the loop is blocked, or after the worker has stopped.
    ("overlapping runs", f"{_LATE} blocked_loops", 4, KeptClaims.is_late, "any(", "False and any("),
    (
        "overlapping runs",
        _LATE,
        4,
        KeptClaims._kept,
        "or is_running(run.task) or run.calls.are_running()",
        "",
    ),
    ("overlapping events", f"{_SAVES} --always blocked_loops", 21, Lease.is_late, "now >", "0 >"),
    # A batch enqueues a page again, or ends before its children.
    ("outcome of children", _BATCH, 39, batch._collect, "if counts.pending", "if False"),
    # A committed offset is not final: ever, or in an outage. Or one that was rolled back is.
    ("final save", _SAVES, 6, note_save, "if in_tx", "if False"),
    (
        "final save",
        _SAVES,
        22,
        _IS_SAVED,
        "self._refusals(refusal, offset, offset=offset)",
        "return False",
    ),
    ("own save", _SAVES, 7, _IS_SAVED, "return saved >= offset", "return True"),
]
"""The promise that each breaks, the options, the first seed to try, a function and its change."""


def _broken(seed, flags):
    scenario = scenario_of(seed, parse([*flags.split(), "--seed", str(seed)]))
    return dict(simulate(scenario, Memory(None), cleans_up=False)[0])


def main():
    """Return an error if the simulator misses a bug."""
    without_bug = functools.cache(_broken)
    for promise, flags, first, function, old, new in BUGS:
        with _changed(function, old, new):
            seed = next(
                (n for n in range(first, first + 100) if promise in _broken(n, flags)), None
            )
        if seed is None or without_bug(seed, flags):
            return f"{promise}: no seed fails because of the bug in {function.__qualname__}"
        print(f"{promise}: seed {seed} catches the bug in {function.__qualname__}")
    return None


if __name__ == "__main__":
    sys.exit(main())
