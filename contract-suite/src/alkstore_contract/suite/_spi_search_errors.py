"""Test the methods that find dead and retried jobs by their errors."""

from __future__ import annotations

import functools
from typing import TYPE_CHECKING, Final

from alkstore_contract.expect import expect, expect_equal
from alkstore_contract.properties import prop
from alkstore_contract.suite._direct import EXTREME, WIDE, direct, expect_rows
from alkstore_core.spi import Claim

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_contract.case import Case
    from alkstore_contract.suite._direct import Direct

_prop = functools.partial(prop, decided="Queues/Searching")

_ERRORS: Final = ("TIMEOUT at 5%", f"{'é😀' * 100}\na_b timeout", "C:\\axb /5 [x]*")
_MATCHES: Final = {
    "": (0, 1, 2),
    "TimeOut": (0, 1),
    "5%": (0,),
    "a_b": (1,),
    "é😀": (1,),
    "\\": (2,),
    "/5": (2,),
    "[x]*": (2,),
    "t.meout": (),
}
"""For each text, the indexes of the `_ERRORS` that contain it."""


async def _fail(on: Direct, queue: str, errors: Sequence[str], *, dead: bool) -> list[int]:
    """Store a dead job or a delayed retry with each error, and return their ids."""
    jobs = await on.running(len(errors), queue)
    for job, error in zip(jobs, errors, strict=True):
        claim = Claim(job.id, job.attempts)
        if dead:
            await on.session.bury(queue, claim, error)
        else:
            await on.session.requeue(queue, claim, 9, error)
    return [job.id for job in jobs]


async def _fill(on: Direct, *, dead: bool) -> list[int]:
    """Store jobs with `_ERRORS` and return their ids. Precede them with jobs not to be found."""
    await _fail(on, on.other, _ERRORS[:1], dead=dead)
    await _fail(on, on.name, _ERRORS[:1], dead=not dead)
    return await _fail(on, on.name, _ERRORS, dead=dead)


@_prop("spi.search.dead_errors", cases=EXTREME)
async def dead_errors(case: Case, mode: str) -> None:
    """`dead_errors` pages through a queue's dead jobs by id, with 160 characters of each error."""
    on = await direct(case, mode)
    ids = await _fill(on, dead=True)
    wanted = [(job_id, error[:160]) for job_id, error in zip(ids, _ERRORS, strict=True)]
    for limit in (1, 2, WIDE):
        for start, after_id in enumerate([0, *ids[:-1]]):
            page = await on.session.dead_errors(on.name, limit, after_id)
            what = f"dead_errors after {after_id} with limit {limit}"
            expect(0 < len(page) <= limit, f"{what} returned {len(page)} jobs")
            expect_equal([tuple(row) for row in page], wanted[start : start + len(page)], what)
    for after_id in (ids[-1], max(WIDE, ids[-1])):
        expect_equal(await on.session.dead_errors(on.name, 9, after_id), [], "after the last job")


@_prop("spi.search.dead")
async def search_dead(case: Case) -> None:
    """`search_dead` returns the first dead jobs whose error has the text, ignoring ASCII case."""
    on = await direct(case)
    search, ids = on.session.search_dead, await _fill(on, dead=True)
    jobs = [await on.session.get_job(on.name, job_id) for job_id in ids]
    for text, indexes in _MATCHES.items():
        expect_rows(await search(on.name, text, WIDE, 0), [jobs[n] for n in indexes], repr(text))
    expect_rows(await search(on.name, "", 1, ids[0]), jobs[1:2], "a page")
    expect_rows(await search(on.name, "axb", 1, 0), jobs[2:], "a page after jobs that do not match")


@_prop("spi.search.retries.text", cases=EXTREME)
async def retries_text(case: Case, mode: str) -> None:
    """`search_retries` finds the live jobs whose error has the text, ignoring ASCII case."""
    on = await direct(case, mode)
    ids = await _fill(on, dead=False)
    await case.advance(9)
    await on.session.claim(on.name, on.worker, 1)
    await on.insert()
    jobs = [await on.session.get_job(on.name, job_id) for job_id in ids]
    for text, indexes in _MATCHES.items():
        found, end = await on.session.search_retries(on.name, text, WIDE, 0, WIDE)
        expect_rows(found, [jobs[n] for n in indexes], repr(text))
        expect_equal(end, None, f"the last id scanned for {text!r}")


@_prop("spi.search.retries.pages")
async def retries_pages(case: Case) -> None:
    """`search_retries` returns the first matches among `scan` live jobs, and where it stopped."""
    on = await direct(case)
    ids = await on.insert(delay=9) + await _fill(on, dead=False) + await on.insert()

    async def search(limit: int, after_id: int, scan: int) -> tuple[list[int], int | None]:
        jobs, end = await on.session.search_retries(on.name, "", limit, after_id, scan)
        return [job.id for job in jobs], end

    expect_equal(await search(9, 0, 1), ([], ids[0]), "a scan without a match")
    expect_equal(await search(9, 0, 3), (ids[1:3], ids[2]), "the first three jobs")
    expect_equal(await search(9, ids[2], 2), ([ids[3]], ids[4]), "exactly the last two jobs")
    expect_equal(await search(9, ids[2], 3), ([ids[3]], None), "fewer jobs than scan")
    expect_equal(await search(9, ids[4], 1), ([], None), "after the last job")
    # An engine may stop scanning at the limit, so the second result is not checked.
    expect_equal((await search(2, 0, 9))[0], ids[1:3], "a limit of two")
