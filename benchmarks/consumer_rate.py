"""Print the events per second of each kind of consumer."""

import asyncio
import json
import sys
import time
from collections.abc import Callable

from alkstore_core import StopToken, Store, TxHandle, open_store
from alkstore_core.worker import Consumer


async def plain_async(_: int) -> None:
    """Do nothing, so that the rate shows the consumer's own cost."""


def plain_sync(_: int) -> None:
    """Do nothing, in a thread."""


async def transactional(_: int, tx: TxHandle) -> None:
    """Do nothing, in a transaction."""


async def rate(store: Store, handler: Callable[..., object], events: int) -> float:
    """Publish a backlog, and measure until the consumer has saved its last offset."""
    stream, stop = store.stream(handler.__name__), StopToken()
    last = (await stream.publish_many(range(events)))[-1]
    start = time.perf_counter()
    running = asyncio.create_task(Consumer(store, stream, "bench", handler).run(stop))
    while await stream.get_offset("bench") < last and not running.done():  # noqa: ASYNC110
        await asyncio.sleep(0.01)
    seconds = time.perf_counter() - start
    stop.stop()
    await running
    return events / seconds


async def main(url: str, scale: int) -> None:
    """Measure each kind. After a multiple of 100 events, the offset is saved without delay."""
    sizes = ((plain_async, 3000), (plain_sync, 800), (transactional, 100))
    async with open_store(url) as store:
        rates = {f.__name__: await rate(store, f, size * scale) for f, size in sizes}
    sys.stdout.write(json.dumps(rates))


if __name__ == "__main__":
    asyncio.run(main(sys.argv[1], int(sys.argv[2])))
