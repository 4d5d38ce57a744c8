"""Batches across a new epoch."""

import pytest
from test_lost_checkpoints import assert_starts_over
from waiting import until

from alkstore_core import ChildCounts, current_job
from alkstore_core._store.records import Records
from alkstore_core._workflows.engine import batch, batch_calls, children
from alkstore_core.fleet import Fleet

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def small_pages(monkeypatch):
    """Save and enqueue two calls at a time."""
    monkeypatch.setattr(batch_calls, "PAGE_CALLS", 2)


def declare(bank, before_call=lambda _: None):
    """Return a workflow whose five children each book their number."""

    @bank.task(name="child")
    async def child(number: int):
        await bank.book(str(number))

    def rows():
        for number in range(5):
            before_call(number)
            yield child.bind(number)

    @bank.task(name="parent")
    def parent():
        current_job().batch_sync("rows", rows)

    return parent


async def test_lost_page_of_calls(bank, loses):
    """The list does not count as saved without a page that the failover has lost."""

    def fail_over(number):
        if number == 2:
            bank.lag()
        elif number == 4:
            bank.fail_over()

    ref = await declare(bank, fail_over).enqueue()
    await assert_starts_over(bank, ref, loses)
    assert sorted(bank.ledger()) == list("01234")
    assert (await ref.status()).children == ChildCounts(5, 5)


@pytest.mark.usefixtures("loses")
async def test_lost_page_of_children(bank, monkeypatch):
    """The cursor is lost with the children, so the run enqueues them again."""
    enqueue_page, pages = batch._enqueue_page, []

    async def enqueue_and_fail_over(*args):
        pages.append(args)
        if len(pages) == 2:
            bank.lag()
        elif len(pages) == 4:
            await bank.fail_over_async()
            await Fleet(bank.store).resume("child")
        return await enqueue_page(*args)

    monkeypatch.setattr(batch, "_enqueue_page", enqueue_and_fail_over)
    await Fleet(bank.store).pause("child")
    status = await bank.finish(await declare(bank).enqueue())
    assert (status.state, status.errors, status.children) == ("succeeded", (), ChildCounts(5, 5))
    assert sorted(bank.ledger()) == list("01234")


async def test_lost_successes_of_children(bank, loses, monkeypatch):
    """Counts are not saved if the failover has lost the successes that were counted."""
    save_outcome, enqueue = children.save_outcome, batch._enqueue

    async def save_after_failover(*args):
        if not bank.has_failed_over:
            await bank.fail_over_async()
        await save_outcome(*args)

    @bank.task(name="child")
    async def child():
        await bank.book("debit")

    @bank.app.workflow(keep_result=60)
    async def parent():
        await current_job().batch("rows", lambda: [child.bind()])
        await current_job().step("credit", bank.book, "credit")

    async def enqueue_and_wait(point, base):
        """Let the child succeed during the parent's first run, as beside a running branch."""
        await enqueue(point, base)
        if not bank.runs:
            bank.runs += 1
            bank.lag()
            await Fleet(bank.store).resume("child")
            await until(lambda: Records(bank.store).read_all("child/"))
        return False

    monkeypatch.setattr(batch, "_enqueue", enqueue_and_wait)
    monkeypatch.setattr(children, "save_outcome", save_after_failover)
    await Fleet(bank.store).pause("child")
    await assert_starts_over(bank, await parent.enqueue(), loses)
    assert bank.ledger() == ["debit", "credit"]


async def test_a_run_does_not_remember_each_child(bank):
    """The run that deletes a million results would otherwise need 200 MB for their keys."""
    remembered = []

    @bank.task(name="child")
    async def child():
        pass

    @bank.task(name="parent")
    def parent():
        (job := current_job()).batch_sync("rows", lambda: [child.bind()] * 3)
        remembered.extend(key for key, _ in job._context.basis()._sent)

    assert (await bank.finish(await parent.enqueue())).state == "succeeded"
    assert {key.partition("/")[0] for key in remembered} == {"calls"}
