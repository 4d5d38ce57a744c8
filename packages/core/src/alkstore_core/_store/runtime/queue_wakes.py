"""Wake queue receivers on commits and when jobs come due."""

from __future__ import annotations

import asyncio
import logging
import math
from collections import Counter
from typing import TYPE_CHECKING, Final, Protocol

from alkstore_core.errors import AlkstoreError, Closed
from alkstore_core.hub import Hub
from alkstore_core.spi import Fired, Topic
from alkstore_core.support.logs import event
from alkstore_core.support.outages import OutageLog, Outages
from alkstore_core.support.spawning import set_done, start_task

if TYPE_CHECKING:
    from collections.abc import Callable, Collection

    from alkstore_core.spi import Engine, Session, Subscription


_log = logging.getLogger("alkstore_core")

ASK_AGAIN: Final = 1.0
"""Seconds between checks for due jobs. We must poll: nothing notifies us when a claim expires."""

ASK_AT_MOST: Final = 0.02
"""The minimum seconds between checks. Due times are whole seconds, so this delay is harmless."""

ASK_SUSTAINED: Final = 0.25
ASK_BURST: Final = 8
"""Limits the checks for due jobs that notifications trigger.

This many may run in a row, and after that only one per `ASK_SUSTAINED` seconds.
"""

ASK_COST: Final = 10
"""A check for due jobs delays later notification-triggered checks by this many times its duration.

This limits the load when checks are slow, as they are while the database keeps an old snapshot.
"""


class _Runtime(Protocol):
    engine: Engine
    outages: Outages

    def session(self) -> Session: ...
    def monotonic(self) -> float: ...
    async def subscribe(self, topic: Topic) -> Subscription: ...
    async def sleep_since(self, start: float, seconds: int) -> None: ...


class QueueWakes(Hub):
    """Wakes a store's queue receivers on the engine's signals and when jobs come due.

    One task per queue forwards the signals, and one timer task checks when the next job is due.
    These tasks run only while there are receivers. The timer pauses while all receivers are on
    standby, which means that another worker watches their queues.
    """

    def __init__(self, runtime: _Runtime) -> None:
        super().__init__()
        self._runtime = runtime
        self._forwarders: dict[Topic, asyncio.Task[None]] = {}
        self._timer: asyncio.Task[None] | None = None
        self._nudge: asyncio.Future[None] | None = None
        self._nudged = False
        self._standing_by: dict[Callable[[], None], Collection[str]] = {}
        self._check_owed = False
        self.on_duty_at: float = -math.inf
        """The monotonic time at which a worker of this store last went from standby to duty."""

    def stand_by(self, stand_up: Callable[[], None], queues: Collection[str]) -> None:
        """Put a worker on standby for `queues`: another worker checks them for due jobs.

        Pass no queues to end the standby. The callback `stand_up` identifies the worker. It is
        called if this store runs a check anyway and finds a due job in one of the queues.
        """
        if queues:
            self._standing_by[stand_up] = queues
        elif self._standing_by.pop(stand_up, None):
            self._ask_now()

    def check_once(self) -> None:
        """Request one more check for due jobs, even if another worker now does the polling."""
        self._check_owed, self.on_duty_at = True, self._runtime.monotonic()

    def is_on_standby(self) -> bool:
        """Return whether all receivers belong to workers on standby.

        If so, this store need not poll: notifications are known to work, and another worker does
        the periodic checks.
        """
        if not self._standing_by:
            return False
        counts = Counter(name for queues in self._standing_by.values() for name in queues)
        return all(len(each) <= counts[topic.name] for topic, each in self._topics.items())

    async def attach_queue(self, name: str) -> Subscription:
        """Subscribe to a queue, to be woken when jobs are committed to it or become due."""
        topic = Topic("queue", name)
        subscription = self.attach(topic)
        try:
            if topic not in self._forwarders:
                source = await self._runtime.subscribe(topic)
                self._forward(topic, source)
        except BaseException:
            subscription.close()
            raise
        self._ask_now()
        return subscription

    def announce(self, topic: Topic, fired: Fired) -> None:
        """Pass a signal on to one queue's receivers."""
        for reference in tuple(self._topics.get(topic, {}).values()):
            subscription = reference()
            if subscription is None:
                continue
            if fired is Fired.CLOSED:
                subscription.close()
            else:
                subscription.fire(fired, None)

    def dropped(self, topic: Topic) -> None:
        """Cancel the tasks that no receiver needs any more."""
        if topic in self._forwarders:
            self._forwarders.pop(topic).cancel()
        if not self._forwarders and self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def _forward(self, topic: Topic, source: Subscription) -> None:
        # Close `source` if it is no longer needed. While the caller was subscribing, another
        # receiver may have started forwarding this topic, or all of its receivers may have closed.
        if topic in self._forwarders or topic not in self._topics:
            source.close()
            return
        forwarder = self._forwarders[topic] = start_task(self._run_forwarder(topic, source))

        def forwarded(_: asyncio.Task[None]) -> None:
            source.close()
            if self._forwarders.get(topic) is forwarder:
                # The forwarder was cancelled from outside, or its source closed. Close the topic's
                # receivers. The next receiver to subscribe starts a new forwarder.
                del self._forwarders[topic]
                self.announce(topic, Fired.CLOSED)

        forwarder.add_done_callback(forwarded)
        if self._timer is None:
            self._begin_timer()

    async def _run_forwarder(self, topic: Topic, source: Subscription) -> None:
        while (fired := await source.wait()) is not Fired.CLOSED:
            self.announce(topic, fired)
            self._ask_now()

    def _begin_timer(self) -> None:
        timer = self._timer = start_task(self._run_timer())

        def ended(_: asyncio.Task[None]) -> None:
            if self._timer is timer:
                # The timer stopped unexpectedly, so close the receivers of every queue.
                self._timer = None
                for topic in tuple(self._forwarders):
                    self.announce(topic, Fired.CLOSED)

        timer.add_done_callback(ended)

    def _ask_now(self) -> None:
        self._nudged = True
        if self._nudge is not None:
            set_done(self._nudge)

    def _can_rest(self) -> bool:
        return not self._check_owed and self.is_on_standby()

    async def _run_timer(self) -> None:
        loop = asyncio.get_running_loop()
        allowed, text = -math.inf, "cannot check for due jobs, trying again: %s"
        outage = OutageLog(self._runtime.outages, _log, event("wakes.refused"), text)
        while True:
            while self._can_rest():
                self._nudged = False
                await self._pause(0, None)
                # We may have to poll again, because the standby may have ended. Pause first, so
                # that our query does not delay the first claim of the worker that has become
                # active.
                await asyncio.sleep(ASK_AT_MOST)
            asked, start = loop.time(), self._runtime.monotonic()
            allowed = min(max(allowed, asked - ASK_BURST * ASK_SUSTAINED), asked) + ASK_SUSTAINED
            self._nudged = self._check_owed = False
            pause: int | None = None
            try:
                pause = await self._ask()
                outage.recovered()
            except Closed:
                return
            except AlkstoreError as error:
                outage(error)
            allowed += min(ASK_COST * (loop.time() - asked), ASK_BURST * ASK_SUSTAINED)
            await self._pause(start, pause)
            # After a notification, the receivers are claiming jobs. Delay the next check for due
            # jobs, so that it does not compete with them.
            awaited = ASK_AT_MOST if self._nudged else asked + ASK_AT_MOST - loop.time()
            # Rate-limit the checks that notifications trigger, unless a job is due in one second or
            # a test has injected a clock.
            if self._nudged and pause != 1 and self._runtime.engine.clock is None:
                awaited = max(awaited, allowed - loop.time())
            await asyncio.sleep(awaited)

    async def _ask(self) -> int | None:
        """Wake the receivers of queues that have due jobs.

        Return the seconds until the next job becomes due, or `None` if none is waiting.
        """
        due = await self._runtime.session().next_due([topic.name for topic in self._topics])
        for name, seconds in due.items():
            if seconds <= 0:
                for stand_up in [each for each, of in self._standing_by.items() if name in of]:
                    stand_up()
                self.announce(Topic("queue", name), Fired.SIGNALLED)
        return min((seconds for seconds in due.values() if seconds > 0), default=None)

    async def _pause(self, start: float, seconds: int | None) -> None:
        """Wait until the next job is due or a notification arrives, at most `ASK_AGAIN` seconds."""
        if self._nudged:
            return
        loop = asyncio.get_running_loop()
        nudge = self._nudge = loop.create_future()
        alarm = loop.call_later(ASK_AGAIN, set_done, nudge)
        sleeper = None
        if seconds is not None:
            sleeper = start_task(self._runtime.sleep_since(start, seconds))
            sleeper.add_done_callback(lambda _: set_done(nudge))
        try:
            await nudge
        finally:
            self._nudge = None
            alarm.cancel()
            if sleeper is not None:
                sleeper.cancel()
