"""Move a chain on, or note its end, in the commit that acknowledges one of its jobs."""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core._job_records.conversations import pointer
from alkstore_core._job_records.ids import inbox_of
from alkstore_core._state import keys
from alkstore_core._state.chains import queues_of
from alkstore_core.worker._tasks.execution.attempt import attempt_of

if TYPE_CHECKING:
    from alkstore_core.spi import Settlement
    from alkstore_core.tasks._definition.definition import Definition
    from alkstore_core.worker._loop.state import Run


def with_chain(run: Run, task: Definition, ack: Settlement) -> Settlement:
    """Add the job's successor, or else renew the record that points at its chain's last job."""
    job, context = run.job, attempt_of(run)
    if context and (successor := context.successor) and not context.cancel_seen:
        if not successor.is_same_task:  # A caller may wait for the result of the chain.
            run.wake = keys.result_channel(task.name)
        return successor.added_to(ack, context.workflow.read_signals if context.workflow else ())
    if (inbox := inbox_of(job)) == run.ref:
        return ack
    last = pointer(inbox, run.ref, queues_of(job), task.published_ttl)
    return ack._replace(records=(*ack.records, last))
