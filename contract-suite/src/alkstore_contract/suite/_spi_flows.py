"""Test the batch methods that workers use to resume workflows and to make delayed jobs due."""

from __future__ import annotations

import asyncio
import functools
from typing import TYPE_CHECKING

from attrs import evolve

from alkstore_contract.expect import expect_equal
from alkstore_contract.properties import prop
from alkstore_contract.suite._direct import EXTREME, WIDE, direct, expect_rows, expect_wakes, ref
from alkstore_core.spi import RecordWrite, Share, StoredRecord, Topic

if TYPE_CHECKING:
    from alkstore_contract.case import Case
    from alkstore_core import Job

_prop = functools.partial(prop, decided="Queues/Job control", needs="tasks")


@_prop("spi.promote_many", cases=EXTREME)
async def promote_many(case: Case, mode: str) -> None:
    """`promote_many` makes only the given delayed jobs due now, and wakes their queues."""
    on, other = await direct(case, mode), await direct(case)
    session, topics = on.session, [Topic("queue", on.name), Topic("queue", on.other)]
    (dead,), (running,) = await on.dead(), await on.running()
    (due,) = await on.insert(delay=4)
    first, misplaced, unnamed = await on.insert(3, delay=WIDE)
    (second,) = await on.insert(1, on.other, delay=WIDE)
    await case.advance(4)
    wanted = [(on.other, second), (on.name, first)]
    kept = [(on.name, job_id) for job_id in (running.id, due, misplaced, unnamed)]

    async def stored(jobs: list[tuple[str, int]]) -> list[Job]:
        return [(await session.list_jobs(queue, None, 1, id_ - 1))[0] for queue, id_ in jobs]

    before, untouched = await stored(wanted), await stored(kept)
    others = [*kept[:2], (on.name, dead), (on.other, misplaced), (on.name, unnamed + 2**32)]
    async with expect_wakes(other.engine, topics, "promote_many"):
        expect_equal(await session.promote_many(others + wanted, wake=topics), 2, "promoted jobs")
    expect_rows(await stored(kept), untouched, "the other jobs")
    after = [evolve(job, run_at=case.clock.now()) for job in before]
    expect_rows(await stored(wanted), after, "the promoted jobs")
    claimed = await session.claim_many([Share({on.name: 9, on.other: 9}, 9)], on.worker)
    expect_equal(sorted(job.id for job in claimed.jobs), [due, first, second], "the next claim")
    expect_equal(await session.promote_many([]), 0, "no jobs")


@_prop("spi.swap_records", cases=EXTREME, decided="Records")
async def swap_records(case: Case, mode: str) -> None:
    """`swap_records` replaces each present record that has its own version, and creates none."""
    on = await direct(case, mode)
    session, (a, b, c, d, e) = on.session, [on.text(letter, 1024) for letter in "abcde"]
    old = [RecordWrite(a, "0", "a"), RecordWrite(b, "0", "b", 4, ref(1)), RecordWrite(c, "0", "c")]
    await session.put_records([*old, RecordWrite(d, "0", "d", 4)])
    await case.advance(4)
    value, now = f'"{"x" * 70_000}"', case.clock.now()
    swaps = [
        (RecordWrite(b, "1", "new"), "b"),
        (RecordWrite(a, value, ref(0), WIDE, ref(2)), "a"),
        (RecordWrite(c, "1", "new"), "a"),
        (RecordWrite(d, "1", "new"), "d"),
        (RecordWrite(e, "1", "new"), "a"),
    ]
    expect_equal(await session.swap_records(swaps), {a, b}, "replaced keys")
    wanted = [
        StoredRecord(a, value, ref(0), now + WIDE, ref(2), now),
        StoredRecord(b, "1", "new", None, None, now),
        StoredRecord(c, "0", "c", None, None, now),
    ]
    expect_equal(await session.scan_records("", "", 9), wanted, "records")
    expect_equal(await session.swap_records([]), set(), "no records")


@_prop("spi.swap_records.race", decided="Records")
async def swap_records_race(case: Case) -> None:
    """Of concurrent `swap_records` calls, in any key order, exactly one replaces each record."""
    sessions = [(await direct(case)).session for _ in range(2)] * 2
    keys = [f"k{number:02}" for number in range(20)]
    for _ in range(5):
        await sessions[0].put_records([RecordWrite(key, "0", "old") for key in keys])
        calls = [
            session.swap_records(
                [(RecordWrite(key, "0", str(n)), "old") for key in (keys[::-1] if n % 2 else keys)]
            )
            for n, session in enumerate(sessions)
        ]
        results = await asyncio.gather(*calls)
        winners = sorted((key, str(n)) for n, swapped in enumerate(results) for key in swapped)
        stored = await sessions[0].get_records(keys)
        expect_equal(winners, [(each.key, each.version) for each in stored], "replaced records")


@_prop("spi.scan_prefixes", cases=EXTREME, decided="Records")
async def scan_prefixes(case: Case, mode: str) -> None:
    """`scan_prefixes` answers each prefix in turn, exactly as `scan_records` would."""
    on = await direct(case, mode)
    session, long = on.session, on.text("k", 1024)
    keys = ["a", "a/~", "a/b", "a/B", "a/1", "a/", "a0", "A/1", "a_1", "a%1", "a\\1", long]
    keys.append(long[:-1] + "!")  # This key would match if the engine truncated a long prefix.
    writes = [RecordWrite(key, f'"{"x" * 70_000}"', ref(0), WIDE, ref(1)) for key in keys]
    expired = [RecordWrite("a/ ", "0", "v", 4), RecordWrite("a/!", "0", "v", 4, ref(1))]
    await session.put_records(writes + expired)
    await case.advance(4)
    prefixes = ["a_", "none", "a/", long, "a%", "", "a/", "a\\", "A"]
    for limit in (1, 3, WIDE):
        wanted = [await session.scan_records(prefix, "", limit) for prefix in prefixes]
        expect_equal(await session.scan_prefixes(prefixes, limit), wanted, f"pages of {limit}")
    expect_equal(await session.scan_prefixes([], 1), [], "no prefixes")
