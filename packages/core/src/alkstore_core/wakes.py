"""The receiver for the wakes of a channel or queue."""

from __future__ import annotations

from typing import TYPE_CHECKING, final

from alkstore_core._runtime.receiver import Receiver
from alkstore_core.spi import Fired
from alkstore_core.support.names import RECONNECTED
from alkstore_core.values import Wake

if TYPE_CHECKING:
    from alkstore_core._runtime.lifecycle import Runtime
    from alkstore_core.spi import Subscription
    from alkstore_core.stop import StopToken


@final
class WakeReceiver(Receiver):
    """Wakes of one channel or queue: "something changed, read again".

    Wakes are hints: several commits may make one, and one may come twice. A wake never comes
    before what it announces can be read. Memory is constant, read or not.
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
        """Wait for a wake; `None` once the receiver has ended. A cancelled wait loses nothing.

        After a lost connection was restored, a wake's channel is
        `__alkstore_listener_reconnected__`: read again, whatever you wait for.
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
