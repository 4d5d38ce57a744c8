"""Test the methods that store, read and end the waits of jobs."""

from __future__ import annotations

import functools
from typing import TYPE_CHECKING

from attrs import evolve

from alkstore_contract._time_limits import within
from alkstore_contract.expect import expect_equal
from alkstore_contract.properties import prop
from alkstore_contract.suite._direct import (
    EXTREME,
    MODES,
    WIDE,
    claim_of,
    direct,
    expect_summaries,
    expect_wakes,
    ref,
    with_ref,
)
from alkstore_core.spi import FollowUp, NewWait, RecordWrite, Settlement, Topic, Wait, WaitEnd

if TYPE_CHECKING:
    from alkstore_contract.case import Case

_prop = functools.partial(prop, decided="Queues/Job control", needs="tasks")


@_prop("spi.waits.stored", cases=EXTREME)
async def stored(case: Case, mode: str) -> None:
    """A job with a `wait` is delayed, and `locate_waits` returns the wait if it is stored."""
    on = await direct(case, mode)
    session, now = on.session, case.clock.now()
    claimed = [(await on.running(headers=with_ref(number)))[0] for number in range(3)]
    given = [NewWait("lock", -WIDE), NewWait("signal"), None]
    outcomes = zip(claimed, given, strict=True)
    await session.settle(
        [Settlement(j.queue, claim_of(j), "release", WIDE, wait=wait) for j, wait in outcomes]
    )
    new = [
        FollowUp(on.name, on.payload, evolve(on.spec, delay=WIDE, headers=with_ref(n)), wait=wait)
        for n, wait in enumerate(given * 2, 3)
    ]
    for some in (new[:3], new[3:4], new[4:5], new[5:]):
        await session.insert_many(some)
    found = await session.locate_waits([ref(number) for number in range(10)])
    found.sort(key=lambda pair: pair[0].id)
    jobs = [(job.queue, job.run_at, job.attempts, job.worker_id) for job, _ in found]
    expect_equal(jobs, [(on.name, now + WIDE, 0, None)] * 9, "the delayed jobs")
    waits = [Wait("lock", -WIDE, now + WIDE), Wait("signal", now, now + WIDE), None]
    wanted = waits * 3 if on.engine.stores_waits else [None] * 9
    expect_equal([wait for _, wait in found], wanted, "their waits")


@_prop("spi.waits.locate", cases=EXTREME)
async def locate(case: Case, mode: str) -> None:
    """`locate_waits` finds jobs as `locate_jobs` does, with no wait for a job that has had none."""
    await case.advance(WIDE)
    on = await direct(case, mode)
    await on.dead(headers=with_ref(1), expires=WIDE)
    await on.running(headers=with_ref(2))
    await on.veteran(on.other)
    refs = [ref(number) for number in range(9)]
    found = sorted(await on.session.locate_waits(refs), key=lambda pair: pair[0].id)
    whole = sorted(await on.session.find_jobs(refs), key=lambda job: job.id)
    expect_summaries([job for job, _ in found], [*whole], "locate_waits")
    expect_equal([wait for _, wait in found], [None] * 3, "their waits")


@_prop("spi.waits.delayed", cases=EXTREME)
async def delayed(case: Case, mode: str) -> None:
    """`locate_delayed` finds each queue's first job that is delayed beyond a time."""
    await case.advance(WIDE)
    on = await direct(case, mode)
    await on.veteran(on.name)
    (job,) = await on.session.claim(on.name, on.worker, 1)
    await on.session.snooze(on.name, [claim_of(job)], 9)
    for seconds in (10, 8):
        await on.insert(delay=seconds)
    found = await on.session.locate_delayed([on.name, on.other], case.clock.now() + 8)
    expect_summaries(found, [*await on.session.find_jobs([ref(7)])], "locate_delayed")


@_prop("sizes.waits")
async def sizes(case: Case) -> None:
    """One call locates the waits of over 1,000 jobs, or ends them."""
    on, count = await direct(case), 1001
    queues = [f"q{number}" for number in range(count)]
    specs = [evolve(on.spec, delay=9, headers=with_ref(n)) for n in range(count)]
    await on.session.insert_many(
        [FollowUp(q, b"0", s, wait=NewWait("group")) for q, s in zip(queues, specs, strict=True)]
    )
    first = await on.session.locate_delayed(queues, case.clock.now() + 1)
    expect_equal(len(first), count, "delayed jobs")
    found = await on.session.locate_waits([ref(number) for number in range(count)])
    ends = [WaitEnd(job.queue, job.id, job.run_at, None) for job, _ in found]
    expect_equal(await on.session.end_waits(ends), count, "ended waits")


@_prop("spi.waits.end", cases=EXTREME)
async def end(case: Case, mode: str) -> None:
    """`end_waits` makes the given jobs due, never in the future, and wakes their queues."""
    await case.advance(WIDE)
    on, other = await direct(case, mode), await direct(case)
    session, now, topics = on.session, case.clock.now(), [Topic("queue", on.name)]
    wait = NewWait("group")
    specs = [evolve(on.spec, delay=WIDE, headers=with_ref(number)) for number in range(5)]
    ids = await session.insert_many([FollowUp(on.name, on.payload, s, wait=wait) for s in specs])
    times = (now - 5, now + 5, None)
    ends = [WaitEnd(on.name, id_, now + WIDE, t) for id_, t in zip(ids, times, strict=False)]
    ends.append(WaitEnd(on.other, ids[3], now + WIDE, None))
    ends.append(WaitEnd(on.name, ids[3] + 2**32, now + WIDE, None))
    if on.engine.stores_waits:
        ends.append(WaitEnd(on.name, ids[4], now + WIDE - 1, None))
    async with expect_wakes(other.engine, topics, "end_waits"):
        expect_equal(await session.end_waits(ends, wake=topics), 3, "ended waits")
    found = await session.locate_waits([ref(number) for number in range(5)])
    found.sort(key=lambda pair: pair[0].id)
    run_ats = [job.run_at for job, _ in found]
    # The default of `promote_to` does not backdate.
    first = now if run_ats[0] == now and not on.engine.stores_waits else now - 5
    expect_equal(run_ats, [first, now, now, now + WIDE, now + WIDE], "due times")
    if on.engine.stores_waits:
        waits = [Wait("group", now, until) for until in [None] * 3 + [now + WIDE] * 2]
        expect_equal([wait for _, wait in found], waits, "the stored waits")
    claimed = await session.claim(on.name, on.worker, 9)
    expect_equal([job.id for job in claimed], ids[:3], "the next claim")


@_prop("spi.waits.resumes", cases=EXTREME)
async def resumes(case: Case, mode: str) -> None:
    """With `resumes_on_ack`, an `ack` ends the wait in `resumes`, unless its claim is lost."""
    on = await direct(case, mode)
    session, until = on.session, case.clock.now() + WIDE
    running = [(await on.running())[0] for _ in range(3)]
    waiting = FollowUp(on.name, on.payload, evolve(on.spec, delay=WIDE), wait=NewWait("group"))
    ids = await session.insert_many([waiting] * 3)
    acks = [
        Settlement(
            on.name,
            claim_of(job),
            "ack",
            records=[RecordWrite(f"place/{id_}", "0", "v")],
            resumes=WaitEnd(on.name, id_, until, None),
        )
        for job, id_ in zip(running, ids, strict=True)
    ]
    await session.settle([acks[2]._replace(resumes=None)])
    expect_equal(await session.settle(acks), 2, "acknowledged jobs")
    ready = [job.id for job in await session.claim(on.name, on.worker, 9)]
    if ready or on.engine.resumes_on_ack:
        expect_equal(ready, ids[:2], "the resumed jobs")


@_prop("spi.waits.busy")
async def busy(case: Case, mode: str = MODES[0]) -> None:
    """`end_waits` skips a job that an open transaction has deleted; `reserve_jobs` reports it."""
    on = await direct(case, mode)
    locked, free = await on.insert(2, delay=100)
    expect_equal(await on.session.reserve_jobs([locked, free]), set(), "busy jobs at first")
    if on.engine.single_writer:
        return
    ends = [WaitEnd(on.name, id_, case.clock.now() + 100, None) for id_ in (locked, free)]
    tx = await on.engine.begin()
    try:
        await tx.delete_unclaimed(on.name, locked)
        async with within(10, "`reserve_jobs` and `end_waits` to skip a busy job"):
            expect_equal(await on.session.reserve_jobs([locked, free]), {locked}, "busy jobs")
            expect_equal(await on.session.end_waits(ends), 1, "ended waits")
    finally:
        await tx.rollback()
    expect_equal(await on.session.end_waits(ends), 1, "ended waits after the rollback")
