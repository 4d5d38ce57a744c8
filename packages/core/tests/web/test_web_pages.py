"""What the status page shows."""

from __future__ import annotations

import asyncio
import html
import json
import re

import httpx
import pytest
from dict_engine import until
from starlette.applications import Starlette
from starlette.routing import Mount
from webforms import TOKEN

from alkstore_core import EnqueueOpts
from alkstore_core.errors import DatabaseError

NASTY = "<script>alert('x')</script>\"&amp;"


NAMES = ["a/b", "..", "%2e%2e", "%", "ü ñ €", "a?b#c&d=e", "x\ny", NASTY, "a" * 255, ".", "//", "+"]


def rows(page):
    """Return the text of each table row on a page."""
    found = re.findall(r"<tr data-key.*?</tr>", page, flags=re.DOTALL)
    return [" ".join(html.unescape(re.sub(r"<[^>]+>", " ", row)).split()) for row in found]


def links(page):
    """Return the targets of a page's links."""
    return [html.unescape(link) for link in re.findall(r'<a [^>]*href="([^"]*)"', page)]


async def test_the_overview_lists_everything_in_the_store(look, store, dies, clock):
    """A store has queues, an outbox, a schedule, a stream and a lock. The status page's overview
    shows one row for each, with figures such as a queue's number of ready jobs.
    """
    await store.queue("mail").enqueue_many([1, 2])
    await store.queue("mail").enqueue(3, EnqueueOpts(delay=60))
    await dies("images")
    await store.outbox("hooks").enqueue(1)
    await store.stream("orders").publish_many(range(5))
    await store.stream("orders").save_offset("billing", 2)
    await store.try_lock("import", "host-1", 3700)
    await store.schedule("digest", "@every 15m", "mail", None)
    await clock.advance(65)
    assert [
        "images queue dead 1 1 min 5 s ago boom",
        "images 0 – 0 0 0 0 1",
        "mail 3 1 min 5 s 0 0 0 0 0",
        "hooks outbox 1 1 min 5 s 0 0 0 0 0",
        "digest for mail @every 15m none recorded in 13 min 55 s Run now",
        "orders 5 1 5 billing 2 3 unknown",
        "import host-1 1 1 h",
    ] == rows((await look("/")).text)


async def test_an_overdue_schedule_is_marked(look, store, clock):
    """A schedule was due 100 seconds ago and has not run. The status page's overview shows it as
    "overdue, 1 min 40 s ago".
    """
    await store.schedule("digest", "@every 15m", "mail", None)
    await clock.advance(1000)
    finding, listed = rows((await look("/")).text)
    assert finding.startswith("digest schedule overdue 1 for 1 min 40 s")
    assert "start a worker that runs schedules" in finding.lower()
    assert listed == "digest for mail @every 15m none recorded overdue, 1 min 40 s ago Run now"


async def test_an_empty_store_shows_one_empty_notice(look):
    """For an empty store, the status page's overview shows a single message that there is nothing
    to list. It has no sections for periodic tasks, streams or locks.
    """
    page = (await look("/")).text
    assert 1 == page.count('class="empty')
    assert not any(heading in page for heading in ("Periodic", "Streams", "Locks"))


async def test_a_queue_page_lists_jobs_with_their_status(look, store, clock):
    """A queue has a running job, a delayed job and an expired job. The status page lists each with
    its status, such as "running, claim expires in 4 min 50 s". The list can be filtered by job
    state.
    """
    queue = store.queue("q")
    await queue.enqueue({"n": 1})
    await queue.claim_one("worker-1")
    await queue.enqueue("due", EnqueueOpts(delay=90, priority=7))
    await queue.enqueue("old", EnqueueOpts(expires=5))
    await clock.advance(10)
    assert [
        '1 running, claim expires in 4 min 50 s worker-1 1 of 3 0 {"n":1}',
        '2 pending, waiting for the end of its delay (due in 1 min 20 s ) 0 of 3 7 "due"',
        '3 dead (expired), 5 s ago 0 of 3 0 "old"',
    ] == [row.replace(" ,", ",") for row in rows((await look("/queue", queue="q")).text)]
    pending = rows((await look("/queue", queue="q", state="pending")).text)
    assert ["2", "3"] == [row.split()[0] for row in pending]
    await clock.advance(300)
    page = (await look("/queue", queue="q", state="processing")).text
    assert ["1 pending (claim expired), waiting for a claim"] == [
        row.replace(" ,", ",")[:46] for row in rows(page)
    ]


async def test_a_long_queue_is_paginated(look, store):
    """A queue has 120 jobs, which the status page lists on three pages. Following the next-page
    links shows each job once, in order.
    """
    ids = await store.queue("q").enqueue_many(range(120))
    seen = []
    address = "/queue?queue=q&state=pending"
    pages = 0
    while address:
        page = (await look(address)).text
        seen += [int(row.split()[0]) for row in rows(page)]
        following = [link for link in links(page) if "after=" in link]
        address = f"/{following[-1]}" if following else None
        pages += 1
    assert (ids, 3) == (seen, pages)


async def test_a_queue_page_fetches_only_one_page_of_jobs(look, store, engine, monkeypatch):
    """A queue has 500 jobs, and the status page shows the first 50. It fetches only 51 from the
    database: the extra job tells it whether there is a next page.
    """
    asked = []
    listed = engine.auto.list_jobs

    async def list_jobs(queue, state, limit, after_id):
        asked.append(limit)
        return await listed(queue, state, limit, after_id)

    monkeypatch.setattr(engine.auto, "list_jobs", list_jobs)
    await store.queue("q").enqueue_many(range(500))
    assert 50 == len(rows((await look("/queue", queue="q")).text))
    assert [51] == asked


async def test_a_job_page_shows_its_details(look, store, clock):
    """A job has failed once and waits for a retry. The status page's view of that job shows its
    payload, its headers, its error and "1 of 3" attempts.
    """
    queue = store.queue("q")
    await queue.enqueue({"to": ["ada"]}, EnqueueOpts(headers={"tenant": "north"}, expires=90))
    await (await queue.claim_one("worker-1")).retry("first line\n  second line", 60)
    page = html.unescape((await look("/job", queue="q", id=1)).text)
    for shown in (
        json.dumps({"to": ["ada"]}, indent=2),
        "<dt>tenant</dt><dd>north</dd>",
        "first line\n  second line",
        "<dt>Attempts</dt><dd>1 of 3</dd>",
        "1970-01-01 00:16:40 UTC",
        "(in 1 min)",
    ):
        assert shown in page


@pytest.mark.parametrize("name", NAMES)
async def test_links_work_for_names_with_special_characters(look, store, dies, name):
    """A queue, an outbox and a stream have a name with special characters, such as slashes or HTML.
    Each link to them on the status page's overview loads a page with that exact name in its
    heading.
    """
    await dies(name)
    await store.queue(name).enqueue(1)
    await store.outbox(name).enqueue(1)
    await store.stream(name).publish(1)
    await store.stream(name).save_offset(name, 1)
    await store.try_lock(name, name, 60)
    page = (await look("/")).text
    assert NASTY not in page
    found = [link for link in links(page) if link.startswith(("queue?", "stream?"))]
    assert 5 == len(found)  # the queue, its dead jobs twice, the outbox, the stream
    for link in found:
        shown = await look("/" + link)
        assert 200 == shown.status_code
        heading = re.search(r"</span> (.*?)</h1>", shown.text, flags=re.DOTALL)[1]
        assert name == html.unescape(re.sub(r'<wbr>|<span class="long">|</span>', "", heading))
        inner = [target for target in links(shown.text) if re.match("job|event", target)]
        assert inner
        for target in inner:
            assert 200 == (await look("/" + target)).status_code


@pytest.mark.parametrize("path", ["/", "/queue?queue=q", "/queue?queue=q&state=dead"])
async def test_stored_text_is_html_escaped(look, store, path):
    """A `<script>` tag is stored in a job's payload, headers and error, and in a worker id and a
    schedule. The status page never outputs that tag unescaped, in its overview or in its queue and
    job views.
    """
    queue = store.queue("q")
    await queue.enqueue_many([{NASTY: NASTY}] * 3, EnqueueOpts(headers={NASTY: NASTY}))
    dead, claimed = await queue.claim_batch(NASTY, 2)
    await dead.fail(NASTY)
    await store.schedule(NASTY, "@every 1h", NASTY, NASTY)
    for address in (path, "/job?queue=q&id=1", f"/job?queue=q&id={claimed.job.id}"):
        page = (await look(address)).text
        assert "<script>alert" not in page
        assert 6 == page.count("<script")


@pytest.mark.parametrize(
    "path",
    ["/queue", "/queue?queue=q&outbox=q", "/queue?queue=", "/queue?queue=__alkstore_x"]
    + [
        f"/queue?queue=q&after={cursor}"
        for cursor in ("", "x", "-1", "1e3", "\u0661", 2**63, "9" * 99)
    ]
    + ["/queue?queue=q&state=done", "/job?queue=q", "/job?queue=q&id=x", "/stream"]
    + [
        "/stream?stream=s&after=x",
        "/event?stream=s",
        "/stream?stream=%00",
        "/queue?queue=" + "a" * 256,
    ],
)
async def test_a_malformed_request_gets_400(look, path):
    """A request to the status page lacks a required parameter or has an invalid one, such as a job
    id that is not a number. The response is a 400 page that says "Bad request".
    """
    answer = await look(path)
    assert 400 == answer.status_code
    assert "Bad request" in answer.text


@pytest.mark.parametrize(
    "path",
    [
        "/job?queue=q&id=77",
        "/event?stream=s&offset=77",
        "/event?stream=s&offset=0",
        "/x",
        "/queue/?queue=q",
    ],
)
async def test_an_unknown_job_event_or_path_gets_404(look, store, path):
    """A request asks the status page for a job, a stream event or a URL path that does not exist.
    The response is 404.
    """
    await store.queue("q").enqueue(1)
    await store.stream("s").publish(1)
    assert 404 == (await look(path)).status_code


async def test_a_job_is_not_found_under_another_queue(look, store):
    """Job 1 is in the queue "mine". A request that asks the status page for job 1 of the queue
    "yours" gets 404.
    """
    await store.queue("mine").enqueue("secret")
    assert 404 == (await look("/job", queue="yours", id=1)).status_code


async def test_a_huge_payload_is_truncated_and_can_be_downloaded(look, store):
    """A job has a 3 MB payload, of which the status page shows only the start. A link on the job's
    page downloads the whole payload, with headers that stop a browser from rendering it.
    """
    await store.queue("q").enqueue("x" * 3_000_000)
    page = await look("/job", queue="q", id=1)
    assert len(page.text) < 100_000
    assert "3,000,002 bytes, truncated" in page.text
    assert len((await look("/queue", queue="q")).text) < 10_000
    (link,) = [link for link in links(page.text) if link.startswith("job-payload")]
    saved = await look("/" + link)
    assert b'"' + b"x" * 3_000_000 + b'"' == saved.content
    assert ("application/octet-stream", 'attachment; filename="job-1-payload"') == (
        saved.headers["content-type"],
        saved.headers["content-disposition"],
    )
    assert "default-src 'none'; sandbox" == saved.headers["content-security-policy"]


async def test_a_stream_page_shows_consumers_and_latest_events(look, store, clock):
    """A stream has 100 events and one consumer. The status page shows the latest 50 events, and how
    far the consumer is behind. An event can also be viewed on its own page, and its payload can be
    downloaded.
    """
    stream = store.stream("s")
    await stream.publish_with_key("order-1", {"n": 1}, {"tenant": "north"})
    await clock.advance(60)
    await stream.publish_many(range(99))
    await stream.save_offset("billing", 90)
    page = (await look("/stream", stream="s")).text
    shown = rows(page)
    assert ["billing 90 10 \N{EN DASH} unknown", "100 now 98"] == shown[:2]
    assert (51, "51") == (len(shown), shown[-1].split()[0])
    first = rows((await look("/stream", stream="s", after=0)).text)
    assert '1 1 min ago order-1 {"n":1}' == first[1]
    event = html.unescape((await look("/event", stream="s", offset=1)).text)
    assert all(part in event for part in ("order-1", "<dt>tenant</dt><dd>north</dd>", '"n": 1'))
    saved = await look("/event-payload", stream="s", offset=1)
    assert b'{"n":1}' == saved.content


@pytest.mark.parametrize(("others", "burst"), [(0, 1), (30, 1), (1, 300), (400, 7)])
async def test_latest_events_are_found_despite_gaps_in_offsets(look, store, others, burst):
    """Two streams draw their event offsets from one counter, so publishing to them in turn leaves
    gaps in each stream's offsets. The status page's view of one stream still shows at least its 25
    latest events, newest first.
    """
    mine, theirs = store.stream("mine"), store.stream("theirs")
    offsets = []
    while len(offsets) < 300:
        offsets += await mine.publish_many(range(burst))
        await theirs.publish_many(range(others))
    shown = [int(row.split()[0]) for row in rows((await look("/stream", stream="mine")).text)]
    assert offsets[-1] == shown[0]
    assert offsets[: -len(shown) - 1 : -1] == shown
    assert len(shown) >= 25


async def test_a_database_error_gets_503(look, engine):
    """A database query fails once while the status page is loading. The response is a 503 with the
    error's message and a `Retry-After` header. The next request succeeds.
    """
    engine.faults["names"].append(DatabaseError("the server is gone"))
    answer = await look("/")
    assert (503, "5") == (answer.status_code, answer.headers["retry-after"])
    assert "the server is gone" in answer.text
    assert 200 == (await look("/")).status_code


async def test_concurrent_requests_share_one_query(client, store, engine):
    """Five requests for the same URL of the status page arrive at once, and share one database
    query. The result is not cached: a later request shows a job that was enqueued in the meantime.
    """
    await store.queue("q").enqueue(1)
    browser = await client()
    for path, primitive in [
        ("/", "names"),
        ("/queue?queue=q", "stats"),
        ("/stream?stream=s", "bounds"),
    ]:
        gate = engine.hold("before", primitive)
        before = engine.calls.count(primitive)
        looks = [asyncio.create_task(browser.get(path)) for _ in range(5)]
        await gate.reached.wait()
        for _ in range(50):
            await asyncio.sleep(0)
        assert 1 == engine.calls.count(primitive) - before
        del engine.gates["before", primitive]
        gate.open()
        assert {200} == {answer.status_code for answer in await asyncio.gather(*looks)}
    await store.queue("q").enqueue(1)
    assert rows((await browser.get("/")).text)[0].startswith("q 2 ")


async def test_an_unresponsive_database_gets_503(client, engine, monkeypatch, store):
    """A database query of the status page hangs. Three requests in a row each time out with 503.
    The second and third wait for the hanging query instead of starting another.
    """
    monkeypatch.setattr("alkstore_core.web._routes.DATABASE_TIMEOUT_S", 0.01)
    gate = engine.hold("before", "names")
    browser = await client()
    for _ in range(3):
        answer = await browser.get("/")
        assert (503, True) == (answer.status_code, "has not answered" in answer.text)
    assert 1 == engine.calls.count("names")
    gate.open()
    await until(lambda: engine.calls.count("names") > 1)


async def test_a_closed_store_gets_503(client, store):
    """The store behind a status page has been closed. A request to the page gets 503 (unavailable)
    instead of 500.
    """
    browser = await client()
    await store.close()
    assert 503 == (await browser.get("/")).status_code


async def test_an_unexpected_exception_gets_500_without_details(client, engine):
    """An unexpected exception is raised while the status page is loading. The response is a 500
    that does not reveal the exception's message and forbids caching.
    """
    engine.faults["names"].append(ZeroDivisionError("secret detail"))
    answer = await (await client()).get("/")
    assert 500 == answer.status_code
    assert "secret" not in answer.text
    assert "no-store" == answer.headers["cache-control"]


async def test_the_page_is_read_only_by_default(client, dies):
    """A status page created without `actions=True` says "read-only", and has no button to redrive a
    dead job. A POST to `/redrive` or `/purge` gets 404.
    """
    await dies("q")
    browser = await client()
    for path in ("/queue?queue=q&state=dead", "/job?queue=q&id=1"):
        page = (await browser.get(path)).text
        assert "edrive" not in page
        assert "read-only" in page
    for path in ("/redrive?queue=q", "/purge?queue=q"):
        assert 404 == (await browser.post(path, data={"one": "1"})).status_code


@pytest.mark.slow
@pytest.mark.parametrize("prefix", ["/alkstore", "/tools/ä b"])
async def test_a_mounted_page_stays_below_its_prefix(store, make_app, dies, prefix):
    """The status page is mounted in another application under a prefix such as `/alkstore`. Logging
    in works, and the session cookie is limited to that prefix. Every link stays under the prefix
    and loads successfully.
    """
    await dies("q", 60)
    outer = Starlette(routes=[Mount(prefix, make_app(actions=True))])
    transport = httpx.ASGITransport(outer)
    async with httpx.AsyncClient(transport=transport, base_url="http://page.test") as browser:
        answer = await browser.get(prefix, follow_redirects=True)
        assert 401 == answer.status_code
        login = answer.url.join("login")
        answer = await browser.post(login, data={"token": TOKEN}, follow_redirects=True)
        assert (200, httpx.URL(f"http://page.test{prefix}/")) == (answer.status_code, answer.url)
        (cookie,) = browser.cookies.jar
        assert httpx.URL(f"http://x{prefix}").raw_path.decode() == cookie.path
        seen, left = {str(answer.url)}, [answer]
        while left:
            page = left.pop()
            found = [*links(page.text), *re.findall(r'(?:href|src)="([^"]+\?v=\w+)"', page.text)]
            for target in {str(page.url.join(link)).partition("#")[0] for link in found} - seen:
                seen.add(target)
                assert target.startswith(str(httpx.URL(f"http://page.test{prefix}/")))
                answer = await browser.get(target)
                assert 200 == answer.status_code
                if answer.headers["content-type"].startswith("text/html"):
                    left.append(answer)
        assert len(seen) > 10


@pytest.mark.parametrize("code", [0x061C, 0x200F, 0x202E, 0x2067])
async def test_bidirectional_controls_are_shown_as_escapes(store, look, dies, code):
    """A queue's name contains an invisible Unicode character that changes the direction of text.
    The status page displays that character as a visible escape sequence, but keeps the real name in
    its form fields. Stream names, errors and payloads are displayed in the same way.
    """
    name = f'"><i>{chr(code)}pay'
    (job_id,) = await dies(name, error=name)
    await store.stream(name).publish_with_key(name, name)
    forms = [await look("/queue", queue=name), await look("/stream", stream=name)]

    for page in [await look("/"), await look("/job", queue=name, id=job_id), *forms]:
        assert chr(code) not in page.text
        assert "<i>" not in page.text
        assert f"\\u{code:04x}pay" in page.text
    for page in forms:
        value = re.search(r'name="(?:queue|stream)" value="([^"]*)"', page.text)[1]
        assert html.unescape(value) == name
