"""Build the writes that save jobs' outcomes (settlements), and split them into batches."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from alkstore_core._attempts.outcomes import Outcome
from alkstore_core._store.queues import CHUNK
from alkstore_core._worker.jobs.suspects import cleared_error, was_interrupted
from alkstore_core._worker.log_buffer import HEAD_BYTES, TAIL_BYTES
from alkstore_core.spi import Settlement

if TYPE_CHECKING:
    from collections.abc import Iterator

    from alkstore_core._attempts.decision import Decision
    from alkstore_core._worker.state import Run
    from alkstore_core.spi._settlements import Action

BATCH_BYTES: Final = 4 * 2**20
"""The most record and payload bytes in one commit, unless a single job has more."""

_ACTIONS: Final[dict[Outcome, Action]] = {
    Outcome.ACKED: "ack",
    Outcome.RETRIED: "retry",
    Outcome.DEAD: "dead",
    Outcome.RELEASED: "release",
}

Batch = dict["Run", Settlement]


def settlement_of(run: Run, decision: Decision) -> Settlement:
    """Return everything that must commit together at the end of an attempt."""
    if run.excused is not None:
        return run.excused
    route, handle, last_error = run.route, run.handle, decision.last_error
    # When a job snoozes after an earlier crash, rewrite its `last_error` so that it no longer
    # indicates a crash. A snooze would otherwise leave the attempt count and error unchanged, and
    # every later claim would conclude that the job had just crashed. An error of its own, such as
    # the reason of a hold, has the same effect and must not be lost.
    if decision.outcome is Outcome.RELEASED and decision.requested:  # noqa: SIM102
        if was_interrupted(handle.job, silent_retries=route.silent_retries):
            last_error = last_error or cleared_error(handle.job)
    action = _ACTIONS[decision.outcome]
    settlement = Settlement(route.queue, handle.claim, action, decision.delay, last_error)
    return route.executor.with_writes(run, decision, settlement)


def plain_acks(runs: list[Run], epoch: str | None = None) -> list[Settlement]:
    """Build, for each job, a settlement that only acknowledges it and perhaps keeps it."""
    return [
        Settlement(run.route.queue, run.handle.claim, "ack", finished=run.kept, epoch=epoch)
        for run in runs
    ]


def in_batches(waiting: Batch) -> Iterator[Batch]:
    """Split settlements into batches of bounded size. No batch has the same job twice."""
    batch: Batch = {}
    ids: set[int] = set()
    size = 0
    for run in list(waiting):
        each = waiting[run]
        length = _size(each) if each.records or each.jobs else 0
        if run.log is not None:
            length += HEAD_BYTES + TAIL_BYTES  # The log is added later.
        if run.kept:
            length += run.size
        elif each.finished and (kept := each.finished_job):
            length += len(kept.arguments) + len(kept.details or "")
        if batch and (size + length > BATCH_BYTES or len(batch) == CHUNK or each.claim.id in ids):
            yield batch
            batch, size, ids = {}, 0, set()
        batch[run] = each
        size += length
        ids.add(each.claim.id)
    if batch:
        yield batch


def _size(settlement: Settlement) -> int:
    records, jobs = settlement.records, settlement.jobs
    return sum([len(write.value) for write in records] + [len(job.payload) for job in jobs])
