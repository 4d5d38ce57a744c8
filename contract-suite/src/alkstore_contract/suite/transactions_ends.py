"""Test ending a transaction by a call, `with` block, error, cancellation or garbage collection."""

from __future__ import annotations

import asyncio
import gc
from typing import TYPE_CHECKING, Any

from alkstore_contract._pending import end, expect_no_wake, let_tasks_run
from alkstore_contract._time_limits import within
from alkstore_contract._tx_effects import (
    CHANNEL,
    expect_everything,
    expect_nothing,
    write_everything,
)
from alkstore_contract.expect import expect, expect_equal, expect_raises
from alkstore_contract.properties import prop
from alkstore_core import DatabaseError

if TYPE_CHECKING:
    from alkstore_contract.case import Case
    from alkstore_core import Store, TxHandle


class OurError(Exception):
    """An application's exception."""


class OurExit(BaseException):
    """An exception that `except Exception` does not catch."""


def _throw(error: BaseException) -> None:
    raise error


@prop("transactions.rollback", decided="Transactions/One transaction")
async def rollback(case: Case) -> None:
    """`rollback` discards all the transaction's writes and sends no wake."""
    store, other = await case.store(), await case.store()
    async with other.listen(CHANNEL) as receiver:
        tx = await store.begin_tx()
        await write_everything(tx)
        await tx.rollback()
        await expect_nothing(other, "after rollback() returned")
        await expect_no_wake(receiver, other, store, "a rollback woke a receiver")


@prop("transactions.block_left", decided="Transactions/Our own")
async def block_left(case: Case) -> None:
    """Leaving the block of `begin_tx` without a commit rolls back."""
    store, other = await case.store(), await case.store()
    async with store.begin_tx() as tx:
        await write_everything(tx)
    await expect_nothing(other, "after the block")
    with expect_raises(DatabaseError, "the handle after its block"):
        await tx.commit()


@prop("transactions.block_committed", decided="Transactions/Our own")
async def block_committed(case: Case) -> None:
    """Leaving the block of `begin_tx` after a commit keeps what was committed."""
    store, other = await case.store(), await case.store()
    async with store.begin_tx() as tx:
        await write_everything(tx)
        await tx.commit()
    await expect_everything(other, "after the block")


@prop("transactions.block_raised", decided="Transactions/Our own", cases=(OurError, OurExit))
async def block_raised(case: Case, error: type[BaseException]) -> None:
    """An exception in a `begin_tx` block causes a rollback and propagates unchanged."""
    store, other = await case.store(), await case.store()
    raised = error("as it is")
    with expect_raises(error) as caught:
        async with store.begin_tx() as tx:
            await write_everything(tx)
            _throw(raised)
    expect(caught.error is raised, "the block raised a different error")
    await expect_nothing(other, "after the block")


@prop("transactions.transaction.commits", decided="Transactions/Our own")
async def transaction_commits(case: Case) -> None:
    """A `transaction` block commits when it exits normally."""
    store, other = await case.store(), await case.store()
    async with store.transaction() as tx:
        await write_everything(tx)
    await expect_everything(other, "after the block")


@prop(
    "transactions.transaction.raised",
    decided="Transactions/Our own",
    cases=(OurError, OurExit, asyncio.CancelledError),
)
async def transaction_raised(case: Case, error: type[BaseException]) -> None:
    """A `transaction` block rolls back on any exception, which propagates unchanged."""
    store, other = await case.store(), await case.store()
    raised = error("as it is")
    with expect_raises(error) as caught:
        async with store.transaction() as tx:
            await write_everything(tx)
            _throw(raised)
    expect(caught.error is raised, "the block raised a different error")
    await expect_nothing(other, "after the block")


@prop("transactions.with_tx.value", decided="Transactions/Our own")
async def with_tx_value(case: Case) -> None:
    """`with_tx` commits the function's writes and returns its result."""
    store, other = await case.store(), await case.store()
    value = object()

    async def work(tx: TxHandle) -> object:
        await write_everything(tx)
        return value

    expect(await store.with_tx(work) is value, "with_tx returned a different value")
    await expect_everything(other, "after with_tx returned")


@prop(
    "transactions.with_tx.raised",
    decided="Transactions/Our own",
    cases=(OurError, OurExit, asyncio.CancelledError),
)
async def with_tx_raised(case: Case, error: type[BaseException]) -> None:
    """`with_tx` rolls back on any exception from the function and re-raises it."""
    store, other = await case.store(), await case.store()
    raised = error("as it is")

    async def work(tx: TxHandle) -> None:
        await write_everything(tx)
        raise raised

    with expect_raises(error) as caught:
        await store.with_tx(work)
    expect(caught.error is raised, "with_tx raised a different error")
    await expect_nothing(other, "after with_tx raised")


@prop("transactions.cancelled", decided="Transactions/One transaction")
async def cancelled(case: Case) -> None:
    """Cancelling a task inside its transaction discards all the transaction's writes."""
    store, other = await case.store(), await case.store()
    written = asyncio.Event()

    async def work(tx: TxHandle) -> None:
        await write_everything(tx)
        written.set()
        await asyncio.Event().wait()

    task = asyncio.ensure_future(store.with_tx(work))
    await written.wait()
    task.cancel()
    with expect_raises(asyncio.CancelledError, "the cancelled task"):
        await task
    await expect_nothing(other, "after the cancelled task ended")


@prop("transactions.dropped", decided="Transactions/Our own")
async def dropped(case: Case) -> None:
    """A transaction whose handle is garbage-collected rolls back and sends no wake."""
    store, other = await case.store(), await case.store()
    async with other.listen(CHANNEL) as receiver:
        tx = await store.begin_tx()
        await write_everything(tx)
        del tx
        gc.collect()
        # On a single-writer engine, this write waits until the dropped transaction has rolled back.
        await store.queue("after").enqueue("a write")
        await expect_nothing(other, "after the handle was lost")
        await expect_no_wake(receiver, other, store, "a lost handle woke a receiver")


@prop("transactions.dropped.again", decided="Transactions/Our own")
async def dropped_again(case: Case) -> None:
    """Dropped handles leak no resources: the same task can keep starting transactions."""
    store = await case.store()
    for number in range(8):
        tx = await store.begin_tx()
        await tx.enqueue_tx("lost", number)
        del tx
    async with store.transaction() as tx:
        await tx.enqueue_tx("work", 1)
    expect_equal(await store.queue("lost").jobs(), [], "jobs of lost handles")
    expect_equal(len(await store.queue("work").jobs()), 1, "jobs of the last transaction")


USES = (
    "enqueue_tx",
    "enqueue_many_tx",
    "outbox_enqueue_tx",
    "publish_tx",
    "publish_with_key_tx",
    "publish_many_tx",
    "notify_tx",
    "save_offset_tx",
    "get_job_tx",
    "get_offset_tx",
    "read_since_tx",
    "read_from_consumer_tx",
)
_ARGUMENTS: dict[str, tuple[Any, ...]] = {
    "enqueue_tx": ("work", 1),
    "enqueue_many_tx": ("work", [1]),
    "outbox_enqueue_tx": ("letters", 1),
    "publish_tx": ("log", 1),
    "publish_with_key_tx": ("log", "key", 1),
    "publish_many_tx": ("log", [1]),
    "notify_tx": ("news", 1),
    "save_offset_tx": ("log", "reader", 1),
    "get_job_tx": ("work", 1),
    "get_offset_tx": ("log", "reader"),
    "read_since_tx": ("log", 0, 1),
    "read_from_consumer_tx": ("log", "reader", 1),
}


async def _expect_spent(tx: TxHandle, how: str) -> None:
    for use in USES:
        with expect_raises(DatabaseError, f"{use} {how}"):
            await getattr(tx, use)(*_ARGUMENTS[use])
    with expect_raises(DatabaseError, f"commit {how}"):
        await tx.commit()


@prop("transactions.spent.commit", decided="Transactions/Our own")
async def spent_commit(case: Case) -> None:
    """After `commit` every further use of the handle is rejected, and adds nothing."""
    store = await case.store()
    tx = await store.begin_tx()
    await write_everything(tx)
    await tx.commit()
    await _expect_spent(tx, "after commit")
    await tx.rollback()
    await expect_everything(store, "after everything was tried on a committed handle")


@prop("transactions.spent.rollback", decided="Transactions/Our own")
async def spent_rollback(case: Case) -> None:
    """After `rollback` every call is rejected, except another `rollback`, which does nothing."""
    store = await case.store()
    tx = await store.begin_tx()
    await write_everything(tx)
    await tx.rollback()
    await tx.rollback()
    await _expect_spent(tx, "after rollback")
    await expect_nothing(store, "after everything was tried on a rolled-back handle")


@prop("transactions.commit.cancelled", decided="Store/Cancellation")
async def commit_cancelled(case: Case) -> None:
    """A commit that has started finishes before the caller's cancellation propagates."""
    store, other = await case.store(), await case.store()
    tx = await store.begin_tx()
    await write_everything(tx)
    committing = asyncio.ensure_future(tx.commit())
    await asyncio.sleep(0)
    await end(committing)
    await expect_everything(other, "after the cancelled commit ended")


@prop("transactions.rollback.cancelled", decided="Store/Cancellation")
async def rollback_cancelled(case: Case) -> None:
    """A rollback that has started finishes before the caller's cancellation propagates."""
    store, other = await case.store(), await case.store()
    tx = await store.begin_tx()
    await write_everything(tx)
    undoing = asyncio.ensure_future(tx.rollback())
    await asyncio.sleep(0)
    await end(undoing)
    # On a single-writer engine, this write would time out if the transaction were still open.
    async with within(2, "a write after the cancelled rollback"):
        await other.queue("after").enqueue("a write")
    with expect_raises(DatabaseError, "the handle"):
        await tx.commit()
    await expect_nothing(other, "after the cancelled rollback ended")


@prop("transactions.begin.cancelled", decided="Store/Cancellation", cases=(0, 1, 2, 5))
async def begin_cancelled(case: Case, started: int) -> None:
    """A cancelled begin leaves no open transaction behind."""
    store, other = await case.store(), await case.store()
    for _ in range(10):
        beginning = asyncio.ensure_future(_begin_and_forget(store))
        for _ in range(started):
            await asyncio.sleep(0)
        await end(beginning)
    async with within(2, "writes after the cancelled begin"):
        async with store.transaction() as tx:
            await tx.enqueue_tx("work", 1)
        await other.queue("work").enqueue(2)
    expect_equal(len(await other.queue("work").jobs()), 2, "jobs of the two later writes")


async def _begin_and_forget(store: Store) -> None:
    await store.begin_tx()


@prop("transactions.call.cancelled", decided="Transactions/Our own", cases=(0, 1, 2, 3, 5, 8))
async def call_cancelled(case: Case, started: int) -> None:
    """A call that is cancelled half-way never lets a part of the transaction be committed."""
    store, other = await case.store(), await case.store()
    tx = await store.begin_tx()
    await tx.enqueue_tx("work", "before")
    calling = asyncio.ensure_future(tx.enqueue_many_tx("work", ["a", "b", "c"]))
    for _ in range(started):
        await asyncio.sleep(0)
    await end(calling)
    try:
        await tx.commit()
    except DatabaseError:
        expect(calling.cancelled(), "the call succeeded but the commit was rejected")
        legal: tuple[int, ...] = (0,)
        await tx.rollback()
    else:
        legal = (1, 4) if calling.cancelled() else (4,)
    count = len(await other.queue("work").jobs())
    expect(count in legal, f"{count} jobs are committed, allowed: {legal}")
    async with within(2, "a write after the transaction has ended"):
        await other.queue("after").enqueue("the writer is free")


@prop("transactions.ends.turns", decided="Transactions/One writer")
async def ends_turns(case: Case) -> None:
    """When `commit` or `rollback` has returned, the next transaction can begin at once."""
    store, other = await case.store(), await case.store()
    for client in (store, other) * 3:
        tx = await client.begin_tx()
        await tx.enqueue_tx("work", 1)
        await tx.commit()
        tx = await client.begin_tx()
        await tx.enqueue_tx("work", 1)
        await tx.rollback()
        await let_tasks_run()
    expect_equal(len(await store.queue("work").jobs()), 6, "committed jobs")
