"""Wake subscribers after commits.

This store's own commits wake them directly. A watcher thread reports all other commits.
"""

from __future__ import annotations

import json
import sqlite3
from typing import TYPE_CHECKING

from alkstore_core import DatabaseError
from alkstore_core.hub import Hub
from alkstore_core.sql.op import Mode
from alkstore_core.sql.ops.signals import LAST_NOTIFY, STREAM_TAILS
from alkstore_sqlite._watcher import Watcher

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core.spi import Subscription, Topic
    from alkstore_core.sql.op import Driver, Op
    from alkstore_sqlite._connections import FileIdentity
    from alkstore_sqlite._probe import TableProbe, TopicSequence


class SqliteSignals(Hub):
    """Manages subscriptions, and runs a watcher thread that reports other connections' commits."""

    def __init__(
        self,
        path: str,
        poll_interval: float,
        busy_timeout: float,
        probe: TableProbe,
        reads: Driver,
    ) -> None:
        """Configure the watcher, which starts with the first subscription."""
        super().__init__()
        self._reads = reads
        self.identity: FileIdentity
        self._watcher = Watcher(
            path, poll_interval, busy_timeout, probe, self._on_news, self.close_open
        )

    async def subscribe(self, topic: Topic) -> Subscription:
        """Subscribe to a topic, ignoring what was committed before this call returns."""
        # Subscribe before reading the topic's current position, or a commit between the two steps
        # would be missed.
        subscription = self.attach(topic)
        try:
            await self._watcher.watch(self.identity, topic)
            past = await self._reads.run(Mode.READ, newest_sequence, topic)
        except BaseException as error:
            subscription.close()
            if isinstance(error, sqlite3.Error | RuntimeError):
                message = f"the database file cannot be watched: {error}"
                raise DatabaseError(message) from error
            raise
        if past is not None:
            subscription.forget_until(past)
        return subscription

    def dropped(self, topic: Topic) -> None:
        """Stop watching a topic that has no subscribers left."""
        self._watcher.forget(topic)

    async def end(self) -> None:
        """End every subscription and the watcher's thread."""
        self.close()
        await self._watcher.close()

    def _on_news(self, changes: Sequence[TopicSequence]) -> None:
        for topic, sequence in changes:
            self.fire(topic, sequence)


def newest_sequence(topic: Topic) -> Op[int | None]:
    """Return a channel's last sequence number or a stream's last offset, or `None` for others."""
    if topic.kind == "channel":
        ((seq,),) = (yield LAST_NOTIFY, {}).rows
        return seq or 0
    if topic.kind == "stream":
        ((_, tail),) = (yield STREAM_TAILS, {"streams": json.dumps([topic.name])}).rows
        return tail or 0
    return None
