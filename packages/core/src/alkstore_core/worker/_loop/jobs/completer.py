"""Save the outcomes of jobs to the database. No other part of a worker ends a job's claim."""

from __future__ import annotations

import asyncio
import contextlib
import logging
import math
from typing import TYPE_CHECKING, NamedTuple

from alkstore_core._attempts.outcomes import Outcome
from alkstore_core._process.timers import Backoff
from alkstore_core.errors import Closed, DatabaseError
from alkstore_core.queues import CHUNK
from alkstore_core.spi import Settlement, Topic
from alkstore_core.spi._claims import has_writes
from alkstore_core.support.lock_timeouts import timed_out_on_lock
from alkstore_core.support.logs import job_event
from alkstore_core.worker._loop.jobs.deaths import log_death, was_committed, with_report
from alkstore_core.worker._loop.jobs.settlements import Batch, in_batches, plain_acks, settlement_of

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Sequence

    from alkstore_core._attempts.decision import Decision
    from alkstore_core._store.records import Records
    from alkstore_core.spi import RecordWrite
    from alkstore_core.support.logs import Events
    from alkstore_core.values import Job
    from alkstore_core.worker._loop.state import Run

_log = logging.getLogger("alkstore_core.worker._jobs.completer")


class Committed(NamedTuple):
    """A batch of jobs whose claims this worker no longer holds."""

    runs: list[Run]
    deleted: list[Run]
    """The members of `runs` whose jobs were certainly deleted from the database."""
    written: Sequence[RecordWrite] = ()
    """The records that were written with the batch."""

    late: int = 0
    """How many of the claims were no longer valid, so that their outcomes were not saved."""


async def commit(records: Records, batch: Batch) -> int:
    """Commit a batch of job outcomes, and return how many of the claims were still valid."""
    wake: set[Topic] = set()
    needs_transaction = False
    for run, each in batch.items():
        if each.action not in {"ack", "dead"}:
            wake.add(Topic("queue", each.queue))
        elif (topic := run.route.executor.wake) is not None:
            wake.add(topic)
        if has_writes(each):
            needs_transaction = True
            wake.update(Topic("queue", job.queue) for job in each.jobs)
    settlements, topics = list(batch.values()), sorted(wake)
    if needs_transaction and not records.reader().settles_atomically:
        async with records.transaction() as session:
            return await session.settle(settlements, wake=topics)
    return await (await records.writer()).settle(settlements, wake=topics)


async def log_deaths(records: Records, batch: Batch, live: int) -> None:
    """Log each job that a committed batch has dead-lettered.

    `live` is the number of claims that `commit` found valid. An invalid claim has either expired or
    been ended by an earlier try at this same commit. To tell which, query each dead job.
    """
    dead = [(run, each) for run, each in batch.items() if _reports_death(run, each)]
    if live < len(batch):
        dead = [(run, each) for run, each in dead if await was_committed(records, run, each)]
    for run, each in dead:
        log_death(run.route.executor, run.job, each.error or "", run.error)
    for run in batch:
        run.error = None


def log_failure(
    label: str, job: Job, decision: Decision, error: BaseException | None, seconds: float | None
) -> None:
    """Log a failed attempt, before its outcome is committed."""
    dead, failure = decision.outcome is Outcome.DEAD, decision.failure
    _log.warning(
        "%s: job %d failed (attempt %d of %d), %s: %s",
        *(label, job.id, job.attempts, job.max_attempts),
        *("marked as dead" if dead else f"retrying in {decision.delay} s", decision.message),
        exc_info=error if decision.unexpected and failure and failure.printable else None,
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


class Completer:
    """Collects outcomes and commits them in batches. The next `flush` retries failed commits.

    A job's release is not retried if it may have committed. Another worker may have claimed the job
    since, with the same attempt number, and a second release could end that claim. A job whose
    outcome never commits runs again when its claim expires.

    Args:
        records: The worker's store.
        label: Names the worker in the log.
        events: Builds the fields of its log lines.
        committed: Called after each batch.
        ready: Called when there is progress to write or a backoff ends, to request a `flush`.

    """

    retries: bool = True
    """Whether a database error is logged and retried, instead of raised."""

    def __init__(
        self,
        records: Records,
        label: str,
        events: Events,
        committed: Callable[[Committed], None],
        ready: Callable[[], None],
    ) -> None:
        self.label = label
        self._records = records
        self._event = events
        self._committed = committed
        self._ready = ready
        self._plain: list[Run] = []
        """Successful jobs that need only an acknowledgement.

        They are committed separately, so that another job's failing write cannot delay them.
        """
        self._others: Batch = {}
        self._releases: Batch = {}
        self._updates: set[Run] = set()
        self._backoff = Backoff()
        self._resting = False
        self._has_records: bool | None = None

    @property
    def waiting(self) -> int:
        """How many job outcomes have not yet been sent to the database."""
        return len(self._plain) + len(self._others) + len(self._releases)

    @property
    def refused(self) -> int:
        """How many job outcomes are unsaved while the worker backs off after a database error."""
        return self.waiting if self._resting else 0

    @property
    def due(self) -> bool:
        """Whether `flush` has something to write and is not backing off after a failure."""
        queued = self._plain or self._others or self._releases or self._updates
        return bool(queued) and not self._resting

    @property
    def returns_jobs(self) -> bool:
        """Whether an unsent outcome, such as a retry, may put its job back in the queue."""
        return bool(self._releases or self._others)

    def drop(self) -> None:
        """Discard all unsent outcomes and updates, as when the store is closed."""
        self._plain, self._others, self._releases, self._updates = [], {}, {}, set()

    def ack(self, run: Run) -> None:
        """Queue the acknowledgement of a successful job that has nothing else to store."""
        self._plain.append(run)

    def add(self, run: Run, settlement: Settlement) -> None:
        """Queue a job's outcome for the next `flush`."""
        if settlement.action == "release":
            self._releases[run] = settlement
        elif settlement.action == "ack" and not has_writes(settlement):
            self._plain.append(run)
        elif _reports_death(run, settlement):
            self._others[run] = with_report(run, settlement)
        else:
            self._others[run] = settlement

    def release(self, run: Run) -> None:
        """Queue the release of an unstarted job. It keeps its attempt and queue position."""
        self.add(run, Settlement(run.route.queue, run.handle.claim, "release"))

    def end(self, run: Run, decision: Decision) -> None:
        """Queue the outcome of an attempt, with everything that must commit with it."""
        if decision.outcome is Outcome.LOST or decision.outcome is Outcome.SETTLED:
            # The claim was lost, or the handler has saved the outcome itself.
            self._committed(Committed([run], []))
        else:
            self.add(run, settlement_of(run, decision))

    def update(self, run: Run) -> None:
        """Queue a write of a running job's interim records, such as its progress."""
        self._updates.add(run)
        self._ready()

    async def release_now(self, runs: list[Run]) -> None:
        """Release jobs that have not started, and wait for the database to answer."""
        releases = {run: Settlement(run.route.queue, run.handle.claim, "release") for run in runs}
        for batch in in_batches(releases):
            await self._release(batch)

    async def refund(self, runs: list[Run]) -> list[Run]:
        """Give back the attempt that each job used, for jobs that a shutdown could not stop.

        The jobs stay claimed, so that no other worker runs them or takes their locks while they are
        still running here. Return the jobs whose refund request was committed.
        """
        now = self._records.store.mark()
        sent: list[Run] = []
        refunds = {
            run: Settlement(run.route.queue, run.handle.claim, "refund", math.ceil(run.until - now))
            for run in runs
            if run.until > now
        }
        # Ignore a failure: the worker later logs a warning about these jobs, refunded or not.
        with contextlib.suppress(DatabaseError, Closed):
            for batch in in_batches(refunds):
                await commit(self._records, batch)
                sent += batch
        return sent

    async def flush(self) -> None:
        """Write everything that is waiting. Only one call may run at a time.

        Raises:
            Closed: The store was closed. The jobs run again when their claims expire.

        """
        plain, others, releases, updates = self._plain, self._others, self._releases, self._updates
        self.drop()
        steps = [self._acknowledge(plain)] if plain else []
        if others:
            steps.append(self._settle(others))
        if releases:
            steps += [self._release(batch) for batch in in_batches(releases)]
        if updates:
            steps.append(self._update(updates))
        errors = await _errors_of(steps)
        for error in errors:
            if isinstance(error, Closed) or not (self.retries and isinstance(error, Exception)):
                raise error
        if errors:
            self._rest(errors[0])
        else:
            self._backoff.reset()

    async def _acknowledge(self, runs: list[Run]) -> None:
        """Commit acknowledgements that have no other writes. This fast path serves most jobs."""
        acks = plain_acks(runs)
        if len(runs) > CHUNK or len({r.job.id for r in runs if not r.handle.settled}) < len(runs):
            await self._settle(dict(zip(runs, acks, strict=True)))
            return
        try:
            live = await (await self._records.writer()).settle(acks)
        except BaseException:
            self._plain += runs
            raise
        for run in runs:
            run.handle.mark_settled()
        late = len(runs) - live
        self._committed(Committed(runs, [] if late else runs, (), late))
        self._log_late(late)

    async def _settle(self, waiting: Batch) -> None:
        """Commit outcomes one batch at a time, to limit how much result data is sent at once."""
        try:
            for batch in in_batches(waiting):
                unsettled = {run: each for run, each in batch.items() if not run.handle.settled}
                await self._drop_unsupported_records(unsettled)
                live = await commit(self._records, unsettled) if unsettled else 0
                await log_deaths(self._records, unsettled, live)
                for run in batch:
                    run.handle.mark_settled()
                    del waiting[run]
                acked = [run for run, each in unsettled.items() if each.action == "ack"]
                deleted = acked if live == len(unsettled) else []
                late = len(batch) - live
                self._committed(Committed(list(batch), deleted, _records_of(unsettled), late))
                self._log_late(late)
        finally:
            # Keep the uncommitted outcomes for the next `flush`. Reverse their order, so that a
            # batch that keeps failing goes last and does not block the others.
            for run in reversed(waiting):
                if waiting[run].action == "dead":
                    self._others[run] = waiting[run]
                else:
                    self.add(run, waiting[run])

    async def _drop_unsupported_records(self, batch: Batch) -> None:
        """Remove the records of jobs that are not tasks, if the engine cannot store records.

        Saving their failures and deaths would otherwise fail on such an engine.
        """
        for run, each in batch.items():
            if each.records and run.route.executor.task_name is None:
                if self._has_records is None:
                    self._has_records = await self._records.are_supported()
                if not self._has_records:
                    batch[run] = each._replace(records=())

    async def _release(self, batch: Batch) -> None:
        runs, ids = list(batch), [run.job.id for run in batch]
        batch = {run: each for run, each in batch.items() if not run.handle.settled}
        for run in batch:
            run.handle.mark_settled()
        late = 0
        try:
            released = await commit(self._records, batch) if batch else 0
        except DatabaseError as error:
            if not self.retries:
                raise
            if timed_out_on_lock(error):
                for run, each in batch.items():
                    run.handle._settled = False  # noqa: SLF001 - nothing was written.
                    self.add(run, each)
                self._committed(Committed([run for run in runs if run not in batch], []))
                self._rest(error)
                return
            _log.warning(
                "%s: %d jobs may not have been released; they will run again when their "
                "claims expire: %s",
                *(self.label, len(runs), error),
                extra=self._event("jobs.release_refused", count=len(runs), job_ids=ids),
            )
        else:
            late = len(batch) - released
            # Limits, locks and snoozes release jobs all the time, so log those at DEBUG. Use INFO
            # only if the worker interrupted a running job.
            _log.log(
                logging.INFO if any(run.cause and run.begun for run in runs) else logging.DEBUG,
                "%s: %d jobs released",
                *(self.label, released),
                extra=self._event("jobs.released", count=released, job_ids=ids),
            )
        self._committed(Committed(runs, [], _records_of(batch), late))

    async def _update(self, runs: set[Run]) -> None:
        # Skip finished jobs: their final progress is written together with their outcome.
        writes = {
            write.key: write
            for run in runs
            if not run.finished
            for write in run.route.executor.interim_records(run)
        }
        try:
            if writes:
                await (await self._records.writer()).put_records(list(writes.values()))
        except BaseException:
            self._updates |= runs
            raise

    def _rest(self, error: BaseException) -> None:
        self._resting = True
        asyncio.get_running_loop().call_later(self._backoff.take(), self._try_again)
        _log.warning(
            "%s: cannot save %d job outcomes, retrying: %s",
            *(self.label, self.waiting, error),
            exc_info=None if isinstance(error, DatabaseError) else error,
            extra=self._event("settling.refused", count=self.waiting),
        )

    def _try_again(self) -> None:
        self._resting = False
        self._ready()

    def _log_late(self, count: int) -> None:
        if count:
            _log.warning(
                "%s: %d outcomes came too late: the claims had expired or the jobs were cancelled",
                *(self.label, count),
                extra=self._event("settling.late", count=count),
            )


def _reports_death(run: Run, settlement: Settlement) -> bool:
    return settlement.action == "dead" and run.route.executor.reports_deaths


def _records_of(batch: Batch) -> list[RecordWrite]:
    return [write for each in batch.values() for write in each.records]


async def _errors_of(steps: Sequence[Awaitable[object]]) -> list[BaseException]:
    """Run calls concurrently and return their exceptions. A single call is awaited directly."""
    if len(steps) != 1:
        answers = await asyncio.gather(*steps, return_exceptions=True)
        return [answer for answer in answers if isinstance(answer, BaseException)]
    try:
        await steps[0]
    except Exception as error:  # noqa: BLE001 - returned to the caller.
        return [error]
    return []
