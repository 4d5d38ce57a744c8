"""Follow each remedy that changes an application's code literally, with jobs in flight."""

import asyncio
import contextlib
from functools import partial
from pathlib import Path

import pytest
from deployment_rig import assert_held
from flow_rig import on_memory
from remedy_rig import Remedy, Shop
from sqlalchemy import create_engine
from task_rig import running
from waiting import until

from alkstore_core import App, TxHandle
from alkstore_core._workflows.engine import workflow as engine
from alkstore_core._workflows.engine.forks import items

pytestmark = on_memory

DOCS = Path(__file__).parents[6] / "docs"
GUIDES = (
    "operations/deploying-changes.md",
    "reference/deploy-rules.md",
    "workflows/conversations.md",
    "reference/stopping-jobs.md",
)
LIMIT = 10
SETTINGS = {}
MANY = "abcdefghijkl"
MOVED = "steps that move to another branch run again in unfinished and redriven jobs"


async def two_onces(job, order, second="credit"):
    """Guard two writes."""
    await order.once("credit", "a")
    await order.once(second, "b")
    await order.pause()


async def plain_once(job, order):
    """Guard one write."""
    await order.once("credit", "a")
    await order.pause()


async def once_in_transaction(job, order):
    """Guard that write inside `job.transaction`."""
    job.changed("credit")
    await job.transaction("credit", order.store.transaction, order.write, "credit", "a")
    await order.pause()


async def steps(job, order, *, names="ab", effects="ab", changed=()):
    """Run one step after the other."""
    for name in changed:
        job.changed(name)
    for name, effect in zip(names, effects, strict=True):
        await job.step(name, order.do, effect)
    await order.pause()


async def gathered(job, order):
    """Run steps in asyncio tasks."""
    await asyncio.gather(*(job.step(each, order.do, each) for each in "ab"))
    await order.pause()


async def mapped(job, order, *, batches="ab", name="all"):
    """Run steps in branches."""

    def send(batch):
        for each in batch:
            order.do(each)

    await job.map(name, lambda batch: job.step("send", send, batch), list(batches))
    await order.pause()


async def in_asyncio_timeout(job, order):
    """Limit a wait with asyncio."""
    await job.step("a", order.do, "a")
    async with asyncio.timeout(600):
        await job.wait_for("answer")


async def with_own_timeout(job, order):
    """Limit that wait with its own option."""
    await job.step("a", order.do, "a")
    with contextlib.suppress(TimeoutError):
        await job.wait_for("answer", timeout=0)
    await order.pause()


async def awaits_outside_step(job, order, *, is_moved=False):
    """Call a service between steps."""
    await job.step("a", order.do, "a")
    await (job.step("call", asyncio.sleep, 0.001) if is_moved else asyncio.sleep(0.001))
    await order.pause()


async def enqueues(job, order, *, is_moved=False):
    """Start another job."""
    await job.step("a", order.do, "a")
    await (job.call("child", order.undo("a")) if is_moved else order.undo("a").enqueue())
    await order.pause()


async def two_receivers(job, order, *, second="items"):
    """Receive in two branches."""
    await job.step("a", order.do, await job.receive("items"))

    async def other():
        with contextlib.suppress(TimeoutError):
            await job.receive(second, timeout=0)

    item, _ = await job.parallel("both", lambda: job.receive("items"), other)
    await job.step("b", order.do, item)
    await order.pause()


async def tab(job, order, seen="", size=None, *, default=4, passed=None, is_saved=False):
    """Collect four messages in a chain, and bill them."""
    SETTINGS["length"] = default
    length = await job.step("length", lambda: SETTINGS["length"]) if is_saved else size or default
    for _ in range(length):
        seen += await job.receive("items")
        if seen == "abc":
            await order.pause()
        if seen == "abcd":
            return await job.step("bill", order.do, seen)
    return job.continue_with(order.successor(seen, passed))


async def bills_rounds(job, order, left=4, *, length=2, short=()):
    """Bill each job's messages after its loop."""
    count = min(2 if order.number in short else length, left)
    seen = [await job.receive("items") for _ in range(count)]
    await job.step("bill", lambda: [order.do(each) for each in seen])
    if left == 4:
        await order.pause()
    if left > count:
        job.continue_with(order.successor(left - count))


async def batches(job, order, left="abcd", size=None, *, default=3, passed=None, reports=False):
    """Run four steps in a chain."""
    for each in left[: (size := size or default)]:
        await job.step(each, order.do, each)
        if each == "c":
            await order.pause()
    if reports:
        await job.step("report", int)
    if left[size:]:
        job.continue_with(order.successor(left[size:], passed))


async def too_long(job, order, left=MANY, *, size=None):
    """Run more steps than one job can have."""
    for each in left[:size]:
        await job.step(each, order.do, each)
    if size and left[size:]:
        return job.continue_with(order.successor(left[size:]))
    return await order.pause()


async def branches_book(job, order, *, is_named=False):
    """Set a clean-up in each branch."""

    async def book(what):
        job.on_cancel(order.undo(what), name=what if is_named else None)
        await job.step("book", order.do, what)

    await job.map("all", book, ["a", "b"])
    await order.pause()
    await job.wait_for("never")


async def books(job, order, *, calls):
    """Set or remove clean-ups by name."""
    for name, what in calls.items():
        job.on_cancel(what and order.undo(what), name=name)
    await job.step("book", order.do, "a")
    await order.pause()
    await job.wait_for("never")


async def inherits(job, order, *is_successor, calls):
    """Pass those clean-ups to a successor, which sets them again."""
    if is_successor:
        await books(job, order, calls=calls)
    job.continue_with(order.successor(1))
    for name, what in calls.items():
        job.on_cancel(what and order.undo(what), name=name)


async def hands_over(job, order, *is_successor, decides=False):
    """Continue with a clean-up."""
    job.on_cancel(order.undo("a"))
    if is_successor:
        await job.wait_for("never")
    await job.step("book", order.do, "a")
    await order.pause()
    job.continue_with(order.successor(1))
    if decides:
        job.on_cancel(order.undo("a"))


REMEDIES = {
    "once twice": Remedy(
        "keep this one for the first",
        two_onces,
        partial(two_onces, second="b"),
        "a b",
        "task",
        stops_again=True,
    ),
    "transaction for once": Remedy(
        "inside the transaction's function",
        plain_once,
        once_in_transaction,
        "a",
        "task",
        stops_again=True,
    ),
    "repeated name": Remedy(
        "keep this name for the first item",
        partial(steps, names="aa"),
        steps,
        "a b",
        "task",
        stops_again=True,
    ),
    "asyncio tasks": Remedy("call them one after another", gathered, steps, "a b", "task"),
    "asyncio tasks as branches": Remedy(MOVED, gathered, mapped, "a b", "task", is_new_task=True),
    "asyncio timeout": Remedy(
        "with its own timeout", in_asyncio_timeout, with_own_timeout, "a", "task", stops_again=True
    ),
    "other kind": Remedy(
        "it was a step", steps, steps, "a b", "task", mistake=partial(mapped, name="a")
    ),
    "renamed step": Remedy(
        "give it its old name again", steps, steps, "a b", mistake=partial(steps, names="ax")
    ),
    "inserted step": Remedy(
        "if it has inserted 'c', call job.changed('c')",
        steps,
        partial(steps, names="acb", effects="acb", changed="c"),
        "a b c",
        mistake=partial(steps, names="acb", effects="acb"),
        stops_again=True,
    ),
    "new workflow": Remedy("by a fact that never changes", steps, mapped, "a b", is_new_task=True),
    "await outside a step": Remedy(
        "move it into job.step",
        awaits_outside_step,
        partial(awaits_outside_step, is_moved=True),
        "a",
        stops_again=True,
    ),
    "enqueue outside a step": Remedy(
        "use job.call or job.step",
        enqueues,
        partial(enqueues, is_moved=True),
        "a undo-a",
        stops_again=True,
    ),
    "one topic twice": Remedy(
        "keep this one for the first",
        two_receivers,
        partial(two_receivers, second="other"),
        "a b",
        stops_again=True,
    ),
    "fewer messages": Remedy(
        "job.changed would drop messages",
        partial(tab, default=3),
        partial(tab, default=3, passed=1),
        "abcd",
        mistake=partial(tab, default=1),
    ),
    "fewer steps": Remedy(
        "or the successor repeats that work",
        batches,
        partial(batches, passed=1),
        "a b c d",
        mistake=partial(batches, default=1),
    ),
    "fewer steps before another": Remedy(
        "restore a shortened loop instead",
        partial(batches, reports=True),
        partial(batches, passed=1, reports=True),
        "a b c d",
        mistake=partial(batches, default=1, reports=True),
    ),
    "more messages": Remedy(
        "keep the shorter length for this job",
        bills_rounds,
        partial(bills_rounds, length=4, short=[1, 2]),
        "a b c d",
        mistake=partial(bills_rounds, length=4),
    ),
    "saved length": Remedy(
        "you can tune it in any deploy",
        partial(tab, is_saved=True),
        partial(tab, is_saved=True, default=1),
        "abcd",
    ),
    "too many checkpoints": Remedy(
        "must first pass all its saved checkpoints",
        too_long,
        partial(too_long, size=LIMIT),
        " ".join(MANY),
        "task",
    ),
    "too many items": Remedy(
        "keep their saved items",
        partial(mapped, batches=MANY),
        partial(mapped, batches=[MANY]),
        " ".join(MANY),
        stops_again=True,
    ),
    "replaced clean-up": Remedy(
        "give each its own with on_cancel",
        branches_book,
        partial(branches_book, is_named=True),
        "a b undo-a undo-b",
        is_cancelled=True,
    ),
    "renamed clean-up": Remedy(
        "Change nothing else about it",
        partial(books, calls={"old": "a"}),
        partial(books, calls={"new": "a"}),
        "a undo-a",
        is_cancelled=True,
    ),
    "inherited clean-up": Remedy(
        "just before you set the new one",
        partial(inherits, calls={"old": "a"}),
        partial(inherits, calls={"old": None, "new": "a"}),
        "a undo-a",
        is_cancelled=True,
    ),
    "removed old name": Remedy(
        "just before you set the new one",
        partial(books, calls={"old": "a"}),
        partial(books, calls={"old": None, "new": "a"}),
        "a undo-a",
        is_cancelled=True,
    ),
    "other clean-up arguments": Remedy(
        "task or arguments, keep its name",
        partial(books, calls={"old": "a"}),
        partial(books, calls={"old": "b"}),
        "a undo-b",
        is_cancelled=True,
        rolled_back="a undo-a",
    ),
    "leftover clean-up": Remedy(
        "call on_cancel(None, name='old')",
        partial(books, calls={"old": "a"}),
        partial(books, calls={"old": None}),
        "a",
        mistake=partial(books, calls={}),
        needs_checkpoint=True,
        is_cancelled=True,
        rolled_back="a undo-a",
    ),
    "clean-up gap": Remedy(
        "set after `continue_with`",
        hands_over,
        partial(hands_over, decides=True),
        "a undo-a",
        is_cancelled=True,
    ),
}


@pytest.mark.parametrize("rolls_back", [False, True])
@pytest.mark.parametrize("state", ["waiting", "retrying", "retrying a step", "redriven"])
@pytest.mark.parametrize("remedy", REMEDIES.values(), ids=REMEDIES)
async def test_remedy_neither_drops_nor_doubles(
    store, caplog, monkeypatch, remedy, state, rolls_back
):
    """One order starts before the deploy and one after it, and both requests are repeated."""
    for module in (engine, items):
        monkeypatch.setattr(module, "MAX_CHECKPOINTS", LIMIT)
    shop = Shop(store, remedy, state)
    await shop.deploy(remedy.before)
    await shop.place(1)
    if remedy.mistake:
        await shop.deploy(remedy.mistake)
    guides = "".join((DOCS / each).read_text(encoding="utf-8") for each in GUIDES)
    needs_wait = remedy.before is gathered and state != "waiting"
    if not (needs_wait or (remedy.needs_checkpoint and state in {"retrying", "redriven"})):
        assert remedy.words in f"{caplog.text} {(await shop.refs[0].status()).last_error} {guides}"

    await shop.deploy(remedy.after)
    await shop.place(2)
    if rolls_back:
        await shop.deploy(remedy.before)
    if rolls_back and remedy.stops_again:
        assert all([(await ref.status()).last_error for ref in shop.refs])
        await shop.deploy(remedy.after)
    await shop.place(1)
    await shop.place(2)
    effects = (rolls_back and remedy.rolled_back) or remedy.effects
    ending = "cancelled" if remedy.is_cancelled else "succeeded"
    assert await shop.finish() == [(ending, effects)] * 2


@pytest.mark.parametrize("decorator", ["workflow", "task"])
async def test_write_that_moves_into_a_step_is_skipped_for_held_jobs(site, decorator):
    """The job that has made the write is chosen by its id."""

    def write():
        with (engine := create_engine("sqlite://")).begin() as connection:
            connection.exec_driver_sql("CREATE TABLE ledger (cents)")
            connection.exec_driver_sql("INSERT INTO ledger VALUES (1)")
        engine.dispose()
        site.do("write")

    async def before(job):
        write()
        await job.wait_for("go")

    async def after(job):
        if job.id != held.id:
            await job.step("write", write)
        await job.wait_for("go")

    await site.start(before, decorator)
    assert_held(await site.go(), "skip it for the jobs that have already run it")
    held = site.ref
    assert (await site.redeploy(after, decorator)).state == "succeeded"
    assert site.effects == ["write"]


async def test_renamed_consumer_continues_from_a_copied_offset(store):
    """The offset is copied for the deploy, and back for the rollback."""
    stream, seen = store.stream("orders"), []

    async def bill(order: int, tx: TxHandle):
        seen.append(order)

    async def has_saved(consumer, offset):
        return await stream.get_offset(consumer) == offset

    for order, (old, new) in enumerate([("a", "a"), ("a", "b"), ("b", "a")]):
        offset = await stream.publish(order)
        await stream.save_offset(new, await stream.get_offset(old))
        (app := App(store)).consumer("orders", new)(bill)
        async with running(app):
            await until(partial(has_saved, new, offset))
    assert seen == [0, 1, 2]


async def test_value_under_both_names_serves_old_and_new_readers(site):
    """The job has published under the old name before the deploy."""

    def release(*names):
        async def body(job):
            for total, signal in enumerate(("go", "never")):
                for name in names:
                    job.publish(name, total)
                await job.wait_for(signal)

        return body

    await site.start(release("old"))
    await site.redeploy(release("old", "new"))
    await site.go()
    assert [await site.ref.get(name, timeout=0) for name in ("old", "new")] == [1, 1]
