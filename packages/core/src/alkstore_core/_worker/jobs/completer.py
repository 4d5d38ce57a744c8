"""Save the outcomes of jobs to the database. No other part of a worker ends a job's claim."""

from __future__ import annotations

import asyncio
import logging
import math
from typing import TYPE_CHECKING, Final, NamedTuple

from alkstore_core._attempts.decision import describe
from alkstore_core._attempts.outcomes import Outcome
from alkstore_core._state.statistics.setbacks import first_line
from alkstore_core._store.basis import LostCommitsError
from alkstore_core._store.process.timers import Backoff
from alkstore_core._store.queues import CHUNK
from alkstore_core._worker.jobs.commits import (
    commit,
    commit_acks,
    commit_and_claim,
    drop_reports_of_cancelled,
    drop_unsupported_records,
    log_deaths,
    share_parent_watches,
)
from alkstore_core._worker.jobs.deaths import with_report
from alkstore_core._worker.jobs.fenced_outcomes import outcome_after_loss
from alkstore_core._worker.jobs.late_success import save_late
from alkstore_core._worker.jobs.log_writer import LogWriter
from alkstore_core._worker.jobs.settlements import Batch, in_batches, plain_acks, settlement_of
from alkstore_core._worker.jobs.unsaved import Unsaved, still_claimed
from alkstore_core.errors import Closed, DatabaseError, NotSupported
from alkstore_core.spi import Settlement
from alkstore_core.spi._claims import has_writes
from alkstore_core.support.availability import is_locked
from alkstore_core.support.failed_writes import wrote_nothing
from alkstore_core.support.logs import LOOP_LOGGER
from alkstore_core.support.outages import OutageLog

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Collection, Iterable, Sequence

    from alkstore_core._attempts.decision import Decision
    from alkstore_core._store.records import Records
    from alkstore_core._worker.state import Run
    from alkstore_core.spi import RecordWrite, WaitEnd
    from alkstore_core.spi._settlements import NextJobs
    from alkstore_core.support.logs import Events

REFUND_PAUSES: Final = (0.0, 0.1, 0.3)
"""The seconds before each try at a refund. They are short, because the shutdown is overdue."""

_log = logging.getLogger(LOOP_LOGGER)


class Committed(NamedTuple):
    """A batch of jobs whose claims this worker no longer holds."""

    runs: list[Run]
    deleted: list[Run]
    """The members of `runs` whose jobs were certainly deleted from the database."""
    written: Sequence[RecordWrite] = ()
    """The records that were written with the batch."""

    late: int = 0
    """How many of the claims were no longer valid, so that their outcomes were not saved."""

    resumed: Sequence[WaitEnd] = ()
    """The waiting jobs that the batch has certainly made ready, each the next in its group."""

    claimed: Collection[int] = ()
    """The ids of the members of `resumed` that the batch has also claimed."""


class Completer:
    """Collects outcomes and commits them in batches. A later `flush` retries failed commits.

    An outcome whose commit has failed is retried after a backoff, which does not delay new
    outcomes. A release that may have committed is repeated only if `still_claimed` allows it. A job
    whose outcome never commits runs again when its claim expires.

    Args:
        records: The worker's store.
        label: Names the worker in the log.
        events: Builds the fields of its log lines.
        committed: Called after each batch.
        ready: Requests a `flush`. Called when there is progress to write or a backoff ends.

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
        extra, text = events("settling.refused"), "%s: cannot save %d job outcomes, retrying: %s"
        self._outage = OutageLog(records.runtime.outages, _log, extra, text, label)
        self._committed = committed
        self._ready = ready
        self.logs = LogWriter(records, label, events, ready)
        self._plain: list[Run] = []
        """Successful jobs that need only an acknowledgement.

        They are committed separately, so that another job's failing write cannot delay them.
        """
        self._others: Batch = {}
        self._releases: Batch = {}
        self._updates: set[Run] = set()
        self._backoff = Backoff()
        self._resting = False
        self._unsaved = Unsaved()
        self._in_doubt: set[Run] = set()
        """The jobs whose release raised an error, but may have committed nevertheless."""

    @property
    def waiting(self) -> int:
        """How many jobs still have an outcome or a final log to save."""
        unsent = len(self._plain) + len(self._others) + len(self._releases)
        return unsent + len(self._unsaved) + len(self.logs.ended)

    @property
    def refused(self) -> int:
        """How many outcomes are unsaved after a failed commit, including those being retried."""
        return len(self._unsaved)

    @property
    def due(self) -> bool:
        """Whether `flush` has something to write now."""
        if self._plain or self._others or self._releases or self.logs.ended:
            return True
        return not self._resting and bool(self._updates or self._unsaved or self.logs.running)

    @property
    def returns_jobs(self) -> bool:
        """Whether an unsaved outcome, such as a retry, may put its job back in the queue."""
        return bool(self._releases or self._others or self._unsaved)

    @property
    def returns_late(self) -> bool:
        """Whether `flush` must read job logs before it commits an immediate retry or release."""
        unsent = (*self._releases.items(), *self._others.items())
        return any(run.log for run, _ in unsent) and any(
            each.action in {"retry", "release"} and not each.delay for _, each in unsent
        )

    def overdue(self) -> list[tuple[str, int, str]]:
        """Return `(queue, count, error)` for the outcomes that keep failing to commit."""
        return self._unsaved.overdue(self._records.runtime.monotonic())

    def drop(self) -> None:
        """Discard all unsaved outcomes and updates, as when the store is closed."""
        self._plain, self._others, self._releases, self._updates = [], {}, {}, set()
        self._unsaved, self._in_doubt = Unsaved(), set()
        self.logs.ended.clear()

    def ack(self, run: Run) -> None:
        """Queue a successful job's acknowledgement, which has no other writes except its log."""
        if (log := run.log) is not None:
            run.route.executor.end_log(run, log)
        if log is None or (log.is_empty and run.has_logs is False):
            self._plain.append(run)
        else:
            (self._others[run],) = plain_acks([run])

    def add(self, run: Run, settlement: Settlement) -> None:
        """Queue a job's outcome for the next `flush`."""
        if settlement.action == "release":
            self._releases[run] = settlement
        elif settlement.action == "ack" and not (has_writes(settlement) or run.log):
            self._plain.append(run)
        elif settlement.action == "dead" and run.route.executor.reports_deaths:
            self._others[run], run.without_report = with_report(run, settlement), settlement
        else:
            self._others[run] = settlement

    def release(self, run: Run) -> None:
        """Queue the release of an unstarted job. It keeps its attempt and queue position."""
        self.add(run, Settlement(run.route.queue, run.handle.claim, "release"))

    def end(self, run: Run, decision: Decision) -> None:
        """Queue the outcome of an attempt, with everything that must commit with it."""
        if run.log is not None:
            run.route.executor.end_log(run, run.log)
            if decision.outcome is Outcome.SETTLED:
                self.logs.ended[run] = run.handle._settled_as == "acked"  # noqa: SLF001
        if decision.outcome is Outcome.LOST or decision.outcome is Outcome.SETTLED:
            # The claim was lost, or the handler has saved the outcome itself.
            self._committed(Committed([run], []))
        else:
            self.add(run, settlement_of(run, decision))

    def update(self, run: Run) -> None:
        """Queue a write of a running job's interim records, such as its progress."""
        self._updates.add(run)
        self._ready()

    def take_resuming(self, qualifies: Callable[[str], bool], most: int) -> Batch:
        """Remove and return up to `most` outcomes that resume a job in a queue that qualifies.

        The caller must pass them to `save_and_claim`.
        """
        others = self._others
        runs = [
            run for run, each in others.items() if each.resumes and qualifies(each.resumes.queue)
        ]
        batch = next(in_batches({run: others[run] for run in runs[: max(most, 0)]}), {})
        for run in batch:
            del others[run]
        return batch

    async def save_and_claim(self, batch: Batch, next_jobs: NextJobs) -> None:
        """Commit outcomes and claim the jobs that they resume. `flush` retries without claiming."""
        await self._save(batch, next_jobs)

    async def release_now(self, runs: list[Run]) -> None:
        """Release jobs that have not started, and wait for the database to answer."""
        releases = {run: Settlement(run.route.queue, run.handle.claim, "release") for run in runs}
        await self._save_all(releases)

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
        for pause in REFUND_PAUSES:
            if pause:
                await asyncio.sleep(pause)
            try:
                for batch in in_batches({r: each for r, each in refunds.items() if r not in sent}):
                    await commit(self._records, batch)
                    sent += batch
            except (DatabaseError, Closed) as error:
                # The worker later logs a warning about these jobs, refunded or not.
                if wrote_nothing(error):
                    continue
            break
        return sent

    async def flush(self) -> None:
        """Write everything that is waiting. Only one call may run at a time.

        Raises:
            Closed: The store was closed. The jobs run again when their claims expire.

        """
        steps = [self._acknowledge(self._plain)] if self._plain else []
        steps += [self._save_all(each) for each in (self._others, self._releases) if each]
        self._plain, self._others, self._releases = [], {}, {}
        if not self._resting:
            if self._unsaved:
                steps.append(self._retry())
            if self._updates:
                steps.append(self._update(self._updates))
                self._updates = set()
        for error in await _errors_of(steps):
            self._failed({}, error)
        if self.logs.ended or (self.logs.running and not self._resting):
            await self.logs.flush()
        if not (self._resting or self._unsaved):
            self._backoff.reset()
            self._outage.stopped()

    async def _acknowledge(self, runs: list[Run]) -> None:
        """Commit acknowledgements that have no other writes. This fast path serves most jobs."""

        def as_batch() -> Batch:
            return dict(zip(runs, plain_acks(runs), strict=True))

        if len(runs) > CHUNK or len({r.job.id for r in runs if not r.handle.settled}) < len(runs):
            await self._save_all(as_batch())
            return
        try:
            live = await commit_acks(self._records, runs)
            if live < len(runs):
                live += len(await save_late(self._records, as_batch()))
        except LostCommitsError:
            await self._replace_lost(as_batch())
            return
        except BaseException as error:  # noqa: BLE001 - retried, or raised again.
            self._failed(as_batch(), error)
            return
        for run in runs:
            run.handle.mark_settled()
        late = len(runs) - live
        self._committed(Committed(runs, [] if late else runs, (), late))
        self._log_late(late, runs)

    async def _save_all(self, waiting: Batch) -> None:
        """Commit outcomes one batch at a time, to limit how much result data is sent at once."""
        is_working = True
        for batch in in_batches(waiting):
            if is_working:
                is_working = await self._save(batch)
            else:
                self._keep(batch)

    async def _retry(self) -> None:
        # Stop at the first failure: in an outage, each try may have to wait for a timeout.
        for batch in self._unsaved.take():
            if not await self._save(batch):
                return
            self._backoff.reset()
            self._outage.recovered()

    async def _save(self, batch: Batch, next_jobs: NextJobs | None = None) -> bool:
        """Commit a batch of releases, or of other outcomes. Return false after an error."""
        is_release = next(iter(batch.values())).action == "release"
        try:
            await (self._release(batch) if is_release else self._settle(batch, next_jobs))
        except LostCommitsError:
            return await self._replace_lost(batch)
        except BaseException as error:  # noqa: BLE001 - retried, or raised again.
            self._failed(batch, error)
            return False
        return True

    async def _replace_lost(self, batch: Batch) -> bool:
        """Queue new outcomes for the jobs that rely on lost commits, and `_save` the others."""
        lost = [run for run in batch if run.epoch and run.basis and run.basis.is_lost]
        self._unsaved.forget(lost)
        for run in lost:
            del batch[run]
            self.add(run, outcome_after_loss(run))
        return not batch or await self._save(batch)

    async def _commit(self, batch: Batch, next_jobs: NextJobs | None = None) -> int:
        """Commit outcomes. A retry leaves out their logs, which may have caused the failure."""
        attached = {} if next(iter(batch)) in self._unsaved else await self.logs.attach(batch)
        whole = batch | attached
        if next_jobs:
            live = await commit_and_claim(self._records, whole, next_jobs)
        else:
            live = await commit(self._records, whole)
        if live < len(batch):
            live += len(await save_late(self._records, whole))
        self.logs.saved(batch, attached)
        return live

    async def _settle(self, batch: Batch, next_jobs: NextJobs | None) -> None:
        # Skip this in `drain`, which does not check every queue for unreported deaths.
        if self.retries:
            await drop_reports_of_cancelled(self._records, batch)
        unsettled = {run: each for run, each in batch.items() if not run.handle.settled}
        await drop_unsupported_records(self._records, unsettled)
        share_parent_watches(unsettled)
        live = await self._commit(unsettled, next_jobs) if unsettled else 0
        await log_deaths(self._records, unsettled, live)
        for run in batch:
            run.handle.mark_settled()
        acked = [run for run, each in unsettled.items() if each.action == "ack"]
        deleted = acked if live == len(unsettled) else []
        late, is_retry = len(batch) - live, next(iter(batch)) in self._unsaved
        resumed = [end for run in deleted if (end := batch[run].resumes)]
        claimed = {job.id for job in next_jobs.jobs} if next_jobs else ()
        written = _records_of(unsettled)
        self._finish(Committed(list(batch), deleted, written, late, resumed, claimed))
        self._log_late(late, batch, is_retry=is_retry)

    async def _release(self, batch: Batch) -> None:
        runs, ids, runtime = list(batch), [run.job.id for run in batch], self._records.runtime
        ours = {r: each for r, each in batch.items() if r in self._in_doubt or not r.handle.settled}
        if doubted := [run for run in runs if run in self._in_doubt]:
            if (claimed := await still_claimed(runtime, doubted)) is None:
                self._keep(batch)
                return
            _reopen(claimed)
        sent = {run: each for run, each in batch.items() if not run.handle.settled}
        self._in_doubt.difference_update(sent)
        self._mark_released(sent)
        try:
            released = await self._commit(sent) if sent else 0
        except LostCommitsError:
            _reopen(sent)
            raise
        except DatabaseError as error:
            if not self.retries:
                raise
            if error.not_written and not isinstance(error, NotSupported):
                _reopen(sent)
                raise
            if runtime.engine.fences_failed_writes and not isinstance(error, NotSupported):
                self._in_doubt.update(sent)
                raise
            _log.warning(
                "%s: %d jobs may not have been released; they will run again when their "
                "claims expire: %s",
                *(self.label, len(runs), error),
                extra=self._event("jobs.release_refused", count=len(runs), job_ids=ids),
            )
            released = len(sent)
        else:
            # Limits, locks and snoozes release jobs all the time, so log those at DEBUG. Use INFO
            # only if the worker interrupted a running job.
            _log.log(
                logging.INFO if any(run.cause and run.begun for run in runs) else logging.DEBUG,
                "%s: %d jobs released",
                *(self.label, released),
                extra=self._event("jobs.released", count=released, job_ids=ids),
            )
        self._finish(Committed(runs, [], _records_of(ours), len(sent) - released))

    def _mark_released(self, runs: Iterable[Run]) -> None:
        for run in runs:
            run.handle.mark_settled()
            if self.retries:
                self._records.runtime.releasing[run.job.id] = run.handle.claim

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
                if not self._unsaved:
                    self._outage.recovered()
        except BaseException:
            self._updates |= runs
            raise

    def _finish(self, batch: Committed) -> None:
        self._unsaved.forget(batch.runs)
        self._in_doubt.difference_update(batch.runs)
        if self.retries and (releasing := self._records.runtime.releasing):
            for run in batch.runs:
                if releasing.get(run.job.id) is run.handle.claim:
                    del releasing[run.job.id]
        self._committed(batch)

    def _failed(self, batch: Batch, error: BaseException) -> None:
        """Keep a batch for a retry and log its error, or raise an error that is not retried."""
        if not self.retries or isinstance(error, Closed):
            raise error
        is_logged = self._resting
        if is_locked(error):
            self._unsaved.excuse(batch, self._records.runtime.monotonic())
        self._keep(batch)
        if not isinstance(error, Exception):
            raise error
        if batch:
            self._unsaved.error = first_line(describe(error).error)
        if not is_logged:
            self._outage(error, self.waiting, count=self.waiting)

    def _keep(self, batch: Batch) -> None:
        if not self._resting:
            self._resting = True
            asyncio.get_running_loop().call_later(self._backoff.take(), self._try_again)
        if expired := self._unsaved.add(batch, self._records.runtime.monotonic()):
            _log.warning(
                "%s: gave up saving the outcomes of jobs %s, whose claims have expired",
                *(self.label, [run.job.id for run in expired]),
                extra=self._event("jobs.unsettled", count=len(expired)),
            )
            self._finish(Committed(expired, [], (), len(expired)))

    def _try_again(self) -> None:
        self._resting = False
        self._ready()

    def _log_late(self, count: int, batch: Collection[Run], *, is_retry: bool = False) -> None:
        """Log how many claims of a batch were no longer valid. The engine does not say which."""
        if count:
            ids = [run.job.id for run in batch]
            causes = ", or an earlier try had saved them" if is_retry else ""
            if any(run.epoch not in {None, self._records.runtime.epochs.latest} for run in batch):
                causes += ", or a failover has lost the claims; check these jobs' outside effects"
            _log.warning(
                "%s: %d outcomes came too late, among those of jobs %s: the claims had expired or "
                "the jobs were cancelled%s",
                *(self.label, count, ids, causes),
                extra=self._event("settling.late", count=count, job_ids=ids),
            )


def _reopen(runs: Iterable[Run]) -> None:
    for run in runs:
        run.handle._settled = False  # noqa: SLF001 - the release was not written.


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
