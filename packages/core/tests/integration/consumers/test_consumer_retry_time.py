"""The delay before a consumer's retry counts from the failure."""

import asyncio

from flow_rig import on_memory

from alkstore_core import StopToken, StreamEvent
from alkstore_core.worker import Consumer


@on_memory
async def test_a_clock_that_advances_right_after_the_failure(store, clock):
    """The consumer is then still saving the offset of the previous event."""
    stop, failed, seen = StopToken(), asyncio.Event(), []
    first, second = [await store.stream("s").publish(n) for n in range(2)]

    async def handle(event: StreamEvent):
        seen.append(event.offset)
        if failed.is_set():
            stop.stop()
        elif event.offset == second:
            failed.set()
            raise ValueError

    running = asyncio.create_task(Consumer(store, "s", "c", handle).run(stop))
    await failed.wait()
    await clock.advance(1)
    await asyncio.wait_for(running, 20)
    assert seen == [first, second, second]
