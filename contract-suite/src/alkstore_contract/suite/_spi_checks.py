"""The optional methods with which a worker finds work across queues."""

from __future__ import annotations

import functools
from typing import TYPE_CHECKING

from alkstore_contract.expect import expect, expect_equal
from alkstore_contract.properties import prop
from alkstore_contract.suite._direct import direct
from alkstore_core import JobState

if TYPE_CHECKING:
    from alkstore_contract.case import Case

_prop = functools.partial(prop, decided="Queues/Job control")


@_prop("spi.list_unreported")
async def list_unreported(case: Case) -> None:
    """`list_unreported` returns these queues' deaths since a time, except the marked ones."""
    on = await direct(case)
    session = on.session
    await on.dead()
    await case.advance(1)
    first, second = await on.dead(2)
    since = case.clock.now()
    found = await session.list_unreported([on.name, on.other], since, 9)
    expect_equal(sorted(job.id for job in found), [first, second], "unreported deaths")
    expect_equal(await session.list_unreported([on.other], 0, 9), [], "another queue")
    wanted = [second] if await session.mark_reported([first]) else [first, second]
    found = await session.list_unreported([on.name], since, 9)
    expect_equal(sorted(job.id for job in found), wanted, "after mark_reported")


@_prop("spi.queues_to_sweep")
async def queues_to_sweep(case: Case) -> None:
    """`queues_to_sweep` finds each queue with an expired job or a dead job past its retention."""
    on = await direct(case)
    await on.dead(dead_letter_retention_s=1)
    await on.insert(1, on.other, delay=9, expires=1)
    await case.advance(2)
    found = await on.session.queues_to_sweep([on.name, on.other])
    expect_equal(found, {on.name, on.other}, "queues to sweep")
    expect(await on.session.queues_to_sweep([on.other]) == {on.other}, "a queue was not asked for")


@_prop("spi.list_claims")
async def list_claims(case: Case) -> None:
    """`list_claims` returns a queue's valid and expired claims, and no other job."""
    on = await direct(case)
    await on.dead()
    jobs = [*await on.running(), *await on.running(visibility_timeout_s=1)]
    await on.insert()
    await case.advance(2)
    wanted = [(job.id, job.worker_id, job.run_at, job.claim_expires_at) for job in jobs]
    expect_equal(sorted(await on.session.list_claims(on.name)), wanted, "claims")
    expect_equal(await on.session.list_claims(on.other), [], "another queue")


@_prop("spi.preview_jobs", since="2.0")
async def preview_jobs(case: Case) -> None:
    """`preview_job` and `preview_jobs` return small jobs exactly as the other reads do."""
    on = await direct(case)
    await on.dead()
    await on.running()
    await on.insert(2)
    session, dead = on.session, await on.session.list_dead(on.name, 9, 0)
    expect_equal(await session.preview_jobs(on.name, JobState.DEAD, 9, 0), dead, "dead jobs")
    live = await session.list_jobs(on.name, None, 9, 0)
    for state in (None, JobState.PENDING, JobState.PROCESSING):
        for page in ((9, 0), (1, live[1].id)):
            wanted = await session.list_jobs(on.name, state, *page)
            expect_equal(await session.preview_jobs(on.name, state, *page), wanted, "live jobs")
    for job in (*dead, *live):
        expect_equal(await session.preview_job(on.name, job.id), job, "one job")
        expect_equal(await session.preview_job(on.other, job.id), None, "another queue's job")


@_prop("spi.count_ready")
async def count_ready(case: Case) -> None:
    """`count_ready` counts the due jobs that have not expired, in each queue that has any."""
    on = await direct(case)
    await on.claimed()
    await on.insert(2)
    await on.insert(delay=2)
    await on.insert(expires=2)
    await on.insert(1, on.other, delay=3)
    await case.advance(2)
    expect_equal(await on.session.count_ready(), {on.name: 3}, "ready jobs")
