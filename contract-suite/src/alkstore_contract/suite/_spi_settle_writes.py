"""Test the extra effects of `settle`: record writes, follow-up jobs and notifications.

They must happen only if `settle` succeeds in ending the job's claim.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
from typing import TYPE_CHECKING, Final

from attrs import asdict, evolve

from alkstore_contract.expect import expect, expect_equal
from alkstore_contract.model.numbers import LAST
from alkstore_contract.properties import prop
from alkstore_contract.suite._direct import (
    EXTREME,
    WIDE,
    Direct,
    claim_of,
    direct,
    expect_rows,
    expect_wakes,
    ref,
    with_ref,
)
from alkstore_contract.suite._spi_settle import ending
from alkstore_core.spi import Claim, FollowUp, RecordWrite, Settlement, Share, StoredRecord, Topic

if TYPE_CHECKING:
    from alkstore_contract.case import Case
    from alkstore_contract.suite._direct import Action
    from alkstore_core import Job
    from alkstore_core.spi import Session

_prop = functools.partial(prop, decided="Queues/Across queues")

_ACTIONS: Final[tuple[Action, ...]] = ("ack", "retry", "dead", "release", "refund")
_NEXT: Final = "next"
"""The queue for follow-up jobs, which `settle` enqueues while it ends another job's claim."""


async def _with_writes(on: Direct, jobs: list[Job], *actions: Action) -> list[Settlement]:
    """Return a `Settlement` for each job, cycling through `actions`.

    Besides ending the job's claim, each adds a record, deletes another and enqueues a job.
    """
    await on.session.put_records([RecordWrite(f"old/{job.id}", "0", "v") for job in jobs])
    return [
        ending(job, actions[number % len(actions)], 0, "failed")._replace(
            records=[RecordWrite(f"new/{job.id}", "0", "v")],
            deletions=[(f"old/{job.id}", "v")],
            jobs=[FollowUp(_NEXT, b"%d" % job.id, on.spec)],
        )
        for number, job in enumerate(jobs)
    ]


async def _expect_writes(session: Session, done: list[Job], undone: list[Job], what: str) -> None:
    """Check that the writes built by `_with_writes` were applied to the right jobs.

    They must have been applied exactly once for each job in `done`, and for no job in `undone`.
    """
    keys = [f"new/{job.id}" for job in done] + [f"old/{job.id}" for job in undone]
    records = await session.scan_records("", "", 999)
    expect_equal([record.key for record in records], sorted(keys), f"{what}: records")
    followers = [int(job.payload) for job in await session.list_jobs(_NEXT, None, 999, 0)]
    expect_equal(sorted(followers), sorted(job.id for job in done), f"{what}: follow-up jobs")


def _atomic(on: Direct) -> Session:
    """Return a session whose `settle` is atomic, using a transaction if the engine needs one."""
    return on.session if on.session.settles_atomically else Direct(on.store, EXTREME[1]).session


@_prop("spi.settle.writes", cases=EXTREME, needs="tasks")
async def writes(case: Case, mode: str) -> None:
    """A settlement's records, deletions and jobs work as the single methods do."""
    on = await direct(case, mode)
    session, now = on.session, case.clock.now()
    first, second = await on.running(2)
    new, replaced, deleted, kept, absent = [on.text(letter, 1024) for letter in "abcde"]
    await session.put_records(
        [RecordWrite(key, "0", "old", 9) for key in (replaced, deleted, kept)]
    )
    value, payload = f'{{"z": 1.10,  "é": "{"x" * 70_000}"}}', b'"' + b"x" * 2**20 + b'"'
    followers = [
        FollowUp(on.other, payload, evolve(on.spec, delay=WIDE, expires=3 * WIDE)),
        FollowUp(on.other, b"1", evolve(on.spec, run_at=WIDE, priority=-1, headers=with_ref(1))),
        FollowUp(on.other, b"2", evolve(on.spec, delay=LAST, expires=LAST, headers=None)),
    ]
    settlements = [
        ending(first, "ack")._replace(
            records=[RecordWrite(new, value, ref(0), WIDE, ref(1))],
            deletions=[(absent, "old"), (kept, "other")],
            jobs=followers[:2],
        ),
        ending(second, "dead", 0, "failed")._replace(
            records=[RecordWrite(replaced, "1", "new")],
            deletions=[(deleted, "old")],
            jobs=followers[2:],
        ),
    ]
    expect_equal(await session.settle(settlements), 2, "settled claims")
    records = [
        StoredRecord(new, value, ref(0), now + WIDE, ref(1), now),
        StoredRecord(replaced, "1", "new", None, None, now),
        StoredRecord(kept, "0", "old", now + 9, None, now),
    ]
    expect_equal(await session.scan_records("", "", 9), records, "records")
    expect_rows(await session.find_jobs([ref(1)]), [{"payload": b"1"}], "a follow-up job by ref")
    for follower in followers:
        await session.insert_jobs(_NEXT, [follower.payload], follower.spec)
    found, wanted = [
        sorted(await session.list_jobs(queue, None, 9, 0), key=lambda job: job.payload)
        for queue in (on.other, _NEXT)
    ]
    rows = [asdict(job) | {"queue": on.other} for job in wanted]
    for row in rows:
        del row["id"]
    expect_rows(found, rows, "follow-up jobs")


@_prop("spi.settle.fence", cases=EXTREME, needs="tasks")
async def fence(case: Case, mode: str) -> None:
    """Nothing is written for a claim that is not live, and the other settlements go through."""
    on = await direct(case, mode)
    on.payload, count = b"0", len(_ACTIONS)
    lapsed = await on.running(count, visibility_timeout_s=WIDE - 1)
    live, moved, retried, aliased = [await on.running(count) for _ in range(4)]
    await case.advance(WIDE)
    stale = [
        *await _with_writes(on, lapsed, *_ACTIONS),
        *(each._replace(queue=on.other) for each in await _with_writes(on, moved, *_ACTIONS)),
        *(
            each._replace(claim=Claim(each.claim.id, 1 + 2**32))
            for each in await _with_writes(on, retried, *_ACTIONS)
        ),
        *(
            each._replace(claim=Claim(each.claim.id + 2**32, 1))
            for each in await _with_writes(on, aliased, *_ACTIONS)
        ),
    ]
    bare = [each._replace(records=(), deletions=(), jobs=()) for each in reversed(stale)]
    expect_equal(await on.session.settle(bare), 0, "claims that are not live, without writes")
    mixed = stale[:7] + await _with_writes(on, live, *_ACTIONS) + stale[7:]
    expect_equal(await on.session.settle(mixed), count, "claims in their last second, among others")
    expect_equal(await on.session.settle(mixed), 0, "the same claims again")
    untouched = lapsed + moved + retried + aliased
    expect_rows(await on.stored(*untouched), untouched, "jobs whose claim did not match")
    await _expect_writes(on.session, live, untouched, "after settle")


@_prop("spi.settle.rollback", needs="tasks")
async def rollback(case: Case) -> None:
    """In a transaction, `settle` and the other batched writes roll back with it."""
    on = await direct(case)
    auto, name = on.session, on.name
    extended, *jobs = await on.running(1 + len(_ACTIONS))
    settlements = await _with_writes(on, jobs, *_ACTIONS)
    (delayed,) = await on.insert(delay=9)
    await on.insert(1, "ready")
    await on.insert(1, "expired", expires=0)
    before = await auto.dump("jobs", None, 99)
    tx = await on.engine.begin()
    try:
        results = {
            "claim_many": (await tx.claim_many([Share({"ready": 1}, 1)], on.worker)).jobs,
            "extend_many": all(await tx.extend_many([(name, claim_of(extended))], 5)),
            "promote_to": await tx.promote_to(name, delayed, 0),
            "sweep_unclaimed": await tx.sweep_unclaimed("expired", 1),
            "settle": await tx.settle(settlements),
            "list_deaths": await tx.list_deaths(name, 0, 1, 0),
        }
        expect_equal([call for call, result in results.items() if not result], [], "no effect")
        await _expect_writes(tx, jobs, [], "inside the transaction")
        await _expect_writes(auto, [], jobs, "outside the transaction")
    finally:
        await tx.rollback()
    expect_equal(await auto.dump("jobs", None, 99), before, "jobs after the rollback")
    await _expect_writes(auto, [], jobs, "after the rollback")


@_prop("spi.settle.atomic", needs="tasks")
async def atomic(case: Case) -> None:
    """With `settles_atomically`, or in a transaction, no client sees only part of a `settle`."""
    on, observer = await direct(case), (await direct(case)).session
    jobs = await on.running(10) + await on.running(10, on.other)
    settlements = await _with_writes(on, jobs, "ack")
    settling = asyncio.ensure_future(_atomic(on).settle(settlements))
    progress: list[int] = []
    while not settling.done():
        # Convert each read to the number of jobs that it shows as acked (each queue holds half of
        # the 20 jobs). That number must be 0 or 20, and must never decrease.
        progress.append(len(await observer.scan_records("new/", "", 99)))
        progress.append(20 - 2 * len(await observer.list_jobs(on.name, None, 99, 0)))
        progress.append(len(await observer.list_jobs(_NEXT, None, 99, 0)))
        progress.append(20 - 2 * len(await observer.list_jobs(on.other, None, 99, 0)))
    expect_equal(await settling, 20, "settled claims")
    whole = set(progress) <= {0, 20} and progress == sorted(progress)
    expect(whole, f"of 20 settlements, another client's successive reads saw: {progress}")


@_prop("spi.settle.cancelled", needs="tasks")
async def cancelled(case: Case) -> None:
    """With `settles_atomically`, a cancelled `settle` has its full effect or none."""
    on = await direct(case)
    done: list[Job] = []
    for steps in (1, 2, 4, 8, 16, 32):
        jobs = await on.running(4)
        settlements = await _with_writes(on, jobs, "ack", "dead")
        # If the engine lacks `settles_atomically`, core wraps these calls in a transaction.
        # Cancelling then cannot leave partial writes, so there is nothing to test.
        if on.session.settles_atomically:
            settling = asyncio.ensure_future(on.session.settle(settlements))
            for _ in range(steps):
                await asyncio.sleep(0)
            settling.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                await settling
        left = await _atomic(on).settle(settlements)
        expect(left in {0, 4}, f"a cancelled call left {left} of its 4 claims live")
        done += jobs
    await _expect_writes(on.session, done, [], "after repeating each cancelled call")


@_prop("spi.settle.race", needs="tasks")
async def race(case: Case) -> None:
    """Of concurrent settlements of one claim, exactly one counts and makes its writes."""
    on, rival = await direct(case), await direct(case)
    jobs = await on.running(10) + await on.running(10, on.other)
    settlements = await _with_writes(on, jobs, "ack", "dead", "retry")
    *counts, _ = await asyncio.gather(
        _atomic(on).settle(settlements),
        _atomic(rival).settle(settlements),
        rival.session.extend_many([(job.queue, claim_of(job)) for job in jobs], 60),
    )
    expect_equal(counts, [20, 0] if counts[0] else [0, 20], "settled claims of the two calls")
    await _expect_writes(on.session, jobs, [], "after both calls")


@_prop("spi.settle.wakes", cases=EXTREME)
async def wakes(case: Case, mode: str) -> None:
    """`settle` wakes other clients for each job that it makes ready, and for any other topic."""
    on, other = await direct(case, mode), await direct(case)
    queue, channel = Topic("queue", on.name), Topic("channel", on.name)
    jobs = await on.running(7)
    plain = [ending(jobs[0], "ack"), ending(jobs[1], "retry"), ending(jobs[2], "release")]
    for each in plain:
        topics = [channel] if each.action == "ack" else [queue, channel]
        async with expect_wakes(other.engine, topics, f"settle with {each.action}"):
            await on.session.settle([each], wake=topics)
    # Send two settlements in one call. The first makes no job ready: its claim has ended or, in the
    # second round, it is a delayed retry. The other is an ack that enqueues a job, so the queue's
    # subscribers must still be woken.
    lost = ending(jobs[0], "retry")
    for job, each in zip(jobs[3:], (lost, ending(jobs[6], "retry", 60)), strict=False):
        ack = ending(job, "ack")._replace(jobs=[FollowUp(on.name, b"0", on.spec)])
        async with expect_wakes(other.engine, [queue], "settle with a follow-up job"):
            await on.session.settle([each, ack], wake=[queue])
