"""Collect the facts of a task's attempts for its timeline."""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core._attempts.outcomes import Outcome
from alkstore_core._job_records.history import history_to_keep, parse_history
from alkstore_core._job_records.ids import digest
from alkstore_core._state.statistics.failures import attempt_record

if TYPE_CHECKING:
    from alkstore_core._attempts.decision import Decision
    from alkstore_core._job_records.history import History
    from alkstore_core.spi import RecordWrite
    from alkstore_core.worker._loop.state import Run
    from alkstore_core.worker._tasks.execution.attempt import TaskAttempt
    from alkstore_core.worker._tasks.host import Host


def span_of(run: Run, host: Host) -> tuple[float, float]:
    """Return when an attempt began and the present, on the engine's clock."""
    return round(host.time_at(run.began_at), 3), round(host.now(), 3)


def failed_attempt(run: Run, decision: Decision, host: Host, ttl: int) -> RecordWrite:
    """Build the record of an attempt that has just failed."""
    state = "dead" if decision.outcome is Outcome.DEAD else "failed"
    error = decision.failure.error if decision.failure else None
    return attempt_record(run.job, state, span_of(run, host), error, ttl)


def timeline_of(context: TaskAttempt | None) -> History | None:
    """Return what to keep of the history of a job that has just ended."""
    if context is None or (context.workflow is None and context.history is None):
        return None
    history = context.history or {}
    if (flow := context.workflow) is not None:
        history |= parse_history({**flow.saved, **flow.deferred, **flow.times}.values())
        if context.successor is not None:  # Its unread signals must not look received.
            read = {f"{digest(name)}.signal" for name in flow.read_signals}
            unread = (p for p, each in history.items() if p.endswith(".signal") and "value" in each)
            for part in set(unread) - read:
                del history[part]
    return history_to_keep(history)
