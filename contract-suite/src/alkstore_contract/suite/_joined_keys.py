"""Test keys and `once` in the application's transaction, also under an old snapshot."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Any

from alkstore_contract.expect import expect_equal, expect_raises
from alkstore_contract.suite._application import Application, application, operation
from alkstore_core import (
    CallOptions,
    ClaimLost,
    CurrentJob,
    InvalidArgument,
    NotSupported,
    Snooze,
    current_job,
)

if TYPE_CHECKING:
    from alkstore_contract.case import Case

_KEYS: tuple[CallOptions, ...] = (
    {"unique_key": "read"},
    {"unique_key": "locked", "unique_until": "started"},
    {"unique_key": "without a shortcut", "group": "group"},
)


async def _enqueue(on: Application, options: CallOptions, number: int, tx: object) -> str:
    return (await on.note.using(**options).using(tx=tx).enqueue(number)).id


@operation("joins.operations.key_freed", needs="tasks")
async def key_freed(case: Case, age: str) -> None:
    """A joined enqueue is not dropped as a duplicate of a job that has ended."""
    if not (on := await application(case, age)):
        return
    for options in _KEYS:
        on.ran.clear()
        await on.note.using(**options).enqueue(1)
        await on.take_snapshot()
        await on.work()
        await on.commit(partial(_enqueue, on, options, 2))
        await on.work()
        expect_equal(on.ran, [1, 2], f"jobs that ran, with {options}")


@operation("joins.operations.key_taken", needs="tasks")
async def key_taken(case: Case, age: str) -> None:
    """A joined enqueue returns the key's latest holder, and adds no second job."""
    if not (on := await application(case, age)):
        return
    for options in _KEYS:
        for key in ("a new key", "a key that had another holder"):
            await on.take_snapshot()
            holder = await on.note.using(**options).enqueue(1)
            found = await on.commit(partial(_enqueue, on, options, 2))
            expect_equal(found, holder.id, f"the holder of {key}, with {options}")
            await holder.cancel()
    await on.work()
    expect_equal(on.ran, [], "jobs besides the holders")


@operation("joins.operations.key_batch", needs="tasks")
async def key_batch(case: Case, age: str) -> None:
    """A joined batch takes exactly the free keys, and `find` sees its uncommitted jobs."""
    if not (on := await application(case, age)):
        return
    ended = await on.note.using(unique_key=1).enqueue(-1)
    await on.take_snapshot()
    await ended.cancel()
    await on.note.using(unique_key=2).enqueue(-2)

    async def enqueue(tx: Any) -> None:
        calls = [on.note.using(unique_key=key).bind(key) for key in (1, 2, 3, 3)]
        refs = await on.app.enqueue_many(calls, tx=tx)
        expect_equal([ref.duplicate for ref in refs], [False, True, False, True], "duplicates")
        found = await on.note.using(tx=tx).find(3)
        expect_equal(found and found.id, refs[2].id, "the job that `find` returns")

    await on.commit(enqueue)
    await on.work()
    expect_equal(sorted(on.ran), [-2, 1, 3], "jobs that ran")


@operation("joins.operations.idempotency", needs="tasks")
async def idempotency(case: Case, age: str) -> None:
    """A joined call returns the first job with its idempotency key, until that key expires."""
    if not (on := await application(case, age)):
        return
    for group in (None, "without a shortcut"):
        on.ran.clear()
        options: CallOptions = {
            "idempotency_key": f"{group}",
            "idempotency_ttl": 9999,
            "group": group,
        }
        await on.take_snapshot()
        first = await on.note.using(**options).enqueue(1)
        await on.work()
        await case.advance(5000)
        found = await on.commit(partial(_enqueue, on, options, 1))
        expect_equal(found, first.id, f"the job of a repeated call, with {options}")
        await on.take_snapshot()
        await case.advance(5000)
        await on.commit(partial(_enqueue, on, options, 3))
        await on.work()
        expect_equal(on.ran, [1, 3], f"jobs that ran, with {options}")


@operation("joins.operations.replace", needs="tasks")
async def replace(case: Case, age: str) -> None:
    """A joined `replace`, if supported, overwrites a pending job but not one that has run."""
    if not (on := await application(case, age)):
        return
    options: CallOptions = {"unique_key": "key", "replace": True}
    await on.take_snapshot()
    try:
        await on.note.using(**options).enqueue(1)
    except NotSupported:
        return
    await on.commit(partial(_enqueue, on, options, 2))
    await on.take_snapshot()
    await on.work()
    await on.commit(partial(_enqueue, on, options, 3))
    await on.work()
    expect_equal(on.ran, [2, 3], "jobs that ran")


@operation("joins.operations.once", needs="tasks")
async def once(case: Case, age: str) -> None:
    """`once` is true in one committed transaction, and raises after its job has ended."""
    if not (on := await application(case, age)):
        return
    jobs: list[CurrentJob] = []

    @on.app.task(name="stalled")
    async def stalled() -> None:
        jobs.append(current_job())
        raise Snooze(60)

    await on.take_snapshot()
    ref = await stalled.enqueue()
    await on.work()
    (job,) = jobs

    async def repeat(name: str, tx: object) -> bool:
        try:
            return await job.once(tx, name)
        except InvalidArgument:  # The marker exists, and this attempt has used its name before.
            return False

    expect_equal(await on.commit(job.once), True, "the first `once` of a new job")
    expect_equal(await on.commit(partial(repeat, "")), False, "the second `once`")
    await on.take_snapshot()
    async with on.store.transaction() as rival:
        await job.once(rival, "used")
    expect_equal(await on.commit(partial(repeat, "used")), False, "`once` after a rival's")
    await on.take_snapshot()
    await ref.cancel()
    with expect_raises(ClaimLost, "`once` of a job that is gone"):
        await on.commit(partial(job.once, name="late"))
