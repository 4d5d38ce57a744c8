"""A subclass of `Consumer` can have attributes with common names."""

from flow_rig import on_memory

from alkstore_core import StopToken, StreamEvent
from alkstore_core.worker import Consumer


@on_memory
async def test_its_attributes_do_not_replace_the_consumers(store):
    """It sets names that release 0.7 left free, and still gets its event."""
    stop = StopToken()

    class Mine(Consumer):
        def __init__(self):
            super().__init__(store, "s", "c", self.handle)
            self._context, self._attempts, self._timeout = {}, 0, "5s"

        async def handle(self, _: StreamEvent):
            stop.stop()

    offset = await store.stream("s").publish(1)
    await Mine().run(stop)
    assert [each.offset for each in await store.stream("s").consumers()] == [offset]
