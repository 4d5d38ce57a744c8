"""Test the methods that count events and move consumers. Each may raise `NotSupported`."""

from __future__ import annotations

import asyncio
import functools
from typing import TYPE_CHECKING, Final

from alkstore_contract._pending import end
from alkstore_contract.expect import expect, expect_equal
from alkstore_contract.properties import prop
from alkstore_contract.suite._direct import EXTREME, SECTION, WIDE, Direct, direct, expect_rows
from alkstore_core import NotSupported
from alkstore_core.spi import EventCount

if TYPE_CHECKING:
    from collections.abc import Awaitable

    from alkstore_contract.case import Case

I64_MAX: Final = 2**63 - 1

_prop = functools.partial(prop, decided=SECTION, cases=EXTREME)


async def _is_unsupported(call: Awaitable[object]) -> bool:
    try:
        await call
    except NotSupported:
        return True
    return False


async def _publish(on: Direct, times: list[int]) -> list[int]:
    """Store an event for each time, between those of two other streams. Return their offsets."""
    await on.session.append(on.other, [on.entry])
    streams = (on.text("0"), on.name, on.other)
    rows = [{"stream": stream, "created_at": at} for at in times for stream in streams]
    return (await on.clone("events", rows))[1::3]


@_prop("spi.stream_control.count")
async def count(case: Case, mode: str) -> None:
    """`count_events` counts a stream's events in a range, and gives the time of the lowest one."""
    on = await direct(case, mode)
    if await _is_unsupported(on.session.count_events(on.name, 0, 0, 1)):
        return
    times = [WIDE + 2, WIDE, WIDE + 4, 0]
    offsets = await _publish(on, times)
    first, second, third, last = offsets
    for after, until, limit in (
        *((0, I64_MAX, WIDE), (0, last, 1), (0, last, 3), (0, 2**32 + first, 2**32 + 1)),
        *((first, third, 9), (second - 1, third - 1, 9), (third, last, 9)),
        *((second, second, 9), (third, first, 9), (last, I64_MAX, 9), (2**32 + first, I64_MAX, 9)),
    ):
        inside = [at for offset, at in zip(offsets, times, strict=True) if after < offset <= until]
        wanted = EventCount(len(inside[:limit]), next(iter(inside), None))
        found = await on.session.count_events(on.name, after, until, limit)
        expect_equal(found, wanted, f"up to {limit} events above {after} and up to {until}")
    await on.session.trim(on.name, first, 9)
    expect_equal(await on.session.count_events(on.name, 0, last, 9), EventCount(3, WIDE), "trimmed")
    expect_equal(await on.session.count_events("new", 0, last, 9), EventCount(0, None), "no stream")


@_prop("spi.stream_control.committed", cases=None)
async def committed(case: Case) -> None:
    """`count_events` counts exactly the committed events, even above one that can still commit."""
    on = await direct(case)
    if await _is_unsupported(on.session.count_events(on.name, 0, 0, 1)):
        return
    offsets = await on.session.append(on.name, [on.entry])
    tx = await on.engine.begin()
    try:
        await tx.append(on.name, [on.entry])
        if not case.facts.single_writer:
            offsets += await on.session.append(on.name, [on.entry])
        found = await on.session.count_events(on.name, 0, I64_MAX, 9)
        expect_equal(found.events, len(offsets), "committed events")
    finally:
        await tx.rollback()


@_prop("spi.stream_control.since")
async def since(case: Case, mode: str) -> None:
    """`first_offset_since` finds the lowest offset from a time on, even if times go backwards."""
    on = await direct(case, mode)
    if await _is_unsupported(on.session.first_offset_since(on.name, 0)):
        return
    first, second, *_, last = await _publish(on, [WIDE + each for each in (1, 5, 2, 0, 5, 3, 6)])
    wanted = {0: first, WIDE + 1: first, WIDE + 2: second, WIDE + 5: second, WIDE + 6: last}
    for at, offset in (wanted | {WIDE + 7: None, I64_MAX: None}).items():
        expect_equal(await on.session.first_offset_since(on.name, at), offset, f"since {at}")
    expect_equal(await on.session.first_offset_since("new", 0), None, "no stream")


@_prop("spi.stream_control.issued")
async def issued(case: Case, mode: str) -> None:
    """`last_issued_offset` is below new offsets and not below earlier ones, even trimmed ones."""
    on = await direct(case, mode)
    session, highest = on.session, 0
    if await _is_unsupported(session.last_issued_offset()):
        return
    for stream in (on.name, on.other, on.name):
        before = await session.last_issued_offset()
        first, last = await session.append(stream, [on.entry] * 2)
        expect(highest <= before < first, f"{before} was returned between {highest} and {first}")
        expect(await session.last_issued_offset() >= last, f"the result is below offset {last}")
        await session.trim(stream, last, 9)
        highest = last


@_prop("spi.stream_control.set")
async def set_offset(case: Case, mode: str) -> None:
    """`set_offset` creates or moves one consumer, and `save_offset` then only advances it."""
    on = await direct(case, mode)
    session, key = on.session, (on.name, on.worker)
    if await _is_unsupported(session.set_offset(*key, 0)):
        return
    expect_rows(await session.list_consumers(on.name), [{"offset": 0}], "a new consumer")
    others = ((on.name, on.other), (on.other, on.worker))
    for other in others:
        await session.set_offset(*other, 7)
    for offset in (I64_MAX, WIDE, 0, 5):
        await session.set_offset(*key, offset)
        expect_equal(await session.get_offset(*key), offset, "after set_offset")
    for offset, wanted in ((4, 5), (6, 6), (5, 6)):
        await session.save_offset(*key, offset)
        expect_equal(await session.get_offset(*key), wanted, f"after saving {offset}")
    expect_equal([await session.get_offset(*other) for other in others], [7, 7], "other consumers")


@_prop("spi.stream_control.delete")
async def delete(case: Case, mode: str) -> None:
    """`delete_consumer` deletes one consumer of one stream, and returns whether it existed."""
    on = await direct(case, mode)
    session, key = on.session, (on.name, on.worker)
    if await _is_unsupported(session.delete_consumer(*key)):
        return
    await session.append(on.name, [on.entry])
    for saved in ((*key, WIDE), (on.name, on.other, 7), (on.other, on.worker, 0)):
        await session.save_offset(*saved)
    expect_equal([await session.delete_consumer(*key) for _ in range(2)], [True, False], "deleted")
    expect_equal(await session.get_offset(*key), 0, "the deleted offset")
    expect_rows(await session.list_consumers(on.name), [{"offset": 7}], "remaining consumers")
    expect_equal(await session.delete_consumer(on.other, on.worker), True, "in another stream")
    expect_equal(await session.delete_consumer(on.name, on.other), True, "the last consumer")
    expect_equal(await session.names("stream"), [on.name], "streams with events or consumers")
    await session.save_offset(*key, 1)
    expect_equal(await session.get_offset(*key), 1, "an offset saved after the deletion")


@_prop("spi.stream_control.transaction", cases=("set_offset", "delete_consumer"))
async def transaction(case: Case, method: str) -> None:
    """After `lock_offset`, others see a moved or deleted consumer only if the change commits."""
    on, rival = await direct(case), Direct(await case.store(), EXTREME[1]).session
    key = (on.name, on.worker)
    arguments, changed = ((*key, 2), 2) if method == "set_offset" else (key, 0)
    if await _is_unsupported(getattr(on.session, method)(*arguments)):
        return
    await on.session.save_offset(*key, 9)
    for ending, wanted in (("rollback", 9), ("commit", changed)):
        tx, waiting = await on.engine.begin(), None
        try:
            expect_equal(await tx.lock_offset(*key), 9, "lock_offset")
            await getattr(tx, method)(*arguments)
            expect_equal(await tx.get_offset(*key), changed, "inside the transaction")
            expect_equal(await on.session.get_offset(*key), 9, "outside the transaction")
            waiting = asyncio.ensure_future(rival.lock_offset(*key))
            # Give the other transaction time to read the old offset, if the engine lets it.
            await asyncio.wait([waiting], timeout=0.1)
            await getattr(tx, ending)()
            expect_equal(await waiting, wanted, f"a lock_offset that waited for the {ending}")
        finally:
            await tx.rollback()
            if waiting is not None:
                await end(waiting)


@_prop("spi.stream_control.many", since="2.0")
async def many(case: Case, mode: str) -> None:
    """The methods that read many streams answer as those for one stream do."""
    on = await direct(case, mode)
    session = on.session
    first, second, _, last = await _publish(on, [WIDE + 2, WIDE, WIDE + 4, 0])
    for stream in (on.name, on.other, on.text("0")):
        for consumer, offset in (("b", second), ("a", WIDE)):
            await session.save_offset(stream, on.text(consumer), offset)
    streams = [on.other, on.text("empty"), on.name]
    bounds = {stream: await session.bounds(stream) for stream in streams}
    expect_equal(await session.bounds_many(streams), bounds, "bounds_many")
    found = sorted(await session.list_consumers_many(streams), key=lambda each: each.stream)
    listed = [each for stream in sorted(streams) for each in await session.list_consumers(stream)]
    expect_equal(found, listed, "list_consumers_many")
    if await _is_unsupported(session.count_events(on.name, 0, 0, 1)):
        return
    ranges = [(stream, *ends) for ends in ((0, I64_MAX), (first, second)) for stream in streams]
    ranges.append((on.name, last, I64_MAX))
    counts = [await session.count_events(*each, 3) for each in ranges]
    expect_equal(await session.count_events_many(ranges, 3), counts, "count_events_many")
