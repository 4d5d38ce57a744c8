"""Test `search_finished` and `finished_tasks`, which an engine need not implement."""

from __future__ import annotations

import functools
from typing import TYPE_CHECKING, Any

from alkstore_contract.case import START
from alkstore_contract.expect import expect, expect_equal
from alkstore_contract.properties import prop
from alkstore_contract.suite._direct import EXTREME, direct, ref
from alkstore_contract.suite._spi_search_jobs import (
    ERROR,
    EVERYTHING,
    HEADERS,
    I64_MAX,
    NEEDLES,
    PAYLOAD,
    STEP_SIZES,
)
from alkstore_core.spi import FinishedJob, Position, Session

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_contract.case import Case
    from alkstore_contract.suite._direct import Direct
    from alkstore_core.spi import Scan

_prop = functools.partial(prop, decided="Queues/Searching")

_TOP, _BOTTOM = Position(I64_MAX, 0), Position(-I64_MAX, 0)


def _implements(on: Direct, method: str) -> bool:
    """Return whether the engine keeps finished jobs and overrides `method`.

    The report of optional groups names a missing method, which does not affect the verdict.
    """
    function = getattr(getattr(on.engine.auto, method), "__func__", None)
    return on.engine.keeps_finished and function is not getattr(Session, method)


def _job(on: Direct, number: int, keep_until: int, job_id: int = 1) -> FinishedJob:
    return FinishedJob(
        ref=ref(number),
        job_id=job_id,
        task=on.name,
        queue=on.other,
        state="succeeded",
        arguments=on.payload.decode(),
        headers=HEADERS,
        priority=on.number,
        attempts=1,
        worker=on.worker,
        error=on.error,
        enqueued_at=START,
        started_at=START + 0.25,
        finished_at=START + 0.5,
        keep_until=keep_until,
        details="[]",
    )


def _position(job: FinishedJob) -> Position:
    return Position(job.enqueued_at, job.job_id)


async def _search(
    on: Direct, scan: Scan, before: Position = _TOP, floor: Position = _BOTTOM
) -> list[FinishedJob]:
    """Return the jobs of all steps of a search, by ref. Check each step's order and position."""
    found: list[FinishedJob] = []
    while before > floor:
        jobs, end = await on.session.search_finished(scan, before, floor)
        what, places = f"search_finished below {before}", [*map(_position, jobs)]
        expect_equal(places, sorted(places, reverse=True), f"{what}: positions, highest first")
        expect(floor <= end < before, f"{what} and not below {floor} ended at {end}")
        expect(all(end <= each < before for each in places), f"{what} returned {places} and {end}")
        found += jobs
        before = end
    return sorted(found, key=lambda job: job.ref)


async def _expect_found(on: Direct, jobs: Sequence[FinishedJob], **filters: Any) -> None:
    found = await _search(on, EVERYTHING._replace(**filters))
    omitted = {job.ref for job in jobs} - {job.ref for job in found}
    expect_equal(omitted, set(), f"jobs omitted with {filters}")


@_prop("spi.search.finished.order", cases=EXTREME)
async def order(case: Case, mode: str) -> None:
    """The steps of `search_finished` return each kept job within the bounds once, highest first."""
    on = await direct(case, mode)
    if not _implements(on, "search_finished"):
        expect_equal(await _search(on, EVERYTHING), [], "finished jobs")
        return
    now, jobs = case.clock.now(), list[FinishedJob]()
    # The ids disagree with the times, and the refs with both.
    for number, (time, job_id) in {4: (1, 8), 2: (1, 9), 5: (2, 1), 1: (2, 7), 3: (3, 2)}.items():
        job = _job(on, number, now + 2, on.number + job_id)
        jobs.append(job._replace(enqueued_at=on.number + time))
    await on.session.keep_finished([*jobs, _job(on, 6, now + 1)])
    await case.advance(1)
    for scan in STEP_SIZES:
        what = f"with span {scan.span} and limit {scan.limit}"
        expect_equal(await _search(on, scan), sorted(jobs), f"jobs {what}")
        found = await _search(on, scan, _position(jobs[3]), _position(jobs[1]))
        expect_equal(found, jobs[1:3], f"jobs between two positions {what}")


@_prop("spi.search.finished.ties")
async def ties(case: Case) -> None:
    """A step of `search_finished` returns all of the jobs that have one position, or none."""
    on = await direct(case)
    if not _implements(on, "search_finished"):
        return
    ids = (1, 2, 2, 2, 3, 3)
    jobs = [_job(on, number, START + 9, job_id) for number, job_id in enumerate(ids)]
    await on.session.keep_finished(jobs)
    for scan in (*STEP_SIZES, EVERYTHING._replace(span=3), EVERYTHING._replace(limit=3)):
        found = [job.ref for job in await _search(on, scan)]
        what = f"refs with span {scan.span} and limit {scan.limit}"
        expect_equal(found, [job.ref for job in jobs], what)


@_prop("spi.search.finished.filters")
async def filters(case: Case) -> None:
    """`search_finished` omits no job that fits the scan, however long ago it was enqueued."""
    on = await direct(case)
    if not _implements(on, "search_finished"):
        return
    job = _job(on, 0, START + 9)._replace(
        task="shop.Send", queue="mail", arguments=PAYLOAD, headers=HEADERS, error=ERROR
    )
    job = job._replace(started_at=float(START), finished_at=float(START))
    jobs = [
        job._replace(ref=ref(number), job_id=9 - number, enqueued_at=START - age)
        for number, age in enumerate((0, 1, 3600, 3601, 400 * 86_400))
    ]
    failed = jobs[0]._replace(ref=ref(10), job_id=10, state="failed", queue=None)
    cancelled = jobs[0]._replace(ref=ref(11), job_id=11, state="cancelled", error=None)
    await on.session.keep_finished([*jobs, failed, cancelled])
    for task in (None, "shop.Send"):
        await _expect_found(on, jobs, task=task, since=START, until=START + 1)
        await _expect_found(on, jobs[1:], task=task, since=-(2**53), until=START)
    for each in (jobs[0], failed, cancelled):
        await _expect_found(on, [each], states=[each.state])
        await _expect_found(on, [each], job_id=each.job_id)
    for queue, fitting in {"mail": jobs, "shop.Send@mail": jobs, "shop.Send": [failed]}.items():
        await _expect_found(on, fitting, queue=queue)
    for needles in NEEDLES:
        await _expect_found(on, jobs, needles=needles)
    await _expect_found(on, [cancelled], needles=NEEDLES[0])


@_prop("sizes.search.finished")
async def sizes(case: Case) -> None:
    """A search covers over 1,000 finished jobs, and one that is larger than a step's 4 MiB."""
    on = await direct(case)
    if not _implements(on, "search_finished"):
        return
    jobs = [_job(on, number, START + 9, number + 1) for number in range(1004)]
    jobs[1] = jobs[1]._replace(arguments=f'"{"x" * 5 * 2**20}"')
    await on.session.keep_finished(jobs)
    expect_equal(await _search(on, EVERYTHING._replace(limit=2000)), jobs, "finished jobs")


@_prop("spi.search.finished.tasks", cases=EXTREME)
async def tasks(case: Case, mode: str) -> None:
    """`finished_tasks` names each task that has finished jobs once, until they are deleted."""
    on = await direct(case, mode)
    session, until = on.session, case.clock.now() + 9
    expect_equal(await session.finished_tasks(), [], "the tasks of an empty database")
    if not _implements(on, "finished_tasks"):
        return
    names = [on.text(suffix) for suffix in "Aab"]
    jobs = [_job(on, n, until, n + 1)._replace(task=names[n % 3]) for n in range(5)]
    jobs[2] = jobs[2]._replace(state="cancelled", queue=None)
    await session.keep_finished(jobs)
    expect_equal(sorted(await session.finished_tasks()), names, "tasks")
    await session.forget_finished([ref(0), ref(2)])
    expect_equal(sorted(await session.finished_tasks()), names[:2], "the remaining tasks")
