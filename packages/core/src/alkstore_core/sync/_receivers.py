"""Synchronous iterators over notifications and stream events, with optional timeouts."""

from __future__ import annotations

import asyncio
import threading
import weakref
from typing import TYPE_CHECKING, Generic, Self, TypeVar, final

from alkstore_core.support.durations import (
    optional_seconds,
)
from alkstore_core.support.spawning import call_on, start_task
from alkstore_core.values import StreamEvent, Wake

if TYPE_CHECKING:
    from collections.abc import Callable, Coroutine, Iterator
    from datetime import timedelta
    from types import TracebackType
    from typing import Any

    from alkstore_core._blocking.bridge import Bridge
    from alkstore_core._store.streams import EventReceiver, StreamHandle
    from alkstore_core._store.wakes import WakeReceiver
    from alkstore_core.completion import Attaching

T = TypeVar("T")


class _Pending(Generic[T]):
    """An asynchronous `recv` call that keeps running when its caller stops waiting.

    The caller's next wait picks up the same call. So a timeout or interruption loses no item, and a
    query can finish even if it takes longer than each single wait.
    """

    def __init__(self, receive: Callable[[], Coroutine[Any, Any, T | None]]) -> None:
        self._receive = receive
        self._task: asyncio.Task[T | None] | None = None

    async def wait(self, seconds: float | None) -> bool:
        """Start a `recv` if none is pending, and return whether it finishes within `seconds`."""
        if self._task is None:
            self._task = start_task(self._receive())
        done, _ = await asyncio.wait((self._task,), timeout=seconds)
        return bool(done)

    def take(self) -> T | None:
        """Return the finished call's result, so that the next `wait` starts a new call."""
        task, self._task = self._task, None
        try:
            return None if task is None or task.cancelled() else task.result()
        finally:
            # Avoid a reference cycle: the task may hold an error that refers to this frame.
            del task

    def forget(self) -> None:
        """Cancel the pending `recv` call. The garbage collector may call this from any thread."""
        if (task := self._task) is not None:
            call_on(task.get_loop(), task.cancel)


class SyncReceiver(Generic[T]):
    """An iterator over notifications or stream events. A `with` block closes it on exit."""

    __slots__ = ("__weakref__", "_bridge", "_pending", "_receiver", "_receiving")

    def __init__(
        self,
        bridge: Bridge,
        receiver: WakeReceiver | EventReceiver,
        receive: Callable[[], Coroutine[Any, Any, T | None]],
    ) -> None:
        self._bridge = bridge.pinned()
        self._receiver = receiver
        self._pending = _Pending(receive)
        self._receiving = threading.Lock()
        weakref.finalize(self, self._pending.forget).atexit = False

    def recv(self, timeout: float | timedelta | None = None) -> T | None:
        """Wait for the next item, or return `None` if the receiver is closed.

        An interruption or timeout loses nothing. Concurrent calls run one at a time.

        Raises:
            TimeoutError: Nothing arrived within `timeout` seconds.
            DatabaseError: The database failed. Call again to resume.

        """
        timeout = optional_seconds(timeout)
        # Without the lock, two threads could both take the result of one call.
        wait = -1 if timeout is None else min(max(timeout, 0), threading.TIMEOUT_MAX)
        if not self._receiving.acquire(timeout=wait):
            raise TimeoutError(f"other threads were using the receiver for the whole {timeout} s")
        try:
            if not self._bridge.call(self._pending.wait, timeout):
                raise TimeoutError(f"nothing arrived within {timeout} s")
            return self._pending.take()
        finally:
            self._receiving.release()

    def close(self) -> None:
        """Close the receiver, so that `recv` returns `None`. Closing twice is safe."""
        self._bridge.finish(self._receiver.close, self._receiver.close)

    def until_idle(self, timeout: float | timedelta) -> Iterator[T]:
        """Iterate until nothing arrives for `timeout` seconds or the receiver is closed."""
        while True:
            try:
                item = self.recv(timeout)
            except TimeoutError:
                return
            if item is None:
                return
            yield item

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> T:
        item = self.recv()
        if item is None:
            raise StopIteration
        return item

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        exc_type: type[BaseException] | None,
        exc: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        self.close()


@final
class SyncWakeReceiver(SyncReceiver[Wake]):
    """The synchronous version of `WakeReceiver`."""

    __slots__ = ()

    def __init__(self, bridge: Bridge, receiver: WakeReceiver) -> None:
        super().__init__(bridge, receiver, receiver.recv)


@final
class SyncEventReceiver(SyncReceiver[StreamEvent]):
    """The synchronous version of `EventReceiver`."""

    __slots__ = ("_consumer", "_last", "_stream")

    def __init__(
        self, bridge: Bridge, receiver: EventReceiver, stream: StreamHandle, consumer: str
    ) -> None:
        super().__init__(bridge, receiver, receiver.recv)
        self._stream = stream
        self._consumer = consumer
        self._last: int | None = None

    def recv(self, timeout: float | timedelta | None = None) -> StreamEvent | None:
        """Wait for the next event, or return `None` if the receiver is closed.

        An interruption or timeout loses nothing. Concurrent calls run one at a time.

        Raises:
            TimeoutError: Nothing arrived within `timeout` seconds.
            DatabaseError: The database failed. Call again to resume.

        """
        event = super().recv(timeout)
        if event is not None:
            self._last = event.offset
        return event

    def save_offset(self) -> None:
        """Save the offset of the last event that `recv` returned, if any."""
        # Do not use the asynchronous receiver's offset: it may have read an event that `recv` has
        # not returned yet.
        if self._last is not None:
            self._bridge.call(self._stream.save_offset, self._consumer, self._last)


def attached_wakes(bridge: Bridge, attaching: Attaching[WakeReceiver]) -> SyncWakeReceiver:
    """Subscribe to notifications. If the caller is interrupted, the subscription is closed."""
    return bridge.take(
        attaching.__aenter__, _close, lambda receiver: SyncWakeReceiver(bridge, receiver)
    )


def attached_events(
    bridge: Bridge, attaching: Attaching[EventReceiver], stream: StreamHandle, consumer: str
) -> SyncEventReceiver:
    """Subscribe to a stream. If the caller is interrupted, the subscription is closed."""
    return bridge.take(
        attaching.__aenter__,
        _close,
        lambda receiver: SyncEventReceiver(bridge, receiver, stream, consumer),
    )


async def _close(receiver: WakeReceiver | EventReceiver) -> None:
    await receiver.close()
