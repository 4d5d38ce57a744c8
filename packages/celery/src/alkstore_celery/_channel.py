"""The part of the kombu channel that receives messages."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import itertools
import os
from collections import deque
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from alkstore_celery import _revokes as revokes
from alkstore_celery._background import Background, log
from alkstore_celery._calls import note_retry_error
from alkstore_celery._database import UnavailableError
from alkstore_celery._feeder import Feeder
from alkstore_celery._leases import Outcome
from alkstore_celery._messages import task_id_of
from alkstore_celery._publishing import PublishingChannel
from alkstore_celery._redaction import note_unredacted
from alkstore_core import Closed

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_celery._broadcasts import Subscription
    from alkstore_celery._feeder import Delivery, Worker
    from alkstore_celery._leases import Lease
    from alkstore_celery._messages import Message

CLOSE_S: Final = 10.0
"""How long closing waits for the database to accept the last acknowledgements."""


class _Consumer(NamedTuple):
    queue: str
    no_ack: bool
    callback: Callable[[Any], object]


def _log_not_run(lease: Lease) -> None:
    job = lease.handle.job
    log.warning("not running job %d of queue %r: its claim has ended", job.id, job.queue)


class Channel(PublishingChannel):
    """Hands the messages that the background tasks have fetched to kombu's consumers.

    During a database outage, the background tasks retry until it is over. Celery therefore never
    sees a lost connection, and keeps the tasks that it is running or has prefetched.
    """

    do_restore = False  # `close` returns the unacknowledged messages.

    def __init__(self, connection: Any, **kwargs: Any) -> None:
        super().__init__(connection, **kwargs)
        self.worker: Worker | None = None
        self._running: tuple[Background, Feeder] | None = None
        self._followed: dict[Subscription, str] = {}
        self._consumers_by_tag: dict[str, _Consumer] = {}
        self._leases: dict[int, Lease] = {}
        self._taken: deque[Callable[[], None]] = deque()
        self._tags = itertools.count(1)

    def basic_publish(self, message: Message, exchange: str, routing_key: str, **kw: Any) -> None:
        """Send a message. If it revokes tasks, first store that for workers that start later."""
        is_command = exchange and exchange.endswith(".pidbox") and not exchange.startswith("reply.")
        prefix = f"{self.options.global_keyprefix}{exchange}"
        if is_command and (keys := revokes.revoked_by(message, prefix)):
            revokes.store_revokes(self.database, keys)
        note_retry_error(message)
        note_unredacted(message)
        super().basic_publish(message, exchange, routing_key, **kw)

    def basic_consume(
        self, queue: str, no_ack: bool, callback: Callable[..., Any], consumer_tag: str, **_: Any
    ) -> None:
        """Start fetching a queue's messages."""
        background, feeder = self._start()
        feeder.worker = self.worker
        subscriptions = list(self.subscriptions.get(queue, {}).values())

        async def start() -> None:
            for each in subscriptions:
                background.start(each, functools.partial(each.follow, background))
            if not queue.endswith(".pidbox") and not (subscriptions and no_ack):
                await feeder.add(queue)

        background.call(start)
        self._followed |= dict.fromkeys(subscriptions, queue)
        self._consumers_by_tag[consumer_tag] = _Consumer(queue, no_ack, callback)
        background.wake()

    def basic_cancel(self, consumer_tag: str) -> None:
        """Stop fetching for a consumer. Delivered messages can still be acknowledged."""
        if (consumer := self._consumers_by_tag.pop(consumer_tag, None)) is None:
            return
        if self._consumer_of(queue := consumer.queue) or not (running := self._own()):
            return
        with contextlib.suppress(Closed):
            for subscription in [each for each, name in self._followed.items() if name == queue]:
                del self._followed[subscription]
                running[0].call(running[0].stop, subscription)
            running[0].call(running[1].remove, queue)

    def basic_get(self, queue: str, no_ack: bool = False, **_: Any) -> Any:
        """Return a queue's next message, or `None`."""
        for subscription in self.subscriptions.get(queue, {}).values():
            if not subscription.ready and subscription not in self._followed:
                self.database.call(subscription.read)
            if subscription.ready:
                return self.Message(subscription.ready.popleft(), channel=self)
        feeder = self._start()[1]
        delivery = self.database.call(lambda _: feeder.get(queue))
        return delivery and self._message(delivery, no_ack=no_ack)

    def basic_qos(self, *args: Any, **kwargs: Any) -> None:
        """Limit the number of unacknowledged messages."""
        super().basic_qos(*args, **kwargs)
        if running := self._own():
            running[1].prefetch = self.qos.prefetch_count
            self.refill()

    def basic_ack(self, delivery_tag: Any, multiple: bool = False) -> None:
        """Delete a message, or with `multiple` every message up to and including this tag."""
        tags = [delivery_tag]
        if multiple and delivery_tag in self._leases:
            tags = [tag for tag in list(self._leases) if tag <= delivery_tag]
        for tag in tags:
            self._settle(tag, Outcome.ACK)

    def basic_reject(self, delivery_tag: Any, requeue: bool = False) -> None:
        """Dead-letter a message, or requeue it with a delay.

        A requeue counts toward `max_deliveries`, unless the worker is shutting down.
        """
        outcome = Outcome.RELEASE if self.worker and self.worker.is_stopping else Outcome.REQUEUE
        self._settle(delivery_tag, outcome if requeue else Outcome.REJECT)

    def basic_recover(self, requeue: bool = False) -> None:
        """Return the unacknowledged messages to their queues."""
        if not requeue:
            super().basic_recover(requeue)
        for tag in list(self._leases):
            self._settle(tag, Outcome.RELEASE)

    def holds(self, delivery_tag: Any) -> bool:
        """Return whether a delivered message has yet to be acknowledged or rejected."""
        return delivery_tag in self._leases

    def take(self, delivery_tag: Any) -> bool:
        """Acknowledge a message, wait for the commit, and return whether its task may run here."""
        if (lease := self._leases.pop(delivery_tag, None)) is None:
            return True  # A broadcast, or a message that needs no acknowledgement.
        if (running := self._own()) and running[0].call(running[1].leases.take, lease):
            return True
        _log_not_run(lease)
        return False

    def take_later(self, delivery_tag: Any, then: Callable[[bool], None]) -> None:
        """Like `take`, but return at once. The consumer's thread passes the result to `then`."""
        if delivery_tag not in self._leases or not (running := self._own()):
            then(self.take(delivery_tag))
            return
        (background, feeder), lease = running, self._leases.pop(delivery_tag)

        async def take() -> None:
            if not (is_ours := await feeder.leases.take(lease)):
                _log_not_run(lease)
            self._taken.append(functools.partial(then, is_ours))
            background.wake()

        background.loop.call_soon_threadsafe(background.start_once, take)

    def stored_queues(self) -> list[str]:
        """Return the stored names of the queues that this channel claims from."""
        return running[1].stored_queues() if (running := self._own()) else []

    def refill(self) -> None:
        """Check whether there is room to claim more messages."""
        if running := self._own():
            running[1].changed.set()

    def deliver_one(self) -> bool:
        """Pass one fetched message to its consumer. Return false if there is none."""
        if not (running := self._own()):
            return False
        background, feeder = running
        if self._taken:
            self._taken.popleft()()
            return True
        if background.failure is not None:
            raise UnavailableError(f"cannot receive: {background.failure}") from background.failure
        for subscription, queue in self._followed.items():
            if subscription.ready and (consumer := self._consumer_of(queue)):
                consumer.callback(self.Message(subscription.ready.popleft(), channel=self))
                return True
        if feeder.dead and self.worker:
            self.worker.report(*feeder.dead.popleft())
            return True
        if feeder.revoked and self.worker:
            self.worker.discard(task_id_of(feeder.revoked.popleft().message))
            return True
        return self._deliver_claimed(feeder)

    def _deliver_claimed(self, feeder: Feeder) -> bool:
        while feeder.ready:
            delivery = feeder.ready.popleft()
            if not feeder.prefetch:
                feeder.changed.set()
            if delivery.lease.outcome is None and (consumer := self._consumer_of(delivery.queue)):
                message = self._message(delivery, no_ack=consumer.no_ack)
                if self.worker and "revoke" in delivery.lease.votes:
                    with self.worker.revoking(task_id_of(delivery.lease.message)):
                        consumer.callback(message)
                else:
                    consumer.callback(message)
                return True
        return False

    def close(self) -> None:
        """Save the acknowledgements, and return the other messages to their queues."""
        for tag in list(self._consumers_by_tag):
            self.basic_cancel(tag)
        super().close()
        running, self._running = self._own(), None
        if running is None:
            return
        background, feeder = running

        async def finish() -> None:
            async with asyncio.timeout(CLOSE_S):
                await background.stop()
                await feeder.leases.close()

        try:
            background.call(finish)
        except (TimeoutError, Closed):
            log.warning("the database is unavailable; unsaved messages will be delivered again")

    def _consumer_of(self, queue: str) -> _Consumer | None:
        """Return a queue's newest consumer, which gets all its messages."""
        consumers = reversed(list(self._consumers_by_tag.values()))
        return next((each for each in consumers if each.queue == queue), None)

    def _message(self, delivery: Delivery, *, no_ack: bool) -> Any:
        tag = delivery.lease.message["properties"]["delivery_tag"] = next(self._tags)
        self._leases[tag] = delivery.lease
        if no_ack:
            self._settle(tag, Outcome.ACK)
        message = self.Message(delivery.lease.message, channel=self)
        if self.worker:
            self.worker.received(message, delivery.lease)
        return message

    def _settle(self, tag: Any, outcome: Outcome) -> None:
        if (lease := self._leases.pop(tag, None)) and (running := self._own()):
            running[1].leases.settle(lease, outcome)

    def _own(self) -> tuple[Background, Feeder] | None:
        """Return this channel's background workers, or `None` if this process has started none.

        A forked child inherits its parent's objects but must not use them, so it gets `None`.
        """
        running = self._running
        return running if running and running[0].pid == os.getpid() else None

    def _start(self) -> tuple[Background, Feeder]:
        if (running := self._own()) is None:
            background = Background(self.database.store(), self.connection.waker().wake)
            running = self._running = (background, Feeder(background, self.options))
            running[1].prefetch = self.qos.prefetch_count
        return running
