"""Record the errors of steps and transactions in their job's error history and timeline."""

from __future__ import annotations

import json
import logging
from typing import TYPE_CHECKING

from attrs import evolve

from alkstore_core._attempts.decision import describe
from alkstore_core._state import keys
from alkstore_core._state.statistics.failures import KEPT_ERRORS, failure_record
from alkstore_core._store.job_records import layout
from alkstore_core._store.job_records.history import short_error
from alkstore_core.support.logs import job_event
from alkstore_core.support.stored_names import ERROR_PART, STEP_ATTEMPT_PART

if TYPE_CHECKING:
    from alkstore_core._attempts.decision import Failure
    from alkstore_core._workflows.engine.checkpoint import Checkpoint
    from alkstore_core.spi import RecordWrite
    from alkstore_core.values import Job

_log = logging.getLogger("alkstore_core.worker.tasks")


def keep_error(point: Checkpoint, job: Job, failure: Failure, message: str) -> list[RecordWrite]:
    """Queue the records of an error, and return them. `job.attempts` is the step's attempt."""
    workflow = point.workflow
    # A job has `KEPT_ERRORS` numbered error records. Failed attempts of the job use the lowest
    # numbers, so failed steps count down from the highest.
    slot = -1 - _failure_count(point)
    failure = failure._replace(error=f"{point}: {failure.error}")
    write = failure_record(job, failure, workflow.task.status_ttl)
    write = write._replace(key=keys.job(point.ref, f"{ERROR_PART}{slot % KEPT_ERRORS}"))
    point.defer(write)
    key = f"{layout.steps(point.ref)}{STEP_ATTEMPT_PART}{slot % KEPT_ERRORS}"
    tried = point.write("tries", n=-slot, error=short_error(message))._replace(key=key)
    workflow.times[key] = tried
    return [write, tried]


async def report_after_commit(point: Checkpoint, error: Exception) -> None:
    """Log and store the error of a transaction that has committed, such as a commit hook's."""
    run = point.workflow.run
    if (point.get("value") or {}).get("worker") != run.job.worker_id:
        return  # Another worker has taken the job over and committed the value.
    job = evolve(run.job, attempts=(point.get("tries") or {"count": 0})["count"] + 1)
    failure = describe(error)
    _log.error(
        "%s: job %d: %s raised after its commit, and is not repeated: %s",
        *(run.route.executor.label, job.id, point, failure.error),
        exc_info=error if failure.printable else None,
        extra=job_event("transaction.raised_late", job, step=point.name, error=failure.error),
    )
    message = f"raised after its commit: {failure.error}"
    # Store it now: after a crash, no replay would raise it again.
    await point.put(keep_error(point, job, failure._replace(error=message), message))


def _failure_count(point: Checkpoint) -> int:
    """Return how many attempts of the job's steps have failed before."""
    workflow, prefix = point.workflow, f"{layout.steps(point.ref)}{STEP_ATTEMPT_PART}"
    records = {**workflow.saved, **workflow.deferred, **workflow.times}.values()
    # `tries` omits a step's final failure, and old failures have no numbers, so use both.
    retried = sum(
        json.loads(each.value)["count"] for each in records if each.key.endswith(".tries")
    )
    numbers = (json.loads(each.value)["n"] for each in records if each.key.startswith(prefix))
    return int(max([retried, *numbers]))
