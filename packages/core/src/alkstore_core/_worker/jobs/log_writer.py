"""Store the logs of runs, without ever putting an outcome at risk.

A run's log is written in the same commit as its outcome. If that commit fails, the outcome is
retried without the log, and the log is written afterwards.

A job's row does not show whether the job has run before, since snoozes and redrives reuse attempt
numbers. So each batch of writes first reads the earlier logs, to number, trim and renew them.
`read_ahead` saves that round trip for the jobs that have none.
"""

from __future__ import annotations

import asyncio
import itertools
import logging
import time
from typing import TYPE_CHECKING, Final, NamedTuple

from alkstore_core._attempts.stacks import LONG_S
from alkstore_core._store.job_records.logs import (
    UNFINISHED_TTL,
    excess,
    log_prefix,
    next_key,
    renewed,
    scan_logs,
)
from alkstore_core._store.records import new_ids
from alkstore_core.spi import RecordWrite
from alkstore_core.support.logs import LOOP_LOGGER

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from alkstore_core._store.records import Records
    from alkstore_core._worker.jobs.settlements import Batch
    from alkstore_core._worker.log_buffer import LogBuffer
    from alkstore_core._worker.state import Run
    from alkstore_core.spi import StoredRecord
    from alkstore_core.support.logs import Events

TICK_S: Final = 0.5
"""The real seconds between checks for runs that have become long."""
TICKS_PER_WRITE: Final = 10
SLICE_S: Final = 0.01
"""The seconds for which sampling stacks may block the event loop before it yields."""
RUNS_PER_WRITE: Final = 100

_log = logging.getLogger(LOOP_LOGGER)


class _Writes(NamedTuple):
    records: list[RecordWrite]
    deletions: list[tuple[str, str]]


class LogWriter:
    """Writes logs during the completer's flush, so that a run's writes stay in their order."""

    def __init__(
        self, records: Records, label: str, events: Events, ready: Callable[[], None]
    ) -> None:
        self._records = records
        self._label = label
        self._event = events
        self._ready = ready
        self.has_claimed = asyncio.Event()
        """Set when the worker may have new jobs."""
        self.running: set[Run] = set()
        """The unfinished runs whose logs are to be written."""
        self.ended: dict[Run, bool] = {}
        """The runs whose outcome was saved without their log. The value is true for an ack."""

    async def read_ahead(self, claimed: Callable[[], Iterable[Run]]) -> None:
        """Check in the background which claimed jobs have logs of earlier runs, until cancelled."""
        while await self.has_claimed.wait():
            self.has_claimed.clear()
            await self._find_logs(run for run in claimed() if run.route.executor.keeps_logs)

    async def _find_logs(self, runs: Iterable[Run]) -> None:
        prefixes = {r: log_prefix(r.ref) for r in runs if r.has_logs is None and not r.finished}
        try:
            filled = await self._records.filled_prefixes(prefixes.values())
        except Exception:  # noqa: BLE001 - `_prepare` then reads each job's logs.
            filled = set(prefixes.values())
        for run, prefix in prefixes.items():
            # An earlier attempt may have a log that is not committed yet.
            run.has_logs = prefix in filled or run.job.attempts > 1

    async def follow(self, runs: Iterable[Run]) -> None:
        """Regularly store the logs of the `runs` that are older than `LONG_S`, until cancelled."""
        for tick in itertools.count():
            await asyncio.sleep(TICK_S)
            long_since, pause_at = time.monotonic() - LONG_S, time.monotonic() + SLICE_S
            for run in tuple(runs):
                if (log := run.log) is None or log.began > long_since:
                    continue
                # Write a run's first log at once. Later writes use the same tick, to share a
                # commit.
                if not (log.stacks or log.key) or tick % TICKS_PER_WRITE == 0:
                    self.update(run)
                    if time.monotonic() >= pause_at:
                        await asyncio.sleep(0)
                        pause_at = time.monotonic() + SLICE_S

    def update(self, run: Run) -> None:
        """Sample a run's stacks, and queue a write of its log if that has changed."""
        if run.log is not None and not run.finished:
            run.log.set_stacks(run.stacks())
            if run.log.has_changed:
                self.running.add(run)
                self._ready()

    async def attach(self, batch: Batch) -> Batch:
        """Return a copy of each outcome that has a log, with the writes for that log added."""
        runs = {run: each.action == "ack" for run, each in batch.items() if run.log is not None}
        try:
            writes = await self._prepare(runs) if runs else {}
        except Exception:  # noqa: BLE001 - `flush` tries again after the commit, and reports.
            return {}
        return {
            run: batch[run]._replace(
                records=(*batch[run].records, *each.records),
                deletions=(*batch[run].deletions, *each.deletions),
            )
            for run, each in writes.items()
        }

    def saved(self, batch: Batch, attached: Batch) -> None:
        """Queue the logs that a committed batch has left out."""
        for run, each in batch.items():
            if run in attached:
                run.log = None
            elif run.log is not None:
                self.ended[run] = each.action == "ack"

    async def flush(self) -> None:
        """Try once to write the queued logs."""
        # Skip running jobs whose claims have expired. Such a job may have been deleted, and a write
        # would recreate its log.
        now = self._records.store.mark()
        claimed = [(run, False) for run in self.running if not run.finished and now < run.until]
        ended, self.ended, self.running = self.ended, {}, set()
        waiting = [*ended.items(), *claimed]
        try:
            while waiting:
                await self._write(dict(waiting[:RUNS_PER_WRITE]))
                del waiting[:RUNS_PER_WRITE]
        except Exception as error:  # noqa: BLE001 - a log must not stop the worker.
            for log in filter(None, (run.log for run, _ in waiting)):
                log.has_changed = True
            # The log of a running job is written again, at the latest with its outcome.
            if ids := [run.job.id for run, _ in waiting if run in ended]:
                _log.warning(
                    "%s: the logs of jobs %s may be lost, but their outcomes are saved: %s",
                    *(self._label, ids, error),
                    extra=self._event("logs.unsaved", count=len(ids), job_ids=ids),
                )

    async def _write(self, runs: dict[Run, bool]) -> None:
        writes = (await self._prepare(runs)).values()
        if records := {record.key: record for each in writes for record in each.records}:
            await (await self._records.writer()).put_records(sorted(records.values()))
        if deletions := {deletion for each in writes for deletion in each.deletions}:
            await (await self._records.writer()).discard_records(sorted(deletions))

    async def _prepare(self, runs: dict[Run, bool]) -> dict[Run, _Writes]:
        """Build the log writes of each run. Its value in `runs` is true if its job is finished."""
        logs = {run: run.log for run in runs if run.log is not None}
        complete = {run for run in runs if run.finished}
        unread = [
            run
            for run, log in logs.items()
            if run.has_logs is not False
            if runs[run] or (not log.is_empty and (run.finished or not log.key))
        ]
        found = scan_logs(self._records.reader(), [run.ref for run in unread])
        earlier = dict(zip(unread, [each async for each in found], strict=True))
        # Create the ids together, because each read of random bytes releases the GIL.
        return {
            run: _writes(
                run, log, earlier.get(run, ()), id_, complete=run in complete, last=runs[run]
            )
            for (run, log), id_ in zip(logs.items(), new_ids(len(logs)), strict=True)
        }


def _writes(
    run: Run,
    log: LogBuffer,
    stored: Sequence[StoredRecord],
    id_: str,
    *,
    complete: bool,
    last: bool,
) -> _Writes:
    earlier = [each for each in stored if each.key != log.key]
    records: list[RecordWrite] = []
    dropped: Sequence[StoredRecord] = ()
    if not log.is_empty:
        log.key = log.key or next_key(run.ref, earlier, id_)
        value = log.encode(run.job, complete=complete)
        ttl = log.ttl if last else min(log.ttl, UNFINISHED_TTL)
        records.append(RecordWrite(log.key, value, id_, ttl, run.ref))
        dropped = excess(earlier, records[0]) if earlier else ()
    if last:
        records += [renewed(each, log.ttl) for each in earlier if each not in dropped]
    return _Writes(records, [(each.key, each.version) for each in dropped])
