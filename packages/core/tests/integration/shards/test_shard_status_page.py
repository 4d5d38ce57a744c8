"""The status page of an App serves each shard under `shards/NAME/`."""

import asyncio
import re

import httpx
import pytest
from starlette.applications import Starlette
from starlette.routing import Mount

from alkstore_core.web import status_app
from alkstore_core.web._sharded import sharded_app
from alkstore_core.worker import App

TOKEN = "a-token-of-sixteen-characters"


def form_token(page):
    """Return the CSRF token of a page's forms."""
    return re.search(r'name="form_token" value="(\w+)"', page)[1]


@pytest.fixture
async def app(tmp_path):
    """An App whose shard `down` cannot be opened."""
    (tmp_path / "file").touch()
    app = App("mem:", shards={"eu": "mem:", "down": f"sqlite:///{tmp_path}/file/down.db"})
    app.task(name="send")(lambda: None)
    yield app
    await app.close()


def visitor(page, **headers):
    """Return a client of a page that is mounted under a path."""
    transport = httpx.ASGITransport(Starlette(routes=[Mount("/jobs", page)]))
    return httpx.AsyncClient(
        transport=transport,
        base_url="http://shop.test/jobs/",
        follow_redirects=True,
        headers=headers,
    )


async def test_a_session_covers_all_shards(app):
    """One login to the status page covers every shard. A visitor who asks for a shard's page is
    sent back to it after logging in, and can cancel a job in that shard. After logging out, the
    visitor can no longer see the shard's pages.
    """
    main, eu = [await app.send("send", shard=name) for name in (None, "eu")]
    async with visitor(status_app(app, token=TOKEN, actions=True)) as client:
        for path in ("", "shards/down/", "shards/asia/", "shards/eu/queue?queue=send"):
            asked = await client.get(path)
            assert (asked.status_code, "Shards" in asked.text) == (401, False)
        cancel = "shards/eu/cancel?queue=send&id=1"
        assert (await client.post(cancel, data={"a": "b"})).status_code == 401
        assert 'action="../../login"' in asked.text
        wanted = re.search(r'name="wanted" value="(.*?)"', asked.text)[1]
        page = await client.post("login", data={"token": TOKEN, "wanted": wanted})
        assert (page.status_code, page.url) == (200, asked.url)
        assert '<a href="../../shards/eu/" aria-current="true">eu</a>' in page.text
        form = {"form_token": form_token(page.text)}
        assert (await client.post(cancel, data={"form_token": "wrong"})).status_code == 403
        foreign = await client.post(cancel, data=form, headers={"sec-fetch-site": "cross-site"})
        assert foreign.status_code == 403
        assert not (await eu.status()).finished
        done = await client.post(cancel, data=form)
        assert (done.status_code, done.url.path) == (200, "/jobs/shards/eu/queue")
        assert [(await ref.status()).finished for ref in (main, eu)] == [False, True]
        await client.post("logout", data=form)
        assert (await client.get("shards/eu/")).status_code == 401


async def test_a_shard_opens_without_its_trailing_slash(app):
    """A request for `shards/eu` is redirected to `shards/eu/` under the status
    page's mount point.
    """
    async with visitor(status_app(app, token=TOKEN), **{"alkstore-token": TOKEN}) as client:
        page = await client.get("shards/eu")
    assert (page.status_code, page.url.path) == (200, "/jobs/shards/eu/")


async def test_read_only_status_page_cannot_cancel_a_shards_job(app):
    """The status page is created without `actions=True`, so it is read-only. The page of a job in a
    shard has no forms that post. A POST request to cancel that job gets status 405, and the job is
    not cancelled.
    """
    ref = await app.send("send", shard="eu")
    async with visitor(status_app(app, token=TOKEN), **{"alkstore-token": TOKEN}) as client:
        page = await client.get("shards/eu/job?queue=send&id=1")
        assert (ref.id in page.text, 'method="post"' in page.text) == (True, False)
        refused = await client.post("shards/eu/cancel?queue=send&id=1", data={"a": "b"})
        assert (refused.status_code, (await ref.status()).finished) == (405, False)


async def test_one_scrape_covers_all_shards(app):
    """An App has a job in the shard "eu", and another of its shards is down. A request for the
    status page's `/metrics` with the right bearer token returns that job's queue metrics, labelled
    `shard="eu"`. A request without a token gets status 401.
    """
    await app.send("send", shard="eu")
    async with visitor(status_app(app, token=TOKEN)) as client:
        assert (await client.get("metrics")).status_code == 401
        scrape = await client.get("metrics", headers={"authorization": f"Bearer {TOKEN}"})
    assert scrape.raise_for_status().headers["content-type"].startswith("text/plain; version=")
    assert re.search(r'queue="send".*shard="eu"', scrape.text)


async def test_search_for_a_ref_id_opens_the_job_in_its_shard(app):
    """A job is in the shard "eu". A visitor searches the status page for the job's ref id, and is
    taken to the job's page in "eu". This works from the pages of the main store, and even from
    those of a shard that is down.
    """
    ref = await app.send("send", shard="eu")
    async with visitor(status_app(app, token=None, insecure_without_token=True)) as client:
        for start in ("", "shards/eu/", "shards/down/"):
            for path in (f"search?q=+{ref.id}", f"job?ref={ref.id}"):
                found = await client.get(start + path)
                assert found.url.path.startswith("/jobs/shards/eu/")
                assert re.search(rf"Job {ref.id}<|>{ref.id}</dd>", found.text)
        for path, status in {"shards/down/": 503, "shards/asia/": 404}.items():
            failed = await client.get(path)
            assert (failed.status_code, "../../shards/eu/" in failed.text) == (status, True)


async def test_a_frozen_main_store_delays_no_shard(app):
    """The main store hangs, so a request for the status page's front page gets no answer. Meanwhile
    a visitor can still open the page of a job in a shard, and cancel that job.
    """
    ref, frozen = await app.send("send", shard="eu"), asyncio.Event()

    async def freeze():
        frozen.set()
        await asyncio.Event().wait()

    openers = {None: freeze, "eu": app._source.named("eu").open}
    first, second = (visitor(sharded_app(openers, None, "shop", actions=True)) for _ in range(2))
    async with first, second:
        stuck = asyncio.create_task(first.get(""))
        await frozen.wait()
        page = await first.get("shards/eu/job?queue=send&id=1")
        second.cookies = first.cookies
        cancel = "shards/eu/cancel?queue=send&id=1"
        assert (await second.post(cancel, data={"form_token": "wrong"})).status_code == 403
        await second.post(cancel, data={"form_token": form_token(page.text)})
        assert (await ref.status()).state == "cancelled"
        stuck.cancel()
        await asyncio.wait([stuck])


async def test_a_logout_holds_in_each_shard_that_can_save_it(app):
    """A visitor logs out while one shard is down. The page names that shard. Another process
    refuses a copy of the cookie for the other stores, and does not show that shard.
    """
    first, second = (visitor(status_app(app, token=TOKEN)) for _ in range(2))
    async with first, second:
        page = await first.post("login", data={"token": TOKEN})
        second.cookies = first.cookies
        assert (await second.get("shards/eu/")).status_code == 200
        left = await first.post("logout", data={"form_token": form_token(page.text)})
        assert re.findall(r"store &#39;(\w+)&#39;:", left.text) == ["down"]
        paths = {"": 401, "shards/eu/": 401, "shards/asia/": 401, "shards/down/": 503}
        assert {path: (await second.get(path)).status_code for path in paths} == paths


async def test_a_session_needs_only_the_shard_that_it_looks_at(app):
    """The main store is down. A visitor can still log in and open a shard's page."""
    openers = {None: app._source.named("down").open, "eu": app._source.named("eu").open}
    async with visitor(sharded_app(openers, TOKEN, "shop", actions=False)) as client:
        page = await client.post("login", data={"token": TOKEN, "wanted": "shards/eu/"})
    assert page.status_code == 200
