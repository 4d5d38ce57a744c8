"""Store the state of the consumer whose lock this process holds."""

from __future__ import annotations

import asyncio
import logging
from typing import TYPE_CHECKING, Final

from alkstore_core._attempts.decision import describe
from alkstore_core._attempts.exceptions import Retry
from alkstore_core._attempts.groups import decisive
from alkstore_core._state.consumers import ADVANCE_S, ConsumerFailure, Report
from alkstore_core._store.process.timers import Alarm
from alkstore_core._store.records import OptionalRecords
from alkstore_core.errors import AlkstoreError
from alkstore_core.support.outages import OutageLog, outages_of

if TYPE_CHECKING:
    from typing import Literal

    from alkstore_core._consumers.leases import Lease
    from alkstore_core._state.consumers import ConsumerKeys, Pause
    from alkstore_core._store.store import Store
    from alkstore_core.support.logs import Events
    from alkstore_core.support.own_saves import OwnSaves

_log = logging.getLogger("alkstore_core.worker.streams")

RETRY_S: Final = 2
WAIT_S: Final = 1
"""The most seconds for which an event is delayed while a report is written."""


class Reporter:
    """Writes a consumer's `Report` in the background. Events do not wait for a failed write."""

    def __init__(
        self,
        store: Store,
        keys: ConsumerKeys,
        lease: Lease,
        label: str,
        event: Events,
        own_saves: OwnSaves,
    ) -> None:
        self._store = store
        self._records = OptionalRecords(store)
        self._keys = keys
        self._lease = lease
        self._own_saves = own_saves
        text, extra = "%s: cannot store its state: %s", event("consumer.refused")
        self._outage = OutageLog(outages_of(store), _log, extra, text, label, optional=True)
        self._alarm = Alarm(store)
        self._writing = asyncio.Lock()
        self._attempted = asyncio.Event()
        engine = self._records.runtime.engine
        self._shares_file = engine.single_writer and bool(engine.path)
        self._is_failing = False
        self._due: float | None = None
        self._pause: Pause | None = None
        self._is_stopped = False
        self._failure: ConsumerFailure | None = None
        self._is_running = False
        """Whether code of the failed attempt was still running when the failure was noted."""
        self._started_at: int | None = None
        self._advanced_at: int | None = None
        self._advanced_monotonic: float | None = None
        self._skew = 0.0
        """The store's Unix time minus its `mark()`."""

    def start_from(self, last: Report | None, now: int) -> None:
        """Take over the failure and the progress from the last stored report."""
        self._failure = last.failure if last else None
        self._is_running = bool(last and last.is_running)
        self._advanced_at = last.advanced_at if last else None
        self._advanced_monotonic, self._skew = None, now - self._store.mark()
        self._pause, self._is_stopped, self._started_at = None, False, now
        self._write_in(0)

    @property
    def blocked_at(self) -> int | None:
        """The offset of the event that has failed, if any."""
        return None if self._failure is None else self._failure.offset

    def hung_attempts(self, offset: int) -> int:
        """Return an event's failed attempts, if the last one has ended only with its process."""
        failure = self._failure
        return failure.attempts if failure and failure.offset == offset and self._is_running else 0

    def paused(self, pause: Pause) -> None:
        """Confirm a pause. No call may be running, and the offset must no longer change."""
        self._pause = pause
        self._write_in(0)

    def passed(self, offset: int) -> None:
        """Forget the failure if its event is at or before `offset`."""
        if self._failure is not None and self._failure.offset <= offset:
            self._failure = None
            self._write_in(0)

    def advanced(self, offset: int) -> None:
        """Note that the consumer has finished with an event."""
        self._advanced_monotonic = self._store.mark()
        if self._failure is not None:
            self.passed(offset)
        if self._due is None:
            self._write_in(ADVANCE_S)

    def failed(
        self, offset: int, error: BaseException, *, is_running: bool = False, is_new: bool = True
    ) -> ConsumerFailure:
        """Note a failed attempt, and return the event's failure so far.

        Without `is_new`, the attempt has been noted before, while it was running.
        """
        self._is_running = is_running
        last = self._failure if self._failure and self._failure.offset == offset else None
        described = describe(error)
        self._failure = ConsumerFailure(
            offset=offset,
            attempts=last.attempts + is_new if last else 1,
            since=last.since if last else self._time_of(self._store.mark()),
            error=described.error,
            traceback=described.traceback,
            is_retry=isinstance(decisive(error), Retry),
        )
        self._write_in(0)
        return self._failure

    def stopped(self) -> None:
        """Note that the consumer has given up on the failing event."""
        self._is_stopped = True
        self._write_in(0)

    @property
    def must_write_before_handler(self) -> bool:
        """Whether to await `wait_for_write` before calling the handler.

        On SQLite, if a report commits after the handler's own transaction has read, that
        transaction can no longer write.
        """
        return (
            self._shares_file
            and not self._is_failing
            and (self._writing.locked() or self._is_due())
        )

    async def wait_for_write(self) -> None:
        """Wait until a due or running write has ended, or for `WAIT_S`."""
        try:
            async with asyncio.timeout(WAIT_S):
                while self.must_write_before_handler:
                    self._attempted.clear()
                    await self._attempted.wait()
        except TimeoutError:
            self._is_failing = True

    async def write_in_time(self) -> None:
        """Write the report whenever that is due. Runs until cancelled."""
        while True:
            await self._alarm.wait(self._due)
            if self._is_due():
                await self.write()
                self._attempted.set()

    async def write(self) -> None:
        """Write any change now. A failure is logged and retried later."""
        async with self._writing:
            lease, was_due = self._lease.id, self._due
            self._due = None
            # Without the lock, this could overwrite the report of the next holder.
            if was_due is None or lease is None or not self._lease.live:
                return
            if self._advanced_monotonic is not None:
                self._advanced_at = self._time_of(self._advanced_monotonic)
            report = Report(
                state=self._state(),
                worker=lease.owner,
                token=lease.token,
                started_at=self._started_at,
                advanced_at=self._advanced_at,
                failure=self._failure,
                pause=self._pause.id if self._pause else None,
                own_offset=self._own_saves.offset if self._failure else None,
                is_running=self._is_running if self._failure else None,
            )
            is_written = False
            try:
                await (await self._records.writer()).put_records([self._keys.report_write(report)])
                is_written = True
                self._outage.recovered()
            except AlkstoreError as error:
                self._outage(error)
            finally:
                self._is_failing = not is_written
                if not is_written:
                    self._write_in(RETRY_S)

    def _is_due(self) -> bool:
        return self._due is not None and self._due <= self._store.mark()

    def _state(self) -> Literal["running", "failing", "stopped", "paused"]:
        if self._pause is not None:
            return "paused"
        if self._failure is None:
            return "running"
        return "stopped" if self._is_stopped else "failing"

    def _write_in(self, seconds: float) -> None:
        due = self._store.mark() + seconds
        self._due = due if self._due is None else min(self._due, due)
        self._alarm.ring()

    def _time_of(self, monotonic_time: float) -> int:
        return int(monotonic_time + self._skew)
