"""End the waits of some branches on time while other branches keep the job running."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import math
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._state.flows.rechecks import CHECK_S
from alkstore_core._state.flows.resuming import unfinished
from alkstore_core._store.job_records import layout
from alkstore_core._store.joined import JoinedStore
from alkstore_core._tasks.stores import stores
from alkstore_core.errors import AlkstoreError
from alkstore_core.spi import Fired
from alkstore_core.support.spawning import start_task

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Coroutine, Iterable, Sequence

    from alkstore_core._store.records import Records
    from alkstore_core._workflows.engine.checkpoint import Checkpoint
    from alkstore_core._workflows.engine.run_state import RunState

PAUSE_S: Final = 0.02
"""Real seconds to pause after a notification, because all running workflows share one channel."""


class LiveWaits:
    """Watches one run's waits. Once armed, it calls `notify` whenever a wait may have ended."""

    def __init__(self, workflow: RunState, notify: Callable[[], None]) -> None:
        self._workflow = workflow
        self._notify = notify
        self._store = workflow.context.store
        self._loop = asyncio.get_running_loop()
        self._due = self._armed_for = math.inf
        self._woke_at = -math.inf
        self._has_events = self._is_notified = False
        self._timer: asyncio.Task[None] | None = None
        self._listener: asyncio.Task[None] | None = None
        self._hints: dict[str, int] = {}

    def add(self, point: Checkpoint) -> None:
        """Note that a checkpoint has begun to wait."""
        self._expect(point)
        if any(point.wait[1:]) and self._listener is not None:
            self._is_notified = True  # Its notification may have arrived before the wait began.

    def arm(self) -> None:
        """Set the timer, and listen for signals and children if a checkpoint waits for them."""
        if self._due != self._armed_for:
            self._armed_for = self._due
            if self._timer is not None:
                self._timer.cancel()
            self._timer = self._start(self._sleep) if self._due < math.inf else None
        if self._has_events and self._listener is None and not isinstance(self._store, JoinedStore):
            self._listener = self._start(self._listen)

    def close(self) -> None:
        """Cancel the timer and the listener that `arm` started."""
        for task in filter(None, (self._timer, self._listener)):
            task.cancel()
        self._timer, self._listener, self._armed_for = None, None, math.inf

    def is_due(self) -> bool:
        """Return whether a wait may have ended since the last call of `ended`."""
        return self._is_notified or self._store.mark() >= self._due

    async def ended(self, points: Sequence[Checkpoint]) -> list[Checkpoint]:
        """Return the checkpoints in `points` whose wait is over."""
        workflow = self._workflow
        self._due, self._has_events, self._is_notified = math.inf, False, False
        self._armed_for = math.nan
        if self._listener is not None and self._listener.done():
            self._listener = None
        signals = list({p.key("signal"): None for p in points if p.wait[1] and not p.messages})
        topics, filled = [each.messages for each in points if each.messages], set[str]()
        counts = dict(each.wait[2] for each in points if each.wait[2])

        async def read(records: Records) -> Collection[str]:
            workflow.remember([each async for each in records.get_many(signals)])
            filled.update(await records.filled_prefixes(topics))
            if counts:
                workflow.checked_at = await records.store.now()
            return await unfinished(records, counts, workflow.checked_at, self._hints)

        # Read the clock first, so that a deadline cannot beat a signal that this read has missed.
        now, ended = self._store.mark(), []
        running = await points[0].on_store(read) if signals or counts or topics else ()
        for point in points:
            _, signal, children = point.wait
            has_come = point.has("signal") if signal else children and children[0] not in running
            if point.messages:
                has_come = point.messages in filled
            if has_come or point.wakes_at <= now:
                ended.append(point)
            else:
                self._expect(point)
        if ended:
            self._woke_at = now
            await ended[0].flush()
        return ended

    def count_as_ended(self) -> None:
        """Note that a checkpoint has not had to wait, because its message was already there."""
        self._woke_at = self._store.mark()

    def extend_timeout(self, busy_since: Iterable[float]) -> None:
        """Restart the task's timeout from the end of the last wait, as a new run would.

        Work that began before then gets no extra time: if a time in `busy_since` is earlier, the
        timeout counts from the earliest one.
        """
        run = self._workflow.run
        if run.timeout and not run.cause and run.ends_at < self._woke_at + run.timeout:
            run.ends_at = max(run.ends_at, min([self._woke_at, *busy_since]) + run.timeout)
            run.postponed = run.ends_at - run.timeout - run.began_at

    def _expect(self, point: Checkpoint) -> None:
        self._due = min(self._due, point.wakes_at)
        if any(point.wait[1:]):
            # Poll as well, because an expiring child sends no notification.
            self._due, self._has_events = min(self._due, self._store.mark() + CHECK_S), True

    def _start(self, work: Callable[[Records], Coroutine[Any, Any, None]]) -> asyncio.Task[None]:
        async def run() -> None:
            store = self._store.original if isinstance(self._store, JoinedStore) else self._store
            with contextlib.suppress(AlkstoreError):  # The next periodic read reports the error.
                await stores.call(store, work)

        # The empty context keeps the task from being tracked as a branch.
        return contextvars.Context().run(start_task, run())

    async def _sleep(self, records: Records) -> None:
        await records.store.sleep_until(min(self._due, self._store.mark() + layout.FOREVER_S))
        self._loop.call_soon_threadsafe(self._ring)

    async def _listen(self, records: Records) -> None:
        async with records.listen(layout.RUNNING_CHANNEL) as wakes:
            fired = Fired.SIGNALLED
            while fired is not Fired.CLOSED:
                self._loop.call_soon_threadsafe(self._ring)
                await asyncio.sleep(PAUSE_S if self._workflow.host.has_real_clock else 0)
                fired = await wakes.wait()

    def _ring(self) -> None:
        self._is_notified = True
        self._notify()
