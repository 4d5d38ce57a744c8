"""Workloads that publish events and enqueue jobs."""

import asyncio
import contextlib

from .history import QUEUE, STREAMS
from .leasing import open_queue
from .transactions import ISOLATION_LEVELS, RollbackError

TARGETS = (*STREAMS, *STREAMS, QUEUE)


async def write_at_once(actor):
    """Make several auto-commit calls together, so that they may share a statement or a commit."""

    async def write(target):
        id_ = actor.log.new_id()
        with actor.log.call("write", mode="auto", target=target, ids=[id_]) as call:
            if target == QUEUE:
                call.result = [await open_queue(actor.store).enqueue(id_)]
            else:
                call.result = [await actor.store.stream(target).publish(id_)]

    await actor.pause(1)
    async with asyncio.TaskGroup() as group:
        for target in actor.random.choices(TARGETS, k=actor.random.randint(1, 4)):
            group.create_task(write(target))


async def write_in_transaction(actor, mode):
    """Write a few batches in one transaction, and commit it or roll it back."""
    await actor.pause(1.2)
    begin = actor.transactions.begin(mode, actor.random.choice(ISOLATION_LEVELS))
    async with contextlib.AsyncExitStack() as transaction:
        tx = await transaction.enter_async_context(begin)
        ids = []
        for _ in range(actor.random.randint(1, 3)):
            write = _write_in_savepoint if actor.chance(0.4) else _write_batch
            ids += await write(actor, tx, mode)
        if actor.chance(0.2):
            actor.log.note("rollback")
            raise RollbackError
        with actor.log.call("commit", mode=mode, ids=ids):
            await transaction.aclose()


async def _write_in_savepoint(actor, tx, mode):
    """Write a batch, perhaps undo it, and return the ids that remain."""
    await tx.execute("SAVEPOINT batch")
    ids = await _write_batch(actor, tx, mode)
    if actor.chance(0.5):
        await tx.execute("RELEASE SAVEPOINT batch")
        return ids
    await tx.execute("ROLLBACK TO SAVEPOINT batch")
    actor.log.note("savepoint_rollback")
    return []


async def _write_batch(actor, tx, mode):
    """Write events or jobs, and return their ids. The ledger shows later whether they committed."""
    target = actor.random.choice(TARGETS)
    ids = [actor.log.new_id() for _ in range(actor.random.choice([1, 1, 3]))]
    with actor.log.call("write", mode=mode, target=target, ids=ids) as call:
        if target == QUEUE:
            call.result = await tx.store.enqueue_many_tx(open_queue(actor.store), ids)
        else:
            call.result = await tx.store.publish_many_tx(target, ids)
    await tx.insert("ledger", ids)
    await actor.pause_in_transaction()
    return ids
