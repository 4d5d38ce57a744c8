"""Trim the stream of `sample_trims.py` and read what is left, like `write_flows.py`."""

import asyncio

from sample_flows import MIDNIGHT
from sample_trims import STREAM, Trims


async def before_the_kill(flows, clock, _stall):
    """Publish the numbers 0 to 4, trim the first three, and let one consumer skip them."""
    await clock.advance(MIDNIGHT - clock.now())
    stream = flows.store.stream(STREAM)
    async with Trims(flows.store, consumer="new").working():
        await asyncio.sleep(2)
    offsets = [await stream.publish(number) for number in range(5)]
    for consumer, last in (("behind", 0), ("skipped", 0), ("level", 2)):
        await stream.save_offset(consumer, offsets[last])
    assert 3 == await stream.trim_to(offsets[2])
    async with Trims(flows.store, consumer="skipped").working():
        await asyncio.sleep(2)
    return {"last trimmed": offsets[2]}


async def after_the_kill(_flows, _clock, _refs):
    """Write nothing."""


async def read(_flows, _refs):
    """Read nothing, because the tests state the values."""
    return {}
