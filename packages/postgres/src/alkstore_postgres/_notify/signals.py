"""Wake subscribers after commits.

This store's own commits wake them directly. All commits also wake them through NOTIFY or polling.
"""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING, Any

from alkstore_core.errors import Closed, DatabaseError, NotSupported
from alkstore_core.hub import Hub
from alkstore_core.spi import Fired, Topic
from alkstore_core.support.capabilities import MayPoll, PeerSignals
from alkstore_core.support.names import RESERVED_PREFIX
from alkstore_core.support.outages import Outages
from alkstore_postgres._notify.channels import channel_of
from alkstore_postgres._notify.cooldown import Cooldown
from alkstore_postgres._notify.listener import NO_CHANNELS, Listener, StarvedError
from alkstore_postgres._notify.polling import DEFAULT_INTERVAL, Poller, can_poll

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Sequence

    import asyncpg

    from alkstore_core.hub import HubSubscription
    from alkstore_core.spi import Subscription
    from alkstore_core.support.capabilities import Peer
    from alkstore_postgres._notify.catch_up import CatchUp
    from alkstore_postgres._notify.polling import Seen
    from alkstore_postgres._notify.probe import Borrow


class PostgresSignals(Hub, PeerSignals, MayPoll):
    """A hub that also receives wakes from the database.

    This store's own commits may wake a subscriber twice: directly and through NOTIFY. After a
    reconnection every subscriber is woken, because notifications may have been missed. `catch_up`
    finds queue and stream writes whose notification was never sent. While the listener is failing,
    the poller wakes subscribers instead, except those of the application's channels.
    """

    def __init__(
        self,
        schema: str,
        connect: Callable[[], Awaitable[asyncpg.Connection]],
        borrow: Borrow,
        read: Callable[[Sequence[Topic], str | None], Awaitable[Seen]],
        *,
        describe: str,
        describe_listener: str | None = None,
        outages: Outages | None = None,
        poll_interval: float | None = None,
        catch_up: CatchUp | None = None,
        notify: Callable[[str, str], None] | None = None,
        is_starved: Callable[[], bool] = bool,
        **options: Any,
    ) -> None:
        """Configure the listener, which connects with the first subscription.

        `borrow` lends a pooled connection, `read` runs a poll, and `notify` sends a payload on a
        channel in the background. With `poll_interval`, the store only polls. `is_starved` returns
        whether calls are blocked because a full server refuses the pool another connection.
        """
        super().__init__()
        self._schema = schema
        self._catch_up = catch_up
        self._notify = notify
        self._is_starved = is_starved
        self._peers: dict[Peer, tuple[Topic, Subscription]] = {}
        self._on_standby: Callable[[], bool] = bool
        self._by_channel: dict[str, Topic] = {}
        self._listens = poll_interval is None
        interval = poll_interval or DEFAULT_INTERVAL
        outages = outages or Outages()
        self._poller = Poller(self, read, interval, outages, self._on_back)
        self.cooldown = Cooldown(self)
        self._listener = Listener(
            connect,
            borrow,
            lambda: self._by_channel,
            self._on_notified,
            self._on_trust_changed,
            self._poll,
            outages=outages,
            describe=describe_listener or describe,
            **options,
        )

    @property
    def is_polling(self) -> bool:
        """See `MayPoll`."""
        return not self._listens or self._listener.is_failing

    async def subscribe(self, topic: Topic) -> Subscription:
        """Subscribe to a topic, returning once every later commit is sure to be reported.

        Raises:
            DatabaseError: the server cannot be reached, or the topic is one of the application's
                channels and LISTEN does not work.

        """
        if not (self._listens or can_poll(topic)):
            raise NotSupported(NO_CHANNELS)
        # A temporary subscription makes the listener LISTEN on the topic's channel. It also
        # receives the notifications of earlier commits, which the caller must not get.
        with contextlib.closing(self.attach(topic)):
            if not (self.is_polling and can_poll(topic)):
                try:
                    await self._listener.listen()
                    return self.attach(topic)
                except DatabaseError as error:
                    if isinstance(error, Closed) or not (self.is_polling and can_poll(topic)):
                        raise
            return await self._poller.subscribe(topic)

    def attach(self, topic: Topic, mark: int = 0) -> HubSubscription:
        """Subscribe to a topic without waiting for the listener."""
        self._by_channel[channel_of(self._schema, topic)] = topic
        return super().attach(topic, mark)

    async def join(self, group: str, peer: Peer, on_standby: Callable[[], bool]) -> None:
        """Deliver the messages sent to a group of workers to `peer`.

        While it polls, a store neither sends nor receives such messages.
        """
        if self._listens:
            topic, self._on_standby = self._topic_of(group), on_standby
            self._peers[peer] = topic, await self.subscribe(topic)

    def leave(self, peer: Peer) -> None:
        """Stop delivering group messages to `peer`."""
        if peer in self._peers:
            self._peers.pop(peer)[1].close()

    def send(self, group: str, message: str) -> None:
        """Send a message to a group of workers, with NOTIFY."""
        if self._notify is not None and not self.is_polling and not self._closed:
            self._notify(channel_of(self._schema, self._topic_of(group)), message)

    def changed(self) -> None:
        """Update the listener and the poller after a subscription is added or closed."""
        # Prune in batches, so that closing many subscriptions takes linear time.
        if len(self._by_channel) > 2 * len(self._topics):
            self._prune()
        if not self._closed:
            if self._listens:
                self._listener.look()
            self._poller.update(needed=self.is_polling)

    async def end(self) -> None:
        """Close all subscriptions and the LISTEN connection, and stop polling."""
        self.close()
        await self._listener.close()
        await self._poller.close()

    def _prune(self) -> None:
        """Forget the topics that have no subscribers left."""
        self._by_channel = {
            c: topic for c, topic in self._by_channel.items() if topic in self.topics
        }
        self.cooldown.prune()

    def _topic_of(self, group: str) -> Topic:
        # Include the schema, because `channel_of` does not add it for topics of kind "channel".
        return Topic("channel", f"{RESERVED_PREFIX}peers/{group}/{self._schema}")

    def _on_notified(self, channel: str, payload: str) -> None:
        if (topic := self._by_channel.get(channel)) is None:
            return
        for peer, (group, _) in self._peers.items():
            if topic.kind == "queue":
                peer.on_notification(topic.name)
            elif topic == group:
                self.cooldown.reset()
                peer.on_message(payload)
        self.cooldown.notified(topic)

    async def _poll(self, connection: asyncpg.Connection) -> None:
        # On a full server, give up the listening connection, because heartbeats matter more than
        # wakes. Keep it if an application's channel has subscribers, since those cannot poll.
        if self._is_starved() and all(map(can_poll, self.topics)):
            raise StarvedError("the server is full, and the pool needs this connection")
        if len(self._by_channel) > len(self._topics):
            self._prune()
            self._listener.look()
        # Skip the poll for lost notifications while another worker watches this worker's queues
        # (standby), unless there are stream subscribers. Nothing is missed, because the next poll
        # covers the whole time since the last one that ran.
        is_needed = not self._on_standby() or any(each.kind == "stream" for each in self.topics)
        if self._catch_up is not None and is_needed:
            for topic in await self._catch_up.poll(connection, self.topics):
                self.fire(topic)

    def _on_trust_changed(self) -> None:
        if not self._closed:
            self._poller.update(needed=self.is_polling)
        if not self.is_polling:
            self._on_back()

    def _on_back(self) -> None:
        self.fire_all(Fired.RECONNECTED)
