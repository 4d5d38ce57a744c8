"""Streams: durable event logs with a saved offset for each consumer."""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from typing import TYPE_CHECKING, Any, Final, final

from alkstore_core._store import requests
from alkstore_core._store.runtime.checkpoint import Checkpoint
from alkstore_core._store.runtime.receiver import Receiver
from alkstore_core._store.trims import TrimCheck, last_offset, record_trim
from alkstore_core.completion import Attaching
from alkstore_core.errors import AlkstoreError
from alkstore_core.integers import check_i64
from alkstore_core.spi import Fired, Topic
from alkstore_core.support.failed_writes import commits_in_steps
from alkstore_core.support.names import check_label
from alkstore_core.support.own_saves import note_read, note_save
from alkstore_core.support.spawning import as_future
from alkstore_core.support.unawaited import write_in

if TYPE_CHECKING:
    from collections.abc import Iterable

    from alkstore_core._store.runtime.lifecycle import Runtime
    from alkstore_core.spi import Subscription
    from alkstore_core.stop import StopToken
    from alkstore_core.values import ConsumerPosition, StreamBounds, StreamEvent

_log = logging.getLogger("alkstore_core.streams")

PAGE: Final = 100
PAGE_BYTES: Final = 8 * 2**20
CHUNK: Final = 1000
NO_CONSUMER: Final = ""
"""Stands for a reader that saves no offset. No consumer can have this name."""


@final
class StreamHandle:
    """A named stream of events. Offsets increase, are never reused and may have gaps.

    Methods raise `DatabaseError` if the database fails, `InvalidArgument` if a number is not a
    64-bit integer, `Closed` if the store is not open, and `InvalidName` for an invalid consumer
    name or key.
    """

    __slots__ = ("_name", "_runtime")

    def __init__(self, runtime: Runtime, name: str) -> None:
        self._runtime = runtime
        self._name = name

    @property
    def name(self) -> str:
        """The stream's name."""
        return self._name

    @write_in(None)
    async def publish(self, payload: Any, headers: dict[str, str] | None = None) -> int:
        """Publish an event, commit it and return its offset.

        Raises:
            CodecError: the payload or headers cannot be encoded.

        """
        name, entries, wake = requests.publish(self._name, payload, headers)
        if self._runtime.slot.taken:
            await self._runtime.wait_to_write("publish", "publish_tx")
        return (await self._runtime.session().append(name, entries, wake=wake))[0]

    @write_in(None)
    async def publish_with_key(
        self, key: str | None, payload: Any, headers: dict[str, str] | None = None
    ) -> int:
        """Publish an event with a key and return its offset. The key does not affect ordering.

        Raises:
            CodecError: the payload or headers cannot be encoded.

        """
        name, entries, wake = requests.publish_with_key(self._name, key, payload, headers)
        if self._runtime.slot.taken:
            await self._runtime.wait_to_write("publish_with_key", "publish_with_key_tx")
        return (await self._runtime.session().append(name, entries, wake=wake))[0]

    @write_in(None)
    async def publish_many(self, payloads: Iterable[Any]) -> list[int]:
        """Publish one event per payload atomically and return the offsets in input order.

        Raises:
            CodecError: a payload cannot be encoded.

        """
        name, entries, wake = requests.publish_many(self._name, payloads)
        if self._runtime.slot.taken:
            await self._runtime.wait_to_write("publish_many", "publish_many_tx")
        session = self._runtime.session()
        return await session.append(name, entries, wake=wake) if entries else []

    async def read_since(self, offset: int, limit: int) -> list[StreamEvent]:
        """Return up to `limit` events after `offset`, in order; none if `limit` is 0 or less."""
        request = requests.read_since(self._name, offset, limit)
        session = self._runtime.session()
        return await session.read(*request) if request.limit > 0 else []

    async def read_from_consumer(self, consumer: str, limit: int) -> list[StreamEvent]:
        """Return up to `limit` events after the consumer's saved offset, in order."""
        request = requests.read_from_consumer(self._name, consumer, limit)
        note_read(self._name, consumer)
        session = self._runtime.session()
        return await session.read_from(*request) if request.limit > 0 else []

    async def save_offset(self, consumer: str, offset: int) -> None:
        """Save a consumer's offset. A saved offset never decreases."""
        request = requests.save_offset(self._name, consumer, offset)
        if self._runtime.slot.taken:
            await self._runtime.wait_to_write("save_offset", "save_offset_tx")
        note_save(*request)
        await self._runtime.session().save_offset(*request)

    async def get_offset(self, consumer: str) -> int:
        """Return the consumer's saved offset, or 0 if it has none."""
        request = requests.get_offset(self._name, consumer)
        note_read(*request)
        return await self._runtime.session().get_offset(*request)

    @commits_in_steps
    async def trim_to(self, horizon: int) -> int:
        """Delete the events with an offset of `horizon` or less and return how many were deleted.

        Events are never deleted automatically. They are removed in atomic batches of 1,000, oldest
        first. Saved offsets remain valid and no receiver is woken. A consumer that misses events
        because of this logs a warning. A trim that has waited too long for another stops early.
        """
        until = check_i64("horizon", horizon)
        await record_trim(self._runtime, self._name, until)
        trimmed = 0
        while True:
            session = await self._runtime.writer("trim_to")
            count = await session.trim(self._name, until, CHUNK)
            trimmed += count
            if count < CHUNK:
                return trimmed

    def subscribe(self, consumer: str, stop: StopToken | None = None) -> Attaching[EventReceiver]:
        """Subscribe to all events after the consumer's saved offset, including future ones.

        Await the result or use `async with` to start the subscription. `stop` closes the receiver.
        Progress is saved only when you call `save_offset`.
        """
        label = check_label("consumer", consumer)
        return Attaching(lambda: self._attach(label, stop))

    async def _attach(self, consumer: str, stop: StopToken | None, after: int = 0) -> EventReceiver:
        """Subscribe after the consumer's saved offset, or after `after` for `NO_CONSUMER`."""
        self._runtime.session()
        subscription = await self._runtime.subscribe(Topic("stream", self._name))
        try:
            position = after if consumer == NO_CONSUMER else await self.get_offset(consumer)
        except BaseException:
            subscription.close()
            raise
        return EventReceiver(self, consumer, position, self._runtime, subscription, stop)

    async def consumers(self) -> list[ConsumerPosition]:
        """Return every consumer that has saved an offset, sorted by name."""
        return await self._runtime.session().list_consumers(self._name)

    async def bounds(self) -> StreamBounds:
        """Return the first and last stored offsets and the number of events.

        Do not start a reader at `last`, because a lower offset may still commit. Use `end`.
        """
        return await self._runtime.session().bounds(self._name)

    async def end(self) -> int:
        """Return the offset after which a new reader gets every event that commits from now on.

        It is the offset of the last event that can be read, or 0 if there is none.
        """
        session = self._runtime.session()
        return await last_offset(session, self._name, 0, (await session.bounds(self._name)).last)


@final
class EventReceiver(Receiver):
    """Receive a stream's events in order, starting after the consumer's saved offset.

    A missed wake can delay an event but never loses it. If a failover or restore loses events or
    offsets that the receiver has seen, it resumes from the saved offset.
    """

    __slots__ = (
        "_buffer",
        "_checkpoint",
        "_consumer",
        "_event",
        "_position",
        "_reading",
        "_start",
        "_stream",
        "_trims",
        "_unread",
    )

    def __init__(
        self,
        stream: StreamHandle,
        consumer: str,
        position: int,
        runtime: Runtime,
        subscription: Subscription,
        stop: StopToken | None,
    ) -> None:
        self._stream = stream
        self._consumer = consumer
        self._start = self._position = position
        self._event: StreamEvent | None = None
        saved = 0 if consumer == NO_CONSUMER else position
        self._checkpoint = Checkpoint(runtime, stream.name, consumer, saved)
        self._trims = TrimCheck(runtime, stream.name, consumer)
        self._buffer: deque[StreamEvent] = deque()
        self._unread = True
        self._reading = asyncio.Lock()
        super().__init__(runtime, subscription, stop)

    @property
    def _is_loaded(self) -> bool:
        """Whether `recv` can return without reading from the database."""
        return bool(self._buffer) and not self._checkpoint.stale

    async def recv(self) -> StreamEvent | None:
        """Wait for the next event, or return `None` if the receiver is closed. Safe to cancel.

        Raises:
            DatabaseError: the read failed. Call again to resume from the same position.

        """
        self._runtime.check_home()
        if self._checkpoint.stale:
            self._buffer.clear()
            self._unread = True
        if not self._buffer and not self._ended:
            await self._fill()
        if self._ended:
            return None
        event = self._event = self._buffer.popleft()
        return event

    async def save_offset(self) -> None:
        """Save the offset of the last event that `recv` returned, if there is one.

        Raises:
            DatabaseError: the database operation failed.
            Closed: the store is not open.

        """
        if self._event is not None:
            note_save(self._stream.name, self._consumer, self._event.offset)
            await self._checkpoint.save(self._event)

    def __aiter__(self) -> EventReceiver:
        return self

    async def __anext__(self) -> StreamEvent:
        event = await self.recv()
        if event is None:
            raise StopAsyncIteration
        return event

    async def _fill(self) -> None:
        # Without the lock, two tasks could read the same page and both return its events.
        async with self._reading:
            while not self._buffer and not self._ended:
                if self._unread:
                    await self._read_page()
                elif await self._subscription.wait() is Fired.CLOSED:
                    self.end()
                else:
                    self._unread = True

    async def _read_page(self) -> None:
        try:
            session = self._runtime.session()
            page = await session.read_page(self._stream.name, self._position, PAGE, PAGE_BYTES)
            # Check for lost commits after every read: a pool or proxy can reconnect to a new server
            # before the listener reports it.
            if not await self._checkpoint.verify(self._event):
                await self._rewind()
                return
            if self._consumer != NO_CONSUMER:
                await self._trims.check(self._position, page)
        except AlkstoreError:
            if await self._has_closed():
                self.end()
            if self._ended:
                return
            raise
        self._unread = len(page) == PAGE or sum(len(e.payload) for e in page) >= PAGE_BYTES
        if page:
            self._buffer.extend(page)
            self._position = page[-1].offset

    async def _rewind(self) -> None:
        if self._consumer == NO_CONSUMER:
            saved, position = 0, self._start
        else:
            saved = position = await self._stream.get_offset(self._consumer)
        _log.warning(
            "consumer %r of stream %r had read to offset %d, but the database has lost recent "
            "commits (a failover or restore); resuming after the saved offset %d",
            *(self._consumer, self._stream.name, self._position, position),
        )
        self._position = position
        self._event = None
        self._checkpoint = Checkpoint(self._runtime, self._stream.name, self._consumer, saved)

    async def _has_closed(self) -> bool:
        """Return whether the subscription has closed, in which case retrying a read is futile."""
        if self._ended:
            return True
        waiting = as_future(self._subscription.wait())
        try:
            await asyncio.sleep(0)
            # Waiting may have consumed a notification of new events. That is harmless, because the
            # next `recv` retries the failed read without waiting for a notification.
            return waiting.done() and await waiting is Fired.CLOSED
        finally:
            waiting.cancel()
