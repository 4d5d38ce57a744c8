"""Test key-value records by calling the engine interface directly."""

from __future__ import annotations

import asyncio
import functools
from typing import TYPE_CHECKING

from alkstore_contract.expect import expect, expect_equal
from alkstore_contract.model.numbers import LAST
from alkstore_contract.properties import prop
from alkstore_contract.suite._direct import EXTREME, MODES, WIDE, Direct, direct, ref, with_ref
from alkstore_core import copy_store
from alkstore_core.spi import PINNED, RecordWrite, StoredRecord

if TYPE_CHECKING:
    from alkstore_contract.case import Case
    from alkstore_core.spi import Session

_prop = functools.partial(prop, decided="Records", needs="tasks")


def _write(key: str, version: str = "old", ttl: int | None = None) -> RecordWrite:
    return RecordWrite(key, "0", version, ttl)


async def _versions(session: Session) -> dict[str, str]:
    return {row.key: row.version for row in await session.scan_records("", "", 99)}


@_prop("spi.records.fields", cases=EXTREME)
async def fields(case: Case, mode: str) -> None:
    """Each record write stores every field unchanged, and a TTL saturates."""
    on = await direct(case, mode)
    session, now, key = on.session, case.clock.now(), on.text("k", 1024)
    value = f'{{"z": 1.10,  "a": "é😀\\u0000{"x" * 70_000}"}}'
    full, bare = RecordWrite(key, value, ref(1), WIDE, ref(2)), RecordWrite(key, "null", "007")

    async def check(write: RecordWrite, expires_at: int | None, what: str) -> None:
        rows = [StoredRecord(key, write.value, write.version, expires_at, write.owner, now)]
        expect_equal(await session.get_records([key, on.text("l", 1024)]), rows, f"get, {what}")
        expect_equal(await session.scan_records(key, "", WIDE), rows, f"scan, {what}")

    expect_equal(on.engine.auto.stores_records, True, "`stores_records`")
    await session.add_records([full])
    await check(full, now + WIDE, "add_records")
    for write, expires_at in ((bare, None), (full._replace(ttl=LAST), LAST), (full, now + WIDE)):
        await session.put_records([write])
        await check(write, expires_at, "put_records")
    previous = full
    for write, expires_at in ((bare, None), (full._replace(ttl=LAST), LAST), (full, now + WIDE)):
        await session.swap_record(write, previous.version)
        await check(write, expires_at, "swap_record")
        previous = write
    expect_equal(await session.scan_records("", key, 9), [], "scan after the last key")
    expect_equal(await session.scan_records(on.text("l", 1024), "", 9), [], "another prefix")
    expect_equal(await session.delete_record(key, full.version), True, "delete_record")


@_prop("spi.records.scan")
async def scan(case: Case) -> None:
    """Keys are compared literally and in ASCII order, with case and trailing spaces."""
    session = (await direct(case)).session
    keys = sorted([" ", "10", "9", "a", "a~~", "b", *(f"a{chr(code)}" for code in range(32, 127))])
    await session.put_records([_write(key) for key in reversed(keys)])
    expect_equal([row.key for row in await session.get_records(keys[::-1])], keys, "get_records")
    for prefix in ("", "a", "A", "a%", "a_", "a\\", "a*", "a[", "a~"):
        for after, limit in (("", WIDE), ("a", 2), ("aZ", 999), ("b", 1)):
            found = [row.key for row in await session.scan_records(prefix, after, limit)]
            wanted = [key for key in keys if key.startswith(prefix) and key > after][:limit]
            expect_equal(found, wanted, f"scan_records({prefix!r}, {after!r}, {limit})")


@_prop("spi.records.conditions", cases=EXTREME)
async def conditions(case: Case, mode: str) -> None:
    """Add needs an absent record; swap and delete need a present one with the given version."""
    session = (await direct(case, mode)).session
    await session.put_records([_write("a")])
    expect_equal(await session.add_records([_write(key, "new") for key in "cab"]), 2, "added")
    for key, version in (("a", "new"), ("a", "OLD"), ("absent", "old")):
        expect_equal(await session.swap_record(_write(key, "x"), version), False, "stale swap")
        expect_equal(await session.delete_record(key, version), False, "stale delete")
    expect_equal(await session.delete_record("absent", None), False, "delete of an absent key")
    expect_equal(await session.swap_record(_write("b", "newer"), "new"), True, "swap")
    expect_equal(await session.delete_record("a", "old"), True, "delete")
    expect_equal(await session.delete_record("c", None), True, "delete of any version")
    expect_equal(await _versions(session), {"b": "newer"})


@_prop("spi.records.expiry", cases=EXTREME)
async def expiry(case: Case, mode: str) -> None:
    """A record without an owner is absent for every method from `expires_at` on."""
    session = (await direct(case, mode)).session
    await session.put_records([_write("a", ttl=WIDE), _write("b")])
    await case.advance(WIDE - 1)
    expect_equal(await session.prune_records(9), 0, "pruned before the expiry")
    expect_equal(await session.add_records([_write("a")]), 0, "added before the expiry")
    await case.advance(1)
    expect_equal(await session.get_records(["a"]), [], "get_records")
    expect_equal([row.key for row in await session.scan_records("", "", 1)], ["b"], "scan")
    expect_equal(await session.swap_record(_write("a"), "old"), False, "swap_record")
    expect_equal(await session.delete_record("a", None), False, "delete_record")
    expect_equal(await session.add_records([_write("a", "new")]), 1, "add_records")
    expect_equal(await _versions(session), {"a": "new", "b": "old"})


@_prop("spi.records.prune", cases=EXTREME)
async def prune(case: Case, mode: str) -> None:
    """Pruning deletes expired records in batches, except those owned by a live or dead job."""
    on = await direct(case, mode)
    session = on.session
    await on.dead(headers=with_ref(0))
    await on.insert(headers=with_ref(1))
    keys = ["dead", "live", "orphan"]
    owned = [RecordWrite(key, "0", "old", 5, ref(number)) for number, key in enumerate(keys)]
    await session.put_records([*owned, _write("unowned", ttl=5)])
    await case.advance(5)
    expect_equal(list(await _versions(session)), keys, "before pruning")
    expect_equal(await session.add_records(owned), 0, "added over owned records")
    expect_equal([await session.prune_records(3) for _ in range(3)], [3, 1, 0], "batches")
    kept = await session.get_records(keys)
    expect_equal([(row.key, row.version) for row in kept], [("dead", "old"), ("live", "old")])
    for row in kept:
        allowed = {case.clock.now() + 3600, PINNED}
        expect(row.expires_at in allowed, f"{row.key} expires at {row.expires_at}, not {allowed}")
    await session.purge_dead(on.name, None, 9)
    await case.advance(3600)
    pruned = 1 + (kept[1].expires_at != PINNED)
    expect_equal(await session.prune_records(WIDE), pruned, "pruned an hour later")
    expect_equal(list(await _versions(session)), ["live"], "after the dead job was purged")


@_prop("spi.records.transaction", cases=("commit", "rollback"))
async def transaction(case: Case, ending: str) -> None:
    """Record writes commit or roll back together, and a duplicate does not fail the transaction."""
    on = await direct(case)
    await on.session.put_records([_write("a"), _write("b")])
    before, after = dict.fromkeys("ab", "old"), dict.fromkeys("acd", "new")
    tx = await on.engine.begin()
    try:
        expect_equal(await tx.add_records([_write(key, "new") for key in "ac"]), 1, "added")
        await tx.swap_record(_write("a", "new"), "old")
        await tx.delete_record("b", None)
        await tx.put_records([_write("d", "new")])
        expect_equal(await _versions(tx), after, "inside the transaction")
        expect_equal(await _versions(on.session), before, "outside the transaction")
        await getattr(tx, ending)()
    finally:
        await tx.rollback()
    expect_equal(await _versions(on.session), after if ending == "commit" else before, ending)


@_prop("spi.records.add_waits", cases=("commit", "rollback"))
async def add_waits(case: Case, ending: str) -> None:
    """Adding a key that an open transaction has added succeeds only if that one rolls back."""
    on, rival = await direct(case), await direct(case)
    tx = await on.engine.begin()
    try:
        await tx.add_records([_write("a", "first")])
        adding = asyncio.ensure_future(rival.session.add_records([_write("a", "second")]))
        await asyncio.wait([adding], timeout=0.1)
        await getattr(tx, ending)()
    finally:
        await tx.rollback()
    outcome = (0, {"a": "first"}) if ending == "commit" else (1, {"a": "second"})
    expect_equal((await adding, await _versions(on.session)), outcome)


@_prop("spi.records.race")
async def race(case: Case) -> None:
    """Of concurrent adds, swaps or deletes of one record, exactly one succeeds."""
    sessions = [(await direct(case)).session for _ in range(2)] * 3
    writes = [_write(key, ttl=5) for key in "abc"]
    for state in ("new", "expired"):
        await case.advance(5)
        adds = (each.add_records(writes[n:] + writes[:n]) for n, each in enumerate(sessions))
        expect_equal(sum(await asyncio.gather(*adds)), 3, f"adds of three {state} keys")
    swaps = (each.swap_record(_write("a", "new"), "old") for each in sessions)
    expect_equal(sum(await asyncio.gather(*swaps)), 1, "swaps")
    deletes = (each.delete_record("a", "new") for each in sessions)
    expect_equal(sum(await asyncio.gather(*deletes)), 1, "deletes")


@prop("spi.records.copy", decided="Copy", needs="tasks")
async def copy(case: Case) -> None:
    """A copy keeps records, and the refs that tie them to live and dead jobs."""
    on = await direct(case)
    await on.dead(headers=with_ref(0))
    await on.insert(headers=with_ref(1))
    owned = [RecordWrite(f"owned/{number}", "0", "old", 5, ref(number)) for number in range(2)]
    await on.session.put_records([*owned, _write("a", ttl=5), _write("b")])
    async with case.harness.home() as address, case.harness.store(address, case.clock) as store:
        await copy_store(on.store, store)
        target = Direct(store, MODES[0]).session
        expect_equal(await target.scan_records("", "", 9), await on.session.scan_records("", "", 9))
        await case.advance(5)
        await target.prune_records(9)
        expect_equal(list(await _versions(target)), ["b", "owned/0", "owned/1"], "after pruning")


@_prop("sizes.records")
async def many(case: Case) -> None:
    """One call writes, reads or prunes over 1,000 records, or finds or snoozes as many jobs."""
    on = await direct(case)
    session, count = on.session, 1_050
    keys = [ref(number) for number in range(count)]
    expect_equal(await session.add_records([_write(key) for key in keys]), count, "added")
    await session.put_records([_write(key, ttl=1) for key in keys])
    expect_equal(len(await session.get_records(keys)), count, "get_records")
    expect_equal(len(await session.scan_records("", "", count)), count, "scan_records")
    await case.advance(1)
    expect_equal(await session.prune_records(count), count, "pruned")
    expect_equal(await session.snooze(on.name, await on.claimed(count), 1), count, "snoozed")
    await on.clone("jobs", [{"headers": with_ref(number)} for number in range(count)])
    expect_equal(len(await session.find_jobs(keys)), count, "find_jobs")
