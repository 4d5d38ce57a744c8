"""Retry a replay that raises without using the job's attempts, which it needs after its hold."""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core._state import keys
from alkstore_core._state.flows import layout
from alkstore_core._state.statistics.failures import KEPT_ERRORS, attempt_key, failure_record
from alkstore_core._store.records import record
from alkstore_core.support.stored_names import FAILED_REPLAYS_PART, REPLAY_ERROR_PART

if TYPE_CHECKING:
    from alkstore_core._attempts.decision import Failure
    from alkstore_core.spi import Settlement
    from alkstore_core.worker._tasks.workflows.engine.run_state import RunState


def count(workflow: RunState) -> int:
    """Return how many replays in a row have raised before this run."""
    stored = workflow.saved.get(_key(workflow))
    return int(stored.value) if stored else 0


def without_attempt(workflow: RunState, failure: Failure, retry: Settlement) -> Settlement:
    """Turn a retry into a release, which counts as a failed replay instead of a failed attempt."""
    job, ref, ttl = workflow.run.job, workflow.context.ref, workflow.task.status_ttl
    error, number = failure_record(job, failure, ttl), count(workflow) + 1
    records = [each for each in retry.records if each.key not in {error.key, attempt_key(job)}]
    records.append(error._replace(key=keys.job(ref, f"{REPLAY_ERROR_PART}{number % KEPT_ERRORS}")))
    records.append(record(_key(workflow), number, ttl, ref))
    return retry._replace(action="release", records=records)


def without_count(workflow: RunState, settlement: Settlement) -> Settlement:
    """Give the job's next replay all its retries again."""
    if (stored := workflow.saved.get(_key(workflow))) is None:
        return settlement
    return settlement._replace(deletions=(*settlement.deletions, (stored.key, stored.version)))


def _key(workflow: RunState) -> str:
    return f"{layout.steps(workflow.context.ref)}{FAILED_REPLAYS_PART}"
