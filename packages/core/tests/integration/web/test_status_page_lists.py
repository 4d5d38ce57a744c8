"""The Jobs view's search box, counts and selections, and confirmations, on every engine."""

import asyncio
import html
import re

import pytest
from status_page_rig import (
    fail,
    page_with_actions,  # noqa: F401 - the fixture `page`
)

from alkstore_core import ManualClock, open_store
from alkstore_core.cli._snapshots import take_snapshot
from alkstore_core.fleet import _counting
from alkstore_core.web._views import bulk, error_groups
from alkstore_core.worker import App, Fail, current_job
from alkstore_mem.testing import drain


@pytest.fixture
def clock():
    """A clock that stands still, so that all jobs die in the same second."""
    return ManualClock(1_800_000_000)


@pytest.fixture
async def store(url, clock):
    """A store with that clock."""
    async with open_store(url, clock=clock) as opened:
        yield opened


def listed(page):
    """Return the ids in the page's tables."""
    return [int(id_) for id_ in re.findall(r'data-key="job:(\d+)', page.html)]


def confirmation(page):
    """Return the arguments of `Page.post` that press the confirmation's button."""
    ids = re.search('name="ids" value="([^"]*)', page.html)[1]
    return {"url": page.urls("^act-on-|-group")[0], "ids": ids, **page.once()}


@pytest.mark.slow
async def test_each_count_opens_a_list_of_that_length(store, page, monkeypatch):
    """A store has jobs in every state. Each count agrees with its list, whichever list is open. A
    count that reaches its limit says so, unless the open list has shown that it is exact.
    """
    app = App(store, keep_finished=600)
    task = app.task(lambda: None, name="t")

    @app.workflow(name="flow")
    async def flow(held: int) -> None:
        await (asyncio.sleep(1) if held else current_job().wait_for("go"))

    await app.enqueue_many([flow.bind(1), flow.bind(0), flow.bind(0), task.bind()])
    await drain(app, collect_errors=True, replay=False)
    await task.using(delay=60).enqueue()
    await (await task.enqueue()).cancel()
    await fail(store.queue("q"), ["boom"] * 3)
    await store.queue("q").enqueue_many([1, 2])
    await store.queue("q").claim_one("w")
    counts = (
        "Pending 5 Retrying 0 Waiting (suspended) 2 Held 1 "
        "Running 1 Succeeded 1 Dead 3 Cancelled 1 Filters"
    )
    assert counts in await page.get("/jobs")
    for url, count in zip(page.urls(r"^jobs\?state"), re.findall(r"\d", counts), strict=True):
        assert counts in await page.get(url)
        assert (len(listed(page)), "lower bound" in page.html) == (int(count), False)
    assert "Pending 1 Retrying 0 Waiting" in await page.get("/jobs?task=t&state=dead")
    monkeypatch.setattr(_counting, "MOST", 3)
    shown = await page.get("/jobs?state=dead")
    assert re.search(r"Pending 3\+ Retrying 0 Waiting \S+ 2 .* Dead 3 .* lower bound", shown)
    assert "flow 0 – 2 1 0 0 0 0" in await page.get("/")
    assert "Delayed 2 Held 1 Running" in await page.get("/queue?queue=flow")
    assert "are pending , not only suspended" in await page.get("/jobs?state=Waiting&action=cancel")
    assert page.urls(r"^jobs\?") == ["jobs?state=pending"]
    await page.get("/jobs?state=suspended&action=cancel")
    assert "2 jobs were cancelled" in await page.post(**confirmation(page))


async def test_old_dead_jobs_are_counted_behind_a_backlog(store, page, monkeypatch):
    """Counts get one short step each, which does not reach the old dead jobs. They still show."""
    await fail(store.queue("q"), ["boom"] * 3)
    await store.queue("q").enqueue_many(range(20))
    monkeypatch.setattr(_counting, "STATE_S", 0)
    monkeypatch.setattr("alkstore_core.fleet._search.FIRST_SPAN", 4)
    monkeypatch.setattr("alkstore_core.sql.ops.search.FEW", 2)
    assert re.search(r"Pending (5\+|20) .* Dead 3\+? ", await page.get("/jobs?state=running"))


async def test_the_search_box_recognizes_what_is_pasted(store, page):
    """The box finds a job by its number, ref, task, stored queue, unique key or argument."""
    task = App(store).task(lambda to: to, name="shop.send", queue="mail")
    ref = await task.using(unique_key="<b>key").enqueue("ada@example.com")
    await store.queue("q").enqueue("send")
    for text in (1, ref.id, "shop.send", "shop.send@mail", "<b>key", "ada@example.com"):
        await page.get(f"/search?q={text}")
        assert listed(page) == [1], text
    assert re.search("this name: shop.*Jobs with this text", await page.get("/search?q= send "))
    assert listed(page) == [2]


async def test_a_selection_changes_only_its_jobs_that_the_action_applies_to(store, page):
    """Of a ticked pending job and one of two dead jobs, a redrive lists and changes one."""
    queue = store.outbox("hooks").backing
    for _ in range(3):
        await store.outbox("hooks").enqueue(0)
    for job in await queue.claim_batch("w", 2):
        await job.fail("boom")
    await page.get("/jobs")
    assert page.urls("^selection") == ["selection"]
    picks = [*map(html.unescape, re.findall('name="pick" value="([^"]+)', page.html))]
    shown = await page.get(f"/selection?action=redrive&pick={picks[0]}&pick={picks[1]}")
    assert "does not apply to 1 of the 2 selected. Redrive 1 job Back" in shown
    assert listed(page) == [2]
    assert confirmation(page)["url"].startswith("act-on-selection?")  # 0.6 has no such route.
    assert "1 job was redriven" in await page.post(**confirmation(page))
    await page.post("/confirm-delete?outbox=hooks", id=["1", "2", "3"])
    assert "1 job was deleted" in await page.post(**confirmation(page))
    assert ([job.id for job in await queue.jobs()], await queue.dead_jobs()) == ([3, 4], [])


async def test_an_empty_selection_is_not_all_jobs(store, page):
    """Nothing is offered or deleted for an empty or malformed selection, or without its ids."""
    await fail(store.queue("q"), ["boom"])
    assert "No jobs are selected" in await page.get("/selection?selected=yes&action=delete_dead")
    assert "No jobs are selected" in await page.post("/confirm-delete?queue=q")
    assert page.urls("^act-on-") == []
    act = "/act-on-jobs?action=delete_dead&count=1"
    assert "0 jobs were deleted" in await page.post(f"{act}&selected=yes", ids="1")
    assert "pick must be" in await page.post(f"{act}&pick=", ids="1")
    assert "must be numbers" in await page.post(act, ids="")
    assert "not the ones confirmed" in await page.post(act)
    assert len(await store.queue("q").dead_jobs()) == 1


@pytest.mark.parametrize("fits", [True, False])
@pytest.mark.parametrize("batch", [0, 200])
async def test_a_deletion_spares_later_deaths_and_redrives(store, page, monkeypatch, fits, batch):
    """In the second of a confirmation, an older job dies, and a listed one is redriven and dies
    again. Both stay. If the ids did not fit in the form, nothing is deleted.
    """
    monkeypatch.setattr(error_groups, "BATCH", batch)
    monkeypatch.setattr(bulk, "MOST_IDS", 2 if fits else 1)
    await (queue := store.queue("q")).enqueue(0)
    older = await queue.claim_one("w")
    await fail(queue, ["boom", "other", "boom"])
    await page.get("/errors")
    group = page.urls("^delete-group")[0]
    assert "Delete 2 jobs of q?" in await page.get(group)
    await older.fail("boom")
    await queue.redrive(2)
    await (await queue.claim_one("w")).fail("boom")
    said = "1 job was deleted. 1 was skipped" if fits else "Nothing was changed"
    assert said in await page.post(**confirmation(page))
    assert [job.id for job in await queue.dead_jobs()] == ([1, 3, 5] if fits else [1, 3, 4, 5])
    await page.get("/errors")
    await page.get(page.urls("^delete-group")[0])
    await page.post(**confirmation(page))
    assert [job.id for job in await queue.dead_jobs()] == [3]


async def test_a_group_shows_its_first_and_last_death(store, page, clock):
    """Jobs die out of order. Their group comes before a smaller one, has the first and last time,
    and links to the last to die. Its button spares an older job that dies later.
    """
    await fail(store.queue("a"), ["rare"])
    await (queue := store.queue("q")).enqueue_many(range(4))
    jobs = await queue.claim_batch("w", 4)
    for n in (2, 3, 1):
        await jobs[n].fail("boom")
        await clock.advance(5)
    assert "boom q 3 15 s ago 5 s ago Redrive 3 jobs… Delete… rare" in await page.get("/errors")
    assert page.urls(r"^job\?")[0] == "job?queue=q&id=3"
    assert await jobs[0].fail("boom")
    assert "3 jobs were redriven" in await page.post(page.urls("^redrive-group")[0])


@pytest.mark.parametrize("fits", [True, False])
async def test_a_groups_redrive_spares_a_job_that_was_not_confirmed(store, page, monkeypatch, fits):
    """An older job dies in the same second, but after the confirmation was shown. It stays dead. If
    the ids did not fit in the form, nothing is redriven.
    """
    monkeypatch.setattr(bulk, "MOST_IDS", 2 if fits else 1)
    await (queue := store.queue("q")).enqueue(0)
    older = await queue.claim_one("w")
    await fail(queue, ["boom"] * 2)
    await page.get("/errors")
    assert "Redrive 2 jobs of q?" in await page.get(*page.urls("^redrive-group"))
    await older.fail("boom")
    await queue.redrive(2)
    said = "1 job was redriven" if fits else "Nothing was changed"
    assert said in await page.post(**confirmation(page))
    assert [job.id for job in await queue.dead_jobs()] == ([1] if fits else [1, 3])


async def test_a_groups_redrive_is_confirmed_and_keeps_the_filter(store, page, monkeypatch):
    """A confirmation loads part of a group and redrives all of it. A repeat says it was sent."""
    monkeypatch.setattr(error_groups, "PAGE", 2)
    await fail(store.queue("q"), ["boom"] * 3)
    await fail(store.queue("other"), ["boom"])
    await page.get("/errors?queue=q")
    assert "Redrive 3 jobs in q?" in await page.get(*page.urls("^redrive-group"))
    assert listed(page) == [3, 2]
    form = confirmation(page)
    assert re.search("filter q 3 jobs were redriven.*No dead jobs", await page.post(**form))
    assert (await page.post(**form)).startswith("Already sent")


async def test_a_task_is_ranked_by_its_dead_jobs_in_all_queues(store, page):
    """Two and two dead jobs outrank three. They take one row, but stay two findings."""

    async def die() -> None:
        raise Fail("boom")

    app = App(store)
    split, whole = app.task(die, name="split", queue="a"), app.task(die, name="whole", queue="b")
    for task in [split, split.using(queue="b")] * 2 + [whole] * 3:
        await task.enqueue()
    await drain(app, collect_errors=True)
    assert re.search("cause split dead 4 now boom whole.* dead 3 ", await page.get("/"))
    errors, example = page.urls(r"^errors\?")[0], page.urls(r"^job\?")[0]
    assert (await page.get(errors)).count("Redrive 2 jobs") == 2
    assert "of split" in await page.get(example)
    assert [each.count for each in (await take_snapshot(store)).problems] == [2, 2, 3]


async def test_a_search_says_how_it_was_read(store, page):
    """A pair is an argument if a job has it. Names and ids get no empty list, and times a zone."""
    app = App(store)
    await app.task(lambda order: order, name="a.send").enqueue(4711)
    await app.task(lambda order: order, name="b.send").enqueue("code=7")
    for text, chip, ids in (("order=4711", "arg", [1]), ("code=7", "text", [2])):
        assert f"filter {chip} {text}" in await page.get(f"/search?q={text}")
        assert listed(page) == ids
    for text, heading in (("send", "with this name"), ("2", "Job with this id")):
        shown = await page.get(f"/search?q={text}")
        assert (heading in shown, "No jobs" in shown, "Dead 0" in shown) == (True, False, False)
    shown = await page.get("/jobs?since=2026-01-31&until=9999999999999")
    assert "since 2026-01-31 00:00:00 UTC" in shown


async def test_deleting_counts_the_unread_messages(store, page):
    """The page gives their number before a deletion, and after a purge."""
    app = App(store)

    @app.workflow(name="invoice")
    async def invoice():
        raise Fail("broken")

    for topic in ("pay", "refund"):
        await invoice.using(unique_key=7).bind().send(topic)
    await drain(app, collect_errors=True)
    assert "drops 2 unread messages" in await page.post("/confirm-delete?queue=invoice", id="1")
    assert "dropped 2 unread" in await page.post("/purge?queue=invoice", age="all", sure="yes")
