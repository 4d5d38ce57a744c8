"""Finding, rescheduling and deleting jobs, and the sub-second clock `precise_now`."""

from __future__ import annotations

import asyncio
import contextlib
import functools
from datetime import timedelta
from typing import TYPE_CHECKING

from attrs import evolve

from alkstore_contract._time_limits import scaled
from alkstore_contract.expect import UnmetError, expect, expect_equal
from alkstore_contract.model.numbers import LAST
from alkstore_contract.properties import prop
from alkstore_contract.suite._direct import EXTREME, WIDE, direct, expect_rows, ref, with_ref
from alkstore_contract.suite._steps import claim
from alkstore_core import EnqueueOpts
from alkstore_core.spi import Claim, Topic

if TYPE_CHECKING:
    from alkstore_contract.case import Case

_prop = functools.partial(prop, decided="Queues/Job control", needs="tasks")


@_prop("spi.find_jobs", cases=EXTREME)
async def find_jobs(case: Case, mode: str) -> None:
    """A ref finds its job in any queue and state, also after a redrive, until it is deleted."""
    on = await direct(case, mode)
    session, name = on.session, on.name
    on.payload = b'"' + b"x" * 2**20 + b'"'
    (dead,) = await on.dead(headers=with_ref(0), expires=WIDE)
    on.payload = b"0"
    (running,) = await on.claimed(headers=with_ref(1))
    headers = {"a": on.worker, "alkstore-ref": ref(2)}
    waiting = await on.store.queue(on.other).enqueue(0, EnqueueOpts(delay=5, headers=headers))
    for unrelated in (None, with_ref(9), with_ref(0).replace("-ref", "-rex")):
        await on.insert(headers=unrelated)

    async def check(*jobs: tuple[str, int]) -> None:
        found = await session.find_jobs([ref(number) for number in range(4)])
        wanted = [await session.get_job(*job) for job in sorted(jobs, key=lambda job: job[1])]
        expect_rows(sorted(found, key=lambda job: job.id), wanted, "find_jobs")

    await check((name, dead), (name, running.id), (on.other, waiting))
    await session.ack(name, [running])
    await check((on.other, waiting), (name, await session.redrive(name, dead) or 0))


@_prop("spi.snooze", cases=EXTREME)
async def snooze(case: Case, mode: str) -> None:
    """`snooze` undoes a live claim and changes only the job's ready time."""
    on = await direct(case, mode)
    session, name = on.session, on.name
    await on.insert(3, expires=3 * WIDE)
    before = await session.list_jobs(name, None, 2, 0)
    first, second, third = [Claim(job.id, 1) for job in await session.claim(name, on.worker, 3)]
    await case.advance(WIDE)
    stale = [Claim(first.id, 1 + 2**32), Claim(first.id + 2**32, 1)]
    expect_equal(await session.snooze(name, stale, 1), 0, "other claims")
    expect_equal(await session.snooze(on.other, [first], 1), 0, "another queue")
    expect_equal(await session.snooze(name, [first], WIDE), 1, "in the claim's last second")
    expect_equal(await session.snooze(name, [first, second], LAST), 1, "one live claim of two")
    after = [evolve(before[0], run_at=case.clock.now() + WIDE), evolve(before[1], run_at=LAST)]
    expect_rows(await session.list_jobs(name, None, 2, 0), after, "snoozed jobs")
    await case.advance(1)
    expect_equal(await session.snooze(name, [third], 1), 0, "an expired claim")
    worn = {"queue": on.other, "run_at": 0, "attempts": WIDE - 1, "headers": with_ref(0)}
    (job_id,) = await on.clone("jobs", [worn])
    await session.claim(on.other, on.worker, 1)
    expect_rows(await session.find_jobs([ref(0)]), [{"attempts": WIDE}], "find_jobs")
    expect_equal(await session.snooze(on.other, [Claim(job_id, WIDE)], 1), 1, "a 64-bit attempt")


@_prop("spi.promote", cases=EXTREME)
async def promote(case: Case, mode: str) -> None:
    """`promote` makes a delayed job claimable at once and leaves every other job alone."""
    on = await direct(case, mode)
    session, name = on.session, on.name
    (delayed,) = await on.insert(delay=WIDE)
    others = [*await on.dead(), (await on.claimed())[0].id, *await on.insert(delay=1)]
    await case.advance(1)
    for job_id in (*others, delayed + 2**32):
        expect_equal(await session.promote(name, job_id), False, "a job that is not delayed")
    expect_equal(await session.promote(on.other, delayed), False, "another queue")
    # The job promoted below sorts before the job claimed here. An engine that resumes its search
    # from the last claimed position would miss the promoted job.
    await session.claim(name, on.worker, 9)
    expect_equal(await session.promote(name, delayed), True, "promote")
    wanted = {"id": delayed, "run_at": case.clock.now(), "attempts": 1}
    expect_rows(await session.claim(name, on.worker, 9), [wanted], "claim")


@_prop("spi.delete_unclaimed", cases=EXTREME)
async def delete_unclaimed(case: Case, mode: str) -> None:
    """`delete_unclaimed` deletes a waiting job, but never a dead one or one under a live claim."""
    on = await direct(case, mode)
    delete, name = on.session.delete_unclaimed, on.name
    (dead,), (running,) = await on.dead(), await on.claimed()
    (ready,), (delayed,) = await on.insert(), await on.insert(delay=LAST)
    await case.advance(WIDE)
    for job in ((name, dead), (name, running.id), (on.other, ready), (name, ready + 2**32)):
        expect_equal(await delete(*job), False, f"job {job[1]}")
    await case.advance(1)
    for job_id in (ready, delayed, running.id):
        expect_equal([await delete(name, job_id) for _ in range(2)], [True, False], f"job {job_id}")
    expect_equal(await on.session.list_jobs(name, None, 9, 0), [], "remaining jobs")


@_prop("spi.reschedule_wakes", cases=EXTREME)
async def reschedule_wakes(case: Case, mode: str) -> None:
    """`snooze` signals the caller's own subscribers, and `promote` also those of other clients."""
    on, other = await direct(case, mode), await direct(case)
    topic, claims = Topic("queue", on.name), await on.claimed()
    # `snooze` leaves the job delayed, so it need not signal other clients: they can find the job's
    # due time with `next_due`.
    calls = ((on, "snooze", (claims, 60)), (other, "promote", (claims[0].id,)))
    for client, method, arguments in calls:
        with contextlib.closing(await client.engine.signals.subscribe(topic)) as subscription:
            await getattr(on.session, method)(on.name, *arguments, wake=[topic])
            try:
                await asyncio.wait_for(subscription.wait(), scaled(10))
            except TimeoutError:
                raise UnmetError(f"{method} did not signal its topic") from None


@prop("spi.release_delay", decided="Queues/Handle", needs="tasks")
async def release_delay(case: Case) -> None:
    """`JobHandle.release(delay)` hides the job for that long and does not use up an attempt."""
    queue = (await case.store()).queue("work")
    await queue.enqueue(None, EnqueueOpts(max_attempts=1))
    handle = await claim(queue)
    for delay in (5, timedelta(seconds=4.5)):
        expect_equal(await handle.release(delay), True, "release")
        await case.advance(4)
        expect_equal(await queue.claim_one("worker"), None, "a claim before the delay ends")
        await case.advance(1)
        released, handle = handle, await claim(queue)
        expect_equal(await released.ack(), False, "ack of the released handle")
    expect_equal(await handle.release(-1), True, "release with a negative delay")
    expect_equal((await claim(queue)).job.attempts, 1, "attempts")


@prop("spi.precise_now", decided="Time")
async def precise_now(case: Case) -> None:
    """`precise_now` reads the same clock as `now`, whether injected or the engine's own."""
    injected = (await direct(case)).engine
    expect(await injected.precise_now() == case.clock.now(), "it follows the injected clock")
    own = (await case.store(wall_clock=True))._runtime.engine  # noqa: SLF001
    before, precise, after = await own.now(), await own.precise_now(), await own.now()
    expect(before <= precise < after + 1, f"{precise} is not between {before} and {after + 1}")
