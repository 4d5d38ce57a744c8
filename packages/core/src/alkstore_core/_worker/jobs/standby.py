"""Let one of many idle workers respond to new-job notifications, while the others stand by.

The worker on duty claims at once and then reports to the others. They defer each notification (a
*wake*) for a short time, and drop it when they hear that the queues are empty. Without such a
report, whatever the reason, they claim as if they were alone. See
`docs/internals/decisions/021-idle-workers-take-turns.md`.
"""

from __future__ import annotations

import asyncio
import contextlib
import math
from typing import TYPE_CHECKING, Final

from alkstore_core._state.keys import digest
from alkstore_core._store.process.timers import Retrier
from alkstore_core._worker.jobs.rotation import HELLO_S, Kind, Message, Rotation
from alkstore_core.errors import Closed
from alkstore_core.support.capabilities import PeerSignals

if TYPE_CHECKING:
    from alkstore_core._store.process.timers import Alarm
    from alkstore_core._store.runtime.lifecycle import Runtime
    from alkstore_core._worker.jobs.intake import Intake
    from alkstore_core._worker.state import Route

BUSY_S: Final = 0.01
"""Seconds that the worker on duty runs jobs before it asks another worker to claim new ones."""

BUSY_ROUNDS: Final = 4
"""After this many rounds of claiming, a worker sends the others its status even if still busy."""

HEARTBEAT_S: Final = 0.5
"""The most seconds between two status reports from the worker on duty to those on standby."""

SILENCE_S: Final = 1.0
"""Seconds without a message from the worker on duty after which a standby worker takes over.

Standby workers do not poll the queues, so they rely on this timeout.
"""

WELCOME_S: Final = 1.0
"""The fewest seconds between a worker's `HELLO` messages, by which it announces itself.

Workers that start together then get one reply from it, instead of one each.
"""

MAX_QUEUES: Final = 30_000
"""Workers with more queues than this never go on standby.

Their status messages have one bit per queue, and must fit in a database notification.
"""


class Standby:
    """Delays a worker's response to new-job notifications while another worker is on duty.

    Args:
        runtime: The worker's store. If its engine cannot pass messages between workers, this
            worker always responds at once.
        intake: Claims from the queues that this object passes to it.
        kind: Only workers of the same kind and with the same queues take turns.
        alarm: Wakes the worker's loop, which then calls `step`.

    """

    def __init__(self, runtime: Runtime, intake: Intake, kind: str, alarm: Alarm) -> None:
        self._runtime = runtime
        self._intake = intake
        self._kind = kind
        self._alarm = alarm
        self._rotation = Rotation()
        self._signals: PeerSignals | None = None
        self._group = ""
        self._queues: list[str] = []
        self._hello_due = asyncio.Event()
        self._deferred: set[str] = set()
        """The queues with a new-job notification that no worker is yet known to have handled."""
        self._deferred_at = self._reported_at = 0.0
        self._timer: asyncio.TimerHandle | None = None
        self._rounds: int | None = None
        """How many rounds of claiming have passed since this worker's status message became due.

        `None` if it has no status to send to the other workers.
        """
        self._busy_timer: asyncio.TimerHandle | None = None
        self._overdue = False
        self._in_flight = False
        """Whether this worker has sent a status message and not yet received its own copy.

        The message travels with the job notifications, so those may be delayed too. Meanwhile the
        worker sends no new status: saying "the queues are empty" would make the other workers drop
        notifications of jobs that this worker has not heard of yet.
        """

    async def run(self) -> None:
        """Take turns with these queues' other workers to respond to new jobs, until cancelled."""
        # Do not log an outage. It also breaks the subscriptions to new jobs, and `Wakes` logs that.
        signals, retrier = self._runtime.engine.signals, Retrier()
        with contextlib.suppress(Closed):
            while isinstance(signals, PeerSignals) and len(self._intake.routes) <= MAX_QUEUES:
                async with retrier:
                    await self._take_part(signals)

    def routes_changed(self) -> None:
        """Leave the current group of workers after a queue was added, so as to join another.

        Only workers that serve exactly the same queues take turns responding to new jobs.
        """
        if self._signals is not None:
            self._signals.leave(self)
        self._hello_due.set()
        self._stand_up()

    def wake(self, route: Route) -> None:
        """Claim from a queue that was notified of new jobs, unless this worker is on standby.

        On standby, do nothing: `on_notification` has already recorded the queue, in case no other
        worker claims from it.
        """
        if not self._rotation.rank:
            self._deferred.discard(route.queue)
            self._intake.poll(route)
            self._owe()

    def step(self, *, waiting: bool, running: bool) -> None:
        """Tell the other workers whether this one is idle or busy, if such a report is due.

        The loop calls this before each round of claiming, and with `waiting` before it goes idle.
        """
        if self._rounds is None:
            return
        self._rounds += not waiting
        if self._in_flight or not (waiting or self._rounds > BUSY_ROUNDS):
            return
        rotation, has_backlog = self._rotation, self._intake.has_backlog()
        if not rotation.is_crowded:
            self._rounds = None
        elif rotation.rank is None and has_backlog:
            # This worker is only helping with a backlog, so no other worker expects its status.
            pass
        elif not (has_backlog or running):
            self._report(Kind.STAY)
        elif self._overdue or not self._rounds:
            self._report(Kind.PASS)
        elif self._busy_timer is None:
            self._busy_timer = asyncio.get_running_loop().call_later(BUSY_S, self._become_overdue)

    def on_notification(self, queue: str) -> None:
        """Remember a notification until this worker or another has claimed from the queue."""
        if queue in self._intake.routes:
            is_first = not self._deferred
            self._deferred.add(queue)
            if is_first and self._rotation.rank:
                self._deferred_at = asyncio.get_running_loop().time()
                self._set_timer()

    def on_message(self, message: str) -> None:
        """Handle a worker's message, which may change which worker responds to new jobs first.

        If another worker reports that the queues are empty, drop the job notifications that this
        worker has postponed.
        """
        if (heard := Message.parse(message)) is None:
            return
        rotation, now = self._rotation, asyncio.get_running_loop().time()
        was_standing_by, is_own = bool(rotation.rank), heard.sender == rotation.token
        if heard.kind is Kind.HELLO:
            if not is_own and heard.sender not in rotation.others:
                self._hello_due.set()
        elif not (was_standing_by and self._deferred):
            self._deferred_at = now
        rotation.hear(heard, now)
        if heard.kind in {Kind.STAY, Kind.PASS}:
            self._reported_at, self._in_flight = now, False
            self._on_report(heard.backlog, is_own=is_own)
        if not rotation.rank:
            self._release()
        if rotation.rank is None:
            self._owe()
        if was_standing_by != bool(rotation.rank):
            self._tell_store()
        self._set_timer()
        if self._rounds is not None:
            self._alarm.ring()

    def _tell_store(self) -> None:
        wakes, rank = self._runtime.queue_wakes, self._rotation.rank
        wakes.stand_by(self._stand_up, self._queues if rank else ())
        if rank == 0:
            wakes.check_once()

    def _on_report(self, backlog: int, *, is_own: bool) -> None:
        if backlog:
            self._deferred.update(queue for n, queue in enumerate(self._queues) if backlog >> n & 1)
        elif is_own:
            # Our own "queues are empty" report makes the other workers drop their job
            # notifications, including those that arrived after we sent it. This worker must
            # therefore poll those queues.
            self._release()
            return
        else:
            self._deferred.clear()
        if self._rotation.rank:
            self._cancel_report()

    async def _take_part(self, signals: PeerSignals) -> None:
        self._queues = sorted(self._intake.routes)
        self._group = digest(repr((self._kind, self._queues)))
        try:
            await signals.join(self._group, self, self._runtime.queue_wakes.is_on_standby)
            self._signals = signals
            while len(self._queues) == len(self._intake.routes):
                self._hello_due.clear()
                self._rotation.forget_silent(asyncio.get_running_loop().time())
                self._in_flight = False
                self._send(Kind.HELLO)
                with contextlib.suppress(TimeoutError):
                    async with asyncio.timeout(HELLO_S):
                        await self._hello_due.wait()
                await asyncio.sleep(WELCOME_S)
        finally:
            signals.leave(self)
            if self._rotation.is_crowded or self._rotation.rank is not None:
                self._send(Kind.LEAVE)
            self._signals, self._rotation = None, Rotation()
            self._stand_up()
            self._cancel_report()

    def _send(self, kind: Kind, backlog: int = 0) -> None:
        if self._signals is not None:
            self._signals.send(self._group, str(Message(kind, self._rotation.token, backlog)))

    def _report(self, kind: Kind) -> None:
        routes = map(self._intake.routes.__getitem__, self._queues)
        self._send(kind, sum(1 << n for n, each in enumerate(routes) if each in each.group.ready))
        self._in_flight = True
        self._cancel_report()

    def _owe(self) -> None:
        if self._rounds is None and self._rotation.is_crowded:
            self._rounds = 0
            self._alarm.ring()

    def _cancel_report(self) -> None:
        if self._busy_timer is not None:
            self._busy_timer.cancel()
        self._rounds, self._busy_timer, self._overdue = None, None, False

    def _become_overdue(self) -> None:
        self._overdue = True
        self._alarm.ring()

    def _release(self) -> None:
        while self._deferred:
            self._intake.poll(self._intake.routes[self._deferred.pop()])
            self._owe()

    def _stand_up(self) -> None:
        """Leave standby: respond to every job notification until a worker sends its status."""
        self._rotation.rank = None
        self._tell_store()
        self._set_timer()
        self._release()
        self._owe()

    def _set_timer(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
        loop, rotation = asyncio.get_running_loop(), self._rotation
        if rotation.rank:
            since = min(
                self._deferred_at if self._deferred else math.inf, self._reported_at + SILENCE_S
            )
            self._timer = loop.call_at(since + rotation.delay, self._stand_up)
        elif rotation.rank == 0:
            self._timer = loop.call_at(self._reported_at + HEARTBEAT_S, self._owe)
