"""Messages for the current listeners: control commands, their replies, events and fanouts.

Each exchange has one stream. A listener keeps its offset in memory, so it leaves nothing behind
when it dies.
"""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections import deque
from typing import TYPE_CHECKING, Any, Final

from alkstore_celery._background import RETRY_S, retry_until_done
from alkstore_celery._messages import Message, from_payload
from alkstore_core import Store
from alkstore_core.extensions import stream_wakes

if TYPE_CHECKING:
    from alkstore_celery._background import Background
    from alkstore_celery._bindings import Binding
    from alkstore_celery._options import Options
    from alkstore_core import StreamHandle

PAGE: Final = 500
BUFFERED: Final = 2000
REPLY_POLL_S: Final = 0.1
"""Seconds between polls for replies to control commands.

Waiting for a notification is not enough. Behind a pooler, a notification can take half a second,
and Celery waits only 1 s for replies.
"""

_trimmed_at: dict[tuple[int, str], float] = {}


def stream_name(exchange: str, options: Options) -> str:
    """Return the name of an exchange's stream."""
    return f"{options.global_keyprefix}kombu:{exchange}"


async def publish(target: Any, exchange: str, payloads: list[Any], options: Options) -> None:
    """Append messages to an exchange's stream, in a store or a transaction."""
    name = stream_name(exchange, options)
    if not isinstance(target, Store):
        await target.publish_many_tx(name, payloads)
        return
    # Senders also delete old messages, because there may be no running worker to do it.
    key, now = (id(target), name), time.monotonic()
    if key not in _trimmed_at or now - _trimmed_at[key] > options.broadcast_retention / 2:
        _trimmed_at[key] = now
        await _trim(target.stream(name), await target.now() - options.broadcast_retention, pages=2)
    await target.stream(name).publish_many(payloads)


async def trim_all(store: Store, options: Options) -> None:
    """Delete the old messages of every exchange."""
    before = await store.now() - options.broadcast_retention
    for name in await store.streams():
        if name.startswith(stream_name("", options)):
            await _trim(store.stream(name), before, pages=10_000)


async def _trim(stream: StreamHandle, before: int, pages: int) -> None:
    # Read a single event first, because there is often nothing old enough to delete.
    for size in (1, *[PAGE] * pages):
        old = [event for event in await stream.read_since(0, size) if event.created_at < before]
        # If the trim deletes nothing, another process is trimming.
        if not old or not await stream.trim_to(old[-1].offset) or len(old) < size:
            return


class Subscription:
    """The messages of one exchange for one queue, starting from when the queue was bound."""

    def __init__(self, stream: str, offset: int) -> None:
        self.bindings: set[Binding] = set()
        self.ready: deque[Message] = deque()
        self._stream = stream
        self._offset = offset

    async def read(self, store: Store) -> bool:
        """Add a page of messages to `ready`, and return whether more may follow."""
        events = await store.stream(self._stream).read_since(self._offset, PAGE)
        for event in events:
            self._offset = event.offset
            if message := from_payload(event.payload):
                key = message["properties"]["delivery_info"].get("routing_key")
                if any(binding.matches(key) for binding in tuple(self.bindings)):
                    self.ready.append(message)
        return len(events) == PAGE

    async def follow(self, background: Background) -> None:
        """Read new messages into `ready` as they are published, until the store closes."""
        store, is_reply = background.store, "kombu:reply." in self._stream
        attach = retry_until_done(
            store, "watch an exchange", lambda: stream_wakes(store, self._stream)
        )
        async with await attach as wakes:
            while True:
                more = await retry_until_done(store, "read an exchange", lambda: self.read(store))
                if self.ready:
                    background.wake()
                while len(self.ready) > BUFFERED:  # noqa: ASYNC110 - another thread empties it.
                    await asyncio.sleep(RETRY_S)
                with contextlib.suppress(TimeoutError):
                    async with asyncio.timeout(REPLY_POLL_S if is_reply else None):
                        if not more and await wakes.recv() is None:
                            return
