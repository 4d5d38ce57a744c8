"""Claim jobs, check that they may start, and start an asyncio task for each."""

from __future__ import annotations

import asyncio
import contextvars
import time
from typing import TYPE_CHECKING, Final

from alkstore_core._worker.jobs.attempts import Attempts
from alkstore_core._worker.jobs.slots import JobBudget
from alkstore_core._worker.threads import RETRY_S, WAIT_S
from alkstore_core.support.spawning import start_task

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_core._store.process.timers import Alarm
    from alkstore_core._store.store import Store
    from alkstore_core._worker.jobs.completer import Completer
    from alkstore_core._worker.jobs.heartbeat import Heartbeat
    from alkstore_core._worker.jobs.intake import Intake
    from alkstore_core._worker.jobs.pool import Seat
    from alkstore_core._worker.jobs.settlements import Batch
    from alkstore_core._worker.jobs.slots import Slots
    from alkstore_core._worker.reporting.activity import Activity
    from alkstore_core._worker.state import Run
    from alkstore_core._worker.threads import Threads

SHORTAGE_GAP_S: Final = 10
"""After this many seconds in which no job lacked a thread, the next one gets a new wait."""


class Dispatcher:
    """Fills a worker's slots with newly claimed or prefetched jobs.

    `alarm` wakes the worker's loop, and `fail` is called with an error that must end the worker.
    """

    def __init__(
        self,
        intake: Intake,
        slots: Slots,
        completer: Completer,
        heartbeat: Heartbeat,
        activity: Activity,
        *,
        threads: Threads,
        store: Store,
        alarm: Alarm,
        fail: Callable[[BaseException], None],
    ) -> None:
        self._intake, self._prefetch, self._slots = intake, intake.prefetch, slots
        self._completer, self._heartbeat, self._activity = completer, heartbeat, activity
        self._store, self._alarm, self._fail = store, alarm, fail
        self._prefetched = intake.prefetched
        self._threads = threads
        slots.with_threads = threads.holders
        self._stuck: tuple[float, float] | None = None
        """When jobs first and last found only threads that may never become free."""
        self._will_fill = self._is_claiming = self.stopping = False
        self.attempts = Attempts(
            store, slots, completer, activity, self.slot_freed, fail, heartbeat.ring
        )
        self.budget = JobBudget()
        self.seat: Seat | None = None
        self.context = contextvars.Context()
        """The context variables of the worker's loop, of which each job gets a copy."""

    def wants_jobs(self) -> bool:
        """Return whether `claim` has anything to do."""
        if self.wanted_ahead():
            return True
        if (seat := self.seat) is not None and not self._prefetched:
            seat.pool.divide(seat)
        return self.wants_slots()

    def wanted_ahead(self) -> int:
        """Return how many jobs to prefetch now."""
        count = 0 if self.stopping else self._intake.wanted_ahead(self.budget.left)
        return 0 if self._prefetch.lacks_slots else count

    def wants_slots(self) -> bool:
        """Return whether to claim jobs for the free slots only."""
        intake, most = self._intake, self.budget.left
        return not (self.stopping or intake.prefetches(most)) and intake.wants(most)

    def take_resuming(self) -> Batch:
        """Return the outcomes whose commit should claim the next jobs of their groups, if any."""
        if self.stopping or self.seat is not None:
            return {}
        return self._intake.take_resuming(self.budget.left)

    async def claim(self, resuming: Batch | None = None) -> None:
        """Claim a batch of jobs, and either start them or keep them as prefetched jobs.

        With `resuming`, the result of `take_resuming`, save those outcomes and claim nothing else.
        """
        try:
            if not resuming and (count := self.wanted_ahead()):
                self._is_claiming = True
                has_claimed = await self._intake.claim_ahead(count, self._store.mark())
                self._is_claiming = False
                self.slot_freed()
                if has_claimed:
                    return
            if resuming or self.wants_slots():
                await self._claim_for_slots(resuming or {})
        except Exception as error:  # noqa: BLE001 - `Runner.run` raises it after the shutdown.
            self._fail(error)
        finally:
            self._intake.end_claim()
            self._completer.logs.has_claimed.set()

    def admitted(self, rejected: int) -> None:
        """Start the prefetched jobs that passed admission. `rejected` is how many did not."""
        self._prefetch.count(rejected, rejected)
        self.slot_freed()

    def slot_freed(self) -> None:
        """Wake the worker's loop, and arrange for prefetched jobs to start in the free slots."""
        if self.seat is not None:
            self.seat.changed()
            if self._prefetched.in_slots:
                self._start_prefetched(0)
        elif self._prefetched and not self._will_fill:
            # Wait for the other handlers that end in this iteration of the event loop.
            self._will_fill = True
            asyncio.get_running_loop().call_soon(self.fill)
        self._alarm.ring()

    def fill(self) -> bool:
        """Start prefetched jobs in the free slots. Return whether there were any."""
        self._will_fill = False
        keep = 0 if self._is_claiming else self._prefetch.slots_to_keep
        if keep and self._intake.wanted_ahead(self.budget.left):
            self._alarm.ring()
        else:
            keep = 0
        return self._start_prefetched(self._slots.free - keep)

    def _start_prefetched(self, free: int) -> bool:
        if runs := self._prefetched.take(free):
            # Use the loop's context variables. The caller's may be those of a job that has ended,
            # or of another shard.
            self.context.run(self._start, runs)
            self._prefetched.admission.started(runs)
            self._alarm.ring()
        if self.seat is None:
            self._prefetch.filled()
        return bool(runs)

    async def _claim_for_slots(self, resuming: Batch) -> None:
        if (seat := self.seat) is not None:
            seat.begin_claim()
        try:
            if resuming:
                runs = await self._intake.claim_next_jobs(resuming, self._store.mark())
            else:
                runs = await self._intake.claim(self.budget.left, self._store.mark())
            admission = self._prefetched.admission
            if checked := admission.to_check(runs):
                if len(checked) < len(runs):
                    to_admit = set(checked)
                    self._start([run for run in runs if run not in to_admit])
                admitted = await admission.admit(checked)
                self._start(admitted)
                admission.started(admitted)
                self._prefetch.count(rejected := len(checked) - len(admitted), rejected)
            else:
                self._start(runs)
        finally:
            if seat is not None:
                seat.end_claim()

    def _may_run(self, run: Run) -> bool:
        """Return false if a job has to wait in its queue for a thread. Waiting steps come first."""
        if run.route.executor.is_async:
            return True
        if not self._threads.waiting and self._threads.has_spare():
            self._stuck = None
            return True
        if self._threads.waiting or self._slots.will_free_thread:
            self._stuck = None
        else:
            now = time.monotonic()
            first, last = self._stuck or (now, now)
            if now - last > SHORTAGE_GAP_S:
                first = now
            self._stuck = first, now
            if now >= first + WAIT_S:
                return True  # The attempt will fail.
        # Keep the slot empty for a while, or the worker would claim the job again at once.
        self._slots.reserved += 1
        asyncio.get_running_loop().call_later(RETRY_S, self._reopen_slot)
        return False

    def _reopen_slot(self) -> None:
        self._slots.reserved -= 1
        self.slot_freed()

    def _start(self, runs: list[Run]) -> None:
        execute = self.attempts.execute
        extended = self._heartbeat.extended
        started: list[Run] = []
        most = self.budget.left
        for run in runs:
            is_wanted = len(started) < most or run.route.executor.awaited
            if is_wanted and not self.stopping and self._may_run(run) and self._slots.take(run):
                started.append(run)
                if self._stuck and run in self._threads.holders:
                    # It has no thread, so the next job must not wait for it to free one.
                    self._threads.holders[run] = None
                run.handle.on_heartbeat(extended)
                run.task = start_task(execute(run))
            else:
                self._completer.release(run)
        if started:
            self.budget.left = max(most - len(started), 0)
            self._activity.started(started)
            self._heartbeat.add(started)
