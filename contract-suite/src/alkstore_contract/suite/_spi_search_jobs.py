"""Test `search_jobs` and `sample_payloads`. A search may return too many jobs, never too few."""

from __future__ import annotations

import asyncio
import functools
from typing import TYPE_CHECKING, Any, Final

from attrs import evolve

from alkstore_contract.expect import expect, expect_equal
from alkstore_contract.properties import prop
from alkstore_contract.suite._direct import EXTREME, direct, expect_rows, with_ref
from alkstore_core.spi import Claim, Scan

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Sequence

    from alkstore_contract.case import Case
    from alkstore_contract.suite._direct import Direct
    from alkstore_core import Job

_prop = functools.partial(prop, decided="Queues/Searching")

I64_MAX: Final = 2**63 - 1
EVERYTHING: Final = Scan(
    states=("pending", "running", "succeeded", "failed", "cancelled"),
    task=None,
    queue=None,
    since=0,
    until=I64_MAX,
    needles=(),
    span=2000,
    limit=1000,
)
STEP_SIZES: Final = (EVERYTHING, EVERYTHING._replace(limit=1), EVERYTHING._replace(span=1))

# The texts of one job, and needles that it has. The payload is larger than 64 KiB.
PAYLOAD: Final = f'{{"note":"{"é" * 40_000}","Order": 42,"to":{{"user_id":"A.B@example.com"}}}}'
HEADERS: Final = '{"Tenant":"Blue"}'
ERROR: Final = f'{"Traceback " * 40}\nKeyError: "ITEM" is missing.'
NEEDLES: Final = (
    ["order:42,"],
    ["user_id:a,b@example,com,"],
    ["tenant:blue,"],
    ["keyerror:item"],
    ["missing,", "order:42,", "tenant", "example"],
)


async def _steps(
    on: Direct, scan: Scan, queues: Sequence[str], before_id: int = I64_MAX
) -> AsyncIterator[list[Job]]:
    """Yield the jobs of each step of a search, and check their order and the step's position."""
    while before_id:
        jobs, end = await on.session.search_jobs(scan, queues, before_id)
        what, ids = f"search_jobs below {before_id}", [job.id for job in jobs]
        expect_equal(ids, sorted(set(ids), reverse=True), f"{what}: ids, highest first")
        expect(all(job.queue in queues for job in jobs), f"{what} returned a job of another queue")
        lowest = end.id if end else 0
        expect(lowest < before_id, f"{what} made no progress: it ended at {end}")
        expect(all(lowest <= n < before_id for n in ids), f"{what} returned {ids} and {end}")
        if end and jobs and jobs[-1].id == end.id:
            expect_equal(end.time, jobs[-1].created_at, f"{what}: the time of its position")
        yield jobs
        before_id = lowest


async def _search(
    on: Direct, scan: Scan, queues: Sequence[str], before_id: int = I64_MAX
) -> list[Job]:
    return [job async for jobs in _steps(on, scan, queues, before_id) for job in jobs]


async def _expect_found(on: Direct, queue: str, ids: Sequence[int], /, **filters: Any) -> None:
    found = await _search(on, EVERYTHING._replace(**filters), [queue])
    expect_equal(set(ids) - {job.id for job in found}, set(), f"jobs omitted with {filters}")


@_prop("spi.search.jobs.order", cases=EXTREME)
async def order(case: Case, mode: str) -> None:
    """The steps of `search_jobs` return each job of the queues once and whole, highest id first."""
    on = await direct(case, mode)
    queues, places = [on.name, on.other], list[tuple[str, int]]()
    for _ in range(2):
        places += [(on.name, job_id) for job_id in await on.dead()]
        places += [(on.name, job.id) for job in await on.running()]
        await on.insert(1, on.text("c"))
        places += [(on.other, job_id) for job_id in await on.insert(1, on.other)]
        places += [(on.name, job_id) for job_id in await on.insert(delay=9)]
        await case.advance(1)
    stored = [await on.session.get_job(*place) for place in reversed(places)]
    for scan in STEP_SIZES:
        what = f"with span {scan.span} and limit {scan.limit}"
        expect_rows(await _search(on, scan, queues), stored, f"jobs {what}")
        expect_rows(await _search(on, scan, queues, places[3][1]), stored[-3:], f"the rest {what}")
    expect_equal(await _search(on, EVERYTHING, [on.text("d")]), [], "an empty queue")


@_prop("spi.search.jobs.states")
async def states(case: Case) -> None:
    """`search_jobs` omits no job in a wanted state. An expired job has failed."""
    on = await direct(case)
    failed = await on.dead()
    running = [job.id for job in await on.running(2, expires=1)]
    failed += [job.id for job in await on.running(visibility_timeout_s=1, expires=1)]
    pending = [job.id for job in await on.running(visibility_timeout_s=1)]
    pending += await on.insert() + await on.insert(delay=1) + await on.insert(delay=9)
    failed += await on.insert(expires=2) + await on.insert(delay=9, expires=2)
    await case.advance(2)
    for state, ids in {"pending": pending, "running": running, "failed": failed}.items():
        await _expect_found(on, on.name, ids, states=[state])


@_prop("spi.search.jobs.period")
async def period(case: Case) -> None:
    """`search_jobs` omits no job that was enqueued before `until` and active from `since`."""
    on = await direct(case, EXTREME[0])
    dying, running = await on.claimed(2)
    await on.insert()
    until = case.clock.now() + 1
    await case.advance(5)
    since = case.clock.now()
    (job,) = await on.session.claim(on.name, on.worker, 1)
    await on.session.requeue(on.name, Claim(job.id, job.attempts), 0, on.error)
    await on.session.bury(on.name, dying, on.error)
    old, new = [dying.id, running.id, job.id], await on.insert()
    await case.advance(5)
    await _expect_found(on, on.name, old + new, since=since)
    await _expect_found(on, on.name, old, since=since, until=until)
    await _expect_found(on, on.name, old + new, since=-(2**53), until=since + 1)


@_prop("spi.search.jobs.names")
async def names(case: Case) -> None:
    """`search_jobs` omits no job of the wanted task or queue, wherever their names are stored."""
    on = await direct(case)
    own = await on.insert(1, "shop.Send", headers=with_ref(1))
    await _expect_found(on, "shop.Send", own, task="shop.Send", queue="shop.Send")
    named = await on.insert(1, "shop.Send@mail", headers=with_ref(2))
    for queue in (None, "mail", "shop.Send@mail"):
        await _expect_found(on, "shop.Send@mail", named, task="shop.Send", queue=queue)
    django = b'{"call":{"task":"shop.Send","args":[],"kwargs":{},"backend":"default"}}'
    shared = await on.session.insert_jobs("default", [django], evolve(on.spec, headers=with_ref(3)))
    await _expect_found(on, "default", shared, task="shop.Send", queue="default")


@_prop("spi.search.jobs.needles")
async def needles(case: Case) -> None:
    """`search_jobs` omits no job that has each needle in its payload, headers or error."""
    on = await direct(case)
    payloads = [PAYLOAD.encode(), PAYLOAD.replace("éé", "").encode()]
    ids = await on.session.insert_jobs(on.name, payloads * 2, evolve(on.spec, headers=HEADERS))
    claims = [Claim(job.id, job.attempts) for job in await on.session.claim(on.name, on.worker, 4)]
    for dying, retried in zip(claims[:2], claims[2:], strict=True):
        await on.session.bury(on.name, dying, ERROR)
        await on.session.requeue(on.name, retried, 9, ERROR)
    for each in NEEDLES:
        await _expect_found(on, on.name, ids, needles=each)
    bare = await on.session.insert_jobs(on.name, payloads, evolve(on.spec, headers=None))
    await _expect_found(on, on.name, bare, needles=NEEDLES[0])


@_prop("spi.search.jobs.dying")
async def deaths(case: Case) -> None:
    """`search_jobs` returns a job once, even if it dies during the search."""
    on, worker = await direct(case), await direct(case)
    claims = await on.claimed(12)
    ids = [claim.id for claim in reversed(claims)]
    for number, claim in enumerate(claims):
        found, _ = await asyncio.gather(
            _search(on, EVERYTHING._replace(limit=6), [on.name]), _bury(worker, claim, number)
        )
        expect_equal([job.id for job in found], ids, f"ids while job {claim.id} died")


async def _bury(on: Direct, claim: Claim, head_start: int) -> None:
    """Dead-letter a job after `head_start` iterations of the event loop."""
    for _ in range(head_start):
        await asyncio.sleep(0)
    await on.session.bury(on.name, claim, on.error)


@_prop("sizes.search.jobs")
async def sizes(case: Case) -> None:
    """A search covers over 1,000 queues and jobs, and a job that is larger than a step's 4 MiB."""
    on = await direct(case)
    queues = [*(f"q{number}" for number in range(1000)), on.name]
    ids = await on.insert(1001)
    found = await _search(on, EVERYTHING._replace(limit=2000), queues)
    expect_equal([job.id for job in found], ids[::-1], "ids")
    payloads = [b"1", b'"' + b"x" * 5 * 2**20 + b'"', b"3"]
    await on.session.insert_jobs(on.other, payloads, on.spec)
    found = await _search(on, EVERYTHING, [on.other])
    expect_equal([len(job.payload) for job in found], [*map(len, payloads[::-1])], "payload sizes")


@_prop("spi.search.samples", cases=EXTREME)
async def samples(case: Case, mode: str) -> None:
    """`sample_payloads` returns only whole payloads, each of a job in its queue."""
    on = await direct(case, mode)
    await on.dead()
    payloads = {on.name: on.payload}
    for suffix, delay in {"b": None, "c": 9, "d": None}.items():
        queue = on.text(suffix)
        payloads[queue] = f'[{on.payload.decode()}, "{suffix}é"]'.encode()
        await on.session.insert_jobs(queue, [payloads[queue]], evolve(on.spec, delay=delay))
    del payloads[on.text("d")]
    found = await on.session.sample_payloads([on.text("empty"), *payloads])
    expect_equal(found.keys() - payloads.keys(), set(), "queues that are empty or were not given")
    for queue, payload in found.items():
        expect_equal(payload, payloads[queue], f"the sample of {queue!r}")
    expect_equal(await on.session.sample_payloads([]), {}, "samples of no queues")
