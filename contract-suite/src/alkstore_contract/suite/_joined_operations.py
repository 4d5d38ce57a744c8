"""Test the other operations of the application's transaction, also under an old snapshot."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from alkstore_contract._tx_effects import done, expect_everything, write_everything
from alkstore_contract.expect import expect_equal
from alkstore_contract.properties import manifest
from alkstore_contract.suite._application import application, operation
from alkstore_contract.suite._direct import JOINED
from alkstore_core import App, current_job

if TYPE_CHECKING:
    from alkstore_contract.case import Case


@operation("joins.operations.signals", needs="tasks")
async def signals(case: Case, age: str) -> None:
    """A joined signal reaches a workflow of any age, unless another signal came first."""
    if not (on := await application(case, age)):
        return

    @on.app.workflow(name="waiting")
    async def waiting() -> None:
        on.ran += [await current_job().wait_for(name, int) for name in ("a", "b")]

    await on.take_snapshot()
    ref = await waiting.enqueue()
    await on.work()
    expect_equal(await on.commit(lambda tx: ref.signal("a", 1, tx=tx)), True, "a first signal")
    await on.take_snapshot()
    await ref.signal("b", 2)
    expect_equal(await on.commit(lambda tx: ref.signal("b", 3, tx=tx)), False, "a second signal")
    await on.work()
    expect_equal(on.ran, [1, 2], "received signals")
    expect_equal(await on.commit(lambda tx: ref.signal("c", tx=tx)), False, "a signal to no job")


@operation("joins.operations.messages", needs="tasks")
async def messages(case: Case, age: str) -> None:
    """Joined messages reach a workflow of any age once, after those committed earlier."""
    if not (on := await application(case, age)):
        return

    @on.app.workflow(name="receiving")
    async def receiving() -> None:
        on.ran += [await current_job().receive("topic", int) for _ in range(3)]

    await on.take_snapshot()
    ref = await receiving.enqueue()
    await on.work()
    expect_equal(await on.commit(lambda tx: ref.send("topic", 1, tx=tx)), True, "a first message")
    await on.take_snapshot()
    await ref.send("topic", 2)
    expect_equal(await on.commit(lambda tx: ref.send("topic", 3, tx=tx)), True, "a later message")
    await on.work()
    expect_equal(on.ran, [1, 2, 3], "received messages")


@operation("joins.operations.groups", needs="tasks")
async def groups(case: Case, age: str) -> None:
    """Joined jobs run after the earlier jobs of their group, also if sent by name."""
    if not (on := await application(case, age)):
        return
    await on.take_snapshot()
    await on.work()  # This publishes the task's options, which a sender reads.
    await on.note.using(group="group").enqueue(1)

    async def enqueue(tx: Any) -> None:
        await on.note.using(group="group", priority=1, tx=tx).enqueue(2)
        await App(on.store).send("note", {"number": 3}, group="group", priority=2, tx=tx)

    await on.commit(enqueue)
    await on.work()
    expect_equal(on.ran, [1, 2, 3], "jobs in the order they ran")


@operation("joins.operations.schedules", needs="tasks")
async def schedules(case: Case, age: str) -> None:
    """A joined transaction replaces or deletes the latest version of a task's schedule."""
    if not (on := await application(case, age)):
        return
    await on.take_snapshot()
    await on.note.bind(1).schedule("kept", every=60)
    await on.commit(lambda tx: on.note.bind(2).schedule("kept", every=60, tx=tx))
    await on.note.bind(3).schedule("deleted", every=60)
    await on.take_snapshot()
    await on.note.bind(4).schedule("deleted", every=60)
    expect_equal(await on.commit(lambda tx: on.app.unschedule("deleted", tx=tx)), True, "deleted")
    await case.advance(60)
    await on.work()
    expect_equal(on.ran, [2], "scheduled jobs that ran")


@operation("joins.operations.cancel", needs="tasks")
async def cancel(case: Case, age: str) -> None:
    """Cancelling through a joined store deletes a pending job, but not a claimed one."""
    if not (on := await application(case, age)):
        return
    refs = [await on.note.enqueue(number) for number in (1, 2)]
    (name,) = await on.store.queues()
    await on.take_snapshot()
    claimed = await on.store.queue(name).claim_one("worker")

    async def cancel_both(tx: Any) -> list[bool]:
        with on.app.use_store(tx):
            return [await on.note.ref(ref.id).cancel() for ref in refs]

    expect_equal(await on.commit(cancel_both), [True, True], "results of `cancel`")
    left = [job.id for job in await on.store.queue(name).jobs()]
    expect_equal(left, [claimed.job.id], "jobs that are left")


@operation("joins.operations.streams")
async def streams(case: Case, age: str) -> None:
    """Joined calls never repeat a consumed event, lower an offset or publish out of order."""
    if not (on := await application(case, age)):
        return
    stream = on.store.stream("events")
    first, second = await stream.publish_many([1, 2])
    await on.take_snapshot()
    await stream.save_offset("reader", first)
    events = await on.commit(lambda tx: done(tx.read_from_consumer_tx("events", "reader", 9)))
    expect_equal([event.offset for event in events], [second], "unread events")
    await on.take_snapshot()
    third = await stream.publish(3)
    await stream.save_offset("reader", third)
    await on.commit(lambda tx: done(tx.save_offset_tx("events", "reader", second)))
    expect_equal(await stream.get_offset("reader"), third, "the offset after a lower save")
    await on.take_snapshot()
    await stream.publish(4)
    await on.commit(lambda tx: done(tx.publish_tx("events", 5)))
    events = await stream.read_since(third, 9)
    expect_equal([event.payload for event in events], [b"4", b"5"], "later events")
    await on.take_snapshot()
    await on.store.queue("other").enqueue(1)
    await on.commit(write_everything)
    await expect_everything(on.store, "after the caller's commit")


_INTERFACE = (
    *("records.fields", "records.conditions", "records.previews", "scan_prefixes"),
    *("keys.add_or_lock", "keys.lock_record", "keys.peek_records", "keys.discard_records"),
    *("keys.locate_latest", "find_jobs", "locate_jobs", "insert_many", "delete_unclaimed"),
    *("finished.stored", "shortcuts.unique", "shortcuts.replace", "shortcuts.in_line"),
    "waits.busy",
)


@operation(
    "joins.operations.interface", cases=[f"spi.{name}" for name in _INTERFACE], needs="tasks"
)
async def interface(case: Case, other: str) -> None:
    """The methods that tasks call in a joined transaction keep their `spi` properties there."""
    if case.facts.sql_join != "none":
        await done(manifest()[other].function(case, JOINED))
