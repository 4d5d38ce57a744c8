"""Streams for synchronous code."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, final

from alkstore_core.sync._iterables import collected
from alkstore_core.sync._receivers import attached_events

if TYPE_CHECKING:
    from collections.abc import Iterable

    from alkstore_core._blocking.bridge import Bridge
    from alkstore_core._store.streams import StreamHandle
    from alkstore_core.stop import StopToken
    from alkstore_core.sync._receivers import SyncEventReceiver
    from alkstore_core.values import ConsumerPosition, StreamBounds, StreamEvent


@final
class SyncStreamHandle:
    """The synchronous version of `StreamHandle`."""

    __slots__ = ("_bridge", "_stream")

    def __init__(self, bridge: Bridge, stream: StreamHandle) -> None:
        self._bridge = bridge
        self._stream = stream

    @property
    def name(self) -> str:
        """The stream's name."""
        return self._stream.name

    def publish(self, payload: Any, headers: dict[str, str] | None = None) -> int:
        """Publish an event, commit it and return its offset."""
        return self._bridge.call(self._stream.publish, payload, headers)

    def publish_with_key(
        self, key: str | None, payload: Any, headers: dict[str, str] | None = None
    ) -> int:
        """Publish an event with a key for its readers. The key does not affect ordering."""
        return self._bridge.call(self._stream.publish_with_key, key, payload, headers)

    def publish_many(self, payloads: Iterable[Any]) -> list[int]:
        """Publish events atomically and return their offsets in input order."""
        return self._bridge.call(self._stream.publish_many, collected(payloads))

    def read_since(self, offset: int, limit: int) -> list[StreamEvent]:
        """Return up to `limit` events after `offset`, in order."""
        return self._bridge.call(self._stream.read_since, offset, limit)

    def read_from_consumer(self, consumer: str, limit: int) -> list[StreamEvent]:
        """Return up to `limit` events after the consumer's saved offset, in order."""
        return self._bridge.call(self._stream.read_from_consumer, consumer, limit)

    def save_offset(self, consumer: str, offset: int) -> None:
        """Save a consumer's offset. It never moves backward."""
        self._bridge.call(self._stream.save_offset, consumer, offset)

    def get_offset(self, consumer: str) -> int:
        """Return the consumer's saved offset, or 0 if it has none."""
        return self._bridge.call(self._stream.get_offset, consumer)

    def trim_to(self, horizon: int) -> int:
        """Delete the events up to and including offset `horizon`, and return how many."""
        return self._bridge.call(self._stream.trim_to, horizon)

    def subscribe(self, consumer: str, stop: StopToken | None = None) -> SyncEventReceiver:
        """Receive the events after the consumer's saved offset, and then each new one.

        Use `with` on the receiver, or call `close`. Only `save_offset` saves progress.
        """
        attaching = self._stream.subscribe(consumer, stop)
        return attached_events(self._bridge, attaching, self._stream, consumer)

    def consumers(self) -> list[ConsumerPosition]:
        """List the consumers with a saved offset, sorted by name."""
        return self._bridge.call(self._stream.consumers)

    def bounds(self) -> StreamBounds:
        """Return the first and last stored offsets and the count. To start a reader, use `end`."""
        return self._bridge.call(self._stream.bounds)

    def end(self) -> int:
        """Return the offset after which a new reader gets every event that commits from now on."""
        return self._bridge.call(self._stream.end)
