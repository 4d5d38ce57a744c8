"""Deliver wakes directly for this store's commits, and by NOTIFY for all commits."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from alkstore_core.hub import Hub
from alkstore_core.spi import Fired
from alkstore_postgres._notify.channels import channel_of
from alkstore_postgres._notify.cooldown import Cooldown
from alkstore_postgres._notify.listener import Listener

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable

    import asyncpg

    from alkstore_core.spi import Subscription, Topic
    from alkstore_postgres._notify.catch_up import CatchUp


class PostgresSignals(Hub):
    """A hub whose topics are also listened to in the database.

    What this store commits may wake twice, directly and by its notification. After a connection
    was lost everybody wakes, because nobody knows what was missed. `catch_up` finds queue and
    stream writes whose notification was never sent.
    """

    def __init__(
        self,
        schema: str,
        connect: Callable[[], Awaitable[asyncpg.Connection]],
        *,
        describe: str,
        catch_up: CatchUp | None = None,
        **bounds: Any,
    ) -> None:
        """Prepare; nothing is opened before the first subscription."""
        super().__init__()
        self._schema = schema
        self._catch_up = catch_up
        self._by_channel: dict[str, Topic] = {}
        self.cooldown = Cooldown(self)
        self._listener = Listener(
            connect,
            self._wanted,
            self._on_notified,
            self._on_back,
            self._poll,
            describe=describe,
            **bounds,
        )

    async def subscribe(self, topic: Topic) -> Subscription:
        """Attach to a topic once a later commit cannot fail to be heard.

        Raises:
            DatabaseError: the server cannot be reached, or does not let us LISTEN.

        """
        # Keeps the channel wanted meanwhile; what it hears was there before we returned.
        place = self.attach(topic)
        try:
            await self._listener.listen()
            return self.attach(topic)
        finally:
            place.close()

    def changed(self) -> None:
        """Topics have come or gone: channels as well."""
        self.cooldown.prune()
        self._listener.look()

    async def end(self) -> None:
        """End every subscription and the connection."""
        self.close()
        await self._listener.close()

    def _wanted(self) -> Iterable[str]:
        self._by_channel = {channel_of(self._schema, topic): topic for topic in self.topics}
        return self._by_channel

    def _on_notified(self, channel: str) -> None:
        topic = self._by_channel.get(channel)
        if topic is not None:
            self.cooldown.notified(topic)

    async def _poll(self, connection: asyncpg.Connection) -> None:
        if self._catch_up is not None:
            for topic in await self._catch_up.poll(connection, self.topics):
                self.fire(topic)

    def _on_back(self) -> None:
        self.fire_all(Fired.RECONNECTED)
