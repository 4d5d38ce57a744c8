"""Claiming from many queues, and extending their claims, in one call."""

from __future__ import annotations

import asyncio
import functools
import itertools
from typing import TYPE_CHECKING, Any

from attrs import evolve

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
)
from alkstore_core import JobState
from alkstore_core.spi import Claim, Share

if TYPE_CHECKING:
    from alkstore_contract.case import Case
    from alkstore_core.spi import Claimed

_prop = functools.partial(prop, decided="Queues/Across queues")


def _share(limit: int, *queues: str) -> Share:
    return Share(dict.fromkeys(queues, limit), limit)


def _ids(claimed: Claimed) -> list[int]:
    return [job.id for job in claimed.jobs]


async def _take(on: Direct, *shares: Share) -> list[int]:
    return _ids(await on.session.claim_many(shares, on.worker))


@_prop("spi.claim_many.fields", cases=EXTREME)
async def fields(case: Case, mode: str) -> None:
    """`claim_many` changes and returns a job as `claim` does, and leaves the others unchanged."""
    on = await direct(case, mode)
    await on.insert(1, on.other, priority=0)
    others = await on.session.list_jobs(on.other, None, 9, 0)
    on.payload = b'"' + b"x" * 2**20 + b'"'
    job = await on.veteran(on.name)
    await case.advance(4)
    now = case.clock.now()
    job = evolve(job, state=JobState.PROCESSING, attempts=job.attempts + 1, worker_id=on.worker)
    job = evolve(job, claimed_at=now, claim_expires_at=now + WIDE)
    claimed = await on.session.claim_many([_share(1, on.other, on.name)], on.worker)
    expect_rows(claimed.jobs, [job], "the returned job")
    expect_rows(await on.stored(job, *others), [job, *others], "the stored jobs")
    await on.insert(2, on.other, visibility_timeout_s=LAST)
    claimed = await on.session.claim_many([_share(WIDE, on.other, on.name)], on.worker)
    deadlines = [job.claim_expires_at for job in claimed.jobs]
    expect_equal(deadlines, [LAST, LAST, now + WIDE], "deadlines, which saturate")


@_prop("spi.claim_many.order", cases=EXTREME)
async def order(case: Case, mode: str) -> None:
    """A share gets its best jobs by priority, ready time and id, whichever queue they are in."""
    on = await direct(case, mode)
    queues, now, on.payload = [on.other, on.text("c"), on.name], case.clock.now(), b"0"
    ranks = [(WIDE, 0), (-1, 5), (WIDE + 1, 0), (WIDE, 1), (0, 0), (WIDE, 0), (WIDE, 0), (WIDE, 1)]
    jobs = []
    for number, (priority, age) in enumerate(ranks):
        (job_id,) = await on.insert(1, queues[-number % 3], priority=priority, run_at=now - age)
        jobs.append((-priority, -age, job_id))
    best = [job_id for *_, job_id in sorted(jobs)]
    expect_equal(await _take(on, _share(2, *queues)), best[:2], "the best two jobs")
    expect_equal(await _take(on, _share(3, *queues)), best[2:5], "the next three jobs")
    # These two jobs sort before jobs that were already claimed. An engine that resumes its search
    # from the last claimed position would miss them.
    late = await on.insert(1, on.name, priority=LAST) + await on.insert(1, on.other, run_at=0)
    expect_equal(await _take(on, _share(9, *queues)), late + best[5:], "after two better jobs")


@_prop("spi.claim_many.limits")
async def limits(case: Case) -> None:
    """Shares are returned in turn, each within its own limit and those of its queues."""
    on = await direct(case)
    a, b, c, d, _ = [
        await on.insert(4, queue, priority=priority) for priority, queue in enumerate("abcde")
    ]
    shares = [Share({"a": 4, "b": 1}, 4), Share({"c": 3, "d": 2}, 3)]
    expect_equal(await _take(on, *shares), b[:1] + a[:3] + d[:2] + c[:1], "two shares")
    shares = [Share({"d": 1}, 9), _share(2, "unused"), Share({"a": 2, "b": 2}, 9), _share(1, "c")]
    expect_equal(await _take(on, *shares), d[2:3] + b[1:3] + a[3:] + c[1:2], "four shares")
    ready = [(await on.session.stats(queue)).ready for queue in "abcde"]
    expect_equal(ready, [0, 1, 2, 1, 4], "ready jobs left in each queue")


@_prop("spi.claim_ahead", cases=EXTREME)
async def ahead(case: Case, mode: str) -> None:
    """`claim_ahead` neither takes nor passes a job that must not be prefetched."""
    await case.advance(WIDE)
    on = await direct(case, mode)
    on.payload = b'"' + b"x" * 2**20 + b'"'
    kinds: dict[str, Any] = {"few": {"max_attempts": 2}, "expiry": {"expires": 9}}
    kinds |= {"retry": {}, "excluded": {}}
    for (kind, options), is_alone in itertools.product(kinds.items(), (True, False)):
        queue = on.text(f"{kind}-{is_alone}")
        other = queue if is_alone else on.text(f"other-{kind}")
        unused = [] if is_alone else [str(number) for number in range(1000)]
        excluded = [*unused, queue] if kind == "excluded" else []
        await on.insert(1, queue, priority=0, **options)
        if kind == "retry":
            (job,) = await on.session.claim(queue, on.worker, 1)
            await on.session.requeue(queue, claim_of(job), 0, "error")
        first = await on.insert(2, other)
        on.payload = b"0"
        await on.insert(1, other, priority=-1)
        share = _share(9, queue, other)
        claimed = await on.session.claim_ahead([share], on.worker, excluded)
        allowed = [] if other in excluded else first[: len(claimed.jobs)]
        expect_equal(_ids(claimed), allowed, f"the jobs prefetched before one of the kind {kind!r}")
        expect_equal(list(claimed.empty), [], "empty queues")
        stored = [await on.session.get_job(other, job.id) for job in claimed.jobs]
        expect_rows(stored, claimed.jobs, "the stored jobs")
        expect(all(job.worker_id == on.worker for job in claimed.jobs), "wrong worker id")
        expect_equal(len(await _take(on, share)), 4 - len(allowed), "jobs left to claim")


@_prop("spi.claim_ahead.slots")
async def ahead_with_slots(case: Case) -> None:
    """`claim_ahead` takes at most `slots` jobs that must not be prefetched, and skips none."""
    on = await direct(case)
    for shape, slots in itertools.product(("queue", "share", "shares"), (1, 3, WIDE)):
        a = f"a-{shape}-{slots}"
        b = a if shape == "queue" else f"b-{shape}-{slots}"
        excluded = [] if a == b else [b]
        ids = await on.insert(1, a, max_attempts=2) + await on.insert(1, a)
        ids += await on.insert(1, a, expires=WIDE) + await on.insert(1, a)
        ids += await on.insert(2, b, max_attempts=3 if excluded else 1)
        shares = [_share(9, a), _share(9, b)] if shape == "shares" else [_share(9, a, b)]
        claimed = await on.session.claim_ahead(shares, on.worker, excluded, slots=slots)
        count = min(len(claimed.jobs), {1: 2, 3: 5, WIDE: 6}[slots])
        expect_equal(_ids(claimed), ids[:count], f"the jobs of {shares} with slots={slots}")
        expect_rows(await on.stored(*claimed.jobs), claimed.jobs, "the stored jobs")
        rest = await on.session.claim_many(shares, on.worker)
        expect_equal(_ids(rest), ids[count:], "jobs left to claim")
        expect_equal({job.queue for job in rest.jobs} & {*claimed.empty}, set(), "empty queues")


@_prop("spi.claim_ahead.bytes", since="2.0")
async def ahead_bytes(case: Case) -> None:
    """With `max_bytes`, `claim_ahead` neither skips, loses nor hides a job."""
    on = await direct(case)
    size, shares = len(on.payload), [_share(9, "a", "b")]
    for max_bytes in (1, size + 1, WIDE):
        ids = await on.insert(3, "b", priority=1) + await on.insert(1, "a", priority=0)
        claimed = await on.session.claim_ahead(shares, on.worker, (), max_bytes=max_bytes)
        rest = (await on.session.claim_many(shares, on.worker)).jobs
        wanted = [{"id": job_id, "attempts": 1} for job_id in ids]
        expect_rows(claimed.jobs + rest, wanted, f"with max_bytes = {max_bytes}, and then the rest")
        expect_equal({job.queue for job in rest} & {*claimed.empty}, set(), "empty queues")


@_prop("spi.claim_many.claimable", cases=EXTREME)
async def claimable(case: Case, mode: str) -> None:
    """`claim_many` takes due and lapsed jobs only, and dead-letters those without attempts."""
    on = await direct(case, mode)
    share, on.payload = _share(2, on.name, on.other), b"0"
    exhausted = await on.running(3, max_attempts=1, priority=9)
    (lapsing,) = await on.running(1, on.other, priority=1)
    (delayed,) = await on.insert(delay=WIDE + 1, priority=2)
    await on.insert(1, on.other, delay=WIDE + 2)
    await on.insert(1, on.other, delay=1, expires=WIDE)
    await case.advance(WIDE)
    expect_equal(await _take(on, share), [], "in the last second of the claims and the delay")
    await case.advance(1)
    claimed = await on.session.claim_many([share], on.other)
    wanted = [{"id": delayed, "attempts": 1}, {"id": lapsing.id, "attempts": 2}]
    expect_rows(claimed.jobs, wanted, "one second later")
    dead = {"state": JobState.DEAD, "last_error": "max attempts exceeded", "attempts": 1}
    expect_rows(await on.stored(*exhausted), [dead] * 3, "jobs without attempts")


@_prop("spi.claim_many.empty", cases=EXTREME)
async def empty(case: Case, mode: str) -> None:
    """An unfilled share reports its drained queues, and no queue with a ready job is reported."""
    on = await direct(case, mode)
    unused, delayed, short, capped, best, worse, lapsed = queues = [on.text(n) for n in "abcdefg"]
    on.payload = b"0"
    await on.running(1, lapsed, priority=0, visibility_timeout_s=1)
    await on.insert(1, delayed, delay=9)
    for queue, count in ((short, 1), (capped, 3), (best, 3)):
        await on.insert(count, queue)
    await on.insert(1, worse, priority=0)
    await case.advance(2)
    unfilled = Share({unused: 1, delayed: 9, short: 2, capped: 2}, 9)
    claimed = await on.session.claim_many([_share(2, worse, best, lapsed), unfilled], on.worker)
    expect_equal(len(claimed.jobs), 5, "claimed jobs")
    expect_equal(sorted(set(claimed.empty)), queues[:3], "queues reported as empty")
    claimed = await on.session.claim_many([_share(9, *queues)], on.worker)
    expect_equal(len(claimed.jobs), 4, "claimed jobs")
    expect_equal(sorted(set(claimed.empty)), queues, "queues reported after their last job")


@_prop("spi.claim_many.bytes")
async def claim_bytes(case: Case) -> None:
    """`claim_many` stops early only at `max_bytes`, without skipping or hiding a better job."""
    on = await direct(case)
    size, shares = len(on.payload), [_share(9, "a", "b"), _share(9, "c")]
    for max_bytes in (1, size + 1, 2 * size, 4 * size + 1, WIDE):
        what = f"with max_bytes = {max_bytes} and payloads of {size} bytes"
        first = await on.insert(3, "b", priority=1) + await on.insert(1, "a", priority=0)
        second = await on.insert(2, "c")
        claimed = await on.session.claim_many(shares, on.worker, max_bytes=max_bytes)
        rest = (await on.session.claim_many(shares, on.worker)).jobs
        taken = len(claimed.jobs) * size
        expect(not rest or taken >= max_bytes, f"{what}: it stopped at {taken} bytes")
        for ids in (first, second):
            jobs = [job for job in claimed.jobs + rest if job.id in ids]
            wanted = [{"id": job_id, "attempts": 1} for job_id in ids]
            expect_rows(jobs, wanted, f"{what}: this call's jobs and then the next one's")
        hidden = [job.queue for job in rest if job.queue in claimed.empty]
        expect_equal(hidden, [], f"{what}: queues with jobs that were reported as empty")


@_prop("spi.claim_many.exclusive")
async def exclusive(case: Case) -> None:
    """Concurrent calls of `claim_many` and `claim` hand out each job once, on its first attempt."""
    clients, queues = [await direct(case), await direct(case)], list("abc")
    ids = [job_id for queue in queues for job_id in await clients[0].insert(12, queue)]

    async def drain(on: Direct, share: Share) -> list[Claim]:
        claims: list[Claim] = []
        while len(claims) <= len(ids):
            jobs = (await on.session.claim_many([share], on.worker)).jobs
            jobs += await on.session.claim("b", on.worker, 1)
            if not jobs:
                break
            claims += map(claim_of, jobs)
        return claims

    shares = _share(3, *queues), _share(2, *reversed(queues))
    results = await asyncio.gather(*(drain(on, share) for on in clients for share in shares))
    results.append(await drain(clients[0], shares[0]))
    claims = sorted(claim for result in results for claim in result)
    expect_equal(claims, [Claim(job_id, 1) for job_id in sorted(ids)], "claims")


@_prop("spi.extend_many", cases=EXTREME)
async def extend_many(case: Case, mode: str) -> None:
    """`extend_many` moves the deadline of each live claim, and answers in the order asked."""
    on = await direct(case, mode)
    extend, name = on.session.extend_many, on.name
    (lapsed,) = await on.running(visibility_timeout_s=WIDE - 1)
    first, second, third = await on.running(3)
    await on.veteran(on.other)
    (veteran,) = await on.session.claim(on.other, on.worker, 1)
    await case.advance(WIDE)
    claims = [
        (on.other, claim_of(veteran)),
        (name, claim_of(lapsed)),
        (name, Claim(second.id, 1 + 2**32)),
        (name, claim_of(first)),
        (on.other, claim_of(third)),
        (name, Claim(third.id + 2**32, 1)),
    ]
    live = [True, False, False, True, False, False]
    for seconds, deadline in ((LAST, LAST), (WIDE, case.clock.now() + WIDE)):
        expect_equal(await extend(claims, seconds), live, "which claims were live")
        extended = [evolve(job, claim_expires_at=deadline) for job in (veteran, first)]
        expect_rows(await on.stored(veteran, first), extended, "jobs with a live claim")
    expect_rows(await on.stored(lapsed, second, third), [lapsed, second, third], "other jobs")
