"""An in-process implementation of `Signals` for one event loop."""

from __future__ import annotations

import asyncio
import weakref
from functools import partial
from typing import TYPE_CHECKING

from alkstore_core.spi import Fired, Signals, Subscription
from alkstore_core.support.spawning import call_on

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from alkstore_core.spi import Topic


class HubSubscription(Subscription):
    """A subscription that keeps one pending signal, and one future per waiting task."""

    def __init__(
        self, mark: int, on_close: Callable[[], None], on_loss: Callable[[], None]
    ) -> None:
        self._mark = mark
        self._on_close = on_close
        self._pending: Fired | None = None
        self._waiters: set[asyncio.Future[None]] = set()
        self._finalizer = weakref.finalize(self, on_loss)
        self._finalizer.atexit = False

    def fire(self, fired: Fired, mark: int | None) -> None:
        """Record a signal and wake the waiters.

        `mark` is the signal's sequence number, if any. A signal is ignored unless its number is
        higher than the last one.
        """
        if mark is not None:
            if mark <= self._mark:
                return
            self._mark = mark
        # A pending RECONNECTED or CLOSED must not be overwritten by a later ordinary signal.
        if self._pending is None or self._pending is Fired.SIGNALLED:
            self._pending = fired
        self._release()

    def forget_until(self, mark: int) -> None:
        """Ignore signals with a sequence number up to `mark`, including a pending signal.

        They were sent before this subscription began.
        """
        if self._mark <= mark:
            self._mark = mark
            if self._pending is Fired.SIGNALLED:
                self._pending = None

    async def wait(self) -> Fired:
        """Return the pending signal, or wait for one."""
        while self._pending is None:
            waiter = asyncio.get_running_loop().create_future()
            self._waiters.add(waiter)
            try:
                await waiter
            finally:
                self._waiters.discard(waiter)
        fired = self._pending
        if fired is not Fired.CLOSED:
            self._pending = None
        return fired

    def close(self) -> None:
        """Close the subscription permanently."""
        self._pending = Fired.CLOSED
        if self._finalizer.detach() is not None:
            self._on_close()
        self._release()

    def _release(self) -> None:
        for waiter in self._waiters:
            if not waiter.done():
                waiter.set_result(None)


class Hub(Signals):
    """Deliver in-process signals by topic. Garbage-collected subscriptions are removed."""

    def __init__(self) -> None:
        self._topics: dict[Topic, dict[int, weakref.ref[HubSubscription]]] = {}
        self._next = 0
        self._closed = False

    @property
    def topics(self) -> Iterable[Topic]:
        """The topics that have subscribers."""
        return self._topics.keys()

    async def subscribe(self, topic: Topic) -> Subscription:
        """Subscribe to a topic's future signals."""
        return self.attach(topic)

    def attach(self, topic: Topic, mark: int = 0) -> HubSubscription:
        """Subscribe to a topic, ignoring signals whose sequence number is `mark` or lower."""
        self._next += 1
        number = self._next
        loop = asyncio.get_running_loop()
        detach = partial(self._detach, topic, number)
        # The garbage collector may detach it in any thread, even after the loop has closed.
        subscription = HubSubscription(mark, detach, partial(call_on, loop, detach))
        if self._closed:
            subscription.close()
        else:
            self._topics.setdefault(topic, {})[number] = weakref.ref(subscription)
            self.changed()
        return subscription

    def fire(self, topic: Topic, mark: int | None = None) -> None:
        """Wake a topic's subscriptions."""
        members = self._topics.get(topic)
        if members is None:
            return
        for reference in tuple(members.values()):
            subscription = reference()
            if subscription is not None:
                subscription.fire(Fired.SIGNALLED, mark)

    def fire_all(self, fired: Fired) -> None:
        """Wake the subscriptions of all topics."""
        for subscription in self._all():
            subscription.fire(fired, None)

    def close(self) -> None:
        """Close all current and future subscriptions."""
        self._closed = True
        self.close_open()

    def close_open(self) -> None:
        """Close the current subscriptions, but accept new ones."""
        for subscription in self._all():
            subscription.close()

    def changed(self) -> None:
        """React to a change in the set of topics. Override it to watch an external source."""

    def dropped(self, topic: Topic) -> None:
        """React to the end of a topic's last subscription, without going through all topics."""

    def _all(self) -> list[HubSubscription]:
        references = [r for topic in self._topics.values() for r in topic.values()]
        return [s for r in references if (s := r()) is not None]

    def _detach(self, topic: Topic, number: int) -> None:
        members = self._topics.get(topic)
        if members is not None and members.pop(number, None) is not None and not members:
            del self._topics[topic]
            self.dropped(topic)
            self.changed()
