"""Resume waiting workflows, and let the next jobs of groups start.

A *watch record* asks workers to check one job, group or inbox, its *subject*; see
`_store/job_records/layout.py`. Checks that are due later are in `rechecks.py`. Any
worker can do this for the jobs of any task.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
import time
from typing import TYPE_CHECKING, Final

from alkstore_core._state.flows.lookahead import MAX_DEPTH
from alkstore_core._state.flows.rechecks import CHECK_S, Audit, Progress, Rechecks, seconds_until
from alkstore_core._state.flows.releasing import Releaser
from alkstore_core._state.flows.resuming import resume
from alkstore_core._state.flows.unread import check_inboxes
from alkstore_core._store.fencing import NewEpochError, OneEpoch, fenced
from alkstore_core._store.job_records import layout
from alkstore_core._store.process.timers import Alarm, Retrier
from alkstore_core._store.records import PAGE
from alkstore_core._workflows.put_off_checks import QUIET_S, PutOffChecks
from alkstore_core.errors import DatabaseError
from alkstore_core.spi import Fired
from alkstore_core.support.logs import event
from alkstore_core.support.outages import OutageLog, outages_of
from alkstore_core.support.stored_names import (
    ACTIVE_PREFIX,
    INBOX_PREFIX,
    RECHECK_PREFIX,
    WATCH_PREFIX,
)

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable, Sequence

    from alkstore_core._store.records import Records
    from alkstore_core._worker.state import Run
    from alkstore_core.spi import RecordWrite, Settlement, StoredRecord

PLACES_PER_ROUND: Final = 5000
"""The most waiting jobs to read in one check of a batch of groups, with at least one per group."""

LINGER_S: Final = 0.1
"""The most real seconds for which a busy worker collects check requests to handle as a batch."""
LINGER_GAP_S: Final = 0.02
"""A busy worker stops collecting check requests once none has arrived for this many seconds."""
LINGER_POLL_S: Final = 0.002
LINGER_FROM: Final = 4
"""A busy worker waits to batch check requests only if at least this many are pending.

With fewer, waiting could leave a group with no job running.
"""

DELAYS_S: Final = (0, 0, 0, 0.01, 0.05, 0.5)
"""The real seconds to wait before acting on a notification, indexed by consecutive lost races.

All workers get each notification and race to handle the same watch records. A worker *loses* if
another has deleted the records first. Losers wait longer each time, so soon only one worker reacts
at once. The others check twice a second, and take over if they see the same watch record in two
successive checks.
"""

_log = logging.getLogger("alkstore_core.worker.tasks")


class Watcher:
    """Resumes waiting workflows, and lets the next jobs of groups start.

    Args:
        records: The store's records.
        rates: Whether to observe the rate limits of groups.
        has_backlog: Returns whether the worker has other jobs to claim.

    """

    def __init__(
        self, records: Records, *, rates: bool = True, has_backlog: Callable[[], bool] = bool
    ) -> None:
        self.releaser = Releaser(records.store.mark, rates=rates)
        self.head_start: Callable[[], float] = float
        """Returns the seconds to delay a notification, so the worker's `Receivers` act first."""
        self._records = records
        self._has_backlog = has_backlog
        self._rates = rates
        self._epoch = records.runtime.epochs.latest
        self._alarm = Alarm(records.store)
        self._pending: dict[str, set[tuple[str, str]]] = {}
        """The jobs and groups to check, each with the watch records to delete afterwards."""
        self._moving: set[str] = set()
        """The pending *moving* groups: those whose last job has released the next one itself."""
        self._put_off = PutOffChecks(self.add, has_backlog)
        self._depths: dict[str, int] = {}
        """For each group that must be checked again, how many of its waiting jobs to read then."""
        self._rechecks = Rechecks(records)
        self.audit = Audit(records)
        self._hints: dict[str, int] = {}
        self._added_at = 0.0
        self._notified = False
        self._losses = 0
        self._is_racing = False
        """Whether the next scan follows a notification, so other workers are scanning too."""
        self._prize: tuple[str, str] | None = None
        """A watch record that other workers may be handling too.

        If this worker is the one that deletes it, it has won the race; see `DELAYS_S`.
        """
        self._left: set[str] = set()
        """The keys of the watch records that the last scan left for other workers to handle."""
        self._looks_again = False
        self._after = ""
        """The key after which the scan of watch records continues, or "" to start over."""

    def follow_epoch(self) -> str | None:
        """Return the latest epoch. If it is new, drop the caches that may reflect lost commits."""
        if (epoch := self._records.runtime.epochs.latest) != self._epoch:
            # Replace the releaser, because a running check may still add to the old one.
            self.releaser = Releaser(self._records.store.mark, rates=self._rates)
            self._epoch, self._hints = epoch, {}
            self._rechecks.forget_stored()
        return epoch

    def with_next(self, run: Run, ack: Settlement) -> Settlement:
        """Call `Lookahead.with_next`, unless the job's claim may have been lost."""
        is_current = run.epoch == self.follow_epoch()
        return self.releaser.lookahead.with_next(run.job, ack) if is_current else ack

    def add(self, watches: Iterable[RecordWrite | StoredRecord]) -> None:
        """Schedule a check of the job or group that each committed watch record names."""
        for each in watches:
            subject = layout.subject_in(each.key)
            self._pending.setdefault(subject, set()).add((each.key, each.version))
            self._moving.discard(subject)
            self._added_at = time.monotonic()
            self._alarm.ring()

    def committed(self, written: Sequence[RecordWrite]) -> None:
        """Schedule the checks for the records that this worker has written with job outcomes."""
        released = (e.key for e in written if e.key.startswith(ACTIVE_PREFIX + layout.GROUP))
        engine, put_off = self._records.runtime.engine, self._put_off
        has_resumed = engine.stores_waits and engine.resumes_on_ack
        moving = set(map(layout.subject_in, released)) if has_resumed else set()
        for watch in (each for each in written if each.key.startswith(WATCH_PREFIX)):
            subject = layout.subject_in(watch.key)
            if subject in moving and self.releaser.lookahead.lasts(subject, QUIET_S):
                put_off.add(subject, watch)
            else:
                self.add((*put_off.take(subject), watch))
        self._moving.update(moving & self._pending.keys())

    def check(self, subjects: Iterable[str]) -> None:
        """Schedule a check of these jobs and groups, given as `job/REF` or `group/DIGEST`."""
        for subject in subjects:
            if subject not in self._put_off:
                self._pending.setdefault(subject, set())
                self._alarm.ring()

    def ring(self) -> None:
        """Wake the loop in `run`, so that it starts its next iteration now."""
        self._alarm.ring()

    async def listen(self) -> None:
        """Wake the loop in `run` whenever a job or group may need a check, until cancelled."""
        retrier, fired = Retrier(), Fired.SIGNALLED
        while fired is not Fired.CLOSED:
            async with retrier, self._records.listen(layout.WATCH_CHANNEL) as wakes:
                while fired is not Fired.CLOSED:
                    self._notified = True
                    self._alarm.ring()
                    fired = await wakes.wait()
                    await self._back_off()

    async def run(self, before: Callable[[], Awaitable[None]]) -> None:
        """Resume workflows and groups until cancelled. Await `before()` in each iteration."""
        store, text = self._records.store, "cannot resume workflows and groups now, retrying: %s"
        retrier = Retrier(OutageLog(outages_of(store), _log, event("tasks.refused"), text))
        sweep_at = store.mark()
        while True:
            async with retrier:
                await self._linger()
                await before()
                monotonic_now = store.mark()
                if monotonic_now >= sweep_at:
                    sweep_at = monotonic_now + await self._sweep()
                    self.check(await self.audit.subjects())
                self.check(self._rechecks.due_at(monotonic_now))
                await self._round()
            if not self._has_work():
                await self._alarm.wait(min(sweep_at, self._rechecks.next_due()))

    async def catch_up(self, *, sweep: bool = False) -> None:
        """Check every job and group for which a request (a watch record) is stored.

        With `sweep`, also check every group that has jobs in progress and every job that waits for
        children.
        """
        self._notified = True
        self._put_off.flush()
        if sweep:
            active = self._records.scan(ACTIVE_PREFIX)
            self.check([layout.subject_in(each.key) async for each in active])
            self.add(await self._rechecks.read_due())
        while self._has_work():
            await self._round()

    async def close(self) -> None:
        """Finish the pending checks at shutdown, rather than leave them to a periodic check."""
        self._put_off.flush()
        with contextlib.suppress(DatabaseError):
            while self._pending:
                await self._handle()

    async def _back_off(self) -> None:
        if delay := max(DELAYS_S[self._losses], self.head_start()):
            await asyncio.sleep(delay)
        self._is_racing = True

    def _leaves(self, page: list[StoredRecord]) -> bool:
        """Return whether to leave these watch records to another worker that keeps being faster.

        If so, schedule a second scan. This worker then handles the records if any are still there.
        """
        before, self._left = self._left, {each.key for each in page}
        if self._losses < len(DELAYS_S) - 1 or not before.isdisjoint(self._left):
            return False
        self._looks_again = True
        asyncio.get_running_loop().call_later(DELAYS_S[-1], self._look_again)
        return True

    def _look_again(self) -> None:
        self._looks_again = False
        self._notified = self._is_racing = True
        self._alarm.ring()

    def _has_work(self) -> bool:
        return bool(self._pending or self._notified or self._after)

    async def _linger(self) -> None:
        """While the worker has other jobs to claim, wait briefly to batch more checks together."""
        events = (len(watches) or 1 for watches in self._pending.values())
        if not self._has_backlog() or sum(events) < LINGER_FROM:
            return
        end = time.monotonic() + LINGER_S
        while self._has_backlog() and not self._after and len(self._pending) < PAGE:
            # Moving groups do not wait for their check, so it can collect more of them.
            gap = LINGER_S if self._moving else LINGER_GAP_S
            if time.monotonic() >= min(end, self._added_at + gap):
                return
            # Moving groups look like a backlog, so stop lingering if other checks are waiting.
            if self._moving and (self._notified or len(self._pending) > len(self._moving)):
                return
            await asyncio.sleep(LINGER_POLL_S)

    async def _round(self) -> None:
        if (self._notified or self._after) and len(self._pending) < PAGE:
            await self._scan()
        if self._pending:
            await self._handle()

    async def _scan(self) -> None:
        """Read a page of watch records, and schedule a check of the job or group that each names.

        If the page is full, the next page starts after all the records of this page's last job or
        group, so that one busy job or group cannot delay the others. The skipped records are read
        when the scan starts over.
        """
        is_racing, self._is_racing = self._is_racing and not self._after, False
        if not self._after:
            self._notified = False
        if is_racing and self._looks_again:
            return
        try:
            page = await self._records.reader().scan_records(WATCH_PREFIX, self._after, PAGE)
        except BaseException:
            self._notified = True
            raise
        if is_racing and page:
            if self._leaves(page):
                return
            self._prize = page[0].key, page[0].version
        elif is_racing:
            self._score(won=False)
        self.add(page)
        self._after = ""
        if len(page) == PAGE:
            self._after = f"{WATCH_PREFIX}{layout.subject_in(page[-1].key)}/~"
            self._notified = True

    async def _sweep(self) -> int:
        """Find the stored checks that are due, and return the seconds until the next call."""
        if self._records.can_skip_check(CHECK_S):
            return CHECK_S
        watches, due = await self._records.reader().scan_prefixes((WATCH_PREFIX, RECHECK_PREFIX), 1)
        self._notified |= bool(watches)
        seconds = seconds_until(due[0]) if due else CHECK_S
        if seconds > 0:
            return min(seconds, CHECK_S)
        self.add(page := await self._rechecks.read_due())
        return 0 if len(page) == PAGE else 1

    async def _handle(self) -> None:
        """Call `_check_batch` within one epoch. If the epoch changes, the batch stays pending."""
        epoch = self.follow_epoch()
        with contextlib.suppress(NewEpochError):
            await fenced(self._check_batch, OneEpoch(epoch) if epoch else None)(self._records)

    async def _check_batch(self, records: Records) -> None:
        """Check a batch of jobs and groups, then delete the records that asked for the check."""
        batch = {subject: self._pending.pop(subject) for subject in list(self._pending)[:PAGE]}
        # Read far ahead in a moving group, since it is next checked when those jobs run out.
        self._depths.update(dict.fromkeys(self._moving & batch.keys(), MAX_DEPTH))
        self._moving.difference_update(batch)
        groups = [subject for subject in batch if subject.startswith(layout.GROUP)]
        refs = {
            each.removeprefix(layout.JOB): [key for key, _ in watches]
            for each, watches in batch.items()
            if each.startswith(layout.JOB)
        }
        inboxes = [e.removeprefix(INBOX_PREFIX) for e in batch if e.startswith(INBOX_PREFIX)]
        left, progress = set(batch), Progress()
        try:
            if refs:
                await resume(records, refs, self._hints, progress)
                # The cancelled children may have been in groups.
                self._notified |= bool(progress.again)
            if inboxes:
                readers = await check_inboxes(records, inboxes, progress)
                self._notified |= bool(progress.again)  # Another job may have got their messages.
                if others := dict.fromkeys(readers - refs.keys(), ()):
                    await resume(records, others, self._hints, progress)
            if groups:
                await self._release(records, groups, progress)
            await self._rechecks.save(batch, progress.later)
            done = [watch for each in batch if each not in progress.again for watch in batch[each]]
            await self._discard(records, progress.obsolete + done)
            left = progress.again
        finally:
            for subject in left:
                self._pending.setdefault(subject, set()).update(batch.get(subject, ()))

    async def _discard(self, records: Records, obsolete: list[tuple[str, str]]) -> None:
        if self._prize is not None and self._prize in obsolete:
            obsolete.remove(prize := self._prize)
            self._prize = None
            self._score(won=await (await records.writer()).delete_record(*prize))
        await records.discard(obsolete, 4 * PAGE)

    def _score(self, *, won: bool) -> None:
        self._losses = 0 if won else min(self._losses + 1, len(DELAYS_S) - 1)

    async def _release(self, records: Records, groups: list[str], progress: Progress) -> None:
        lookahead = self.releaser.lookahead
        most = max(min(PAGE, PLACES_PER_ROUND // len(groups)), 1)
        depths = {
            g: min(self._depths.pop(g, 0) or lookahead.depth(g, len(groups)), most) for g in groups
        }
        await self.releaser.release(records, depths, progress)
        self._depths.update({group: 8 * depths[group] for group in progress.deeper})
