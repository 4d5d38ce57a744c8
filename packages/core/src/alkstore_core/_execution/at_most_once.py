"""Keep a job whose task has `at_most_once` from starting twice.

The worker commits a marker just before it calls the function. Whatever returns the job to its queue
afterwards, the next attempt finds the marker and fails.
"""

from __future__ import annotations

import logging
from typing import TYPE_CHECKING, Final

from attrs import evolve

from alkstore_core._attempts.deliberate import imposed_failure
from alkstore_core._attempts.exceptions import Snooze
from alkstore_core._attempts.groups import decisive
from alkstore_core._state import keys
from alkstore_core._store.records import Records
from alkstore_core.errors import DatabaseError
from alkstore_core.support.logs import job_event
from alkstore_core.support.policy.error_text import storable_error
from alkstore_core.support.shards import public_id

if TYPE_CHECKING:
    from alkstore_core._attempts.decision import Decision
    from alkstore_core._execution.attempt import TaskAttempt
    from alkstore_core._worker.host import Host

_NO_REPEAT: Final = (
    "at_most_once forbids another start; a redrive calls the function again, so first check "
    "whether it has had its effect, and if so use `alkstore dead mark-succeeded`"
)

_log = logging.getLogger("alkstore_core.worker.tasks")


async def mark_start(context: TaskAttempt, host: Host) -> bool:
    """Commit the marker of a job's start, and return whether to call its function.

    If the function is not called after all, the attempt's outcome deletes the marker.

    Raises:
        Fail: An earlier attempt has started the job.
        Snooze: The database has failed, or the claim is about to expire.

    """
    run, job = context.run, context.job
    marker = keys.start_marker(run.ref, job.id)
    context.start_marker = marker.key, marker.version
    try:
        is_first = await (await Records(context.store).writer()).add_records((marker,))
    except DatabaseError as error:
        text = f"cannot store that it starts, so it waits and tries again: {storable_error(error)}"
        host.warn_once("job.start_refused", text, run)
        raise Snooze(1) from error
    # A cancellation, timeout or lost claim during that write had no running function to interrupt,
    # so check for one now.
    if context.accept_cancel() or run.cause is not None:
        return False
    if not is_first:
        raise imposed_failure(f"the job had already started, and {_NO_REPEAT}")
    if run.lost_at <= context.store.mark():
        raise Snooze(0)
    # Make this the last attempt, so that a failure is final at once, and keeps its own error.
    run.job = run.counts_as = context.job = evolve(job, max_attempts=job.attempts)
    return True


def reject_wait(error: BaseException) -> None:
    """Raise `Fail` if the function has ended by asking to run again, as a `sleep` does."""
    if issubclass(type(decisive(error)), Snooze):
        raise imposed_failure(f"the job asked to wait or run later, but {_NO_REPEAT}") from error


def warn_if_cancelled(context: TaskAttempt, decision: Decision) -> None:
    """Log that a started job ends as cancelled, because no `on_dead` task will report it."""
    is_cancelled = context.cancel_seen or (context.cancellation and decision.failure)
    if is_cancelled and context.has_started:
        run, job = context.run, context.job
        _log.warning(
            "%s: job %d (%s) was cancelled after it had started, so check whether it has had its "
            "effect",
            *(run.route.executor.label, job.id, public_id(context.shard, run.ref)),
            extra=job_event("job.cancelled_after_start", job),
        )
