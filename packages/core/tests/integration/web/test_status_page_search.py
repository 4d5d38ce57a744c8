"""The status page's search, and the engine reads behind its lists."""

import functools

from status_page_rig import (
    fail,
    page_with_actions,  # noqa: F401 - the fixture `page`
    store_on_each_engine,  # noqa: F401 - the fixture `store`
)

from alkstore_core import EnqueueOpts
from alkstore_core._store.records import Records
from alkstore_core.spi import Session


async def test_engine_searches_errors_literally_and_ignores_case(store):
    """An engine's `search_dead` and `search_retries` find jobs by their error text. They ignore
    upper and lower case, and treat `%`, `_` and backslashes as ordinary characters. The default
    implementations that engines inherit behave in the same way.
    """
    errors = ["100% full", "a_b", "a/b\\c", "x" * 200 + "Größe"]
    await fail(store.queue("other"), errors)
    dead = await fail(store.queue("q"), errors)
    live = await fail(store.queue("q"), errors, 600)
    await store.queue("q").enqueue("never failed")
    session = Records(store).reader()
    cases = {"%": [0], "FULL": [0], "a_b": [1], "/b\\": [2], "größe": [3], "": [0, 1, 2, 3]}
    for kind in (type(session), Session):
        retries = functools.partial(kind.search_retries, session, "q")
        for text, expected in cases.items():
            jobs = await kind.search_dead(session, "q", text, 9, 0)
            assert [job.id for job in jobs] == [dead[n] for n in expected]
            jobs, end = await retries(text, 9, 0, 9)
            assert ([job.id for job in jobs], end) == ([live[n] for n in expected], None)
        assert await retries("größe", 9, live[0], 2) == ([], live[2])
        assert await kind.dead_errors(session, "q", 9, dead[2]) == [(dead[3], "x" * 160)]


async def test_queue_lists_its_jobs_among_those_of_a_larger_queue(store):
    """A small queue's four jobs are interleaved in the database with 400 jobs of another queue.
    `Queue.jobs` on the small queue lists only its own jobs, in order of id, and can filter them by
    state.
    """
    queue, ids = store.queue("q"), []
    for opts in (EnqueueOpts(delay=600), EnqueueOpts(), EnqueueOpts(priority=1), EnqueueOpts()):
        ids.append(await queue.enqueue(0, opts))
        await store.queue("large").enqueue_many(range(100))
    await queue.claim_one("w")
    assert [job.id for job in await queue.jobs(None, 3)] == ids[:3]
    assert [job.id for job in await queue.jobs("pending", 3, ids[0])] == [ids[1], ids[3]]
    assert [job.id for job in await queue.jobs("processing")] == [ids[2]]


async def test_search_box_finds_jobs_and_paging_misses_none(store, page, monkeypatch):
    """The status page's search box finds a job by its id, payload or error, and a queue by its
    name. Paging through search results, or through the list of retries, shows every job once.
    """
    monkeypatch.setattr("alkstore_core.web._views.failures.SCAN", 4)
    monkeypatch.setattr("alkstore_core.web._views.failures.PAGE", 2)
    monkeypatch.setattr("alkstore_core.web._views.search.PAGE", 2)
    queue = store.queue("mail")
    await queue.enqueue_many(range(5), EnqueueOpts(delay=600))
    ids = await fail(queue, ["<b>timeout"] * 5, 600)
    for start, expected in (("/retries", ids), ("/search?q=<b>TIME&queue=mail", ids[::-1])):
        found, following = [], [start]
        while following:
            await page.get(following[0])
            found += page.urls(r"^job\?")
            following = page.urls("after=")
        assert found == [f"job?queue=mail&id={n}" for n in expected]
    (dead,) = await fail(queue, ["refused"])
    hook = await store.outbox("hooks").enqueue({"order": "A-4711"})
    for text, url in (
        ("fuse", f"job?queue=mail&id={dead}"),
        (hook, f"job?outbox=hooks&id={hook}"),
        ("a-4711&outbox=hooks", f"job?outbox=hooks&id={hook}"),
        ("HOOK", "queue?outbox=hooks"),
    ):
        await page.get(f"/search?q={text}")
        assert url in page.urls("")
