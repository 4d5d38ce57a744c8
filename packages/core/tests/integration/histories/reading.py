"""Workloads that read and trim the streams."""

import asyncio

from .history import PROJECTOR, STREAMS
from .transactions import RollbackError, modes


def _page(events):
    return [(event.offset, event.payload_as(str)) for event in events]


async def poll(actor, name, reader):
    """Read a stream page by page from the reader's saved offset, and save after each page."""
    stream = actor.store.stream(name)
    after = await stream.get_offset(reader)
    while True:
        with actor.log.call("read", stream=name, reader=reader, after=after) as call:
            call.result = _page(await stream.read_since(after, actor.random.choice([1, 5, 200])))
        if call.result:
            after, _ = call.result[-1]
            await stream.save_offset(reader, after)
        await actor.pause(0.8)


async def subscribe(actor, name, reader):
    """Receive a stream's events, and sometimes save. It never polls, so it needs its wakes."""
    stream = actor.store.stream(name)
    after = await stream.get_offset(reader)
    async with stream.subscribe(reader) as events:
        if await stream.get_offset(reader) != after:
            return  # The save of a killed process has arrived late, so our start is unknown.
        async for event in events:
            actor.log.note("read", stream=name, reader=reader, after=after, result=_page([event]))
            after = event.offset
            if actor.chance(0.2):
                await events.save_offset()


async def project(actor):
    """Apply a page of events and save its offset in one transaction, racing another process."""
    await actor.pause(0.6)
    name, mode = actor.random.choice(STREAMS), actor.random.choice(modes(actor.is_postgres))
    async with actor.transactions.begin(mode) as tx:
        with actor.log.call("project", stream=name, mode=mode) as call:
            call.result = _page(await tx.store.read_from_consumer_tx(name, PROJECTOR, 200))
        if call.result:
            offsets, ids = zip(*call.result, strict=True)
            await tx.insert("applied", ids)
            await actor.pause_in_transaction()
            if actor.is_postgres and actor.chance(0.4):
                await asyncio.sleep(0.6)  # The other process probably asks for these events too.
            await tx.store.save_offset_tx(name, PROJECTOR, offsets[-1])
        if actor.chance(0.1):
            raise RollbackError


async def find_end(actor):
    """Ask for the offset at which a new reader would start."""
    await actor.pause(1)
    name = actor.random.choice(STREAMS)
    with actor.log.call("end", stream=name) as call:
        call.result = await actor.store.stream(name).end()


async def trim(actor):
    """Delete the events that every consumer has passed."""
    await actor.pause(3)
    stream = actor.store.stream(actor.random.choice(STREAMS))
    horizon = min(consumer.offset for consumer in await stream.consumers())
    with actor.log.call("trim", stream=stream.name, horizon=horizon) as call:
        call.result = await stream.trim_to(horizon)
