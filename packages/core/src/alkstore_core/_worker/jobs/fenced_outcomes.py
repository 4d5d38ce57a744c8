"""Save an attempt's outcome only if the database still has the commits that it relies on.

Those commits are the attempt's `Basis`. A failover can lose them, but no commit is lost within one
*epoch* of the database, so the check is needed only after the epoch has changed.
"""

from __future__ import annotations

import logging
from typing import TYPE_CHECKING

from alkstore_core._attempts.decision import after_loss, decide
from alkstore_core._store.basis import LostCommitsError, MissingClaimError
from alkstore_core._store.fencing import transaction_with_epoch
from alkstore_core._worker.jobs.settlements import settlement_of
from alkstore_core.support.logs import LOOP_LOGGER, job_event

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core._store.basis import Basis
    from alkstore_core._store.records import Records
    from alkstore_core._worker.state import Run
    from alkstore_core.spi import Session, Settlement, Topic

_log = logging.getLogger(LOOP_LOGGER)


async def settle(
    records: Records,
    outcomes: Sequence[Settlement],
    bases: Sequence[Basis | None],
    wake: Sequence[Topic] = (),
) -> int:
    """Save outcomes, and return how many of their claims were valid.

    `bases` has the basis of each outcome, or `None`. An outcome without a basis is saved in any
    epoch, but the store reports a change of epoch first.

    Raises:
        LostCommitsError: Nothing was saved, because an attempt relies on commits that were lost.

    """
    auto, epoch = await records.writer(), records.runtime.epochs.latest
    if epoch and auto.settles_atomically and all(b.epoch == epoch for b in filter(None, bases)):
        fenced = [each if each.epoch == epoch else each._replace(epoch=epoch) for each in outcomes]
        if live := await auto.settle(fenced, wake=wake):
            return live
    # Nothing has been written, either because of a new epoch or because all claims have ended.
    async with transaction_with_epoch(records) as (session, epoch):
        kept = [
            each._replace(epoch=None, next_jobs=None)
            for each, basis in zip(outcomes, bases, strict=True)
            if basis is None or await _may_save(each, basis, session, epoch)
        ]
        if any(basis.is_lost for basis in filter(None, bases)):
            raise LostCommitsError
        return await session.settle(kept, wake=wake) if kept else 0


async def _may_save(outcome: Settlement, basis: Basis, session: Session, epoch: str | None) -> bool:
    has_step = any(write.key.endswith(".value") for write in outcome.records)
    is_final = outcome.action == "ack" or (outcome.action == "dead" and basis.has_dependents)
    if not (is_final or outcome.wait or has_step):
        # The job's error has probably rolled back a `once` block. So stop relying on the markers
        # whose rollback would not be reported. The next run repeats every block that has no marker.
        basis.void_unwatched()
    try:
        await basis.verify(session, epoch)
    except (LostCommitsError, MissingClaimError):
        return False
    return True


async def save_from_handle(records: Records, basis: Basis, outcome: Settlement) -> int | None:
    """Save a middleware's `ack` or `fail`. Return `None` if the job must start over instead."""
    try:
        return await settle(records, (outcome,), (basis,))
    except LostCommitsError:
        return None


def outcome_after_loss(run: Run) -> Settlement:
    """Log that an attempt relies on lost commits, and return the outcome to save instead."""
    run.epoch = run.excused = run.error = run.tally = None
    ending = after_loss(run.job, at_most_once=run.route.executor.at_most_once)
    outcome = settlement_of(run, decide(run.job, ending))
    is_dead = outcome.action == "dead"
    _log.warning(
        "%s: job %d relies on commits that the database has lost, so it %s",
        *(run.route.executor.label, run.job.id),
        "fails, because it may not run again" if is_dead else "starts over in the same attempt",
        extra=job_event("job.commits_lost", run.job),
    )
    return outcome
