"""Test the methods that keep finished jobs. An engine need not keep any."""

from __future__ import annotations

import functools
import json
from typing import TYPE_CHECKING

from alkstore_contract.expect import expect_equal
from alkstore_contract.properties import prop
from alkstore_contract.suite._direct import EXTREME, WIDE, direct, ref, with_ref
from alkstore_core.spi import Claim, FinishedJob, PlainFinish, Settlement

if TYPE_CHECKING:
    from alkstore_contract.case import Case
    from alkstore_contract.suite._direct import Direct

_prop = functools.partial(prop, decided="Queues/Job control")


def _finished(on: Direct, number: int, keep_until: int, job_id: int = 1) -> FinishedJob:
    # The order of the keys and the form of the numbers must survive.
    text = f'{{"zz":1e+22,"a":{json.dumps(on.text("é", 5000), ensure_ascii=False)},"b":-0.0}}'
    headers = f'{{"b":"","a":"{on.text("h", 300)}"}}'
    return FinishedJob(
        *(ref(number), job_id, on.name, on.other, "succeeded", text, headers),
        *(on.number, on.number + 1, on.worker, on.error, on.number + 2),
        *(1_700_000_000.001, 1_700_000_000.999, keep_until, text),
    )


@_prop("spi.finished.stored", cases=EXTREME)
async def stored(case: Case, mode: str) -> None:
    """Finished jobs are read back unchanged, by ref or in pages, until they are deleted."""
    on = await direct(case, mode)
    session, until = on.session, case.clock.now() + 9
    jobs = [_finished(on, number, until, on.number) for number in range(70)]
    jobs[1] = jobs[1]._replace(queue=None, worker=None, error=None, started_at=None, details=None)
    if not on.engine.keeps_finished:
        expect_equal(await session.scan_finished("", 9, 2**30), [], "finished jobs")
        return
    replaced = [job._replace(state="cancelled", attempts=0) for job in jobs[:2]]
    await session.keep_finished(replaced[:1])
    await session.keep_finished([replaced[1], *reversed(jobs)])
    found = await session.get_finished([ref(number) for number in range(99)])
    expect_equal(sorted(found, key=lambda job: job.ref), jobs, "get_finished")
    (brief,) = await session.get_finished([ref(0)], brief=True)
    expect_equal(
        brief._replace(arguments=jobs[0].arguments, details=jobs[0].details), jobs[0], "brief"
    )
    expect_equal(await session.scan_finished(ref(1), 3, 2**30), jobs[2:5], "a page")
    expect_equal((await session.scan_finished("", 9, 1))[:1], jobs[:1], "a page of one byte")
    expect_equal(await session.forget_finished([ref(0), ref(1), ref(99)]), 2, "deleted jobs")
    expect_equal(await session.scan_finished("", 99, 2**30), jobs[2:], "the remaining jobs")


@_prop("sizes.finished")
async def sizes(case: Case) -> None:
    """One call keeps, reads, deletes or prunes over 1,000 finished jobs."""
    on, count = await direct(case), 1001
    if not on.engine.keeps_finished:
        return
    session, refs = on.session, [ref(number) for number in range(count)]
    jobs = [_finished(on, number, case.clock.now() + 1) for number in range(count)]
    await session.keep_finished(jobs)
    expect_equal(len(await session.get_finished(refs)), count, "jobs read by ref")
    expect_equal(len(await session.scan_finished("", WIDE, WIDE)), count, "jobs in one page")
    expect_equal(await session.forget_finished(refs), count, "deleted jobs")
    await session.keep_finished(jobs)
    await case.advance(1)
    expect_equal(await session.prune_finished(WIDE), count, "pruned jobs")


@_prop("spi.finished.settle", cases=EXTREME)
async def settle(case: Case, mode: str) -> None:
    """`settle` keeps a `finished` job only if it acknowledges its claim."""
    on = await direct(case, mode)
    if not on.engine.keeps_finished:
        return
    acks = []
    for number, job in enumerate(await on.running(5)):
        claim = Claim(job.id, job.attempts + (number in {1, 3}))
        row = _finished(on, number, case.clock.now() + 9, job.id)
        acks.append(Settlement(on.name, claim, "ack", finished=row))
    expect_equal(await on.session.settle(acks[:2]), 1, "live claims among acks")
    mixed = [*acks[2:4], acks[4]._replace(action="dead", error="e")]
    expect_equal(await on.session.settle(mixed), 2, "live claims among other outcomes")
    plain = []
    for number in (5, 6, 7):
        (job,) = await on.running(headers=with_ref(number))
        shared = (on.other, None, case.clock.now() + 9, "[]")
        finish = PlainFinish(ref(number), job, number + 0.001, number + 0.999, shared)
        plain.append(Settlement(on.name, Claim(job.id, job.attempts), "ack", finished=finish))
    await on.session.release(on.name, [plain[1].claim])
    expect_equal(await on.session.settle(plain[::-1]), 2, "live claims among plain jobs")
    kept = [each.finished_job for each in (acks[0], acks[2], plain[0], plain[2])]
    expect_equal(await on.session.scan_finished("", 9, 2**30), kept, "finished jobs")


@_prop("spi.finished.expiry", cases=EXTREME)
async def expiry(case: Case, mode: str) -> None:
    """From its `keep_until`, a finished job is never returned, and `prune_finished` deletes it."""
    on = await direct(case, mode)
    session, now = on.session, case.clock.now()
    if not on.engine.keeps_finished:
        expect_equal(await session.prune_finished(9), 0, "pruned jobs")
        return
    jobs = [_finished(on, number, now + left) for number, left in enumerate((1, 1, 1, 2))]
    await session.keep_finished(jobs)
    expect_equal(await session.prune_finished(9), 0, "jobs pruned early")
    await case.advance(1)
    expect_equal(await session.get_finished([job.ref for job in jobs]), jobs[3:], "get_finished")
    expect_equal(await session.scan_finished("", 1, 2**30), jobs[3:], "scan_finished")
    expect_equal([await session.prune_finished(2) for _ in range(3)], [2, 1, 0], "pruned jobs")
    expect_equal(await session.scan_finished("", 9, 2**30), jobs[3:], "the remaining job")
