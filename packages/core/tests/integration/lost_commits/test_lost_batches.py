"""Batches across a new epoch."""

import pytest
from test_lost_checkpoints import assert_starts_over

from alkstore_core import ChildCounts, current_job
from alkstore_core.worker._tasks.workflows.engine import batch, batch_calls

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def small_pages(monkeypatch):
    """Save and enqueue two calls at a time."""
    monkeypatch.setattr(batch_calls, "PAGE_CALLS", 2)


def declare(bank, before_call=lambda _: None):
    """Return a workflow whose five children each book their number."""

    @bank.task()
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
        if len(pages) == 1:
            await bank.store.queue("child").pause()
        elif len(pages) == 2:
            bank.lag()
        elif len(pages) == 4:
            await bank.fail_over_async()
            await bank.store.queue("child").resume()
        return await enqueue_page(*args)

    monkeypatch.setattr(batch, "_enqueue_page", enqueue_and_fail_over)
    status = await bank.finish(await declare(bank).enqueue())
    assert (status.state, status.children) == ("succeeded", ChildCounts(5, 5))
    assert sorted(bank.ledger()) == list("01234")
