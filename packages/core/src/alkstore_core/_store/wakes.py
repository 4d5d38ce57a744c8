"""The receiver for the wakes of a channel or queue."""

from __future__ import annotations

from typing import TYPE_CHECKING, final

from alkstore_core._store.runtime.receiver import Receiver
from alkstore_core.spi import Fired
from alkstore_core.support.names import RECONNECTED
from alkstore_core.values import Wake

if TYPE_CHECKING:
    from alkstore_core._store.runtime.lifecycle import Runtime
    from alkstore_core.spi import Subscription
    from alkstore_core.stop import StopToken


@final
class WakeReceiver(Receiver):
    """Receive wakes, which signal that a channel or queue may have changed.

    Wakes are hints: several commits can produce one wake, and a wake can be repeated. The change is
    always readable by the time its wake arrives. Unread wakes do not accumulate in memory.
    """

    __slots__ = ("_channel",)

    def __init__(
        self,
        runtime: Runtime,
        subscription: Subscription,
        stop: StopToken | None,
        channel: str,
    ) -> None:
        self._channel = channel
        super().__init__(runtime, subscription, stop)

    async def recv(self) -> Wake | None:
        """Wait for a wake, or return `None` if the receiver is closed. Safe to cancel.

        After a lost connection is restored, a wake with the channel
        `__alkstore_listener_reconnected__` arrives. Read again, because wakes may have been missed.
        """
        self._runtime.check_home()
        if self._ended:
            return None
        fired = await self._subscription.wait()
        if fired is Fired.SIGNALLED:
            return Wake(channel=self._channel)
        if fired is Fired.RECONNECTED:
            return Wake(channel=RECONNECTED)
        self.end()
        return None

    def __aiter__(self) -> WakeReceiver:
        return self

    async def __anext__(self) -> Wake:
        wake = await self.recv()
        if wake is None:
            raise StopAsyncIteration
        return wake
