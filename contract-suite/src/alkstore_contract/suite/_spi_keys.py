"""Record locks and job lookups that coordinate a worker with an application's transaction."""

from __future__ import annotations

import asyncio
import contextlib
import functools
from typing import TYPE_CHECKING, Any, Final, TypeVar

from attrs import evolve

from alkstore_contract._time_limits import scaled
from alkstore_contract.expect import UnmetError, expect, expect_equal
from alkstore_contract.properties import prop
from alkstore_contract.suite._direct import (
    EXTREME,
    WIDE,
    Direct,
    claim_of,
    direct,
    expect_summaries,
    ref,
    with_ref,
)
from alkstore_core import DatabaseError, NotSupported
from alkstore_core.spi import FollowUp, NewWait, RecordWrite, StoredRecord

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Awaitable

    from alkstore_contract.case import Case
    from alkstore_core.spi import TxSession

T = TypeVar("T")

_prop = functools.partial(prop, decided="Records/Busy keys", needs="tasks")

_USES: Final = ("added", "changed", "deleted", "locked", "reserved", "new")
"""The record keys in the `busy` test, each named after what its open transaction does to it."""


def _write(key: str, version: str = "old", ttl: int | None = None) -> RecordWrite:
    return RecordWrite(key, "0", version, ttl)


@contextlib.asynccontextmanager
async def _transaction(on: Direct) -> AsyncIterator[TxSession]:
    tx = await on.engine.begin()
    try:
        yield tx
    finally:
        await tx.rollback()


async def _at_once(call: Awaitable[T], what: str) -> T:
    try:
        return await asyncio.wait_for(call, scaled(10))
    except TimeoutError:
        raise UnmetError(f"{what} waited for another transaction") from None


async def _waiting(call: Awaitable[T], what: str) -> asyncio.Future[T]:
    future = asyncio.ensure_future(call)
    await asyncio.wait([future], timeout=0.1)
    if future.done():
        raise UnmetError(f"{what} returned {future.result()!r} while the transaction was open")
    return future


@_prop("spi.keys.lock_record", cases=EXTREME)
async def lock_record(case: Case, mode: str) -> None:
    """`lock_record` succeeds only for a present record of that version, and keeps its contents."""
    on = await direct(case, mode)
    session, key = on.session, on.text("k", 1024)
    write = RecordWrite(key, f'"{"x" * 70_000}"', ref(0), WIDE, ref(1))
    await session.put_records([write, _write("expired", ttl=4)])
    await case.advance(4)
    for other in (write._replace(version=ref(2)), _write("absent"), _write("expired")):
        what = f"lock_record of {other.key[-9:]!r} with the version {other.version!r}"
        expect_equal(await session.lock_record(other), False, what)
    expect_equal([await session.lock_record(write) for _ in range(2)], [True] * 2, "lock_record")
    (found,) = await session.scan_records("", "", 9)
    now = case.clock.now()
    # An engine may lock the record by writing it again, which restarts its TTL. So accept either
    # the restarted expiry or the original one, which is 4 seconds earlier.
    expires_at = now + WIDE - (0 if found.expires_at == now + WIDE else 4)
    expect_equal(found, StoredRecord(key, write.value, ref(0), expires_at, ref(1), now), "record")


@_prop("spi.keys.reserve_record", cases=EXTREME)
async def reserve_record(case: Case, mode: str) -> None:
    """`reserve_record` creates a record that is absent or expired, and keeps a present one."""
    on = await direct(case, mode)
    session, keys = on.session, [on.text(letter, 1024) for letter in "abc"]
    await session.put_records([_write(keys[0], ttl=9), _write(keys[1], ttl=4)])
    await case.advance(4)
    now, value = case.clock.now(), f'"{"x" * 70_000}"'
    for key in keys:
        write = RecordWrite(key, value, ref(0), WIDE, ref(1))
        expect_equal(await session.reserve_record(write), True, "a key that is not busy")
    created = [StoredRecord(key, value, ref(0), now + WIDE, ref(1), now) for key in keys[1:]]
    kept = StoredRecord(keys[0], "0", "old", now + 5, None, now)
    expect_equal(await session.get_records(keys), [kept, *created], "records")


@_prop("spi.keys.add_or_lock", cases=EXTREME)
async def add_or_lock(case: Case, mode: str) -> None:
    """`add_or_lock_records` creates the absent or expired records, and returns their keys."""
    on = await direct(case, mode)
    session, keys = on.session, [on.text(letter, 1024) for letter in "abc"]
    await session.put_records([_write(keys[0]), _write(keys[1], ttl=4)])
    await case.advance(4)
    now, value = case.clock.now(), f'"{"x" * 70_000}"'
    writes = [RecordWrite(key, value, ref(0), WIDE, ref(1)) for key in reversed(keys)]
    expect_equal(await session.add_or_lock_records(writes), set(keys[1:]), "created keys")
    expect_equal(await session.add_or_lock_records(()), set(), "no records")
    kept, *found = await session.get_records(keys)
    expect_equal((kept.value, kept.version, kept.owner), ("0", "old", None), "the present record")
    created = [StoredRecord(key, value, ref(0), now + WIDE, ref(1), now) for key in keys[1:]]
    expect_equal(found, created, "created records")


@_prop("spi.keys.peek_records", cases=EXTREME)
async def peek_records(case: Case, mode: str) -> None:
    """With no transaction open, `peek_records` reads as `get_records` does and writes nothing."""
    on = await direct(case, mode)
    session, key = on.session, on.text("k", 1024)
    full = RecordWrite(key, f'"{"x" * 70_000}"', ref(0), WIDE, ref(1))
    owned = RecordWrite("owned", "0", "old", 4, ref(1))
    await session.put_records([full, owned, _write("a"), _write("Z"), _write("expired", ttl=4)])
    await case.advance(4)
    keys = [key, "expired", "a", "owned", "absent", "Z"]
    before = await session.get_records(keys)
    expect_equal(await session.peek_records(keys), (before, set()), "records and busy keys")
    expect_equal(await session.scan_records("", "", 9), before, "records afterwards")


@_prop("spi.keys.discard_records", cases=EXTREME)
async def discard_records(case: Case, mode: str) -> None:
    """`discard_records` deletes the records whose key and version match as a pair."""
    on = await direct(case, mode)
    a, b, c, d, absent = [on.text(letter, 1024) for letter in "abcde"]
    await on.session.put_records([_write(a, "1"), _write(b, "2"), _write(c, "1"), _write(d, "2")])
    busy = await on.session.discard_records([(d, "2"), (b, "1"), (a, "1"), (absent, "1")])
    expect_equal(busy, set(), "busy records")
    left = [record.key for record in await on.session.scan_records("", "", 9)]
    expect_equal(left, [b, c], "remaining records")
    for key in (b, c):
        expect_equal(await on.session.discard_in_turn(key, "2"), True, "discard_in_turn")
    left = [record.key for record in await on.session.scan_records("", "", 9)]
    expect_equal(left, [c], "remaining records after discard_in_turn")


@_prop("spi.keys.lock_waits", cases=("commit", "rollback"))
async def lock_waits(case: Case, ending: str) -> None:
    """`lock_record` waits for a transaction that has changed the record, and sees its outcome."""
    on, rival = await direct(case), await direct(case)
    await on.session.put_records([_write("a")])
    async with _transaction(on) as tx:
        await tx.swap_record(_write("a", "new"), "old")
        locking = await _waiting(rival.session.lock_record(_write("a")), "lock_record")
        await getattr(tx, ending)()
    expect_equal(await locking, ending == "rollback", f"lock_record after the {ending}")


@_prop("spi.keys.lock_holds", cases=("lock_record", "reserve_record", "add_or_lock_records"))
async def lock_holds(case: Case, method: str) -> None:
    """No other client deletes a locked or reserved record before the transaction ends."""
    on, rival = await direct(case), await direct(case)
    await on.session.put_records([_write("a")])
    async with _transaction(on) as tx:
        if method == "add_or_lock_records":
            expect_equal(await tx.add_or_lock_records([_write("a")]), set(), method)
        else:
            expect_equal(await getattr(tx, method)(_write("a")), True, method)
        deleting = await _waiting(rival.session.delete_record("a", "old"), "delete_record")
        await tx.commit()
    expect_equal(await deleting, True, "delete_record after the commit")


@_prop("spi.keys.busy")
async def busy(case: Case) -> None:
    """With concurrent writers, keys in use by another transaction are reported without waiting."""
    on, rival = await direct(case), await direct(case)
    committed = sorted({*_USES, "free"} - {"added", "new"})
    await on.session.put_records([_write(key) for key in committed])
    before, keys = await on.session.get_records(committed), [*_USES, "free", "absent"]
    async with _transaction(on) as tx:
        await tx.add_records([_write("added")])
        await tx.swap_record(_write("changed", "new"), "old")
        await tx.delete_record("deleted", None)
        await tx.lock_record(_write("locked"))
        await tx.reserve_record(_write("reserved"))
        await tx.reserve_record(_write("new"))
        expect_equal((await tx.peek_records(keys))[1], set(), "a transaction's own keys")
        peeked = await _at_once(rival.session.peek_records(keys), "peek_records")
        if case.facts.single_writer:
            expect_equal(peeked, (before, set()), "peek_records with a single writer")
        else:
            free = [record for record in before if record.key == "free"]
            expect_equal(peeked, (free, set(_USES)), "peek_records")
            await _expect_refusals(rival, committed)
            before.remove(*free)
    expect_equal(await rival.session.peek_records(keys), (before, set()), "after the rollback")


async def _expect_refusals(rival: Direct, committed: list[str]) -> None:
    async with _transaction(rival) as tx:
        for key in _USES:
            reserved = await _at_once(tx.reserve_record(_write(key, "rival")), "reserve_record")
            expect_equal(reserved, False, f"reserve_record of the busy key {key!r}")
        expect_equal(await tx.add_records([_write("other")]), 1, "a write after the rejected calls")
        await tx.commit()
    for pairs, left in (
        ([(key, "old") for key in (*_USES, "free")], set(committed) - {"free"}),
        ([("locked", "other")], set()),
    ):
        found = await _at_once(rival.session.discard_records(pairs), "discard_records")
        expect_equal(found, {(key, "old") for key in left}, "busy records of discard_records")
    expect_equal(await rival.session.discard_in_turn("locked", "old"), False, "discard_in_turn")


@_prop("spi.keys.locate_latest", cases=EXTREME)
async def locate_latest(case: Case, mode: str) -> None:
    """`locate_latest` and `has_job` find a live or dead job by its ref, until it is deleted."""
    on = await direct(case, mode)
    session, on.payload = on.session, b'"' + b"x" * 2**20 + b'"'
    await on.veteran(on.name)
    (job,) = await session.claim(on.name, on.worker, 1)

    async def check(number: int, stored: list[Any], what: str) -> None:
        found = await session.locate_latest(ref(number))
        expect_summaries([found] if found else [], stored, f"locate_latest of {what}")
        several = await session.locate_latest_many([ref(9), ref(number)])
        expect_summaries(several, stored, f"locate_latest_many of {what}")
        answer = await session.has_job(ref(number))
        unknown = answer is None and mode != EXTREME[0] and not case.facts.single_writer
        expect(unknown or answer is bool(stored), f"has_job of {what} returned {answer!r}")

    await check(7, [job], "a running job")
    await check(8, [], "an unknown ref")
    await session.bury(on.name, claim_of(job), on.error)
    await check(7, await on.stored(job), "a dead job")
    await session.purge_dead(on.name, None, 1)
    await check(7, [], "a purged job")


@_prop("spi.keys.up_to_date")
async def up_to_date(case: Case) -> None:
    """`locate_latest` and `has_job` never show a job that is gone, and leave no lock on it."""
    on, rival = await direct(case), await direct(case)
    await on.insert(headers=with_ref(0))
    async with _transaction(on) as tx:
        expect(await tx.locate_latest(ref(0)), "locate_latest did not find a waiting job")
        expect(await tx.has_job(ref(0)) is not False, "has_job did not find a waiting job")
        # On a single-writer engine another client's writes would block until `tx` ends, so make
        # them in `tx` instead.
        writer = tx if case.facts.single_writer else rival.session
        jobs = await _at_once(writer.claim(on.name, on.worker, 1), "claim")
        expect_equal(len(jobs), 1, "jobs claimed after locate_latest")
        await _at_once(writer.ack(on.name, [claim_of(jobs[0])]), "ack")
        expect(not await tx.has_job(ref(0)), "has_job found a job that has been acked")
        with contextlib.suppress(DatabaseError):
            expect_equal(await tx.locate_latest(ref(0)), None, "locate_latest of an acked job")


@prop("spi.shortcuts.unique", decided="Records", cases=EXTREME, needs="tasks")
async def insert_unique(case: Case, mode: str) -> None:
    """`try_insert_unique` stores a job with its free key, names the live holder, or declines."""
    on = await direct(case, mode)
    await on.dead(headers=with_ref(1))
    await on.insert(headers=with_ref(2), expires=0)
    await on.insert(headers=with_ref(3))
    await on.session.put_records([RecordWrite(str(n), "0", ref(n), 9, ref(n)) for n in range(4)])
    holders = {"gone": ref(10), "dead": None, "expired": None, "live": ref(3), "absent": ref(14)}
    for number, (state, holder) in enumerate(holders.items()):
        key, own, now = str(number), ref(10 + number), case.clock.now()
        job = FollowUp(on.name, on.payload, evolve(on.spec, headers=with_ref(10 + number)))
        wanted = await on.session.get_records([key])
        answer = await on.session.try_insert_unique(job, RecordWrite(key, "1", own, 60, own))
        expect(answer in {holder, None}, f"the holder is {state}, but the answer is {answer!r}")
        if answer == own:
            wanted = [StoredRecord(key, "1", own, now + 60, own, now)]
        expect_equal(await on.session.get_records([key]), wanted, f"record, holder {state}")
        stored = [(each.queue, each.payload) for each in await on.session.find_jobs([own])]
        expect_equal(stored, [job[:2]] if answer == own else [], f"job, holder {state}")


@prop("spi.shortcuts.once", decided="Records", cases=EXTREME, needs="tasks")
async def insert_once(case: Case, mode: str) -> None:
    """`try_insert_once` stores a job with its unused key, names the first call, or declines."""
    on = await direct(case, mode)
    await on.session.put_records([_write("expired", ref(0), 1), _write("used", ref(1), 9)])
    await case.advance(1)
    firsts = {"expired": ref(10), "used": ref(1), "absent": ref(12)}
    for number, (key, first) in enumerate(firsts.items(), 10):
        own, now = ref(number), case.clock.now()
        job = FollowUp(on.name, on.payload, evolve(on.spec, headers=with_ref(number)))
        wanted = await on.session.get_records([key])
        answer = await on.session.try_insert_once(job, RecordWrite(key, "1", own, 2**34))
        expect(answer in {first, None}, f"the key is {key}, but the answer is {answer!r}")
        if answer == own:
            wanted = [StoredRecord(key, "1", own, now + 2**34, None, now)]
        expect_equal(await on.session.get_records([key]), wanted, f"record, key {key}")
        stored = [(each.queue, each.payload) for each in await on.session.find_jobs([own])]
        expect_equal(stored, [job[:2]] if answer == own else [], f"job, key {key}")


@prop("spi.replace_jobs", decided="Queues/Job control", cases=EXTREME, needs="tasks")
async def replace_jobs(case: Case, mode: str) -> None:
    """`replace_jobs`, if supported, overwrites only unattempted jobs that are as they were read."""
    on = await direct(case, mode)
    try:
        await on.session.replace_jobs(())
    except NotSupported:
        return
    _, retried = await on.running(2)
    await on.session.requeue(on.name, claim_of(retried), 9, None)
    await on.insert(expires=0)
    promoted, *_ = await on.insert(3, delay=9)
    *others, old, last = await on.session.list_jobs(on.name, None, 9, 0)
    await on.session.promote(on.name, promoted)
    await case.advance(1)
    before = await on.stored(*others)
    headers = f'{with_ref(1)[:-1]},"a":"{on.name}"}}'
    spec = evolve(on.spec, headers=headers, priority=WIDE, max_attempts=WIDE, expires=WIDE)
    new = FollowUp(on.other, b'"' + b"x" * 2**20 + b'"', spec)
    missing = [evolve(old, id=old.id + n * 2**32) for n in range(1, 1000)]
    skipped = [(job, FollowUp(on.other, b"1", spec)) for job in (*others, *missing)]
    async with _transaction(on) as tx:
        ids = await tx.replace_jobs([*skipped[:9], (old, new), *skipped[9:], (last, new)])
        await tx.commit()
    expect_equal(ids, {old.id, last.id}, "replaced ids")
    expect_equal(await on.stored(*others), before, "skipped jobs")
    await on.session.insert_jobs(on.other, [new.payload], spec)
    *replaced, fresh = await on.session.claim(on.other, on.worker, 3)
    wanted = [evolve(fresh, id=job.id, created_at=job.created_at) for job in (old, last)]
    expect_equal(replaced, wanted, "replaced jobs")


@prop("spi.shortcuts.replace", decided="Records", cases=EXTREME, needs="tasks")
async def replace_unique(case: Case, mode: str) -> None:
    """`try_replace_unique` overwrites a holder only if nothing rules that out, or declines."""
    on = await direct(case, mode)
    await on.running(headers=with_ref(0))
    for headers in (with_ref(1), with_ref(2)[:-1] + ',"a":"b"}', with_ref(3)):
        await on.insert(headers=headers)
    held = [RecordWrite(str(n), "0", ref(n), 9, ref(n)) for n in range(4)]
    await on.session.put_records([*held, _write(f"no/{ref(1)}")])
    job = FollowUp(on.name, b"2", evolve(on.spec, headers=with_ref(9)))
    for number, state in enumerate(("claimed", "excluded", "different", "pending")):
        key = RecordWrite(str(number), "1", ref(9), 60, ref(9))
        answer = await on.session.try_replace_unique(job, key, ["never/", "no/"])
        allowed = {None, ref(number) if state == "pending" else None}
        expect(answer in allowed, f"the holder is {state}, but the answer is {answer!r}")
        stored = [each.payload for each in await on.session.find_jobs([ref(number), ref(9)])]
        expect_equal(stored, [job.payload if answer else on.payload], f"job, holder {state}")


@prop("spi.shortcuts.in_line", decided="Records", cases=EXTREME, needs="tasks")
async def insert_in_line(case: Case, mode: str) -> None:
    """`try_insert_in_line` stores a waiting job and both records, or nothing."""
    on = await direct(case, mode)
    spec = evolve(on.spec, headers=with_ref(0), delay=WIDE)
    job, now = FollowUp(on.name, on.payload, spec, wait=NewWait("group")), case.clock.now()
    place = RecordWrite("a/", "1", "new", None, ref(0))
    stored = await on.session.try_insert_in_line(job, place, _write("b"))
    found, wanted = await on.session.locate_waits([ref(0)]), []
    expect_equal(len(found), int(stored), "stored jobs")
    for each, wait in found:
        expect_equal(each.run_at, now + WIDE, "run_at")
        expect_equal(wait and wait.reason, "group" if on.engine.stores_waits else None, "wait")
        wanted.append(StoredRecord(f"a/{each.id:019d}", "1", "new", None, ref(0), now))
        wanted.append(StoredRecord("b", "0", "old", None, None, now))
    expect_equal(await on.session.scan_records("", "", 9), wanted, "records")


@prop("sizes.keys", decided="Records/Busy keys", needs="tasks")
async def many(case: Case) -> None:
    """One call peeks at or discards over 1,000 records."""
    session, keys = (await direct(case)).session, [ref(number) for number in range(1_050)]
    await session.add_or_lock_records([_write(key) for key in keys])
    expect_equal(len((await session.peek_records(keys))[0]), len(keys), "peek_records")
    await session.discard_records([(key, "old") for key in keys])
    expect_equal(await session.scan_records("", "", 1), [], "records after discard_records")
