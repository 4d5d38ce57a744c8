"""Test the methods with which monitoring tools read many queues at once."""

from __future__ import annotations

import functools
from typing import TYPE_CHECKING

from attrs import evolve

from alkstore_contract.expect import expect_equal
from alkstore_contract.properties import prop
from alkstore_contract.suite._direct import EXTREME, claim_of, direct, expect_summaries, with_ref
from alkstore_core.spi import NewWait, Settlement

if TYPE_CHECKING:
    from alkstore_contract.case import Case

_prop = functools.partial(prop, decided="Queues/Across queues", cases=EXTREME)


@_prop("spi.many_queues.stats")
async def stats(case: Case, mode: str) -> None:
    """`stats_many` returns the `stats` of the given queues, including empty ones."""
    on = await direct(case, mode)
    await on.dead()
    await on.running(2, expires=2)
    await on.running(3, visibility_timeout_s=1)
    await on.running(4, visibility_timeout_s=1, expires=2)
    await on.insert(5, delay=3)
    await on.insert(6, delay=2)
    await on.insert(7, expires=2)
    await on.insert(8)
    await on.insert(1, on.other, delay=1)
    await on.insert(1, on.text("not wanted"))
    await case.advance(2)
    queues = [on.name, on.other, on.text("empty")]
    wanted = {queue: await on.session.stats(queue) for queue in queues}
    expect_equal(await on.session.stats_many(queues), wanted, "stats_many")


@_prop("spi.many_queues.retries")
async def retries(case: Case, mode: str) -> None:
    """`count_retries` counts failed and marked jobs among the first that are due within a range."""
    on = await direct(case, mode)
    session, now = on.session, case.clock.now()
    for delay, error, expires in ((1, "e", 9), (2, "e", 9), (3, None, 9), (4, "e", 1), (8, "e", 9)):
        (job,) = await on.running(expires=expires)
        await session.requeue(on.name, claim_of(job), delay, error)
    marked = [b'{"again":0}', b'{"again":10}', b'{"other":1}']
    for queue in (on.name, on.other):
        await session.insert_jobs(queue, marked, evolve(on.spec, delay=5))
    await case.advance(1)
    count = functools.partial(session.count_retries, [on.name, on.other], now + 1, now + 8)
    expect_equal(await count(9, None), {on.name: (1, False), on.other: (0, False)}, "failed jobs")
    expect_equal(await count(9, "again"), {on.name: (2, False), on.other: (1, False)}, "with marks")
    expect_equal((await count(2, "again"))[on.name], (1, True), "the first two jobs")


@_prop("spi.many_queues.waits")
async def waits(case: Case, mode: str) -> None:
    """For `count_retries`, a stored wait decides while it lasts, whatever the job's last error."""
    on = await direct(case, mode)
    if not on.engine.stores_waits:
        return
    session, now = on.session, case.clock.now()

    async def expect_count(count: int, what: str) -> None:
        found = await session.count_retries([on.name], now, now + 99, 9, None)
        expect_equal(found, {on.name: (count, False)}, what)

    (job,) = await on.running(headers=with_ref(1))
    for reason, is_retry in (("retry", True), (None, True), ("sleep", False)):
        if reason:
            wait = Settlement(on.name, claim_of(job), "release", 5, wait=NewWait(reason))
            await session.settle([wait])
        else:
            await session.requeue(on.name, claim_of(job), 9, on.error)
        await expect_count(int(is_retry), f"a job that waits for {reason or 'its backoff'}")
        await session.promote(on.name, job.id)
        (job,) = await session.claim(on.name, on.worker, 1)
    await session.requeue(on.name, claim_of(job), 9, on.error)
    await expect_count(1, "a job that has failed after a sleep")


@_prop("spi.many_queues.claimed")
async def claimed(case: Case, mode: str) -> None:
    """`locate_claimed` finds each queue's claim that expires first, even if it has expired."""
    on = await direct(case, mode)
    await on.running()
    first = [*await on.running(visibility_timeout_s=1), *await on.running(1, on.other)]
    await on.insert(1, on.text("pending"))
    await case.advance(2)
    found = await on.session.locate_claimed([on.name, on.other, on.text("pending")])
    expect_summaries(sorted(found, key=lambda job: job.id), [*first], "locate_claimed")


@_prop("spi.many_queues.samples")
async def samples(case: Case, mode: str) -> None:
    """`locate_samples` finds one job of each queue in any state, and prefers a live one."""
    on = await direct(case, mode)
    queues = [on.name, *map(on.text, ("claimed", "delayed", "expired", "ready"))]
    ids = [*await on.dead(), (await on.running(1, queues[1]))[0].id]
    ids += [*await on.insert(1, queues[2], delay=9), *await on.insert(1, queues[3], expires=1)]
    ids += await on.insert(1, queues[4])
    await case.advance(1)
    await on.session.claim(queues[3], on.worker, 1)
    found = sorted(await on.session.locate_samples([*queues, on.other]), key=lambda job: job.id)
    wanted = [await on.session.get_job(*each) for each in zip(queues, ids, strict=True)]
    expect_summaries(found, wanted, "locate_samples")
    live = await on.insert()
    expect_equal([job.id for job in await on.session.locate_samples([on.name])], live, "a live job")


@_prop("spi.many_queues.deaths")
async def deaths(case: Case, mode: str) -> None:
    """`list_last_deaths` returns the latest deaths among the dead jobs with the highest ids."""
    on = await direct(case, mode)
    (late,), early, now = await on.claimed(), await on.dead(3), case.clock.now()
    await case.advance(1)
    await on.session.bury(on.name, late, 'é"\n' * 101)
    rows = [*((now, id_, on.error[:300]) for id_ in early), (now + 1, late.id, 'é"\n' * 100)]
    for limit, span, wanted in ((9, 2**63 - 1, rows), (2, 4, rows[2:]), (2, 3, rows[1:3])):
        found = await on.session.list_last_deaths([on.name, on.other], limit, span)
        expect_equal(found, {on.name: wanted, on.other: []}, f"the last {limit} of {span}")
