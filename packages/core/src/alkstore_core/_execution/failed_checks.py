"""Send a workflow back to its wait if it fails in a replay that only checks a deploy.

After a deploy, a waiting workflow is replayed early to test the new code. That replay is a *check*.
Its failure is *excused*: the job is released, and uses no attempt.
"""

from __future__ import annotations

import contextlib
import logging
from typing import TYPE_CHECKING, Final

from alkstore_core._attempts.decision import Cause, decide
from alkstore_core._attempts.exceptions import ClaimLost, Retry, Snooze
from alkstore_core._attempts.groups import decisive
from alkstore_core._execution.attempt import attempt_of
from alkstore_core._store.job_records import layout
from alkstore_core._store.records import Records
from alkstore_core._workflows.deploy_checks import check_in, may_be_check, rewritten
from alkstore_core._workflows.listings import listing
from alkstore_core._workflows.versions import version_of
from alkstore_core.errors import DatabaseError
from alkstore_core.spi import NewWait, Settlement
from alkstore_core.support.logs import job_event

if TYPE_CHECKING:
    from alkstore_core._store.store import Store
    from alkstore_core._tasks.definition.definition import Definition
    from alkstore_core._worker.state import Run
    from alkstore_core.spi import RecordWrite, StoredRecord

OUTAGE_S: Final = 30
"""Seconds after which to repeat a check that failed because of the store, not of the code."""

_log = logging.getLogger("alkstore_core.worker.tasks")


async def excuse(run: Run, error: BaseException | None, task: Definition, store: Store) -> None:
    """Set `run.excused` if this error or timeout ends a replay that only checks a deploy."""
    job = run.job
    if not may_be_check(job) or run.excused or run.cause in {Cause.LOST, Cause.SHUTDOWN}:
        return
    if issubclass(type(decisive(error)), Snooze) and run.cause is None:
        return
    listed = await _wait_record(run, store)
    if listed is None or (wait := check_in(listed, job)) is None:
        return
    release = Settlement(run.route.queue, run.handle.claim, "release", OUTAGE_S)
    run.excused = release = release._replace(deletions=(run.lock,) if run.lock else ())
    if type(error) is ClaimLost or (
        type(error) is Retry and isinstance(error.__cause__, DatabaseError)
    ):
        return
    failed = decide(job, error, run.cause, run.timeout)
    run.calls.log(
        _log.warning,
        "%s: job %d keeps waiting, but the deployed code cannot replay it: %s",
        *(run.route.executor.label, job.id, failed.message),
        exc_info=error if failed.failure and failed.failure.printable else None,
        extra=job_event("deploy.check_failed", job, error=failed.message),
    )
    with contextlib.suppress(DatabaseError):
        left, version = max((wait.until or 0) - await store.now(), 0), version_of(task.function)
        # Store this code's version, so that only another deploy checks the job again. The watch
        # record makes a worker look for the signals that arrived, and the children that ended,
        # during the check.
        records = (
            rewritten(listed, check=None, version=version),
            listing(job.queue, version, run.ref),
            layout.watch(layout.JOB + run.ref),
        )
        rest = NewWait(wait.reason, wait.since) if left else None
        run.excused = release._replace(delay=left, wait=rest, records=records)


def passed_check(run: Run) -> list[RecordWrite]:
    """If a check got past the job's old wait, return the write that makes later runs normal."""
    context = attempt_of(run)
    if context and (workflow := context.workflow) and workflow.has_advanced:
        listed = workflow.saved.get(layout.wait(run.ref))
        if listed is not None and check_in(listed, run.job):
            return [rewritten(listed, check=None)]
    return []


async def _wait_record(run: Run, store: Store) -> StoredRecord | RecordWrite | None:
    """Return the job's wait record, unless this run has got further than that wait."""
    context, key = attempt_of(run), layout.wait(run.ref)
    if context and (workflow := context.workflow) and workflow.is_loaded:
        return None if workflow.has_advanced else workflow.saved.get(key)
    with contextlib.suppress(Exception):  # It must not replace the job's own error.
        return await Records(store).get(key)
    return None
