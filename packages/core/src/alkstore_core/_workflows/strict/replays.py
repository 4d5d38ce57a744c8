"""Retry or hold a job whose run fails before it has replayed its saved checkpoints."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Final

from attrs import evolve

from alkstore_core._attempts.decision import ending_of
from alkstore_core._attempts.exceptions import ClaimLost, Retry, Unhandled
from alkstore_core._attempts.outcomes import Outcome
from alkstore_core._state import keys
from alkstore_core._state.statistics.failures import KEPT_ERRORS, attempt_key, failure_record
from alkstore_core._state.waits import identity
from alkstore_core._store.job_records import layout
from alkstore_core._store.records import record
from alkstore_core.errors import DatabaseError
from alkstore_core.support.policy.error_text import storable_error
from alkstore_core.support.stored_names import FAILED_REPLAYS_PART, REPLAY_ERROR_PART

if TYPE_CHECKING:
    from alkstore_core._attempts.decision import Decision, Failure
    from alkstore_core._workflows.engine.checkpoint import Checkpoint
    from alkstore_core._workflows.engine.workflow import Workflow
    from alkstore_core.spi import Settlement

_RAISES: Final = "code that an earlier run had passed now raises"


def retry_or_hold(workflow: Workflow, failure: BaseException) -> None:
    """Retry a job that has failed during its replay, or hold it if no retries are left."""
    is_outage = isinstance(failure, Retry) and isinstance(failure.__cause__, DatabaseError)
    if is_outage or isinstance(failure, ClaimLost):
        return
    job = workflow.run.job
    counted = evolve(job, attempts=job.attempts + _failed_replays(workflow))
    outcome = ending_of(counted, failure, policy=workflow.run.policy).outcome
    if outcome is Outcome.RELEASED:
        return
    shown = failure.__cause__ if isinstance(failure, Unhandled) else failure
    reason, wait = f"{_RAISES} {storable_error(shown)}", workflow.last_wait()
    # A held job that fails in the same way again stays held, instead of restarting its retries.
    is_same = wait.get("held", {}).get("reason") == reason
    if outcome is Outcome.DEAD or (is_same and wait["run"] == identity(job)["run"]):
        workflow.ending = None
        workflow.hold(reason)
    else:
        workflow.run.counts_as = counted


def with_replay_count(workflow: Workflow, decision: Decision, settlement: Settlement) -> Settlement:
    """Count a failed replay. Otherwise delete the count, so that the next has all its retries."""
    if workflow.run.counts_as and decision.outcome is Outcome.RETRIED and decision.failure:
        return _without_attempt(workflow, decision.failure, settlement)
    if (stored := workflow.saved.get(_count_key(workflow))) is None:
        return settlement
    return settlement._replace(deletions=(*settlement.deletions, (stored.key, stored.version)))


def _failed_replays(workflow: Workflow) -> int:
    """Return how many replays in a row have raised before this run."""
    stored = workflow.saved.get(_count_key(workflow))
    return int(stored.value) if stored else 0


def _without_attempt(workflow: Workflow, failure: Failure, retry: Settlement) -> Settlement:
    """Turn a retry into a release, which counts as a failed replay.

    It must not use one of the job's attempts, because the job needs those after its hold.
    """
    job, ref, ttl = workflow.run.job, workflow.context.ref, workflow.task.status_ttl
    error, number = failure_record(job, failure, ttl), _failed_replays(workflow) + 1
    records = [each for each in retry.records if each.key not in {error.key, attempt_key(job)}]
    records.append(error._replace(key=keys.job(ref, f"{REPLAY_ERROR_PART}{number % KEPT_ERRORS}")))
    records.append(record(_count_key(workflow), number, ttl, ref))
    return retry._replace(action="release", records=records)


def _count_key(workflow: Workflow) -> str:
    return f"{layout.steps(workflow.context.ref)}{FAILED_REPLAYS_PART}"


def hold_for_signal(
    workflow: Workflow, resets: list[Checkpoint], error: object
) -> list[Checkpoint]:
    """Hold the job if a mistyped signal has ended its run. Return the checkpoints to repeat.

    Either the sender is at fault, or a deploy has changed the type. So the hold sets the value
    aside. A sender can then replace it, and otherwise the job's next run receives it again.

    `resets` are the failures that the function has not acted on, and `error` is the uncaught one.
    """
    first = workflow.uncaught[0]
    if not first.is_mistyped or (first.resets and first not in resets):
        return resets
    workflow.ending = None
    if not first.resets or _is_outcome_of_another(first):
        workflow.hold(
            f"{error}; the workflow has already used this value, so correct the type of {first}, "
            "or roll back the deploy that has changed it"
        )
        return []
    # A fork raises only one branch's error, but set aside every mistyped signal for correction.
    failed = (
        p
        for p in resets
        if p.fork_branch and (p.fork_branch.error is not None or p.fork_branch.lost_races())
    )
    waits = [each for each in failed if each.is_mistyped and not _is_outcome_of_another(each)]
    waits = [first, *waits]
    workflow.waits.rejected = {each.name: each.signal for each in waits}
    workflow.hold(
        f"{error}; send the signal again with a valid value, or correct the type of {first}"
    )
    return [
        *waits,
        *(fork.point for each in waits if each.fork_branch for fork in each.fork_branch.path),
    ]


def _is_outcome_of_another(point: Checkpoint) -> bool:
    """Return whether an earlier wait that is named after the signal needs its record to replay."""
    workflow, key = point.workflow, layout.step(point.ref, point.signal, "waited")
    waited = workflow.times.get(key) or workflow.saved.get(key)
    return bool(point.name != point.signal and waited and json.loads(waited.value).get("had_value"))
