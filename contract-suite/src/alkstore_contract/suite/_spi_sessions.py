"""The engine interface's transactions, signals and lifecycle, called directly."""

from __future__ import annotations

import asyncio
import contextlib
from typing import TYPE_CHECKING, Any

from alkstore_contract._time_limits import scaled
from alkstore_contract.expect import UnmetError, expect, expect_equal, expect_raises
from alkstore_contract.properties import prop
from alkstore_contract.suite._direct import (
    EXTREME,
    KINDS,
    SECTION,
    WIDE,
    direct,
)
from alkstore_contract.suite._steps import expect_silent
from alkstore_core import (
    Closed,
    DatabaseError,
)
from alkstore_core.spi import Fired, Topic

if TYPE_CHECKING:
    from alkstore_contract.case import Case
    from alkstore_core.spi import Session

_SCHEDULER_LOCK = "__alkstore_scheduler"
"""The lock that the leading scheduler holds.

It is the only lock whose release an engine must signal to other clients.
"""


async def _snapshot(session: Session) -> list[object]:
    return [await session.list_locks(), *[await session.dump(kind, None, 99) for kind in KINDS]]


@prop("spi.rollback", decided=SECTION)
async def rollback(case: Case) -> None:
    """Every write in a transaction is invisible outside it, and is undone by `rollback`."""
    on = await direct(case)
    auto, name = on.session, on.name
    await on.fill()
    dead = await on.dead(3, dead_letter_retention_s=0)
    claims = await on.claimed(7)
    await on.insert(expires=0)
    tokens = [await auto.acquire(lock, on.worker, 60) or 0 for lock in (name, on.other)]
    due = (await auto.put_schedule(on.schedule._replace(name=on.other))).next_fire_at
    await case.advance(1)
    before = await _snapshot(auto)
    on.session = tx = await on.engine.begin()
    try:
        await tx.save_offset(name, on.other, 5)
        results = {
            "sweep": await tx.sweep(name, 1),
            "claim": await on.claimed(),
            "ack": await tx.ack(name, [claims[0]]),
            "ack_ids": await tx.ack_ids(name, [claims[1].id], on.worker),
            "requeue": await tx.requeue(name, claims[2], 5, None),
            "bury": await tx.bury(name, claims[3], on.error),
            "extend": await tx.extend(name, [claims[4]], 5),
            "release": await tx.release(name, [claims[5]]),
            "delete_job": await tx.delete_job(name, claims[6].id),
            "redrive": await tx.redrive(name, dead[0]),
            "purge_retired": await tx.purge_retired(name, 1),
            "purge_dead": await tx.purge_dead(name, None, 1),
            "trim": await tx.trim(name, 2**63 - 2**32, 1),
            "append": await tx.append(name, [on.entry]),
            "acquire": await tx.acquire("new", on.worker, 5),
            "renew": await tx.renew(name, tokens[0], 5),
            "release_lock": await tx.release_lock(on.other, tokens[1]),
            "put_schedule": await tx.put_schedule(on.schedule._replace(name="new")),
            "advance": await tx.advance(on.other, due, due + 1),
            "delete_schedule": await tx.delete_schedule(name),
            "load": await on.clone("jobs", [{}]),
        }
        expect_equal([call for call, result in results.items() if not result], [], "no effect")
        for inside, outside in zip(await _snapshot(tx), before, strict=True):
            expect(inside != outside, "a transaction reads its own writes")
        expect_equal(await _snapshot(auto), before, "rows outside the transaction")
    finally:
        await tx.rollback()
    await tx.rollback()
    expect_equal(await _snapshot(auto), before, "rows after the rollback")


@prop("spi.holds_pins", decided=SECTION)
async def holds_pins(case: Case) -> None:
    """After `holds` in a transaction, no other client gets the lock before it can commit."""
    on, rival = await direct(case), await direct(case)
    token = await on.session.acquire(on.name, on.worker, 60) or 0
    tx = await on.engine.begin()
    try:
        expect_equal(await tx.holds(on.name, token), True, "holds")
        await case.advance(61)
        taking = asyncio.ensure_future(rival.session.acquire(on.name, on.other, 60))
        await asyncio.wait([taking], timeout=0.1)
        if taking.done() and taking.result() is not None:
            with expect_raises(DatabaseError, "commit after another client took the lock"):
                await tx.commit()
    finally:
        await tx.rollback()
    await taking
    expect(await rival.session.acquire(on.name, on.other, 60), "the lock is free afterwards")


@prop("spi.wake", decided=SECTION, cases=EXTREME)
async def wake(case: Case, mode: str) -> None:
    """Every method that takes `wake` signals the subscribers of another client."""
    on = await direct(case, mode)
    signals = (await direct(case)).engine.signals
    session, name = on.session, on.name
    (dead,), claims = await on.dead(), await on.claimed(2)
    token = await session.acquire(_SCHEDULER_LOCK, on.worker, 60) or 0
    queue, schedules = Topic("queue", name), Topic("schedules", "")
    calls: dict[str, tuple[Any, ...]] = {
        "insert_jobs": (queue, name, [b"1"], on.spec),
        "requeue": (queue, name, claims[0], 0, None),
        "release": (queue, name, claims[1:]),
        "redrive": (queue, name, dead),
        "append": (Topic("stream", name), name, [on.entry]),
        "put_schedule": (schedules, on.schedule),
        "delete_schedule": (schedules, name),
        "release_lock": (schedules, _SCHEDULER_LOCK, token),
    }
    for method, (topic, *arguments) in calls.items():
        with contextlib.closing(await signals.subscribe(topic)) as subscription:
            await getattr(session, method)(*arguments, wake=[topic])
            try:
                await asyncio.wait_for(subscription.wait(), scaled(10))
            except TimeoutError:
                raise UnmetError(f"{method} did not signal its topic") from None


@prop("spi.subscription", decided=SECTION)
async def subscription(case: Case) -> None:
    """A subscription keeps a signal across a cancelled wait, and stays closed once closed."""
    on = await direct(case, EXTREME[0])
    topics = [Topic("channel", on.name), Topic("channel", on.other)]
    first, second = [await on.engine.signals.subscribe(topic) for topic in topics]
    waiting = asyncio.ensure_future(first.wait())
    await asyncio.sleep(0)
    waiting.cancel()
    await on.session.signal(topics)
    expect_equal([await first.wait(), await second.wait()], [Fired.SIGNALLED] * 2, "wait")
    waiting = asyncio.ensure_future(first.wait())
    for each in (first, first, second):
        each.close()
    expect_equal([await waiting, await first.wait()], [Fired.CLOSED] * 2, "wait after close")


@prop("spi.closed", decided=SECTION)
async def closed(case: Case) -> None:
    """Closing an engine ends its subscriptions, can be repeated, and makes calls raise `Closed`."""
    on = await direct(case)
    attached = await on.engine.signals.subscribe(Topic("channel", on.name))
    await on.store.close()
    await on.engine.close()
    expect_equal(await attached.wait(), Fired.CLOSED, "wait")
    with expect_raises(Closed, "a write"):
        await on.insert()
    with expect_raises(Closed, "a read"):
        await on.session.stats(on.name)


@prop("spi.clock", decided=SECTION)
async def clock(case: Case) -> None:
    """An engine's `now` and `sleep` follow the injected clock to the second."""
    on = await direct(case, EXTREME[0])
    expect_equal(await on.engine.now(), case.clock.now(), "now")
    sleeping = asyncio.ensure_future(on.engine.sleep(WIDE))
    await expect_silent(on.store, sleeping, "sleep returned at once")
    await case.advance(WIDE - 1)
    await expect_silent(on.store, sleeping, "sleep returned early")
    await case.advance(1)
    await sleeping
