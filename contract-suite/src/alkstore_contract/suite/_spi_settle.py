"""Test how each action of `settle` (ack, retry, dead, release, refund) changes a claimed job."""

from __future__ import annotations

import functools
from typing import TYPE_CHECKING, Any

from attrs import evolve

from alkstore_contract.expect import expect, expect_equal
from alkstore_contract.model.numbers import LAST
from alkstore_contract.properties import prop
from alkstore_contract.suite._direct import (
    EXTREME,
    WIDE,
    claim_of,
    direct,
    expect_rows,
    expect_stale,
    ref,
)
from alkstore_core import JobState
from alkstore_core.spi import RecordWrite, Settlement, Share

if TYPE_CHECKING:
    from alkstore_contract.case import Case
    from alkstore_contract.suite._direct import Action
    from alkstore_core import Job

_prop = functools.partial(prop, decided="Queues/Across queues", needs="tasks")


def ending(job: Job, action: Action, delay: int = 0, error: str | None = None) -> Settlement:
    """Return a `Settlement` that ends the job's claim with `action`, with no extra writes."""
    return Settlement(job.queue, claim_of(job), action, delay, error)


def _pending(job: Job, **changes: Any) -> Job:
    unclaimed = evolve(job, worker_id=None, claimed_at=None, claim_expires_at=None)
    return evolve(unclaimed, state=JobState.PENDING, **changes)


@_prop("spi.settle.actions", cases=EXTREME)
async def actions(case: Case, mode: str) -> None:
    """One `settle` acks, retries, dead-letters, releases and snoozes as the single methods do."""
    on = await direct(case, mode)
    on.payload, error = b"0", on.error.upper()
    for with_records in (False, True):
        queues = [on.text(f"{letter}{with_records}") for letter in "ab"]
        for queue in queues:
            for job in await on.running(5, queue):
                await on.session.requeue(queue, claim_of(job), 0, on.error)
        a, b = [await on.session.claim(queue, on.worker, 5) for queue in queues]
        await case.advance(4)
        now = case.clock.now()
        dead: dict[str, Any] = {"state": JobState.DEAD, "died_at": now}
        outcomes: list[tuple[Settlement, Job | None]] = [
            (ending(b[0], "ack"), None),
            (
                ending(a[0], "retry", WIDE, error),
                _pending(a[0], run_at=now + WIDE, last_error=error),
            ),
            (ending(b[1], "dead", 0, error), evolve(b[1], last_error=error, **dead)),
            (ending(a[1], "release"), _pending(a[1], attempts=1)),
            (ending(b[2], "release", WIDE), _pending(b[2], attempts=1, run_at=now + WIDE)),
            (ending(a[2], "ack"), None),
            (ending(b[3], "retry"), _pending(b[3], run_at=now, last_error=None)),
            (ending(a[3], "dead", 0, "other"), evolve(a[3], last_error="other", **dead)),
            (ending(b[4], "release", LAST), _pending(b[4], attempts=1, run_at=LAST)),
            (ending(a[4], "retry", LAST, "x"), _pending(a[4], run_at=LAST, last_error="x")),
        ]
        settlements = [
            each._replace(records=[RecordWrite(ref(number), "0", "v")] if with_records else ())
            for number, (each, _) in enumerate(outcomes)
        ]
        expect_equal(await on.session.settle(settlements), len(outcomes), "settled claims")
        for each, wanted in outcomes:
            found = await on.engine.auto.get_job(each.queue, each.claim.id)
            what = f"{each.action} with delay {each.delay} and {len(each.records)} records"
            expect_rows([found], [wanted] if wanted else [], what)
        # The released job `a[1]` sorts before jobs that were claimed after it. An engine that
        # resumes its search from the last claimed position would miss it.
        claimed = await on.session.claim_many([Share(dict.fromkeys(queues, 9), 9)], on.worker)
        expect_equal([job.id for job in claimed.jobs], [a[1].id, b[3].id], "claimable jobs")


@_prop("spi.settle.release_error", cases=EXTREME)
async def release_error(case: Case, mode: str) -> None:
    """A `release` with an error stores it or keeps the old one, and still restores the attempt."""
    on = await direct(case, mode)
    before, error = await on.veteran(on.name), on.error.upper()
    for delay in (0, 5):
        (job,) = await on.session.claim(on.name, on.worker, 1)
        expect_equal(await on.session.settle([ending(job, "release", delay, error)]), 1, "settled")
        (after,) = await on.session.list_jobs(on.name, None, 9, 0)
        expect(after.last_error in {on.error, error}, "last_error is neither the old nor the new")
        wanted = evolve(before, run_at=before.run_at + delay, last_error=after.last_error)
        expect_rows([after], [wanted], f"release with delay {delay}")


@_prop("spi.settle.refund", cases=EXTREME)
async def refund(case: Case, mode: str) -> None:
    """A `refund` restores the attempt once, and nobody gets the job before the claim's deadline."""
    on = await direct(case, mode)
    session, name = on.session, on.name
    (earlier,) = await on.running(max_attempts=2)
    await session.requeue(name, claim_of(earlier), 4, on.error)
    await case.advance(4)
    (job,) = await session.claim(name, on.worker, 1)
    await case.advance(4)
    settlements = [ending(job, "refund", WIDE - 4)]
    expect_equal(await session.settle(settlements), 1, "settled claims")
    expect_equal(await session.settle(settlements), 0, "a second refund of the claim")
    await expect_stale(session, name, claim_of(job))
    # The refund set `attempts` back to 1, which is also the attempt number of the `earlier` claim.
    # That claim has ended and must still be rejected.
    expect_equal(await session.settle([ending(earlier, "ack")]), 0, "settle of an earlier claim")
    extended = await session.extend_many([(name, claim_of(earlier))], 1)
    expect_equal(extended, [False], "extend_many of an earlier claim")
    await case.advance(WIDE - 5)
    expect_equal(await session.claim(name, on.other, 1), [], "a claim before the deadline")
    await case.advance(2)
    wanted = {"id": job.id, "attempts": 2, "last_error": on.error}
    expect_rows(await session.claim(name, on.other, 1), [wanted], "a claim after the deadline")
