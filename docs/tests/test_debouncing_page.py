"""The debouncing guide's own code, on a virtual clock."""

import asyncio
import threading
from types import SimpleNamespace

import pytest
from test_examples import fences

from alkstore_core import ManualClock
from alkstore_core.fleet import Fleet
from alkstore_mem import MemStore
from alkstore_mem.testing import drain
from wheelhouse import ROOT

PAGE = ROOT / "docs/tasks/debouncing.md"
DELAYED, BOUNDED = (body for _, _, body in fences(PAGE, "python") if "def save" in body)
START = 1_800_000_000  # The start of a minute.
both_examples = pytest.mark.parametrize(
    "page", ["", BOUNDED], ids=["delayed", "bounded"], indirect=True
)


@pytest.fixture
async def page(request):
    """The names of the first example and of the one in the parameter, and their `clock`."""
    page = SimpleNamespace(__name__="page", clock=ManualClock(START))
    exec(f"{DELAYED}\n{request.param}", vars(page))
    page.time = SimpleNamespace(time=page.clock.now)
    async with MemStore(clock=page.clock) as page.store:
        with page.app.use_store(page.store):
            yield page


@pytest.mark.parametrize("page", [BOUNDED], ids=["bounded"], indirect=True)
async def test_continuous_edits_are_reindexed_every_minute(page):
    """One example in the debouncing guide postpones reindexing a document after each edit, but by
    at most a minute in total. When the document is edited every ten seconds without a pause, it is
    still reindexed once a minute.
    """
    runs = []
    for second in range(0, 241, 10):
        await page.save(7, second)
        runs += [page.index[7] for _ in await drain(page.app)]
        await page.clock.advance(10)
    assert [60, 120, 180, 240] == runs


@both_examples
async def test_retry_sees_the_last_edit(page):
    """The debouncing guide's examples enqueue a job to reindex a document after each edit. One such
    job fails, and is retried only after the job for a later edit has run. The retry reads the
    document again, so the index keeps the latest text.
    """
    page.index = None  # The index is down.
    await page.save(7, "old")
    await page.clock.advance(60)
    assert ["retried"] == [each.outcome for each in await drain(page.app, collect_errors=True)]
    page.index = {}
    await page.save(7, "new")
    fleet = Fleet(page.store)
    new, _ = await fleet.search(task=page.reindex)
    assert await fleet.run_now(new.engine_queue, new.id)
    assert 1 == len(await drain(page.app))
    assert 1 == len(await drain(page.app, advance=True))
    assert {7: "new"} == page.index


@both_examples
async def test_slow_run_does_not_overwrite_the_last_edit(page):
    """The debouncing guide's examples enqueue a job to reindex a document after each edit. A
    document is edited while a slow job is still indexing its old text. The job for this edit waits
    for the slow one, so the index ends up with the new text.
    """
    has_read, may_write = threading.Event(), threading.Event()

    class SlowIndex(dict):
        def __setitem__(self, document, text):
            if text == "old":
                has_read.set()
                assert may_write.wait(30)
            super().__setitem__(document, text)

    page.index = SlowIndex()
    await page.save(7, "old")
    await page.clock.advance(61)
    slow = asyncio.create_task(drain(page.app))
    assert await asyncio.to_thread(has_read.wait, 30)
    await page.save(7, "new")
    await page.clock.advance(59)  # The new job is due, and the old job's claim still holds.
    overtaking = await drain(page.app)
    may_write.set()
    await slow
    await drain(page.app, advance=True)
    assert ([], {7: "new"}) == (overtaking, page.index)
