"""Commit one batch of job outcomes, and log what it did."""

from __future__ import annotations

import contextlib
import logging
from operator import attrgetter
from typing import TYPE_CHECKING

from alkstore_core._attempts.outcomes import Outcome
from alkstore_core._state.deaths import cancelled_before_death
from alkstore_core._store.job_records import layout
from alkstore_core._worker.jobs import fenced_outcomes
from alkstore_core._worker.jobs.deaths import log_death, was_committed
from alkstore_core._worker.jobs.settlements import plain_acks
from alkstore_core.spi import Topic
from alkstore_core.spi._claims import has_writes
from alkstore_core.support.logs import LOOP_LOGGER, job_event
from alkstore_core.support.sentry_scopes import in_scopes
from alkstore_core.support.stored_names import WATCH_PREFIX

if TYPE_CHECKING:
    from alkstore_core._attempts.decision import Decision
    from alkstore_core._store.records import Records
    from alkstore_core._worker.jobs.settlements import Batch
    from alkstore_core._worker.state import Run
    from alkstore_core.spi import Settlement
    from alkstore_core.spi._settlements import NextJobs

_log = logging.getLogger(LOOP_LOGGER)


async def commit(records: Records, batch: Batch) -> int:
    """Commit a batch of job outcomes, and return how many of the claims were still valid.

    Raises:
        LostCommitsError: Nothing was saved, because a job relies on commits that were lost.

    """
    settlements, topics = list(batch.values()), topics_of(batch)
    if any(run.epoch and each.action != "refund" for run, each in batch.items()):
        bases = [run.basis if run.epoch else None for run in batch]
        return await fenced_outcomes.settle(records, settlements, bases, topics)
    if not records.reader().settles_atomically and any(map(has_writes, settlements)):
        async with records.transaction() as session:
            return await session.settle(settlements, wake=topics)
    return await (await records.writer()).settle(settlements, wake=topics)


async def commit_and_claim(records: Records, batch: Batch, next_jobs: NextJobs) -> int:
    """Like `commit`, but let the engine claim the jobs that the outcomes resume."""
    claiming = {run: each._replace(next_jobs=next_jobs) for run, each in batch.items()}
    try:
        return await commit(records, claiming)
    except BaseException:
        next_jobs.jobs = ()
        raise


def topics_of(batch: Batch) -> list[Topic]:
    """Return the topics to notify when a batch of outcomes commits."""
    wake: set[Topic] = set()
    for run, each in batch.items():
        if each.action not in {"ack", "dead"}:
            wake.add(Topic("queue", each.queue))
        elif (topic := run.route.executor.wake) is not None:
            wake.add(topic)
        if run.wake is not None:
            wake.add(run.wake)
        if has_writes(each):
            wake.update(Topic("queue", job.queue) for job in each.jobs)
            if each.resumes:
                wake.add(Topic("queue", each.resumes.queue))
    return sorted(wake)


async def commit_acks(records: Records, runs: list[Run]) -> int:
    """Like `commit`, for acknowledgements that have no other writes."""
    if any(map(attrgetter("epoch"), runs)):
        # Set the epoch here, so that `settle` does not have to copy each acknowledgement.
        acks = plain_acks(runs, records.runtime.epochs.latest)
        return await fenced_outcomes.settle(records, acks, [run.basis for run in runs])
    return await (await records.writer()).settle(plain_acks(runs))


async def log_deaths(records: Records, batch: Batch, live: int) -> None:
    """Log each job that a committed batch has dead-lettered.

    `live` is the number of claims that `commit` found valid. An invalid claim has either expired or
    been ended by an earlier try at this same commit. To tell which, query each dead job.
    """
    dying = [(run, each) for run, each in batch.items() if reports_death(run, each)]
    late = set()
    if live < len(batch):
        late = {run for run, each in dying if not await was_committed(records, run, each)}
    for run, each in dying:
        with in_scopes(run.scopes):
            if run not in late:
                log_death(run.route.executor, run.job, each.error or "", run)
            elif run.error is not None:  # No other record has its traceback.
                with contextlib.suppress(Exception):  # A logging error is not a failed commit.
                    log_late_error(run, Outcome.LOST, run.error, None)
    for run in batch:
        run.error = run.calls.log_context = None


def log_late_error(
    run: Run, outcome: Outcome, error: BaseException | None, seconds: float | None
) -> None:
    """Log an error that cannot be stored."""
    run.calls.log(
        _log.warning,
        "%s: job %d raised after it was settled or lost",
        *(run.route.executor.label, run.job.id),
        exc_info=error,
        extra=job_event("job.raised_late", run.job, outcome=str(outcome), duration_s=seconds),
    )


def log_failure(
    run: Run, decision: Decision, error: BaseException | None, seconds: float | None
) -> None:
    """Log a failed attempt, before its outcome is committed. A death logs its own traceback."""
    job, dead, failure = run.job, decision.outcome is Outcome.DEAD, decision.failure
    has_traceback = decision.unexpected and not dead and failure and failure.printable
    run.calls.log(
        _log.warning,
        "%s: job %d failed (attempt %d of %d), %s: %s",
        *(run.route.executor.label, job.id, job.attempts, job.max_attempts),
        *("marked as dead" if dead else f"retrying in {decision.delay} s", decision.message),
        exc_info=error if has_traceback else None,
        extra=job_event(
            "job.failed",
            job,
            outcome=str(decision.outcome),
            timed_out=decision.timed_out,
            delay_s=None if dead else decision.delay,
            duration_s=seconds,
            error=decision.message,
        ),
    )


async def drop_unsupported_records(records: Records, batch: Batch) -> None:
    """Remove the records of jobs that are not tasks, if the engine cannot store records.

    Saving their failures and deaths would otherwise fail on such an engine.
    """
    plain = [r for r, each in batch.items() if each.records and r.route.executor.task_name is None]
    if plain and not records.are_supported:
        for run in plain:
            batch[run] = batch[run]._replace(records=())


def share_parent_watches(batch: Batch) -> None:
    """Let the children of one parent write one request to check it, instead of one each.

    If the child that keeps the request has lost its claim, this worker still does the check, and
    if it crashes before that, `Audit` finds the parent.
    """
    watched = set()
    for run, each in batch.items():
        if each.records and (parent := layout.parent_of(run.job)):
            prefix = f"{WATCH_PREFIX}{layout.JOB}{parent}/"
            others = [write for write in each.records if not write.key.startswith(prefix)]
            if parent in watched:
                batch[run] = each._replace(records=others)
            elif len(others) < len(each.records):
                watched.add(parent)


def reports_death(run: Run, settlement: Settlement) -> bool:
    """Return whether a queued outcome dead-letters a job and also reports that death."""
    return settlement.action == "dead" and run.without_report is not None


async def drop_reports_of_cancelled(records: Records, batch: Batch) -> None:
    """Remove the death report from the outcome of each job that has a cancellation request.

    `report_deaths` later finds such a job and cancels it. Read the requests from the database,
    because a worker that polls or is shutting down may have missed one.
    """
    dead = {
        run: run.without_report
        for run, each in batch.items()
        if run.without_report and run.route.executor.task_name and reports_death(run, each)
    }
    cancelled = await cancelled_before_death(records, (run.job for run in dead))
    for run, unreported in dead.items():
        if run.ref in cancelled:
            batch[run], run.without_report = unreported, None
